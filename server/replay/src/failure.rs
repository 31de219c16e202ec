//! Replays the tick in which a handler has failed, from the copy that a node has kept.
//!
//! The entries before it are applied in silence. Only the last one is shown, so a debugger stops in no other.

use std::process::ExitCode;
use std::sync::Arc;

use anyhow::{Context, anyhow, bail, ensure};
use marchland_admin::failed_tick::FailureId;
use marchland_admin::files::read_bundle;
use marchland_node::config::WorldConfig;
use marchland_node::served::Served;
use marchland_proto::storage::{EntryChecks, FailedTick, KeptCommand, KeptFailure};
use marchland_region::log_last_panic;
use marchland_region_core::{ApplyFault, Effects, Files, Game, Region, RulesId, rules_given_by};
use marchland_types::{GroupId, LogIndex, Tick};
use prost::Message;

use super::output::utc;
use super::{ReplayArgs, game_of, messages};

/// A region just before the entry in which a handler has failed.
pub struct FailureReplay<G: Game> {
    tick: Arc<FailedTick>,
    failure: KeptFailure,
    /// That of the build.
    own: Arc<G>,
    region: Region<G>,
    /// The first tick whose hash differs from the recorded one.
    differs_after: Option<Tick>,
}

impl<G: Game> FailureReplay<G> {
    /// Applies all entries but the last. `None` unless a tick was [fetched](ReplayArgs::fetch).
    ///
    /// # Errors
    /// This build does not have the rules of that time.
    pub fn prepare(
        args: &ReplayArgs,
        serve: impl Fn(&WorldConfig) -> anyhow::Result<Served<G>>,
    ) -> anyhow::Result<Option<Self>> {
        let Some(tick) = args.tick.clone() else { return Ok(None) };
        let failure = tick.failure.clone().context("the node has sent no failure")?;
        let own = game_of(args, GroupId(failure.group), Some(failure.content_hash), &serve)?;
        let region = Region::new(own.clone());
        let mut replay = Self { tick, failure, own, region, differs_after: None };
        messages::silently(|| replay.catch_up())?;
        Ok(Some(replay))
    }

    fn catch_up(&mut self) -> anyhow::Result<()> {
        let tick = self.tick.clone();
        let failed = self.game((self.failure.rules_version, self.failure.content_hash).into())?;
        if let Some(header) = &tick.checkpoint {
            let rules = RulesId::from((header.rules_version, header.content_hash));
            // After an upgrade, the state has the former build's rules, and only waits for these.
            let game = if rules.fits(&*failed) { failed.clone() } else { self.game(rules).unwrap_or(failed.clone()) };
            self.region = Region::decode_to_upgrade(game, &tick.state).context("cannot load the region's state")?;
        }
        let (last, earlier) = tick.commands.split_last().context("the node has sent no entry")?;
        for command in earlier {
            self.begin(command, &failed)?;
            self.apply(command)?;
        }
        self.region.take_last_panic();
        self.begin(last, &failed)
    }

    /// As on a node, published files come before those of the build.
    fn game(&self, rules: RulesId) -> anyhow::Result<Arc<G>> {
        let kept = self.tick.rules.iter().find(|kept| RulesId::from((kept.rules_version, kept.content_hash)) == rules);
        let built = match (kept, self.own.rebuild()) {
            (Some(kept), Some(rebuild)) => rebuild.with_files(read_bundle(&kept.bundle)?).map(Arc::new),
            (Some(_), None) | (None, _) => Ok(self.own.clone()),
        };
        let found = match built {
            Ok(game) if rules.fits(&*game) => return Ok(game),
            Ok(game) => format!("has {}", RulesId::of(&*game)),
            Err(mistakes) => format!("cannot build their files ({mistakes})"),
        };
        bail!(
            "the tick ran {rules} on Marchland {}, but this program {found}. Run the command with the server that the \
             world had at that time, such as `cargo run -- replay …` in a Rust game's folder at that commit",
            self.failure.build
        )
    }

    /// Compares the hash that an entry has recorded, and switches to the rules that it brings.
    fn begin(&mut self, command: &KeptCommand, failed: &Arc<G>) -> anyhow::Result<()> {
        if command.is_skipped {
            return Ok(());
        }
        let region = &self.region;
        // A build that is about to take over may encode the same state differently.
        let is_comparable = RulesId::from((region.rules_version(), region.content_hash())).fits(&**region.game());
        if let Some(check) = EntryChecks::decode(&command.entry[..]).unwrap_or_default().tick
            && is_comparable
            && check.checked_hash != 0
            && region.hash_after(Tick(check.checked_tick)).is_some_and(|own| own != check.checked_hash)
        {
            self.differs_after.get_or_insert(Tick(check.checked_tick));
        }
        let is_new = region.genesis_entry().is_none();
        if let Some(rules) = rules_given_by(&command.entry, is_new)
            && (is_new || !rules.fits(&**region.game()))
        {
            let game = if rules.fits(&**failed) { failed.clone() } else { self.game(rules)? };
            self.region.change_game(game).with_context(|| format!("{rules} cannot read the region's state"))?;
        }
        Ok(())
    }

    fn apply(&mut self, command: &KeptCommand) -> anyhow::Result<()> {
        let (index, effects) = (LogIndex(command.index), &mut Effects::default());
        let applied = if command.is_skipped {
            self.region.skip_into(index, &command.entry, effects)
        } else {
            self.region.apply_into(index, &command.entry, effects)
        };
        match applied {
            Ok(()) | Err(ApplyFault::SecondGenesis { .. }) => Ok(()),
            Err(fault) => Err(anyhow!(fault)),
        }
    }

    /// The id under which the nodes keep it.
    #[must_use]
    pub fn id(&self) -> FailureId {
        FailureId(self.failure.id)
    }

    /// The files of the rules that will run. There are none if the rules are compiled into this program.
    #[must_use]
    pub fn files(&self) -> Files {
        self.region.game().rebuild().map(|game| game.files().clone()).unwrap_or_default()
    }

    /// Applies the last entry on this thread, and prints what the rules log. `say` gets the heading and the verdict.
    ///
    /// # Errors
    /// The replay is not what has happened in the world.
    pub fn run(mut self, say: &dyn Fn(&str)) -> anyhow::Result<ExitCode> {
        let (tick, group) = (self.tick.clone(), GroupId(self.failure.group));
        let command = tick.commands.last().context("the node has sent no entry")?;
        say(&format!(
            "Failure {} of {} in region {}: entry {}, after tick {}.",
            self.id(),
            utc(self.failure.at_ms),
            group.serial(),
            command.index,
            self.region.tick(),
        ));
        let (applied, failures) = messages::shown(&self.failure.text.clone(), || {
            self.apply(command).inspect(|()| log_last_panic(&mut self.region, group))
        });
        if failures.hidden > 0 {
            say(&format!("{} more failures in this tick are not shown.", failures.hidden));
        }
        if let Err(halt) = applied {
            say(&format!("The region has then halted: {halt:#}"));
        }
        let cause = "this program's code differs from that of the nodes, or the rules are not deterministic";
        if let Some(tick) = self.differs_after {
            bail!("the replay differs from the recorded state after tick {tick}: {cause}");
        }
        if !failures.has_expected {
            say(&format!("In the world: {}", self.failure.text));
        }
        ensure!(failures.has_expected, "the replay did not fail in the same way: {cause}");
        say("Reproduced: the handler has failed as it did in the world.");
        Ok(ExitCode::SUCCESS)
    }
}
