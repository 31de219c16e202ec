//! A replica's recent state hashes, and the answers that it gives other replicas about them.

use std::collections::VecDeque;

use marchland_proto::cluster::{Authority, CompareCode, CompareReply, CompareRequest, ComponentHash, ReplicaReport};
use marchland_types::{LogIndex, Term, Tick};

/// Hashes that are kept: three seconds of ticks, even if a check follows each.
const KEPT: usize = 128;

/// A replica's state after a command of the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Point {
    /// The command.
    pub index: LogIndex,
    /// The state hash.
    pub hash: u64,
    /// The last tick.
    pub tick: Tick,
    /// Whether the command is known to be that tick.
    pub is_tick: bool,
}

struct Digest {
    point: Point,
    /// Enough bits of each part's hash to name the parts that differ.
    parts: Vec<u16>,
}

#[derive(Default)]
pub(crate) struct History {
    digests: VecDeque<Digest>,
    names: Vec<&'static str>,
    loaded: LogIndex,
    /// See [`Provenance::logged`](crate::Provenance::logged).
    pub(crate) logged: LogIndex,
    /// It shares a lock with the hashes, so that an answer is true for the term that it names.
    pub(crate) term: Term,
    pub(crate) authority: Authority,
    pub(crate) is_stopped: bool,
    /// See [`ReplicaReport::unattested`].
    pub(super) unattested: LogIndex,
    /// The last state for which an entry of its own has named a hash. The log overrules attestations up to it.
    pub(crate) settled: LogIndex,
}

impl History {
    /// Starts again from a state that was loaded.
    pub(crate) fn restart(&mut self, loaded: LogIndex) {
        *self = Self { loaded, logged: self.logged, term: self.term, ..Self::default() };
    }

    pub(crate) fn record(&mut self, point: Point, parts: &[(&'static str, u64)]) {
        if point.index <= self.latest().index {
            return;
        }
        if self.names.len() != parts.len() {
            self.names = parts.iter().map(|(name, _)| *name).collect();
        }
        let oldest = if self.digests.len() == KEPT { self.digests.pop_front() } else { None };
        let mut short = oldest.map(|digest| digest.parts).unwrap_or_default();
        short.clear();
        short.extend(parts.iter().map(|(_, hash)| *hash as u16));
        self.digests.push_back(Digest { point, parts: short });
    }

    pub(crate) fn latest(&self) -> Point {
        self.digests.back().map(|digest| digest.point).unwrap_or_default()
    }

    fn find(&self, is_meant: impl Fn(&Point) -> bool) -> Option<&Digest> {
        self.digests.iter().rev().find(|digest| is_meant(&digest.point))
    }

    pub(crate) fn at_index(&self, index: LogIndex) -> Option<Point> {
        self.find(|point| point.index == index).map(|digest| digest.point)
    }

    pub(crate) fn at_tick(&self, tick: Tick) -> Option<Point> {
        self.find(|point| point.is_tick && point.tick == tick).map(|digest| digest.point)
    }

    pub(crate) fn parts_at(&self, index: LogIndex) -> Vec<ComponentHash> {
        let parts = self.find(|point| point.index == index).into_iter().flat_map(|digest| &digest.parts);
        let named = self.names.iter().zip(parts);
        named.map(|(name, hash)| ComponentHash { name: (*name).into(), hash: u64::from(*hash) }).collect()
    }

    pub(crate) fn answer(&self, request: &CompareRequest, executable: u32) -> CompareReply {
        let latest = self.latest();
        let index = LogIndex(request.index);
        let point = self.at_index(index);
        let code = match point {
            Some(_) => CompareCode::Known,
            None if index > latest.index => CompareCode::NotReached,
            None => CompareCode::Forgotten,
        };
        let report = ReplicaReport {
            term: self.term.0,
            applied: latest.index.0,
            loaded: self.loaded.0,
            logged: self.logged.0,
            unattested: self.unattested.0,
            is_stopped: self.is_stopped,
            authority: self.authority.into(),
            executable,
            parts: if request.is_repair { self.parts_at(index) } else { Vec::new() },
        };
        CompareReply { code: code.into(), hash: point.map_or(0, |point| point.hash), replica: 0, report: Some(report) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn history(ticks: u64) -> History {
        let mut history = History::default();
        for tick in 1..=ticks {
            let point = Point { index: LogIndex(tick + 10), hash: tick * 7, tick: Tick(tick), is_tick: true };
            history.record(point, &[("purse", tick)]);
        }
        history
    }

    fn ask(history: &History, index: u64) -> (CompareCode, u64) {
        let reply = history.answer(&CompareRequest { index, ..CompareRequest::default() }, 1);
        (reply.code(), reply.hash)
    }

    #[test]
    fn it_answers_by_index_even_when_it_has_stopped() {
        let history = History { is_stopped: true, ..history(200) };
        assert_eq!(ask(&history, 210), (CompareCode::Known, 1400));
        assert_eq!(ask(&history, 211), (CompareCode::NotReached, 0));
        assert_eq!(ask(&history, 11), (CompareCode::Forgotten, 0));
        assert_eq!(history.parts_at(LogIndex(205)), [ComponentHash { name: "purse".into(), hash: 195 }]);
    }
}
