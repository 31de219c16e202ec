//! Which chunks an edge is sent.

use marchland_proto::chunks::ChunkKey;
use marchland_proto::client::{CellChange, CellValue, Chunk, ChunkChange, LayerLayout, LayerName};
use marchland_proto::cluster::ChunkBatch;
use marchland_types::Plot;
use prost::Message;

use super::*;

const LAYER: u32 = 5;
/// Under every character that has not moved.
const HERE: ChunkKey = (Plot { x: 0, z: 0 }, LAYER);

/// Endless land of one layer, whose cells are 0 until they are written.
#[derive(Default)]
struct Field {
    revision: u32,
    east_m: BTreeMap<u64, f32>,
    written: BTreeMap<ChunkKey, (u64, Vec<u16>)>,
    unexplored: BTreeSet<Plot>,
}

fn value(number: u16) -> CellValue {
    CellValue { shown: number.to_le_bytes().repeat(32).into(), blocks: 0 }
}

impl Field {
    fn write(&mut self, key: ChunkKey, cells: impl IntoIterator<Item = (u16, u16)>) -> TickChanges {
        let (version, values) = self.written.entry(key).or_insert((1, vec![0; 1024]));
        *version += 1;
        let mut written = Vec::new();
        for (index, number) in cells {
            values[usize::from(index)] = number;
            written.push(index);
        }
        wrote(key, Some(written))
    }

    fn place(&mut self, character: u64, east_m: f32) -> TickChanges {
        self.east_m.insert(character, east_m);
        TickChanges { own: Vec::from_iter(self.own(CharacterId(character))), ..TickChanges::default() }
    }
}

fn wrote(key: ChunkKey, cells: Option<Vec<u16>>) -> TickChanges {
    TickChanges { land: LandChanges { written: vec![(key, cells)], ..LandChanges::default() }, ..Default::default() }
}

impl Land for Field {
    fn layout(&self) -> LayerLayout {
        let layers = vec![LayerName { code: LAYER, name: "ground".into() }];
        LayerLayout { id: 1, revision: self.revision, cell_m: 1.0, side: 32, layers }
    }

    fn version(&self, key: ChunkKey) -> Option<u64> {
        (!self.unexplored.contains(&key.0)).then(|| self.written.get(&key).map_or(1, |(version, _)| *version))
    }

    fn chunk(&self, key: ChunkKey) -> Option<Chunk> {
        let cells = self.written.get(&key).map_or(&[0; 1024][..], |(_, cells)| cells);
        let values = Vec::from_iter((0..=*cells.iter().max()?).map(value));
        Some(Chunk::pack(key, self.version(key)?, &values, cells))
    }

    fn value(&self, key: ChunkKey, index: usize) -> Option<CellValue> {
        Some(value(self.written.get(&key).map_or(0, |(_, cells)| cells[index])))
    }
}

impl ViewSource for Field {
    fn cell(&self, _: CellId) -> Vec<EntityRecord> {
        Vec::new()
    }

    fn own(&self, character: CharacterId) -> Option<OwnState> {
        let position = [self.east_m.get(&character.0).copied().unwrap_or(16.0), 0.0, 16.0];
        Some(OwnState { character: character.0, position, ..OwnState::default() })
    }

    fn session(&self, character: CharacterId) -> Option<SessionBatch> {
        Place.session(character)
    }

    fn moved(&self, _: CharacterId) -> Option<SessionMoved> {
        None
    }

    fn entity(&self, _: u32) -> Option<EntityRecord> {
        None
    }

    fn proves(&self, character: CharacterId, hash: &[u8]) -> bool {
        Place.proves(character, hash)
    }

    fn land(&self) -> Option<&dyn Land> {
        Some(self)
    }
}

/// A hub with one edge, which serves character 5.
struct Scene {
    hub: Hub,
    field: Field,
    out: mpsc::Receiver<NodeToEdge>,
}

impl Scene {
    fn new() -> Self {
        let mut hub = hub();
        let out = join(&mut hub, 1);
        serve(&mut hub, 1, 5);
        Self { hub, field: Field::default(), out }
    }

    /// One whose edge has the character's chunks.
    fn loaded() -> Self {
        let mut scene = Self::new();
        scene.idle();
        scene
    }

    fn tick(&mut self, changes: impl FnOnce(&mut Field) -> TickChanges) -> Option<ChunkBatch> {
        let changes = changes(&mut self.field);
        self.hub.publish(stamp(1), changes, &self.field);
        next(&mut self.out).chunks
    }

    fn idle(&mut self) -> Option<ChunkBatch> {
        self.tick(|_| TickChanges::default())
    }
}

fn chunks(batch: &ChunkBatch) -> Vec<Chunk> {
    batch.chunks.iter().map(|bytes| Chunk::decode(&bytes[..]).unwrap()).collect()
}

#[test]
fn the_first_batch_has_the_chunks_around_a_player_nearest_first() {
    let mut scene = Scene::new();
    let batch = scene.idle().unwrap();
    assert_eq!(batch.layout.as_deref(), Some(&scene.field.layout().encode_to_vec()[..]));
    assert_eq!(Vec::from_iter(batch.windows.iter().map(|it| (it.character, it.x, it.width))), [(5, -2, 5)]);
    let distances = Vec::from_iter(chunks(&batch).iter().map(|chunk| chunk.x.pow(2) + chunk.z.pow(2)));
    assert!(distances.len() == 25 && distances.is_sorted() && !batch.more);
    assert_eq!(scene.idle(), None);
}

#[test]
fn an_edge_gets_no_chunks_for_a_session_that_it_has_not_proved() {
    let mut scene = Scene::loaded();
    let mut stranger = join(&mut scene.hub, 2);
    scene.hub.watch(EdgeId(2), CharacterId(5));
    scene.hub.subscribe(EdgeId(2), [cell(0)]);
    scene.tick(|field| field.place(5, 100.0));
    let batch = next(&mut stranger).chunks.unwrap();
    assert!(batch.windows.is_empty() && batch.chunks.is_empty());
}

#[test]
fn an_edit_is_sent_as_its_cells_and_a_hidden_or_distant_one_is_not_sent() {
    let mut scene = Scene::loaded();
    let batch = scene.tick(|field| field.write(HERE, [(40, 3), (41, 0)])).unwrap();
    let cells = vec![CellChange { index: 40, shown: value(3).shown, blocks: 0 }];
    assert_eq!(batch.changes, [ChunkChange { x: 0, z: 0, layer: LAYER, version: 2, cells }.encode_to_vec()]);
    assert!(batch.chunks.is_empty());
    assert_eq!(scene.tick(|_| wrote(HERE, Some(Vec::new()))), None);
    assert_eq!(scene.tick(|field| field.write((Plot { x: 3, z: 0 }, LAYER), [(0, 1)])), None);
}

#[test]
fn a_copy_that_skips_a_version_is_sent_whole_even_if_it_looks_the_same() {
    let mut scene = Scene::loaded();
    scene.field.write(HERE, [(40, 3)]);
    let batch = scene.tick(|field| field.write(HERE, [(40, 0)])).unwrap();
    assert_eq!((chunks(&batch), batch.changes.len()), (vec![scene.field.chunk(HERE).unwrap()], 0));
}

#[test]
fn land_is_sent_when_it_has_been_explored() {
    let mut scene = Scene::new();
    scene.field.unexplored.insert(HERE.0);
    assert_eq!(scene.idle().unwrap().chunks.len(), 24);
    scene.field.unexplored.clear();
    assert_eq!(chunks(&scene.tick(|_| wrote(HERE, None)).unwrap()), [scene.field.chunk(HERE).unwrap()]);
}

#[test]
fn the_window_follows_a_walk_and_a_teleport_and_ends_with_the_session() {
    let mut scene = Scene::loaded();
    assert_eq!(scene.tick(|field| field.place(5, 17.0)), None);
    let walked = scene.tick(|field| field.place(5, 45.0)).unwrap();
    assert_eq!((walked.chunks.len(), walked.dropped.len() / 2), (5, 5));
    let teleported = scene.tick(|field| field.place(5, 32_016.0)).unwrap();
    assert_eq!((teleported.chunks.len(), teleported.dropped.len() / 2, chunks(&teleported)[0].x), (25, 25, 1_000));
    scene.idle();
    assert_eq!(scene.hub.chunks.plots(), 25);
    scene.hub.subscribe(EdgeId(1), [cell(0)]);
    scene.hub.unwatch(EdgeId(1), CharacterId(5));
    let left = scene.idle().unwrap();
    assert_eq!((left.windows[0].window(), left.dropped.len() / 2, scene.hub.chunks.plots()), (None, 25, 0));
}

#[test]
fn an_edge_gets_everything_again_after_a_missed_batch_or_a_publish() {
    let mut scene = Scene::loaded();
    for _ in 0..=EDGE_BATCHES_MAX {
        let changes = scene.field.write(HERE, [(0, 1)]);
        scene.hub.publish(stamp(1), changes, &scene.field);
    }
    while scene.out.try_recv().is_ok() {}
    for revision in [0, 1] {
        scene.field.revision = revision;
        let batch = scene.idle().unwrap();
        assert!(batch.layout.is_some() && batch.windows.len() == 1 && batch.chunks.len() == 25);
        assert_eq!(chunks(&batch)[0], scene.field.chunk(HERE).unwrap());
    }
}

#[test]
fn only_an_edge_that_was_sent_layers_is_told_that_there_are_none() {
    let mut scene = Scene::loaded();
    let mut newcomer = join(&mut scene.hub, 2);
    scene.hub.subscribe(EdgeId(2), [cell(0)]);
    scene.hub.publish(stamp(1), TickChanges::default(), &Place);
    assert_eq!(next(&mut scene.out).chunks.unwrap().layout, Some(Bytes::new()));
    assert_eq!(next(&mut newcomer).chunks, None);
}

#[test]
fn a_wide_view_is_explored_and_sent_over_several_ticks() {
    let mut scene = Scene::new();
    scene.hub.set_view_radius(EdgeId(1), 5_000);
    assert_eq!(scene.hub.view_radius_m(), 0, "it has no player with a window yet");
    let batches = [(); 2].map(|()| scene.idle().map(|batch| (batch.chunks.len(), batch.more)).unwrap());
    assert_eq!(batches, [(2048, true), (2048, false)], "64 by 64 plots");
    assert_eq!(scene.hub.view_radius_m(), 1_000);
}

#[test]
fn edits_that_exceed_a_batch_follow_as_whole_chunks() {
    let mut scene = Scene::loaded();
    let first = scene.tick(|field| {
        let mut changes = TickChanges::default();
        for plot in Plot::between(Plot { x: -2, z: -2 }, Plot { x: 2, z: 2 }) {
            changes.land.written.extend(field.write((plot, LAYER), (0..1024).map(|it| (it, it))).land.written);
        }
        changes
    });
    let (first, second) = (first.unwrap(), scene.idle().unwrap());
    assert!(first.more && !second.more && first.encoded_len() < 1_200_000);
    assert_eq!((first.chunks.len() + second.chunks.len(), first.dropped.len() / 2), (25, second.chunks.len()));
}
