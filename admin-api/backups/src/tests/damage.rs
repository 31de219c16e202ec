//! Files that are lost or changed after they were written.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use super::memory::shelf;
use super::world::Site;
use super::*;

fn damaged(report: &Report) -> Vec<u32> {
    report.damaged().map(|(number, _)| number).collect()
}

#[test]
fn the_next_backup_repairs_a_shared_chunk_for_earlier_ones_too() {
    let folder = tempfile::tempdir().unwrap();
    let key = folder.path().join("key");
    let site = Site::default();
    let mut world = site.bootstrap("a", true);
    world.keys = PublicKeys::parse(&[generate_key(&key).unwrap()]).unwrap();
    world.run(2, HOUR_MS);
    let first = site.shelf().manifest(1).unwrap();
    *site.files().get_mut(&format!("{CHUNKS}{}", first.groups[0].chunks[0])).unwrap().last_mut().unwrap() ^= 1;
    assert_eq!(damaged(&world.scrub(Effort::Paced)), [1, 2]);

    world.fail_over();
    let repairer = world.run(1, HOUR_MS);
    site.shelf().delete(&[repairer].into(), site.now_ms()).unwrap();
    let report = site.shelf().scrub(Effort::Full, site.now_ms()).unwrap();
    assert_eq!(report.backups[&1], Condition::Intact { checked_ms: site.now_ms() });
    assert!(report.vanished.is_empty());
    site.shelf().with_identity(Some(&key)).unwrap().check(&first).unwrap();
}

#[test]
fn an_emptied_bucket_is_noticed_until_its_backups_are_given_up() {
    let site = Site::default();
    let mut world = site.bootstrap("a", true);
    world.run(2, HOUR_MS);
    site.files().clear();
    assert_eq!(world.run(1, HOUR_MS), 3);
    world.fail_over();
    assert_eq!(world.scrub(Effort::Paced).vanished, [1, 2].into());
    site.shelf().delete(&[1, 2].into(), site.now_ms()).unwrap();
    assert!(world.scrub(Effort::Paced).vanished.is_empty());
}

#[test]
fn vanished_manifests_can_be_put_back_even_after_an_empty_start() {
    let site = Site::default();
    site.bootstrap("a", true).run(2, HOUR_MS);
    let manifests = Vec::from_iter(site.files().extract_if(.., |name, _| name.starts_with("backup-")));
    let mut empty = site.bootstrap("b", true);
    assert_eq!(empty.run(2, HOUR_MS), 4);
    assert_eq!(empty.scrub(Effort::Paced).vanished, [1, 2].into());
    assert!(matches!(site.choose("b", None), Err(ShelfError::Vanished(_, 2, _))));
    assert!(matches!(site.shelf().delete(&[3].into(), site.now_ms()), Err(ShelfError::NotFreed)));

    site.files().extend(manifests);
    let report = site.shelf().scrub(Effort::Full, site.now_ms()).unwrap();
    assert!(report.vanished.is_empty() && damaged(&report).is_empty(), "{report:?}");
}

#[test]
fn a_manifest_survives_an_editor_but_no_changed_value() {
    let site = Site::default();
    site.bootstrap("a", true).run(1, HOUR_MS);
    let text = String::from_utf8(site.files()[&manifest_name(1)].clone()).unwrap();
    site.files().insert(manifest_name(1), format!("\u{feff}{}\n", text.replace('\n', " \r\n")).into());
    site.shelf().manifest(1).unwrap();
    site.files().insert(manifest_name(1), text.replace(r#""index": 0"#, r#""index": 1"#).into());
    assert!(matches!(site.shelf().manifest(1), Err(ShelfError::Damaged(..))));
}

#[test]
fn a_store_that_corrupts_uploads_gets_no_backup() {
    let files = Arc::<std::sync::Mutex<memory::Files>>::default();
    let corrupted = files.clone();
    let shelf = shelf(&files, move |_| {
        corrupted.lock().unwrap().values_mut().for_each(|bytes| bytes[0] = 0);
        true
    });
    assert!(matches!(write(&shelf, &live(), &PublicKeys::default(), &["a"]), Err(ShelfError::Damaged(..))));
    assert!(shelf.probe(0).is_err() && files.lock().unwrap().is_empty());
}

#[test]
fn a_scrub_is_paced_and_another_node_continues_it() {
    let files = Arc::default();
    let chunks = Vec::from_iter((0..200).map(|number| number.to_string()));
    let backup = add(&shelf(&files, |_| true), &Vec::from_iter(chunks.iter().map(String::as_str)));
    files.lock().unwrap().last_entry().unwrap().get_mut()[0] ^= 1;
    let steps = (1..20).find(|step| {
        let calls = Arc::new(AtomicUsize::new(0));
        let node = shelf(&files, move |_| calls.fetch_add(1, Ordering::Relaxed) < 90);
        damaged(&Scrub::of(&backup).step(&node, Effort::Paced, *step).unwrap()) == [1]
    });
    assert_eq!(steps, Some(7));
}
