//! A machine's system has no descriptors left for a while: no file is opened, no folder read, no connection made or
//! accepted. What is open stays so.

use marchland_storage::disk::Refusal;
use rand_pcg::Pcg64Mcg;
use serde::{Deserialize, Serialize};

use super::{Befalls, Begun, FaultKind};
use crate::machine::MachineName;
use crate::trace_line;
use crate::world::World;

/// A machine without a free descriptor.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NoDescriptors;

impl FaultKind for NoDescriptors {
    const NAME: &'static str = "no-descriptors";
    const BEFALLS: Befalls = Befalls::Node;

    fn draw(_: &mut Pcg64Mcg) -> Self {
        Self
    }

    fn begin(&self, world: &mut World, target: &MachineName) -> Begun {
        if !world.is_running(target) {
            return Begun::Nothing;
        }
        trace_line!("NO DESCRIPTORS on {target}");
        world.excuse_start(target);
        let refused = |world: &World, target: &MachineName| {
            let hardware = world.hardware(target);
            hardware.disk.refusals() + hardware.sockets.refused()
        };
        let before = refused(world, target);
        let hardware = world.hardware(target);
        hardware.disk.refuse(Refusal::Descriptors);
        hardware.sockets.run_short(true);
        let target = target.clone();
        Begun::armed(move |world| {
            trace_line!("{target} has descriptors again");
            let hardware = world.hardware(&target);
            hardware.disk.make_room();
            hardware.sockets.run_short(false);
            let was_refused = refused(world, &target) > before;
            world.excuse_start_no_more(&target, was_refused);
            world.start(&target);
            was_refused
        })
    }
}
