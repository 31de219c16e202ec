use super::*;
use marchland_types::{SecretTag, WorldId};

mod chunks;
mod hidden;

struct Place;

impl ViewSource for Place {
    fn cell(&self, cell: CellId) -> Vec<EntityRecord> {
        vec![EntityRecord { slot: cell.x as u32, ..EntityRecord::default() }]
    }

    fn own(&self, character: CharacterId) -> Option<OwnState> {
        Some(OwnState { character: character.0, ..OwnState::default() })
    }

    fn session(&self, character: CharacterId) -> Option<SessionBatch> {
        // Those above 100 are elsewhere.
        (character.0 <= 100).then(|| SessionBatch { character: character.0, ..SessionBatch::default() })
    }

    fn moved(&self, character: CharacterId) -> Option<SessionMoved> {
        (character.0 > 100).then(|| SessionMoved { character: character.0, move_number: 7, ..SessionMoved::default() })
    }

    fn entity(&self, _: u32) -> Option<EntityRecord> {
        None
    }

    fn proves(&self, character: CharacterId, hash: &[u8]) -> bool {
        hash == secret_of(character.0)
    }
}

fn secret_of(character: u64) -> [u8; 32] {
    [character as u8; 32]
}

fn join(hub: &mut Hub, edge: u64) -> mpsc::Receiver<NodeToEdge> {
    let (out, batches) = mpsc::channel(EDGE_BATCHES_MAX);
    hub.join(EdgeId(edge), NodeId(edge as u32), out);
    batches
}

/// A client of this edge plays the character.
fn serve(hub: &mut Hub, edge: u64, character: u64) {
    hub.watch(EdgeId(edge), CharacterId(character));
    hub.prove(EdgeId(edge), CharacterId(character), &secret_of(character), &Place);
}

fn stamp(tick: u64) -> Stamp {
    Stamp {
        instance: None,
        tick: Tick(tick),
        index: LogIndex(tick),
        server_ms: tick * 50,
        time_rate: 100,
        next_in: None,
        map_epoch: MapEpoch(3),
    }
}

fn hub() -> Hub {
    Hub::new(GroupId::region(WorldId(1), RegionId(1)), RegionId(1))
}

fn cell(x: i16) -> CellId {
    CellId { x, z: 0 }
}

fn walk(slot: u32, to: i16, from: Option<i16>) -> TickChanges {
    TickChanges {
        moved: vec![(Motion { slot, ..Motion::default() }, cell(to), from.map(cell))],
        ..TickChanges::default()
    }
}

fn next(out: &mut mpsc::Receiver<NodeToEdge>) -> RegionBatch {
    out.try_recv().unwrap().regions.remove(0)
}

#[test]
fn a_subscription_begins_with_a_full_view_and_goes_on_with_changes() {
    let mut hub = hub();
    let mut batches = join(&mut hub, 1);
    hub.publish(stamp(1), walk(7, 1, None), &Place);
    assert!(batches.try_recv().is_err(), "an edge that asked for nothing hears nothing");

    hub.subscribe(EdgeId(1), [cell(1)]);
    serve(&mut hub, 1, 5);
    hub.publish(stamp(2), walk(7, 1, None), &Place);
    let batch = next(&mut batches);
    assert!(batch.cells[0].full && batch.cells[0].motion.is_empty());
    assert_eq!(OwnState::iter(&batch.own).unwrap().count(), 1);
    assert_eq!(batch.sessions.len(), 1);

    hub.publish(stamp(3), walk(7, 2, Some(1)), &Place);
    let batch = next(&mut batches);
    assert_eq!(batch.cells.len(), 1, "cell 2 is not followed");
    assert_eq!((batch.cells[0].full, batch.cells[0].left.as_slice()), (false, [7].as_slice()));
}

#[test]
fn an_edge_that_was_told_to_start_over_is_not_listened_to_until_it_does() {
    let mut hub = hub();
    assert!(hub.is_unaware(EdgeId(1)), "it is not there");
    let _batches = join(&mut hub, 1);
    assert!(!hub.is_unaware(EdgeId(1)));
    hub.gone(None);
    assert!(hub.is_unaware(EdgeId(1)));
    hub.reset(EdgeId(1));
    assert!(!hub.is_unaware(EdgeId(1)));
}

#[test]
fn an_edge_that_does_not_read_costs_no_memory_and_gets_a_full_view_afterwards() {
    let mut hub = hub();
    let mut batches = join(&mut hub, 1);
    hub.subscribe(EdgeId(1), [cell(1), cell(2)]);
    for tick in 1..=100 {
        hub.publish(stamp(tick), walk(7, 1, None), &Place);
    }
    assert_eq!(hub.missed(), 100 - EDGE_BATCHES_MAX as u64);
    while batches.try_recv().is_ok() {}
    hub.publish(stamp(101), walk(7, 1, None), &Place);
    let batch = next(&mut batches);
    assert_eq!(batch.cells.iter().filter(|c| c.full).count(), 2);
}

#[test]
fn an_edge_that_missed_the_end_or_the_move_of_a_session_is_told_once() {
    let mut hub = hub();
    let mut batches = join(&mut hub, 1);
    [10, 11].into_iter().for_each(|character| serve(&mut hub, 1, character));
    let secret_tag = SecretTag::of_hash(&secret_of(10)).0;
    let end = SessionEnd { character: 10, secret_tag, reason: "banned".into(), ..SessionEnd::default() };
    let moved = SessionMoved { character: 11, move_number: 2, ..SessionMoved::default() };
    for tick in 1..=100 {
        let mut changes = TickChanges::default();
        if tick == 50 {
            (changes.ended, changes.gone_on) = (vec![end.clone()], vec![moved]);
        }
        hub.publish(stamp(tick), changes, &Place);
    }
    while batches.try_recv().is_ok() {}
    for expected in [(vec![end], vec![moved]), (vec![], vec![])] {
        hub.publish(stamp(101), TickChanges::default(), &Place);
        let batch = next(&mut batches);
        assert_eq!((batch.ended, batch.moved), expected);
    }
}

#[test]
fn two_edges_share_what_both_follow_and_each_gets_its_own_sessions() {
    let mut hub = hub();
    let (mut a, mut b) = (join(&mut hub, 1), join(&mut hub, 2));
    for (edge, character) in [(1, 10), (2, 20)] {
        hub.subscribe(EdgeId(edge), [cell(1)]);
        serve(&mut hub, edge, character);
    }
    hub.publish(stamp(1), TickChanges::default(), &Place);
    next(&mut a);
    next(&mut b);
    let mut changes = walk(7, 1, None);
    changes.own = [10, 20, 30].map(|character| OwnState { character, ..OwnState::default() }).to_vec();
    hub.publish(stamp(2), changes, &Place);
    for (batches, character) in [(&mut a, 10), (&mut b, 20)] {
        let batch = next(batches);
        assert_eq!(Motion::iter(&batch.cells[0].motion).unwrap().count(), 1);
        let own: Vec<_> = OwnState::iter(&batch.own).unwrap().map(|o| o.character).collect();
        assert_eq!(own, [character]);
    }
}

#[test]
fn whoever_attached_gets_a_view_of_its_own_with_the_answer() {
    let mut hub = hub();
    let mut batches = join(&mut hub, 1);
    serve(&mut hub, 1, 10);
    hub.publish(stamp(1), TickChanges::default(), &Place);
    next(&mut batches);
    let attached = vec![AttachAnswer { character: 10, ..AttachAnswer::default() }];
    hub.publish(stamp(2), TickChanges { attached, ..TickChanges::default() }, &Place);
    let batch = next(&mut batches);
    assert_eq!((batch.attached.len(), batch.sessions.len(), OwnState::iter(&batch.own).unwrap().count()), (1, 1, 1));
}

#[test]
fn losing_the_region_is_told_once_and_forgets_subscriptions() {
    let mut hub = hub();
    let mut batches = join(&mut hub, 1);
    hub.subscribe(EdgeId(1), [cell(1)]);
    hub.gone(Some(ReplicaId(9)));
    assert_eq!(next(&mut batches).gone.unwrap().leader, 9);
    hub.publish(stamp(5), walk(7, 1, None), &Place);
    assert!(batches.try_recv().is_err());
}

#[test]
fn every_edge_is_told_who_owns_the_region_whatever_it_follows_and_whenever_it_comes() {
    let mut hub = hub();
    let mut first = join(&mut hub, 1);
    hub.announce(stamp(5), [].into_iter());
    let told = next(&mut first);
    assert_eq!((told.index, told.gone, told.cells.len()), (5, None, 0));
    let mut second = join(&mut hub, 2);
    hub.announce_to(EdgeId(2), stamp(6));
    assert_eq!(next(&mut second).index, 6);
    assert!(first.try_recv().is_err(), "it knows");
    hub.announce_to(EdgeId(3), stamp(7));
    assert_eq!(hub.missed(), 0, "nobody of that name is there");
}

#[test]
fn an_edge_that_missed_the_loss_is_told_before_the_region_is_announced() {
    let mut hub = hub();
    let (out, mut batches) = mpsc::channel(1);
    hub.join(EdgeId(1), NodeId(1), out);
    hub.subscribe(EdgeId(1), [cell(1)]);
    hub.publish(stamp(1), TickChanges::default(), &Place);
    hub.gone(None);
    hub.announce(stamp(5), [].into_iter());
    assert_eq!((next(&mut batches).index, hub.missed()), (1, 2), "its stream was full");
    assert!(batches.try_recv().is_err(), "an announcement alone would be shown as a tick");
    hub.announce(stamp(6), [].into_iter());
    assert!(next(&mut batches).gone.is_some());
    hub.reset(EdgeId(1));
    hub.announce(stamp(7), [].into_iter());
    assert_eq!(next(&mut batches).index, 7);
}

#[test]
fn who_follows_a_character_hears_where_it_went_and_that_it_came() {
    let mut hub = hub();
    let mut batches = join(&mut hub, 1);
    hub.subscribe(EdgeId(1), [cell(1)]);
    serve(&mut hub, 1, 5);
    hub.publish(stamp(1), TickChanges::default(), &Place);
    next(&mut batches);

    // It comes from elsewhere: everything that is kept for it follows, to the edge that waits for it.
    hub.publish(
        stamp(2),
        TickChanges { arrived: vec![CharacterId(5), CharacterId(6)], ..TickChanges::default() },
        &Place,
    );
    let batch = next(&mut batches);
    assert_eq!(batch.sessions.iter().map(|s| s.character).collect::<Vec<_>>(), [5]);

    // It goes: its entity is handed over and has not just left.
    let handed = HandedOff { slot: 3, entity: 9, move_number: 2, to_group: 4 };
    let gone_on =
        [5, 6].map(|character| SessionMoved { character, move_number: 2, ..SessionMoved::default() }).to_vec();
    hub.publish(stamp(3), TickChanges { handed: vec![(handed, cell(1))], gone_on, ..TickChanges::default() }, &Place);
    let batch = next(&mut batches);
    assert_eq!((batch.cells[0].handed.as_slice(), batch.cells[0].left.len()), ([handed].as_slice(), 0));
    assert_eq!(batch.moved.iter().map(|moved| moved.character).collect::<Vec<_>>(), [5]);
}

#[test]
fn who_asks_for_a_character_that_went_before_is_told_where() {
    let mut hub = hub();
    let mut batches = join(&mut hub, 1);
    hub.watch(EdgeId(1), CharacterId(101));
    hub.publish(stamp(1), TickChanges::default(), &Place);
    let batch = next(&mut batches);
    assert_eq!((batch.sessions.len(), batch.moved[0].character, batch.moved[0].move_number), (0, 101, 7));
    hub.publish(stamp(2), TickChanges::default(), &Place);
    assert!(next(&mut batches).moved.is_empty(), "once is enough");
}

#[test]
fn an_edge_is_told_nothing_of_players_whose_secret_it_has_not() {
    let mut hub = hub();
    let (mut own, mut stranger) = (join(&mut hub, 1), join(&mut hub, 2));
    serve(&mut hub, 1, 10);
    hub.watch(EdgeId(2), CharacterId(10));
    hub.prove(EdgeId(2), CharacterId(10), &[], &Place);
    hub.prove(EdgeId(2), CharacterId(10), &[9; 32], &Place);
    assert!(hub.speaks_for(EdgeId(1), CharacterId(10), &Place) && !hub.speaks_for(EdgeId(2), CharacterId(10), &Place));
    let tag_of = |hash: [u8; 32]| SecretTag::of_hash(&hash).0;
    let answer = |code: Code, hash| AttachAnswer {
        character: 10,
        code: code as u32,
        secret_tag: tag_of(hash),
        ..AttachAnswer::default()
    };
    let changes = TickChanges {
        own: vec![OwnState { character: 10, ..OwnState::default() }],
        sessions: vec![SessionBatch { character: 10, ..SessionBatch::default() }],
        attached: vec![answer(Code::Ok, secret_of(10)), answer(Code::BadResume, [9; 32])],
        ended: vec![SessionEnd { character: 10, secret_tag: tag_of(secret_of(10)), ..SessionEnd::default() }],
        ..TickChanges::default()
    };
    hub.publish(stamp(1), changes, &Place);
    let told = |batch: RegionBatch| {
        let codes: Vec<_> = batch.attached.iter().map(|answer| answer.code).collect();
        (batch.own.is_empty(), batch.sessions.len(), codes, batch.ended.len())
    };
    assert_eq!(told(next(&mut own)), (false, 1, vec![Code::Ok as u32], 1));
    assert_eq!(told(next(&mut stranger)), (true, 0, vec![Code::BadResume as u32], 0));
    hub.unwatch(EdgeId(1), CharacterId(10));
    assert!(!hub.is_served(CharacterId(10), &Place), "a stranger who looks on keeps nobody in the world");
}

#[test]
fn an_edge_that_proves_a_session_only_when_it_attaches_is_shown_all_of_it_then() {
    let mut hub = hub();
    let mut batches = join(&mut hub, 1);
    hub.watch(EdgeId(1), CharacterId(10));
    hub.publish(stamp(1), TickChanges { arrived: vec![CharacterId(10)], ..TickChanges::default() }, &Place);
    assert!(next(&mut batches).sessions.is_empty());
    serve(&mut hub, 1, 10);
    let attached = vec![AttachAnswer { character: 10, ..AttachAnswer::default() }];
    hub.publish(stamp(2), TickChanges { attached, ..TickChanges::default() }, &Place);
    let batch = next(&mut batches);
    assert_eq!((batch.attached.len(), batch.sessions.len(), OwnState::iter(&batch.own).unwrap().count()), (1, 1, 1));
}
