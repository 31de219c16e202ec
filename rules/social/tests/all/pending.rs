//! What a client that has reloaded learns of its invitations and requests.

use marchland::json;
use marchland_social::groups::GroupKind::{Guild, Party};
use marchland_social::guild_tools::GuildRequests;
use marchland_social::pending::{GroupDecline, GroupsPending, KEPT_MAX, PENDING_MAX};

use crate::*;

fn pending(play: &mut Play, who: Entity) -> Vec<String> {
    let GroupsPending { invitations, requests } = play.call(who, "groups.pending", ()).unwrap();
    let invitations = invitations.into_iter().map(|it| format!("{:?} {:?} by {}", it.kind, it.name, it.by));
    invitations.chain(requests.into_iter().map(|it| format!("asked {}", it.name))).collect()
}

#[test]
fn an_invitation_is_listed_until_it_is_answered_or_its_group_ends() {
    case(|play| {
        let [ada, bo, cy] = play.players(["Ada", "Bo", "Cy"]);
        play.act(ada, "guild.create", named("Owls")).unwrap();
        let guild = play.invite(Guild, ada, (bo, "Bo"));
        let party = play.invite(Party, ada, (bo, "Bo"));
        play.invite(Party, cy, (bo, "Bo"));
        play.invite(Party, cy, (bo, "Bo"));
        play.leave(bo);
        let bo = play.join("Bo");
        assert_eq!(pending(play, bo), [r#"Guild "Owls" by Ada"#, r#"Party "" by Ada"#, r#"Party "" by Cy"#]);

        play.act(bo, "groups.decline", GroupDecline { key: party.key.clone() }).unwrap();
        assert_eq!(play.act(bo, "party.accept", party).unwrap_err(), "you are not invited");
        play.act(cy, "party.leave", ()).unwrap();
        play.service_command("guild.rename", "Owls", json!({ "name": "Larks" })).unwrap();
        assert_eq!(pending(play, bo), [r#"Guild "Larks" by Ada"#]);

        play.act(bo, "guild.accept", guild).unwrap();
        assert!(pending(play, bo).is_empty());
    });
}

#[test]
fn the_list_follows_blocks_renames_and_erasures() {
    case(|play| {
        let [ada, bo, cy] = play.players(["Ada", "Bo", "Cy"]);
        play.act(ada, "guild.create", named("Owls")).unwrap();
        play.recruit(Guild, ada, (cy, "Cy"));
        play.invite(Guild, ada, (bo, "Bo"));
        play.act(bo, "friends.block", named("Ada")).unwrap();
        assert!(pending(play, bo).is_empty());
        play.act(bo, "friends.unblock", named("Ada")).unwrap();
        play.leave(ada);
        play.change_character(ada, Some("Eve"));
        assert_eq!(pending(play, bo), [r#"Guild "Owls" by Eve"#]);
        play.change_character(ada, None);
        play.wait();
        assert!(pending(play, bo).is_empty());
    });
}

#[test]
fn an_own_request_is_listed_until_it_is_withdrawn_or_answered() {
    case(|play| {
        let [ada, bo] = play.players(["Ada", "Bo"]);
        play.act(ada, "guild.create", named("Owls")).unwrap();
        play.act(bo, "guild.request", named("owls")).unwrap();
        let request = play.call::<GroupsPending>(bo, "groups.pending", ()).unwrap().requests.remove(0);
        assert_eq!(request.name, "Owls");
        play.act(bo, "groups.decline", GroupDecline { key: request.key }).unwrap();
        assert!(pending(play, bo).is_empty());
        assert!(play.call::<GuildRequests>(ada, "guild.requests", ()).unwrap().requests.is_empty());

        play.act(bo, "guild.request", named("Owls")).unwrap();
        assert_eq!(pending(play, bo), ["asked Owls"]);
        play.invite(Guild, ada, (bo, "Bo"));
        assert_eq!(pending(play, bo), [r#"Guild "Owls" by Ada"#]);
    });
}

#[test]
fn a_flood_hides_no_friend_and_each_answer_reveals_an_earlier_invitation() {
    let play = &mut Play::new(false);
    let [ada, bo] = play.players(["Ada", "Bo"]);
    play.act(ada, "friends.add", named("Bo")).unwrap();
    play.act(bo, "friends.add", named("Ada")).unwrap();
    play.act(ada, "party.invite", named("Bo")).unwrap();
    for number in 0..KEPT_MAX {
        let host = play.join(&format!("Host{number}"));
        play.act(host, "party.invite", named("Bo")).unwrap();
    }
    let listed = |first: usize| {
        let hosts = (first..first + PENDING_MAX - 1).map(|number| format!(r#"Party "" by Host{number}"#));
        Vec::from_iter([r#"Party "" by Ada"#.to_owned()].into_iter().chain(hosts))
    };
    let first = KEPT_MAX + 1 - PENDING_MAX;
    assert_eq!(pending(play, bo), listed(first));

    let key = play.call::<GroupsPending>(bo, "groups.pending", ()).unwrap().invitations.pop().unwrap().key;
    play.act(bo, "groups.decline", GroupDecline { key }).unwrap();
    assert_eq!(pending(play, bo), listed(first - 1));
    play.act(bo, "friends.block", named(&format!("Host{}", KEPT_MAX - 2))).unwrap();
    assert_eq!(pending(play, bo), listed(first - 2));
}

#[test]
fn listing_is_rate_limited() {
    let play = &mut Play::new(false);
    let bo = play.join("Bo");
    let calls = [(); 31].map(|()| play.begin(bo, "groups.pending", ()));
    let refusals = Vec::from_iter(calls.into_iter().filter_map(|call| play.outcome(call).err()));
    assert!(matches!(&refusals[..], [only] if only.0.starts_with("wait ")), "{refusals:?}");
}

/// A replica of 0.2.0 refuses these calls, so one of this release must too.
#[test]
fn the_routes_exist_from_the_upgrade_on_and_earlier_invitations_hold() {
    let play = &mut Play { world: TestWorld::with_behaviour(game, 2, 1, 6) };
    let [ada, bo] = play.players(["Ada", "Bo"]);
    play.act(ada, "guild.create", named("Owls")).unwrap();
    play.act(bo, "guild.request", named("Owls")).unwrap();
    let party = play.invite(Party, ada, (bo, "Bo"));
    assert_eq!(play.act(bo, "groups.pending", ()).unwrap_err(), "UnknownAction");
    assert_eq!(play.act(bo, "groups.decline", GroupDecline { key: party.key.clone() }).unwrap_err(), "UnknownAction");

    play.upgrade(game).unwrap();
    play.invite(Guild, ada, (bo, "Bo"));
    assert_eq!(pending(play, bo), [r#"Guild "Owls" by Ada"#]);
    play.act(bo, "party.accept", party).unwrap();
}

#[test]
fn a_game_keeps_its_own_route_called_groups() {
    let mut world = TestWorld::new(|app: &mut App| _ = app.plugin(game).route("groups", |_, _, (): ()| Ok(())));
    let ada = world.join("Ada");
    world.act(ada, "groups", ()).unwrap();
}
