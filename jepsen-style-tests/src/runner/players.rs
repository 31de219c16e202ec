//! The clients of a run: those of the workloads, or the demo's players in a chaos test.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use anyhow::{Context, ensure};
use futures::future::join_all;
use marchland_server::drill::history::Recorder;
use marchland_server::drill::session::Session;
use marchland_server::drill::verdict::until_served;
use tokio::sync::oneshot;
use tokio::time::timeout;

use super::chaos::{self, Crowd};
use crate::testbed::{PATIENCE, Testbed};
use crate::workload::{Client, Course, Workload};

/// With the number of clients of each workload, or of players.
pub enum Kind {
    Workloads(Vec<&'static Workload>, usize),
    Demo(usize),
}

impl Kind {
    pub fn names(&self) -> Vec<String> {
        match self {
            Self::Workloads(workloads, _) => workloads.iter().map(|workload| workload.name.into()).collect(),
            Self::Demo(_) => vec![chaos::WORKLOAD.into()],
        }
    }
}

pub enum Players {
    /// Dropping `done` stops the clients.
    Workloads {
        course: Arc<Course>,
        clients: usize,
        done: oneshot::Receiver<()>,
    },
    Demo(Crowd),
}

impl Players {
    /// Returns when every client has been served.
    pub async fn start(kind: &Kind, seed: u64, bed: &Testbed, recorder: &Recorder) -> anyhow::Result<Self> {
        let (workloads, count) = match kind {
            Kind::Workloads(workloads, count) => (workloads.clone(), *count),
            Kind::Demo(count) => return Ok(Self::Demo(Crowd::start(*count, bed).await?)),
        };
        let course = Arc::new(Course { seed, grid: bed.setup.grid, is_over: false.into() });
        let (mut finished, done) = oneshot::channel();
        let players = Self::Workloads { course: course.clone(), clients: count * workloads.len(), done };
        let (edges, history) = (bed.edges(), recorder.clone());
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        // Nemeses block their own thread while they mount disks.
        std::thread::Builder::new().name("clients".into()).spawn(move || {
            let play = async |workload: &&Workload| {
                let sessions =
                    (0..count).map(|number| Session::new(workload.name, number, edges.clone(), history.clone()));
                (workload.play)(&mut Client::group(sessions, &course)).await;
            };
            runtime.block_on(async {
                tokio::select! {
                    _ = join_all(workloads.iter().map(&play)) => drop(finished.send(())),
                    () = finished.closed() => {}
                }
            });
        })?;
        players.until_served(recorder).await.context("before the first fault")?;
        Ok(players)
    }

    pub async fn until_served(&self, recorder: &Recorder) -> anyhow::Result<()> {
        let is_served = match self {
            Self::Workloads { clients, .. } => until_served(recorder, *clients, recorder.now_ns(), PATIENCE).await,
            Self::Demo(crowd) => crowd.until_served(Some(recorder)).await,
        };
        ensure!(is_served, "not all clients were served within {PATIENCE:?}");
        Ok(())
    }

    pub async fn end_round(&mut self, bed: &Testbed, recorder: &Recorder) -> anyhow::Result<()> {
        match self {
            Self::Workloads { .. } => Ok(()),
            Self::Demo(crowd) => crowd.check_and_replace(bed, recorder).await,
        }
    }

    /// Lets the clients make their final reads.
    pub async fn finish(self) -> anyhow::Result<()> {
        let Self::Workloads { course, done, .. } = self else { return Ok(()) };
        course.is_over.store(true, Ordering::Relaxed);
        timeout(PATIENCE, done)
            .await
            .context("the clients did not finish their final reads")?
            .context("a client panicked")
    }
}
