//! Shows the hub a region's layers without their hidden fields.

use marchland_proto::chunks::ChunkKey;
use marchland_proto::client::{CellValue, Chunk, LayerLayout, LayerName};
use marchland_region_core::{Effects, Game, OCCUPANCY, hash, mix};

use super::publish::Source;
use crate::hub::{Land, LandChanges};

pub(super) fn changes<G: Game>(effects: &mut Effects<G>) -> LandChanges {
    LandChanges {
        is_cleared: effects.chunks_cleared,
        dropped: std::mem::take(&mut effects.dropped_plots),
        written: effects.chunks.drain(..).map(|change| ((change.plot, change.layer), change.cells)).collect(),
    }
}

fn shown(value: &marchland_region_core::CellValue) -> CellValue {
    CellValue { shown: value.shown.clone(), blocks: value.blocks.into() }
}

impl<G: Game> Land for Source<'_, G> {
    fn layout(&self) -> LayerLayout {
        let world = self.0.world();
        let Some(grid) = world.grid() else { return LayerLayout::default() };
        let layers = world.layers().iter().map(|layer| {
            let name = if layer.code == OCCUPANCY { "" } else { layer.name };
            LayerName { code: layer.code, name: name.to_owned() }
        });
        let layers = Vec::from_iter(layers);
        // All regions of a map agree on both numbers, so that a client keeps its chunks when it crosses a border.
        let id = mix(world.instance().map_or(0, |instance| instance.serial), grid.cell_m.to_bits().into());
        let rules = mix(self.0.rules_version(), self.0.content_hash());
        let revision = layers.iter().fold(rules, |sum, layer| hash(mix(sum, layer.code.into()), layer.name.as_bytes()));
        LayerLayout { id: id as u32, revision: revision as u32, cell_m: grid.cell_m, side: grid.side, layers }
    }

    fn version(&self, (plot, layer): ChunkKey) -> Option<u64> {
        Some(self.0.world().chunk(plot, layer)?.shown_version())
    }

    fn chunk(&self, key @ (plot, layer): ChunkKey) -> Option<Chunk> {
        let chunk = self.0.world().chunk(plot, layer)?;
        let (values, cells) = chunk.palette();
        Some(Chunk::pack(key, chunk.shown_version(), &Vec::from_iter(values.into_iter().map(shown)), &cells))
    }

    fn value(&self, (plot, layer): ChunkKey, index: usize) -> Option<CellValue> {
        Some(shown(self.0.world().chunk(plot, layer)?.get(index)))
    }
}
