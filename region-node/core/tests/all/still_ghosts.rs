//! Still entities near a border are indexed, cached and sent in pieces, which must not change what a neighbour sees.

use std::sync::Arc;

use marchland_proto::storage::GhostBatch;
use marchland_region_core::testing::{Country, Crop, Farm};
use marchland_region_core::{Body, EntityId, GHOST_BAND_M, LoggedGhosts, Pcg, Region, Sight, WholeBatch, World};
use marchland_types::behaviour::{LATEST, OLDEST};
use prost::Message;

const SIDE_M: f32 = 100.0;
const FARMER: u64 = 1;

/// Two regions, with a farmer and its crops in the western one.
fn farm(behaviour: u32, east_m: u32, crops: u32) -> Country<Farm> {
    let mut country = Country::with_behaviour(Arc::new(Farm), &[], [2, 1], [[0.0; 2], [SIDE_M; 2]], behaviour);
    country.checks_each_tick = false;
    country.enter(1, FARMER, &format!("{east_m} 50"));
    country.tick();
    act(&mut country, Farm::PLANT, crops);
    country.tick();
    country
}

fn act(country: &mut Country<Farm>, code: u32, number: u32) {
    country.act(FARMER, code, number.to_le_bytes().to_vec());
}

fn batch_of(region: &Region<Farm>) -> WholeBatch {
    region.answer_to(region.neighbours().next().unwrap())
}

fn encoded(region: &Region<Farm>) -> GhostBatch {
    batch_of(region).encode(&WholeBatch::default())
}

type Seen = (EntityId, u32, Body, Option<Crop>);

fn look_at(world: &World, entity: EntityId) -> Seen {
    let view = world.entity(entity).unwrap();
    let crop = world.get::<Crop>(entity).or_else(|| world.get_on_ghost(entity));
    (entity, view.identity.kind, *view.body, crop.cloned())
}

/// What the western region should show, from a scan of all its entities.
fn near_border(country: &Country<Farm>) -> Vec<Seen> {
    let (world, east) = (country.region(1).world(), country.region(1).neighbours().next().unwrap());
    let near = world.entities().filter(|view| east.min_x - view.body.position[0] <= GHOST_BAND_M);
    let mut seen = Vec::from_iter(near.map(|view| look_at(world, view.identity.entity)));
    seen.sort_by_key(|seen| seen.0);
    seen
}

/// The eastern region's ghosts, in the order in which a search finds them.
fn ghosts(country: &Country<Farm>) -> Vec<Seen> {
    let world = country.region(2).world();
    let mut seen = Vec::new();
    world.each_near([SIDE_M, 0.0, 50.0], SIDE_M, |near| {
        if world.ghost_of(near.entity).is_some() {
            seen.push(look_at(world, near.entity));
        }
    });
    seen
}

fn sight(country: &Country<Farm>) -> Sight {
    country.region(2).world().sight([SIDE_M + 1.0, 50.0], 10.0)
}

#[test]
fn a_neighbour_sees_what_a_scan_finds_whatever_changes() {
    // With about 256 crops in range, batches change between their two forms.
    for (seed, behaviour, crops) in [(1, LATEST, 260), (2, LATEST, 400), (3, OLDEST, 300)] {
        let mut country = farm(behaviour, 78, crops);
        country.add_replicas();
        let mut random = Pcg::new(seed, 0);
        let mut sent = WholeBatch::default();
        let mut received = WholeBatch::default();
        for round in 0..20 {
            let mut expected = near_border(&country);
            if round == 13 {
                country.redraw([2, 1], [0.0; 2], [SIDE_M - 3.0, SIDE_M]);
            }
            // The first tick of a round takes the batch that the second has shown.
            for is_first in [true, false] {
                act(&mut country, [Farm::STIR, Farm::STIR, Farm::FUMBLE][random.below(3) as usize], random.next_u32());
                country.tick();
                if is_first {
                    expected.retain(|seen| country.region(2).world().slot_of(seen.0).is_none());
                    assert_eq!(ghosts(&country), expected, "seed {seed}, round {round}");
                }
            }

            // This is what another node would get.
            let next = batch_of(country.region(1));
            received = WholeBatch::decode(&next.encode(&sent), &received).unwrap();
            sent = next;
            let restored = Region::decode(Arc::new(Farm), &country.region(1).view().encode()).unwrap();
            assert_eq!(received.encode(&WholeBatch::default()), encoded(&restored), "seed {seed}, round {round}");
            if random.below(8) == 0 {
                country.restore(2);
            }
        }
        let is_paged = encoded(country.region(1)).ghosts.len() > sent.batch.ghosts.len();
        assert!(crops == 260 || is_paged == (behaviour == LATEST), "logs of behaviour 6 have no pages");
    }
}

#[test]
fn many_arrive_in_pieces_through_an_open_border_and_then_take_no_space() {
    let mut country = farm(LATEST, 80, 14_000);
    let mut logged = LoggedGhosts::default();
    let mut in_flight = Vec::new();
    let mut sizes = Vec::new();
    let mut sights = Vec::new();
    for number in 0..6 {
        act(&mut country, Farm::TURN, number);
        let next = logged.shrink(country.region(2).world(), country.now_ms() + 100, vec![batch_of(country.region(1))]);
        sizes.push(next[0].encoded_len());
        country.pending(2).ghosts = std::mem::replace(&mut in_flight, next);
        country.tick();
        sights.push(sight(&country));
        if number == 1 {
            assert_eq!(ghosts(&country)[0].1, 1, "the farmer is in the first piece");
            assert!(country.region(2).asks(&country.map()[0], country.now_ms()), "a sleeping neighbour must go on");
            country.restore(2);
        }
    }
    assert!(sizes[..2].iter().all(|size| (500_000..550_000).contains(size)), "{sizes:?}");
    assert!(sizes[3..].iter().all(|size| *size < 100), "{sizes:?}");
    assert_eq!(sights[1..], [Sight::Unheard, Sight::Unheard, Sight::Whole, Sight::Whole, Sight::Whole]);
    assert_eq!(ghosts(&country)[1..], near_border(&country)[1..]);
}

#[test]
fn a_character_is_handed_off_before_the_crops_around_it() {
    let mut country = farm(LATEST, 80, 600);
    country.enter(1, 2, "80 50");
    country.ticks(2);
    country.redraw([2, 1], [0.0; 2], [SIDE_M - 45.0, SIDE_M]);
    country.ticks(2);
    assert_eq!(country.place_of(2), Some(2));
    assert!(country.region(1).world().entity_count() > 300);
}

#[test]
fn pages_against_another_base_or_cut_short_are_not_taken() {
    let mut country = farm(LATEST, 80, 300);
    let first = batch_of(country.region(1));
    act(&mut country, Farm::PLANT, 1);
    country.tick();
    let second = batch_of(country.region(1));
    let changes = second.encode(&first);
    assert!(changes.encoded_len() < 300, "one crop takes {} bytes", changes.encoded_len());
    assert!(WholeBatch::decode(&changes, &first).is_some());
    assert!(WholeBatch::decode(&changes, &second).is_none());
    for length in 8..changes.ghosts.len() {
        let cut = GhostBatch { ghosts: changes.ghosts.slice(..length), ..changes.clone() };
        assert!(WholeBatch::decode(&cut, &first).is_none(), "{length} bytes");
    }
}
