//! Where a call runs, against scripted regions.

use std::cell::RefCell;
use std::future::ready;

use marchland_proto::cluster::{RegionLook, WorldLook};
use marchland_proto::storage::Neighbour;

use super::*;

#[derive(Clone, Copy)]
enum Region {
    Done,
    Elsewhere,
    /// Borrows the cells that the command needs.
    Borrows,
    /// Does not respond at all.
    Down,
    /// Stops responding once it has the command.
    Dies,
}

/// Runs a call in regions 1 to 3, which react in the given order. Returns the regions that were sent the command.
async fn run(character: Option<&str>, script: &[Region]) -> (Report, Vec<u32>) {
    let (script, sent) = (RefCell::new(script.to_vec()), RefCell::new(Vec::new()));
    let answer = |state: CallState, code: Code| {
        let answer = CallAnswer { state: state.into(), code: code as u32, body: "7".into(), ..CallAnswer::default() };
        Ok(OperateReply { call: Some(answer), ..OperateReply::default() })
    };
    let ask = |what| {
        let What::Call(call) = what else {
            let ground = |region| Some(Neighbour { region, ..Neighbour::default() });
            let regions = (1..=3).map(|n| RegionLook { ground: ground(n), ..RegionLook::default() }).collect();
            let world = Some(WorldLook { regions, ..WorldLook::default() });
            return ready(Ok(OperateReply { world, ..OperateReply::default() }));
        };
        let mut script = script.borrow_mut();
        if call.since_tick.is_none() && !matches!(script[0], Region::Down) {
            return ready(answer(CallState::Ready, Code::Ok));
        }
        sent.borrow_mut().extend(call.since_tick.map(|_| call.region));
        ready(match script.remove(0) {
            Region::Done => answer(CallState::Done, Code::Ok),
            Region::Elsewhere => answer(CallState::Refused, Code::NotAdmitted),
            Region::Borrows => answer(CallState::Refused, Code::Unavailable),
            Region::Down | Region::Dies => Err(OperateError::Unknown("silence".into())),
        })
    };
    let report = Call::new(Some("purse.grant"), None, character).unwrap().run(ask).await.unwrap();
    (report, sent.into_inner())
}

#[tokio::test]
async fn every_region_reports_its_own_outcome() {
    let (report, sent) = run(None, &[Region::Done, Region::Dies, Region::Down]).await;
    let outcomes: Vec<_> = report.results.iter().map(|result| result.outcome).collect();
    assert_eq!(outcomes, [Outcome::Done, Outcome::Unknown, Outcome::NotRun]);
    assert_eq!((report.outcome, sent), (Outcome::Unknown, vec![1, 2]));
    assert_eq!(report.results[0].result, Some(json!(7)));
}

#[tokio::test(start_paused = true)]
async fn a_command_is_repeated_while_its_region_borrows_cells() {
    let (report, sent) = run(Some("Ada"), &[Region::Elsewhere, Region::Borrows, Region::Borrows, Region::Done]).await;
    assert_eq!((report.outcome, sent), (Outcome::Done, vec![1, 2, 2, 2]));
    let (report, sent) = run(Some("Ada"), &[Region::Borrows; ATTEMPTS_MAX as usize]).await;
    assert_eq!((report.outcome, sent.len() as u64), (Outcome::Refused, ATTEMPTS_MAX));
}

#[tokio::test]
async fn the_search_for_a_character_continues_only_after_a_definite_no() {
    for (second, outcome) in [(Region::Done, Outcome::Done), (Region::Dies, Outcome::Unknown)] {
        let (report, sent) = run(Some("Ada"), &[Region::Elsewhere, second]).await;
        assert_eq!((report.outcome, sent), (outcome, vec![1, 2]));
    }
}

#[tokio::test]
async fn a_character_that_crosses_a_border_meanwhile_is_found() {
    let (report, sent) =
        run(Some("Ada"), &[Region::Elsewhere, Region::Elsewhere, Region::Elsewhere, Region::Done]).await;
    assert_eq!((report.outcome, sent), (Outcome::Done, vec![1, 2, 3, 1]));
    let (report, _) = run(Some("Ada"), &[Region::Elsewhere; 6]).await;
    assert_eq!(
        (report.outcome, report.error.unwrap()),
        (Outcome::NotOnline, r#"character "Ada" is not online"#.into())
    );
}

#[test]
fn bodies_are_json_for_names_and_verbatim_for_codes() {
    let named = Call::new(Some("purse.grant"), Some(r#"{ "gold": 5 }"#), Some("A\"da")).unwrap();
    let expected = json!({ "command": "purse.grant", "character": "A\"da", "arguments": { "gold": 5 } });
    assert_eq!((named.code, serde_json::from_slice::<Value>(&named.body).unwrap()), (NAMED, expected));
    let numeric = Call::new(Some("7"), Some("not { JSON"), None).unwrap();
    assert_eq!((numeric.code, &numeric.body[..]), (7, &b"not { JSON"[..]));

    let error = |name, arguments, character| Call::new(name, arguments, character).unwrap_err().to_string();
    assert!(error(Some("a"), Some("{"), None).contains("not valid JSON"));
    assert!(error(Some("7"), None, Some("Ada")).contains("named command"));
    assert!(error(None, Some("{}"), None).contains("only with a command"));
    let long = "x".repeat(BODY_MAX_BYTES + 1);
    assert!(error(Some("7"), Some(&long), None).contains("the limit is 16384"));
}
