//! Random edits, compared with a plain map and with a replica that restarts.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use marchland_region_core::testing::{Quarry, restore_midway};
use marchland_region_core::{CellRect, OCCUPANCY, Plot};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::{Mine, Play, SET_AND_PANIC, SET_AND_UNDO};

/// The edits stay within these cells, of which some start unexplored.
const AREA: CellRect = CellRect { first: [2, 2], last: [17, 17] };

#[derive(Clone, Debug)]
struct Edit {
    code: u32,
    layer: u32,
    first: [i32; 2],
    size: [i32; 2],
    value: Vec<u8>,
}

impl Edit {
    fn body(&self) -> Bytes {
        Quarry::edit(self.layer, self.first, self.size, &self.value)
    }

    fn cells(&self) -> CellRect {
        CellRect::with_size(self.first, self.size)
    }
}

fn edits(codes: &'static [u32], count: usize) -> impl Strategy<Value = Vec<Edit>> {
    let ground = (0_u8..6, 0_u8..2).prop_map(|(kind, ore)| (Quarry::GROUND, vec![kind, ore]));
    let sign = prop::collection::vec(0_u8..20, 0..2).prop_map(|text| (Quarry::SIGNS, text));
    let size = prop_oneof![4 => [1..3, 1..3], 1 => [6..9, 6..9]];
    let parts = (prop::sample::select(codes), prop_oneof![ground, sign], [2..11, 2..11], size);
    let edit = parts.prop_map(|(code, (layer, value), first, size)| Edit { code, layer, first, size, value });
    prop::collection::vec(edit, 1..count)
}

const FAILING: &[u32] = &[Quarry::SET_AND_REFUSE, SET_AND_UNDO, SET_AND_PANIC];
const ALL: &[u32] = &[
    Quarry::SET,
    Quarry::SET,
    Quarry::SET,
    Quarry::SET_AND_REFUSE,
    SET_AND_UNDO,
    SET_AND_PANIC,
    Quarry::BUILD,
    Quarry::DEMOLISH,
];

fn small_mine() -> Mine {
    // Without a generator for the ground, a case takes a few milliseconds.
    let mut game = Mine::new();
    game.layers[0].generate = None;
    game
}

/// What a client knows: each chunk's version, and the shown bytes and the mask of each of its cells.
#[derive(Debug, Default, PartialEq)]
struct Client(BTreeMap<(Plot, u32), ClientChunk>);

type ClientChunk = (u64, Vec<(Bytes, u16)>);

impl Client {
    fn chunk(play: &Play, plot: Plot, layer: u32) -> ClientChunk {
        let chunk = play.world().chunk(plot, layer).unwrap();
        let (palette, indexes) = chunk.palette();
        let cells = indexes.into_iter().map(|at| palette[usize::from(at)]);
        (chunk.shown_version(), cells.map(|value| (value.shown.clone(), value.blocks)).collect())
    }

    fn of(play: &Play) -> Self {
        let plots = play.world().plots_between(Plot::default(), Plot { x: 2, z: 2 });
        let keys = plots.flat_map(|(plot, chunks)| chunks.chunks().iter().map(move |chunk| (plot, chunk.layer())));
        Self(keys.map(|(plot, layer)| ((plot, layer), Self::chunk(play, plot, layer))).collect())
    }

    /// Takes only what the last entry's effects list.
    fn follow(&mut self, play: &Play) {
        for change in &play.effects.chunks {
            let (version, cells) = Self::chunk(play, change.plot, change.layer);
            let Some(listed) = &change.cells else {
                self.0.insert((change.plot, change.layer), (version, cells));
                continue;
            };
            let (known_version, known) = self.0.get_mut(&(change.plot, change.layer)).unwrap();
            assert_eq!(*known_version, change.shown_before);
            *known_version += u64::from(!listed.is_empty());
            listed.iter().map(|at| usize::from(*at)).for_each(|at| known[at] = cells[at].clone());
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 12,
        rng_seed: RngSeed::Fixed(109),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn the_cells_equal_a_plain_map_and_the_effects_keep_a_client_up_to_date(edits in edits(ALL, 60)) {
        let mut play = Play::new(small_mine());
        let mut client = Client::of(&play);
        let mut plain = BTreeMap::new();
        let mut huts: Vec<CellRect> = Vec::new();
        for edit in &edits {
            let result = play.act(edit.code, edit.body());
            client.follow(&play);
            match edit.code {
                Quarry::SET => plain.extend(edit.cells().cells().map(|cell| ((edit.layer, cell), edit.value.clone()))),
                Quarry::BUILD => {
                    let is_free = huts.iter().all(|hut| hut.intersection(edit.cells()).area() == 0);
                    prop_assert_eq!(result.is_ok(), is_free);
                    huts.extend(is_free.then(|| edit.cells()));
                }
                Quarry::DEMOLISH => huts.retain(|hut| !hut.contains(edit.first)),
                _ => {}
            }
        }
        prop_assert_eq!(client, Client::of(&play));
        for cell in AREA.cells() {
            let stored = |layer| play.world().stored_cell(layer, cell).ok().map(|value| value.stored.to_vec());
            for (layer, initial) in [(Quarry::GROUND, vec![Quarry::GRASS, 0]), (Quarry::SIGNS, Vec::new())] {
                let expected = plain.get(&(layer, cell)).unwrap_or(&initial);
                prop_assert_eq!(&stored(layer).unwrap_or_else(|| initial.clone()), expected, "{:?}", cell);
            }
            let is_occupied = stored(OCCUPANCY).is_some_and(|occupant| !occupant.is_empty());
            prop_assert_eq!(is_occupied, huts.iter().any(|hut| hut.contains(cell)), "{:?}", cell);
        }
        prop_assert_eq!(play.region.check(), Ok(()));
    }

    #[test]
    fn a_checkpoint_and_the_rest_of_the_log_equal_the_whole_log(
        edits in edits(&[Quarry::SET, Quarry::SET, SET_AND_UNDO, Quarry::BUILD, Quarry::DEMOLISH, Quarry::JUMP], 40),
        restarts in prop::collection::btree_set(0_usize..20, 1..4),
    ) {
        let mut script = Play::begin(small_mine(), false).script;
        for pair in edits.chunks(2) {
            for edit in pair {
                script.act(1, edit.code, edit.body());
            }
            script.tick();
        }
        let restarts = BTreeSet::from_iter(restarts.into_iter().map(|at| at % script.log().len()));
        prop_assert_eq!(restore_midway(small_mine, script.log(), &restarts).err(), None);
    }

    #[test]
    fn failed_handlers_leave_no_trace(kept in edits(&[Quarry::SET], 10), failing in edits(FAILING, 20)) {
        let mut play = Play::new(small_mine());
        for edit in &kept {
            play.act(edit.code, edit.body()).unwrap();
        }
        let land = |play: &Play| (play.land_hash(), play.world().land_bytes(), play.world().pack_instance().land);
        let before = land(&play);
        for edit in &failing {
            let _ = play.act(edit.code, edit.body());
            prop_assert!(play.effects.chunks.is_empty());
        }
        prop_assert_eq!(land(&play), before);
    }
}
