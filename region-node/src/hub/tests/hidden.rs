//! Things that not everybody may see, and edges that hear of them only while they have a client that may.

use marchland_proto::cluster::Audience;
use proptest::prelude::*;

use super::*;

/// Entities by slot: where, and for whom.
#[derive(Clone, Debug, Default)]
struct Stage(BTreeMap<u32, (CellId, Option<Vec<u64>>)>);

impl Stage {
    fn record(&self, slot: u32) -> Option<EntityRecord> {
        let (_, audience) = self.0.get(&slot)?;
        let audience = audience.clone().map(|characters| Audience { kind: 3, characters });
        Some(EntityRecord { slot, entity: u64::from(slot), audience, ..EntityRecord::default() })
    }

    /// What leads from here to there, as a replica says it.
    fn changes_to(&self, then: &Self) -> TickChanges {
        let mut changes = TickChanges::default();
        for (&slot, (cell, audience)) in &then.0 {
            let before = self.0.get(&slot);
            let moved = before.is_some_and(|(previous, _)| previous != cell);
            if before.is_none_or(|before| *before != (*cell, audience.clone())) {
                changes.entities.push((then.record(slot).unwrap(), *cell));
            }
            if before.is_none() && audience.is_some() {
                changes.appeared_hidden.insert(slot);
            }
            if let Some((previous, _)) = before {
                changes.moved.push((Motion { slot, ..Motion::default() }, *cell, moved.then_some(*previous)));
            }
        }
        let gone = self.0.iter().filter(|(slot, _)| !then.0.contains_key(slot));
        changes.left.extend(gone.map(|(slot, (cell, _))| (*slot, *cell)));
        changes
    }
}

impl ViewSource for Stage {
    fn cell(&self, cell: CellId) -> Vec<EntityRecord> {
        self.0.iter().filter(|(_, (at, _))| *at == cell).filter_map(|(slot, _)| self.record(*slot)).collect()
    }

    fn own(&self, _: CharacterId) -> Option<OwnState> {
        None
    }

    fn session(&self, _: CharacterId) -> Option<SessionBatch> {
        None
    }

    fn moved(&self, _: CharacterId) -> Option<SessionMoved> {
        None
    }

    fn entity(&self, slot: u32) -> Option<EntityRecord> {
        self.record(slot)
    }

    fn proves(&self, character: CharacterId, hash: &[u8]) -> bool {
        hash == secret_of(character.0)
    }

    fn groups(&self, character: CharacterId) -> &[u64] {
        if character.0 == 20 { &[TEAM] } else { &[] }
    }
}

/// What an edge knows, kept as [`marchland_edge_core`]'s view does.
#[derive(Debug, Default)]
struct Known(BTreeMap<u32, CellId>);

impl Known {
    /// Takes a batch; returns the slots of which it said anything.
    fn take(&mut self, batch: &RegionBatch) -> BTreeSet<u32> {
        let (mut named, mut entered) = (BTreeSet::new(), BTreeSet::new());
        for part in &batch.cells {
            named.extend(Motion::iter(&part.motion).unwrap().map(|motion| motion.slot));
            for record in &part.entities {
                entered.insert(record.slot);
                self.0.insert(record.slot, CellId::unpack(part.cell));
            }
        }
        for part in &batch.cells {
            let cell = CellId::unpack(part.cell);
            self.0.retain(|slot, at| *at != cell || entered.contains(slot) || !(part.full || part.left.contains(slot)));
            named.extend(&part.left);
        }
        named.extend(entered);
        named
    }
}

const TEAM: u64 = GROUP_AUDIENCE | 1;
const CELLS: i16 = 3;
/// Each edge's client.
const PLAYERS: [(u64, u64); 2] = [(1, 10), (2, 20)];

fn audience() -> impl Strategy<Value = Option<Vec<u64>>> {
    prop_oneof![Just(None), Just(Some(vec![])), Just(Some(vec![10])), Just(Some(vec![20])), Just(Some(vec![10, 20]))]
}

#[test]
fn only_the_edge_of_a_member_hears_of_what_a_group_sees() {
    let (mut hub, stage) = (hub(), Stage([(1, (cell(0), Some(vec![TEAM])))].into()));
    let mut edges = PLAYERS.map(|(edge, character)| {
        let batches = join(&mut hub, edge);
        serve(&mut hub, edge, character);
        hub.subscribe(EdgeId(edge), [cell(0)]);
        batches
    });
    hub.publish(stamp(1), Stage::default().changes_to(&stage), &stage);
    assert_eq!(edges.each_mut().map(|edge| Known::default().take(&edge.try_recv().unwrap().regions[0]).len()), [0, 1]);
    assert_eq!(Vec::from_iter(hub.players(&stage).into_iter().flat_map(|edge| edge.characters)), [10, 20, TEAM]);
}

proptest! {
    #[test]
    fn each_edge_knows_what_its_clients_may_see_and_hears_of_nothing_else(
        stages in proptest::collection::vec(
            (
                proptest::collection::btree_map(0..4u32, ((0..CELLS).prop_map(cell), audience()), 0..4),
                0..8u32,
                0..CELLS,
            ),
            1..25,
        ),
    ) {
        let mut hub = hub();
        let mut edges: Vec<_> = PLAYERS.iter().map(|(edge, _)| (join(&mut hub, *edge), Known::default())).collect();
        let mut followed = vec![BTreeSet::new(); PLAYERS.len()];
        for (edge, character) in PLAYERS {
            serve(&mut hub, edge, character);
        }
        let mut before = Stage::default();
        for (tick, (things, what, at)) in stages.into_iter().enumerate() {
            let stage = Stage(things);
            let (number, at) = ((what % 2) as usize, cell(at));
            let edge = EdgeId(PLAYERS[number].0);
            if what < 2 {
                hub.unsubscribe(edge, [at]);
                followed[number].remove(&at);
                edges[number].1.0.retain(|_, cell| *cell != at);
            } else {
                hub.subscribe(edge, [at]);
                followed[number].insert(at);
            }
            hub.publish(stamp(tick as u64 + 1), before.changes_to(&stage), &stage);
            for ((edge, character), ((batches, known), cells)) in PLAYERS.iter().zip(edges.iter_mut().zip(&followed)) {
                let may_see = |stage: &Stage, slot: &u32| {
                    stage.0.get(slot).is_some_and(|(_, audience)| {
                        audience.as_ref().is_none_or(|names| names.contains(character))
                    })
                };
                let knew: BTreeSet<u32> = known.0.keys().copied().collect();
                let named = known.take(&next(batches));
                for slot in &named {
                    let may_know = may_see(&stage, slot) || may_see(&before, slot) || knew.contains(slot);
                    prop_assert!(may_know, "edge {edge} hears of {slot} in {stage:?}");
                }
                let expected = stage.0.iter().filter(|(slot, (cell, _))| cells.contains(cell) && may_see(&stage, slot));
                let expected: BTreeMap<u32, CellId> = expected.map(|(slot, (cell, _))| (*slot, *cell)).collect();
                prop_assert_eq!(&known.0, &expected, "edge {}", edge);
            }
            before = stage;
        }
    }
}

#[test]
fn a_player_next_door_is_shown_what_is_hidden_from_others() {
    let mut hub = hub();
    let mut edges: Vec<_> = PLAYERS.iter().map(|(edge, _)| (join(&mut hub, *edge), Known::default())).collect();
    let stage = Stage([(7, (cell(1), Some(vec![10])))].into());
    for (edge, _) in PLAYERS {
        hub.subscribe(EdgeId(edge), [cell(1)]);
    }
    let mut sees = |hub: &mut Hub, tick, changes| {
        hub.publish(stamp(tick), changes, &stage);
        edges.iter_mut().map(|(batches, known)| (known.take(&next(batches)), known.0.len()).1).collect::<Vec<_>>()
    };
    assert_eq!(sees(&mut hub, 1, Stage::default().changes_to(&stage)), [0, 0]);
    let neighbour = GroupId::region(WorldId(1), RegionId(2));
    hub.play_next_door(
        neighbour,
        &[EdgePlayers { node: 1, characters: vec![10] }, EdgePlayers { node: 2, characters: vec![20] }],
    );
    assert_eq!(sees(&mut hub, 2, TickChanges::default()), [1, 0]);
    // Its neighbour is silent.
    assert_eq!(sees(&mut hub, 100, TickChanges::default()), [0, 0]);
}
