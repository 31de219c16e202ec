//! What the plugins do when a character is renamed, deleted, erased or exported.

use marchland::json;
use marchland::prelude::*;
use marchland_social::chat::ChatChannel::{self, Local, Named, Whisper, World};
use marchland_social::contacts::ContactList;
use marchland_social::groups::GroupKind::Guild;
use marchland_social::groups::GroupRank::{Leader, Officer};
use marchland_social::groups::GuildMotd;
use marchland_social::leaderboards::{self, LeaderboardPage, LeaderboardQuery};
use marchland_social::reports::ReportRequest;

use super::{Play, case, named};

#[test]
fn a_renamed_character_has_its_new_name_everywhere_and_an_erased_one_is_gone() {
    case(|play| {
        let [ada, bo] = play.players(["Ada", "Bo"]);
        play.act(ada, "guild.create", named("Miners")).unwrap();
        play.recruit(Guild, ada, (bo, "Bo"));
        play.act(ada, "friends.add", named("Bo")).unwrap();
        play.act(bo, "friends.add", named("Ada")).unwrap();
        for board in ["best", "daily"] {
            play.run(ada, move |ctx| leaderboards::submit(ctx, ada, board, 5)).unwrap();
        }
        play.wait();
        play.leave(ada);
        for name in [Some("Ida"), None] {
            play.change_character(ada, name);
            play.wait();
            let expected = Vec::from_iter(name);
            let friends: ContactList = play.call(bo, "friends.list", ()).unwrap();
            assert_eq!(Vec::from_iter(friends.contacts.iter().map(|contact| &contact.name)), expected);
            let members = play.members(Guild, bo);
            assert_eq!(Vec::from_iter(members.iter().map(|(name, _)| name).filter(|name| *name != "Bo")), expected);
            for board in ["best", "daily"] {
                let query = LeaderboardQuery { board: board.into(), ..LeaderboardQuery::default() };
                let page: LeaderboardPage = play.call(bo, "leaderboard.top", query).unwrap();
                assert_eq!(Vec::from_iter(page.entries.iter().map(|entry| &entry.name)), expected);
            }
        }
    });
}

#[derive(Message)]
struct House;

/// Jane leaves a trace in every place, and signs out. Away has not read her whisper and her invitation.
fn busy_life() -> (Play, Entity) {
    let world = TestWorld::new(|app: &mut App| {
        app.plugin(crate::game).template(Template::<House>::new("house").persistent());
        app.character_query("profile", |ctx, who| ctx.character(who));
        app.character_command("greet", |ctx, who, (): ()| ctx.character(who));
    });
    let mut play = Play { world };
    let [jane, pal, foe, away] = play.players(["Jane", "Pal", "Foe", "Away"]);
    play.leave(away);
    play.act(foe, "friends.block", named("Jane")).unwrap();
    play.act(jane, "friends.add", named("Pal")).unwrap();
    play.act(jane, "guild.create", named("Miners")).unwrap();
    play.recruit(Guild, jane, (pal, "Pal"));
    play.act(jane, "guild.invite", named("Away")).unwrap();
    play.act(jane, "guild.set_motd", GuildMotd { text: "Elm motd".into() }).unwrap();
    [jane, pal].into_iter().for_each(|who| play.act(who, "chat.join", named("trade")).unwrap());
    for (channel, to) in [(World, ""), (Local, ""), (Named, "trade"), (ChatChannel::Guild, ""), (Whisper, "Away")] {
        play.say(jane, channel, to, &format!("Elm {channel:?}")).unwrap();
    }
    play.say(pal, Whisper, "Jane", "hello").unwrap();
    play.say(foe, World, "", "rude").unwrap();
    for (by, name) in [(jane, "Foe"), (foe, "Jane"), (pal, "Foe")] {
        play.act(by, "chat.report", ReportRequest { name: name.into(), reason: "rude".into(), line: None }).unwrap();
    }
    play.act(jane, "chat.leave", named("trade")).unwrap();
    play.act(jane, "guild.leave", ()).unwrap();
    play.run(jane, move |ctx| leaderboards::submit(ctx, jane, "daily", 777)).unwrap();
    play.service_command("instance.spawn", "", json!({ "template": "house", "id": "character 1" })).unwrap();
    play.website_command("greet", "Jane", json!({}), "order").unwrap();
    play.leave(jane);
    play.wait();
    (play, jane)
}

#[test]
fn an_export_has_every_trace_and_an_erasure_leaves_none() {
    let (mut play, jane) = busy_life();
    let parts = play.export(jane);
    assert_eq!(parts.iter().filter(|part| part["service"] == "contacts").count(), 1, "only her own list");
    let export = json!(parts).to_string();
    for trace in ["Elm World", "Elm Local", "Elm Named", "Elm Guild", "Elm Whisper", "Elm motd", "Pal", "777", "house"]
    {
        assert!(export.contains(trace), "{trace} in {export}");
    }
    assert!(play.services_contain("Jane") && play.services_contain("Elm"));
    play.change_character(jane, None);
    play.wait();
    assert!(!play.services_contain("Jane") && !play.services_contain("Elm"));
    assert_eq!(play.service_command("instance.list", "", json!({})).unwrap()["instances"], json!([]));
    assert_eq!(play.service_command("report.list", "all", json!({})).unwrap()["open"], 2, "those against Foe");
    assert_eq!(play.website_command("greet", "Jane", json!({}), "order"), Ok(Some(json!(null))), "it stays done");
    let (away, pal) = (play.join("Away"), play.join("Pal"));
    play.say(pal, Whisper, "Away", "hello").unwrap();
    assert_eq!(play.heard(away), ["Pal: hello"]);
}

#[test]
fn a_rename_reaches_history_blocks_waiting_mail_and_the_offline_profile() {
    let (mut play, jane) = busy_life();
    ["Joan", "Ida"].into_iter().for_each(|name| play.change_character(jane, Some(name)));
    assert_eq!(play.query("profile", "Ida").unwrap()["name"], "Ida");
    assert!(play.export(jane).iter().all(|part| part["service"] != "chat" || !part.to_string().contains("Jane")));
    let (away, foe) = (play.join("Away"), play.join("Foe"));
    assert_eq!(play.heard(away), ["Ida: Elm Whisper"]);
    assert_eq!(play.call::<ContactList>(foe, "friends.list", ()).unwrap().contacts[0].name, "Ida");
}

#[test]
fn a_deleted_character_is_hidden_and_leads_nothing_until_it_is_undeleted() {
    case(|play| {
        let [ada, bo] = play.players(["Ada", "Bo"]);
        play.act(ada, "guild.create", named("Miners")).unwrap();
        play.recruit(Guild, ada, (bo, "Bo"));
        play.run(ada, move |ctx| leaderboards::submit(ctx, ada, "best", 5)).unwrap();
        play.leave(ada);
        let best = |play: &mut Play| play.service_command("leaderboard.page", "best", json!({})).unwrap();
        play.set_deleted(ada, true);
        assert_eq!((play.members(Guild, bo), &best(play)["total"]), (vec![("Bo".into(), Leader)], &json!(0)));
        assert!(play.say(bo, Whisper, "Ada", "hello").is_err());
        play.set_deleted(ada, false);
        assert_eq!(play.members(Guild, bo), [("Ada".into(), Officer), ("Bo".into(), Leader)]);
        assert_eq!(best(play)["entries"][0]["score"], 5);
        play.service_command("leaderboard.remove", "best", json!({ "name": "ada" })).unwrap();
        assert_eq!(best(play)["total"], 0);
    });
}
