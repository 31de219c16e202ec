//! Blocks, mutes and the word filter hold for whole accounts, and on every path.

use marchland::json;
use marchland::prelude::*;
use marchland_social::chat::ChatChannel::{Guild, Local, Whisper, World};
use marchland_social::chat::{self, ChatHistory, ChatRecall};
use marchland_social::contacts::ContactList;
use marchland_social::groups::{GroupInfo, GroupInvitation, GroupKind, GuildMotd};

use super::{Play, case, named};

fn contacts(play: &mut Play, who: Entity) -> Vec<String> {
    play.call::<ContactList>(who, "friends.list", ()).unwrap().contacts.into_iter().map(|it| it.name).collect()
}

#[test]
fn a_block_holds_between_all_characters_of_both_accounts_and_reveals_none() {
    case(|play| {
        let (ada, older, _) = (play.join("Ada"), play.join_as("Ada", "Older"), play.join("Pest"));
        play.act(ada, "friends.block", named("Pest")).unwrap();
        let (newer, second, cy) = (play.join_as("Ada", "Newer"), play.join_as("Pest", "Second"), play.join("Cy"));
        [World, Local].into_iter().for_each(|channel| play.say(second, channel, "", "me again").unwrap());
        assert_eq!(play.heard(cy).len(), 2);
        for (who, name, list) in [(ada, "Ada", &["Pest"][..]), (older, "Older", &[]), (newer, "Newer", &[])] {
            play.say(second, Whisper, name, "me again").unwrap();
            ["friends.add", "party.invite"].iter().for_each(|route| play.act(second, route, named(name)).unwrap());
            assert_eq!((play.heard(who), play.events::<GroupInvitation>(who).len()), (vec![], 0));
            assert_eq!(contacts(play, who), list);
            let recall = ChatRecall { channel: World, to: String::new(), before: 0 };
            assert_eq!(play.call::<ChatHistory>(who, "chat.history", recall).unwrap().lines, []);
        }
        play.act(older, "friends.unblock", named("id:3")).unwrap();
        play.say(second, World, "", "sorry").unwrap();
        [ada, older, newer].into_iter().for_each(|who| assert_eq!(play.heard(who), ["Second: sorry"]));
        for (who, name) in [(older, None), (newer, Some("Ida"))] {
            play.leave(who);
            play.change_character(who, name);
        }
        assert_eq!(contacts(play, second), ["Ada", "Ida"], "the requests that were dropped");
    });
}

#[test]
fn a_block_outlasts_the_blocked_character() {
    case(|play| {
        let (ada, pest, second) = (play.join("Ada"), play.join("Pest"), play.join_as("Pest", "Second"));
        play.act(ada, "friends.block", named("Pest")).unwrap();
        play.leave(pest);
        play.change_character(pest, None);
        play.say(second, World, "", "me again").unwrap();
        assert_eq!((play.heard(ada), contacts(play, ada)), (vec![], vec!["#2".to_owned()]));
        play.act(ada, "friends.unblock", named("#2")).unwrap();
        play.say(second, World, "", "sorry").unwrap();
        assert_eq!(play.heard(ada), ["Second: sorry"]);
    });
}

#[test]
fn a_mute_reaches_the_other_characters_of_the_account() {
    case(|play| {
        let (_, older) = (play.join("Pest"), play.join_as("Pest", "Older"));
        play.website_command("chat.mute", "Pest", json!({ "minutes": 5.0 }), "1").unwrap();
        let newer = play.join_as("Pest", "Newer");
        for who in [older, newer] {
            assert!(play.say(who, World, "", "me again").unwrap_err().0.contains("muted"));
            assert!(play.act(who, "guild.create", named("Me Again")).unwrap_err().0.contains("muted"));
        }
        play.website_command("chat.mute", "Newer", json!({ "minutes": 0 }), "2").unwrap();
        play.wait();
        play.say(older, World, "", "sorry").unwrap();
    });
}

#[test]
fn the_filter_and_blocks_cover_names_the_message_of_the_day_and_a_games_own_routes() {
    let world = TestWorld::new(|app: &mut App| {
        app.plugin(crate::game).event::<GuildMotd>().route("emote", |ctx, who, GuildMotd { text }| {
            let text = chat::screen(ctx, who, &text)?;
            ctx.tell(To::near(who), GuildMotd { text })
        });
    });
    let play = &mut Play { world };
    let (ada, pest) = (play.join("Ada"), play.join("Pest"));
    assert_eq!(play.create("Sir darn", json!({})).unwrap_err().0, "this name is not allowed");
    for route in ["guild.create", "chat.join"] {
        assert_eq!(play.act(pest, route, named("gold for sale")).unwrap_err().0, "no adverts");
    }
    play.act(pest, "guild.create", named("Miners")).unwrap();
    play.recruit(GroupKind::Guild, pest, (ada, "Ada"));
    for expected in ["****", ""] {
        for route in ["guild.set_motd", "emote"] {
            play.act(pest, route, GuildMotd { text: "darn".into() }).unwrap();
        }
        play.say(pest, Guild, "", "darn").unwrap();
        assert_eq!(play.heard(ada).is_empty(), expected.is_empty());
        assert_eq!(play.call::<GroupInfo>(ada, "guild.info", ()).unwrap().motd, expected);
        assert_eq!(String::from_iter(play.events::<GuildMotd>(ada).into_iter().map(|it| it.text)), expected);
        play.act(ada, "friends.block", named("Pest")).unwrap();
    }
}
