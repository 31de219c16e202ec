//! `marchland verify` and `marchland admin`: arguments, tables, JSON.
//!
//! With `--json` one JSON document goes to the output and nothing else. The outcome tells the exit code: a verdict that
//! is not sound, and a cluster that is not healthy, are failures of the command.

mod backups;
mod call;
mod direct;
mod instances;
mod nodes;
mod operations;
mod output;
mod players;
mod services;

use std::io::Write;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use marchland_proto::net::{ClusterSecurity, TlsFiles, TokioTransport};
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::{RegionMove, ReplicaCount};
use marchland_types::text;

use self::backups::{BackupArgs, BackupCommand};
use self::call::CallArgs;
use self::direct::{MapArgs, reason};
use self::nodes::NodeCommand;
use self::operations::{BalancerCommand, DashboardCommand, OperationCommand, OrderArgs, ShapeCommand, Terminal};
use self::output::{overview, put, verdict, wellness};
use self::services::{EventsCommand, ServiceCommand};
use crate::backup::{BackupError, ShelfError};
use crate::call::CallGameError;
use crate::client::{AdminCluster, AdminEndpoint, CallError, EndpointError, Worlds, ask_all, cluster_status};
use crate::health::Rejection;
use crate::map::MapError;
use crate::operations::OperateError;
use crate::relocate::MoveError;
use crate::seed::SeedError;
use crate::skip::SkipError;
use crate::upgrade::UpgradeError;
use crate::verify::{VerifyError, verify};

/// Why a command could not say anything. Exit code 1.
#[derive(Debug, thiserror::Error)]
pub enum CommandError {
    /// The nodes cannot be asked.
    #[error(transparent)]
    Endpoint(#[from] EndpointError),
    /// No node lets this caller in.
    #[error("{}. {}", .0, .0.rejection().map_or("", Rejection::remedy))]
    Refused(CallError),
    /// A folder of backups cannot be read.
    #[error("cannot list the backups: {0}")]
    List(ShelfError),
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
    /// The world's rules were not changed.
    #[error("nothing was changed: {0}")]
    Upgrade(#[from] UpgradeError),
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
    marchland verify --ready-file r.json --json\n\n\
    Exit code 0: replicas agree, no item is missing or duplicated. 1: something is wrong, or a replica did not \
    respond.")]
#[command(mut_arg("ready_file", |arg| arg.required_unless_present("endpoint")))]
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
#[command(after_help = "Examples:\n  marchland admin --ready-file r.json cluster status\n  \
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
        marchland admin --ready-file r.json health\n  \
        marchland admin --ready-file r.json health --json\n\n\
        Exit code 0: healthy. 1: something needs attention, or a node is not responding.")]
    Health,
    /// Inspect the cluster.
    Cluster {
        #[command(subcommand)]
        command: ClusterCommand,
    },
    /// Run one of the game's own admin commands, or list them. Without --character and --region, the command runs once
    /// in every region.
    #[command(after_help = "Examples:\n  \
        marchland admin --ready-file r.json call\n  \
        marchland admin --ready-file r.json call purse.grant '{\"gold\": 5}' --character Ada\n\n\
        Exit code 0: done in every region that it was meant for. 1: refused, failed, or the outcome is unknown.")]
    Call(CallArgs),
    /// Call the game's services, and characters wherever they are.
    #[command(subcommand)]
    Service(ServiceCommand),
    /// Spawn, list, show and despawn instances: dungeons, rooms and matches.
    #[command(subcommand)]
    Instance(instances::InstanceCommand),
    /// Read the world's event log.
    #[command(subcommand)]
    Events(EventsCommand),
    /// Find, inspect, kick, mute, ban and move players. Requires the game-master or admin role. Every action is
    /// recorded in the audit log.
    #[command(
        subcommand,
        after_help = "Examples:\n  \
        marchland admin --ready-file r.json player show Ada\n  \
        marchland admin --ready-file r.json player ban Ada --for 7d --reason 'selling gold'\n\n\
        Exit code 0: done. 1: refused, or the outcome is unknown."
    )]
    Player(marchland_accounts::Action),
    /// Manage characters.
    Character {
        #[command(subcommand)]
        command: CharacterCommand,
    },
    /// Regions: list, split, merge, move.
    Region {
        #[command(subcommand)]
        command: RegionCommand,
    },
    /// Nodes: list, add, drain, remove, replace.
    #[command(subcommand)]
    Node(NodeCommand),
    /// Back up a consistent cut of the whole world to a folder while it is running. Use `marchland restore` to restore
    /// it.
    #[command(after_help = "Example:\n  \
        marchland admin --ready-file r.json backup --out backups\n\n\
        Exit code 0: written and checked. 1: not written; or written, but the world is not sound or old backups \
        could not be removed.")]
    Backup(BackupArgs),
    /// Inspect running and past operations: requester, change, reason and progress.
    #[command(subcommand)]
    Operation(OperationCommand),
    /// Control the balancer, which splits, merges and moves regions based on load.
    #[command(subcommand)]
    Balancer(BalancerCommand),
    /// Manage access to the dashboard (`/`) and the HTTP API.
    #[command(subcommand)]
    Dashboard(DashboardCommand),
    /// Manage the world.
    World {
        #[command(subcommand)]
        command: WorldCommand,
    },
    /// Show the area of each region. With `--change` or `--border`, move the borders and wait until every region has
    /// applied the new map. The total area must stay the same. Players stay connected.
    #[command(after_help = "Examples:\n  \
        marchland admin --ready-file r.json map --border 5,6 --by 40\n  \
        marchland admin --ready-file r.json map --json > map.json\n  \
        marchland admin --ready-file r.json map --change map.json\n\n\
        Exit code 0: every region uses the new map. 1: not changed, outcome unknown, or some regions are pending.")]
    Map(MapArgs),
}

#[derive(Clone, Debug, Subcommand)]
enum WorldCommand {
    /// Keep this many replicas of each region and vault, instead of one on every node. The world can then grow to 64
    /// nodes. Replicas are moved while people play. Every node must be running a release that has this command.
    #[command(after_help = "Example:\n  \
        marchland admin --ready-file r.json world replicas 3\n\n\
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
    /// Upgrade a running world to the rules and content of another build. At least one node must be running that build,
    /// started with `--await-rules`. The new rules are first tested on a copy of every region; then each region in turn
    /// pauses briefly and resumes with them. Players stay connected.
    #[command(after_help = "Example:\n  \
        marchland admin --ready-file r.json world upgrade --json\n\n\
        Exit code 0: every region has the new rules. 1: nothing was changed, or some regions kept the old rules.")]
    Upgrade {
        /// A node that runs the target build. Required when the nodes run more than one candidate build.
        #[arg(long, value_name = "NODE")]
        like: Option<u32>,
        /// Reason to record in the audit log.
        #[arg(long, default_value = "", hide_default_value = true, value_parser = reason)]
        reason: String,
    },
}

#[derive(Clone, Debug, Subcommand)]
enum CharacterCommand {
    /// Create logged-out characters in bulk, for scale tests. Character n and its account are both named PREFIXn.
    #[command(after_help = "Example:\n  \
        marchland admin --ready-file r.json character seed --count 1000000\n\n\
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
    /// Transfer ownership of a region to another node. The region pauses briefly, and players stay connected. With
    /// --reason, --key, --dry-run or --no-wait, the directory runs the move as an operation. Otherwise the request goes
    /// directly to the owner.
    #[command(after_help = "Example:\n  \
        marchland admin --ready-file r.json region move --region 1 --to 3\n\n\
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
    /// its messages become dead letters. This cannot be undone.
    #[command(after_help = "Example:\n  \
        marchland admin --ready-file r.json region skip-entry --region 1 --index 4711 --reason 'panics'\n\n\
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
        marchland admin --ready-file r.json cluster status\n\n\
        Exit code 0: every node responded and is ready. 1: at least one node is unreachable or not ready.")]
    Status,
}

/// Cluster address and credentials. Secrets are read from files, never from the command line.
#[derive(Clone, Debug, Args)]
struct EndpointArgs {
    /// File written by `marchland up --ready-file`.
    #[arg(long, value_name = "PATH", conflicts_with = "endpoint")]
    ready_file: Option<PathBuf>,
    /// World to use from the ready file. Required if there are several, except that `cluster status` and `health` cover
    /// all worlds by default.
    #[arg(long, value_name = "NAME", requires = "ready_file", conflicts_with = "endpoint")]
    world: Option<String>,
    /// Cluster address of a node. Repeat for each node; all must belong to the same world.
    #[arg(long, value_name = "HOST:PORT", requires_all = ["authority", "certificate", "key", "token_file"])]
    endpoint: Vec<String>,
    /// Cluster CA certificate (PEM).
    #[arg(long, value_name = "PATH", requires = "endpoint")]
    authority: Option<PathBuf>,
    /// Client certificate with the `admin` role (PEM).
    #[arg(long, value_name = "PATH", requires = "endpoint")]
    certificate: Option<PathBuf>,
    /// Private key of the client certificate (PEM).
    #[arg(long, value_name = "PATH", requires = "endpoint")]
    key: Option<PathBuf>,
    /// File with the admin token.
    #[arg(long, value_name = "PATH", requires = "endpoint")]
    token_file: Option<PathBuf>,
}

impl EndpointArgs {
    /// Clients of the nodes of the world that is named; `unnamed` are those that are meant otherwise.
    fn connect(&self, unnamed: Worlds<'static>) -> Result<AdminCluster, EndpointError> {
        let worlds = self.world.as_deref().map_or(unnamed, Worlds::Named);
        let endpoint = match (&self.ready_file, &self.authority, &self.certificate, &self.key, &self.token_file) {
            (Some(path), ..) => AdminEndpoint::from_ready_file(path, worlds)?,
            (None, Some(authority), Some(certificate), Some(key), Some(token_file)) => AdminEndpoint {
                addresses: self.endpoint.clone(),
                security: ClusterSecurity::load(&TlsFiles {
                    authority: authority.clone(),
                    certificate: certificate.clone(),
                    key: key.clone(),
                    denied: None,
                })?,
                token: text::read(token_file)
                    .map_err(|error| EndpointError::Unreadable { path: token_file.clone(), error })?,
            },
            // clap has asked for all of them together.
            _ => return Err(EndpointError::NoAddress),
        };
        endpoint.connect(&TokioTransport)
    }

    /// Clients of the nodes that one world has now.
    async fn world(&self) -> Result<AdminCluster, CommandError> {
        self.connect(Worlds::Only)?.admitted().await.map_err(CommandError::Refused)
    }
}

impl VerifyArgs {
    /// Verifies the cluster, and prints the verdict to standard output.
    pub async fn print(&self) -> Result<Outcome, CommandError> {
        self.run(&mut marchland_types::output::Stdout).await
    }

    /// Verifies the cluster and writes the verdict.
    pub async fn run(&self, out: &mut impl Write) -> Result<Outcome, CommandError> {
        let cluster = self.endpoint.world().await?;
        let report = verify(&cluster, Duration::from_secs(self.timeout_s)).await?;
        put(out, self.json, &report, verdict)?;
        Ok(if report.sound() { Outcome::Well } else { Outcome::Wrong })
    }
}

impl AdminArgs {
    /// Runs the command, and prints its answer to standard output.
    pub async fn print(&self) -> Result<Outcome, CommandError> {
        // clap cannot exempt a single subcommand from a required argument.
        let is_offline = matches!(self.command, AdminCommand::Backup(BackupArgs { command: Some(_), .. }));
        if !is_offline && self.endpoint.ready_file.is_none() && self.endpoint.endpoint.is_empty() {
            let missing = "either --ready-file <PATH> or --endpoint <HOST:PORT> is required\n";
            clap::Error::raw(clap::error::ErrorKind::MissingRequiredArgument, missing).exit();
        }
        self.run(&mut marchland_types::output::Stdout).await
    }

    /// Runs the command and writes its answer.
    pub async fn run(&self, out: &mut impl Write) -> Result<Outcome, CommandError> {
        let cluster = match &self.command {
            AdminCommand::Backup(BackupArgs { command: Some(BackupCommand::List { from }), .. }) => {
                return backups::list(from, self.json, out);
            }
            AdminCommand::Cluster { .. } | AdminCommand::Health => self.endpoint.connect(Worlds::All)?,
            AdminCommand::Character { .. }
            | AdminCommand::Region { .. }
            | AdminCommand::World { .. }
            | AdminCommand::Map(_)
            | AdminCommand::Call(_)
            | AdminCommand::Player(_)
            | AdminCommand::Service(_)
            | AdminCommand::Instance(_)
            | AdminCommand::Events(_)
            | AdminCommand::Operation(_)
            | AdminCommand::Balancer(_)
            | AdminCommand::Dashboard(_)
            | AdminCommand::Node(_)
            | AdminCommand::Backup(_) => self.endpoint.world().await?,
        };
        let mut terminal = Terminal { cluster: &cluster, json: self.json, out };
        match &self.command {
            AdminCommand::Node(command) => terminal.node(command).await,
            AdminCommand::Call(args) => terminal.call(args).await,
            AdminCommand::Player(action) => terminal.player(action).await,
            AdminCommand::Service(command) => terminal.service(command).await,
            AdminCommand::Instance(command) => terminal.instance(command).await,
            AdminCommand::Events(command) => terminal.events(command).await,
            AdminCommand::Backup(args) => terminal.backup(args).await,
            AdminCommand::Operation(command) => terminal.operation(command).await,
            AdminCommand::Balancer(command) => terminal.balancer(command).await,
            AdminCommand::Dashboard(command) => terminal.dashboard(command).await,
            AdminCommand::Region { command: RegionCommand::Shape(command) } => terminal.shape(command).await,
            AdminCommand::Region { command: RegionCommand::Move { region, to, order } }
                if *order != OrderArgs::default() =>
            {
                terminal
                    .order(Change::Relocate(RegionMove { region: *region, to: to.unwrap_or(0), from: 0 }), order)
                    .await
            }
            AdminCommand::Health => {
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
            AdminCommand::World { command: WorldCommand::Upgrade { like, reason } } => {
                terminal.upgrade(*like, reason).await
            }
            AdminCommand::World { command: WorldCommand::Replicas { replicas, repair_after, order } } => {
                terminal.replicas(ReplicaCount { replicas: *replicas, repair_after_s: *repair_after }, order).await
            }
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
        assert!(parses("x verify --ready-file r.json --world a"));
        assert!(!parses("x verify --endpoint a:1 --authority a --certificate b --key c --token-file d --world a"));
        assert!(parses("x admin backup list --from b --json"));
        assert!(!parses("x admin --ready-file r.json backup --keep 1"));
        assert!(!parses("x verify"));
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
