//! Measures the work of service groups. No label comes from a key or a caller, so their number is bounded.

use marchland_region_core::service::Job;
use metrics::{Gauge, counter, histogram};
use tokio::time::Instant;

/// Measures one job, including its reads.
pub(super) struct JobTimer {
    kind: &'static str,
    began: Instant,
}

impl JobTimer {
    pub(super) fn start(job: &Job) -> Self {
        let kind = match job {
            Job::Message(_) | Job::News(..) => "message",
            Job::Timer(..) => "timer",
            Job::Request(_) => "request",
        };
        Self { kind, began: Instant::now() }
    }

    pub(super) fn finish(self, has_failed: bool) {
        counter!("marchland_service_jobs_total", "kind" => self.kind).increment(1);
        counter!("marchland_service_failures_total").increment(has_failed.into());
        histogram!("marchland_service_job_seconds").record(self.began.elapsed());
    }
}

/// Returns to 0 when it is dropped, so that a sum over all nodes counts only the current leader.
pub(crate) struct LeaderGauge(pub(crate) Gauge);

impl LeaderGauge {
    pub(crate) fn set(&self, count: u64) {
        self.0.set(count as f64);
    }
}

impl Drop for LeaderGauge {
    fn drop(&mut self) {
        self.set(0);
    }
}
