//! A player deletes her account while one of her two worlds is down. Her names and her words are in no later backup,
//! and leave every file of the nodes.

use std::io::Write;
use std::path::Path;

use anyhow::ensure;
use marchland::social::chat::{ChatChannel, ChatSay};
use marchland::{Message, code_of};
use marchland_proto::codes::Code;
use serde_json::json;

use crate::attempt::{act, say};
use crate::desk::{Desk, WITHIN};
use crate::patron::{PASSWORD, Patron, credentials};
use crate::scene::{Outcome, Scene};

const USERNAME: &str = "jane.doe.with.a.long.address@mail.example.org";
const TRACES: [&str; 7] = [USERNAME, "maidenname", "janedoe", "sleepingjane", "elm street", "ring me", "said aloud"];

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&["--worlds", "east,west", "--nodes", "2"])?;
    cluster.make().await?;
    std::fs::OpenOptions::new()
        .append(true)
        .open(cluster.node_config(1))?
        .write_all(b"\n[characters]\ngrace_s = 0\n")?;
    for path in [1, 2].map(|node| cluster.node_config(node)) {
        let config = std::fs::read_to_string(&path)?.replace("segment_mb = 32", "segment_mb = 1");
        std::fs::write(path, config.replace(r#"erase_within = "14d""#, r#"erase_within = "14s""#))?;
    }
    cluster.start_all_by_hand().await?;
    let (desk, east) = (Desk::of(scene, &cluster), Patron::at(&cluster, 1)?);
    let jane = east.by("POST /sign-up", credentials(USERNAME, PASSWORD)).await?;
    let pal = east.by("POST /sign-up", credentials("pal", PASSWORD)).await?;
    for (node, world) in [(1, "east"), (2, "west")] {
        let [mut her, mut him] = [Patron::at(&cluster, node)?, Patron::at(&cluster, node)?];
        (her.tokens, him.tokens) = (jane.tokens.clone(), pal.tokens.clone());
        let id = her.does("POST /characters", json!({ "name": "MaidenName" })).await?["id"].take();
        him.enter("Pal").await??.goodbye().await?;
        her.enter("SleepingJane").await??.goodbye().await?;
        let mut client = her.enter("MaidenName").await??;
        him.is_kept_out("MaidenName", Code::NameTaken).await?;
        ensure!(say(&mut client, "said aloud", WITHIN).await? == 0, "she cannot speak");
        for (channel, to, text) in [(ChatChannel::World, "", "Elm Street"), (ChatChannel::Whisper, "Pal", "ring me")] {
            let line = ChatSay { channel, to: to.into(), text: text.into() }.encode();
            ensure!(act(&mut client, code_of("chat.say"), line, WITHIN).await? == 0, "{text} is refused");
        }
        let mut found = traces(scene, &desk, world).await?;
        her.does(&format!("PATCH /characters/{id}"), json!({ "name": "JaneDoe" })).await?;
        her.enter("JaneDoe").await??;
        found.extend(traces(scene, &desk, world).await?);
        ensure!(TRACES.iter().all(|trace| found.contains(trace)), "the search of {world} finds only {found:?}");
        let export = her.get("/account/export").await?.to_string();
        ensure!([USERNAME, "JaneDoe", "Elm Street"].iter().all(|part| export.contains(part)), "{export}");
    }

    cluster.kill_node(2).await?;
    ensure!(traces_in(&cluster.node_data(2))?.contains(&"ring me"), "the search of a data folder finds nothing");
    jane.does("POST /account/delete", json!({ "password": PASSWORD })).await?;
    for world in ["east", "west"] {
        if world == "west" {
            cluster.start_node(2)?;
        }
        let is_clean = async || {
            let found = traces(scene, &desk, world).await?;
            ensure!(found.is_empty(), "its backup has {found:?}");
            Ok(true)
        };
        cluster.until(&format!("{world} has erased her"), is_clean).await?;
        desk.run(&format!("verify --ready-file READY --world {world}")).await?;
    }

    let is_swept = async || {
        let found = traces_in(&cluster.data())?;
        ensure!(found.is_empty(), "they have {found:?}");
        Ok(true)
    };
    cluster.until("the nodes' folders have no trace of her", is_swept).await?;

    let set_aside = cluster.node_data(1).join("keyed.unusable-1");
    std::fs::create_dir(&set_aside)?;
    let health = "admin --ready-file READY --world east health";
    let is_reported = async || Ok(desk.fails(health, "keyed.unusable-1 was set aside").await.is_ok());
    cluster.until("health reports the folder that was set aside", is_reported).await?;
    std::fs::remove_dir(set_aside)?;
    // With such a short deadline, `health` may also call the sweeps slow.
    let is_forgotten = async || {
        let report = desk.run(health).await.unwrap_or_else(|error| error.to_string());
        Ok(report.contains("serving") && !report.contains("set aside"))
    };
    cluster.until("health no longer reports it", is_forgotten).await?;

    // What the sweeps have left must be enough to recover from.
    for node in [1, 2] {
        cluster.kill_node(node).await?;
    }
    cluster.start_all_by_hand().await?;
    pal.enter("Pal").await??;
    desk.run("verify --ready-file READY --world west").await?;
    cluster.stop_all().await?;
    Ok(Outcome::Shown(format!("{} traces are gone from the backups and folders of two worlds", TRACES.len())))
}

/// Searches a fresh backup, whose chunks are not compressed.
async fn traces(scene: &Scene, desk: &Desk<'_>, world: &str) -> anyhow::Result<Vec<&'static str>> {
    let folder = tempfile::tempdir_in(&scene.folder)?;
    desk.admin(&format!("--world {world} backup --out {}", folder.path().display())).await?;
    traces_in(folder.path())
}

/// Searches a file, or every file below a folder. It fails if one is deleted meanwhile.
fn traces_in(path: &Path) -> anyhow::Result<Vec<&'static str>> {
    if path.is_dir() {
        let mut found = Vec::new();
        for entry in path.read_dir()? {
            found.extend(traces_in(&entry?.path())?);
        }
        return Ok(found);
    }
    let bytes = std::fs::read(path)?;
    let text = String::from_utf8_lossy(&bytes).to_ascii_lowercase();
    Ok(TRACES.into_iter().filter(|trace| text.contains(trace)).collect())
}
