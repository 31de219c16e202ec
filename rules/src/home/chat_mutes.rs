//! Carries the social plugin's `chat.mute` over a restore.
//!
//! A mute is also a component, which may be in a region or a vault. A restore therefore does not edit it. It stores a
//! timer in the character's home, which repeats the later decisions as messages once the world runs.

use std::collections::{BTreeMap, BTreeSet};

use marchland_region_core::GroupId;
use marchland_region_core::service::Space;

use crate::delivery::queued;
use crate::mail::home::Home;
use crate::mail::{Address, Content, Letter, Mail};
use crate::service::Catalogue;
use crate::service::timers::timer_records;
use crate::stored::{decode, encode};
use crate::{Bytes, CharacterId, Message, Result, ServiceCtx, Time};

const COMMAND: &str = "chat.mute";

/// As in `rules/social/src/mutes.rs`, where it is a row and the message that sets it.
#[derive(Message, PartialEq)]
#[message(name = "SocialAccountMute")]
struct Mute {
    ordered: Time,
    until: Time,
}

#[derive(Message, Default)]
#[message(name = "MarchlandRepeatMutes")]
struct Repeat {
    /// The numbers of the waiting commands that have run, or were cancelled, since the backup.
    settled: Vec<u64>,
    mails: Vec<Mail>,
}

pub(super) fn register(catalogue: &mut Catalogue) {
    catalogue.built_in(|cx: &mut ServiceCtx<'_>, home: &mut Home, Repeat { settled, mails }| -> Result {
        for number in settled {
            queued::withdraw(cx, home, number, "it was settled before the world was restored")?;
        }
        mails.iter().for_each(|mail| cx.post_always(mail));
        Ok(())
    });
}

/// What a backup has about one character.
#[derive(Default)]
struct Stored {
    /// With the service whose row it is. A mute that was lifted keeps its row.
    mute: Option<(u32, Mute)>,
    /// The commands that wait for a sign-in, by their numbers: the caller and the arguments.
    waiting: BTreeMap<u64, (String, Bytes)>,
}

/// The mutes in one backup.
#[derive(Default)]
pub struct ChatMutes(BTreeMap<CharacterId, Stored>);

/// How one character's mute has changed between two backups.
pub struct MuteChange {
    /// When the mute ends, in milliseconds since 1970. One that still waits counts from the later backup.
    pub until_ms: u64,
    /// Written into their groups, these repeat the change. There are none if the character had not played yet.
    pub records: Vec<(GroupId, Bytes, Bytes)>,
}

/// The changes between two backups.
pub struct MuteChanges(BTreeMap<CharacterId, (Repeat, MuteChange)>);

impl ChatMutes {
    /// Takes any record of a service group.
    pub fn read(&mut self, record: &[u8], value: &[u8]) {
        let Some((key, code, row)) = Address::split_row(record) else { return };
        let Ok(id) = key.key.parse().map(CharacterId) else { return };
        if code == Mute::CODE
            && let Ok(mute) = decode(value)
        {
            self.0.entry(id).or_default().mute = Some((key.service, mute));
        } else if (key.service, code) == (Home::CODE, Letter::CODE)
            && let Ok(Letter { content: Content::Command { name, caller }, body, .. }) = decode(value)
            && name == COMMAND
            && let Ok(number) = row.try_into().map(u64::from_be_bytes)
        {
            self.0.entry(id).or_default().waiting.insert(number, (caller, body));
        }
    }

    /// Compares this backup with a later one, which was taken at `taken_ms`.
    #[must_use]
    pub fn changes_in(&self, later: &Self, taken_ms: u64) -> MuteChanges {
        let (nothing, mut changes) = (Stored::default(), BTreeMap::new());
        for &id in BTreeSet::from_iter(self.0.keys().chain(later.0.keys())) {
            let [before, after] = [self, later].map(|backup| backup.0.get(&id).unwrap_or(&nothing));
            let (mut repeat, mut until_ms) = (Repeat::default(), 0);
            for (number, command) in &before.waiting {
                if after.waiting.get(number) != Some(command) {
                    repeat.settled.push(*number);
                }
            }
            if after.mute != before.mute
                && let Some((service, mute)) = &after.mute
            {
                let key = Address { service: *service, key: id.to_string() };
                repeat.mails.push(Mail::encoded(key, Mute::CODE, encode(mute).into()));
                until_ms = mute.until.unix_ms();
            }
            // Each command replaces the mute, so only the last one matters.
            if let Some((number, command @ (caller, arguments))) = after.waiting.last_key_value()
                && before.waiting.get(number) != Some(command)
            {
                let content = Content::Command { name: COMMAND.into(), caller: caller.clone() };
                repeat.mails.push(Letter::new(content, 0, arguments.clone()).mail(id.into()));
                until_ms = taken_ms.saturating_add(minutes_in(arguments).saturating_mul(60_000));
            }
            if !repeat.settled.is_empty() || !repeat.mails.is_empty() {
                changes.insert(id, (repeat, MuteChange { until_ms, records: Vec::new() }));
            }
        }
        MuteChanges(changes)
    }
}

/// A caller may also write a number as text.
fn minutes_in(arguments: &[u8]) -> u64 {
    let arguments: serde_json::Value = serde_json::from_slice(arguments).unwrap_or_default();
    let minutes = &arguments["minutes"];
    minutes.as_u64().or_else(|| minutes.as_str()?.parse().ok()).unwrap_or(0)
}

impl MuteChanges {
    /// Whether no mute has changed.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Takes the key of any record of the earlier backup. A timer goes where its home is, even during a split.
    pub fn place(&mut self, group: GroupId, record: &[u8]) {
        if let Some((home, _)) = record.strip_prefix(&[Space::State as u8]).and_then(Address::split)
            && home.service == Home::CODE
            && let Ok(id) = home.key.parse().map(CharacterId)
            && let Some((repeat, change)) = self.0.get_mut(&id)
        {
            let timer = timer_records(Time::from_unix_ms(1), &Mail::new::<Home, _>(id, &*repeat));
            change.records.extend(timer.map(|(key, value)| (group, key, value)));
        }
    }

    /// The changes by character.
    pub fn finish(self) -> impl Iterator<Item = (CharacterId, MuteChange)> {
        self.0.into_iter().map(|(id, (_, change))| (id, change))
    }
}
