use marchland::json;
use marchland::prelude::*;
use marchland_social::groups::GroupKind::{Guild, Party};
use marchland_social::groups::GroupRank::{self, Leader, Member, Officer};
use marchland_social::groups::{GroupAccept, GroupInfo, GroupPromote, GuildMotd, Memberships, PARTY_MAX};

use super::{Play, case, named};

fn roster(members: &[(&str, GroupRank)]) -> Vec<(String, GroupRank)> {
    members.iter().map(|(name, rank)| ((*name).to_owned(), *rank)).collect()
}

fn guild_of_three(play: &mut Play) -> [Entity; 3] {
    let [ada, bo, cy] = play.players(["Ada", "Bo", "Cy"]);
    play.act(ada, "guild.create", named("Miners")).unwrap();
    play.recruit(Guild, ada, (bo, "Bo"));
    play.recruit(Guild, ada, (cy, "Cy"));
    [ada, bo, cy]
}

#[test]
fn the_highest_rank_succeeds_a_leader_who_leaves_and_the_last_member_frees_the_name() {
    case(|play| {
        let [ada, bo, cy] = guild_of_three(play);
        play.act(ada, "guild.promote", GroupPromote { name: "Cy".into(), rank: Officer }).unwrap();
        play.act(ada, "guild.leave", ()).unwrap();
        assert_eq!(play.members(Guild, bo), roster(&[("Bo", Member), ("Cy", Leader)]));
        assert_eq!(play.act(ada, "guild.create", named("MINERS")).unwrap_err(), "a guild with this name exists");
        [cy, bo].iter().for_each(|who| play.act(*who, "guild.leave", ()).unwrap());
        play.act(ada, "guild.create", named("Miners")).unwrap();
        assert_eq!(play.members(Guild, ada), roster(&[("Ada", Leader)]));
    });
}

#[test]
fn an_offline_leader_that_an_operator_removes_has_a_successor() {
    case(|play| {
        let [ada, bo, _] = guild_of_three(play);
        play.leave(ada);
        play.service_command("guild.expel", "miners", json!({ "name": "Ada" })).unwrap();
        assert_eq!(play.members(Guild, bo), roster(&[("Bo", Leader), ("Cy", Member)]));
        let ada = play.join("Ada");
        play.wait();
        assert_eq!(play.get::<Memberships>(ada).key(Guild), None);
    });
}

#[test]
fn ranks_limit_what_a_member_may_do() {
    case(|play| {
        let [ada, bo, cy] = guild_of_three(play);
        let motd = || GuildMotd { text: "Dig <deep>".into() };
        assert_eq!(play.act(bo, "guild.set_motd", motd()).unwrap_err(), "your rank does not allow this");
        assert_eq!(play.act(bo, "guild.kick", named("Cy")).unwrap_err(), "you can only kick members of a lower rank");
        play.act(ada, "guild.promote", GroupPromote { name: "Bo".into(), rank: Leader }).unwrap();
        play.act(ada, "guild.set_motd", motd()).unwrap();
        assert!(play.act(ada, "guild.kick", named("Bo")).is_err());
        assert_eq!(play.call::<GroupInfo>(cy, "guild.info", ()).unwrap().motd, "Dig <deep>");
        assert_eq!(play.members(Guild, cy), roster(&[("Ada", Officer), ("Bo", Leader), ("Cy", Member)]));
    });
}

#[test]
fn nobody_joins_without_an_invitation() {
    case(|play| {
        let [ada, bo] = play.players(["Ada", "Bo"]);
        play.act(ada, "guild.create", named("Miners")).unwrap();
        let accept = || GroupAccept { key: "guild miners".into() };
        assert_eq!(play.act(bo, "guild.accept", accept()).unwrap_err(), "you are not invited");
        play.recruit(Guild, ada, (bo, "Bo"));
        play.act(ada, "guild.kick", named("Bo")).unwrap();
        play.wait();
        assert_eq!(play.act(bo, "guild.accept", accept()).unwrap_err(), "you are not invited");
    });
}

/// Parties and guilds share this code, and a party is quicker to fill.
#[test]
fn of_two_who_join_for_the_last_place_one_gets_it() {
    case(|play| {
        let names = ["A1", "A2", "A3", "A4", "A5", "A6", "A7", "A8", "A9"];
        let players = play.players(names);
        let accepts = Vec::from_iter(
            (1..names.len()).map(|at| (players[at], play.invite(Party, players[0], (players[at], names[at])))),
        );
        let calls =
            Vec::from_iter(accepts.into_iter().map(|(who, accept)| (who, play.begin(who, "party.accept", accept))));
        let refused =
            Vec::from_iter(calls.into_iter().filter_map(|(who, call)| Some((who, play.outcome(call).err()?))));
        let [(who, why)] = &refused[..] else { panic!("{refused:?}") };
        assert_eq!(*why, "a party cannot have more than 8 members");
        assert_eq!(play.get::<Memberships>(*who).key(Party), None);
        assert_eq!(play.members(Party, players[0]).len(), PARTY_MAX);
    });
}

#[test]
fn of_two_who_create_one_guild_one_leads_it() {
    case(|play| {
        let players = play.players(["Ada", "Bo"]);
        let calls = players.map(|who| play.begin(who, "guild.create", named("Miners")));
        assert_eq!(calls.map(|call| play.outcome(call).is_ok()).iter().filter(|is_ok| **is_ok).count(), 1);
        assert_eq!(players.map(|who| play.members(Guild, who).len()).iter().sum::<usize>(), 1);
    });
}

#[test]
fn one_who_asks_twice_to_join_is_a_member_once() {
    case(|play| {
        let [ada, bo, cy] = play.players(["Ada", "Bo", "Cy"]);
        let [first, again, other] = [ada, ada, cy].map(|by| play.invite(Party, by, (bo, "Bo")));
        let calls = [first, again, other].map(|accept| play.begin(bo, "party.accept", accept));
        assert_eq!(calls.map(|call| play.outcome(call).is_ok()), [true, false, false]);
        assert_eq!(play.members(Party, bo), roster(&[("Ada", Leader), ("Bo", Member)]));
        assert_eq!(play.members(Party, cy), roster(&[("Cy", Leader)]));
    });
}

#[test]
fn a_party_whose_leader_and_members_leave_at_once_leaves_nothing_behind() {
    case(|play| {
        let [ada, bo, cy, di] = play.players(["Ada", "Bo", "Cy", "Di"]);
        play.wait();
        let records = play.service_records();
        [(bo, "Bo"), (cy, "Cy"), (di, "Di")].iter().for_each(|who| play.recruit(Party, ada, *who));
        let calls = [ada, bo].map(|who| play.begin(who, "party.leave", ()));
        play.leave(cy);
        calls.into_iter().for_each(|call| play.outcome(call).unwrap());
        play.restart(marchland_social::groups::PARTY_WAITS);
        assert_eq!(play.members(Party, di), roster(&[("Di", Leader)]));
        play.act(di, "party.leave", ()).unwrap();
        let cy = play.join("Cy");
        assert_eq!(play.members(Party, cy), []);
        play.wait();
        assert_eq!(play.service_records(), records);
    });
}

#[test]
fn a_refused_first_invitation_leaves_no_party() {
    case(|play| {
        let [ada, bo] = play.players(["Ada", "Bo"]);
        assert!(play.act(bo, "party.invite", named("Nobody")).is_err());
        play.recruit(Party, ada, (bo, "Bo"));
        assert!(play.act(ada, "party.invite", named("Nobody")).is_err());
        play.wait();
        assert_eq!(play.members(Party, bo), roster(&[("Ada", Leader), ("Bo", Member)]));
    });
}

#[test]
fn two_players_who_invite_each_other_end_in_one_party_even_if_both_accept_at_once() {
    for accepting in [&[0][..], &[1], &[0, 1]] {
        case(|play| {
            let both @ [ada, bo] = play.players(["Ada", "Bo"]);
            let invitations = [play.invite(Party, bo, (ada, "Ada")), play.invite(Party, ada, (bo, "Bo"))];
            let stale = marchland_social::groups::GroupAccept { key: "party 9 9".into() };
            assert!(play.act(ada, "party.accept", stale).is_err());
            let calls = Vec::from_iter(
                accepting.iter().map(|&at| play.begin(both[at], "party.accept", invitations[at].clone())),
            );
            assert_eq!(calls.into_iter().filter_map(|call| play.outcome(call).ok()).count(), 1);
            both.into_iter().for_each(|who| assert_eq!(play.members(Party, who).len(), 2));
            play.act(ada, "party.leave", ()).unwrap();
            assert_eq!(play.members(Party, ada), []);
        });
    }
}

#[test]
fn a_region_follows_the_members_of_a_party() {
    use marchland_social::groups::GroupInvitation;
    use marchland_social::party::{OnPartyChanged, Party};
    #[derive(Component, Default)]
    struct Sizes {
        seen: Vec<u32>,
    }
    let mut world = TestWorld::new(|app: &mut App| {
        app.plugin(marchland_social::friends).plugin(marchland_social::parties).every_character::<Sizes>();
        app.setting(OnPartyChanged(|ctx, who| {
            let size = ctx.get::<Party>(who).map_or(0, |party| party.members.len() as u32);
            ctx.get_mut::<Sizes>(who).map(|sizes| sizes.seen.push(size))
        }));
    });
    let [ada, bob] = ["Ada", "Bob"].map(|name| world.join(name));
    world.act(ada, "party.invite", marchland_social::ByName { name: "Bob".into() }).unwrap();
    let key = world.events::<GroupInvitation>(bob).remove(0).key;
    world.act(bob, "party.accept", GroupAccept { key }).unwrap();
    world.act(bob, "party.leave", ()).unwrap();
    assert_eq!(world.get::<Sizes>(ada).seen, [1, 2, 1]);
    assert_eq!(world.get::<Sizes>(bob).seen, [2, 0]);
}
