//! Keeps a new name from looking like an existing one, and looks after former names.
//!
//! The proposer computes the skeletons, so that no replica's Unicode tables matter. Only hashes are compared.

use marchland_proto::codes::Code;
use marchland_proto::storage::{
    CharacterName, DirectoryAccount, DirectoryCharacter, FormerName, NameReservation, Rename,
};
use marchland_types::names::skeletons;
use marchland_types::planted;

use crate::group::{Abort, refuse};
use crate::keys::Key;
use crate::records::record_hash;
use crate::txn::Txn;

/// Of one account: two for each character that it can have.
const FORMER_NAMES_MAX: usize = 64;
/// How long other accounts cannot take a former name, so that gifts and orders for it reach no stranger.
pub(super) const RESERVED_MS: u64 = 30 * 24 * 3600 * 1000;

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

pub(crate) fn keys(skeletons: &[u64]) -> impl Iterator<Item = Key> {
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
pub(crate) fn index(txn: &mut Txn<'_>, character: &mut DirectoryCharacter, new: Vec<u64>) -> Result<(), Abort> {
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

fn hashes(folded_name: &str, skeletons: &[u64]) -> Vec<u64> {
    [skeletons, &[hash(folded_name)]].concat()
}

pub(super) fn resembles(former: &FormerName, name: &CharacterName) -> bool {
    hashes(&name.folded_name, &name.skeletons).iter().any(|hash| former.hashes.contains(hash))
}

/// The record that names the character that has given up a name last. It outlasts the reservation.
#[must_use]
pub fn former_name_key(folded_name: &str) -> Key {
    Key::Reserved(hash(folded_name))
}

pub(super) fn reservation_keys(folded_name: &str, skeletons: &[u64]) -> impl Iterator<Item = Key> + use<> {
    hashes(folded_name, skeletons).into_iter().map(Key::Reserved)
}

/// Refuses a name that a character of another account has given up recently.
pub(super) fn check_unreserved(txn: &Txn<'_>, name: &CharacterName, taker: &DirectoryAccount) -> Result<(), Abort> {
    txn.want(reservation_keys(&name.folded_name, &name.skeletons))?;
    for key in reservation_keys(&name.folded_name, &name.skeletons) {
        if let Some(NameReservation { character, until_ms }) = txn.message(&key)?
            && txn.counters.now_ms < until_ms
            && !taker.characters.contains(&character)
            && !taker.deleted.contains(&character)
        {
            return refuse(Code::NameTaken, format!("the name {:?} was in use recently, and is reserved", name.name));
        }
    }
    Ok(())
}

/// Ends the reservations of a former name, unless another character has renewed them.
pub(super) fn release(txn: &mut Txn<'_>, former: &FormerName) -> Result<(), Abort> {
    let keys = || former.hashes.iter().copied().map(Key::Reserved);
    txn.want(keys())?;
    for key in keys() {
        if txn.message::<NameReservation>(&key)?.is_some_and(|it| it.character == former.character) {
            txn.remove(&key);
        }
    }
    Ok(())
}

/// Notes the name that a character gives up for `new`.
pub(super) fn retire(
    txn: &mut Txn<'_>,
    account: &mut DirectoryAccount,
    old: &DirectoryCharacter,
    new: &CharacterName,
    is_forbidden: bool,
    rename: Option<Rename>,
) -> Result<(), Abort> {
    let all = &mut account.former_names;
    // Only a game master can give a forbidden name back.
    let mut forgotten = Vec::from_iter(all.extract_if(.., |former| former.is_forbidden && resembles(former, new)));
    if all.len() >= FORMER_NAMES_MAX {
        forgotten.push(all.remove(all.iter().position(|former| !former.is_forbidden).unwrap_or(0)));
    }
    all.push(FormerName {
        character: old.character,
        hashes: hashes(&old.folded_name, &old.skeletons),
        is_forbidden,
        rename,
    });
    if txn.reserves_names()? {
        for mut former in forgotten {
            // The character may have had the name again since.
            former.hashes.retain(|hash| !all.iter().any(|kept| kept.hashes.contains(hash)));
            release(txn, &former)?;
        }
        let reservation = NameReservation { character: old.character, until_ms: txn.counters.now_ms + RESERVED_MS };
        reservation_keys(&old.folded_name, &old.skeletons).for_each(|key| txn.put(&key, &reservation));
    }
    Ok(())
}
