//! Reads a player's socket: short messages directly, and everything else through the WebSocket library.
//!
//! Nearly every read returns exactly one short binary frame, which needs no buffer that outlasts the call.
//!
//! The library reassembles fragments without reporting them, so a client could send endless empty fragments and never
//! hit a rate limit. Reading therefore pauses until the session has been told of the fragments received.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use futures::StreamExt;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::{self, Message};

use crate::outbound::Outbound;
use crate::player_stream::PlayerStream;

/// Longest header of a frame: two bytes, eight of length, four of mask.
const HEADER_MAX_BYTES: usize = 14;
/// More than a frame with a one-byte length. A read that does not fill its buffer tells tokio that the socket is empty.
const SHORT_READ_BYTES: usize = 256;

/// A player's stream after the handshake.
pub(crate) struct Inbound<S> {
    pub(crate) out: Outbound<PlayerStream<S>>,
    /// Of the bytes that the library has read.
    frames: Frames,
    /// Read from the socket, and left to the library.
    unread: Bytes,
    /// The library holds no part of a message, so the next one can bypass it.
    may_bypass: bool,
}

/// The same as polling `ws` itself.
pub(crate) fn poll_message<S: AsyncRead + AsyncWrite + Unpin>(
    ws: &mut WebSocketStream<Inbound<S>>,
    cx: &mut Context<'_>,
) -> Poll<Option<tungstenite::Result<Message>>> {
    let inbound = ws.get_mut();
    if inbound.may_bypass {
        let mut room = [0; SHORT_READ_BYTES];
        let mut read = ReadBuf::new(&mut room);
        ready!(Pin::new(&mut inbound.out.stream).poll_read(cx, &mut read))?;
        match short_message(read.filled()) {
            Some(message) => return Poll::Ready(Some(Ok(Message::Binary(message)))),
            None => inbound.unread = Bytes::copy_from_slice(read.filled()),
        }
    }
    let next = ws.poll_next_unpin(cx);
    let inbound = ws.get_mut();
    inbound.may_bypass = next.is_pending() && inbound.unread.is_empty() && inbound.frames.is_between_messages();
    next
}

/// The payload, if these bytes are one final, masked binary frame with a one-byte length (RFC 6455, section 5.2).
fn short_message(bytes: &[u8]) -> Option<Bytes> {
    let ([0x82, length @ 0x80..0xfe, mask @ ..], payload) = bytes.split_first_chunk::<6>()? else { return None };
    let unmasked = payload.iter().enumerate().map(|(at, byte)| byte ^ mask[at % 4]);
    (payload.len() == usize::from(length & 0x7f)).then(|| unmasked.collect())
}

impl<S> Inbound<S> {
    /// `first` came together with the handshake.
    pub(crate) fn new(stream: PlayerStream<S>, first: &[u8]) -> Self {
        let mut frames = Frames::default();
        frames.saw(first);
        Self { out: Outbound::new(stream), frames, unread: Bytes::new(), may_bypass: false }
    }

    /// The socket below.
    pub(crate) fn socket(&self) -> &S {
        self.out.stream.socket()
    }

    /// Fragments that came since the last call: frames after which their message goes on.
    pub(crate) fn take_fragments(&mut self) -> u32 {
        std::mem::take(&mut self.frames.fragments)
    }
}

/// Where in its frames a stream is.
#[derive(Debug, Default)]
struct Frames {
    header: [u8; HEADER_MAX_BYTES],
    /// Bytes of the header that are here.
    known: usize,
    /// Bytes of the payload that are still to come.
    payload: u64,
    fragments: u32,
    /// The last data frame was not the end of its message.
    is_continued: bool,
}

impl Frames {
    fn is_between_messages(&self) -> bool {
        self.known == 0 && self.payload == 0 && !self.is_continued
    }

    fn saw(&mut self, mut bytes: &[u8]) {
        while let Some((&first, rest)) = bytes.split_first() {
            if self.payload > 0 {
                let skipped = usize::try_from(self.payload).unwrap_or(usize::MAX).min(bytes.len());
                self.payload -= skipped as u64;
                bytes = &bytes[skipped..];
                continue;
            }
            self.header[self.known] = first;
            self.known += 1;
            bytes = rest;
            self.end_header();
        }
    }

    /// RFC 6455, section 5.2: FIN is the highest bit of the first byte; the second one has the mask's bit and a short
    /// length.
    fn end_header(&mut self) {
        let [first, second, ..] = self.header;
        let length_bytes = match second & 0x7f {
            126 => 2,
            127 => 8,
            _ => 0,
        };
        let mask_bytes = if second & 0x80 == 0 { 0 } else { 4 };
        if self.known < 2 || self.known < 2 + length_bytes + mask_bytes {
            return;
        }
        let long = self.header[2..2 + length_bytes].iter().fold(0, |length, byte| length << 8 | u64::from(*byte));
        self.payload = if length_bytes == 0 { u64::from(second & 0x7f) } else { long };
        self.fragments = self.fragments.saturating_add(u32::from(first & 0x80 == 0));
        // Control frames, which have this bit in their opcode, may come between fragments.
        if first & 0x08 == 0 {
            self.is_continued = first & 0x80 == 0;
        }
        self.known = 0;
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncRead for Inbound<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        if self.frames.fragments > 0 {
            // The reader takes them first.
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }
        let before = buf.filled().len();
        match self.unread.len().min(buf.remaining()) {
            0 => ready!(Pin::new(&mut self.out.stream).poll_read(cx, buf))?,
            length => buf.put_slice(&self.unread.split_to(length)),
        }
        self.frames.saw(&buf.filled()[before..]);
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncWrite for Inbound<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        if !self.out.has_room(buf.len()) {
            ready!(self.out.poll_flush(cx))?;
        }
        Poll::Ready(self.out.send(buf).map(|()| buf.len()))
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.out.poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.out.poll_flush(cx))?;
        Pin::new(&mut self.out.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// A masked frame, as clients send them.
    fn frame(is_last: bool, payload: usize) -> Vec<u8> {
        let mut frame = vec![if is_last { 0x80 } else { 0 }];
        match payload {
            0..126 => frame.push(0x80 | payload as u8),
            126..65_536 => frame.extend([&[0x80 | 126][..], &(payload as u16).to_be_bytes()[..]].concat()),
            _ => frame.extend([&[0x80 | 127][..], &(payload as u64).to_be_bytes()[..]].concat()),
        }
        // Bytes that would be frames of their own if any length were misread.
        frame.extend(vec![0; 4 + payload]);
        frame
    }

    proptest! {
        #[test]
        fn fragments_are_counted_however_the_bytes_are_cut(
            frames in proptest::collection::vec(
                (any::<bool>(), prop_oneof![0..3usize, 120..130usize, 65_530..65_540usize]),
                0..12,
            ),
            cut in 1..5_000usize,
        ) {
            let bytes: Vec<u8> = frames.iter().flat_map(|(is_last, payload)| frame(*is_last, *payload)).collect();
            let mut seen = Frames::default();
            bytes.chunks(cut).for_each(|part| seen.saw(part));
            let expected = frames.iter().filter(|(is_last, _)| !is_last).count();
            prop_assert_eq!(seen.fragments as usize, expected);
            prop_assert_eq!((seen.known, seen.payload), (0, 0));
        }
    }
}
