//! The table that declares a game's assets.

use std::collections::BTreeMap;

use super::Lot;
use crate::app::TypeInfo;
use crate::limits::{AMOUNT_MAX, ASSET_ID_MAX_BYTES};
use crate::service::decode;
use crate::{Error, Item, Message, OrRefuse, Result, code_of, refuse};

const NAME_MAX_BYTES: usize = 128;

/// How an asset is counted.
#[derive(Message, Clone, Copy, Debug, PartialEq, Eq)]
pub enum AssetForm {
    /// An amount that takes no room in a bag.
    Currency,
    /// An amount that takes a slot for each stack.
    Stack,
    /// Each item has an id, a history and its own data.
    Unique,
}

/// When the plugins stop a character from passing an asset on.
#[derive(Message, Clone, Copy, Debug, PartialEq, Eq)]
pub enum Binding {
    /// It can always be traded.
    Never,
    /// As soon as a character has it.
    Pickup,
    /// Once the unique item has been equipped.
    Equip,
}

/// A row of the table of assets.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
pub struct Asset {
    /// Lower-case letters, digits and underscores. It is stored, so it cannot change.
    pub id: String,
    /// It cannot change between an amount and unique items.
    pub form: AssetForm,
    /// For players.
    pub name: Option<String>,
    /// The most that one entity can hold.
    pub limit: Option<u64>,
    /// The most that fits one slot of a bag. By default there is no limit.
    pub stack: Option<u64>,
    /// The kind that existing unique items of this asset have. By default it is derived from the id.
    pub kind: Option<u32>,
    /// Where a character wears a unique item, such as `head`.
    pub equip: Option<String>,
    /// By default it never binds.
    pub binds: Option<Binding>,
}

impl Asset {
    pub(super) fn item_kind(&self) -> Option<u32> {
        (self.form == AssetForm::Unique).then(|| self.kind.unwrap_or(code_of(&self.id)))
    }

    /// See [`Lot::account`].
    pub(super) fn account(&self) -> String {
        self.item_kind().map_or_else(|| self.id.clone(), |kind| format!("#{kind}"))
    }

    fn check(&self) -> Result {
        for word in self.equip.iter().chain([&self.id]) {
            let is_plain = word.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_'));
            (is_plain && (1..=ASSET_ID_MAX_BYTES).contains(&word.len())).or_refuse(format!(
                "{word:?} must be 1 to {ASSET_ID_MAX_BYTES} lower-case letters, digits or underscores"
            ))?;
        }
        Error::check_limit(self.name.as_ref().map_or(0, String::len), NAME_MAX_BYTES, || "the bytes of `name`".into())?;
        let are_in_range = self.limit.iter().chain(&self.stack).all(|count| (1..=AMOUNT_MAX).contains(count));
        are_in_range.or_refuse(format!("`limit` and `stack` must be empty, or between 1 and {AMOUNT_MAX}"))?;
        let needs_items = self.kind.is_some() || self.equip.is_some() || self.binds == Some(Binding::Equip);
        (self.form == AssetForm::Unique || !needs_items)
            .or_refuse("only a unique asset can have a `kind` or be equipped")
    }
}

/// All assets of a game. See [`App::assets`](crate::App::assets).
#[derive(Default)]
pub struct Assets {
    by_id: BTreeMap<String, Asset>,
    by_kind: BTreeMap<u32, String>,
    pub(super) data: BTreeMap<&'static str, TypeInfo>,
}

impl Assets {
    /// An unknown id is a refusal, because it may come from a player.
    pub fn get(&self, id: &str) -> Result<&Asset> {
        self.by_id.get(id).map_or_else(|| refuse(format!("there is no asset `{id:.32}`")), Ok)
    }

    /// In the order of their ids.
    pub fn iter(&self) -> impl Iterator<Item = &Asset> {
        self.by_id.values()
    }

    /// The data of a unique item. One that was minted without any has the type's zero.
    pub fn data<D: Message>(&self, item: &Lot) -> Result<D> {
        self.check_data::<D>(&item.asset).and_then(|()| decode(&item.data))
    }

    /// The same as JSON, whatever its type. It is `null` if the asset has none.
    #[must_use]
    pub fn data_json(&self, item: &Lot) -> serde_json::Value {
        self.data.get(item.asset.as_str()).and_then(|ty| (ty.to_json)(&item.data).ok()).unwrap_or_default()
    }

    pub(super) fn check_data<D: Message>(&self, asset: &str) -> Result {
        let fits = self.data.get(asset).map_or(D::CODE == <()>::CODE, TypeInfo::is::<D>);
        if fits { Ok(()) } else { Err(Error::NotRegistered { name: D::NAME, method: "item_data" }) }
    }

    pub(super) fn add(&mut self, asset: &Asset) -> Result {
        self.by_id.insert(asset.id.clone(), asset.clone());
        match asset.item_kind().and_then(|kind| self.by_kind.insert(kind, asset.id.clone())) {
            Some(other) => refuse(format!("`{other}` has the same `kind`")),
            None => asset.check(),
        }
    }

    pub(super) fn limit(&self, id: &str) -> u64 {
        self.by_id.get(id).and_then(|asset| asset.limit).unwrap_or(AMOUNT_MAX)
    }

    /// The inverse of [`Asset::account`].
    pub(super) fn id_of(&self, account: &str) -> String {
        let id = account.strip_prefix('#').and_then(|kind| self.by_kind.get(&kind.parse().ok()?));
        id.map_or(account, String::as_str).to_owned()
    }

    pub(crate) fn lot_of(&self, Item { item, kind, data }: &Item) -> Lot {
        let asset = self.by_kind.get(kind).cloned().unwrap_or_else(|| format!("#{kind}"));
        Lot { asset, count: 1, item: Some(*item), kind: *kind, data: data.clone() }
    }

    /// For each asset, what its stored goods depend on. A later version may only add to it.
    pub(crate) fn signatures(&self) -> BTreeMap<String, String> {
        let signature = |asset: &Asset| match (asset.item_kind(), self.data.get(asset.id.as_str())) {
            (None, _) => "an amount".to_owned(),
            (Some(kind), None) => format!("unique (kind {kind})"),
            (Some(kind), Some(data)) => format!("unique (kind {kind}) with the data `{}`", data.name),
        };
        self.iter().map(|asset| (asset.id.clone(), signature(asset))).collect()
    }
}
