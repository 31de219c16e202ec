//! Keeps a new name from looking like an existing one, and an account from going back to a former one.
//!
//! The proposer computes the skeletons, so that no replica's Unicode tables matter. Only hashes are stored.

use marchland_proto::codes::Code;
use marchland_proto::storage::{CharacterName, DirectoryAccount, DirectoryCharacter, FormerName};
use marchland_types::names::skeletons;
use marchland_types::planted;

use crate::group::{Abort, refuse};
use crate::keys::Key;
use crate::records::record_hash;
use crate::txn::Txn;

/// Of one account: two for each character that it can have.
const FORMER_NAMES_MAX: usize = 64;

fn hash(text: &str) -> u64 {
    record_hash(b"", text.as_bytes())
}

/// A name's skeletons, as orders carry them.
#[must_use]
pub fn skeleton_hashes(name: &str) -> Vec<u64> {
    let mut hashes = Vec::from(skeletons(name).map(|skeleton| hash(&skeleton)));
    hashes.dedup();
    hashes
}

pub(super) fn keys(skeletons: &[u64]) -> impl Iterator<Item = Key> {
    skeletons.iter().copied().map(Key::Skeleton)
}

/// `own` are the skeletons that the character has already. It may share them with a name from before this rule.
pub(super) fn check_distinct(txn: &Txn<'_>, name: &CharacterName, own: &[u64]) -> Result<(), Abort> {
    for skeleton in name.skeletons.iter().filter(|skeleton| !own.contains(skeleton)) {
        if txn.get(&Key::Skeleton(*skeleton))?.is_some() && !planted!("name-given-twice") {
            return refuse(Code::NameTaken, format!("the name {:?} looks like one that is taken", name.name));
        }
    }
    Ok(())
}

/// Replaces a character's skeletons in the index. The caller stores the character.
pub(super) fn index(txn: &mut Txn<'_>, character: &mut DirectoryCharacter, new: Vec<u64>) -> Result<(), Abort> {
    for (skeletons, change) in [(&character.skeletons, -1), (&new, 1)] {
        for key in keys(skeletons) {
            match txn.message::<u64>(&key)?.unwrap_or(0).saturating_add_signed(change) {
                0 => txn.remove(&key),
                count => txn.put(&key, &count),
            }
        }
    }
    character.skeletons = new;
    Ok(())
}

pub(super) fn resembles(former: &FormerName, name: &CharacterName) -> bool {
    name.skeletons.iter().chain([&hash(&name.folded_name)]).any(|hash| former.hashes.contains(hash))
}

/// Notes the name that a character gives up for `new`.
pub(super) fn retire(
    account: &mut DirectoryAccount,
    old: &DirectoryCharacter,
    new: &CharacterName,
    is_forbidden: bool,
) {
    let (all, hashes) = (&mut account.former_names, [&old.skeletons[..], &[hash(&old.folded_name)]].concat());
    // Only a game master can give a forbidden name back.
    all.retain(|former| !(former.is_forbidden && resembles(former, new)));
    if all.len() >= FORMER_NAMES_MAX {
        all.remove(all.iter().position(|former| !former.is_forbidden).unwrap_or(0));
    }
    all.push(FormerName { character: old.character, hashes, is_forbidden });
}
