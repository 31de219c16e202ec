//! Tells clients which assets exist. Every plugin adds it.

use marchland::goods::{Asset, Lot};
use marchland::prelude::*;

use crate::Exchange;
use crate::quotes::Quotes;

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

/// The reply of `assets.categories`.
#[derive(Message, Clone, Debug)]
#[message(name = "EconomyCategories")]
pub struct Categories {
    /// The first 100 values of the column `category`, in alphabetical order.
    pub names: Vec<String>,
}

struct Registered;

pub(crate) fn plugin(app: &mut App) {
    if !app.has_setting::<Registered>() {
        app.untracked_setting(Registered).route("assets.list", list).route("assets.describe", describe);
        app.check(|rules| rules.assets().map(drop));
        app.extend(|app| _ = app.component::<Quotes>().on(Exchange::finish).route("assets.categories", categories));
    }
}

/// What a player searches for: a part of an asset's id or name, in any case.
pub(crate) struct Text(String);

impl Text {
    pub(crate) fn new(text: &str) -> Self {
        Self(text.trim().to_lowercase())
    }

    pub(crate) fn matches(&self, asset: &Asset) -> bool {
        asset.name.iter().chain([&asset.id]).any(|it| it.to_lowercase().contains(&self.0))
    }
}

fn categories(ctx: &mut Ctx<'_>, _: Entity, (): ()) -> Result<Categories> {
    let assets = ctx.assets()?;
    let names = BTreeSet::from_iter(assets.iter().filter_map(|asset| assets.category(&asset.id)));
    Ok(Categories { names: names.into_iter().take(100).map(str::to_owned).collect() })
}

fn list(ctx: &mut Ctx<'_>, _: Entity, AssetSearch { text, from }: AssetSearch) -> Result<AssetPage> {
    let text = Text::new(&text);
    let found = ctx.assets()?.iter().filter(|asset| asset.id >= from && text.matches(asset));
    let (assets, next) = crate::page(found.cloned(), usize::MAX);
    Ok(AssetPage { assets, next: next.map(|asset| asset.id).unwrap_or_default() })
}

/// A bag leaves the data of its items out. Offers, letters and listings include it.
fn describe(ctx: &mut Ctx<'_>, who: Entity, lot: Lot) -> Result<ItemData> {
    let own = ctx.goods(who)?.lots.into_iter().find(|own| own.item.is_some() && own.item == lot.item);
    Ok(ItemData { json: ctx.assets()?.data_json(&own.unwrap_or(lot)).to_string() })
}
