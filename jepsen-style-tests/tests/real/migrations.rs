//! Every way of changing a world's rules tries them on the data that no region has. An upgrade that has stopped halfway
//! is reported, and can be finished or undone.

use std::path::PathBuf;

use anyhow::{Context, ensure};
use marchland_admin::operations::{self, State};
use marchland_admin::upgrade;
use marchland_jepsen::broken::RULES_FILE;
use marchland_jepsen::cluster::{Binary, Cluster, DIRECTORY, REGION};
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::{OperationOrder, Upgrade};
use marchland_server::seams::SystemClock;
use marchland_types::behaviour::LATEST;
use marchland_types::seam::Clock;

use crate::desk::{Desk, WITHIN};
use crate::fixtures::SCRIPTS;
use crate::mistakes::{publish, until_found};
use crate::scene::{Outcome, Scene};
use crate::stored::with_server_of;

const PLUGIN: &str = "extends MarchlandRules
func plugin(app: App) -> void:
	app.open_ground(512.0).every_character(Purse)
";
const FIRST: &str = "class Purse extends Component:
	var coins: int
";
/// It fails on a new character.
const MIGRATED: &str = "class OldPurse extends Message:
	var coins: int
class Purse extends Component:
	var share: int
	static func migrate(old: OldPurse) -> Purse:
		var purse := Purse.new()
		purse.share = 10 / old.coins
		return purse
";
const REFUSAL: &str = "cannot migrate a Purse: division by zero";

/// Writes a game with these classes into a folder of its own, and builds its server there.
async fn build(demo: &Scene, name: &str, classes: &str) -> anyhow::Result<(Scene, PathBuf)> {
    let game = demo.folder.join(name);
    std::fs::create_dir_all(game.join("rules"))?;
    std::fs::write(game.join("marchland.toml"), "name = 'purses'")?;
    std::fs::write(game.join("rules/main.gd"), [PLUGIN, classes].concat())?;
    let built = with_server_of(&Scene { binary: demo.binary.clone(), folder: game.clone() }, &game).await?;
    Ok((Scene { binary: built.binary, folder: demo.folder.clone() }, game))
}

/// Restarts a node with this server, and waits until it knows the rules of its regions.
async fn replace(cluster: &mut Cluster, node: u32, server: &Binary) -> anyhow::Result<()> {
    cluster.stop_node(node).await?;
    let mut launch = server.launch();
    launch.options.push("--await-rules".into());
    cluster.launch_as(node, launch)?;
    cluster.node_ready(node).await?;
    let knows_rules = async || Ok(cluster.replica(node, REGION).await?.rules.is_some());
    cluster.until(&format!("node {node} knows the rules"), knows_rules).await
}

/// Leaves the world as a cancelled upgrade does: only the first region has the rules of node 1.
async fn upgrade_one_region(desk: &Desk<'_>, cluster: &Cluster, key: &str) -> anyhow::Result<()> {
    let rules = cluster.status(1).await?.rules.context("no rules")?;
    let wanted = Upgrade { rules_version: rules.rules_version, content_hash: rules.content_hash, behaviour: 0 };
    let order = OperationOrder {
        key: key.into(),
        change: Some(Change::Upgrade(wanted)),
        regions: vec![REGION.serial()],
        ..OperationOrder::default()
    };
    let admin = cluster.admin()?;
    let id = operations::order(&admin, order, false).await?.id;
    let ended = operations::watch(&admin, id, WITHIN, |_| ()).await?;
    ensure!(ended.state == State::Done, "{ended:?}");
    until_found(desk, cluster, "mixed_rules", Some("an upgrade is unfinished")).await
}

/// Node 1 has the new build, and the others have the world's rules.
async fn undo_and_finish(desk: &Desk<'_>, cluster: &mut Cluster, old: &Binary) -> anyhow::Result<()> {
    upgrade_one_region(desk, cluster, "to undo").await?;
    let undone = desk.admin("world upgrade --like 2").await?;
    ensure!(undone["changed"] == 1, "{undone}");
    until_found(desk, cluster, "mixed_rules", None).await?;

    upgrade_one_region(desk, cluster, "to finish").await?;
    let tried = desk.admin("world upgrade --dry-run").await?;
    let left = tried["regions"].as_u64().context("no regions")? - 1;
    ensure!(left > 0 && tried["tried"] == left, "{tried}");
    // Now it no longer knows that its own rules are the older ones.
    replace(cluster, 3, old).await?;
    let finished = desk.admin("world upgrade").await?;
    ensure!(finished["changed"] == left, "{finished}");
    until_found(desk, cluster, "mixed_rules", None).await?;

    let repeated = desk.admin("world upgrade").await?;
    ensure!(repeated["changed"] == 0 && repeated["operation"] == finished["operation"], "{repeated}");
    ensure!(repeated["rules"] == finished["rules"], "{repeated}");
    Ok(())
}

/// A GDScript server fetches the scripts of its peers, so none of its replicas waits for rules.
pub async fn rolling_scripts(demo: &Scene) -> anyhow::Result<Outcome> {
    let (first, _) = build(demo, "first", FIRST).await?;
    let (failing, _) = build(demo, "failing", MIGRATED).await?;
    let (second, _) = build(demo, "second", &format!("{FIRST}const PATCH := 1\n")).await?;
    let mut cluster = first.cluster(&["--grid", "2x2"])?;
    let desk = Desk::of(demo, &cluster);
    cluster.start_by_hand().await?;
    desk.admin("character seed --count 1").await?;

    replace(&mut cluster, 1, &failing.binary).await?;
    desk.refuses("world upgrade --dry-run", REFUSAL).await?;
    desk.refuses("world upgrade", REFUSAL).await?;
    replace(&mut cluster, 1, &second.binary).await?;
    undo_and_finish(&desk, &mut cluster, &first.binary).await?;
    for node in 2..=3 {
        replace(&mut cluster, node, &second.binary).await?;
    }
    desk.until_well(&cluster, 3).await?;
    cluster.stop_all().await?;
    Ok(Outcome::Shown("refused for an offline character, undone, finished and repeated".into()))
}

pub async fn rolling_rust(demo: &Scene) -> anyhow::Result<Outcome> {
    let binary = Binary::at(env!("CARGO_BIN_EXE_marchland-broken-rules"))?;
    let mut cluster = Cluster::new(&binary, &demo.folder, &["--grid", "2x2"])?;
    let desk = Desk::of(demo, &cluster);
    cluster.start_by_hand().await?;
    std::fs::write(cluster.node_config(1).with_file_name(RULES_FILE), "2")?;
    replace(&mut cluster, 1, &binary).await?;
    undo_and_finish(&desk, &mut cluster, &binary).await?;
    cluster.stop_all().await?;
    Ok(Outcome::Shown("undone, finished and repeated".into()))
}

/// The directory's next leader continues the operation.
pub async fn leader_killed(demo: &Scene) -> anyhow::Result<Outcome> {
    let (first, _) = build(demo, "first", FIRST).await?;
    let (second, _) = build(demo, "second", &format!("{FIRST}const PATCH := 1\n")).await?;
    let mut cluster = first.cluster(&["--grid", "4x4"])?;
    let desk = Desk::of(demo, &cluster);
    cluster.start_by_hand().await?;
    for node in 1..=2 {
        replace(&mut cluster, node, &second.binary).await?;
    }
    let admin = cluster.admin()?;
    let kill_leader = async {
        let has_begun = async || {
            let newest = operations::list(&admin, None, 1).await?.pop();
            Ok(newest.is_some_and(|it| it.what.starts_with("upgrade") && it.state != State::Preparing))
        };
        cluster.until("the services have switched", has_begun).await?;
        let leader = cluster.leader(DIRECTORY).await?;
        cluster.kill_node(leader).await.map(|()| leader)
    };
    let (upgraded, killed) = tokio::join!(desk.admin("world upgrade"), kill_leader);
    let (upgraded, killed) = (upgraded?, killed?);
    ensure!(upgraded["changed"] == upgraded["regions"], "{upgraded}");
    cluster.stop_all().await?;
    Ok(Outcome::Shown(format!("all regions have switched without node {killed}")))
}

/// No rules were published here, so the new ones have no past.
pub async fn stopped_scripts(demo: &Scene) -> anyhow::Result<Outcome> {
    let (first, game) = build(demo, "first", FIRST).await?;
    let (failing, _) = build(demo, "failing", MIGRATED).await?;
    let (fixed, _) = build(demo, "fixed", &MIGRATED.replace("10 / old.coins", "old.coins")).await?;
    let mut cluster = first.cluster(&["--nodes", "1", "--grid", "1x1"])?;
    let desk = Desk::of(demo, &cluster);
    cluster.start().await?;
    desk.admin("character seed --count 1").await?;
    desk.run("admin --ready-file READY backup --out ~/backups").await?;
    cluster.stop().await?;
    Desk::of(&failing, &cluster).fails("up --data ~/cluster --upgrade", REFUSAL).await?;
    Desk::of(&failing, &cluster).fails("restore --from ~/backups --check --upgrade", REFUSAL).await?;

    cluster.start().await?;
    std::fs::write(game.join("rules/main.gd"), format!("{PLUGIN}{FIRST}const PATCH := 1\n"))?;
    publish(demo, &cluster, &game).await?;
    desk.run("admin --ready-file READY backup --out ~/backups").await?;
    cluster.stop().await?;
    std::fs::remove_dir_all(cluster.data())?;
    let before = SystemClock::start().wall_ms();
    Desk::of(&fixed, &cluster).run("restore --from ~/backups --data ~/cluster --upgrade").await?;
    let mut cluster = fixed.cluster(&[])?;
    cluster.start().await?;
    let last = upgrade::publish::list(&cluster.admin()?).await?.pop().context("no publication")?;
    ensure!(last.number == 3 && last.at_ms >= before, "{last:?}");
    ensure!(last.reason == "restore --upgrade" && last.actor == "node 1", "{last:?}");
    ensure!(cluster.verify().await?.sound(), "the restored world is not sound");
    cluster.stop().await?;
    Ok(Outcome::Shown("`up` and `restore` have refused the migration, and the list names the restore".into()))
}

/// The game cannot be published to, and its migrations panic.
pub async fn stopped_rust(demo: &Scene) -> anyhow::Result<Outcome> {
    let (first, second) = (demo.with_game("purses")?, demo.with_game("shares")?);
    let mut cluster = first.cluster(&["--nodes", "1", "--grid", "1x1"])?;
    let (desk, renewed) = (Desk::of(&first, &cluster), Desk::of(&second, &cluster));
    let pay = "service call pay --on inn {\"coins\":1}";
    // The first payment leaves a till that cannot be migrated, and the second one repairs it.
    for orders in [vec![pay], vec![pay, "character seed --count 1"]] {
        cluster.start().await?;
        for order in orders {
            desk.admin(order).await?;
        }
        desk.run("admin --ready-file READY backup --out ~/backups").await?;
        cluster.stop().await?;
        renewed.fails("up --data ~/cluster --upgrade", "a migration panicked").await?;
        renewed.fails("restore --from ~/backups --check --upgrade", "a migration panicked").await?;
    }
    Ok(Outcome::Shown("refused for a service's state, and for an offline character".into()))
}

/// After a publish that changed nothing, the node has both sets of scripts, and its regions switch as in a publish.
pub async fn behaviour_after_publish(demo: &Scene) -> anyhow::Result<Outcome> {
    let (data, game) = (demo.folder.join("cluster"), demo.folder.join("cluster/game"));
    SCRIPTS.unpack(&demo.binary, &data).await?;
    let mut cluster = with_server_of(demo, &game).await?.cluster(&[])?;
    cluster.start().await?;
    publish(demo, &cluster, &game).await?;
    let old = cluster.status(1).await?.rules;
    cluster.stop().await?;

    std::fs::write(game.join("rules/patch.gd"), "class_name Patch\nconst NUMBER := 1\n")?;
    let mut cluster = with_server_of(demo, &game).await?.cluster(&["--upgrade"])?;
    cluster.start().await?;
    // Its cut also brings every replica up to date.
    SCRIPTS.has_all(&cluster).await?;
    let node = cluster.status(1).await?;
    ensure!(node.rules != old, "the scripts have not changed");
    for region in node.groups.iter().filter(|replica| replica.rules.is_some()) {
        ensure!(region.rules == node.rules && region.behaviour == LATEST, "{region:?}");
    }
    cluster.stop().await?;
    Ok(Outcome::Shown(format!("every region has the new scripts and behaviour {LATEST}")))
}
