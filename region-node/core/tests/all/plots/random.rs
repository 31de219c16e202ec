//! Random edits, huts, maps, rules, delays and skipped entries, compared with a plain map. `PROPTEST_CASES` sets the
//! number of seeds.

use std::collections::{BTreeMap, BTreeSet};

use marchland_region_core::Pcg;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;

const REGIONS: u32 = 6;
const CHARACTERS: u64 = 2;
const TICKS: u32 = 150;
/// The cells along each side of the world.
const CELLS: u32 = 64;

struct Run {
    shire: Shire,
    random: Pcg,
    /// With and without layers.
    games: [Arc<Estate>; 2],
    signs: BTreeMap<[i32; 2], Vec<u8>>,
    huts: BTreeMap<[i32; 2], (EntityId, CellRect)>,
    /// The highest version that each chunk has had at a holder.
    versions: BTreeMap<(Plot, u32), u64>,
}

impl Run {
    fn new(seed: u64, characters: u64) -> Self {
        let mut random = Pcg::new(seed, 0);
        let games = [Estate::new().with_ballast(2), Estate::without_layers()].map(Arc::new);
        let mut shire = Shire::new(Estate::clone(&games[usize::from(random.below(3) == 0)]), 2, 2);
        (4..REGIONS).for_each(|_| shire.country.add_spare());
        shire.country.add_replicas();
        for character in 1..=characters {
            shire.country.enter(1, character, "200 200");
        }
        let mut run =
            Self { shire, random, games, signs: BTreeMap::new(), huts: BTreeMap::new(), versions: BTreeMap::new() };
        run.redraw();
        run
    }

    fn any_region(&mut self) -> u32 {
        1 + self.random.below(REGIONS)
    }

    /// Half of them are in a small square, so that regions compete.
    fn any_cell(&mut self) -> [i32; 2] {
        let (first, count) = if self.random.below(2) == 0 { (26, 10) } else { (0, CELLS - 6) };
        [(); 2].map(|()| (first + self.random.below(count)) as i32)
    }

    /// Cuts the world among some of the regions. Any of them can end up anywhere.
    fn redraw(&mut self) {
        let regions = BTreeSet::from_iter((0..1 + self.random.below(8)).map(|_| self.any_region()));
        let mut rects = vec![[[0.0; 2], [SIDE_M; 2]]];
        while rects.len() < regions.len() {
            let whole: Rect = rects.swap_remove(self.random.below(rects.len() as u32) as usize);
            let axis = usize::from(whole[1][1] - whole[0][1] > whole[1][0] - whole[0][0]);
            let line = whole[0][axis] + (whole[1][axis] - whole[0][axis]) * self.random.between(0.2, 0.8);
            let [mut first, mut second] = [whole; 2];
            first[1][axis] = line;
            second[0][axis] = line;
            rects.extend([first, second]);
        }
        self.shire.redraw(&Vec::from_iter(regions.into_iter().zip(rects)));
    }

    fn begin_work(&mut self, code: u32) {
        let cell = self.any_cell();
        let near = self.shire.grid.cell_center(cell).map(|at| at + self.random.between(-60.0, 60.0));
        let region = self.shire.region_at(near.map(|at| at.clamp(0.0, SIDE_M - 1.0)));
        let size = [(); 2].map(|()| 1 + self.random.below(6) as i32);
        let value = if code == Quarry::SET { self.random.next_u32().to_le_bytes().to_vec() } else { Vec::new() };
        self.shire.waiting.push(Work::new(region, code, cell, size, &value));
    }

    fn demolish(&mut self) {
        let chosen = self.huts.values().nth(self.random.below(self.huts.len().max(1) as u32) as usize);
        if let Some((hut, cells)) = chosen
            && let Some(region) = self.shire.country.region_of(*hut)
            && self.shire.world(region).holds(self.shire.grid.plot_of(cells.first))
            && self.shire.country.effects.contains_key(&RegionId(region))
        {
            self.shire.waiting.push(Work::new(region, Quarry::DEMOLISH, cells.first, [1, 1], b""));
        }
    }

    fn disturb(&mut self) {
        let (region, other) = (self.any_region(), self.any_region());
        let is_on = self.random.below(3) == 0;
        match self.random.below(40) {
            0 | 1 => self.redraw(),
            2..6 => self.shire.country.delay(group(other), region, is_on),
            6..9 => self.shire.country.delay(GroupId::directory(WORLD), region, is_on),
            9..12 => self.shire.country.stop(region, is_on),
            12 => self.shire.country.restore(region),
            13..17 => {
                let game = &self.games[usize::from(self.random.below(6) == 0)];
                self.shire.country.upgrade_region(region, game).unwrap();
            }
            17..20 => {
                let to = Quarry::edit(0, self.any_cell(), [1, 1], b"");
                self.shire.country.act(1 + u64::from(region) % CHARACTERS, Quarry::JUMP, to);
            }
            20..25 => self.begin_work(Quarry::BUILD),
            25..29 => self.demolish(),
            // A stopped region would skip the next upgrade instead of a tick.
            29 if self.shire.country.effects.contains_key(&RegionId(region)) => self.shire.country.skip_next(region),
            _ => self.begin_work(Quarry::SET),
        }
    }

    fn tick(&mut self) {
        for (work, result) in self.shire.tick() {
            let Ok(reply) = result else { continue };
            match work.code {
                Quarry::SET => self.signs.extend(work.cells.cells().map(|cell| (cell, work.value.clone()))),
                Quarry::BUILD => {
                    let overlaps = |(_, cells): &&(EntityId, CellRect)| cells.intersection(work.cells).area() > 0;
                    assert_eq!(self.huts.values().find(overlaps), None, "{work:?} has built on a hut");
                    let hut = EntityId(u64::from_le_bytes(reply[..].try_into().unwrap()));
                    self.huts.insert(work.cells.first, (hut, work.cells));
                }
                _ => self.huts.retain(|_, (_, cells)| !cells.contains(work.cells.first)),
            }
        }
        self.check_holders();
    }

    /// A plot's holder has every acknowledged edit, and has never had to generate the plot again.
    fn check_holders(&mut self) {
        let Self { shire, signs, versions, .. } = self;
        for (cell, value) in &*signs {
            if let Some(holder) = shire.holder(shire.grid.plot_of(*cell)) {
                assert_eq!(shire.sign(holder, *cell), Some(&value[..]), "cell {cell:?} in region {holder}");
            }
        }
        for ((plot, layer), version) in &*versions {
            if let Some(holder) = shire.holder(*plot) {
                let found = shire.world(holder).chunk(*plot, *layer).map(|chunk| chunk.version());
                assert!(found >= Some(*version), "chunk {plot} of layer {layer} in region {holder}");
            }
        }
        for (region, effects) in &shire.country.effects {
            for change in &effects.chunks {
                let version = shire.world(region.0).chunk(change.plot, change.layer).unwrap().version();
                let highest = versions.entry((change.plot, change.layer)).or_default();
                *highest = version.max(*highest);
            }
        }
    }

    fn calm(&mut self) {
        for region in 1..=REGIONS {
            self.shire.country.stop(region, false);
            self.shire.country.upgrade_region(region, &self.games[0]).unwrap();
            for from in (1..=REGIONS).map(group).chain([GroupId::directory(WORLD)]) {
                self.shire.country.delay(from, region, false);
            }
        }
        for _ in 0..400 {
            self.tick();
            if self.shire.is_quiet() {
                break;
            }
        }
        assert!(self.shire.waiting.is_empty(), "{:?} still waits", self.shire.waiting);
        self.shire.settle();
        self.check_holders();
    }

    fn check_end(&self) {
        let worlds = || self.shire.country.regions().map(|region| region.world());
        let occupied = worlds().flat_map(|world| {
            world.plots().filter(|(plot, _)| world.holds(*plot)).flat_map(|(plot, _)| world.occupied_cells(plot))
        });
        let expected = self.huts.values().flat_map(|(hut, cells)| cells.cells().map(|cell| (cell, *hut)));
        assert_eq!(BTreeMap::from_iter(occupied), BTreeMap::from_iter(expected));
        for world in worlds() {
            for view in world.entities().filter(|view| view.identity.character.is_some()) {
                let [x, _, z] = view.body.position;
                let [first, last] = around([[x, z]; 2], 50.0)
                    .map(|corner| self.shire.grid.plot_at(corner.map(|at| at.clamp(0.0, SIDE_M - 1.0))));
                assert!(Plot::between(first, last).all(|plot| world.is_explored(plot)), "the view from {x}, {z}");
            }
        }
    }
}

fn check_seed(seed: u64) {
    let mut run = Run::new(seed, CHARACTERS);
    for tick in 0..TICKS {
        run.disturb();
        run.tick();
        if tick % 5 == 0 {
            assert_eq!(run.shire.country.layer_faults(), [""; 0], "in tick {tick}");
        }
    }
    run.calm();
    run.check_end();
}

/// Recovers each region from one of three moments, without entities, which a recovery can lose or duplicate.
fn check_recovery(seed: u64) {
    let mut run = Run::new(seed, 0);
    run.calm();
    let mut moments = Vec::new();
    for _ in 0..3 {
        for _ in 0..run.random.below(12) {
            run.begin_work(Quarry::SET);
            run.tick();
        }
        // The directory's channels are not repaired, so all regions have taken the last map.
        if moments.is_empty() {
            run.redraw();
            run.tick();
        }
        moments.push(run.shire.country.copy());
    }
    for earlier in moments {
        let behind = [(); 2].map(|()| run.any_region());
        run.shire.country.begin_era(earlier, &behind);
    }
    let now = run.shire.country.copy();
    let mut newest = BTreeMap::new();
    for (plot, stored) in now.regions().flat_map(|region| region.world().plots()) {
        let version = stored.chunk(SIGNS).map(|chunk| chunk.version());
        newest.entry(plot).and_modify(|highest| *highest = version.max(*highest)).or_insert(version);
    }
    run.shire.waiting.clear();
    run.shire.country.recover(now, &[]);
    for _ in 0..200 {
        match run.random.below(40) {
            0 => run.redraw(),
            1..8 => {
                let (from, to) = (run.any_region(), run.any_region());
                run.shire.country.delay(group(from), to, run.random.below(3) == 0);
            }
            _ => {}
        }
        run.shire.tick();
        for (plot, version) in &newest {
            if let Some(holder) = run.shire.holder(*plot) {
                let found = run.shire.world(holder).chunk(*plot, SIGNS).map(|chunk| chunk.version());
                assert!(found >= *version, "chunk {plot} in region {holder}");
            }
        }
    }
    run.signs.clear();
    run.versions.clear();
    run.calm();
}

fn config(cases: u32, first_seed: u64) -> ProptestConfig {
    let rng_seed = RngSeed::Fixed(first_seed);
    ProptestConfig { cases, max_shrink_iters: 0, failure_persistence: None, rng_seed, ..ProptestConfig::default() }
}

#[test]
fn no_edit_is_undone_and_no_plot_is_generated_twice() {
    proptest!(config(1, 1), |(seed: u64)| check_seed(seed));
}

#[test]
#[ignore = "slow"]
fn many_more_seeds_undo_no_edit_and_generate_no_plot_twice() {
    // A spare region still has a character long after its last message.
    check_seed(18_443_204_345_158_788_096);
    proptest!(config(60, 2), |(seed: u64)| check_seed(seed));
}

#[test]
#[ignore = "slow"]
fn a_recovery_from_any_moments_leaves_one_holder_with_the_newest_chunks() {
    proptest!(config(30, 3), |(seed: u64)| check_recovery(seed));
}
