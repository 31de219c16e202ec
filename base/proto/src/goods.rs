//! Adds up the goods that groups report at one cut. `verify` and `TestWorld` share it.

use std::collections::BTreeMap;

use marchland_types::GroupId;

use crate::cluster::{AssetName, GoodsColumn, GoodsCount};

/// The cause of the unique items that a world had before its game declared assets.
pub const BEFORE_THE_LEDGER: &str = "before the ledger";

/// The totals of one asset.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Balance {
    /// By cause.
    pub minted: BTreeMap<String, u128>,
    /// By cause.
    pub burned: BTreeMap<String, u128>,
    /// On entities, online or not, and in the slots of services.
    pub held: u128,
    /// In messages.
    pub in_flight: u128,
}

impl Balance {
    fn add(&mut self, other: Self) {
        for (cause, count) in other.minted {
            *self.minted.entry(cause).or_default() += count;
        }
        for (cause, count) in other.burned {
            *self.burned.entry(cause).or_default() += count;
        }
        self.held += other.held;
        self.in_flight += other.in_flight;
    }

    /// How much more exists than the ledger explains. It is negative after a loss.
    #[must_use]
    pub fn surplus(&self) -> i128 {
        let explained = self.held + self.in_flight + self.burned.values().sum::<u128>();
        explained.wrapping_sub(self.minted.values().sum()) as i128
    }
}

/// The goods of a whole world.
#[derive(Clone, Debug, Default)]
pub struct Balances {
    /// By the asset's id.
    pub assets: BTreeMap<String, Balance>,
    /// Every copy of a unique item that is not on an entity, and whether it is in flight.
    pub items: Vec<(u64, bool)>,
    /// How many unique items must exist.
    pub items_expected: i128,
}

impl Balances {
    /// `taken(receiver, sender)` is the last message that a group has taken. The last argument has the regions' own
    /// counts of unique items.
    pub fn of<'a>(
        counts: impl Iterator<Item = (GroupId, &'a GoodsCount)> + Clone,
        taken: impl Fn(GroupId, GroupId) -> u64,
        [items_minted, items_destroyed]: [u64; 2],
    ) -> Self {
        let mut applied = BTreeMap::<u64, u64>::new();
        for letter in counts.clone().flat_map(|(_, count)| &count.applied) {
            let last = applied.entry(letter.character).or_default();
            *last = letter.number.max(*last);
        }
        let mut all =
            Self { items_expected: i128::from(items_minted) - i128::from(items_destroyed), ..Self::default() };
        for (group, entry) in counts.clone().flat_map(|(group, it)| it.entries.iter().map(move |it| (group, it))) {
            let is_taken = entry.seq > 0 && entry.seq <= taken(GroupId(entry.to_group), group);
            if is_taken || entry.letter.is_some_and(|it| applied.get(&it.character) >= Some(&it.number)) {
                continue;
            }
            let balance = all.assets.entry(entry.asset.clone()).or_default();
            let count = u128::from(entry.count_high) << 64 | u128::from(entry.count);
            match entry.column() {
                GoodsColumn::Held => balance.held += count,
                GoodsColumn::InFlight => balance.in_flight += count,
                GoodsColumn::Minted => *balance.minted.entry(entry.cause.clone()).or_default() += count,
                GoodsColumn::Burned => *balance.burned.entry(entry.cause.clone()).or_default() += count,
                GoodsColumn::BurnedOutside => all.items_expected -= count as i128,
            }
            all.items.extend((entry.item != 0).then(|| (entry.item, entry.column() == GoodsColumn::InFlight)));
        }
        // The count of items that were burned outside belongs to no asset.
        all.assets.remove("");
        all.inherit(items_minted);
        all.name(counts.flat_map(|(_, count)| &count.names));
        all
    }

    /// Adds up the accounts of each asset under its id. During an upgrade, regions can name one account differently.
    fn name<'a>(&mut self, names: impl Iterator<Item = &'a AssetName>) {
        let mut merged_into = BTreeMap::<&str, &str>::new();
        for AssetName { asset, id } in names {
            let last = |name: &'a String| {
                std::iter::successors(Some(name.as_str()), |name| merged_into.get(name).copied()).last().unwrap_or(name)
            };
            let [from, to] = [asset, id].map(last);
            let balance = self.assets.remove(from).unwrap_or_default();
            self.assets.entry(to.to_owned()).or_default().add(balance);
            merged_into.extend((from != to).then_some((from, to)));
        }
    }

    /// Regions have always counted unique items, but not by kind. If that count is right, each kind's difference from
    /// the ledger is older than the ledger.
    fn inherit(&mut self, items_minted: u64) {
        let unique = Vec::from_iter(self.assets.iter_mut().filter(|(asset, _)| asset.starts_with('#')).map(|it| it.1));
        let recorded: u128 = unique.iter().flat_map(|balance| balance.minted.values()).sum();
        let present: u128 = unique.iter().map(|balance| balance.held + balance.in_flight).sum();
        if recorded < items_minted.into() && present as i128 == self.items_expected {
            for balance in unique.into_iter().filter(|balance| balance.surplus() != 0) {
                let surplus = balance.surplus();
                let side = if surplus > 0 { &mut balance.minted } else { &mut balance.burned };
                *side.entry(BEFORE_THE_LEDGER.into()).or_default() += surplus.unsigned_abs();
            }
        }
    }
}
