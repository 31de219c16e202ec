//! redb under power cuts: the engine over a simulated disk that loses, tears and reorders what was not synced.
//!
//! - What is found afterwards is the state after some prefix of whole batches, no shorter than what was persisted.
//! - What the opening reports is on disk: a power cut right afterwards changes nothing.
//! - Errors of the disk that pass are noticed by nobody.

use marchland_types::GroupId;
use proptest::prelude::*;

use super::steady::{PAGE_BYTES, REPLACED_MAX_BYTES, STEPS_MAX_BYTES};
use super::*;
use crate::disk::{Refusal, SimDisk};
use crate::keyed::engine::Engine;
use crate::keyed::map::OpenError;
use crate::keyed::open::start;
use crate::keyed::{Batch, KeyedOptions, Pairs};

const DIR: &str = "/keyed";
const GROUP: GroupId = GroupId(0x0200_0001_0000_0001);

type Content = BTreeMap<Bytes, Bytes>;

/// What the keyed store's two threads do, on one.
struct Store {
    engine: Engine,
    durable: RedbSync<<SimDisk as Disk>::File>,
    patience: Patience,
}

impl Store {
    fn open(disk: &SimDisk, verify: bool) -> Result<Self, OpenError> {
        Self::open_with(disk, verify, Patience::default())
    }

    fn open_with(disk: &SimDisk, verify: bool, patience: Patience) -> Result<Self, OpenError> {
        Self::start(disk, RedbOptions { cache_bytes: 1 << 20, verify }, patience)
    }

    fn open_cached(disk: &SimDisk, cache_bytes: u64) -> Self {
        Self::start(disk, RedbOptions { cache_bytes, verify: false }, Patience::default()).expect("opens")
    }

    fn start(disk: &SimDisk, options: RedbOptions, patience: Patience) -> Result<Self, OpenError> {
        let dir = Path::new(DIR);
        crate::disk::create_dir_synced(disk, dir).map_err(fault(dir))?;
        let (map, mut durable) = super::open(disk, dir, options, &patience)?;
        let engine = start(Box::new(map), &mut durable)?;
        Ok(Self { engine, durable, patience })
    }

    fn persist(&mut self) -> Result<(), KeyedError> {
        self.durable.sync()?;
        self.engine.commit()
    }

    fn content(&mut self) -> Content {
        let pairs: Pairs = self.engine.range(GROUP, b"", b"", usize::MAX).expect("reads");
        pairs.into_iter().collect()
    }

    fn install(&mut self, pairs: Pairs) -> Result<(), KeyedError> {
        let space = self.engine.begin_install(GROUP)?;
        self.engine.fill(space, pairs)?;
        self.persist()?;
        let old = self.engine.switch(space)?;
        self.persist()?;
        self.engine.clear(old)
    }
}

#[derive(Clone, Debug)]
enum Step {
    /// Key, and the size of the value or `None` to remove it.
    Apply(Vec<(u16, Option<usize>)>),
    Persist,
    Install(Vec<u16>),
    /// The disk fails so often at the next things of a kind.
    Fail(Kind, u32),
}

#[derive(Clone, Copy, Debug)]
enum Kind {
    Reads,
    Writes,
    Syncs,
}

impl Kind {
    const ALL: [Self; 3] = [Self::Reads, Self::Writes, Self::Syncs];

    fn fail(self, disk: &SimDisk, count: u32) {
        match self {
            Self::Reads => disk.fail_reads(count),
            Self::Writes => disk.fail_writes(count),
            Self::Syncs => disk.fail_syncs(count),
        }
    }
}

#[derive(Clone, Debug)]
enum End {
    /// The power fails after so many changes of the disk.
    Cut(u64),
    /// The process dies after so many changes of the disk: all of them are visible, and not all are on it.
    KillAfter(u64),
    /// The power fails after the steps.
    Crash,
    /// The process dies after the steps.
    Kill,
    /// A sync fails; the process dies.
    FailedSync,
    /// The first sync of a commit after the steps fails; the process dies.
    FailedCommit,
}

fn step() -> impl Strategy<Value = Step> {
    let size = prop_oneof![8 => 0usize..300, 1 => 3_000usize..30_000];
    let write = (0u16..400, prop::option::weighted(0.8, size));
    prop_oneof![
        8 => prop::collection::vec(write, 1..30).prop_map(Step::Apply),
        2 => Just(Step::Persist),
        1 => prop::collection::vec(0u16..400, 0..40).prop_map(Step::Install),
        1 => (prop::sample::select(&Kind::ALL[..]), 1u32..3).prop_map(|(kind, count)| Step::Fail(kind, count)),
    ]
}

fn end() -> impl Strategy<Value = End> {
    prop_oneof![
        4 => (0u64..150).prop_map(End::Cut),
        3 => (0u64..150).prop_map(End::KillAfter),
        2 => Just(End::Crash),
        1 => Just(End::Kill),
        1 => Just(End::FailedSync),
        1 => Just(End::FailedCommit),
    ]
}

fn key(number: u16) -> Bytes {
    Bytes::copy_from_slice(&number.to_be_bytes())
}

/// What the steps make of the content, and how many of these states are surely durable.
fn live(disk: &SimDisk, store: &mut Store, content: &Content, steps: &[Step]) -> (Vec<Content>, usize) {
    let (mut states, mut durable) = (vec![content.clone()], 0);
    for (salt, step) in steps.iter().enumerate() {
        let mut next = states.last().expect("one").clone();
        let done = match step {
            Step::Apply(writes) => {
                let value = |size: usize| Bytes::from(vec![salt as u8; size]);
                let writes: Vec<_> = writes.iter().map(|(number, size)| (key(*number), size.map(value))).collect();
                for (key, value) in &writes {
                    match value {
                        Some(value) => next.insert(key.clone(), value.clone()),
                        None => next.remove(key),
                    };
                }
                states.push(next);
                store.engine.apply(GROUP, &Batch { writes })
            }
            Step::Persist => {
                let done = store.persist();
                durable = if done.is_ok() { states.len() - 1 } else { durable };
                done
            }
            Step::Install(numbers) => {
                next = numbers.iter().map(|number| (key(*number), Bytes::from(vec![salt as u8; 90]))).collect();
                let pairs = next.clone().into_iter().collect();
                states.push(next);
                let done = store.install(pairs);
                durable = if done.is_ok() { states.len() - 1 } else { durable };
                done
            }
            Step::Fail(kind, count) => {
                kind.fail(disk, *count);
                Ok(())
            }
        };
        // The store does nothing any more after a fault that lasts.
        if done.is_err() {
            assert!(store.patience.has_ended(), "a fault that passes ended the store: {done:?}");
            break;
        }
    }
    (states, durable)
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 150, ..ProptestConfig::default() })]

    #[test]
    fn a_power_cut_leaves_a_prefix_of_whole_batches_no_shorter_than_what_was_persisted(
        lives in prop::collection::vec((prop::collection::vec(step(), 0..25), end()), 1..5),
        seed in any::<u64>(),
    ) {
        let disk = SimDisk::new(seed);
        let mut content = Content::new();
        for (at, (steps, end)) in lives.iter().enumerate() {
            let crash_seed = seed.wrapping_add(at as u64);
            let mut store = Store::open(&disk, false).expect("opens after every crash");
            prop_assert_eq!(store.content(), content.clone());
            match end {
                End::Cut(changes) | End::KillAfter(changes) => {
                    store.patience.end();
                    disk.cut_after(*changes);
                }
                End::FailedSync => {
                    store.patience.end();
                    disk.fail_syncs(1);
                }
                End::Crash | End::Kill | End::FailedCommit => {}
            }
            let (states, durable) = live(&disk, &mut store, &content, steps);
            Kind::ALL.iter().for_each(|kind| kind.fail(&disk, 0));
            match end {
                End::Cut(_) | End::Crash => disk.crash(crash_seed),
                End::KillAfter(_) | End::Kill | End::FailedSync | End::FailedCommit => {
                    if matches!(end, End::FailedCommit) {
                        store.patience.end();
                        disk.fail_syncs(1);
                        prop_assert!(store.engine.commit().is_err());
                    }
                    disk.fail_syncs(0);
                    disk.cut_after(u64::MAX);
                    disk.kill();
                }
            }
            drop(store);
            let mut store = Store::open(&disk, false).expect("opens after the crash");
            content = store.content();
            prop_assert!(
                states[durable..].contains(&content),
                "{content:?} is none of the states from {durable} on of {states:?}"
            );
            disk.crash(!crash_seed);
            drop(store);
            // And every page is as its checksum says.
            let mut store = Store::open(&disk, true).expect("verifies after the second crash");
            prop_assert_eq!(store.content(), content.clone(), "the opening reported what was not on disk");
        }
    }

    #[test]
    fn a_power_cut_while_the_store_is_made_or_opened_does_no_harm(
        cuts in prop::collection::vec(0u64..60, 1..6),
        seed in any::<u64>(),
    ) {
        let disk = SimDisk::new(seed);
        let mut content = Content::new();
        for (at, cut) in cuts.iter().enumerate() {
            disk.cut_after(*cut);
            // The power does not come back by itself.
            let patience = Patience::default();
            patience.end();
            let opened = Store::open_with(&disk, false, patience);
            prop_assert!(!matches!(opened, Err(OpenError::Unusable(_))), "a lost disk is no damage");
            disk.crash(seed.wrapping_add(at as u64));
            drop(opened);
            let mut store = Store::open(&disk, false).expect("opens after every crash");
            prop_assert_eq!(store.content(), content.clone());
            let batch = Batch { writes: vec![(key(at as u16), Some(Bytes::from(vec![1; 500])))] };
            store.engine.apply(GROUP, &batch).expect("applies");
            store.persist().expect("persists");
            content = store.content();
            disk.kill();
        }
    }
}

/// Stores a record for each number, in one batch.
fn set(store: &mut Store, numbers: impl Iterator<Item = u16>, value: &[u8]) -> Result<(), KeyedError> {
    let value = Bytes::copy_from_slice(value);
    store.engine.apply(GROUP, &Batch { writes: numbers.map(|number| (key(number), Some(value.clone()))).collect() })
}

/// The numbers of a batch, which are spread evenly over `0..records`.
fn scattered(batch: u64, count: u64, records: u16) -> impl Iterator<Item = u16> {
    (batch * count..(batch + 1) * count).map(move |at| (at * 7_919 % u64::from(records)) as u16)
}

#[test]
fn busy_records_are_not_written_again_and_again() {
    let disk = SimDisk::new(1);
    let mut store = Store::open_cached(&disk, KeyedOptions::default().cache_bytes);
    set(&mut store, 0..10_000, &[0; 80]).unwrap();
    store.persist().unwrap();
    let before = disk.counters().writes;
    for batch in 0..400 {
        set(&mut store, scattered(batch, 100, 10_000), &[batch as u8; 80]).unwrap();
    }
    store.persist().unwrap();
    let pages = disk.counters().writes - before;
    assert!(pages < 600, "{pages} pages were written for 40,000 changes to a megabyte of records");
}

#[test]
fn scattered_changes_are_committed_before_they_replace_too_many_pages() {
    let changes_max = REPLACED_MAX_BYTES / PAGE_BYTES;
    // The small cache spills its pages to the file, and the large one keeps them all.
    for cache_bytes in [1 << 20, 1 << 30] {
        let disk = SimDisk::new(1);
        let mut store = Store::open_cached(&disk, cache_bytes);
        set(&mut store, 0..20_000, &[0; 200]).unwrap();
        store.persist().unwrap();
        // Too few to reach the limit on memory.
        for batch in 0..changes_max * 2 / 64 {
            set(&mut store, scattered(batch, 64, 20_000), &[1; 200]).unwrap();
        }
        disk.crash(1);
        drop(store);
        let content = Store::open(&disk, true).unwrap().content();
        assert!(content.values().any(|value| value[0] == 1), "nothing was committed with a cache of {cache_bytes}");
    }
}

#[test]
fn a_power_cut_around_an_early_commit_leaves_whole_batches() {
    const VALUE_BYTES: usize = 60_000;
    let batches_per_commit = STEPS_MAX_BYTES.div_ceil(8 * VALUE_BYTES);
    let mut kept = BTreeSet::new();
    for cut in (0..).step_by(3) {
        let disk = SimDisk::new(cut);
        let mut store = Store::open_cached(&disk, KeyedOptions::default().cache_bytes);
        store.patience.end();
        disk.cut_after(cut);
        let last = batches_per_commit as u8 + 2;
        let is_done = (1..=last).all(|batch| set(&mut store, 0..8, &vec![batch; VALUE_BYTES]).is_ok());
        disk.crash(cut);
        drop(store);
        let found = Vec::from_iter(Store::open(&disk, true).unwrap().content().values().map(|value| value[0]));
        kept.insert(found);
        if is_done {
            break;
        }
    }
    assert_eq!(Vec::from_iter(kept), [vec![], vec![batches_per_commit as u8; 8]]);
}

#[test]
fn tables_that_are_empty_go_at_the_next_opening() {
    let disk = SimDisk::new(1);
    let mut store = Store::open(&disk, false).expect("opens");
    let batch = |value: Option<&'static [u8]>| Batch {
        writes: (0..50u8).map(|first| (Bytes::from(vec![first]), value.map(Bytes::from_static))).collect(),
    };
    store.engine.apply(GROUP, &batch(Some(b"1"))).expect("applies");
    store.engine.apply(GROUP, &batch(None)).expect("applies");
    store.persist().expect("persists");
    drop(store);
    let options = RedbOptions { cache_bytes: 1 << 20, verify: false };
    let (map, _durable) = super::open(&disk, Path::new(DIR), options, &Patience::default()).expect("opens");
    assert_eq!(map.map.expect("open").tables.len(), 1, "that of the format");
}

#[test]
fn names_of_tables_come_back() {
    for beginning in [&[][..], &[0], &[2, 0, 255, 16]] {
        assert_eq!(beginning_of(&name_of(beginning)).as_deref(), Some(beginning));
    }
    assert_eq!(beginning_of("0g"), None);
    assert_eq!(beginning_of("012"), None);
}

/// One byte of the file is changed, anywhere. Whatever comes of it, nobody is given a value that was not stored.
#[test]
fn rot_is_never_taken_for_a_value() {
    let value = |number: u16| Bytes::from(vec![number as u8; 60 + usize::from(number % 90)]);
    let (mut refused, mut faults, mut absent, mut unharmed) = (0, 0, 0, 0);
    let whole = SimDisk::new(1);
    let mut store = Store::open(&whole, false).expect("opens");
    for number in 0..2_000 {
        let writes = vec![(key(number * 31), Some(value(number)))];
        store.engine.apply(GROUP, &Batch { writes }).expect("applies");
    }
    store.persist().expect("persists");
    drop(store);
    let path = Path::new(DIR).join(DATA_FILE);
    let length = whole.open(&path).expect("there").len().expect("length");
    for round in 0..150u64 {
        let disk = whole.copy();
        let offset = round.wrapping_mul(0x9e37_79b9_7f4a_7c15) % length;
        disk.rot(&path, offset, 1 << (round % 8)).expect("rots");
        let Ok(mut store) = Store::open(&disk, false) else {
            refused += 1;
            continue;
        };
        let (mut was_absent, mut failed) = (false, false);
        for number in 0..2_000 {
            match catch_unwind(AssertUnwindSafe(|| store.engine.get(GROUP, &key(number * 31)))) {
                Ok(Ok(Some(found))) => assert_eq!(found, value(number), "byte {offset}"),
                Ok(Ok(None)) => was_absent = true,
                Ok(Err(_)) | Err(_) => {
                    failed = true;
                    break;
                }
            }
        }
        match (failed, was_absent) {
            (true, _) => faults += 1,
            (false, true) => absent += 1,
            (false, false) => unharmed += 1,
        }
    }
    let all =
        format!("{refused} refused at the opening, {faults} found, {absent} seen as absent keys, {unharmed} unharmed");
    println!("{all}");
    assert!(faults > 5 && faults > absent, "{all}");
}

#[test]
fn what_the_disk_refuses_for_a_while_is_written_later_and_nothing_is_lost() {
    for (seed, refusal) in (0..6).flat_map(|seed| [(seed, Refusal::Room), (seed, Refusal::Descriptors)]) {
        let disk = SimDisk::new(seed);
        let mut store = Store::open(&disk, false).unwrap();
        let put = |store: &mut Store, numbers: std::ops::Range<u16>| {
            let writes = numbers.map(|number| (key(number), Some(Bytes::from(vec![number as u8; 200])))).collect();
            store.engine.apply(GROUP, &Batch { writes }).unwrap();
        };
        put(&mut store, 0..200);
        store.persist().unwrap();
        put(&mut store, 200..400);
        disk.refuse(Some(refusal));
        let passed = AtomicBool::new(false);
        std::thread::scope(|scope| {
            scope.spawn(|| {
                std::thread::sleep(std::time::Duration::from_millis(250));
                passed.store(true, Ordering::Release);
                disk.refuse(None);
            });
            store.persist().unwrap();
            assert!(
                refusal == Refusal::Descriptors || passed.load(Ordering::Acquire),
                "durable on a disk that took nothing"
            );
        });
        let before = store.content();
        assert_eq!(before.len(), 400);
        disk.crash(seed);
        assert!(Store::open(&disk, true).unwrap().content() == before);
    }
}

fn put(store: &mut Store, numbers: std::ops::Range<u16>) {
    let writes = numbers.map(|number| (key(number), Some(Bytes::from(vec![number as u8; 1_000])))).collect();
    store.engine.apply(GROUP, &Batch { writes }).expect("applies");
}

#[test]
fn after_an_error_of_the_disk_the_store_goes_on_by_itself_with_all_that_was_applied() {
    for (seed, kind) in (0..4).flat_map(|seed| Kind::ALL.map(|kind| (seed, kind))) {
        let disk = SimDisk::new(seed);
        let mut store = Store::open(&disk, false).unwrap();
        // More than the cache holds, so that reads reach the disk.
        put(&mut store, 0..3_000);
        store.persist().unwrap();
        put(&mut store, 3_000..3_100);
        kind.fail(&disk, 3);
        assert_eq!(store.content().len(), 3_100, "{kind:?}");
        put(&mut store, 3_100..3_200);
        store.persist().unwrap();
        let before = store.content();
        assert_eq!(before.len(), 3_200, "{kind:?}");
        disk.crash(seed);
        assert!(Store::open(&disk, true).unwrap().content() == before, "{kind:?}: not all that was persisted is there");
    }
}

#[test]
fn a_disk_that_went_back_while_it_failed_is_not_built_on() {
    let disk = SimDisk::new(1);
    let mut store = Store::open(&disk, false).unwrap();
    // More than the cache holds, so that reads reach the disk.
    put(&mut store, 0..3_000);
    store.persist().unwrap();
    let mut file = disk.open(&Path::new(DIR).join(DATA_FILE)).unwrap();
    let mut old = vec![0; file.len().unwrap() as usize];
    file.read_exact_at(&mut old, 0).unwrap();
    for round in 0..3 {
        put(&mut store, 3_000 + round * 10..3_010 + round * 10);
        store.persist().unwrap();
    }
    file.write_all_at(&old, 0).unwrap();
    disk.fail_reads(1);
    let fault = store.engine.range(GROUP, b"", b"", usize::MAX).unwrap_err().to_string();
    assert!(fault.contains("damaged: ") && fault.contains("is the last, expected"), "{fault}");
}
