//! The first values of a chunk: the default, then what the generator sets, and then the map's tiles.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;

use glam::Vec3Swizzles;
use marchland_maps::Wanted;
use marchland_region_core::{CellError, Draft, Generator, Ground, HANDLER_FAILED, World, mix};
use marchland_types::grid::{CellRect, Grid};

use super::catalogue::{Blocked, ConvertTile, DrawnTiles, LayerInfo, LayerSpec, Layers};
use super::chunk::{EncodedChunk, Tile, check_size};
use crate::instances::travel::{Atlas, WORLD, WORLD_CODE};
use crate::log::{FailureCount, with_details};
use crate::map::{Land, Map};
use crate::spelling::suggest;
use crate::table::Tables;
use crate::{App, Bytes, Result, Rules, SetupError};

/// The regions of a test world each have their own seed if it began without layers, but their land must fit together.
const TEST_SEED: u64 = 1;

impl LayerSpec {
    pub(crate) fn wanted_tiles(&self) -> Option<Wanted<'static>> {
        let (layer, _) = self.from_tiles.as_ref()?;
        let replaces_walls = self.blocks.iter().any(|(blocked, _)| *blocked != Blocked::Sight);
        Some(Wanted { layer, replaces_walls, is_secret: !self.server_only.is_empty() })
    }
}

impl Layers {
    /// What the map reader must provide.
    pub(crate) fn wanted_tiles(&self) -> Vec<Wanted<'static>> {
        self.iter().filter_map(|layer| layer.spec.wanted_tiles()).collect()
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
    /// Replaces the world's.
    fixed_seed: Option<u64>,
    tables: Arc<Tables>,
    failures: FailureCount,
}

impl Source {
    fn generate(&self, chunk: &mut EncodedChunk) -> Result<(), String> {
        let Some(generate) = &self.spec.generate else { return Ok(()) };
        generate(chunk).map_err(|error| with_details(&error))
    }

    /// `serial` is that of an instance or a further map, or 0. Unlike its name, it stays when a map is renamed.
    fn new_chunk(&self, cells: CellRect, map: &'static str, world_seed: u64, serial: u64) -> EncodedChunk {
        let spec = &self.spec;
        let seed = mix(self.fixed_seed.unwrap_or(world_seed), serial);
        EncodedChunk::new((spec.name, spec.code()), &spec.initial, cells.into(), seed, map, self.tables.clone())
    }

    fn fill(&self, draft: &mut Draft<'_>) -> Result<(), String> {
        let (map, serial) = match draft.instance() {
            Some(instance) => {
                let map = self.maps.get(instance.template.as_str()).ok_or("the game no longer has this template")?;
                (*map, instance.serial)
            }
            None => (WORLD, 0),
        };
        let mut chunk = self.new_chunk(draft.cells(), map, draft.seed(), serial);
        let generated = self.generate(&mut chunk);
        draft.charge(chunk.steps);
        generated?;
        let drawn = self.drawn.iter().find(|drawn| drawn.map == map);
        for (cell, generated) in chunk.values() {
            let tile = drawn.and_then(|drawn| Some(&drawn.values[drawn.tiles.index_at(cell.into())?]));
            draft.set(cell.into(), tile.unwrap_or(generated)).map_err(|error| error.to_string())?;
        }
        Ok(())
    }

    /// The engine explores land without a handler that could log the failure.
    fn fill_or_log(&self, draft: &mut Draft<'_>) -> Result<(), String> {
        let result = catch_unwind(AssertUnwindSafe(|| self.fill(draft)));
        let reason = match &result {
            Ok(Ok(())) => return Ok(()),
            Ok(Err(reason)) => reason.clone(),
            Err(_) => "it panicked".to_owned(),
        };
        if self.failures.add() {
            let error = CellError::Generator { layer: self.spec.name, plot: draft.plot(), reason };
            tracing::warn!(name: HANDLER_FAILED, target: "marchland_rules", "{error}");
        }
        result.unwrap_or_else(|panic| resume_unwind(panic))
    }
}

impl Rules {
    fn source(&self, layer: &LayerInfo) -> Source {
        let plans = self.app.templates.plans.values();
        let maps = plans.flat_map(|plan| plan.names().map(|name| (name, plan.name))).collect();
        let fixed_seed = self.is_under_test.then_some(TEST_SEED);
        Source {
            spec: layer.spec.clone(),
            drawn: layer.drawn.clone(),
            maps,
            fixed_seed,
            tables: self.app.tables.clone(),
            failures: FailureCount::default(),
        }
    }

    /// `None` for a layer that starts empty.
    pub(super) fn generator(&self, layer: &LayerInfo) -> Option<Generator> {
        if layer.spec.generate.is_none() && layer.drawn.is_empty() {
            return None;
        }
        let source = self.source(layer);
        Some(Arc::new(move |draft: &mut Draft<'_>| source.fill_or_log(draft)))
    }

    /// Runs each generator at a spawn point of each map, and in the corners of the main one. The trial of a patch would
    /// otherwise miss a broken one, because the land around characters is explored.
    pub(crate) fn try_generators(&self, world: &World) -> Result<(), String> {
        let atlas = self.atlas();
        let mut samples = BTreeMap::new();
        for (code, land) in atlas.lands() {
            let (map, grid) = (atlas.map(code).0, Grid::new(land.cell_m()));
            let mut plots = Vec::from_iter(land.spawn_points.first().map(|at| grid.plot_at(at.xz().into())));
            if code == WORLD_CODE {
                let CellRect { first, last } = grid.cells_within(land.ground().bounds());
                plots.extend([first, last].map(|cell| grid.plot_of(cell)));
            }
            samples.extend(plots.into_iter().map(|plot| ((map, plot), grid.cells_of(plot))));
        }
        for layer in self.app.layers.iter().filter(|layer| layer.spec.generate.is_some()) {
            let (source, loader) = (self.source(layer), self.cell_loader(layer));
            for (&(map, plot), cells) in &samples {
                let name = layer.spec.name;
                let refuse = |why| format!("layer `{name}` cannot generate chunk {plot} of {map}: {why}");
                let mut chunk = source.new_chunk(*cells, map, world.land_seed(), 0);
                source.generate(&mut chunk).map_err(refuse)?;
                for stored in BTreeSet::from_iter(chunk.values().map(|(_, stored)| stored)) {
                    loader.load(stored).map_err(refuse)?;
                }
            }
        }
        Ok(())
    }
}
