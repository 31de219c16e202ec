//! The age of a channel's oldest message.
//!
//! Messages carry no time, so the sender's leader notes when it first saw each number. That also finds a channel which
//! keeps moving but falls further and further behind.

use std::collections::VecDeque;
use std::ops::Range;
use std::time::Duration;

use tokio::time::Instant;

/// Messages that are posted within this time share a mark.
const PRECISION: Duration = Duration::from_millis(250);
/// Further messages join the newest mark, so they seem older than they are.
const MARKS_MAX: usize = 1024;

/// The messages below `end_seq` that no earlier mark covers were first seen at this time.
struct Mark {
    end_seq: u64,
    at: Instant,
}

/// When the untaken messages of one channel were posted.
pub(super) struct Ages {
    marks: VecDeque<Mark>,
    pub(super) noted_at: Instant,
}

impl Ages {
    pub(super) fn new(now: Instant) -> Self {
        Self { marks: VecDeque::new(), noted_at: now }
    }

    /// These are the numbers of all messages that wait now.
    pub(super) fn note(&mut self, now: Instant, untaken: Range<u64>) {
        self.noted_at = now;
        while self.marks.pop_front_if(|mark| mark.end_seq <= untaken.start).is_some() {}
        let is_full = self.marks.len() >= MARKS_MAX;
        match self.marks.back_mut() {
            Some(newest) if newest.end_seq >= untaken.end => {}
            Some(newest) if is_full || now < newest.at + PRECISION => newest.end_seq = untaken.end,
            Some(_) | None => self.marks.push_back(Mark { end_seq: untaken.end, at: now }),
        }
    }

    pub(super) fn oldest(&self, now: Instant) -> Duration {
        self.marks.front().map_or(Duration::ZERO, |mark| now - mark.at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The age in seconds after a sender has posted ten messages a second, and the receiver has taken some of them.
    fn age_after(seconds: u64, taken_per_s: u64) -> u64 {
        let start = Instant::now();
        let at = |second| start + Duration::from_secs(second);
        let mut ages = Ages::new(start);
        (0..=seconds).for_each(|second| ages.note(at(second), second * taken_per_s..(second + 1) * 10));
        assert!(ages.marks.len() <= MARKS_MAX);
        ages.oldest(at(seconds)).as_secs()
    }

    #[test]
    fn a_channel_that_moves_too_slowly_grows_old_and_a_busy_one_does_not() {
        assert_eq!(age_after(60, 10), 0);
        assert_eq!(age_after(60, 5), 30);
        assert_eq!(age_after(120, 5), 60);
        assert_eq!(age_after(5_000, 0), 5_000);
    }
}
