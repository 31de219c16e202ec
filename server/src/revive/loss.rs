//! Reports what a restore loses, and finds the erasures, sanctions and passwords that it must not undo.

use std::fmt;

use clap::Args;
use marchland_admin::backup::{Backup, History, Manifest, Shelf, timestamp};
use serde::Serialize;

use crate::node::revival::{AccountSource, Credentials, LaterChanges, Rename, Renames, RestorePlan};

#[derive(Args, Clone, Copy, Debug, Default, Serialize)]
pub(super) struct Undo {
    /// Bring back the players who were erased after the backup, for example by an intruder.
    #[arg(long)]
    undo_erasures: bool,
    /// Restore bans, mutes, staff access and the names that game masters have replaced, as they were at the backup.
    #[arg(long)]
    undo_bans: bool,
    /// The same for passwords, usernames and links to Steam. A password that was stolen then works again.
    #[arg(long)]
    undo_passwords: bool,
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
    /// Requests to delete an account, and their withdrawals.
    deletions: usize,
    bans: usize,
    mutes: usize,
    revoked_staff: usize,
    /// By game masters.
    renames: usize,
    /// Those of them whose new name another character has in the backup.
    renamed_to_placeholder: Vec<Placeholder>,
    /// Accounts with another password, username or link to Steam.
    passwords: usize,
    #[serde(flatten)]
    undo: Undo,
}

#[derive(Serialize)]
struct Placeholder {
    character: u64,
    /// The name that a game master chose.
    taken: String,
    name: String,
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
        let unreadable = shelf.summaries()?.into_iter().filter(|(_, it)| it.is_err()).map(|(number, _)| number);
        let last = later.first().map_or(number, |last| last.number);
        if let Some(lost) = unreadable.chain(shelf.vanished()?).max().filter(|lost| *lost > last) {
            warnings.push(format!("erased or banned players may come back, because backup {lost} is damaged or gone"));
        }
        let (numbers, compared) = last_of_each_lineage(shelf, &later, warnings);
        let mut changes = LaterChanges::of_characters(shelf, backup, &compared)?;
        #[cfg(feature = "app")]
        if let Some((newest, number)) = compared.first().zip(numbers.first())
            && let Err(error) = compare_chat_mutes(shelf, backup, newest, &mut changes)
        {
            warnings.push(format!("later mutes of chat.mute are lost, because of backup {number}: {error:#}"));
        }

        let accounts = match &plan.accounts {
            AccountSource::Same => Some(backup),
            AccountSource::Backup(other) => Some(&**other),
            AccountSource::Folders { .. } => None,
        };
        if let Some(accounts) = accounts
            && has_accounts
        {
            let source =
                all.iter().find(|(_, it)| it.taken_ms == accounts.taken_ms).map_or(number, |(number, _)| *number);
            let mut newer = [later.clone(), vec![Backup { number, manifest: backup }], history.after(source)].concat();
            newer.retain(|it| it.number > source && it.manifest.accounts.is_some());
            newer.sort_by_key(|it| std::cmp::Reverse(it.number));
            newer.dedup_by_key(|it| it.number);
            changes.compare_accounts(shelf, accounts, &last_of_each_lineage(shelf, &newer, warnings).1)?;
        }
        let mut loss = Loss {
            number,
            taken_ms: backup.taken_ms,
            later_backups: later.len(),
            until_ms: later.first().map(|last| last.manifest.taken_ms),
            compared_with: numbers.first().copied(),
            characters: changes.new_characters,
            accounts: changes.new_accounts,
            erased_characters: changes.characters.len(),
            erased_accounts: changes.accounts.iter().filter(|account| account.body.is_empty()).count(),
            deletions: changes.accounts.iter().filter(|account| !account.body.is_empty()).count(),
            bans: changes.bans.len(),
            mutes: changes.count_mutes(),
            revoked_staff: changes.revoked_staff.len(),
            renames: changes.renames().len(),
            renamed_to_placeholder: Vec::new(),
            passwords: changes.credentials.count(),
            undo: self,
        };
        if self.undo_erasures {
            changes.undo_erasures();
        }
        if self.undo_bans {
            changes.bans.clear();
            changes.mutes.clear();
            changes.chat_mutes.clear();
            changes.revoked_staff.clear();
            changes.renamed = Renames::default();
        }
        if self.undo_passwords {
            changes.credentials = Credentials::default();
        }
        for Rename { character, placeholder } in changes.renames() {
            if let Some(name) = placeholder {
                let placeholder = Placeholder { character: character.character, taken: character.name, name };
                loss.renamed_to_placeholder.push(placeholder);
            }
        }
        plan.later = changes;
        plan.number = Some(number);
        plan.last_backup_ms = loss.until_ms.unwrap_or(0);
        Ok(loss)
    }
}

/// The chat plugin stores its mutes in the game's services, whose records only the `App` layer can read.
#[cfg(feature = "app")]
fn compare_chat_mutes(
    shelf: &Shelf,
    earlier: &Manifest,
    later: &Manifest,
    changes: &mut LaterChanges,
) -> anyhow::Result<()> {
    use marchland_rules::dynamic::{ChatMutes, MuteChange};

    use crate::node::revival::ChatMute;

    let read = |backup: &Manifest| {
        let mut mutes = ChatMutes::default();
        LaterChanges::read_services(shelf, backup, &mut |_, key, value| mutes.read(key, value)).map(|()| mutes)
    };
    let mut changed = read(earlier)?.changes_in(&read(later)?, later.taken_ms);
    if changed.is_empty() {
        return Ok(());
    }
    LaterChanges::read_services(shelf, earlier, &mut |group, key, _| changed.place(group, key))?;
    let changed = changed.finish().map(|(id, MuteChange { until_ms, records })| (id, ChatMute { until_ms, records }));
    changes.add_chat_mutes(shelf, later, changed.collect())
}

/// Their numbers and manifests. It skips unreadable backups, because later damage must not prevent a restore.
fn last_of_each_lineage(
    shelf: &Shelf,
    backups: &[Backup<'_>],
    warnings: &mut Vec<String>,
) -> (Vec<u32>, Vec<Manifest>) {
    let read = |backup: &Backup<'_>| {
        shelf.check_key(backup.manifest)?;
        let whole = shelf.manifest(backup.number)?;
        LaterChanges::check(shelf, &whole).map(|()| (backup.number, whole))
    };
    let lineages = backups.chunk_by(|one, other| one.manifest.lineage == other.manifest.lineage);
    let last_readable = |lineage: &[Backup<'_>]| match read(&lineage[0]) {
        Ok(last) => Some(last),
        Err(error) => {
            let number = lineage[0].number;
            let warning = format!("erased or banned players may come back, because of backup {number}: {error:#}");
            warnings.extend(Some(warning).filter(|warning| !warnings.contains(warning)));
            lineage[1..].iter().find_map(|backup| read(backup).ok())
        }
    };
    lineages.filter_map(last_readable).unzip()
}

impl fmt::Display for Loss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { number, characters, accounts, undo, .. } = self;
        write!(f, "Backup {number} was taken at {}. ", timestamp(self.taken_ms))?;
        writeln!(f, "A world restored from it loses everything after that.")?;
        if let Some(until_ms) = self.until_ms {
            let seconds = until_ms.saturating_sub(self.taken_ms) / 1000;
            write!(f, "  at least {} h {} min {} s of play", seconds / 3600, seconds / 60 % 60, seconds % 60)?;
            writeln!(f, ", up to {}", timestamp(until_ms))?;
        }
        if self.compared_with.is_some() || *accounts > 0 {
            writeln!(f, "  {characters} new characters and {accounts} new accounts")?;
        }
        let changes = [
            ("Characters erased since", self.erased_characters, undo.undo_erasures, "--undo-erasures"),
            ("Accounts erased since", self.erased_accounts, undo.undo_erasures, "--undo-erasures"),
            ("Deletions requested or withdrawn since", self.deletions, undo.undo_erasures, "--undo-erasures"),
            ("Bans issued or lifted since", self.bans, undo.undo_bans, "--undo-bans"),
            ("Mutes issued or lifted since", self.mutes, undo.undo_bans, "--undo-bans"),
            ("Staff access revoked since", self.revoked_staff, undo.undo_bans, "--undo-bans"),
            ("Characters renamed by game masters since", self.renames, undo.undo_bans, "--undo-bans"),
            ("Passwords or links changed since", self.passwords, undo.undo_passwords, "--undo-passwords"),
        ];
        for (what, count, is_undone, flag) in changes {
            match count {
                0 => {}
                _ if is_undone => writeln!(f, "{what}: {count}. This is UNDONE, because of {flag}.")?,
                _ => writeln!(f, "{what}: {count}. This is applied again, unless you add {flag}.")?,
            }
        }
        for Placeholder { character, taken, name } in &self.renamed_to_placeholder {
            write!(f, "Another character is called {taken:?} in this backup, so character {character} becomes ")?;
            writeln!(f, "{name:?}. Choose a name for it with `admin player rename`.")?;
        }
        match self.compared_with {
            Some(later) => write!(f, "Later backups are kept. Nothing after backup {later} is known. ")?,
            None => f.write_str("There is no later backup to compare with. ")?,
        }
        f.write_str("Repeat any later erasures, bans, mutes, renames and revocations of staff access. ")?;
        f.write_str("A password that was changed later works again.")
    }
}
