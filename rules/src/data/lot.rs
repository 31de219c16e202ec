//! Descriptions of goods and of their places, and their arithmetic.

use std::fmt;

use crate::limits::AMOUNT_MAX;
use crate::{Bytes, Entity, Error, ItemId, Message, OrRefuse, Result, refuse};

/// An amount of one asset, or one unique item.
#[derive(Message, Clone, Debug, Default, PartialEq, Eq)]
pub struct Lot {
    /// The asset's id in the table.
    pub asset: String,
    /// 1 for a unique item. To ask for a count of a unique asset without naming an item selects the oldest.
    pub count: u64,
    /// The id of a unique item. To ask for one, this field is enough.
    pub item: Option<ItemId>,
    /// The kind of a unique item.
    pub kind: u32,
    /// The encoded data of a unique item.
    pub data: Bytes,
}

/// A description of goods. It is not the goods themselves.
#[derive(Message, Clone, Debug, Default, PartialEq, Eq)]
pub struct Goods {
    /// Held goods have one for each asset with an amount, and one for each unique item.
    pub lots: Vec<Lot>,
}

impl Lot {
    /// Whether this is the item or the asset that `wanted` names.
    fn answers(&self, wanted: &Self) -> bool {
        if wanted.item.is_some() { self.item == wanted.item } else { self.asset == wanted.asset }
    }

    /// So much of an asset.
    pub fn new(asset: impl Into<String>, count: u64) -> Self {
        Self { asset: asset.into(), count, ..Self::default() }
    }

    /// The same without an item's data, which takes the most room.
    #[must_use]
    pub fn brief(&self) -> Self {
        Self { data: Bytes::new(), ..self.clone() }
    }

    /// The ledger counts unique items by kind, because a kind can get its name in the table later.
    pub(crate) fn account(&self) -> String {
        if self.item.is_some() { format!("#{}", self.kind) } else { self.asset.clone() }
    }

    /// Refuses a count of zero, or one above [`AMOUNT_MAX`].
    pub fn check_count(&self) -> Result {
        match self.count {
            1..=AMOUNT_MAX => Ok(()),
            count => {
                refuse(format!("the amount of {:.32} must be between 1 and {AMOUNT_MAX}, not {count}", self.asset))
            }
        }
    }
}

/// Rewords a refusal that names [`AMOUNT_MAX`], which helps an operator but means nothing to a player.
pub(crate) fn without_amount_max(error: Error) -> Error {
    match &error {
        Error::Refused(text) if text.contains(&AMOUNT_MAX.to_string()) => {
            let is_zero = text.ends_with(", not 0");
            Error::Refused(if is_zero { "the amount must be at least 1" } else { "the amount is too large" }.into())
        }
        _ => error,
    }
}

impl Goods {
    /// So much of an asset, or nothing if `count` is zero. Use it for a fee or a price that may be zero.
    #[must_use]
    pub fn of(asset: &str, count: u64) -> Self {
        (count > 0).then(|| Lot::new(asset, count)).into_iter().collect()
    }

    /// These and some more.
    #[must_use]
    pub fn and(mut self, more: impl Into<Self>) -> Self {
        self.lots.extend(more.into().lots);
        self
    }

    /// Whether it describes nothing.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.lots.is_empty()
    }

    /// The amount of an asset, or the number of its unique items.
    #[must_use]
    pub fn count(&self, asset: &str) -> u64 {
        self.lots.iter().filter(|lot| lot.asset == asset).fold(0, |sum, lot| sum.saturating_add(lot.count))
    }

    /// The part that `wanted` asks for, with the true details of each item. It is a refusal if anything is missing.
    pub fn select(&self, wanted: impl Into<Self>) -> Result<Self> {
        let wanted = wanted.into();
        let is_wanted = |own: &&Lot| wanted.lots.iter().any(|lot| own.answers(lot));
        Self::from_iter(self.lots.iter().filter(is_wanted).cloned()).take(wanted)
    }

    /// What is left without that part.
    pub fn without(mut self, part: impl Into<Self>) -> Result<Self> {
        self.take(part.into()).map(|_| self)
    }

    pub(crate) fn add(&mut self, more: Self) -> Result {
        for lot in more.lots {
            if lot.item.is_some() {
                self.lots.push(lot);
                continue;
            }
            match self.lots.iter_mut().find(|own| own.item.is_none() && own.asset == lot.asset) {
                Some(own) => own.count = own.count.checked_add(lot.count).or_refuse("the amount is too large")?,
                None => self.lots.push(lot),
            }
        }
        Ok(())
    }

    /// After an error, `self` must be discarded.
    pub(crate) fn take(&mut self, mut wanted: Self) -> Result<Self> {
        let taken = self.take_available(&mut wanted)?;
        wanted.check_none_missing().map(|()| taken)
    }

    /// Leaves in `wanted` what is missing.
    pub(crate) fn take_available(&mut self, wanted: &mut Self) -> Result<Self> {
        let mut taken = Self::default();
        // A count must not take an item that is also named.
        wanted.lots.sort_by_key(|lot| lot.item.is_none());
        for lot in &mut wanted.lots {
            lot.count = if lot.item.is_some() { 1 } else { lot.count };
            lot.check_count()?;
            for own in &mut self.lots {
                let count = own.count.min(lot.count);
                if count > 0 && own.answers(lot) {
                    (own.count, lot.count) = (own.count - count, lot.count - count);
                    taken.add(Lot { count, ..own.clone() }.into())?;
                }
                if lot.count == 0 {
                    break;
                }
            }
        }
        self.lots.retain(|lot| lot.count > 0);
        wanted.lots.retain(|lot| lot.count > 0);
        Ok(taken)
    }

    pub(crate) fn check_none_missing(&self) -> Result {
        match self.lots.first() {
            None => Ok(()),
            Some(Lot { item: Some(item), .. }) => refuse(format!("item {item} is not there")),
            Some(Lot { asset, count, .. }) => refuse(format!("not enough {asset:.32}: {count} more needed")),
        }
    }
}

/// Such as `3 wood + 1 sword`.
impl fmt::Display for Goods {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&Vec::from_iter(self.lots.iter().map(|lot| format!("{} {}", lot.count, lot.asset))).join(" + "))
    }
}

impl FromIterator<Lot> for Goods {
    fn from_iter<I: IntoIterator<Item = Lot>>(lots: I) -> Self {
        Self { lots: lots.into_iter().collect() }
    }
}

impl From<Lot> for Goods {
    fn from(lot: Lot) -> Self {
        Self { lots: vec![lot] }
    }
}

impl From<(&str, u64)> for Goods {
    fn from((asset, count): (&str, u64)) -> Self {
        Lot::new(asset, count).into()
    }
}

impl From<ItemId> for Goods {
    fn from(item: ItemId) -> Self {
        Lot { item: Some(item), count: 1, ..Lot::default() }.into()
    }
}

impl From<&Self> for Goods {
    fn from(goods: &Self) -> Self {
        goods.clone()
    }
}

/// Where goods are. An [`Entity`] and the name of a slot convert to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Place {
    /// In the message that is being handled.
    Enclosed,
    /// On an entity of this region.
    Entity(Entity),
    /// In a slot of the service's key whose handler is running. A slot exists while it has goods.
    Slot(String),
}

impl From<Entity> for Place {
    fn from(entity: Entity) -> Self {
        Self::Entity(entity)
    }
}

impl From<&str> for Place {
    fn from(slot: &str) -> Self {
        Self::Slot(slot.to_owned())
    }
}

impl From<String> for Place {
    fn from(slot: String) -> Self {
        Self::Slot(slot)
    }
}
