//! Cuts an area into pieces whose chunks fit into one message, and reads the chunks of such a message.

use bytes::Bytes;
use marchland_types::limits::{CHANNEL_MESSAGE_MAX_BYTES, PLOT_SIDE_MAX};
use marchland_types::{Grid, Plot};

use super::area::{Area, rect_contains};
use super::message::Chunks;
use crate::codec::{CodecError, Reader, Writer};
use crate::ground::boxes::Rect;
use crate::layer::{Chunk, Land, PlotChunks, find};
use crate::world::World;

/// The [size](Chunk::size_bytes) of the chunks in one message. A receiver decodes them in a few milliseconds.
pub(super) const BATCH_BYTES: usize = 128 * 1024;
/// The rectangles of one piece.
const RECTS_MAX: usize = 256;

const _: () = assert!(2 * BATCH_BYTES <= CHANNEL_MESSAGE_MAX_BYTES, "a message also has the area of its chunks");
const _: () = assert!(
    (PLOT_SIDE_MAX * PLOT_SIDE_MAX) as usize * 2 * marchland_types::limits::CELL_VALUE_MAX_BYTES <= BATCH_BYTES,
    "a message has room for any chunk"
);

/// The stored plots whose centres are in a rectangle, column by column.
pub(super) fn plots_in(world: &World, grid: Grid, rect: Rect) -> impl Iterator<Item = (Plot, &PlotChunks)> {
    let around = world.plots_between(grid.plot_at(rect[0]), grid.plot_at(rect[1]));
    around.filter(move |(plot, _)| rect_contains(rect, grid.plot_center(*plot)))
}

/// The first piece of an area, with its stored plots. It exceeds [`BATCH_BYTES`] only if it has a single plot.
pub(super) fn first_piece(world: &World, grid: Grid, area: &Area) -> (Area, Vec<Plot>) {
    let mut rects = Vec::new();
    let mut plots = Vec::new();
    let mut size_bytes = 0;
    'rects: for rect in area.rects().take(RECTS_MAX) {
        for (plot, stored) in plots_in(world, grid, rect) {
            size_bytes += stored.chunks().iter().map(Chunk::size_bytes).sum::<usize>();
            if size_bytes > BATCH_BYTES && !plots.is_empty() {
                let [[west, north], [east, _]] = grid.plot_bounds(plot);
                let earlier = Area::from_iter([[rect[0], [west, rect[1][1]]], [rect[0], [east, north]]]);
                rects.extend(earlier.intersection(&rect.into()).rects());
                break 'rects;
            }
            plots.push(plot);
        }
        rects.push(rect);
    }
    (rects.into_iter().collect(), plots)
}

/// Encodes chunks in their order, in as many messages as they need. There is always at least one.
pub(super) fn pack<'a>(grid: Grid, chunks: impl Iterator<Item = (Plot, &'a Chunk)>) -> Vec<Chunks> {
    let mut messages = Vec::new();
    let mut last = Chunks::new();
    let mut size_bytes = 0;
    for (plot, chunk) in chunks {
        size_bytes += chunk.size_bytes();
        if size_bytes > BATCH_BYTES {
            messages.push(std::mem::take(&mut last));
            size_bytes = chunk.size_bytes();
        }
        let mut out = Writer::new();
        out.f32(grid.cell_m);
        chunk.put(&mut out);
        last.push((plot, out.into_vec().into()));
    }
    messages.push(last);
    messages
}

/// Packs whole plots. Occupants come last, so that an audit finds them in the deed.
pub(super) fn pack_plots(world: &World, grid: Grid, plots: &[Plot]) -> Vec<Chunks> {
    let stored = plots.iter().filter_map(|plot| Some((*plot, world.plot(*plot)?)));
    pack(grid, stored.flat_map(|(plot, stored)| stored.chunks().iter().rev().map(move |chunk| (plot, chunk))))
}

/// Reads the chunks of a message. Regions change their rules one at a time, so a value that these rules cannot read is
/// kept as it is.
pub(super) fn unpack(world: &mut World, chunks: &[(Plot, Bytes)]) -> Result<Vec<(Plot, Chunk)>, CodecError> {
    let Land { grid, values, .. } = &mut world.state.land;
    let layers = &world.state.components.layers;
    let mut unpacked = Vec::new();
    for (plot, bytes) in chunks {
        let grid = grid.ok_or(CodecError::Invalid("chunks for a level"))?;
        let mut input = Reader::new(bytes);
        if input.f32()? != grid.cell_m {
            return Err(CodecError::Invalid("chunks with another size of cells"));
        }
        let load = |code, bytes: &[u8], was_unreadable| match find(layers, code) {
            Some(layer) => Ok::<_, CodecError>(values.load_or_keep(layer, bytes)),
            None => Ok(values.keep(code, bytes, was_unreadable)),
        };
        unpacked.push((*plot, Chunk::take(grid.cells_per_plot(), &mut input, load)?));
        input.finish()?;
    }
    Ok(unpacked)
}
