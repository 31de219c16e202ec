//! Runs the game's background tasks and the webhooks, each on its own thread, while this node leads the first service
//! group. A task that fails is reported to `health`, and started again after a growing pause.
//!
//! A copy of a world runs none of them, unless its configuration says so.

use std::cell::Cell;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use marchland_admin::AdminBackend;
use marchland_proto::cluster::operate_request::What;
use marchland_proto::cluster::{OperateRequest, ServiceReply, ServiceRequest, TroubleKind};
use marchland_region_core::service::{TaskBody, TaskHost};
use tokio::runtime::Handle;
use tokio::sync::RwLock;
use tokio::time::{sleep, timeout};

use super::webhook;
use crate::admin::NodeAdmin;
use crate::config::{NodeConfig, Outside};
use crate::game::served::AnyServed;
use crate::seams::{Production, SystemClock};

const FIRST_PAUSE: Duration = Duration::from_millis(250);
const PAUSE_MAX: Duration = Duration::from_secs(30);
const ASK_AGAIN: Duration = Duration::from_millis(100);
/// How long a stopping node waits for its tasks to return.
const STOP_WITHIN: Duration = Duration::from_secs(2);
/// Of an error in a node's status.
const REASON_MAX_BYTES: usize = 512;

/// Each task holds a read lock while it runs.
#[derive(Clone, Default)]
pub(super) struct Tasks(Arc<RwLock<()>>);

impl Tasks {
    pub(super) async fn stopped(&self) {
        if timeout(STOP_WITHIN, self.0.write()).await.is_err() {
            tracing::warn!("a background task did not stop in time");
        }
    }
}

pub(super) fn start(
    config: &NodeConfig,
    served: &AnyServed<Production>,
    admin: &Arc<NodeAdmin<SystemClock>>,
) -> io::Result<Tasks> {
    let (game, tasks) = (served.game.with_services(), Tasks::default());
    let services = game.as_ref().and_then(|game| game.services());
    // Published rules may bring services.
    if services.is_none() && served.game.publishable().is_none() {
        if !config.website.webhooks.is_empty() {
            tracing::warn!("website.webhooks has no effect, because this build's rules have no services");
        }
        return Ok(tasks);
    }
    let own = services.into_iter().flat_map(|services| services.tasks());
    let own = own.map(|(name, body)| ((format!("task {name}"), body), Outside::Tasks));
    let hooks = config
        .website
        .webhooks
        .iter()
        .map(|hook| (webhook::task(hook, &config.world.name, &admin.services), Outside::Webhooks));
    for ((name, body), kind) in own.chain(hooks) {
        let (admin, muted_as) = (admin.clone(), Some(kind).filter(|kind| !config.copy_may_use.contains(kind)));
        let host = Host { name, muted_as, admin, runtime: Handle::current(), pause: Cell::new(FIRST_PAUSE) };
        let tasks = tasks.clone();
        std::thread::Builder::new().name(host.name.clone()).spawn(move || host.run(&body, &tasks))?;
    }
    Ok(tasks)
}

struct Host {
    name: String,
    /// Set unless it may run in a copy.
    muted_as: Option<Outside>,
    admin: Arc<NodeAdmin<SystemClock>>,
    runtime: Handle,
    /// Before the next start.
    pause: Cell<Duration>,
}

impl Host {
    fn run(&self, body: &TaskBody, tasks: &Tasks) {
        let mut runs = self.admin.services.runs_tasks.subscribe();
        let failures = metrics::counter!("marchland_task_failures_total", "task" => self.name.clone());
        while self.runtime.block_on(runs.wait_for(|runs| *runs)).map(drop).is_ok() {
            if let Some(kind) = self.muted_as
                && self.admin.members.registry.roster().is_copy
            {
                tracing::warn!("{} does not run, because this world is a copy: see copy_may_use", self.name);
                return self.admin.services.set_trouble(TroubleKind::Muted, &self.name, Some(kind.name().into()));
            }
            tracing::debug!("{} starts", self.name);
            let running = tasks.0.blocking_read();
            let result = catch_unwind(AssertUnwindSafe(|| body(self))).unwrap_or_else(|_| Err("it panicked".into()));
            drop(running);
            // If leadership has not changed, the task was not told to stop.
            let is_own_end = !runs.has_changed().unwrap_or(true);
            match result {
                Err(mut reason) if is_own_end => {
                    failures.increment(1);
                    reason.truncate(reason.floor_char_boundary(REASON_MAX_BYTES));
                    let pause = self.pause.replace((2 * self.pause.get()).min(PAUSE_MAX));
                    tracing::warn!(reason, ?pause, "{} failed, and will be started again", self.name);
                    self.admin.services.set_trouble(TroubleKind::TaskFails, &self.name, Some(reason));
                    if self.wait(pause) {
                        continue;
                    }
                }
                // It has finished its work, and starts again with the next leader.
                Ok(()) if is_own_end => {
                    self.ready();
                    drop(self.runtime.block_on(runs.changed()));
                }
                Ok(()) | Err(_) => {}
            }
            self.ready();
        }
    }

    /// `None` if the task must stop first.
    fn until_stop<T>(&self, work: impl AsyncFnOnce() -> T) -> Option<T> {
        let mut runs = self.admin.services.runs_tasks.subscribe();
        self.runtime.block_on(async {
            tokio::select! {
                biased;
                _ = runs.wait_for(|runs| !*runs) => None,
                done = work() => Some(done),
            }
        })
    }
}

impl TaskHost for Host {
    fn ready(&self) {
        self.pause.set(FIRST_PAUSE);
        self.admin.services.set_trouble(TroubleKind::TaskFails, &self.name, None);
    }

    fn wait(&self, duration: Duration) -> bool {
        self.until_stop(async || sleep(duration).await).is_some()
    }

    fn request(&self, request: ServiceRequest) -> Option<ServiceReply> {
        let request = OperateRequest { what: Some(What::Service(request)) };
        self.until_stop(async || {
            loop {
                match self.admin.operate(request.clone()).await.service {
                    Some(reply) => return reply,
                    None => sleep(ASK_AGAIN).await,
                }
            }
        })
    }
}
