//! Lets a character catch up with its player after a stall.
//!
//! While a region has no owner, the player keeps walking and moves queue up. The region consumes them no faster than
//! they arrive, so the character would lag for ever. While the backlog is too long, the edge forwards slightly less
//! movement than the elapsed time. It does not shorten the moves of a client that already sends less (see *Inputs* in
//! `base/proto/README.md`).
//!
//! Time is counted in the ticks received from the region, so it slows down with the region.

use std::collections::VecDeque;

use marchland_proto::records::OwnState;
use marchland_types::limits::{INPUT_MAX_MS, QUEUED_MOVES_MAX, TICK_MS, UNACKED_COMMANDS_MAX};
use marchland_types::prefetch::prefetch;

/// Movement that waits in the region, in milliseconds, from which on there is something to catch up with. A client that
/// helps begins at 100.
const BEHIND_MS: u32 = 250;
/// With so little, all is well again: that much is there at any time.
const CAUGHT_UP_MS: u32 = 100;
/// Movement that is let through in a tick meanwhile, in milliseconds.
const LET_THROUGH_MS: u32 = 43;
/// The allowance that can be saved up. The moves that a second stall delivers at once must not be shortened.
const SAVED_MAX_MS: u32 = 1000;
/// Moves that are remembered: all that can be on their way or wait in the region.
const MOVES_MAX: usize = UNACKED_COMMANDS_MAX + QUEUED_MOVES_MAX;

const _: () = assert!(LET_THROUGH_MS < TICK_MS as u32 && CAUGHT_UP_MS < BEHIND_MS);

/// Of one session.
#[derive(Debug, Default)]
pub(super) struct Pace {
    /// Moves that the region has not begun: number and length.
    moves: VecDeque<(u64, u32)>,
    /// What may be let through, while it catches up.
    allowance_ms: Option<u32>,
}

impl Pace {
    pub(super) fn prefetch(&self) {
        prefetch(self.moves.as_slices().0);
    }

    /// The length with which a new move goes on.
    pub(super) fn take(&mut self, seq: u64, duration_ms: u32) -> u32 {
        let taken_ms = match &mut self.allowance_ms {
            None => duration_ms,
            Some(allowance_ms) => {
                let taken_ms = duration_ms.min(*allowance_ms);
                *allowance_ms -= taken_ms;
                taken_ms
            }
        };
        if self.moves.len() >= MOVES_MAX {
            self.moves.pop_front();
        }
        self.moves.push_back((seq, taken_ms));
        taken_ms
    }

    /// A tick of the region, as the character saw it.
    pub(super) fn ticked(&mut self, own: &OwnState) {
        while self.moves.front().is_some_and(|(seq, _)| *seq <= own.move_seq) {
            self.moves.pop_front();
        }
        let queued = self.moves.iter().take_while(|(seq, _)| *seq <= own.applied_seq).map(|(_, ms)| ms);
        let waits_ms = u32::from(own.move_left_ms) + queued.sum::<u32>();
        self.allowance_ms = match self.allowance_ms {
            Some(allowance_ms) if waits_ms > CAUGHT_UP_MS => Some((allowance_ms + LET_THROUGH_MS).min(SAVED_MAX_MS)),
            // Moves come unevenly: one that is early is not to be cut.
            None if waits_ms > BEHIND_MS => Some(INPUT_MAX_MS),
            _ => None,
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A region that takes what comes at once and uses up a tick's time in a tick, and its client.
    struct Scene {
        pace: Pace,
        queue: VecDeque<(u64, u32)>,
        own: OwnState,
        seq: u64,
    }

    impl Scene {
        fn tick(&mut self, sent_ms: u32) {
            self.seq += 1;
            let taken_ms = self.pace.take(self.seq, sent_ms);
            self.queue.push_back((self.seq, taken_ms));
            self.own.applied_seq = self.seq;
            let mut left_ms = TICK_MS as u32;
            while let Some((seq, ms)) = self.queue.front_mut() {
                let used_ms = left_ms.min(*ms);
                (*ms, left_ms) = (*ms - used_ms, left_ms - used_ms);
                (self.own.move_seq, self.own.move_left_ms) = (*seq, *ms as u16);
                if *ms > 0 {
                    break;
                }
                self.queue.pop_front();
            }
            self.pace.ticked(&self.own);
        }

        fn waits_ms(&self) -> u32 {
            self.queue.iter().map(|(_, ms)| ms).sum()
        }
    }

    /// After a stall of 1.5 s, which leaves 1.4 s of movement.
    fn behind() -> Scene {
        let mut scene = Scene { pace: Pace::default(), queue: VecDeque::new(), own: OwnState::default(), seq: 0 };
        for _ in 0..28 {
            scene.seq += 1;
            let taken_ms = scene.pace.take(scene.seq, 50);
            assert_eq!(taken_ms, 50, "nobody knows of a stall yet");
            scene.queue.push_back((scene.seq, taken_ms));
        }
        scene
    }

    #[test]
    fn a_client_that_does_nothing_about_it_catches_up_and_then_walks_as_it_wants() {
        let mut scene = behind();
        let ticks = (0..400).take_while(|_| {
            scene.tick(50);
            scene.waits_ms() > CAUGHT_UP_MS
        });
        let ticks = ticks.count();
        assert!((150..220).contains(&ticks), "{ticks} ticks");
        assert_eq!(scene.pace.take(scene.seq + 1, 50), 50);
    }

    #[test]
    fn a_client_that_helps_is_not_shortened() {
        let mut scene = behind();
        while scene.waits_ms() > CAUGHT_UP_MS {
            let before = scene.waits_ms();
            scene.tick(42);
            assert_eq!(scene.waits_ms() + 8, before);
        }
    }

    #[test]
    fn moves_that_are_on_their_way_do_not_count() {
        let mut pace = Pace::default();
        for seq in 1..=20 {
            pace.take(seq, 50);
        }
        pace.ticked(&OwnState { applied_seq: 3, move_seq: 1, ..OwnState::default() });
        assert_eq!((pace.take(21, 250), pace.moves.len()), (250, 20));
        pace.ticked(&OwnState { applied_seq: 21, move_seq: 21, ..OwnState::default() });
        assert!(pace.moves.is_empty());
    }
}
