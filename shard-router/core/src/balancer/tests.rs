//! The balancer on a model of a world that does as it is advised.

use marchland_types::{MapEpoch, WorldId};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;
use crate::map::{RegionMap, grid};
use crate::operation::grounds;

const WORLD: WorldId = WorldId(1);
const PLAYERS_MAX: u32 = 50;
const NODES: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];

struct Model {
    map: RegionMap,
    /// By region, from 1.
    owners: Vec<NodeId>,
    undo: Vec<RegionMerge>,
    merges_grid: bool,
}

impl Model {
    fn new() -> Self {
        let map = RegionMap::parse(WORLD, MapEpoch(1), &grid(WORLD, [[0.0; 2], [1000.0; 2]], 2, 1)).unwrap();
        Self { map, owners: vec![NODES[0]; 2], undo: Vec::new(), merges_grid: false }
    }

    fn loads(&self, players: &[[f32; 2]]) -> Vec<RegionLoad> {
        let load = |ground: &MapRegion| {
            let crowd: Vec<_> = players.iter().copied().filter(|[x, z]| self.map.at(*x, *z) == Some(ground)).collect();
            RegionLoad {
                hosts: (1..=9).map(NodeId).collect(),
                ground: *ground,
                owner: Some(self.owners[ground.region.0 as usize - 1]),
                percent: load_percent(crowd.len() as u32, PLAYERS_MAX, 0, 0),
                division: divide(ground, &crowd),
                is_mergeable: self.merges_grid && !crowd.is_empty(),
                must_stay: false,
            }
        };
        self.map.regions().iter().map(load).collect()
    }

    /// Follows advice until there is none, and returns the reason for that.
    fn settle(&mut self, players: &[[f32; 2]], nodes: &[NodeId]) -> String {
        let made_before = self.owners.len() as u32;
        for _ in 0..100 {
            let advice = plan(&self.loads(players), nodes, &self.undo);
            let Some(change) = advice.change else { return advice.why };
            let spare = self.owners.len() as u32 + 1;
            let [before, after] = grounds(&self.map, change, spare).expect("advice can be followed");
            let others = self.map.regions().iter().map(MapRegion::record).filter(|ground| !before.contains(ground));
            self.map = RegionMap::parse(WORLD, MapEpoch(1), &others.chain(after).collect::<Vec<_>>()).unwrap();
            match change {
                Change::Split(split) => {
                    self.owners.push(NODES[0]);
                    self.undo.push(RegionMerge { region: spare, into: split.region });
                }
                Change::Merge(merge) => {
                    assert!(merge.region <= made_before, "a split is undone under the load that caused it");
                    self.undo.retain(|other| *other != merge);
                }
                Change::Relocate(RegionMove { region, to, .. }) => {
                    assert!(nodes.contains(&NodeId(to)));
                    self.owners[region as usize - 1] = NodeId(to);
                }
                Change::Cancel(_)
                | Change::Balancer(_)
                | Change::Nodes(_)
                | Change::Groups(_)
                | Change::Publish(_)
                | Change::Upgrade(_)
                | Change::Replicas(_)
                | Change::Replica(_)
                | Change::Direct(_) => panic!("{change:?}"),
            }
        }
        panic!("the balancer does not come to an end");
    }
}

fn crowd() -> impl Strategy<Value = Vec<[f32; 2]>> {
    (0..500_u16, 10..500_u16).prop_flat_map(|(from, side)| {
        prop::collection::vec([from..from + side, from..from + side].prop_map(|at| at.map(f32::from)), 0..300)
    })
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn it_converges_without_thrashing_and_an_empty_world_gets_its_map_back(
        crowds in prop::collection::vec(crowd(), 1..4),
        nodes in 1..=3_usize,
    ) {
        let mut model = Model::new();
        for crowd in crowds.iter().chain([&Vec::new()]) {
            model.settle(crowd, &NODES[..nodes]);
        }
        prop_assert_eq!(model.map, Model::new().map);
    }
}

#[test]
fn a_wide_crowd_is_split_and_spread_and_a_tight_one_is_explained() {
    let square =
        |apart_m: f32| (0..144_u8).map(|n| [n % 12, n / 12].map(|at| f32::from(at) * apart_m)).collect::<Vec<_>>();
    let mut model = Model::new();
    assert!(model.settle(&square(2.0), &NODES).starts_with("region 1 is at 288 %, but no line"));
    assert_eq!(model.settle(&square(20.0), &NODES), "the busiest region is at 72 %, and no move helps");
    assert_eq!(node_loads(&model.loads(&square(20.0)), &NODES).into_values().collect::<Vec<_>>(), [144, 72, 72]);
}

#[test]
fn a_region_that_must_stay_is_not_merged_away() {
    let (mut loads, undo) = (Model::new().loads(&[]), [RegionMerge { region: 2, into: 1 }]);
    assert_eq!(plan(&loads, &NODES, &undo).change, Some(Change::Merge(undo[0])));
    loads[1].must_stay = true;
    assert_eq!(plan(&loads, &NODES, &undo).change, None);
}

#[test]
fn the_highest_measure_is_the_load() {
    assert_eq!(
        [load_percent(250, 500, 0, 0), load_percent(1, 500, 50_000, 0), load_percent(1, 500, 1, 65_536)],
        [50, 200, 25]
    );
}

#[test]
fn quiet_regions_of_the_first_grid_are_merged_if_that_is_allowed() {
    let map = RegionMap::parse(WORLD, MapEpoch(1), &grid(WORLD, [[0.0; 2], [1000.0; 2]], 4, 4)).unwrap();
    let one_each = Vec::from_iter(map.regions().iter().map(|region| region.min_m.map(|at| at + 1.0)));
    let regions_left = |merges_grid, players: &[[f32; 2]]| {
        let mut model = Model { map: map.clone(), owners: vec![NODES[0]; 16], merges_grid, ..Model::new() };
        model.settle(players, &NODES);
        model.map.regions().len()
    };
    assert_eq!(regions_left(false, &one_each), 16);
    assert_eq!([0, 1, 6, 13].map(|each| regions_left(true, &one_each.repeat(each))), [16, 1, 4, 16]);
}
