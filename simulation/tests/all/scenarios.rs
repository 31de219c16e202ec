//! Sweeps of the scenarios. The slow ones run with `--include-ignored`, best with `MARCHLAND_SIMULATION` set to a
//! release build.

use std::path::Path;
use std::process::Output;

use serde_json::Value;

fn simulate(arguments: &[&str]) -> Output {
    crate::simulator().args(arguments).output().expect("the simulator starts")
}

fn json(arguments: &[&str]) -> Value {
    let output = simulate(&[arguments, &["--json"]].concat());
    serde_json::from_slice(&output.stdout).unwrap_or_else(|e| panic!("{e}: {output:?}"))
}

/// How often something of this name happened; of a crash point, in whichever role.
fn count(report: &Value, table: &str, name: &str) -> u64 {
    let of_this_name =
        |found: &str| found == name || found.strip_prefix(name).is_some_and(|rest| rest.starts_with(" ("));
    let table = report[table].as_object().expect("a table");
    table.iter().filter(|(found, _)| of_this_name(found)).filter_map(|(_, times)| times.as_u64()).sum()
}

/// Every seed passes, and there was a fault in each of them on average.
fn sweep(scenario: &str, seeds: &str) -> Value {
    let report = json(&["--scenario", scenario, "--seeds", seeds]);
    assert_eq!(report["violations"], Value::Array(Vec::new()));
    let faults: u64 = report["fired"].as_object().expect("a table").values().filter_map(Value::as_u64).sum();
    assert!(faults >= seeds.parse().expect("a number"), "{report}");
    report
}

#[test]
#[ignore = "slow"]
fn the_standard_scenario_holds_and_its_world_is_alive() {
    let report = sweep("standard", "16");
    for (what, at_least) in [
        ("frames", 20_000),
        ("items gathered", 100),
        ("goodbyes", 10),
        ("resumed sessions", 1),
        ("verified", 40),
        ("met edge.before_frame", 10_000),
        ("met region.published", 2_000),
    ] {
        let found = count(&report, "sometimes", what);
        assert!(found >= at_least, "{what}: {found} of {at_least}: {report}");
    }
    assert_eq!(report["missing"], Value::Array(Vec::new()));
}

#[test]
#[ignore = "slow"]
fn late_replies_confirm_no_read() {
    sweep("late-replies", "20");
}

#[test]
#[ignore = "slow"]
fn a_stalling_leader_is_replaced_unless_all_nodes_stall() {
    sweep("stalls", "20");
}

#[test]
#[ignore = "slow"]
fn seeds_that_once_failed_hold() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests");
    let list = std::fs::read_to_string(folder.join("regressions.txt")).expect("the list");
    let lines = list.lines().filter(|line| !line.starts_with('#') && !line.trim().is_empty());
    let mut held = 0;
    for line in lines {
        let parts: Vec<&str> = line.splitn(4, ' ').collect();
        let [scenario, seed, plan, cause] = parts[..] else { panic!("{line:?} is not scenario, seed, plan, cause") };
        let plan = folder.join("regressions").join(plan);
        let mut arguments = vec!["--scenario", scenario, "--seed", seed];
        if !plan.ends_with("-") {
            arguments.extend(["--plan", plan.to_str().expect("UTF-8")]);
        }
        for world in ["classic", "shipped"] {
            let report = json(&[&arguments[..], &["--world", world]].concat());
            assert_eq!(report["violations"], Value::Array(Vec::new()), "{world}: {cause}");
        }
        held += 1;
    }
    assert!(held > 0, "the list is empty");
}

#[test]
#[ignore = "slow"]
fn the_owner_loses_power_and_nothing_acknowledged_is_lost() {
    let report = sweep("owner-loses-power", "4");
    assert!(count(&report, "sometimes", "items gathered") > 16, "{report}");
    assert!(count(&report, "sometimes", "frames") > 2_000, "{report}");
}

#[test]
#[ignore = "slow"]
fn faults_of_every_kind_lose_nothing_either() {
    let report = sweep("rough-weather", "10");
    assert!(count(&report, "sometimes", "resumed sessions") > 0, "{report}");
}

#[test]
#[ignore = "slow"]
fn a_lost_folder_returns_as_a_new_incarnation() {
    let report = sweep("lost-folder", "6");
    assert_eq!(count(&report, "fired", "folder-loss"), 6, "{report}");
    assert!(count(&report, "sometimes", "folders that were replaced") >= 6, "{report}");
}

#[test]
#[ignore = "slow"]
fn what_lasts_for_minutes_heals_by_itself_and_nodes_say_truly_whether_they_serve() {
    sweep("mishaps", "4");
    // A placed node stays ready while a region is down, so only the classic world can check what ready means.
    let report = json(&["--scenario", "mishaps", "--seeds", "4", "--world", "classic"]);
    assert_eq!(report["violations"], Value::Array(Vec::new()));
    assert!(count(&report, "sometimes", "nodes that said they were not ready") > 0, "{report}");
}

#[test]
#[ignore = "slow"]
fn an_upgrade_finishes_whichever_node_crashes() {
    let report = sweep("upgrade", "4");
    assert_eq!(count(&report, "sometimes", "upgrades"), 4, "{report}");
    assert!(count(&report, "sometimes", "met rules.activated") >= 8, "{report}");
}

#[test]
#[ignore = "slow"]
fn strangers_who_know_all_numbers_of_a_session_are_refused() {
    let report = sweep("strangers", "4");
    assert!(count(&report, "sometimes", "strangers refused") > 100, "{report}");
}

#[test]
#[ignore = "runs in .ci/run"]
fn raft_and_its_log_keep_what_was_committed() {
    let report = sweep("counter", "6");
    assert!(count(&report, "sometimes", "commands") > 2_000, "{report}");
    assert!(count(&report, "sometimes", "met log.segment_rolled") > 100, "{report}");
}

#[test]
#[ignore = "slow"]
fn disks_that_only_say_that_they_synced_are_noticed_and_the_plan_shrinks() {
    let report = json(&["--scenario", "counter-lying-disks", "--seeds", "5"]);
    assert!(!report["violations"].as_array().expect("a list").is_empty(), "{report}");

    let folder = tempfile::tempdir().expect("a folder");
    let plans = folder.path().to_str().expect("UTF-8");
    let lying = ["--scenario", "counter-lying-disks", "--faults", "30", "--plans", plans];
    let report = json(&[&lying[..], &["--seed", "1", "--shrink"]].concat());
    let (before, found) = (&report["shrunk"]["before"], &report["violations"][0]);
    assert!(before.as_u64() >= Some(30), "{report}");
    let left = report["shrunk"]["plan"].as_array().expect("a plan");
    assert!((1..=4).contains(&left.len()), "{} entries are left: {report}", left.len());

    // What is left is in a file, and fails alike.
    let file = folder.path().join("counter-lying-disks-1.shrunk.json");
    let written: Value = serde_json::from_slice(&std::fs::read(&file).expect("the plan was written")).expect("JSON");
    assert_eq!(written, report["shrunk"]["plan"]);
    let plan = file.to_str().expect("UTF-8");
    let again = json(&["--scenario", "counter-lying-disks", "--seed", "1", "--plan", plan]);
    assert_eq!(again["violations"][0]["invariant"], found["invariant"], "{again}");
    assert_eq!(again["plan"], written);
}

#[test]
#[ignore = "runs in .ci/run"]
fn without_faults_even_disks_that_lie_are_not_noticed() {
    let folder = tempfile::tempdir().expect("a folder");
    let nothing = folder.path().join("nothing.json");
    std::fs::write(&nothing, "[]").expect("a file");
    let plan = nothing.to_str().expect("UTF-8");
    let report = json(&["--scenario", "counter-lying-disks", "--seed", "1", "--plan", plan]);
    assert_eq!(report["violations"], Value::Array(Vec::new()), "what is found comes from the plan");
    std::fs::write(&nothing, "[{}]").expect("a file");
    assert_eq!(simulate(&["--seed", "1", "--plan", plan]).status.code(), Some(2), "a file that is no plan");
}

#[test]
#[ignore = "runs in .ci/run"]
fn a_twin_is_refused_and_reported() {
    let report = sweep("twin", "1");
    assert_eq!(count(&report, "sometimes", "strangers reported"), 1, "{report}");
}

#[test]
#[ignore = "runs in .ci/run"]
fn a_long_round_trip_does_not_limit_crossings() {
    let report = json(&["crossings", "--regions", "200", "--offered", "800", "--seconds", "1"]);
    let [near, far] = &report["runs"].as_array().expect("a list")[..] else { panic!("{report}") };
    for run in [near, far] {
        assert!(run["crossings_per_s"].as_u64() >= Some(760), "{report}");
        // One for each report, and one acknowledgement a second for each region.
        assert!(run["entries_per_s"].as_u64().is_some_and(|entries| entries <= 1_050), "{report}");
    }
}
