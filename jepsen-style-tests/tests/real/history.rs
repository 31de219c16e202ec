//! One history for each player, in which every operation ends in its true state.

use std::time::Duration;

use anyhow::{Context, ensure};
use futures::future::join_all;
use marchland_jepsen::cluster::{Cluster, DIRECTORY};
use marchland_proto::cluster::{
    OperateRequest, OutsideCall, ServiceRequest, operate_request, outside_call, service_request,
};
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::desk::Desk;
use crate::patron::{PASSWORD, Patron, credentials};
use crate::player_restore::staff;
use crate::scene::{Outcome, Scene};

/// Markup, quotes, a formula, and an override of the text's direction.
const ODD: &str = "=<b>\"x\"</b>\u{202e}";

/// Some fields of each operation.
fn fields(operations: &Value, names: &[&str]) -> Value {
    let brief = |operation: &Value| Value::from_iter(names.iter().map(|name| operation[name].clone()));
    operations.as_array().into_iter().flatten().map(brief).collect()
}

/// Creates a character that is offline, and waits until a grant for it would be queued.
async fn offline(desk: &Desk<'_>, cluster: &Cluster, patron: &Patron, name: &str) -> anyhow::Result<()> {
    patron.enter(name).await??.goodbye().await?;
    let has_left = async || {
        let found = desk.admin(&format!("player find {name}")).await?;
        Ok(found["characters"][0]["online"] == false)
    };
    cluster.until("the character has left", has_left).await
}

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&["--nodes", "1"])?;
    cluster.start_by_hand().await?;
    let desk = Desk::of(scene, &cluster);
    let ada = Patron::at(&cluster, 1)?.by("POST /sign-up", credentials("lovelace", PASSWORD)).await?;
    offline(&desk, &cluster, &ada, "Ada").await?;
    let cy = Patron::at(&cluster, 1)?.by("POST /sign-up", credentials("other", PASSWORD)).await?;
    cy.enter("Cy").await??;

    let commands = [
        "player mute Ada --for 1h --reason rude-to-Cy",
        "player show Ada",
        &format!("player unmute --user lovelace --reason {ODD}"),
        "player kick Cy --reason with-Ada",
        "ledger grant Ada coin 500 --reason event",
        "ledger confiscate Ada coin 500 --reason mistake",
        "ledger grant Ada coin 20 --reason sorry",
        "player rename Ada --to Bea --reason Ada,now-Bea",
    ];
    for command in commands {
        desk.run(&format!("admin --ready-file READY {command}")).await?;
    }
    desk.refuses("ledger confiscate Bea plank --place arriving --reason typo", "has no plank").await?;
    cluster.kill_node(1).await?;
    cluster.start_node(1)?;
    cluster.node_ready(1).await?;

    let grant =
        |count, reason| format!(r#"call goods.grant on Bea {{"asset":"coin","count":{count},"reason":"{reason}"}}"#);
    let seizure = r#"call goods.confiscate on Bea {"asset":"coin","count":500,"item":null,"reason":"mistake"}"#;
    let expected = json!([
        ["player rename Bea", "done", "", "Bea,now-Bea"],
        [grant(20, "sorry"), "queued", "", "sorry"],
        [seizure, "done", "500 revoked", "mistake"],
        [grant(500, "event"), "cancelled", "a game master has cancelled it", "event"],
        ["player unmute the account of Bea", "done", "", ODD],
        ["player mute Bea --for 1h", "done", "", "rude-to-Cy"],
    ]);
    let history = async |target: &str| desk.admin(&format!("player history {target}")).await;
    let listed = |page: &Value| fields(&page["operations"], &["text", "state", "note", "reason_text"]);
    cluster
        .until("the cancelled grant is settled", async || Ok(listed(&history("Bea").await?)[3][1] == "cancelled"))
        .await?;
    for target in ["Bea", "ada", "lovelace", "id:1"] {
        let page = history(target).await?;
        ensure!(listed(&page) == expected && page["next"].is_null(), "{target}: {page:#}");
        ensure!(fields(&page["renames"], &["from", "to", "by_player"]) == json!([["Ada", "Bea", false]]), "{page}");
    }
    ensure!(desk.admin("player show ada").await?["renamed"] == "ada is now called Bea", "a former name is not shown");
    let first = history("Bea --count 4").await?;
    let rest = history(&format!("Bea --up-to {}", first["next"])).await?;
    ensure!(listed(&rest) == json!([expected[4], expected[5]]), "{rest}");
    for unknown in ["Nobody", "id:999"] {
        desk.refuses(&format!("player history {unknown}"), "no such character").await?;
    }
    let shown = desk.run("admin --ready-file READY player history Bea").await?;
    let list = desk.run("admin --ready-file READY operation list").await?;
    for text in [&shown, &list] {
        ensure!(
            text.contains("=<b>\"x\"</b>") && !text.contains('\u{202e}') && !text.contains("player show"),
            "{text}"
        );
    }
    let lookups = desk.run("admin --ready-file READY operation list --lookups --count 100").await?;
    ensure!(lookups.contains("player show Bea") && lookups.contains("player history Bea"), "{lookups}");

    let (master, viewer) = (staff(&desk, &cluster, "game-master").await?, staff(&desk, &cluster, "viewer").await?);
    for service in ["EconomyMailbox", "SocialContacts"] {
        desk.fails(&format!("{master} service show {service} 1"), "admin role").await?;
    }
    let search = operate_request::What::Inspect(json!({ "subject": "entities", "where": ["name~Be"] }).to_string());
    cluster.admin()?.nodes[0].operate(OperateRequest { what: Some(search) }).await?;
    let seen = desk.run(&format!("{viewer} operation list --lookups --count 100")).await?;
    ensure!(seen.contains("player mute Bea") && seen.contains("name~…") && !seen.contains("account of"), "{seen}");

    let pending = desk.admin("operation list --pending").await?;
    ensure!(fields(&pending, &["text"]) == json!([[grant(20, "sorry")]]), "{pending}");
    let _client = ada.enter("Bea").await??;
    let has_run =
        async || Ok(listed(&history("Bea").await?)[1] == json!([grant(20, "sorry"), "done", "20 granted", "sorry"]));
    cluster.until("the queued grant is done", has_run).await?;

    let _other = cy.enter("Cy").await??;
    // The second reason has a former name, and the third grows beyond the limit.
    let long = format!("Cy,{}", "x".repeat(196));
    let grant_to_cy = |reason: &str| format!("ledger grant Cy coin 1 --reason {reason} --once {}", reason.len());
    for reason in ["from-bea", "by-Ada", &long] {
        desk.admin(&grant_to_cy(reason)).await?;
    }
    desk.admin(r#"call goods.grant {"asset":"coin","count":1,"reason":"for-Bea"} --character Cy"#).await?;
    let notes_are = async |name: &str| {
        let mut notes = fields(&desk.admin("ledger statement Cy").await?["lines"], &["note"]);
        notes.as_array_mut().context("no lines")?.retain(|it| it[0] != "");
        let cut = format!("Cy,{}…", "x".repeat(190));
        anyhow::Ok(notes == json!([[format!("for-{name}")], [cut], [format!("by-{name}")], [format!("from-{name}")]]))
    };
    cluster.until("the notes have the present name", async || notes_are("Bea").await).await?;

    let third = Patron::at(&cluster, 1)?.by("POST /sign-up", credentials("third", PASSWORD)).await?;
    offline(&desk, &cluster, &third, "Dee").await?;
    desk.admin("player ban Dee --for 1h --reason robbed-bea,Ada,lovelace,Cy").await?;
    let refusal =
        async || Ok::<_, anyhow::Error>(third.enter("Dee").await?.err().context("Dee has entered")?.to_string());
    ensure!(refusal().await?.contains("robbed-bea,Ada,lovelace,Cy"), "the player does not see the reason as typed");

    let account = first["account"].as_str().context("no account")?;
    desk.admin(&format!("player erase Bea --confirm {account}")).await?;
    for name in ["Bea", "Ada", "lovelace"] {
        desk.refuses(&format!("player history {name}"), "no such character").await?;
        desk.refuses(&format!("player show {name}"), "no such character").await?;
    }
    let rest = "robbed-(erased),(erased),(erased),Cy";
    for ban in [&desk.admin("player list banned").await?["players"][0]["ban"], &third.get("/characters").await?["ban"]]
    {
        ensure!(ban["reason"] == rest, "{ban}");
    }
    cluster.until("the stored ban has lost the names", async || Ok(refusal().await?.contains(rest))).await?;
    desk.admin(&grant_to_cy("from-bea")).await?;
    cluster.until("the notes have no name", async || notes_are("id:1").await).await?;
    let left = json!([history("id:1").await?, history(&format!("--account {account}")).await?]).to_string();
    ensure!(left.contains("player mute --id 1") && left.contains("player erase"), "{left}");
    ensure!(["Bea", "Ada", "lovelace"].iter().all(|name| !left.contains(name)), "{left}");
    cluster.stop_all().await?;
    Ok(Outcome::Shown(shown))
}

/// Grants powers of two, so the balance shows which of them have run.
pub async fn kills(scene: &Scene) -> anyhow::Result<Outcome> {
    const GRANTS_PER_ROUND: u32 = 8;
    let mut cluster = scene.cluster(&[])?;
    cluster.start_by_hand().await?;
    let desk = Desk::of(scene, &cluster);
    let ada = Patron::at(&cluster, 1)?.by("POST /sign-up", credentials("lovelace", PASSWORD)).await?;
    offline(&desk, &cluster, &ada, "Ada").await?;
    let mut interrupted = 0;
    for round in 0..3 {
        let node = if round == 0 { cluster.leader(DIRECTORY).await? } else { round + 1 };
        let admin = cluster.admin()?;
        let grant = async |bit: u32| {
            sleep(Duration::from_millis(u64::from(bit % GRANTS_PER_ROUND) * 15)).await;
            let call = OutsideCall {
                idempotency_key: bit.to_string(),
                name: "goods.grant".into(),
                target: Some(outside_call::Target::Character("Ada".into())),
                arguments: json!({ "asset": "coin", "count": 1_u64 << bit, "reason": "test" }).to_string(),
                ..OutsideCall::default()
            };
            let what = operate_request::What::Service(ServiceRequest { what: Some(service_request::What::Call(call)) });
            admin.nodes[node as usize - 1].operate(OperateRequest { what: Some(what) }).await.is_err()
        };
        let kill = async {
            sleep(Duration::from_millis(100)).await;
            cluster.kill_node(node).await
        };
        let (lost, killed) =
            tokio::join!(join_all((0..GRANTS_PER_ROUND).map(|at| grant(round * GRANTS_PER_ROUND + at))), kill);
        killed?;
        interrupted += lost.into_iter().filter(|is_lost| *is_lost).count();
        cluster.start_node(node)?;
        desk.until_well(&cluster, 3).await?;
    }
    ensure!(interrupted > 0, "no kill has interrupted a grant");
    let _client = ada.enter("Ada").await??;
    let operations = async || anyhow::Ok(desk.admin("player history Ada --count 100").await?["operations"].take());
    let have_ended = async || {
        let all = operations().await?;
        Ok(all.as_array().context("no list")?.iter().all(|it| it["state"] == "done" || it["state"] == "failed"))
    };
    cluster.until("every grant has ended", have_ended).await?;
    let all = operations().await?;
    let granted = |it: &Value| it["note"].as_str()?.strip_suffix(" granted")?.parse::<u64>().ok();
    let recorded: u64 = all.as_array().context("no list")?.iter().filter_map(granted).sum();
    let is_in_ledger = async || {
        let lines = desk.admin("ledger statement Ada").await?["lines"].take();
        let lines = lines.as_array().context("no lines")?.iter().filter(|it| it["cause"] == "granted");
        let minted: u64 = lines.filter_map(|it| it["count"].as_u64()).sum();
        ensure!(minted == recorded, "the ledger has {minted:b}, and the history {recorded:b}");
        Ok(true)
    };
    cluster.until("the history agrees with the ledger", is_in_ledger).await?;
    cluster.stop_all().await?;
    Ok(Outcome::Shown(format!("{interrupted} grants were interrupted: {}", fields(&all, &["state", "note"]))))
}
