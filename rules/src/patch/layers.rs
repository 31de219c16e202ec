//! Compares the layers of a world with those of new rules. The types of their cells are checked like all stored types.

use std::collections::{BTreeMap, BTreeSet};

use marchland_maps::Wanted;

use super::changes::item;
use super::{PatchChange, PatchItem, PatchSubject};
use crate::layers::catalogue::{Blocked, LayerInfo, Layers};
use crate::{Bytes, Message, Rules};

const EXPLORED_STAYS: &str = "explored land keeps its cells";

/// All of a layer that can be seen without running its functions. Content hashes cover its encoding.
#[derive(Message, PartialEq)]
#[message(name = "MarchlandLayer")]
pub(super) struct SavedLayer {
    name: String,
    ty: String,
    initial: Bytes,
    has_generator: bool,
    /// A hash of the cells that each map's tiles give it.
    tiles: BTreeMap<String, u64>,
    blocks: BTreeSet<String>,
    server_only: BTreeSet<u32>,
    /// The tile layer that it starts from, if clients do not get its tiles.
    secret_tiles: Option<String>,
}

/// By their stored names.
pub(super) type SavedLayers = BTreeMap<String, SavedLayer>;

impl SavedLayer {
    fn of(layer: &LayerInfo) -> Self {
        let blocked = layer.spec.blocks.iter().map(|(blocked, _)| match blocked {
            Blocked::Everything => "everything".to_owned(),
            Blocked::Sight => "sight".to_owned(),
            Blocked::Mover(name) => format!("`{name}`"),
        });
        Self {
            name: layer.spec.name.to_owned(),
            ty: layer.spec.ty.name.to_owned(),
            initial: layer.spec.initial.clone(),
            has_generator: layer.spec.generate.is_some(),
            tiles: layer.tile_hashes().map(|(map, hash)| (map.to_owned(), hash)).collect(),
            blocks: blocked.collect(),
            server_only: layer.spec.server_only.clone(),
            secret_tiles: layer.spec.wanted_tiles().filter(|wanted| wanted.is_secret).map(|it| it.layer.to_owned()),
        }
    }

    fn differences(&self, new: &Self) -> Vec<String> {
        let list = |names: &BTreeSet<String>| match names.is_empty() {
            true => "nothing".to_owned(),
            false => Vec::from_iter(names.iter().cloned()).join(", "),
        };
        let mut details = Vec::new();
        if self.name != new.name {
            details.push(format!("name: {} -> {}", self.name, new.name));
        }
        if self.blocks != new.blocks {
            details.push(format!("blocks: {} -> {}", list(&self.blocks), list(&new.blocks)));
        }
        if self.server_only != new.server_only {
            details.push("clients see other fields".to_owned());
        }
        if self.initial != new.initial || self.has_generator != new.has_generator {
            details.push(format!("its default or its generator differs; {EXPLORED_STAYS}"));
        }
        for map in BTreeSet::from_iter(self.tiles.keys().chain(new.tiles.keys())) {
            if self.tiles.get(map) != new.tiles.get(map) {
                details.push(format!("its tiles on {map} differ; {EXPLORED_STAYS}"));
            }
        }
        details
    }
}

/// The items of the plan that operators see.
pub(super) fn layer_changes(old: &SavedLayers, new: &SavedLayers) -> Vec<PatchItem> {
    let listed = |layer: &SavedLayer, change, details| {
        item(PatchSubject::Type, format!("layer {}", layer.name), change, details)
    };
    let mut items = Vec::new();
    for (stored_name, was) in old {
        match new.get(stored_name) {
            None => {
                let detail = "its cells are kept unread and block nothing; they return with it";
                items.push(listed(was, PatchChange::Retired, vec![detail.to_owned()]));
            }
            Some(is) if is == was => {}
            Some(is) if is.name == was.name => items.push(listed(was, PatchChange::Changed, was.differences(is))),
            Some(is) => items.push(listed(was, PatchChange::Renamed, was.differences(is))),
        }
    }
    let added = new.iter().filter(|(stored_name, _)| !old.contains_key(*stored_name));
    items.extend(added.map(|(_, is)| listed(is, PatchChange::Added, Vec::new())));
    items
}

impl Rules {
    /// Why these rules would show clients the hidden tiles of a layer that they retire. They would become a part of the
    /// main map, which every client can fetch. Going back needs no check, because clients have had that map before.
    pub(super) fn revealed_tiles(&self, old: &SavedLayers) -> Vec<String> {
        let drawn = self.atlas().world.map.as_ref().map_or(&[][..], |map| &map.tile_layer_names);
        let wanted = self.app.layers.wanted_tiles();
        let check = |(name, was): (&String, &SavedLayer)| {
            let secret = Wanted { layer: was.secret_tiles.as_deref()?, replaces_walls: false, is_secret: true };
            let tiles = drawn.iter().find(|tiles| secret.is(tiles))?;
            let is_revealed = self.app.retired.contains(&name.as_str()) && !wanted.iter().any(|other| other.is(tiles));
            is_revealed.then(|| {
                format!(
                    "without layer {name}, clients would get the tile layer `{tiles}`, which it has kept on the \
                     server. Delete that tile layer from the map, or rename it to show it"
                )
            })
        };
        old.iter().filter_map(check).collect()
    }
}

impl Layers {
    pub(super) fn saved(&self) -> SavedLayers {
        self.iter().map(|layer| (layer.spec.stored_name().to_owned(), SavedLayer::of(layer))).collect()
    }

    /// What layers add to the content hash: nothing for a game without any.
    pub(crate) fn hashes(&self) -> impl Iterator<Item = u64> {
        let hash = marchland_region_core::hash;
        self.saved().into_iter().map(move |(name, layer)| hash(hash(0, name.as_bytes()), &layer.encode()))
    }

    /// Why these layers cannot take over the cells of a world. `recorded` has the type of every layer that the world
    /// has had, by its stored name.
    pub(crate) fn check_recorded(
        &self,
        recorded: &BTreeMap<String, String>,
        is_retired: impl Fn(&str) -> bool,
    ) -> Vec<String> {
        let check = |(name, ty): (&String, &String)| match self.iter().find(|it| it.spec.stored_name() == name) {
            None if is_retired(name) => None,
            None => Some(format!(
                "layer {name} is stored in this world, but the new rules lack it. If you renamed it, add \
                 .stored_as(\"{name}\"). To abandon its cells, call app.retire(\"{name}\"). To undo the patch that \
                 added it, use publish --back"
            )),
            Some(layer) if layer.spec.ty.name == ty => None,
            Some(layer) => Some(format!(
                "layer {name} stores {ty}, but the new rules give it {}. Give that type the stored name \"{ty}\", and \
                 a migration if its fields differ. To start afresh, retire the layer and add one with another name",
                layer.spec.ty.name
            )),
        };
        recorded.iter().filter_map(check).collect()
    }
}
