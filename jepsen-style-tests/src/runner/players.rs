//! Runs the clients of some workloads.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use anyhow::{Context, ensure};
use futures::future::join_all;
use marchland_server::bots::Target;
use marchland_server::drill::history::{Kind, Recorder};
use marchland_server::drill::session::Session;
use marchland_server::drill::verdict::until_served;
use tokio::sync::oneshot;
use tokio::time::timeout;

use crate::testbed::PATIENCE;
use crate::workload::{Client, Course, Workload};

/// Dropping it stops the clients.
pub struct Players {
    course: Arc<Course>,
    clients: usize,
    done: Option<oneshot::Receiver<()>>,
}

impl Players {
    /// Starts `count` clients of each workload.
    pub fn start(
        workloads: Vec<&'static Workload>,
        count: usize,
        course: Arc<Course>,
        edges: Arc<[Target]>,
        recorder: &Recorder,
    ) -> anyhow::Result<Self> {
        let ((mut finished, done), history) = (oneshot::channel(), recorder.clone());
        let players = Self { course: course.clone(), clients: count * workloads.len(), done: Some(done) };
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
        Ok(players)
    }

    pub async fn until_served(&self, recorder: &Recorder) -> anyhow::Result<()> {
        let is_served = until_served(recorder, self.clients, recorder.now_ns(), PATIENCE).await;
        (!is_served).then(|| recorder.alarm(Kind::Unavailable, "a client is no longer served"));
        ensure!(is_served, "not all clients were served within {PATIENCE:?}");
        Ok(())
    }

    /// Lets the clients make their final reads.
    pub async fn finish(&mut self) -> anyhow::Result<()> {
        let Some(done) = self.done.take() else { return Ok(()) };
        self.course.is_over.store(true, Ordering::Relaxed);
        timeout(PATIENCE, done)
            .await
            .context("the clients did not finish their final reads")?
            .context("a client panicked")
    }
}
