//! The operator behind a request's ticket.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode};
use futures::future::join_all;

use super::api::{Problem, bearer};
use super::cluster::members;
use super::openapi::{Document, Input};
use crate::AdminBackend;
use crate::client::{AdminCluster, AdminNode};
use crate::operator::Operator;
use crate::tickets::{Ticket, Unaccepted};

impl From<Unaccepted> for Problem {
    fn from(why: Unaccepted) -> Self {
        let status = match why {
            Unaccepted::Invalid => StatusCode::UNAUTHORIZED,
            Unaccepted::Starting | Unaccepted::Unconfirmed(_) => StatusCode::SERVICE_UNAVAILABLE,
        };
        Self(status, why.to_string())
    }
}

/// A ticket that this node holds. If it is restored, it is good only for signing out.
pub(super) struct Presented {
    pub(super) text: String,
    pub(super) ticket: Ticket,
}

impl Presented {
    fn of(backend: &dyn AdminBackend, headers: &HeaderMap) -> Result<Self, Unaccepted> {
        let text = bearer(headers).ok_or(Unaccepted::Invalid)?;
        Ok(Self { text: text.to_owned(), ticket: backend.tickets().find(text).ok_or(Unaccepted::Invalid)? })
    }
}

pub(super) async fn signed_in(backend: &Arc<dyn AdminBackend>, headers: &HeaderMap) -> Result<Operator, Unaccepted> {
    let Presented { text, ticket } = Presented::of(&**backend, headers)?;
    if !ticket.is_restored {
        return Ok(ticket.operator);
    }
    // Until it has started, a node may not know all the others.
    if !backend.status().await.waits_for.is_empty() {
        return Err(Unaccepted::Starting);
    }
    let (mut nodes, _) = members(&**backend).map_err(|_| Unaccepted::Starting)?;
    nodes.retain(|node| !node.is_own);
    let cluster = AdminCluster::inside(backend, &nodes);
    let journals = join_all(cluster.nodes.iter().map(AdminNode::journal)).await;
    let held = nodes.iter().zip(journals).map(|(node, journal)| (node.card.node, journal.map(|it| it.tickets)));
    let held = Vec::from_iter(held);
    backend.tickets().confirm(&text, &held).await
}

impl FromRequestParts<Arc<dyn AdminBackend>> for Operator {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, backend: &Arc<dyn AdminBackend>) -> Result<Self, Problem> {
        Ok(signed_in(backend, &parts.headers).await?)
    }
}

impl FromRequestParts<Arc<dyn AdminBackend>> for Presented {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, backend: &Arc<dyn AdminBackend>) -> Result<Self, Problem> {
        Ok(Self::of(&**backend, &parts.headers)?)
    }
}

impl Input for Presented {
    fn describe(document: &mut Document) {
        <Operator as Input>::describe(document);
    }
}
