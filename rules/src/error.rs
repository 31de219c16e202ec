//! Why a handler fails.

use std::borrow::Cow;

use glam::Vec2;
use marchland_region_core::InventoryError;

use crate::Entity;
use crate::limits::SEARCH_MAX_M;
use crate::protobuf::DecodeError;

/// The result of a handler.
pub type Result<T = (), E = Error> = std::result::Result<T, E>;

/// Fails a handler and undoes everything that it did. The caller of a route receives the text, unless that
/// describes the server's internals.
///
/// [`Error::Refused`] is a normal outcome, and so is [`Error::Invalid`] if a player may have caused it. The other
/// variants usually mean a mistake in the rules, so they are logged.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum Error {
    #[error("{0}")]
    Refused(Cow<'static, str>),
    /// An unknown asset or map, or a negative amount. In a timer or a hook that is kept, it is a mistake.
    #[error("{0}")]
    Invalid(Cow<'static, str>),
    #[error("the request is malformed: {0}")]
    Malformed(String),
    #[error("entity {0} is not in or near this region")]
    NoEntity(Entity),
    #[error("entity {entity} has no {component}")]
    NoComponent { entity: Entity, component: &'static str },
    #[error("entity {0} is across a region border")]
    Remote(Entity),
    #[error("entity {0} is not a character")]
    NotACharacter(Entity),
    #[error("entity {0} is a character, and only leaves when its player does")]
    IsACharacter(Entity),
    #[error("{name} is not registered; call `app.{method}` for it")]
    NotRegistered { name: &'static str, method: &'static str },
    #[error("{what} would be {found}, but the limit is {limit}")]
    Limit { what: Cow<'static, str>, found: usize, limit: usize },
    #[error("position {0} is in a wall or outside the map")]
    Blocked(Vec2),
    #[error("{}", marchland_proto::codes::CONGESTED_REASON)]
    Congested,
    #[error(transparent)]
    Item(#[from] InventoryError),
    #[error("the handler panicked")]
    Panicked,
    /// The text is stored, so it must not depend on a release. The log has the details.
    #[error("{0}")]
    Script(&'static str),
    #[error("the handler did not return, and was abandoned")]
    Hung,
    #[error("these rules have no handler for the message")]
    NoHandler,
    #[error("a stored {name} cannot be read: {error}")]
    Unreadable { name: &'static str, error: DecodeError },
    #[error("the handler runs again once the data is loaded")]
    NotLoaded,
    #[error("an operator skipped the tick in which it arrived")]
    Skipped,
    #[error("{0}")]
    Undeliverable(&'static str),
    #[error("the character has too many unread messages")]
    MailboxFull,
    #[error("{0}")]
    Misused(&'static str),
    #[error("{registered} handles this state and message, not {wanted}; give each its own type of message")]
    OtherHandler { wanted: &'static str, registered: &'static str },
    #[error(
        "a search reaches {reach_m} m from where its handler began, but the limit is {SEARCH_MAX_M} m on a map that \
         can be split; to search farther, send a message to `To.regions()` and use `ctx.all` there"
    )]
    TooFar { reach_m: u32 },
    #[error("this region does not see all of the place that is searched")]
    Unseen,
    #[error("the world is busy near this place; try again")]
    Crossing,
    /// The handler fails even if it ignores this. It runs again once its region has borrowed the land.
    #[error("another region holds this land; try again")]
    Elsewhere,
    /// A mistake with a layer, such as an unknown name, or land that cannot be generated.
    #[error("{0}")]
    Layer(String),
    #[error("scripts have used up their steps for this tick")]
    OutOfSteps,
    #[error("the rules no longer have {0}; give its replacement that name, or add an empty hook with it")]
    NoHook(String),
    #[error(
        "the game has no time zone {0}; to add one, run `marchland time-zones NAME`, and pass its file to \
         `app.time_zones`"
    )]
    NoTimeZone(String),
}

impl Error {
    /// Whether it is a normal outcome rather than a fault.
    #[doc(hidden)]
    #[must_use]
    pub fn is_refusal(&self) -> bool {
        matches!(self, Self::Refused(_) | Self::Invalid(_) | Self::Undeliverable(_) | Self::MailboxFull)
    }

    /// Whether work that the engine has started is still owed after it.
    pub(crate) fn leaves_work_owed(&self) -> bool {
        !self.is_refusal() || matches!(self, Self::Invalid(_))
    }

    /// Whether it ends when a queue drains, an upgrade finishes, an entity or land arrives, or the next tick begins.
    pub(crate) fn is_temporary(&self) -> bool {
        matches!(
            self,
            Self::Congested | Self::NoHandler | Self::Unseen | Self::Crossing | Self::Elsewhere | Self::OutOfSteps
        )
    }

    /// The same outcome without the names of types, handlers and limits, which only developers should see.
    pub(crate) fn without_details(self) -> Self {
        match self {
            Self::NoComponent { .. } => Self::Refused("that is not possible".into()),
            Self::Limit { .. } => Self::Refused("that would exceed a limit of the server".into()),
            Self::NotRegistered { .. }
            | Self::Unreadable { .. }
            | Self::Misused(_)
            | Self::OtherHandler { .. }
            | Self::NoHook(_)
            | Self::Layer(_)
            | Self::NoTimeZone(_)
            | Self::Unseen
            | Self::TooFar { .. } => Self::Misused("the server's rules have an error"),
            Self::Refused(_)
            | Self::Invalid(_)
            | Self::Malformed(_)
            | Self::NoEntity(_)
            | Self::Remote(_)
            | Self::NotACharacter(_)
            | Self::IsACharacter(_)
            | Self::Blocked(_)
            | Self::Congested
            | Self::Item(_)
            | Self::Panicked
            | Self::Script(_)
            | Self::Hung
            | Self::NoHandler
            | Self::NotLoaded
            | Self::Skipped
            | Self::Undeliverable(_)
            | Self::MailboxFull
            | Self::Crossing
            | Self::Elsewhere
            | Self::OutOfSteps => self,
        }
    }

    pub(crate) fn check_limit(found: usize, limit: usize, what: impl FnOnce() -> String) -> Result {
        if found <= limit { Ok(()) } else { Err(Self::Limit { what: what().into(), found, limit }) }
    }
}

/// Refuses a request with a reason for the player: `return refuse("the well is dry")`.
pub fn refuse<T>(reason: impl Into<Cow<'static, str>>) -> Result<T> {
    Err(Error::Refused(reason.into()))
}

/// Turns `None`, `false` or an error into a refusal.
pub trait OrRefuse<T> {
    /// The value, or a refusal with this reason for the player.
    fn or_refuse(self, reason: impl Into<Cow<'static, str>>) -> Result<T>;
}

impl<T> OrRefuse<T> for Option<T> {
    fn or_refuse(self, reason: impl Into<Cow<'static, str>>) -> Result<T> {
        self.map_or_else(|| refuse(reason), Ok)
    }
}

impl<T, E> OrRefuse<T> for Result<T, E> {
    fn or_refuse(self, reason: impl Into<Cow<'static, str>>) -> Result<T> {
        self.ok().or_refuse(reason)
    }
}

impl OrRefuse<()> for bool {
    fn or_refuse(self, reason: impl Into<Cow<'static, str>>) -> Result {
        self.then_some(()).or_refuse(reason)
    }
}
