//! Operations as entries of a directory's log.

use marchland_proto::storage::direct_change::What;
use marchland_proto::storage::directory_entry::Body as Entry;
use marchland_proto::storage::region_split::Line;
use marchland_proto::storage::{
    CallProgress, DirectChange, FileChunk, FileChunks, GameVersion, NodeChange, NodeState, Publications, Publish,
    RegionSplit, RegionUpgraded, RosterNode, Upgrade, UpkeepOrder,
};
use marchland_types::limits::GROUNDS_RECORDED_MAX;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;
use crate::directory::testing::{Directory, WORLD, genesis, region};
use crate::map::grid;

/// Two regions of 512 m, side by side.
fn begun() -> Directory {
    let mut directory = Directory::default();
    directory
        .apply(Entry::Genesis(DirectoryGenesis { map: grid(WORLD, [[0.0; 2], [1024.0, 512.0]], 2, 1), ..genesis(2) }));
    directory
}

fn split(region: u32, line: Line) -> Change {
    Change::Split(RegionSplit { region, line: Some(line) })
}

fn merge(region: u32, into: u32) -> Change {
    Change::Merge(RegionMerge { region, into })
}

fn create() -> Step {
    Step::Create(NewRegion { replicas: genesis(1).plans.remove(0).replicas, model: None })
}

impl Directory {
    fn order(&mut self, key: &str, change: Change) -> Result<u64, String> {
        let answer = self.apply(Entry::Operation(OperationOrder {
            key: key.into(),
            change: Some(change),
            ..OperationOrder::default()
        }));
        answer.operation.map(|operation| operation.id).ok_or(answer.reason)
    }

    /// Each twice, as after an unknown outcome.
    fn steps(&mut self, id: u64, steps: &[Step]) -> Operation {
        for step in steps.iter().flat_map(|step| [step; 2]) {
            self.apply(Entry::Step(OperationStep { id, step: Some(step.clone()) }));
        }
        self.read(Key::Operation(id))
    }

    fn told(&self, number: u32) -> Vec<u32> {
        let Some(Body::MapChange(change)) = self.posted(region(number)).pop().and_then(|message| message.body) else {
            panic!("no map")
        };
        change.map.iter().map(|ground| ground.region).collect()
    }
}

#[test]
fn the_record_of_a_call_ends_in_its_true_stage_whatever_the_order_of_reports() {
    use CallStage::{Cancelled, Done, Failed, Queued, Refused, Running};
    let cases: [(&[CallStage], Option<CallStage>); 8] = [
        (&[Running, Queued, Running, Refused], Some(Queued)),
        (&[Running, Queued, Done, Queued, Running, Failed], Some(Done)),
        (&[Queued, Cancelled, Running, Queued], Some(Cancelled)),
        (&[Running, Failed, Running], Some(Failed)),
        (&[Running, Failed, Done], Some(Done)),
        (&[Running, Refused], None),
        (&[Refused], None),
        (&[Running, Refused, Running], Some(Running)),
    ];
    for (reports, expected) in cases {
        let mut directory = begun();
        for stage in reports {
            directory.apply(Entry::Operation(OperationOrder {
                key: "call".into(),
                change: Some(Change::Direct(DirectChange { what: Some(What::Call(7)) })),
                progress: Some(CallProgress { stage: (*stage).into(), ..CallProgress::default() }),
                ..OperationOrder::default()
            }));
        }
        let (mut stages, mut unsettled) = (Vec::new(), Vec::new());
        for key in directory.records.keys().map(|key| Key::decode(key).unwrap()) {
            if let Key::Operation(_) = key {
                stages.push(directory.read::<Operation>(key).order.unwrap().progress.unwrap().stage());
            } else if let Key::Unsettled(_) = key {
                unsettled.push(if directory.read(key) { Queued } else { Running });
            }
        }
        assert_eq!(stages, Vec::from_iter(expected), "{reports:?}");
        assert_eq!(unsettled, Vec::from_iter(expected.filter(|it| [Running, Queued].contains(it))), "{reports:?}");
    }
}

#[test]
fn a_late_report_fills_in_only_the_texts_that_were_not_checked_for_names() {
    let unchecked = crate::operation::UNCHECKED;
    let mut directory = begun();
    for (stage, command, reason) in [
        (CallStage::Done, "ban", unchecked),
        (CallStage::Running, "other", "rude to <id:2>"),
        (CallStage::Done, unchecked, unchecked),
        (CallStage::Done, "other", "rude to Ada"),
    ] {
        directory.apply(Entry::Operation(OperationOrder {
            key: "call".into(),
            command: command.into(),
            reason: reason.into(),
            change: Some(Change::Direct(DirectChange { what: Some(What::Call(7)) })),
            progress: Some(CallProgress { stage: stage.into(), ..CallProgress::default() }),
            ..OperationOrder::default()
        }));
    }
    let OperationOrder { command, reason, progress, .. } =
        directory.read::<Operation>(Key::Operation(1)).order.unwrap();
    assert_eq!((&*command, &*reason, progress.unwrap().stage()), ("ban", "rude to <id:2>", CallStage::Done));
}

#[test]
fn a_split_makes_a_region_a_merge_leaves_it_spare_and_the_next_split_reuses_it() {
    let mut directory = begun();
    let done = Step::Done(String::new());
    assert_eq!(directory.order("a", split(1, Line::X(100.0))), Ok(1));
    let made = directory.steps(1, &[create(), Step::Redraw(true), done.clone()]);
    assert_eq!((made.state(), made.spare, made.map_epoch), (OperationState::Done, 3, 2));
    assert_eq!(directory.told(2), [2, 3, 1], "region 1 may still have an entity in the area of 2");
    assert_eq!(directory.order("a", split(1, Line::X(100.0))), Ok(1), "the same key");
    assert!(directory.order("a", merge(3, 1)).unwrap_err().contains("another order"));

    assert_eq!(directory.order("", merge(3, 2)), Ok(2));
    directory.steps(2, &[Step::Redraw(true), done]);
    assert_eq!(directory.told(3), [1, 2]);
    let ada = directory.sign_in("ada", "Ada", 1).character;
    directory.located(region(3), 1, ada, 2);
    assert_eq!(directory.character(ada).region, 3, "a spare region is believed");

    assert_eq!(directory.order("", split(2, Line::Z(256.0))), Ok(3));
    assert_eq!(directory.steps(3, &[Step::Reuse(1), Step::Reuse(3), Step::Redraw(true)]).after[1].region, 3);
    directory.check();
}

#[test]
fn opposite_orders_and_bad_ones_are_refused_with_the_remedy() {
    let mut directory = begun();
    for (change, why) in [
        (split(1, Line::X(f32::NAN)), "between 64 and 448"),
        (split(1, Line::Z(449.0)), "between 64 and 448"),
        (split(0, Line::X(100.0)), "no region 0"),
        (merge(1, 1), "whole edge"),
        (Change::Cancel(7), "not running"),
        (Change::Balancer(BalancerChange { players_max: Some(1), ..BalancerChange::default() }), "between 2 and"),
    ] {
        assert!(directory.order("", change).unwrap_err().contains(why), "{change:?}");
    }
    assert!(directory.order("a\nb", merge(1, 2)).unwrap_err().contains("printable"));
    assert_eq!(directory.order("", merge(1, 2)), Ok(1));
    for opposite in [merge(2, 1), split(1, Line::X(100.0))] {
        assert!(directory.order("", opposite).unwrap_err().contains("operation watch 1"));
    }
    assert_eq!(directory.order("", Change::Cancel(1)), Ok(2));
    assert_eq!(directory.steps(1, &[Step::Redraw(true)]).state(), OperationState::Cancelled);
    assert_eq!(directory.order("", merge(2, 1)), Ok(3));
    assert_eq!(
        directory.steps(3, &[Step::Redraw(true), Step::Failed("late".into())]).state(),
        OperationState::HandingOff
    );
    assert!(directory.order("", Change::Cancel(3)).unwrap_err().contains("order the opposite"));
}

#[test]
fn a_direct_change_is_recorded_beside_any_operation_and_changes_nothing() {
    let mut directory = begun();
    let map = directory.read::<DirectoryGenesis>(Key::World).map;
    assert_eq!(directory.order("", merge(1, 2)), Ok(1));
    let change = Some(Change::Direct(DirectChange { what: Some(What::MapEpoch(7)) }));
    let order =
        OperationOrder { change, before: vec![map[0]], after: vec![map[1]], version: 1, ..OperationOrder::default() };
    let record = directory.apply(Entry::Operation(order.clone())).operation.unwrap();
    assert_eq!(
        (record.id, record.state(), record.before, record.after),
        (2, OperationState::Done, vec![map[0]], vec![map[1]])
    );
    assert_eq!(directory.read::<DirectoryGenesis>(Key::World).map, map);

    let too_many = OperationOrder { after: vec![map[1]; GROUNDS_RECORDED_MAX + 1], ..order.clone() };
    for bad in [too_many, OperationOrder { change: Some(Change::Cancel(1)), ..order }] {
        assert!(directory.apply(Entry::Operation(bad)).reason.contains("a record shows at most"));
    }
    assert_eq!(directory.order("", Change::Cancel(1)), Ok(3));
    assert_eq!(
        directory.read::<DirectoryOperations>(Key::Operations).version,
        1,
        "an order without a version lowers nothing"
    );
    directory.check();
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 32, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn in_any_order_of_entries_the_map_covers_the_ground_and_each_region_has_ground_or_is_spare(
        entries in prop::collection::vec((0..9, 1..6_u32, 1..6_u32, 0..16_u8), 0..150),
    ) {
        let mut directory = begun();
        for (kind, a, b, at) in entries {
            let running = directory.read::<DirectoryOperations>(Key::Operations).running;
            let id = running.get(b as usize % running.len().max(1)).map_or(0, |operation| operation.id);
            match kind {
                0 => drop(directory.order("", split(a, Line::X(f32::from(at) * 64.0)))),
                1 => drop(directory.order("", split(a, Line::Z(f32::from(at) * 32.0)))),
                2 => drop(directory.order("", merge(a, b))),
                3 => drop(directory.order("", Change::Cancel(id))),
                4 | 5 => drop(directory.steps(id, &[Step::Reuse(a), create()])),
                6 | 7 => drop(directory.steps(id, &[Step::Redraw(true)])),
                _ => drop(directory.steps(id, &[Step::Done(String::new())])),
            }
            let world: DirectoryGenesis = directory.read(Key::World);
            let all: DirectoryOperations = directory.read(Key::Operations);
            prop_assert!(place::map_of(&world).is_ok());
            let area: f32 = world.map.iter().map(|n| (n.max_x - n.min_x) * (n.max_z - n.min_z)).sum();
            prop_assert_eq!(area, 1024.0 * 512.0);
            let mut numbers: Vec<u32> = world.map.iter().chain(&all.spares).map(|ground| ground.region).collect();
            numbers.sort_unstable();
            prop_assert_eq!(numbers, (1..=all.regions.max(2)).collect::<Vec<_>>());
        }
        directory.check();
    }
}

#[test]
fn nodes_change_while_nothing_else_does_and_can_be_called_back_until_the_end() {
    let mut directory = begun();
    let mut known: Vec<_> = (1..=4).map(|node| RosterNode { node, ..RosterNode::default() }).collect();
    known[3].set_state(NodeState::Removed);
    let change = Some(Change::Nodes(NodeChange { add: 4, remove: 1, forget: true, ignore_zones: false }));
    let replace = Entry::Operation(OperationOrder { change, known, ..OperationOrder::default() });
    let states = |directory: &Directory| {
        let nodes = directory.read::<DirectoryOperations>(Key::Operations).roster.unwrap();
        [1, 4].map(|node| roster::entry(&nodes, node.into()).unwrap().state())
    };
    directory.apply(replace.clone());
    assert_eq!(states(&directory), [NodeState::Active, NodeState::Joining]);
    assert!(directory.order("", split(1, Line::X(100.0))).unwrap_err().contains("operation watch 1"));
    assert!(directory.apply(replace.clone()).reason.contains("operation watch 1"));
    directory.steps(1, &[Step::Redraw(true)]);
    assert_eq!(states(&directory), [NodeState::Leaving, NodeState::Active]);
    assert_eq!(directory.order("", Change::Cancel(1)), Ok(2));
    assert_eq!(states(&directory), [NodeState::Active, NodeState::Active]);
    directory.apply(replace);
    directory.steps(3, &[Step::Redraw(true), Step::Done(String::new())]);
    assert_eq!(states(&directory), [NodeState::Removed, NodeState::Active]);
}

#[test]
fn a_replica_move_names_every_voter_until_it_is_settled_and_a_cancelled_one_goes_back() {
    use marchland_proto::storage::{GroupEpoch, PlacementUpdate, ReplicaCount, ReplicaMove};
    let mut directory = begun();
    let hosts = |directory: &Directory| {
        let table = directory.read::<DirectoryOperations>(Key::Operations).placement.unwrap();
        table.get(region(1)).map(|entry| (entry.hosts.clone(), entry.former.clone(), entry.epoch)).unwrap()
    };
    let settle = |directory: &mut Directory, epoch| {
        let settled = vec![GroupEpoch { group: region(1).0, epoch }];
        directory.apply(Entry::Placed(PlacementUpdate { settled, owners: Vec::new() }));
    };
    let moved = |from, to| Change::Replica(ReplicaMove { group: region(1).0, from, to });
    assert!(directory.order("", moved(1, 4)).unwrap_err().contains("world replicas"));

    let nodes = (1..=4).map(|node| RosterNode { node, state: NodeState::Active.into(), realm: false }).collect();
    let change = Some(Change::Replicas(ReplicaCount { replicas: 3, repair_after_s: None }));
    directory.apply(Entry::Operation(OperationOrder { change, known: nodes, ..OperationOrder::default() }));
    assert_eq!(hosts(&directory).0, [1, 2, 3, 4], "a converted world begins as it is");
    directory.order("", moved(4, 0)).unwrap();
    let epoch = hosts(&directory).2;
    settle(&mut directory, epoch);

    let id = directory.order("", moved(1, 4)).unwrap();
    let (there, former, epoch) = hosts(&directory);
    assert_eq!((there, former), (vec![4, 2, 3], vec![1]));
    assert!(directory.order("", moved(2, 1)).unwrap_err().contains("is moving a replica"));
    directory.order("", Change::Cancel(id)).unwrap();
    settle(&mut directory, epoch);
    let (back, former, epoch) = hosts(&directory);
    assert_eq!((back, former), (vec![1, 2, 3], vec![4]), "a report on the cancelled move does not count");
    settle(&mut directory, epoch);
    assert_eq!(hosts(&directory).1, [0; 0]);
}

#[test]
fn growth_waits_for_a_split_and_moves_only_the_outer_edges_once() {
    let mut directory = begun();
    let cover = || Entry::Cover([[-100.0, 10.0], [1200.0, 512.0]].into());
    directory.order("a", split(1, Line::X(100.0))).unwrap();
    assert!(directory.apply(cover()).reason.contains("split or merge"));
    directory.steps(1, &[create(), Step::Redraw(true), Step::Done(String::new())]);
    (0..2).for_each(|_| assert_eq!(directory.apply(cover()).reason, ""));
    let Some(Body::MapChange(change)) = directory.posted(region(3)).pop().and_then(|message| message.body) else {
        panic!("no map")
    };
    let mut edges = Vec::from_iter(change.map.iter().map(|it| [it.min_x, it.max_x, it.min_z].map(|at| at as i32)));
    edges.sort_unstable();
    assert_eq!((change.map_epoch, edges), (3, vec![[-100, 100, 0], [100, 512, 0], [512, 1200, 0]]));
}

#[test]
fn automatic_operations_do_not_displace_those_of_people() {
    use prost::Message;
    for (version, is_kept) in [(AUDIT_VERSION - 1, false), (AUDIT_VERSION, true)] {
        let mut directory = begun();
        let change = Some(Change::Direct(DirectChange { what: Some(What::Characters(1)) }));
        let order =
            |by_balancer| Entry::Operation(OperationOrder { by_balancer, version, change, ..Default::default() });
        let kept =
            |directory: &Directory| [1, 2].map(|id| directory.records.contains_key(&Key::Operation(id).encode()));
        [false, true].into_iter().for_each(|by_balancer| drop(directory.apply(order(by_balancer))));
        let all = DirectoryOperations { last_id: OPERATIONS_KEPT, ..directory.read(Key::Operations) };
        directory.records.insert(Key::Operations.encode(), all.encode_to_vec().into());
        let mut apply = |now_ms| {
            directory.index += 1;
            let entry = crate::encode_entry(now_ms, order(true));
            for (key, value) in crate::apply(&directory.records, directory.index.into(), &entry).unwrap().writes {
                directory.records.remove(&key);
                directory.records.extend(value.map(|value| (key, value)));
            }
            kept(&directory)
        };
        assert_eq!([0, 0, 2 * AUDIT_KEPT_MS].map(&mut apply), [[is_kept, true], [is_kept, false], [false; 2]]);
    }
}

fn version(content_hash: u64) -> GameVersion {
    GameVersion { rules_version: 1, content_hash, files: content_hash }
}

fn publish(content_hash: u64, after: u64) -> Change {
    let (version, former) = (Some(version(content_hash)), Some(version(1)));
    Change::Publish(Publish { version, after, former, ..Publish::default() })
}

fn published(directory: &Directory) -> Vec<(u64, u64)> {
    let all: Publications = directory.read(Key::Publications);
    all.kept.iter().map(|it| (it.number, it.version.unwrap().content_hash)).collect()
}

#[test]
fn of_two_publishes_one_is_refused_and_a_cancelled_one_changes_nothing() {
    let mut directory = begun();
    assert_eq!(directory.order("a", publish(7, 0)), Ok(1));
    assert!(directory.order("b", publish(8, 0)).unwrap_err().contains("operation 1 is publishing"));
    assert_eq!(directory.order("", Change::Cancel(1)), Ok(2));
    directory.steps(1, &[Step::Redraw(true)]);
    assert_eq!(directory.read::<DirectoryOperations>(Key::Operations).published, 0);

    assert_eq!(directory.order("b", publish(8, 0)), Ok(3));
    let chunk = FileChunk { digest: 8, index: 0, bytes: "list".into() };
    directory.steps(3, &[Step::Store(FileChunks { chunks: vec![chunk.clone()] }), Step::Redraw(true)]);
    assert_eq!(directory.read::<FileChunk>(Key::File(8, 0)), chunk);
    assert_eq!(published(&directory), [(1, 1), (2, 8)], "the build's rules come first, to go back to");
    assert!(directory.order("", Change::Cancel(3)).unwrap_err().contains("--back"));
    directory.steps(3, &[Step::Done(String::new())]);
    assert!(directory.order("c", publish(9, 0)).unwrap_err().contains("publication 2 was made in the meantime"));
}

#[test]
fn only_the_newest_publications_are_kept_and_an_upgrade_is_one_only_after_a_publish() {
    let mut directory = begun();
    directory.apply(Entry::Upgraded(version(500)));
    for after in [0].into_iter().chain(2..30) {
        let id = directory.order("", publish(100 + after, after)).unwrap();
        directory.steps(id, &[Step::Redraw(true), Step::Done(String::new())]);
    }
    for _ in 0..2 {
        directory.apply(Entry::Upgraded(version(500)));
    }
    let kept = published(&directory);
    assert_eq!((kept.len(), kept[0], kept[19]), (20, (12, 111), (31, 500)));
}

#[test]
fn a_redacted_operation_leaves_no_copy_of_its_text() {
    use marchland_proto::storage::RedactedOperation;
    let mut directory = begun();
    let change = Some(Change::Publish(Publish { version: Some(version(1)), ..Publish::default() }));
    directory.apply(Entry::Operation(OperationOrder { change, reason: "for Zenobia".into(), ..Default::default() }));
    directory.apply(Entry::Step(OperationStep { id: 1, step: Some(Step::Redraw(true)) }));
    let copies = |directory: &Directory, text: &str| {
        directory.records.values().filter(|record| String::from_utf8_lossy(record).contains(text)).count()
    };
    assert_eq!(copies(&directory, "for Zenobia"), 3, "the operation, the running ones and the publications");
    let redacted = [1, 2].map(|id| RedactedOperation { id, command: String::new(), reason: "for <id:7>".into() });
    directory.apply(Entry::Upkeep(UpkeepOrder { redacted: redacted.into(), ..UpkeepOrder::default() }));
    assert_eq!([copies(&directory, "Zenobia"), copies(&directory, "for <id:7>")], [0, 3]);
}

impl Directory {
    fn order_upgrade(&mut self, regions: impl IntoIterator<Item = u32>) -> Result<u64, String> {
        let change = Some(Change::Upgrade(Upgrade { rules_version: 2, content_hash: 7, behaviour: 7 }));
        let order = OperationOrder { change, regions: regions.into_iter().collect(), ..OperationOrder::default() };
        let answer = self.apply(Entry::Operation(order));
        answer.operation.map(|operation| operation.id).ok_or(answer.reason)
    }
}

fn with_newest_orders() -> Directory {
    let mut directory = begun();
    directory.apply(Entry::Upkeep(UpkeepOrder { reserves_names: true, ..UpkeepOrder::default() }));
    directory
}

fn upgraded(region: u32, still_ms: u64) -> Step {
    Step::Upgraded(RegionUpgraded { region, still_ms, kept_because: None })
}

fn kept(region: u32, reason: String) -> Step {
    Step::Upgraded(RegionUpgraded { region, still_ms: 0, kept_because: Some(reason) })
}

#[test]
fn an_upgrade_keeps_the_rules_that_it_has_replaced() {
    let old = GameVersion { rules_version: 2, content_hash: 6, files: 0 };
    let order = |count| {
        let change = Some(Change::Upgrade(Upgrade { rules_version: 2, content_hash: 7, behaviour: 7 }));
        let replaced = vec![old; count];
        Entry::Operation(OperationOrder { change, regions: vec![1], replaced, ..OperationOrder::default() })
    };
    let mut directory = with_newest_orders();
    assert!(directory.apply(order(17)).reason.contains("an upgrade replaces at most 16"));
    directory.apply(order(1));
    let ended = directory.steps(1, &[Step::Redraw(true), upgraded(1, 5), Step::Done(String::new())]);
    assert_eq!(ended.order.unwrap().replaced, [old]);
}

#[test]
fn an_upgrade_takes_the_services_first_and_then_each_region_once() {
    assert!(begun().order_upgrade([1, 2]).unwrap_err().contains("finish updating the nodes"));
    let mut directory = with_newest_orders();
    assert!(directory.order_upgrade([]).unwrap_err().contains("an upgrade names 1 to"));
    assert_eq!(directory.order_upgrade([1, 2]), Ok(1));
    let waiting = |operation: Operation| operation.upgrade.unwrap().waiting;
    assert_eq!(waiting(directory.steps(1, &[upgraded(1, 5), Step::Done(String::new())])), [1, 2]);
    assert_eq!(waiting(directory.steps(1, &[Step::Redraw(true), upgraded(2, 5)])), [1, 2]);

    let ended = directory.steps(1, &[upgraded(1, 90), upgraded(2, 40), Step::Done(String::new())]);
    assert_eq!(ended.state(), OperationState::Done);
    let progress = ended.upgrade.unwrap();
    assert_eq!((progress.waiting.len(), progress.changed, progress.longest_still_ms), (0, 2, 90));
    directory.check();
}

#[test]
fn an_upgrade_begins_beside_other_operations_and_excludes_other_rules_until_it_is_cancelled() {
    let mut directory = with_newest_orders();
    assert_eq!(directory.order("", merge(1, 2)), Ok(1));
    assert_eq!(directory.order("", publish(7, 0)), Ok(2));
    assert_eq!(directory.order_upgrade([1, 2]), Ok(3));
    directory.steps(2, &[Step::Failed(String::new())]);
    assert!(directory.order_upgrade([1]).unwrap_err().contains("operation 3 is upgrading"));
    assert!(directory.order("", publish(8, 0)).unwrap_err().contains("operation 3 is upgrading"));

    directory.steps(3, &[Step::Redraw(true), upgraded(1, 5)]);
    assert_eq!(directory.order("", Change::Cancel(3)), Ok(4));
    let cancelled = directory.steps(3, &[upgraded(2, 5)]);
    assert_eq!((cancelled.state(), cancelled.upgrade.unwrap().waiting), (OperationState::Cancelled, vec![2]));
    assert_eq!(directory.order_upgrade([2]), Ok(5));
}

#[test]
fn an_upgrade_records_every_kept_region_but_only_the_first_reasons() {
    let mut directory = with_newest_orders();
    assert_eq!(directory.order_upgrade(1..=12), Ok(1));
    let reason = |region: u32| format!("{} {}", region % 11, "é".repeat(1000));
    let mut steps = vec![Step::Redraw(true)];
    steps.extend((1..=12).map(|region| kept(region, reason(region))));
    steps.push(Step::Failed(String::new()));
    let ended = directory.steps(1, &steps);
    assert_eq!(ended.state(), OperationState::Failed);
    let all = ended.upgrade.unwrap().kept;
    assert_eq!((all[0].regions.as_slice(), all[0].reason.len()), (&[1, 12][..], upgrade::REASON_MAX_BYTES));
    let rest = &all[upgrade::REASONS_MAX];
    assert_eq!((rest.regions.as_slice(), rest.reason.as_str()), (&[9, 10, 11][..], ""));
}
