//! The whole site reboots, and no node has its disk: it is mounted later, on one node after the other. Until then an
//! empty folder is where the data should be, and a node that bootstrapped a world on it would lose the existing one.

use std::time::Duration;

use rand::RngExt;
use rand_pcg::Pcg64Mcg;
use serde::{Deserialize, Serialize};

use super::{Befalls, Begun, FaultKind};
use crate::machine::MachineName;
use crate::trace_line;
use crate::world::World;

/// From the loss of power until the machines are up again.
const REBOOT: Duration = Duration::from_millis(700);

/// Disks that are not mounted, on any node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MissingMounts {
    /// When each node's disk is there again, from the target on.
    pub back_after_ms: Vec<u64>,
}

impl FaultKind for MissingMounts {
    const NAME: &'static str = "missing-mounts";
    const BEFALLS: Befalls = Befalls::Node;

    fn draw(random: &mut Pcg64Mcg) -> Self {
        Self { back_after_ms: (0..3).map(|_| random.random_range(1_000..50_000)).collect() }
    }

    fn begin(&self, world: &mut World, target: &MachineName) -> Begun {
        let nodes = world.nodes_from(target);
        if !nodes.iter().all(|node| world.is_running(node) && world.is_mounted(node)) {
            return Begun::Nothing;
        }
        trace_line!("REBOOT of {} nodes without their disks", nodes.len());
        for (at, node) in nodes.iter().enumerate() {
            world.cut_power(node);
            world.unmount(node);
            let (booted, mounted) = (node.clone(), node.clone());
            world.later(REBOOT, move |world| {
                world.start(&booted);
            });
            let back_after_ms = self.back_after_ms.get(at).copied().unwrap_or_default();
            world.later(REBOOT + Duration::from_millis(back_after_ms), move |world| world.mount(&mounted));
        }
        Begun::effect(move |world| nodes.iter().for_each(|node| world.mount(node)))
    }
}
