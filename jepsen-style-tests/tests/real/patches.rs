//! A studio makes the mistakes that let replicas diverge, one after the other, while players trade and owners move.
//!
//! Each smith's reply continues its previous one, so a smith notices by itself if a reply is ever taken back.

use std::cell::Cell;
use std::io::Write;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, anyhow, bail, ensure};
use marchland::{Message, code_of};
use marchland_jepsen::broken::PATCH_VARIABLE;
use marchland_jepsen::cluster::{Binary, Cluster};
use marchland_server::drill::history::{Plan, Recorder};
use marchland_server::drill::session::Session;
use marchland_server::up::ready::ReadyNode;
use serde_json::Value;

use crate::desk::{Desk, WITHIN};
use crate::economy::coins;
use crate::failover::{end_bots, start_bots};
use crate::moving_borders::judge;
use crate::scene::{Outcome, Scene};

const GAME: &str = "patched";
const REGIONS: u32 = 2;
/// The node that gets the patch.
const ODD: u32 = 3;
/// Replies between two moves of the owners.
const REPLIES: u64 = 12;

#[derive(Message, Clone, Copy, Default)]
struct Forge {
    reads_clock: bool,
    iterates_hash_map: bool,
}

#[derive(Message, Debug)]
struct Forged {
    count: u64,
    before: u64,
    after: u64,
}

/// What the smiths and the operator share.
#[derive(Default)]
struct Forges {
    request: Cell<Forge>,
    replies: Cell<u64>,
}

pub async fn run(demo: &Scene) -> anyhow::Result<Outcome> {
    let scene = &demo.with_game(GAME)?;
    let mut cluster = scene.cluster(&["--grid", "2x1"])?;
    cluster.start_by_hand().await?;
    let mut bots = start_bots(demo, &cluster, "trade", 4)?;
    let edges: Arc<[_]> = cluster.ready()?.nodes.iter().map(ReadyNode::target).collect::<anyhow::Result<_>>()?;
    let recorder = Recorder::create(&scene.folder.join("history"), Plan::default())?;
    let forges = Forges::default();
    let smiths = (0..2).map(|number| forge(Session::new("smith", number, edges.clone(), recorder.clone()), &forges));
    let mut operator = Operator { scene, desk: Desk::of(scene, &cluster), cluster: &mut cluster, forges: &forges };
    let findings = tokio::select! {
        findings = operator.make_mistakes() => findings?,
        failed = futures::future::try_join_all(smiths) => bail!("{:#}", failed.err().context("the smiths stopped")?),
    };
    let report = end_bots(&mut bots).await?;
    let acknowledged = judge(&report)?;
    ensure!(report["trade"]["failed"] == 0, "{report}");
    let anomalies = recorder.look(|history| history.anomalies.clone());
    ensure!(anomalies.is_empty(), "{anomalies:?}");
    let coins = coins(&cluster).await?;
    cluster.stop_all().await?;
    let replies = forges.replies.get();
    let findings = findings.join("\n");
    Ok(Outcome::Shown(format!("{replies} forgings and {acknowledged} other commands kept; {coins}\n{findings}")))
}

/// All nodes crash, and restart with changed rules of the same version. Later, one such node is replaced.
pub async fn after_a_crash(demo: &Scene) -> anyhow::Result<Outcome> {
    let scene = &demo.with_game(GAME)?;
    let mut cluster = scene.cluster(&["--grid", "2x1"])?;
    cluster.start_by_hand().await?;
    let edges: Arc<[_]> = cluster.ready()?.nodes.iter().map(ReadyNode::target).collect::<anyhow::Result<_>>()?;
    let recorder = Recorder::create(&scene.folder.join("history"), Plan::default())?;
    let forges = Forges::default();
    let smith = forge(Session::new("smith", 0, edges, recorder), &forges);
    let mut operator = Operator { scene, desk: Desk::of(scene, &cluster), cluster: &mut cluster, forges: &forges };
    let finding = tokio::select! {
        finding = operator.patch_after_a_crash() => finding?,
        failed = smith => bail!("{:#}", failed.err().context("the smith stopped")?),
    };
    cluster.stop_all().await?;
    Ok(Outcome::Shown(finding))
}

/// Returns only with an error.
async fn forge(mut smith: Session, forges: &Forges) -> anyhow::Result<()> {
    let mut last = Forged { count: 0, before: 0, after: 0 };
    loop {
        smith.idle(Duration::from_millis(100)).await;
        let request = forges.request.get();
        let Ok(reply) = smith.call(code_of("forge"), request.encode().into()).await else { continue };
        let reply = Forged::decode(&reply).map_err(|error| anyhow!("{error}"))?;
        // A call with an unknown outcome may have run in between.
        let continues = reply.count > last.count + 1 || (reply.count == last.count + 1 && reply.before == last.after);
        ensure!(continues, "{reply:?} does not continue {last:?}");
        last = reply;
        forges.replies.set(forges.replies.get() + 1);
    }
}

struct Operator<'a> {
    scene: &'a Scene,
    desk: Desk<'a>,
    cluster: &'a mut Cluster,
    forges: &'a Forges,
}

impl Operator<'_> {
    /// Returns what `health` said about each.
    async fn make_mistakes(&mut self) -> anyhow::Result<Vec<String>> {
        let mut findings = Vec::new();
        let other = self.other_executable()?;
        for patch in ["rule", "setting", "dependency"] {
            let mut launch = other.launch();
            launch.environment.push((PATCH_VARIABLE.into(), patch.into()));
            self.cluster.stop_node(ODD).await?;
            self.cluster.launch_as(ODD, launch.clone())?;
            self.cluster.node_ready(ODD).await?;
            // The previous patch went on diverging until its node stopped.
            self.health(&["--acknowledge"]).await?;
            let status = self.desk.run("admin --ready-file READY cluster status").await?;
            ensure!(status.contains("the nodes run different executables"), "{status}");
            self.move_owners(&[ODD, 1, ODD]).await?;
            self.cluster.kill_node(ODD).await?;
            self.until_forged().await?;
            self.cluster.launch_as(ODD, launch)?;
            self.cluster.node_ready(ODD).await?;
            findings.push(format!("{patch}: {}", self.acknowledge("different_executables").await?));
        }
        self.cluster.stop_node(ODD).await?;
        self.cluster.start_node(ODD)?;
        self.cluster.node_ready(ODD).await?;
        let clock = Forge { reads_clock: true, ..Forge::default() };
        for (mistake, request) in [("clock", clock), ("HashMap", Forge { iterates_hash_map: true, ..Forge::default() })]
        {
            self.forges.request.set(request);
            self.move_owners(&[1, 2, 3]).await?;
            coins(self.cluster).await?;
            // After the first divergence, even the owner's death undoes nothing.
            self.cluster.kill_node(3).await?;
            self.until_forged().await?;
            self.cluster.start_node(3)?;
            self.cluster.node_ready(3).await?;
            self.forges.request.set(Forge::default());
            self.until_forged().await?;
            self.restart_each().await?;
            findings.push(format!("{mistake}: {}", self.acknowledge("nondeterministic_rules").await?));
        }
        self.desk.until_well(self.cluster, 3).await?;
        self.until_forged().await?;
        Ok(findings)
    }

    async fn patch_after_a_crash(&mut self) -> anyhow::Result<String> {
        let mut patched = self.other_executable()?.launch();
        patched.environment.push((PATCH_VARIABLE.into(), "rule".into()));
        self.until_forged().await?;
        for node in 1..=3 {
            self.cluster.kill_node(node).await?;
        }
        for node in [1, 2] {
            self.cluster.launch_as(node, patched.clone())?;
        }
        let has_refused = |node| anyhow::Ok(self.cluster.said(node)?.contains("cannot continue: this build's rules"));
        self.cluster.until("a node refuses the log", async || Ok(has_refused(1)? || has_refused(2)?)).await?;
        for node in [1, 2] {
            self.cluster.kill_node(node).await?;
        }
        for node in 1..=3 {
            self.cluster.start_node(node)?;
        }
        self.until_forged().await?;

        self.move_owners(&[1]).await?;
        self.cluster.stop_node(ODD).await?;
        self.cluster.launch_as(ODD, patched)?;
        let has_copy = async || Ok(!self.cluster.status(1).await?.divergences.is_empty());
        self.cluster.until("another node has the finding", has_copy).await?;
        self.cluster.kill_node(ODD).await?;
        std::fs::write(self.cluster.node_data(ODD).join("divergences"), "damaged")?;
        self.cluster.start_node(ODD)?;
        self.cluster.node_ready(ODD).await?;
        ensure!(self.cluster.said(ODD)?.contains("cannot read the unacknowledged"), "the damage is not logged");
        let findings = self.health(&[]).await?;
        ensure!(findings.iter().any(|it| it["nodes"] == serde_json::json!([ODD])), "{findings:?}");
        let cleared = self.desk.admin("health --acknowledge").await;
        ensure!(format!("{cleared:?}").contains("different_executables"), "cleared unseen: {cleared:?}");
        Ok(findings[0]["cause"].to_string())
    }

    /// The same program with another checksum.
    fn other_executable(&self) -> anyhow::Result<Binary> {
        let path = self.scene.folder.join("other-executable");
        std::fs::copy(self.scene.binary.path(), &path)?;
        std::fs::OpenOptions::new().append(true).open(&path)?.write_all(b"patched")?;
        Ok(Binary::at(path.to_str().context("not UTF-8")?)?.with_game(GAME))
    }

    async fn until_forged(&self) -> anyhow::Result<()> {
        let enough = self.forges.replies.get() + REPLIES;
        self.cluster.until("the smiths are served", async || Ok(self.forges.replies.get() >= enough)).await
    }

    async fn move_owners(&self, nodes: &[u32]) -> anyhow::Result<()> {
        for node in nodes {
            for region in 1..=REGIONS {
                // It is refused until that node has caught up.
                let command = format!("region move --region {region} --to {node}");
                self.cluster.until(&command, async || self.desk.admin(&command).await.map(|_| true)).await?;
            }
            self.until_forged().await?;
        }
        Ok(())
    }

    async fn restart_each(&mut self) -> anyhow::Result<()> {
        for node in 1..=3 {
            self.cluster.stop_node(node).await?;
            self.cluster.start_node(node)?;
            self.cluster.node_ready(node).await?;
        }
        Ok(())
    }

    async fn health(&self, option: &[&str]) -> anyhow::Result<Vec<Value>> {
        let ready_file = self.cluster.ready_file().display().to_string();
        let arguments = [&["admin", "--ready-file", &ready_file, "--json", "health"], option].concat();
        let health: Value = serde_json::from_str(&self.scene.binary.run(&arguments, WITHIN).await?.1)?;
        let findings = health["findings"].as_array().context("no findings")?;
        Ok(findings.iter().filter(|finding| finding["kind"] == "divergence").cloned().collect())
    }

    /// Checks the finding and the goods, and returns the finding's text.
    async fn acknowledge(&self, cause: &str) -> anyhow::Result<String> {
        coins(self.cluster).await?;
        let findings = self.health(&[]).await?;
        ensure!(findings.iter().all(|it| it["may_have_undone"] == false), "{findings:?}");
        let names_part = |it: &&Value| it["components"].as_array().is_some_and(|parts| !parts.is_empty());
        let finding = findings.iter().filter(names_part).find(|it| it["likely_cause"] == cause);
        let text = finding.with_context(|| format!("no finding about {cause}: {findings:?}"))?["cause"].to_string();
        let left = self.health(&["--acknowledge"]).await?;
        // Another executable goes on diverging.
        ensure!(left.is_empty() || cause == "different_executables", "{left:?}");
        Ok(text)
    }
}
