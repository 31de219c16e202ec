//! `marchland admin world`.

use std::io::{IsTerminal, Write};
use std::num::NonZeroU32;

use clap::{Args, Subcommand};
use futures::future::join_all;
use marchland_proto::cluster::world_request::Change;
use marchland_proto::cluster::{StatusReply, WorldRequest, WorldStatus};
use marchland_proto::storage::{GroupCounts, ReplicaCount, operation_order};
use marchland_types::NodeId;
use marchland_types::text::printable;
use serde::Serialize;
use serde_json::json;

use super::direct::reason;
use super::endpoint::EndpointArgs;
use super::operations::{self, Ended, OrderArgs, Terminal};
use super::output::{bar, renewed, table};
use super::{CommandError, NewWorldArgs, Outcome};
use crate::client::{AdminCluster, Worlds};
use crate::operations::{OperateError, random_id};
use crate::status::timestamp;
use crate::upgrade::{Mode, Scope, upgrade_regions};
use crate::worlds;

#[derive(Clone, Debug, Subcommand)]
pub(super) enum WorldCommand {
    /// List the worlds of the deployment.
    List,
    /// Write the folders for the nodes of another world. It exists once they have all started.
    #[command(after_help = "Example:\n  marchland admin --profile live world create borealis --hosts a,b,c")]
    Create {
        /// The name that players see.
        name: String,
        #[command(flatten)]
        args: NewWorldArgs,
    },
    /// Close a world for good, and remove it from the list of worlds. Its data folders are left for you to delete.
    Remove(RemoveArgs),
    /// Admit only staff, or everybody again. `player staff` chooses the staff.
    #[command(subcommand)]
    Maintenance(MaintenanceCommand),
    /// Keep this many replicas of each region and vault, instead of one on every node. The world can then grow to 64
    /// nodes. Replicas are moved while people play. Every node must be running a release that has this command.
    #[command(after_help = "Example:\n  \
        marchland admin world replicas 3\n\n\
        Three replicas tolerate one failed node, five tolerate two, and seven tolerate three.")]
    Replicas {
        /// 3, 5 or 7.
        replicas: u32,
        /// Rebuild a silent node's replicas elsewhere after this time, such as 30s or 1h, and at least 10s.
        /// [default: 5m, or as set before]
        #[arg(long, value_name = "TIME", value_parser = operations::seconds)]
        repair_after: Option<u32>,
        #[command(flatten)]
        order: OrderArgs,
    },
    /// Add service groups or vaults while people play. A count can at most double at a time, and can never be lowered.
    /// `region list` shows the current counts.
    #[command(after_help = "Example:\n  marchland admin world grow --service-groups 8 --vaults 8")]
    #[command(group = clap::ArgGroup::new("counts").args(["service_groups", "vaults"]).required(true).multiple(true))]
    Grow {
        /// The new total. Keys are spread evenly after a doubling.
        #[arg(long, value_name = "COUNT")]
        service_groups: Option<NonZeroU32>,
        /// The new total. A character moves to its new vault when it next signs out.
        #[arg(long, value_name = "COUNT")]
        vaults: Option<NonZeroU32>,
        #[command(flatten)]
        order: OrderArgs,
    },
    /// Upgrade a running world to the rules and content of another build. At least one node must be running that build,
    /// started with `--await-rules`. The new rules are first tested on a copy of every region; then each region in turn
    /// pauses briefly and resumes with them. Players stay connected.
    ///
    /// The world finishes the upgrade even if this command is interrupted. Run the command again to follow it.
    ///
    /// It also gives the world the build's behaviour. If the rules are unchanged, every node must run that build.
    #[command(after_help = "Example:\n  \
        marchland admin world upgrade --json\n\n\
        Exit code 0: every region has the new rules. 1: nothing was changed, or some regions kept the old rules.")]
    Upgrade {
        /// A node that runs the target build. Required when the nodes run more than one candidate build.
        #[arg(long, value_name = "NODE")]
        like: Option<u32>,
        /// In a placed world, upgrade only the regions that have a host with that build. Repeat it after each node.
        #[arg(long)]
        partial: bool,
        /// Try the new rules and print what they would change, but change nothing.
        #[arg(long)]
        dry_run: bool,
        /// Do not take a backup first, although the world has a backup schedule.
        #[arg(long)]
        no_backup: bool,
        /// Reason to record in the audit log.
        #[arg(long, default_value = "", hide_default_value = true, value_parser = reason)]
        reason: String,
    },
}

#[derive(Clone, Debug, Args)]
pub(super) struct RemoveArgs {
    /// The world's name.
    name: String,
    /// The name again. Without it, the command shows what would be removed, and asks.
    #[arg(long, value_name = "NAME")]
    confirm: Option<String>,
    /// Reason to record in the audit log.
    #[arg(long, default_value = "", hide_default_value = true, value_parser = reason)]
    reason: String,
}

#[derive(Clone, Debug, Subcommand)]
pub(super) enum MaintenanceCommand {
    /// End the sessions of all other players, and refuse their sign-ins.
    On {
        /// Shown to those players.
        #[arg(long, default_value = "The world is closed for maintenance.")]
        #[arg(value_parser = clap::builder::NonEmptyStringValueParser::new())]
        message: String,
    },
    /// Open the world again.
    Off,
}

#[derive(Clone, Copy, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
enum State {
    Online,
    Maintenance,
    Offline,
    /// It is in the profile, but its nodes have not all started yet.
    Pending,
}

#[derive(Serialize)]
struct Listed {
    id: Option<u32>,
    name: String,
    state: State,
    players: u32,
    nodes: Vec<u32>,
    hosts_realm: bool,
    message: Option<String>,
}

impl From<WorldStatus> for Listed {
    fn from(WorldStatus { world, name, edges, players, maintenance, nodes, realm_hosts, .. }: WorldStatus) -> Self {
        let (id, message) = (Some(world).filter(|id| *id != 0), maintenance.map(|it| it.notice));
        let state = match (id, edges.is_empty(), &message) {
            (None, ..) => State::Pending,
            (_, true, _) => State::Offline,
            (_, false, Some(_)) => State::Maintenance,
            (_, false, None) => State::Online,
        };
        Self { id, name, state, players, nodes, hosts_realm: !realm_hosts.is_empty(), message }
    }
}

fn refused(why: String) -> CommandError {
    OperateError::Refused(why).into()
}

async fn change(cluster: &AdminCluster, change: Change, reason: &str) -> Result<(), CommandError> {
    let id = random_id().ok_or(CommandError::NoEntropy)?;
    worlds::ask(cluster, WorldRequest { id, reason: reason.to_owned(), change: Some(change) }).await?;
    Ok(())
}

impl<W: Write> Terminal<'_, W> {
    pub(super) async fn world(&mut self, command: &WorldCommand, endpoint: &EndpointArgs) -> Ended {
        match command {
            WorldCommand::List => self.print(&self.all_worlds(endpoint).await?, |all| listed(all)),
            WorldCommand::Create { .. } => Err(CommandError::NoFolder),
            WorldCommand::Remove(args) => self.remove_world(args, endpoint).await,
            WorldCommand::Maintenance(MaintenanceCommand::On { message }) => {
                change(self.cluster, Change::Maintenance(message.clone()), "").await?;
                self.print(&json!({ "maintenance": true }), |_| "maintenance is on: only staff can play\n".into())
            }
            WorldCommand::Maintenance(MaintenanceCommand::Off) => {
                change(self.cluster, Change::Maintenance(String::new()), "").await?;
                self.print(&json!({ "maintenance": false }), |_| "maintenance is off\n".into())
            }
            WorldCommand::Upgrade { like, partial, dry_run, no_backup, reason } => {
                let mode = match (dry_run, no_backup) {
                    (true, _) => Mode::DryRun,
                    (false, true) => Mode::WithoutBackup,
                    (false, false) => Mode::WithBackup,
                };
                let scope = if *partial { Scope::Covered } else { Scope::All };
                let bar = bar(self.json, 0);
                let progress = |done, all| {
                    bar.set_length(all);
                    bar.set_position(done);
                };
                let upgraded = upgrade_regions(self.cluster, like.map(NodeId), scope, mode, reason, progress).await;
                bar.finish_and_clear();
                let upgraded = upgraded?;
                self.print(&upgraded, renewed)?;
                Ok(if upgraded.kept.is_empty() { Outcome::Well } else { Outcome::Wrong })
            }
            WorldCommand::Grow { service_groups, vaults, order } => {
                let [service_groups, vaults] = [service_groups, vaults].map(|count| count.map_or(0, NonZeroU32::get));
                self.order(operation_order::Change::Groups(GroupCounts { service_groups, vaults }), order).await
            }
            WorldCommand::Replicas { replicas, repair_after, order } => {
                self.replicas(ReplicaCount { replicas: *replicas, repair_after_s: *repair_after }, order).await
            }
        }
    }

    async fn all_worlds(&self, endpoint: &EndpointArgs) -> Result<Vec<Listed>, CommandError> {
        let mut all = worlds::list(self.cluster).await?;
        all.retain(|world| !world.removed);
        for name in endpoint.profile()?.into_iter().flat_map(|profile| profile.worlds.into_keys()) {
            if all.iter().all(|world| world.name != name) {
                all.push(WorldStatus { name, ..WorldStatus::default() });
            }
        }
        Ok(all.into_iter().map(Into::into).collect())
    }

    async fn remove_world(&mut self, args: &RemoveArgs, endpoint: &EndpointArgs) -> Ended {
        let (name, all) = (&args.name, self.all_worlds(endpoint).await?);
        let world = all.iter().find(|world| world.name == *name);
        let world = world.ok_or_else(|| refused(format!("there is no world {name:?}: see `world list`")))?;
        if world.hosts_realm {
            return Err(refused(format!("the nodes of {name:?} host the realm and the accounts of all worlds")));
        }
        let statuses = join_all(self.cluster.nodes.iter().map(|node| node.status())).await;
        let own = Vec::from_iter(statuses.iter().flatten().filter(|status| status.world_name == *name));
        let taken_ms = |status: &&StatusReply| Some(status.wall_ms.saturating_sub(status.backup_ms_ago?));
        let last_backup = own.iter().filter_map(taken_ms).max().map(timestamp);
        let backup = match &last_backup {
            Some(taken) => format!("Its last backup was taken at {taken}"),
            None if own.is_empty() => "Its last backup is unknown, because none of its nodes responded".into(),
            None => "It has NO BACKUP".into(),
        };
        let summary = format!("This closes {name:?} for good; players in it now: {}. {backup}", world.players);
        let typed = args.confirm.clone().or_else(|| prompt(&summary, self.json));
        if typed.as_ref() != Some(name) {
            let why = typed.map(|typed| format!(", because {typed:?} is not its name")).unwrap_or_default();
            return Err(refused(format!("nothing was removed{why}. {summary}. To remove it, add --confirm {name:?}")));
        }
        if let Some(id) = world.id {
            let hosts = |status: &StatusReply| all.iter().any(|it| it.hosts_realm && it.name == status.world_name);
            let (mut hosting, mut statuses) = (self.cluster.clone(), statuses.iter());
            hosting.nodes.retain(|_| statuses.next().is_some_and(|status| status.as_ref().is_ok_and(hosts)));
            let asked = if hosting.nodes.is_empty() { self.cluster } else { &hosting };
            change(asked, Change::Remove(id), &args.reason).await?;
        }
        if let Some(mut profile) = endpoint.profile()? {
            profile.worlds.remove(name);
            profile.world.take_if(|default| default == name);
            if let Err(error) = profile.save() {
                eprintln!("warning: {} still lists the world: {error}", profile.path.display());
            }
        }
        let note = format!("{backup}. It closes within seconds: then stop its nodes, and delete their folders.");
        let removed = json!({ "removed": name, "nodes": world.nodes, "last_backup": last_backup, "note": note });
        self.print(&removed, |it| format!("removed {}. {}\n", it["removed"], it["note"].as_str().unwrap_or_default()))
    }
}

/// Any world can answer these commands, so they do not fail with the one that they are about.
pub(super) async fn any_world(endpoint: &EndpointArgs) -> Result<AdminCluster, CommandError> {
    let mut all = endpoint.connect(Worlds::All).await?.admitted().await.map_err(CommandError::Refused)?;
    // The nodes are asked in turn, and those of a dead world would use up the time.
    let mut answers = join_all(all.nodes.iter().map(|node| node.status())).await.into_iter();
    if answers.as_slice().iter().any(Result::is_ok) {
        all.nodes.retain(|_| answers.next().is_some_and(|answer| answer.is_ok()));
    }
    Ok(all)
}

fn prompt(summary: &str, is_json: bool) -> Option<String> {
    (!is_json && std::io::stdin().is_terminal())
        .then(|| eprint!("{summary}.\nType the world's name to remove it: "))?;
    Some(std::io::stdin().lines().next()?.ok()?.trim().to_owned())
}

fn listed(all: &[Listed]) -> String {
    let mut rows = table(&["world", "id", "state", "players", "nodes", "hosts the realm", "message"]);
    for world in all {
        rows.add_row([
            printable(&world.name),
            world.id.map(|id| id.to_string()).unwrap_or_default(),
            format!("{:?}", world.state).to_lowercase(),
            world.players.to_string(),
            Vec::from_iter(world.nodes.iter().map(u32::to_string)).join(","),
            if world.hosts_realm { "yes" } else { "" }.to_owned(),
            printable(world.message.as_deref().unwrap_or_default()),
        ]);
    }
    format!("{rows}\n")
}
