//! A game's description of itself, which lets it be tried in a browser before it has its own client.
//!
//! The page `/play` shows any game by its [`Guide`]: how kinds of entities look, which buttons there are, and how to
//! read what the game says. Bodies are read field by field, as [`Writer`](crate::Writer) writes them. Clients of a
//! game's own need none of this.

use crate::game::ActionName;

/// How a field of a body is encoded, and shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    /// [`Writer::u32`](crate::Writer::u32), shown as a number.
    Number,
    /// The same, shown as a bar that is full at this value.
    Bar(u32),
    /// [`Writer::bytes`](crate::Writer::bytes) with UTF-8 in them.
    Text,
}

/// A value in a body.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Field {
    /// What the page calls it.
    pub name: &'static str,
    /// How it is encoded.
    pub form: Form,
}

/// A kind of entity.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KindGuide {
    /// As in [`Spawn::new`](crate::Spawn::new).
    pub code: u32,
    /// What the page writes beside entities that have no name of their own; nothing is written if it is empty.
    pub name: &'static str,
    /// `#rrggbb`.
    pub colour: &'static str,
    /// What [`Context::set_look`](crate::Context::set_look) is given.
    pub look: &'static [Field],
}

/// A button.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ActionGuide {
    /// As in [`Action::code`](crate::Action::code).
    pub code: u32,
    /// On the button.
    pub name: &'static str,
    /// What the player types; the body of the action.
    pub takes: &'static [Field],
    /// The body of the answer.
    pub answers: &'static [Field],
}

/// Something that is told to everyone near ([`Context::announce`](crate::Context::announce)).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EventGuide {
    /// As it is announced.
    pub kind: u32,
    /// What the page writes before its fields.
    pub name: &'static str,
    /// Its body.
    pub tells: &'static [Field],
}

/// What players know of themselves: health, purse, bag. The page keeps it in view.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OwnGuide {
    /// An action without a body that is answered with these fields. The page asks for them whenever it enters.
    pub action: u32,
    /// The code with which the same fields are told when they change ([`Context::tell`](crate::Context::tell)).
    pub event: u32,
    /// The fields.
    pub tells: &'static [Field],
}

/// All of it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Guide {
    /// Kinds that are not listed are grey dots without a name.
    pub kinds: Vec<KindGuide>,
    /// In the order of the buttons.
    pub actions: Vec<ActionGuide>,
    /// Events that are not listed are shown by their code and bytes.
    pub events: Vec<EventGuide>,
    /// Nothing, as long as players have nothing of their own.
    pub own: Option<OwnGuide>,
}

impl Guide {
    /// A button for each action. None takes or answers anything.
    #[must_use]
    pub fn of_actions(actions: &[ActionName]) -> Self {
        let button =
            |action: &ActionName| ActionGuide { code: action.code, name: action.name, takes: &[], answers: &[] };
        Self { actions: actions.iter().map(button).collect(), ..Self::default() }
    }
}
