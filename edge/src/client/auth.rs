//! Requests to the `/auth/v1` API of an edge, for the simulator, tests and benchmarks. The caller sets the timeout.

use std::io;

use marchland_proto::net::Transport;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use super::{ClientOptions, open};

/// Asks the edge at `host:port`, and returns the status and the body. `route` is a method and a path, such as
/// `POST /sign-in`.
pub async fn auth_request<T: Transport>(
    (transport, address, options): (&T, &str, &ClientOptions),
    route: &str,
    token: &str,
    body: &str,
) -> io::Result<(u16, String)> {
    auth_request_on(open(transport, address, options).await?, route, token, body).await
}

/// The same on a new connection.
pub async fn auth_request_on(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    route: &str,
    token: &str,
    body: &str,
) -> io::Result<(u16, String)> {
    let (route, length, mut reply) = (route.replacen(" /", " /auth/v1/", 1), body.len(), String::new());
    let head = format!("{route} HTTP/1.1\r\nHost: edge\r\nAuthorization: Bearer {token}\r\nContent-Length: {length}");
    stream.write_all(format!("{head}\r\n\r\n{body}").as_bytes()).await?;
    stream.flush().await?;
    // An edge closes the connection after one reply.
    stream.read_to_string(&mut reply).await?;
    let parsed = || Some((reply.split(' ').nth(1)?.parse().ok()?, reply.split_once("\r\n\r\n")?.1.to_owned()));
    parsed().ok_or_else(|| io::ErrorKind::UnexpectedEof.into())
}
