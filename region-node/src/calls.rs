//! Admin commands that wait for a tick, and the results of recent ones.
//!
//! A caller repeats a command after a failover or a timeout, and it must still run at most once. The region recognises
//! the last [`ORDERS_REMEMBERED`] ids. A tick carries at most one command, so that covers at least as many ticks. Each
//! request names a tick from before the first attempt, and is proposed only within [`VALID_TICKS`] of it. However long
//! a request is delayed, it therefore meets a region that still knows its id, or is dropped.

use std::collections::VecDeque;

use bytes::Bytes;
use marchland_proto::cluster::{CallAnswer, CallState};
use marchland_proto::storage::AdminOrder;
use marchland_region_core::{ORDERS_REMEMBERED, OrderOutcome};
use marchland_types::Tick;
use marchland_types::limits::TICKS_IN_FLIGHT;
use tokio::sync::oneshot;

/// A request with this tick only asks for the result.
const ONLY_RESULT: Tick = Tick(u64::MAX);
const VALID_TICKS: u64 = 240;
const _: () = assert!(VALID_TICKS as usize + TICKS_IN_FLIGHT < ORDERS_REMEMBERED);
/// More would wait longer than their callers do.
const WAITING_MAX: usize = 32;
/// Every replica keeps this many results, so that the next owner can answer a repeated request.
const RESULTS_KEPT: usize = 32;
const RESULT_MAX_BYTES: usize = 256 * 1024;

struct Waiting {
    order: AdminOrder,
    since: Tick,
    is_proposed: bool,
    caller: oneshot::Sender<CallAnswer>,
}

/// The admin commands of one replica. A caller whose channel is dropped should repeat its request.
#[derive(Default)]
pub(crate) struct Calls {
    waiting: Vec<Waiting>,
    results: VecDeque<(u64, CallAnswer)>,
}

impl Calls {
    /// Queues a command, unless it can be answered at once. `now` is the region's last tick.
    pub(crate) fn add(
        &mut self,
        order: AdminOrder,
        since: Option<Tick>,
        now: Tick,
        caller: oneshot::Sender<CallAnswer>,
    ) {
        self.waiting.retain(|waiting| !waiting.caller.is_closed());
        let answer = match (since, self.result(order.id)) {
            (None, _) => CallAnswer { state: CallState::Ready.into(), tick: now.0, ..CallAnswer::default() },
            (Some(_), Some(known)) => known,
            (Some(since), None) if since == ONLY_RESULT || has_expired(since, now) => CallAnswer::default(),
            (Some(_), None) if self.waiting.len() >= WAITING_MAX => return,
            (Some(since), None) => return self.waiting.push(Waiting { order, since, is_proposed: false, caller }),
        };
        // The caller may have stopped waiting.
        let _ = caller.send(answer);
    }

    /// The command for the tick after `now`.
    pub(crate) fn next(&mut self, now: Tick) -> Option<AdminOrder> {
        self.waiting.retain(|waiting| !waiting.caller.is_closed() && !has_expired(waiting.since, now));
        let next = self.waiting.iter_mut().find(|waiting| !waiting.is_proposed)?;
        next.is_proposed = true;
        Some(next.order.clone())
    }

    /// Keeps the result of a committed command, and answers its callers.
    pub(crate) fn finish(&mut self, id: u64, outcome: OrderOutcome) {
        let answer = self.result(id).unwrap_or_else(|| {
            let answer = answer_of(outcome);
            if self.results.len() == RESULTS_KEPT {
                self.results.pop_front();
            }
            self.results.push_back((id, answer.clone()));
            answer
        });
        for waiting in self.waiting.extract_if(.., |waiting| waiting.order.id == id) {
            let _ = waiting.caller.send(answer.clone());
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Drops the waiting commands, because their ticks may never be committed.
    pub(crate) fn abandon(&mut self) {
        self.waiting.clear();
    }

    fn result(&self, id: u64) -> Option<CallAnswer> {
        self.results.iter().find(|(known, _)| *known == id).map(|(_, answer)| answer.clone())
    }
}

fn has_expired(since: Tick, now: Tick) -> bool {
    now.0.saturating_sub(since.0) > VALID_TICKS
}

fn answer_of(outcome: OrderOutcome) -> CallAnswer {
    let (state, code, body) = match outcome {
        OrderOutcome::Done(body) => (CallState::Done, 0, body),
        OrderOutcome::Refused(refusal) => (CallState::Refused, refusal.code as u32, refusal.body),
        OrderOutcome::Panicked(message) => (CallState::Panicked, 0, message.into()),
        OrderOutcome::Repeated => (CallState::Unknown, 0, Bytes::new()),
    };
    let truncated = body.len() > RESULT_MAX_BYTES;
    // A slice would keep the whole body in memory.
    let body = if truncated { Bytes::copy_from_slice(&body[..RESULT_MAX_BYTES]) } else { body };
    CallAnswer { state: state.into(), tick: 0, code, body, truncated }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot::error::TryRecvError;

    use super::*;

    fn add(calls: &mut Calls, id: u64, since: Option<u64>, now: u64) -> oneshot::Receiver<CallAnswer> {
        let (caller, answer) = oneshot::channel();
        calls.add(AdminOrder { id, ..AdminOrder::default() }, since.map(Tick), Tick(now), caller);
        answer
    }

    fn next(calls: &mut Calls, now: u64) -> Option<u64> {
        calls.next(Tick(now)).map(|order| order.id)
    }

    #[test]
    fn a_request_without_a_tick_runs_nothing() {
        let mut calls = Calls::default();
        let answer = add(&mut calls, 1, None, 7).try_recv().unwrap();
        assert_eq!((answer.state(), answer.tick, next(&mut calls, 7)), (CallState::Ready, 7, None));
    }

    #[test]
    fn a_question_about_a_result_runs_nothing() {
        let mut calls = Calls::default();
        let ask = |calls: &mut Calls| add(calls, 1, Some(ONLY_RESULT.0), 7).try_recv().unwrap().state();
        assert_eq!((ask(&mut calls), next(&mut calls, 7)), (CallState::Unknown, None));
        calls.finish(1, OrderOutcome::Done(Bytes::new()));
        assert_eq!(ask(&mut calls), CallState::Done);
    }

    #[test]
    fn a_repeated_request_gets_the_first_result() {
        let mut calls = Calls::default();
        let mut during = add(&mut calls, 1, Some(0), 0);
        calls.finish(1, OrderOutcome::Done("first".into()));
        calls.finish(1, OrderOutcome::Repeated);
        let mut after = add(&mut calls, 1, Some(0), 9_000);
        assert_eq!([during.try_recv().unwrap().body, after.try_recv().unwrap().body], ["first", "first"]);
        assert_eq!(next(&mut calls, 1), None);

        let mut restarted = add(&mut calls, 2, Some(0), 0);
        calls.finish(2, OrderOutcome::Repeated);
        assert_eq!(restarted.try_recv().unwrap().state(), CallState::Unknown);
    }

    #[test]
    fn a_request_is_not_proposed_once_its_id_may_be_forgotten() {
        let mut calls = Calls::default();
        let mut late = add(&mut calls, 1, Some(5), 6 + VALID_TICKS);
        assert_eq!(late.try_recv().unwrap().state(), CallState::Unknown);
        let _queued = [2, 3].map(|id| add(&mut calls, id, Some(5), 5));
        assert_eq!([next(&mut calls, 5 + VALID_TICKS), next(&mut calls, 6 + VALID_TICKS)], [Some(2), None]);
    }

    #[test]
    fn the_queue_and_the_results_are_bounded() {
        let mut calls = Calls::default();
        let mut answers: Vec<_> = (0..=WAITING_MAX as u64).map(|id| add(&mut calls, id, Some(0), 0)).collect();
        assert_eq!(answers[WAITING_MAX].try_recv(), Err(TryRecvError::Closed));
        calls.finish(0, OrderOutcome::Done(vec![0; RESULT_MAX_BYTES + 1].into()));
        let answer = answers[0].try_recv().unwrap();
        assert_eq!((answer.truncated, answer.body.len()), (true, RESULT_MAX_BYTES));
        (1..100).for_each(|id| calls.finish(id, OrderOutcome::Repeated));
        assert_eq!(calls.results.len(), RESULTS_KEPT);
    }
}
