//! The end of a player's connection: every client can read why, and a `Close` is answered.
//!
//! Some clients, such as Godot's, lose a message that arrives just before the close. After sending the reason, the edge
//! therefore waits for the client to close. It sends the close itself only if the client does not.

use std::future::poll_fn;
use std::pin::Pin;
use std::time::Duration;

use futures::{Sink, Stream};
use marchland_edge_core::session::Refusal;
use marchland_proto::client::{Refused, server_message::Body};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::timeout;
use tokio_tungstenite::tungstenite::error::Error as WsError;
use tokio_tungstenite::tungstenite::protocol::frame::coding::CloseCode;
use tokio_tungstenite::tungstenite::protocol::{CloseFrame, Message};

use crate::connection::ConnRef;

/// First of the close codes that applications may define; the refusal's code is added.
const CLOSE_CODE_BASE: u16 = 4000;
/// Most of a close frame's reason (RFC 6455, section 5.5), without the two bytes of the code.
const REASON_MAX_BYTES: usize = 123;
/// Time for a refused client to close by itself.
const READ_WHY: Duration = Duration::from_millis(250);
/// Time for a client to take what is sent to it, and to answer a close.
const ANSWER: Duration = Duration::from_secs(1);
/// What a refused client still sends is read and thrown away, up to so many messages, or bytes of what is none: a
/// socket that is closed with unread data in it is reset, and the client would never read why.
const DISCARDED_MESSAGES_MAX: usize = 256;
const DISCARDED_BYTES_MAX: usize = 1024 * 1024;

/// Tells the client why its connection ends, and ends it. Whether it reads that is its own affair: in a bounded time
/// the socket is free.
pub(crate) async fn say<S: AsyncRead + AsyncWrite + Unpin>(conn: &ConnRef<S>, refusal: Refusal) {
    let close = CloseFrame {
        code: CloseCode::from(CLOSE_CODE_BASE + refusal.code.outer() as u16),
        reason: beginning(&refusal.reason, REASON_MAX_BYTES).into(),
    };
    let refused = Body::Refused(Refused {
        code: refusal.code.outer() as u32,
        cause: refusal.code.cause(),
        reason: refusal.reason,
        retry_after_ms: refusal.retry_after_ms,
        other_edge: refusal.other_edge,
    });
    let told = timeout(ANSWER, async {
        flush(conn).await?;
        conn.borrow_mut().send_message(refused)?;
        flush(conn).await
    });
    let is_told = matches!(told.await, Ok(Ok(())));
    if is_told && timeout(READ_WHY, until_closed(conn)).await.is_ok() {
        return;
    }
    let closed = timeout(ANSWER, async {
        // One that has closed meanwhile is answered by the flush.
        let _ = Pin::new(&mut conn.borrow_mut().ws).start_send(Message::Close(Some(close)));
        flush(conn).await?;
        until_closed(conn).await;
        Ok::<_, WsError>(())
    });
    // In time or not, sent or not: the connection is dropped now.
    let _ = closed.await;
}

/// The client has closed: the library has its answer ready, which has to be sent.
pub(crate) async fn answer_close<S: AsyncRead + AsyncWrite + Unpin>(conn: &ConnRef<S>) {
    // A client that does not take it has gone.
    let _ = timeout(ANSWER, flush(conn)).await;
}

async fn flush<S: AsyncRead + AsyncWrite + Unpin>(conn: &ConnRef<S>) -> Result<(), WsError> {
    poll_fn(|cx| Pin::new(&mut conn.borrow_mut().ws).poll_flush(cx)).await
}

/// Reads and throws away until the client has closed, and answers its `Close`.
async fn until_closed<S: AsyncRead + AsyncWrite + Unpin>(conn: &ConnRef<S>) {
    for _ in 0..DISCARDED_MESSAGES_MAX {
        let next = poll_fn(|cx| {
            let ws = &mut conn.borrow_mut().ws;
            // Nobody counts any more.
            ws.get_mut().take_fragments();
            Pin::new(ws).poll_next(cx)
        });
        match next.await {
            Some(Ok(Message::Close(_))) => return answer_close(conn).await,
            Some(Ok(_)) => {}
            // The socket has ended; or the client sent what is no WebSocket, and what follows cannot be read as such.
            Some(Err(_)) | None => break,
        }
    }
    let mut scratch = [0; 1024];
    let mut left = DISCARDED_BYTES_MAX;
    while left > 0 {
        let read = poll_fn(|cx| {
            let mut buf = ReadBuf::new(&mut scratch);
            let inbound = &mut *conn.borrow_mut();
            inbound.ws.get_mut().take_fragments();
            Pin::new(inbound.ws.get_mut()).poll_read(cx, &mut buf).map_ok(|()| buf.filled().len())
        });
        match read.await {
            Ok(read @ 1..) => left = left.saturating_sub(read),
            Ok(0) | Err(_) => return,
        }
    }
}

/// As much of a text as fits.
fn beginning(text: &str, max_bytes: usize) -> &str {
    &text[..text.floor_char_boundary(max_bytes)]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reason_fits_in_a_close_frame() {
        assert_eq!(beginning("short", REASON_MAX_BYTES), "short");
        let long = beginning(&"ä".repeat(100), REASON_MAX_BYTES).len();
        assert_eq!(long, 122);
    }
}
