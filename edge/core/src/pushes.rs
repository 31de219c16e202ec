//! Pushes on their way to one client. A client that falls behind loses them, and is told so.

use std::collections::VecDeque;

use bytes::Bytes;
use marchland_types::limits::PUSH_MAX_BYTES;

use crate::wire::{put_bytes, put_message, put_uint};

/// Pushes that wait for one client. All listeners share their bytes.
const WAITING_MAX: usize = 256;
/// Bytes of pushes in one frame.
pub(crate) const PUSH_BYTES_PER_FRAME: usize = 8 * 1024;
/// The encoding of `Frame.resync = true`.
const RESYNC: [u8; 3] = [0x80, 0x01, 1];

const _: () = assert!(PUSH_MAX_BYTES + 16 <= PUSH_BYTES_PER_FRAME);

/// One push, encoded once as a field of a frame.
#[derive(Clone, Debug)]
pub struct EncodedPush(Bytes);

impl EncodedPush {
    /// `None` if the body is larger than rules can send.
    #[must_use]
    pub fn new(code: u32, body: &[u8]) -> Option<Self> {
        let mut field = Vec::new();
        put_message(&mut field, 15, |out| {
            put_uint(out, 1, code.into());
            put_bytes(out, 2, body);
        });
        (body.len() <= PUSH_MAX_BYTES).then(|| Self(field.into()))
    }
}

/// The pushes that wait for one client's next frames.
#[derive(Clone, Debug, Default)]
pub struct Pushes {
    /// The client's subscriptions. They also hide the area events of the speakers that it has muted.
    pub topics: Vec<Bytes>,
    waiting: VecDeque<EncodedPush>,
    needs_resync: bool,
}

impl Pushes {
    /// Queues a push. A full queue is dropped, because the newest pushes are worth the most.
    pub fn offer(&mut self, push: &EncodedPush) {
        if self.waiting.len() >= WAITING_MAX {
            (self.waiting, self.needs_resync) = (VecDeque::new(), true);
        }
        self.waiting.push_back(push.clone());
    }

    /// Tells the client that it may have missed pushes.
    pub fn resync(&mut self) {
        self.needs_resync = true;
    }

    #[inline]
    pub(crate) fn write(&mut self, out: &mut Vec<u8>) {
        let end = out.len() + PUSH_BYTES_PER_FRAME;
        while let Some(push) = self.waiting.pop_front_if(|push| out.len() + push.0.len() <= end) {
            out.extend_from_slice(&push.0);
        }
        if std::mem::take(&mut self.needs_resync) {
            out.extend_from_slice(&RESYNC);
        }
    }
}

#[cfg(test)]
mod tests {
    use marchland_proto::client::Frame;
    use prost::Message;

    use super::*;

    fn frame(pushes: &mut Pushes) -> (Vec<u32>, bool) {
        let mut out = Vec::new();
        pushes.write(&mut out);
        let frame = Frame::decode(&out[..]).unwrap();
        (frame.pushes.iter().map(|push| push.code).collect(), frame.resync)
    }

    #[test]
    fn a_burst_is_spread_over_frames_in_order() {
        let mut pushes = Pushes::default();
        (1..=9).for_each(|code| pushes.offer(&EncodedPush::new(code, &[7; PUSH_MAX_BYTES]).unwrap()));
        assert_eq!([frame(&mut pushes), frame(&mut pushes)], [((1..=7).collect(), false), (vec![8, 9], false)]);
        assert!(EncodedPush::new(1, &[7; PUSH_MAX_BYTES + 1]).is_none());
    }

    #[test]
    fn a_slow_client_misses_pushes_and_is_told_once() {
        let mut pushes = Pushes::default();
        (1..=258).for_each(|code| pushes.offer(&EncodedPush::new(code, b"").unwrap()));
        assert_eq!([frame(&mut pushes), frame(&mut pushes)], [(vec![257, 258], true), (vec![], false)]);
    }
}
