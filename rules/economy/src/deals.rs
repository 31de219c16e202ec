//! The vendors' table, and its checks at startup.

use marchland::goods::{Assets, Lot};
use marchland::prelude::*;
use marchland::references::suggest;
use marchland::{Rules, Setting};

use crate::product;
use crate::vendors::{Vendor, VendorOffer};

const LOTS_MAX: usize = 16;
const ID_MAX_BYTES: usize = 64;

#[derive(Message)]
#[message(name = "EconomyDeal")]
pub(crate) struct Deal {
    pub(crate) id: String,
    /// Without one, the deal is open everywhere.
    pub(crate) vendor: Option<String>,
    /// Such as `3 wood + 1 iron`.
    takes: String,
    gives: String,
}

/// A [setting](App::setting) with the names of all vendors that the rules spawn themselves. Any other name that no map
/// object has stops the start.
pub struct SpawnedVendors(pub &'static [&'static str]);

/// For scripts: one such name.
#[doc(hidden)]
pub struct SpawnedVendor(pub String);

impl Setting for SpawnedVendors {
    /// Only a check reads it.
    fn track(&self, _: &mut App) {}
}

pub(crate) fn add_checks(app: &mut App) {
    app.check(|rules| check_given(rules, |asset| rules.assets()?.check_mintable(asset)));
    app.check(check_merged).check(|rules| if rules.is_lenient() { Ok(()) } else { check_vendors(rules) });
    app.warn(|rules| if rules.is_lenient() { check_vendors(rules) } else { Ok(()) });
    app.warn(|rules| {
        check_given(rules, |asset| {
            (!rules.mints_blank(asset))
                .or_refuse(format!("a new `{asset}` has zeros as its data; use `app.item_table` or `app.on_new_item`"))
        })
    });
}

fn check_given(rules: &Rules, check: impl Fn(&str) -> Result) -> Result {
    let assets = rules.assets()?;
    check_deals(rules, |deal| deal.offer(assets, 1)?.gives.iter().try_for_each(|lot| check(&lot.asset)))
}

fn check_deals(rules: &Rules, check: impl Fn(&Deal) -> Result) -> Result {
    rules.table::<Deal>()?.check(|deal| check(deal).or_else(|error| refuse(format!("deal {:?}: {error}", deal.id))))
}

/// After a merge, players could buy an asset at the price of one former id, and sell it at that of another.
fn check_merged(rules: &Rules) -> Result {
    fn ids(deal: &Deal) -> impl Iterator<Item = &str> {
        deal.takes.split('+').chain(deal.gives.split('+')).filter_map(|lot| lot.split_whitespace().last())
    }
    let assets = rules.assets()?;
    let used = BTreeMap::from_iter(rules.table::<Deal>()?.iter().flat_map(ids).map(|id| (assets.current_id(id), id)));
    check_deals(rules, |deal| {
        ids(deal).try_for_each(|id| match used[assets.current_id(id)] {
            other if other == id => Ok(()),
            other => refuse(format!(
                "`{id}` and `{other}` are now one asset. Check that its deals give nothing for free, and call it `{}` \
                 in all of them",
                assets.current_id(id)
            )),
        })
    })
}

fn check_vendors(rules: &Rules) -> Result {
    let placed = rules.placed::<Vendor>();
    let spawned = rules.settings::<SpawnedVendors>().flat_map(|spawned| spawned.0).copied();
    let spawned = spawned.chain(rules.settings::<SpawnedVendor>().map(|spawned| spawned.0.as_str()));
    let known = BTreeSet::from_iter(placed.iter().map(|vendor| vendor.name.as_str()).chain(spawned));
    check_deals(rules, |deal| {
        let Some(name) = deal.vendor.as_deref().filter(|name| !known.contains(name)) else { return Ok(()) };
        refuse(format!(
            "no map has a vendor `{name}`{}. If the rules spawn it, list it in `app.spawned_vendors([…])`, or in \
             Rust in `app.setting(SpawnedVendors(…))`",
            suggest(name, known.iter().copied())
        ))
    })
}

pub(crate) fn parse(assets: &Assets, text: &str, times: u64) -> Result<Vec<Lot>> {
    let lot = |part: &str| {
        let (count, asset) = part.trim().split_once(char::is_whitespace).unwrap_or(("1", part));
        let count = count.parse().or_refuse(format!("expected goods such as `3 wood + 1 iron`, found {text:?}"))?;
        let lot = Lot::new(&assets.need(asset.trim())?.id, product(count, times)?);
        lot.check_count().map(|()| lot)
    };
    (text.split('+').count() <= LOTS_MAX).or_refuse(format!("one side has at most {LOTS_MAX} assets"))?;
    text.split('+').map(lot).collect()
}

impl Deal {
    pub(crate) fn offer(&self, assets: &Assets, times: u64) -> Result<VendorOffer> {
        let (id, vendor) = (self.id.clone(), self.vendor.clone().unwrap_or_default());
        (id.len().max(vendor.len()) <= ID_MAX_BYTES).or_refuse(format!("a name has at most {ID_MAX_BYTES} bytes"))?;
        Ok(VendorOffer {
            id,
            vendor,
            takes: parse(assets, &self.takes, times)?,
            gives: parse(assets, &self.gives, times)?,
        })
    }
}
