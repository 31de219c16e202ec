//! The queue that limits concurrent calls to the directory.
//!
//! After a restart all players connect at once, and a directory that got all their calls would answer none in time. So
//! only a few calls are in flight, and the rest wait here. Resumed sessions go before new ones. Each kind is served in
//! order of arrival. An overloaded node also sets a pause between sign-ins.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;
use std::time::Duration;

use tokio::sync::Notify;
use tokio::time::Instant;

/// Calls under way at a time. Many sign-ins share an entry of the directory's log, so this fills entries, and still
/// leaves room for other calls on the connection.
const UNDER_WAY_MAX: usize = 32;
/// How much of its pauses the queue may skip ahead. A busy worker advances it only a few times a second.
const BURST: Duration = Duration::from_millis(200);
/// A worker with fewer players admits new ones as if it had this many.
const PLAYERS_MIN: u64 = 50;
/// Time of a sign-in before any was measured.
const FIRST_GUESS: Duration = Duration::from_millis(5);
/// Weight of the newest measurement, of so many.
const MEASURED_OVER: u32 = 32;

/// The pause with which a worker's players grow by `per_mille` a second. A fixed rate would flood a small node, or
/// starve a large one. At least one player enters each second, because the players may not be the overload's cause.
pub(crate) fn pause_ms(players: u64, per_mille: u64) -> u64 {
    1_000_000 / players.max(PLAYERS_MIN).saturating_mul(per_mille).max(1_000)
}

/// What a client requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Errand {
    /// Where a character is whose session goes on.
    Resume,
    /// A new session.
    SignIn,
}

/// The line of one worker.
pub(crate) struct Line(RefCell<State>);

struct State {
    under_way: usize,
    /// Between the starts of two sign-ins, on average.
    pause: Duration,
    next_start: Instant,
    resumes: VecDeque<Rc<Place>>,
    /// By number. Clients that leave are removed, so the limit on connections bounds it.
    sign_ins: BTreeMap<u64, Rc<Place>>,
    /// Between two sign-ins that are done, while others wait.
    pace: Duration,
    last_done: Option<Instant>,
    /// The numbers of the last sign-in that was queued, and of the last that was started.
    entered: u64,
    called: u64,
}

#[derive(Default)]
struct Place {
    calling: Notify,
    is_called: Cell<bool>,
    /// Nobody waits here any more.
    is_left: Cell<bool>,
}

/// The estimated wait for a client's turn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Outlook {
    pub(crate) ahead: u64,
    pub(crate) wait: Duration,
}

/// A place in the queue. Dropping it leaves the queue.
pub(crate) struct Waiting {
    line: Rc<Line>,
    place: Rc<Place>,
    errand: Errand,
    number: u64,
}

/// The right to ask, until it is dropped.
pub(crate) struct Turn {
    line: Rc<Line>,
    errand: Errand,
}

impl Line {
    pub(crate) fn new() -> Rc<Self> {
        let state = State {
            under_way: 0,
            pause: Duration::ZERO,
            next_start: Instant::now(),
            resumes: VecDeque::new(),
            sign_ins: BTreeMap::new(),
            pace: FIRST_GUESS,
            last_done: None,
            entered: 0,
            called: 0,
        };
        Rc::new(Self(RefCell::new(state)))
    }

    /// Joins the line.
    pub(crate) fn enter(self: &Rc<Self>, errand: Errand) -> Waiting {
        let place = Rc::<Place>::default();
        let state = &mut *self.0.borrow_mut();
        match errand {
            Errand::Resume => state.resumes.push_back(place.clone()),
            Errand::SignIn => {
                state.entered += 1;
                state.sign_ins.insert(state.entered, place.clone());
                queued().increment(1);
            }
        }
        let number = state.entered;
        state.call();
        Waiting { line: self.clone(), place, errand, number }
    }

    /// Sets the pause between sign-ins, and starts those that are due.
    pub(crate) fn advance(&self, pause: Duration) {
        let state = &mut *self.0.borrow_mut();
        state.pause = pause;
        state.call();
    }

    fn done(&self, errand: Errand) {
        let state = &mut *self.0.borrow_mut();
        state.under_way -= 1;
        if errand == Errand::SignIn {
            let now = Instant::now();
            if let Some(last) = state.last_done.replace(now)
                && !state.sign_ins.is_empty()
            {
                state.pace = (state.pace * (MEASURED_OVER - 1) + (now - last)) / MEASURED_OVER;
            }
        }
        state.call();
    }
}

impl State {
    /// Starts the next requests while there is room.
    fn call(&mut self) {
        while self.under_way < UNDER_WAY_MAX {
            let Some(next) = self.resumes.pop_front().or_else(|| self.next_sign_in()) else { return };
            if !next.is_left.get() {
                self.under_way += 1;
                next.is_called.set(true);
                next.calling.notify_one();
            }
        }
    }

    fn next_sign_in(&mut self) -> Option<Rc<Place>> {
        let (first, now) = (self.sign_ins.first_entry()?, Instant::now());
        if self.next_start > now + BURST {
            return None;
        }
        (self.called, self.next_start) = (*first.key(), self.next_start.max(now) + self.pause);
        queued().decrement(1);
        Some(first.remove())
    }
}

fn queued() -> metrics::Gauge {
    metrics::gauge!("marchland_edge_queued_sign_ins")
}

impl Waiting {
    /// Resolves when it is their turn. Cancel-safe.
    pub(crate) async fn called(&self) {
        while !self.place.is_called.get() {
            self.place.calling.notified().await;
        }
    }

    /// Takes the turn, after [`Waiting::called`].
    pub(crate) fn take_turn(self) -> Turn {
        debug_assert!(self.place.is_called.get(), "not called yet");
        // What is dropped with `self` has been handed on.
        self.place.is_left.set(true);
        Turn { line: self.line.clone(), errand: self.errand }
    }

    pub(crate) fn outlook(&self) -> Outlook {
        let state = self.line.0.borrow();
        let ahead = self.number.saturating_sub(state.called).min(state.sign_ins.len() as u64).saturating_sub(1);
        Outlook { ahead, wait: state.pace.max(state.pause) * u32::try_from(ahead + 1).unwrap_or(u32::MAX) }
    }
}

impl Drop for Waiting {
    fn drop(&mut self) {
        if self.errand == Errand::SignIn && self.line.0.borrow_mut().sign_ins.remove(&self.number).is_some() {
            queued().decrement(1);
        }
        if !self.place.is_left.replace(true) && self.place.is_called.get() {
            self.line.done(self.errand);
        }
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        self.line.done(self.errand);
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    fn is_called(waiting: &Waiting) -> bool {
        waiting.called().now_or_never().is_some()
    }

    #[tokio::test]
    async fn resumes_come_first_and_everybody_else_in_order() {
        let line = Line::new();
        let mut busy: Vec<Turn> = (0..UNDER_WAY_MAX).map(|_| line.enter(Errand::SignIn).take_turn()).collect();
        let [first, second, third] = [Errand::SignIn, Errand::SignIn, Errand::SignIn].map(|errand| line.enter(errand));
        let resumes = line.enter(Errand::Resume);
        assert!([&first, &second, &third, &resumes].iter().all(|waiting| !is_called(waiting)));
        assert_eq!([&first, &second, &third].map(|waiting| waiting.outlook().ahead), [0, 1, 2]);
        busy.pop();
        assert!(is_called(&resumes) && !is_called(&first));
        drop(second);
        busy.pop();
        assert!(is_called(&first) && !is_called(&third));
        drop(first);
        assert!(is_called(&third), "a client that has left is skipped, and frees its place");
        drop((resumes, third, busy));
        assert_eq!(line.0.borrow().under_way, 0);
    }

    #[test]
    fn the_rate_grows_with_the_players_and_never_ends() {
        assert_eq!([pause_ms(0, 200), pause_ms(500, 200), pause_ms(500, 0)], [100, 10, 1_000]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_pause_spaces_sign_ins_but_not_resumes_and_is_not_spent_on_clients_that_left() {
        let (line, pause) = (Line::new(), Duration::from_secs(1));
        line.advance(pause);
        let mut waiting: Vec<Waiting> = (0..15).map(|_| line.enter(Errand::SignIn)).collect();
        waiting.drain(1..6);
        let called = || waiting.iter().filter(|waiting| is_called(waiting)).count();
        assert!(is_called(&line.enter(Errand::Resume)));
        assert_eq!((called(), waiting[9].outlook()), (1, Outlook { ahead: 8, wait: pause * 9 }));
        for (next_pause, expected) in [(pause, 2), (pause, 3), (Duration::ZERO, 10)] {
            tokio::time::advance(pause).await;
            line.advance(next_pause);
            assert_eq!(called(), expected);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_wait_is_told_by_what_others_took() {
        let line = Line::new();
        let mut under_way: VecDeque<Turn> =
            (0..UNDER_WAY_MAX).map(|_| line.enter(Errand::SignIn).take_turn()).collect();
        let mut waiting: VecDeque<Waiting> = (0..400).map(|_| line.enter(Errand::SignIn)).collect();
        for _ in 0..200 {
            tokio::time::advance(Duration::from_millis(20)).await;
            under_way.pop_front();
            under_way.push_back(waiting.pop_front().unwrap().take_turn());
        }
        let last = waiting.back().unwrap().outlook();
        assert_eq!(last.ahead, 199);
        assert!((3_800..=4_200).contains(&last.wait.as_millis()), "{last:?}");
    }
}
