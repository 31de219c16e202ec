//! How connections begin and end: silent ones keep nobody out, a refusal can be read, a close is answered.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use crate::hostile::{hello, message, playing, raw};
use crate::support::*;
use futures::{SinkExt, StreamExt};
use marchland_edge::{EdgeLimits, EdgeOptions};
use marchland_proto::client::{Ping, ServerMessage, client_message::Body, server_message};
use marchland_proto::codes::Code;
use marchland_types::soak::latency_bound;
use prost::Message as _;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpSocket, TcpStream};
use tokio::time::{Instant, sleep, timeout};
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::protocol::CloseFrame;

/// A socket that comes from another address of this machine.
async fn from(last: u8, to: SocketAddr) -> TcpStream {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind((Ipv4Addr::new(127, 0, 0, last), 0).into()).unwrap();
    socket.connect(to).await.unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn silent_sockets_and_rubbish_from_one_address_keep_nobody_else_out() {
    const FLOOD: u8 = 66;
    let world = World::start(3).await;
    let limits =
        EdgeLimits { connections_max: 60, connections_per_address_max: 60, handshakes_max: 8, ..EdgeLimits::default() };
    let edge = world.edge(EdgeOptions { limits, ..world.options() }).await;
    let at = edge.local_addr();
    let mut there = join(at, "there before").await.unwrap();
    let mut silent = Vec::new();
    for _ in 0..200 {
        silent.push(from(FLOOD, at).await);
    }
    let flood = tokio::spawn(async move {
        loop {
            let mut stream = from(FLOOD, at).await;
            let _ = stream.write_all(b"\x16\x03\x01rubbish\r\n\r\n").await;
            silent.push(from(FLOOD, at).await);
            // As many as this process can hold.
            silent.remove(0);
            sleep(Duration::from_millis(5)).await;
        }
    });
    let mut players = Vec::new();
    for number in 0..40 {
        let began = Instant::now();
        players.push(join(at, &format!("player {number}")).await.unwrap());
        assert!(began.elapsed() < latency_bound(2000), "player {number} waits for {:?}", began.elapsed());
    }
    // And they come back, as after a change of network.
    for player in &mut players {
        let login = marchland_edge::client::Login::Resume(player.resume_key());
        *player = connect(at, &login).await.unwrap();
    }
    until(&mut there, "others in view", |client| client.view.newest().visible == 32).await;
    assert!(!flood.is_finished());
    flood.abort();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_bad_handshake_is_answered_by_http_and_connection_may_stand_on_two_lines() {
    let world = World::start(3).await;
    let edge = world.edge(world.options()).await;
    let ask = async |version: &str, connection: &str| {
        let mut stream = TcpStream::connect(edge.local_addr()).await.unwrap();
        let request = format!(
            "GET / HTTP/1.1\r\nHost: x\r\nUpgrade: websocket\r\n{connection}Sec-WebSocket-Version: {version}\r\n\
             Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Protocol: marchland.v1\r\n\r\n"
        );
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut answer = vec![0; 1024];
        let read = timeout(latency_bound(2000), stream.read(&mut answer)).await.expect("an answer").unwrap();
        String::from_utf8_lossy(&answer[..read]).into_owned()
    };
    assert!(ask("13", "Connection: keep-alive\r\nConnection: Upgrade\r\n").await.starts_with("HTTP/1.1 101"));
    assert!(ask("13", "Connection: close\r\n").await.starts_with("HTTP/1.1 400"));
    let old = ask("8", "Connection: Upgrade\r\n").await;
    assert!(old.starts_with("HTTP/1.1 426") && old.contains("Sec-WebSocket-Version: 13\r\n"), "{old}");
    let (mut client, began) = (TcpStream::connect(edge.local_addr()).await.unwrap(), Instant::now());
    client.write_all(b"GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n").await.unwrap();
    let mut answer = String::new();
    client.read_to_string(&mut answer).await.unwrap();
    assert!(answer.starts_with("HTTP/1.1 400") && began.elapsed() < latency_bound(1000), "{answer}");
}

/// What is refused, and how it is told: the message, then nothing until the client has had time to read it, then the
/// close with the reason.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_refusal_can_be_read_before_the_close_comes() {
    let world = World::start(3).await;
    let edge = world.edge(world.options()).await;
    let refused = async || {
        let mut ws = raw(edge.local_addr(), Some("marchland.v1")).await.unwrap();
        ws.send(hello("stolen")).await.unwrap();
        let Some(Ok(Message::Binary(bytes))) = ws.next().await else { panic!("no refusal") };
        let Some(server_message::Body::Refused(refused)) = ServerMessage::decode(bytes).unwrap().body else { panic!() };
        (ws, refused, Instant::now())
    };
    let (mut ws, why, told) = refused().await;
    let Some(Ok(Message::Close(Some(close)))) = ws.next().await else { panic!("no close") };
    assert!((Duration::from_millis(200)..latency_bound(1_000)).contains(&told.elapsed()), "{:?}", told.elapsed());
    assert_eq!((u16::from(close.code), close.reason.as_str()), (4000 + Code::BadToken as u16, why.reason.as_str()));
    // A client that closes by itself is answered at once.
    let (mut ws, _, told) = refused().await;
    ws.close(Some(CloseFrame { code: 1000.into(), reason: "read".into() })).await.unwrap();
    let Some(Ok(Message::Close(Some(close)))) = ws.next().await else { panic!("no answer") };
    assert_eq!((u16::from(close.code), close.reason.as_str()), (1000, "read"));
    assert!(told.elapsed() < latency_bound(200), "{:?}", told.elapsed());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_close_is_answered_whatever_came_before() {
    let world = World::start(3).await;
    let edge = world.edge(world.options()).await;
    let mut ws = playing(edge.local_addr()).await;
    ws.send(message(Body::Ping(Ping { client_ms: 1 }))).await.unwrap();
    ws.close(None).await.unwrap();
    let answered = async {
        while let Some(message) = ws.next().await {
            if let Message::Close(_) = message.expect("no reset") {
                return true;
            }
        }
        false
    };
    assert!(timeout(latency_bound(2000), answered).await.expect("in time"), "no answer to a close");
    // A frame of a reserved kind, and then a close.
    let mut ws = playing(edge.local_addr()).await;
    ws.get_mut().write_all(&[0x83, 0x80, 0, 0, 0, 0]).await.unwrap();
    ws.close(None).await.unwrap();
    let mut heard = Vec::new();
    let ended = async {
        while let Some(message) = ws.next().await {
            match message.expect("no reset") {
                Message::Close(close) => return close.map(|close| u16::from(close.code)),
                Message::Binary(bytes) => heard.extend(ServerMessage::decode(bytes).unwrap().body),
                _ => {}
            }
        }
        None
    };
    assert_eq!(timeout(latency_bound(3000), ended).await.expect("in time"), Some(4000 + Code::Malformed as u16));
    let refused = |body: &server_message::Body| match body {
        server_message::Body::Refused(why) => why.code == Code::Malformed as u32,
        _ => false,
    };
    assert!(heard.iter().any(refused), "{heard:?}");
}
