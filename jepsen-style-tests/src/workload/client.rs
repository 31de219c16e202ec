//! What the clients of all workloads do: call routes with a record in the history, and walk around a site.
//!
//! A *site* is a corner at which four regions meet, so a client that stays near one keeps crossing borders.

use std::cell::Cell;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use marchland::code_of;
use marchland::prelude::*;
use marchland_proto::codes::Code;
use marchland_server::drill::history::Kind;
use marchland_server::drill::session::{CallError, STEP, Session};
use rand::{RngExt, SeedableRng};
use rand_pcg::Pcg64Mcg;
use serde::Serialize;
use serde_json::{Value, json};

use super::SIDE_M;

/// How far from its site a client walks, in metres. It is handed over 4 m beyond a border.
const ROAM_M: f32 = 9.0;
/// Routes no longer reach the site from further away.
const AWAY_M: f32 = 20.0;

/// What all clients of a run share.
pub struct Course {
    pub seed: u64,
    pub grid: u32,
    pub is_over: AtomicBool,
}

impl Course {
    pub fn new(seed: u64, grid: u32) -> Arc<Self> {
        Arc::new(Self { seed, grid, is_over: false.into() })
    }
}

pub struct Client {
    pub(super) session: Session,
    pub(super) number: usize,
    pub(super) random: Pcg64Mcg,
    pub(super) sites: Vec<Vec2>,
    course: Arc<Course>,
    tickets: Rc<Cell<u64>>,
    target: Vec2,
    region: u32,
}

#[derive(Message, Serialize)]
struct Go {
    x: f32,
    y: f32,
}

pub(super) fn plugin(app: &mut App) {
    app.route("go", |ctx, who, Go { x, y }: Go| ctx.teleport(who, Vec2::new(x, y)));
}

pub(super) fn sites(grid: u32) -> Vec<Vec2> {
    let (grid, side) = (grid.max(2), SIDE_M / grid.max(2) as f32);
    (1..grid).flat_map(|x| (1..grid).map(move |y| Vec2::new(x as f32, y as f32) * side)).collect()
}

/// Lets all clients work at once. Those that finish early stay connected until the others have.
pub(super) async fn each(clients: &mut [Client], work: impl AsyncFn(&mut Client)) {
    let working = Cell::new(clients.len());
    let run = async |client: &mut Client| {
        work(client).await;
        client.session.heading = [0.0; 2];
        working.set(working.get() - 1);
        while working.get() > 0 {
            client.session.idle(STEP).await;
        }
    };
    futures::future::join_all(clients.iter_mut().map(&run)).await;
}

impl Client {
    /// The clients of one workload.
    pub fn group(sessions: impl Iterator<Item = Session>, course: &Arc<Course>) -> Vec<Self> {
        let tickets = Rc::new(Cell::new(0));
        let client = |(number, session): (usize, Session)| Self {
            random: Pcg64Mcg::seed_from_u64(course.seed ^ u64::from(code_of(&session.account)) << 32),
            sites: sites(course.grid),
            course: course.clone(),
            tickets: tickets.clone(),
            target: Vec2::ZERO,
            region: 0,
            session,
            number,
        };
        sessions.enumerate().map(client).collect()
    }

    /// Pauses between two operations, and sometimes drops the connection. Returns false once the course is over.
    pub(super) async fn continues(&mut self) -> bool {
        if self.chance(200) {
            self.session.disconnect();
        }
        self.session.idle(Duration::from_millis(self.random.random_range(1..150))).await;
        !self.is_over()
    }

    pub(super) fn is_over(&self) -> bool {
        self.course.is_over.load(Ordering::Relaxed)
    }

    /// True once in so many times.
    pub(super) fn chance(&mut self, once_in: u32) -> bool {
        self.random.random_ratio(1, once_in)
    }

    /// The next number, from 1, of a sequence that the workload's clients share.
    pub(super) fn ticket(&self) -> u64 {
        self.tickets.replace(self.tickets.get() + 1) + 1
    }

    /// Calls a route, and returns its reply if it succeeded.
    pub(super) async fn call<R: Message + Serialize>(
        &mut self,
        route: &str,
        request: impl Message + Serialize,
    ) -> Option<R> {
        self.call_as(route, route, &request, json!(request), |reply| json!(reply)).await
    }

    /// The same, with the name, the input and the output that the history gets.
    pub(super) async fn call_as<R: Message>(
        &mut self,
        name: &str,
        route: &str,
        request: &impl Message,
        input: Value,
        output: fn(&R) -> Value,
    ) -> Option<R> {
        if !self.session.is_signed_in() {
            let _ = self.session.sign_in().await;
        }
        let start_ns = self.session.now_ns();
        let result = self.session.call(code_of(route), request.encode().into()).await;
        if matches!(result, Err(CallError::Refused(code, _)) if code == Code::Internal as u32) {
            self.session.alarm(Kind::Crash, format!("{route} panicked"));
        }
        let reply = result.as_ref().ok().and_then(|body| R::decode(body).ok());
        self.session.record(name, start_ns, input, result.as_ref().map(|_| reply.as_ref().map_or(Value::Null, output)));
        // The evidence that a workload has met borders.
        if let Some(region) = self.session.view().map(|view| view.newest().region)
            && ![0, region].contains(&std::mem::replace(&mut self.region, region))
            && result.is_ok()
        {
            self.session.record("crossing", start_ns, json!(null), Ok(json!(region)));
        }
        reply
    }

    /// Repeats a read until it succeeds.
    pub(super) async fn read<R: Message + Serialize>(&mut self, route: &str) -> R {
        loop {
            match self.call(route, ()).await {
                Some(reply) => return reply,
                None => self.session.idle(STEP).await,
            }
        }
    }

    pub(super) fn position(&self) -> Option<Vec2> {
        self.session.view().map(|view| Vec2::new(view.own().x, view.own().z))
    }

    /// Teleports, and waits for a moment until it has arrived.
    pub(super) async fn go(&mut self, to: Vec2) -> bool {
        self.session.heading = [0.0; 2];
        self.call::<()>("go", Go { x: to.x, y: to.y }).await;
        for _ in 0..20 {
            if self.position().is_some_and(|at| at.distance(to) < 3.0) {
                return true;
            }
            self.session.idle(STEP / 2).await;
        }
        false
    }

    /// Keeps walking around the site with this number, and goes there first if necessary.
    pub(super) async fn roam(&mut self, site: u64) {
        let site = self.sites[site as usize % self.sites.len()];
        let has_arrived = self.position().is_some_and(|at| at.distance(self.target) < 2.5);
        if has_arrived || self.target.distance(site) > AWAY_M {
            let mut side = || if self.random.random() { ROAM_M } else { -ROAM_M };
            self.target = site + Vec2::new(side(), side());
        }
        match self.position() {
            Some(at) if at.distance(site) < AWAY_M => {
                self.session.heading = (self.target - at).normalize_or_zero().into()
            }
            None if self.session.is_signed_in() => {}
            _ => drop(self.go(self.target).await),
        }
    }

    /// Whether a call would find this site, and not another one that has its own state.
    pub(super) fn is_at(&self, site: u64) -> bool {
        let site = self.sites[site as usize % self.sites.len()];
        self.position().is_some_and(|at| at.distance(site) < 2.0 * AWAY_M)
    }

    /// A number that all clients agree on, and that changes every 20 seconds.
    pub(super) fn current_site(&self) -> u64 {
        self.session.now_ns() / 20_000_000_000
    }

    /// Signs out for up to a second.
    pub(super) async fn take_a_break(&mut self) {
        self.session.sign_out().await;
        self.session.idle(Duration::from_millis(self.random.random_range(0..1_000))).await;
    }

    /// Any other client in view whose name starts with `prefix`.
    pub(super) fn neighbour(&mut self, prefix: &str) -> Option<(u64, String)> {
        let others = self.session.view()?.others().filter(|(_, other)| other.name.starts_with(prefix));
        let (_, other) = rand::seq::IteratorRandom::choose(others, &mut self.random)?;
        Some((other.entity, other.name.clone()))
    }
}
