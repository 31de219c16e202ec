//! Actions have a rate of their own: those that come too early wait, and nothing that came after one passes it.

use super::*;
use marchland_types::limits::{ACTIONS_BURST_S, ACTIONS_PER_S};

const BURST: u64 = (ACTIONS_PER_S * ACTIONS_BURST_S) as u64;
/// Time for one more action, rounded up.
const ONE_MS: u64 = 1_000 / ACTIONS_PER_S as u64 + 1;

fn act(seqs: impl IntoIterator<Item = u64>) -> Bytes {
    let act = |seq| Input { seq, what: Some(What::Action(Action { code: 1, body: Bytes::new() })), ..Input::default() };
    bytes(Body::Commands(Commands { inputs: seqs.into_iter().map(act).collect(), acked_reply_seq: 0 }))
}

#[test]
fn actions_beyond_their_rate_wait_and_what_follows_waits_with_them() {
    let mut driven = Driven::playing();
    assert_eq!(given(&driven.say(act(1..=BURST))), (1..=BURST).collect::<Vec<_>>(), "a click may set off many");
    assert!(given(&driven.say(act([BURST + 1, BURST + 2]))).is_empty());
    assert!(given(&driven.say(commands([BURST + 3]))).is_empty(), "a step does not pass them");
    driven.applied(BURST);
    assert_eq!(given(&driven.at(ONE_MS)), [BURST + 1]);
    assert_eq!(given(&driven.at(2 * ONE_MS)), [BURST + 2, BURST + 3]);
    driven.applied(BURST + 3);
    assert_eq!(driven.session.unacked(), 0);
}

#[test]
fn what_waits_is_given_to_no_new_owner_and_is_no_reason_to_ask_again() {
    let mut driven = Driven::playing();
    driven.say(act(1..=BURST));
    driven.say(act(BURST + 1..=BURST + 9));
    let effects = driven.effects(|s, now, _, out| s.handle_owner_changed(now, group(), out));
    assert_eq!(given(&effects).last(), Some(&BURST));
    // A farewell waits for all of it.
    let effects = driven.say(bytes(Body::Goodbye(Goodbye {})));
    assert_eq!(effects, []);
    driven.applied(BURST);
    assert_eq!(given(&driven.at(9 * ONE_MS)), (BURST + 1..=BURST + 9).collect::<Vec<_>>());
    assert!(matches!(&driven.applied(BURST + 9)[..], [Effect::Detach { order, .. }] if order.goodbye));
}

#[test]
fn a_client_that_does_not_slow_down_fills_the_window_and_is_told_so() {
    let mut driven = Driven::playing();
    let (mut seq, mut at_ms, mut taken, mut effects) = (1, 0, 0, Vec::new());
    while closed_with(&effects).is_none() {
        assert!(at_ms < 10_000, "five times the rate for ten seconds");
        (seq, at_ms) = (seq + 8, at_ms + 50);
        taken += given(&driven.at(at_ms)).len();
        effects = driven.say(act(seq - 8..seq));
        taken += given(&effects).len();
        // The region keeps up with whatever it is given.
        driven.applied(taken as u64);
    }
    assert_eq!(closed_with(&effects), Some(Code::TooMany));
}

#[test]
fn steps_have_no_rate_but_that_of_messages() {
    let mut driven = Driven::playing();
    assert_eq!(given(&driven.say(commands(1..=64))).len() + given(&driven.say(commands(65..=128))).len(), 128);
}
