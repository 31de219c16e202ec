//! Reports, and what game masters do about them.

use marchland::json;
use marchland::prelude::*;
use marchland_social::chat::ChatChannel::{Local, Whisper, World};
use marchland_social::chat::{ChatLine, EVIDENCE_KEPT, LINE_MAX, LineRemoved};
use marchland_social::reports::{OPEN_PER_ACCOUNT_MAX, REASON_MAX, ReportRequest};

use super::{Play, case};

/// Files, reads and closes a report. Returns its lines, with a `!` before the reported one.
fn evidence(play: &mut Play, by: Entity, name: &str, line: Option<ChatLine>) -> Vec<String> {
    play.act(by, "chat.report", ReportRequest { name: name.into(), reason: "r".repeat(REASON_MAX), line }).unwrap();
    let id = play.service_command("report.list", "all", json!({})).unwrap()["reports"][0]["id"].to_string();
    let report = play.service_command("report.show", &id, json!({})).unwrap();
    play.service_command("report.close", &id, json!({})).unwrap();
    assert!(play.service_command("report.close", &id, json!({})).is_err());
    let lines = report["lines"].as_array().unwrap().iter().map(|line| line["text"].as_str().unwrap()).enumerate();
    lines.map(|(at, text)| format!("{}{text}", if report["reported"] == at { "!" } else { "" })).collect()
}

#[test]
fn a_report_has_the_servers_lines_and_no_whisper_to_a_third_player() {
    case(|play| {
        let [ada, pest, cy] = play.players(["Ada", "Pest", "Cy"]);
        play.say(cy, World, "", "before").unwrap();
        play.say(pest, World, "", "rude").unwrap();
        play.say(pest, Whisper, "Cy", "secret").unwrap();
        play.say(pest, Whisper, "Ada", "worse").unwrap();
        play.say(ada, Local, "", "stop").unwrap();
        let heard = play.events::<ChatLine>(ada);
        let forged = |at: usize| Some(ChatLine { text: "forged".into(), ..heard[at].clone() });
        assert_eq!(evidence(play, ada, "", forged(1)), ["before", "!rude", "worse", "stop"]);
        assert_eq!(evidence(play, ada, "", forged(2)), ["before", "rude", "!worse", "stop"]);
        play.service_command("chat.remove", "world", json!({ "number": 2 })).unwrap();
        assert_eq!(play.service_command("chat.numbers", "world", json!({})).unwrap(), json!({ "numbers": [1] }));
        assert_eq!(play.events::<LineRemoved>(cy), [LineRemoved { channel: World, to: String::new(), number: 2 }]);
        assert_eq!(evidence(play, ada, "pest", None), ["worse", "stop"]);
        play.restart(EVIDENCE_KEPT);
        assert!(!play.services_contain("secret") && !play.services_contain("worse"));
    });
}

#[test]
fn the_longest_lines_fit_and_a_flood_does_not_hide_the_reported_one() {
    let play = &mut Play::new(false);
    let name = "A".repeat(32);
    let [ada, pest] = play.players([&name, &"P".repeat(32)]);
    play.say(pest, World, "", "rude").unwrap();
    play.heard(ada);
    for _ in 0..25 {
        play.say(pest, Whisper, &name, &"x".repeat(LINE_MAX)).unwrap();
        play.wait();
    }
    let first = play.events::<ChatLine>(ada).into_iter().next();
    let lines = evidence(play, ada, "", first);
    assert_eq!((lines.len(), &lines[1][..2]), (18, "!x"));
    assert_eq!(evidence(play, ada, "id:2", None)[0], "rude");
}

#[test]
fn reports_with_the_largest_text_are_filed_and_listed() {
    let play = &mut Play::new(false);
    let name = "A".repeat(32);
    let [ada, pest] = play.players([&name, &"P".repeat(32)]);
    for _ in 0..18 {
        play.say(pest, Whisper, &name, &"鉱".repeat(LINE_MAX)).unwrap();
        play.wait();
    }
    let line = play.events::<ChatLine>(ada).pop().map(|line| ChatLine { text: String::new(), ..line });
    let report = ReportRequest { name: String::new(), reason: "石".repeat(REASON_MAX), line };
    (0..OPEN_PER_ACCOUNT_MAX).for_each(|_| play.act(ada, "chat.report", report.clone()).unwrap());
    let first = play.service_command("report.list", "all", json!({})).unwrap();
    let rest = play.service_command("report.list", "all", json!({ "after": first["next"] })).unwrap();
    assert_eq!([&first, &rest].map(|page| page["reports"].as_array().unwrap().len()), [9, 1]);
    let shown = play.service_command("report.show", "all", json!({ "id": first["reports"][0]["id"] })).unwrap();
    assert_eq!((shown["lines"].as_array().unwrap().len(), &shown["reported"]), (8, &json!(7)));
}

#[test]
fn an_account_has_few_open_reports_and_an_erasure_closes_all() {
    let play = &mut Play::new(false);
    let [ada, bo, pest] = play.players(["Ada", "Bo", "Pest"]);
    let report = ReportRequest { name: "Pest".into(), reason: "r".repeat(REASON_MAX), line: None };
    [ada, bo]
        .repeat(OPEN_PER_ACCOUNT_MAX)
        .into_iter()
        .for_each(|by| play.act(by, "chat.report", report.clone()).unwrap());
    let second = play.join_as("Ada", "Second");
    assert!(play.act(second, "chat.report", report).unwrap_err().0.contains("open reports"));
    let first = play.service_command("report.list", "all", json!({})).unwrap();
    let rest = play.service_command("report.list", "all", json!({ "after": first["next"] })).unwrap();
    assert_eq!([&first, &rest].map(|page| page["reports"].as_array().unwrap().len()), [18, 2]);
    assert!(!json!(play.export(pest)).to_string().contains("Ada"));
    play.leave(pest);
    play.change_character(pest, None);
    play.wait();
    assert_eq!(play.service_command("report.list", "all", json!({})).unwrap()["open"], 0);
}
