//! Decides whether a new table of assets still describes all goods that a world may have.

use std::collections::{BTreeMap, BTreeSet};

use marchland_region_core::World;

use super::assets::kind_in;
use super::holdings::Holdings;
use super::{Asset, Assets};
use crate::data::Stored;
use crate::record::Record;
use crate::{Ctx, Entity, Message, Rules};

/// A state of an older behaviour has no [`Minted`], so any of its assets may have goods.
const MINTED_SINCE: u32 = 6;

/// The ids under which a region has created goods. Their rows must stay, because the goods can be anywhere.
#[derive(Message, Default)]
#[message(name = "MarchlandMinted")]
pub(crate) struct Minted {
    ids: BTreeSet<String>,
}

/// The kind in the signature of a unique asset.
fn kind_of(signature: &str) -> Option<u32> {
    signature.strip_prefix("unique (kind ")?.split_once(')')?.0.parse().ok()
}

/// Counts an entity's goods by the ids that the world has now, whatever these rules call them.
pub(crate) fn counter(record: &Record) -> impl Fn(&World, Entity) -> BTreeMap<String, u64> {
    let current = |id| record.renamed_assets.get(id).unwrap_or(id);
    let ids = BTreeMap::from_iter(record.assets.iter().filter_map(|(id, was)| Some((kind_of(was)?, current(id)))));
    move |world, entity| {
        let mut counts = world.get::<Stored<Holdings>>(entity).map(|it| it.0.amounts.clone()).unwrap_or_default();
        for &id in world.items(entity).iter().filter_map(|item| ids.get(&item.kind)) {
            *counts.entry(id.clone()).or_default() += 1;
        }
        counts
    }
}

impl Assets {
    /// What the stored goods of an asset depend on. A later version may only add to it.
    fn signature(&self, asset: &Asset, kind: Option<u32>) -> String {
        let kind = kind.filter(|kind| self.by_kind.get(kind) == Some(&asset.id)).or(asset.item_kind());
        match (kind, self.data.get(&asset.id)) {
            (None, _) => "an amount".to_owned(),
            (Some(kind), None) => format!("unique (kind {kind})"),
            (Some(kind), Some(data)) => format!("unique (kind {kind}) with the data `{}`", data.name),
        }
    }

    /// By id, and for the kinds in the column `was`.
    pub(crate) fn signatures(&self) -> BTreeMap<String, String> {
        let kinds = self.renamed.keys().filter(|id| kind_in(id).is_some());
        let signature = |id: &String| Some((id.clone(), self.signature(self.get(id).ok()?, kind_in(id))));
        self.iter().map(|asset| &asset.id).chain(kinds).filter_map(signature).collect()
    }

    fn check_change(&self, id: &str, was: &str, new: &Asset) -> Option<String> {
        let is = self.signature(new, kind_of(was));
        let advice = match kind_of(was).zip(kind_of(&is)) {
            Some((old, kind)) if old != kind => format!("; to keep its items, add #{old} to the column `was`"),
            _ => String::new(),
        };
        let name = if new.id == id { String::new() } else { format!("`{}`, which is ", new.id) };
        (!is.starts_with(was)).then(|| format!("asset `{id}` was {was}, and cannot become {name}{is}{advice}"))
    }

    fn missing(&self, id: &str) -> String {
        format!(
            "asset `{id}` is missing{}. To rename or merge it, put `{id}` into the column `was` of its new row. To \
             retire it, keep its row and set the column `retired` to true",
            self.suggest(id)
        )
    }
}

impl Rules {
    /// Why these rules cannot take over a world that has had assets with these signatures.
    pub(crate) fn check_assets(
        &self,
        old: &BTreeMap<String, String>,
        is_retired: impl Fn(&str) -> bool,
    ) -> Vec<String> {
        let assets = &self.app.goods.assets;
        let check = |(id, was): (&String, &String)| match assets.get(&assets.id_of(id)) {
            _ if !self.app.goods.is_on => Some("the world has goods, so its game must keep `app.assets`".to_owned()),
            // The class of its items' data may be kept unread as well.
            Ok(_) if self.app.goods.shelved.contains_key(id) => None,
            Ok(new) => assets.check_change(id, was, new),
            Err(_) if is_retired(id) => None,
            Err(_) => Some(format!("{}. If none was ever created, call `app.retire({id:?})`", assets.missing(id))),
        };
        let mut refused: Vec<_> = old.iter().filter_map(check).collect();
        refused.dedup();
        refused
    }

    /// The checks that `app.retire` cannot waive.
    pub(crate) fn check_asset_history(&self, world: &World, record: &Record) -> Vec<String> {
        let assets = &self.app.goods.assets;
        let minted = world.resource::<Stored<Minted>>();
        let check = |(id, was): (&String, &String)| {
            if let Ok(asset) = assets.get(id) {
                let heir = assets.get(record.renamed_assets.get(id)?).ok().filter(|heir| heir.id != asset.id)?;
                return Some(format!("`{id}` must stay in the column `was` of `{}`, whose goods may have it", heir.id));
            }
            match kind_of(was).and_then(|kind| assets.get(assets.by_kind.get(&kind)?).ok()) {
                Some(heir) if kind_in(id).is_some() => assets.check_change(id, was, heir),
                // Listings and worn items name an asset by its id.
                Some(heir) => Some(format!(
                    "asset `{}` has the `kind` of `{id}`. To rename an asset, put `{id}` into the column `was` of \
                     its new row",
                    heir.id
                )),
                None if world.behaviour() < MINTED_SINCE => Some(assets.missing(id)),
                None => minted?.0.ids.contains(id).then(|| format!("players may have it, but {}", assets.missing(id))),
            }
        };
        // A region for instances forgets its record, but not what it has minted.
        let unrecorded = minted.iter().flat_map(|it| &it.0.ids).filter(|id| !record.assets.contains_key(*id));
        let lost = unrecorded.filter(|id| kind_in(id).is_none() && assets.get(id).is_err());
        record.assets.iter().filter_map(check).chain(lost.map(|id| assets.missing(id))).collect()
    }
}

impl Ctx<'_> {
    /// Notes the assets whose goods can be older than the list: those with a `kind`, or all if the list is new.
    pub(crate) fn presume_minted(&mut self, is_new: bool) {
        let assets = &self.rules.app.goods.assets;
        let record = if is_new { Record::of(&self.raw) } else { None };
        let recorded = record.into_iter().flat_map(|record| record.assets.keys());
        let with_kind = assets.iter().filter(|asset| asset.kind.is_some()).map(|asset| &asset.id);
        let ids = Vec::from_iter(recorded.chain(with_kind).filter(|id| assets.get(id).is_ok()).cloned());
        ids.iter().for_each(|id| self.note_minted(id));
    }

    pub(super) fn note_minted(&mut self, id: &str) {
        if self.raw.resource::<Stored<Minted>>().is_none_or(|minted| !minted.0.ids.contains(id))
            && let Some(Stored(minted)) = self.raw.resource_mut(|| Stored(Minted::default()))
        {
            minted.ids.insert(id.to_owned());
        }
    }
}
