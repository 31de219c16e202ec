//! Behind a proxy, players count for their own addresses, and nobody else can say whose theirs is.

use std::net::{Ipv4Addr, SocketAddr};

use crate::hostile::{Raw, message};
use crate::support::*;
use futures::{SinkExt, StreamExt};
use marchland_edge::{Edge, EdgeLimits, EdgeOptions, NamedBy, Proxies};
use marchland_proto::client::{Hello, ServerMessage, SignIn, client_message, hello::How, server_message::Body};
use marchland_proto::codes::Code;
use prost::Message as _;
use tokio::io::AsyncWriteExt;
use tokio::net::{TcpSocket, TcpStream};
use tokio_tungstenite::tungstenite::client::IntoClientRequest;

const PROXY: u8 = 77;

/// An edge that takes two players from an address, and knows the proxy.
async fn edge(world: &World, named_by: NamedBy) -> Edge {
    let limits = EdgeLimits { connections_per_address_max: 2, ..EdgeLimits::default() };
    let proxies = Proxies { networks: vec![format!("127.0.0.{PROXY}").parse().unwrap()], named_by, are_required: true };
    world.edge(EdgeOptions { limits, proxies, ..world.options() }).await
}

/// A socket that comes from another address of this machine.
async fn from(last: u8, to: SocketAddr) -> TcpStream {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind((Ipv4Addr::new(127, 0, 0, last), 0).into()).unwrap();
    socket.connect(to).await.unwrap()
}

/// Signs a player in. Returns the code of the refusal, if any, and the connection.
async fn enter(stream: TcpStream, forwarded_for: &str, name: &str) -> (Option<Code>, Raw) {
    let mut request = "ws://edge/".into_client_request().unwrap();
    for (field, value) in [("sec-websocket-protocol", "marchland.v1"), ("x-forwarded-for", forwarded_for)] {
        request.headers_mut().insert(field, value.parse().unwrap());
    }
    let (mut ws, _) = tokio_tungstenite::client_async(request, stream).await.unwrap();
    let how = How::SignIn(SignIn { token: "token".into(), character_name: name.into() });
    let hello = Hello { protocol_version: 1, how: Some(how), ..Hello::default() };
    // One that there is no room for is refused whatever it says.
    let _ = ws.send(message(client_message::Body::Hello(hello))).await;
    let first = ServerMessage::decode(ws.next().await.unwrap().unwrap().into_data()).unwrap();
    let refused = match first.body {
        Some(Body::Welcome(_)) => None,
        Some(Body::Refused(refused)) => Some(Code::from_u32(refused.code).unwrap()),
        other => panic!("{other:?}"),
    };
    (refused, ws)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn x_forwarded_for_is_believed_of_a_named_proxy_alone() {
    let world = World::start(3).await;
    let edge = edge(&world, NamedBy::ForwardedFor).await;
    let at = edge.local_addr();
    let mut inside = Vec::new();
    for (last, forwarded_for, refused) in [
        (PROXY, "203.0.113.1", None),
        (PROXY, "203.0.113.1", None),
        (PROXY, "203.0.113.1", Some(Code::Full)),
        (PROXY, "203.0.113.2", None),
        // What a player invents stands before what the proxy says.
        (PROXY, "203.0.113.3, 203.0.113.1", Some(Code::Full)),
        (PROXY, "203.0.113.3", None),
        // A peer that is not a proxy counts against its own address.
        (1, "203.0.113.4", None),
        (1, "203.0.113.5", None),
        (1, "203.0.113.6", Some(Code::Full)),
    ] {
        let name = format!("player {}", inside.len());
        let (code, ws) = enter(from(last, at).await, forwarded_for, &name).await;
        assert_eq!(code, refused, "{name}, from {last} for {forwarded_for}");
        inside.push(ws);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn so_is_the_proxy_protocol() {
    let world = World::start(3).await;
    let edge = edge(&world, NamedBy::ProxyProtocol).await;
    let at = edge.local_addr();
    let mut inside = Vec::new();
    for (client, refused) in [(1, None), (1, None), (1, Some(Code::Full)), (2, None)] {
        let mut stream = from(PROXY, at).await;
        stream.write_all(format!("PROXY TCP4 203.0.113.{client} 10.0.0.1 40000 443\r\n").as_bytes()).await.unwrap();
        let name = format!("player {}", inside.len());
        let (code, ws) = enter(stream, "203.0.113.9", &name).await;
        assert_eq!(code, refused, "{name}, for {client}");
        inside.push(ws);
    }
    let (code, _ws) = enter(from(1, at).await, "203.0.113.1", "another player").await;
    assert_eq!(code, None, "only a proxy must send a header first");
}
