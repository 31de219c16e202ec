//! The data folders and backups of earlier versions open with all their contents, and nothing is set aside.

use std::path::Path;
use std::process::Stdio;

use anyhow::{Context, ensure};
use marchland_jepsen::cluster::{Binary, Cluster};
use marchland_proto::codes::Code;
use serde_json::{Value, json};
use tokio::process::Child;

use crate::accounts::serve_site;
use crate::desk::Desk;
use crate::failover::{all_here, end_bots};
use crate::fixtures::{
    ACCOUNTS, AGED, ANCESTRY, ECONOMY, GROUPS, GROWN, INSTANCES, LAYERS, MAINTENANCE, MAPS, MUTES, PLACED, PUBLISHED,
    RELEASE_0_2, REPORTS, RESTORED, SCRIPTS, SERVICES, SWEPT, Stored, TOOLBOX, V1, nodes_in, unpack,
};
use crate::moving_borders::judge;
use crate::patron::{PASSWORD, Patron, credentials};
use crate::placement::until_even;
use crate::scene::{Outcome, Scene};

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    open(scene, &V1, scene.cluster(&["--grid", "2x2", "--animals", "10"])?).await
}

pub async fn grown(scene: &Scene) -> anyhow::Result<Outcome> {
    open(scene, &GROWN, scene.cluster(&[])?).await
}

pub async fn placed(scene: &Scene) -> anyhow::Result<Outcome> {
    open(scene, &PLACED, scene.cluster(&[])?).await
}

pub async fn services(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&[])?;
    SERVICES.unpack(&scene.binary, &cluster.data()).await?;
    cluster.start().await?;
    SERVICES.is_in(scene, &cluster).await?;
    let desk = Desk::of(scene, &cluster);
    let guild = desk.admin("service call guild.show --on bot-11").await?;
    ensure!(guild["result"]["members"][1] == json!({ "id": 4, "name": "bot-0", "rank": "Member" }), "{guild}");
    let profile = desk.admin("service query profile --character bot-1").await?;
    ensure!(profile["result"]["items"].as_array().map(Vec::len) == Some(3), "{profile}");
    let events = desk.admin("events tail").await?;
    ensure!(events["events"][4]["data"] == json!({ "name": "bot-2", "ore": 2 }), "{events}");
    desk.refuses(r#"service call shop.grant {"ore":1} --character bot-0 --once stored"#, "a different call").await?;
    cluster.stop().await?;
    Ok(Outcome::Shown("a guild, a profile, the event log and a queued grant".into()))
}

/// The data folders, and then their backup.
pub async fn accounts(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&[])?;
    let desk = Desk::of(scene, &cluster);
    ACCOUNTS.unpack(&scene.binary, &cluster.data()).await?;
    unpack("backup-accounts", &scene.folder.join("backups"))?;
    for is_restored in [false, true] {
        if is_restored {
            std::fs::remove_dir_all(cluster.data())?;
            desk.run("restore --from ~/backups --data ~/cluster").await?;
        }
        cluster.start().await?;
        desk.until_well(&cluster, 3).await?;
        ACCOUNTS.is_in(scene, &cluster).await?;
        let nobody = Patron::at(&cluster, 1)?;
        let zoe = nobody.by("POST /sign-in", credentials("zoë", PASSWORD)).await?;
        let list = zoe.get("/characters").await?;
        ensure!(list["characters"][0]["summary"]["look"] == 5 && list["mute"]["reason"] == "spam", "{list}");
        zoe.enter("Ida").await??;
        zoe.cannot("POST /characters", json!({ "name": "B0" }), "name_taken").await?;
        let guest = nobody.by("POST /guest", json!({ "device": "the secret of a device" })).await?;
        guest.is_kept_out("Bo", Code::Banned).await?;
        nobody.cannot("POST /sign-in", credentials("leaver", PASSWORD), "wrong_password").await?;
        cluster.stop().await?;
    }
    Ok(Outcome::Shown("a password, a guest, a renamed character, a ban, a mute and an erased account".into()))
}

/// One character was in a cave when the world stopped, and one in its house.
pub async fn instances(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&[])?;
    INSTANCES.unpack(&scene.binary, &cluster.data()).await?;
    cluster.start().await?;
    INSTANCES.is_in(scene, &cluster).await?;
    let desk = Desk::of(scene, &cluster);
    for filter in ["--where boss_health=600", "--template house"] {
        let listed = desk.admin(&format!("instance list {filter}")).await?;
        ensure!(listed["instances"].as_array().map(Vec::len) == Some(1), "{filter}: {listed}");
    }
    let profile = desk.admin("service query profile --character Ada").await?;
    ensure!(profile["result"]["items"].as_array().map(Vec::len) == Some(2), "{profile}");
    cluster.stop().await?;
    Ok(Outcome::Shown("a cave, a house and their players".into()))
}

pub async fn maintenance(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&[])?;
    MAINTENANCE.unpack(&scene.binary, &cluster.data()).await?;
    cluster.start().await?;
    let (desk, nobody) = (Desk::of(scene, &cluster), Patron::at(&cluster, 1)?);
    desk.until_well(&cluster, 3).await?;
    MAINTENANCE.is_in(scene, &cluster).await?;
    let guest = |name| nobody.by("POST /guest", json!({ "device": format!("the device of a player called {name}") }));
    guest("Ada").await?.enter("Ada").await??;
    guest("Bo").await?.is_kept_out("Bo", Code::Maintenance).await?;
    let worlds = desk.admin("world list").await?;
    ensure!(worlds.as_array().map(Vec::len) == Some(1), "{worlds}");
    desk.admin("world maintenance off").await?;
    guest("Bo").await?.enter("Bo").await??;
    cluster.stop().await?;
    Ok(Outcome::Shown("maintenance, a member of staff and a removed world".into()))
}

pub async fn restored(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&[])?;
    RESTORED.unpack(&scene.binary, &cluster.data()).await?;
    let desk = Desk::of(scene, &cluster);
    cluster.start().await?;
    RESTORED.has_all(&cluster).await?;
    let events = desk.admin("events tail").await?;
    ensure!(events["events"][1]["id"] == 2 && events["events"][2]["id"] == 6_293_725_714_001_u64, "{events}");
    let guest = Patron::at(&cluster, 1)?.by("POST /guest", json!({ "device": "the secret of a device" })).await?;
    guest.enter("Ada").await??;
    let list = guest.get("/characters").await?;
    ensure!(list["characters"][0]["id"] == 6_293_725_714_002_u64, "{list}");
    cluster.stop().await?;
    Ok(Outcome::Shown("a placed realm, and ids from before and after a restore".into()))
}

pub async fn reports(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&[])?;
    REPORTS.unpack(&scene.binary, &cluster.data()).await?;
    let desk = Desk::of(scene, &cluster);
    cluster.start().await?;
    REPORTS.is_in(scene, &cluster).await?;
    let reports = desk.admin("service call report.list --on all").await?;
    ensure!(reports["result"]["reports"][0]["reason"] == "insults", "{reports}");
    let nobody = Patron::at(&cluster, 1)?;
    let ada = nobody.by("POST /sign-in", credentials("ada@example.org", "a long password")).await?;
    let parts = ada.get("/account/export").await?["characters"][0]["services"].to_string();
    ensure!(["good morning", "Miners", "Player77"].iter().all(|part| parts.contains(part)), "{parts}");
    ada.cannot("POST /characters", json!({ "name": "P1ayer77" }), "name_taken").await?;
    let troll = nobody.by("POST /sign-in", credentials("troll", "a long password")).await?;
    troll.is_kept_out("RudeName", Code::NoCharacter).await?;
    troll.cannot("POST /characters", json!({ "name": "RudeName" }), "bad_name").await?;
    cluster.stop().await?;
    Ok(Outcome::Shown("a report, chat, a block, a guild and a forced rename".into()))
}

pub async fn economy(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&[])?;
    ECONOMY.unpack(&scene.binary, &cluster.data()).await?;
    let desk = Desk::of(scene, &cluster);
    cluster.start().await?;
    ECONOMY.is_in(scene, &cluster).await?;
    let coins = crate::economy::coins(&cluster).await?;
    ensure!(coins["minted"] == 2011 && coins["burned"] == 43, "{coins}");
    let statement = desk.admin("ledger statement bot-0 -n 1000").await?.to_string();
    ensure!(["starter kit", "stored sample"].iter().all(|part| statement.contains(part)), "{statement}");
    cluster.stop().await?;
    Ok(Outcome::Shown("goods in bags, letters, listings and guild banks, and their ledger".into()))
}

pub async fn maps(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&[])?;
    MAPS.unpack(&scene.binary, &cluster.data()).await?;
    let desk = Desk::of(scene, &cluster);
    cluster.start().await?;
    MAPS.is_in(scene, &cluster).await?;
    let mut ada = crate::maps::enter(&cluster, 1).await?;
    ensure!(crate::maps::place(&ada.view).0 == "inn");
    desk.admin("player move Ada --map world --x 335 --z 87").await?;
    crate::maps::until(&mut ada, "a closed door", |view| view.obstacles().len() == 1).await?;
    cluster.stop().await?;
    Ok(Outcome::Shown("a character in the inn, and a closed door".into()))
}

pub async fn ancestry(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&[])?;
    ANCESTRY.unpack(&scene.binary, &cluster.data()).await?;
    let desk = Desk::of(scene, &cluster);
    desk.run("admin backup check --from ~/cluster/backups").await?;
    let said = desk.run("restore --from ~/cluster/backups --check --backup 2").await?;
    ensure!(said.contains("Bans issued or lifted since: 1") && said.contains("after backup 5"), "{said}");
    cluster.start().await?;
    ANCESTRY.is_in(scene, &cluster).await?;
    desk.admin("backup --out ~/cluster/backups").await?;
    let listed: Value = serde_json::from_str(&desk.run("admin backup list --from ~/cluster/backups --json").await?)?;
    ensure!(listed[5]["identity"] == listed[0]["identity"] && listed[5]["forked_from"]["backup"] == 2, "{listed}");
    cluster.stop().await?;
    Ok(Outcome::Shown("a restored world, and its backups from before and after".into()))
}

pub async fn mutes(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&[])?;
    MUTES.unpack(&scene.binary, &cluster.data()).await?;
    let desk = Desk::of(scene, &cluster);
    desk.run("replay --data ~/cluster/node-1 --region 1 --summary").await?;
    cluster.start().await?;
    MUTES.is_in(scene, &cluster).await?;
    let muted = desk.admin("player list muted").await?;
    ensure!(muted["players"][0]["name"] == "bot-0" && muted["players"][0]["mute"]["reason"] == "chat.mute", "{muted}");
    let taken = desk.admin("ledger confiscate bot-0 coin --reason test").await?;
    ensure!(taken["result"]["total"] == 1, "{taken}");
    cluster.stop().await?;
    Ok(Outcome::Shown("a character with a mute from chat.mute".into()))
}

pub async fn aged(demo: &Scene) -> anyhow::Result<Outcome> {
    let scene = &demo.with_game("ageing")?;
    let mut cluster = scene.cluster(&[])?;
    AGED.unpack(&scene.binary, &cluster.data()).await?;
    cluster.start().await?;
    AGED.is_in(scene, &cluster).await?;
    let desk = Desk::of(scene, &cluster);
    let statement = desk.admin("ledger statement bot-0 -n 2000").await?;
    ensure!(statement["lines"].as_array().map(Vec::len) == Some(1200), "{statement}");
    ensure!(desk.admin("instance show 5").await?["region"] == 0);
    ensure!(desk.admin("instance spawn home --id 5 --param number=5").await?["region"] != 0);
    // Unlike a home, it keeps its region for a while.
    desk.admin("instance spawn cave --param level=1").await?;
    // A busy machine can add a finding, and with it an exit code.
    let is_reported =
        async || Ok(format!("{:?}", desk.admin("health").await).contains("close to the limit on instances"));
    cluster.until("health reports the limit", is_reported).await?;
    ensure!(cluster.verify().await?.sound());
    cluster.stop().await?;
    Ok(Outcome::Shown("five homes in three regions, and a ledger with a run".into()))
}

pub async fn groups(demo: &Scene) -> anyhow::Result<Outcome> {
    let scene = &demo.with_game("ageing")?;
    let mut cluster = scene.cluster(&[])?;
    GROUPS.unpack(&scene.binary, &cluster.data()).await?;
    let desk = Desk::of(scene, &cluster);
    desk.run("replay --data ~/cluster/node-1 --region 2 --summary").await?;
    cluster.start().await?;
    GROUPS.is_in(scene, &cluster).await?;
    let statement = desk.admin("ledger statement bot-0 -n 2000").await?;
    ensure!(statement["lines"].as_array().map(Vec::len) == Some(1240), "{statement}");
    desk.refuses("world grow --service-groups 4", "choose 6 to 12").await?;
    let grown = desk.admin("world grow --service-groups 12").await?;
    ensure!(grown["note"] == "the world has 12 service groups and 5 vaults", "{grown}");
    ensure!(desk.admin("ledger statement bot-0 -n 2000").await? == statement);
    ensure!(cluster.verify().await?.sound());
    cluster.stop().await?;
    Ok(Outcome::Shown("six service groups become twelve, with the same ledger".into()))
}

pub async fn release_0_2(scene: &Scene) -> anyhow::Result<Outcome> {
    let check = async |desk: &Desk<'_>, cluster: &Cluster| {
        let coins = crate::economy::coins(cluster).await?;
        ensure!(coins["minted"] == 3091 && coins["burned_by_cause"]["confiscated"] == 1, "{coins}");
        let owned = desk.admin("ledger owned trader-0").await?.to_string();
        ensure!(owned.contains("goods.grant"), "{owned}");
        let muted = desk.admin("player list muted").await?;
        ensure!(muted["players"][0]["name"] == "talker-0", "{muted}");
        Ok(())
    };
    replay_open_and_restore(scene, &RELEASE_0_2, &[534, 535, 13], check).await?;
    Ok(Outcome::Shown("traders' goods, a waiting grant, a mute and an instance".into()))
}

pub async fn swept(scene: &Scene) -> anyhow::Result<Outcome> {
    let check = async |desk: &Desk<'_>, cluster: &Cluster| {
        let ada = Patron::at(cluster, 1)?.by("POST /sign-in", credentials("ada", "a long password")).await?;
        let export = ada.get("/account/export").await?;
        ensure!(export["built_in"]["steam_id"] == "76561197960265729", "{export}");
        ensure!(export["characters"][0]["name"] == "Ada", "{export}");
        let muted = desk.admin("player list muted").await?;
        ensure!(muted["players"][0]["name"] == "bot-0", "{muted}");
        Ok(())
    };
    replay_open_and_restore(scene, &SWEPT, &[89, 117], check).await?;
    Ok(Outcome::Shown("a link to Steam, a renamed character and a mute".into()))
}

/// The sample has the answers of the build that wrote it. The survey includes land that was still unexplored, which
/// must follow from the stored seed.
pub async fn layers(demo: &Scene) -> anyhow::Result<Outcome> {
    let sample = demo.folder.join("sample");
    unpack("cluster-layers", &sample)?;
    let answers: Value = serde_json::from_slice(&std::fs::read(sample.join("answers.json"))?)?;
    let hashes: [u32; 2] = serde_json::from_value(answers["hashes"].clone())?;
    let check = async |desk: &Desk<'_>, _: &Cluster| {
        for order in ["call survey --region 1", "cells history 129,127"] {
            let answer = desk.admin(order).await?;
            ensure!(answer == answers[order], "{order}: {answer} instead of {}", answers[order]);
        }
        desk.refuses("call build --region 2", "that place is taken").await
    };
    replay_open_and_restore(&with_server_of(demo, &sample.join("game")).await?, &LAYERS, &hashes, check).await?;
    Ok(Outcome::Shown("a pit and a hut across a border, their history, and the seed of the land".into()))
}

/// Replays each region to its number of `hashes`. Then checks the world of the data folders, and that of their backup.
async fn replay_open_and_restore(
    scene: &Scene,
    stored: &Stored,
    hashes: &[u32],
    check: impl AsyncFn(&Desk<'_>, &Cluster) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let mut cluster = scene.cluster(&[])?;
    stored.unpack(&scene.binary, &cluster.data()).await?;
    std::fs::rename(cluster.data().join("backups"), scene.folder.join("backups"))?;
    let desk = Desk::of(scene, &cluster);
    for (region, hashes) in (1..).zip(hashes) {
        let summary = desk.run(&format!("replay --data ~/cluster/node-1 --region {region} --summary")).await?;
        ensure!(summary.contains(&format!("hashes: {hashes} of {hashes} match")), "{summary}");
    }
    for is_restored in [false, true] {
        if is_restored {
            std::fs::remove_dir_all(cluster.data())?;
            desk.run("restore --from ~/backups --data ~/cluster").await?;
        }
        cluster.start().await?;
        stored.has_all(&cluster).await?;
        check(&desk, &cluster).await?;
        cluster.stop().await?;
    }
    Ok(())
}

/// The same scripts must give the same hashes, whichever release has compiled them.
pub async fn scripts(demo: &Scene) -> anyhow::Result<Outcome> {
    replay_scripts(demo, &SCRIPTS, 497).await?;
    std::fs::remove_dir_all(demo.folder.join("cluster"))?;
    replay_scripts(demo, &TOOLBOX, 66).await?;
    Ok(Outcome::Shown("a new compilation and the stored pack replay each log".into()))
}

async fn replay_scripts(demo: &Scene, stored: &Stored, hashes: u32) -> anyhow::Result<()> {
    let data = demo.folder.join("cluster");
    stored.unpack(&demo.binary, &data).await?;
    let scene = &with_server_of(demo, &data.join("game")).await?;
    let mut cluster = scene.cluster(&[])?;
    let desk = Desk::of(scene, &cluster);
    let replay = "replay --data ~/cluster/node-1 --region 1 --summary";
    let fresh = desk.run(replay).await?;
    // A child writes it, because a fork of this process could keep the file open, and then it cannot be run.
    let mut append = tokio::process::Command::new("sh");
    ensure!(append.args(["-c", "cat cluster/pack >>server"]).current_dir(&demo.folder).status().await?.success());
    for summary in [fresh, desk.run(replay).await?] {
        ensure!(summary.contains(&format!("hashes: {hashes} of {hashes} match")), "{summary}");
    }
    cluster.start().await?;
    stored.is_in(scene, &cluster).await?;
    cluster.stop().await?;
    Ok(())
}

/// The server is built with other rules, so the published ones can come only from the data folder or the backup.
pub async fn published(demo: &Scene) -> anyhow::Result<Outcome> {
    let data = demo.folder.join("cluster");
    PUBLISHED.unpack(&demo.binary, &data).await?;
    std::fs::rename(data.join("backups"), demo.folder.join("backups"))?;
    let script = data.join("game/rules/edition.gd");
    std::fs::write(&script, std::fs::read_to_string(&script)?.replace("return 2", "return 0"))?;
    let scene = &with_server_of(demo, &data.join("game")).await?;
    let mut cluster = scene.cluster(&[])?;
    let (stock, desk) = (Desk::of(demo, &cluster), Desk::of(scene, &cluster));
    let summary = stock.run("replay --data ~/cluster/node-1 --region 1 --summary").await?;
    ensure!(summary.contains("content 0x3db6ee0eb6b150f1") && summary.contains("326 of 326 match"), "{summary}");
    let edition = async || anyhow::Ok(desk.admin("call edition").await?["results"][0]["result"]["value"].clone());
    for is_restored in [false, true] {
        if is_restored {
            std::fs::remove_dir_all(&data)?;
            desk.run("restore --from ~/backups --data ~/cluster").await?;
        }
        cluster.start().await?;
        PUBLISHED.has_all(&cluster).await?;
        ensure!(edition().await? == 2);
        stock.run("publish --ready-file READY --back --yes").await?;
        ensure!(edition().await? == 1);
        cluster.stop().await?;
    }
    Ok(Outcome::Shown("the log replays across two publishes, and the world can go back".into()))
}

/// Builds the server of a game in GDScript.
pub async fn with_server_of(demo: &Scene, game: &Path) -> anyhow::Result<Scene> {
    let server = demo.folder.join("server");
    let built = demo.binary.command().args(["build", "--out"]).arg(&server).current_dir(game).output().await?;
    ensure!(built.status.success(), "{}", String::from_utf8_lossy(&built.stderr));
    Ok(Scene { binary: Binary::at(&server.to_string_lossy())?, folder: demo.folder.clone() })
}

/// The stored world's own token key is gone, so the players get their tokens from a site.
pub async fn start_four_bots(
    scene: &Scene,
    cluster: &mut Cluster,
    behaviour: &str,
    name: &str,
) -> anyhow::Result<Child> {
    let site = serve_site(cluster).await?;
    let mut bots = scene.binary.command();
    bots.args(["bots", "--json", "--behaviour", behaviour, "--seconds", "3600", "--count", "4", "--name", name]);
    bots.args(["--url", &cluster.ready()?.nodes[0].ws, "--http", &site]);
    Ok(bots.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?)
}

pub async fn converted(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&[])?;
    GROWN.unpack(&scene.binary, &cluster.data()).await?;
    cluster.start_by_hand().await?;
    GROWN.is_in(scene, &cluster).await?;
    let mut bots = start_four_bots(scene, &mut cluster, "cross", "new").await?;
    all_here(&cluster, 4).await?;
    // The conversion can take less time than the walk to a border.
    let desk = Desk::of(scene, &cluster);
    desk.until_crossing(&cluster, "new-0").await?;
    desk.admin("world replicas 3").await?;
    let counts = until_even(&cluster, &[1, 2, 3, 4, 5]).await?;
    let found = cluster.verify().await?;
    let acked = judge(&end_bots(&mut bots).await?)?;
    ensure!(found.sound() && (found.replicas, found.characters) == (18, GROWN.characters + 4), "verify: {found:?}");
    cluster.stop_all().await?;
    Ok(Outcome::Shown(format!("replicas of regions by node: {counts:?}; {acked} commands, 0 lost, 0 doubled")))
}

async fn open(scene: &Scene, stored: &Stored, mut cluster: Cluster) -> anyhow::Result<Outcome> {
    stored.unpack(&scene.binary, &cluster.data()).await?;
    // These worlds run a game without an `App`, whose logs every build replays.
    let summary = Desk::of(scene, &cluster).run("replay --data ~/cluster/node-2 --region 1 --summary --json").await?;
    ensure!(serde_json::from_str::<Value>(&summary)?["summary"]["hashes_equal"].as_u64() > Some(0), "{summary}");
    let took = cluster.start().await?;
    stored.is_in(scene, &cluster).await?;
    for node in nodes_in(&cluster.data()) {
        for folder in [cluster.node_data(node), cluster.node_data(node).join("checkpoints")] {
            for entry in std::fs::read_dir(&folder)? {
                let name = entry?.file_name().to_string_lossy().into_owned();
                ensure!(!name.contains("aside") && !name.contains("unusable"), "{} has {name}", folder.display());
            }
        }
    }

    // Nobody can sign in, because the fixture lacks the world's token key. So only a restart is tested.
    cluster.stop().await?;
    cluster.start().await?;
    stored.is_in(scene, &cluster).await?;
    cluster.unharmed()?;
    cluster.stop().await?;
    Ok(Outcome::Shown(format!("{} characters and {} items, ready after {took:.1?}", stored.characters, stored.items)))
}

pub async fn backup(scene: &Scene) -> anyhow::Result<Outcome> {
    unpack("backup-v1", &scene.folder.join("backups"))?;
    restore(scene, &V1).await
}

pub async fn scheduled(scene: &Scene) -> anyhow::Result<Outcome> {
    unpack("cluster-scheduled", &scene.folder.join("old"))?;
    let mut cluster = scene.cluster(&[])?;
    let desk = Desk::of(scene, &cluster);
    desk.run("restore --from ~/old/backups --data ~/cluster").await?;
    cluster.start().await?;
    let verdict: Value = serde_json::from_str(&desk.run("verify --ready-file READY --json").await?)?;
    ensure!(verdict["characters"] == 21 && verdict["accounts"] == 1, "{verdict}");
    let ada = Patron::at(&cluster, 1)?.by("POST /sign-in", credentials("Ada", "the password of Ada")).await?;
    ada.enter("Ada").await??;
    desk.refuses("player show --user Bob", "no such").await?;
    cluster.stop().await?;
    Ok(Outcome::Shown("a player who came after the full backup, and none who was erased since".into()))
}

pub async fn grown_backup(scene: &Scene) -> anyhow::Result<Outcome> {
    unpack("backup-44cf2fd", &scene.folder.join("backups"))?;
    damage_is_refused(scene).await?;
    restore(scene, &GROWN).await
}

async fn restore(scene: &Scene, stored: &Stored) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&[])?;
    let said = Desk::of(scene, &cluster).run("restore --from ~/backups --data ~/cluster").await?;
    ensure!(said.contains("world \"aurora\" (id 1)") && said.contains("members  not recorded"), "{said}");
    cluster.start().await?;
    Desk::of(scene, &cluster).until_well(&cluster, 3).await?;
    stored.is_in(scene, &cluster).await?;
    cluster.stop().await?;
    Ok(Outcome::Shown(format!("{} characters and {} items", stored.characters, stored.items)))
}

/// `--check` and a real restore give the same reason, and the restore leaves nothing behind.
async fn damage_is_refused(scene: &Scene) -> anyhow::Result<()> {
    type Damage = fn(&mut Vec<Value>);
    // The groups are the directory, then the vaults, then the regions. The last one is a spare region.
    let damages: [(Damage, &str); 9] = [
        (|groups| groups.clear(), "has no directory"),
        (|groups| drop(groups.remove(1)), "lacks vault"),
        (|groups| drop(groups.pop()), "lacks region"),
        (|groups| groups.push(groups[1].clone()), "twice"),
        (|groups| groups[0]["chunks"] = json!([]), "lacks the chunks of directory"),
        (|groups| groups[1]["chunks"] = json!(["0".repeat(64)]), "No such file"),
        (|groups| groups[1]["chunks"] = groups[2]["chunks"].clone(), "differs from the hash at the cut"),
        (|groups| groups[0]["state_hash"] = json!("0"), "differs from the hash at the cut"),
        (|groups| groups[10]["state_hash"] = json!("0"), "differs from the hash at the cut"),
    ];
    let (desk, path) = (Desk::of(scene, &scene.cluster(&[])?), scene.folder.join("backups/backup-000001.json"));
    let whole = std::fs::read(&path)?;
    for (damage, why) in damages {
        let mut manifest: Value = serde_json::from_slice(&whole)?;
        damage(manifest["groups"].as_array_mut().context("no groups")?);
        std::fs::write(&path, manifest.to_string())?;
        desk.fails("restore --from ~/backups --check", why).await?;
        desk.fails("restore --from ~/backups --data ~/cluster", why).await?;
        ensure!(!scene.folder.join("cluster").exists(), "a refused restore has left a cluster");
    }
    Ok(std::fs::write(&path, whole)?)
}
