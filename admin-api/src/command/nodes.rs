//! The commands `node list | add | drain | remove | replace`.

use std::collections::BTreeMap;
use std::io::Write;
use std::num::NonZeroU32;

use clap::{Args, Subcommand};
use marchland_proto::storage::NodeChange;
use marchland_proto::storage::operation_order::Change;

use super::operations::{Ended, OrderArgs, Terminal};
use super::output::table;
use crate::operations::{self, MemberView, Membership};

#[derive(Clone, Debug, Subcommand)]
pub(super) enum NodeCommand {
    /// The world's nodes, and those that run and could be added.
    List,
    /// Give a node a replica of every group, and then a vote. It must run, with `join = true`. Also undoes a drain.
    #[command(after_help = "Example:\n  marchland admin --ready-file r.json node add 4")]
    Add {
        node: NonZeroU32,
        #[command(flatten)]
        order: OrderArgs,
    },
    /// Take regions, players and votes off a node, until it is safe to stop. Three nodes must be left.
    Drain(Leaver),
    /// Drain a node, and take it off the list. It need not run.
    Remove(Leaver),
    /// Add a node, and then remove another one.
    #[command(after_help = "Example:\n  marchland admin --ready-file r.json node replace 3 --with 4")]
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
    /// Do it although its zone is left without a replica, and another zone has several.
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
            NodeCommand::List => return self.print(&operations::nodes(self.cluster).await?, |nodes| listed(nodes)),
            NodeCommand::Add { node, order } => (NodeChange { add: node.get(), ..NodeChange::default() }, order),
            NodeCommand::Drain(old) => old.change(0, false),
            NodeCommand::Remove(old) => old.change(0, true),
            NodeCommand::Replace { old, with } => old.change(with.get(), true),
        };
        self.order(Change::Nodes(change), order).await
    }
}

fn listed(nodes: &[MemberView]) -> String {
    let mut rows = table(&["node", "state", "zone", "address", "regions led", "players"]);
    let mut zones = BTreeMap::<&str, usize>::new();
    for node in nodes {
        let [led, players] =
            [node.regions_led, node.players].map(|n| if node.answers { n.to_string() } else { "no answer".into() });
        rows.add_row([
            &node.node.to_string(),
            &format!("{:?}", node.state).to_lowercase(),
            &node.zone,
            &node.grpc,
            &led,
            &players,
        ]);
        *zones.entry(&node.zone).or_default() += usize::from(node.state == Membership::Active);
    }
    let voters: usize = zones.values().sum();
    let vital = zones.iter().filter(|(zone, count)| !zone.is_empty() && **count * 2 >= voters);
    let warnings: String = vital.map(|(zone, _)| format!("; the world stops if zone {zone:?} fails")).collect();
    format!("{rows}\n\n{voters} with a vote, {} needed{warnings}\n", voters / 2 + 1)
}
