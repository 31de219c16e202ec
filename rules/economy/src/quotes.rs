//! Remembers the prices that a player was shown. Some requests name no price, and a patch or a rule can change it.

use marchland::engine::hash;
use marchland::goods::Lot;
use marchland::prelude::*;

use crate::hooks::AdjustDeal;

/// Each takes 8 bytes of the character.
const QUOTES_MAX: usize = 256;
/// A page of offers leaves room for the postage and the market's fees.
pub(crate) const PAGE_MAX: usize = 240;
/// Stands for all prices that were forgotten.
const FORGOTTEN: &str = "";

#[derive(Component, Clone, Default)]
#[component(name = "EconomyQuotes")]
pub(crate) struct Quotes {
    /// The hash of a subject in the upper half, and that of its price in the lower. Oldest first.
    shown: Vec<u64>,
}

/// The price of one subject, such as a deal or the postage.
#[derive(Clone, Copy)]
pub(crate) struct Quote(u64);

impl Quote {
    pub(crate) fn new(subject: &str, price: &[u8]) -> Self {
        Self(hash(0, subject.as_bytes()) << 32 | hash(0, price) >> 32)
    }

    /// Of a deal, by the amounts of one unit, so that a list's price covers any number of times.
    pub(crate) fn of_deal(offer: &str, times: u64, sides: [&[Lot]; 2]) -> Self {
        let mut price = Vec::new();
        for lots in sides {
            let mut totals = BTreeMap::<_, u128>::new();
            lots.iter().for_each(|lot| *totals.entry(&lot.asset).or_default() += u128::from(lot.count));
            let times = u128::from(times.max(1));
            price.extend(
                totals.iter().flat_map(|(id, all)| format!("{} {} {id},", all / times, all % times).into_bytes()),
            );
            price.push(b';');
        }
        Self::new(&format!("deal {offer}"), &price)
    }

    /// A discount can make several units cheaper. Their price must not replace the one that a list has shown.
    pub(crate) fn of_several(self, ctx: &Ctx<'_>, times: u64) -> Self {
        let is_apart = times > 1 && ctx.in_force(marchland::Change::AgreedPrices);
        if is_apart { Self(self.0 ^ 1 << 63) } else { self }
    }

    /// Chooses between the list's price and that of several units.
    pub(crate) fn last_shown(self, ctx: &Ctx<'_>, who: Entity, times: u64) -> Self {
        let both = [self, self.of_several(ctx, times)];
        let shown = ctx.get(who).map_or(&[][..], |Quotes { shown }| shown);
        shown.iter().rev().find_map(|it| both.into_iter().find(|quote| quote.is_about(*it))).unwrap_or(self)
    }

    fn is_about(self, other: u64) -> bool {
        self.0 >> 32 == other >> 32
    }
}

fn of_rules(ctx: &Ctx<'_>) -> Quote {
    Quote::new(FORGOTTEN, &ctx.content_hash().to_le_bytes())
}

pub(crate) fn remember(ctx: &mut Ctx<'_>, who: Entity, quotes: impl IntoIterator<Item = Quote>) -> Result {
    let Quotes { mut shown } = ctx.get(who).cloned().unwrap_or_default();
    let add = |shown: &mut Vec<u64>, quote: Quote| {
        shown.retain(|other| !quote.is_about(*other));
        shown.push(quote.0);
    };
    quotes.into_iter().for_each(|quote| add(&mut shown, quote));
    if shown.len() > QUOTES_MAX {
        add(&mut shown, of_rules(ctx));
        shown.drain(..shown.len() - QUOTES_MAX);
    }
    ctx.insert(who, Quotes { shown })
}

/// Refuses unless the player last saw this price. `route` shows it, or is `None` if there is nothing to pay.
pub(crate) fn check(ctx: &Ctx<'_>, who: Entity, quote: Quote, route: Option<&str>) -> Result {
    let shown = ctx.get(who).map_or(&[][..], |Quotes { shown }| shown);
    let is_same = |quote: Quote| shown.iter().find(|it| quote.is_about(**it)).map(|it| *it == quote.0);
    if let Some(route) = route
        && is_same(quote).is_none()
        && ctx.in_force(marchland::Change::AgreedPrices)
    {
        return refuse(format!("look at the price first, with `{route}`"));
    }
    // A forgotten price is known to be the same only if neither a patch nor a hook can have changed it.
    is_same(quote)
        .or_else(|| Some(is_same(of_rules(ctx))? && ctx.setting::<AdjustDeal>().is_err()))
        .unwrap_or(true)
        .or_refuse("the price has changed: look at it again")
}
