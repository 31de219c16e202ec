//! Tells clients which assets exist. Every plugin adds it.

use marchland::goods::{Asset, Lot};
use marchland::prelude::*;

/// The request of `assets.list`.
#[derive(Message, Clone, Debug, Default)]
pub struct AssetSearch {
    /// A part of the id or the name, in any case.
    pub text: String,
    /// `next` of the previous page.
    pub from: String,
}

/// Its reply.
#[derive(Message, Clone, Debug)]
pub struct AssetPage {
    /// Ordered by id.
    pub assets: Vec<Asset>,
    /// Empty on the last page.
    pub next: String,
}

/// The reply of `assets.describe`.
#[derive(Message, Clone, Debug)]
pub struct ItemData {
    /// `null` if the asset has no type of data.
    pub json: String,
}

struct Registered;

pub(crate) fn plugin(app: &mut App) {
    if !app.has_setting::<Registered>() {
        app.setting(Registered).route("assets.list", list).route("assets.describe", describe);
        app.check(|rules| rules.assets().map(drop));
    }
}

fn list(ctx: &mut Ctx<'_>, _: Entity, AssetSearch { text, from }: AssetSearch) -> Result<AssetPage> {
    let text = text.trim().to_lowercase();
    let matches = |asset: &&Asset| asset.name.iter().chain([&asset.id]).any(|it| it.to_lowercase().contains(&text));
    let found = ctx.assets()?.iter().skip_while(|asset| asset.id < from).filter(matches);
    let (assets, next) = crate::page(found.cloned(), usize::MAX);
    Ok(AssetPage { assets, next: next.map(|asset| asset.id).unwrap_or_default() })
}

/// A bag leaves the data of its items out. Offers, letters and listings include it.
fn describe(ctx: &mut Ctx<'_>, who: Entity, lot: Lot) -> Result<ItemData> {
    let own = ctx.goods(who)?.lots.into_iter().find(|own| own.item.is_some() && own.item == lot.item);
    Ok(ItemData { json: ctx.assets()?.data_json(&own.unwrap_or(lot)).to_string() })
}
