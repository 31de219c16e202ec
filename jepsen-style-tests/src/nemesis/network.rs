//! Partitions and delays.

use std::collections::BTreeSet;
use std::time::Duration;

use marchland_server::drill::name_nodes;
use rand::RngExt;
use tokio::time::sleep;

use super::{SILENT, Stage, log_uniform};
use crate::testbed::network::{CLIENTS, Rule};

const UNREACHED: &[(&str, &str)] = &[("unreached", "")];

/// Ordered pairs of machines.
type Links = BTreeSet<(u32, u32)>;

fn links(from: &[u32], to: &[u32]) -> Links {
    from.iter().flat_map(|from| to.iter().map(|to| (*from, *to))).filter(|(from, to)| from != to).collect()
}

fn both_ways(one: &[u32], other: &[u32]) -> Links {
    &links(one, other) | &links(other, one)
}

/// With three nodes all are neighbours, so each node then loses what the one before it sends.
fn ring_of(nodes: &[u32]) -> Links {
    let next = Links::from_iter(nodes.iter().copied().zip(nodes.iter().copied().cycle().skip(1)));
    let is_cut = |(from, to): &(u32, u32)| !next.contains(&(*from, *to)) && !next.contains(&(*to, *from));
    if nodes.len() == 3 { next } else { links(nodes, nodes).into_iter().filter(is_cut).collect() }
}

/// Applies a rule to some links. Health must report `signs` for the nodes `named`.
async fn disturb(
    stage: &mut Stage<'_>,
    links: Links,
    rule: Rule,
    named: &[u32],
    signs: &'static [(&str, &str)],
) -> anyhow::Result<()> {
    let network = stage.bed.network()?;
    network.set(links.into_iter().map(|link| (link, rule)).collect());
    stage.hold(named, signs).await;
    let (packets, verb) = (network.set([].into()), if matches!(rule, Rule::Drop) { "dropped" } else { "delayed" });
    stage.fault.effect = (packets > 0).then(|| format!("{packets} packets were {verb}"));
    Ok(())
}

pub async fn partition(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    let all = stage.nodes(stage.bed.setup.nodes);
    let ((one, others), (minority, majority)) = (all.split_at(1), all.split_at((all.len() - 1) / 2));
    let (name, everyone) = (name_nodes(one), [others, &[CLIENTS]].concat());
    let (what, cut, named, signs) = match stage.random.random_range(0..6) {
        0 => (format!("cut {name} off the network"), both_ways(one, &everyone), one, SILENT),
        1 => (format!("cut {name} off from the other nodes"), both_ways(one, others), one, UNREACHED),
        2 => (format!("cut {name} off from the clients"), both_ways(one, &[CLIENTS]), one, SILENT),
        3 => (
            format!("cut the link between {}", name_nodes(&all[..2])),
            both_ways(one, &all[1..2]),
            &all[..2],
            UNREACHED,
        ),
        4 => (
            format!("cut {} off from the majority", name_nodes(minority)),
            both_ways(minority, majority),
            minority,
            UNREACHED,
        ),
        _ => ("cut all links between nodes".into(), links(&all, &all), &all[..], UNREACHED),
    };
    stage.fault.what = what;
    disturb(stage, cut, Rule::Drop, named, signs).await
}

/// TCP then fails in both directions, but each end learns of it at another time.
pub async fn one_way(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    let all = stage.nodes(stage.bed.setup.nodes);
    let (one, everyone) = (&all[..1], [&all[1..], &[CLIENTS]].concat());
    let (what, cut, named, signs) = match stage.random.random_range(0..3) {
        0 => (format!("drop all packets to node {}", all[0]), links(&everyone, one), one, SILENT),
        1 => (format!("drop all packets from node {}", all[0]), links(one, &everyone), one, SILENT),
        _ => (
            format!("drop packets from node {} to node {}", all[0], all[1]),
            links(one, &all[1..2]),
            &all[..2],
            UNREACHED,
        ),
    };
    stage.fault.what = what;
    disturb(stage, cut, Rule::Drop, named, signs).await
}

pub async fn ring(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    let all = stage.nodes(stage.bed.setup.nodes);
    stage.fault.what = format!("connect {} only as a ring", name_nodes(&all));
    disturb(stage, ring_of(&all), Rule::Drop, &all, UNREACHED).await
}

pub async fn bridge(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    let all = stage.nodes(stage.bed.setup.nodes);
    let (west, east) = all[1..].split_at((all.len() - 1) / 2);
    stage.fault.what = format!("connect {} and {} only through node {}", name_nodes(west), name_nodes(east), all[0]);
    disturb(stage, both_ways(west, east), Rule::Drop, &all[1..], UNREACHED).await
}

pub async fn delay(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    let (slow, delay_ms) = (stage.some_nodes(), log_uniform(&mut stage.random, 20.0, 400.0) as u64);
    stage.fault.what = format!("delay the packets of {} by {delay_ms} ms", name_nodes(&slow));
    let links = both_ways(&slow, &Vec::from_iter(stage.bed.nodes()));
    disturb(stage, links, Rule::Delay(Duration::from_millis(delay_ms)), &[], &[]).await
}

/// Cuts a node off from the others, and delivers their last replies after they have had time to elect new leaders. An
/// ordinary partition delivers those only together with the news of the election.
pub async fn late_replies(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    let all = stage.nodes(stage.bed.setup.nodes);
    let (one, others) = all.split_at(1);
    let cut_after = Duration::from_millis(stage.random.random_range(50..500));
    // Longer than an election, and shorter than a leader's wait for the reply to an entry.
    let delay_ms = stage.random.random_range(1_200..1_900);
    let delay = Duration::from_millis(delay_ms);
    stage.fault.what = format!("cut node {} off, and deliver the last replies to it {delay_ms} ms late", all[0]);
    let network = stage.bed.network()?;
    network.set(links(others, one).into_iter().map(|link| (link, Rule::Delay(delay))).collect());
    sleep(cut_after).await;
    // The switch delivers the packets that it has delayed, whatever the rules are by then.
    let late = network.set(both_ways(one, others).into_iter().map(|link| (link, Rule::Drop)).collect());
    tokio::join!(sleep(delay + cut_after), stage.hold(one, UNREACHED));
    network.set([].into());
    stage.fault.effect = (late > 0).then(|| format!("{late} old packets were delivered during the partition"));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn partitions_cut_the_links_that_they_name() {
        assert_eq!(ring_of(&[1, 2, 3]), [(1, 2), (2, 3), (3, 1)].into());
        assert_eq!(ring_of(&[1, 2, 3, 4]), [(1, 3), (3, 1), (2, 4), (4, 2)].into());
        assert_eq!(links(&[1, 3, CLIENTS], &[2]), [(1, 2), (3, 2), (CLIENTS, 2)].into());
        assert_eq!(links(&[1, 2, 3], &[1, 2, 3]).len(), 6);
        assert_eq!(both_ways(&[1], &[2, 3]), [(1, 2), (2, 1), (1, 3), (3, 1)].into());
    }
}
