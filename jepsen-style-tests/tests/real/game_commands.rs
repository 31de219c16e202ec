//! `admin call` and `POST /api/v1/calls` against a game's own server: two regions on three nodes.

use anyhow::{Context, ensure};
use marchland_admin::call::NAMED;
use marchland_jepsen::cluster::{Binary, Cluster, REGION};
use marchland_jepsen::web;
use marchland_proto::cluster::operate_request::What;
use marchland_proto::cluster::{CallAnswer, CallState, OperateRequest, RegionCall};
use marchland_proto::storage::AdminOrder;
use marchland_server::config::NodeConfig;
use serde_json::{Value, json};

use crate::attempt::sign_in;
use crate::desk::{Desk, WITHIN};
use crate::scene::{Outcome, Scene};

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    let scene =
        &Scene { binary: Binary::at(env!("CARGO_BIN_EXE_marchland-broken-rules"))?, folder: scene.folder.clone() };
    let mut cluster = scene.cluster(&["--open-ground-m", "512", "--grid", "2x1", "--animals", "1"])?;
    cluster.start_by_hand().await?;
    let desk = Desk::of(scene, &cluster);
    in_sleeping_regions(&desk, &cluster).await?;
    failures(&desk, &cluster).await?;
    by_http(&desk, &cluster).await?;
    for_a_character(&desk, &cluster).await?;
    ensure!(cluster.verify().await?.sound(), "the replicas differ");
    across_a_failover(&desk, &mut cluster).await?;
    Ok(Outcome::Shown("commands ran once each: in sleeping regions, by HTTP, and across a failover".into()))
}

/// The tally of each region that `add` ran in.
async fn add(desk: &Desk<'_>, options: &str) -> anyhow::Result<Value> {
    let report = desk.admin(&format!("call add {options}")).await?;
    let results = report["results"].as_array().context("no results")?;
    Ok(results.iter().map(|result| result["result"]["tally"].clone()).collect())
}

async fn in_sleeping_regions(desk: &Desk<'_>, cluster: &Cluster) -> anyhow::Result<()> {
    cluster.until("region 1 sleeps", async || Ok(cluster.replica(1, REGION).await?.asleep)).await?;
    ensure!(add(desk, r#"{"by":5} --reason fair"#).await? == json!([5, 5]));
    ensure!(add(desk, r#"{"by":1} --region 2"#).await? == json!([6]));
    let listed = desk.run("admin --ready-file READY call").await?;
    ensure!(listed == "add '{\"by\":\"u32\"}' --character NAME_OR_ID\n", "{listed}");

    let records = async || desk.admin("operation list").await;
    let done = |all: Value| all.as_array().into_iter().flatten().filter(|record| record["state"] == "done").count();
    cluster.until("both calls are recorded", async || Ok(done(records().await?) == 2)).await?;
    let records = records().await?;
    let is_first = |record: &&Value| record["what"] == r#"call add {"by":5}"# && record["reason"] == "fair";
    let first = records.as_array().context("no list")?.iter().find(is_first).context("no record of the first call")?;
    let echoed = desk.run("admin --ready-file READY call 7 {no-json --region 1").await?;
    let actor = first["actor"].as_str().context("no actor")?;
    ensure!(first["kind"] == "call" && echoed == format!("region 1: done: {{no-json from {actor}\n"), "{echoed}");
    Ok(())
}

async fn failures(desk: &Desk<'_>, cluster: &Cluster) -> anyhow::Result<()> {
    desk.refuses(r#"call refuse {"by":1}"#, r"region 2: refused: not \u{1b}[2Jtoday").await?;
    desk.refuses(r#"call panic {"by":1}"#, "panicked and had no effect: planted in an admin command").await?;
    desk.replay_panic(cluster, "planted in an admin command").await?;
    desk.refuses("call 8", "no admin command with code 8").await?;
    desk.refuses("call add --region 9", "not run: the map has no region 9").await?;
    desk.refuses("call add {", "not valid JSON").await?;

    let name = NodeConfig::load(&cluster.node_config(1))?.cluster;
    desk.run(&format!("certs operator --name eve --role viewer --cluster {name} --authority ~/cluster --out ~/eve"))
        .await?;
    let viewer = format!(
        "admin --endpoint {} --authority ~/cluster/authority.pem --certificate ~/eve.pem --key ~/eve.key \
         --token-file ~/cluster/admin.token",
        cluster.ready()?.nodes[0].grpc
    );
    desk.fails(&format!(r#"{viewer} call add {{"by":1}}"#), "require the admin role").await?;
    let signed_in: Value = serde_json::from_str(&desk.run(&format!("{viewer} --json dashboard sign-in")).await?)?;
    let ticket = signed_in["ticket"].as_str().context("no ticket")?;
    let body = r#"{"command": "add", "arguments": {"by": 1}}"#;
    for (ticket, status) in [(ticket, 403), ("wrong", 401)] {
        ensure!(web::call(&cluster.ready()?.nodes[0].http, "/api/v1/calls", ticket, Some(body)).await?.0 == status);
    }
    ensure!(add(desk, "{}").await? == json!([5, 6]), "a failed command had an effect");
    Ok(())
}

async fn by_http(desk: &Desk<'_>, cluster: &Cluster) -> anyhow::Result<()> {
    let signed_in = desk.admin("dashboard sign-in").await?;
    let ticket = signed_in["ticket"].as_str().context("no ticket")?;
    // Two of the nodes must pass the command on to the owner.
    for (node, tally) in cluster.ready()?.nodes.iter().zip(6..) {
        let post = async |body: Value| web::call(&node.http, "/api/v1/calls", ticket, Some(&body.to_string())).await;
        let (status, report) = post(json!({ "command": "add", "arguments": { "by": 1 }, "region": 1 })).await?;
        let results = json!([{ "region": 1, "outcome": "done", "result": { "tally": tally } }]);
        ensure!(status == 200 && serde_json::from_str::<Value>(&report)?["results"] == results, "{status} {report}");
        ensure!(post(json!({ "command": "refuse" })).await?.0 == 409);
        let (status, problem) = post(json!({ "command": "7", "arguments": "x".repeat(20_000) })).await?;
        ensure!(status == 400 && problem.contains("the limit is 16384"), "{status} {problem}");
    }
    Ok(())
}

async fn for_a_character(desk: &Desk<'_>, cluster: &Cluster) -> anyhow::Result<()> {
    desk.refuses("call add --character Ada", r#"character "Ada" is not online"#).await?;
    let client = sign_in(&cluster.ready()?.nodes[0], "Ada", WITHIN).await??;
    ensure!(add(desk, r#"{"by":40} --character Ada"#).await? == json!([40]));
    ensure!(add(desk, r#"{"by":2} --character Ada"#).await? == json!([42]));
    drop(client);
    Ok(())
}

async fn across_a_failover(desk: &Desk<'_>, cluster: &mut Cluster) -> anyhow::Result<()> {
    let (owner, admin) = (cluster.leader(REGION).await?, cluster.admin()?);
    let ask = async |node: u32, since_tick| -> anyhow::Result<CallAnswer> {
        let body = r#"{"command": "add", "arguments": {"by": 100}}"#.into();
        let order = Some(AdminOrder { id: 1, code: NAMED, body, actor: String::new() });
        let what = Some(What::Call(RegionCall { region: 1, order, since_tick, reason: String::new() }));
        let reply = admin.nodes[node as usize - 1].operate(OperateRequest { what }).await?;
        reply.call.context(reply.reason)
    };
    let since = Some(ask(owner, None).await?.tick);
    let first = ask(owner, since).await?;
    ensure!(first.state() == CallState::Done && first.body == r#"{"tally":108}"#, "{first:?}");

    cluster.kill_node(owner).await?;
    ensure!(add(desk, r#"{"by":1} --region 1"#).await? == json!([109]), "the call did not wait for the next owner");
    let survivor = owner % 3 + 1;
    let again = ask(survivor, since).await?;
    ensure!(again == first, "the next owner answers a repeated request with {again:?}");
    ensure!(add(desk, "--region 1").await? == json!([109]), "the repeated request ran again");

    cluster.kill_node(survivor).await?;
    desk.refuses("call add --region 1 --timeout-s 3", "region 1: ").await
}
