//! `/safe-to-stop`, for tools that restart nodes and have no operator's certificate.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Query, State};
use axum::http::StatusCode;
use axum::routing::get;
use axum::{Extension, Router};
use marchland_types::NodeId;
use serde::Deserialize;
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::{Backend, cluster};
use crate::AdminBackend;
use crate::client::{AdminCluster, ask_each};
use crate::health::{StopCheck, is_served};

/// Anybody may ask, so the other nodes are asked no more often than this.
const RECENT_FOR: Duration = Duration::from_millis(250);

#[derive(Clone, Copy)]
enum Which {
    Own,
    Any,
}

/// The answers for each [`Which`].
type Recent = Arc<Mutex<Option<(Instant, [StopCheck; 2])>>>;

pub(super) fn router() -> Router<Arc<dyn AdminBackend>> {
    Router::new()
        .route("/safe-to-stop", get(|backend, recent| check(backend, recent, Which::Own)))
        .route("/safe-to-stop/any", get(any))
        .layer(Extension(Recent::default()))
}

#[derive(Deserialize)]
struct AnyQuery {
    /// Also require what `/readyz` does. A container has only one startup probe.
    #[serde(default)]
    ready: bool,
}

async fn any(backend: Backend, recent: Extension<Recent>, Query(query): Query<AnyQuery>) -> (StatusCode, String) {
    if query.ready && !is_served(&backend.findings()) {
        return (StatusCode::SERVICE_UNAVAILABLE, "this node is not ready: see /readyz\n".into());
    }
    check(backend, recent, Which::Any).await
}

async fn check(State(backend): Backend, Extension(recent): Extension<Recent>, which: Which) -> (StatusCode, String) {
    let Ok((counted, others)) = cluster::members(&*backend) else {
        return match which {
            Which::Own => (StatusCode::OK, "safe to stop: this process has no replicas\n".into()),
            Which::Any => (StatusCode::SERVICE_UNAVAILABLE, "ask a node that has replicas\n".into()),
        };
    };
    let mut recent = recent.lock().await;
    let checks = match recent.take().filter(|(at, _)| at.elapsed() < RECENT_FOR) {
        Some(known) => known,
        None => {
            let nodes = Vec::from_iter(counted.into_iter().chain(others.into_iter().filter(|node| node.is_own)));
            let own = nodes.iter().find(|node| node.is_own).map(|node| NodeId(node.card.node));
            let words = ask_each(&AdminCluster::inside(&backend, &nodes)).await;
            (Instant::now(), [own, None].map(|node| words.safe_to_stop(node)))
        }
    };
    let StopCheck { safe, line, .. } = &recent.insert(checks).1[which as usize];
    (if *safe { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE }, format!("{line}\n"))
}
