//! Machines on a bridge. Any of them can be kept from hearing any other one.
//!
//! All of it is in the program's own network namespace, which has no way out. Packets pass the bridge, or are lost there: both ends go on
//! believing in each other until they miss an answer, as with a real network.

use std::collections::BTreeSet;
use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context, ensure};

use super::mishap::PLAYERS;
use super::sandbox::{mount_memory, run};

/// Below it, `ip netns` keeps the names of namespaces.
const NAMES: &str = "/run";
/// What is lost, from interface to interface. The bridge itself is the machine of players and operators.
const RULES: &str = "
table bridge lost {
    set links { type ifname . ifname; }
    set to_players { type ifname; }
    set from_players { type ifname; }
    chain forward {
        type filter hook forward priority 0
        iifname . oifname @links drop
    }
    chain input {
        type filter hook input priority 0
        iifname @to_players drop
    }
    chain output {
        type filter hook output priority 0
        oifname @from_players drop
    }
}
";

/// The network of a run.
pub struct Network(());

/// A machine's address.
#[must_use]
pub fn address(machine: u32) -> String {
    format!("10.77.0.{machine}")
}

/// Its network namespace, for `ip netns exec`.
#[must_use]
pub fn namespace(machine: u32) -> String {
    format!("machine-{machine}")
}

fn interface(machine: u32) -> String {
    format!("to-{machine}")
}

impl Network {
    /// Joins machines 1 to `machines` and this process.
    pub fn make(machines: u32) -> anyhow::Result<Self> {
        // Names of our own, not the machine's.
        mount_memory(Path::new(NAMES), 1)?;
        let ip = |arguments: &str| run("ip", &arguments.split(' ').collect::<Vec<_>>());
        ip("link set lo up")?;
        ip("link add bridge type bridge")?;
        ip("addr add 10.77.0.100/24 dev bridge")?;
        ip("link set bridge up")?;
        for machine in 1..=machines {
            let (name, interface) = (namespace(machine), interface(machine));
            ip(&format!("netns add {name}"))?;
            ip(&format!("link add {interface} type veth peer name eth0 netns {name}"))?;
            ip(&format!("link set {interface} master bridge up"))?;
            ip(&format!("-n {name} addr add {}/24 dev eth0", address(machine)))?;
            ip(&format!("-n {name} link set eth0 up"))?;
            ip(&format!("-n {name} link set lo up"))?;
        }
        nft(RULES)?;
        Ok(Self(()))
    }

    /// From now on exactly this is lost, from machine to machine.
    pub fn lose(&self, lost: &BTreeSet<(u32, u32)>) -> anyhow::Result<()> {
        let mut change: String = ["links", "to_players", "from_players"]
            .iter()
            .map(|set| format!("flush set bridge lost {set}\n"))
            .collect();
        for (from, to) in lost {
            let (set, element) = match (*from, *to) {
                (PLAYERS, to) => ("from_players", format!("{:?}", interface(to))),
                (from, PLAYERS) => ("to_players", format!("{:?}", interface(from))),
                (from, to) => ("links", format!("{:?} . {:?}", interface(from), interface(to))),
            };
            change += &format!("add element bridge lost {set} {{ {element} }}\n");
        }
        nft(&change)
    }
}

/// All of it holds at once, or nothing.
fn nft(change: &str) -> anyhow::Result<()> {
    let mut child = Command::new("nft").args(["-f", "-"]).stdin(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
    child.stdin.take().context("no input")?.write_all(change.as_bytes())?;
    let output = child.wait_with_output()?;
    ensure!(output.status.success(), "nft: {}", String::from_utf8_lossy(&output.stderr).trim());
    Ok(())
}
