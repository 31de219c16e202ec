//! The pages of a node: health, metrics, console, browser client.
//!
//! Only `/api/v1` changes anything, and only for an operator or an API key. No page reveals a secret, except
//! `/play/token`, which answers only in development clusters. A node asks its peers for their status only for an
//! operator, or for `/safe-to-stop`. A page of another origin can read a response only if that origin is a cluster
//! member or is configured.

mod api;
mod caller;
mod calls;
mod cluster;
mod game;
mod inspect;
mod journal;
mod layers;
mod messages;
mod openapi;
mod pages;
mod privacy;
mod regions;
mod routes;
mod serve;
mod services;
mod session;
mod stop;
mod website;

use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Path, Query, Request, State};
use axum::http::{HeaderMap, HeaderValue, StatusCode, Uri, Version, header};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Extension, Json, Router};
use marchland_types::limits::NAME_MAX_BYTES;
use serde::{Deserialize, Serialize};

use self::caller::Caller;
use crate::backend::{MemberPages, MetricNames};
use crate::health::{Finding, Level, is_served};
use crate::status::{NodeView, PeerView};
use crate::{AdminBackend, failure_text};

pub use journal::{HISTORY_MS, NODE_EVENTS_MAX, SAMPLE_EVERY_MS};
pub(crate) use pages::escape;
pub use privacy::Privacy;
pub use serve::{CONNECTIONS_MAX, WAITING_MAX, serve};

/// Time within which a page is answered, and within which the head of a request must be complete.
pub const RESPOND_WITHIN: Duration = Duration::from_secs(5);

/// Scripts and styles come from this node alone; players' sockets and other nodes' status may be elsewhere.
const CONTENT_POLICY: &str = "default-src 'self'; img-src 'self' data:; style-src 'self' 'unsafe-inline'; \
                              connect-src 'self' http: https: ws: wss:; frame-ancestors 'none'; base-uri 'self'";

/// The paths of health probes. They are answered even when there is room for nothing else.
const PROBES: [&str; 2] = ["/healthz", "/readyz"];
/// Reasons that `/readyz` gives at most.
const REASONS_MAX: usize = 3;

type Backend = State<Arc<dyn AdminBackend>>;

/// Every page of a node.
pub fn router(backend: Arc<dyn AdminBackend>) -> Router {
    let for_games = Router::new()
        .route("/play/token", get(token))
        .route("/play/map.json", get(map))
        .route("/play/game.json", get(guide))
        .route("/play/regions.json", get(regions::page))
        .layer(middleware::from_fn_with_state(backend.clone(), readable_for_games));
    Router::new()
        .merge(for_games)
        .route("/play/level/{id}", get(level).layer(middleware::map_response(readable_for_all)))
        .merge(stop::router())
        .nest("/api/v1", routes::router())
        .route("/healthz", get(|| async { "ok\n" }))
        .route("/readyz", get(ready))
        .route("/metrics", get(metrics))
        .route("/status.json", get(status))
        .route("/", get(dashboard))
        .route("/dashboard.js", get(|| async { pages::dashboard("dashboard.js") }))
        .route("/dashboard.css", get(|| async { pages::dashboard("dashboard.css") }))
        .route("/dashboard/{file}", get(|Path(file): Path<String>| async move { pages::dashboard(&file) }))
        .route("/play", get(|| async { pages::play("play.html") }))
        .route("/play/", get(|| async { pages::play("play.html") }))
        .route("/play/{file}", get(|Path(file): Path<String>| async move { pages::play(&file) }))
        .fallback(|| async { (StatusCode::NOT_FOUND, "no such page\n") })
        .layer(middleware::from_fn(bounded))
        .with_state(backend)
}

/// Every player gets the level anyway, and the node does not know the site of a web game.
async fn readable_for_all(mut response: Response) -> Response {
    response.headers_mut().insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, HeaderValue::from_static("*"));
    response
}

/// Bounds the time of an answer and says what browsers may do with it.
async fn bounded(request: Request, next: Next) -> Response {
    // A change goes on without its request.
    let late = if request.method().is_safe() {
        "the node did not respond in time\n"
    } else {
        "the node did not respond in time; the outcome is unknown\n"
    };
    let mut response = match tokio::time::timeout(RESPOND_WITHIN, next.run(request)).await {
        Ok(response) => response,
        Err(_) => (StatusCode::SERVICE_UNAVAILABLE, [(header::RETRY_AFTER, "1")], late).into_response(),
    };
    let headers = response.headers_mut();
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    headers.insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static(CONTENT_POLICY));
    headers.entry(header::CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    response
}

/// Anybody may ask: the whole reasons, with paths and addresses, are for callers on this machine.
async fn ready(
    State(backend): Backend,
    Extension(caller): Extension<Caller>,
    version: Version,
    headers: HeaderMap,
) -> Response {
    let findings = backend.findings();
    if is_served(&findings) {
        return "ready\n".into_response();
    }
    let keeps_players_out = |finding: &&Finding| finding.level() == Level::NotServed;
    let told = if caller.is_here(version, &headers) { Finding::cause } else { Finding::summary };
    let reasons: Vec<_> = findings.iter().filter(keeps_players_out).take(REASONS_MAX).map(told).collect();
    (StatusCode::SERVICE_UNAVAILABLE, format!("{}\n", reasons.join("; "))).into_response()
}

async fn dashboard(State(backend): Backend) -> Response {
    let peers = PeerView::all(&backend.status().await);
    let nodes = match (peers.iter().filter(|peer| peer.responds).count(), peers.len()) {
        (_, 0) => String::new(),
        (responding, all) => format!("; {} of {} nodes responding", responding + 1, all + 1),
    };
    pages::dashboard_of(&(health_line(&backend.findings()) + &nodes))
}

/// How this node is, until the page has asked the others.
fn health_line(findings: &[Finding]) -> String {
    match findings.first() {
        None => "healthy: this node is serving players".to_owned(),
        Some(worst) if worst.level() == Level::NotServed => format!("UNHEALTHY: {}", worst.summary()),
        Some(worst) => format!("at risk: {}; this node is serving players", worst.summary()),
    }
}

#[derive(Deserialize)]
struct MetricsQuery {
    /// `no` leaves out names that are kept for old dashboards.
    #[serde(default)]
    old_names: String,
}

async fn metrics(State(backend): Backend, Query(query): Query<MetricsQuery>) -> Response {
    let names = if query.old_names == "no" { MetricNames::Current } else { MetricNames::All };
    ([(header::CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8")], backend.metrics_text(names)).into_response()
}

#[derive(Serialize)]
struct StatusPage {
    #[serde(flatten)]
    node: NodeView,
    /// What is wrong with it, the worst first.
    findings: Vec<ShortFinding>,
    members: Vec<MemberPages>,
    /// The other nodes with replicas, so that a dashboard also counts those whose pages it does not know.
    peers: Vec<PeerView>,
}

/// A finding for strangers.
#[derive(Serialize)]
struct ShortFinding {
    level: Level,
    summary: String,
}

async fn status(
    State(backend): Backend,
    Extension(caller): Extension<Caller>,
    version: Version,
    headers: HeaderMap,
) -> Response {
    let members = backend.members();
    let mut status = backend.status().await;
    if !caller.is_here(version, &headers) {
        failure_text::hide_in_status(&mut status);
    }
    let (node, peers) = (NodeView::from(&status), PeerView::all(&status));
    let origins: Vec<_> = members.iter().filter_map(origin_of).collect();
    let short = |finding: &Finding| ShortFinding { level: finding.level(), summary: finding.summary() };
    let findings = backend.findings().iter().map(short).collect();
    readable_for(&origins, &headers, Json(StatusPage { node, findings, members, peers }).into_response())
}

/// A member's address as browsers write it in `Origin`. With a path, the member shares its origin with other sites.
fn origin_of(member: &MemberPages) -> Option<String> {
    let url = member.http.to_ascii_lowercase().parse::<Uri>().ok().filter(|url| url.path() == "/")?;
    let (scheme, host) = (url.scheme_str()?, url.host()?);
    Some(match (scheme, url.port_u16()) {
        (_, None) | ("http", Some(80)) | ("https", Some(443)) => format!("{scheme}://{host}"),
        (_, Some(port)) => format!("{scheme}://{host}:{port}"),
    })
}

/// Lets a page from elsewhere read an answer, if it is one of these.
fn readable_for(origins: &[String], headers: &HeaderMap, mut response: Response) -> Response {
    response.headers_mut().insert(header::VARY, HeaderValue::from_static("origin"));
    let asked = headers.get(header::ORIGIN);
    if let Some(origin) = asked.filter(|asked| origins.iter().any(|origin| origin.as_bytes() == asked.as_bytes())) {
        response.headers_mut().insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin.clone());
    }
    response
}

/// For a game's own page, and for the `/play` of another member: it turns to this node after its own has died, also if
/// it was opened as `localhost`.
async fn readable_for_games(State(backend): Backend, request: Request, next: Next) -> Response {
    let headers = request.headers().clone();
    let mut origins = backend.origins();
    for origin in backend.members().iter().filter_map(origin_of) {
        origins.extend([origin.replace("//127.0.0.1:", "//localhost:"), origin]);
    }
    readable_for(&origins, &headers, next.run(request).await)
}

#[derive(Deserialize)]
struct TokenQuery {
    #[serde(default)]
    name: String,
}

async fn token(
    State(backend): Backend,
    Extension(caller): Extension<Caller>,
    version: Version,
    headers: HeaderMap,
    Query(query): Query<TokenQuery>,
) -> Response {
    let name = query.name.trim();
    if let Err(reason) = check_account(name) {
        return (StatusCode::BAD_REQUEST, reason).into_response();
    }
    match backend.mint_token(name) {
        Some(_) if !backend.mints_for_anyone() && !caller.is_here(version, &headers) => {
            let reason = "sign-in tokens are only issued to clients on the node's own machine that ask for localhost \
                or a loopback address, without a proxy, unless its configuration sets development.tokens_for = \
                \"anyone\"\n";
            (StatusCode::FORBIDDEN, reason).into_response()
        }
        Some(minted) => Json(minted).into_response(),
        None => (StatusCode::NOT_FOUND, "tokens are issued in development clusters only: sign in with an account\n")
            .into_response(),
    }
}

/// Clients show the reason to the player who typed the name.
fn check_account(name: &str) -> Result<(), String> {
    if name.is_empty() {
        Err("the name is empty\n".to_owned())
    } else if name.len() > NAME_MAX_BYTES {
        Err(format!("the name is too long: {NAME_MAX_BYTES} letters fit, or fewer with accents or other alphabets\n"))
    } else if name.contains(|c: char| c.is_control() || c == char::REPLACEMENT_CHARACTER) {
        // U+FFFD is what undecodable bytes were turned into.
        Err("the name has a character that cannot be shown\n".to_owned())
    } else {
        Ok(())
    }
}

async fn map(State(backend): Backend) -> Response {
    ([(header::CONTENT_TYPE, "application/json")], backend.map_json()).into_response()
}

async fn level(State(backend): Backend, Path(id): Path<String>) -> Response {
    match backend.level_file(&id) {
        Some(file) => ([(header::CACHE_CONTROL, "private, max-age=86400, immutable")], file).into_response(),
        None => (StatusCode::NOT_FOUND, "the game has no level with this id\n").into_response(),
    }
}

async fn guide(State(backend): Backend) -> Response {
    ([(header::CONTENT_TYPE, "application/json")], backend.guide_json()).into_response()
}
