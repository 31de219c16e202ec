//! Removes what the log's files hold beyond [`LogOptions::retain_ms`](super::LogOptions::retain_ms), even if the log is
//! too quiet to finish a segment.
//!
//! A recycled file keeps its old bytes behind the new ones, and could pass them on from one segment to the next
//! forever. So an expiry also deletes the spares, and continues in a file of zeros. No earlier file is recycled again.
//!
//! The writer takes one small step after each batch, so that no commit waits long.

use std::io;

use tokio::sync::oneshot;

use super::recover::Kept;
use super::segment::{Spare, second_spare_path, spare_path};
use super::writer::{LogWriter, now_ms};
use crate::disk::Disk;

/// The caller that waits for an expiry.
pub(super) type Expiry = oneshot::Sender<()>;

impl<D: Disk> LogWriter<D> {
    /// A date in the far future comes from a wrong clock, and must not keep a segment until then.
    pub(super) fn is_expired(&self, segment: &Kept) -> bool {
        self.options.retain_ms > 0 && now_ms(&self.options).abs_diff(segment.created_ms) > self.options.retain_ms
    }

    /// Takes the next step of an expiry, and returns whether there was one. It may be refused, and is then repeated.
    pub(super) fn expire(&mut self) -> io::Result<bool> {
        if self.shared.lock().expiry.is_some() {
            self.recyclable_from = self.end.segment + 1;
            self.discard_spares()?;
            self.drop_surplus_journals()?;
            self.expiry = self.shared.lock().expiry.take();
        }
        if self.expiry.is_none() {
            return Ok(false);
        }
        if self.end.segment < self.recyclable_from {
            if !matches!(self.spare, Spare::Ready { .. }) {
                return Ok(false);
            }
            self.roll_wanted_bytes = Some(0);
            return Ok(true);
        }
        let mut finished = self.segments.range(..self.end.segment);
        if let Some((&expired, _)) = finished.rfind(|(_, segment)| self.is_expired(segment)) {
            let mut state = self.shared.lock();
            let is_news = state.superseded < expired;
            state.superseded = state.superseded.max(expired);
            return Ok(is_news);
        }
        self.drop_surplus_journals()?;
        if let Some(caller) = self.expiry.take() {
            // It may have stopped waiting.
            let _ = caller.send(());
        }
        Ok(true)
    }

    /// Whether an expiry waits for the next segment's file.
    pub(super) fn wants_clean_segment(&self) -> bool {
        self.expiry.is_some() && self.end.segment < self.recyclable_from
    }

    fn discard_spares(&mut self) -> io::Result<()> {
        // A file whose removal is refused must still be known at the next attempt.
        if matches!(self.spare, Spare::Ready { .. }) {
            self.disk.remove(&spare_path(&self.dir))?;
            self.spare = Spare::None;
        }
        if self.second_spare {
            self.disk.remove(&second_spare_path(&self.dir))?;
            self.second_spare = false;
        }
        self.spare_refused = false;
        self.disk.sync_dir(&self.dir)
    }
}

#[cfg(test)]
mod tests;
