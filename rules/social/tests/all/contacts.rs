use marchland::prelude::*;
use marchland_social::contacts::Relation::{self, Blocked, Friend, Incoming, Outgoing};
use marchland_social::contacts::{Contact, ContactList, REQUESTS_MAX};
use marchland_social::groups::GroupInvitation;
use proptest::prelude::*;

use super::{Play, case, named};

fn list(play: &mut Play, who: Entity) -> Vec<(Relation, u32)> {
    play.wait();
    let list: ContactList = play.call(who, "friends.list", ()).unwrap();
    list.contacts.iter().map(|contact| (contact.relation, contact.region)).collect()
}

fn befriend(play: &mut Play) -> [Entity; 2] {
    let [ada, bo] = play.players(["Ada", "Bo"]);
    play.act(ada, "friends.add", named("Bo")).unwrap();
    assert_eq!((list(play, ada), list(play, bo)), (vec![(Outgoing, 0)], vec![(Incoming, 0)]));
    play.act(bo, "friends.add", named("ada")).unwrap();
    assert_eq!((list(play, ada), list(play, bo)), (vec![(Friend, 2)], vec![(Friend, 1)]));
    [ada, bo]
}

#[test]
fn friends_are_told_who_is_online_and_where() {
    case(|play| {
        let [ada, bo] = befriend(play);
        play.events::<Contact>(ada);
        play.place(bo, Vec2::new(20.0, 20.0));
        play.leave(bo);
        play.wait();
        play.join("Bo");
        play.wait();
        assert_eq!(Vec::from_iter(play.events::<Contact>(ada).iter().map(|contact| contact.region)), [1, 0, 1]);
    });
}

#[test]
fn a_blocked_players_request_and_invitation_notify_nobody() {
    case(|play| {
        let [ada, bo] = play.players(["Ada", "Bo"]);
        play.act(bo, "friends.block", named("Ada")).unwrap();
        play.events::<Contact>(bo);
        play.act(ada, "friends.add", named("Bo")).unwrap();
        assert_eq!(play.act(ada, "party.invite", named("Bo")).unwrap_err(), "this character is ignoring you");
        assert_eq!(list(play, bo), [(Blocked, 0)]);
        assert_eq!(play.events::<Contact>(bo), []);
        assert!(play.events::<GroupInvitation>(bo).is_empty());
    });
}

#[test]
fn an_old_sign_out_that_arrives_after_a_new_sign_in_is_ignored() {
    case(|play| {
        let [ada, bo] = befriend(play);
        play.hold_messages(2, true);
        play.leave(bo);
        let bo = play.join("Bo");
        play.place(bo, Vec2::new(20.0, 20.0));
        assert_eq!(list(play, ada), [(Friend, 1)]);
        play.hold_messages(2, false);
        assert_eq!(list(play, ada), [(Friend, 1)]);
    });
}

#[test]
fn a_request_to_a_full_list_is_refused_and_leaves_no_trace() {
    let mut play = Play::new(false);
    play.join("Star");
    for number in 0..REQUESTS_MAX {
        let fan = play.join(&format!("Fan{number}"));
        play.act(fan, "friends.add", named("Star")).unwrap();
    }
    let late = play.join("Late");
    assert_eq!(play.act(late, "friends.add", named("Star")).unwrap_err(), "this character has too many requests");
    assert_eq!(list(&mut play, late), []);
}

proptest! {
    #![proptest_config(super::seeded(40))]

    /// Calls of both players race, some of them in one tick.
    #[test]
    #[ignore = "runs in .ci/run"]
    fn a_friendship_is_never_one_sided(calls in prop::collection::vec((0..2_usize, 0..6_usize, 0..3_u32), 1..14)) {
        let mut play = Play::new(false);
        let players = play.players(["Ada", "Bo"]);
        for (who, verb, ticks) in calls {
            let route = format!("friends.{}", ["add", "add", "add", "remove", "block", "unblock"][verb]);
            play.begin(players[who], &route, named(["Bo", "Ada"][who]));
            (0..ticks).for_each(|_| play.tick());
        }
        let [ada, bo] = players.map(|who| list(&mut play, who).first().map(|(relation, _)| *relation));
        prop_assert_eq!(ada == Some(Friend), bo == Some(Friend), "{:?} and {:?}", ada, bo);
    }
}

#[test]
fn a_crossing_takes_two_jobs_however_many_friends_are_online() {
    let play = &mut Play::new(false);
    let [ada] = play.players(["Ada"]);
    let friends = Vec::from_iter((0..20).map(|number| {
        let name = format!("Friend{number}");
        let friend = play.join(&name);
        play.act(ada, "friends.add", named(&name)).unwrap();
        play.act(friend, "friends.add", named("Ada")).unwrap();
        friend
    }));
    play.advance(Duration::from_secs(6));
    friends.iter().for_each(|friend| drop(play.events::<Contact>(*friend)));

    let before = play.service_jobs();
    play.place(ada, Vec2::new(280.0, 20.0));
    play.wait();
    assert_eq!(play.service_jobs() - before, 2);
    for friend in &friends {
        let told = play.events::<Contact>(*friend).into_iter().map(|it| (it.name, it.relation, it.region));
        assert_eq!(Vec::from_iter(told), [("Ada".into(), Friend, 2)]);
    }
    assert_eq!(list(play, friends[0]), [(Friend, 2)]);

    // The push could have overtaken the first of these.
    play.act(friends[0], "friends.remove", named("Ada")).unwrap();
    play.wait();
    assert_eq!(Vec::from_iter(play.events::<Contact>(friends[0]).iter().map(|it| it.relation)), [Relation::None; 2]);
}
