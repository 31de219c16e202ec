//! The WebSocket handshake, as browsers and proxies send it, and an HTTP response to any other request.
//!
//! The library checks the request and writes the response. What is done here is what it leaves out: fields that stand
//! on several lines count as one (RFC 9110, section 5.3), and a request that is no handshake of ours is told so,
//! where the library just closes.

use std::io;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::error::{Error as WsError, ProtocolError};
use tokio_tungstenite::tungstenite::handshake::machine::TryParse;
use tokio_tungstenite::tungstenite::handshake::server::{Request, Response, create_response, write_response};
use tokio_tungstenite::tungstenite::http::header::{CONNECTION, HeaderName, SEC_WEBSOCKET_PROTOCOL, UPGRADE};
use tokio_tungstenite::tungstenite::http::{HeaderMap, HeaderValue, StatusCode};
use tokio_tungstenite::tungstenite::protocol::{Role, WebSocketConfig};

use crate::SUBPROTOCOL;
use crate::inbound::Inbound;
use crate::player_stream::PlayerStream;

/// Longest head of a request: cookies and what proxies add.
const HEAD_MAX_BYTES: usize = 64 * 1024;
/// Read at a time.
const READ_BYTES: usize = 2 * 1024;
/// Time for a client to read why it was refused, and to close.
const READ_ANSWER: Duration = Duration::from_millis(250);
/// Of what a refused client still sends, so much is read: a socket with unread data in it is reset, and its answer
/// lost.
const DISCARD_MAX_BYTES: usize = 1024 * 1024;

/// An HTTP answer that is no agreement.
#[derive(Debug, PartialEq, Eq)]
struct No {
    status: StatusCode,
    reason: String,
}

impl No {
    fn bad(reason: impl Into<String>) -> Self {
        Self { status: StatusCode::BAD_REQUEST, reason: reason.into() }
    }

    fn head_and_body(&self) -> String {
        let Self { status, reason } = self;
        // RFC 9110, section 15.5.22: 426 says what to upgrade to; RFC 6455, section 4.4: and in which version.
        let upgrade = match *status {
            StatusCode::UPGRADE_REQUIRED => {
                "Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\nConnection: Upgrade, close\r\n"
            }
            _ => "Connection: close\r\n",
        };
        let length = reason.len() + 1;
        format!(
            "HTTP/1.1 {status}\r\n{upgrade}Content-Type: text/plain; charset=utf-8\r\n\
             Content-Length: {length}\r\n\r\n{reason}\n"
        )
    }
}

/// Agrees to a client's handshake, and returns what `look` found in its fields. An error was told to the client, if
/// there was one to tell. `start` was read from the stream already, and is shorter than [`READ_BYTES`].
pub(crate) async fn upgrade<S: AsyncRead + AsyncWrite + Unpin, F>(
    (start, mut stream): (Vec<u8>, PlayerStream<S>),
    config: WebSocketConfig,
    look: impl FnOnce(&HeaderMap) -> F,
) -> io::Result<(WebSocketStream<Inbound<S>>, F)> {
    let agreed = match read_request(&mut start.as_slice().chain(&mut stream)).await? {
        Ok((request, rest)) => {
            let found = look(request.headers());
            answer(request).map(|response| (response, rest, found))
        }
        Err(no) => Err(no),
    };
    match agreed {
        Ok((response, rest, found)) => {
            let mut bytes = Vec::new();
            write_response(&mut bytes, &response).map_err(io::Error::other)?;
            stream.write_all(&bytes).await?;
            stream.flush().await?;
            let inbound = Inbound::new(stream, &rest);
            Ok((WebSocketStream::from_partially_read(inbound, rest, Role::Server, Some(config)).await, found))
        }
        Err(no) => {
            stream.write_all(no.head_and_body().as_bytes()).await?;
            stream.shutdown().await?;
            // In time or not: the connection is dropped either way.
            let _ = tokio::time::timeout(READ_ANSWER, discard(&mut stream)).await;
            Err(io::Error::new(io::ErrorKind::InvalidData, format!("answered {}: {}", no.status, no.reason)))
        }
    }
}

/// Reads until the other end closes, or has sent too much.
async fn discard<S: AsyncRead + Unpin>(stream: &mut S) {
    let mut scratch = [0; 1024];
    let mut left = DISCARD_MAX_BYTES;
    while let Ok(read @ 1..) = stream.read(&mut scratch).await {
        let Some(fewer) = left.checked_sub(read) else { return };
        left = fewer;
    }
}

/// The head of the request, and what came after it.
async fn read_request<S: AsyncRead + Unpin>(stream: &mut S) -> io::Result<Result<(Request, Vec<u8>), No>> {
    let mut head = Vec::with_capacity(READ_BYTES);
    loop {
        let before = head.len();
        head.reserve(READ_BYTES);
        if stream.read_buf(&mut head).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        // Looked at when it may be complete, and once at the beginning: what is no HTTP shows there.
        if before > 0 && !has_empty_line(&head[before.saturating_sub(3)..]) && head.len() <= HEAD_MAX_BYTES {
            continue;
        }
        match Request::try_parse(&head) {
            Ok(Some((length, request))) if length <= HEAD_MAX_BYTES => {
                return Ok(Ok((request, head.split_off(length))));
            }
            Ok(None) if head.len() <= HEAD_MAX_BYTES => {}
            Ok(_) => return Ok(Err(No::bad(format!("the request headers exceed {HEAD_MAX_BYTES} bytes")))),
            Err(error) => return Ok(Err(No::bad(error.to_string()))),
        }
    }
}

fn has_empty_line(bytes: &[u8]) -> bool {
    bytes.windows(2).any(|two| two == b"\n\n") || bytes.windows(3).any(|three| three == b"\n\r\n")
}

/// Agrees to the handshake and the subprotocol, or says why not.
fn answer(mut request: Request) -> Result<Response, No> {
    let connection = values(&request, &CONNECTION).collect::<Vec<_>>().join(", ");
    if let Ok(joined) = HeaderValue::from_str(&connection) {
        request.headers_mut().insert(CONNECTION, joined);
    }
    if values(&request, &UPGRADE).any(|value| value.eq_ignore_ascii_case("websocket")) {
        request.headers_mut().insert(UPGRADE, HeaderValue::from_static("websocket"));
    }
    let mut response = create_response(&request).map_err(|error| match error {
        WsError::Protocol(ProtocolError::MissingSecWebSocketVersionHeader) => {
            No { status: StatusCode::UPGRADE_REQUIRED, reason: "WebSocket version 13 expected".into() }
        }
        error => No::bad(error.to_string()),
    })?;
    if !values(&request, &SEC_WEBSOCKET_PROTOCOL).any(|offered| offered == SUBPROTOCOL) {
        return Err(No::bad(format!("subprotocol {SUBPROTOCOL} expected")));
    }
    response.headers_mut().insert(SEC_WEBSOCKET_PROTOCOL, HeaderValue::from_static(SUBPROTOCOL));
    Ok(response)
}

/// The members of a list, on however many lines it stands.
fn values<'a>(request: &'a Request, name: &HeaderName) -> impl Iterator<Item = &'a str> {
    let lines = request.headers().get_all(name).into_iter().filter_map(|line| line.to_str().ok());
    lines.flat_map(|line| line.split(',')).map(str::trim).filter(|value| !value.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: &str = "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n";
    const OURS: &str = "Sec-WebSocket-Protocol: marchland.v1\r\n";
    const UPGRADE: &str = "Upgrade: websocket\r\nConnection: Upgrade\r\n";

    /// The status that a request is answered with.
    async fn status(request: &str) -> u16 {
        let mut bytes = request.as_bytes();
        let read = read_request(&mut bytes).await.expect("a whole request");
        match read.and_then(|(request, _)| answer(request)) {
            Ok(response) => {
                assert_eq!(response.headers()[SEC_WEBSOCKET_PROTOCOL], SUBPROTOCOL);
                response.status().as_u16()
            }
            Err(no) => {
                let text = no.head_and_body();
                assert!(text.starts_with(&format!("HTTP/1.1 {}", no.status.as_u16())), "{text}");
                assert_eq!(text.contains("Sec-WebSocket-Version: 13\r\n"), no.status.as_u16() == 426, "{text}");
                no.status.as_u16()
            }
        }
    }

    #[tokio::test]
    async fn handshakes_as_browsers_and_proxies_send_them() {
        let version = "Sec-WebSocket-Version: 13\r\n";
        let get = |fields: &[&str]| format!("GET /games/ws?region=eu HTTP/1.1\r\nHost: x\r\n{}\r\n", fields.concat());
        let good = |more: &str| get(&[UPGRADE, KEY, version, OURS, more]);
        for (request, expected) in [
            (good(""), 101),
            (get(&["Upgrade: websocket\r\nConnection: keep-alive, Upgrade\r\n", KEY, version, OURS]), 101),
            (
                get(&["Connection: keep-alive\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n", KEY, version, OURS]),
                101,
            ),
            (get(&["upgrade: h2c\r\nupgrade: WebSocket\r\nconnection: upgrade\r\n", KEY, version, OURS]), 101),
            (get(&[UPGRADE, KEY, version, "Sec-WebSocket-Protocol: chat\r\n", OURS]), 101),
            (get(&[UPGRADE, KEY, version, "Sec-WebSocket-Protocol: chat,marchland.v1,\r\n"]), 101),
            (good(&format!("Cookie: a={}\r\n", "x".repeat(32 * 1024))), 101),
            (good("Sec-WebSocket-Extensions: permessage-deflate\r\n"), 101),
            (good(&"X-Proxy: v\r\n".repeat(80)), 101),
            (good(&format!("Cookie: a={}\r\n", "x".repeat(80 * 1024))), 400),
            (good(&"X-Proxy: v\r\n".repeat(130)), 400),
            (get(&[UPGRADE, KEY, version]), 400),
            (get(&[UPGRADE, KEY, version, "Sec-WebSocket-Protocol: marchland.v2\r\n"]), 400),
            (get(&[UPGRADE, version, OURS]), 400),
            (get(&[UPGRADE, KEY, OURS]), 426),
            (get(&[UPGRADE, KEY, "Sec-WebSocket-Version: 8\r\n", OURS]), 426),
            (get(&[]), 400),
            (good("").replace("GET", "HEAD"), 400),
            (good("").replace("HTTP/1.1", "HTTP/1.0"), 400),
            (format!("PROXY TCP4 203.0.113.9 127.0.0.1 40000 443\r\n{}", good("")), 400),
            ("\u{1}\u{2}\u{3}".into(), 400),
        ] {
            assert_eq!(status(&request).await, expected, "{}", &request[..request.len().min(300)]);
        }
    }

    #[tokio::test]
    async fn a_request_in_pieces_is_one_and_what_follows_it_is_kept() {
        let request = format!("GET / HTTP/1.1\r\n{UPGRADE}{KEY}{OURS}\r\nmore");
        for size in [1, 2, 7, 50] {
            let (mut client, mut server) = tokio::io::duplex(size);
            let (sent, read) = tokio::join!(client.write_all(request.as_bytes()), async {
                let (read, mut rest) = read_request(&mut server).await.unwrap().unwrap();
                while rest.len() < 4 {
                    server.read_buf(&mut rest).await.unwrap();
                }
                (read.headers().len(), rest)
            });
            sent.unwrap();
            assert_eq!(read, (4, b"more".to_vec()));
        }
    }
}
