//! Which chunks a client is sent.

use bytes::Bytes;
use marchland_proto::chunks::{ChunkKey, ChunkStore};
use marchland_proto::client::{
    CellChange, CellValue, Chunk, ChunkChange, Frame, LayerLayout, LayerName, Layers, PlotWindow,
};
use marchland_proto::cluster::{ChunkBatch, SessionWindow};
use marchland_types::Plot;
use prost::Message;

use super::*;

const WINDOW: PlotWindow = PlotWindow { x: -2, z: -2, width: 5, height: 5 };
const HERE: ChunkKey = (Plot { x: 0, z: 0 }, 5);

fn value(number: u16) -> CellValue {
    CellValue { shown: number.to_le_bytes().repeat(32).into(), blocks: 0 }
}

/// A chunk with this many different values. With 16 it has 1.6 kB, and with 1,024 it has 72 kB.
fn chunk(plot: Plot, version: u64, values: u16) -> Bytes {
    let cells = Vec::from_iter((0..1024).map(|cell| cell % values));
    Chunk::pack((plot, HERE.1), version, &Vec::from_iter((0..values).map(value)), &cells).encode_to_vec().into()
}

fn layout(id: u32, revision: u32) -> Option<Bytes> {
    let layers = vec![LayerName { code: HERE.1, name: "ground".into() }];
    Some(LayerLayout { id, revision, cell_m: 1.0, side: 32, layers }.encode_to_vec().into())
}

/// An owner's first batch.
fn everything(version: u64, values: u16) -> ChunkBatch {
    ChunkBatch {
        layout: layout(1, 1),
        windows: vec![SessionWindow::new(1, Some(WINDOW))],
        chunks: WINDOW.plots().map(|plot| chunk(plot, version, values)).collect(),
        ..ChunkBatch::default()
    }
}

/// Sets cell (0, 0) to the number of the version.
fn edit(version: u16) -> Option<ChunkBatch> {
    let cells = vec![CellChange { index: 0, shown: value(version).shown, blocks: 0 }];
    let change = ChunkChange { x: 0, z: 0, layer: HERE.1, version: version.into(), cells };
    Some(ChunkBatch { changes: vec![change.encode_to_vec().into()], ..ChunkBatch::default() })
}

struct Land {
    scene: Scene,
    store: ChunkStore,
}

impl Land {
    fn new() -> Self {
        let mut scene = Scene::new();
        scene.viewer.want_layers(true);
        Self { scene, store: ChunkStore::default() }
    }

    /// One whose client has version 1 of all chunks.
    fn loaded() -> Self {
        let mut land = Self::new();
        land.tick(Some(everything(1, 1)));
        assert_eq!(land.store.chunks().count(), 25);
        land
    }

    /// A tick in which the client's socket is full.
    fn skip(&mut self, chunks: Option<ChunkBatch>) {
        let mut batch = self.scene.owner.tick(false);
        batch.chunks = chunks;
        self.scene.view().apply(&batch);
        self.scene.own.take(self.scene.owner.own_state(self.scene.me));
    }

    fn frame(&mut self, chunks: Option<ChunkBatch>) -> Frame {
        self.skip(chunks);
        let frame = self.scene.send();
        self.scene.hear();
        assert!(frame.encoded_len() < WIDE_MESSAGE_MAX_BYTES);
        self.store.apply(frame.full, frame.layers.clone()).unwrap();
        frame
    }

    fn tick(&mut self, chunks: Option<ChunkBatch>) -> Layers {
        self.frame(chunks).layers.unwrap_or_default()
    }

    fn reply(&mut self) {
        let reply_seq = self.scene.replies.received() + 1;
        self.scene.replies.offer(&StoredReply { reply_seq, ..StoredReply::default() });
    }

    fn corner(&self) -> &CellValue {
        self.store.cell(HERE.1, [0, 0]).unwrap()
    }
}

fn counts(layers: &Layers) -> (usize, usize) {
    (layers.chunks.len(), layers.changes.len())
}

#[test]
fn chunks_come_nearest_first_within_a_ration_and_delay_no_reply() {
    let mut land = Land::new();
    land.reply();
    let first = land.frame(Some(everything(1, 16)));
    assert_eq!(first.replies.len(), 1);
    let frames = [first.layers.unwrap(), land.tick(None)];
    assert_eq!(frames.each_ref().map(counts), [(10, 0), (15, 0)]);
    assert_eq!(frames[0].window, Some(WINDOW));
    assert!(frames.iter().flat_map(|it| &it.chunks).map(|chunk| chunk.x.pow(2) + chunk.z.pow(2)).is_sorted());
    assert_eq!(land.frame(None).layers, None);
}

#[test]
fn a_client_that_did_not_ask_gets_no_layers() {
    let mut land = Land { scene: Scene::new(), store: ChunkStore::default() };
    assert_eq!(land.frame(Some(everything(1, 1))).layers, None);
}

#[test]
fn a_slow_client_gets_fewer_chunks_at_a_time() {
    let mut land = Land::new();
    land.tick(Some(everything(1, 16)));
    let slow = [(); 3].map(|()| {
        land.skip(None);
        land.tick(None).chunks.len()
    });
    assert_eq!(slow, [5, 1, 1]);
}

#[test]
fn an_edit_comes_with_its_reply_and_as_a_whole_chunk_after_skipped_edits() {
    let mut land = Land::loaded();
    land.reply();
    let frame = land.frame(edit(2));
    assert_eq!((frame.replies.len(), counts(&frame.layers.unwrap()), land.corner()), (1, (0, 1), &value(2)));
    land.skip(edit(3));
    let layers = land.tick(edit(4));
    assert_eq!((counts(&layers), land.corner()), ((1, 0), &value(4)));
    assert_eq!(layers.chunks[0].palette, [value(4), value(0)]);
}

#[test]
fn a_reply_waits_for_an_edit_that_exceeds_a_frame() {
    let mut land = Land::loaded();
    land.reply();
    let chunks = (0..3).map(|x| chunk(Plot { x, z: 0 }, 2, 1024)).collect();
    let frames = [land.frame(Some(ChunkBatch { chunks, ..ChunkBatch::default() })), land.frame(None), land.frame(None)];
    assert_eq!(frames.map(|it| (it.layers.unwrap().chunks.len(), it.replies.len())), [(1, 0), (1, 0), (1, 1)]);
}

#[test]
fn after_a_failover_a_reply_waits_for_its_chunk_but_not_for_ever() {
    let mut land = Land::loaded();
    let loading = || Some(ChunkBatch { chunks: Vec::new(), more: true, ..everything(1, 1) });
    land.reply();
    assert_eq!(land.frame(loading()).replies.len(), 0);
    let mut rest = ChunkBatch { layout: None, ..everything(1, 1) };
    rest.chunks.push(chunk(HERE.0, 2, 2));
    let frame = land.frame(Some(rest));
    assert_eq!((frame.replies.len(), counts(&frame.layers.unwrap())), (1, (1, 0)), "the others are not sent again");

    land.reply();
    land.frame(loading());
    assert_eq!((2..20).find(|_| !land.frame(None).replies.is_empty()), Some(9));
}

#[test]
fn changes_are_ignored_between_starting_over_and_the_owners_answer() {
    let mut land = Land::loaded();
    land.tick(None);
    land.scene.view().restart();
    assert_eq!(land.frame(edit(2)).layers, None);
}

#[test]
fn a_new_owner_that_answers_without_a_layout_has_no_layers() {
    let mut land = Land::loaded();
    land.tick(None);
    land.scene.step(Step::FailOver(0));
    land.tick(None);
    assert_eq!((land.store.grid(), land.scene.view().chunks.count()), (None, 0));
}

#[test]
fn chunks_leave_room_for_entities_that_become_still() {
    let mut land = Land::loaded();
    land.scene.config.visible_max = 256;
    land.scene.viewer.accept(256);
    land.scene.viewer.accept_still(256);
    let slots = Vec::from_iter((0..256).map(|_| land.scene.owner.spawn([64, 0, 0])));
    for tick in 0..crate::view::STILL_AFTER_TICKS + 12 {
        if tick < 8 {
            slots.iter().for_each(|slot| land.scene.owner.change_look(*slot));
        }
        let mut batch = land.scene.owner.tick(false);
        for record in batch.cells.iter_mut().flat_map(|part| &mut part.entities) {
            record.look = record.look.repeat(LOOK_MAX_BYTES).into();
        }
        if tick >= crate::view::STILL_AFTER_TICKS {
            let chunks = (0..2).map(|x| chunk(Plot { x, z: 0 }, tick.into(), 920)).collect();
            batch.chunks = Some(ChunkBatch { chunks, ..ChunkBatch::default() });
        }
        land.scene.view().apply(&batch);
        assert!(land.scene.send().encoded_len() < WIDE_MESSAGE_MAX_BYTES);
    }
    assert_eq!(land.scene.client.still.len(), 256);
}

#[test]
fn a_region_whose_copy_is_behind_does_not_take_a_client_back() {
    let mut land = Land::loaded();
    land.tick(edit(2));
    land.tick(edit(3));
    land.scene.viewer.came = true;
    assert_eq!(land.frame(Some(everything(1, 1))).layers, None);
    assert_eq!([land.frame(edit(2)).layers, land.frame(edit(3)).layers], [None, None]);
    assert_eq!((counts(&land.tick(edit(4))), land.corner()), ((0, 1), &value(4)));
}

#[test]
fn a_client_that_resumes_at_an_edge_which_is_behind_keeps_its_cells_and_converges() {
    let mut before = Land::loaded();
    before.tick(edit(2));
    before.tick(edit(3));
    let mut after = Land { store: before.store, ..Land::new() };
    for (batch, shown) in [(Some(everything(1, 1)), 3), (edit(2), 3), (edit(3), 3), (edit(4), 4)] {
        after.tick(batch);
        assert_eq!(after.corner(), &value(shown));
    }
}

#[test]
fn a_window_that_moves_drops_chunks_and_brings_them_again() {
    let mut land = Land::loaded();
    let moved = |window| Some(ChunkBatch { windows: vec![SessionWindow::new(1, window)], ..ChunkBatch::default() });
    assert_eq!(counts(&land.tick(moved(Some(PlotWindow { x: 1, ..WINDOW })))), (0, 0));
    assert_eq!(land.store.chunks().count(), 10);
    assert_eq!(land.frame(edit(2)).layers, None, "that plot is outside");
    assert_eq!(land.frame(moved(None)).layers, None, "it keeps its chunks during a handoff");
    assert_eq!((counts(&land.tick(moved(Some(WINDOW)))), land.corner()), ((15, 0), &value(2)));
}

#[test]
fn a_publish_replaces_chunks_and_another_map_discards_them() {
    let mut land = Land::loaded();
    land.tick(Some(ChunkBatch { layout: layout(1, 2), ..everything(1, 2) }));
    assert!(land.store.chunks().count() == 25 && land.store.chunks().all(|chunk| chunk.palette.len() == 2));
    land.tick(Some(ChunkBatch { layout: layout(2, 2), chunks: vec![chunk(HERE.0, 1, 1)], ..everything(1, 1) }));
    assert_eq!(land.store.chunks().count(), 1);
    land.tick(Some(ChunkBatch { layout: Some(Bytes::new()), ..ChunkBatch::default() }));
    assert_eq!(land.store.grid(), None);
}

#[test]
fn an_edge_drops_a_chunk_that_is_malformed_or_lacks_a_change() {
    let mut land = Land::loaded();
    let empty = Chunk { x: 1, layer: HERE.1, version: 2, ..Chunk::default() };
    let chunks = vec![empty.encode_to_vec().into(), vec![0xff].into()];
    assert_eq!(land.frame(Some(ChunkBatch { chunks, ..edit(3).unwrap() })).layers, None);
    assert_eq!(land.scene.view().chunks.count(), 23);
}
