//! Serves `/auth/v1` on the players' port, by passing each request to a node with replicas.
//!
//! An edge has no keys and keeps nothing. A connection carries one request, and counts as one without a `Hello`.

use std::convert::Infallible;
use std::io;
use std::net::IpAddr;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, Response, header};
use hyper_util::rt::TokioIo;
use marchland_proto::cluster::auth_client::AuthClient;
use marchland_proto::cluster::{AuthReply, AuthRequest};
use marchland_proto::net::{ClusterClient, Transport};
use marchland_proto::trace::{Span, traced};
use marchland_types::NodeId;
use marchland_types::seam::{Clock, Entropy};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite};
use tokio::time::timeout;

use crate::worker::Worker;

/// A proxy may put its own path before this.
const PREFIX: &str = "/auth/v1/";
const FIRST_LINE_MAX_BYTES: usize = 1024;
/// Room for a token of the studio's site, and for cookies.
const HEAD_MAX_BYTES: usize = 64 * 1024;
const BODY_MAX_BYTES: usize = 16 * 1024;
/// Longer than a node waits for a password's turn and then for the realm.
const ANSWER_WITHIN: Duration = Duration::from_secs(15);
const CONNECTION_LIFE: Duration = ANSWER_WITHIN.saturating_add(Duration::from_secs(5));

/// Reads until the first line of a request is complete, or cannot be one.
pub(crate) async fn first_line(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<Vec<u8>> {
    let mut line = Vec::new();
    while line.len() < FIRST_LINE_MAX_BYTES && line.iter().all(|byte: &u8| !byte.is_ascii_control()) {
        let room = (FIRST_LINE_MAX_BYTES - line.len()) as u64;
        line.reserve(room as usize);
        if (&mut *stream).take(room).read_buf(&mut line).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
    Ok(line)
}

/// Whether a request that starts with these bytes is for this API.
pub(crate) fn is_wanted(start: &[u8]) -> bool {
    let path = start.split(|byte| b" ?".contains(byte)).nth(1).unwrap_or_default();
    path.windows(PREFIX.len()).any(|part| part == PREFIX.as_bytes())
}

/// An error in the form that the API's own errors have. The texts need no escaping.
fn problem(status: u32, code: &str, error: &str) -> AuthReply {
    AuthReply { status, body: format!(r#"{{"code":"{code}","error":"{error}"}}"#), ..AuthReply::default() }
}

impl<T: Transport, C: Clock, E: Entropy> Worker<T, C, E> {
    /// Answers the request that begins with `start`. `client` is its sender, unless a proxy names another in a header.
    /// The request is refused unless the connection `is_private` enough for passwords and tokens.
    pub(crate) async fn serve_auth(
        &self,
        start: Vec<u8>,
        stream: impl AsyncRead + AsyncWrite,
        client: IpAddr,
        is_private: bool,
    ) {
        let (read, write) = tokio::io::split(stream);
        let stream = TokioIo::new(tokio::io::join(start.as_slice().chain(read), write));
        let service = service_fn(|request| async move {
            // A player's `traceparent` is ignored, or anybody could override the sampling.
            let span = Span::root("edge.auth", None);
            let reply = span.around(self.reply(request, client, is_private)).await;
            span.set("marchland.status", reply.status);
            span.fail_if(reply.status >= 500);
            Ok::<_, Infallible>(response(reply))
        });
        let mut http = http1::Builder::new();
        http.keep_alive(false).half_close(true).auto_date_header(false).max_buf_size(HEAD_MAX_BYTES);
        if let Ok(Err(error)) = timeout(CONNECTION_LIFE, http.serve_connection(stream, service)).await {
            tracing::debug!(%client, %error, "player: HTTP request failed");
        }
    }

    async fn reply(&self, request: Request<Incoming>, from: IpAddr, is_private: bool) -> AuthReply {
        let (head, body) = request.into_parts();
        if head.method == Method::OPTIONS {
            return AuthReply { status: 204, ..AuthReply::default() };
        }
        let Ok(body) = Limited::new(body, BODY_MAX_BYTES).collect().await else {
            return problem(413, "too_large", &format!("the body is incomplete or exceeds {BODY_MAX_BYTES} bytes"));
        };
        if !is_private {
            return problem(403, "disabled", "this needs TLS: connect through a proxy that is listed in edge.proxies");
        }
        let client = self.shared.options.proxies.read_fields(from, &head.headers).unwrap_or(from);
        let authorization = head.headers.get(header::AUTHORIZATION).map(|value| value.as_bytes()).unwrap_or_default();
        let id = head.uri.query().unwrap_or_default().split('&').find_map(|pair| pair.strip_prefix("request="));
        let request = AuthRequest {
            request: id.unwrap_or_default().to_owned(),
            method: head.method.to_string(),
            path: format!("/{}", head.uri.path().split_once(PREFIX).unwrap_or_default().1),
            authorization: String::from_utf8_lossy(authorization).into_owned(),
            body: body.to_bytes(),
            address: client.to_string(),
        };
        let unavailable = |why| AuthReply { retry_after_s: 1, ..problem(503, "unavailable", why) };
        let Some(node) = self.node_for(client) else { return unavailable("this edge cannot reach the world") };
        match timeout(ANSWER_WITHIN, AuthClient::over(self.channel(node)).http(traced(request))).await {
            Ok(Ok(reply)) => reply.into_inner(),
            Ok(Err(_)) | Err(_) => unavailable("the world did not respond; the request may have taken effect"),
        }
    }

    /// A node counts what each address does, so an address keeps to one node.
    fn node_for(&self, client: IpAddr) -> Option<NodeId> {
        let nodes: Vec<_> = self.nodes.borrow().iter().copied().filter(|node| self.is_reached(*node)).collect();
        let network = match client.to_canonical() {
            IpAddr::V4(address) => u64::from(address.to_bits()),
            IpAddr::V6(address) => (address.to_bits() >> 64) as u64,
        };
        let own = self.shared.options.own_node.filter(|own| self.nodes.borrow().contains(own));
        own.or_else(|| nodes.get(network.checked_rem(nodes.len() as u64)? as usize).copied())
    }
}

/// Any page may call the API, because no browser adds a token by itself.
fn response(AuthReply { status, body, retry_after_s, allow }: AuthReply) -> Response<Full<Bytes>> {
    let headers = [
        (header::CONTENT_TYPE, "application/json"),
        (header::CACHE_CONTROL, "no-store"),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::ACCESS_CONTROL_ALLOW_ORIGIN, "*"),
        (header::ACCESS_CONTROL_ALLOW_METHODS, "GET, POST, PATCH, DELETE"),
        (header::ACCESS_CONTROL_ALLOW_HEADERS, "Authorization, Content-Type"),
        (header::ACCESS_CONTROL_EXPOSE_HEADERS, "Retry-After"),
        (header::ACCESS_CONTROL_MAX_AGE, "7200"),
        (header::WWW_AUTHENTICATE, if status == 401 { "Bearer" } else { "" }),
        (header::ALLOW, &allow),
        (header::RETRY_AFTER, &if retry_after_s == 0 { String::new() } else { retry_after_s.to_string() }),
    ];
    let set = headers.into_iter().filter(|(_, value)| !value.is_empty());
    let response = set.fold(Response::builder().status(status as u16), |all, (name, value)| all.header(name, value));
    response.body(Full::new(body.into())).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_the_path_decides_whether_a_request_is_for_the_api() {
        for (request, expected) in [
            ("POST /auth/v1/sign-in HTTP/1.1\r\n", true),
            ("GET /games/eu/auth/v1/worlds?x=1 HTTP/1.1\r\n", true),
            ("GET /?next=/auth/v1/worlds HTTP/1.1\r\n", false),
            ("GET / HTTP/1.1\r\nReferer: /auth/v1/worlds\r\n", false),
            ("\u{1}\u{2}", false),
        ] {
            let (first, rest) = request.as_bytes().split_at(1);
            assert_eq!(is_wanted(&first_line(&mut first.chain(rest)).await.unwrap()), expected, "{request}");
        }
    }
}
