//! The manual and `--help` use plain English, and the README's code is real.

use std::fs;
use std::path::Path;

use crate::links::{ROOT, pages, prose};
use crate::replay::marchland;

/// Words that readers stumbled over, each with what to write instead.
const AVOID: &[(&[&str], &str)] = &[
    (&["whoever"], "the client, the caller"),
    (&["anew"], "again, from scratch"),
    (&["mishap", "mishaps", "befall", "befalls", "befell"], "fault, failure"),
    (&["rubbish"], "malformed input"),
    (&["rot", "rots", "rotted", "rotten"], "corruption"),
    (&["dear", "dearer"], "expensive"),
    (&["stand still", "stands still", "stood still", "standing still"], "stalls"),
    (&["revival", "revivals"], "restore"),
    (&["for want of"], "because there is no"),
];

/// Finds the words to avoid. Names in backticks and hyphenated names such as `--found-anew` do not count.
fn objections(text: &str) -> Vec<String> {
    let text = text.split('`').step_by(2).collect::<Vec<_>>().join(" ").to_lowercase();
    let words: Vec<&str> = text.split(|c: char| !c.is_alphanumeric() && c != '-').filter(|w| !w.is_empty()).collect();
    let words = format!(" {} ", words.join(" "));
    let all = AVOID.iter().flat_map(|(avoid, instead)| avoid.iter().map(move |word| (word, instead)));
    all.filter(|(word, _)| words.contains(&format!(" {word} ")))
        .map(|(word, instead)| format!("{word:?} (write: {instead})"))
        .collect()
}

#[test]
fn words_to_avoid_are_found_except_in_names() {
    assert_eq!(objections("Whoever asks stands\nstill.").len(), 2);
    assert_eq!(objections("The `mishaps` scenario rotates keys; see --found-anew."), [""; 0]);
}

#[test]
fn the_manual_uses_plain_words() {
    let mut found = Vec::new();
    pages(Path::new(ROOT), &mut found);
    assert!(found.len() > 30, "{found:?}");
    for path in found {
        let page = fs::read_to_string(&path).expect("a page");
        let text = prose(&page).map(|(_, line)| line).collect::<Vec<_>>().join("\n");
        assert_eq!(objections(&text), [""; 0], "{}", path.display());
    }
}

fn output(arguments: &[&str]) -> String {
    let output = marchland(arguments).output().expect("starts");
    assert!(output.status.success(), "{arguments:?}: {output:?}");
    String::from_utf8(output.stdout).expect("UTF-8")
}

/// Checks the help of a command and of its subcommands, and returns how many there are.
fn check_help(command: &[&str]) -> usize {
    let help = output(&[command, &["--help"]].concat());
    assert_eq!(objections(&help), [""; 0], "{command:?}");
    // A wrapped example cannot be pasted into a shell.
    let examples: Vec<&str> = help.lines().skip_while(|line| !line.starts_with("Example")).collect();
    let examples: Vec<&str> = examples.into_iter().take_while(|line| !line.is_empty()).collect();
    for pair in examples.windows(2) {
        let is_continued = pair[0].ends_with('\\');
        assert!(is_continued || pair[1].contains("marchland "), "{command:?}: {pair:?}");
    }
    // The top level lists its commands under several headings.
    let after_usage = help.lines().skip_while(|line| !line.starts_with("Usage:")).skip_while(|line| !line.is_empty());
    let listed = after_usage.take_while(|line| !["Arguments:", "Options:"].contains(line));
    let names = listed.filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    let subcommands = names.filter(|name| !["", "help"].contains(name));
    1 + subcommands.map(|name| check_help(&[command, &[name]].concat())).sum::<usize>()
}

#[test]
fn every_help_page_uses_plain_words() {
    let commands = check_help(&[]);
    assert!(commands > 50, "only {commands} commands were found");
}

#[test]
fn completions_cover_nested_commands_and_their_options() {
    for shell in ["bash", "zsh", "fish"] {
        let script = output(&["completions", shell]);
        assert!(["marchland", "balancer", "base-port"].iter().all(|word| script.contains(word)), "{shell}");
    }
}

#[test]
fn the_code_in_the_readme_is_the_templates() {
    let template = include_str!("../../../games/meadow/src/well.rs");
    let block = include_str!("../../../README.md").split("```rust\n").nth(1).expect("a Rust block");
    let mut source = template.lines();
    for line in block.lines().take_while(|line| *line != "```").filter(|line| !line.starts_with("//")) {
        assert!(source.any(|original| original == line), "{line:?} is not in well.rs, or out of order");
    }
}
