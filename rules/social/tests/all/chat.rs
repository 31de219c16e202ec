use marchland::json;
use marchland::prelude::*;
use marchland_social::chat::ChatChannel::{Guild, Local, Named, Whisper, World};
use marchland_social::chat::{ChatHistory, ChatRecall, HISTORY_MAX, LINE_MAX};
use marchland_social::groups::{GroupKind, GuildMotd};

use super::{Play, case, named};

#[test]
fn each_channel_reaches_its_listeners_and_nobody_else() {
    case(|play| {
        let [ada, bo, cy] = play.players(["Ada", "Bo", "Cy"]);
        play.place(ada, Vec2::new(150.0, 10.0));
        play.place(bo, Vec2::new(170.0, 10.0));
        assert_ne!(play.region_of(ada), play.region_of(bo));
        play.act(ada, "chat.join", named("Trade")).unwrap();
        play.act(cy, "chat.join", named("trade")).unwrap();
        for (channel, to, text) in
            [(Local, "", "near"), (World, "", "all"), (Named, "TRADE", "ore?"), (Whisper, "bo", "psst")]
        {
            play.say(ada, channel, to, text).unwrap();
        }
        assert_eq!(play.heard(ada), ["Ada: near", "Ada: all", "Ada: ore?"]);
        assert_eq!(play.heard(bo), ["Ada: near", "Ada: all", "Ada: psst"]);
        assert_eq!(play.heard(cy), ["Ada: all", "Ada: ore?"]);
    });
}

#[test]
fn whispers_wait_for_an_offline_character_and_keep_their_order() {
    case(|play| {
        let [ada, bo] = play.players(["Ada", "Bo"]);
        play.leave(bo);
        ["one", "two", "three"].iter().for_each(|text| play.say(ada, Whisper, "Bo", text).unwrap());
        assert_eq!(play.say(ada, Whisper, "Nobody", "hi").unwrap_err(), "there is no character with this name");
        let bo = play.join("Bo");
        assert_eq!(play.heard(bo), ["Ada: one", "Ada: two", "Ada: three"]);
        play.leave(bo);
        let bo = play.join("Bo");
        assert_eq!(play.heard(bo), [""; 0]);
    });
}

#[test]
fn a_stranger_cannot_read_a_private_history() {
    case(|play| {
        let [ada, bo] = play.players(["Ada", "Bo"]);
        let recall = |channel| ChatRecall { channel, to: "plans".into(), before: 0 };
        play.act(ada, "chat.join", named("plans")).unwrap();
        play.act(ada, "guild.create", named("Miners")).unwrap();
        play.say(ada, Named, "plans", "secret").unwrap();
        play.say(ada, Guild, "", "secret").unwrap();
        assert_eq!(play.act(bo, "chat.history", recall(Named)).unwrap_err(), "you are not in this channel");
        assert_eq!(play.say(bo, Named, "plans", "hi").unwrap_err(), "you are not in this channel");
        assert_eq!(play.act(bo, "chat.history", recall(Guild)).unwrap_err(), "you are not in a guild");
        // Nor by founding the guild again after it has ended.
        play.act(ada, "guild.leave", ()).unwrap();
        play.act(bo, "guild.create", named("miners")).unwrap();
        assert_eq!(play.call::<ChatHistory>(bo, "chat.history", recall(Guild)).unwrap().lines, []);
    });
}

#[test]
fn a_kicked_member_hears_and_reads_nothing_more() {
    case(|play| {
        let [ada, bo] = play.players(["Ada", "Bo"]);
        play.act(ada, "guild.create", named("Miners")).unwrap();
        play.recruit(GroupKind::Guild, ada, (bo, "Bo"));
        play.say(ada, Guild, "", "welcome").unwrap();
        // Bo's region still takes him for a member when he asks.
        let kick = play.begin(ada, "guild.kick", named("Bo"));
        let read = play.begin(bo, "chat.history", ChatRecall { channel: Guild, to: String::new(), before: 0 });
        play.outcome(kick).unwrap();
        play.say(ada, Guild, "", "he is gone").unwrap();
        assert_eq!(play.outcome(read).unwrap_err(), "you are not in this channel");
        assert_eq!(play.heard(bo), ["Ada: welcome"]);
    });
}

#[test]
fn the_history_is_bounded_and_pages_join_up() {
    let mut play = super::Play::new(false);
    let [ada] = play.players(["Ada"]);
    for number in 1..=HISTORY_MAX + 15 {
        play.say(ada, World, "", &number.to_string()).unwrap();
        play.wait();
    }
    let (mut before, mut numbers) = (0, Vec::new());
    while numbers.is_empty() || before != 0 {
        let page: ChatHistory =
            play.call(ada, "chat.history", ChatRecall { channel: World, to: String::new(), before }).unwrap();
        numbers.splice(..0, page.lines.iter().map(|line| line.text.parse::<u64>().unwrap()));
        before = page.before;
    }
    assert_eq!(numbers, Vec::from_iter(16..=HISTORY_MAX + 15));
}

#[test]
#[ignore = "runs in .ci/run"]
fn a_slow_client_holds_up_nobody_and_gets_every_whisper() {
    let mut play = super::Play::new(false);
    let [ada, bo, cy] = play.players(["Ada", "Bo", "Cy"]);
    play.stall(bo, true);
    let texts = Vec::from_iter((0..300).map(|number| format!("{number:0200}")));
    for text in &texts {
        play.say(ada, Whisper, "Bo", text).unwrap();
        play.wait();
    }
    play.say(ada, Whisper, "Cy", "still here").unwrap();
    assert_eq!(play.heard(cy), ["Ada: still here"]);
    play.stall(bo, false);
    play.advance(Duration::from_secs(20));
    assert_eq!(play.heard(bo), Vec::from_iter(texts.iter().map(|text| format!("Ada: {text}"))));
}

#[test]
fn a_flood_is_cut_off_even_across_a_new_sign_in() {
    case(|play| {
        let [ada, bo] = play.players(["Ada", "Bo"]);
        let line = || super::ChatSay { channel: World, to: String::new(), text: "spam".into() };
        let calls = Vec::from_iter((0..30).map(|_| play.begin(ada, "chat.say", line())));
        assert_eq!(calls.into_iter().filter_map(|call| play.outcome(call).ok()).count(), 10);
        play.leave(ada);
        let ada = play.join("Ada");
        let calls = Vec::from_iter((0..10).map(|_| play.begin(ada, "chat.say", line())));
        let passed = calls.into_iter().filter_map(|call| play.outcome(call).ok()).count();
        assert!(passed < 5, "{passed}");
        assert_eq!(play.heard(bo).len(), 10 + passed);
    });
}

#[test]
fn a_mute_outlasts_a_new_sign_in_and_then_ends() {
    case(|play| {
        let [ada] = play.players(["Ada"]);
        play.act(ada, "guild.create", named("Miners")).unwrap();
        play.character_command("chat.mute", "Ada", json!({ "minutes": 10 })).unwrap();
        play.leave(ada);
        let ada = play.join("Ada");
        assert_eq!(play.say(ada, World, "", "hi").unwrap_err(), "you are muted for 10 more minutes");
        assert!(play.act(ada, "guild.set_motd", GuildMotd { text: "hi".into() }).is_err());
        play.restart(Duration::from_mins(10));
        let ada = play.join("Ada");
        play.say(ada, World, "", "hi").unwrap();
    });
}

#[test]
fn a_block_applies_to_every_channel_and_the_history() {
    case(|play| {
        let [ada, bo] = play.players(["Ada", "Bo"]);
        play.place(bo, Vec2::new(40.0, 12.0));
        play.act(bo, "friends.block", named("Ada")).unwrap();
        play.say(ada, Local, "", "near").unwrap();
        play.say(ada, World, "", "all").unwrap();
        assert_eq!(play.say(ada, Whisper, "Bo", "psst").unwrap_err(), "this character is ignoring you");
        let recall = ChatRecall { channel: World, to: String::new(), before: 0 };
        assert_eq!(play.call::<ChatHistory>(bo, "chat.history", recall).unwrap().lines, []);
        play.act(bo, "friends.unblock", named("Ada")).unwrap();
        play.say(ada, World, "", "again").unwrap();
        assert_eq!(play.heard(bo), ["Ada: again"]);
    });
}

#[test]
fn the_longest_lines_of_any_script_arrive_whole_and_stay_in_the_history() {
    let play = &mut Play::new(false);
    let name = "A".repeat(32);
    let [ada] = play.players([&name]);
    let mut lines = vec!["я".repeat(LINE_MAX), "😀".repeat(LINE_MAX / 2)];
    lines.extend(vec!["鉱".repeat(LINE_MAX); 20]);
    for line in &lines {
        play.say(ada, World, "", line).unwrap();
        assert_eq!(play.heard(ada), [format!("{name}: {line}")]);
    }
    let refusal = play.say(ada, World, "", &"я".repeat(LINE_MAX + 1)).unwrap_err();
    assert_eq!(refusal, "the text has 257 characters, but the limit is 256");

    let (mut recalled, mut before) = (Vec::new(), 0);
    loop {
        let recall = ChatRecall { channel: World, to: String::new(), before };
        let page: ChatHistory = play.call(ada, "chat.history", recall).unwrap();
        recalled.splice(..0, page.lines.into_iter().map(|line| line.text));
        before = page.before;
        if before == 0 {
            break;
        }
    }
    assert_eq!(recalled, lines);
}

#[test]
fn behaviour_6_still_counts_bytes() {
    let play = &mut Play { world: TestWorld::with_behaviour(crate::game, 2, 1, 6) };
    let [ada] = play.players(["Ada"]);
    let refusal = play.say(ada, World, "", &"я".repeat(129)).unwrap_err();
    assert_eq!(refusal, "the text has 258 bytes, but the limit is 256");
}

#[test]
fn text_is_checked_and_filtered_but_otherwise_kept() {
    case(|play| {
        let [ada] = play.players(["Ada"]);
        let refusals = [
            ("x".repeat(LINE_MAX + 1), "the text has 257 characters, but the limit is 256"),
            ("a\nBo: b".into(), "the text must not contain control characters"),
            ("\u{202e}olleh".into(), "the text must not contain control characters"),
            ("  ".into(), "the line is empty"),
            ("gold for sale".into(), "no adverts"),
        ];
        for (text, why) in refusals {
            assert_eq!(play.say(ada, World, "", &text).unwrap_err(), why);
        }
        play.say(ada, World, "", "darn <b>'\"&</b> 鉱石").unwrap();
        assert_eq!(play.heard(ada), ["Ada: **** <b>'\"&</b> 鉱石"]);
    });
}
