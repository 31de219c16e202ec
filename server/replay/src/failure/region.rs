//! Brings a region to the entry in which a handler has failed, and applies it.

use std::panic::{AssertUnwindSafe, catch_unwind};

use anyhow::Context;
use marchland_proto::storage::{EntryChecks, FailedTick, KeptCommand};
use marchland_region::{log_failures, report_halt};
use marchland_region_core::{ApplyFault, Effects, Game, Region, RulesId, rules_given_by};
use marchland_types::{GroupId, LogIndex, Tick};
use prost::Message;

use super::versions::Versions;

/// A region just before the failed entry.
pub(super) struct RegionReplay<G: Game> {
    pub(super) region: Region<G>,
    pub(super) last: KeptCommand,
    /// The first tick whose hash differs from the recorded one.
    pub(super) differs_after: Option<Tick>,
}

impl<G: Game> RegionReplay<G> {
    /// Applies all entries but the last.
    pub(super) fn catch_up(tick: &FailedTick, group: GroupId, versions: &Versions<G>) -> anyhow::Result<Self> {
        let region = match &tick.checkpoint {
            Some(header) => {
                // After an upgrade, the state has the former build's rules, and only waits for the failed ones.
                let game = versions.get((header.rules_version, header.content_hash).into());
                Region::decode_to_upgrade(game.unwrap_or_else(|_| versions.failed.clone()), &tick.state)
                    .context("cannot load the region's state")?
            }
            None => Region::new(versions.own.clone()),
        };
        let (last, earlier) = tick.commands.split_last().context("the node has sent no entry")?;
        let mut replay = Self { region, last: last.clone(), differs_after: None };
        for command in earlier {
            replay.begin(command, versions)?;
            replay.apply(command)?;
        }
        // Nobody listens yet, so this discards them.
        log_failures(&mut replay.region, group);
        replay.begin(last, versions)?;
        Ok(replay)
    }

    /// Compares the hash that an entry has recorded, and switches to the rules that it brings.
    fn begin(&mut self, command: &KeptCommand, versions: &Versions<G>) -> anyhow::Result<()> {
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
            let game = versions.get(rules)?;
            self.region.change_game(game).with_context(|| format!("{rules} cannot read the region's state"))?;
        }
        Ok(())
    }

    fn apply(&mut self, command: &KeptCommand) -> Result<(), ApplyFault> {
        let (index, effects) = (LogIndex(command.index), &mut Effects::default());
        let applied = if command.is_skipped {
            self.region.skip_into(index, &command.entry, effects)
        } else {
            self.region.apply_into(index, &command.entry, effects)
        };
        if let Err(ApplyFault::SecondGenesis { .. }) = applied { Ok(()) } else { applied }
    }

    /// Applies the last entry, and logs what a replica would.
    pub(super) fn run(&mut self, group: GroupId) {
        let last = self.last.clone();
        let halt = match catch_unwind(AssertUnwindSafe(|| self.apply(&last))) {
            Ok(Ok(())) => return log_failures(&mut self.region, group),
            Ok(Err(fault)) => Ok(fault),
            Err(panic) => Err(panic),
        };
        report_halt(&mut self.region, group, halt);
    }
}
