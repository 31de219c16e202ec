//! Checks what the protocol promises one client across its connections. The client's view checks each connection.

use std::collections::BTreeMap;

use marchland_proto::client::{Reply, Welcome};
use marchland_proto::codes::Code;

use crate::history::Kind;

/// A broken promise, with the evidence.
pub(crate) type Broken = (Kind, String);

#[derive(Default)]
pub(crate) struct Promises {
    character: String,
    pub(crate) epoch: u64,
    /// The newest input of this session that was acknowledged.
    pub(crate) applied_seq: u64,
    /// The call that has no reply yet.
    pub(crate) awaited: Option<u64>,
    /// The newest tick that was shown of each region.
    ticks: BTreeMap<u32, u64>,
}

impl Promises {
    pub(crate) fn welcomed(&mut self, character: &str, welcome: &Welcome) -> Result<(), Broken> {
        let (known, applied) = if self.character == character { (self.epoch, self.applied_seq) } else { (0, 0) };
        let Welcome { session_epoch: epoch, next_seq, .. } = *welcome;
        let went_back = (epoch, next_seq) <= (known, applied);
        if went_back || epoch != known {
            (self.character, self.epoch, self.applied_seq, self.awaited) = (character.to_owned(), epoch, 0, None);
        }
        if went_back {
            let now = format!("the server now expects input {next_seq} of session {epoch}");
            return Err((Kind::Lost, format!("input {applied} of session {known} was acknowledged, but {now}")));
        }
        Ok(())
    }

    pub(crate) fn shown(&mut self, region: u32, tick: u64) -> Result<(), Broken> {
        match self.ticks.insert(region, tick).filter(|shown| *shown > tick) {
            Some(shown) => Err((Kind::TakenBack, format!("region {region} went from tick {shown} to {tick}"))),
            None => Ok(()),
        }
    }

    pub(crate) fn acknowledged(&mut self, applied_seq: u64, next_seq: u64) -> Result<(), Broken> {
        if applied_seq >= next_seq {
            return Err((Kind::Protocol, format!("input {applied_seq} was acknowledged before it was sent")));
        }
        self.applied_seq = self.applied_seq.max(applied_seq);
        Ok(())
    }

    /// Whether this is the awaited reply.
    pub(crate) fn answered(&mut self, Reply { command_seq, code, .. }: &Reply) -> Result<bool, Broken> {
        match self.awaited.take_if(|awaited| awaited == command_seq) {
            Some(_) => Ok(true),
            // After a stall, the steps that do not fit the region's queue are refused.
            None if *code == Code::TooMany as u32 => Ok(false),
            None => Err((Kind::Duplicated, format!("call {command_seq} was answered twice, or never made"))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn welcome(session_epoch: u64, next_seq: u64) -> Welcome {
        Welcome { session_epoch, next_seq, ..Welcome::default() }
    }

    /// Input 3 of session 2 is acknowledged, tick 30 was shown, and call 4 is on its way.
    fn playing() -> Promises {
        let mut promises = Promises::default();
        promises.welcomed("ada", &welcome(2, 1)).and(promises.shown(1, 30)).and(promises.acknowledged(3, 5)).unwrap();
        Promises { awaited: Some(4), ..promises }
    }

    #[test]
    fn a_session_never_goes_back_but_a_new_one_starts_again() {
        let kind = |name, epoch, next_seq| playing().welcomed(name, &welcome(epoch, next_seq)).err().map(|it| it.0);
        assert_eq!([kind("ada", 2, 4), kind("ada", 3, 1), kind("bob", 1, 1)], [None; 3]);
        assert_eq!([kind("ada", 2, 3), kind("ada", 1, 4)], [Some(Kind::Lost); 2]);
    }

    #[test]
    fn old_ticks_and_unrequested_answers_are_found() {
        let (mut promises, reply) = (playing(), |command_seq| Reply { command_seq, ..Reply::default() });
        assert_eq!(promises.shown(2, 1).and(promises.shown(1, 30)), Ok(()));
        assert_eq!(promises.shown(1, 29).unwrap_err().0, Kind::TakenBack);
        assert_eq!(promises.acknowledged(5, 5).unwrap_err().0, Kind::Protocol);
        let answers = [40, 4, 4].map(|seq| promises.answered(&reply(seq)).map_err(|it| it.0));
        assert_eq!(answers, [Err(Kind::Duplicated), Ok(true), Err(Kind::Duplicated)]);
    }
}
