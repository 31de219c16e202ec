//! Writes WebSocket frames to a player's socket, and keeps what the socket does not take.
//!
//! The edge frames its own messages, and the WebSocket library writes only pongs and closes. Both hand over whole
//! frames, which are accepted whole, so they cannot interleave. A client that keeps up has no buffer.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, Waker, ready};

use marchland_types::limits::{WALLS_MAX_BYTES, WIDE_MESSAGE_MAX_BYTES};
use tokio::io::AsyncWrite;

/// Room for the largest message and for the walls, which do not wait until the socket is writable.
const UNSENT_MAX_BYTES: usize = WIDE_MESSAGE_MAX_BYTES + WALLS_MAX_BYTES + 2048;
/// Written before a message, for [`frame`] to fill in.
pub(crate) const HEADER_ROOM: [u8; 10] = [0; 10];

/// Turns [`HEADER_ROOM`] and a message into a binary frame (RFC 6455, section 5.2). Returns where the frame begins.
pub(crate) fn frame(bytes: &mut [u8]) -> usize {
    let length = (bytes.len() - HEADER_ROOM.len()) as u64;
    let (start, code) = match length {
        0..126 => (8, length as u8),
        126..65_536 => (6, 126),
        _ => (0, 127),
    };
    bytes[2..10].copy_from_slice(&length.to_be_bytes());
    bytes[start..start + 2].copy_from_slice(&[0x82, code]);
    start
}

/// The writing side of a player's stream.
pub(crate) struct Outbound<S> {
    pub(crate) stream: S,
    /// Present until the stream is flushed. It may be empty, because TLS has a buffer too.
    unsent: Option<Vec<u8>>,
}

/// No task waits for a full socket: the next tick tries again.
fn no_task() -> Context<'static> {
    Context::from_waker(Waker::noop())
}

/// Advances `bytes` by what was written.
fn poll_write_all<S: AsyncWrite + Unpin>(to: &mut S, cx: &mut Context<'_>, bytes: &mut &[u8]) -> Poll<io::Result<()>> {
    while !bytes.is_empty() {
        match ready!(Pin::new(&mut *to).poll_write(cx, bytes))? {
            0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
            written => *bytes = &bytes[written..],
        }
    }
    Pin::new(to).poll_flush(cx)
}

impl<S> Outbound<S> {
    pub(crate) fn new(stream: S) -> Self {
        Self { stream, unsent: None }
    }

    pub(crate) fn is_flushed(&self) -> bool {
        self.unsent.is_none()
    }

    pub(crate) fn has_room(&self, size_bytes: usize) -> bool {
        self.unsent.as_ref().map_or(0, Vec::len) + size_bytes <= UNSENT_MAX_BYTES
    }
}

impl<S: AsyncWrite + Unpin> Outbound<S> {
    /// Sends bytes that end with a whole frame. An error means that the connection is lost.
    pub(crate) fn send(&mut self, mut bytes: &[u8]) -> io::Result<()> {
        if self.try_flush()? && poll_write_all(&mut self.stream, &mut no_task(), &mut bytes)?.is_ready() {
            return Ok(());
        }
        if !self.has_room(bytes.len()) {
            return Err(io::Error::other("the client does not read its messages"));
        }
        self.unsent.get_or_insert_default().extend_from_slice(bytes);
        Ok(())
    }

    /// Returns whether the socket has taken everything.
    pub(crate) fn try_flush(&mut self) -> io::Result<bool> {
        Ok(self.is_flushed() || self.poll_flush(&mut no_task())?.is_ready())
    }

    pub(crate) fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let Some(unsent) = &mut self.unsent else { return Poll::Ready(Ok(())) };
        let mut left = &unsent[..];
        let flushed = poll_write_all(&mut self.stream, cx, &mut left);
        unsent.drain(..unsent.len() - left.len());
        flushed.map_ok(|()| self.unsent = None)
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;
    use proptest::prelude::*;
    use tokio::io::AsyncReadExt;
    use tokio_tungstenite::tungstenite::protocol::frame::Frame;
    use tokio_tungstenite::tungstenite::protocol::frame::coding::{Data, OpCode};

    use super::*;

    proptest! {
        #[test]
        fn a_slow_reader_gets_the_bytes_that_the_library_would_write(
            lengths in proptest::collection::vec(prop_oneof![0..3usize, 124..128usize, 65_534..65_538usize], 1..4),
            window in 100..5_000usize,
        ) {
            let (ours, mut theirs) = tokio::io::duplex(window);
            let (mut outbound, mut expected, mut read) = (Outbound::new(ours), Vec::new(), Vec::new());
            for length in lengths {
                let message = Vec::from_iter((0..length).map(|at| at as u8));
                let mut bytes = [&HEADER_ROOM[..], &message].concat();
                let start = frame(&mut bytes);
                outbound.send(&bytes[start..]).unwrap();
                Frame::message(message, OpCode::Data(Data::Binary), true).format(&mut expected).unwrap();
                theirs.read_buf(&mut read).now_or_never().unwrap().unwrap();
            }
            while !outbound.try_flush().unwrap() || read.len() < expected.len() {
                theirs.read_buf(&mut read).now_or_never().unwrap().unwrap();
            }
            prop_assert!(read == expected);
        }
    }

    #[test]
    fn a_client_that_reads_nothing_holds_a_bounded_buffer() {
        let (ours, _theirs) = tokio::io::duplex(1);
        let mut outbound = Outbound::new(ours);
        outbound.send(&vec![0; 1 + UNSENT_MAX_BYTES]).unwrap();
        assert!(outbound.send(&[0]).is_err());
    }
}
