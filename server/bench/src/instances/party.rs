//! A party of the benchmark: it enters its cave and leaves it, and resumes its sessions when an edge is killed.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, ensure};
use frontier::action::INVENTORY;
use frontier::instances::CaveEnter;
use frontier::{Items, kind};
use futures::future::select_all;
use marchland_bots::Target;
use marchland_edge::client::{ClientError, Policy, Session};
use marchland_proto::client::input::What;
use marchland_proto::client::{Action, Reply};
use marchland_proto::net::TokioTransport;
use marchland_rules::{Bytes, Message, code_of};
use marchland_social::ByName;
use marchland_social::groups::{GroupAccept, GroupInvitation};
use tokio::time::{Instant, timeout, timeout_at};

use crate::login_client::session;
use crate::social::Client;

/// Several elections and restarts on a busy machine.
const STEP_WITHIN: Duration = Duration::from_secs(60);

pub(super) struct Member {
    pub(super) name: String,
    client: Client,
    session: Session<TokioTransport>,
    heard: Vec<Reply>,
    /// A resumed connection shows nothing until its first frame.
    has_frame: bool,
}

impl Member {
    /// The serial of its instance, or 0 in the world.
    fn place(&self) -> Option<u64> {
        self.has_frame.then(|| self.client.view.instance().map_or(0, |instance| instance.serial))
    }
}

pub(super) struct Party {
    pub(super) members: Vec<Member>,
    targets: Arc<[Target]>,
    /// The instances that it has been in.
    pub(super) serials: BTreeSet<u64>,
    pub(super) resumes: u64,
}

impl Party {
    pub(super) async fn form(targets: Arc<[Target]>, numbers: std::ops::Range<usize>) -> anyhow::Result<Self> {
        let mut members = Vec::new();
        for number in numbers {
            let name = format!("player-{number}");
            let mut session = session(&targets, Policy::EAGER, number, name.clone());
            let client = timeout(STEP_WITHIN, session.connect(|edge| targets[edge].token(&name), |_| ())).await??;
            members.push(Member { name, client, session, heard: Vec::new(), has_frame: false });
        }
        let mut party = Self { members, targets, serials: BTreeSet::new(), resumes: 0 };
        for at in 1..party.members.len() {
            party.call(0, code_of("party.invite"), ByName { name: party.members[at].name.clone() }.encode()).await?;
            let invitation = party.reply(at, |reply| reply.code == GroupInvitation::CODE).await?;
            let key = GroupInvitation::decode(&invitation.body)?.key;
            party.call(at, code_of("party.accept"), GroupAccept { key }.encode()).await?;
        }
        Ok(party)
    }

    /// Reads frames until the time has come.
    pub(super) async fn idle(&mut self, until: Instant) -> anyhow::Result<()> {
        while self.hear(until).await? {}
        Ok(())
    }

    /// Takes one message of any member. Returns false if there was none in time.
    async fn hear(&mut self, until: Instant) -> anyhow::Result<bool> {
        let next = select_all(self.members.iter_mut().map(|member| Box::pin(member.client.next())));
        let Ok((heard, at)) = timeout_at(until, next).await.map(|(heard, at, _)| (heard, at)) else { return Ok(false) };
        let member = &mut self.members[at];
        if let Err(error) = heard {
            return self.resume(at, error).await.map(|()| true);
        }
        member.has_frame = member.client.view.tick() > 0;
        ensure!(member.client.view.faults().is_empty(), "{} saw {:?}", member.name, member.client.view.faults());
        member.heard.extend(member.client.view.take_replies());
        // A broken connection shows when it is read.
        let _ = member.client.keep_alive().await;
        Ok(Instant::now() < until)
    }

    async fn resume(&mut self, at: usize, error: ClientError) -> anyhow::Result<()> {
        let Member { name, client, session, has_frame, .. } = &mut self.members[at];
        let epoch = client.welcome().session_epoch;
        ensure!(session.lost(client, &error), "{name} cannot resume: {error}");
        let resumed = timeout(STEP_WITHIN, session.connect(|edge| self.targets[edge].token(name), |_| ())).await;
        (*client, *has_frame) = (resumed.with_context(|| format!("{name} found no edge"))??, false);
        ensure!(client.welcome().session_epoch == epoch, "{name} has lost its session");
        self.resumes += 1;
        Ok(())
    }

    async fn until(&mut self, what: &str, is_done: impl Fn(&[Member]) -> bool) -> anyhow::Result<()> {
        let end = Instant::now() + STEP_WITHIN;
        while !is_done(&self.members) {
            let places =
                |members: &[Member]| members.iter().map(|it| (it.name.clone(), it.place())).collect::<Vec<_>>();
            ensure!(self.hear(end).await?, "waited in vain for {what}: {:?}", places(&self.members));
        }
        Ok(())
    }

    async fn reply(&mut self, at: usize, is_it: impl Fn(&Reply) -> bool) -> anyhow::Result<Reply> {
        self.until("a reply", |members| members[at].heard.iter().any(&is_it)).await?;
        self.members[at].heard.drain(..).find(is_it).context("no reply")
    }

    async fn send(&mut self, at: usize, code: u32, body: Vec<u8>) -> anyhow::Result<u64> {
        let client = &mut self.members[at].client;
        let seq = client.input(What::Action(Action { code, body: body.into() }), 0)?;
        let _ = client.flush().await;
        Ok(seq)
    }

    async fn outcome(&mut self, at: usize, seq: u64) -> anyhow::Result<Bytes> {
        let reply = self.reply(at, |reply| reply.command_seq == seq).await?;
        ensure!(
            reply.code == 0,
            "a call of {} failed: {}",
            self.members[at].name,
            String::from_utf8_lossy(&reply.body)
        );
        Ok(reply.body)
    }

    async fn call(&mut self, at: usize, code: u32, body: Vec<u8>) -> anyhow::Result<Bytes> {
        let seq = self.send(at, code, body).await?;
        self.outcome(at, seq).await
    }

    /// Returns the time from the leader's call until the last member has a frame of the cave.
    pub(super) async fn enter(&mut self) -> anyhow::Result<Duration> {
        let began = Instant::now();
        let seq = self.send(0, code_of("cave.enter"), CaveEnter { level: 1 }.encode()).await?;
        let is_refused = |member: &Member| member.heard.iter().any(|it| it.command_seq == seq && it.code != 0);
        self.until("the entry", |all| all.iter().all(|it| it.place() > Some(0)) || is_refused(&all[0])).await?;
        let took = began.elapsed();
        self.outcome(0, seq).await?;
        self.until("frames", |all| all.iter().all(|it| it.has_frame)).await?;
        let serials: BTreeSet<_> = self.members.iter().filter_map(Member::place).collect();
        ensure!(serials.len() == 1, "a party is in the instances {serials:?}");
        self.serials.extend(serials);
        Ok(took)
    }

    pub(super) async fn leave(&mut self) -> anyhow::Result<()> {
        for member in self.members.iter().filter(|member| member.has_frame) {
            let mut seen = member.client.view.others().filter(|(_, other)| other.kind == kind::CHARACTER);
            let stranger = seen.find(|(_, other)| self.members.iter().all(|known| known.name != other.name));
            ensure!(stranger.is_none(), "{} sees {stranger:?} in the cave", member.name);
        }
        let mut calls = Vec::new();
        for at in 1..self.members.len() {
            calls.push((at, self.send(at, code_of("instance.leave"), Vec::new()).await?));
        }
        for (at, seq) in calls {
            self.outcome(at, seq).await?;
        }
        // The last one to leave closes the cave.
        self.call(0, code_of("instance.leave"), Vec::new()).await?;
        self.until("the return", |all| all.iter().all(|it| it.place() == Some(0))).await
    }

    /// The items of each member.
    pub(super) async fn items(&mut self) -> anyhow::Result<Vec<Items>> {
        let mut all = Vec::new();
        for at in 0..self.members.len() {
            all.push(prost::Message::decode(self.call(at, INVENTORY, Vec::new()).await?)?);
        }
        Ok(all)
    }
}
