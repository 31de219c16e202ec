//! Players sign in and link their accounts through a mock of Steam's Web API.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

use anyhow::{Context, ensure};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

use crate::desk::Desk;
use crate::patron::{PASSWORD, Patron, credentials};
use crate::scene::{Outcome, Scene};

const KEY: &str = "0123456789ABCDEF0123456789ABCDEF";
const FIRST_ID: u64 = 76_561_197_960_265_728;

/// A ticket of decimal digits proves the player with that number, who has borrowed the game from player 1.
async fn answer(mut stream: BufReader<TcpStream>) -> anyhow::Result<()> {
    let mut head = String::new();
    while stream.read_line(&mut head).await? > "\r\n".len() {}
    let query = head.strip_prefix("GET /ISteamUserAuth/AuthenticateUserTicket/v1/?appid=480&ticket=");
    let (ticket, _) = query.and_then(|query| query.split_once("&identity=marchland ")).context("another request")?;
    let player = |number: u64, vac: bool, publisher: bool| {
        let (id, owner) = ((FIRST_ID + number).to_string(), (FIRST_ID + 1).to_string());
        json!({ "params": {
            "result": "OK", "steamid": id, "ownersteamid": owner, "vacbanned": vac, "publisherbanned": publisher,
        } })
    };
    let (status, response) = match (ticket, ticket.parse()) {
        _ if !head.contains(&format!("x-webapi-key: {KEY}\r\n")) => (403, Value::Null),
        ("a0", _) => (200, player(90, true, false)),
        ("a1", _) => (200, player(91, false, true)),
        ("a2", _) => (200, json!({})),
        ("a3", _) => (503, Value::Null),
        ("a4", _) => (429, Value::Null),
        (_, Ok(number)) => (200, player(number, false, false)),
        (_, Err(_)) => (200, json!({ "error": { "errorcode": 101, "errordesc": "Invalid ticket" } })),
    };
    let body = json!({ "response": response }).to_string();
    let reply = format!("HTTP/1.1 {status} \r\nContent-Length: {}\r\nConnection: close\r\n\r\n{body}", body.len());
    Ok(stream.write_all(reply.as_bytes()).await?)
}

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    let (listener, requests) = (TcpListener::bind("127.0.0.1:0").await?, Arc::new(AtomicU32::new(0)));
    let (address, counter) = (listener.local_addr()?, requests.clone());
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            counter.fetch_add(1, Relaxed);
            // The node reports a request that got no answer.
            drop(answer(BufReader::new(stream)).await);
        }
    });
    let mut cluster = scene.cluster(&["--nodes", "1"])?;
    cluster.start_by_hand().await?;
    let (desk, nobody, ticket) = (Desk::of(scene, &cluster), Patron::at(&cluster, 1)?, |it| json!({ "ticket": it }));
    nobody.cannot("POST /steam", ticket("01"), "disabled").await?;
    cluster.stop_node(1).await?;
    let file = cluster.node_config(1);
    std::fs::write(file.with_file_name("steam.key"), "REVOKED")?;
    let section =
        format!("\n[built_in_accounts.steam]\napp_id = 480\nkey_file = 'steam.key'\nurl = 'http://{address}'\n");
    std::fs::write(&file, std::fs::read_to_string(&file)? + &section)?;
    cluster.start_node(1)?;
    desk.until_well(&cluster, 1).await?;
    nobody.cannot("POST /steam", ticket("01"), "unavailable").await?;
    ensure!(desk.admin("health").await.is_err(), "the world is well although Steam refuses its key");
    std::fs::write(file.with_file_name("steam.key"), format!("\u{feff}{KEY}\r\n"))?;
    desk.until_well(&cluster, 1).await?;

    let account = async |number| anyhow::Ok(nobody.by("POST /steam", ticket(number)).await?.tokens["account"].take());
    nobody.cannot("POST /steam", json!({ "ticket": "01", "create": false }), "not_found").await?;
    let owner = nobody.by("POST /steam", ticket("01")).await?;
    owner.enter("Owner").await??;
    ensure!(account("01").await? == owner.tokens["account"] && account("02").await? != owner.tokens["account"]);
    ensure!(owner.get("/account/export").await?["built_in"]["steam_id"] == (FIRST_ID + 1).to_string());
    owner.cannot("POST /steam/unlink", json!({ "password": "" }), "refused").await?;

    let ada = nobody.by("POST /sign-up", credentials("ada", PASSWORD)).await?;
    let link = |ticket| json!({ "ticket": ticket, "password": PASSWORD });
    ada.cannot("POST /steam/link", ticket("03"), "wrong_password").await?;
    ada.cannot("POST /steam/link", link("01"), "name_taken").await?;
    ensure!(ada.does("POST /steam/link", link("03")).await?["steam_id"] == (FIRST_ID + 3).to_string());
    ada.cannot("POST /steam/link", link("04"), "refused").await?;
    let on_steam = nobody.by("POST /steam", ticket("03")).await?;
    ensure!(on_steam.tokens["account"] == ada.tokens["account"]);
    ada.does("POST /steam/unlink", json!({ "password": PASSWORD })).await?;
    on_steam.cannot("GET /account", Value::Null, "bad_token").await?;

    ada.does("POST /steam/link", link("04")).await?;
    let code = desk.admin("player reset-code --user ada").await?["code"].take();
    nobody.does("POST /reset", json!({ "username": "ada", "code": code, "new_password": PASSWORD })).await?;
    ensure!(account("04").await? != ada.tokens["account"], "a thief's link outlasts a reset");
    let erased = owner.tokens["account"].as_str().context("no account")?;
    desk.admin(&format!("player erase Owner --confirm {erased}")).await?;
    ensure!(account("01").await? != erased);

    for (bad, code) in [("", "malformed"), ("1&appid=7", "malformed"), ("ff", "bad_token"), ("a0", "banned")] {
        nobody.cannot("POST /steam", ticket(bad), code).await?;
    }
    for (bad, code) in [("a1", "banned"), ("a2", "unavailable"), ("a3", "unavailable"), ("a4", "unavailable")] {
        nobody.cannot("POST /steam", ticket(bad), code).await?;
    }
    let sent = requests.load(Relaxed);
    nobody.cannot("POST /steam", ticket("01"), "unavailable").await?;
    ensure!(requests.load(Relaxed) == sent, "the node ignores Steam's rate limit");
    cluster.stop_all().await?;
    Ok(Outcome::Shown(format!("{sent} tickets")))
}
