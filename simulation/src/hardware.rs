//! What a machine keeps over its boots: its clock, what is on its disk, and what its system has to give.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use rand::RngExt;

use crate::disk::MachineDisk;
use crate::executor::Workers;
use crate::seams::SimClock;
use crate::seed::Seed;

/// What a sync takes on disks of different kinds, in microseconds: memory with a battery, flash, a busy cloud volume.
const SYNC_US: [u64; 3] = [100, 1_000, 8_000];

/// Whether a machine's system has descriptors left for sockets. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct Sockets(Arc<SocketsState>);

#[derive(Debug, Default)]
struct SocketsState {
    are_short: AtomicBool,
    refused: AtomicU64,
}

impl Sockets {
    /// None is made or accepted from here on, or again.
    pub fn run_short(&self, short: bool) {
        self.0.are_short.store(short, Ordering::Relaxed);
    }

    /// Whether none is made or accepted.
    #[must_use]
    pub fn are_short(&self) -> bool {
        self.0.are_short.load(Ordering::Relaxed)
    }

    /// How often one was refused.
    #[must_use]
    pub fn refused(&self) -> u64 {
        self.0.refused.load(Ordering::Relaxed)
    }

    /// Called for each that is to be made, or accepted.
    pub(crate) fn take(&self) -> io::Result<()> {
        if self.are_short() {
            self.0.refused.fetch_add(1, Ordering::Relaxed);
            return Err(io::Error::from_raw_os_error(libc::EMFILE));
        }
        Ok(())
    }
}

/// What a machine is made of.
#[derive(Clone)]
pub struct Hardware {
    /// Its clock.
    pub clock: SimClock,
    /// Its disk.
    pub disk: MachineDisk,
    /// What its system has for sockets.
    pub sockets: Sockets,
    /// What runs its regions.
    pub workers: Workers,
}

impl Hardware {
    pub(crate) fn new(seed: Seed, machine: &str, lying_disk: bool) -> Self {
        let kind = seed.stream(&format!("kind of disk {machine}")).random_range(0..SYNC_US.len());
        let latency = Duration::from_micros(SYNC_US[kind]);
        let disk = MachineDisk::new(seed.number(&format!("disk {machine}")), latency, lying_disk);
        Self { clock: SimClock::new(seed, machine), disk, sockets: Sockets::default(), workers: Workers::default() }
    }

    /// Replaces the disk by what a power loss at this moment leaves. Later writes to the old one are lost.
    pub(crate) fn take_image_after_power_loss(&mut self, chance: u64) {
        self.disk = self.disk.after_power_loss(chance);
    }

    /// Takes the disk away, and puts an empty one in its place. When it is back it has room, and works.
    pub(crate) fn unmount(&mut self, seed: u64) -> MachineDisk {
        let stand_in = self.disk.replacement(seed);
        let disk = std::mem::replace(&mut self.disk, stand_in);
        disk.make_room();
        disk.fail_writes(0);
        disk.fail_syncs(0);
        disk.set_latency(disk.usual_latency());
        disk
    }

    /// From here on the disk is a new one, with nothing on it.
    pub(crate) fn replace_disk(&mut self, seed: u64) {
        self.disk = self.disk.replacement(seed);
    }

    /// From here on the disk is what the end of the process at this moment leaves: everything that was written.
    pub(crate) fn take_image_after_kill(&mut self) {
        self.disk = self.disk.after_kill();
    }
}
