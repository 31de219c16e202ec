//! A player who stays in the game through faults, and checks the protocol's promises across connections.
//!
//! It uses only the public protocol. Nothing runs in the background: the connection is served while a method waits.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use marchland_bots::Target;
pub use marchland_bots::step_towards;
use marchland_edge::client::{self, ClientError, ClientOptions, Heard, PlayerClient, PlayerView, Policy};
use marchland_proto::client::input::What;
use marchland_proto::client::{Action, Refused, Reply, Welcome};
use marchland_proto::codes::Code;
use marchland_proto::net::TokioTransport;
use marchland_types::EntityId;
use marchland_types::output::eprintln;
use serde_json::Value;
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout, timeout_at};

use super::history::{Anomaly, Kind, Line, Op, Outcome, Recorder};
use super::promises::Promises;

/// Between two movement inputs.
pub const STEP: Duration = Duration::from_millis(100);
const GOODBYE_WITHIN: Duration = Duration::from_secs(2);
/// Once a run has failed, a connection without frames for this long is dropped, so that the final reads can show the
/// damage. Before that, reconnecting would hide a stuck session.
const STUCK_AFTER: Duration = Duration::from_secs(2);
/// Steps beyond this many unacknowledged inputs are left out, so that a call always fits the window.
const UNACKED_STEPS_MAX: usize = 16;
/// The oldest events are dropped if nobody takes them.
const EVENTS_MAX: usize = 256;

/// Why a call did not succeed.
#[derive(Debug)]
pub enum CallError {
    /// The server answered with this code and text.
    Refused(u32, String),
    /// The session ended first.
    Unknown,
}

/// One client. It signs in when it has to, and resumes its session at the next edge when a connection fails.
pub struct Session {
    /// Whose token it signs in with.
    pub account: String,
    /// The character's name.
    pub character: String,
    /// Where it walks. The length is its share of full speed.
    pub heading: [f32; 2],
    /// Whether its next step is a jump.
    pub jumps: bool,
    /// The codes and bodies of the newest events.
    pub events: Vec<(u32, Bytes)>,
    pub(super) entity: EntityId,
    workload: &'static str,
    name: String,
    recorder: Recorder,
    edges: Arc<[Target]>,
    connector: client::Session<TokioTransport>,
    client: Option<PlayerClient<TcpStream>>,
    promises: Promises,
    resumes: u64,
    reply: Option<Reply>,
    stepped_at: Instant,
    shown_at: Instant,
}

impl Session {
    /// Client `number` of a workload. Its account and its character have its name.
    #[must_use]
    pub fn new(workload: &'static str, number: usize, edges: Arc<[Target]>, recorder: Recorder) -> Self {
        let name = format!("{workload}-{number}");
        let options = ClientOptions { client_name: "marchland drill".into(), ..ClientOptions::default() };
        let retry = Target::retry(&edges, Policy::EAGER, number + workload.len());
        Self {
            account: name.clone(),
            character: name.clone(),
            heading: [0.0; 2],
            jumps: false,
            events: Vec::new(),
            entity: EntityId(0),
            connector: client::Session::new(TokioTransport, options, retry, name.clone()),
            client: None,
            promises: Promises::default(),
            resumes: 0,
            reply: None,
            stepped_at: Instant::now(),
            shown_at: Instant::now(),
            workload,
            name,
            recorder,
            edges,
        }
    }

    /// The epoch of its latest session, and the newest acknowledged input of that.
    #[must_use]
    pub fn acknowledged(&self) -> (u64, u64) {
        (self.promises.epoch, self.promises.applied_seq)
    }

    /// How often it has resumed a session.
    #[must_use]
    pub fn resumes(&self) -> u64 {
        self.resumes
    }

    /// The history's time.
    #[must_use]
    pub fn now_ns(&self) -> u64 {
        self.recorder.now_ns()
    }

    /// Records an operation that ends now.
    pub fn record(&self, name: &str, start_ns: u64, input: Value, result: Result<Value, &CallError>) {
        let (outcome, output) = match result {
            Ok(output) => (Outcome::Ok, output),
            Err(CallError::Refused(_, reason)) => (Outcome::Fail, reason.as_str().into()),
            Err(CallError::Unknown) => (Outcome::Info, Value::Null),
        };
        let (workload, client, name) = (self.workload.to_owned(), self.name.clone(), name.to_owned());
        self.recorder.add(Line::Op(Op {
            workload,
            client,
            name,
            start_ns,
            end_ns: self.now_ns(),
            outcome,
            input,
            output,
        }));
    }

    /// Records an anomaly.
    pub fn alarm(&self, kind: Kind, what: impl std::fmt::Display) {
        let what = format!("{} at {:.1} s: {what}", self.name, self.now_ns() as f64 / 1e9);
        self.recorder.add(Line::Anomaly(Anomaly::new(self.workload, kind, what)));
    }

    /// What it is shown, unless it is between two connections.
    #[must_use]
    pub fn view(&self) -> Option<&PlayerView> {
        Some(&self.client.as_ref()?.view).filter(|view| view.tick() > 0)
    }

    /// Whether its session continues, as far as it knows.
    #[must_use]
    pub fn is_signed_in(&self) -> bool {
        self.client.is_some() || self.connector.retry.has_session()
    }

    /// Starts a new session. It tries until the server accepts it or refuses it for good.
    pub async fn sign_in(&mut self) -> Result<Welcome, CallError> {
        self.end();
        self.connector.character.clone_from(&self.character);
        loop {
            match self.connect(true).await {
                Ok(welcome) => return Ok(welcome),
                Err(ClientError::Refused(refused))
                    if matches!(Code::from_u32(refused.code), Some(Code::NameTaken | Code::BadName | Code::Banned)) =>
                {
                    return Err(CallError::Refused(refused.code, refused.reason));
                }
                Err(_) => {}
            }
        }
    }

    /// Ends the session, if the edge hears of it.
    pub async fn sign_out(&mut self) {
        if let Some(mut client) = self.end() {
            let leave = async {
                let _ = client.goodbye().await;
                while client.next().await.is_ok() {}
            };
            let _ = timeout(GOODBYE_WITHIN, leave).await;
        }
    }

    /// Drops the connection, as a failing network would.
    pub fn disconnect(&mut self) {
        self.lose(&ClientError::Lost("dropped on purpose".into()));
    }

    fn lose(&mut self, error: &ClientError) {
        if let Some(client) = self.client.take() {
            self.connector.lost(&client, error);
        }
    }

    fn end(&mut self) -> Option<PlayerClient<TcpStream>> {
        self.connector.retry.forget_session();
        self.connector.retry.skip_edge();
        self.reply = None;
        self.client.take()
    }

    /// A resume never turns into a sign-in, because the workload must learn that its session has ended.
    async fn connect(&mut self, signs_in: bool) -> Result<Welcome, ClientError> {
        let (edges, account) = (&self.edges, &self.account);
        let ended = || ClientError::Refused(Refused { code: Code::Goodbye as u32, ..Refused::default() });
        let token = |edge: usize| async move { if signs_in { edges[edge].token(account).await } else { Err(ended()) } };
        let is_verbose = std::env::var_os("MARCHLAND_VERBOSE").is_some();
        let failed = |error: &ClientError| _ = is_verbose.then(|| eprintln!("{account}: {error}"));
        let client = self.connector.connect(token, failed).await?;
        let welcome = client.welcome().clone();
        if let Err((kind, what)) = self.promises.welcomed(&self.connector.character, &welcome) {
            self.alarm(kind, what);
            self.end();
            return Err(ended());
        }
        self.shown_at = Instant::now();
        self.resumes += u64::from(!signs_in);
        (self.entity, self.client) = (EntityId(welcome.self_entity), Some(client));
        Ok(welcome)
    }

    /// Serves the connection until something happens, or at most until `end`. Resuming takes as long as it has to.
    async fn serve(&mut self, end: Instant) {
        let result = match self.client {
            Some(_) => self.exchange(end).await,
            None if self.is_signed_in() => self.connect(false).await.map(drop),
            None => return tokio::time::sleep_until(end).await,
        };
        match result {
            Ok(()) => {}
            Err(ClientError::Protocol(what)) => {
                self.alarm(Kind::Protocol, what);
                self.end();
            }
            Err(error) => self.lose(&error),
        }
    }

    async fn exchange(&mut self, end: Instant) -> Result<(), ClientError> {
        let Some(client) = &mut self.client else { return Ok(()) };
        let now = Instant::now();
        if now >= self.shown_at + STUCK_AFTER && self.recorder.look(|history| !history.anomalies.is_empty()) {
            return Err(ClientError::Lost("no frames arrive".into()));
        }
        if now >= self.stepped_at + STEP {
            self.stepped_at = now;
            if (self.heading != [0.0; 2] || self.jumps) && client.unacked() < UNACKED_STEPS_MAX {
                client
                    .input(What::Move(crate::step_or_jump(self.heading, &mut self.jumps)), STEP.as_millis() as u32)?;
            }
        }
        client.keep_alive().await?;
        match timeout_at(end.min(self.stepped_at + STEP), client.next()).await.ok().transpose()? {
            Some(Heard::Frame(_)) => self.take_frame(),
            _ => Ok(()),
        }
    }

    fn take_frame(&mut self) -> Result<(), ClientError> {
        let Some(client) = &mut self.client else { return Ok(()) };
        if let Some(fault) = client.view.faults().first() {
            return Err(ClientError::Protocol(format!("{fault:?}")));
        }
        self.shown_at = Instant::now();
        let (frame, replies) = (client.view.newest(), client.view.take_replies());
        self.events.extend(client.view.take_area_events().into_iter().map(|event| (event.kind, event.body)));
        self.events.extend(client.view.take_pushes().into_iter().map(|push| (push.code, push.body)));
        let mut broken = Vec::from_iter(self.promises.shown(frame.region, frame.tick).err());
        broken.extend(self.promises.acknowledged(client.view.applied_seq(), client.next_seq()).err());
        for reply in replies {
            if reply.command_seq == 0 {
                self.events.push((reply.code, reply.body));
            } else if self.promises.answered(&reply).map_err(|it| broken.push(it)) == Ok(true) {
                self.reply = Some(reply);
            }
        }
        for (kind, what) in broken {
            self.alarm(kind, what);
        }
        self.events.drain(..self.events.len().saturating_sub(EVENTS_MAX));
        Ok(())
    }

    /// Lets time pass.
    pub async fn idle(&mut self, duration: Duration) {
        let end = Instant::now() + duration;
        while Instant::now() < end {
            self.serve(end).await;
        }
    }

    /// Sends an input in the current session, or in a new one if that has ended. Returns its number.
    async fn send(&mut self, what: What) -> Result<u64, CallError> {
        loop {
            match &mut self.client {
                // Steps leave room in the window, and there is one call at a time.
                Some(client) => return client.input(what, 0).map_err(|_| CallError::Unknown),
                None if self.connector.retry.has_session() => self.serve(Instant::now() + STEP).await,
                None => drop(self.sign_in().await?),
            }
        }
    }

    async fn until(&mut self, is_done: impl Fn(&Self) -> bool) -> Result<(), CallError> {
        while !is_done(self) {
            if !self.is_signed_in() {
                return Err(CallError::Unknown);
            }
            self.serve(Instant::now() + STEP).await;
        }
        Ok(())
    }

    /// Sends an action, and waits for its reply for as long as the session lasts.
    pub async fn call(&mut self, code: u32, body: Bytes) -> Result<Bytes, CallError> {
        self.promises.awaited = Some(self.send(What::Action(Action { code, body })).await?);
        self.until(|session| session.reply.is_some()).await?;
        let Reply { code, body, .. } = self.reply.take().ok_or(CallError::Unknown)?;
        if code == 0 { Ok(body) } else { Err(CallError::Refused(code, String::from_utf8_lossy(&body).into_owned())) }
    }

    /// Sends an empty step, and waits until it is committed.
    pub async fn step(&mut self) -> Result<(), CallError> {
        let seq = self.send(What::Move(step_towards(self.heading))).await?;
        self.until(|session| session.promises.applied_seq >= seq).await
    }
}
