//! Compares a backup with later ones: what does restoring it lose, and which decisions must be repeated?
//!
//! Passwords, sanctions and erasures are written into the restored records, so they hold however many there are. Orders
//! in the log then reach sessions and erase whole accounts at once. A full channel can refuse such an order, and the
//! directory's leader then erases the characters as it does after any grace period.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Context;
use bytes::Bytes;
use marchland_accounts::DELETED_HANDLE;
use marchland_admin::backup::{Manifest, Shelf};
use marchland_proto::storage::character_order::What;
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::{
    CallStage, CharacterOrder, DirectoryAccount, DirectoryCharacter, DirectoryOperations, Operation, OperationState,
    RecordPage, Sanction, StoredAccount,
};
use marchland_router_core::Key;
use marchland_storage::keyed::{KeyedNode, KeyedStore};
use marchland_types::{CharacterId, GroupId, GroupKind};
use prost::Message;

use super::accounts::{is_of_deletion, read_accounts};
use super::credentials::Credentials;
use super::records::{counters, replace};
use super::renames::{Rename, Renames};

/// The end of a grace period that is long over.
const OVERDUE_MS: u64 = 1;

/// Those that were issued, changed or lifted, by account.
type Sanctions = BTreeMap<String, Option<Sanction>>;

/// Turns the later backup's sanctions into the changes since the earlier one, an account at a time.
fn subtract(later: &mut Sanctions, owner: &str, earlier: Option<Sanction>) {
    if later.get(owner) == Some(&earlier) {
        later.remove(owner);
    } else if earlier.is_some() {
        later.entry(owner.to_owned()).or_default();
    }
}

/// A change of one character's `chat.mute`.
#[derive(Clone, Debug)]
pub struct ChatMute {
    /// When it ends, in milliseconds since 1970.
    pub until_ms: u64,
    /// The records of service groups that repeat it. There are none if the character had not played yet.
    pub records: Vec<(GroupId, Bytes, Bytes)>,
}

/// What has happened to players between two backups.
#[derive(Clone, Debug, Default)]
pub struct LaterChanges {
    /// Characters that only the later backup has.
    pub new_characters: usize,
    /// The same for built-in accounts.
    pub new_accounts: usize,
    /// The erased characters, as the earlier backup has them.
    pub characters: Vec<DirectoryCharacter>,
    /// The built-in accounts that were erased, or whose deletion was requested or withdrawn, as they must be restored.
    pub accounts: Vec<StoredAccount>,
    /// The built-in accounts that sign in differently now.
    pub credentials: Credentials,
    /// Bans.
    pub bans: Sanctions,
    /// The mutes of `player mute`.
    pub mutes: Sanctions,
    /// The records of service groups that repeat the changes of `chat.mute`, by account.
    pub chat_mutes: BTreeMap<String, Vec<(GroupId, Bytes, Bytes)>>,
    /// The accounts that have lost their staff access. A later grant is not repeated, because losing one is safe.
    pub revoked_staff: BTreeSet<String>,
    /// The characters that a game master has renamed.
    pub renamed: Renames,
    /// The later records of the audit log.
    audited: Vec<Operation>,
    /// The accounts of any kind that were erased with all of their characters.
    erased_owners: BTreeSet<String>,
    /// The accounts that have a session in the earlier backup, which could be resumed.
    online: BTreeSet<String>,
}

impl LaterChanges {
    /// Fails unless the parts of a backup that are compared can be read.
    pub fn check(shelf: &Shelf, backup: &Manifest) -> anyhow::Result<()> {
        read_directory(shelf, backup, &mut drop)?;
        read_accounts(shelf, backup, &mut drop)
    }

    /// Compares the directories. `later` has the last backup of each later lineage, newest first. The first that knows
    /// a character decides, because a rollback may have gone back to before its creation.
    pub fn of_characters(shelf: &Shelf, earlier: &Manifest, later: &[Manifest]) -> anyhow::Result<Self> {
        let mut changes = Self::default();
        let Some(newest) = later.first() else { return Ok(changes) };
        let mut known = BTreeSet::new();
        let mut live = BTreeSet::new();
        let mut erased = BTreeSet::new();
        let mut staff = BTreeSet::new();
        let mut named_by_staff = BTreeMap::new();
        let mut renamed = Vec::new();
        for (index, backup) in later.iter().enumerate() {
            read_directory(shelf, backup, &mut |record| match record {
                Record::Character(it) if !known.insert(it.character) => {}
                Record::Character(it) if it.erased_index != 0 => _ = erased.insert(it.character),
                Record::Character(it) => {
                    // Each restore has reported its own losses.
                    if index == 0 {
                        live.insert(it.character);
                    }
                    if it.name_locked_until_ms != 0 {
                        named_by_staff.insert(it.character, *it);
                    }
                }
                // Each restore has carried all sanctions over.
                Record::Account(..) if index > 0 => {}
                Record::Account(owner, it) => {
                    if it.staff {
                        staff.insert(owner.clone());
                    }
                    changes.bans.extend(it.ban.map(|ban| (owner.clone(), Some(ban))));
                    changes.mutes.extend(it.mute.map(|mute| (owner, Some(mute))));
                }
            })?;
        }
        read_directory(shelf, earlier, &mut |record| match record {
            Record::Character(it) => {
                live.remove(&it.character);
                if it.present {
                    changes.online.insert(it.account.clone());
                }
                if let Some(later) = named_by_staff.remove(&it.character)
                    && later.name_locked_until_ms != it.name_locked_until_ms
                    && later.name != it.name
                {
                    renamed.push(later);
                }
                if it.erased_index == 0 && erased.contains(&it.character) {
                    changes.erased_owners.insert(it.account.clone());
                    changes.characters.push(*it);
                }
            }
            Record::Account(owner, it) => {
                subtract(&mut changes.bans, &owner, it.ban);
                subtract(&mut changes.mutes, &owner, it.mute);
                if it.staff && !staff.contains(&owner) {
                    changes.revoked_staff.insert(owner);
                }
            }
        })?;
        if !changes.erased_owners.is_empty() {
            // An erased account keeps only its ban.
            read_directory(shelf, newest, &mut |record| {
                if let Record::Account(owner, it) = record
                    && (DirectoryAccount { ban: None, ..*it }) != DirectoryAccount::default()
                {
                    changes.erased_owners.remove(&owner);
                }
            })?;
            // The later backup may be of a lineage that never had the account's other characters.
            read_directory(shelf, earlier, &mut |record| {
                if let Record::Character(it) = record
                    && !erased.contains(&it.character)
                {
                    changes.erased_owners.remove(&it.account);
                }
            })?;
        }
        // An erasure has removed these, and no game master has lifted them.
        changes.mutes.retain(|owner, _| !changes.erased_owners.contains(owner));
        let salt = newest.groups.iter().fold(0, |salt, group| salt ^ group.hash().unwrap_or(0));
        changes.renamed = Renames::new(renamed, salt, |visit| {
            read_directory(shelf, earlier, &mut |record| {
                if let Record::Character(it) = record {
                    visit(*it);
                }
            })
        })?;
        changes.audited = audited_between(shelf, earlier, newest)?;
        changes.new_characters = live.len();
        Ok(changes)
    }

    /// Adds the comparison of the built-in accounts.
    pub fn compare_accounts(&mut self, shelf: &Shelf, earlier: &Manifest, later: &[Manifest]) -> anyhow::Result<()> {
        if later.is_empty() {
            return Ok(());
        }
        let deletion =
            |account: &StoredAccount| account.handles.iter().find(|it| it.starts_with(DELETED_HANDLE)).cloned();
        let mut live = BTreeSet::new();
        let mut leaving = BTreeMap::new();
        let mut known = BTreeSet::new();
        for (index, backup) in later.iter().enumerate() {
            read_accounts(shelf, backup, &mut |account| {
                if index == 0 && !account.body.is_empty() {
                    live.insert(account.number);
                }
                if known.insert(account.number) && (account.body.is_empty() || deletion(&account).is_some()) {
                    leaving.insert(account.number, account);
                }
            })?;
        }
        let mut changed = Vec::new();
        read_accounts(shelf, earlier, &mut |mut account| {
            live.remove(&account.number);
            match leaving.remove(&account.number) {
                _ if account.body.is_empty() => {}
                // Its notice makes every world erase the characters.
                Some(erased) if erased.body.is_empty() => changed.push(erased),
                Some(deleted) if deletion(&deleted) != deletion(&account) => {
                    account.handles.retain(|handle| !is_of_deletion(handle));
                    account.handles.extend(deleted.handles.into_iter().filter(|it| is_of_deletion(it)));
                    changed.push(account);
                }
                // The restored world would otherwise erase a player who has decided to stay.
                None if known.contains(&account.number) && deletion(&account).is_some() => {
                    account.handles.retain(|handle| !handle.starts_with(DELETED_HANDLE));
                    changed.push(account);
                }
                Some(_) | None => {}
            }
        })?;
        self.accounts = changed;
        self.credentials = Credentials::compare(shelf, earlier, later)?;
        self.new_accounts = live.len();
        Ok(())
    }

    /// Visits the records of a backup's services.
    pub fn read_services(
        shelf: &Shelf,
        backup: &Manifest,
        visit: &mut impl FnMut(GroupId, &[u8], &[u8]),
    ) -> anyhow::Result<()> {
        for group in backup.groups.iter().filter(|group| group.id().kind() == Some(GroupKind::Service)) {
            for page in shelf.pages(group) {
                let page = RecordPage::decode(page?)?;
                for (key, value) in page.keys.iter().zip(page.values) {
                    if let Ok(Key::Service(key)) = Key::decode(key) {
                        visit(group.id(), &key, &value);
                    }
                }
            }
        }
        Ok(())
    }

    /// Adds the changes of `chat.mute` up to the backup `later`, which are given by character.
    pub fn add_chat_mutes(
        &mut self,
        shelf: &Shelf,
        later: &Manifest,
        mut changed: BTreeMap<CharacterId, ChatMute>,
    ) -> anyhow::Result<()> {
        let mut by_account = BTreeMap::<String, Vec<ChatMute>>::new();
        let mut muted_until_ms = BTreeMap::new();
        read_directory(shelf, later, &mut |record| match record {
            Record::Character(it) if it.erased_index != 0 => {}
            Record::Character(it) => {
                if let Some(change) = changed.remove(&CharacterId(it.character)) {
                    by_account.entry(it.account).or_default().push(change);
                }
            }
            Record::Account(owner, it) => muted_until_ms.extend(it.mute.map(|mute| (owner, mute.until_ms))),
        })?;
        for (owner, changes) in by_account {
            let until_ms = changes.iter().map(|change| change.until_ms).max().unwrap_or(0);
            let records = Vec::from_iter(changes.into_iter().flat_map(|change| change.records));
            if !records.is_empty() {
                self.chat_mutes.insert(owner, records);
            } else if until_ms > later.taken_ms.max(muted_until_ms.get(&owner).copied().unwrap_or(0)) {
                // No restored character can hold the mute, so the account does.
                let mute = Sanction { until_ms, reason: "chat.mute".into(), notice: "You are muted.".into() };
                self.mutes.insert(owner, Some(mute));
            }
        }
        Ok(())
    }

    /// The accounts whose mute of either kind has changed.
    #[must_use]
    pub fn count_mutes(&self) -> usize {
        BTreeSet::from_iter(self.mutes.keys().chain(self.chat_mutes.keys())).len()
    }

    /// The renames of game masters, as they will be repeated.
    #[must_use]
    pub fn renames(&self) -> Vec<Rename> {
        self.renamed.plan(&self.erased_owners)
    }

    /// Changes the restored service groups.
    pub(super) async fn apply_to_services(&self, keyed: &impl KeyedNode) -> anyhow::Result<()> {
        let mut groups = BTreeSet::new();
        for (group, key, value) in self.chat_mutes.values().flatten() {
            replace(&keyed.namespace(*group), &Key::Service(key.clone()), value.to_vec()).await?;
            groups.insert(*group);
        }
        for group in groups {
            keyed.namespace(group).persist().await?;
        }
        Ok(())
    }

    /// Lets the erased players come back.
    pub fn undo_erasures(&mut self) {
        self.credentials.yield_to_erased();
        self.characters.clear();
        self.accounts.clear();
        self.erased_owners.clear();
    }

    /// Changes the restored directory's records, and returns the orders for its log.
    pub(super) async fn apply(&self, directory: &impl KeyedStore) -> anyhow::Result<Vec<CharacterOrder>> {
        let account = async |owner: &str| {
            let key = Key::Account(owner.to_owned());
            let record = DirectoryAccount::decode(directory.get(&key.encode()).await?.unwrap_or_default())?;
            anyhow::Ok((key, record))
        };
        for (owner, ban) in &self.bans {
            let (key, record) = account(owner).await?;
            replace(directory, &key, DirectoryAccount { ban: ban.clone(), ..record }.encode_to_vec()).await?;
        }
        for (owner, mute) in &self.mutes {
            let (key, record) = account(owner).await?;
            replace(directory, &key, DirectoryAccount { mute: mute.clone(), ..record }.encode_to_vec()).await?;
        }
        for owner in &self.revoked_staff {
            let (key, record) = account(owner).await?;
            replace(directory, &key, DirectoryAccount { staff: false, ..record }.encode_to_vec()).await?;
        }
        for operation in &self.audited {
            replace(directory, &Key::Operation(operation.id), operation.encode_to_vec()).await?;
        }
        if let Some(last_id) = self.audited.iter().map(|operation| operation.id).max() {
            let all = DirectoryOperations::decode(directory.get(&Key::Operations.encode()).await?.unwrap_or_default())?;
            replace(directory, &Key::Operations, DirectoryOperations { last_id, ..all }.encode_to_vec()).await?;
        }
        for character in &self.characters {
            let id = CharacterId(character.character);
            let (key, mut owner) = account(&character.account).await?;
            owner.deleted.extend(owner.characters.extract_if(.., |other| *other == id.0));
            replace(directory, &key, owner.encode_to_vec()).await?;
            replace(directory, &Key::Doomed(character.erase_at_ms, id), Vec::new()).await?;
            replace(directory, &Key::Doomed(OVERDUE_MS, id), character.account.clone().into()).await?;
            let doomed = DirectoryCharacter { erase_at_ms: OVERDUE_MS, ..character.clone() };
            replace(directory, &Key::Character(id), doomed.encode_to_vec()).await?;
        }
        directory.persist().await?;

        let bans = self.online.iter().filter_map(|owner| Some((owner, What::Ban(self.bans.get(owner)?.clone()?))));
        let mute = |owner| Some((owner, What::Mute(self.mutes.get(owner)?.clone().unwrap_or_default())));
        let mutes = self.online.iter().filter_map(mute);
        let erasures = self.erased_owners.iter().map(|owner| (owner, What::EraseAll(true)));
        let order = |(owner, what): (&String, _)| CharacterOrder {
            account: owner.clone(),
            what: Some(what),
            ..CharacterOrder::default()
        };
        let mut orders = Vec::from_iter(bans.chain(mutes).chain(erasures).map(order));
        // Only an order also updates the index of names, and tells the services. An erasure may have freed the name.
        for rename in self.renames() {
            let what = Some(What::Rename(rename.name()));
            let DirectoryCharacter { character, account, .. } = rename.character;
            orders.push(CharacterOrder { account, character, what, ..CharacterOrder::default() });
        }
        // The directory skips an order that it has seen, as after an earlier restore.
        let request_id = counters(directory).await?.state_hash;
        for (number, order) in orders.iter_mut().enumerate() {
            order.request_id = request_id.wrapping_add(number as u64);
        }
        Ok(orders)
    }
}

/// The direct changes and upgrades that only the later backup has. An audit log must also show what was undone.
fn audited_between(shelf: &Shelf, earlier: &Manifest, later: &Manifest) -> anyhow::Result<Vec<Operation>> {
    let mut last_id = 0;
    read_records(shelf, earlier, &mut |key, value| {
        if key == Key::Operations {
            last_id = DirectoryOperations::decode(value)?.last_id;
        }
        Ok(())
    })?;
    let mut audited = Vec::new();
    read_records(shelf, later, &mut |key, value| {
        if !matches!(key, Key::Operation(id) if id > last_id) {
            return Ok(());
        }
        let mut operation = Operation::decode(value)?;
        if let Some(order) = &mut operation.order
            && matches!(order.change, Some(Change::Direct(_) | Change::Upgrade(_)))
        {
            // The change may be lost, so its key must not suppress a repetition.
            order.key.clear();
            // The rules that an undone upgrade has replaced may be in force again, or still to come.
            order.replaced.clear();
            if let Some(progress) = &mut order.progress
                && matches!(progress.stage(), CallStage::Running | CallStage::Queued)
            {
                // A restore undoes a call of the game, but not a backup, such as the later one, or an erasure.
                let is_undone = progress.probe.take().is_some();
                progress.set_stage(if is_undone { CallStage::Cancelled } else { CallStage::Unknown });
            }
            if matches!(operation.state(), OperationState::Preparing | OperationState::HandingOff) {
                operation.set_state(OperationState::Cancelled);
            }
            operation.note = "a restore went back to before this".into();
            audited.push(operation);
        }
        Ok(())
    })?;
    Ok(audited)
}

enum Record {
    Character(Box<DirectoryCharacter>),
    Account(String, Box<DirectoryAccount>),
}

fn read_directory(shelf: &Shelf, backup: &Manifest, visit: &mut dyn FnMut(Record)) -> anyhow::Result<()> {
    read_records(shelf, backup, &mut |key, value| {
        if let Key::Character(_) = key {
            visit(Record::Character(Message::decode(value)?));
        } else if let Key::Account(owner) = key {
            visit(Record::Account(owner, Message::decode(value)?));
        }
        Ok(())
    })
}

/// Visits all records of the directory.
fn read_records(
    shelf: &Shelf,
    backup: &Manifest,
    visit: &mut dyn FnMut(Key, Bytes) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let directory = backup.groups.iter().find(|group| group.id().kind() == Some(GroupKind::Directory));
    for page in shelf.pages(directory.context("the backup has no directory")?) {
        let page = RecordPage::decode(page?)?;
        for (key, value) in page.keys.iter().zip(page.values) {
            if let Ok(key) = Key::decode(key) {
                visit(key, value)?;
            }
        }
    }
    Ok(())
}
