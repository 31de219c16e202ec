//! Patrons: people with built-in accounts, who use the HTTP API of the edges, and the game master who moves and bans
//! them.
//!
//! A request without an answer may take effect at any later time, so only acknowledged changes are checked.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use futures::future::{join, join_all};
use marchland_accounts::{AccountsKey, BuiltIn, CharacterRules, PasswordCost};
use marchland_admin::client::AdminCluster;
use marchland_edge::client::{ClientError, ClientOptions, Heard, Login, PlayerClient, Session, auth_request};
use marchland_proto::cluster::OperateRequest;
use marchland_proto::cluster::operate_request::What;
use marchland_proto::codes::Code;
use rand::RngExt;
use rand_pcg::Pcg64Mcg;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep, timeout};

use super::doors::Doors;
use super::node::Stage;
use crate::oracle::{self, Violation};
use crate::trace_line;
use crate::world::Boot;

const SLOTS: usize = 3;
/// Fewer than all patrons have slots. Each is used in two spellings.
const NAMES: u64 = 13;
/// Fewer than an account keeps.
const LOGINS_MAX: u64 = 12;
/// Longer than an edge looks for the character of a session that is over.
const ANSWER_WITHIN: Duration = Duration::from_millis(2_800);
/// Once all is quiet, a session ends within this time of the order.
const ENDS_WITHIN: Duration = Duration::from_secs(3);
/// Less than the side of the world.
const SIDE_M: u64 = 94;

/// The settings of nodes. Nothing expires, however far a clock jumps.
pub(super) fn settings() -> (Option<BuiltIn>, CharacterRules) {
    let (life, cost) = (Duration::from_hours(100_000), PasswordCost { memory_kib: 8, passes: 1 });
    let built_in = BuiltIn { token_life: life, login_life: life, cost, ..BuiltIn::new(AccountsKey::new(&[9; 32])) };
    (Some(built_in), CharacterRules { slots: SLOTS as u32, create_at_sign_in: true, grace: Duration::from_secs(1) })
}

/// What is known of a character whose creation was acknowledged.
struct Owned {
    patron: u64,
    name: String,
    /// It may be deleted.
    is_deleted: bool,
    /// A deletion got no answer.
    is_in_doubt: bool,
}

struct Patrons {
    boot: Boot,
    stage: Rc<Stage>,
    doors: Doors,
    cluster: AdminCluster,
    random: RefCell<Pcg64Mcg>,
    characters: RefCell<BTreeMap<u64, Owned>>,
}

fn violated(invariant: &'static str, what: String) {
    oracle::report(Violation::new(invariant, what));
}

/// Runs all patrons until the run ends.
pub(super) async fn visit(
    boot: Boot,
    stage: Rc<Stage>,
    doors: Doors,
    count: u64,
    random: Pcg64Mcg,
) -> anyhow::Result<()> {
    let cluster = super::operator::connect(&boot)?;
    let all = Patrons { boot, stage, doors, cluster, random: random.into(), characters: RefCell::default() };
    all.stage.has_patrons.set(true);
    join_all((1..=count).map(|patron| all.live(patron))).await;
    all.stage.has_patrons.set(false);
    std::future::pending().await
}

impl Patrons {
    fn draw(&self, below: u64) -> u64 {
        self.random.borrow_mut().random_range(0..below)
    }

    fn edge(&self) -> String {
        self.doors.address(1 + self.draw(self.doors.count().into()) as u32)
    }

    fn count(&self, what: &'static str) {
        *self.stage.happened.borrow_mut().entry(what).or_default() += 1;
    }

    /// The status and the body. `None` if the outcome is unknown.
    async fn ask(&self, route: &str, token: &str, body: Value) -> Option<(u16, Value)> {
        let (edge, options, body) = (self.edge(), ClientOptions::default(), body.to_string());
        let reply =
            timeout(ANSWER_WITHIN, auth_request((&self.boot.transport, &edge, &options), route, token, &body)).await;
        let reply = reply.ok().and_then(Result::ok).filter(|(status, _)| *status != 503);
        let reply = reply.and_then(|(status, body)| Some((status, serde_json::from_str::<Value>(&body).ok()?)));
        trace_line!("{route} {body}: {:?}", reply.as_ref().map(|(status, body)| (status, &body["code"], &body["id"])));
        match &reply {
            None => self.count("account requests without an answer"),
            Some((401, why)) if !token.is_empty() => violated("accounts-kept", format!("{route} is refused: {why}")),
            Some(_) => {}
        }
        reply
    }

    async fn moderate(&self, action: Value) -> bool {
        let request = json!({ "id": self.draw(u64::MAX), "action": action }).to_string();
        let node = &self.cluster.nodes[self.draw(self.cluster.nodes.len() as u64) as usize];
        let reply = timeout(ANSWER_WITHIN, node.operate(OperateRequest { what: Some(What::Moderate(request)) })).await;
        trace_line!("game master {action}: {:?}", reply.as_ref().map(|it| it.as_ref().map(|it| it.code).ok()).ok());
        matches!(reply, Ok(Ok(reply)) if reply.code == Code::Ok as u32)
    }

    /// A new login, and its account. Patrons with odd numbers are guests.
    async fn sign_in(&self, patron: u64, is_first: bool) -> Option<(String, String)> {
        let credentials = json!({ "username": format!("patron {patron}"), "password": "a password" });
        let mut reply = match (patron % 2, is_first) {
            (1, _) => self.ask("POST /guest", "", json!({ "device": format!("{patron:016}") })).await?,
            (_, true) => self.ask("POST /sign-up", "", credentials.clone()).await?,
            (_, false) => (409, Value::Null),
        };
        if reply.0 == 409 {
            reply = self.ask("POST /sign-in", "", credentials).await?;
        }
        if reply.0 == 401 {
            violated("accounts-kept", format!("patron {patron} cannot sign in: {}", reply.1));
        }
        Some((reply.1["token"].as_str()?.to_owned(), reply.1["account"].as_str()?.to_owned()))
    }

    async fn live(&self, patron: u64) {
        let (token, account) = loop {
            sleep(Duration::from_millis(self.draw(300))).await;
            if let Some(first) = self.sign_in(patron, true).await {
                break first;
            }
        };
        self.count("accounts created");
        let (mut tokens, mut logins) = (vec![token.clone()], 0);
        while !self.stage.is_quiet.get() {
            sleep(Duration::from_millis(self.draw(200))).await;
            match self.draw(8) {
                0 if logins < LOGINS_MAX => {
                    logins += 2;
                    let both = join(self.sign_in(patron, false), self.sign_in(patron, false)).await;
                    for (token, named) in [both.0, both.1].into_iter().flatten() {
                        if named != account {
                            violated("accounts-kept", format!("patron {patron} was {account}, and is {named}"));
                        }
                        tokens.push(token);
                    }
                }
                1 | 2 => drop(join(self.create(patron, &token), self.create(patron, &token)).await),
                3 => drop(self.delete(patron, &token, None).await),
                4 => self.undelete(patron, &token).await,
                5 | 6 => self.play(patron, &token).await,
                _ => drop(self.list(patron, &token).await),
            }
        }
        while self.list(patron, &token).await.is_none() {
            sleep(Duration::from_millis(100)).await;
        }
        join_all(tokens.iter().map(|token| self.ask("GET /account", token, Value::Null))).await;
    }

    /// One of a patron's characters, with its name.
    fn choose(&self, patron: u64, is_deleted: bool) -> Option<(u64, String)> {
        let all = self.characters.borrow();
        let own: Vec<_> = all.iter().filter(|(_, it)| (it.patron, it.is_deleted) == (patron, is_deleted)).collect();
        own.get(self.draw(own.len().max(1) as u64) as usize).map(|(id, it)| (**id, it.name.clone()))
    }

    fn note(&self, id: u64, change: impl FnOnce(&mut Owned)) {
        self.characters.borrow_mut().entry(id).and_modify(change);
    }

    async fn create(&self, patron: u64, token: &str) {
        let name = format!("hero {}", self.draw(NAMES));
        let typed = if self.draw(2) == 0 { name.to_uppercase() } else { name.clone() };
        let Some((_, reply)) = self.ask("POST /characters", token, json!({ "name": typed })).await else { return };
        match (reply["id"].as_u64(), reply["code"].as_str()) {
            (Some(id), _) => {
                self.count("characters created");
                let all = &mut self.characters.borrow_mut();
                if let Some((other, _)) =
                    all.iter().find(|(other, it)| **other != id && it.name == name && !it.is_deleted && !it.is_in_doubt)
                {
                    violated("names-unique", format!("characters {other} and {id} are both called {name:?}"));
                }
                // A repeated request returns the same character.
                all.entry(id).or_insert(Owned { patron, name, is_deleted: false, is_in_doubt: false });
            }
            (_, Some("name_taken")) => self.count("names refused"),
            (_, Some("no_slot")) => self.count("slots refused"),
            _ => {}
        }
    }

    /// Returns whether the deletion was acknowledged.
    async fn delete(&self, patron: u64, token: &str, id: Option<u64>) -> bool {
        let Some(id) = id.or_else(|| Some(self.choose(patron, false)?.0)) else { return false };
        self.note(id, |it| it.is_deleted = true);
        let status = self.ask(&format!("DELETE /characters/{id}"), token, Value::Null).await.map(|reply| reply.0);
        self.note(id, |it| it.is_in_doubt |= status.is_none());
        (status == Some(200)).then(|| self.count("characters deleted")).is_some()
    }

    async fn undelete(&self, patron: u64, token: &str) {
        let Some((id, _)) = self.choose(patron, true) else { return };
        match self.ask(&format!("POST /characters/{id}/undelete"), token, Value::Null).await {
            Some((200, _)) => {
                self.count("characters undeleted");
                self.note(id, |it| it.is_deleted = false);
            }
            Some((404, _)) => {
                self.count("characters erased");
                self.characters.borrow_mut().remove(&id);
            }
            _ => {}
        }
    }

    async fn list(&self, patron: u64, token: &str) -> Option<()> {
        let (_, reply) = self.ask("GET /characters", token, Value::Null).await?;
        let listed = reply["characters"].as_array()?;
        if listed.len() > SLOTS {
            violated("slots-kept", format!("patron {patron} has {} characters in {SLOTS} slots", listed.len()));
        }
        for (id, it) in self.characters.borrow().iter() {
            if it.patron == patron && !it.is_deleted && !it.is_in_doubt && listed.iter().all(|one| one["id"] != *id) {
                violated("characters-kept", format!("patron {patron} has lost character {id}: {reply}"));
            }
        }
        Some(())
    }

    /// Enters the world, is moved towards another region, and is banned or deletes the character on the way.
    async fn play(&self, patron: u64, token: &str) {
        let Some((id, character_name)) = self.choose(patron, false) else { return };
        let (transport, options, target) = (&self.boot.transport, ClientOptions::default(), json!({ "id": id }));
        let connect = async |login| {
            timeout(ANSWER_WITHIN, PlayerClient::connect(transport, &self.edge(), &options, &login)).await
        };
        let Ok(Ok(mut client)) = connect(Login::SignIn { token: token.to_owned(), character_name }).await else {
            // A ban without an answer may have taken effect.
            self.moderate(json!({ "action": "unban", "target": target })).await;
            return;
        };
        let (moved, is_ban) = (
            json!({ "action": "move", "target": target, "x": 1 + self.draw(SIDE_M), "z": 1 + self.draw(SIDE_M) }),
            self.draw(3) > 0,
        );
        let end = async {
            sleep(Duration::from_millis(self.draw(150))).await;
            match is_ban {
                true => {
                    self.moderate(json!({ "action": "ban", "target": target, "for": "forever", "reason": "why" })).await
                }
                false => self.delete(patron, token, Some(id)).await,
            }
        };
        if !join(self.moderate(moved), end).await.1 {
            return;
        }
        let ordered = Instant::now();
        let mut session = Session::new(transport.clone(), options.clone(), self.doors.retry(patron), String::new());
        loop {
            let error = match timeout(ANSWER_WITHIN, client.next()).await {
                Ok(Ok(Heard::Frame(_))) if self.stage.operator_rests.get() && ordered.elapsed() > ENDS_WITHIN => {
                    return violated("sanctions-end-sessions", format!("character {id} still plays"));
                }
                Ok(Ok(_)) => continue,
                Ok(Err(error)) => error,
                Err(silence) => ClientError::Lost(silence.to_string()),
            };
            // Only the session is of interest, so a new sign-in gets no token.
            let token = |_| std::future::ready(Err(ClientError::Protocol("the session has ended".into())));
            if session.lost(&client, &error)
                && let Ok(resumed) = session.connect(token, |_| ()).await
            {
                client = resumed;
                continue;
            }
            trace_line!("character {id} is out: {error}");
            break self.count(if is_ban { "sessions ended by a ban" } else { "sessions ended by a deletion" });
        }
        self.moderate(json!({ "action": "unban", "target": target })).await;
    }
}
