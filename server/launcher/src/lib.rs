//! `marchland launcher`: updates a game, signs a player in, and starts the game with a ticket.

// The standard macros panic on a closed pipe. Use those of `marchland_types::output`.
#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

pub mod manifest;
mod update;

use std::io::{IsTerminal, stdin};
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use clap::Args;
use marchland_node::seams::SystemEntropy;
use marchland_types::output::println;
use marchland_types::seam::Entropy;
use marchland_types::text::{self, printable};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use ureq::Agent;

const LABEL: &str = "marchland launcher";

/// Arguments of `marchland launcher`.
#[derive(Args, Clone, Debug)]
#[command(after_help = "Example:\n  \
    marchland launcher --edge ws://127.0.0.1:7301 --dir game \\\n    \
    --manifest http://127.0.0.1:8000/manifest.json\n\n\
    It asks for whatever no option gives. The password is read from the terminal or from standard input.")]
pub struct LauncherArgs {
    /// Address of an edge of any world. Without it, the game is only updated.
    #[arg(long, value_name = "URL", value_parser = |text: &str| url_of(text, ["ws://", "wss://"]))]
    edge: Option<String>,
    /// Address of the `manifest.json` that `marchland manifest` wrote. Use https outside of tests.
    #[arg(long, value_name = "URL", value_parser = |text: &str| url_of(text, ["http://", "https://"]))]
    manifest: String,
    /// Folder to install the game in.
    #[arg(long)]
    dir: PathBuf,
    /// The account's username.
    #[arg(long, requires = "edge")]
    username: Option<String>,
    /// Create the account.
    #[arg(long, requires = "edge")]
    sign_up: bool,
    /// Play as a guest. The account belongs to the file `device` in the game's folder.
    #[arg(long, requires = "edge", conflicts_with_all = ["username", "sign_up"])]
    guest: bool,
    /// The world to play in.
    #[arg(long, value_name = "NAME", requires = "edge")]
    world: Option<String>,
    /// The character to play. It is created if the account does not have it.
    #[arg(long, value_name = "NAME", requires = "edge")]
    character: Option<String>,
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
        let secret = format!("{:016x}{:016x}", SystemEntropy.next_u64(), SystemEntropy.next_u64());
        marchland_storage::disk::replace_file(&marchland_storage::disk::RealDisk, &path, secret.as_bytes())?;
        std::fs::set_permissions(&path, std::os::unix::fs::PermissionsExt::from_mode(0o600))?;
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

/// Accepts an address that starts with one of two schemes, of which the second has TLS.
fn url_of(text: &str, [plain, tls]: [&str; 2]) -> Result<String, String> {
    let is_url = text.starts_with(plain) || text.starts_with(tls);
    is_url.then(|| text.to_owned()).ok_or_else(|| format!("expected an address that starts with {plain} or {tls}"))
}

/// Runs `marchland launcher`.
pub fn run(args: &LauncherArgs) -> anyhow::Result<()> {
    let config = Agent::config_builder().http_status_as_error(false).timeout_global(Some(Duration::from_secs(20)));
    let config = config.tls_config(marchland_discovery::https_trust());
    let agent: Agent = config.timeout_connect(Some(Duration::from_secs(10))).build().into();
    // First, because a download can outlast a token.
    let (manifest, folder) = update::update(&agent, &args.manifest, &args.dir)?;
    let Some(edge) = args.edge.clone() else { return Ok(()) };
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
    println!("starting {} as {}", printable(&manifest.start), printable(&character));
    // Other users can read a command line, but not an environment.
    let variables = [("TICKET", ticket), ("EDGES", session.edges.join(" ")), ("CHARACTER", character)];
    let mut game = Command::new(folder.join(&manifest.start));
    game.args(&manifest.arguments).envs(variables.map(|(name, value)| (format!("MARCHLAND_{name}"), value)));
    let status = game.current_dir(&folder).status().with_context(|| format!("cannot start {}", manifest.start))?;
    ensure!(status.success(), "the game ended with {status}");
    Ok(())
}
