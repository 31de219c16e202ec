//! Signs a player in at the terminal, and asks for a world and a character.

use std::io::{IsTerminal, stdin};

use anyhow::{Context, bail, ensure};
use marchland_types::output::println;
use marchland_types::text::{self, printable};
use ring::rand::SystemRandom;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use ureq::Agent;

use crate::{LauncherArgs, files};

const LABEL: &str = "marchland launcher";

/// The values that the game needs to enter the world.
pub struct Login {
    pub ticket: String,
    pub edges: Vec<String>,
    pub character: String,
}

#[derive(Deserialize)]
struct World {
    name: String,
    status: String,
    players: u32,
    edges: Vec<String>,
    here: bool,
}

struct Session {
    agent: Agent,
    edges: Vec<String>,
    token: String,
}

impl Session {
    /// Asks the first edge that can be reached, and returns one field of the answer, or all of it for `""`.
    fn ask<T: DeserializeOwned>(&self, path: &str, body: Option<Value>, field: &str) -> anyhow::Result<T> {
        let send = |edge: &String| {
            let base = edge.strip_prefix("ws").map_or_else(|| edge.clone(), |rest| format!("http{rest}"));
            let (url, bearer) =
                (format!("{}/auth/v1/{path}", base.trim_end_matches('/')), format!("Bearer {}", self.token));
            match &body {
                Some(body) => self.agent.post(url).header("authorization", bearer).send(body.to_string()),
                None => self.agent.get(url).header("authorization", bearer).call(),
            }
            .with_context(|| format!("cannot reach {edge}"))
        };
        let first = self.edges.first().context("the world is offline")?;
        let mut response =
            send(first).or_else(|error| self.edges[1..].iter().find_map(|it| send(it).ok()).ok_or(error))?;
        let answer = serde_json::from_slice::<Value>(&response.body_mut().read_to_vec()?);
        let answer = answer.ok().with_context(|| format!("{first} is not the address of an edge"))?;
        ensure!(response.status().is_success(), "{}", printable(answer["error"].as_str().unwrap_or("refused")));
        Ok(T::deserialize(if field.is_empty() { &answer } else { &answer[field] })?)
    }
}

/// The option's value, or a line that the player types.
fn given_or(option: Option<String>, question: &str) -> anyhow::Result<String> {
    if let Some(given) = option {
        return Ok(given);
    }
    let terminal = console::Term::stderr();
    if stdin().is_terminal() {
        terminal.write_str(&format!("{question}: "))?;
    }
    match question == "Password" && stdin().is_terminal() {
        true => Ok(terminal.read_secure_line()?),
        false => Ok(stdin().lines().next().with_context(|| format!("no answer to {question:?}"))??),
    }
}

fn device(args: &LauncherArgs) -> anyhow::Result<String> {
    let path = args.dir.join("device");
    if !path.exists() {
        let secret = ring::rand::generate::<[u8; 16]>(&SystemRandom::new()).ok().context("no random numbers")?;
        files::replace_private(&path, hex::encode(secret.expose()).as_bytes())?;
    }
    Ok(text::read(&path)?.trim().to_owned())
}

fn choose_world(session: &mut Session, wanted: Option<String>) -> anyhow::Result<()> {
    let worlds: Vec<World> = session.ask("worlds", None, "worlds")?;
    for World { name, status, players, .. } in &worlds {
        println!("world {}: {}, {players} playing", printable(name), printable(status));
    }
    let wanted = given_or(wanted.or_else(|| (worlds.len() == 1).then(|| worlds[0].name.clone())), "World")?;
    let world = worlds.into_iter().find(|world| world.name == wanted.trim());
    let world = world.with_context(|| format!("there is no world {wanted:?}"))?;
    // The way to the given edge is known to be open.
    session.edges.truncate(usize::from(world.here));
    let others: Vec<_> = world.edges.into_iter().filter(|edge| !session.edges.contains(edge)).collect();
    session.edges.extend(others);
    Ok(())
}

fn choose_character(session: &Session, wanted: Option<String>) -> anyhow::Result<String> {
    let list: Value = session.ask("characters", None, "")?;
    if let Some(notice) = list["ban"]["notice"].as_str() {
        bail!("{}", printable(notice));
    }
    let mut names = Vec::new();
    for character in list["characters"].as_array().into_iter().flatten() {
        let (name, summary) = (character["name"].as_str().unwrap_or_default(), &character["summary"]);
        println!(
            "character {}",
            printable(&if summary.is_null() { name.into() } else { format!("{name}: {summary}") })
        );
        names.push(name);
    }
    let (is_typed, wanted) = (wanted.is_none(), given_or(wanted, "Name of the character to play or create")?);
    let is_wanted = |name: &str| name.to_lowercase() == wanted.trim().to_lowercase();
    if let Some(name) = names.into_iter().find(|name| is_wanted(name)) {
        return Ok(name.to_owned());
    }
    let mut deleted = list["deleted"].as_array().into_iter().flatten().filter_map(|it| it["name"].as_str());
    ensure!(!deleted.any(is_wanted), "the character {wanted:?} is deleted: undelete it to play");
    let answer = given_or((!is_typed).then(|| "y".into()), &format!("Create the character {wanted:?}? (y/n)"))?;
    ensure!(answer.trim().to_lowercase().starts_with('y'), "no character was created");
    session.ask("characters", Some(json!({ "name": wanted.trim() })), "name")
}

pub fn sign_in(agent: Agent, edge: String, args: &LauncherArgs) -> anyhow::Result<Login> {
    let mut session = Session { agent, edges: vec![edge], token: String::new() };
    let (path, body) = if args.guest {
        ("guest", json!({ "device": device(args)?, "label": LABEL }))
    } else {
        let (username, password) = (given_or(args.username.clone(), "Username")?, given_or(None, "Password")?);
        let body = json!({ "username": username, "password": password, "label": LABEL });
        (if args.sign_up { "sign-up" } else { "sign-in" }, body)
    };
    session.token = session.ask(path, Some(body), "token")?;
    choose_world(&mut session, args.world.clone())?;
    let character = choose_character(&session, args.character.clone())?;
    let ticket: String = session.ask("tickets", Some(json!({})), "ticket")?;
    // The game gets a login of its own.
    session.ask::<Value>("sign-out", Some(json!({})), "")?;
    Ok(Login { ticket, edges: session.edges, character })
}
