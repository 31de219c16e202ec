//! Finds characters, wherever they are, and brings them into the world.
//!
//! A character is in a region, in a vault, or in a channel between two of them. The directory knows the place with the
//! highest move number that it was told of. What is sent there may miss the character, and comes back as `Moved`:
//!
//! ```text
//! directory                    vault            region
//!   epoch 2 ── Withdraw 2 ──▶ has it ─ Admit 2 ──▶ takes it ─┐
//!   epoch 3 ── Withdraw 3 ──▶ has it no more                 │
//!      ◀────── Moved(Withdraw 3) ──┘                         │
//!   keeps 3 until it hears where the character is            │
//!      ◀────────────────────────────────── LocationUpdate ───┘
//!           ── Admit 3 ───────────────────────▶ a newer session
//! ```

use bytes::Bytes;
use marchland_proto::storage::channel_message::Body;
use marchland_proto::storage::{
    Admit, Directive, DirectoryCharacter, DirectoryGenesis, DropStub, LocationUpdate, Moved, Withdraw,
};
use marchland_types::limits::CHANNEL_MESSAGES_MAX;
use marchland_types::{CharacterId, GroupId, GroupKind, MapEpoch, RegionId, WorldId, level, planted};

use super::directive;
use super::sign_in::SIGN_IN_CHANNEL_MESSAGES_MAX;
use crate::group::post::post;
use crate::group::{Abort, ApplyFault};
use crate::keys::Key;
use crate::map::{MapRegion, RegionMap};
use crate::txn::Txn;

/// The map of a world that has begun.
pub(super) fn map_of(world: &DirectoryGenesis) -> Result<RegionMap, Abort> {
    RegionMap::parse(WorldId(world.world), MapEpoch(world.map_epoch), &world.map)
        .map_err(|_| Abort::Fault(ApplyFault::Damaged { key: Key::World }))
}

/// Asks for characters and `others`, and then for the records that messages about those characters need.
pub(super) fn want(txn: &Txn<'_>, characters: &[CharacterId], others: Vec<Key>) -> Result<(), Abort> {
    txn.want(characters.iter().copied().map(Key::Character).chain(others))?;
    let mut keys = Vec::new();
    for id in characters {
        let Some(character) = txn.character(*id)? else { continue };
        keys.extend([character.group, character.admitted_group].map(GroupId).map(Key::Channel));
        keys.extend(character.pending.map(|_| Key::Account(character.account)));
    }
    txn.want(keys)
}

/// Where a character comes into the world out of its vault: where it left, or where newcomers do.
fn way_in(txn: &Txn<'_>, map: &RegionMap, character: &DirectoryCharacter) -> Result<MapRegion, Abort> {
    let left = match map.region(RegionId(character.last_region)) {
        // A spare region knows who has its ground.
        None if character.last_region != 0 => {
            txn.operations()?.spares.iter().find(|spare| spare.region == character.last_region).map(MapRegion::from)
        }
        found => found.copied(),
    };
    Ok(left.unwrap_or_else(|| *map.entrance_for(CharacterId(character.character))))
}

/// Which region admits a character, and with which move number at least.
pub(super) struct Admission {
    pub(super) group: GroupId,
    pub(super) region: u32,
    pub(super) move_number: u64,
}

/// Where a character enters the world, or is in it.
pub(super) fn admission(txn: &Txn<'_>, map: &RegionMap, character: &DirectoryCharacter) -> Result<Admission, Abort> {
    if GroupId(character.group).kind() == Some(GroupKind::Vault) {
        let MapRegion { group, region, .. } = way_in(txn, map, character)?;
        // The vault raises the number.
        return Ok(Admission { group, region: region.0, move_number: character.move_number + 1 });
    }
    Ok(Admission { group: GroupId(character.group), region: character.region, move_number: character.move_number })
}

/// Posts the newest session to where the character is: `Admit` to a region, `Withdraw` to a vault.
pub(super) fn admit(
    txn: &mut Txn<'_>,
    map: &RegionMap,
    character: &mut DirectoryCharacter,
    mut admit: Admit,
    limit: usize,
) -> Result<(), Abort> {
    let place = GroupId(character.group);
    let to = admission(txn, map, character)?.group;
    admit.move_number = character.move_number;
    character.admitted_group = to.0;
    let body =
        if place == to { Body::Admit(admit) } else { Body::Withdraw(Withdraw { to_group: to.0, admit: Some(admit) }) };
    post(txn, place, limit, body)
}

/// Sends an errand the way of a sign-in. The directory stores nothing, because the sender repeats one that misses.
pub(super) fn send_errand(txn: &mut Txn<'_>, map: &RegionMap, id: CharacterId, errand: Bytes) -> Result<(), Abort> {
    let found = txn.character(id)?.filter(|character| character.erased_index == 0 && !errand.is_empty());
    let Some(mut character) = found else { return Ok(()) };
    let errand =
        Admit { character: id.0, epoch: character.epoch, name: character.name.clone(), errand, ..Admit::default() };
    admit(txn, map, &mut character, errand, SIGN_IN_CHANNEL_MESSAGES_MAX)
}

/// A region or a vault has, or had, a character. The highest move number is the newest place; a group that reports an
/// older one, or had it before, may drop what it keeps of the character.
pub(super) fn located(
    txn: &mut Txn<'_>,
    from: GroupId,
    map: &RegionMap,
    update: LocationUpdate,
) -> Result<bool, Abort> {
    let region = match from.kind() {
        Some(GroupKind::Vault) => 0,
        Some(GroupKind::Region) if update.pooled => from.serial(),
        _ => match map.of_group(from) {
            Some(region) => region.region.0,
            None if txn.operations()?.spares.iter().any(|spare| spare.group == from.0) => from.serial(),
            None => return Ok(false),
        },
    };
    let Some(mut character) = txn.character(CharacterId(update.character))? else { return Ok(false) };
    if update.group != 0 && update.group != from.0 {
        return Ok(false);
    }
    let here = character.group == from.0;
    let known = character.clone();
    if known.located_index == 0 {
        character.located_index = txn.index.0;
    }
    // Planted: whatever is heard last counts, however old it is.
    if update.move_number > character.move_number || (planted!("stale-location-update") && !here) {
        let left = GroupId(character.group);
        level!("directory.place_goes_back", known.move_number.saturating_sub(update.move_number), 0);
        character.move_number = update.move_number;
        character.group = from.0;
        character.region = region;
        character.present = update.present;
        if region != 0 && !update.pooled {
            character.last_region = region;
        }
        if !here {
            drop_stub(txn, left, &character)?;
        }
        if let Some(waiting) = character.waiting.take() {
            admit(txn, map, &mut character, waiting, CHANNEL_MESSAGES_MAX)?;
        }
    } else if here {
        // The channel is in order: of two reports with one number the later is the newer. A lower number says nothing
        // new.
        if update.move_number == character.move_number {
            character.present = update.present;
        }
    } else {
        drop_stub(txn, from, &character)?;
    }
    directive::follow(txn, &mut character)?;
    if character != known {
        txn.put(&Key::Character(CharacterId(character.character)), &character);
    }
    Ok(true)
}

/// A message came back from a place that the character had left.
///
/// If that place is where it is thought to be, it is not heard yet where it went: channels are in order, so a return to
/// the place would be reported behind this.
pub(super) fn moved_on(txn: &mut Txn<'_>, from: GroupId, map: &RegionMap, moved: &Moved) -> Result<bool, Abort> {
    let returned = moved.message.as_ref().and_then(|message| message.body.clone());
    let returned = match returned {
        Some(Body::Admit(admit)) => admit,
        Some(Body::Withdraw(Withdraw { admit: Some(admit), .. })) => admit,
        Some(Body::Directive(returned)) => return directive::returned(txn, from, returned),
        // Nothing is left there to expel or to drop.
        Some(Body::Expel(_) | Body::DropStub(_)) => return Ok(true),
        Some(
            Body::MapChange(_)
            | Body::Handoff(_)
            | Body::Location(_)
            | Body::Moved(_)
            | Body::Game(_)
            | Body::Plots(_)
            | Body::Fin(_)
            | Body::Deposit(_)
            | Body::Withdraw(_),
        )
        | None => return Ok(false),
    };
    // One with a character inside is a vault's, and no business of this group.
    if !returned.carried.is_empty() {
        return Ok(false);
    }
    if !returned.errand.is_empty() {
        return Ok(true);
    }
    let Some(mut character) = txn.character(CharacterId(returned.character))? else { return Ok(false) };
    if returned.epoch != character.epoch {
        // A newer sign-in has sent its own, or the session was ended. Only a move must not be lost with it.
        let Some(move_to) = returned.directive.and_then(|directive| directive.move_to) else { return Ok(true) };
        let moves = Directive { character: returned.character, move_to: Some(move_to), ..Directive::default() };
        return directive::returned(txn, from, moves);
    }
    if character.group == from.0 {
        character.waiting = Some(returned);
    } else {
        admit(txn, map, &mut character, returned, CHANNEL_MESSAGES_MAX)?;
    }
    txn.put(&Key::Character(CharacterId(character.character)), &character);
    Ok(true)
}

fn drop_stub(txn: &mut Txn<'_>, at: GroupId, character: &DirectoryCharacter) -> Result<(), Abort> {
    let stub = DropStub { character: character.character, move_number: character.move_number };
    post(txn, at, CHANNEL_MESSAGES_MAX, Body::DropStub(stub))
}
