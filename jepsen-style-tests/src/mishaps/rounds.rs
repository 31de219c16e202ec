//! One mishap after the other, each with players who came for it, and what it showed.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use clap::Parser;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use super::mishap::{Deck, Mishap};
use super::world::{Health, World};
use crate::checker::check;
use crate::cluster::{Binary, at_the_end, region};
use crate::load::Load;

/// What the players of one mishap noted. Kept if it failed.
const HISTORY: &str = "history.jsonl";
/// All is well again and everybody served within this time.
const WELL_WITHIN: Duration = Duration::from_secs(30);
/// What is not well after this long is started over.
const PATIENCE: Duration = Duration::from_secs(90);
/// Longest time for players to come.
const COME_WITHIN: Duration = Duration::from_secs(30);
/// Between two questions about health.
const ASK_EVERY: Duration = Duration::from_millis(500);
/// So many bytes a second may all nodes together write to their logs while something is wrong, beside what they write at a start.
const LOG_BYTES_A_SECOND: u64 = 3_000;
const LOG_BYTES_AT_A_START: u64 = 100_000;

/// Chaos test: injects random operational faults into a three-node world with connected players. Requires root, ip, nft
/// and libfaketime.
#[derive(Parser, Clone, Debug)]
#[command(after_help = "Example: MARCHLAND_BIN=target/release/marchland target/debug/marchland-mishaps --minutes 10")]
pub struct Wanted {
    /// How long to run, in minutes. A fault that has started always runs to completion.
    #[arg(long, value_name = "N", default_value_t = 10)]
    minutes: u64,
    /// Seed that selects the faults and their order. Defaults to the current time.
    #[arg(long, value_name = "N")]
    seed: Option<u64>,
    /// Number of players.
    #[arg(long, value_name = "N", default_value_t = 50)]
    players: usize,
    /// Inject only faults whose name contains this text, such as "partition" or "disk".
    #[arg(long, value_name = "WORD")]
    only: Option<String>,
}

/// What one mishap showed.
struct Shown {
    kind: &'static str,
    /// When health had named every cause, counted from the beginning.
    named: Option<Duration>,
    /// When all nodes were ready and nothing was wrong, counted from the end.
    well: Option<Duration>,
    /// When every player had been acknowledged something new.
    served: Option<Duration>,
    acknowledged: u64,
    wrong: Vec<String>,
}

pub(super) async fn run(wanted: &Wanted, folder: &Path, mut end: watch::Receiver<bool>) -> anyhow::Result<ExitCode> {
    let beside = std::env::current_exe()?.with_file_name("marchland-under-test");
    let binary = Binary::find(&beside.to_string_lossy())?;
    #[allow(clippy::disallowed_methods, reason = "any number will do")]
    let seed = wanted.seed.unwrap_or_else(|| {
        std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).map_or(1, |since| since.as_secs())
    });
    let last = Duration::from_secs(wanted.minutes * 60);
    let mut deck = Deck::new(seed, (last / 12).min(Duration::from_secs(300)), wanted.only.clone())?;
    println!("{} players, {} minutes, seed {seed}, {}", wanted.players, wanted.minutes, binary.path().display());
    let mut all = Vec::new();
    let play = async {
        let begun = Instant::now();
        let mut world = World::make(folder, &binary)?;
        world.start()?;
        println!("{:>4} s  the world is well after {:.1} s", 0, world.until_well(PATIENCE).await?.as_secs_f32());
        let mut items = BTreeSet::new();
        while begun.elapsed() < last {
            let (mishap, lasts) = deck.next_one();
            let at = begun.elapsed().as_secs();
            let shown = round(&mut world, &mishap, lasts, wanted.players, folder, &mut items).await?;
            println!("{at:>4} s  {mishap}, for {} s: {shown}", lasts.as_secs());
            if !shown.wrong.is_empty() {
                std::fs::rename(folder.join(HISTORY), folder.join(format!("failed-at-{at}-s.jsonl")))?;
            }
            all.push(shown);
        }
        world.stop().await
    };
    let ended = tokio::select! {
        ended = play => ended,
        _ = end.wait_for(|end| *end) => Err(anyhow::anyhow!("interrupted")),
    };
    println!("\n{}", table(&all));
    let failed = all.iter().filter(|shown| !shown.wrong.is_empty()).count();
    if let Err(error) = &ended {
        println!("{error:#}");
    }
    if failed == 0 && ended.is_ok() {
        println!("{} mishaps, and nothing was lost", all.len());
        return Ok(ExitCode::SUCCESS);
    }
    println!("{failed} of {} failed; again with --seed {seed} --minutes {}", all.len(), wanted.minutes);
    Ok(ExitCode::FAILURE)
}

/// Players come, it happens, it ends, and the players compare what they were told with what is there. `items` are those that players held
/// before. An error ends the run: there is nothing to go on with.
async fn round(
    world: &mut World,
    mishap: &Mishap,
    lasts: Duration,
    players: usize,
    folder: &Path,
    items: &mut BTreeSet<u64>,
) -> anyhow::Result<Shown> {
    let mut shown =
        Shown { kind: mishap.kind(), named: None, well: None, served: None, acknowledged: 0, wrong: Vec::new() };
    let mut load = Load::at(&world.doors(), players, &folder.join(HISTORY))?;
    if let Err(served) = all_served(&load, players, 0, COME_WITHIN).await {
        shown.wrong.push(format!("before it, {served} of {players} players came in"));
    }
    load.fault(&mishap.to_string());
    world.read_logs();
    let begun = Instant::now();
    world.begin(mishap).await?;
    observe(world, mishap, begun, lasts, &mut shown).await?;
    let (panics, log_bytes) = world.read_logs();
    shown.wrong.extend(panics);
    let log_bytes_max = LOG_BYTES_AT_A_START + lasts.as_secs() * LOG_BYTES_A_SECOND;
    if log_bytes as u64 > log_bytes_max {
        shown.wrong.push(format!("the logs grew by {log_bytes} bytes meanwhile, more than {log_bytes_max}"));
    }

    world.end(mishap).await?;
    load.healed();
    let known = load.history.length();
    let (well, served) = tokio::join!(world.until_well(PATIENCE), all_served(&load, players, known, PATIENCE));
    match well {
        Ok(after) => shown.well = Some(after),
        Err(error) => {
            shown.wrong.push(format!("not well: {error:#}"));
            world.start_over().await?;
            world.until_well(PATIENCE).await?;
        }
    }
    match served {
        Ok(after) => shown.served = Some(after),
        Err(served) => shown.wrong.push(format!("{served} of {players} players are served again after {PATIENCE:?}")),
    }
    for (what, after) in [("well again", shown.well), ("all players served again", shown.served)] {
        if let Some(after) = after.filter(|after| *after > WELL_WITHIN) {
            shown.wrong.push(format!("{what} only after {:.1} s", after.as_secs_f32()));
        }
    }

    if let Err(error) = load.settle().await {
        shown.wrong.push(format!("{error:#}"));
    }
    // At once: who has left is not in the region for long.
    let end = at_the_end(region(&world.admin()?).await?);
    if let Err(error) = world.verify().await {
        shown.wrong.push(format!("{error:#}"));
    }
    let verdict = check(&load.history.events(), &end, &["move"]);
    shown.acknowledged = verdict.acknowledged;
    shown.wrong.extend(verdict.violations);
    let there: BTreeSet<u64> = end.items.into_iter().collect();
    shown.wrong.extend(items.difference(&there).map(|item| format!("item {item} was there before, and is not")));
    *items = there;
    shown.wrong.extend(world.read_logs().0);
    Ok(shown)
}

/// Asks for the world's health as long as it lasts.
async fn observe(
    world: &mut World,
    mishap: &Mishap,
    begun: Instant,
    lasts: Duration,
    shown: &mut Shown,
) -> anyhow::Result<()> {
    let mut missing = mishap.signs();
    let mut health = Health::default();
    while let Some(left) = lasts.checked_sub(begun.elapsed()) {
        // What is said after the end does not count.
        if let Ok(answer) = timeout(left, world.health()).await {
            health = answer?;
            missing.retain(|sign| !health.shows(sign));
            if missing.is_empty() && shown.named.is_none() {
                shown.named = Some(begun.elapsed());
            }
        }
        let ended = world.look_after()?;
        if !mishap.may_end_nodes() {
            shown.wrong.extend(ended);
        }
        sleep(ASK_EVERY.min(left)).await;
    }
    for sign in missing {
        let kinds: Vec<_> = sign.any_of.iter().map(|(kind, _)| *kind).collect();
        shown.wrong.push(format!(
            "health did not say {} of node {}, but: {}",
            kinds.join(" or "),
            sign.node,
            health.causes()
        ));
    }
    Ok(())
}

/// Waits until every player was acknowledged something after the first `known` facts; else how many were.
async fn all_served(load: &Load, players: usize, known: usize, within: Duration) -> Result<Duration, usize> {
    let begun = Instant::now();
    loop {
        let served = load.served_since(known);
        if served == players {
            return Ok(begun.elapsed());
        }
        if begun.elapsed() > within {
            return Err(served);
        }
        sleep(Duration::from_millis(100)).await;
    }
}

fn seconds(time: Option<Duration>) -> String {
    time.map_or_else(|| "never".to_owned(), |time| format!("{:.1} s", time.as_secs_f32()))
}

impl std::fmt::Display for Shown {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let (named, well, served) = (seconds(self.named), seconds(self.well), seconds(self.served));
        write!(
            f,
            "named after {named}, well again after {well}, players after {served}, {} commands kept",
            self.acknowledged
        )?;
        self.wrong.iter().take(10).try_for_each(|wrong| write!(f, "\n        FAILED: {wrong}"))?;
        match self.wrong.len().saturating_sub(10) {
            0 => Ok(()),
            more => write!(f, "\n        and {more} more"),
        }
    }
}

/// The longest times of each kind.
fn table(all: &[Shown]) -> String {
    let mut kinds: BTreeMap<&str, Vec<&Shown>> = BTreeMap::new();
    all.iter().for_each(|shown| kinds.entry(shown.kind).or_default().push(shown));
    let row = |cells: [&str; 6]| {
        let [kind, times, named, well, served, failed] = cells;
        format!("{kind:<20} {times:>5} {named:>12} {well:>12} {served:>13} {failed:>7}\n")
    };
    let mut table = row(["mishap", "times", "named after", "well after", "players after", "failed"]);
    for (kind, shown) in kinds {
        // One that never came about is the longest.
        let longest = |time: fn(&Shown) -> Option<Duration>| {
            seconds(shown.iter().map(|one| time(one)).max_by_key(|time| time.unwrap_or(Duration::MAX)).flatten())
        };
        table += &row([
            kind,
            &shown.len().to_string(),
            &longest(|one| one.named),
            &longest(|one| one.well),
            &longest(|one| one.served),
            &shown.iter().filter(|one| !one.wrong.is_empty()).count().to_string(),
        ]);
    }
    table
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_has_the_longest_time_of_each_kind_and_never_is_longest() {
        let shown = |named, wrong: &[&str]| Shown {
            kind: "disk full",
            named,
            well: Some(Duration::from_secs(2)),
            served: Some(Duration::from_secs(3)),
            acknowledged: 1,
            wrong: wrong.iter().map(ToString::to_string).collect(),
        };
        let two = [shown(Some(Duration::from_secs(1)), &[]), shown(None, &["not named"])];
        let table = table(&two);
        let row: Vec<_> = table.lines().nth(1).unwrap().split_whitespace().collect();
        assert_eq!(row, ["disk", "full", "2", "never", "2.0", "s", "3.0", "s", "1"]);
    }
}
