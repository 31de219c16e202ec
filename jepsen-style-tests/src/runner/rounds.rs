//! A run: the cluster starts, clients play, faults come in rounds, and the history is judged.
//!
//! ```text
//! round:  inject ─▶ heal ─▶ every client is served ─▶ health finds nothing ─▶ calm
//! ```

use std::collections::BTreeMap;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, anyhow, bail};
use marchland_server::drill::history::{Kind, Line, Plan, Recorder};
use marchland_server::drill::report_unsoundness;
use marchland_server::drill::verdict::Verdict;
use tokio::time::{Instant, sleep, sleep_until};

use super::players::Players;
use super::unserved::WellPeriods;
use crate::nemesis::{Deck, Nemesis, Round};
use crate::testbed::sandbox::{self, Place};
use crate::testbed::{Setup, Testbed};
use crate::workload::{self, Course, Workload, demo};

/// Between a recovery and the next round.
const CALM: Duration = Duration::from_secs(1);
/// A nemesis that has had no effect in so many injections no longer prolongs the run.
const ATTEMPTS: usize = 3;
/// In a chaos test, health must find nothing this soon after a healing.
const WELL_WITHIN: Duration = Duration::from_secs(30);
/// What all nodes together may write to their logs during a fault: at their starts, and in each second.
const LOG_BYTES: (u64, u64) = (100_000, 3_000);

pub struct Schedule {
    pub command: String,
    pub seed: u64,
    pub workloads: Vec<&'static Workload>,
    /// Of each workload.
    pub clients: usize,
    pub nemeses: Vec<&'static Nemesis>,
    /// Whether a nemesis that the machine does not permit is skipped, instead of refusing the run.
    pub may_skip: bool,
    pub minutes: f64,
    pub rounds: usize,
    pub at_once: usize,
    pub fault_seconds: (u64, u64),
    pub recover_within_s: u64,
    pub json: bool,
}

impl Schedule {
    /// A chaos test also checks what an operator sees, and runs for its time whether or not every nemesis has come.
    fn is_chaos(&self) -> bool {
        self.workloads.iter().any(|workload| workload.name == demo::WORKLOAD.name)
    }

    /// Drops the nemeses that cannot run, and notes what the others need. Returns the former, with the reasons.
    fn fit(&mut self, setup: &mut Setup, place: &Place) -> anyhow::Result<BTreeMap<String, String>> {
        let (mut lacking, mut skipped) = (BTreeMap::new(), BTreeMap::new());
        for nemesis in std::mem::take(&mut self.nemeses) {
            let lack = |need: &_| lacking.entry(*need).or_insert_with(|| setup.lacks(*need, place)).clone();
            match nemesis.needs.iter().find_map(lack) {
                Some(reason) if self.may_skip => drop(skipped.insert(nemesis.name.to_owned(), reason)),
                Some(reason) => bail!("cannot run the nemesis {}: {reason}", nemesis.name),
                None => self.nemeses.push(nemesis),
            }
        }
        setup.needs = self.nemeses.iter().flat_map(|nemesis| nemesis.needs).copied().collect();
        Ok(skipped)
    }
}

pub async fn run(mut schedule: Schedule, mut setup: Setup) -> anyhow::Result<ExitCode> {
    sandbox::enter(async move |mut place: Place| {
        let skipped = schedule.fit(&mut setup, &place)?;
        if schedule.is_chaos() && schedule.nemeses.is_empty() {
            println!("skipped: {}", skipped.into_values().next().unwrap_or_default());
            return Ok(ExitCode::SUCCESS);
        }
        let plan = Plan {
            command: schedule.command.clone(),
            seed: schedule.seed,
            workloads: schedule.workloads.iter().map(|workload| workload.name.into()).collect(),
            nemeses: if schedule.is_chaos() {
                Vec::new()
            } else {
                schedule.nemeses.iter().map(|it| it.name.into()).collect()
            },
            skipped,
            recover_within_ms: schedule.recover_within_s * 1000,
        };
        let recorder = Recorder::create(&setup.out, plan)?;
        let bed = Testbed::start(&place.folder, setup).await?;
        let mut well = WellPeriods::default();
        let result = tokio::select! {
            result = exercise(&schedule, &bed, &recorder) => result,
            error = bed.supervise(&recorder) => Err(error),
            never = well.watch(&bed, &recorder), if schedule.is_chaos() => match never {},
            _ = place.interrupted.wait_for(|it| *it) => Err(anyhow!("the run was interrupted")),
        };
        if let Some(what) = recorder.look(|history| well.missed(&history.ops)) {
            recorder.alarm(Kind::Unhealthy, what);
        }
        bed.stop(result.is_ok(), &recorder).await;
        let history = recorder.finish(result)?;
        if schedule.is_chaos() {
            println!("\n{}", super::chaos::table(&history.faults));
        }
        Verdict::of(&history, workload::check(&history)).publish(&history, Some(&bed.setup.out), schedule.json)
    })
    .await
}

async fn exercise(schedule: &Schedule, bed: &Testbed, recorder: &Recorder) -> anyhow::Result<()> {
    let crash = async {
        while recorder.look(|history| history.anomalies.is_empty()) {
            sleep(CALM).await;
        }
    };
    tokio::select! {
        well = bed.until_well() => well.map(drop).context("the cluster did not start")?,
        () = crash => bail!("the cluster did not start"),
    }
    let course = Course::new(schedule.seed, bed.setup.grid);
    let mut players = Players::start(schedule.workloads.clone(), schedule.clients, course, bed.edges(), recorder)?;
    players.until_served(recorder).await.context("before the first fault")?;
    let end = Instant::now() + Duration::from_secs_f64(schedule.minutes * 60.0);
    let is_due = |nemesis: &&Nemesis| {
        recorder.look(|history| {
            let effects = history.faults.iter().filter(|it| it.nemesis == nemesis.name).map(|it| it.effect.is_some());
            effects.clone().count() < ATTEMPTS && !effects.into_iter().any(|had_effect| had_effect)
        })
    };
    let mut result = Ok(());
    let deck = Deck::new(schedule.seed, schedule.nemeses.clone(), schedule.at_once, schedule.fault_seconds);
    for (number, round) in deck.enumerate() {
        if Instant::now() >= end && number >= schedule.rounds {
            if schedule.is_chaos() || !schedule.nemeses.iter().any(is_due) {
                break;
            } else if !round.nemeses.iter().any(is_due) {
                continue;
            }
        }
        sleep(CALM).await;
        result = play_round(&round, schedule, bed, recorder, &players).await;
        if result.is_err() {
            break;
        }
    }
    if result.is_ok() {
        sleep_until(end.max(Instant::now() + CALM)).await;
    }
    // Even after a failure, the final reads may show what was lost.
    let finished = players.finish().await;
    result.and(finished)?;
    if schedule.is_chaos() {
        demo::inspect(&bed.admin_cluster()?, recorder).await?;
    }
    report_unsoundness(recorder, &bed.admin_cluster()?).await;
    Ok(())
}

async fn play_round(
    round: &Round,
    schedule: &Schedule,
    bed: &Testbed,
    recorder: &Recorder,
    players: &Players,
) -> anyhow::Result<()> {
    let log_bytes = bed.log_bytes().await;
    let faults = round.inject(bed, recorder, schedule.is_chaos()).await?;
    let log_bytes = bed.log_bytes().await - log_bytes;
    let (served, well) = tokio::join!(players.until_served(recorder), bed.until_well());
    for mut fault in faults {
        if schedule.is_chaos() && fault.named_after_ms.is_none() {
            recorder.alarm(Kind::Unhealthy, format!("health never named the cause of \"{}\"", fault.what));
        }
        fault.well_after_ms = well.as_ref().ok().map(|after| after.as_millis() as u64);
        let seconds = |ms: Option<u64>| ms.map_or("never".into(), |ms| format!("after {:.1} s", ms as f64 / 1000.0));
        let named = fault.named_after_ms.map(|ms| format!("named {}, ", seconds(Some(ms)))).unwrap_or_default();
        let (at, lasted) = (fault.start_ns / 1_000_000_000, (fault.end_ns - fault.start_ns) as f64 / 1e9);
        let line =
            format!("{at:>4} s  {}, for {lasted:.1} s: {named}well {}", fault.what, seconds(fault.well_after_ms));
        (!schedule.json).then(|| marchland_types::output::line(format_args!("{line}")));
        recorder.add(Line::Fault(fault));
    }
    let well_after = well.context("the cluster did not recover")?;
    served?;
    if schedule.is_chaos() {
        let log_bytes_max = LOG_BYTES.0 + round.lasts.as_secs() * LOG_BYTES.1;
        if log_bytes > log_bytes_max {
            recorder.alarm(Kind::Unhealthy, format!("the logs grew by {log_bytes} bytes, more than {log_bytes_max}"));
        }
        if well_after > WELL_WITHIN {
            recorder.alarm(Kind::Unhealthy, format!("health still had findings after {well_after:.1?}"));
        }
        report_unsoundness(recorder, &bed.admin_cluster()?).await;
    }
    Ok(())
}
