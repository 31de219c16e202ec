//! Sign-in: an account takes a character into a new session.
//!
//! A free name makes a new character, a name of the account's own is signed in again, another's is refused. Each
//! sign-in raises the character's session epoch and posts `Admit` to the region that has it, or `Withdraw` to its
//! vault. A banned account and a deleted character are refused. The same order gives the same answer, for as long
//! as the last [`REQUESTS_KEPT`] orders go back.

use marchland_proto::codes::Code;
use marchland_proto::storage::channel_message::Body;
use marchland_proto::storage::{
    Admit, CharacterName, DirectoryAnswer, DirectoryRequest, Expel, SignInAnswer, SignInOrder,
};
use marchland_types::limits::CHANNEL_MESSAGES_MAX;
use marchland_types::{CharacterId, GroupId};

use super::{characters, directive, names, place};
use crate::accounts::{check_account, excluding, in_force};
use crate::group::post::post;
use crate::group::{Abort, ApplyFault, refuse};
use crate::keys::{Key, RequestDigest};
use crate::map::RegionMap;
use crate::records::request_digest;
use crate::txn::Txn;

/// Sign-in orders whose answers are kept. At 3,000 sign-ins a second they cover the 10 s within which a sign-in is
/// retried.
pub const REQUESTS_KEPT: u64 = 32_768;
/// Messages that may wait for a receiver before sign-ins that need it are refused. The rest is kept for what follows
/// from messages that came in, which cannot be refused as easily.
pub const SIGN_IN_CHANNEL_MESSAGES_MAX: usize = CHANNEL_MESSAGES_MAX * 3 / 4;
/// Sign-ins that one entry holds: a commit for many, and still a small step for each replica.
pub const SIGN_INS_PER_ENTRY_MAX: usize = 64;
/// Length of the hash of a resume secret (SHA-256).
const SECRET_HASH_BYTES: usize = 32;

pub(super) fn handle(txn: &mut Txn<'_>, order: SignInOrder) -> Result<DirectoryAnswer, Abort> {
    want_all(txn, std::slice::from_ref(&order))?;
    let map = txn.map()?;
    decide(txn, map.as_deref(), order)
}

/// Decides one after the other, as entries of their own would: what is refused leaves no trace, and the others stand.
pub(super) fn handle_all(txn: &mut Txn<'_>, orders: Vec<SignInOrder>) -> Result<DirectoryAnswer, Abort> {
    if orders.len() > SIGN_INS_PER_ENTRY_MAX {
        return refuse(
            Code::TooLarge,
            format!("{} sign-ins in an entry, at most {SIGN_INS_PER_ENTRY_MAX}", orders.len()),
        );
    }
    want_all(txn, &orders)?;
    let map = txn.map()?;
    let mut each = Vec::with_capacity(orders.len());
    for order in orders {
        each.push(match txn.attempt(|txn| decide(txn, map.as_deref(), order)) {
            Ok(answer) => answer,
            Err(Abort::Refused(code, reason)) => {
                DirectoryAnswer { code: code as u32, reason, ..DirectoryAnswer::default() }
            }
            Err(halt @ (Abort::Missing(_) | Abort::Fault(_))) => return Err(halt),
        });
    }
    Ok(DirectoryAnswer { each, ..DirectoryAnswer::default() })
}

/// Asks for the records that the orders will read or replace, in three rounds however many orders there are.
fn want_all(txn: &Txn<'_>, orders: &[SignInOrder]) -> Result<(), Abort> {
    let kept = txn.counters.requests_end..txn.counters.requests_end + orders.len() as u64;
    let forgotten = (txn.counters.requests_begin..kept.end.saturating_sub(REQUESTS_KEPT)).map(Key::RequestOrder);
    let own = orders.iter().flat_map(|order| {
        [Key::Request(request_digest(order)), Key::Name(order.folded_name.clone()), Key::Account(order.account.clone())]
    });
    let common = [Key::Channels, Key::Maintenance, Key::Upkeep];
    txn.want(kept.map(Key::RequestOrder).chain(forgotten.clone()).chain(own).chain(common))?;

    let (map, mut new_id) = (txn.map()?, CharacterId(txn.counters.last_character));
    let (mut characters, mut keys) = (Vec::new(), Vec::new());
    for order in orders {
        if let Some(holder) = txn.name_holder(&order.folded_name)? {
            characters.push(holder);
        } else if let Some(map) = &map {
            new_id = new_id.next();
            keys.extend(names::keys(&order.skeletons));
            keys.extend(names::reservation_keys(&order.folded_name, &order.skeletons));
            keys.extend([Key::Character(new_id), Key::Channel(map.entrance_for(new_id).group)]);
        }
    }
    for key in forgotten {
        keys.extend(txn.get(&key)?.and_then(|digest| digest[..].try_into().ok()).map(Key::Request));
    }
    place::want(txn, &characters, keys)
}

fn decide(txn: &mut Txn<'_>, map: Option<&RegionMap>, order: SignInOrder) -> Result<DirectoryAnswer, Abort> {
    let digest = request_digest(&order);
    if let Some(kept) = txn.request(digest)? {
        return Ok(answer(kept.answer.unwrap_or_default(), kept.reason));
    }
    check_order(&order)?;
    let Some(map) = map else {
        return refuse(Code::Unavailable, "the world has not begun");
    };
    let account = txn.account(&order.account)?;
    if let Some(ban) = in_force(&account.ban, txn.counters.now_ms) {
        return refuse(Code::Banned, &ban.notice);
    }
    if let Some(notice) = excluding(txn.message(&Key::Maintenance)?, &account) {
        return refuse(Code::Maintenance, notice);
    }
    let refused = |txn: &mut Txn<'_>, code: Code, reason| {
        decided(txn, digest, SignInAnswer { code: code as u32, ..SignInAnswer::default() }, reason)
    };
    let mut character = match txn.name_holder(&order.folded_name)? {
        Some(id) => {
            let character = characters::listed(txn, id.0)?;
            if character.account != order.account {
                let reason = format!("the name {:?} belongs to another account", character.name);
                // A kept answer would still have the name after its character is erased.
                return if txn.has_upkeep()? {
                    refuse(Code::NameTaken, reason)
                } else {
                    refused(txn, Code::NameTaken, reason)
                };
            }
            if character.erase_at_ms != 0 {
                return refuse(Code::NoCharacter, format!("{:?} is deleted: undelete it to play", character.name));
            }
            character
        }
        None if order.existing_only => {
            return refuse(Code::NoCharacter, format!("the account has no character {:?}", order.character_name));
        }
        None => {
            let (name, folded_name) = (order.character_name.clone(), order.folded_name.clone());
            let name = CharacterName { name, folded_name, options: String::new(), skeletons: order.skeletons };
            // Its client may have been disconnected during the rename.
            if account.former_names.iter().any(|former| names::resembles(former, &name)) {
                return refuse(Code::NoCharacter, format!("{:?} was renamed: enter with its new name", name.name));
            }
            names::check_distinct(txn, &name, &[])?;
            names::check_unreserved(txn, &name, &account)?;
            match characters::create(txn, map, (&order.account, order.slots), name) {
                Err(Abort::Refused(_, reason)) => return refused(txn, Code::Full, reason),
                created => created?,
            }
        }
    };

    character.epoch += 1;
    character.waiting = None;
    if txn.has_upkeep()? {
        character.login = order.login;
    }
    let at = place::admission(txn, map, &character)?;
    if character.admitted_group != 0 && character.admitted_group != at.group.0 {
        // The older session was admitted elsewhere, and may not have followed the character.
        let expel = Expel { character: character.character, epoch: character.epoch };
        post(txn, GroupId(character.admitted_group), SIGN_IN_CHANNEL_MESSAGES_MAX, Body::Expel(expel))?;
    }
    let admit = Admit {
        character: character.character,
        epoch: character.epoch,
        secret_hash: order.secret_hash,
        name: character.name.clone(),
        account: character.account.clone(),
        directive: directive::for_new_session(&mut character, &account, txn.counters.now_ms),
        options: if character.located_index == 0 { character.options.clone() } else { String::new() },
        ..Admit::default()
    };
    place::admit(txn, map, &mut character, admit, SIGN_IN_CHANNEL_MESSAGES_MAX)?;
    txn.put(&Key::Character(CharacterId(character.character)), &character);
    let given = SignInAnswer {
        code: 0,
        character: character.character,
        epoch: character.epoch,
        group: at.group.0,
        region: at.region,
        move_number: at.move_number,
    };
    decided(txn, digest, given, String::new())
}

/// What needs no tables of the toolchain. The rest of a name's rules is the proposer's business.
fn check_order(order: &SignInOrder) -> Result<(), Abort> {
    if let Err(bad) = check_account(&order.account) {
        return refuse(Code::BadToken, bad.to_string());
    }
    characters::check_name(&order.character_name, &order.folded_name)?;
    if order.secret_hash.len() != SECRET_HASH_BYTES {
        return refuse(
            Code::Malformed,
            format!("secret hash of {} bytes, {SECRET_HASH_BYTES} expected", order.secret_hash.len()),
        );
    }
    Ok(())
}

/// Remembers the answer, forgets the oldest one beyond the bound, and gives it.
pub(super) fn decided(
    txn: &mut Txn<'_>,
    digest: RequestDigest,
    given: SignInAnswer,
    reason: String,
) -> Result<DirectoryAnswer, Abort> {
    let order = txn.counters.requests_end;
    txn.counters.requests_end += 1;
    txn.put(&Key::Request(digest), &DirectoryRequest { order, answer: Some(given), reason: reason.clone() });
    txn.put_bytes(&Key::RequestOrder(order), bytes::Bytes::copy_from_slice(&digest));
    if txn.counters.requests_end - txn.counters.requests_begin > REQUESTS_KEPT {
        let oldest = Key::RequestOrder(txn.counters.requests_begin);
        let forgotten = txn.get(&oldest)?.and_then(|digest| RequestDigest::try_from(&digest[..]).ok());
        let Some(forgotten) = forgotten else {
            return Err(Abort::Fault(ApplyFault::Damaged { key: oldest }));
        };
        txn.remove(&oldest);
        txn.remove(&Key::Request(forgotten));
        txn.counters.requests_begin += 1;
    }
    Ok(answer(given, reason))
}

pub(super) fn answer(given: SignInAnswer, reason: String) -> DirectoryAnswer {
    DirectoryAnswer { code: given.code, reason, sign_in: Some(given), ..DirectoryAnswer::default() }
}
