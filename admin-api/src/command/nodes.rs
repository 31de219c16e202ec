//! The commands `node list | safe-to-stop | add | drain | remove | replace`.

use std::collections::BTreeMap;
use std::io::Write;
use std::num::NonZeroU32;
use std::time::Duration;

use clap::{Args, Subcommand};
use marchland_proto::storage::NodeChange;
use marchland_proto::storage::operation_order::Change;
use marchland_types::NodeId;
use tokio::time::{Instant, sleep};

use super::guard::GuardArgs;
use super::operations::{Ended, OrderArgs, Terminal};
use super::output::{put, table};
use super::{CommandError, InviteArgs, Outcome};
use crate::client::ask_all;
use crate::operations::{self, MemberView, Membership};

const ASK_AGAIN: Duration = Duration::from_millis(500);
const WATCH_EVERY: Duration = Duration::from_secs(5);

#[derive(Clone, Debug, Subcommand)]
pub(super) enum NodeCommand {
    /// List the world's nodes, and running nodes that can be added.
    List,
    /// Check that every group keeps a majority, and a node with its rules, if a node stops now.
    #[command(after_help = "Example:\n  marchland admin node safe-to-stop 2 --wait 120\n\n\
        Exit code 0: safe. 1: not safe.")]
    SafeToStop {
        /// [default: any one node]
        node: Option<NonZeroU32>,
        /// Keep asking for this long until it is safe.
        #[arg(long, value_name = "SECONDS", default_value_t = 0)]
        wait: u32,
        /// Keep running, and print the answer whenever it changes.
        #[arg(long, conflicts_with = "wait")]
        watch: bool,
    },
    /// Run the Helm chart's guard, which records that the world exists and decides which pods may be evicted.
    #[command(hide = true)]
    Guard(GuardArgs),
    /// Write the folder for one more machine. Its node adds itself to the world when it starts.
    #[command(after_help = "Example:\n  marchland admin --profile live node invite 10.0.0.4")]
    Invite(InviteArgs),
    /// Add a node, which must be running with `join = true`. It gets a replica of every group, or its share of them
    /// after `world replicas`. Also undoes a drain.
    #[command(after_help = "Example:\n  marchland admin node add 4")]
    Add {
        node: NonZeroU32,
        #[command(flatten)]
        order: OrderArgs,
    },
    /// Move regions, players and votes off a node so that it is safe to stop. At least three nodes must remain.
    Drain(Leaver),
    /// Drain a node and remove it from the world. The node does not have to be running.
    Remove(Leaver),
    /// Add a node, and then remove another one.
    #[command(after_help = "Example:\n  marchland admin node replace 3 --with 4")]
    Replace {
        #[command(flatten)]
        old: Leaver,
        /// The new node.
        #[arg(long, value_name = "NODE")]
        with: NonZeroU32,
    },
}

#[derive(Clone, Debug, Args)]
pub(super) struct Leaver {
    node: NonZeroU32,
    /// Proceed even if this leaves the node's zone without a replica while another zone has several.
    #[arg(long)]
    ignore_zones: bool,
    #[command(flatten)]
    order: OrderArgs,
}

impl Leaver {
    fn change(&self, add: u32, forget: bool) -> (NodeChange, &OrderArgs) {
        (NodeChange { add, remove: self.node.get(), forget, ignore_zones: self.ignore_zones }, &self.order)
    }
}

impl<W: Write> Terminal<'_, W> {
    pub(super) async fn node(&mut self, command: &NodeCommand) -> Ended {
        let (change, order) = match command {
            NodeCommand::List => {
                let nodes = operations::nodes(self.cluster).await?;
                let replicas = if self.json { None } else { operations::world(self.cluster).await?.replicas };
                put(self.out, self.json, &nodes, |nodes| listed(nodes, replicas))?;
                return Ok(Outcome::Well);
            }
            NodeCommand::SafeToStop { node, watch: true, .. } => return self.watch_safety(*node).await,
            NodeCommand::SafeToStop { node, wait, .. } => return self.safe_to_stop(*node, *wait).await,
            NodeCommand::Guard(_) => unreachable!("the guard makes its own connections"),
            NodeCommand::Invite(_) => return Err(CommandError::NoFolder),
            NodeCommand::Add { node, order } => (NodeChange { add: node.get(), ..NodeChange::default() }, order),
            NodeCommand::Drain(old) => old.change(0, false),
            NodeCommand::Remove(old) => old.change(0, true),
            NodeCommand::Replace { old, with } => old.change(with.get(), true),
        };
        self.order(Change::Nodes(change), order).await
    }

    async fn watch_safety(&mut self, node: Option<NonZeroU32>) -> Ended {
        let mut last = None;
        loop {
            let check = ask_all(self.cluster).await.safe_to_stop(node.map(|node| NodeId(node.get())));
            if last.as_ref() != Some(&check) {
                put(self.out, self.json, &*last.insert(check), |check| format!("{}\n", check.line))?;
            }
            sleep(WATCH_EVERY).await;
        }
    }

    async fn safe_to_stop(&mut self, node: Option<NonZeroU32>, wait_s: u32) -> Ended {
        let end = Instant::now() + Duration::from_secs(wait_s.into());
        loop {
            let check = ask_all(self.cluster).await.safe_to_stop(node.map(|node| NodeId(node.get())));
            if check.safe || Instant::now() >= end {
                put(self.out, self.json, &check, |check| format!("{}\n", check.line))?;
                return Ok(if check.safe { Outcome::Well } else { Outcome::Wrong });
            }
            sleep(ASK_AGAIN).await;
        }
    }
}

fn listed(nodes: &[MemberView], replicas: Option<u32>) -> String {
    let mut rows = table(&["node", "state", "zone", "address", "replicas", "regions led", "players"]);
    let mut zones = BTreeMap::<&str, usize>::new();
    for node in nodes {
        let [hosted, led, players] = [node.replicas, node.regions_led, node.players]
            .map(|n| if node.answers { n.to_string() } else { "no response".into() });
        rows.add_row([
            &node.node.to_string(),
            &format!("{:?}", node.state).to_lowercase(),
            &node.zone,
            &node.grpc,
            &hosted,
            &led,
            &players,
        ]);
        *zones.entry(&node.zone).or_default() += usize::from(node.state == Membership::Active);
    }
    let voters: usize = zones.values().sum();
    if let Some(replicas) = replicas {
        return format!("{rows}\n\n{voters} active, with {replicas} replicas of each region and vault\n");
    }
    let vital = zones.iter().filter(|(zone, count)| !zone.is_empty() && **count * 2 >= voters);
    let warnings: String = vital.map(|(zone, _)| format!("; the world stops if zone {zone:?} fails")).collect();
    format!("{rows}\n\n{voters} voting, quorum is {}{warnings}\n", voters / 2 + 1)
}
