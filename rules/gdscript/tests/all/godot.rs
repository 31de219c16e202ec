//! Compares generated programs with a real Godot. `MARCHLAND_PROGRAMS` sets their number.

use std::process::{Command, Stdio};

use marchland_gdscript::{Error, Problem, Source, compile};

use super::{SAMPLE, calls, programs, run};

const FAILED: &str = "FAILED";

pub fn count() -> u64 {
    std::env::var("MARCHLAND_PROGRAMS").map_or(300, |count| count.parse().unwrap())
}

fn in_godot(sources: &[String]) -> Vec<String> {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("oracle.gd"), include_str!("oracle.gd")).unwrap();
    std::fs::write(folder.path().join("programs.json"), serde_json::to_vec(sources).unwrap()).unwrap();
    let mut godot = Command::new(std::env::var("MARCHLAND_GODOT").expect("MARCHLAND_GODOT names Godot 4.6"));
    godot.args(["--headless", "--quit", "-s", "oracle.gd"]).current_dir(&folder);
    assert!(godot.stdout(Stdio::null()).stderr(Stdio::null()).status().unwrap().success());
    let outputs: Vec<Vec<u8>> =
        serde_json::from_slice(&std::fs::read(folder.path().join("outputs.json")).unwrap()).unwrap();
    assert_eq!(outputs.len(), sources.len());
    outputs.iter().map(|bytes| String::from_utf8_lossy(bytes).into()).collect()
}

#[derive(Debug, Default)]
pub struct Tally {
    pub same: usize,
    both_fail: usize,
    /// The output is the same up to an overflow, at which Godot continues.
    overflows: usize,
    /// Godot refuses to compile them, but they mean something here.
    only_here: usize,
}

pub fn compare(sources: &[String]) -> Tally {
    let mut tally = Tally::default();
    let mut differences = 0;
    for (source, theirs) in sources.iter().zip(sources.chunks(2000).flat_map(in_godot)) {
        let (ours, problem) = match compile(&[Source::new("a.gd", source)]).map(run) {
            Ok((output, fault)) => (output, fault.map(|fault| Problem::Fails(fault.error))),
            Err(mut errors) => (String::new(), Some(errors.0.remove(0).problem)),
        };
        let is_refused = theirs.starts_with("FAILED Parse Error");
        match (theirs.strip_prefix(&ours), &problem) {
            (Some(""), None) => tally.same += 1,
            (Some(rest), Some(_)) if rest.starts_with(FAILED) => tally.both_fail += 1,
            (Some(_), Some(Problem::Fails(Error::Overflow))) => tally.overflows += 1,
            _ if is_refused => {
                tally.only_here += 1;
                println!("only Godot refuses: {}", theirs.lines().next().unwrap_or_default());
            }
            _ => {
                differences += 1;
                let equal = ours.lines().zip(theirs.lines()).take_while(|(a, b)| a == b).count();
                let [ours, theirs] = [&ours, &theirs].map(|output| output.lines().nth(equal).unwrap_or_default());
                println!("{source}\nhere: {ours} {problem:?}\nGodot: {theirs}\n---");
            }
        }
    }
    println!("{tally:?}");
    assert_eq!(differences, 0);
    tally
}

#[test]
#[ignore = "needs Godot"]
fn with_godot_the_sample_and_the_case_of_every_letter_are_the_same() {
    let letters = "func test():\n\tfor code in range(32, 0xd800) + range(0xe000, 0x1f000):\n\t\t\
        var it := char(code)\n\t\tif it.to_upper() != it.to_lower(): print(it.to_upper(), it, it.to_lower())";
    assert_eq!(compare(&[SAMPLE.into(), letters.into()]).same, 2);
}

#[test]
#[ignore = "needs Godot"]
fn with_godot_wildcards_match_the_same_texts() {
    let script = "func test():\n\tvar all := ['']\n\tfor i in 156: for c in 'aB.*?': all.append(all[i] + c)\n\t\
        for text in ['', 'a', 'A', 'ab', 'aB.', 'a.B', 'aaBa', 'B*a']:\n\t\t\
        print(all.filter(func(it): return text.match(it)), all.filter(func(it): return text.matchn(it)))";
    assert_eq!(compare(&[script.into()]).same, 1);
}

#[test]
#[ignore = "needs Godot"]
fn with_godot_operators_and_conversions_are_the_same() {
    let sources = Vec::from_iter((0..10 * count()).map(calls::operation));
    assert!(compare(&sources).same > sources.len() / 4);
}

#[test]
#[ignore = "needs Godot"]
fn with_godot_built_in_functions_are_the_same() {
    let sources = calls::of_library(count() / 100);
    assert!(compare(&sources).same > sources.len() * 2 / 3);
}

#[test]
#[ignore = "needs Godot"]
fn with_godot_whole_programs_are_the_same() {
    let sources = Vec::from_iter((0..count()).map(programs::generate));
    assert!(compare(&sources).same > sources.len() * 9 / 10);
}
