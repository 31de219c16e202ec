//! `marchland verify` and `marchland admin`: arguments, tables, JSON.
//!
//! With `--json` one JSON document goes to the output and nothing else. The outcome tells the exit code: a verdict that
//! is not sound, and a cluster that is not healthy, are failures of the command.

mod backup_store;
mod backups;
mod call;
mod cells;
mod changes;
mod comparison;
mod dashboard;
mod direct;
mod divergences;
mod endpoint;
mod failures;
mod folders;
mod guard;
mod inspect;
mod instances;
mod ledger;
mod messages;
mod nodes;
mod operations;
mod output;
mod owned;
mod players;
mod publish;
mod services;
mod webhooks;
mod worlds;

use std::io::Write;
use std::time::Duration;

use clap::{Args, Subcommand};
use futures::future::LocalBoxFuture;
use marchland_proto::storage::RegionMove;
use marchland_proto::storage::operation_order::Change;

use self::backups::BackupArgs;
use self::call::CallArgs;
use self::dashboard::DashboardArgs;
use self::direct::MapArgs;
use self::endpoint::EndpointArgs;
pub use self::failures::{FailureSource, FetchError};
use self::folders::CertsCommand;
pub use self::folders::{FolderCommand, FolderRequest, InviteArgs, NewWorldArgs};
pub(crate) use self::instances::Page as InstancePage;
use self::nodes::NodeCommand;
use self::operations::{BalancerCommand, OperationCommand, OrderArgs, ShapeCommand, Terminal};
use self::output::{overview, put, verdict, wellness};
use self::players::PlayerCommand;
pub use self::publish::{CompareSchemas, PublishArgs};
use self::services::{EventsCommand, ServiceCommand};
use self::worlds::WorldCommand;
use crate::backup::{BackupError, ShelfError};
use crate::call::CallGameError;
use crate::client::{CallError, EndpointError, Worlds, ask_all, cluster_status};
use crate::health::Rejection;
use crate::jobs;
use crate::map::MapError;
use crate::operations::OperateError;
use crate::relocate::MoveError;
use crate::seed::SeedError;
use crate::skip::SkipError;
use crate::upgrade::UpgradeError;
use crate::upgrade::publish::PublishError;
use crate::verify::{VerifyError, verify};

/// Why a command could not say anything. Exit code 1.
#[derive(Debug, thiserror::Error)]
pub enum CommandError {
    /// The nodes cannot be asked.
    #[error(transparent)]
    Endpoint(#[from] EndpointError),
    /// A [`FolderCommand`] was given no profile.
    #[error("this command needs the folder that `marchland init` wrote: name it with --profile")]
    NoFolder,
    /// No node lets this caller in.
    #[error("{}. {}", .0, .0.rejection().map_or("", Rejection::remedy))]
    Refused(CallError),
    /// A folder of backups cannot be read.
    #[error("cannot list the backups: {0}")]
    List(ShelfError),
    /// Backups could not be deleted or brought back.
    #[error(transparent)]
    Store(ShelfError),
    /// The file for a new key exists, or cannot be written.
    #[error("cannot create {0}: {1}")]
    Keygen(std::path::PathBuf, std::io::Error),
    /// A character was not found in a backup.
    #[error("cannot use the backup: {0}")]
    Search(#[from] comparison::SearchError),
    /// A region was not moved.
    #[error("cannot move the region: {0}")]
    Move(#[from] MoveError),
    /// A region did not go on.
    #[error("cannot skip the entry: {0}")]
    Skip(#[from] SkipError),
    /// Not all characters were made.
    #[error("not all characters were created: {0}")]
    Seed(#[from] SeedError),
    /// There is no map, or it was not changed.
    #[error(transparent)]
    Map(#[from] MapError),
    /// The world's rules were not changed, or not in every region.
    #[error("{outcome}: {0}", outcome = .0.outcome())]
    Upgrade(#[from] UpgradeError),
    /// No rules were published, or the outcome is unknown.
    #[error("cannot publish: {0}")]
    Publish(#[from] PublishError),
    /// An operation was not ordered, or cannot be shown.
    #[error(transparent)]
    Operate(#[from] OperateError),
    /// A command of the game was not started.
    #[error("nothing was called: {0}")]
    Call(#[from] CallGameError),
    /// There is no new backup.
    #[error("no backup was created: {0}")]
    Backup(#[from] BackupError),
    /// A key or a ticket cannot be made.
    #[error("the system random number generator failed")]
    NoEntropy,
    /// There is no verdict.
    #[error("could not verify: {0}")]
    Verify(#[from] VerifyError),
    /// The output is closed.
    #[error("cannot write the output: {0}")]
    Output(#[from] std::io::Error),
}

/// How a command ended, when it could say something.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// All is well: exit code 0.
    Well,
    /// Something is wrong, and was printed: exit code 1.
    Wrong,
}

/// Arguments of `marchland verify`.
#[derive(Clone, Debug, Args)]
#[command(after_help = "Example:\n  \
    marchland verify --json\n\n\
    Exit code 0: replicas agree, no item is missing or duplicated. 1: something is wrong, or a replica did not \
    respond.")]
pub struct VerifyArgs {
    #[command(flatten)]
    endpoint: EndpointArgs,
    /// Print one JSON document and nothing else.
    #[arg(long)]
    json: bool,
    /// How long to wait for owners and replicas, in seconds.
    #[arg(long, default_value_t = 30, value_parser = clap::value_parser!(u64).range(1..=3600))]
    timeout_s: u64,
}

/// Arguments of `marchland admin`.
#[derive(Clone, Debug, Args)]
#[command(after_help = "Examples:\n  marchland admin cluster status\n  \
    marchland admin --endpoint 10.0.0.1:7101 --authority ca.pem --certificate admin.pem \\\n    \
    --key admin.key --token-file admin.token --json cluster status")]
pub struct AdminArgs {
    #[command(flatten)]
    endpoint: EndpointArgs,
    /// Print one JSON document and nothing else.
    #[arg(long, global = true)]
    json: bool,
    #[command(subcommand)]
    command: AdminCommand,
}

#[derive(Clone, Debug, Subcommand)]
enum AdminCommand {
    /// Check the health of all nodes, and show the cause and remedy of each problem.
    #[command(after_help = "Examples:\n  \
        marchland admin health\n  \
        marchland admin health --json\n  \
        marchland admin health --acknowledge\n\n\
        Exit code 0: healthy. 1: something needs attention, or a node is not responding.")]
    Health {
        /// Clear the findings about replicas that have diverged. Requires the admin role.
        #[arg(long)]
        acknowledge: bool,
        /// Resume the regions that have halted because no replica has the state that players saw. This undoes some of
        /// their commands. Requires the admin role.
        #[arg(long, conflicts_with = "acknowledge")]
        accept_loss: bool,
    },
    /// Inspect the cluster.
    Cluster {
        #[command(subcommand)]
        command: ClusterCommand,
    },
    /// Run one of the game's own admin commands, or list them. Without --character and --region, the command runs once
    /// in every region.
    #[command(after_help = "Examples:\n  \
        marchland admin call\n  \
        marchland admin call purse.grant '{\"gold\": 5}' --character Ada\n\n\
        Exit code 0: done in every region that it was meant for. 1: refused, failed, or the outcome is unknown.")]
    Call(CallArgs),
    /// Call the game's services, and characters wherever they are.
    #[command(subcommand)]
    Service(ServiceCommand),
    /// List and show entities, with their components, timers and goods. Requires the game-master or admin role.
    #[command(subcommand, after_help = "Example:\n  marchland admin entity list --with Boar --where 'Health.left<10'")]
    Entity(inspect::EntityCommand),
    /// Spawn, list, show and despawn instances: dungeons, rooms and matches.
    #[command(subcommand)]
    Instance(instances::InstanceCommand),
    /// List the game's further maps, with their regions and players.
    Maps {
        /// First send this map's players back to the main map, and let nobody in. Its entities are kept.
        #[arg(long, value_name = "MAP")]
        close: Option<String>,
        /// First open this closed map again.
        #[arg(long, value_name = "MAP")]
        open: Option<String>,
    },
    /// List, retry and discard the messages that could not be delivered. Requires the admin role.
    #[command(subcommand)]
    Message(messages::MessageCommand),
    /// Read the world's event log.
    #[command(subcommand)]
    Events(EventsCommand),
    /// Show where goods came from and went, and grant or confiscate some.
    #[command(subcommand, after_help = "Example:\n  marchland admin ledger statement Ada")]
    Ledger(ledger::LedgerCommand),
    /// Show who has changed a cell of a layer, and undo a player's edits.
    #[command(subcommand, after_help = "Example:\n  marchland admin cells history 102,40")]
    Cells(cells::CellsCommand),
    /// List the webhooks, and skip or resend an event that a receiver refuses.
    #[command(subcommand, after_help = "Example:\n  marchland admin webhook skip analytics 17 --reason 'a test order'")]
    Webhook(webhooks::WebhookCommand),
    /// Find, inspect, kick, mute, ban and move players. Requires the game-master or admin role. Every action is
    /// recorded in the audit log.
    #[command(
        subcommand,
        after_help = "Examples:\n  \
        marchland admin player show Ada\n  \
        marchland admin player ban Ada --for 7d --reason 'selling gold'\n\n\
        Exit code 0: done. 1: refused, or the outcome is unknown."
    )]
    Player(PlayerCommand),
    /// Manage characters.
    Character {
        #[command(subcommand)]
        command: CharacterCommand,
    },
    /// Regions: list, resources, split, merge, move.
    Region {
        #[command(subcommand)]
        command: RegionCommand,
    },
    /// Renew the cluster's certificates.
    #[command(subcommand)]
    Certs(CertsCommand),
    /// Nodes: list, invite, add, drain, remove, replace.
    #[command(subcommand)]
    Node(NodeCommand),
    /// Back up a consistent cut of the whole world while it is running. Use `marchland restore` to restore it.
    #[command(after_help = "Example:\n  \
        marchland admin backup --out backups\n\n\
        Exit code 0: written and checked. 1: not written; or written, but it lacks the accounts, the world is not \
        sound, or old backups could not be removed.")]
    Backup(BackupArgs),
    /// Inspect running and past operations: requester, change, reason and progress.
    #[command(subcommand)]
    Operation(OperationCommand),
    /// Control the balancer, which splits, merges and moves regions based on load.
    #[command(subcommand)]
    Balancer(BalancerCommand),
    /// Open the console in a browser, signed in with your name and role. The new ticket replaces your previous one.
    Dashboard(DashboardArgs),
    /// Worlds: list, create, remove, maintenance, replicas, upgrade.
    World {
        #[command(subcommand)]
        command: WorldCommand,
    },
    /// Show the area of each region. With `--change` or `--border`, move the borders and wait until every region has
    /// applied the new map. The total area must stay the same. Players stay connected.
    #[command(after_help = "Examples:\n  \
        marchland admin map --border 5,6 --by 40\n  \
        marchland admin map --json > map.json\n  \
        marchland admin map --change map.json\n\n\
        Exit code 0: every region uses the new map. 1: not changed, outcome unknown, or some regions are pending.")]
    Map(MapArgs),
}

#[derive(Clone, Debug, Subcommand)]
enum CharacterCommand {
    /// Create logged-out characters in bulk, for scale tests. Character n and its account are both named PREFIXn.
    #[command(after_help = "Example:\n  \
        marchland admin character seed --count 1000000\n\n\
        Exit code 0: all characters were created. 1: not all were created; any that were are kept.")]
    Seed {
        /// Number of characters to create.
        #[arg(long, value_parser = clap::value_parser!(u64).range(1..=1_000_000_000))]
        count: u64,
        /// Name prefix (ASCII letters).
        #[arg(long, default_value = "sleeper")]
        prefix: String,
    },
}

#[derive(Clone, Debug, Subcommand)]
enum RegionCommand {
    #[command(flatten)]
    Shape(ShapeCommand),
    /// Show the resources of regions. Requires the game-master or admin role.
    #[command(after_help = "Example:\n  marchland admin region resources --region 1")]
    Resources(inspect::ResourcesArgs),
    /// Transfer ownership of a region to another node. The region pauses briefly, and players stay connected. With
    /// --reason, --once, --dry-run or --no-wait, the directory runs the move as an operation. Otherwise the request
    /// goes directly to the owner.
    #[command(after_help = "Example:\n  \
        marchland admin region move --region 1 --to 3\n\n\
        Exit code 0: the target node owns the region. 1: it does not, or the outcome is unknown.")]
    Move {
        /// Region number.
        #[arg(long)]
        region: u32,
        /// Target node. Defaults to any node other than the current owner.
        #[arg(long)]
        to: Option<u32>,
        #[command(flatten)]
        order: OrderArgs,
    },
    /// Skip the log entry at which a region is halted. The entry has no effect: its commands fail with `Internal`, and
    /// its messages are refunded or kept. This cannot be undone.
    #[command(after_help = "Example:\n  \
        marchland admin region skip-entry --region 1 --index 4711 --reason 'panics'\n\n\
        `cluster status` shows the entry's index.\n\
        Exit code 0: skipped, and the region resumed. 1: not skipped, or the outcome is unknown.")]
    SkipEntry {
        /// Region number.
        #[arg(long)]
        region: u32,
        /// Index of the entry at which the region is halted.
        #[arg(long)]
        index: u64,
        /// Reason to record in the audit log; truncated to 256 bytes.
        #[arg(long, default_value = "")]
        reason: String,
    },
}

#[derive(Clone, Debug, Subcommand)]
enum ClusterCommand {
    /// Show every node and replica: roles, terms, ticks, and applied and durable indexes.
    #[command(after_help = "Example:\n  \
        marchland admin cluster status\n\n\
        Exit code 0: every node responded and is ready. 1: at least one node is unreachable or not ready.")]
    Status,
}

/// Only the search for a profile shows that an option is missing.
fn exit_if_usage(error: CommandError) -> CommandError {
    if let CommandError::Endpoint(EndpointError::NoProfile | EndpointError::WhichProfile(_)) = error {
        clap::Error::raw(clap::error::ErrorKind::MissingRequiredArgument, format!("{error}\n")).exit();
    }
    error
}

impl VerifyArgs {
    /// Verifies the cluster, and prints the verdict to standard output.
    pub fn print(&self) -> LocalBoxFuture<'_, Result<Outcome, CommandError>> {
        Box::pin(async move { self.run(&mut marchland_types::output::Stdout).await.map_err(exit_if_usage) })
    }

    /// Verifies the cluster and writes the verdict.
    pub async fn run(&self, out: &mut impl Write) -> Result<Outcome, CommandError> {
        let cluster = self.endpoint.world().await?;
        let result = jobs::run_in_tool(&cluster, verify(&cluster, Duration::from_secs(self.timeout_s))).await;
        if result.is_ok() {
            jobs::publish_verdict(&cluster, "", &result).await;
        }
        let report = result?;
        put(out, self.json, &report, verdict)?;
        Ok(if report.sound() { Outcome::Well } else { Outcome::Wrong })
    }
}

impl AdminArgs {
    /// Runs the command, and prints its answer to standard output.
    pub fn print(&self) -> LocalBoxFuture<'_, Result<Outcome, CommandError>> {
        Box::pin(async move { self.run(&mut marchland_types::output::Stdout).await.map_err(exit_if_usage) })
    }

    /// The command, if it changes a deployment's folder instead of a running cluster.
    #[must_use]
    pub fn folder_command(&self) -> Option<FolderCommand<'_>> {
        Some(match &self.command {
            AdminCommand::Node(NodeCommand::Invite(args)) => FolderCommand::Invite(args),
            AdminCommand::World { command: WorldCommand::Create { name, args } } => {
                FolderCommand::CreateWorld(name, args)
            }
            AdminCommand::Certs(CertsCommand::Renew { days }) => FolderCommand::Renew(*days),
            _ => return None,
        })
    }

    /// The request, if this is a [`FolderCommand`], which [`AdminArgs::run`] refuses.
    pub fn folder_request(&self) -> Result<Option<FolderRequest<'_>>, CommandError> {
        let Some(command) = self.folder_command() else { return Ok(None) };
        let profile = self.endpoint.profile().map_err(|it| exit_if_usage(it.into()))?.ok_or(CommandError::NoFolder)?;
        // Without credentials, the command can still renew them.
        if let Ok(endpoint) = profile.endpoint(Vec::new()) {
            self.endpoint.announce(&endpoint.security.identity().cluster)?;
        }
        Ok(Some(FolderRequest { command, profile, world: self.endpoint.named_or(Worlds::Only), json: self.json }))
    }

    /// Runs the command and writes its answer.
    pub async fn run(&self, out: &mut impl Write) -> Result<Outcome, CommandError> {
        let cluster = match &self.command {
            AdminCommand::Backup(BackupArgs { command: Some(command), .. }) => return command.run(self.json, out),
            AdminCommand::Node(NodeCommand::Guard(args)) => return args.run(&self.endpoint, out).await,
            AdminCommand::Cluster { .. } | AdminCommand::Health { .. } => {
                self.endpoint.connect(self.endpoint.named_or(Worlds::All)).await?
            }
            AdminCommand::World { command: WorldCommand::List | WorldCommand::Remove(_) } => {
                worlds::any_world(&self.endpoint).await?
            }
            AdminCommand::Character { .. }
            | AdminCommand::Region { .. }
            | AdminCommand::World { .. }
            | AdminCommand::Map(_)
            | AdminCommand::Call(_)
            | AdminCommand::Player(_)
            | AdminCommand::Service(_)
            | AdminCommand::Entity(_)
            | AdminCommand::Instance(_)
            | AdminCommand::Maps { .. }
            | AdminCommand::Message(_)
            | AdminCommand::Events(_)
            | AdminCommand::Ledger(_)
            | AdminCommand::Cells(_)
            | AdminCommand::Webhook(_)
            | AdminCommand::Operation(_)
            | AdminCommand::Balancer(_)
            | AdminCommand::Dashboard(_)
            | AdminCommand::Certs(_)
            | AdminCommand::Node(_)
            | AdminCommand::Backup(_) => self.endpoint.world().await?,
        };
        if self.command.may_change() {
            self.endpoint.announce(cluster.name())?;
        }
        let mut terminal = Terminal { cluster: &cluster, json: self.json, out };
        match &self.command {
            AdminCommand::Node(command) => terminal.node(command).await,
            AdminCommand::Call(args) => terminal.call(args).await,
            AdminCommand::Player(PlayerCommand::Act(action)) => terminal.player(action).await,
            AdminCommand::Player(PlayerCommand::Compare(args)) => terminal.compare(args).await,
            AdminCommand::Player(PlayerCommand::Restore(args)) => terminal.restore_components(args).await,
            AdminCommand::Service(command) => terminal.service(command).await,
            AdminCommand::Maps { close, open } => terminal.maps(close.as_deref(), open.as_deref()).await,
            AdminCommand::Entity(command) => terminal.entity(command).await,
            AdminCommand::Region { command: RegionCommand::Resources(args) } => terminal.resources(args).await,
            AdminCommand::Instance(command) => terminal.instance(command).await,
            AdminCommand::Message(command) => terminal.message(command).await,
            AdminCommand::Events(command) => terminal.events(command).await,
            AdminCommand::Ledger(command) => terminal.ledger(command).await,
            AdminCommand::Cells(command) => terminal.cells(command).await,
            AdminCommand::Webhook(command) => terminal.webhook(command).await,
            AdminCommand::Backup(args) => terminal.backup(args, &self.endpoint).await,
            AdminCommand::Operation(command) => terminal.operation(command).await,
            AdminCommand::Balancer(command) => terminal.balancer(command).await,
            AdminCommand::Dashboard(args) => terminal.dashboard(args, &self.endpoint).await,
            AdminCommand::Region { command: RegionCommand::Shape(command) } => terminal.shape(command).await,
            AdminCommand::Region { command: RegionCommand::Move { region, to, order } }
                if *order != OrderArgs::default() =>
            {
                terminal
                    .order(Change::Relocate(RegionMove { region: *region, to: to.unwrap_or(0), from: 0 }), order)
                    .await
            }
            AdminCommand::Health { accept_loss: true, .. } => {
                let result = divergences::accept_loss(&cluster).await?;
                put(out, self.json, &result, divergences::describe_loss)?;
                Ok(Outcome::Well)
            }
            AdminCommand::Health { acknowledge: true, .. } => {
                let result = divergences::acknowledge(&cluster).await?;
                put(out, self.json, &result, divergences::describe)?;
                Ok(if result.health.well { Outcome::Well } else { Outcome::Wrong })
            }
            AdminCommand::Health { .. } => {
                let health = ask_all(&cluster).await.health();
                put(out, self.json, &health, wellness)?;
                Ok(if health.well { Outcome::Well } else { Outcome::Wrong })
            }
            AdminCommand::Cluster { command: ClusterCommand::Status } => {
                let view = cluster_status(&cluster).await;
                put(out, self.json, &view, overview)?;
                Ok(if view.healthy() { Outcome::Well } else { Outcome::Wrong })
            }
            AdminCommand::Character { command: CharacterCommand::Seed { count, prefix } } => {
                terminal.seed(*count, prefix).await
            }
            AdminCommand::Region { command: RegionCommand::Move { region, to, .. } } => {
                terminal.move_owner(*region, *to).await
            }
            AdminCommand::Region { command: RegionCommand::SkipEntry { region, index, reason } } => {
                terminal.skip_entry(*region, *index, reason).await
            }
            AdminCommand::World { command } => terminal.world(command, &self.endpoint).await,
            AdminCommand::Certs(_) => Err(CommandError::NoFolder),
            AdminCommand::Map(args) => terminal.map(args).await,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::output::ground;
    use super::*;
    use crate::map::{RegionGround, WorldMap};
    use crate::verify::VerifyReport;
    use clap::Parser;

    #[derive(Debug, Parser)]
    enum Cli {
        Verify(VerifyArgs),
        Admin(AdminArgs),
    }

    #[test]
    fn arguments_are_taken_together_or_not_at_all() {
        let parses = |line: &str| Cli::try_parse_from(line.split(' ')).is_ok();
        assert!(parses("x verify --ready-file r.json --json"));
        assert!(parses("x admin --ready-file r.json cluster status --json"));
        assert!(parses("x admin --ready-file r.json health --json"));
        assert!(parses(
            "x admin --endpoint a:1 --endpoint b:1 --authority a --certificate b --key c --token-file d cluster status"
        ));
        assert!(parses("x admin --ready-file r.json region skip-entry --region 1 --index 7 --json"));
        assert!(!parses("x admin --ready-file r.json region skip-entry --region 1"));
        assert!(parses("x admin --ready-file r.json region move --region 1 --to 3 --json"));
        assert!(!parses("x admin --ready-file r.json region move --to 3"));
        assert!(parses("x admin --ready-file r.json world upgrade --json"));
        assert!(parses("x admin --ready-file r.json --world a world upgrade --like 3"));
        assert!(!parses("x admin --ready-file r.json world"));
        assert!(parses("x admin --ready-file r.json map --json"));
        assert!(parses("x admin --ready-file r.json map --change map.json --timeout-s 5"));
        assert!(parses("x admin --ready-file r.json map --border 5,6 --by -40.5"));
        assert!(parses("x admin --ready-file r.json map --border 5,6 --by 4 --reason fair"));
        assert!(!parses("x admin --ready-file r.json world upgrade --reason two\nlines"));
        for wrong in
            ["--change a --border 5,6 --by 4", "--border 5,6", "--by 4", "--change a --by 4", "--border 5 --by 4"]
        {
            assert!(!parses(&format!("x admin --ready-file r.json map {wrong}")), "{wrong}");
        }
        for right in [
            "region split --region 1 --x -4 --dry-run",
            "operation cancel 4",
            "balancer pause 10m",
            "balancer set --mode off",
        ] {
            assert!(parses(&format!("x admin --ready-file r.json {right}")), "{right}");
        }
        for wrong in
            ["region split --region 1 --x 4 --z 4", "balancer pause 10", "balancer pause 9999999d", "balancer set"]
        {
            assert!(!parses(&format!("x admin --ready-file r.json {wrong}")), "{wrong}");
        }
        assert!(parses("x admin message retry --all --state Failed") && parses("x admin message discard 1 3-17"));
        for wrong in ["retry", "retry 1 --all", "retry 1 --type Gift", "retry --state failed", "discard --all"] {
            assert!(!parses(&format!("x admin message {wrong}")), "{wrong}");
        }
        assert!(parses("x verify --ready-file r.json --world a"));
        assert!(!parses("x verify --endpoint a:1 --authority a --certificate b --key c --token-file d --world a"));
        assert!(parses("x admin backup list --from b --json"));
        assert!(!parses("x admin --ready-file r.json backup --keep 1"));
        assert!(parses("x verify") && parses("x verify --profile p --endpoint a:1"));
        assert!(
            !parses("x verify --profile p --ready-file r.json") && !parses("x verify --endpoint a:1 --authority a")
        );
        assert!(!parses("x verify --endpoint a:1"));
        assert!(!parses("x verify --ready-file r.json --timeout-s 0"));
        assert!(!parses("x admin --ready-file r.json cluster"));
        for sub in ["verify", "admin", "admin map"] {
            let help = Cli::try_parse_from(format!("x {sub} --help").split(' ')).unwrap_err().to_string();
            assert!(help.contains("Example"), "{help}");
        }
    }

    #[test]
    fn a_map_is_shown_to_people_and_as_a_document_to_edit() {
        let region = |region, min_x, max_x| RegionGround { region, min_x, min_z: -0.5, max_x, max_z: 100.0 };
        let mut map = WorldMap { epoch: 3, waiting: 0, regions: vec![region(1, 0.0, 40.1), region(2, 40.1, 80.0)] };
        let text = ground(&map);
        assert!(text.contains("40.1") && text.ends_with("\nmap epoch 3: applied by every region\n"), "{text}");
        map.waiting = 2;
        assert!(ground(&map).ends_with("still pending in 2 regions\n"));
        let json = serde_json::to_string(&map).unwrap();
        let first =
            r#"{"epoch":3,"waiting":2,"regions":[{"region":1,"min_x":0.0,"min_z":-0.5,"max_x":40.1,"max_z":100.0},"#;
        assert!(json.starts_with(first), "{json}");
        assert_eq!(serde_json::from_str::<WorldMap>(&json).unwrap(), map);
    }

    #[test]
    fn a_verdict_names_what_is_wrong() {
        let mut report = VerifyReport { regions: 1, replicas: 3, items: 5, ..VerifyReport::default() };
        assert!(verdict(&report).ends_with("\nsound\n"));
        report.duplicated_items = 1;
        report.duplicated_item_ids = vec![4711];
        let text = verdict(&report);
        assert!(text.contains("items present more than once: 4711") && text.ends_with("NOT SOUND\n"), "{text}");
        let json = serde_json::to_value(&report).unwrap();
        for key in [
            "regions",
            "replicas",
            "divergent",
            "items",
            "duplicated_items",
            "missing_items",
            "characters_in_two_places",
        ] {
            assert!(json[key].is_u64(), "{key}");
        }
    }
}
