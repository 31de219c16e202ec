//! Checks for `verify` that names and handles are unique, that accounts keep to their slots, and that none is lost.
//!
//! Records are read while entries are applied, and there may be millions. So one pass adds up a hash of each reference
//! from a record to an index, and subtracts those of the index. Only if the sum is not zero, because of a fault or a
//! concurrent change, is each record compared with the index.

use std::hash::{DefaultHasher, Hash, Hasher};

use marchland_proto::storage::{AccountCounters, DirectoryAccount, DirectoryCharacter, StoredAccount};
use marchland_router_core::{Key, exceeds_slots};
use marchland_storage::keyed::KeyedStore;
use marchland_types::CharacterId;

use super::records::{ReadError, Records};

const FAULTS_MAX: usize = 100;

/// What one pass over a group has found.
#[derive(Default)]
pub(super) struct Tally {
    /// Records with a higher number were created during the pass.
    last: u64,
    /// Numbers that restores have skipped.
    skipped: u64,
    seen: u64,
    sum: u64,
    faults: Vec<String>,
}

impl Tally {
    fn add(&mut self, sign: i64, reference: (&Key, u64)) {
        let mut hasher = DefaultHasher::new();
        (reference.0.encode(), reference.1).hash(&mut hasher);
        if reference.1 <= self.last {
            self.sum = self.sum.wrapping_add(hasher.finish().wrapping_mul(sign as u64));
        }
    }

    fn fault(&mut self, fault: String) {
        self.faults.extend((self.faults.len() < FAULTS_MAX).then_some(fault));
    }

    fn conclude(mut self, what: &str) -> Vec<String> {
        let created = self.last - self.skipped;
        if self.seen != created {
            self.fault(format!("{} of the {created} {what} that were created are lost", created.abs_diff(self.seen)));
        }
        self.faults
    }

    pub(super) async fn of_directory<K: KeyedStore>(records: &Records<K>) -> Result<Self, ReadError> {
        let counters = records.counters().await?;
        Ok(Self { last: counters.last_character, skipped: counters.skipped_characters, ..Self::default() })
    }

    /// To be called for each character of the directory.
    pub(super) fn character(&mut self, character: DirectoryCharacter) {
        self.seen += u64::from(character.character <= self.last);
        if character.erased_index == 0 {
            self.add(1, (&Key::Name(character.folded_name), character.character));
            self.add(1, (&Key::Account(character.account), character.character));
        }
    }

    pub(super) async fn directory_faults<K: KeyedStore>(
        mut self,
        records: &Records<K>,
    ) -> Result<Vec<String>, ReadError> {
        let holder = |id: &[u8]| id.try_into().map_or(0, u64::from_be_bytes);
        let name = |key, id: bytes::Bytes| {
            self.add(-1, (&key, holder(&id)));
            Ok(())
        };
        records.each_bytes(&Key::Name(String::new()), name).await?;
        let account = |key, account: DirectoryAccount| {
            account.characters.iter().chain(&account.deleted).for_each(|id| self.add(-1, (&key, *id)));
            if let (true, Key::Account(owner)) = (exceeds_slots(&account), key) {
                self.fault(format!(
                    "account {owner:?} has {} characters, more than its slots",
                    account.characters.len()
                ));
            }
        };
        records.each(&Key::Account(String::new()), account).await?;
        let mut suspects = Vec::new();
        if self.sum != 0 {
            let suspect = |_, character: DirectoryCharacter| suspects.push(character.character);
            records.each(&Key::Character(CharacterId(0)), suspect).await?;
        }
        for id in suspects {
            let read = || records.read::<DirectoryCharacter>(Key::Character(CharacterId(id)));
            let Some(it) = read().await?.filter(|it| it.erased_index == 0) else { continue };
            let named = records.bytes(&Key::Name(it.folded_name.clone())).await?.map(|id| holder(&id));
            let account = records.read::<DirectoryAccount>(Key::Account(it.account.clone())).await?.unwrap_or_default();
            let fault = match named {
                Some(other) if other != id => format!("characters {id} and {other} are both called {:?}", it.name),
                None => format!("the name {:?} of character {id} is not reserved", it.name),
                _ if account.characters.contains(&id) || account.deleted.contains(&id) => continue,
                _ => format!("character {id} is not listed by its account {:?}", it.account),
            };
            // It may have been renamed or erased between the reads.
            if read().await?.is_some_and(|again| (again.epoch, again.folded_name) == (it.epoch, it.folded_name)) {
                self.fault(fault);
            }
        }
        Ok(self.conclude("characters"))
    }
}

/// The number of the realm's accounts, and what is wrong with them.
pub(super) async fn realm<K: KeyedStore>(records: &Records<K>) -> Result<(u64, Vec<String>), ReadError> {
    let AccountCounters { last_number: last, skipped } = records.read(Key::Users).await?.unwrap_or_default();
    let (mut tally, mut count) = (Tally { last, skipped, ..Tally::default() }, 0);
    let account = |_, account: StoredAccount| {
        (tally.seen, count) =
            (tally.seen + u64::from(account.number <= last), count + u64::from(!account.body.is_empty()));
        for handle in account.handles {
            tally.add(1, (&Key::Handle(handle), account.number));
        }
    };
    records.each(&Key::User(0), account).await?;
    records.each(&Key::Handle(String::new()), |key, number: u64| tally.add(-1, (&key, number))).await?;
    let mut suspects = Vec::new();
    if tally.sum != 0 {
        records.each(&Key::User(0), |_, account: StoredAccount| suspects.push(account.number)).await?;
    }
    for number in suspects {
        let read = || records.read::<StoredAccount>(Key::User(number));
        let account = read().await?.unwrap_or_default();
        for handle in &account.handles {
            let holder = records.read::<u64>(Key::Handle(handle.clone())).await?;
            if holder != Some(number) && read().await?.as_ref() == Some(&account) {
                tally.fault(format!("account {number} has a username or device that belongs to account {holder:?}"));
            }
        }
    }
    Ok((count, tally.conclude("accounts")))
}
