//! Everything that a region stores: the game's components and resources, and those of the framework.

use marchland_region_core::{Game, Registry};

use super::Rules;
use super::calls::Moves;
use super::waiting_calls::WaitingCalls;
use crate::Message;
use crate::ctx::backlog::Backlog;
use crate::ctx::characters::Account;
use crate::ctx::gait::Speed;
use crate::ctx::replicate::Stale;
use crate::ctx::visibility::Pinned;
use crate::data::Stored;
use crate::delivery::mailbox::{Departures, Mailbox};
use crate::delivery::overdue::Overdue;
use crate::delivery::region::Store;
use crate::delivery::to_entity::Held;
use crate::delivery::to_region::Post;
use crate::goods::history::Minted;
use crate::goods::holdings::Holdings;
use crate::goods::journal::Journal;
use crate::instances::archive::Archive;
use crate::instances::host::Hosted;
use crate::instances::journey::{Journey, MovesHeld};
use crate::instances::packing::ParkedTemplates;
use crate::instances::visit::Visit;
use crate::layers::history::journal::{Author, CellJournal};
use crate::layers::isolation::OwnEdits;
use crate::layers::occupants::AwaitedCells;
use crate::layers::postponed::AwaitingLand;
use crate::map::areas::{Entered, Inside};
use crate::patch::objects::Link;
use crate::patch::stamp::Stamp;
use crate::record::{Record, StoredManifest};
use crate::work::tasks::Owed;
use crate::work::timers::Pending;
use crate::work::turns::Turns;

/// The ghosts in an earlier behaviour's state have no values for the types of
/// [`App::gained_on_ghosts`](crate::App::gained_on_ghosts).
const GAINED_ON_GHOSTS_IN: u32 = 6;

impl Rules {
    pub(super) fn register_types(&self, registry: &mut Registry) {
        for component in self.app.components.values() {
            (component.register)(registry);
        }
        for tag in &self.app.extensions.on_ghosts {
            registry.show_value_from(*tag, GAINED_ON_GHOSTS_IN);
        }
        for resource in self.app.resources.values() {
            (resource.register)(registry);
        }
        registry.add::<Stored<Account>>();
        registry.add::<Stored<Backlog>>();
        registry.add::<Stored<Moves>>();
        registry.add::<Stored<Pending>>();
        registry.add::<Stored<Speed>>();
        registry.add::<Stored<Stale>>();
        registry.add_resource::<Stored<Held>>();
        registry.add_resource::<Stored<Record>>();
        registry.add_lasting_resource::<Stored<Store>>();
        if self.services().is_some() {
            registry.add::<Stored<Mailbox>>();
            registry.add::<Stored<Pinned>>();
            registry.add_resource::<Stored<Departures>>();
        }
        registry.add::<Stored<Inside>>();
        registry.add::<Stored<Entered>>();
        registry.add::<Stored<Journey>>();
        registry.add::<Stored<Link>>();
        registry.add::<Stored<MovesHeld>>();
        registry.add::<Stored<Stamp>>();
        registry.add_resource::<Stored<Stamp>>();
        registry.add_resource::<Stored<StoredManifest>>();
        registry.add_lasting_resource::<Stored<Minted>>();
        registry.add_resource::<Stored<ParkedTemplates>>();
        registry.omit_while_empty(&[Entered::NAME, Journey::NAME, Link::NAME, MovesHeld::NAME, Stamp::NAME]);
        registry.add_resource::<Stored<Post>>();
        registry.add::<Stored<Owed>>();
        registry.add_resource::<Stored<Owed>>();
        registry.add_resource::<Stored<Overdue>>();
        registry.add_resource::<Stored<Turns>>();
        registry.omit_while_empty(&[Owed::NAME, Overdue::NAME, Turns::NAME]);
        registry.omit_while_empty(&[StoredManifest::NAME, Minted::NAME, ParkedTemplates::NAME, Post::NAME]);
        self.register_layers(registry);
        registry.add::<Stored<WaitingCalls>>();
        registry.add::<Stored<AwaitingLand>>();
        registry.add_resource::<Stored<AwaitingLand>>();
        registry.add::<Stored<OwnEdits>>();
        registry.add::<Stored<AwaitedCells>>();
        registry.omit_while_empty(&[WaitingCalls::NAME, AwaitingLand::NAME, OwnEdits::NAME, AwaitedCells::NAME]);
        registry.add::<Stored<Author>>();
        registry.add_lasting_resource::<Stored<CellJournal>>();
        registry.omit_while_empty(&[Author::NAME, CellJournal::NAME]);
        let added = self.app.extensions.codes.keys().filter_map(|code| self.app.components.get(code));
        for component in added {
            registry.omit_while_empty(&[component.ty.name]);
        }
        if !self.app.has_areas {
            registry.omit_while_empty(&[Inside::NAME]);
        }
        if self.app.goods.is_on {
            registry.add_goods::<Stored<Holdings>>();
            registry.add_lasting_resource::<Stored<Journal>>();
        }
        if !self.app.templates.plans.is_empty() {
            registry.add::<Stored<Visit>>();
            registry.add_resource::<Stored<Hosted>>();
            registry.add_lasting_resource::<Stored<Archive>>();
        }
    }
}
