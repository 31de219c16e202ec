//! `marchland verify` and `marchland admin`: arguments, tables, JSON.
//!
//! With `--json` one JSON document goes to the output and nothing else. The outcome tells the exit code: a verdict that
//! is not sound, and a cluster that is not healthy, are failures of the command.

mod direct;
mod nodes;
mod operations;
mod output;

use std::io::Write;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use marchland_proto::net::{ClusterSecurity, TlsFiles, TokioTransport};
use marchland_proto::storage::RegionMove;
use marchland_proto::storage::operation_order::Change;
use marchland_types::text;

use self::direct::{MapArgs, reason};
use self::nodes::NodeCommand;
use self::operations::{BalancerCommand, DashboardCommand, OperationCommand, OrderArgs, ShapeCommand, Terminal};
use self::output::{backed_up, overview, put, verdict, wellness};
use crate::backup::{BackupError, back_up};
use crate::client::{AdminCluster, AdminEndpoint, EndpointError, Worlds, ask_all, cluster_status};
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
    /// A region was not moved.
    #[error("not moved: {0}")]
    Move(#[from] MoveError),
    /// A region did not go on.
    #[error("not skipped: {0}")]
    Skip(#[from] SkipError),
    /// Not all characters were made.
    #[error("not all were made: {0}")]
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
    /// There is no new backup.
    #[error("no backup was made: {0}")]
    Backup(#[from] BackupError),
    /// A key or a ticket cannot be made.
    #[error("the system gives no random numbers")]
    NoEntropy,
    /// There is no verdict.
    #[error("could not verify: {0}")]
    Verify(#[from] VerifyError),
    /// The output is closed.
    #[error("cannot write the answer: {0}")]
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
#[command(after_help = "Example:\n  marchland verify --ready-file r.json --json\n\n\
    Exit code 0: replicas agree, no item is missing or doubled. 1: something is wrong, or a replica did not answer.")]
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
    marchland admin --endpoint 10.0.0.1:7101 --authority ca.pem --certificate admin.pem --key admin.key \\\n    \
    --token-file admin.token --json cluster status")]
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
    /// Is my world well? One answer for all nodes; where something is wrong, its cause and what to do.
    #[command(
        after_help = "Examples:\n  marchland admin --ready-file r.json health\n  marchland admin --ready-file r.json health --json\n\n\
        Exit code 0: well. 1: something needs a person, or a node does not answer."
    )]
    Health,
    /// The cluster as a whole.
    Cluster {
        #[command(subcommand)]
        command: ClusterCommand,
    },
    /// Characters.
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
    /// Write one cut of the whole world into a folder, while people play. `marchland restore` brings it back.
    #[command(after_help = "Example:\n  marchland admin --ready-file r.json backup --out backups\n\n\
        Exit code 0: written and checked. 1: not written, or written of a world that is not sound.")]
    Backup {
        /// The folder. What earlier backups in it have is not written again.
        #[arg(long, value_name = "DIR")]
        out: PathBuf,
        /// Afterwards, remove all but so many of the newest backups.
        #[arg(long, value_name = "COUNT")]
        keep: Option<NonZeroUsize>,
    },
    /// Changes that run or have run: who ordered what, why, and how far it is.
    #[command(subcommand)]
    Operation(OperationCommand),
    /// Splits, merges and moves regions by their load.
    #[command(subcommand)]
    Balancer(BalancerCommand),
    /// The page `/` and the HTTP API.
    #[command(subcommand)]
    Dashboard(DashboardCommand),
    /// The world as a whole.
    World {
        #[command(subcommand)]
        command: WorldCommand,
    },
    /// Which ground each region has. With `--change` or `--border`, give the regions other ground, together the same as before, and wait
    /// until all of them go by it. Players keep their connections.
    #[command(after_help = "Examples:\n  marchland admin --ready-file r.json map --border 5,6 --by 40\n  \
        marchland admin --ready-file r.json map --json > map.json\n  \
        marchland admin --ready-file r.json map --change map.json\n\n\
        Exit code 0: every region goes by the new map. 1: not changed, or it is not known, or some regions take it later.")]
    Map(MapArgs),
}

#[derive(Clone, Debug, Subcommand)]
enum WorldCommand {
    /// Give a world that runs the rules and the content of another build. At least one node must run that build, started with
    /// `--await-rules`. It tries its rules on a copy of every region first; then one region after the other stands still for a moment and
    /// goes on with them. Players keep their connections.
    #[command(after_help = "Example:\n  marchland admin --ready-file r.json world upgrade --json\n\n\
        Exit code 0: every region has the new rules. 1: nothing was changed, or some regions went on with the old ones.")]
    Upgrade {
        /// A node with the wanted build. Needed when nodes run several builds that the world might mean.
        #[arg(long, value_name = "NODE")]
        like: Option<u32>,
        /// Why, for the audit.
        #[arg(long, default_value = "", hide_default_value = true, value_parser = reason)]
        reason: String,
    },
}

#[derive(Clone, Debug, Subcommand)]
enum CharacterCommand {
    /// Make many characters that are logged out, for tests of size. Character n is called PREFIXn, and so is its account.
    #[command(after_help = "Example:\n  marchland admin --ready-file r.json character seed --count 1000000\n\n\
        Exit code 0: all were made. 1: not all, and those that were stay.")]
    Seed {
        /// How many.
        #[arg(long, value_parser = clap::value_parser!(u64).range(1..=1_000_000_000))]
        count: u64,
        /// Beginning of their names: ASCII letters.
        #[arg(long, default_value = "sleeper")]
        prefix: String,
    },
}

#[derive(Clone, Debug, Subcommand)]
enum RegionCommand {
    #[command(flatten)]
    Shape(ShapeCommand),
    /// Have another node own a region. It stands still for a moment, and players keep their connections.
    /// With --reason, --key, --dry-run or --no-wait the directory carries it out. Without, the owner is told directly.
    #[command(after_help = "Example:\n  marchland admin --ready-file r.json region move --region 1 --to 3\n\n\
        Exit code 0: that node owns it. 1: it does not, or it is not known.")]
    Move {
        /// The region's number.
        #[arg(long)]
        region: u32,
        /// The node that is to own it; any other than now unless given.
        #[arg(long)]
        to: Option<u32>,
        #[command(flatten)]
        order: OrderArgs,
    },
    /// Have a region that halts at an entry go on without it. What the entry brought has no effect: commands are answered `Internal`,
    /// messages are set aside. It cannot be taken back.
    #[command(
        after_help = "Example:\n  marchland admin --ready-file r.json region skip-entry --region 1 --index 4711 --reason 'panics'\n\n\
        Which entry it is, `cluster status` says. Exit code 0: skipped, and the region went on. 1: not skipped, or it is not known."
    )]
    SkipEntry {
        /// The region's number.
        #[arg(long)]
        region: u32,
        /// The entry at which it halts.
        #[arg(long)]
        index: u64,
        /// Why, for the audit; at most 256 bytes are kept.
        #[arg(long, default_value = "")]
        reason: String,
    },
}

#[derive(Clone, Debug, Subcommand)]
enum ClusterCommand {
    /// Every node and replica: roles, terms, ticks, what is applied and what is durable.
    #[command(after_help = "Example:\n  marchland admin --ready-file r.json cluster status\n\n\
        Exit code 0: every node answered and is ready. 1: one is not.")]
    Status,
}

/// Which cluster, and as whom. Secrets are read from files, never from the command line.
#[derive(Clone, Debug, Args)]
struct EndpointArgs {
    /// File that `marchland up --ready-file` wrote.
    #[arg(long, value_name = "PATH", required_unless_present = "endpoint", conflicts_with = "endpoint")]
    ready_file: Option<PathBuf>,
    /// World of the ready file. Needed when there are several; the status of the cluster is that of all of them.
    #[arg(long, value_name = "NAME", requires = "ready_file", conflicts_with = "endpoint")]
    world: Option<String>,
    /// Cluster address of a node; once for each node, all of one world.
    #[arg(long, value_name = "HOST:PORT", requires_all = ["authority", "certificate", "key", "token_file"])]
    endpoint: Vec<String>,
    /// Certificate of the cluster's authority, PEM.
    #[arg(long, value_name = "PATH", requires = "endpoint")]
    authority: Option<PathBuf>,
    /// Certificate with the role `admin`, PEM.
    #[arg(long, value_name = "PATH", requires = "endpoint")]
    certificate: Option<PathBuf>,
    /// Its key, PEM.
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
}

impl VerifyArgs {
    /// Verifies the cluster, and prints the verdict to standard output.
    pub async fn print(&self) -> Result<Outcome, CommandError> {
        self.run(&mut std::io::stdout()).await
    }

    /// Verifies the cluster and writes the verdict.
    pub async fn run(&self, out: &mut impl Write) -> Result<Outcome, CommandError> {
        let cluster = self.endpoint.connect(Worlds::Only)?.current().await;
        let report = verify(&cluster, Duration::from_secs(self.timeout_s)).await?;
        put(out, self.json, &report, verdict)?;
        Ok(if report.sound() { Outcome::Well } else { Outcome::Wrong })
    }
}

impl AdminArgs {
    /// Runs the command, and prints its answer to standard output.
    pub async fn print(&self) -> Result<Outcome, CommandError> {
        self.run(&mut std::io::stdout()).await
    }

    /// Runs the command and writes its answer.
    pub async fn run(&self, out: &mut impl Write) -> Result<Outcome, CommandError> {
        let cluster = match &self.command {
            AdminCommand::Cluster { .. } | AdminCommand::Health => self.endpoint.connect(Worlds::All)?,
            AdminCommand::Character { .. }
            | AdminCommand::Region { .. }
            | AdminCommand::World { .. }
            | AdminCommand::Map(_)
            | AdminCommand::Operation(_)
            | AdminCommand::Balancer(_)
            | AdminCommand::Dashboard(_)
            | AdminCommand::Node(_)
            | AdminCommand::Backup { .. } => self.endpoint.connect(Worlds::Only)?.current().await,
        };
        let mut terminal = Terminal { cluster: &cluster, json: self.json, out };
        match &self.command {
            AdminCommand::Node(command) => terminal.node(command).await,
            AdminCommand::Backup { out: folder, keep } => {
                let made = back_up(&cluster, folder, *keep).await?;
                put(out, self.json, &made, backed_up)?;
                Ok(if made.sound { Outcome::Well } else { Outcome::Wrong })
            }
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
        assert!(text.contains("40.1") && text.ends_with("\nmap epoch 3: every region goes by it\n"), "{text}");
        map.waiting = 2;
        assert!(ground(&map).ends_with("2 regions have not taken it yet, but will\n"));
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
