//! A switch between the machines, which can drop or delay the packets of any link in either direction.
//!
//! Each machine is a network namespace with one TUN device, and this process copies the packets between the devices.
//! Unlike netem, that works on every kernel, and it counts what a fault has affected. The network has no way out.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{Read, Write};
use std::os::fd::AsRawFd;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{SyncSender, sync_channel};
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

use anyhow::{Context, ensure};
use tokio::time::Instant;

use super::sandbox::{ip, mount_memory};

/// The number of this process's machine, on which the clients and the operator run.
pub const CLIENTS: u32 = 100;
const PACKET_MAX_BYTES: usize = 16 * 1024;
/// Delayed packets beyond these are dropped, as by a router's queue.
const DELAYED_MAX: usize = 8 * 1024;

/// What happens to the packets from one machine to another.
#[derive(Clone, Copy, Debug)]
pub enum Rule {
    Drop,
    Delay(Duration),
}

/// The switch. Its threads run until the process exits.
pub struct Network {
    devices: BTreeMap<u32, File>,
    rules: RwLock<BTreeMap<(u32, u32), Rule>>,
    affected: AtomicU64,
    delayed: SyncSender<(Instant, u32, Vec<u8>)>,
}

pub fn address(machine: u32) -> String {
    format!("10.77.0.{machine}")
}

/// A machine's namespace, as `ip netns` names it.
pub fn namespace(machine: u32) -> String {
    format!("machine-{machine}")
}

pub fn open_device(name: &str) -> anyhow::Result<File> {
    let device = File::options().read(true).write(true).open("/dev/net/tun").context("cannot open /dev/net/tun")?;
    // SAFETY: the request is plain data, and lives through the call.
    let failed = unsafe {
        let mut request: libc::ifreq = std::mem::zeroed();
        request.ifr_name.iter_mut().zip(name.bytes()).for_each(|(slot, byte)| *slot = byte as libc::c_char);
        request.ifr_ifru.ifru_flags = (libc::IFF_TUN | libc::IFF_NO_PI) as libc::c_short;
        libc::ioctl(device.as_raw_fd(), libc::TUNSETIFF, &raw mut request) != 0
    };
    ensure!(!failed, "cannot create a TUN device: {}", std::io::Error::last_os_error());
    Ok(device)
}

impl Network {
    /// Connects machines 1 to `machines` and this process, which must be in a sandbox.
    pub fn make(machines: u32) -> anyhow::Result<Arc<Self>> {
        // `ip netns` keeps its names there.
        mount_memory(Path::new("/run"))?;
        let mut devices = BTreeMap::new();
        for machine in (1..=machines).chain([CLIENTS]) {
            let (name, mut inside) = (format!("tun{machine}"), String::new());
            devices.insert(machine, open_device(&name)?);
            if machine != CLIENTS {
                ip(&format!("netns add {}", namespace(machine)))?;
                ip(&format!("link set {name} netns {}", namespace(machine)))?;
                inside = format!("-n {} ", namespace(machine));
            }
            ip(&format!("{inside}addr add {}/24 dev {name}", address(machine)))?;
            ip(&format!("{inside}link set {name} mtu {PACKET_MAX_BYTES} up"))?;
            ip(&format!("{inside}link set lo up"))?;
        }
        let (delayed, due) = sync_channel(DELAYED_MAX);
        let network = Arc::new(Self { devices, rules: RwLock::default(), affected: AtomicU64::new(0), delayed });
        for &machine in network.devices.keys() {
            let network = network.clone();
            std::thread::Builder::new().spawn(move || network.forward(machine))?;
        }
        let late = network.clone();
        std::thread::Builder::new().spawn(move || {
            for (at, to, packet) in due {
                std::thread::sleep(at.saturating_duration_since(Instant::now()));
                late.deliver(to, &packet);
            }
        })?;
        Ok(network)
    }

    fn forward(&self, from: u32) {
        // SAFETY: a plain system call. A switch must not wait for the processor behind the nodes.
        unsafe { libc::setpriority(libc::PRIO_PROCESS, 0, -10) };
        let mut buffer = vec![0; PACKET_MAX_BYTES];
        while let Ok(length) = (&self.devices[&from]).read(&mut buffer) {
            let packet = &buffer[..length];
            // The last byte of an IPv4 packet's destination is the machine's number.
            if packet.len() < 20 || packet[0] >> 4 != 4 {
                continue;
            }
            let to = u32::from(packet[19]);
            let rule = self.rules.read().unwrap_or_else(PoisonError::into_inner).get(&(from, to)).copied();
            self.affected.fetch_add(rule.is_some().into(), Ordering::Relaxed);
            match rule {
                None => self.deliver(to, packet),
                Some(Rule::Drop) => {}
                Some(Rule::Delay(delay)) => drop(self.delayed.try_send((Instant::now() + delay, to, packet.to_vec()))),
            }
        }
    }

    fn deliver(&self, to: u32, packet: &[u8]) {
        let _ = self.devices.get(&to).map(|mut device| device.write(packet));
    }

    /// Replaces all rules at once. Returns the number of packets that the previous ones affected.
    pub fn set(&self, rules: BTreeMap<(u32, u32), Rule>) -> u64 {
        *self.rules.write().unwrap_or_else(PoisonError::into_inner) = rules;
        self.affected.swap(0, Ordering::Relaxed)
    }
}
