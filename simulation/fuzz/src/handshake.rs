//! The first bytes of a player's socket: a proxy's header, an HTTP request that becomes a WebSocket, and its frames.

use std::future::poll_fn;
use std::net::Ipv4Addr;
use std::pin::Pin;
use std::sync::LazyLock;
use std::task::Poll;

use futures::Stream;
use marchland_types::limits::HELLO_MAX_BYTES;
use tokio::runtime::{Builder, Runtime};
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;

use crate::edge::proxy::{NamedBy, Proxies};
use crate::edge::upgrade::upgrade;
use crate::player_stream::PlayerStream;

const REQUEST: &str = "GET / HTTP/1.1\r\nHost: x\r\nConnection: keep-alive\r\nConnection: Upgrade\r\n\
                       Upgrade: websocket\r\n\
                       Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\
                       Sec-WebSocket-Protocol: marchland.v1\r\n\r\n";

static RUNTIME: LazyLock<Runtime> =
    LazyLock::new(|| Builder::new_current_thread().enable_time().build().expect("a runtime"));

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let frame = |first: u8, payload: &[u8]| [&[first, 0x80 | payload.len() as u8, 0, 0, 0, 0][..], payload].concat();
    let after = |frames: Vec<Vec<u8>>| [REQUEST.as_bytes().to_vec(), frames.concat()].concat();
    vec![
        after(vec![frame(0x82, &crate::client::sign_in()), frame(0x89, b"ping"), frame(0x88, &[3, 232])]),
        after(vec![frame(0x02, b"in "), frame(0x00, b""), frame(0x80, b"parts")]),
        REQUEST.replace("13", "8").into_bytes(),
        REQUEST.replace("Host: x", "Host: x\r\nX-Forwarded-For: [2001:db8::1]:80, 127.0.0.2").into_bytes(),
        b"PROXY TCP4 192.0.2.1 192.0.2.2 1 2\r\n".into(),
        [&b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0c"[..], &[1; 12]].concat(),
    ]
}

pub(crate) fn run(data: &[u8]) {
    let proxies =
        |named_by| Proxies { networks: vec!["127.0.0.0/8".parse().expect("a network")], named_by, are_required: false };
    let from = Ipv4Addr::LOCALHOST.into();
    RUNTIME.block_on(async {
        drop(proxies(NamedBy::ProxyProtocol).read_first(from, &mut &*data).await);
        let stream = PlayerStream::Plain(tokio::io::join(data, tokio::io::sink()));
        let config = WebSocketConfig::default()
            .read_buffer_size(1024)
            .max_message_size(Some(HELLO_MAX_BYTES))
            .max_frame_size(Some(HELLO_MAX_BYTES));
        let Ok((mut ws, _)) =
            upgrade((Vec::new(), stream), config, |fields| proxies(NamedBy::ForwardedFor).read_fields(from, fields))
                .await
        else {
            return;
        };
        // Every message takes a byte at least.
        for _ in 0..=data.len() {
            let heard = poll_fn(|cx| {
                if ws.get_mut().take_fragments() > 0 {
                    return Poll::Ready(true);
                }
                Pin::new(&mut ws).poll_next(cx).map(|message| matches!(message, Some(Ok(_))))
            });
            if !heard.await {
                return;
            }
        }
        panic!("more messages than bytes");
    });
}
