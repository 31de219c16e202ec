//! The names of guilds and channels, and what finds a guild by its name.

use marchland::json;
use marchland::prelude::*;
use marchland_social::chat::{ChatChannel, ChatSay};
use marchland_social::groups::GroupKind::Guild;
use marchland_social::groups::GroupRank;
use marchland_social::guild_tools::{GuildRequest, GuildRequests};
use marchland_social::names::{GuildPage, GuildSearch, SEARCH_PAGE};

use super::{Play, case, named};

fn search(play: &mut Play, who: Entity, text: &str) -> Vec<String> {
    let (mut names, mut after) = (Vec::new(), String::new());
    loop {
        let page: GuildPage = play.call(who, "guild.search", GuildSearch { text: text.into(), after }).unwrap();
        names.extend(page.guilds.into_iter().map(|guild| guild.name));
        after = page.next;
        if after.is_empty() {
            return names;
        }
    }
}

#[test]
fn any_script_is_accepted_but_no_invisible_ambiguous_or_look_alike_name() {
    case(|play| {
        let [ada, bo] = play.players(["Ada", "Bo"]);
        ["guild.create", "chat.join"].iter().for_each(|route| play.act(bo, route, named("Mill")).unwrap());
        play.wait();
        let records = play.service_records();
        for name in ["น้ำ", "हिन्दी", "Ole\u{301}", "علی\u{200c}رضا"] {
            ["guild.create", "chat.join", "chat.leave"].iter().for_each(|it| play.act(ada, it, named(name)).unwrap());
            play.act(ada, "guild.leave", ()).unwrap();
        }
        for name in ["\u{3164}", "a\u{200b}b", "id:7", "7", "Mi11", "M\u{456}ll"] {
            ["guild.create", "chat.join"]
                .iter()
                .for_each(|it| assert!(play.act(ada, it, named(name)).is_err(), "{name}"));
        }
        play.wait();
        assert_eq!(play.service_records(), records);
        play.act(bo, "guild.leave", ()).unwrap();
        play.act(ada, "guild.create", named("Mi11")).unwrap();
    });
}

#[test]
fn of_two_racing_look_alikes_one_wins_and_can_speak_at_once() {
    let play = &mut Play::new(false);
    let [ada, bo] = play.players(["Ada", "Bo"]);
    let line = ChatSay { channel: ChatChannel::Guild, to: String::new(), text: "first".into() };
    let calls = [
        play.begin(ada, "guild.create", named("Mill")),
        play.begin(ada, "chat.say", line),
        play.begin(bo, "guild.create", named("MiII")),
    ];
    assert_eq!(calls.map(|call| play.outcome(call).is_ok()), [true, true, false]);
    assert_eq!(search(play, bo, ""), ["Mill"]);
}

#[test]
fn a_player_finds_a_guild_and_asks_to_join_and_a_game_master_renames_and_disbands_it() {
    case(|play| {
        let [ada, bo, cy] = play.players(["Ada", "Bo", "Cy"]);
        play.wait();
        let records = play.service_records();
        play.act(ada, "guild.create", named("The Rude Runners")).unwrap();
        assert_eq!(search(play, bo, "RU"), ["The Rude Runners"]);
        play.service_command("guild.rename", "the rude runners", json!({ "name": "Miners" })).unwrap();
        assert_eq!((search(play, bo, "ru"), search(play, bo, "mi")), (vec![], vec!["Miners".to_owned()]));
        ["miners", "The Rude Runners"].iter().for_each(|it| assert!(play.act(bo, "guild.create", named(it)).is_err()));
        [bo, cy, bo].into_iter().for_each(|who| play.act(who, "guild.request", named("miners")).unwrap());
        assert_eq!(play.events::<GuildRequest>(ada).len(), 2);
        play.recruit(Guild, ada, (bo, "Bo"));
        assert!(play.act(bo, "guild.decline", named("Cy")).is_err() && play.act(bo, "guild.requests", ()).is_err());
        for waiting in [&["Cy"][..], &[]] {
            let GuildRequests { requests } = play.call(ada, "guild.requests", ()).unwrap();
            assert_eq!(Vec::from_iter(requests.iter().map(|it| &it.name)), waiting);
            play.act(ada, "guild.decline", named("Cy")).unwrap();
        }
        play.act(ada, "friends.block", named("Cy")).unwrap();
        play.act(cy, "guild.request", named("miners")).unwrap();
        assert_eq!(play.call::<GuildRequests>(ada, "guild.requests", ()).unwrap().requests, []);
        play.act(ada, "friends.unblock", named("Cy")).unwrap();
        play.say(bo, ChatChannel::Guild, "", "hello").unwrap();
        assert_eq!(play.service_command("guild.show", "Miners", json!({})).unwrap()["name"], "Miners");
        play.service_command("guild.disband", "Miners", json!({})).unwrap();
        play.wait();
        play.restart(8 * crate::DAY);
        assert_eq!(play.service_records(), records);
        let bo = play.join("Bo");
        play.act(bo, "guild.create", named("Miners")).unwrap();
    });
}

/// As behaviour 1 stored it, which also allowed names of only digits.
#[derive(Message)]
#[message(name = "SocialRoster")]
struct OldRoster {
    is_guild: bool,
    name: String,
    motd: String,
    members: Vec<OldMember>,
}

#[derive(Message)]
struct OldMember {
    character: Character,
    entity: Entity,
    rank: GroupRank,
    ticket: u64,
}

#[test]
fn an_upgrade_indexes_the_guilds_blocks_and_lines_of_an_older_world() {
    let play = &mut Play {
        world: TestWorld::with_behaviour(|app: &mut App| _ = app.plugin(crate::game).service_groups(1), 1, 1, 6),
    };
    for number in 0..70 {
        let founder = play.join(&format!("Founder {number}"));
        let character = Character { id: play.character_id(founder), name: format!("Founder {number}") };
        let members = vec![OldMember { character, entity: founder, rank: GroupRank::Leader, ticket: 1 }];
        let roster = OldRoster { is_guild: true, name: number.to_string(), motd: String::new(), members };
        play.put_state(&format!("guild {number}"), &roster);
        play.leave(founder);
    }
    let (ada, pest, second) = (play.join("Ada"), play.join("Pest"), play.join_as("Pest", "Second"));
    play.act(ada, "friends.block", named("Pest")).unwrap();
    [ada, pest].into_iter().for_each(|who| play.act(who, "chat.join", named("inn")).unwrap());
    play.say(pest, ChatChannel::Named, "inn", "hello").unwrap();
    play.act(pest, "chat.leave", named("inn")).unwrap();
    play.wait();
    // Behaviour 1 had neither the list of names nor blocks of whole accounts.
    ["SocialNameEntry", "SocialBlockList"].into_iter().for_each(|rows| play.remove_rows(rows));
    assert!(search(play, ada, "").is_empty());
    play.rewind_services(1);

    play.upgrade(|app: &mut App| _ = app.plugin(crate::game).service_groups(1)).unwrap();
    play.wait();
    const { assert!(SEARCH_PAGE < 70) };
    assert_eq!(search(play, ada, "").len(), 70);
    assert!(play.act(ada, "guild.create", named("lO")).unwrap_err().0.contains("looks too much like"));
    play.act(second, "chat.join", named("inn")).unwrap();
    play.say(second, ChatChannel::Named, "inn", "me again").unwrap();
    assert!(play.heard(ada).is_empty());
    let whisper = play.say(second, ChatChannel::Whisper, "Ada", "and again");
    assert!(whisper.is_ok() && play.heard(ada).is_empty());
    play.leave(pest);
    play.change_character(pest, None);
    assert!(!play.services_contain("Pest"));
}

#[test]
fn a_game_keeps_its_own_route_whose_name_a_plugin_has_gained() {
    let mut world =
        TestWorld::new(|app: &mut App| _ = app.plugin(crate::game).route("guild.request", |_, _, (): ()| Ok(())));
    let ada = world.join("Ada");
    (0..20).for_each(|_| world.act(ada, "guild.request", ()).unwrap());
}
