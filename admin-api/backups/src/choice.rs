//! The options by which a command chooses a backup to read.

use std::path::PathBuf;

use clap::Args;

use crate::checks::checks_name;
use crate::selection::{Undecided, select};
use crate::{Backup, History, Manifest, Shelf, ShelfError, Source, Wanted, parse_time, timestamp};

/// Where a backup is, and which one is meant.
#[derive(Args, Clone, Debug)]
pub struct BackupChoice {
    /// Folder with backups, or s3://BUCKET/PREFIX.
    #[arg(long, value_name = "DIR")]
    pub from: PathBuf,
    /// Number of the backup. [default: the newest of this world, or of the folder's only world]
    #[arg(long, value_name = "NUMBER")]
    pub backup: Option<u32>,
    /// Take the last backup up to this time, such as 2027-01-31T14:05:00Z, '2027-01-31 15:05+01:00' or '2h ago'.
    #[arg(long, value_name = "TIME", value_parser = parse_time, conflicts_with = "backup")]
    pub at: Option<u64>,
    /// File with the secret key of an encrypted backup.
    #[arg(long, value_name = "FILE")]
    pub identity: Option<PathBuf>,
}

impl BackupChoice {
    /// Returns the backup with its number, once it is known that the key fits.
    pub fn open(&self, world: Option<&Source>, shows_progress: bool) -> Result<(Shelf, u32, Manifest), ShelfError> {
        self.open_for(world.map_or(Wanted::Any, Wanted::Configured), shows_progress)
    }

    /// Like [`Self::open`], but also for a running world.
    pub fn open_for(&self, wanted: Wanted<'_>, shows_progress: bool) -> Result<(Shelf, u32, Manifest), ShelfError> {
        let shelf = Shelf::at(&self.from).with_patience().with_progress(shows_progress);
        let shelf = shelf.with_identity(self.identity.as_deref())?;
        let number = self.backup.map_or_else(|| shelf.choose_at(wanted, self.at), Ok)?;
        let manifest = shelf.manifest(number)?;
        shelf.check_key(&manifest).map(|()| (shelf, number, manifest))
    }
}

impl Shelf {
    /// The backup to restore when none is named: the newest of the wanted world, or else of the folder's only world.
    pub fn choose(&self, wanted: Option<&Source>) -> Result<u32, ShelfError> {
        self.choose_at(wanted.map_or(Wanted::Any, Wanted::Configured), None)
    }

    /// The same among the backups up to a Unix time.
    pub(crate) fn choose_at(&self, wanted: Wanted<'_>, at_ms: Option<u64>) -> Result<u32, ShelfError> {
        let mut readable = Vec::new();
        let mut unreadable = Vec::new();
        for (number, manifest) in self.summaries()? {
            match manifest {
                Ok(manifest) => readable.push((number, manifest)),
                Err(error) => unreadable.push((number, error)),
            }
        }
        let location = self.location.clone();
        let describe = |backups: Vec<Backup<'_>>| backups.iter().map(ToString::to_string).collect();
        let chosen = select(&readable, wanted, at_ms).map_err(|undecided| match undecided {
            Undecided::Worlds(backups) => ShelfError::SeveralWorlds(location, describe(backups)),
            Undecided::Times(backups) => ShelfError::SeveralTimes(location, describe(backups)),
            Undecided::None(Some(oldest)) => {
                ShelfError::NoneBefore(location, timestamp(at_ms.unwrap_or(0)), oldest.manifest.taken())
            }
            Undecided::None(None) => unreadable.pop().map_or(ShelfError::Empty(location), |(_, error)| error),
        })?;

        // A backup that is unreadable or gone may be the one that is meant.
        let later = History::new(&readable).after(chosen.number);
        let next = later.iter().map(|it| it.number).filter(|number| *number > chosen.number).min();
        let may_be_meant = |number: &u32| *number > chosen.number && next.is_none_or(|next| *number < next);
        if let Some((_, error)) = unreadable.into_iter().rfind(|(number, _)| may_be_meant(number)) {
            return Err(ShelfError::Doubtful(Box::new(error), chosen.to_string()));
        }
        let mut names = vec![chosen.manifest.source().name];
        if let Wanted::Configured(world) = wanted {
            names.push(world.name.clone());
        }
        for (file, lost) in self.losses()? {
            let meant = if file == checks_name(chosen.manifest) {
                lost.expected.into_iter().rfind(may_be_meant)
            } else {
                // A world whose manifests are all gone was not among the candidates.
                let is_unseen = || readable.iter().all(|(_, manifest)| checks_name(manifest) != file);
                if names.contains(&lost.world) && is_unseen() { lost.expected.last().copied() } else { None }
            };
            if let Some(number) = meant {
                return Err(ShelfError::Vanished(self.location.clone(), number, chosen.to_string()));
            }
        }
        Ok(chosen.number)
    }
}
