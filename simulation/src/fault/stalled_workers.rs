//! Nothing that a machine's regions have to do is done for a while, and the rest of its node goes on: its replicas
//! apply nothing, hold elections and take entries, and have everything to do at the end.

use rand_pcg::Pcg64Mcg;
use serde::{Deserialize, Serialize};

use super::{Befalls, Begun, FaultKind};
use crate::machine::MachineName;
use crate::trace_line;
use crate::world::World;

/// Regions that stall.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StalledWorkers;

impl FaultKind for StalledWorkers {
    const NAME: &'static str = "stalled-workers";
    const BEFALLS: Befalls = Befalls::Node;

    fn draw(_: &mut Pcg64Mcg) -> Self {
        Self
    }

    fn begin(&self, world: &mut World, target: &MachineName) -> Begun {
        if !world.is_running(target) {
            return Begun::Nothing;
        }
        trace_line!("STALL of the regions on {target}");
        let workers = world.hardware(target).workers;
        let before = workers.kept_waiting();
        workers.hold(true);
        let target = target.clone();
        Begun::armed(move |world| {
            trace_line!("the regions on {target} go on");
            let workers = world.hardware(&target).workers;
            workers.hold(false);
            workers.kept_waiting() > before
        })
    }
}
