//! The table that declares a game's assets.

use std::any::TypeId;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value as Json;

use super::{Goods, Lot};
use crate::limits::{AMOUNT_MAX, ASSET_ID_MAX_BYTES, FORMER_IDS_MAX};
use crate::spelling::suggest;
use crate::stored::decode;
use crate::type_info::TypeInfo;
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
    /// Lower-case letters, digits and underscores. To change it, put the old one into the column `was`.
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
    /// Where a character wears a unique item, such as `head`. `left|right` is either place, and `left+right` both.
    pub equip: Option<String>,
    /// By default it never binds.
    pub binds: Option<Binding>,
}

/// An [`Asset`] with the columns that clients do not get. Without those, both have the same encoding and hash.
#[derive(Message)]
pub(crate) struct AssetRow {
    pub(super) id: String,
    form: AssetForm,
    name: Option<String>,
    limit: Option<u64>,
    stack: Option<u64>,
    kind: Option<u32>,
    equip: Option<String>,
    binds: Option<Binding>,
    was: Option<String>,
    retired: Option<bool>,
    category: Option<String>,
}

impl AssetRow {
    /// A row from JSON or from a resource is also the game's own description of the item.
    pub(super) fn adapt(row: &mut Json) {
        let Json::Object(values) = row else { return };
        if let Some(Json::Array(ids)) = values.get("was")
            && let Some(ids) = ids.iter().map(Json::as_str).collect::<Option<Vec<_>>>()
        {
            values.insert("was".into(), ids.join("|").into());
        }
        values.retain(|column, value| match column.as_str() {
            "id" | "form" => true,
            // Many games use this word for "weapon" or "potion".
            "kind" if !value.is_number() => false,
            // The variables of a resource cannot be empty.
            "kind" | "limit" | "stack" => *value != 0,
            "retired" => *value != false,
            _ => *value != "",
        });
    }

    pub(super) fn asset(&self) -> Asset {
        let Self { id, form, name, limit, stack, kind, equip, binds, .. } = self.duplicate();
        Asset { id, form, name, limit, stack, kind, equip, binds }
    }

    pub(super) fn retire(self) -> Self {
        Self { retired: Some(true), was: None, ..self }
    }

    pub(super) fn encode_without_category(&self) -> Vec<u8> {
        Self { category: None, ..self.duplicate() }.encode()
    }

    fn former_ids(&self) -> impl Iterator<Item = &str> {
        self.was.iter().flat_map(|was| was.split(['|', ',', ';', ' '])).filter(|id| !id.is_empty())
    }
}

/// The kind in a name such as `#7`.
pub(super) fn kind_in(name: &str) -> Option<u32> {
    name.strip_prefix('#')?.parse().ok()
}

fn check_word(word: &str) -> Result {
    let is_plain = word.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_'));
    (is_plain && (1..=ASSET_ID_MAX_BYTES).contains(&word.len()))
        .or_refuse(format!("{word:?} must be 1 to {ASSET_ID_MAX_BYTES} lower-case letters, digits or underscores"))
}

impl Asset {
    /// The ways to wear it, each with the places that it takes.
    pub fn places(&self) -> impl Iterator<Item = Vec<&str>> {
        self.equip.iter().flat_map(|equip| equip.split('|')).map(|way| way.split('+').map(str::trim).collect())
    }

    pub(super) fn item_kind(&self) -> Option<u32> {
        (self.form == AssetForm::Unique).then(|| self.kind.unwrap_or(code_of(&self.id)))
    }

    /// See [`Lot::account`].
    pub(super) fn account(&self) -> String {
        self.item_kind().map_or_else(|| self.id.clone(), |kind| format!("#{kind}"))
    }

    fn check(&self) -> Result {
        self.places().flatten().chain([self.id.as_str()]).try_for_each(check_word)?;
        let firsts = BTreeSet::from_iter(self.places().map(|way| way[0]));
        (firsts.len() == self.places().count()).or_refuse("each way to wear it must begin with another place")?;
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
    pub(super) by_kind: BTreeMap<u32, String>,
    /// The current id for each former one. Stored goods keep their ids and kinds, and are renamed when they are read.
    pub(crate) renamed: BTreeMap<String, String>,
    pub(crate) retired: BTreeSet<String>,
    pub(super) data: BTreeMap<String, TypeInfo>,
    /// From the tables of item data.
    pub(super) initial: BTreeMap<String, crate::Bytes>,
    pub(super) data_types_hash: u64,
    pub(super) categories: BTreeMap<String, String>,
}

impl Assets {
    /// It also accepts a former id. An unknown one is a refusal, because it may come from a player.
    pub fn get(&self, id: &str) -> Result<&Asset> {
        self.by_id
            .get(self.current_id(id))
            .ok_or_else(|| Error::Invalid(format!("there is no asset `{id:.32}`").into()))
    }

    /// Like [`Assets::get`], for checks at startup. The refusal names the nearest id.
    pub fn need(&self, id: &str) -> Result<&Asset> {
        self.get(id).or_else(|error| refuse(format!("{error}{}", self.suggest(id))))
    }

    pub(super) fn suggest(&self, id: &str) -> String {
        suggest(id, self.by_id.keys().map(String::as_str))
    }

    /// The id that an asset has now, if it was renamed or merged. Any other is returned as it is.
    #[must_use]
    pub fn current_id<'a>(&'a self, id: &'a str) -> &'a str {
        self.renamed.get(id).map_or(id, String::as_str)
    }

    /// The same for a description of goods that was stored earlier, or that a client has sent.
    #[must_use]
    pub fn current(&self, goods: impl Into<Goods>) -> Goods {
        let goods = goods.into();
        if !goods.lots.iter().any(|lot| self.renamed.contains_key(&lot.asset)) {
            return goods;
        }
        let renamed = Goods::from_iter(goods.lots.iter().map(|lot| self.current_lot(lot)));
        let mut merged = Goods::default();
        // Only a forged request can overflow, and its counts are refused later.
        if merged.add(renamed.clone()).is_ok() { merged } else { renamed }
    }

    /// The same for one lot.
    #[must_use]
    pub fn current_lot(&self, lot: &Lot) -> Lot {
        Lot { asset: self.current_id(&lot.asset).to_owned(), ..lot.clone() }
    }

    /// The column `was` of an asset, in alphabetical order.
    pub fn former_ids<'a>(&'a self, id: &'a str) -> impl Iterator<Item = &'a str> {
        self.renamed.iter().filter(move |(_, current)| *current == id).map(|(former, _)| former.as_str())
    }

    /// For Marchland's own plugins: all former ids in order, each with the current one.
    #[doc(hidden)]
    pub fn renames(&self) -> impl Iterator<Item = (&str, &str)> {
        self.renamed.iter().map(|(former, current)| (former.as_str(), current.as_str()))
    }

    /// Refuses to create more of an asset whose column `retired` is true.
    pub fn check_mintable(&self, id: &str) -> Result {
        match self.retired.get(self.current_id(id)) {
            Some(id) => refuse(format!("`{id}` is retired, so no more of it can be created")),
            None => Ok(()),
        }
    }

    /// The column `category` of an asset.
    #[must_use]
    pub fn category(&self, id: &str) -> Option<&str> {
        self.categories.get(self.current_id(id)).map(String::as_str)
    }

    /// In the order of their ids.
    pub fn iter(&self) -> impl Iterator<Item = &Asset> {
        self.by_id.values()
    }

    /// The data of a unique item. One that was minted without any has the type's zero.
    pub fn data<D: Message>(&self, item: &Lot) -> Result<D> {
        decode(&self.checked_data(item, &TypeInfo::of::<D>())?)
    }

    /// Its stored form.
    pub(crate) fn checked_data(&self, item: &Lot, ty: &TypeInfo) -> Result<crate::Bytes> {
        self.check_data(&item.asset, ty.code, ty.id(), ty.name).map(|()| item.own_data())
    }

    /// The same as JSON, whatever its type. It is `null` if the asset has none.
    #[must_use]
    pub fn data_json(&self, item: &Lot) -> serde_json::Value {
        self.data.get(self.current_id(&item.asset)).and_then(|ty| ty.to_json(&item.own_data()).ok()).unwrap_or_default()
    }

    pub(super) fn check_data(&self, asset: &str, code: u32, id: Option<TypeId>, name: &'static str) -> Result {
        let fits = self.data.get(self.current_id(asset)).map_or(code == <()>::CODE, |ty| ty.matches(code, id));
        if fits { Ok(()) } else { Err(Error::NotRegistered { name, method: "item_data" }) }
    }

    pub(super) fn add(&mut self, row: &AssetRow) -> Result {
        let asset = row.asset();
        self.by_id.insert(asset.id.clone(), asset.clone());
        self.categories.extend(row.category.clone().map(|category| (asset.id.clone(), category)));
        self.retired.extend((row.retired == Some(true)).then(|| asset.id.clone()));
        asset.item_kind().map_or(Ok(()), |kind| self.add_kind(kind, &asset.id)).and(asset.check())
    }

    fn add_kind(&mut self, kind: u32, id: &str) -> Result {
        let other = self.by_kind.insert(kind, id.to_owned()).filter(|other| other != id);
        other.map_or(Ok(()), |other| refuse(format!("`{other}` has the same `kind`")))
    }

    /// Runs once all rows are added.
    pub(super) fn add_former_ids(&mut self, row: &AssetRow) -> Result {
        Error::check_limit(row.former_ids().count(), FORMER_IDS_MAX, || "the ids in `was`".into())?;
        for former in row.former_ids() {
            if let Ok(other) = self.get(former) {
                return refuse(format!("`was` has `{former}`, which already names the row `{}`", other.id));
            }
            let kind = if row.form == AssetForm::Unique { kind_in(former) } else { None };
            if kind.is_none() {
                check_word(former)?;
            }
            if row.form == AssetForm::Unique {
                self.add_kind(kind.unwrap_or(code_of(former)), &row.id)?;
            }
            self.renamed.insert(former.to_owned(), row.id.clone());
        }
        Ok(())
    }

    /// The ledger keeps the totals of an asset under each id or kind that it has had.
    pub(crate) fn accounts(&self, id: &str) -> BTreeSet<String> {
        let Ok(asset) = self.get(id) else { return [id.to_owned()].into() };
        let account = |former: &str| match asset.form {
            AssetForm::Unique => format!("#{}", kind_in(former).unwrap_or(code_of(former))),
            AssetForm::Currency | AssetForm::Stack => former.to_owned(),
        };
        self.former_ids(&asset.id).map(account).chain([asset.account()]).collect()
    }

    pub(super) fn limit(&self, id: &str) -> u64 {
        self.by_id.get(id).and_then(|asset| asset.limit).unwrap_or(AMOUNT_MAX)
    }

    /// The inverse of [`Asset::account`].
    pub(super) fn id_of(&self, account: &str) -> String {
        let id = kind_in(account).and_then(|kind| self.by_kind.get(&kind));
        id.map_or(self.current_id(account), String::as_str).to_owned()
    }

    pub(crate) fn lot_of(&self, Item { item, kind, data }: &Item) -> Lot {
        let asset = self.by_kind.get(kind).cloned().unwrap_or_else(|| format!("#{kind}"));
        Lot { asset, count: 1, item: Some(*item), kind: *kind, data: data.clone() }
    }
}
