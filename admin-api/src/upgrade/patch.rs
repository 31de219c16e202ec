//! Completes and serialises the list of what an upgrade changes.

use std::collections::BTreeMap;
use std::time::Duration;

use marchland_proto::patch::{Patch, PatchChange, PatchItem, PatchSubject};
use serde_json::{Value, json};
use tokio::time::{Instant, timeout_at};

use crate::client::AdminCluster;
use crate::kept::in_services;
use crate::operations::ask_until;

/// An upgrade may be the fix for a ledger that does not respond, so it does not wait long.
const LEDGER_WITHIN: Duration = Duration::from_secs(5);

/// Regions count only the goods on their entities, and each at another moment. The ledger knows all goods.
pub(super) async fn count_all_goods(cluster: &AdminCluster, patch: &mut Patch) {
    let has_goods = |item: &PatchItem| item.subject() == PatchSubject::Asset && item.change() != PatchChange::Added;
    if !patch.items.iter().any(has_goods) {
        return;
    }
    let end = Instant::now() + LEDGER_WITHIN;
    let Ok(Some(supply)) = timeout_at(end, supply(cluster, end)).await else {
        let name = "the ledger does not respond, so only the goods on entities are counted".into();
        return patch.items.insert(0, PatchItem { name, change: PatchChange::Added.into(), ..PatchItem::default() });
    };
    for item in patch.items.iter_mut().filter(|item| has_goods(item)) {
        item.goods = supply.get(&item.name).copied().unwrap_or(item.goods);
    }
}

async fn supply(cluster: &AdminCluster, end: Instant) -> Option<BTreeMap<String, u64>> {
    let mut supply = BTreeMap::new();
    let mut from = json!("");
    while from.is_string() {
        let arguments = json!({ "from": from }).to_string();
        let page = in_services(&|what| ask_until(cluster, what, end), "ledger.supply", arguments).await.ok()?;
        let mut page: Value = serde_json::from_str(&page).ok()?;
        for asset in page["assets"].as_array()? {
            let causes = asset["causes"].as_array()?;
            let sum = |side: &str| causes.iter().filter_map(|cause| cause[side].as_u64()).fold(0, u64::saturating_add);
            supply.insert(asset["asset"].as_str()?.to_owned(), sum("minted").saturating_sub(sum("burned")));
        }
        from = page["next"].take();
    }
    Some(supply)
}

pub(super) fn serialize<S: serde::Serializer>(patch: &Patch, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(patch.items.iter().map(|item| {
        json!({
            "subject": item.subject().to_string(),
            "name": item.name,
            "change": item.change().to_string(),
            "details": item.details,
            "characters": item.characters,
            "entities": item.entities,
            "goods": item.goods,
        })
    }))
}
