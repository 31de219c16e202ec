//! Free ports for benchmarks, drills and tests, so that several can run at once, next to a cluster of `up`.

use std::net::{Ipv4Addr, TcpListener};
use std::sync::atomic::{AtomicU32, Ordering};

use anyhow::Context;

/// Below the ports that Linux gives to outgoing connections, which could take one between the check and its use.
const FROM: u16 = 12_000;
const BLOCKS: u16 = 50;
/// Ports of a block. A cluster's node `k` listens on 100, 200 and 300 above its base port, plus `k`.
const BLOCK: u16 = 400;
/// Nodes of a measured cluster.
const NODES: u16 = marchland_node::config::NODES_MAX as u16;

/// A base port whose block is free: the port itself, and those of a cluster's nodes.
pub fn free_base_port() -> anyhow::Result<u16> {
    static TRIED: AtomicU32 = AtomicU32::new(0);
    // The ports of a cluster that is starting or down look free, so each process and each call begins elsewhere.
    let next = || (std::process::id() * 7 + TRIED.fetch_add(1, Ordering::Relaxed)) % u32::from(BLOCKS);
    (0..BLOCKS)
        .map(|_| FROM + next() as u16 * BLOCK)
        .find(|base| is_free(*base))
        .with_context(|| format!("no free ports on loopback from {FROM} to {}", FROM + BLOCKS * BLOCK))
}

fn is_free(base: u16) -> bool {
    let nodes = [100, 200, 300].into_iter().flat_map(|kind| (1..=NODES).map(move |node| kind + node));
    let free = |offset| TcpListener::bind((Ipv4Addr::LOCALHOST, base + offset)).is_ok();
    std::iter::once(0).chain(nodes).all(free)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_block_with_a_port_in_use_is_passed_over() {
        let base = free_base_port().unwrap();
        let taken = TcpListener::bind((Ipv4Addr::LOCALHOST, base + 203)).unwrap();
        assert!(!is_free(base));
        (0..BLOCKS).for_each(|_| assert_ne!(free_base_port().unwrap(), base));
        drop(taken);
        assert!(is_free(base));
    }
}
