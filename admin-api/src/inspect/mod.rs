//! The inspector: reads entities, resources and the keys of services from a running world.
//!
//! The node that is asked checks the role, records the query, and collects a part from the leader of each group. A
//! region's thread only makes a view of its state, as for a checkpoint, and another thread scans that. No query writes
//! to a region's log, so a sleeping region stays asleep.
//!
//! | File | Job |
//! |---|---|
//! | `query.rs` | what an operator can ask, and the page that answers it |
//! | `condition.rs` | comparisons of fields |
//! | `scan.rs` | the part of one region |
//! | `excerpt.rs` | the part of a resource that a query names and a page has room for |
//! | `part.rs` | joins the parts of several groups into a page |
//! | `gather.rs` | asks the groups |

mod condition;
mod excerpt;
mod gather;
mod part;
mod query;
mod scan;

use std::sync::Arc;

use marchland_proto::cluster::operate_request::What;
use marchland_proto::cluster::{OperateReply, OperateRequest};
use marchland_proto::codes::Code;

use self::gather::Request;
pub use self::gather::{RegionLeader, Sources, TypesJob, answer};
pub(crate) use self::query::LIMIT_MAX;
pub use self::query::{Page, Query, Subject, Unanswered};
pub use self::scan::scan_region;
use crate::AdminBackend;
use crate::audit::Audit;
use crate::operator::{Operator, refuse};

/// Answers an operator. The reply has a [`Page`] as JSON.
pub(crate) async fn inspect(
    backend: &Arc<dyn AdminBackend>,
    audit: &Audit,
    operator: &Operator,
    query: Query,
) -> OperateReply {
    if !operator.moderates {
        tracing::warn!(%operator, command = "inspect", "audit: refused, the role does not allow it");
        return refuse(Code::Forbidden, operator.lacks_game_master());
    }
    let command = query.command();
    let request = serde_json::json!(Request { query, is_admin: operator.gives_orders }).to_string();
    let reply = backend.operate(OperateRequest { what: Some(What::Inspect(request)) });
    match command {
        Some(command) => futures::join!(reply, audit.lookup(backend, operator, &command)).0,
        None => reply.await,
    }
}

/// The same for a request over gRPC.
pub(crate) async fn reply(
    backend: &Arc<dyn AdminBackend>,
    audit: &Audit,
    operator: &Operator,
    json: &str,
) -> OperateReply {
    match serde_json::from_str(json) {
        Ok(query) => inspect(backend, audit, operator, query).await,
        Err(error) => refuse(Code::Malformed, error.to_string()),
    }
}
