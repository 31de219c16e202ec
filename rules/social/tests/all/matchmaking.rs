//! Queues, and parties in instances.

use marchland::prelude::*;
use marchland_social::chat::{ChatChannel, ChatLine, ChatSay};
use marchland_social::groups::{GroupAccept, GroupInvitation, lead_party, party_instances};
use marchland_social::matchmaking::{MatchChanged, MatchJoin, MatchState, MatchStatus};
use marchland_social::{Matchmaking, Queue};

use crate::named;

#[derive(Message)]
struct Arena {
    teams: Vec<u32>,
}

#[derive(Message)]
struct Cave;

#[derive(Component, Default)]
struct Rating {
    points: i32,
}

fn world<const N: usize>() -> (TestWorld, [Entity; N]) {
    let mut world = TestWorld::new(|app: &mut App| {
        let queue = |name, size| {
            let teams = Queue::new(name, size, |tickets| Arena {
                teams: tickets.iter().map(|it| it.members.len() as u32).collect(),
            });
            teams.by_rating(|ctx, who| Ok(ctx.get::<Rating>(who)?.points), 100, 50)
        };
        app.plugin(crate::game).every_character::<Rating>().template(Template::<Arena>::new("arena"));
        app.plugin(Matchmaking::default().queue(queue("duel", 2)).queue(queue("four", 4)));
        app.template(Template::<Cave>::new("cave")).plugin(party_instances::<Cave>);
        app.route("cave", |ctx, who, (): ()| lead_party(ctx, who, Cave));
    });
    let players = std::array::from_fn(|number| world.join(&format!("P{number}")));
    (world, players)
}

fn invite(world: &mut TestWorld, leader: Entity, guest: Entity, name: &str) {
    world.act(leader, "party.invite", named(name)).unwrap();
    world.advance(Duration::from_millis(200));
    let key = world.events::<GroupInvitation>(guest).remove(0).key;
    world.act(guest, "party.accept", GroupAccept { key }).unwrap();
}

fn join(queue: &str) -> MatchJoin {
    MatchJoin { queue: queue.into() }
}

fn serials<const N: usize>(world: &mut TestWorld, players: [Entity; N]) -> [Option<u64>; N] {
    players.map(|who| world.instance_of(who).map(|instance| instance.serial))
}

#[test]
fn every_member_can_ask_for_its_ticket() {
    let (mut world, [ada, bo, cy]) = world::<3>();
    let queues = |world: &mut TestWorld| {
        [ada, bo, cy].map(|who| world.call::<MatchStatus>(who, "match.status", ()).unwrap().queue)
    };
    invite(&mut world, ada, bo, "P1");
    world.act(ada, "match.join", join("four")).unwrap();
    assert_eq!(queues(&mut world), ["four", "four", ""]);
    world.act(bo, "match.cancel", ()).unwrap();
    assert_eq!(queues(&mut world), ["", "", ""]);
}

#[test]
fn the_closest_rating_is_preferred_and_ranges_widen() {
    let (mut world, players) = world::<4>();
    for (who, points) in players.into_iter().zip([0, 500, 90, 1000]) {
        world.insert(who, Rating { points });
        world.act(who, "match.join", join("duel")).unwrap();
    }
    assert_eq!(serials(&mut world, players), [Some(1), None, Some(1), None]);
    world.advance(Duration::from_secs(5));
    assert_eq!(world.instances().len(), 1);
    world.advance(Duration::from_secs(5));
    assert_eq!(serials(&mut world, players), [Some(1), Some(2), Some(1), Some(2)]);
}

#[test]
fn a_party_counts_once_and_stays_together() {
    let (mut world, [a, b, c, d, e]) = world();
    invite(&mut world, a, b, "P1");
    invite(&mut world, a, c, "P2");
    assert_eq!(world.act(b, "match.join", join("four")).unwrap_err(), "only the leader of the party can join a queue");
    assert_eq!(world.act(a, "match.join", join("duel")).unwrap_err(), "a match of this queue has only 2 players");
    assert_eq!(world.act(a, "match.join", join("five")).unwrap_err(), "there is no such queue");
    [d, e].into_iter().for_each(|who| world.act(who, "match.join", join("four")).unwrap());
    assert!(world.act(d, "match.join", join("duel")).unwrap_err().0.contains("in a queue already"));
    // Taking the tickets in their order would find no match.
    world.act(a, "match.join", join("four")).unwrap();
    assert_eq!(serials(&mut world, [a, b, c, d, e]), [Some(1), Some(1), Some(1), Some(1), None]);
    assert_eq!(world.instance_of(a).unwrap().parameters["teams"], "[1,3]");
}

#[test]
fn a_cancellation_that_meets_a_match_either_wins_or_is_refused() {
    let mut outcomes = BTreeSet::new();
    for (first, second) in [(0, 1), (1, 0)] {
        let (mut world, players) = world::<2>();
        world.act(players[first], "match.join", join("duel")).unwrap();
        let calls =
            [world.begin(players[first], "match.cancel", ()), world.begin(players[second], "match.join", join("duel"))];
        let [is_cancelled, _] = calls.map(|call| world.outcome(call).is_ok());
        assert_eq!(serials(&mut world, players), [(!is_cancelled).then_some(1); 2]);
        let told: Vec<_> = world.events::<MatchChanged>(players[first]).into_iter().map(|it| it.state).collect();
        assert_eq!(told, [MatchState::Queued, if is_cancelled { MatchState::Cancelled } else { MatchState::Found }]);
        outcomes.insert(is_cancelled);
    }
    assert_eq!(outcomes.len(), 2, "both orders were tried");
}

#[test]
fn signing_out_cancels_the_ticket_of_the_whole_party() {
    let (mut world, [a, b, c, d]) = world();
    invite(&mut world, a, b, "P1");
    world.act(a, "match.join", join("four")).unwrap();
    world.leave(b);
    [c, d].into_iter().for_each(|who| world.act(who, "match.join", join("four")).unwrap());
    assert_eq!(serials(&mut world, [a, c, d]), [None; 3]);
    assert_eq!(world.events::<MatchChanged>(a).pop().unwrap().state, MatchState::Cancelled);
}

#[test]
fn a_leader_brings_the_party_along_and_its_chat_works_inside() {
    let (mut world, [a, b, c, stranger]) = world();
    invite(&mut world, a, b, "P1");
    world.act(a, "cave", ()).unwrap();
    world.act(stranger, "cave", ()).unwrap();
    assert_eq!(serials(&mut world, [a, b, stranger]), [Some(1), Some(1), Some(2)]);
    invite(&mut world, a, c, "P2");
    world.act(b, "chat.say", ChatSay { channel: ChatChannel::Party, to: String::new(), text: "come".into() }).unwrap();
    assert_eq!([a, c, stranger].map(|who| world.events::<ChatLine>(who).len()), [1, 1, 0]);
    world.act(c, "cave", ()).unwrap();
    assert_eq!(serials(&mut world, [c]), [Some(1)]);
}

#[test]
#[ignore = "runs in .ci/run"]
fn a_crowded_queue_takes_more_players_and_blocks_no_other() {
    let (mut world, players) = world::<424>();
    let (crowd, four) = players.split_at(420);
    let rated = crowd.to_vec();
    // Only the last two are close enough, after two seconds.
    let points = |at: i32| if at == 419 { 418_000_200 } else { at * 1_000_000 };
    world
        .run(crowd[0], move |ctx| {
            (0..).zip(&rated).try_for_each(|(at, who)| ctx.insert(*who, Rating { points: points(at) }))
        })
        .unwrap();
    for (some, queue) in crowd.chunks(105).map(|some| (some, "duel")).chain([(four, "four")]) {
        let calls = Vec::from_iter(some.iter().map(|who| world.begin(*who, "match.join", join(queue))));
        calls.into_iter().for_each(|call| world.outcome(call).unwrap());
    }
    world.advance(Duration::from_secs(4));
    let sizes = [crowd[417], crowd[419], four[0]].map(|who| world.instance_of(who).map(|it| it.players));
    assert_eq!(sizes, [None, Some(2), Some(4)]);
    assert!(world.act(crowd[417], "match.join", join("four")).is_err());
    world.act(crowd[417], "match.cancel", ()).unwrap();
}

#[test]
fn tickets_that_an_older_world_stored_in_the_state_are_matched_and_cancelled() {
    #[derive(Message)]
    struct Ticket {
        members: Vec<CharacterId>,
        rating: i32,
        since: Time,
        queue: u32,
    }
    #[derive(Message, Default)]
    #[message(name = "SocialQueues")]
    struct Queues {
        tickets: Vec<Ticket>,
    }
    let (mut world, [a, b, c]) = world();
    let tickets = [(a, "duel"), (b, "four")].map(|(who, queue)| Ticket {
        members: vec![world.character_id(who)],
        rating: 0,
        since: world.now(),
        queue: marchland::code_of(queue),
    });
    world.put_state("", &Queues { tickets: tickets.into() });

    assert!(world.act(a, "match.join", join("four")).unwrap_err().0.contains("in a queue already"));
    world.act(b, "match.cancel", ()).unwrap();
    world.act(c, "match.join", join("duel")).unwrap();
    world.advance(Duration::from_secs(1));
    assert_eq!(serials(&mut world, [a, b, c]), [Some(1), None, Some(1)]);
    assert!(world.state::<Queues>("").tickets.is_empty());
}
