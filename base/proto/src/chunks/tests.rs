use prost::Message;

use super::*;
use crate::client::{CellChange, CellValue, LayerName, Layers, PlotWindow};

const GRID: Grid = Grid { cell_m: 1.0, side: 32 };
const KEY: ChunkKey = (Plot { x: -1, z: 0 }, 5);

fn value(number: u16) -> CellValue {
    CellValue { shown: number.to_le_bytes().to_vec().into(), blocks: u32::from(number % 4) }
}

fn packed(key: ChunkKey, version: u64, cells: &[u16]) -> Chunk {
    let values = Vec::from_iter((0..=*cells.iter().max().unwrap()).map(value));
    Chunk::pack(key, version, &values, cells)
}

fn change(version: u64, index: u32, to: u16) -> ChunkChange {
    let CellValue { shown, blocks } = value(to);
    ChunkChange { x: -1, z: 0, layer: 5, version, cells: vec![CellChange { index, shown, blocks }] }
}

fn layout(id: u32, revision: u32) -> Layers {
    let layers = vec![LayerName::default(), LayerName { code: 5, name: "ground".into() }];
    Layers { layout: Some(LayerLayout { id, revision, cell_m: 1.0, side: 32, layers }), ..Layers::default() }
}

fn uniform(key: ChunkKey, version: u64, number: u16) -> Option<Layers> {
    Some(Layers { chunks: vec![packed(key, version, &[number; 1024])], ..Layers::default() })
}

fn changed(version: u64, index: u32, to: u16) -> Option<Layers> {
    Some(Layers { changes: vec![change(version, index, to)], ..Layers::default() })
}

fn store() -> ChunkStore {
    let mut store = ChunkStore::default();
    store.apply(true, Some(layout(1, 1))).unwrap();
    store.apply(false, uniform(KEY, 7, 1)).unwrap();
    store
}

#[test]
fn indexes_are_packed_from_the_lowest_bits() {
    assert_eq!(packed(KEY, 1, &[9, 3, 3, 5]).indexes, [0b10_01_01_00][..]);
    for (values, bytes) in [(1, 0), (2, 128), (3, 256), (5, 512), (16, 512), (17, 1024), (256, 1024), (257, 2048)] {
        let cells = Vec::from_iter((0..1024).map(|cell| cell % values));
        let chunk = packed(KEY, 1, &cells);
        assert_eq!((chunk.indexes.len(), chunk.check(GRID)), (bytes, Ok(())));
        assert!(cells.iter().enumerate().all(|(cell, number)| *chunk.value(cell) == value(*number)));
    }
}

#[test]
fn values_that_look_alike_leave_no_trace() {
    let with_ore = Chunk::pack(KEY, 1, &[value(2), value(7), value(1), value(2)], &[3, 2, 0, 2]);
    assert_eq!(with_ore, packed(KEY, 1, &[2, 1, 2, 1]));
}

#[test]
fn changes_lead_to_the_chunk_that_packing_gives_and_the_palette_stays_small() {
    let grid = Grid::new(8.0);
    let mut cells = [0; 16];
    let mut chunk = EncodedChunk::new(packed(KEY, 1, &cells));
    for version in 2..400 {
        let (index, number) = (version * version / 3 % 16, version * 7 % (version / 4 + 1));
        cells[index as usize] = number as u16;
        chunk.apply(grid, &change(version, index as u32, number as u16)).unwrap();
        assert_eq!(*chunk.bytes(grid), packed(KEY, version, &cells).encode_to_vec());
        assert!(chunk.chunk().palette.len() <= 32);
    }
}

#[test]
fn a_store_never_goes_back_to_an_older_version() {
    let mut store = store();
    store.apply(true, Some(layout(1, 1))).unwrap();
    store.apply(false, uniform(KEY, 6, 2)).unwrap();
    store.apply(false, changed(7, 33, 2)).unwrap();
    assert_eq!(store.cell(5, [-31, 1]), Some(&value(1)));
    store.apply(false, changed(8, 33, 3)).unwrap();
    assert_eq!([store.cell(5, [-31, 1]), store.cell(5, [-32, 1])], [Some(&value(3)), Some(&value(1))]);
    assert_eq!(store.apply(false, changed(10, 33, 3)), Err(BadChunk::Gap(KEY)));
}

#[test]
fn a_publish_keeps_chunks_until_they_are_replaced_and_another_map_does_not() {
    let mut store = store();
    store.apply(false, Some(layout(1, 2))).unwrap();
    assert_eq!(store.cell(5, [-1, 0]), Some(&value(1)));
    store.apply(false, uniform(KEY, 6, 2)).unwrap();
    assert_eq!(store.cell(5, [-1, 0]), Some(&value(2)));
    let mut without_layers = store.clone();
    without_layers.apply(true, None).unwrap();
    assert_eq!((without_layers.grid(), without_layers.chunks().count()), (None, 0));
    store.apply(false, Some(layout(2, 2))).unwrap();
    assert_eq!((store.grid(), store.chunks().count()), (Some(GRID), 0));
}

#[test]
fn a_cell_is_known_with_all_layers_and_until_the_window_leaves_it() {
    let mut store = store();
    assert_eq!((store.blocks([-1, 0]), store.code_of("ground")), (None, Some(5)));
    store.apply(false, uniform((KEY.0, 0), 1, 2)).unwrap();
    assert_eq!(store.blocks([-1, 0]), Some(3));
    assert!(store.has_all_around([-16.0, 16.0], 15.0) && !store.has_all_around([-16.0, 16.0], 16.0));
    let window = Some(PlotWindow { x: 0, z: 0, width: 3, height: 3 });
    store.apply(false, Some(Layers { window, ..Layers::default() })).unwrap();
    assert_eq!(store.blocks([-1, 0]), None);
}

#[test]
fn a_patch_discards_only_the_chunks_of_the_layers_that_it_removes() {
    let mut store = store();
    let mut with_fog = layout(1, 2);
    with_fog.layout.as_mut().unwrap().layers.push(LayerName { code: 9, name: "fog".into() });
    store.apply(false, Some(with_fog)).unwrap();
    store.apply(false, uniform((KEY.0, 9), 1, 1)).unwrap();
    assert_eq!(store.chunks().count(), 2);
    store.apply(false, Some(layout(1, 3))).unwrap();
    assert_eq!(Vec::from_iter(store.chunks().map(Chunk::key)), [KEY]);
}

#[test]
fn malformed_chunks_are_refused() {
    let good = packed(KEY, 9, &Vec::from_iter((0..1024).map(|cell| cell % 3)));
    let bad = [
        Chunk { palette: Vec::new(), indexes: bytes::Bytes::new(), ..good.clone() },
        Chunk { indexes: good.indexes.slice(1..), ..good.clone() },
        Chunk { indexes: vec![0xff; 256].into(), ..good.clone() },
    ];
    for chunk in bad {
        let layers = Layers { chunks: vec![chunk], ..Layers::default() };
        assert_eq!(store().apply(false, Some(layers)), Err(BadChunk::Indexes(KEY)));
    }
    assert_eq!(store().apply(false, changed(8, 1024, 1)), Err(BadChunk::Indexes(KEY)));
    assert_eq!(ChunkStore::default().apply(false, uniform(KEY, 1, 1)), Err(BadChunk::Grid));
}

#[test]
fn a_window_covers_the_view_and_does_not_follow_every_step() {
    let around = |x: f32, last| PlotWindow::around(GRID, [x, 0.0], 50.0, last);
    let first = around(0.0, None);
    assert_eq!(first, PlotWindow { x: -2, z: -2, width: 4, height: 4 });
    let wider = around(7.0, Some(first));
    assert_eq!(wider, PlotWindow { width: 5, ..first });
    assert_eq!(around(-5.0, Some(wider)), wider);
    assert_eq!(around(43.0, Some(wider)), PlotWindow { x: -1, ..wider });
    assert_eq!(around(6_400.0, Some(wider)), PlotWindow { x: 198, ..first });
    assert_eq!(PlotWindow::default().plots().count(), 0);
}

#[test]
fn the_widest_view_fits_a_window_of_the_smallest_plots() {
    let grid = Grid::new(1.001);
    let window = PlotWindow::around(grid, [15.0; 2], 1_000.0, None);
    assert!(window.contains(grid.plot_at([-985.0; 2])) && window.contains(grid.plot_at([1_015.0; 2])));
    assert_eq!(window.plots().count(), 127 * 127);
    assert_eq!(PlotWindow { width: u32::MAX, height: 1, ..window }.plots().count(), 129);
}
