//! A player who stays in the game through faults, and checks the protocol's promises across connections.
//!
//! It uses only the public protocol. Nothing runs in the background: the connection is served while a method waits.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
pub use marchland_bots::step_towards;
use marchland_bots::{Target, fetch_token};
use marchland_edge::client::{ClientError, ClientOptions, Heard, Login, PlayerClient, PlayerView, ResumeKey};
use marchland_proto::client::input::What;
use marchland_proto::client::{Action, Reply, Welcome};
use marchland_proto::codes::Code;
use marchland_proto::net::TokioTransport;
use marchland_types::EntityId;
use serde_json::Value;
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::history::{Anomaly, Kind, Line, Op, Outcome, Recorder};

/// Between two movement inputs.
pub const STEP: Duration = Duration::from_millis(100);
/// An edge that sends no frame for this long is left for the next one.
const SILENT_MAX: Duration = Duration::from_secs(2);
/// An edge that takes longer to issue a token is probably down.
const PROBE_WITHIN: Duration = Duration::from_millis(700);
const ATTACH_WITHIN: Duration = Duration::from_secs(2);
const PING_EVERY: Duration = Duration::from_secs(2);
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

enum Link {
    SignedOut,
    Lost(ResumeKey),
    Connected(Box<PlayerClient<TcpStream>>),
}

/// One client. It signs in when it has to, and resumes its session at the next edge when a connection fails.
pub struct Session {
    /// Whose token it signs in with.
    pub account: String,
    /// The character's name.
    pub character: String,
    /// Where it walks. The length is its share of full speed.
    pub heading: [f32; 2],
    /// The codes and bodies of the newest events.
    pub events: Vec<(u32, Bytes)>,
    pub(super) entity: EntityId,
    workload: &'static str,
    name: String,
    recorder: Recorder,
    edges: Arc<[Target]>,
    edge: usize,
    link: Link,
    /// Attempts in a row that timed out. Each gets more time, or a slow machine would never get in.
    timeouts: u32,
    applied_seq: u64,
    /// The newest tick that it was shown of each region.
    ticks: BTreeMap<u32, u64>,
    awaited: Option<u64>,
    reply: Option<Reply>,
    heard_at: Instant,
    stepped_at: Instant,
    pinged_at: Instant,
}

impl Session {
    /// Client `number` of a workload. Its account and its character have its name.
    #[must_use]
    pub fn new(workload: &'static str, number: usize, edges: Arc<[Target]>, recorder: Recorder) -> Self {
        let (name, now) = (format!("{workload}-{number}"), Instant::now());
        let (heading, events, timeouts, applied_seq, ticks, awaited, reply) = Default::default();
        Self {
            account: name.clone(),
            character: name.clone(),
            edge: number + workload.len(),
            link: Link::SignedOut,
            entity: EntityId(0),
            heard_at: now,
            stepped_at: now,
            pinged_at: now,
            heading,
            events,
            workload,
            name,
            recorder,
            edges,
            timeouts,
            applied_seq,
            ticks,
            awaited,
            reply,
        }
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
        let Link::Connected(client) = &self.link else { return None };
        Some(&client.view).filter(|view| view.tick() > 0)
    }

    /// Whether its session continues, as far as it knows.
    #[must_use]
    pub fn is_signed_in(&self) -> bool {
        !matches!(self.link, Link::SignedOut)
    }

    /// Starts a new session. It tries until the server accepts it or refuses it for good.
    pub async fn sign_in(&mut self) -> Result<Welcome, CallError> {
        self.link = Link::SignedOut;
        loop {
            match self.connect(None).await {
                Ok(welcome) => return Ok(welcome),
                Err(ClientError::Refused(refused))
                    if matches!(Code::from_u32(refused.code), Some(Code::NameTaken | Code::BadName | Code::Banned)) =>
                {
                    return Err(CallError::Refused(refused.code, refused.reason));
                }
                Err(_) => sleep(STEP).await,
            }
        }
    }

    /// Ends the session, if the edge hears of it.
    pub async fn sign_out(&mut self) {
        if let Link::Connected(mut client) = std::mem::replace(&mut self.link, Link::SignedOut) {
            let leave = async {
                let _ = client.goodbye().await;
                while client.next().await.is_ok() {}
            };
            let _ = timeout(SILENT_MAX, leave).await;
        }
    }

    /// Drops the connection, as a failing network would.
    pub fn disconnect(&mut self) {
        if let Link::Connected(client) = &self.link {
            self.link = Link::Lost(client.resume_key());
        }
    }

    async fn connect(&mut self, key: Option<ResumeKey>) -> Result<Welcome, ClientError> {
        self.edge = (self.edge + 1) % self.edges.len();
        let (edge, patience) = (&self.edges[self.edge], 1 + self.timeouts / (2 * self.edges.len() as u32));
        let lost = |error: &dyn ToString| ClientError::Lost(error.to_string());
        self.timeouts += 1;
        let token = timeout(PROBE_WITHIN * patience, fetch_token(&edge.http, &self.account)).await;
        let token = token.map_err(|error| lost(&error))?.map_err(|error| lost(&error));
        let is_resume = key.is_some();
        let attempt = async {
            let sign_in = Login::SignIn { token: token?, character_name: self.character.clone() };
            let options = ClientOptions { client_name: "marchland drill".into(), ..ClientOptions::default() };
            PlayerClient::connect(&TokioTransport, &edge.address, &options, &key.map_or(sign_in, Login::Resume)).await
        };
        let client = timeout(ATTACH_WITHIN * patience, attempt).await.map_err(|error| lost(&error))?;
        self.timeouts = 0;
        let client = client?;
        let welcome = client.welcome().clone();
        self.entity = EntityId(welcome.self_entity);
        if !is_resume {
            (self.applied_seq, self.awaited, self.reply) = (0, None, None);
        } else if welcome.next_seq <= self.applied_seq {
            let (applied, next) = (self.applied_seq, welcome.next_seq);
            self.alarm(Kind::Lost, format!("input {applied} was acknowledged, but the server now expects {next}"));
            return Err(ClientError::Protocol("the session went back".into()));
        }
        (self.link, self.heard_at) = (Link::Connected(Box::new(client)), Instant::now());
        Ok(welcome)
    }

    /// Serves the connection until something happens, or at most until `end`.
    async fn serve(&mut self, end: Instant) {
        let result = match &mut self.link {
            Link::SignedOut => return tokio::time::sleep_until(end).await,
            Link::Connected(_) => self.exchange(end).await,
            Link::Lost(key) => {
                let attempt = key.clone();
                // An attempt that gets no answer may still have counted.
                key.attach_number += 1;
                self.connect(Some(attempt)).await.map(drop)
            }
        };
        let Err(error) = result else { return };
        match (&error, error.code()) {
            (_, Some(Code::Superseded | Code::BadResume | Code::Goodbye | Code::Kicked | Code::Banned)) => {
                self.link = Link::SignedOut;
            }
            (ClientError::Protocol(what), _) => {
                self.alarm(Kind::Protocol, what);
                self.link = Link::SignedOut;
            }
            _ if matches!(self.link, Link::Connected(_)) => self.disconnect(),
            _ => sleep(STEP).await,
        }
    }

    async fn exchange(&mut self, end: Instant) -> Result<(), ClientError> {
        let Link::Connected(client) = &mut self.link else { return Ok(()) };
        let now = Instant::now();
        if now >= self.stepped_at + STEP {
            self.stepped_at = now;
            if self.heading != [0.0; 2] && client.unacked() < UNACKED_STEPS_MAX {
                client.input(What::Move(step_towards(self.heading)), STEP.as_millis() as u32)?;
            }
        }
        let send = async {
            if now >= self.pinged_at + PING_EVERY {
                self.pinged_at = now;
                client.ping(0).await?;
            }
            client.flush().await
        };
        timeout(SILENT_MAX, send).await.map_err(|_| ClientError::Lost("the socket is full".into()))??;
        match timeout_at(end.min(self.stepped_at + STEP), client.next()).await.ok().transpose()? {
            Some(Heard::Frame(_)) => self.take_frame(),
            _ if self.heard_at.elapsed() > SILENT_MAX => Err(ClientError::Lost("no frames".into())),
            _ => Ok(()),
        }
    }

    fn take_frame(&mut self) -> Result<(), ClientError> {
        let Link::Connected(client) = &mut self.link else { return Ok(()) };
        if let Some(fault) = client.view.faults().first() {
            return Err(ClientError::Protocol(format!("{fault:?}")));
        }
        let (frame, replies) = (client.view.newest(), client.view.take_replies());
        self.events.extend(client.view.take_area_events().into_iter().map(|event| (event.kind, event.body)));
        (self.heard_at, self.applied_seq) = (Instant::now(), self.applied_seq.max(client.view.applied_seq()));
        if let Some(shown) = self.ticks.insert(frame.region, frame.tick).filter(|shown| *shown > frame.tick) {
            self.alarm(Kind::TakenBack, format!("region {} went from tick {shown} to {}", frame.region, frame.tick));
        }
        for reply in replies {
            match reply.command_seq {
                0 => self.events.push((reply.code, reply.body)),
                seq if self.awaited.take_if(|awaited| *awaited == seq).is_some() => self.reply = Some(reply),
                // After a stall, the steps that do not fit the region's queue are refused.
                _ if reply.code == Code::TooMany as u32 => {}
                seq => self.alarm(Kind::Duplicated, format!("call {seq} was answered twice")),
            }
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
            match &mut self.link {
                Link::SignedOut => drop(self.sign_in().await?),
                // Steps leave room in the window, and there is one call at a time.
                Link::Connected(client) => return client.input(what, 0).map_err(|_| CallError::Unknown),
                Link::Lost(_) => self.serve(Instant::now() + STEP).await,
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
        self.awaited = Some(self.send(What::Action(Action { code, body })).await?);
        self.until(|session| session.reply.is_some()).await?;
        let Reply { code, body, .. } = self.reply.take().ok_or(CallError::Unknown)?;
        if code == 0 { Ok(body) } else { Err(CallError::Refused(code, String::from_utf8_lossy(&body).into_owned())) }
    }

    /// Sends an empty step, and waits until it is committed.
    pub async fn step(&mut self) -> Result<(), CallError> {
        let seq = self.send(What::Move(step_towards(self.heading))).await?;
        self.until(|session| session.applied_seq >= seq).await
    }
}
