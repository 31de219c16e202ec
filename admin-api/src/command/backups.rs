//! The command `backup`. Its subcommands need no cluster, and are in `backup_store.rs`.

use std::io::Write;
use std::num::NonZeroUsize;
use std::path::PathBuf;

use clap::Args;
use futures::future::join_all;
use marchland_types::text;

use super::backup_store::BackupCommand;
use super::endpoint::EndpointArgs;
use super::operations::{Ended, Terminal};
use super::{CommandError, Outcome};
use crate::backup::{self, BackupError, Destination, Made, Origin, PublicKeys, Retention, Shelf};
use crate::client::{AdminNode, EndpointError};
use crate::jobs;

#[derive(Clone, Debug, Args)]
pub(super) struct BackupArgs {
    /// Folder, or s3://BUCKET/PREFIX. Data that earlier backups there already contain is not written again. [default: a
    /// node writes the backup to the destination in its configuration]
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Encrypt the backup to this public key from `backup keygen`. Repeat it for further keys. [default: the keys in
    /// backup.pub, next to the profile]
    #[arg(long, value_name = "KEY", requires = "out")]
    encrypt_to: Vec<String>,
    /// Do not encrypt the backup, although the world has a key. It contains addresses and password hashes.
    #[arg(long, requires = "out", conflicts_with = "encrypt_to")]
    unencrypted: bool,
    /// After the backup, keep only the newest COUNT backups of this world. Scheduled ones are not affected.
    #[arg(long, value_name = "COUNT", requires = "out")]
    keep: Option<NonZeroUsize>,
    #[command(subcommand)]
    pub(super) command: Option<BackupCommand>,
}

impl<W: Write> Terminal<'_, W> {
    pub(super) async fn backup(&mut self, args: &BackupArgs, endpoint: &EndpointArgs) -> Ended {
        let made = match &args.out {
            Some(out) => {
                let keys = if args.encrypt_to.is_empty() && !args.unencrypted {
                    self.keys_of_world(endpoint).await?
                } else {
                    PublicKeys::parse(&args.encrypt_to).map_err(BackupError::from)?
                };
                let (shelf, retention) =
                    (Shelf::at(out).with_progress(!self.json), args.keep.map_or(Retention::All, Retention::Newest));
                let destination = Destination { shelf, keys, retention };
                jobs::run_in_tool(self.cluster, destination.back_up(self.cluster, Origin::Command)).await?
            }
            None => backup::request_as(self.cluster, Some(String::new())).await?,
        };
        self.print(
            &made,
            if args.out.is_some() { |it| backed_up(it, "sound") } else { |it| backed_up(it, "replicas agree") },
        )?;
        Ok(if made.flaw().is_none() && made.not_removed.is_none() { Outcome::Well } else { Outcome::Wrong })
    }

    /// The keys that `init` has left next to the profile, if any. Nodes report only a fingerprint of theirs.
    async fn keys_of_world(&self, endpoint: &EndpointArgs) -> Result<PublicKeys, CommandError> {
        let file = endpoint.profile()?.map(|profile| profile.file("backup.pub")).filter(|file| file.exists());
        let mut keys = PublicKeys::default();
        if let Some(path) = &file {
            let text = text::read(path).map_err(|error| EndpointError::Unreadable { path: path.clone(), error })?;
            let names = Vec::from_iter(text.split_whitespace().map(str::to_owned));
            keys = PublicKeys::parse(&names).map_err(BackupError::from)?;
        }
        let statuses = join_all(self.cluster.nodes.iter().map(AdminNode::status)).await;
        let schedules = statuses.into_iter().filter_map(|status| status.ok()?.backup);
        let in_use = Vec::from_iter(schedules.filter(|it| it.is_encrypted).map(|it| it.keys));
        // The file may be from before a change of keys, and its secret key gone.
        if !in_use.is_empty() && !in_use.contains(&keys.fingerprint()) {
            return Err(BackupError::NoKeys.into());
        }
        if let Some(path) = file
            && !self.json
        {
            eprintln!("encrypting to the keys in {}", path.display());
        }
        Ok(keys)
    }
}

fn backed_up(made: &Made, checked: &str) -> String {
    let Made { backup, cut, groups, characters, accounts, bytes, new_bytes, sound, other_backups, not_removed, .. } =
        made;
    let verdict =
        if *sound { checked } else { "the world is NOT SOUND: see `marchland verify`. No backup was removed" };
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
             `backup list` and `backup delete`\n"
        );
    }
    text.extend(not_removed.iter().map(|why| format!("the backup is complete, but cleaning up failed: {why}\n")));
    text
}
