//! Built-in accounts, characters and game masters, from sign-up to a restored backup.

use std::io::Write;

use anyhow::{Context, ensure};
use futures::future::join_all;
use marchland_edge::client::Login;
use marchland_jepsen::cluster::Cluster;
use marchland_jepsen::web;
use marchland_proto::codes::Code;
use marchland_server::bots::fetch_token;
use serde_json::{Value, json};

use crate::desk::Desk;
use crate::patron::{PASSWORD, Patron, credentials, is_thrown_out};
use crate::scene::{Outcome, Scene};

const NO: Value = Value::Null;

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&["--open-ground-m", "256", "--grid", "2x1"])?;
    cluster.start().await?;
    let (desk, nobody) = (Desk::of(scene, &cluster), Patron::at(&cluster, 1)?);
    let ada = passwords_and_logins(&desk, &cluster).await?;
    guests(&nobody).await?;
    guessing(&cluster).await?;
    races(&cluster).await?;
    characters(&desk, &ada, &nobody).await?;
    game_masters(&desk, &cluster, &ada).await?;
    let accounts = desk.admin("backup --out ~/backups").await?["accounts"].clone();
    let verified = cluster.verify().await?;
    ensure!(verified.sound() && accounts == verified.accounts && accounts == 4, "{accounts}: {verified:?}");
    cluster.stop().await?;
    for log in (1..=3).map(|node| cluster.node_config(node).with_file_name("node.log")) {
        let text = std::fs::read_to_string(&log)?;
        ensure!(
            !["hörse", "mla.", "mlr."].iter().any(|secret| text.contains(secret)),
            "{} has a secret",
            log.display()
        );
    }

    std::fs::remove_dir_all(cluster.data())?;
    desk.run("restore --from ~/backups --data ~/cluster").await?;
    cluster.start().await?;
    desk.until_well(&cluster, 3).await?;
    is_restored(&cluster).await?;
    cluster.stop().await?;
    Ok(Outcome::Shown(format!("{accounts} accounts were restored")))
}

async fn is_restored(cluster: &Cluster) -> anyhow::Result<()> {
    let ada = Patron::at(cluster, 2)?.by("POST /sign-in", credentials("zoë", PASSWORD)).await?;
    ensure!(ada.get("/logins").await?["logins"].as_array().map(Vec::len) == Some(1), "old logins are back");
    ensure!(ada.get("/characters").await?["characters"][0]["summary"]["look"] == 5, "a character is lost");
    ada.enter("Ada").await??;
    ada.cannot("POST /sign-up", credentials("ZOË", PASSWORD), "name_taken").await?;
    ada.does("POST /sign-up", credentials("newcomer", PASSWORD)).await?;
    let verified = cluster.verify().await?;
    ensure!(verified.sound() && verified.accounts == 5, "{verified:?}");
    Ok(())
}

async fn passwords_and_logins(desk: &Desk<'_>, cluster: &Cluster) -> anyhow::Result<Patron> {
    let nobody = Patron::at(cluster, 1)?;
    let sign_in = async |password| nobody.by("POST /sign-in", credentials("zoe\u{308}", password)).await;
    nobody.cannot("POST /sign-up", credentials("Zoë", "short"), "bad_password").await?;
    nobody.cannot("POST /sign-up", json!(["Zoë", PASSWORD]), "malformed").await?;
    let first = Patron::at(cluster, 2)?.by("POST /sign-up", credentials("Zoë", "an old password")).await?;
    nobody.cannot("POST /sign-up", credentials("ZOË", PASSWORD), "name_taken").await?;
    let wrong = async |name| nobody.cannot("POST /sign-in", credentials(name, "a guess"), "wrong_password").await;
    ensure!(wrong("zoë").await? == wrong("stranger").await?, "a refusal reveals that a username exists");

    let refresh = |patron: &Patron| json!({ "refresh_token": patron.tokens["refresh_token"] });
    let next = nobody.by("POST /refresh", refresh(&first)).await?;
    let next = nobody.by("POST /refresh", refresh(&next)).await?;
    nobody.cannot("POST /refresh", refresh(&first), "bad_token").await?;
    nobody.cannot("POST /refresh", refresh(&next), "bad_token").await?;
    next.is_kept_out("Ada", Code::BadToken).await?;

    let (phone, laptop) = (sign_in("an old password").await?, sign_in("an old password").await?);
    let ticket = json!({ "refresh_token": laptop.does("POST /tickets", NO).await?["ticket"] });
    let game = nobody.by("POST /refresh", ticket).await?;
    let logins = laptop.get("/logins").await?;
    laptop.does(&format!("DELETE /logins/{}", logins["logins"][0]["id"].as_str().context("no id")?), NO).await?;
    phone.cannot("GET /characters", NO, "bad_token").await?;
    game.get("/account").await?;
    laptop.does("POST /password", json!({ "password": "an old password", "new_password": "forgotten" })).await?;
    game.cannot("GET /account", NO, "bad_token").await?;

    let code = &desk.admin("player reset-code --user zoë").await?["code"];
    let reset = json!({ "username": "zoë", "code": code, "new_password": PASSWORD });
    nobody.does("POST /reset", reset.clone()).await?;
    nobody.cannot("POST /reset?request=another", reset, "wrong_password").await?;
    laptop.cannot("GET /account", NO, "bad_token").await?;
    sign_in(PASSWORD).await
}

async fn guests(nobody: &Patron) -> anyhow::Result<()> {
    let device = json!({ "device": "the secret of a device" });
    let guest = nobody.by("POST /guest", device.clone()).await?;
    let account = &guest.tokens["account"];
    ensure!(nobody.does("POST /guest", device.clone()).await?["account"] == *account, "a device has two accounts");
    guest.cannot("POST /upgrade", credentials("zoë", PASSWORD), "name_taken").await?;
    guest.does("POST /upgrade", credentials("upgraded", PASSWORD)).await?;
    nobody.cannot("POST /guest", device, "refused").await?;
    ensure!(nobody.does("POST /sign-in", credentials("upgraded", PASSWORD)).await?["account"] == *account, "lost");
    Ok(())
}

/// The limit for a username holds across nodes, and whether the account exists or not.
async fn guessing(cluster: &Cluster) -> anyhow::Result<()> {
    let mut hashed = 0;
    for attempt in 0..15 {
        let (status, _) =
            Patron::at(cluster, attempt % 3 + 1)?.ask("POST /sign-in", &credentials("victim", "a guess")).await?;
        hashed += usize::from(status != 429);
    }
    // One more guess is allowed every 30 s.
    ensure!((10..15).contains(&hashed), "{hashed} guesses were checked");
    Ok(())
}

async fn races(cluster: &Cluster) -> anyhow::Result<()> {
    let racers = [Patron::at(cluster, 1)?, Patron::at(cluster, 2)?, Patron::at(cluster, 3)?];
    let race = async |racers: &[Patron], route, bodies: [Value; 3]| {
        let statuses = join_all(racers.iter().zip(&bodies).map(|(racer, body)| racer.ask(route, body)))
            .await
            .into_iter()
            .flatten();
        let mut statuses: Vec<_> = statuses.map(|(status, _)| status).collect();
        statuses.sort_unstable();
        ensure!(statuses == [200, 409, 409], "{route}: {statuses:?}");
        Ok(())
    };
    race(&racers, "POST /sign-up", ["racer", "Racer", "RACER"].map(|name| credentials(name, PASSWORD))).await?;
    // Development tokens are those of another issuer.
    let mut others = Vec::new();
    for (node, mut racer) in cluster.ready()?.nodes.iter().zip(racers) {
        racer.tokens = json!({ "token": fetch_token(&node.http, &format!("racer{}", node.id)).await? });
        others.push(racer);
    }
    race(&others, "POST /characters", ["Winner"; 3].map(|name| json!({ "name": name }))).await?;
    race(&others, "POST /characters", ["Bill", "BiII", "Bi11"].map(|name| json!({ "name": name }))).await
}

async fn characters(desk: &Desk<'_>, ada: &Patron, nobody: &Patron) -> anyhow::Result<()> {
    ada.cannot("POST /characters", json!({ "name": "Ada", "options": { "look": 99 } }), "refused").await?;
    ada.does("POST /characters", json!({ "name": "Ada", "options": { "look": 5.0 } })).await?;
    ada.cannot("POST /characters", json!({ "name": "GM: hello" }), "bad_name").await?;
    ada.is_kept_out("GM: hello", Code::BadName).await?;
    let path = format!("/characters/{}", ada.does("POST /characters", json!({ "name": "Борис" })).await?["id"]);
    ada.cannot(&format!("PATCH {path}"), json!({ "name": "ADA" }), "name_taken").await?;
    ada.does(&format!("PATCH {path}"), json!({ "name": "Bo" })).await?;
    let stranger = nobody.by("POST /sign-in", credentials("racer", PASSWORD)).await?;
    stranger.cannot(&format!("DELETE {path}"), NO, "not_found").await?;

    let mut online = ada.enter("Bo").await??;
    ada.does(&format!("DELETE {path}"), NO).await?;
    is_thrown_out(&mut online, Code::Kicked, "deleted").await?;
    ada.is_kept_out("Bo", Code::NoCharacter).await?;
    ada.cannot(&format!("PATCH {path}"), json!({ "name": "Ghost" }), "refused").await?;
    stranger.cannot("POST /characters", json!({ "name": "bo" }), "name_taken").await?;
    desk.admin("player slots Ada --to 1").await?;
    ada.cannot(&format!("POST {path}/undelete"), NO, "no_slot").await?;
    ada.is_kept_out("Another", Code::TooManyCharacters).await?;
    desk.admin("player slots Ada --to 0").await?;
    ensure!(ada.does(&format!("POST {path}/undelete"), NO).await?["summary"]["place"].is_string(), "no summary");
    ada.enter("Bo").await??.goodbye().await?;
    Ok(())
}

async fn game_masters(desk: &Desk<'_>, cluster: &Cluster, ada: &Patron) -> anyhow::Result<()> {
    let plan: toml::Table = std::fs::read_to_string(cluster.data().join("cluster.toml"))?.parse()?;
    let (name, node) = (plan["cluster"].as_str().context("no name")?, &cluster.ready()?.nodes[2]);
    let holder = |role: &str| {
        let files = format!("--certificate ~/{role}.pem --key ~/{role}.key --token-file ~/cluster/admin.token");
        format!("admin --endpoint {} --authority ~/cluster/authority.pem {files}", node.grpc)
    };
    for role in ["viewer", "game-master"] {
        desk.run(&format!(
            "certs operator --cluster {name} --name gil --role {role} --authority ~/cluster --out ~/{role}"
        ))
        .await?;
    }
    let master = holder("game-master");
    desk.fails(&format!("{} player show Ada", holder("viewer")), "requires the game-master role").await?;
    desk.fails(&format!("{master} player reset-code Ada"), "requires the admin role").await?;
    desk.fails(&format!("{master} region split --region 1"), "require the admin role").await?;
    desk.fails(&format!("{master} player kick Nobody --reason x"), "no such character").await?;

    let mut client = ada.enter("Ada").await??;
    for x in [200, 20] {
        desk.run(&format!("{master} player move Ada --x {x} --z 30")).await?;
        let has_moved =
            async || Ok(desk.admin("player show Ada").await?["characters"][0]["position"][0] == f64::from(x));
        cluster.until("the character is moved", has_moved).await?;
    }
    let listed = async |which: &str| {
        let page = desk.admin(&format!("player list {which}")).await?;
        anyhow::Ok(Vec::from_iter(page["players"].as_array().context("no list")?.iter().map(|it| it["name"].clone())))
    };
    ensure!(listed("online").await?.contains(&json!("Ada")), "Ada is not listed as online");
    desk.run(&format!(r#"{master} service call chat.mute {{"minutes":60}} --character Ada"#)).await?;
    cluster.until("both characters are listed as muted", async || Ok(listed("muted").await? == ["Ada", "Bo"])).await?;
    ensure!(desk.admin("player show Bo").await?["mute"]["reason"] == "chat.mute", "the mute is not shown");
    desk.run(&format!("{master} player unmute Bo")).await?;
    cluster.until("the mute is lifted", async || Ok(listed("muted").await?.is_empty())).await?;
    desk.run(&format!("{master} player kick Ada --reason afk")).await?;
    is_thrown_out(&mut client, Code::Kicked, "afk").await?;

    let mut client = ada.enter("Ada").await??;
    let ticket: Value = serde_json::from_str(&desk.run(&format!("{master} --json dashboard sign-in")).await?)?;
    let ban = json!({ "action": "ban", "target": { "user": "zoë" }, "for": "1h", "reason": "gold" }).to_string();
    let (status, said) =
        web::call(&node.http, "/api/v1/moderation", ticket["ticket"].as_str().context("no ticket")?, Some(&ban))
            .await?;
    ensure!(status == 200, "{said}");
    is_thrown_out(&mut client, Code::Banned, "gold").await?;
    ensure!(ada.connect(&Login::Resume(client.resume_key())).await?.is_err(), "a banned player has resumed");
    ada.is_kept_out("Bo", Code::Banned).await?;
    ensure!(ada.cannot("POST /characters", json!({ "name": "Cy" }), "banned").await?.contains("gold"), "no reason");
    ensure!(listed("banned").await? == ["Ada", "Bo"] && listed("muted").await?.is_empty(), "the lists are wrong");
    desk.run(&format!("{master} player unban Bo")).await?;
    let audit = desk.run("admin --ready-file READY operation list").await?;
    ensure!(
        audit
            .lines()
            .any(|line| ["ban the account of Ada, Bo --for 1h", "gil", "gold"].iter().all(|it| line.contains(it))),
        "{audit}"
    );

    let leaver = ada.by("POST /sign-up", credentials("leaver", PASSWORD)).await?;
    let mut client = leaver.enter("Leaver").await??;
    let export = desk.admin("player export --user leaver").await?;
    ensure!(export["characters"][0]["components"].is_object() && !export.to_string().contains("argon2"), "{export}");
    desk.refuses("player erase --user leaver", "nothing was erased").await?;
    desk.admin(&format!("player erase --user leaver --confirm {}", export["account"].as_str().context("none")?))
        .await?;
    is_thrown_out(&mut client, Code::Kicked, "deleted").await?;
    leaver.cannot("GET /characters", NO, "bad_token").await?;
    let heir = ada.by("POST /sign-up", credentials("leaver", PASSWORD)).await?;
    heir.does("POST /characters", json!({ "name": "Leaver" })).await.map(drop)
}

/// Operators mention a player wherever they can type, and then erase her.
pub async fn audit(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&["--nodes", "1"])?;
    cluster.start_by_hand().await?;
    let (desk, nobody) = (Desk::of(scene, &cluster), Patron::at(&cluster, 1)?);
    let her = nobody.by("POST /sign-up", credentials("zed77", PASSWORD)).await?;
    let _clients = [her.enter("Zenobia").await??, her.enter("Queen of-Palmyra").await??];
    let shown = desk.admin("player show Zenobia").await?;
    let account = shown["account"].as_str().context("no account")?;
    let _client = her.enter("Zenobia").await??;

    let text = r"(zenobia),ZED77,z@example.com,Queen\u0020of-Palmyra,Zenobian";
    let grant = format!(r#"goods.grant {{"asset":"coin","count":3,"reason":"{text}"}} --character Zenobia"#);
    let commands = [
        format!("call {grant} --reason for-Zenobia"),
        format!("service call {grant} --reason for-zed77"),
        "service call goods.queued --on Zenobia".to_owned(),
        "player announce Zenobia-has-won".to_owned(),
        "player mute Zenobia --for 1h --reason z@example.com".to_owned(),
        "player ban Zenobia --for 1h --reason Zenobia,76561198000000022".to_owned(),
        "balancer pause 1m --reason for-Zenobia".to_owned(),
    ];
    for command in commands {
        desk.run(&format!("admin --ready-file READY {command}")).await?;
    }
    desk.refuses("player erase Zenobia --confirm zed77", "nothing was erased").await?;
    desk.admin(&format!("player erase Zenobia --confirm {account}")).await?;
    desk.refuses("player show Zenobia", "no such").await?;
    let ban = desk.admin(&format!("player show --account {account}")).await?["ban"].to_string();
    ensure!(ban.contains("erased with the account"), "{ban}");
    desk.fails(r#"admin --ready-file READY service call chat.mute {"minutes":1} --character Zenobia"#, "no character")
        .await?;

    let records = desk.admin("operation list --lookups").await?.to_string().replace('\\', "");
    let expected = format!(r#""count":3,"reason":"(<id:1>),<{account}>,<address>,<id:2>,Zenobian""#);
    for part in ["goods.grant for id:1", "goods.grant on id:1", r#""asset":"coin""#, &expected, "<id:1>-has-won"] {
        ensure!(records.contains(part), "{part} is missing from {records}");
    }
    let log = cluster.said(1)?;
    let lines = Vec::from_iter(log.lines().filter(|line| line.contains("audit:"))).join("\n");
    ensure!(lines.contains("audit: service call") && lines.contains("audit: call"), "{lines}");
    let all = format!("{records}\n{lines}").to_lowercase().replace("zenobian", "");
    ensure!(["zenobia", "zed77", "example.com", "palmyra", "7656119"].iter().all(|name| !all.contains(name)), "{all}");
    cluster.stop_all().await?;
    Ok(Outcome::Shown("records and log lines have ids for names".into()))
}

/// Two worlds of one node each. The first one's node is also the account store.
pub async fn outage(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&["--worlds", "east,west", "--nodes", "2"])?;
    cluster.start_by_hand().await?;
    let (east, west) = (Patron::at(&cluster, 1)?, Patron::at(&cluster, 2)?);
    let tokens = east.does("POST /sign-up", credentials("ada", PASSWORD)).await?;
    cluster.stop_node(2).await?;
    let rules = "\n[characters]\nslots = 2\ncreate_at_sign_in = false\ngrace_s = 0\n";
    std::fs::OpenOptions::new().append(true).open(cluster.node_config(2))?.write_all(rules.as_bytes())?;
    cluster.start_node(2)?;
    cluster.node_ready(2).await?;
    let mut ada = west.clone();
    ada.tokens = tokens;
    let are_online = async || Ok(west.get("/worlds").await?.to_string().matches("online").count() == 2);
    cluster.until("both worlds are listed", are_online).await?;

    ada.is_kept_out("Ada", Code::NoCharacter).await?;
    ada.does("POST /characters", json!({ "name": "Ada" })).await?;
    ada.does("POST /characters", json!({ "name": "Bo" })).await?;
    ada.cannot("POST /characters", json!({ "name": "Cy" }), "no_slot").await?;
    ada.enter("Bo").await??.goodbye().await?;
    ada.does("DELETE /characters/2", NO).await?;
    cluster.until("Bo is erased", async || Ok(ada.get("/characters").await?["deleted"] == json!([]))).await?;

    let mut playing = ada.enter("Ada").await??;
    cluster.kill_node(1).await?;
    let why = west.cannot("POST /sign-up", credentials("bo", PASSWORD), "unavailable").await?;
    ensure!(why.contains("account store has no majority"), "{why}");
    ada.does("POST /characters", json!({ "name": "Bo" })).await?;
    ada.enter("Bo").await??;
    playing.goodbye().await?;
    is_thrown_out(&mut playing, Code::Goodbye, "").await?;
    cluster.stop_node(2).await?;
    Ok(Outcome::Shown(format!("sign-up says {why}")))
}
