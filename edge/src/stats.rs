//! Counters of an edge: for its handle, and as metrics.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use marchland_edge_core::Cut;
use marchland_proto::codes::Code;

/// How long a limit is reported after it has cut a view.
const CUT_REPORTED_FOR: Duration = Duration::from_secs(60);

/// What an edge has done since it started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct EdgeStats {
    /// Clients that play now.
    pub clients: u64,
    /// Frames sent.
    pub frames: u64,
    /// Bytes of those, without WebSocket headers.
    pub frame_bytes: u64,
    /// Frames that were not made because the client's socket took nothing.
    pub frames_skipped: u64,
    /// Ticks that came from regions.
    pub ticks: u64,
    /// Batches that were dropped because they were not newer than what was known.
    pub stale_batches: u64,
    /// Messages from clients.
    pub messages: u64,
    /// Connections accepted.
    pub accepted: u64,
    /// Connections ended with a refusal.
    pub refused: u64,
}

/// The counters behind [`EdgeStats`].
#[derive(Debug, Default)]
pub(crate) struct Counters {
    clients: AtomicU64,
    frames: AtomicU64,
    frame_bytes: AtomicU64,
    frames_skipped: AtomicU64,
    ticks: AtomicU64,
    stale_batches: AtomicU64,
    messages: AtomicU64,
    accepted: AtomicU64,
    refused: AtomicU64,
    /// For each [`Cut`], the monotonic time in milliseconds until which it is reported.
    cut_until_ms: [AtomicU64; Cut::ALL.len()],
    cut_metrics: std::sync::OnceLock<[metrics::Counter; Cut::ALL.len()]>,
    /// Kept, because looking them up costs as much as writing a frame.
    flush_metrics: std::sync::OnceLock<([metrics::Counter; 3], [metrics::Histogram; 2])>,
}

/// What flushing one tick to all clients came to.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Flushed {
    pub(crate) frames: u64,
    pub(crate) bytes: u64,
    pub(crate) skipped: u64,
    /// The frames that each [`Cut`] has kept something out of.
    pub(crate) cut: [u64; Cut::ALL.len()],
}

impl Counters {
    pub(crate) fn snapshot(&self) -> EdgeStats {
        EdgeStats {
            clients: self.clients.load(Relaxed),
            frames: self.frames.load(Relaxed),
            frame_bytes: self.frame_bytes.load(Relaxed),
            frames_skipped: self.frames_skipped.load(Relaxed),
            ticks: self.ticks.load(Relaxed),
            stale_batches: self.stale_batches.load(Relaxed),
            messages: self.messages.load(Relaxed),
            accepted: self.accepted.load(Relaxed),
            refused: self.refused.load(Relaxed),
        }
    }

    pub(crate) fn client_came(&self) {
        self.clients.fetch_add(1, Relaxed);
        metrics::gauge!("marchland_edge_clients").increment(1.0);
    }

    pub(crate) fn client_went(&self) {
        self.clients.fetch_sub(1, Relaxed);
        metrics::gauge!("marchland_edge_clients").decrement(1.0);
    }

    /// Once per tick and region, not once per client.
    pub(crate) fn flushed(&self, flushed: Flushed, tick_to_flush: Duration) {
        self.ticks.fetch_add(1, Relaxed);
        self.frames.fetch_add(flushed.frames, Relaxed);
        self.frame_bytes.fetch_add(flushed.bytes, Relaxed);
        self.frames_skipped.fetch_add(flushed.skipped, Relaxed);
        let ([frames, bytes, skipped], [seconds, ms]) = self.flush_metrics.get_or_init(|| {
            let counters = [
                metrics::counter!("marchland_edge_frames_total"),
                metrics::counter!("marchland_edge_frame_bytes_total"),
                metrics::counter!("marchland_edge_frames_skipped_total"),
            ];
            let old_name = metrics::histogram!("marchland_edge_tick_to_flush_ms");
            (counters, [metrics::histogram!("marchland_edge_tick_to_flush_seconds"), old_name])
        });
        frames.increment(flushed.frames);
        bytes.increment(flushed.bytes);
        skipped.increment(flushed.skipped);
        seconds.record(tick_to_flush.as_secs_f64());
        ms.record(tick_to_flush.as_secs_f64() * 1e3);
    }

    /// Counts the frames of a tick that limits have cut.
    pub(crate) fn cut(&self, flushed: Flushed, now: Duration) {
        let counter = |cut: Cut| metrics::counter!("marchland_edge_frames_cut_total", "limit" => cut.name());
        for (index, frames) in flushed.cut.into_iter().enumerate().filter(|(_, frames)| *frames > 0) {
            self.cut_metrics.get_or_init(|| Cut::ALL.map(counter))[index].increment(frames);
            self.cut_until_ms[index].store((now + CUT_REPORTED_FOR).as_millis() as u64, Relaxed);
        }
    }

    pub(crate) fn recent_cuts(&self, now: Duration) -> Vec<Cut> {
        let is_recent = |cut: &Cut| now < Duration::from_millis(self.cut_until_ms[*cut as usize].load(Relaxed));
        Cut::ALL.into_iter().filter(is_recent).collect()
    }

    pub(crate) fn stale(&self) {
        self.stale_batches.fetch_add(1, Relaxed);
        metrics::counter!("marchland_edge_stale_batches_total").increment(1);
    }

    pub(crate) fn cut_off(&self) {
        metrics::counter!("marchland_edge_cut_off_total").increment(1);
    }

    pub(crate) fn steered(&self) {
        metrics::counter!("marchland_edge_steered_total").increment(1);
    }

    pub(crate) fn message(&self) {
        self.messages.fetch_add(1, Relaxed);
    }

    pub(crate) fn accepted(&self) {
        self.accepted.fetch_add(1, Relaxed);
        metrics::counter!("marchland_edge_accepted_total").increment(1);
    }

    pub(crate) fn refused(&self, code: Code) {
        self.refused.fetch_add(1, Relaxed);
        metrics::counter!("marchland_edge_refusals_total", "code" => (code as u32).to_string()).increment(1);
    }
}
