//! One history for each player: the changes in the audit log that are about an account or its characters.

use marchland_accounts::{KnownPlayer, Problem, ProblemCode, Target};
use marchland_proto::cluster::{OperationFilter, OperationPage};
use marchland_proto::codes::Code;
use marchland_proto::storage::Operation;
use serde::Serialize;
use serde_json::{Value, json};

use crate::audit::subjects::Subject;
use crate::operations::{OperationView, PAGE_MAX};
use crate::{AdminBackend, audit};

#[derive(Serialize)]
struct History {
    #[serde(flatten)]
    player: KnownPlayer,
    /// Newest first.
    operations: Vec<OperationView>,
    /// The `up_to` of the next page.
    next: Option<u64>,
}

pub(crate) async fn page(
    backend: &dyn AdminBackend,
    player: KnownPlayer,
    target: &Target,
    up_to: Option<u64>,
    count: u32,
) -> Result<Value, Problem> {
    if !(1..=PAGE_MAX).contains(&count) {
        return Err(ProblemCode::Malformed.because(format!("count must be between 1 and {PAGE_MAX}")));
    }
    let filter = OperationFilter {
        hides_lookups: true,
        characters: player.characters.iter().map(|character| character.id).collect(),
        account: player.account.clone().unwrap_or_default(),
        only_pending: false,
    };
    let subjects = Subject::selected_by(&filter);
    // One more shows whether there is another page.
    let mut reply = audit::list(backend, OperationPage { up_to, count: count + 1, filter: Some(filter) }).await;
    if reply.code != Code::Ok as u32 {
        return Err(ProblemCode::Unavailable.because(reply.reason));
    }
    let next = reply.operations.get(count as usize).map(|operation| operation.id);
    reply.operations.truncate(count as usize);
    // A leader of the previous release ignores the filter.
    let is_about = |it: &Operation| it.order.iter().flat_map(Subject::of).any(|it| subjects.contains(&it));
    reply.operations.retain(is_about);
    if player.is_gone && up_to.is_none() && reply.operations.is_empty() {
        return Err(target.not_found());
    }
    Ok(json!(History { player, operations: OperationView::all(reply), next }))
}
