//! Tests the tests: each planted bug must be caught by its workload, and the same run must pass without the bug.

use std::path::PathBuf;
use std::process::{Command, ExitCode};

use anyhow::Context;
use clap::Args;
use clap::builder::PossibleValuesParser;
use marchland_server::drill::history::{Anomaly, Kind};
use serde::{Deserialize, Serialize};
use serde_json::json;

/// Timing is not repeatable, so a bug that needs a race gets several runs.
const SEEDS: u64 = 3;

pub struct Case {
    name: &'static str,
    /// As in `planted!`.
    pub bug: &'static str,
    workload: &'static str,
    /// More arguments of the run.
    faults: &'static str,
    /// Only these count, and only if the workload has found them.
    kinds: &'static [Kind],
}

pub const CASES: [Case; 13] = [
    Case {
        name: "stale read",
        bug: "stale-service-read",
        workload: "service-register",
        faults: "--nemesis kill --rounds 2",
        kinds: &[Kind::NotLinearizable],
    },
    Case {
        name: "acknowledgement before fsync",
        bug: "ack-before-fsync",
        workload: "register",
        faults: "--nemesis power-cut --rounds 2",
        kinds: &[Kind::NotLinearizable, Kind::Lost, Kind::TakenBack],
    },
    Case {
        name: "no deduplication after a reconnect",
        bug: "command-applied-twice",
        workload: "append",
        faults: "--nemesis pause,kill --rounds 6 --fault-seconds 1-3",
        kinds: &[Kind::NotSerializable, Kind::Duplicated],
    },
    Case {
        name: "a handoff that duplicates",
        bug: "handoff-releases-after-activating",
        workload: "items",
        faults: "--nemesis kill --rounds 2",
        kinds: &[Kind::Duplicated],
    },
    Case {
        name: "a lost offline message",
        bug: "letters-not-resent",
        workload: "mail",
        faults: "--nemesis kill --rounds 2",
        kinds: &[Kind::Lost],
    },
    Case {
        name: "a replica removed too early",
        bug: "retired-while-leaving",
        workload: "register",
        faults: "--nemesis degraded-move --rounds 2 --fault-seconds 10",
        kinds: &[Kind::Unavailable],
    },
    Case {
        name: "a chunk that is generated again",
        bug: "chunk-generated-again",
        workload: "cell-register",
        faults: "--nemesis split,merge --rounds 14",
        kinds: &[Kind::NotLinearizable],
    },
    of_goods("a trade that duplicates goods", "trade-duplicates", &[Kind::Duplicated]),
    of_goods("a trade that loses goods", "trade-loses", &[Kind::Lost]),
    of_goods("a letter that duplicates goods", "mail-duplicates", &[Kind::Duplicated]),
    of_goods("a letter that loses goods", "mail-loses", &[Kind::Lost]),
    of_goods("a purchase that duplicates goods", "market-duplicates", &[Kind::Duplicated]),
    of_goods("a purchase that loses goods", "market-loses", &[Kind::Lost]),
];

const fn of_goods(name: &'static str, bug: &'static str, kinds: &'static [Kind]) -> Case {
    Case { name, bug, workload: "goods", faults: "--nemesis kill --rounds 2", kinds }
}

#[derive(Args)]
pub struct SelftestArgs {
    /// Test only these bugs.
    #[arg(long, value_delimiter = ',', value_parser = PossibleValuesParser::new(CASES.iter().map(|it| it.bug)))]
    bug: Vec<String>,
    /// The first seed.
    #[arg(long, default_value_t = 1)]
    seed: u32,
    /// Folder for the runs' folders.
    #[arg(long, value_name = "DIR", default_value = "target/jepsen-selftest")]
    out: PathBuf,
    /// Print one JSON document and nothing else.
    #[arg(long)]
    json: bool,
}

#[derive(Deserialize)]
struct Judged {
    valid: bool,
    anomalies: Vec<Anomaly>,
}

#[derive(Default, Serialize)]
struct Finding {
    name: &'static str,
    bug: &'static str,
    workload: &'static str,
    caught: bool,
    /// What caught it.
    anomaly: Option<Anomaly>,
    /// Those that were tried.
    seeds: Vec<u64>,
    /// Whether all of them are valid without the bug.
    normal_build_passes: bool,
    /// Why the runs could not take place.
    error: Option<String>,
}

impl Case {
    fn run(&self, args: &SelftestArgs, seed: u64, is_planted: bool) -> anyhow::Result<Judged> {
        let Self { bug, workload, faults, .. } = self;
        let line = format!("run --workload {workload} {faults} --nodes 4 --grid 2 --clients 8 --seed {seed} --json");
        let mut command = Command::new(std::env::current_exe()?);
        command.args(line.split(' ')).args(is_planted.then(|| format!("--plant={bug}"))).arg("--out");
        let output =
            command.arg(args.out.join(format!("{bug}-{seed}{}", if is_planted { "" } else { "-normal" }))).output()?;
        serde_json::from_slice(&output.stdout).ok().context(String::from_utf8_lossy(&output.stderr).trim().to_owned())
    }

    fn search(&self, args: &SelftestArgs, finding: &mut Finding) -> anyhow::Result<()> {
        let mut passes = true;
        for seed in (u64::from(args.seed)..).take(SEEDS as usize) {
            finding.seeds.push(seed);
            let counts = |anomaly: &Anomaly| anomaly.source == self.workload && self.kinds.contains(&anomaly.kind);
            finding.anomaly = self.run(args, seed, true)?.anomalies.into_iter().find(counts);
            passes &= self.run(args, seed, false)?.valid;
            if finding.anomaly.is_some() {
                break;
            }
        }
        (finding.caught, finding.normal_build_passes) = (finding.anomaly.is_some(), passes);
        Ok(())
    }
}

pub fn run(args: &SelftestArgs) -> anyhow::Result<ExitCode> {
    let mut findings = Vec::new();
    for case in CASES.iter().filter(|case| args.bug.is_empty() || args.bug.iter().any(|bug| bug == case.bug)) {
        let mut it = Finding { name: case.name, bug: case.bug, workload: case.workload, ..Finding::default() };
        it.error = case.search(args, &mut it).err().map(|error| format!("{error:#}"));
        let normal = if it.normal_build_passes { "passes" } else { "FAILS" };
        let result = match (&it.error, &it.anomaly) {
            (Some(error), _) => format!("NOT RUN: {error}"),
            (None, Some(Anomaly { kind, .. })) => {
                format!("caught by {} as {kind}; the normal build {normal}", it.workload)
            }
            (None, None) => format!("NOT CAUGHT by {}; the normal build {normal}", it.workload),
        };
        (!args.json).then(|| println!("{}: {result}", it.name));
        findings.push(it);
    }
    let valid = findings.iter().all(|it| it.caught && it.normal_build_passes);
    args.json.then(|| println!("{}", json!({ "valid": valid, "bugs": findings })));
    Ok(if valid { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
