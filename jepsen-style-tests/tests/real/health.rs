//! What a node says of itself is true: with two of three nodes gone, the third one serves nobody, says so, and says
//! why, and so does an edge that has no replicas. When they are back, both serve again.

use std::time::Duration;

use anyhow::ensure;
use marchland_admin::client::ask_all;
use marchland_admin::health::{Finding, Level};
use marchland_jepsen::cluster::Cluster;
use marchland_jepsen::web;
use marchland_proto::net::{PeerIdentity, Role, make_node_certificate};
use marchland_server::config::NodeConfig;
use marchland_types::{NodeId, WorldId};
use tokio::process::Child;
use tokio::time::sleep;

use crate::certificates::authority;
use crate::scene::{Outcome, Scene};

/// No member of the world.
const EDGE: u32 = 9;

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&[])?;
    cluster.start_by_hand().await?;
    let node = cluster.ready()?.nodes[2].http.clone();
    ensure!(web::get(&node, "/readyz").await? == (200, "ready\n".to_owned()), "it is not ready at first");
    cluster.until("the world is well", async || Ok(ask_all(&cluster.admin()?).await.health().well)).await?;
    let (edge, _process) = start_edge(scene, &cluster)?;
    cluster.until("the edge reaches the world", async || Ok(web::get(&edge, "/readyz").await?.0 == 200)).await?;

    cluster.kill_node(1).await?;
    // One may fail: its players find another edge, and the world goes on.
    cluster
        .until("the others serve on, and the answer names who does not", async || {
            let health = ask_all(&cluster.admin()?).await.health();
            let silent = health.findings.iter().any(|told| matches!(told.finding, Finding::Silent { .. }));
            Ok(silent && health.serving == 2 && health.findings.iter().all(|told| told.level == Level::AtRisk))
        })
        .await?;
    ensure!(web::get(&edge, "/readyz").await?.0 == 200, "the edge gave up with the first node");

    cluster.kill_node(2).await?;
    let unserved = [
        (&node, "no leader backed by a majority of replicas"),
        (&edge, "the edge has not heard from any region owner for"),
    ];
    for (http, reason) in unserved {
        cluster
            .until("who serves nobody says so", async || {
                let (code, text) = web::get(http, "/readyz").await?;
                Ok(code == 503 && text.contains(reason))
            })
            .await?;
        ensure!(web::get(http, "/healthz").await?.0 == 200, "its process lives");
    }
    let health = ask_all(&cluster.admin()?).await.health();
    ensure!(health.line.starts_with("NOT WELL: no majority: ") && health.serving == 0, "{}", health.line);
    // And goes on saying so: a leader that lost its followers, and a follower that lost its leader, both believe in it
    // for a while.
    for _ in 0..20 {
        for (http, reason) in unserved {
            let (code, text) = web::get(http, "/readyz").await?;
            ensure!(code == 503 && text.contains(reason), "{code} {text}");
        }
        sleep(Duration::from_millis(100)).await;
    }

    cluster.start_node(1)?;
    cluster.start_node(2)?;
    cluster.until("all is well again", async || Ok(ask_all(&cluster.admin()?).await.health().well)).await?;
    let (code, text) = web::get(&node, "/readyz").await?;
    ensure!(code == 200, "it is not ready again: {text}");
    cluster.until("the edge reaches the world again", async || Ok(web::get(&edge, "/readyz").await?.0 == 200)).await?;
    cluster.stop().await?;
    Ok(Outcome::Shown("503 without a majority, at a node and at an edge alone; 200 with one".into()))
}

/// A node that terminates players and hosts nothing; returns where its pages are. Killed when the process is dropped.
fn start_edge(scene: &Scene, cluster: &Cluster) -> anyhow::Result<(String, Child)> {
    let folder = scene.folder.join("edge");
    std::fs::create_dir(&folder)?;
    let mut config = NodeConfig::load(&cluster.node_config(1))?;
    let worlds = Some([WorldId(config.world.id)].into());
    let identity =
        PeerIdentity { cluster: config.cluster.clone(), node: NodeId(EDGE), roles: [Role::Edge].into(), worlds };
    let (certificate, key) = make_node_certificate(&authority(&cluster.data())?, &identity)?;
    let file = |name: &str, text: String| {
        let path = folder.join(name);
        std::fs::write(&path, text).map(|()| path)
    };
    (config.node, config.roles) = (EDGE, vec!["edge".into()]);
    (config.data, config.tls.certificate) = (folder.join("data"), file("node.pem", certificate)?);
    config.tls.key = file("node.key", key)?;
    // The nodes' own ports, and six more than the third node's: nobody else has them.
    for address in [&mut config.listen.grpc, &mut config.listen.http, &mut config.listen.ws] {
        let (host, port) = address.rsplit_once(':').unwrap_or_default();
        *address = format!("{host}:{}", port.parse::<u16>()? + EDGE as u16 - 1);
    }
    let http = format!("http://{}", config.listen.http);
    let config = file("node.toml", toml::to_string(&config)?)?;
    let log = std::fs::File::create(folder.join("node.log"))?;
    let mut command = scene.binary.command();
    command.args(["node", "--config"]).arg(config).stdout(log.try_clone()?).stderr(log);
    Ok((http, command.spawn()?))
}
