//! A world gets other rules while players are in it: nodes are replaced one after the other, nothing is lost, and
//! nobody loses the connection. Rules that cannot take the world over change nothing, also when nobody has tried them,
//! and neither does a node that is killed meanwhile. An upgrade finishes after its command is killed.

use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, ensure};
use marchland_admin::backup::back_up;
use marchland_admin::operations::{self, OperationView, State};
use marchland_jepsen::broken::{RULES_FILE, RULES_THAT_REFUSE};
use marchland_jepsen::cluster::{Binary, Cluster, REGION, signal};
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::{OperationOrder, Upgrade};
use marchland_storage::checkpoint::Checkpoints;
use marchland_storage::disk::RealDisk;
use tokio::time::timeout;

use crate::desk::Desk;
use crate::fixtures::V1;
use crate::rules;
use crate::scene::{Load, Outcome, Scene};

const UPGRADE_WITHIN: Duration = Duration::from_secs(90);
const NEW: u64 = 2;
/// Longer than nodes wait for each other by themselves.
const SLOW_BY: Duration = Duration::from_millis(2500);

/// Replaces the build of a node by one with these rules, which waits until the world has them.
async fn replace(cluster: &mut Cluster, node: u32, rules: u64) -> anyhow::Result<()> {
    cluster.stop_node(node).await?;
    begin_with(cluster, node, rules)
}

fn begin_with(cluster: &mut Cluster, node: u32, rules: u64) -> anyhow::Result<()> {
    std::fs::write(cluster.node_config(node).with_file_name(RULES_FILE), rules.to_string())?;
    cluster.start_node_awaiting_rules(node)
}

async fn waits(cluster: &Cluster, node: u32, waits: bool) -> anyhow::Result<()> {
    let what = format!("node {node} {} for other rules", if waits { "waits" } else { "does not wait" });
    cluster.until(&what, async || Ok(cluster.replica(node, REGION).await?.awaits_rules == waits)).await?;
    // Its players are served by the others.
    cluster.node_ready(node).await
}

/// Gives the order by the command itself.
async fn upgrade(binary: &Binary, cluster: &Cluster) -> anyhow::Result<(Option<i32>, String)> {
    let ready_file = cluster.ready_file().display().to_string();
    let arguments = ["admin", "--ready-file", &ready_file, "--json", "world", "upgrade"];
    let (status, text) = binary.run(&arguments, UPGRADE_WITHIN).await?;
    Ok((status.code(), text))
}

/// Kills the command as soon as the directory has its order. Returns the operation as it is after the kill.
async fn kill_upgrade(binary: &Binary, cluster: &Cluster) -> anyhow::Result<OperationView> {
    let (admin, ready_file) = (cluster.admin()?, cluster.ready_file().display().to_string());
    let arguments = ["admin", "--ready-file", &ready_file, "world", "upgrade"];
    let mut command = binary.command().args(arguments).stdout(Stdio::null()).spawn()?;
    // Without a pause, because one region switches within a fraction of a second.
    loop {
        let exited = command.try_wait()?;
        if !operations::list(&admin, None, 1).await?.is_empty() {
            break;
        }
        ensure!(exited.is_none(), "the command has ordered nothing: {exited:?}");
    }
    command.kill().await?;
    operations::list(&admin, None, 1).await?.pop().context("the operation is gone")
}

async fn end(cluster: &mut Cluster, load: &mut Load) -> anyhow::Result<String> {
    for node in 1..=3 {
        let rules = cluster.replica(node, REGION).await?.rules.context("no rules")?.rules_version;
        ensure!(rules == NEW, "node {node} has rules {rules}");
    }
    load.healed();
    load.until_acknowledged(50).await?;
    let verdict = rules::end(cluster, load).await?;
    for node in 1..=3 {
        cluster.stop_node(node).await?;
    }
    Ok(verdict)
}

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    let (binary, mut cluster, mut load) = rules::begin(scene).await?;
    let (code, text) = upgrade(&binary, &cluster).await?;
    ensure!(code == Some(1) && text.contains("--await-rules"), "there is nothing new: {code:?} {text}");

    load.fault("the first node gets the new build");
    replace(&mut cluster, 3, NEW).await?;
    waits(&cluster, 3, true).await?;
    load.until_acknowledged(20).await?;
    back_up(&cluster.admin()?, &scene.folder.join("backups"), None).await.context("while one node waits")?;
    let at_kill = timeout(UPGRADE_WITHIN, kill_upgrade(&binary, &cluster)).await??;
    // A second command follows that operation, unless it has ended. Either way it must not order another one.
    let (code, text) = upgrade(&binary, &cluster).await?;
    ensure!(code == Some(0), "{code:?} {text}");
    let ended = operations::watch(&cluster.admin()?, at_kill.id, UPGRADE_WITHIN, |_| ()).await?;
    ensure!(ended.state == State::Done && ended.what.starts_with("upgrade to rules 2"), "{ended:?}");
    let records = operations::list(&cluster.admin()?, None, 9).await?;
    ensure!(records.len() == 1, "{records:?}");
    back_up(&cluster.admin()?, &scene.folder.join("backups"), None).await.context("while two nodes wait")?;
    ensure!(cluster.leader(REGION).await? == 3, "another node than the one with the new rules owns the region");
    load.until_acknowledged(20).await?;
    for node in 1..=2 {
        // It serves its players all the time, and does not end.
        waits(&cluster, node, true).await?;
        load.fault("another node gets the new build");
        replace(&mut cluster, node, NEW).await?;
        waits(&cluster, node, false).await?;
        load.until_acknowledged(20).await?;
    }
    let verdict = end(&mut cluster, &mut load).await?;
    Ok(Outcome::Shown(format!("the command was killed in state {:?}; {}; {verdict}", at_kill.state, ended.note)))
}

pub async fn refused(scene: &Scene) -> anyhow::Result<Outcome> {
    let (binary, mut cluster, mut load) = rules::begin(scene).await?;
    load.fault("a node gets rules that cannot take the world over");
    replace(&mut cluster, 3, RULES_THAT_REFUSE).await?;
    waits(&cluster, 3, true).await?;
    let (code, text) = upgrade(&binary, &cluster).await?;
    ensure!(code == Some(1) && text.contains("planted for a world with rules 1"), "{code:?} {text}");
    ensure!(cluster.replica(3, REGION).await?.awaited_rules.is_none(), "the region was touched");

    load.fault("nobody tries them before");
    let owner = cluster.leader(REGION).await?;
    let id = order(&cluster, RULES_THAT_REFUSE).await?;
    let ended = operations::watch(&cluster.admin()?, id, UPGRADE_WITHIN, |_| ()).await?;
    ensure!(ended.state == State::Failed && ended.note.contains("1 kept their old rules"), "{ended:?}");
    let went_back = async || {
        let replica = cluster.replica(owner, REGION).await?;
        Ok(replica.awaited_rules.is_none() && replica.rules.is_some_and(|rules| rules.rules_version == 1))
    };
    cluster.until("the region goes on with its own rules", went_back).await?;
    let said = cluster.replica(3, REGION).await?.refused_rules;
    ensure!(said.contains("planted for a world with rules 1"), "node 3 says {said:?}");
    load.until_acknowledged(20).await?;

    load.fault("the node with the new rules is killed in the middle");
    replace(&mut cluster, 3, NEW).await?;
    waits(&cluster, 3, true).await?;
    order(&cluster, NEW).await?;
    cluster.kill_node(3).await?;
    begin_with(&mut cluster, 3, NEW)?;
    // Whichever way it went: the order may be given again.
    let settled = async || {
        let mut replicas = Vec::new();
        for node in 1..=3 {
            replicas.push(cluster.replica(node, REGION).await?);
        }
        Ok(replicas.iter().any(|replica| replica.owner && replica.awaited_rules.is_none()))
    };
    cluster.until("the region goes on", settled).await?;
    load.until_acknowledged(20).await?;
    let (code, text) = upgrade(&binary, &cluster).await?;
    ensure!(code == Some(0), "exit code {code:?}: {text}\n{}", cluster.last_words());
    for node in 1..=2 {
        replace(&mut cluster, node, NEW).await?;
        waits(&cluster, node, false).await?;
    }
    let verdict = end(&mut cluster, &mut load).await?;
    Ok(Outcome::Shown(format!("refused, taken back, and given after a kill; {verdict}")))
}

/// Orders an upgrade without a trial and without a command. Returns its id once it has come to the region.
async fn order(cluster: &Cluster, rules_version: u64) -> anyhow::Result<u64> {
    let owner = cluster.leader(REGION).await?;
    let content_hash = cluster.replica(owner, REGION).await?.rules.context("no rules")?.content_hash;
    let order = OperationOrder {
        key: format!("rules {rules_version}"),
        change: Some(Change::Upgrade(Upgrade { rules_version, content_hash, behaviour: 0 })),
        regions: vec![REGION.serial()],
        ..OperationOrder::default()
    };
    let admin = cluster.admin()?;
    let id = operations::order(&admin, order, false).await?.id;
    let has_begun = async || Ok(operations::watch(&admin, id, Duration::ZERO, |_| ()).await?.state != State::Preparing);
    cluster.until("the services have switched", has_begun).await?;
    Ok(id)
}

/// A world that was stopped as a whole gets other rules from `up --upgrade`, and no build with the old ones is needed.
pub async fn stopped(scene: &Scene) -> anyhow::Result<Outcome> {
    let binary = Binary::at(env!("CARGO_BIN_EXE_marchland-broken-rules"))?;
    let mut cluster = Cluster::new(&binary, &scene.folder, &[])?;
    cluster.start().await?;
    let mut load = Load::start(&cluster, 8)?;
    load.until_gathered(3).await?;
    load.settle().await?;
    let (tick, before) = (cluster.region().await?.tick, cluster.verify().await?);
    cluster.stop().await?;

    let mut renewed = Cluster::new(&binary, &scene.folder, &["--upgrade"])?;
    with_rules(&renewed, RULES_THAT_REFUSE)?;
    let refused = renewed.start().await.err().context("rules that refuse the world took it")?.to_string();
    ensure!(refused.contains("planted for a world with rules 1"), "it says {refused}");
    with_rules(&renewed, NEW)?;
    let took = renewed.start().await?;
    let rules_on =
        async |node| anyhow::Ok(renewed.replica(node, REGION).await?.rules.context("no rules")?.rules_version);
    let rules = rules_on(renewed.leader(REGION).await?).await?;
    // `up` is ready once the owner has upgraded. A follower may apply that entry later.
    for node in 1..=3 {
        renewed.until("every replica has the new rules", async || Ok(rules_on(node).await? == NEW)).await?;
    }
    let (after, region) = (renewed.verify().await?, renewed.region().await?);
    ensure!(rules == NEW && region.tick >= tick, "rules {rules}, tick {} after {tick}", region.tick);
    ensure!(before.items > 0 && after.items == before.items && after.sound(), "{before:?} became {after:?}");
    renewed.stop().await?;
    Ok(Outcome::Shown(format!("all {} items are there; ready after {:.1} s", after.items, took.as_secs_f32())))
}

/// A backup gets other rules only from `restore --upgrade`. A refused restore leaves no data folder.
pub async fn restored(demo: &Scene) -> anyhow::Result<Outcome> {
    const RESTORE: &str = "restore --from ~/backups --config ~/cluster/node-1/node.toml";
    let scene =
        Scene { binary: Binary::at(env!("CARGO_BIN_EXE_marchland-broken-rules"))?, folder: demo.folder.clone() };
    let mut cluster = Cluster::new(&scene.binary, &scene.folder, &[])?;
    cluster.start().await?;
    let mut load = Load::start(&cluster, 8)?;
    load.until_gathered(3).await?;
    load.settle().await?;
    let before = cluster.verify().await?;
    back_up(&cluster.admin()?, &scene.folder.join("backups"), None).await?;
    cluster.stop().await?;
    for node in 1..=3 {
        std::fs::remove_dir_all(cluster.node_data(node))?;
    }

    let desk = Desk::of(&scene, &cluster);
    with_rules(&cluster, RULES_THAT_REFUSE)?;
    desk.fails(&format!("{RESTORE} --upgrade"), "planted for a world with rules 1").await?;
    with_rules(&cluster, NEW)?;
    desk.fails(RESTORE, "add --upgrade").await?;
    desk.run(&format!("{RESTORE} --upgrade --check")).await?;
    ensure!(!cluster.node_data(1).exists(), "a refusal or a check has left a data folder");
    desk.run(&format!("{RESTORE} --upgrade")).await?;

    cluster.start().await?;
    let after = cluster.verify().await?;
    let owner = cluster.leader(REGION).await?;
    let rules = cluster.replica(owner, REGION).await?.rules.context("no rules")?.rules_version;
    ensure!(rules == NEW, "the restored region has rules {rules}");
    ensure!(
        before.items > 0 && after.sound() && (after.items, after.characters) == (before.items, before.characters),
        "{before:?} became {after:?}"
    );
    cluster.stop().await?;
    Ok(Outcome::Shown(format!("{} characters and {} items have rules {NEW}", after.characters, after.items)))
}

/// A node is slow while `up` stops. Its last checkpoint must end where the others' do, or no other build could go on.
pub async fn slow_stop(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&[])?;
    cluster.start().await?;
    let _players = Load::start(&cluster, 3)?;
    let owner = cluster.leader(REGION).await?;
    let slow = cluster.ready()?.nodes.iter().find(|node| node.id != owner).context("no other node")?.pid;
    signal(slow, libc::SIGSTOP)?;
    // So many that its connections have ended: what it misses does not wait in its sockets.
    let missed = cluster.replica(owner, REGION).await?.applied_index + 80;
    cluster
        .until("the others go on", async || Ok(cluster.replica(owner, REGION).await?.applied_index >= missed))
        .await?;
    let wake = async {
        tokio::time::sleep(SLOW_BY).await;
        signal(slow, libc::SIGCONT)
    };
    let (stopped, woken) = tokio::join!(cluster.stop(), wake);
    stopped.and(woken)?;
    // Replicas also agree in the end if `up` cannot tell, and waits for as long as it may.
    let said = cluster.last_words();
    ensure!(!said.contains("did not reach the same log entry"), "up has not seen them agree:\n{said}");
    let mut ends = Vec::new();
    for node in 1..=3 {
        let checkpoints =
            Checkpoints::open(RealDisk, &cluster.node_data(node).join("checkpoints"), Default::default())?;
        ends.push(checkpoints.latest(REGION)?.context("no checkpoint")?.header().position.index.0);
    }
    ensure!(ends.iter().all(|end| *end == ends[0] && *end >= missed), "the checkpoints end at {ends:?}");
    Ok(Outcome::Shown(format!("all checkpoints end at entry {}", ends[0])))
}

/// A world that was killed is refused as a whole, with the cause, and its own build goes on with it.
pub async fn killed(scene: &Scene) -> anyhow::Result<Outcome> {
    let binary = Binary::at(env!("CARGO_BIN_EXE_marchland-broken-rules"))?;
    let mut cluster = Cluster::new(&binary, &scene.folder, &["--animals", "10"])?;
    cluster.start().await?;
    cluster.stop().await?;
    cluster.start().await?;
    let ticked = cluster.region().await?.tick + 3;
    cluster.until("the region ticks", async || Ok(cluster.region().await?.tick >= ticked)).await?;
    cluster.kill_all().await?;

    let mut renewed = Cluster::new(&binary, &scene.folder, &["--upgrade"])?;
    with_rules(&renewed, NEW)?;
    let refused = renewed.start().await.err().context("other rules took a world over that was killed")?.to_string();
    ensure!(refused.contains("nothing was changed") && refused.contains("not stopped together"), "it says {refused}");
    with_rules(&cluster, 1)?;
    cluster.start().await?;
    cluster.stop().await?;
    Ok(Outcome::Shown("refused, and resumed by its own build".into()))
}

/// What an earlier version left gets other rules, and then those of the released server with another map. Rules that
/// refuse it change nothing.
pub async fn stored(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut found = scene.cluster(&[])?;
    V1.unpack(&scene.binary, &found.data()).await?;
    found.start().await?;
    let before = found.verify().await?;
    found.stop().await?;

    let changed = Binary::at(env!("CARGO_BIN_EXE_marchland-broken-rules"))?;
    let mut renewed = Cluster::new(&changed, &scene.folder, &["--upgrade"])?;
    with_rules(&renewed, RULES_THAT_REFUSE)?;
    let refused = renewed.start().await.err().context("rules that refuse the world took it")?.to_string();
    ensure!(refused.contains("planted for a world with rules 1"), "it says {refused}");
    found.start().await?;
    found.stop().await?;
    with_rules(&renewed, NEW)?;
    renewed.start().await?;
    renewed.stop().await?;

    // A tree less.
    let content = Path::new(env!("CARGO_MANIFEST_DIR")).join("../games/frontier/content");
    let map = scene.folder.join("aurora.tmx");
    let drawn = std::fs::read_to_string(content.join("aurora.tmx"))?;
    let redrawn = drawn.replacen("1,1,1,10,1", "1,1,1,1,1", 1);
    ensure!(redrawn != drawn, "the map has no such tree");
    std::fs::write(&map, redrawn)?;
    std::fs::copy(content.join("frontier.tsx"), scene.folder.join("frontier.tsx"))?;
    let mut redrawn = scene.cluster(&["--upgrade", "--map", map.to_str().context("a path that is not UTF-8")?])?;
    redrawn.start().await?;
    let after = redrawn.verify().await?;
    ensure!(
        before.items > 0 && after.sound() && (after.items, after.characters) == (before.items, before.characters),
        "{before:?} became {after:?}"
    );
    redrawn.stop().await?;
    Ok(Outcome::Shown(format!(
        "other rules, and another map: {} characters and {} items",
        after.characters, after.items
    )))
}

/// Tells each node which version its rules have.
fn with_rules(cluster: &Cluster, rules: u64) -> anyhow::Result<()> {
    let tell = |node| std::fs::write(cluster.node_config(node).with_file_name(RULES_FILE), rules.to_string());
    Ok((1..=3).try_for_each(tell)?)
}
