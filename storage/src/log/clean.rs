//! What happens to old segments: live entries are copied forward, the segment becomes journal, the journal becomes a
//! spare.
//!
//! Only the oldest segment is retired, and only when nothing in it is live. Its marks are in the next segment's header.
//! The decision is made under the lock while the queue is empty, so memory matches what the disk will hold after the
//! batch. It is carried out once that batch is synced or, without a batch, once all earlier writes are. Each turn
//! copies a bounded amount, so no caller waits long.

use std::collections::BTreeMap;
use std::io;

use marchland_types::{GroupId, point};

use super::record::Record;
use super::recover::Kept;
use super::segment::{Spare, journal_path, second_spare_path, segment_path};
use super::shared::State;
use super::writer::LogWriter;
use crate::disk::{Disk, is_refusal};

/// Entry bytes that are copied forward in one turn.
const CARRY_BYTES: u64 = 1024 * 1024;
/// Zeros written to the spare in one turn, at least; and at least thrice what the turn wrote, so that the spare is
/// ready in time.
const FILL_BYTES: u64 = 32 * 1024;
/// Segments beyond twice the live data that may pile up before live data is copied.
const SLACK_SEGMENTS: u64 = 4;

/// What one turn does about old segments.
#[derive(Default)]
pub(super) struct Cleaning {
    /// Copies for this batch.
    pub carried: Vec<(GroupId, Record)>,
    pub carried_bytes: u64,
    /// This segment holds nothing live once the batch is on disk.
    pub retire: Option<u64>,
    /// Look again at the next turn.
    pub more: bool,
    /// The current segment has no room for the next copy, which takes this many bytes.
    pub needs_segment_bytes: Option<u64>,
}

impl Cleaning {
    /// Decides about the oldest segment. The queue is empty. `space_bytes` remain in the current segment.
    pub fn plan(state: &mut State, segments: &BTreeMap<u64, Kept>, segment_bytes: u64, space_bytes: u64) -> Self {
        let mut cleaning = Self::default();
        let Some(oldest) = segments.keys().next().copied().filter(|oldest| *oldest < state.current_segment) else {
            return cleaning;
        };
        let total_bytes: u64 = segments.values().map(|kept| kept.size_bytes).sum();
        let may_carry = oldest <= state.superseded
            || total_bytes > state.live_bytes.saturating_mul(2).saturating_add(SLACK_SEGMENTS * segment_bytes);
        let mut live = false;
        for (id, group) in &mut state.groups {
            while group.lives_in(oldest) {
                live = true;
                if !may_carry {
                    break;
                }
                let next_bytes = group.peek_carry_bytes(oldest);
                if cleaning.carried_bytes + next_bytes > CARRY_BYTES.min(space_bytes) && !cleaning.carried.is_empty() {
                    break;
                }
                if next_bytes > space_bytes {
                    cleaning.needs_segment_bytes = Some(next_bytes);
                    break;
                }
                let room = CARRY_BYTES.min(space_bytes) - cleaning.carried_bytes.min(CARRY_BYTES);
                let record = Record::Carry(group.carry(oldest, state.current_segment, room));
                cleaning.carried_bytes += record.encoded_bytes();
                cleaning.carried.push((*id, record));
                live = false;
            }
            if live {
                break;
            }
        }
        if !live {
            cleaning.retire = Some(oldest);
        }
        cleaning.more =
            cleaning.retire.is_some() || !cleaning.carried.is_empty() || cleaning.needs_segment_bytes.is_some();
        cleaning
    }
}

impl<D: Disk> LogWriter<D> {
    /// Carries out what was planned, now that it is synced, and prepares the next segment. Whether anything was done.
    pub(super) fn tidy(&mut self, cleaning: &Cleaning, batch_bytes: u64) -> Result<bool, (&'static str, io::Error)> {
        if !cleaning.carried.is_empty() {
            point!("log.copy_forward");
        }
        if let Some(segment) = cleaning.retire {
            return match self.retire(segment) {
                Ok(()) => Ok(true),
                Err(error) if is_refusal(&error) => {
                    self.clean_wanted = true;
                    Ok(false)
                }
                Err(error) => Err(("retire segment", error)),
            };
        }
        match self.expire() {
            Ok(true) => return Ok(true),
            Ok(false) => {}
            Err(error) if is_refusal(&error) => return Ok(false),
            Err(error) => return Err(("expire segments", error)),
        }
        match self.prepare(batch_bytes) {
            Ok(prepared) => Ok(prepared),
            Err(error) if is_refusal(&error) => {
                self.spare_refused = true;
                Ok(false)
            }
            Err(error) => Err(("prepare segment", error)),
        }
    }

    /// May be refused at any step, and is called again then.
    fn retire(&mut self, segment: u64) -> io::Result<()> {
        point!("log.before_delete");
        if !self.segments.contains_key(&segment) {
            return Ok(());
        }
        let path = segment_path(&self.dir, segment);
        if self.disk.exists(&path)? {
            self.disk.rename(&path, &journal_path(&self.dir, segment))?;
        }
        // One rename at a time: a hole in the sequence would look like a loss.
        self.disk.sync_dir(&self.dir)?;
        self.journals.extend(self.segments.remove(&segment).map(|kept| (segment, kept)));
        self.drop_surplus_journals()
    }

    /// Deletes the oldest journals until the rest is within the limits of size and age.
    pub(super) fn drop_surplus_journals(&mut self) -> io::Result<()> {
        loop {
            let kept_bytes: u64 = self.journals.values().map(|kept| kept.size_bytes).sum();
            let Some((oldest, kept)) = self.journals.first_key_value() else { return Ok(()) };
            // After a change of the clock, the first one need not be the oldest.
            let is_old = self.journals.values().any(|journal| self.is_expired(journal));
            if kept_bytes <= self.options.retain_bytes && !is_old {
                return Ok(());
            }
            let (oldest, size_bytes) = (*oldest, kept.size_bytes);
            self.drop_journal(oldest, size_bytes)?;
        }
    }

    fn drop_journal(&mut self, number: u64, size_bytes: u64) -> io::Result<()> {
        let path = journal_path(&self.dir, number);
        if !self.second_spare && size_bytes == self.options.segment_bytes && number >= self.recyclable_from {
            // Written again it costs nothing; a new file must be filled, and a large one takes the file system long to
            // remove.
            self.disk.rename(&path, &second_spare_path(&self.dir))?;
            self.second_spare = true;
            self.move_up_second_spare()?;
        } else {
            self.disk.remove(&path)?;
        }
        self.journals.remove(&number);
        self.disk.sync_dir(&self.dir)
    }

    /// Gives all retained segments back: the first two are the next segments, the others go to the file system.
    pub(super) fn drop_journals(&mut self) -> io::Result<()> {
        while let Some((number, kept)) = self.journals.first_key_value() {
            let (number, size_bytes) = (*number, kept.size_bytes);
            self.drop_journal(number, size_bytes)?;
        }
        Ok(())
    }

    /// Prepares the next segment piece by piece, once half of the current one is used: until then an old one may come
    /// free.
    fn prepare(&mut self, batch_bytes: u64) -> io::Result<bool> {
        let size_bytes = self.options.segment_bytes;
        let is_due = self.end.offset >= size_bytes / 2 || self.wants_clean_segment();
        if self.spare_refused || matches!(self.spare, Spare::Ready { .. }) || !is_due {
            return Ok(false);
        }
        if matches!(self.spare, Spare::None) {
            // Leave the reserve alone; a segment that is really needed may use it.
            let free_bytes = self.disk.free_bytes(&self.dir)?;
            if free_bytes < self.options.reserve_bytes.saturating_add(size_bytes) {
                self.spare_refused = true;
                return Ok(false);
            }
            self.spare.begin(&self.disk, &self.dir, size_bytes)?;
        }
        self.spare.fill(&self.disk, &self.dir, FILL_BYTES.max(batch_bytes * 3)).map(|()| true)
    }
}
