//! Brings a hook's changes into a component that a handler is holding.
//!
//! The handler may also hold the component's containers and nested objects, so those are updated in place. Stored
//! objects have no identity: those of an array are recognised by their content, and then by their position.

use std::collections::BTreeMap;

use marchland::schema::Scalar;
use marchland_gdscript::Value;

use crate::layout::{Form, Item, Layout};
use crate::run::{Env, Outcome, misuse};

/// An object that a hook has either removed, or both moved and changed. A write to it could be lost, so it is an error.
#[derive(Clone)]
pub(crate) struct Stray {
    item: Item,
    object: Value,
    encoded: Vec<u8>,
}

impl Env<'_, '_, '_> {
    pub(crate) fn merge(&mut self, layout: &Layout, object: Value, values: &[Value]) -> Outcome<()> {
        for ((at, field), &new) in layout.indexes().zip(&layout.fields).zip(values) {
            let old = self.values.field(object, at)?;
            let mut before = Vec::new();
            let mut after = Vec::new();
            self.write_field(field, layout.wraps_integers, old, &mut before)?;
            self.write_field(field, layout.wraps_integers, new, &mut after)?;
            let merged = match &field.form {
                _ if before == after => continue,
                _ if !self.values.is_writable(old) => new,
                Form::One(item) | Form::Optional(item) => self.merge_item(item, old, new)?,
                Form::List(item) => self.merge_list(item, old, new).map(|()| old)?,
                Form::Map(_, item) => self.merge_map(item, old, new).map(|()| old)?,
            };
            self.values.set_field(object, at, merged)?;
        }
        Ok(())
    }

    fn merge_item(&mut self, item: &Item, old: Value, new: Value) -> Outcome<Value> {
        match item {
            _ if new == Value::Null || !self.values.is_writable(old) => Ok(new),
            Item::Message(layout) => {
                let values = layout.indexes().map(|at| self.values.field(new, at));
                let values = values.collect::<Result<Vec<_>, _>>()?;
                self.merge(layout, old, &values).map(|()| old)
            }
            Item::Scalar(Scalar::Bytes) => self.merge_list(&Item::Scalar(Scalar::U8), old, new).map(|()| old),
            Item::Scalar(_) | Item::Enum(_) | Item::Vector(_) => Ok(new),
        }
    }

    /// The keys that remain keep their order, so that a loop over them can continue.
    fn merge_map(&mut self, item: &Item, old: Value, new: Value) -> Outcome<()> {
        let mut merged = Vec::new();
        for [key, before] in self.values.entries(old)? {
            if let Some(after) = self.values.entry(new, key)? {
                merged.push([key, self.merge_item(item, before, after)?]);
            }
        }
        for entry in self.values.entries(new)? {
            merged.extend(self.values.entry(old, entry[0])?.is_none().then_some(entry));
        }
        Ok(self.values.set_entries(old, &merged)?)
    }

    fn merge_list(&mut self, item: &Item, old: Value, new: Value) -> Outcome<()> {
        let mut merged = self.values.items(new)?;
        if matches!(item, Item::Message(_) | Item::Scalar(Scalar::Bytes)) {
            let held = self.values.items(old)?;
            let mut encode =
                |all: &[Value]| all.iter().map(|it| self.encode_item(item, *it)).collect::<Outcome<Vec<_>>>();
            let [before, after] = [encode(&held)?, encode(&merged)?];
            let sources = pair_up(&before, &after);
            let mut left = BTreeMap::from_iter(before.into_iter().enumerate());
            for (at, from) in sources.iter().enumerate().filter_map(|(at, from)| Some((at, (*from)?))) {
                let is_same = left.remove(&from).is_some_and(|encoded| encoded == after[at]);
                merged[at] = if is_same { held[from] } else { self.merge_item(item, held[from], merged[at])? };
            }
            if sources.contains(&None) {
                let strays =
                    left.into_iter().map(|(at, encoded)| Stray { item: item.clone(), object: held[at], encoded });
                self.host.session.live.strays.extend(strays);
            }
        }
        Ok(self.values.set_items(old, merged)?)
    }

    pub(crate) fn check_strays(&mut self) -> Outcome<()> {
        for Stray { item, object, encoded } in self.host.session.live.strays.clone() {
            if self.encode_item(&item, object)? != encoded {
                let what = self.describe(object);
                return misuse(format!("{what} was changed after a hook had rearranged its array; look it up again"));
            }
        }
        Ok(())
    }
}

/// For each new item, the index of the old one that it continues.
fn pair_up(before: &[Vec<u8>], after: &[Vec<u8>]) -> Vec<Option<usize>> {
    let stays = |at: usize| before.get(at) == after.get(at);
    let mut free = BTreeMap::<_, Vec<_>>::new();
    (0..before.len()).rev().filter(|at| !stays(*at)).for_each(|at| free.entry(&before[at]).or_default().push(at));
    let by_content = (0..after.len()).map(|at| if stays(at) { Some(at) } else { free.get_mut(&after[at])?.pop() });
    let sources = Vec::from_iter(by_content);
    let has_moved = sources.iter().enumerate().any(|(at, from)| from.is_some_and(|from| from != at));
    if has_moved || after.len() < before.len() {
        return sources;
    }
    (0..after.len()).map(|at| (at < before.len()).then_some(at)).collect()
}
