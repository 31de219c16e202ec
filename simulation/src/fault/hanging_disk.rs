//! A machine's disk hangs: it takes no sync and no checkpoint, and refuses none either. Then it goes on as if nothing
//! had been.

use std::time::Duration;

use rand::RngExt;
use rand_pcg::Pcg64Mcg;
use serde::{Deserialize, Serialize};

use super::{Befalls, Begun, FaultKind};
use crate::machine::MachineName;
use crate::trace_line;
use crate::world::World;

/// A disk that hangs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HangingDisk {
    /// For so long, whatever the plan says: who waits for it cannot be called back.
    pub for_ms: u64,
}

impl FaultKind for HangingDisk {
    const NAME: &'static str = "hanging-disk";
    const BEFALLS: Befalls = Befalls::Node;

    fn draw(random: &mut Pcg64Mcg) -> Self {
        Self { for_ms: random.random_range(1_000..60_000) }
    }

    fn begin(&self, world: &mut World, target: &MachineName) -> Begun {
        if !world.is_running(target) {
            return Begun::Nothing;
        }
        trace_line!("HANGING DISK of {target}: {} ms", self.for_ms);
        let disk = world.hardware(target).disk;
        let before = disk.hangs_met();
        disk.hang_until(world.elapsed() + Duration::from_millis(self.for_ms));
        let target = target.clone();
        Begun::armed(move |world| world.hardware(&target).disk.hangs_met() > before)
    }
}
