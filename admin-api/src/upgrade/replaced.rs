//! The rules that upgrades have left behind. A world goes back to them only if the operator selects them.
//!
//! Two builds may have the same version, and a node forgets at a restart that its rules were once in force. Each
//! upgrade therefore records in its operation which rules it replaces.

use std::collections::BTreeSet;

use marchland_proto::storage::Operation;

use super::{Rules, operation, upload};
use crate::client::AdminCluster;
use crate::operations::{OperateError, PAGE_MAX};

/// What an upgrade from the rules `in_force` to `wanted` records.
pub(super) async fn by_upgrade(cluster: &AdminCluster, in_force: BTreeSet<Rules>, wanted: Rules) -> BTreeSet<Rules> {
    let mut replaced = in_force.clone();
    // A node that runs published rules returns to its build's own if it cannot build the new ones. A game that cannot
    // be published to refuses the question.
    for node in upload::responding(cluster).await.unwrap_or_default() {
        if node.said.version.is_some_and(|running| in_force.contains(&running.into())) {
            replaced.extend(node.said.built_in.map(Rules::from));
        }
    }
    replaced.remove(&wanted);
    replaced
}

/// What all upgrades in the audit log have recorded. `recent` is its first page.
pub(super) async fn so_far(cluster: &AdminCluster, recent: &[Operation]) -> Result<BTreeSet<Rules>, OperateError> {
    read_pages(recent, |up_to| operation::list(cluster, Some(up_to), PAGE_MAX)).await
}

async fn read_pages<Page: Future<Output = Result<Vec<Operation>, OperateError>>>(
    recent: &[Operation],
    list: impl Fn(u64) -> Page,
) -> Result<BTreeSet<Rules>, OperateError> {
    let mut replaced = BTreeSet::new();
    let mut page = recent.to_vec();
    loop {
        for order in page.iter().filter_map(|operation| operation.order.as_ref()) {
            replaced.extend(order.replaced.iter().copied().map(Rules::from));
        }
        match page.last() {
            Some(oldest) if oldest.id > 1 => page = list(oldest.id - 1).await?,
            Some(_) | None => return Ok(replaced),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use futures::FutureExt;
    use marchland_proto::storage::OperationOrder;

    use super::*;

    #[test]
    fn an_upgrade_is_found_behind_pages_of_other_operations() {
        let old = Rules { version: 1, content: 6 };
        let operation = |id| {
            let replaced = if id == 4 { vec![old.into()] } else { Vec::new() };
            Operation { id, order: Some(OperationOrder { replaced, ..OperationOrder::default() }), ..<_>::default() }
        };
        // The first two have expired.
        let page = |up_to: u64| Vec::from_iter((3..=up_to).rev().take(10).map(operation));
        let found = read_pages(&page(35), |up_to| ready(Ok(page(up_to)))).now_or_never();
        assert_eq!(found.unwrap().unwrap(), [old].into());
    }
}
