//! The commands `backup` and `backup list`.

use std::io::Write;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use serde::Serialize;

use super::operations::{Ended, Terminal};
use super::output::{put, table};
use super::{CommandError, Outcome};
use crate::backup::{Made, Member, Shelf, Source, back_up};

#[derive(Clone, Debug, Args)]
#[command(subcommand_negates_reqs = true)]
pub(super) struct BackupArgs {
    /// Backup folder. Data that earlier backups in this folder already contain is not written again.
    #[arg(long, value_name = "DIR", required = true)]
    out: Option<PathBuf>,
    /// After the backup, keep only the newest COUNT backups of this world.
    #[arg(long, value_name = "COUNT")]
    keep: Option<NonZeroUsize>,
    #[command(subcommand)]
    pub(super) command: Option<BackupCommand>,
}

#[derive(Clone, Debug, Subcommand)]
pub(super) enum BackupCommand {
    /// List the backups in a folder. This needs no running cluster and no credentials.
    #[command(after_help = "Example:\n  marchland admin backup list --from backups\n\n\
        Exit code 0: listed. 1: the folder or a manifest cannot be read.")]
    List {
        /// Backup folder.
        #[arg(long, value_name = "DIR", visible_alias = "out")]
        from: PathBuf,
    },
}

impl<W: Write> Terminal<'_, W> {
    pub(super) async fn backup(&mut self, args: &BackupArgs) -> Ended {
        // clap requires the folder here.
        let made = back_up(self.cluster, &args.out.clone().unwrap_or_default(), args.keep).await?;
        self.print(&made, backed_up)?;
        Ok(if made.sound && made.not_removed.is_none() { Outcome::Well } else { Outcome::Wrong })
    }
}

fn backed_up(made: &Made) -> String {
    let Made { backup, cut, groups, characters, accounts, bytes, new_bytes, sound, other_backups, not_removed, .. } =
        made;
    let verdict =
        if *sound { "sound" } else { "the world is NOT SOUND: see `marchland verify`. No backup was removed" };
    let accounts = if *accounts == 0 { String::new() } else { format!(" {accounts} accounts,") };
    let mut text = format!(
        "backup {backup} at cut {cut}: {groups} groups, {characters} characters,{accounts} {bytes} bytes, {new_bytes} \
         new; {verdict}\n"
    );
    if let Some(why) = &made.lacks_accounts {
        text += &format!("this backup LACKS THE ACCOUNTS, so no older backup was removed: {why}\n");
    }
    if *other_backups > 0 {
        text += &format!(
            "backups of other worlds, lineages or earlier versions, which --keep does not remove: {other_backups}; see \
             `backup list`\n"
        );
    }
    text.extend(not_removed.iter().map(|why| format!("the backup is complete, but cleaning up failed: {why}\n")));
    text
}

#[derive(Serialize)]
#[serde(untagged)]
enum Row {
    Read {
        backup: u32,
        source: Source,
        taken_ms: u64,
        members: Vec<Member>,
        cut: u64,
        characters: u64,
        sound: bool,
        lacks_accounts: bool,
    },
    Unreadable {
        backup: u32,
        error: String,
    },
}

pub(super) fn list(folder: &Path, json: bool, out: &mut impl Write) -> Ended {
    let mut rows = Vec::new();
    let mut lines =
        table(&["backup", "taken", "cluster", "world", "id", "lineage", "nodes", "cut", "characters", "verdict"]);
    let mut errors = String::new();
    for (backup, manifest) in Shelf::at(folder).list().map_err(CommandError::List)? {
        rows.push(match manifest {
            Ok(manifest) => {
                let (source, taken_ms) = (manifest.source(), manifest.taken_ms);
                let (cut, characters, sound) = (manifest.cut, manifest.characters, manifest.sound);
                let lacks_accounts = manifest.lacks_accounts.is_some();
                let verdict = if lacks_accounts { "sound, WITHOUT ACCOUNTS" } else { "sound" };
                let nodes: Vec<_> = manifest.members.iter().map(|member| member.node.to_string()).collect();
                lines.add_row([
                    backup.to_string().as_str(),
                    &manifest.taken(),
                    source.cluster.as_deref().unwrap_or("not recorded"),
                    &format!("{}{}", source.name, if manifest.is_copy { " (copy)" } else { "" }),
                    &source.id.to_string(),
                    source.lineage.as_deref().unwrap_or("not recorded"),
                    &nodes.join(","),
                    &cut.to_string(),
                    &characters.to_string(),
                    if sound { verdict } else { "NOT SOUND" },
                ]);
                Row::Read {
                    backup,
                    source,
                    taken_ms,
                    members: manifest.members,
                    cut,
                    characters,
                    sound,
                    lacks_accounts,
                }
            }
            Err(error) => {
                errors += &format!("backup {backup} cannot be read: {error}\n");
                Row::Unreadable { backup, error: error.to_string() }
            }
        });
    }
    put(out, json, &rows, |_| format!("{lines}\n{errors}"))?;
    Ok(if errors.is_empty() { Outcome::Well } else { Outcome::Wrong })
}
