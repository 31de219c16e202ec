//! A node is cut off from the other nodes, and their last replies reach it only after they have had time to elect a new
//! leader. An ordinary partition delivers those together with the news of the election.
//!
//! ```text
//!  packets to the node     held ─────────────────────────── the old ones arrive, from one peer at a time
//!  packets from the node   pass ──────── held ──────────────────────────────────────────────────────────
//!                          0          `cut_ms`            `arrive_ms`
//! ```

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use rand::RngExt;
use rand_pcg::Pcg64Mcg;
use serde::{Deserialize, Serialize};

use super::{Befalls, Begun, FaultKind};
use crate::machine::MachineName;
use crate::trace_line;
use crate::world::World;

/// Long enough for the node to act on one peer's replies before those of the next arrive.
const PEERS_APART: Duration = Duration::from_millis(30);

/// A partition that delivers old replies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LateReplies {
    /// Until then the node's requests still arrive.
    pub cut_ms: u64,
    /// When the first peer's replies arrive. A leader waits two seconds for the reply to an entry.
    pub arrive_ms: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    RepliesHeld,
    Partitioned,
    Over,
}

impl FaultKind for LateReplies {
    const NAME: &'static str = "late-replies";
    const BEFALLS: Befalls = Befalls::Node;

    fn draw(random: &mut Pcg64Mcg) -> Self {
        Self { cut_ms: random.random_range(50..600), arrive_ms: random.random_range(1_000..2_000) }
    }

    fn begin(&self, world: &mut World, target: &MachineName) -> Begun {
        if !world.is_running(target) {
            return Begun::Nothing;
        }
        trace_line!("LATE REPLIES to {target}");
        let peers = world.nodes_from(target).into_iter().filter(|peer| peer != target);
        let ends = Vec::from_iter((0..).zip(peers).map(|(turn, peer)| self.disturb(world, target, peer, turn)));
        let target = target.clone();
        Begun::effect(move |world| {
            trace_line!("{target} is back on the network");
            for end in ends {
                end(world);
            }
        })
    }
}

impl LateReplies {
    /// Begins the fault on the link to one peer, and returns what ends it.
    fn disturb(
        self,
        world: &mut World,
        node: &MachineName,
        peer: MachineName,
        turn: u32,
    ) -> impl FnOnce(&mut World) + use<> {
        let link = Rc::new(Link { node: node.clone(), peer, stage: Cell::new(Stage::RepliesHeld) });
        let cut_after = Duration::from_millis(self.cut_ms);
        let cut_at = world.elapsed() + cut_after;
        world.block(&link.peer, &link.node);
        world.later(cut_after, {
            let link = link.clone();
            move |world| link.cut(world)
        });
        world.later(Duration::from_millis(self.arrive_ms) + PEERS_APART * turn, {
            let link = link.clone();
            move |world| link.deliver(world, cut_at)
        });
        move |world| link.heal(world)
    }
}

/// The fault may end at any stage.
struct Link {
    node: MachineName,
    peer: MachineName,
    stage: Cell<Stage>,
}

impl Link {
    fn cut(&self, world: &mut World) {
        if self.stage.get() == Stage::RepliesHeld {
            self.stage.set(Stage::Partitioned);
            world.block(&self.node, &self.peer);
        }
    }

    fn deliver(&self, world: &mut World, sent_before: Duration) {
        if self.stage.get() == Stage::Partitioned {
            trace_line!("old packets of {} reach {}", self.peer, self.node);
            world.deliver_held(&self.peer, &self.node, sent_before);
        }
    }

    fn heal(&self, world: &mut World) {
        world.unblock(&self.peer, &self.node);
        if self.stage.replace(Stage::Over) == Stage::Partitioned {
            world.unblock(&self.node, &self.peer);
        }
    }
}
