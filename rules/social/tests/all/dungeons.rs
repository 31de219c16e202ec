//! Where parties, matches and instances meet.

use marchland::Content;
use marchland::instances::EntryRefused;
use marchland::limits::SEAT_KEPT;
use marchland::prelude::*;
use marchland_social::groups::GroupKind::Party;
use marchland_social::groups::{PARTY_WAITS, lead_party, party_instances};
use marchland_social::matchmaking::MatchJoin;
use marchland_social::{Matchmaking, Queue};

use crate::{Play, named};

const REJOIN_WITHIN: Duration = Duration::from_secs(20);
const MAP: &[u8] = include_bytes!("../../../../games/meadow/content/map.tmx");

#[derive(Message)]
struct Crypt;

#[derive(Message)]
struct Arena;

#[derive(Component)]
struct LockedOut;

#[derive(Component)]
struct Well;

#[derive(Component)]
struct Refunded;

fn game(app: &mut App) {
    let crypt =
        Template::<Crypt>::new("crypt").map(Content { path: "map.tmx", bytes: MAP }).map_object("wells", |_| Ok(Well));
    let crypt = crypt.rejoin_within(REJOIN_WITHIN).admit(|ctx, who| {
        (!ctx.has::<LockedOut>(who)).or_refuse("once a week")?;
        ctx.insert(who, LockedOut)
    });
    app.plugin(crate::game).template(crypt).plugin(party_instances::<Crypt>).template(Template::<Arena>::new("arena"));
    app.component::<LockedOut>().component::<Refunded>().on(|ctx, who, mark: Refunded| ctx.insert(who, mark));
    app.route("enter", |ctx, who, (): ()| Ok(lead_party(ctx, who, Crypt)?.or_undo(Refunded)));
    app.after("guild.create", |ctx, _, _| ctx.or_undo(Refunded));
    app.plugin(Matchmaking::default().queue(Queue::new("duel", 2, |_| Arena)).queue(Queue::new("trio", 3, |_| Arena)));
}

/// Ada leads a party with Bob.
fn start() -> (Play, [Entity; 3]) {
    let mut play = Play { world: TestWorld::with_grid(game, 2, 1) };
    let [ada, bob, cy] = play.players(["Ada", "Bob", "Cy"]);
    play.recruit(Party, ada, (bob, "Bob"));
    (play, [ada, bob, cy])
}

fn templates<const N: usize>(play: &mut Play, players: [Entity; N]) -> [String; N] {
    play.wait();
    players.map(|who| play.instance_of(who).map(|instance| instance.template).unwrap_or_default())
}

fn queue(play: &mut Play, who: Entity, queue: &str) {
    play.act(who, "match.join", MatchJoin { queue: queue.into() }).unwrap();
}

#[test]
fn a_refused_character_stays_outside_and_a_fee_is_refunded_only_if_nobody_enters() {
    let (mut play, [ada, bob, _]) = start();
    let door = play.position(bob);
    play.insert(bob, LockedOut);
    play.act(ada, "enter", ()).unwrap();
    assert_eq!(templates(&mut play, [ada, bob]), ["crypt", ""]);
    assert_eq!((play.position(bob), play.events::<EntryRefused>(bob).remove(0).reason), (door, "once a week".into()));
    assert_eq!(play.act(bob, "enter", ()).unwrap_err(), "once a week");
    assert_eq!(play.all::<Refunded>(), [bob]);
}

#[test]
fn a_taken_guild_name_and_a_sign_out_on_the_way_in_cost_nothing() {
    let (mut play, [ada, bob, cy]) = start();
    play.act(ada, "guild.create", named("Owls")).unwrap();
    play.act(bob, "guild.create", named("Owls")).unwrap_err();
    play.act(bob, "guild.create", named("Larks")).unwrap();
    play.begin(cy, "enter", ());
    play.tick();
    play.leave(cy);
    play.advance(SEAT_KEPT);
    play.join("Cy");
    play.wait();
    assert_eq!([ada, bob, cy].map(|who| play.has::<Refunded>(who)), [false, true, true]);
}

#[test]
fn a_member_rejoins_its_dungeon_and_party_only_after_a_short_absence() {
    let (mut play, [ada, bob, _]) = start();
    play.act(ada, "enter", ()).unwrap();
    play.wait();
    let stood = play.position(bob) + Vec2::X;
    play.place(bob, stood);
    for (away, template, members) in [(REJOIN_WITHIN / 2, "crypt", 2), (REJOIN_WITHIN, "", 2), (PARTY_WAITS, "", 0)] {
        play.leave(bob);
        play.restart(away);
        play.join("Bob");
        assert_eq!((templates(&mut play, [bob]), play.members(Party, bob).len()), ([template.into()], members));
        assert_eq!(play.position(bob) == stood, template == "crypt");
    }
    play.recruit(Party, ada, (bob, "Bob"));
}

#[test]
fn a_kicked_member_leaves_the_dungeon_even_if_it_was_offline() {
    for is_offline in [false, true] {
        let (mut play, [ada, bob, _]) = start();
        play.act(ada, "enter", ()).unwrap();
        assert_eq!(templates(&mut play, [bob]), ["crypt"]);
        is_offline.then(|| play.leave(bob));
        play.act(ada, "party.kick", named("Bob")).unwrap();
        is_offline.then(|| play.join("Bob"));
        assert_eq!(templates(&mut play, [ada, bob]), ["crypt", ""]);
    }
}

#[test]
fn a_character_leaves_to_a_chosen_place_and_each_instance_has_its_map_objects() {
    let (mut play, [ada, bob, cy]) = start();
    play.act(ada, "enter", ()).and(play.act(cy, "enter", ())).unwrap();
    assert_eq!(play.all::<Well>().len(), 2 * 6);
    let graveyard = Vec2::new(310.0, 300.0);
    play.run(ada, move |ctx| ctx.lead_out_to(ada, 2.0 * graveyard)).unwrap_err();
    play.run(ada, move |ctx| ctx.lead_out_to(ada, graveyard)).unwrap();
    play.run(bob, move |ctx| ctx.lead_out(bob).and_then(|()| ctx.teleport(bob, Vec2::ONE))).unwrap();
    assert_eq!(templates(&mut play, [ada, bob]), ["", ""]);
    assert_eq!(
        [ada, bob].map(|who| (play.position(who), play.region_of(who))),
        [(graveyard, Some(2)), (Vec2::ONE, Some(1))]
    );
}

#[test]
fn a_leader_takes_nobody_out_of_a_match() {
    let (mut play, [ada, bob, cy]) = start();
    play.act(bob, "party.leave", ()).unwrap();
    [bob, cy].into_iter().for_each(|who| queue(&mut play, who, "duel"));
    play.recruit(Party, ada, (bob, "Bob"));
    play.act(ada, "enter", ()).unwrap();
    assert_eq!(templates(&mut play, [ada, bob]), ["crypt", "arena"]);
    queue(&mut play, ada, "duel");
    assert_eq!(templates(&mut play, [ada]), ["arena"]);
    assert_eq!(play.instance_of(bob), play.instance_of(cy));
    assert_eq!(play.events::<EntryRefused>(bob).len(), 2);
}

#[test]
fn a_party_queues_for_no_former_or_absent_member() {
    let (mut play, [ada, bob, cy]) = start();
    queue(&mut play, ada, "trio");
    play.act(ada, "party.kick", named("Bob")).unwrap();
    queue(&mut play, cy, "trio");
    assert_eq!(templates(&mut play, [ada, bob, cy]), ["", "", ""]);
    play.recruit(Party, ada, (bob, "Bob"));
    play.leave(bob);
    queue(&mut play, ada, "trio");
    assert_eq!(templates(&mut play, [ada, cy]), ["", ""]);
}

#[test]
fn a_double_click_costs_one_fee() {
    let (mut play, [ada, bob, _]) = start();
    let clicks = [(); 2].map(|()| play.begin(ada, "enter", ()));
    assert_eq!(clicks.map(|click| play.outcome(click).is_ok()), [true, false]);
    assert_eq!(templates(&mut play, [ada, bob]), ["crypt", "crypt"]);
    assert_eq!(play.all::<Refunded>(), [ada]);
}
