//! A player that uses the social features, and judges them by its own records. Bots and the simulator both run it.
//!
//! It numbers its calls of `tally.add` and its whispers. Each reply of the tally names the call before it, which shows
//! a call that was lost, doubled or overtaken. Whispers are entered in a [`Ledger`] that all players share.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use marchland::engine::Code;
use marchland::{Bytes, Message, Pcg, code_of};
use marchland_social::ByName;
use marchland_social::chat::{ChatChannel, ChatLine, ChatRecall, ChatSay};
use marchland_social::groups::{GroupAccept, GroupInvitation, GroupKind};
use marchland_social::leaderboards::LeaderboardQuery;

use super::{ORE_BOARD, Tally, TallyAdd};

/// Well below the limit of a character's open calls.
const OPEN_MAX: usize = 24;
const COMPLAINTS_MAX: usize = 10;

/// What the players have found.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Verdict {
    /// Calls that were answered, whispers included.
    pub calls: u64,
    /// Whispers that were acknowledged.
    pub whispers: u64,
    /// Calls without an answer or an effect, and acknowledged whispers that never arrived.
    pub lost: u64,
    /// Calls and whispers that had an effect too many.
    pub duplicated: u64,
    /// Calls and whispers that were overtaken by later ones of the same session.
    pub reordered: u64,
    /// Calls that failed inside the server.
    pub failed: u64,
    /// The first of them, in words.
    pub complaints: Vec<String>,
}

#[derive(Default)]
struct Records {
    verdict: Verdict,
    is_closing: bool,
    open_calls: usize,
    /// By sender and number.
    acknowledged: BTreeSet<(String, u64)>,
    refused: BTreeSet<(String, u64)>,
    heard: BTreeSet<(String, u64)>,
}

impl Records {
    fn complain(&mut self, counter: fn(&mut Verdict) -> &mut u64, what: String) {
        *counter(&mut self.verdict) += 1;
        if self.verdict.complaints.len() < COMPLAINTS_MAX {
            self.verdict.complaints.push(what);
        }
    }
}

/// The records of all players of one run. Cheap to clone.
#[derive(Clone, Default)]
pub struct Ledger {
    /// Tells this run's whispers from those that an earlier one left behind.
    run: u64,
    records: Arc<Mutex<Records>>,
}

impl Ledger {
    /// For a run with a number that no earlier run in this world had.
    #[must_use]
    pub fn new(run: u64) -> Self {
        Self { run, ..Self::default() }
    }

    fn records(&self) -> MutexGuard<'_, Records> {
        self.records.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Lets no player begin another call, and returns whether nothing is on its way any more.
    #[must_use]
    pub fn settle(&self) -> bool {
        let mut records = self.records();
        records.is_closing = true;
        records.open_calls == 0 && records.acknowledged.is_subset(&records.heard)
    }

    /// What is still on its way counts as lost.
    #[must_use]
    pub fn verdict(&self) -> Verdict {
        let records = self.records();
        let mut all = Records { verdict: records.verdict.clone(), ..Records::default() };
        (0..records.open_calls).for_each(|_| all.complain(|it| &mut it.lost, "a call was never answered".into()));
        for (from, number) in records.acknowledged.difference(&records.heard) {
            all.complain(|it| &mut it.lost, format!("whisper {number:#x} of {from} never arrived"));
        }
        for (from, number) in records.refused.intersection(&records.heard) {
            all.complain(|it| &mut it.duplicated, format!("whisper {number:#x} of {from} was refused, but arrived"));
        }
        all.verdict
    }
}

enum Sent {
    Tally(u64),
    Whisper(u64),
    Other,
}

/// One player.
pub struct Chatter {
    ledger: Ledger,
    name: String,
    /// The player to whom it whispers.
    partner: String,
    random: Pcg,
    /// The session's epoch in the upper half, and a counter in the lower.
    number: u64,
    /// By command.
    open: BTreeMap<u64, Sent>,
    tally: Option<Tally>,
    /// Calls of the tally whose sessions ended before their replies. They may still apply.
    strays: u64,
    /// The last whisper that this session has heard from each session of each sender.
    heard: BTreeMap<(String, u64), u64>,
    invitation: Option<GroupInvitation>,
}

impl Chatter {
    /// The player with this name.
    #[must_use]
    pub fn new(ledger: Ledger, name: String, partner: String) -> Self {
        let random = Pcg::new(ledger.run, code_of(&name).into());
        let (number, open, tally, strays, heard, invitation) = Default::default();
        Self { ledger, name, partner, random, number, open, tally, strays, heard, invitation }
    }

    /// It has connected. A new session gets no replies for the old one, and may hear its last whispers again.
    pub fn joined(&mut self, session_epoch: u64) {
        if self.number >> 32 != session_epoch {
            self.ledger.records().open_calls -= self.open.len();
            self.strays += self.open.values().filter(|sent| matches!(sent, Sent::Tally(_))).count() as u64;
            (self.number, self.open, self.heard) = (session_epoch << 32, BTreeMap::new(), BTreeMap::new());
        }
    }

    /// Call it ten times a second. It may pass the code and body of a call to `send`, which returns the number of the
    /// command if it was sent.
    pub fn act(&mut self, send: impl FnOnce(u32, Bytes) -> Option<u64>) {
        if self.open.len() >= OPEN_MAX || self.ledger.records().is_closing {
            return;
        }
        let number = self.number + 1;
        let (sent, (route, body)) = match self.random.below(100) {
            0..20 => (Sent::Tally(number), ("tally.add", TallyAdd { number }.encode())),
            20..30 => {
                let (to, text) = (self.partner.clone(), format!("{} {number}", self.ledger.run));
                (Sent::Whisper(number), ("chat.say", ChatSay { channel: ChatChannel::Whisper, to, text }.encode()))
            }
            30..33 => (Sent::Other, self.socialise()),
            _ => return,
        };
        if let Some(command) = send(code_of(route), body.into()) {
            self.number = number;
            self.open.insert(command, sent);
            self.ledger.records().open_calls += 1;
        }
    }

    /// Any other route. It may well be refused.
    fn socialise(&mut self) -> (&'static str, Vec<u8>) {
        if let Some(GroupInvitation { kind, key, .. }) = self.invitation.take() {
            return (
                if kind == GroupKind::Party { "party.accept" } else { "guild.accept" },
                GroupAccept { key }.encode(),
            );
        }
        let [own, partner] = [&self.name, &self.partner].map(|name| ByName { name: name.clone() }.encode());
        let say = |channel| ("chat.say", ChatSay { channel, to: String::new(), text: "Any ore here?".into() }.encode());
        match self.random.below(24) {
            0 => say(ChatChannel::World),
            1..=4 => say(ChatChannel::Local),
            5..=7 => say(ChatChannel::Party),
            8..=10 => say(ChatChannel::Guild),
            11..=12 => ("friends.add", partner),
            13..=14 => ("party.invite", partner),
            15 => ("party.leave", Vec::new()),
            16 => ("guild.create", own),
            17..=18 => ("guild.invite", partner),
            19 => ("guild.leave", Vec::new()),
            20 => ("guild.info", Vec::new()),
            21 => ("friends.list", Vec::new()),
            22 => ("chat.history", ChatRecall { channel: ChatChannel::World, to: String::new(), before: 0 }.encode()),
            _ => ("leaderboard.around", LeaderboardQuery { board: ORE_BOARD.into(), ..Default::default() }.encode()),
        }
    }

    /// Takes a reply, or an event if `command` is 0. Returns whether it was the reply to one of its calls.
    pub fn told(&mut self, command: u64, code: u32, body: &[u8]) -> bool {
        if command == 0 {
            self.hear(code, body);
        }
        let Some(sent) = self.open.remove(&command) else { return false };
        let (ledger, is_done) = (self.ledger.clone(), code == Code::Ok as u32);
        let records = &mut *ledger.records();
        (records.open_calls, records.verdict.calls) = (records.open_calls - 1, records.verdict.calls + 1);
        if ![Code::Ok, Code::Refused, Code::Unavailable].iter().any(|fine| *fine as u32 == code) {
            let what = format!("{}: a call failed with code {code}: {}", self.name, String::from_utf8_lossy(body));
            records.complain(|it| &mut it.failed, what);
        }
        match sent {
            Sent::Tally(number) if is_done => self.check(records, number, Tally::decode(body).unwrap_or_default()),
            Sent::Whisper(number) if is_done => {
                records.verdict.whispers += 1;
                records.acknowledged.insert((self.name.clone(), number));
            }
            Sent::Whisper(number) => drop(records.refused.insert((self.name.clone(), number))),
            Sent::Tally(_) | Sent::Other => {}
        }
        true
    }

    fn check(&mut self, records: &mut Records, number: u64, tally: Tally) {
        let Some(before) = self.tally.replace(tally) else { return };
        let what = format!("{}: call {number:#x} gave {tally:x?} after {before:x?}", self.name);
        let extra = tally.calls.checked_sub(before.calls + 1);
        match extra {
            _ if tally.previous > number || before.last > number => records.complain(|it| &mut it.reordered, what),
            None => records.complain(|it| &mut it.lost, what),
            Some(0) if (tally.last, tally.previous) == (number, before.last) => {}
            Some(extra @ 1..) if extra <= self.strays && tally.previous != number => self.strays -= extra,
            Some(_) => records.complain(|it| &mut it.duplicated, what),
        }
    }

    fn hear(&mut self, code: u32, body: &[u8]) {
        if code == GroupInvitation::CODE {
            self.invitation = GroupInvitation::decode(body).ok();
        }
        if code != ChatLine::CODE {
            return;
        }
        let Ok(ChatLine { name, text, .. }) = ChatLine::decode(body) else {
            return;
        };
        let Some(Ok(number)) = text.strip_prefix(&format!("{} ", self.ledger.run)).map(str::parse::<u64>) else {
            return;
        };
        let (records, last) = (&mut *self.ledger.records(), self.heard.insert((name.clone(), number >> 32), number));
        let what = format!("{} heard whisper {number:#x} of {name} after {last:#x?}", self.name);
        let is_new = records.heard.insert((name, number));
        match last.filter(|last| *last >= number) {
            Some(_) if is_new => records.complain(|it| &mut it.reordered, what),
            Some(_) => records.complain(|it| &mut it.duplicated, what),
            None => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn counts(ledger: &Ledger) -> [u64; 3] {
        let Verdict { lost, duplicated, reordered, .. } = ledger.verdict();
        [lost, duplicated, reordered]
    }

    #[test]
    fn each_kind_of_wrong_tally_is_found() {
        let cases = [([2, 2, 1], [0, 0, 0]), ([1, 2, 0], [1, 0, 0]), ([3, 2, 2], [0, 1, 0]), ([3, 2, 3], [0, 0, 1])];
        for ([calls, last, previous], expected) in cases {
            let ledger = Ledger::new(1);
            let mut player = Chatter::new(ledger.clone(), "a".into(), "b".into());
            player.check(&mut ledger.records(), 1, Tally { calls: 1, last: 1, previous: 0 });
            player.check(&mut ledger.records(), 2, Tally { calls, last, previous });
            assert_eq!(counts(&ledger), expected, "{calls} {last} {previous}");
        }
    }

    #[test]
    fn each_kind_of_wrong_whisper_is_found() {
        let cases: [(&[u64], _); 4] =
            [(&[1, 2], [0, 0, 0]), (&[2], [1, 0, 0]), (&[1, 1, 2], [0, 1, 0]), (&[2, 1], [0, 0, 1])];
        for (heard, expected) in cases {
            let ledger = Ledger::new(7);
            ledger.records().acknowledged.extend([1, 2].map(|number| ("a".to_owned(), number)));
            let mut player = Chatter::new(ledger.clone(), "b".into(), "a".into());
            for number in heard {
                let (channel, name, text) = (ChatChannel::Whisper, "a".into(), format!("7 {number}"));
                let (to, from, time, number) = Default::default();
                player.hear(ChatLine::CODE, &ChatLine { channel, to, from, name, text, time, number }.encode());
            }
            assert_eq!(counts(&ledger), expected, "{heard:?}");
        }
    }
}
