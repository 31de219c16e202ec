//! Replays the tick or the service's job in which a handler has failed, from the copy that a node has kept.
//!
//! The entries before a tick are applied in silence. Only the last one is shown, so a debugger stops in no other.

mod region;
mod versions;

use std::process::ExitCode;
use std::sync::Arc;

use anyhow::{Context, bail, ensure};
use marchland_admin::failed_tick::FailureId;
use marchland_node::JobRun;
use marchland_node::config::WorldConfig;
use marchland_node::served::Served;
use marchland_proto::storage::KeptFailure;
use marchland_region_core::{Files, Game};
use marchland_types::GroupId;

use self::region::RegionReplay;
use self::versions::Versions;
use super::output::utc;
use super::{ReplayArgs, game_of, messages};

const DIFFERS: &str = "this program's code differs from that of the nodes, or the rules are not deterministic";

/// A handler that is about to fail again.
pub struct FailureReplay<G: Game> {
    failure: KeptFailure,
    /// The rules that will run.
    game: Arc<G>,
    work: Work<G>,
}

enum Work<G: Game> {
    Entry(Box<RegionReplay<G>>),
    Job(Box<JobRun>),
}

impl<G: Game> FailureReplay<G> {
    /// Does all that precedes the failure. `None` unless a tick was [fetched](ReplayArgs::fetch).
    ///
    /// # Errors
    /// This build does not have the rules of that time.
    pub fn prepare(
        args: &ReplayArgs,
        serve: impl Fn(&WorldConfig) -> anyhow::Result<Served<G>>,
    ) -> anyhow::Result<Option<Self>> {
        let Some(tick) = &args.tick else { return Ok(None) };
        let failure = tick.failure.clone().context("the node has sent no failure")?;
        let group = GroupId(failure.group);
        let own = game_of(args, group, Some(failure.content_hash), &serve)?;
        messages::silently(|| {
            let versions = Versions::new(own, tick, &failure)?;
            let Some(job) = tick.job.clone() else {
                let replay = Box::new(RegionReplay::catch_up(tick, group, &versions)?);
                return Ok(Some(Self { failure, game: replay.region.game().clone(), work: Work::Entry(replay) }));
            };
            let run = JobRun::from_kept(group, job).context("the job is from a newer version of Marchland")?;
            Ok(Some(Self { failure, game: versions.failed, work: Work::Job(Box::new(run)) }))
        })
    }

    /// The id under which the nodes keep it.
    #[must_use]
    pub fn id(&self) -> FailureId {
        FailureId(self.failure.id)
    }

    /// The files of the rules that will run. There are none if the rules are compiled into this program.
    #[must_use]
    pub fn files(&self) -> Files {
        self.game.rebuild().map(|game| game.files().clone()).unwrap_or_default()
    }

    /// Runs the handler on this thread, and prints what the rules log. `say` gets the heading and the verdict.
    ///
    /// # Errors
    /// The replay is not what has happened in the world.
    pub fn run(mut self, say: &dyn Fn(&str)) -> anyhow::Result<ExitCode> {
        let group = GroupId(self.failure.group);
        let number = group.serial();
        let place = match &self.work {
            Work::Entry(it) => format!("region {number}: entry {}, after tick {}", it.last.index, it.region.tick()),
            Work::Job(_) => format!("service group {number}"),
        };
        say(&format!("Failure {} of {} in {place}.", self.id(), utc(self.failure.at_ms)));
        if self.failure.has_hung {
            say(&format!("In the world: {}", self.failure.text));
            say(&format!("If it hangs here too, attach a debugger to process {}.", std::process::id()));
        }
        let ((), failures) = messages::shown(&self.failure.text, || match &mut self.work {
            Work::Entry(replay) => replay.run(group),
            Work::Job(run) => drop(self.game.services().map(|it| it.run(&run.job, &run.conditions, &run.reads))),
        });
        if failures.hidden > 0 {
            say(&format!("{} more failures of these handlers are not shown.", failures.hidden));
        }
        if let Work::Entry(replay) = &self.work
            && let Some(tick) = replay.differs_after
        {
            bail!("the replay differs from the recorded state after tick {tick}: {DIFFERS}");
        }
        ensure!(!self.failure.has_hung, "it has returned here: it is slow, or it has waited for something on the node");
        if !failures.has_expected {
            say(&format!("In the world: {}", self.failure.text));
        }
        ensure!(failures.has_expected, "the replay did not fail in the same way: {DIFFERS}");
        say("Reproduced: the handler has failed as it did in the world.");
        Ok(ExitCode::SUCCESS)
    }
}
