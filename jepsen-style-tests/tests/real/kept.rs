//! An operator finds a message on which the rules panicked, fixes them and retries it, while players stay online.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use marchland::{Message, code_of};
use marchland_jepsen::broken::FIXED_VARIABLE;
use marchland_jepsen::cluster::Cluster;
use marchland_jepsen::web;
use marchland_server::bots::Target;
use marchland_server::drill::history::{Plan, Recorder};
use marchland_server::drill::session::Session;
use serde_json::{Value, json};

use crate::desk::Desk;
use crate::fixtures::KEPT;
use crate::scene::{Outcome, Scene};

#[derive(Message)]
struct Give {
    to: String,
    gold: u32,
    note: String,
}

pub async fn run(scene: &Scene, game: &'static str) -> anyhow::Result<Outcome> {
    let scene = &scene.with_game(game)?;
    let mut cluster = scene.cluster(&[])?;
    cluster.start_by_hand().await?;
    let nodes = cluster.ready()?.nodes.iter();
    let edges: Arc<[_]> =
        nodes.map(|it| Target { address: it.players().into(), tls: false, http: it.http.clone() }).collect();
    let recorder = Recorder::create(&scene.folder.join("history"), Plan::default())?;
    let [mut giver, mut taker] = [0, 1].map(|number| Session::new("player", number, edges.clone(), recorder.clone()));
    ensure!(taker.sign_in().await.is_ok());
    for gold in [1, 10, 100, 0] {
        let give = Give { to: taker.character.clone(), gold, note: "\u{1b}[2J".into() };
        let given = giver.call(code_of("give"), give.encode().into()).await;
        ensure!(given.is_ok(), "{given:?}");
    }
    let desk = Desk::of(scene, &cluster);
    let operate = async {
        let ids = find(&desk, &cluster).await?;
        replay(scene, &desk, &cluster).await?;
        retry_too_early(&desk, &mut cluster, &ids[0]).await?;
        desk.admin(&format!("message discard {}", ids[1])).await?;
        fix(&desk, &mut cluster).await?;
        settle(&desk, &mut cluster, &ids).await
    };
    tokio::select! {
        result = operate => result?,
        () = giver.idle(Duration::from_hours(1)) => bail!("it takes too long"),
        () = taker.idle(Duration::from_hours(1)) => bail!("it takes too long"),
    }
    ensure!(cluster.verify().await?.sound(), "the replicas differ");
    cluster.stop_all().await?;
    Ok(Outcome::Shown("of three failed gifts, one was discarded, and two arrived once after the fix".into()))
}

pub async fn drilled(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut drill = scene.with_game("gifts")?.binary.command();
    drill.args("drill --seconds 1 --bots 2 --grid 1x1 --recover-within 60 --out".split(' '));
    let output = drill.arg(scene.folder.join("drill")).env(FIXED_VARIABLE, "1").output().await?;
    let holds = String::from_utf8_lossy(&output.stdout).contains("invariant holds: no gold is lost");
    ensure!(output.status.success() && holds, "{output:?}");
    Ok(Outcome::Shown("held, waiting and kept gold add up".into()))
}

pub async fn stored(scene: &Scene) -> anyhow::Result<Outcome> {
    let scene = &scene.with_game("gifts")?;
    let mut cluster = scene.cluster(&[])?;
    KEPT.unpack(&scene.binary, &cluster.data()).await?;
    cluster.start().await?;
    KEPT.has_all(&cluster).await?;
    let desk = Desk::of(scene, &cluster);
    let kept = Value::from_iter(list(&desk, "--type Gift").await?.iter().map(|it| json!([it["state"], it["content"]])));
    let gift = |gold| json!({ "gold": gold, "note": "hello" }).to_string();
    ensure!(kept == json!([["Failed", gift(5)], ["Refused", gift(0)]]), "{kept}");
    desk.refuses("health", "1 failed, 0 retrying, 1 refused").await?;
    desk.admin("message retry --all").await?;
    cluster.stop().await?;
    Ok(Outcome::Shown("a failed gift and a refused one".into()))
}

async fn list(desk: &Desk<'_>, filter: &str) -> anyhow::Result<Vec<Value>> {
    desk.admin(&format!("message list {filter}")).await?["messages"].as_array().cloned().context("no messages")
}

/// Returns the ids of the failed gifts.
async fn find(desk: &Desk<'_>, cluster: &Cluster) -> anyhow::Result<Vec<String>> {
    cluster.until("all gifts are kept", async || Ok(list(desk, "--type Gift").await?.len() == 4)).await?;
    ensure!(list(desk, "--type Other").await?.is_empty());
    desk.refuses("health", "3 messages are kept because the rules failed").await?;
    let mut metrics = String::new();
    for node in &cluster.ready()?.nodes {
        metrics += &web::call(&node.http, "/metrics", "", None).await?.1;
    }
    ensure!(metrics.contains("marchland_kept_messages{state=\"failed\"} 3"), "{metrics}");
    let text = desk.run("admin --ready-file READY message list").await?;
    ensure!(text.contains(r"\u{1b}[2J is worth nothing") && !text.contains('\u{1b}'), "{text:?}");
    ensure!(desk.admin("operation list").await? == json!([]), "a listing was recorded as a change");
    let failed = list(desk, "--state failed").await?;
    ensure!(failed.len() == 3, "{failed:?}");
    Ok(failed.iter().filter_map(|it| it["id"].as_str().map(str::to_owned)).collect())
}

/// Only the build that the world runs replays the failure.
async fn replay(scene: &Scene, desk: &Desk<'_>, cluster: &Cluster) -> anyhow::Result<()> {
    let id = desk.failure_of(cluster, "messages_failed").await?;
    desk.replay(&id, &["PANIC", "planted in a gift", "Gift is kept for an operator"]).await?;
    let mut fixed = scene.binary.command();
    fixed.args(["replay", "--failure", &id, "--ready-file"]).arg(cluster.ready_file()).env(FIXED_VARIABLE, "1");
    let output = fixed.output().await?;
    let is_explained = String::from_utf8_lossy(&output.stderr).contains("the server that the world had at that time");
    ensure!(!output.status.success() && is_explained, "{output:?}");
    Ok(())
}

/// The message returns with its id, and outlives the death of all nodes.
async fn retry_too_early(desk: &Desk<'_>, cluster: &mut Cluster, id: &str) -> anyhow::Result<()> {
    let before = desk.admin(&format!("message retry {id} --reason early")).await?["messages"][0]["attempts"].as_u64();
    for node in 1..=3 {
        cluster.kill_node(node).await?;
    }
    cluster.start_all_by_hand().await?;
    let is_back = |it: &Value| it["id"] == id && it["attempts"].as_u64() > before;
    cluster.until("the message is back", async || Ok(list(desk, "--state failed").await?.iter().any(is_back))).await
}

async fn start_fixed(cluster: &mut Cluster, node: u32) -> anyhow::Result<()> {
    cluster.launch(node, &[(FIXED_VARIABLE, "1".into())], &["--await-rules"])?;
    cluster.node_ready(node).await
}

async fn fix(desk: &Desk<'_>, cluster: &mut Cluster) -> anyhow::Result<()> {
    for node in 1..=3 {
        cluster.stop_node(node).await?;
        start_fixed(cluster, node).await?;
        if node == 1 {
            desk.admin("world upgrade").await?;
        }
        let has_rules = async || Ok(cluster.status(node).await?.groups.iter().all(|it| !it.awaits_rules));
        cluster.until("the node runs the new rules", has_rules).await?;
    }
    Ok(())
}

async fn settle(desk: &Desk<'_>, cluster: &mut Cluster, ids: &[String]) -> anyhow::Result<()> {
    let owner = cluster.leader(marchland_jepsen::cluster::REGION).await?;
    cluster.kill_node(owner).await?;
    start_fixed(cluster, owner).await?;

    let balance = async || {
        anyhow::Ok(desk.admin("call balance --character player-1").await?["results"][0]["result"]["gold"].as_u64())
    };
    cluster.until("both gifts have arrived", async || Ok(balance().await? >= Some(101))).await?;
    desk.refuses(&format!("message retry {}", ids[0]), "refused").await?;
    desk.until_well(cluster, 3).await?;
    let (gold, health) = (balance().await?, desk.admin("health").await?);
    ensure!(gold == Some(101), "the player has {gold:?}");
    ensure!(health["kept_messages"] == json!({ "refused": 1, "retrying": 0, "failed": 0 }), "{health}");
    let records = desk.admin("operation list").await?;
    let what = format!(r#"call marchland.kept.retry {{"id":"{}"}}"#, ids[0]);
    let is_retry = |it: &Value| it["what"] == what && it["reason"] == "early";
    ensure!(records.as_array().is_some_and(|all| all.iter().any(is_retry)), "{records}");
    Ok(())
}
