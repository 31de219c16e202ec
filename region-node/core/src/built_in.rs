//! The engine's own components and resources. One that is not in use is no part of the state.

use crate::audience::Groups;
use crate::behaviour::Behaviour;
use crate::chance::Secret;
use crate::component::{Component, OnGhosts, Registry};
use crate::context::{PathWanted, PathWork, Route, SearchLanes, Searches};
use crate::downtime::{Downtime, SleptSince};
use crate::game::Game;
use crate::layer::borders::Repair;
use crate::layer::{FailedPlots, Footprint, Holdings, Releases, Unread};
use crate::locked_out::LockedOut;
use crate::mover_kind::MoverKind;
use crate::muted::Muted;
use crate::step::{Dash, Flight};
use crate::wall::{ForeignWalls, Solid};

const OPTIONAL: [&str; 22] = [
    Muted::NAME,
    Dash::NAME,
    Solid::NAME,
    Groups::NAME,
    ForeignWalls::NAME,
    Flight::NAME,
    Route::NAME,
    Searches::NAME,
    PathWork::NAME,
    PathWanted::NAME,
    SearchLanes::NAME,
    Secret::NAME,
    Downtime::NAME,
    SleptSince::NAME,
    LockedOut::NAME,
    Footprint::NAME,
    MoverKind::NAME,
    FailedPlots::NAME,
    Holdings::NAME,
    Releases::NAME,
    Unread::NAME,
    Repair::NAME,
];

impl Registry {
    /// The components of a game, and the engine's own. A game that already uses one of their tags keeps it.
    pub(crate) fn of(game: &impl Game) -> Self {
        let mut registry = Self::default();
        game.components(&mut registry);
        registry.omit_while_empty(&OPTIONAL);
        registry.add_if_free::<Muted>();
        registry.add_if_free::<Dash>();
        registry.add_if_free::<Solid>();
        registry.add_if_free::<Groups>();
        registry.add_if_free::<Flight>();
        registry.add_if_free::<Route>();
        registry.add_if_free::<PathWanted>();
        registry.add_if_free::<Footprint>();
        registry.add_if_free::<MoverKind>();
        // The ghosts of other games keep their plain format.
        if !registry.on_ghosts.is_empty() && registry.typed::<Groups>().is_some() {
            registry.on_ghosts.insert(Groups::TAG, OnGhosts::Value);
        }
        registry.add_lasting_resource_if_free::<Behaviour>();
        registry.add_lasting_resource_if_free::<Secret>();
        registry.add_lasting_resource_if_free::<Downtime>();
        registry.add_lasting_resource_if_free::<SleptSince>();
        registry.add_lasting_resource_if_free::<LockedOut>();
        registry.add_resource_if_free::<ForeignWalls>();
        registry.add_resource_if_free::<Searches>();
        registry.add_resource_if_free::<PathWork>();
        registry.add_resource_if_free::<SearchLanes>();
        registry.add_resource_if_free::<FailedPlots>();
        registry.add_resource_if_free::<Holdings>();
        registry.add_resource_if_free::<Releases>();
        registry.add_resource_if_free::<Unread>();
        registry.add_resource_if_free::<Repair>();
        registry
    }

    fn add_lasting_resource_if_free<R: Component>(&mut self) {
        if !self.resources.contains_key(&R::TAG) {
            self.add_lasting_resource::<R>();
        }
    }

    fn add_resource_if_free<R: Component>(&mut self) {
        if !self.resources.contains_key(&R::TAG) {
            self.add_resource::<R>();
        }
    }

    fn add_if_free<C: Component>(&mut self) {
        if !self.columns.contains_key(&C::TAG) {
            self.add::<C>();
        }
    }
}
