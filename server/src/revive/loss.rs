//! Reports what a restore loses, and finds the erasures and bans that it must not undo.

use std::fmt;

use clap::Args;
use marchland_admin::backup::{Backup, History, Manifest, Shelf, timestamp};
use serde::Serialize;

use crate::node::revival::{AccountSource, LaterChanges, RestorePlan};

#[derive(Args, Clone, Copy, Debug, Default, Serialize)]
pub(super) struct Undo {
    /// Bring back the players who were erased after the backup, for example by an intruder.
    #[arg(long)]
    undo_erasures: bool,
    /// Restore the bans as they were at the backup, instead of keeping later ones.
    #[arg(long)]
    undo_bans: bool,
}

/// What going back to a backup loses, as far as the later ones show it.
#[derive(Default, Serialize)]
pub(super) struct Loss {
    #[serde(skip)]
    number: u32,
    #[serde(skip)]
    taken_ms: u64,
    later_backups: usize,
    /// Unix time of the last one.
    until_ms: Option<u64>,
    /// The later backup from which the counts come.
    compared_with: Option<u32>,
    characters: usize,
    accounts: usize,
    erased_characters: usize,
    erased_accounts: usize,
    bans: usize,
    #[serde(flatten)]
    undo: Undo,
}

impl Undo {
    /// Adds what later backups know to the plan. `has_accounts` is false if another world's nodes store them.
    pub(super) fn look_ahead(
        self,
        shelf: &Shelf,
        (number, backup): (u32, &Manifest),
        has_accounts: bool,
        plan: &mut RestorePlan,
        warnings: &mut Vec<String>,
    ) -> anyhow::Result<Loss> {
        let all = shelf.readable()?;
        let history = History::new(&all);
        warnings.extend(history.rivals(number).iter().map(|it| format!("another world or branch has this name: {it}")));
        let later = history.after(number);
        let compare = |later: &Manifest| LaterChanges::of_characters(shelf, backup, later);
        let (compared_with, changes) = newest_readable(shelf, &later, "characters", warnings, compare).unzip();
        let mut changes = changes.unwrap_or_default();

        let accounts = match &plan.accounts {
            AccountSource::Same => Some(backup),
            AccountSource::Backup(other) => Some(&**other),
            AccountSource::Folders { .. } => None,
        };
        if let Some(accounts) = accounts.filter(|_| has_accounts) {
            let source =
                all.iter().find(|(_, it)| it.taken_ms == accounts.taken_ms).map_or(number, |(number, _)| *number);
            let mut newer = [later.clone(), history.after(source)].concat();
            newer.retain(|it| it.number > source && it.manifest.accounts.is_some());
            newer.sort_by_key(|it| std::cmp::Reverse(it.number));
            newer.dedup_by_key(|it| it.number);
            newest_readable(shelf, &newer, "accounts", warnings, |later| {
                changes.compare_accounts(shelf, accounts, later)
            });
        }
        let loss = Loss {
            number,
            taken_ms: backup.taken_ms,
            later_backups: later.len(),
            until_ms: later.first().map(|last| last.manifest.taken_ms),
            compared_with,
            characters: changes.new_characters,
            accounts: changes.new_accounts,
            erased_characters: changes.characters.len(),
            erased_accounts: changes.accounts.iter().filter(|account| account.body.is_empty()).count(),
            bans: changes.bans.len(),
            undo: self,
        };
        if self.undo_erasures {
            changes.undo_erasures();
        }
        if self.undo_bans {
            changes.bans.clear();
        }
        plan.later = changes;
        plan.number = Some(number);
        plan.last_backup_ms = loss.until_ms.unwrap_or(0);
        Ok(loss)
    }
}

/// Runs `read` on the first of these backups for which it works. Damage to later backups must not prevent a restore.
fn newest_readable<T>(
    shelf: &Shelf,
    backups: &[Backup<'_>],
    what: &str,
    warnings: &mut Vec<String>,
    mut read: impl FnMut(&Manifest) -> anyhow::Result<T>,
) -> Option<(u32, T)> {
    for (index, Backup { number, manifest }) in backups.iter().enumerate() {
        let whole = shelf.check_key(manifest).and_then(|()| shelf.manifest(*number));
        match whole.map_err(Into::into).and_then(|whole| read(&whole)) {
            Ok(result) => return Some((*number, result)),
            Err(error) if index == 0 => warnings.push(format!(
                "erased or banned players may come back, because the {what} in backup {number} cannot be read: {error:#}"
            )),
            Err(_) => {}
        }
    }
    None
}

impl fmt::Display for Loss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { number, characters, accounts, erased_characters, erased_accounts, bans, undo, .. } = self;
        write!(f, "Backup {number} was taken at {}. ", timestamp(self.taken_ms))?;
        f.write_str("A world restored from it loses everything after that")?;
        let Some(until_ms) = self.until_ms else {
            return f.write_str(". There is no later backup, so repeat any erasures and bans since then.");
        };
        let seconds = until_ms.saturating_sub(self.taken_ms) / 1000;
        write!(f, ":\n  at least {} h {} min {} s of play", seconds / 3600, seconds / 60 % 60, seconds % 60)?;
        writeln!(f, ", up to {}", timestamp(until_ms))?;
        if let Some(later) = self.compared_with {
            writeln!(f, "  {characters} new characters and {accounts} new accounts, up to backup {later}")?;
        }
        if erased_characters + erased_accounts > 0 {
            let fate = if undo.undo_erasures { "COME BACK" } else { "stay erased, unless you add --undo-erasures" };
            writeln!(
                f,
                "{erased_characters} characters and {erased_accounts} accounts that were erased since {fate}."
            )?;
        }
        if *bans > 0 {
            let fate = if undo.undo_bans { "are UNDONE" } else { "are kept, unless you add --undo-bans" };
            writeln!(f, "{bans} later changes to bans {fate}.")?;
        }
        write!(f, "The {} later backups are kept until they expire.", self.later_backups)
    }
}
