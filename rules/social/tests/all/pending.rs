//! What a client that has reloaded learns of its invitations and requests.

use marchland::json;
use marchland_social::groups::GroupKind::{Guild, Party};
use marchland_social::guild_tools::GuildRequests;
use marchland_social::pending::{GroupDecline, GroupsPending, PENDING_MAX};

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
fn the_newest_invitations_are_listed() {
    let play = &mut Play::new(false);
    let bo = play.join("Bo");
    for number in 0..=PENDING_MAX {
        let host = play.join(&format!("Host{number}"));
        play.act(host, "party.invite", named("Bo")).unwrap();
    }
    let expected = Vec::from_iter((1..=PENDING_MAX).map(|number| format!(r#"Party "" by Host{number}"#)));
    assert_eq!(pending(play, bo), expected);
}

#[test]
fn a_game_keeps_its_own_route_called_groups() {
    let mut world = TestWorld::new(|app: &mut App| _ = app.plugin(game).route("groups", |_, _, (): ()| Ok(())));
    let ada = world.join("Ada");
    world.act(ada, "groups", ()).unwrap();
}
