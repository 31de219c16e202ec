//! Answers of admin commands, as tables and sentences or as JSON.

use std::fmt::Write as _;
use std::io::Write;

use comfy_table::{Table, presets};
use indicatif::{ProgressBar, ProgressStyle};
use marchland_types::text::printable;
use serde::Serialize;

use crate::client::{ClusterView, NodeAnswer};
use crate::health::{Executables, KeptMessages, WorldHealth, time};
use crate::map::WorldMap;
use crate::relocate::Moved;
use crate::seed::Seeded;
use crate::skip::Skipped;
use crate::upgrade::Upgraded;
use crate::verify::VerifyReport;

/// How far a long command is.
const BAR: &str = "{bar:40} {pos}/{len} {per_sec}, {eta} to go";

/// What a long command shows while it works; nothing beside a JSON document.
pub(super) fn bar(json: bool, length: u64) -> ProgressBar {
    let bar = if json { ProgressBar::hidden() } else { ProgressBar::new(length) };
    bar.with_style(ProgressStyle::with_template(BAR).unwrap_or_else(|_| ProgressStyle::default_bar()))
}

pub(super) fn put<T: Serialize>(
    out: &mut impl Write,
    json: bool,
    answer: &T,
    people: impl FnOnce(&T) -> String,
) -> std::io::Result<()> {
    if json {
        writeln!(out, "{}", escape_json(&serde_json::to_string_pretty(answer)?))?;
    } else {
        out.write_all(people(answer).as_bytes())?;
    }
    out.flush()
}

/// The same JSON, in which a player's text can neither control a terminal nor reverse the rest of its line.
pub(super) fn escape_json(json: &str) -> String {
    let mut escaped = String::with_capacity(json.len());
    for c in json.chars() {
        // `serde_json` has escaped the control characters below these.
        if matches!(c, '\u{7f}'..='\u{9f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}') {
            escaped += &format!("\\u{:04x}", u32::from(c));
        } else {
            escaped.push(c);
        }
    }
    escaped
}

/// Characters that were made, for people.
pub(super) fn made(seeded: &Seeded) -> String {
    let Seeded { first, last, count, prefix } = seeded;
    format!("{count} characters are in the vaults: {prefix}{first} to {prefix}{last}\n")
}

/// A world that got other rules, for people.
pub(super) fn renewed(upgraded: &Upgraded) -> String {
    let Upgraded {
        rules,
        regions,
        tried,
        changed,
        longest_still_ms,
        kept,
        remaining,
        raised_behaviour,
        dry_run,
        backup,
        patch,
        operation,
    } = upgraded;
    let mut text = patch.to_string();
    if let Some(backup) = backup {
        text += &format!("backup {backup} has the world as it was before\n");
    }
    text += &match (changed, kept.len(), remaining) {
        (0, 0, 0) if *tried == 0 => format!("all {regions} regions already have rules {rules}\n"),
        _ if *dry_run => {
            format!("dry run: rules {rules} can take over {tried} of {regions} regions; nothing was changed\n")
        }
        _ => format!(
            "{changed} of {regions} regions upgraded to rules {rules}; the longest pause was {longest_still_ms} ms\n"
        ),
    };
    if let Some(behaviour) = raised_behaviour {
        text += &format!("they {} run behaviour {behaviour}\n", if *dry_run { "would" } else { "now" });
    }
    if *remaining > 0 {
        text += &format!("{remaining} have no host with these rules yet: replace one more node, and run this again\n");
    }
    for region in kept {
        // Writing to a String cannot fail.
        let _ = writeln!(text, "{} kept its old rules: {}", region.group, region.reason);
    }
    match operation {
        Some(id) if *changed == 0 && kept.is_empty() => {
            text += &format!(
                "operation {id} has finished that upgrade. For another, start the new build with --await-rules, or \
                 select a node with --like NODE\n"
            );
        }
        Some(id) => text += &format!("recorded as operation {id}\n"),
        None => {}
    }
    text
}

/// A region that was moved, for people.
pub(super) fn went(moved: &Moved) -> String {
    let Moved { group, from, to } = moved;
    format!("{group} is owned by node {to} (previously node {from})\n")
}

/// A skipped entry for people.
pub(super) fn told(skipped: &Skipped) -> String {
    let Skipped { group, index, order_index, tick, node } = skipped;
    format!(
        "{group} skipped entry {index} (skip recorded in entry {order_index}) and is at tick {tick} (node {node})\n"
    )
}

/// A world's regions for people.
pub(super) fn ground(map: &WorldMap) -> String {
    let mut rows = table(&["region", "west", "north", "east", "south"]);
    for ground in &map.regions {
        let edges = [ground.min_x, ground.min_z, ground.max_x, ground.max_z].map(|edge_m| edge_m.to_string());
        rows.add_row([ground.region.to_string()].into_iter().chain(edges));
    }
    let waiting = match map.waiting {
        0 => "applied by every region".to_owned(),
        1 => "still pending in 1 region".to_owned(),
        several => format!("still pending in {several} regions"),
    };
    format!("{rows}\n\nmap epoch {}: {waiting}\n", map.epoch)
}

pub(super) fn table(head: &[&str]) -> Table {
    let mut table = Table::new();
    table.load_style(presets::NOTHING).set_header(head.iter().copied());
    table
}

/// The verdict for people.
pub(super) fn verdict(report: &VerifyReport) -> String {
    let mut rows = table(&[
        "regions",
        "replicas",
        "divergent",
        "items",
        "duplicated",
        "missing items",
        "unexplained",
        "in two places",
        "missing characters",
    ]);
    rows.add_row([
        report.regions,
        report.replicas,
        report.divergent,
        report.items,
        report.duplicated_items,
        report.missing_items,
        report.unexplained_items,
        report.characters_in_two_places,
        report.characters_missing,
    ]);
    let mut text = format!("{rows}\n");
    if !report.assets.is_empty() {
        let mut rows = table(&["asset", "minted", "burned", "held", "in flight", "balanced"]);
        for it in &report.assets {
            let totals = [&it.minted, &it.burned, &it.held, &it.in_flight].map(ToString::to_string);
            rows.add_row(
                [it.asset.clone()].into_iter().chain(totals).chain([if it.balanced { "yes" } else { "NO" }.into()]),
            );
        }
        let _ = writeln!(text, "{rows}");
    }
    for divergence in &report.divergences {
        let differs = divergence.components.join(", ");
        // Writing to a String cannot fail, here and below.
        let _ = writeln!(text, "replica {} of {} differs in: {differs}", divergence.replica, divergence.group);
    }
    for (what, ids) in [
        ("items present more than once", &report.duplicated_item_ids),
        ("characters present more than once", &report.doubled_character_ids),
        ("missing characters", &report.missing_character_ids),
    ] {
        if !ids.is_empty() {
            let ids: Vec<_> = ids.iter().map(ToString::to_string).collect();
            let _ = writeln!(text, "{what}: {}", ids.join(", "));
        }
    }
    for fault in report.account_faults.iter().chain(&report.layer_faults) {
        let _ = writeln!(text, "{}", printable(fault));
    }
    for channel in &report.broken_channels {
        let _ = writeln!(text, "messages were lost {channel}: restore a backup");
    }
    text.push_str(if report.sound() { "sound\n" } else { "NOT SOUND\n" });
    text
}

/// Findings that are told to people; `--json` has all of them.
const FINDINGS_MAX: usize = 20;

/// The health of a world for people.
pub(super) fn wellness(health: &WorldHealth) -> String {
    let mut text = format!("{}\n", health.line);
    if health.answered > 0 {
        let age = health.backup_ms_ago.map_or("none recorded".to_owned(), |ms| format!("{} ago", time(ms)));
        let checks = health.backups.as_ref().map(|checks| format!("; {checks}")).unwrap_or_default();
        text += &format!("last backup: {age}{checks}\n");
    }
    if health.kept_messages != KeptMessages::default() {
        let KeptMessages { refused, retrying, failed } = health.kept_messages;
        text += &format!("kept messages: {failed} failed, {retrying} retrying, {refused} refused\n");
    }
    for told in health.findings.iter().take(FINDINGS_MAX).chain(health.notices.iter().take(FINDINGS_MAX)) {
        let nodes: Vec<_> = told.nodes.iter().map(ToString::to_string).collect();
        let whose = match &nodes[..] {
            [] => String::new(),
            [node] => format!("node {node}: "),
            several => format!("nodes {}: ", several.join(", ")),
        };
        // Writing to a String cannot fail.
        let _ = writeln!(text, "\n{whose}{}\n    {}", printable(&told.cause), printable(&told.remedy));
    }
    if health.findings.len() > FINDINGS_MAX {
        let _ = writeln!(text, "\n… and {} more; use --json to see all", health.findings.len() - FINDINGS_MAX);
    }
    text
}

/// The cluster for people.
pub(super) fn overview(view: &ClusterView) -> String {
    let mut nodes = table(&["node", "address", "state", "players", "up", "version", "executable"]);
    let mut groups = table(&[
        "group", "replica", "role", "term", "tick", "rate", "sessions", "entities", "applied", "durable", "remarks",
    ]);
    for NodeAnswer { address, status, error } in &view.nodes {
        let Some(status) = status else {
            let error = error.as_deref().unwrap_or("no response");
            nodes.add_row(["?", address, error, "", "", "", ""]);
            continue;
        };
        let state = match (status.ready, status.not_ready_because.as_str()) {
            (true, _) => "ready",
            (false, "") => "not ready",
            (false, reason) => reason,
        };
        nodes.add_row([
            &status.node.to_string(),
            address,
            state,
            &status.clients.to_string(),
            &format!("{} s", status.uptime_ms / 1000),
            &status.version,
            &status.executable,
        ]);
        for group in &status.groups {
            let ticks = group.time_rate > 0;
            let mut remarks: Vec<&str> = Vec::new();
            remarks.extend(group.owner.then_some("owner"));
            remarks.extend(group.asleep.then_some("asleep"));
            remarks.extend(group.awaits_rules.then_some("waits for other rules"));
            remarks.extend(group.diverged.then_some("DIVERGED"));
            remarks.extend((!group.fault.is_empty()).then_some(group.fault.as_str()));
            let halted = format!("HALTED at entry {}: {}", group.halted_index, group.halted_because);
            remarks.extend((group.halted_index != 0).then_some(halted.as_str()));
            let counts = [
                (group.panics, "rule panics"),
                (group.dead_letters, "dead letters"),
                (group.skipped_entries, "entries skipped"),
            ];
            let counts: Vec<String> =
                counts.iter().filter(|(n, _)| *n > 0).map(|(n, what)| format!("{n} {what}")).collect();
            remarks.extend(counts.iter().map(String::as_str));
            groups.add_row([
                &group.group,
                &group.replica,
                &group.role,
                &group.term.to_string(),
                &if ticks { group.tick.to_string() } else { "–".into() },
                &if ticks { format!("{} %", group.time_rate) } else { "–".into() },
                &group.sessions.to_string(),
                &group.entities.to_string(),
                &group.applied_index.to_string(),
                &group.durable_index.to_string(),
                &remarks.join(", "),
            ]);
        }
    }
    let executables = view.nodes.iter().filter_map(|answer| {
        let node = answer.status.as_ref()?;
        let directory = node.groups.iter().find(|replica| replica.group.starts_with("directory("))?;
        Some((&directory.group, node.node, node.executable.clone()))
    });
    let mixed: String = Executables::mixed(executables).iter().map(|mixed| format!("{mixed}\n")).collect();
    format!("{nodes}\n{mixed}\n{groups}\n")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::health::{Finding, Level, Told};

    #[test]
    fn a_players_text_in_a_finding_stays_text() {
        let cause = "there is no key \u{1b}[2J\nwell".to_owned();
        let finding = Finding::HandlerFails { detail: cause.clone(), failure: None, subject: String::new() };
        let health = WorldHealth {
            well: false,
            line: "at risk".into(),
            nodes: 1,
            answered: 0,
            serving: 0,
            may_fail: 0,
            backup_ms_ago: None,
            backups: None,
            findings: vec![Told { nodes: vec![], level: Level::AtRisk, finding, cause, remedy: "Fix it.".into() }],
            notices: vec![],
            kept_messages: KeptMessages::default(),
        };
        assert_eq!(wellness(&health), "at risk\n\nthere is no key \\u{1b}[2J\n    well\n    Fix it.\n");
    }
}
