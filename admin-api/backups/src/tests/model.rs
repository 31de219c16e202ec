//! A world lives through years of backups, faults and operators' mistakes. `MARCHLAND_TEST_SEEDS` runs more seeds.

use std::collections::BTreeMap;
use std::path::Path;

use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rand_pcg::Pcg64;

use super::memory::QUOTA;
use super::world::{KEEP_DAYS, Site, World};
use super::*;

const MACHINES: [&str; 3] = ["a", "b", "c"];

/// What the model knows about a backup, without asking the code under test.
struct Truth {
    state: [String; 2],
    at_ms: u64,
    is_production: bool,
    has_right_time: bool,
}

struct Model<'a> {
    random: Pcg64,
    site: &'a Site,
    production: World<'a>,
    secret_keys: &'a Path,
    public_keys: &'a [String],
    truths: BTreeMap<u32, Truth>,
    /// Production's last backup.
    latest: u32,
    /// The first of each of production's days, unless the model has destroyed it.
    dailies: BTreeSet<u32>,
    /// Backups of empty worlds and rehearsals that the operator has not deleted yet.
    strays: BTreeSet<u32>,
}

impl Model<'_> {
    fn machine(&mut self) -> &'static str {
        MACHINES.choose(&mut self.random).unwrap()
    }

    fn some_keys(&mut self) -> PublicKeys {
        PublicKeys::parse(&[self.public_keys.choose(&mut self.random).unwrap().clone()]).unwrap()
    }

    fn truth(&self, world: &World<'_>, is_production: bool) -> Truth {
        Truth {
            state: world.state(),
            at_ms: self.site.now_ms(),
            is_production,
            has_right_time: world.clock_error_ms == 0,
        }
    }

    fn back_up(&mut self, origin: Origin, after_ms: u64) {
        self.production.draft.characters += 1;
        self.latest = self.production.back_up(origin, after_ms).unwrap();
        self.truths.insert(self.latest, self.truth(&self.production, true));
        self.dailies.extend((after_ms == DAY_MS).then_some(self.latest));
    }

    fn back_up_stray(&mut self, mut world: World<'_>, origin: Origin) {
        world.keys = self.some_keys();
        world.keep_days = 1;
        match world.back_up(origin, 60_000) {
            Ok(number) => {
                self.truths.insert(number, self.truth(&world, false));
                self.strays.insert(number);
            }
            Err(error) => assert!(matches!(error, ShelfError::Ahead(_)), "{error}"),
        }
    }

    fn restores_correctly(&self, shelf: &Shelf, number: u32) -> bool {
        let state =
            shelf.manifest(number).and_then(|it| shelf.chunks(it.chunks().collect()).collect::<Result<Vec<_>, _>>());
        state.is_ok_and(|state| state == self.truths[&number].state)
    }

    fn reader(&self) -> Shelf {
        self.site.shelf().with_identity(Some(self.secret_keys)).unwrap()
    }

    fn live_a_day(&mut self) {
        self.back_up(Origin::Schedule, DAY_MS);
        match self.random.random_range(0..70) {
            0 | 1 => self.production.fail_over(),
            2 => self.production.keys = self.some_keys(),
            3 => self.production.clock_error_ms = self.random.random_range(-400..400) * DAY_MS as i64,
            4..=7 => self.production.clock_error_ms = 0,
            8 => self.restore(),
            9 => {
                let rehearsal = self.site.restore(self.latest, self.machine());
                self.back_up_stray(rehearsal, Origin::Schedule);
                // Until production shows that it is still running, a rehearsal looks exactly like a move.
                self.back_up(Origin::Schedule, 60_000);
            }
            10 => {
                let empty = self.site.bootstrap(self.machine(), true);
                let origin = *[Origin::Schedule, Origin::Command].choose(&mut self.random).unwrap();
                self.back_up_stray(empty, origin);
            }
            11 | 12 => self.damage(),
            13 => self.fill_bucket(),
            14 | 15 => self.site.shelf().delete(&std::mem::take(&mut self.strays), self.site.now_ms()).unwrap(),
            _ => return self.check_retention(),
        }
        self.check_choice();
    }

    /// A move to other machines, or a rollback.
    fn restore(&mut self) {
        let mut numbers = self.site.shelf().numbers().unwrap();
        numbers.retain(|number| self.truths[number].is_production);
        let number = if self.random.random() { self.latest } else { *numbers.choose(&mut self.random).unwrap() };
        self.production = self.site.restore(number, self.machine());
        self.production.keys = self.some_keys();
        self.back_up(Origin::Schedule, 60_000);
    }

    fn damage(&mut self) {
        self.site.shelf().scrub(Effort::Paced, self.site.now_ms()).unwrap();
        let before = self.site.shelf().numbers().unwrap();
        let names = match self.random.random_range(0..4) {
            0 => vec![manifest_name(self.latest)],
            1 => vec![format!("{CHUNKS}{}", self.site.shelf().manifest(self.latest).unwrap().groups[0].chunks[0])],
            _ => self.site.files().keys().cloned().collect(),
        };
        let name = names.choose(&mut self.random).unwrap();
        let mut bytes = self.site.files().remove(name).unwrap();
        // Encryption makes the length random, which must not change how many numbers are drawn.
        let at = self.random.random::<u32>() as usize % bytes.len();
        match self.random.random_range(0..3) {
            0 => bytes[at] ^= 1,
            1 => bytes.truncate(at),
            _ => bytes.clear(),
        }
        self.site.files().extend((!bytes.is_empty()).then(|| (name.clone(), bytes)));
        assert!(
            self.site.shelf().choose(None).ok().is_none_or(|number| number == self.latest),
            "after damage to {name}"
        );

        if self.random.random() {
            self.back_up(Origin::Request, 1000);
            assert!(self.restores_correctly(&self.reader(), self.latest), "a requested backup has inherited {name}");
        }
        self.site.shelf().scrub(Effort::Full, self.site.now_ms()).unwrap();
        let reader = self.reader();
        let listed = self.site.shelf().scrub(Effort::List, self.site.now_ms()).unwrap();
        for (number, condition) in &listed.backups {
            let is_intact = matches!(condition, Condition::Intact { .. });
            assert_eq!(is_intact, self.restores_correctly(&reader, *number), "backup {number}: {condition:?}, {name}");
        }
        let removed = before.iter().find(|it| manifest_name(**it) == *name && !self.site.files().contains_key(name));
        assert_eq!(&listed.vanished - &self.strays, &BTreeSet::from_iter(removed.copied()) - &self.strays);

        self.back_up(Origin::Schedule, 60_000);
        assert!(self.restores_correctly(&reader, self.latest), "the backup after a scrub has inherited {name}");
        let report = self.site.shelf().scrub(Effort::List, self.site.now_ms()).unwrap();
        let lost = report.damaged().map(|(number, _)| number).chain(listed.vanished).collect();
        self.site.shelf().delete(&lost, self.site.now_ms()).unwrap();
        self.dailies = &self.dailies - &lost;
    }

    /// Only a sweep can make room.
    fn fill_bucket(&mut self) {
        let mut files = self.site.files();
        files.extend((0..8).map(|orphan| (format!("{CHUNKS}{}-1_1", name_of(&[orphan])), vec![orphan])));
        let quota = vec![0; files.len()];
        files.insert(QUOTA.into(), quota);
        drop(files);
        assert!(self.production.back_up(Origin::Schedule, 1000).is_err());
        self.back_up(Origin::Schedule, 1000);
        self.site.files().remove(QUOTA);
    }

    fn check_choice(&mut self) {
        let shelf = self.site.shelf();
        let wanted = running(live(), "", self.machine());
        match shelf.choose(Some(&wanted)) {
            Ok(number) => assert_eq!(number, self.latest),
            Err(error) => assert!(!self.strays.is_empty(), "there is no real choice: {error}"),
        }
        let numbers = shelf.numbers().unwrap();
        let number = *numbers.choose(&mut self.random).unwrap();
        if self.strays.is_empty() && numbers.iter().all(|it| self.truths[it].has_right_time) {
            match shelf.choose_at(Wanted::Configured(&wanted), Some(self.truths[&number].at_ms)) {
                Ok(chosen) => assert_eq!(chosen, number),
                Err(error) => assert!(error.to_string().contains(&format!("backup {number} of")), "{error}"),
            }
        }
    }

    fn check_retention(&mut self) {
        let age_days = |number: &u32| (self.site.now_ms() - self.truths[number].at_ms) / DAY_MS;
        let present = BTreeSet::from_iter(self.site.shelf().numbers().unwrap());
        self.dailies.retain(|number| age_days(number) < u64::from(KEEP_DAYS) - 1);
        assert!(self.dailies.is_subset(&present), "deleted too early: {:?}", &self.dailies - &present);
        // A rollback sets the steady time back too.
        let overdue =
            present.iter().find(|it| self.truths[it].is_production && age_days(it) > 3 * u64::from(KEEP_DAYS));
        assert_eq!(overdue, None, "it never expires");
    }
}

#[test]
fn listed_backups_restore_and_the_default_is_the_latest_of_production() {
    live_for(90);
}

#[test]
#[ignore = "runs in .ci/run"]
fn backups_stay_right_for_two_years() {
    live_for(730);
}

fn live_for(days: u32) {
    let folder = tempfile::tempdir().unwrap();
    let files = ["old", "new"].map(|name| folder.path().join(name));
    let public_keys = files.each_ref().map(|file| generate_key(file).unwrap());
    let secret_keys = folder.path().join("both");
    fs::write(&secret_keys, files.map(|file| fs::read(file).unwrap()).concat()).unwrap();
    for seed in 0..std::env::var("MARCHLAND_TEST_SEEDS").map_or(2, |seeds| seeds.parse().unwrap()) {
        println!("seed {seed}");
        let site = Site::default();
        let mut model = Model {
            random: Pcg64::seed_from_u64(seed),
            site: &site,
            // Every other world is from version 0.1.0.
            production: site.bootstrap("a", seed % 2 == 0),
            secret_keys: &secret_keys,
            public_keys: &public_keys,
            truths: BTreeMap::new(),
            latest: 0,
            dailies: BTreeSet::new(),
            strays: BTreeSet::new(),
        };
        model.production.keys = model.some_keys();
        (0..days).for_each(|_| model.live_a_day());
    }
}
