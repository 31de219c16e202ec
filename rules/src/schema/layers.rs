//! The layers in a schema. Their types lack the fields that stay on the server.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Definition, Type, Types};

/// A layer of cells.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct LayerSchema {
    /// See [`App::layer`](crate::App::layer).
    pub name: String,
    /// It stays when the layer is renamed.
    pub code: u32,
    /// The type of its cells.
    #[serde(rename = "type")]
    pub ty: String,
    /// See [`EventSchema::shape`](super::EventSchema::shape).
    pub shape: u32,
}

fn add_names<'a>(ty: &'a Type, names: &mut Vec<&'a str>) {
    match ty {
        Type::Named(name) => names.push(name),
        Type::Optional(item) | Type::List(item) => add_names(item, names),
        Type::Map(key, item) => {
            add_names(key, names);
            add_names(item, names);
        }
        Type::Scalar(_) => {}
    }
}

/// The names of the types that its fields use.
fn parts(definition: &Definition) -> Vec<&str> {
    let mut names = Vec::new();
    definition.fields.iter().for_each(|field| add_names(&field.ty, &mut names));
    names
}

impl Types {
    pub(crate) fn remove_fields(&mut self, type_name: &str, numbers: &BTreeSet<u32>) {
        if let Some(definition) = self.definitions.get_mut(type_name) {
            definition.fields.retain(|field| !numbers.contains(&field.tag()));
        }
    }

    /// Removes the types that are neither one of these nor a part of one.
    pub(crate) fn keep_parts_of<'a>(&mut self, roots: impl IntoIterator<Item = &'a str>) {
        let mut kept = BTreeSet::new();
        let mut next = Vec::from_iter(roots.into_iter().map(str::to_owned));
        while let Some(name) = next.pop() {
            if let Some(definition) = self.definitions.get(&name)
                && kept.insert(name)
            {
                next.extend(parts(definition).into_iter().map(str::to_owned));
            }
        }
        self.definitions.retain(|name, _| kept.contains(name));
    }

    /// Removes what clients never get. `whole` are the types of components, routes and events. `layers` has the type of
    /// each layer, with the numbers of its server-only fields.
    pub(crate) fn hide_fields_of_layers(&mut self, whole: &[&str], layers: &[(&str, &BTreeSet<u32>)]) {
        let mut hidden = BTreeMap::<&str, BTreeSet<u32>>::new();
        for &(ty, numbers) in layers {
            hidden.entry(ty).and_modify(|common| *common = &*common & numbers).or_insert_with(|| numbers.clone());
        }
        for (ty, numbers) in &hidden {
            let is_part = self.definitions.values().any(|definition| parts(definition).contains(ty));
            if !is_part && !whole.contains(ty) {
                self.remove_fields(ty, numbers);
            }
        }
        self.keep_parts_of(whole.iter().copied().chain(hidden.into_keys()));
    }
}
