//! Finds every message that has not been handled yet, exactly once. Each place where one can wait is listed here.

use marchland_proto::storage::GameMessage;
use marchland_region_core::service::{MESSAGE_CODE, Space};
use marchland_region_core::{GroupId, Packed, Record, World};
use marchland_types::GroupKind;

use crate::data::{FRAMEWORK_CODE, Stored};
use crate::delivery::kept::Kept;
use crate::delivery::mailbox::{Departures, Mailbox};
use crate::delivery::region::Store;
use crate::delivery::to_entity::Held;
use crate::goods::journal::Journal;
use crate::instances::host::{Hosted, Order};
use crate::instances::parking::{Berth, Luggage, Notice};
use crate::instances::registry::Entry;
use crate::mail::envelope::Envelope;
use crate::mail::home::{Numbered, Report};
use crate::mail::instance::{Relay, Request};
use crate::mail::{Address, Content, Letter, Mail, Parcel};
use crate::{CharacterId, KeptState, Message};

/// Where a message is.
#[derive(Clone, Copy)]
pub(crate) enum Found {
    Waiting,
    Kept,
    /// Stored under this number. Its character may have handled it, because the home hears of that later.
    Home(CharacterId, u64),
}

/// Is shown the messages in the parts of a world, in any order.
pub(crate) trait Visitor {
    fn found(&mut self, parcel: Parcel, place: Found);

    /// A character has handled at least the letters up to this one.
    fn applied(&mut self, character: CharacterId, number: u64);

    fn parked(&mut self, instance: Packed);

    fn luggage(&mut self, luggage: impl IntoIterator<Item = Luggage>) {
        luggage.into_iter().filter_map(|it| Packed::take(&it.packed).ok()).for_each(|it| self.parked(it));
    }

    fn waiting(&mut self, parcels: impl IntoIterator<Item = impl Into<Parcel>>) {
        for parcel in parcels {
            match parcel.into() {
                Parcel::Mail(Mail { code: Kept::CODE, body, .. }) => self.kept(Kept::decode(&body)),
                // It may be all that is left of an erased character.
                Parcel::Mail(Mail { code: Report::CODE, body, to, .. }) => {
                    let applied = Report::decode(&body).ok().and_then(|report| report.applied);
                    self.applied(CharacterId(to.key.parse().unwrap_or_default()), applied.unwrap_or(0));
                }
                parcel => self.visit_parcel(parcel, Found::Waiting),
            }
        }
    }

    fn kept(&mut self, all: impl IntoIterator<Item = Kept>) {
        all.into_iter().for_each(|kept| self.visit_parcel(kept.parcel, Found::Kept));
    }

    fn visit_parcel(&mut self, parcel: Parcel, place: Found) {
        let Parcel::Mail(Mail { code: Notice::CODE, body, .. }) = parcel else { return self.found(parcel, place) };
        match Notice::decode(&body) {
            Ok(Notice::Parked { luggage, .. }) => self.luggage([luggage]),
            Ok(Notice::Stray { envelope, .. }) => self.found(envelope.into(), place),
            Ok(Notice::Tick | Notice::Idle { .. } | Notice::Awake { .. }) | Err(_) => {}
        }
    }

    fn requests(&mut self, requests: &[Request]) {
        self.waiting(requests.iter().map(Request::mail));
    }

    fn visit_region(&mut self, region: &World) {
        self.waiting(region.resource::<Stored<Held>>().into_iter().flat_map(|held| held.0.envelopes.clone()));
        self.waiting(crate::delivery::overdue::Overdue::envelopes(region));
        self.requests(region.resource::<Stored<Hosted>>().map_or(&[], |hosted| &hosted.0.requests));
        self.kept(Store::of(region).into_iter().flat_map(|store| store.iter(KeptState::Failed)));
        self.waiting(Journal::unsent(region));
        for (character, report) in region.resource::<Stored<Departures>>().iter().flat_map(|it| &it.0.reports) {
            self.applied(*character, report.applied.unwrap_or(0));
        }
    }

    fn visit_entity(&mut self, entity: &Record) {
        if let Some((character, Stored(mailbox))) = entity.identity.character.zip(entity.get::<Stored<Mailbox>>()) {
            self.applied(character, mailbox.applied);
            self.waiting(mailbox.waiting);
        }
    }

    fn visit_message(&mut self, to: GroupId, message: &GameMessage) {
        match (message.code, to.kind()) {
            (FRAMEWORK_CODE, _) => self.waiting(Envelope::decode(&message.body)),
            (MESSAGE_CODE, Some(GroupKind::Service)) => self.waiting(Mail::decode(&message.body)),
            // A character's letter is a copy of one in its home.
            (MESSAGE_CODE, _)
                if let Ok(Numbered { character: CharacterId(0), letter, .. }) = Numbered::decode(&message.body) =>
            {
                self.visit_region_letter(&letter);
            }
            _ => {}
        }
    }

    fn visit_region_letter(&mut self, letter: &Letter) {
        if let Content::Envelope = letter.content {
            return self.waiting(Envelope::decode(&letter.body));
        }
        Order::decode(&letter.body).into_iter().for_each(|order| self.visit_order(order));
    }

    fn visit_order(&mut self, order: Order) {
        match order {
            Order::Open { requests, .. } => self.requests(&requests),
            Order::Enter { request, .. } => self.requests(&[request]),
            Order::Deliver { code, body, name, fallback, .. } => {
                self.waiting([Mail { fallback, ..Relay { name, code, body }.mail() }])
            }
            Order::Stray { envelope } => self.waiting([envelope]),
            Order::Wake { luggage, .. } => self.luggage([luggage]),
            Order::Close { .. } | Order::Lock { .. } | Order::Park { .. } | Order::Record { .. } => {}
        }
    }

    fn visit_record(&mut self, key: &[u8], value: &[u8]) {
        match Address::split_row(key) {
            None if key.starts_with(&[Space::Timer as u8]) => self.waiting(Mail::decode(value)),
            Some((_, Luggage::CODE, _)) => self.luggage(Luggage::decode(value)),
            Some((_, Berth::CODE, _)) => {
                Berth::decode(value).into_iter().flat_map(|it| it.orders).for_each(|it| self.visit_order(it))
            }
            Some((_, Kept::CODE, _)) => self.kept(Kept::decode(value)),
            Some((_, Entry::CODE, _)) => self.requests(&Entry::decode(value).map(|it| it.requests).unwrap_or_default()),
            Some((home, Letter::CODE, number)) if let Ok(letter) = Letter::decode(value) => {
                let character = CharacterId(home.key.parse().unwrap_or_default());
                let number = number.last_chunk().map_or(0, |number| u64::from_be_bytes(*number));
                self.found(letter.resent(character).into(), Found::Home(character, number));
            }
            Some(_) | None => {}
        }
    }
}
