//! After a restore, a session that was between two groups cannot be resumed either.

use std::sync::Arc;

use bytes::Bytes;
use marchland_proto::storage::channel_message::Body;
use marchland_proto::storage::{Admit, AttachOrder, ChannelMessage, RegionEntry, TickEntry, region_entry};
use marchland_region_core::testing::Country;
use marchland_region_core::{CharacterId, Code, ENTRY_FORMAT, ERA_ENTRY_FORMAT, Effects, Region};
use prost::Message as _;

use crate::marches::*;

const ADA: u64 = 1;
/// As [`Country::enter`] makes it.
const SECRET_HASH: Bytes = Bytes::from_static(&ADA.to_le_bytes());

fn apply(region: &mut Region<Marches>, format: u32, body: region_entry::Body) -> Effects<Marches> {
    let entry = RegionEntry { format, body: Some(body) }.encode_to_vec();
    let effects = region.apply(region.applied().next(), &entry).unwrap();
    region.check().unwrap();
    effects
}

/// A copy of a region that has begun a new era. Only [`ERA_ENTRY_FORMAT`] revokes sessions.
fn restored(country: &Country<Marches>, number: u32, format: u32) -> Region<Marches> {
    let mut region = Region::decode(Arc::new(Marches), &country.region(number).view().encode()).unwrap();
    apply(&mut region, format, region_entry::Body::Era(1));
    region
}

fn posted(region: &Region<Marches>, is_wanted: fn(&Body) -> bool) -> Vec<ChannelMessage> {
    let messages = region.outbox().flat_map(|(_, messages)| messages).map(|message| ChannelMessage::clone(message));
    messages.filter(|message| message.body.as_ref().is_some_and(is_wanted)).collect()
}

/// Ada has left the first region, and the second has not taken her yet.
fn crossing() -> Country<Marches> {
    let mut country = Country::new(Marches, &[], 2, 1, SIDE_M);
    country.enter(1, ADA, &format!("Ada {} 50", SIDE_M - 2.0));
    country.ticks(6);
    for _ in 0..400 {
        country.walk(ADA, [1.0, 0.0]);
        country.tick();
        if country.place_of(ADA).is_none() {
            return country;
        }
    }
    panic!("Ada never left");
}

#[test]
fn a_character_that_was_crossing_arrives_and_must_sign_in_again() {
    let country = crossing();
    for (format, code) in [(ERA_ENTRY_FORMAT, Code::BadResume), (ENTRY_FORMAT, Code::Ok)] {
        let (from, mut to) = (restored(&country, 1, format), restored(&country, 2, format));
        let attach = AttachOrder { character: ADA, epoch: 1, attach: 2, secret_hash: SECRET_HASH, last_reply_seq: 0 };
        let tick = TickEntry {
            now_ms: country.now_ms() + 50,
            messages: posted(&from, |body| matches!(body, Body::Handoff(_))),
            attaches: vec![attach],
            ..TickEntry::default()
        };
        let effects = apply(&mut to, ENTRY_FORMAT, region_entry::Body::Tick(tick));
        assert!(to.world().entity_of(CharacterId(ADA)).is_some(), "format {format}");
        assert_eq!(effects.attached[0].code, code as u32, "format {format}");
    }
}

#[test]
fn a_sign_in_that_a_region_is_returning_loses_its_secret() {
    let country = crossing();
    let mut region = restored(&country, 1, ENTRY_FORMAT);
    let directory = marchland_region_core::GroupId::directory(marchland_region_core::testing::WORLD);
    let admit = Admit { character: ADA, epoch: 2, secret_hash: SECRET_HASH, move_number: 1, ..Admit::default() };
    let message = ChannelMessage {
        from_group: directory.0,
        seq: region.taken_from(directory) + 1,
        body: Some(Body::Admit(admit.clone())),
        ..ChannelMessage::default()
    };
    let tick = TickEntry { now_ms: country.now_ms() + 50, messages: vec![message], ..TickEntry::default() };
    apply(&mut region, ENTRY_FORMAT, region_entry::Body::Tick(tick));
    apply(&mut region, ERA_ENTRY_FORMAT, region_entry::Body::Era(2));
    let Some(Body::Moved(moved)) = posted(&region, |body| matches!(body, Body::Moved(_))).remove(0).body else {
        unreachable!("only these were selected");
    };
    assert_eq!(moved.message.unwrap().body, Some(Body::Admit(Admit { secret_hash: Bytes::new(), ..admit })));
}
