//! A player deletes her account while one of her two worlds is down. No later backup has her names or her words.

use std::io::Write;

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
    pal.enter("Pal").await??;
    cluster.stop_all().await?;
    Ok(Outcome::Shown(format!("{} traces are gone from the backups of two worlds", TRACES.len())))
}

/// Searches a fresh backup, whose chunks are not compressed.
async fn traces(scene: &Scene, desk: &Desk<'_>, world: &str) -> anyhow::Result<Vec<&'static str>> {
    let folder = tempfile::tempdir_in(&scene.folder)?;
    desk.admin(&format!("--world {world} backup --out {}", folder.path().display())).await?;
    let mut text = std::fs::read_to_string(folder.path().join("backup-000001.json"))?;
    for chunk in folder.path().join("chunks").read_dir()? {
        text += &String::from_utf8_lossy(&std::fs::read(chunk?.path())?);
    }
    text.make_ascii_lowercase();
    Ok(TRACES.into_iter().filter(|trace| text.contains(trace)).collect())
}
