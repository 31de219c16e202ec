//! One character, several clients: of two that resume at once over two edges the one with the higher attach number
//! stays, a client that signs in again takes over, and each of the others is told so. All the same while the owner of
//! the region is killed.

use std::time::Duration;

use anyhow::{Context, bail, ensure};
use marchland_edge::client::{Login, ResumeKey};
use marchland_jepsen::cluster::{Cluster, REGION};
use marchland_proto::codes::Code;

use crate::attempt::{self, Attempt, Client};
use crate::rules::end;
use crate::scene::{Load, Outcome, Scene};

const PLAYERS: usize = 6;
/// Races of two that resume; in every fourth the owner is killed.
const RESUMES: u64 = 12;
/// Races of two that sign in.
const SIGN_INS: u64 = 6;
const NAME: &str = "contested";
/// A sign-in, an election, and the time that a session is tried for.
const ANSWER_WITHIN: Duration = Duration::from_secs(20);

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&[])?;
    cluster.start_by_hand().await?;
    let mut load = Load::start(&cluster, PLAYERS)?;
    load.until_acknowledged(2 * PLAYERS).await?;
    let mut own = sign_in(&cluster, 1).await??;
    let mut refused = 0;
    for round in 0..RESUMES {
        let owner = cluster.leader(REGION).await?;
        let kills = round % 4 == 3;
        let nodes: Vec<u32> = (1..=3).filter(|node| !kills || *node != owner).collect();
        if kills {
            load.fault("the owner is killed");
            cluster.kill_node(owner).await?;
        }
        let key = own.resume_key();
        let newer = ResumeKey { attach_number: key.attach_number + 1, ..key.clone() };
        let at = |offset: u64| nodes[((round + offset) % nodes.len() as u64) as usize];
        let (older, newer) = tokio::join!(resume(&cluster, at(0), key), resume(&cluster, at(1), newer));
        let mut winner = newer?.context("the newer one is refused")?;
        answered(&mut winner, round).await.context("the newer one is not served")?;
        match older? {
            Ok(loser) => superseded(loser).await?,
            Err(error) => {
                ensure!(error.code() == Some(Code::Superseded), "the older one is told {error}");
                refused += 1;
            }
        }
        // The node of the socket before may be gone.
        if !kills {
            superseded(own).await?;
        }
        own = winner;
        if kills {
            cluster.start_node(owner)?;
            cluster.node_ready(owner).await?;
            load.healed();
        }
    }
    for round in 0..SIGN_INS {
        let (epoch, key) = (own.welcome().session_epoch, own.resume_key());
        let at = |offset: u64| ((round + offset) % 3) as u32 + 1;
        let (one, other) = tokio::join!(sign_in(&cluster, at(0)), sign_in(&cluster, at(1)));
        superseded(own).await?;
        let mut here: Vec<Client> = Vec::new();
        for client in [one?, other?] {
            match client {
                Ok(client) => here.push(client),
                Err(error) => ensure!(error.code() == Some(Code::Superseded), "a sign-in failed with {error}"),
            }
        }
        here.sort_by_key(|client| client.welcome().session_epoch);
        let mut last = here.pop().context("nobody could sign in")?;
        ensure!(last.welcome().session_epoch > epoch, "epoch {} after {epoch}", last.welcome().session_epoch);
        for client in here {
            superseded(client).await?;
        }
        answered(&mut last, RESUMES + round).await.context("the client that signed in last is not served")?;
        match resume(&cluster, at(2), key).await? {
            Ok(_) => bail!("a session that was taken over can be resumed"),
            Err(error) => ensure!(error.code() == Some(Code::Superseded), "the one before is told {error}"),
        }
        own = last;
    }
    own.goodbye().await?;
    let verdict = end(&mut cluster, &mut load).await?;
    for node in 1..=3 {
        cluster.stop_node(node).await?;
    }
    Ok(Outcome::Shown(format!(
        "{RESUMES} races of two that resumed, {refused} refused at once and {} thrown out; \
         {SIGN_INS} of two that signed in; {verdict}",
        RESUMES - refused
    )))
}

async fn sign_in(cluster: &Cluster, node: u32) -> Attempt {
    attempt::sign_in(&cluster.ready()?.nodes[node as usize - 1], NAME, ANSWER_WITHIN).await
}

async fn resume(cluster: &Cluster, node: u32, key: ResumeKey) -> Attempt {
    attempt::connect(cluster.ready()?.nodes[node as usize - 1].players(), &Login::Resume(key), ANSWER_WITHIN).await
}

async fn answered(client: &mut Client, number: u64) -> anyhow::Result<()> {
    let code = attempt::say(client, &format!("here, {number}"), ANSWER_WITHIN).await?;
    ensure!(code == Code::Ok as u32, "answered with code {code}");
    Ok(())
}

async fn superseded(mut client: Client) -> anyhow::Result<()> {
    let error = attempt::ended(&mut client, ANSWER_WITHIN).await.context("two clients play the same character")?;
    ensure!(error.code() == Some(Code::Superseded), "the replaced client gets {error}");
    Ok(())
}
