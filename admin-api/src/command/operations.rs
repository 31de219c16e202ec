//! The commands `region list | split | merge`, `operation` and `balancer`.

use std::io::Write;
use std::num::NonZeroU32;
use std::time::Duration;

use clap::{ArgGroup, Args, Subcommand, value_parser};
use indicatif::ProgressBar;
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::region_split::Line;
use marchland_proto::storage::{BalancerChange, OperationOrder, RegionMerge, RegionSplit, ReplicaCount};
use marchland_types::text::printable;
use serde::Serialize;

use super::output::{put, table};
use super::{CommandError, Outcome};
use crate::client::AdminCluster;
use crate::map::RegionGround;
use crate::operations::{self, BalancerView, Mode, OperationView, PAGE_MAX, Selection, State, WorldView};
use crate::status::timestamp;

/// Longer than an operation's two states may last under one leader.
const WATCH_FOR: Duration = Duration::from_mins(65);

#[derive(Clone, Debug, Default, PartialEq, Args)]
pub(super) struct OrderArgs {
    /// Show what would be done, and change nothing.
    #[arg(long)]
    dry_run: bool,
    /// Reason to record in the audit log.
    #[arg(long)]
    reason: Option<String>,
    /// Idempotency key. Repeating a command with the same key shows the original operation instead of starting another.
    #[arg(long = "once", alias = "key", value_name = "KEY")]
    key: Option<String>,
    /// Exit as soon as the request is recorded. The operation continues either way.
    #[arg(long)]
    no_wait: bool,
}

#[derive(Clone, Debug, Subcommand)]
pub(super) enum ShapeCommand {
    /// List every region with its area, owner, hosts and load.
    List,
    /// Split off part of a region's area into another region. Without --x or --z, divide the load evenly.
    #[command(after_help = "Example:\n  marchland admin region split --region 1 --x 96 --dry-run")]
    Split {
        /// Region to split. It keeps the western or northern part.
        #[arg(long)]
        region: u32,
        /// Split along a north-south line, this many metres east.
        #[arg(long, conflicts_with = "z", allow_negative_numbers = true)]
        x: Option<f32>,
        /// Split along a west-east line, this many metres south.
        #[arg(long, allow_negative_numbers = true)]
        z: Option<f32>,
        #[command(flatten)]
        order: OrderArgs,
    },
    /// Move one replica of a region to another node, in a world with `world replicas`. Players stay connected.
    #[command(after_help = "Example:\n  marchland admin region move-replica --region 1 --from 2 --to 5")]
    MoveReplica {
        /// Region number.
        #[arg(long)]
        region: u32,
        /// The host that gives its replica up.
        #[arg(long, value_name = "NODE")]
        from: NonZeroU32,
        /// The new host.
        #[arg(long, value_name = "NODE")]
        to: NonZeroU32,
        #[command(flatten)]
        order: OrderArgs,
    },
    /// Merge a region into a neighbour with which it shares a whole edge.
    #[command(after_help = "Example:\n  marchland admin region merge --region 2 --into 1")]
    Merge {
        /// Region to remove from the map.
        #[arg(long)]
        region: u32,
        /// Region that takes over its area.
        #[arg(long)]
        into: u32,
        #[command(flatten)]
        order: OrderArgs,
    },
}

#[derive(Clone, Debug, Subcommand)]
pub(super) enum OperationCommand {
    /// List the most recent operations (the audit log).
    List {
        /// Number of operations to list.
        #[arg(long, default_value_t = 20, value_parser = value_parser!(u32).range(1..=i64::from(PAGE_MAX)))]
        count: u32,
        /// Start at this operation instead of the newest.
        #[arg(long, value_name = "ID")]
        up_to: Option<u64>,
        #[command(flatten)]
        selection: Selection,
    },
    /// Show one operation, with the regions before and after.
    Show { id: u64 },
    /// Wait for an operation to finish. Exit code 0: done. 1: failed, cancelled, or still running after an hour.
    Watch { id: u64 },
    /// Cancel a membership change, a replica's move, or an operation that has not changed the map yet.
    Cancel {
        id: u64,
        #[command(flatten)]
        order: OrderArgs,
    },
}

#[derive(Clone, Debug, Subcommand)]
pub(super) enum BalancerCommand {
    /// Show the balancer's settings, and its next action or why it is idle.
    Status,
    /// Change the balancer's settings.
    #[command(
        group = ArgGroup::new("settings").args(["mode", "players_max", "merge_grid"]).required(true).multiple(true)
    )]
    Set {
        /// Whether the balancer is off, only suggests changes, or applies them.
        #[arg(long, value_enum)]
        mode: Option<Mode>,
        /// Split regions that have more players than this.
        #[arg(long)]
        players_max: Option<u32>,
        /// Also merge quiet neighbours that the balancer has not split, such as those of the first grid.
        #[arg(long, value_name = "BOOL")]
        merge_grid: Option<bool>,
        #[command(flatten)]
        order: OrderArgs,
    },
    /// Pause the balancer, and all replica moves other than repairs and drains. It resumes automatically.
    Pause {
        /// Duration, such as 30s, 10m, 2h or 1d.
        #[arg(value_name = "TIME", value_parser = seconds)]
        pause_s: u32,
        #[command(flatten)]
        order: OrderArgs,
    },
    /// Resume a paused balancer.
    Resume(OrderArgs),
}

pub(super) fn seconds(text: &str) -> Result<u32, &'static str> {
    marchland_accounts::parse_seconds(text).ok_or("expected a duration such as 30s, 10m, 2h or 1d")
}

/// 128 bits in hex.
pub(super) fn random() -> Result<String, CommandError> {
    crate::operations::random_key().ok_or(CommandError::NoEntropy)
}

/// Whom a command asks, and where it prints.
pub(super) struct Terminal<'a, W> {
    pub(super) cluster: &'a AdminCluster,
    pub(super) json: bool,
    pub(super) out: &'a mut W,
}

pub(super) type Ended = Result<Outcome, CommandError>;

impl<W: Write> Terminal<'_, W> {
    pub(super) fn print<T: Serialize>(&mut self, answer: &T, people: fn(&T) -> String) -> Ended {
        put(self.out, self.json, answer, people)?;
        Ok(Outcome::Well)
    }

    pub(super) async fn order(&mut self, change: Change, args: &OrderArgs) -> Ended {
        let key = args.key.clone().filter(|key| !key.is_empty()).map_or_else(random, Ok)?;
        let order = OperationOrder {
            key,
            reason: args.reason.clone().unwrap_or_default(),
            change: Some(change),
            ..OperationOrder::default()
        };
        let begun = operations::order(self.cluster, order, args.dry_run).await?;
        if args.dry_run || args.no_wait { self.print(&begun, one) } else { self.watch(begun.id).await }
    }

    pub(super) async fn replicas(&mut self, wanted: ReplicaCount, args: &OrderArgs) -> Ended {
        let world = operations::world(self.cluster).await?;
        let tolerated = |replicas: usize| replicas.saturating_sub(1) / 2;
        let before = tolerated(world.regions.iter().map(|region| region.hosts.len()).min().unwrap_or(0));
        let (after, ended) = (tolerated(wanted.replicas as usize), self.order(Change::Replicas(wanted), args).await?);
        if after < before && !self.json {
            eprintln!(
                "warning: this lowers the number of failed nodes that the world tolerates from {before} to {after}"
            );
        }
        Ok(ended)
    }

    async fn watch(&mut self, id: u64) -> Ended {
        let spinner = if self.json { ProgressBar::hidden() } else { ProgressBar::new_spinner() };
        let seen = |operation: &OperationView| spinner.set_message(format!("operation {id}: {}", progress(operation)));
        let operation = operations::watch(self.cluster, id, WATCH_FOR, seen).await;
        spinner.finish_and_clear();
        let operation = operation?;
        self.print(&operation, one)?;
        Ok(if operation.state == State::Done { Outcome::Well } else { Outcome::Wrong })
    }

    pub(super) async fn shape(&mut self, command: &ShapeCommand) -> Ended {
        match *command {
            ShapeCommand::List => self.print(&operations::world(self.cluster).await?, regions),
            ShapeCommand::Split { region, x, z, ref order } => {
                self.order(Change::Split(RegionSplit { region, line: x.map(Line::X).or(z.map(Line::Z)) }), order).await
            }
            ShapeCommand::MoveReplica { region, from, to, ref order } => {
                self.order(operations::replica_move(region, from.get(), to.get()), order).await
            }
            ShapeCommand::Merge { region, into, ref order } => {
                self.order(Change::Merge(RegionMerge { region, into }), order).await
            }
        }
    }

    pub(super) async fn operation(&mut self, command: &OperationCommand) -> Ended {
        match *command {
            OperationCommand::List { count, up_to, selection } => {
                let reply = operations::ask(self.cluster, operations::page(up_to, count, selection)).await?;
                self.print(&OperationView::all(reply), |all| audit(all))
            }
            OperationCommand::Show { id } => {
                self.print(&operations::watch(self.cluster, id, Duration::ZERO, |_| ()).await?, one)
            }
            OperationCommand::Watch { id } => self.watch(id).await,
            OperationCommand::Cancel { id, ref order } => self.order(Change::Cancel(id), order).await,
        }
    }

    pub(super) async fn balancer(&mut self, command: &BalancerCommand) -> Ended {
        let pause = |pause_s| BalancerChange { pause_s: Some(pause_s), ..BalancerChange::default() };
        let (wanted, order) = match *command {
            BalancerCommand::Status => return self.print(&operations::world(self.cluster).await?.balancer, balancer),
            BalancerCommand::Set { mode, players_max, merge_grid, ref order } => (
                BalancerChange { mode: mode.map(Into::into), players_max, pause_s: None, merges_grid: merge_grid },
                order,
            ),
            BalancerCommand::Pause { pause_s, ref order } => (pause(pause_s), order),
            BalancerCommand::Resume(ref order) => (pause(0), order),
        };
        self.order(Change::Balancer(wanted), order).await
    }
}

fn progress(operation: &OperationView) -> String {
    let state = match operation.state {
        State::DryRun => "nothing was changed",
        State::Preparing => "preparing",
        State::HandingOff => "handing off",
        State::Done => "done",
        State::Cancelled => "cancelled",
        State::Failed => "FAILED",
        State::Running => "running",
        State::Queued => "queued",
        State::Unconfirmed => "unconfirmed",
    };
    if operation.note.is_empty() { state.to_owned() } else { format!("{state} ({})", operation.note) }
}

fn extent(ground: &RegionGround) -> String {
    format!("x {} to {}, z {} to {}", ground.min_x, ground.max_x, ground.min_z, ground.max_z)
}

fn one(operation: &OperationView) -> String {
    let OperationView { id, text: what, actor, reason_text: reason, before, after, .. } = operation;
    let mut lines = match id {
        0 => vec![format!("dry run: {what}: {}", progress(operation))],
        _ => {
            vec![
                format!("operation {id}: {what}: {}", progress(operation)),
                format!("  by      {actor} at {}", timestamp(operation.ordered_ms)),
            ]
        }
    };
    lines.extend((!reason.is_empty()).then(|| format!("  reason  {reason}")));
    if before != after {
        for (side, grounds) in [("before", before), ("after", after)] {
            lines.extend(grounds.iter().map(|ground| match ground.region {
                0 => format!("  {side:8}another region: {}", extent(ground)),
                region => format!("  {side:8}region {region}: {}", extent(ground)),
            }));
        }
    }
    lines.iter().map(|line| printable(line) + "\n").collect()
}

fn audit(operations: &[OperationView]) -> String {
    let mut rows = table(&["id", "requested", "change", "state", "by", "reason"]);
    for each in operations {
        rows.add_row([
            &each.id.to_string(),
            &timestamp(each.ordered_ms),
            &printable(&each.text),
            &printable(&progress(each)),
            &each.actor,
            &printable(&each.reason_text),
        ]);
    }
    format!("{rows}\n")
}

fn regions(world: &WorldView) -> String {
    let mut rows = table(&["region", "area", "owner", "hosts", "players", "entities", "step", "entry", "load"]);
    for region in &world.regions {
        rows.add_row([
            region.ground.region.to_string(),
            extent(&region.ground),
            region.owner.map_or("none".to_owned(), |node| format!("node {node}")),
            region.hosts.iter().map(u32::to_string).collect::<Vec<_>>().join(","),
            region.players.to_string(),
            region.entities.to_string(),
            format!("{} µs", region.step_us),
            format!("{} B", region.entry_bytes),
            if region.asleep { "asleep".to_owned() } else { format!("{} %", region.load_percent) },
        ]);
    }
    let WorldView { map_epoch, service_groups, vaults, .. } = world;
    let spares = world.spares.len();
    format!("{rows}\n\nmap epoch {map_epoch}, {spares} spare\n{service_groups} service groups, {vaults} vaults\n")
}

fn balancer(view: &BalancerView) -> String {
    let grid = if view.merge_grid { ", merge_grid true" } else { "" };
    format!("mode {:?}, players_max {}{grid}\n", view.mode, view.players_max).to_lowercase() + &view.advice + "\n"
}
