//! Serves the pages over any listener, and limits what a client can use up.
//!
//! Connections, size of a request's head, time for it and the life of a connection are limited.
//!
//! ```text
//! the first CONNECTIONS_MAX   have a place
//! WAITING_MAX more            are answered health probes at once, and anything else when there is a place
//! one more                    takes the room of the one that has waited longest, which is answered 503
//! REFUSED_MAX of those        make further clients wait in the listener's backlog
//! ```
//!
//! A load balancer therefore gets its health check answered even when other clients fill the port.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::future::Future;
use std::io;
use std::net::IpAddr;
use std::pin::pin;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Router};
use futures::StreamExt;
use hyper::Request;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use marchland_proto::net::{AcceptBackoff, Listener, skip_proxy_protocol};
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncWrite, BufReader};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::privacy::{self, Privacy};
use super::{Caller, PROBES, RESPOND_WITHIN};

/// Connections at once that are answered whatever they ask for.
pub const CONNECTIONS_MAX: usize = 64;
/// Connections beyond those.
pub const WAITING_MAX: usize = 32;
/// Connections that have lost their room, and stay open until they are told so.
const REFUSED_MAX: usize = 512;
/// How long one of those has to send its request and to read the refusal.
const REFUSED_WITHIN: Duration = Duration::from_secs(2);
/// Longest wait for a place: as long as idle strangers can hold one, and an answer takes.
const PLACE_WITHIN: Duration = Duration::from_secs(2 * RESPOND_WITHIN.as_secs());
/// Size of a request's head: the URL of `/play` may hold a token of 16 KiB.
const HEAD_MAX_BYTES: usize = 32 * 1024;
/// Fields of a request's head.
const FIELDS_MAX: usize = 64;
/// A connection is closed after this time, however busy: one that never reads its answer holds its place no longer.
const CONNECTION_LIFE: Duration = Duration::from_secs(30);
/// A later response closes its connection, and announces that. A close between two requests could cross the second.
const REUSED_FOR: Duration = Duration::from_secs(CONNECTION_LIFE.as_secs() - 2 * RESPOND_WITHIN.as_secs());
/// Time that answers under way have at shutdown.
const DRAIN: Duration = Duration::from_secs(1);

/// Serves `router` until `shutdown` resolves; then answers under way get one second.
pub async fn serve<L>(listener: L, router: Router, privacy: Privacy, shutdown: impl Future<Output = ()>)
where
    L: Listener,
    L::Stream: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let places = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    let mut waiting: VecDeque<Weak<Place>> = VecDeque::new();
    let (closing, closed) = watch::channel(false);
    let mut connections = JoinSet::new();
    let mut backoff = AcceptBackoff::new("pages");
    let mut shutdown = pin!(shutdown);
    loop {
        while connections.try_join_next().is_some() {}
        let is_full = connections.len() >= CONNECTIONS_MAX + WAITING_MAX + REFUSED_MAX;
        let accepted = tokio::select! {
            biased;
            () = &mut shutdown => break,
            _ = connections.join_next(), if is_full => continue,
            accepted = listener.accept(), if !is_full => accepted,
        };
        match accepted {
            Ok((stream, from)) => {
                let place = Arc::new(Place::new(&places));
                waiting.retain(|place| place.upgrade().is_some_and(|place| !place.is_taken()));
                if !place.is_taken() {
                    if waiting.len() >= WAITING_MAX
                        && let Some(oldest) = waiting.pop_front().and_then(|oldest| oldest.upgrade())
                    {
                        oldest.is_refused.send_replace(true);
                    }
                    waiting.push_back(Arc::downgrade(&place));
                }
                let served = one(stream, from.ip(), (router.clone(), privacy.clone()), place.clone(), closed.clone());
                connections.spawn(async move {
                    tokio::select! {
                        biased;
                        () = served => {}
                        () = place.refused_and_overdue() => {}
                    }
                });
            }
            Err(error) => backoff.pause(&error).await,
        }
    }
    drop(listener);
    closing.send_replace(true);
    let drained = async { while connections.join_next().await.is_some() {} };
    if tokio::time::timeout(DRAIN, drained).await.is_err() {
        connections.shutdown().await;
    }
}

/// A connection's place, which it may still wait for.
struct Place {
    places: Arc<Semaphore>,
    taken: Mutex<Option<OwnedSemaphorePermit>>,
    /// A newer connection has taken its room among the waiting ones.
    is_refused: watch::Sender<bool>,
}

impl Place {
    fn new(places: &Arc<Semaphore>) -> Self {
        Self {
            places: places.clone(),
            taken: Mutex::new(places.clone().try_acquire_owned().ok()),
            is_refused: watch::Sender::new(false),
        }
    }

    fn taken(&self) -> std::sync::MutexGuard<'_, Option<OwnedSemaphorePermit>> {
        self.taken.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn is_taken(&self) -> bool {
        self.taken().is_some()
    }

    /// Waits for it; tells whether there is one.
    async fn take(&self) -> bool {
        if self.is_taken() {
            return true;
        }
        let acquired = tokio::select! {
            biased;
            () = self.refused() => return false,
            acquired = tokio::time::timeout(PLACE_WITHIN, self.places.clone().acquire_owned()) => acquired,
        };
        let Ok(Ok(permit)) = acquired else { return false };
        *self.taken() = Some(permit);
        true
    }

    async fn refused(&self) {
        // This place has the sender, so waiting cannot fail.
        let _ = self.is_refused.subscribe().wait_for(|is_refused| *is_refused).await;
    }

    async fn refused_and_overdue(&self) {
        self.refused().await;
        tokio::time::sleep(REFUSED_WITHIN).await;
        // It got a place at the moment of its refusal.
        if self.is_taken() {
            std::future::pending::<()>().await;
        }
    }
}

async fn refuse(request: Request<Incoming>) -> Response {
    // Closing a socket with unread data resets it, and the client then loses the response.
    let mut body = axum::body::Body::new(request.into_body()).into_data_stream();
    let discard = async { while let Some(Ok(_)) = body.next().await {} };
    let _ = tokio::time::timeout(REFUSED_WITHIN / 2, discard).await;
    let headers = [(header::RETRY_AFTER, "1"), (header::CONNECTION, "close")];
    (StatusCode::SERVICE_UNAVAILABLE, headers, "all connections are in use, so nothing was done; try again\n")
        .into_response()
}

async fn answer(
    router: Router,
    place: Arc<Place>,
    opened: Instant,
    is_private: bool,
    request: Request<Incoming>,
) -> Result<Response, Infallible> {
    if !is_private && privacy::deals_with_secrets(request.uri().path()) {
        return Ok((StatusCode::FORBIDDEN, privacy::REFUSAL).into_response());
    }
    if !PROBES.contains(&request.uri().path()) && !place.take().await {
        return Ok(refuse(request).await);
    }
    let mut response = TowerToHyperService::new(router).call(request).await?;
    if opened.elapsed() >= REUSED_FOR {
        response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
    }
    Ok(response)
}

trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<S: AsyncRead + AsyncWrite + Unpin + Send> Stream for S {}

/// A connection at the start of its first request.
struct Opened {
    stream: Box<dyn Stream>,
    is_proxied: bool,
    is_encrypted: bool,
}

async fn open(stream: impl Stream + 'static, privacy: &Privacy) -> io::Result<Opened> {
    // AWS load balancers send the header before health checks too. It grants nothing, so anyone may send it.
    let (read, write) = tokio::io::split(stream);
    let (is_proxied, read) = skip_proxy_protocol(read).await?;
    let mut read = BufReader::new(read);
    let is_encrypted = read.fill_buf().await?.starts_with(&[privacy::TLS_HANDSHAKE]);
    let stream = tokio::io::join(read, write);
    let stream: Box<dyn Stream> = match &privacy.tls {
        Some(tls) if is_encrypted => Box::new(tls.acceptor().accept(stream).await?),
        None if is_encrypted => return Err(io::ErrorKind::Unsupported.into()),
        Some(_) | None => Box::new(stream),
    };
    Ok(Opened { stream, is_proxied, is_encrypted })
}

async fn one(
    stream: impl Stream + 'static,
    from: IpAddr,
    (router, privacy): (Router, Privacy),
    place: Arc<Place>,
    mut closed: watch::Receiver<bool>,
) {
    let opened = tokio::select! {
        biased;
        opened = tokio::time::timeout(RESPOND_WITHIN, open(stream, &privacy)) => opened,
        _ = closed.changed() => return,
    };
    let Ok(Ok(Opened { stream, is_proxied, is_encrypted })) = opened else {
        return tracing::debug!(%from, "http: no request");
    };
    let is_private = is_encrypted || privacy.allows_plain_text(from);
    let router = router.layer(Extension(Caller { from, is_proxied }));
    let mut http = http1::Builder::new();
    http.timer(TokioTimer::new())
        .header_read_timeout(RESPOND_WITHIN)
        .max_buf_size(HEAD_MAX_BYTES)
        .max_headers(FIELDS_MAX)
        .half_close(false);
    let opened = Instant::now();
    let service = service_fn(|request| answer(router.clone(), place.clone(), opened, is_private, request));
    let mut connection = pin!(http.serve_connection(TokioIo::new(stream), service));
    let mut life = pin!(tokio::time::sleep(CONNECTION_LIFE));
    let mut leaving = false;
    loop {
        tokio::select! {
            ended = connection.as_mut() => {
                if let Err(error) = ended {
                    tracing::debug!(%error, "http: connection ended");
                }
                return;
            }
            // The second time it is cut off, answer or no answer.
            () = life.as_mut() => if leaving { return } else {
                leaving = true;
                connection.as_mut().graceful_shutdown();
                life.as_mut().reset(Instant::now() + RESPOND_WITHIN);
            },
            _ = closed.changed(), if !leaving => {
                leaving = true;
                connection.as_mut().graceful_shutdown();
                life.as_mut().reset(Instant::now() + DRAIN);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_busy_connection_is_closed_only_with_notice() {
        let ((mut client, server), (_closing, closed)) = (tokio::io::duplex(1024), watch::channel(false));
        let place = Arc::new(Place::new(&Arc::new(Semaphore::new(1))));
        tokio::spawn(one(server, [127, 0, 0, 1].into(), Default::default(), place, closed));
        let (mut responses, mut count) = (Vec::with_capacity(4096), 0);
        while !String::from_utf8_lossy(&responses).contains("connection: close") {
            client.write_all(b"GET / HTTP/1.1\r\nHost: x\r\n\r\n").await.unwrap();
            assert_ne!(client.read_buf(&mut responses).await.unwrap(), 0);
            count += 1;
            tokio::time::sleep(Duration::from_secs(4)).await;
        }
        assert_eq!(count, 6);
    }

    #[tokio::test]
    async fn secrets_need_tls_except_from_loopback_and_proxies() {
        let privacy = Privacy { tls: None, is_proxy: Some(Arc::new(|from| from == IpAddr::from([10, 0, 0, 9]))) };
        for (from, path, status) in [
            ([10, 0, 0, 1], "/api/v1/operations", "403"),
            ([10, 0, 0, 1], "/", "403"),
            ([10, 0, 0, 1], "/play", "403"),
            ([10, 0, 0, 1], "/metrics", "404"),
            ([10, 0, 0, 9], "/api/v1/operations", "404"),
            ([127, 0, 0, 1], "/api/v1/operations", "404"),
        ] {
            let (mut client, server) = tokio::io::duplex(1024);
            let (_closing, closed) = watch::channel(false);
            let place = Arc::new(Place::new(&Arc::new(Semaphore::new(1))));
            tokio::spawn(one(server, from.into(), (Router::new(), privacy.clone()), place, closed));
            client.write_all(format!("GET {path} HTTP/1.0\r\n\r\n").as_bytes()).await.unwrap();
            let mut response = String::new();
            client.read_to_string(&mut response).await.unwrap();
            assert_eq!(response.split(' ').nth(1), Some(status), "{from:?} {path}");
        }
    }
}
