//! WebSocket frames that arrive in pieces. The edge's own parser must read and answer exactly as the library does.

use std::task::{Context, Poll, Waker};

use futures::{FutureExt, StreamExt};
use marchland_types::limits::HELLO_MAX_BYTES;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::protocol::{Role, WebSocketConfig};
use tokio_tungstenite::tungstenite::{self, Message};

use crate::inbound::{Inbound, poll_message};
use crate::pieces;
use crate::player_stream::PlayerStream;

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let frame = |first: u8, payload: &[u8]| [&[first, 0x80 | payload.len() as u8, 1, 2, 3, 4][..], payload].concat();
    let (short, ping) = (frame(0x82, b"a command"), frame(0x89, b"ping"));
    // Each comes between short messages. Some of those then look like one, but are not.
    let cases = [
        vec![frame(0x82, b""), frame(0x82, &[7; 125]), short.repeat(40)],
        vec![frame(0x02, b"in "), ping.clone(), frame(0x80, b"parts")],
        vec![frame(0x02, b"unfinished"), ping],
        vec![frame(0x82, &short)[..6].to_vec()],
        vec![vec![0x82]],
        vec![[&[0x82, 0xfe, 0, 124, 1, 2, 3, 4][..], &[7; 124]].concat()],
        vec![vec![0x82, 1, 0, 0, 0, 0, 0]],
        vec![frame(0xc2, b"compressed")],
        vec![frame(0x88, b"")],
    ];
    let around = vec![short; 2];
    cases.map(|case| pieces::join([&around[..], &case, &around].concat().iter().map(Vec::as_slice))).into()
}

type Next = Poll<Option<tungstenite::Result<Message>>>;

/// Returns the messages up to the first close or error, and the bytes that the client has received.
fn play(
    data: &[u8],
    mut client: DuplexStream,
    mut poll: impl FnMut(&mut Context<'_>) -> Next,
) -> (Vec<String>, Vec<u8>) {
    let (mut read, mut answers) = (Vec::new(), Vec::new());
    'pieces: for piece in pieces::split(data) {
        client.write_all(piece).now_or_never().expect("there is room").expect("it is open");
        while let Poll::Ready(next) = poll(&mut Context::from_waker(Waker::noop())) {
            read.push(format!("{next:?}"));
            if matches!(next, None | Some(Err(_) | Ok(Message::Close(_)))) {
                break 'pieces;
            }
        }
    }
    client.read_to_end(&mut answers).now_or_never();
    (read, answers)
}

pub(crate) fn run(data: &[u8]) {
    let config = Some(WebSocketConfig::default().read_buffer_size(64).max_frame_size(Some(HELLO_MAX_BYTES)));
    let (client, server) = tokio::io::duplex(data.len() + 1);
    let mut ws = WebSocketStream::from_raw_socket(server, Role::Server, config).now_or_never().expect("no I/O");
    let expected = play(data, client, |cx| ws.poll_next_unpin(cx));

    let (client, server) = tokio::io::duplex(data.len() + 1);
    let server = Inbound::new(PlayerStream::Plain(server), &[]);
    let mut ws = WebSocketStream::from_raw_socket(server, Role::Server, config).now_or_never().expect("no I/O");
    let found = play(data, client, |cx| {
        loop {
            let next = poll_message(&mut ws, cx);
            if ws.get_mut().take_fragments() == 0 || next.is_ready() {
                return next;
            }
        }
    });
    assert_eq!(found, expected);
}
