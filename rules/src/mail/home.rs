//! The state of a character's home, and what the home and the character's region send each other. [`crate::home`] has
//! its handlers.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use super::letter::Letter;
use super::to_key::Mail;
use crate::{CharacterId, Error, Message};

pub(crate) const OFFLINE: Error = Error::Undeliverable("the character is offline");

/// Letters that are sent before the region reports the first of them.
pub(crate) const WINDOW: u64 = 64;

#[derive(Message, Default)]
#[message(name = "MarchlandHome")]
pub(crate) struct Home {
    /// The number of the newest report.
    pub(crate) report: u64,
    /// `None` while the character is offline.
    pub(crate) region: Option<u32>,
    /// Letters up to this number are deleted.
    pub(crate) confirmed: u64,
    pub(crate) sent: u64,
    pub(crate) last: u64,
    /// Transient letters up to this number are from before the last sign-out.
    pub(crate) expired: u64,
    /// Messages that were on their way must not leave anything behind.
    pub(crate) is_erased: bool,
    /// The window starts after this letter, even if the client has not acknowledged earlier ones.
    pub(crate) received: u64,
    /// Up to this number, only events and replies are left. `None` until the first report since behaviour 1.
    pub(crate) applied: Option<u64>,
    /// The stored letters by their quota.
    pub(crate) quotas: BTreeMap<u32, u64>,
    /// Its names since it last signed in, oldest first, if it was renamed. Its snapshots contain an earlier one.
    pub(crate) names: Vec<String>,
    /// Authors of letters, who are no longer tracked once the home is empty. Any beyond a window's worth stay tracked.
    pub(crate) authors: BTreeSet<CharacterId>,
    /// The number of the last errand of a game master.
    pub(crate) last_errand: u64,
}

/// Has one stateless key for each name as it was typed.
#[derive(Message, Default)]
#[message(name = "MarchlandNames")]
pub(crate) struct Names;

/// From a character's region.
#[derive(Message, Clone)]
#[message(name = "MarchlandReport")]
pub(crate) struct Report {
    /// Counted by the character, because reports of different regions can overtake each other.
    pub(crate) number: u64,
    pub(crate) region: Option<u32>,
    pub(crate) received: u64,
    pub(crate) confirmed: u64,
    /// `None` if it was sent at behaviour 1.
    pub(crate) applied: Option<u64>,
}

/// The result of a query when the character last left the world.
#[derive(Message)]
#[message(name = "MarchlandSnapshot")]
pub(crate) struct Snapshot {
    pub(crate) query: String,
    pub(crate) report: u64,
    pub(crate) body: Bytes,
}

/// A letter on its way to a region.
#[derive(Message)]
pub(crate) struct Numbered {
    pub(crate) character: CharacterId,
    /// 0 if it does not come from the character's home.
    pub(crate) number: u64,
    pub(crate) letter: Letter,
    /// The newest report that the home had, or 0 if it was sent before behaviour 6.
    pub(crate) report: u64,
}

/// A character has entered the world, changed its region or left. See [`App::on_presence`](crate::App::on_presence).
#[derive(Message, Clone, Copy, Debug, PartialEq, Eq)]
#[message(name = "MarchlandPresence")]
pub struct Presence {
    /// The number of its region, or `None` if it is offline.
    pub region: Option<u32>,
}

/// The retry of a kept [`Presence`].
#[derive(Message)]
#[message(name = "MarchlandLatePresence")]
pub(crate) struct LatePresence {
    pub(crate) mail: Mail,
}
