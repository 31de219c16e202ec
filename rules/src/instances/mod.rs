//! Instances: dungeons, rooms and matches that are created on demand. `docs/instances.md` builds one.
//!
//! A game registers each kind of instance as a [`Template`]. The type of a template's parameters also names it. The
//! functions here return a call. A route or a service's handler returns that to pass the reply on, and any handler can
//! [dispatch](crate::Ctx::dispatch) it without waiting.
//!
//! | File | Job |
//! |---|---|
//! | `template.rs` | what a game registers |
//! | `ctx.rs` | what a region's handlers can do |
//! | `registry.rs` | the built-in service that maps names to regions, and keeps the standbys |
//! | `queries.rs` | listing, and the commands of operators |
//! | `host.rs` | the life of an instance in its region |
//! | `seats.rs` | requests to enter, until their characters have arrived |
//! | `packing.rs`, `parking.rs` | an idle instance gives up its region, and gets one again |
//! | `archive.rs` | what invariants can see of closed instances |
//! | `export.rs` | a character's own instances in its export |
//! | `visit.rs` | a character's way in and out |
//! | `travel.rs` | further maps, which are persistent instances |
//! | `lands.rs` | loads the maps of the world and of all templates, and checks their portals |
//! | `journey.rs` | why a character is changing maps, and its arrival |
//! | `map_changes.rs` | renames, removes and closes further maps |

pub(crate) mod archive;
mod ctx;
#[doc(hidden)]
pub mod encoded;
mod export;
pub(crate) mod host;
pub(crate) mod journey;
mod lands;
pub(crate) mod map_changes;
pub(crate) mod packing;
pub(crate) mod parking;
pub(crate) mod queries;
pub(crate) mod registry;
mod seats;
pub(crate) mod template;
pub(crate) mod travel;
pub(crate) mod visit;

use std::collections::BTreeMap;
use std::fmt::Display;

use self::registry::Registry;
use crate::data::Encoded;
use crate::mail::{Draft, Key};
pub use crate::map::portals::EntryRefused;
use crate::{Character, CharacterId, Forward, Message};

pub use self::template::Template;

/// How far an instance is.
#[derive(Message, Clone, Copy, Debug, PartialEq, Eq)]
pub enum InstanceState {
    /// No standby is free yet.
    Waiting,
    /// It has a region, which has not reported yet.
    Opening,
    /// Players can enter.
    Open,
}

/// What is known of an instance. In a list, it can be a few ticks old.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
pub struct InstanceInfo {
    /// The name of its template.
    pub template: String,
    /// Unique among the open instances of its template.
    pub id: String,
    /// Unique in the world, and never reused.
    pub serial: u64,
    /// The region that hosts it, or 0 while it is parked or waits for one.
    pub region: u32,
    /// How far it is.
    pub state: InstanceState,
    /// The characters in it.
    pub players: u32,
    /// Its parameters, as text.
    pub parameters: BTreeMap<String, String>,
    /// See [`Ctx::set_property`](crate::Ctx::set_property).
    pub properties: BTreeMap<String, String>,
}

/// Selects instances. The default selects all.
#[derive(Message, Clone, Debug, Default)]
pub struct InstanceQuery {
    /// Only those of the template with this name.
    pub template: Option<String>,
    /// Only those that have each of these values as a property or a parameter, or as `players` or `state`.
    pub filter: BTreeMap<String, String>,
    /// [`InstancePage::next`] of the previous page.
    pub after: Option<String>,
}

/// Some of the instances that a query selects, ordered by template and id.
#[derive(Message, Clone, Debug, Default)]
pub struct InstancePage {
    /// It can be empty although further pages follow.
    pub instances: Vec<InstanceInfo>,
    /// `None` on the last page.
    pub next: Option<String>,
    /// The world's regions for instances.
    pub regions: u32,
    /// Those of them that are free.
    pub standbys: u32,
}

/// What has happened to an instance.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
#[message(name = "MarchlandInstanceChange")]
pub enum InstanceChange {
    /// It is ready for players.
    Ready,
    /// A character has entered it.
    Joined {
        /// The character.
        character: Character,
    },
    /// A character has left it or signed out.
    Left {
        /// The character.
        character: Character,
    },
    /// It has ended. This is its last event.
    Closed,
}

/// See [`App::on_instance_event`](crate::App::on_instance_event).
#[derive(Message, Clone, Debug, PartialEq, Eq)]
#[message(name = "MarchlandInstanceEvent")]
pub struct InstanceEvent {
    /// The instance, after the change.
    pub instance: InstanceInfo,
    /// What has happened.
    pub change: InstanceChange,
}

/// The request of the route `instance.ready`, with which a client says that it has loaded the map.
#[derive(Message, Clone, Copy, Debug)]
pub struct InstanceReady {
    /// As the client was told it.
    pub serial: u64,
}

fn call<R: Message, M: Message>(message: &M) -> Forward<R> {
    Forward::to(Draft::to_key::<Registry, M>("", message))
}

/// Leads characters into the instance with this id, wherever they are. It is opened with these parameters unless it
/// exists. An empty id always opens a new one. The call succeeds once all have a seat, and those who are online follow
/// within a few ticks. If there is no room for all, nobody enters.
pub fn lead<P: Message>(who: impl IntoIterator<Item = CharacterId>, id: impl Display, parameters: P) -> Forward<()> {
    lead_with(who, [], id, parameters)
}

/// Like [`lead`], with `followers` that did not ask to come, such as a leader's party. A follower that is in a match
/// stays there. A match is an instance that was opened with an empty id, or whose template is
/// [exclusive](Template::exclusive).
pub fn lead_with<P: Message>(
    who: impl IntoIterator<Item = CharacterId>,
    followers: impl IntoIterator<Item = CharacterId>,
    id: impl Display,
    parameters: P,
) -> Forward<()> {
    encoded::lead_with(
        who.into_iter().collect(),
        followers.into_iter().collect(),
        Key::of(id),
        &Encoded::of(&parameters),
    )
}

/// Opens an instance without players, unless it exists. The reply comes once it is ready.
pub fn spawn<P: Message>(id: impl Display, parameters: P) -> Forward<InstanceInfo> {
    encoded::spawn(Key::of(id), &Encoded::of(&parameters))
}

/// Closes an instance. Its players return to where they entered.
pub fn despawn<P: Message>(id: impl Display) -> Forward<InstanceInfo> {
    encoded::despawn(P::CODE, id.to_string())
}

/// Describes an instance.
pub fn show<P: Message>(id: impl Display) -> Forward<InstanceInfo> {
    encoded::show(P::CODE, id.to_string())
}

/// Lists instances, one page at a time.
pub fn list(query: InstanceQuery) -> Forward<InstancePage> {
    call(&query)
}

/// Delivers a message to the [handler](Template::on) of an instance, exactly once. The call is refused if the instance
/// is not open, or if the handler fails.
pub fn send<P: Message, M: Message>(id: impl Display, message: M) -> Forward<()> {
    encoded::send(P::CODE, id.to_string(), &Encoded::of(&message))
}
