//! Two writers on a store without locks. One is paused or killed before each of its calls in turn.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use super::memory::shelf;
use super::*;

fn back_up_and_clean(shelf: &Shelf, chunks: &[&str], keep: usize, now_ms: u64) -> Result<(), ShelfError> {
    write(shelf, &live(), &PublicKeys::default(), chunks)?;
    shelf.retain(newest(keep), &manifest(&live(), Vec::new()))?;
    shelf.sweep(now_ms)
}

#[test]
fn every_listed_backup_is_whole_wherever_a_writer_is_paused_or_killed() {
    // Meanwhile the other writer takes its number, deletes its parent, or takes it for dead.
    for (keep, now_ms, survives) in [(9, 0, true), (1, 0, true), (9, DAY_MS, true), (1, DAY_MS, true), (9, 0, false)] {
        for stop in 0.. {
            let files = Arc::default();
            let other = Arc::new(shelf(&files, |_| true));
            add(&other, &["shared", "old"]);
            let (meanwhile, was_stopped) = (other.clone(), Arc::new(AtomicUsize::new(0)));
            let stops = was_stopped.clone();
            let writer = shelf(&files, move |call| {
                if call == stop {
                    stops.fetch_add(1, Ordering::Relaxed);
                    back_up_and_clean(&meanwhile, &["other", "old"], keep, now_ms).unwrap();
                }
                survives || call < stop
            });
            let result = back_up_and_clean(&writer, &["shared", "new"], 1, 0);
            assert!(result.is_ok() || (keep, now_ms, survives) != (9, 0, true), "call {stop}: {result:?}");
            assert!(other.newest().is_ok());
            for (number, manifest) in other.list().unwrap() {
                other.check(&manifest.unwrap()).unwrap_or_else(|error| panic!("call {stop}, backup {number}: {error}"));
            }
            back_up_and_clean(&shelf(&files, |_| true), &["last"], 1, DAY_MS).unwrap();
            assert_eq!(files.lock().unwrap().len(), 2, "call {stop} leaves files behind for good");
            if was_stopped.load(Ordering::Relaxed) == 0 {
                break;
            }
        }
    }
}
