//! Decides what a restore means: whether it makes a copy, which machines the world has now, and whose accounts it
//! takes.

use std::collections::BTreeSet;
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use clap::Args;
use futures::future::join_all;
use marchland_admin::backup::{History, Manifest, Member, Shelf, Source};
use marchland_proto::cluster::Stage;
use marchland_proto::net::{Callee, ClusterSecurity, TokioTransport, Transport};
use marchland_storage::disk::RealDisk;
use marchland_storage::folder::FolderOwner;
use marchland_types::NodeId;
use tokio::time::timeout;

use super::configured;
use crate::command::block_on;
use crate::config::{NodeConfig, Outside};
use crate::node::note;
use crate::node::revival::{AccountSource, LastKnown, RestorePlan};
use crate::up::layout::is_cluster_of_up;

const ANSWER_WITHIN: Duration = Duration::from_secs(2);

#[derive(Args, Clone, Debug)]
pub(super) struct Choices {
    /// Keep the current accounts instead of restoring them. DIR is an old data folder of a node that hosted the realm,
    /// or a copy of it. Repeat for a majority of those nodes.
    #[arg(long, value_name = "DIR", requires = "config")]
    keep_accounts: Vec<PathBuf>,
    /// Accept the folders of only a minority, or from before an earlier restore. They may lack accounts.
    #[arg(long, requires = "keep_accounts")]
    accept_loss: bool,
    /// Set the accounts of all worlds to those in this backup, which can be of any world of the cluster.
    #[arg(long, value_name = "NUMBER", conflicts_with = "keep_accounts")]
    accounts_of_backup: Option<u32>,
    /// The nodes of the restored world. [default: the configured members, updated to the world's current machines]
    #[arg(long, value_name = "NODE,…", value_delimiter = ',', requires = "config")]
    nodes: Vec<u32>,
    /// Make a copy, which uses none of the original's outside systems. This is the default under another world name,
    /// while the original runs elsewhere, and with --data unless the original also ran under `up`.
    #[arg(long)]
    copy: bool,
    /// Take the original's place even in those cases, with its webhooks, background tasks and realm.
    #[arg(long, conflicts_with = "copy")]
    take_over: bool,
}

impl Choices {
    /// The parser waives an option's need for `--config` beside `--data`, because those two conflict.
    pub(super) fn check_for_up(&self) -> anyhow::Result<()> {
        ensure!(
            self.nodes.is_empty(),
            "--nodes selects among the machines of --config, but --data creates a new cluster with one node for each \
             replica, three by default: leave out --nodes"
        );
        Ok(())
    }

    /// The plan for a new cluster of `up`. It replaces only a stopped cluster of `up`, under the same `name`.
    pub(super) fn plan_for_up(&self, name: Option<&str>, backup: &Manifest) -> RestorePlan {
        let is_stopped = |Member { grpc, .. }: &Member| {
            grpc.parse().is_ok_and(|address| TcpStream::connect_timeout(&address, ANSWER_WITHIN).is_err())
        };
        let replaces = !(self.copy || backup.is_copy)
            && backup.cluster.as_deref().is_some_and(is_cluster_of_up)
            && name.is_none_or(|name| name == backup.source().name)
            && backup.members.iter().all(is_stopped);
        RestorePlan { is_copy: !(self.take_over || replaces), ..RestorePlan::default() }
    }

    /// The plan for a configured node, except for the accounts.
    pub(super) fn plan(
        &self,
        (file, config): (&Path, &NodeConfig),
        shelf: &Shelf,
        (number, backup): (u32, &Manifest),
    ) -> anyhow::Result<RestorePlan> {
        let mut plan = RestorePlan { is_copy: !self.take_over, nodes: self.nodes.clone(), ..RestorePlan::default() };
        let (target, all) = (configured(config), shelf.readable()?);
        let is_other = self.copy || backup.source().is_named_otherwise(&target) || runs_elsewhere(config, backup)?;
        plan.is_copy &= is_other || backup.is_copy;
        // A copy can have the original's names, but not its machines or its other worlds.
        let is_target = |it: &&Manifest| !it.source().is_named_otherwise(&target) && it.is_copy == plan.is_copy;
        let later = History::new(&all).after(number);
        let own = later.iter().map(|it| it.manifest).chain([backup]).find(is_target);
        let newest = own.or_else(|| all.iter().map(|(_, it)| it).rfind(is_target));
        let noted = note::last_known(file, config);
        plan.is_noted = noted.is_some();
        plan.last_known = noted.unwrap_or_else(|| from_backups(newest.unwrap_or(backup), &all));
        if plan.is_copy {
            config.check_for_copy()?;
        }
        if plan.is_copy && is_other {
            // On the original's own machine, it would still replace the accounts of the other worlds.
            let LastKnown { mut other_worlds, members, .. } = plan.last_known;
            other_worlds.retain(|_| is_among(config, &members));
            plan.last_known = LastKnown { other_worlds, ..LastKnown::default() };
        }
        Ok(plan)
    }

    /// Refuses to guess if a forgotten `init --cluster` could turn production into a copy, which takes no backups.
    pub(super) fn check_intent(&self, config: &NodeConfig, backup: &Manifest) -> anyhow::Result<()> {
        let is_decided = self.copy || self.take_over || backup.is_copy;
        let would_lack_backups = config.backup.is_some() && !config.copy_may_use.contains(&Outside::Backups);
        let (source, target) = (backup.source(), configured(config));
        let is_ambiguous = source.name == target.name && source.is_named_otherwise(&target);
        ensure!(
            is_decided || !would_lack_backups || !is_ambiguous || runs_elsewhere(config, backup)?,
            "the backup is of {source}, but the configuration is for {target}. Choose what to make of it:\n  \
             --take-over   the world itself, which continues here\n  \
             --copy        a copy, without backups, webhooks and background tasks"
        );
        Ok(())
    }

    pub(super) fn names_accounts(&self) -> bool {
        self.accounts_of_backup.is_some() || !self.keep_accounts.is_empty()
    }

    /// Refuses to choose if that could cost players their accounts.
    pub(super) fn accounts(
        &self,
        config: Option<&NodeConfig>,
        plan: &RestorePlan,
        shelf: &Shelf,
        (number, backup): (u32, &Manifest),
    ) -> anyhow::Result<AccountSource> {
        if !config.is_none_or(owns_realm) {
            ensure!(
                !self.names_accounts(),
                "another world's nodes store the accounts, so restoring this world leaves them alone"
            );
            return Ok(AccountSource::Same);
        }
        if let Some(chosen) = self.accounts_of_backup {
            let other =
                shelf.manifest(chosen).context("--accounts-of-backup needs a number from `admin backup list`")?;
            let is_related = (&other.cluster, other.is_copy) == (&backup.cluster, backup.is_copy);
            ensure!(is_related, "backup {chosen} is of another cluster, or of a copy: {}", other.source());
            ensure!(other.lacks_accounts.is_none() || chosen == number, "backup {chosen} lacks the accounts");
            return Ok(AccountSource::Backup(Box::new(other)));
        }
        if !self.keep_accounts.is_empty() {
            let paths = self.keep_accounts.iter().map(|path| data_folder(path)).collect::<Result<BTreeSet<_>, _>>()?;
            return Ok(AccountSource::Folders { paths: Vec::from_iter(paths), accept_loss: self.accept_loss });
        }
        let has_accounts = backup.accounts.is_some() || config.is_some_and(|it| it.built_in_accounts.is_some());
        let problem = match &plan.last_known.other_worlds[..] {
            _ if backup.lacks_accounts.is_some() => {
                format!("backup {number} lacks the accounts, because the realm was down")
            }
            others @ [_, ..] if has_accounts => format!("this world's nodes also store the accounts of {others:?}"),
            _ => return Ok(AccountSource::Same),
        };
        let all = shelf.readable()?;
        let usable = related(backup, &all).filter(|(_, other)| other.accounts.is_some());
        let (newest, manifest) = usable.last().map_or((number, backup), |(n, it)| (*n, it));
        let may_be_staging = !plan.is_copy && config.is_some_and(|config| has_moved(config, backup));
        let or_copy = if may_be_staging { "\nFor a staging copy, use --copy instead." } else { "" };
        bail!(
            "{problem}. Choose what happens to them:\n  \
             --keep-accounts DIR      keeps the current accounts, from the old data folders\n  \
             --accounts-of-backup {newest}   goes back to the {} accounts of {}, in every world{or_copy}",
            manifest.accounts.unwrap_or(0),
            manifest.taken()
        )
    }
}

pub(super) fn owns_realm(config: &NodeConfig) -> bool {
    config.realm_hosts().keys().all(|host| config.members.iter().any(|member| member.node == host.0))
}

/// A data folder, or the one in a node's folder.
fn data_folder(path: &Path) -> anyhow::Result<PathBuf> {
    let inner = Some(path.join("data")).filter(|data| FolderOwner::read(&RealDisk, data).is_ok());
    let data = inner.as_deref().unwrap_or(path);
    FolderOwner::read(&RealDisk, data).context("--keep-accounts needs a data folder that was moved away")?;
    Ok(marchland_os::canonicalize(data)?)
}

/// The backups of the same deployment.
fn related<'a>(backup: &Manifest, all: &'a [(u32, Manifest)]) -> impl Iterator<Item = &'a (u32, Manifest)> {
    // A world that was bootstrapped again under the same names has other accounts.
    let is_namesake = |other: &Manifest| other.identity != backup.identity && other.source().id == backup.source().id;
    all.iter().filter(move |(_, it)| it.cluster == backup.cluster && it.is_copy == backup.is_copy && !is_namesake(it))
}

/// A world that was created after the `newest` backup of this one shows only in its own backups.
fn from_backups(newest: &Manifest, all: &[(u32, Manifest)]) -> LastKnown {
    let (own, mut names) = (newest.source().id, newest.other_worlds.clone());
    let sources = related(newest, all).map(|(_, other)| other.source());
    names.extend(sources.filter(|other| other.id != own).map(|Source { name, .. }| name));
    let (era, members) = (newest.era.unwrap_or(0), newest.members.clone());
    LastKnown { era, other_worlds: Vec::from_iter(names), members, left: Vec::new() }
}

/// Whether the configured node is one of these, at the same address.
fn is_among(config: &NodeConfig, members: &[Member]) -> bool {
    configured(config).members.iter().any(|own| own.node == config.node && members.contains(own))
}

/// Whether the configuration has only machines that the backup does not.
fn has_moved(config: &NodeConfig, backup: &Manifest) -> bool {
    !backup.members.is_empty() && configured(config).members.iter().all(|member| !backup.members.contains(member))
}

/// Whether most of the original's nodes answer, while this node is not one of them.
fn runs_elsewhere(config: &NodeConfig, backup: &Manifest) -> anyhow::Result<bool> {
    if is_among(config, &backup.members) {
        return Ok(false);
    }
    // A restore needs no certificates otherwise.
    let Ok(security) = ClusterSecurity::load(&config.tls_files()) else {
        return Ok(false);
    };
    let answers = async |Member { node, grpc }: &Member| {
        let stream = timeout(ANSWER_WITHIN, TokioTransport.connect(grpc)).await.ok()?.ok()?;
        // A staging deployment has its own certificates, so the original refuses them.
        let Ok(said) = security.probe(stream, Callee::Shard(NodeId(*node))).await else { return Some(()) };
        (said.stage() == Stage::Settled && said.world_name == config.world.name).then_some(())
    };
    let running = block_on(async { Ok(join_all(backup.members.iter().map(&answers)).await.iter().flatten().count()) })?;
    Ok(running * 2 > backup.members.len())
}

pub(super) fn warnings(config: &NodeConfig, plan: &RestorePlan, backup: &Manifest) -> Vec<String> {
    if plan.is_copy {
        return copy_warnings(config);
    }
    let warning = "this world takes the original's place, with its webhooks, background tasks and realm. For a staging \
                   copy, restore it with --copy instead";
    Vec::from_iter(has_moved(config, backup).then(|| warning.to_owned()))
}

/// What will not work in a copy with this configuration.
pub(crate) fn copy_warnings(config: &NodeConfig) -> Vec<String> {
    let muted = "this is a copy, so its webhooks are off. If they are its own, add \"webhooks\" to copy_may_use";
    let realm = "this is a copy, so the original's realm refuses it. Unless [realm] names another copy's nodes, remove \
                 that section and start over, which gives the copy its own accounts";
    let has_muted = !config.website.webhooks.is_empty() && !config.copy_may_use.contains(&Outside::Webhooks);
    has_muted.then_some(muted).into_iter().chain((!owns_realm(config)).then_some(realm)).map(str::to_owned).collect()
}
