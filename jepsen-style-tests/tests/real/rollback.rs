//! A world goes back to an early backup, then too far, and then forward again.
//!
//! Players who were erased, banned, muted, renamed or taken off the staff since then stay so, and a new password stays.

use anyhow::{Context, ensure};
use marchland_jepsen::cluster::Cluster;
use marchland_proto::codes::Code;
use serde_json::{Value, json};

use crate::desk::Desk;
use crate::patron::{PASSWORD, Patron, credentials};
use crate::scene::{Outcome, Scene};

const NEW_PASSWORD: &str = "known to no thief";

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&["--nodes", "1"])?;
    cluster.start_by_hand().await?;
    let desk = Desk::of(scene, &cluster);
    desk.admin("backup --out ~/backups").await?;
    let mut online = Vec::new();
    for name in ["Erased", "Banned", "Leaving", "Staying", "Robbed"] {
        online.push(account(&cluster, "sign-up", name).await?.enter(name).await??);
    }
    let staying = account(&cluster, "sign-in", "Staying").await?;
    staying.does("POST /account/delete", json!({ "password": PASSWORD })).await?;
    desk.admin("player staff Robbed").await?;
    account(&cluster, "sign-up", "Rude").await?.enter("Rude").await??;
    desk.admin("backup --out ~/backups").await?;

    staying.does("POST /account/undelete", json!(null)).await?;
    account(&cluster, "sign-in", "Leaving")
        .await?
        .does("POST /account/delete", json!({ "password": PASSWORD }))
        .await?;
    let shown = desk.admin("player show Erased").await?;
    desk.admin(&format!("player erase Erased --confirm {}", shown["account"].as_str().context("no account")?)).await?;
    desk.admin("player ban Banned --for 1d --reason cheating").await?;
    desk.admin("player mute Robbed --for forever --reason threats").await?;
    desk.admin("player staff Robbed --revoke").await?;
    desk.admin("player rename Rude --to Polite").await?;
    let robbed = account(&cluster, "sign-in", "Robbed").await?;
    robbed.does("POST /password", json!({ "password": PASSWORD, "new_password": NEW_PASSWORD })).await?;
    account(&cluster, "sign-up", "Newcomer").await?.enter("Newcomer").await??;
    desk.admin("backup --out ~/backups").await?;

    for new in [1, 0] {
        if new == 0 {
            // This lineage has never had the players, so it cannot know of their erasure.
            roll_back(&desk, &mut cluster, "--backup 1").await?;
            desk.admin("backup --out ~/backups").await?;
        }
        let said = roll_back(&desk, &mut cluster, "--backup 2").await?;
        let lost = format!("{new} new characters and {new} new accounts");
        ensure!(said.contains(&lost) && said.contains("Characters erased since: 1"), "{said}");
        ensure!(account(&cluster, "sign-in", "Erased").await.is_err(), "the erased account is back");
        desk.refuses("player show Erased", "no such").await?;
        account(&cluster, "sign-in", "Banned").await?.is_kept_out("Banned", Code::Banned).await?;
        ensure!(account(&cluster, "sign-in", "Leaving").await?.get("/account").await?["erase_at_ms"].is_u64());
        account(&cluster, "sign-in", "Staying").await?.enter("Staying").await??;
        ensure!(said.contains("Mutes issued or lifted since: 1") && said.contains("links changed since: 1"), "{said}");
        ensure!(account(&cluster, "sign-in", "Robbed").await.is_err(), "the stolen password works again");
        let robbed = Patron::at(&cluster, 1)?.by("POST /sign-in", credentials("Robbed", NEW_PASSWORD)).await?;
        ensure!(robbed.get("/characters").await?["mute"]["reason"] == "threats", "the mute is gone");
        ensure!(desk.admin("player show Robbed").await?["staff"] == false, "the revoked staff access is back");
        desk.admin("player show Polite").await.context("the replaced name is back")?;
        let audited = desk.admin("operation list --count 50").await?;
        ensure!(audited.to_string().contains("player ban"), "the ban has no audit record: {audited}");
        let is_denied = |it: &Value| it["kind"] == "backup" && it["state"] != "done" && it["state"] != "unconfirmed";
        ensure!(!audited.as_array().context("no list")?.iter().any(is_denied), "every backup succeeded: {audited}");
        // This also verifies the world, and that the directory's hash matches its records.
        desk.admin("backup --out ~/backups").await?;
    }
    let listed: Value = serde_json::from_str(&desk.run("admin backup check --from ~/backups --json").await?)?;
    ensure!(listed[0]["identity"].is_string() && listed[0]["identity"] == listed[3]["identity"], "{listed}");
    ensure!(listed[3]["forked_from"]["backup"] == 2 && listed[3]["condition"] == "intact", "{listed}");
    ensure!(desk.run("restore --from ~/backups --check").await?.contains("backup 6 of"));

    roll_back(&desk, &mut cluster, "--backup 2 --undo-erasures --undo-bans --undo-passwords").await?;
    for name in ["Erased", "Banned", "Robbed"] {
        account(&cluster, "sign-in", name).await?.enter(name).await??;
    }
    cluster.stop_all().await?;

    desk.fails("admin backup delete --from ~/backups --branch-of 1", "Nothing was deleted").await?;
    desk.run("admin backup delete --from ~/backups --branch-of 1 --yes").await?;
    desk.fails("admin backup delete --from ~/backups 2 --yes", "has no backup 2").await?;
    let last: Value = serde_json::from_slice(&std::fs::read(scene.folder.join("backups/backup-000006.json"))?)?;
    let chunk = last["groups"][0]["chunks"][0].as_str().context("no chunk")?;
    std::fs::remove_file(scene.folder.join("backups/chunks").join(chunk))?;
    desk.run("admin backup delete --from ~/backups --before now --yes").await?;
    desk.run("restore --from ~/backups --check --backup 5").await.context("the last intact backup must stay")?;
    Ok(Outcome::Shown("erasures, sanctions, deletions and a password outlast three rollbacks".into()))
}

pub async fn chat_mutes(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&["--nodes", "1"])?;
    cluster.start_by_hand().await?;
    let desk = Desk::of(scene, &cluster);
    let mute = async |how: &str, name: &str| {
        desk.run(&format!(r#"admin --ready-file READY {how} chat.mute {{"minutes":60}} --character {name}"#)).await
    };
    let are_muted = async |names: &[&str]| {
        let page = desk.admin("player list muted").await?;
        let mut listed = Vec::from_iter(page["players"].as_array().context("no list")?.iter().map(|it| &it["account"]));
        let mut expected = Vec::new();
        for name in names {
            expected.push(desk.admin(&format!("player show --user {name}")).await?["account"].clone());
        }
        listed.dedup();
        anyhow::Ok(listed.len() == names.len() && expected.iter().all(|account| listed.contains(&account)))
    };
    let is_offline = async |name: &str| {
        anyhow::Ok(desk.admin(&format!("player show {name}")).await?["characters"][0]["region"].is_null())
    };
    let mut online = Vec::new();
    for name in ["Pardoned", "Loud", "Rude", "Absent", "Served"] {
        let mut client = account(&cluster, "sign-up", name).await?.enter(name).await??;
        if ["Absent", "Served"].contains(&name) {
            client.goodbye().await?;
            cluster.until("the character has left", async || is_offline(name).await).await?;
        }
        online.push(client);
    }
    mute("service call", "Pardoned").await?;
    mute("service call", "Served").await?;
    cluster.until("the first mute is listed", async || are_muted(&["Pardoned"]).await).await?;
    desk.admin("backup --out ~/backups").await?;

    online.push(account(&cluster, "sign-in", "Served").await?.enter("Served").await??);
    online.push(account(&cluster, "sign-up", "Newcomer").await?.enter("Newcomer").await??);
    for (how, name) in [("service call", "Loud"), ("call", "Rude"), ("service call", "Absent"), ("call", "Newcomer")] {
        mute(how, name).await?;
    }
    let all = ["Pardoned", "Loud", "Rude", "Served", "Newcomer"];
    cluster.until("all mutes are listed", async || are_muted(&all).await).await?;
    desk.admin("player unmute Pardoned").await?;
    desk.admin("player unmute Served").await?;
    cluster.until("two are lifted", async || are_muted(&["Loud", "Rude", "Newcomer"]).await).await?;
    desk.admin("backup --out ~/backups").await?;

    let said = roll_back(&desk, &mut cluster, "--backup 1 --accounts-of-backup 2").await?;
    ensure!(said.contains("Mutes issued or lifted since: 6"), "{said}");
    cluster.until("the later mutes are back", async || are_muted(&["Loud", "Rude", "Newcomer"]).await).await?;
    for name in ["Served", "Pardoned", "Loud", "Absent"] {
        online.push(account(&cluster, "sign-in", name).await?.enter(name).await??);
    }
    let muted = ["Loud", "Rude", "Absent", "Newcomer"];
    cluster.until("the waiting mute has begun", async || are_muted(&muted).await).await?;
    // Routes check the component, not the list.
    for (name, is_muted) in [("Loud", true), ("Pardoned", false)] {
        let is_right = async || {
            let shown = desk.admin(&format!("player show {name}")).await?;
            let until = shown["characters"][0]["components"]["SocialMuted"]["until"].to_string();
            Ok(["null", "0", "\"0\""].contains(&&*until) != is_muted)
        };
        cluster.until("the character has its mute", is_right).await?;
    }
    // This also verifies that the hashes of the service groups match their records.
    desk.admin("backup --out ~/backups").await?;

    roll_back(&desk, &mut cluster, "--backup 1 --undo-bans").await?;
    ensure!(are_muted(&["Pardoned"]).await?, "--undo-bans has kept later mutes");
    cluster.stop_all().await?;
    Ok(Outcome::Shown("running, waiting and lifted mutes of chat.mute outlast a restore".into()))
}

async fn account(cluster: &Cluster, route: &str, name: &str) -> anyhow::Result<Patron> {
    Patron::at(cluster, 1)?.by(&format!("POST /{route}"), credentials(name, PASSWORD)).await
}

async fn roll_back(desk: &Desk<'_>, cluster: &mut Cluster, options: &str) -> anyhow::Result<String> {
    cluster.kill_node(1).await?;
    std::fs::remove_dir_all(cluster.node_data(1))?;
    let said = desk.run(&format!("restore --from ~/backups --config ~/cluster/node-1/node.toml {options}")).await?;
    cluster.start_node(1)?;
    desk.until_well(cluster, 1).await?;
    Ok(said)
}
