//! Logins in ordinary life: calls that are repeated, people who guess, and sessions that must end.

use anyhow::{Context, ensure};
use futures::future::{try_join, try_join_all};
use marchland_proto::codes::Code;
use serde_json::{Value, json};

use crate::attempt::say;
use crate::desk::{Desk, WITHIN};
use crate::patron::{PASSWORD, Patron, credentials, is_thrown_out};
use crate::scene::{Outcome, Scene};

const NO: Value = Value::Null;
const BETTER: &str = "a better password";

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&["--nodes", "1", "--open-ground-m", "128"])?;
    cluster.start().await?;
    let (desk, nobody) = (Desk::of(scene, &cluster), Patron::at(&cluster, 1)?);
    nobody.cannot("POST /sign-up", credentials("ada", "Password1"), "bad_password").await?;
    repetitions(&desk, &nobody, "New", "?request=1").await?;
    repetitions(&desk, &nobody, "Released", "").await?;
    guesses(&nobody).await?;
    sessions(&nobody).await?;
    cluster.stop().await?;
    Ok(Outcome::Shown("every call was made three times, and nobody was locked out".into()))
}

async fn repetitions(desk: &Desk<'_>, nobody: &Patron, name: &str, query: &str) -> anyhow::Result<()> {
    // Twice at once, and once afterwards.
    let thrice = async |patron: &Patron, route: &str, body: Value| {
        let route = format!("{route}{query}");
        let once = || patron.by(&route, body.clone());
        let ((first, second), last) = (try_join(once(), once()).await?, once().await?);
        for field in ["account", "id", "ticket", "erase_at_ms"] {
            ensure!([&first, &second].iter().all(|it| it.tokens[field] == last.tokens[field]), "{route}: {field}");
        }
        Ok(last)
    };
    let logins = async |patron: &Patron, count: usize| {
        let logins = patron.get("/logins").await?["logins"].take();
        ensure!(logins.as_array().map(Vec::len) == Some(count), "{name} has {logins}");
        Ok(logins)
    };
    let ada = thrice(nobody, "POST /sign-up", credentials(name, PASSWORD)).await?;
    nobody.cannot(&format!("POST /sign-up{query}"), credentials(name, BETTER), "name_taken").await?;
    let refresh = json!({ "refresh_token": ada.tokens["refresh_token"] });
    let ada = thrice(nobody, "POST /refresh", refresh.clone()).await?;
    logins(&ada, 1).await?;
    let path = format!("/characters/{}", thrice(&ada, "POST /characters", json!({ "name": name })).await?.tokens["id"]);
    ada.cannot("POST /characters?request=2", json!({ "name": name }), "name_taken").await?;
    thrice(&ada, &format!("PATCH {path}"), json!({ "name": format!("{name} II") })).await?;
    thrice(&ada, &format!("DELETE {path}"), NO).await?;
    thrice(&ada, &format!("POST {path}/undelete"), NO).await?;
    thrice(&ada, "POST /account/delete", json!({ "password": PASSWORD })).await?;
    desk.refuses(&format!("player undelete --id {}", path.trim_start_matches("/characters/")), "is deleted").await?;
    thrice(&ada, "POST /account/undelete", NO).await?;
    let device = json!({ "device": format!("the secret device of {name}") });
    if !query.is_empty() {
        thrice(nobody, "POST /sign-in", credentials(name, PASSWORD)).await?;
        thrice(&ada, "POST /tickets", NO).await?;
        logins(&thrice(nobody, "POST /guest", device.clone()).await?, 1).await?;
        // Tries that arrive after the client's next call.
        nobody.does("POST /refresh", json!({ "refresh_token": ada.tokens["refresh_token"] })).await?;
        nobody.cannot(&format!("POST /refresh{query}"), refresh, "bad_token").await?;
        let late = ada.does(&format!("POST /account/delete{query}"), json!({ "password": PASSWORD })).await?;
        ensure!(late["erase_at_ms"].is_null(), "a late try has deleted the account again");
        logins(&ada, 3).await?;
    }
    thrice(&nobody.by("POST /guest", device).await?, "POST /upgrade", credentials(&format!("{name}2"), BETTER)).await?;
    thrice(&ada, "POST /password", json!({ "password": PASSWORD, "new_password": BETTER })).await?;
    let code = &desk.admin(&format!("player reset-code --user {name}")).await?["code"];
    let ada =
        thrice(nobody, "POST /reset", json!({ "username": name, "code": code, "new_password": PASSWORD })).await?;
    ada.does("POST /tickets", NO).await?;
    let other = logins(&ada, 2).await?[1]["id"].take();
    thrice(&ada, &format!("DELETE /logins/{}", other.as_str().context("no id")?), NO).await?;
    ada.cannot("DELETE /logins/1", NO, "not_found").await?;
    thrice(&ada, "POST /sign-out", NO).await?;
    ada.cannot("GET /account", NO, "bad_token").await.map(drop)
}

async fn guesses(home: &Patron) -> anyhow::Result<()> {
    let (right, wrong) = (credentials("owner", PASSWORD), credentials("owner", "a guess"));
    home.does("POST /sign-up", right.clone()).await?;
    // More than the limits of both a username and an address. On a slow machine, some do not get their turn.
    for (status, reply) in try_join_all((0..44).map(|_| home.ask("POST /sign-in", &right))).await? {
        ensure!(status == 200 || reply.to_string().contains("players are signing in"), "{reply}");
    }
    let lock = async |guesser: &Patron| {
        let mut checked = 0;
        while checked < 15 && guesser.ask("POST /sign-in", &wrong).await?.0 == 401 {
            checked += 1;
        }
        ensure!((10..15).contains(&checked), "{checked} guesses were checked");
        Ok(())
    };
    lock(&home.on_host(2)).await?;
    let owner = home.by("POST /sign-in", right.clone()).await?;
    lock(home).await?;
    owner.does("POST /password", json!({ "password": PASSWORD, "new_password": BETTER })).await?;
    let with =
        |it: &Patron| json!({ "username": "owner", "password": BETTER, "known_device": it.tokens["known_device"] });
    let stranger = home.by("POST /sign-up", credentials("stranger", PASSWORD)).await?;
    // One more guess is allowed every 30 s.
    home.ask("POST /sign-in", &wrong).await?;
    home.cannot("POST /sign-in", with(&stranger), "too_many").await?;
    home.does("POST /sign-in", with(&owner)).await.map(drop)
}

async fn sessions(nobody: &Patron) -> anyhow::Result<()> {
    let owner = nobody.by("POST /sign-up", credentials("shared", PASSWORD)).await?;
    let mut staying = owner.enter("Stays").await??;
    for route in ["POST /sign-out", "POST /refresh", "POST /password"] {
        let other = nobody.by("POST /sign-in", credentials("shared", PASSWORD)).await?;
        let mut leaving = other.enter("Leaves").await??;
        match route {
            "POST /sign-out" => other.does(route, NO).await?,
            "POST /password" => owner.does(route, json!({ "password": PASSWORD, "new_password": BETTER })).await?,
            _ => {
                let body = |tokens: &Value| json!({ "refresh_token": tokens["refresh_token"] });
                nobody.does(route, body(&nobody.does(route, body(&other.tokens)).await?)).await?;
                nobody.ask(route, &body(&other.tokens)).await?.1
            }
        };
        is_thrown_out(&mut leaving, Code::Kicked, "signed out").await.context(route)?;
        say(&mut staying, "still here", WITHIN).await.context(route)?;
    }
    owner.cannot("POST /account/delete", json!({}), "wrong_password").await?;
    owner.does("POST /account/delete", json!({ "password": BETTER })).await?;
    is_thrown_out(&mut staying, Code::Kicked, "account was deleted").await?;
    let back = nobody.by("POST /sign-in", credentials("shared", BETTER)).await?;
    back.is_kept_out("Stays", Code::NoCharacter).await?;
    ensure!(back.get("/account/export").await?["built_in"]["erase_at_ms"].is_u64(), "the export hides the deletion");
    back.does("POST /account/undelete", NO).await?;
    back.enter("Stays").await??;
    Ok(())
}
