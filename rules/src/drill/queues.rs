//! Finds every message that has not been handled yet, exactly once. Each place where one can wait is listed here.

use std::collections::BTreeMap;

use marchland_region_core::WholeWorld;
use marchland_region_core::service::{MESSAGE_CODE, Space};
use marchland_types::GroupKind;

use super::snapshot::records;
use crate::ctx::mail::{Envelope, Held};
use crate::ctx::mailbox::Mailbox;
use crate::ctx::timers::Pending;
use crate::data::{FRAMEWORK_CODE, Stored};
use crate::delivery::Parcel;
use crate::delivery::kept::Kept;
use crate::delivery::region::Store;
use crate::instances::host::{Hosted, Order};
use crate::instances::registry::{Entry, Request};
use crate::service::home::Numbered;
use crate::service::mail::{Content, Letter, Mail};
use crate::{Bytes, CharacterId, KeptState, Message, Rules};

/// The codes and bodies of messages.
#[derive(Default)]
pub(super) struct Queues {
    pub(super) waiting: Vec<(u32, Bytes)>,
    pub(super) kept: Vec<(u32, Bytes)>,
}

struct Collector<'a> {
    rules: &'a Rules,
    found: Queues,
    /// The last letter that each character has handled. Its home hears of that later.
    applied: BTreeMap<CharacterId, u64>,
}

impl Queues {
    pub(super) fn of(rules: &Rules, world: &WholeWorld<'_>) -> Self {
        let mut collector = Collector { rules, found: Self::default(), applied: BTreeMap::new() };
        collector.regions(world);
        collector.channels(world);
        collector.services(world);
        collector.found
    }
}

impl Collector<'_> {
    fn waiting(&mut self, parcels: impl IntoIterator<Item = impl Into<Parcel>>) {
        for parcel in parcels {
            match parcel.into() {
                Parcel::Mail(Mail { code: Kept::CODE, body, .. }) => self.kept(Kept::decode(&body)),
                parcel => self.found.waiting.extend(parcel.payload(self.rules)),
            }
        }
    }

    fn kept(&mut self, all: impl IntoIterator<Item = Kept>) {
        self.found.kept.extend(all.into_iter().filter_map(|kept| kept.parcel.payload(self.rules)));
    }

    fn requests(&mut self, requests: &[Request]) {
        self.waiting(requests.iter().map(Request::mail));
    }

    fn regions(&mut self, world: &WholeWorld<'_>) {
        for region in &world.regions {
            self.waiting(region.resource::<Stored<Held>>().into_iter().flat_map(|held| held.0.envelopes.clone()));
            self.requests(region.resource::<Stored<Hosted>>().map_or(&[], |hosted| &hosted.0.requests));
            self.kept(Store::of(region).into_iter().flat_map(|store| store.iter(KeptState::Failed)));
        }
        for entity in &world.entities {
            let pending = entity.get::<Stored<Pending>>().map(|pending| pending.0);
            let timers =
                entity.timers.iter().filter_map(|(_, it)| Some((it.code, Pending::body(pending.as_ref(), it)?)));
            self.found.waiting.extend(timers);
            if let Some((character, Stored(mailbox))) = entity.identity.character.zip(entity.get::<Stored<Mailbox>>()) {
                self.applied.insert(character, mailbox.applied);
                self.waiting(mailbox.waiting);
            }
        }
    }

    fn channels(&mut self, world: &WholeWorld<'_>) {
        for (to, message) in &world.messages {
            match (message.code, to.kind()) {
                (FRAMEWORK_CODE, _) => self.waiting(Envelope::decode(&message.body)),
                (MESSAGE_CODE, Some(GroupKind::Service)) => self.waiting(Mail::decode(&message.body)),
                // A character's letter is a copy of one in its home.
                (MESSAGE_CODE, _)
                    if let Ok(Numbered { character: CharacterId(0), letter, .. }) = Numbered::decode(&message.body) =>
                {
                    self.region_letter(&letter);
                }
                _ => {}
            }
        }
    }

    fn region_letter(&mut self, letter: &Letter) {
        if let Content::Envelope = letter.content {
            return self.waiting(Envelope::decode(&letter.body));
        }
        match Order::decode(&letter.body) {
            Ok(Order::Open { requests, .. }) => self.requests(&requests),
            Ok(Order::Enter { request, .. }) => self.requests(&[request]),
            Ok(Order::Deliver { code, body, .. }) => self.found.waiting.push((code, body)),
            Ok(Order::Close { .. }) | Err(_) => {}
        }
    }

    fn services(&mut self, world: &WholeWorld<'_>) {
        let timers = world.records.iter().filter(|(key, _)| key.starts_with(&[Space::Timer as u8]));
        self.waiting(timers.filter_map(|(_, mail)| Mail::decode(mail).ok()));
        for (address, key, row) in records(world, Space::Row) {
            match key.first_chunk().map(|code| u32::from_be_bytes(*code)) {
                Some(Kept::CODE) => self.kept(Kept::decode(row)),
                Some(Entry::CODE) => self.requests(&Entry::decode(row).map(|entry| entry.requests).unwrap_or_default()),
                Some(Letter::CODE) => {
                    let character = CharacterId(address.key.parse().unwrap_or_default());
                    if key.last_chunk().map(|it| u64::from_be_bytes(*it)) > self.applied.get(&character).copied() {
                        self.waiting(Letter::decode(row).map(|letter| letter.resent(character)));
                    }
                }
                _ => {}
            }
        }
    }
}
