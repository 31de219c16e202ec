//! One player's connection, from admission to close.
//!
//! The reader is a separate task that sleeps until the client sends data. Any code with output writes it directly, at
//! once or not at all. [`Conn::is_writable`] first finishes any partial write.

use std::cell::RefCell;
use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use marchland_edge_core::session::{Refusal, SessionKey};
use marchland_edge_core::{OwnView, Session, Viewer};
use marchland_proto::client::{ServerMessage, server_message::Body};
use marchland_proto::codes::Code;
use marchland_proto::net::{Transport, Tune};
use marchland_types::GroupId;
use marchland_types::limits::{HELLO_MAX_BYTES, RESUME_SECRET_BYTES};
use marchland_types::prefetch::prefetch;
use marchland_types::seam::{Clock, Entropy};
use prost::Message as _;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::error::{CapacityError, Error as WsError};
use tokio_tungstenite::tungstenite::protocol::{Message, WebSocketConfig};

use crate::admission::{Admitted, admit};
use crate::inbound::{Inbound, poll_message};
use crate::outbound::{HEADER_ROOM, frame};
use crate::player_stream::PlayerStream;
use crate::upgrade::upgrade;
use crate::worker::Worker;
use crate::{auth, farewell};

/// Allocated for every connection, but used only for [unusual reads](crate::inbound). It grows for a longer message.
const READ_BUFFER_BYTES: usize = 512;
/// The library writes only pongs and closes.
const WRITE_BUFFER_MAX_BYTES: usize = 1024;

/// A connection, shared by its reader and the loop that flushes frames.
pub(crate) type ConnRef<S> = Rc<RefCell<Conn<S>>>;

/// A player's connection.
pub(crate) struct Conn<S> {
    pub(crate) id: u64,
    pub(crate) ws: WebSocketStream<Inbound<S>>,
    pub(crate) session: Session,
    pub(crate) own: OwnView,
    /// The serial of the instance in which `own` was last reported.
    pub(crate) own_instance: Option<u64>,
    pub(crate) viewer: Option<Viewer>,
    /// What it must be shown, until there is a viewer.
    pub(crate) pinned: Vec<u64>,
    /// The same for the groups that the character is in.
    pub(crate) groups: Vec<u64>,
    /// Where its session is listed.
    pub(crate) place: Option<(GroupId, SessionKey)>,
    /// The region whose ticks its frames follow.
    pub(crate) home: Option<GroupId>,
    /// Since when its player has been in another edge's area.
    pub(crate) misplaced_since: Option<Duration>,
    ending: Option<Ending>,
    reader: Option<Waker>,
    /// Its place; none if there was no room.
    admitted: Option<Admitted>,
    _socket: OwnedSemaphorePermit,
}

enum Ending {
    /// Say why, then close.
    Refused(Refusal),
    /// Nobody is there to be told.
    Lost,
}

impl<S: AsyncRead + AsyncWrite + Unpin> Conn<S> {
    /// Finishes a partial write. `false`: the socket is full. An error means that the connection is lost.
    pub(crate) fn is_writable(&mut self) -> io::Result<bool> {
        self.ws.get_mut().out.try_flush()
    }

    /// The kernel's socket, if the next frame may be written straight to it.
    pub(crate) fn descriptor(&self) -> Option<marchland_os::Descriptor<'_>>
    where
        S: Tune,
    {
        let out = &self.ws.get_ref().out;
        match &out.stream {
            PlayerStream::Plain(socket) if out.is_flushed() => socket.descriptor(),
            PlayerStream::Plain(_) | PlayerStream::Tls(_) => None,
        }
    }

    /// Sends a WebSocket frame, or its rest. [`Conn::is_writable`] is false until the socket has taken all of it.
    pub(crate) fn send(&mut self, frame: &[u8]) -> io::Result<()> {
        self.ws.get_mut().out.send(frame)
    }

    pub(crate) fn send_message(&mut self, body: Body) -> io::Result<()> {
        let mut bytes = HEADER_ROOM.to_vec();
        ServerMessage { body: Some(body) }.encode(&mut bytes)?;
        let start = frame(&mut bytes);
        self.send(&bytes[start..])
    }

    /// The reader says why and closes.
    pub(crate) fn end(&mut self, refusal: Refusal) {
        self.ending.get_or_insert(Ending::Refused(refusal));
        self.wake_reader();
    }

    /// The reader drops the connection.
    pub(crate) fn forget(&mut self) {
        self.ending.get_or_insert(Ending::Lost);
        self.wake_reader();
    }

    fn wake_reader(&mut self) {
        if let Some(reader) = self.reader.take() {
            reader.wake();
        }
    }

    fn poll_heard(&mut self, cx: &mut Context<'_>) -> Poll<Heard> {
        if let Some(ending) = self.ending.take() {
            return Poll::Ready(Heard::End(ending));
        }
        if let fragments @ 1.. = self.ws.get_mut().take_fragments() {
            return Poll::Ready(Heard::Fragments(fragments));
        }
        self.session.prefetch();
        match poll_message(&mut self.ws, cx) {
            Poll::Ready(Some(message)) => Poll::Ready(Heard::Said(message)),
            Poll::Ready(None) => Poll::Ready(Heard::End(Ending::Lost)),
            Poll::Pending => {
                if let fragments @ 1.. = self.ws.get_mut().take_fragments() {
                    return Poll::Ready(Heard::Fragments(fragments));
                }
                if !self.reader.as_ref().is_some_and(|waker| waker.will_wake(cx.waker())) {
                    self.reader = Some(cx.waker().clone());
                }
                Poll::Pending
            }
        }
    }
}

enum Heard {
    Said(Result<Message, WsError>),
    /// So many frames whose messages are not at their end.
    Fragments(u32),
    End(Ending),
}

/// What an accepted socket turns out to be.
enum Greeted<S> {
    Socket(Box<WebSocketStream<Inbound<S>>>),
    /// With the bytes that were read to find that out.
    Http(Vec<u8>, PlayerStream<S>),
}

fn ws_config() -> WebSocketConfig {
    WebSocketConfig::default()
        .read_buffer_size(READ_BUFFER_BYTES)
        .write_buffer_size(0)
        .max_write_buffer_size(WRITE_BUFFER_MAX_BYTES)
        .max_message_size(Some(HELLO_MAX_BYTES))
        .max_frame_size(Some(HELLO_MAX_BYTES))
}

/// Brings an accepted socket through its handshakes and starts its reader. One that there is no room for is brought
/// through them as well, so that it can be told, as long as `courtesies` go.
pub(crate) async fn welcome<T: Transport, C: Clock, E: Entropy>(
    worker: Rc<Worker<T, C, E>>,
    (stream, socket): (T::Stream, OwnedSemaphorePermit),
    from: SocketAddr,
    courtesies: Arc<Semaphore>,
) {
    let shared = &worker.shared;
    let proxies = &shared.options.proxies;
    let mut admitted = admit(shared, worker.clock.monotonic(), worker.number, from.ip());
    let mut courtesy = match &admitted {
        Some(_) => None,
        None => match courtesies.clone().try_acquire_owned() {
            Ok(courtesy) => Some(courtesy),
            Err(_) => return shared.counters.refused(Code::Full),
        },
    };
    let mut leave = admitted.as_ref().map(Admitted::leave).unwrap_or_default();
    let is_private = shared.options.tls.is_some() || proxies.allow_plain_text(from.ip());
    let work = async {
        let mut stream = stream;
        stream.tune_for_player()?;
        let told_first = proxies.read_first(from.ip(), &mut stream).await?;
        let mut stream = match &shared.options.tls {
            None => PlayerStream::Plain(stream),
            Some(tls) => PlayerStream::Tls(Box::new(tls.accept(stream).await?.into())),
        };
        let start = auth::first_line(&mut stream).await?;
        // A handshake in plain text gets the same refusal as a request to the API.
        if auth::is_wanted(&start) || !is_private {
            return Ok((Greeted::Http(start, stream), told_first));
        }
        let (ws, told) = upgrade((start, stream), ws_config(), |fields| proxies.read_fields(from.ip(), fields)).await?;
        Ok::<_, io::Error>((Greeted::Socket(Box::new(ws)), told_first.or(told)))
    };
    let work = tokio::time::timeout(shared.options.limits.handshake_timeout, Box::pin(work));
    let done = tokio::select! {
        biased;
        () = leave.notified() => return shared.counters.refused(Code::Full),
        done = work => done,
    };
    let (ws, client) = match done {
        Ok(Ok((Greeted::Socket(ws), client))) => (*ws, client),
        Ok(Ok((Greeted::Http(start, stream), client))) => {
            let served = Box::pin(worker.serve_auth(start, stream, client.unwrap_or(from.ip()), is_private));
            return tokio::select! {
                biased;
                () = leave.notified() => shared.counters.refused(Code::Full),
                () = served => {}
            };
        }
        Ok(Err(error)) => return tracing::debug!(%from, %error, "player: handshake failed"),
        Err(_) => return tracing::debug!(%from, "player: handshake took too long"),
    };
    if let Some(client) = client {
        // From now on the connection counts against the client's address, not the proxy's.
        drop(admitted.take());
        admitted = admit(shared, worker.clock.monotonic(), worker.number, client);
        if admitted.is_none() && courtesy.is_none() {
            let Ok(new) = courtesies.try_acquire_owned() else { return shared.counters.refused(Code::Full) };
            courtesy = Some(new);
        }
        leave = admitted.as_ref().map(Admitted::leave).unwrap_or_default();
    }
    let mut secret = [0; RESUME_SECRET_BYTES];
    worker.entropy.fill(&mut secret);
    let now = worker.clock.monotonic();
    let session = Session::new(now, &shared.options.session, secret, worker.entropy.next_u64());
    let conn = Rc::new(RefCell::new(Conn {
        id: worker.next_id(),
        ws,
        session,
        own: OwnView::default(),
        own_instance: None,
        viewer: None,
        pinned: Vec::new(),
        groups: Vec::new(),
        place: None,
        home: None,
        misplaced_since: None,
        ending: None,
        reader: None,
        admitted,
        _socket: socket,
    }));
    worker.shared.counters.accepted();
    worker.enter(&conn);
    worker.drain();
    if conn.borrow().admitted.is_none() {
        worker.drive(&conn, |session, _, _, out| session.handle_full(out));
        read(worker, conn, leave, courtesy).await;
    } else {
        // A task of its own: this one's memory, sized for the handshakes, is given back.
        tokio::task::spawn_local(read(worker.clone(), conn, leave, None));
    }
}

async fn read<T: Transport, C: Clock, E: Entropy>(
    worker: Rc<Worker<T, C, E>>,
    conn: ConnRef<T::Stream>,
    leave: Arc<Notify>,
    _courtesy: Option<OwnedSemaphorePermit>,
) {
    // Until the client has sent `Hello`, another connection may take its place.
    let mut may_be_displaced = conn.borrow().admitted.is_some();
    loop {
        let heard = tokio::select! {
            biased;
            // In a block, because even a disabled branch is evaluated.
            () = async { leave.notified().await }, if may_be_displaced => {
                may_be_displaced = false;
                worker.drive(&conn, |session, _, _, out| session.handle_full(out));
                continue;
            }
            heard = poll_fn(|cx| {
                prefetch(&*conn);
                conn.borrow_mut().poll_heard(cx)
            }) => heard,
        };
        match heard {
            Heard::Said(Ok(Message::Binary(bytes))) => {
                worker.shared.counters.message();
                worker.drive(&conn, |session, now, config, out| session.handle_message(now, config, bytes, out));
                if may_be_displaced && !conn.borrow().session.is_fresh() {
                    may_be_displaced = false;
                    let stays = conn.borrow_mut().admitted.as_mut().is_some_and(Admitted::has_spoken);
                    if !stays {
                        worker.drive(&conn, |session, _, _, out| session.handle_full(out));
                    }
                }
            }
            Heard::Fragments(count) => {
                worker.drive(&conn, |session, now, _, out| session.handle_fragments(now, count, out));
            }
            Heard::Said(Ok(Message::Ping(_) | Message::Pong(_))) => {
                worker.drive(&conn, |session, now, _, out| session.handle_control(now, out));
            }
            Heard::Said(Ok(Message::Text(_) | Message::Frame(_))) => {
                worker.drive(&conn, |session, _, _, out| session.handle_malformed("text message", out));
            }
            Heard::Said(Err(WsError::Capacity(CapacityError::MessageTooLong { .. }))) => {
                worker.drive(&conn, |session, _, _, out| session.handle_too_large(out));
            }
            Heard::Said(Err(error @ (WsError::Protocol(_) | WsError::Utf8(_) | WsError::Capacity(_)))) => {
                // A socket that ends without a closing handshake is a protocol error here, but nothing that the client
                // said.
                if is_just_gone(&error) {
                    worker.drive(&conn, |session, _, _, out| session.handle_socket_lost(out));
                } else {
                    worker.drive(&conn, |session, _, _, out| session.handle_malformed(&error.to_string(), out));
                }
            }
            Heard::Said(Ok(Message::Close(_))) => {
                worker.drive(&conn, |session, _, _, out| session.handle_socket_lost(out));
                Box::pin(farewell::answer_close(&conn)).await;
            }
            Heard::Said(Err(_)) => {
                worker.drive(&conn, |session, _, _, out| session.handle_socket_lost(out));
            }
            Heard::End(Ending::Refused(refusal)) => {
                worker.shared.counters.refused(refusal.code);
                // Boxed, or every reader would have room for it.
                Box::pin(farewell::say(&conn, refusal)).await;
                break;
            }
            Heard::End(Ending::Lost) => {
                // Does nothing if the loss was what ended it.
                worker.drive(&conn, |session, _, _, out| session.handle_socket_lost(out));
                break;
            }
        }
    }
    // A socket that cannot be told so has ended.
    let _ = conn.borrow().ws.get_ref().socket().tune_for_farewell();
    worker.left();
}

fn is_just_gone(error: &WsError) -> bool {
    use tokio_tungstenite::tungstenite::error::ProtocolError;
    matches!(error, WsError::Protocol(ProtocolError::ResetWithoutClosingHandshake))
}
