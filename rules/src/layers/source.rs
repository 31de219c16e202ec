//! The first values of a chunk: the default, then what the generator sets, and then the map's tiles.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use marchland_maps::Wanted;
use marchland_region_core::{Draft, Generator, mix};

use super::catalogue::{Blocked, ConvertTile, DrawnTiles, LayerInfo, LayerSpec, Layers};
use super::chunk::{EncodedChunk, Tile, check_size};
use crate::instances::travel::{Atlas, WORLD};
use crate::log::with_details;
use crate::map::{Land, Map};
use crate::spelling::suggest;
use crate::{App, Bytes, Result, Rules, SetupError};

impl Layers {
    /// What the map reader must provide.
    pub(crate) fn wanted_tiles(&self) -> Vec<Wanted<'static>> {
        let wanted = |spec: &LayerSpec| {
            let (layer, _) = spec.from_tiles.as_ref()?;
            let replaces_walls = spec.blocks.iter().any(|(blocked, _)| *blocked != Blocked::Sight);
            Some(Wanted { layer, replaces_walls })
        };
        self.iter().filter_map(|layer| wanted(&layer.spec)).collect()
    }
}

/// `None` if the map has no such tile layer.
fn convert_tiles(
    layer: &str,
    (tile_layer, convert): &(&'static str, ConvertTile),
    (name, map): (&'static str, &Map),
) -> Result<Option<DrawnTiles>, String> {
    let Some(tiles) = map.tile_layers.iter().find(|tiles| tiles.name == *tile_layer) else { return Ok(None) };
    let value = |tile: &marchland_maps::Tile| -> Result<Bytes, String> {
        let stored = convert(&Tile(tile.clone())).and_then(|stored| check_size(layer, &stored).map(|()| stored));
        stored
            .map_err(|error| format!("{}: tile {} of `{}`: {}", map.path, tile.id, tile.tileset, with_details(&error)))
    };
    let values = tiles.tiles.iter().map(value).collect::<Result<_, _>>()?;
    Ok(Some(DrawnTiles { map: name, tiles: tiles.clone(), values }))
}

fn read_tiles(spec: &LayerSpec, maps: &[(&'static str, &Map)]) -> Result<Vec<DrawnTiles>, String> {
    let Some(source) = &spec.from_tiles else { return Ok(Vec::new()) };
    let converted = maps.iter().filter_map(|map| convert_tiles(spec.name, source, *map).transpose());
    let drawn: Vec<_> = converted.collect::<Result<_, _>>()?;
    if drawn.is_empty() {
        let known = BTreeSet::from_iter(maps.iter().flat_map(|(_, map)| &map.tile_layer_names).map(String::as_str));
        return Err(format!("no map has the tile layer `{}`{}", source.0, suggest(source.0, known)));
    }
    Ok(drawn)
}

impl App {
    /// Converts the tiles from which layers start.
    pub(crate) fn read_layer_tiles(&mut self, world: &Land) {
        // A map that cannot be read would seem to lack its tile layers.
        if self.errors.iter().any(|error| matches!(error, SetupError::Map(_))) {
            return;
        }
        let atlas = Atlas { world, templates: &self.templates };
        let maps = atlas.lands().filter_map(|(code, land)| Some((atlas.map(code).0, land.map.as_ref()?)));
        let maps = Vec::from_iter(maps);
        for layer in &mut self.layers.0 {
            match read_tiles(&layer.spec, &maps) {
                Ok(drawn) => layer.drawn = drawn.into(),
                Err(problem) => self.errors.push(SetupError::Layer { layer: layer.spec.name, problem }),
            }
        }
    }
}

/// Fills the chunks of one layer.
struct Source {
    spec: LayerSpec,
    drawn: Arc<[DrawnTiles]>,
    /// The present name of each template and further map, also by its former ones.
    maps: BTreeMap<&'static str, &'static str>,
}

impl Source {
    fn fill(&self, draft: &mut Draft<'_>) -> Result<(), String> {
        let (map, seed) = match draft.instance() {
            Some(instance) => {
                let map = self.maps.get(instance.template.as_str()).ok_or("the game no longer has this template")?;
                // Unlike its name, the serial stays when a map is renamed.
                (*map, mix(draft.seed(), instance.serial))
            }
            None => (WORLD, mix(draft.seed(), 0)),
        };
        let spec = &self.spec;
        let mut chunk = EncodedChunk::new((spec.name, spec.code()), &spec.initial, draft.cells().into(), seed, map);
        if let Some(generate) = &spec.generate {
            let generated = generate(&mut chunk);
            draft.charge(chunk.steps);
            generated.map_err(|error| with_details(&error))?;
        }
        let drawn = self.drawn.iter().find(|drawn| drawn.map == map);
        for (cell, generated) in chunk.values() {
            let tile = drawn.and_then(|drawn| Some(&drawn.values[drawn.tiles.index_at(cell.into())?]));
            draft.set(cell.into(), tile.unwrap_or(generated)).map_err(|error| error.to_string())?;
        }
        Ok(())
    }
}

impl Rules {
    /// `None` for a layer that starts empty.
    pub(super) fn generator(&self, layer: &LayerInfo) -> Option<Generator> {
        if layer.spec.generate.is_none() && layer.drawn.is_empty() {
            return None;
        }
        let plans = self.app.templates.plans.values();
        let maps = plans.flat_map(|plan| plan.names().map(|name| (name, plan.name))).collect();
        let source = Source { spec: layer.spec.clone(), drawn: layer.drawn.clone(), maps };
        Some(Arc::new(move |draft: &mut Draft<'_>| source.fill(draft)))
    }
}
