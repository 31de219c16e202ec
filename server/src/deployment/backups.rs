//! The backups of a new deployment. They are always encrypted, because they hold the hashes of passwords.

use anyhow::{Context, ensure};
use clap::Args;
use marchland_admin::backup::{PublicKeys, make_key_pair};
use toml::Value;

use super::node_folder::{Template, set};
use crate::config::BackupConfig;

pub(super) const SECRET_KEY: &str = "backup.key";
/// One on each line. They stay in the folder when the secret key is moved to a safer place.
pub(super) const PUBLIC_KEYS: &str = "backup.pub";

/// Where and how the world backs itself up.
#[derive(Args, Clone, Debug)]
pub(super) struct BackupArgs {
    /// Back up to s3://BUCKET/PREFIX, or to a folder that all nodes have mounted. [default: the first node's disk]
    #[arg(long, value_name = "URL")]
    backup_to: Option<String>,
    /// How often to back up. [default: 1m]
    #[arg(long, value_name = "TIME")]
    backup_every: Option<String>,
    /// Encrypt the backups to this public key. Repeat it for further keys. [default: that of a new backup.key]
    #[arg(long, value_name = "KEY")]
    backup_encrypt_to: Vec<String>,
    /// Set up no backups, because you take them yourself. `health` reports it if there is no recent one.
    #[arg(long, conflicts_with_all = ["backup_to", "backup_every", "backup_encrypt_to"])]
    no_backups: bool,
}

impl BackupArgs {
    /// Returns the files for the operator's folder.
    pub(super) fn apply(
        &self,
        is_in_kubernetes: bool,
        template: &mut Template,
    ) -> anyhow::Result<Vec<(&'static str, String)>> {
        let mut files = Vec::new();
        if self.no_backups {
            return Ok(files);
        }
        let mut backup = BackupConfig { encrypt_to: self.backup_encrypt_to.clone(), ..BackupConfig::default() };
        if backup.encrypt_to.is_empty() {
            let (secret, public) = make_key_pair();
            backup.encrypt_to.push(public);
            files.push((SECRET_KEY, secret));
        }
        files.push((PUBLIC_KEYS, backup.encrypt_to.join("\n") + "\n"));
        backup.every = self.backup_every.clone().unwrap_or(backup.every);
        match &self.backup_to {
            Some(to) => {
                ensure!(
                    !is_in_kubernetes || to.starts_with("s3://"),
                    "in Kubernetes, --backup-to must be s3://BUCKET/PREFIX"
                );
                ensure!(
                    to.starts_with('/') || to.contains(':'),
                    "--backup-to must be s3://BUCKET/PREFIX, or the absolute path of a folder that all nodes have \
                     mounted"
                );
                backup.to = to.into();
            }
            None if is_in_kubernetes => {
                ensure!(self.backup_every.is_none(), "in Kubernetes, --backup-every needs --backup-to");
                // The chart has a job for them.
                PublicKeys::parse(&backup.encrypt_to).context("--backup-encrypt-to")?;
                return Ok(files);
            }
            None => {
                backup.to = "backups".into();
                backup.local = true;
            }
        }
        set(&mut template.settings, "backup", Some(Value::try_from(backup)?));
        Ok(files)
    }
}
