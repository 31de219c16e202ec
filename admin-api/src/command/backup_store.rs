//! The subcommands of `backup`. They work on a folder or a bucket, and need no cluster.

use std::collections::BTreeSet;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{ArgGroup, Args, Subcommand};
use marchland_types::text::printable;
use serde::Serialize;
use serde_json::json;

use super::operations::Ended;
use super::output::{put, table};
use super::{CommandError, Outcome};
use crate::backup::{
    Backup, Condition, Effort, Fork, History, Manifest, Member, Origin, Shelf, ShelfError, Source, generate_key,
    now_ms, parse_time, timestamp,
};
use crate::health::backups::numbered;

const LOCK_TRIES: u32 = 300;
const LOCK_PAUSE: Duration = Duration::from_millis(200);

#[derive(Clone, Debug, Subcommand)]
pub(super) enum BackupCommand {
    /// List the backups in a folder or a bucket, and whether they are intact. This needs no cluster and no secret key.
    #[command(after_help = "Example:\n  marchland admin backup list --from backups\n\n\
        Exit code 0: listed. 1: the folder or a manifest cannot be read.")]
    List {
        /// Folder with backups, or s3://BUCKET/PREFIX.
        #[arg(long, value_name = "DIR", visible_alias = "out")]
        from: PathBuf,
    },
    /// Read every file of every backup now, and compare it with its checksum. This needs no secret key.
    #[command(after_help = "Example:\n  marchland admin backup check --from backups\n\n\
        Exit code 0: no damage was found. 1: a backup is damaged, has vanished or cannot be read.")]
    Check {
        /// Folder with backups, or s3://BUCKET/PREFIX.
        #[arg(long, value_name = "DIR")]
        from: PathBuf,
    },
    /// Delete backups, and free the files that only they use. Without --yes, this only shows them.
    #[command(after_help = "Example:\n  marchland admin backup delete --from backups --before '40 days ago' --yes")]
    Delete(DeleteArgs),
    /// Bring back the files that were deleted from a bucket with versioning.
    #[command(after_help = "Example:\n  marchland admin backup undelete --from s3://studio/live --since '2 hours ago'")]
    Undelete {
        /// s3://BUCKET/PREFIX.
        #[arg(long, value_name = "URL")]
        from: PathBuf,
        /// A time before the deletion. Backups that expired earlier stay deleted.
        #[arg(long, value_name = "TIME", value_parser = parse_time)]
        since: u64,
    },
    /// Create a key pair for encrypted backups, and print the public key. Keep the file away from the nodes.
    #[command(after_help = "Example:\n  marchland admin backup keygen --out backup.key")]
    Keygen {
        /// New file for the secret key.
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
    },
}

#[derive(Clone, Debug, Args)]
#[command(group = ArgGroup::new("which").args(["numbers", "before", "damaged", "branch_of"]).required(true))]
pub(super) struct DeleteArgs {
    /// Folder with backups, or s3://BUCKET/PREFIX.
    #[arg(long, value_name = "DIR")]
    from: PathBuf,
    /// Numbers from `backup list`.
    #[arg(value_name = "NUMBER")]
    numbers: Vec<u32>,
    /// The backups of all worlds from before this time, except the last intact one of each world.
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    before: Option<u64>,
    /// The backups that are damaged. Those that have vanished are no longer reported.
    #[arg(long)]
    damaged: bool,
    /// The backups with the same world, lineage and machines as this one, such as those of a rehearsal.
    #[arg(long, value_name = "NUMBER")]
    branch_of: Option<u32>,
    /// Really delete them.
    #[arg(long)]
    yes: bool,
}

impl BackupCommand {
    pub(super) fn run(&self, json: bool, out: &mut impl Write) -> Ended {
        let shelf = |from: &Path| Shelf::at(from).with_patience().with_progress(!json);
        match self {
            Self::List { from } => return list(&shelf(from), Effort::List, json, out),
            Self::Check { from } => return list(&shelf(from), Effort::Full, json, out),
            Self::Delete(args) => return args.run(&shelf(&args.from), json, out),
            Self::Undelete { from, since } => {
                // Stores record deletions to the second.
                let files = shelf(from).undelete(since / 1000 * 1000).map_err(CommandError::Store)?;
                put(out, json, &json!({ "files": files }), |_| format!("brought back {files} files\n"))?;
            }
            Self::Keygen { out: file } => {
                let key = generate_key(file).map_err(|error| CommandError::Keygen(file.clone(), error))?;
                put(out, json, &json!({ "public_key": key }), |_| format!("{key}\n"))?;
            }
        }
        Ok(Outcome::Well)
    }
}

impl DeleteArgs {
    fn run(&self, shelf: &Shelf, json: bool, out: &mut impl Write) -> Ended {
        let all = shelf.readable().map_err(CommandError::List)?;
        let numbers = self.select(shelf, &all).map_err(CommandError::Store)?;
        if self.yes {
            delete(shelf, &numbers).map_err(CommandError::Store)?;
        }
        let latest = BTreeSet::from_iter(History::new(&all).latest(|_| true).iter().map(|backup| backup.number));
        let mark = |number: &u32| if latest.contains(number) { " (THE LATEST of its world or branch)" } else { "" };
        let describe = |number: &u32| match all.binary_search_by_key(number, |(number, _)| *number) {
            Ok(index) => format!("{}{}\n", Backup { number: *number, manifest: &all[index].1 }, mark(number)),
            Err(_) => format!("backup {number}, whose manifest is damaged or gone\n"),
        };
        let result = match self.yes {
            _ if numbers.is_empty() => "no backup matches",
            true => "These backups were deleted.",
            false => "Nothing was deleted. To delete these backups, add --yes.",
        };
        let text = format!("{}{result}\n", String::from_iter(numbers.iter().map(describe)));
        put(out, json, &json!({ "backups": numbers, "deleted": self.yes }), |_| text.clone())?;
        Ok(if self.yes || numbers.is_empty() { Outcome::Well } else { Outcome::Wrong })
    }

    fn select(&self, shelf: &Shelf, all: &[(u32, Manifest)]) -> Result<BTreeSet<u32>, ShelfError> {
        let history = History::new(all);
        let report = shelf.scrub(Effort::List, now_ms())?;
        if let Some(before_ms) = self.before {
            let is_usable = |number| !matches!(report.backups.get(&number), Some(Condition::Damaged { .. }));
            let latest = BTreeSet::from_iter(history.latest(is_usable).iter().map(|backup| backup.number));
            let older =
                all.iter().filter(|(number, it)| it.taken_ms < before_ms / 1000 * 1000 && !latest.contains(number));
            return Ok(older.map(|(number, _)| *number).collect());
        }
        if let Some(number) = self.branch_of {
            return Ok(history.same_branch(number).iter().map(|backup| backup.number).collect());
        }
        if self.damaged {
            return Ok(report.damaged().map(|(number, _)| number).chain(report.vanished.iter().copied()).collect());
        }
        match self.numbers.iter().find(|it| !report.backups.contains_key(it) && !report.vanished.contains(it)) {
            Some(unknown) => Err(ShelfError::NoSuchBackup(self.from.clone(), *unknown)),
            None => Ok(self.numbers.iter().copied().collect()),
        }
    }
}

/// Waits while a node writes a backup to the folder.
fn delete(shelf: &Shelf, numbers: &BTreeSet<u32>) -> Result<(), ShelfError> {
    for _ in 0..LOCK_TRIES {
        match shelf.delete(numbers, now_ms()) {
            Err(ShelfError::InUse(_)) => std::thread::sleep(LOCK_PAUSE),
            result => return result,
        }
    }
    Err(ShelfError::InUse(shelf.location().into()))
}

#[derive(Serialize)]
#[serde(untagged)]
enum Row<'a> {
    Read {
        backup: u32,
        source: Source,
        taken_ms: u64,
        members: &'a [Member],
        cut: u64,
        characters: u64,
        sound: bool,
        lacks_accounts: bool,
        origin: Origin,
        encrypted: bool,
        identity: Option<&'a str>,
        forked_from: Option<&'a Fork>,
        #[serde(flatten)]
        condition: &'a Condition,
    },
    Unreadable {
        backup: u32,
        error: String,
    },
}

const COLUMNS: [&str; 11] =
    ["backup", "taken", "cluster", "world", "id", "lineage", "nodes", "cut", "characters", "verdict", "files"];

fn cells(number: u32, manifest: &Manifest, condition: &Condition) -> [String; 11] {
    let source = manifest.source();
    let mut verdict = String::from(match manifest.origin {
        _ if !manifest.sound => "NOT SOUND",
        Origin::Command => "sound",
        Origin::Schedule => "replicas agree",
        Origin::Request => "replicas agree, on request",
    });
    verdict.extend(manifest.lacks_accounts.as_ref().map(|_| ", WITHOUT ACCOUNTS"));
    verdict.extend(manifest.encrypted_to.iter().map(|key| format!(", encrypted to {key:.12}…")));
    [
        number.to_string(),
        manifest.taken(),
        source.cluster.unwrap_or("not recorded".into()),
        format!("{}{}", source.name, if manifest.is_copy { " (copy)" } else { "" }),
        source.id.to_string(),
        source.lineage.unwrap_or("not recorded".into()),
        Vec::from_iter(manifest.members.iter().map(|member| member.node.to_string())).join(","),
        manifest.cut.to_string(),
        manifest.characters.to_string(),
        verdict,
        match condition {
            Condition::Intact { checked_ms } => format!("intact, all checked since {}", timestamp(*checked_ms)),
            Condition::Damaged { .. } => "DAMAGED".into(),
            Condition::Unchecked => "present, not checked".into(),
        },
    ]
    .map(|cell| printable(&cell))
}

fn list(shelf: &Shelf, effort: Effort, json: bool, out: &mut impl Write) -> Ended {
    let report = shelf.scrub(effort, now_ms()).map_err(CommandError::List)?;
    let all = shelf.summaries().map_err(CommandError::List)?;
    let mut rows = Vec::new();
    let mut lines = table(&COLUMNS);
    let mut readable = Vec::new();
    let mut problems = Vec::new();
    for (backup, manifest) in &all {
        match (manifest, report.backups.get(backup)) {
            (Ok(manifest), Some(condition)) => {
                lines.add_row(cells(*backup, manifest, condition));
                readable.push((*backup, manifest.clone()));
                if let Condition::Damaged { damage } = condition {
                    problems.push(format!("backup {backup} is damaged: {damage}"));
                }
                rows.push(Row::Read {
                    backup: *backup,
                    source: manifest.source(),
                    taken_ms: manifest.taken_ms,
                    members: &manifest.members,
                    cut: manifest.cut,
                    characters: manifest.characters,
                    sound: manifest.sound,
                    lacks_accounts: manifest.lacks_accounts.is_some(),
                    origin: manifest.origin,
                    encrypted: !manifest.encrypted_to.is_empty(),
                    identity: manifest.identity.as_deref(),
                    forked_from: manifest.forks.last(),
                    condition,
                });
            }
            // It was written during the check.
            (Ok(_), None) => {}
            (Err(error), _) => {
                problems.push(format!("backup {backup} cannot be read: {error}"));
                rows.push(Row::Unreadable { backup: *backup, error: error.to_string() });
            }
        }
    }
    if !report.vanished.is_empty() {
        problems.push(format!("{} vanished", numbered(&Vec::from_iter(report.vanished.iter().copied()))));
    }
    let is_well = match effort {
        Effort::List => all.iter().all(|(_, manifest)| manifest.is_ok()),
        Effort::Paced | Effort::Full => problems.is_empty() && !rows.is_empty(),
    };
    if effort == Effort::Full {
        let vanished = |backup: &u32| Row::Unreadable { backup: *backup, error: "it has vanished".into() };
        rows.extend(report.vanished.iter().map(vanished));
    }
    let mut text = format!("{lines}\n");
    text.extend(History::new(&readable).latest(|_| true).iter().map(|backup| format!("latest: {backup}\n")));
    text.extend(problems.iter().map(|problem| format!("{problem}\n")));
    text.extend(report.not_saved.iter().map(|error| format!("these results could not be stored: {error}\n")));
    text.extend(all.is_empty().then_some("there are no backups here\n"));
    put(out, json, &rows, |_| text.clone())?;
    Ok(if is_well { Outcome::Well } else { Outcome::Wrong })
}
