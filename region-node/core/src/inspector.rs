//! Read-only access to a region's entities and resources for operators, away from the region's thread.
//!
//! Nothing here returns a session, because that holds the hash of a secret.

use std::collections::BTreeMap;

use marchland_proto::cluster::Sent;
use marchland_proto::storage::EntityHandoff;
use marchland_types::{EntityId, GroupId};

use crate::channel::Body;
use crate::component::{Column, Registry};
use crate::game::Game;
use crate::record::Record;
use crate::timer::Timer;
use crate::view::RegionView;
use crate::world::World;

/// Turns a game's stored values into JSON. One value serves a whole query, so it may cache. `None` means that the game
/// cannot describe the value.
pub trait Describe {
    /// A component.
    fn component(&self, tag: u32, bytes: &[u8]) -> Option<String>;

    /// The fields of a component or a resource. A struct is an object, and a map is an object with the one key `*`. An
    /// enum is the list of its members. One with data is an object that has this list under `=`. A list is shown as
    /// its element, a scalar as its zero, and a type within itself as `null`.
    fn shape(&self, _tag: u32) -> Option<String> {
        None
    }

    /// The names of the classes that a script's component extends.
    fn bases(&self, _tag: u32) -> Vec<&'static str> {
        Vec::new()
    }

    /// Whether a component belongs to the framework or to one of its plugins.
    fn is_built_in(&self, _tag: u32) -> bool {
        false
    }

    /// The tags and names of the components, and those of the resources, that only earlier rules had.
    fn former(&self) -> [Vec<(u32, String)>; 2] {
        Default::default()
    }

    /// A resource, or its initial value if it was never written.
    fn resource(&self, _tag: u32, _bytes: Option<&[u8]>) -> Option<String> {
        None
    }

    /// One of an entity's timers, as an object.
    fn timer(&self, _owner: &Record, _timer: &Timer) -> Option<String> {
        None
    }

    /// An entity's goods, as a list of objects.
    fn goods(&self, _owner: &Record) -> Option<String> {
        None
    }
}

struct Bare<'a, G>(&'a G);

impl<G: Game> Describe for Bare<'_, G> {
    fn component(&self, tag: u32, bytes: &[u8]) -> Option<String> {
        self.0.component_json(tag, bytes)
    }
}

/// The types of a game, for code that does not know the game.
pub struct Inspector<'a> {
    /// Names by tag, including those of the framework.
    pub components: BTreeMap<u32, String>,
    /// Likewise. The framework's include the secret of the random generator.
    pub resources: BTreeMap<u32, String>,
    /// The game's description of their values.
    pub describe: Box<dyn Describe + 'a>,
}

impl<'a> Inspector<'a> {
    /// Collects the game's types.
    #[must_use]
    pub fn of(game: &'a impl Game) -> Self {
        let registry = Registry::of(game);
        let describe = game.describer().unwrap_or_else(|| Box::new(Bare(game)));
        let names = |former: Vec<(u32, String)>, columns: &BTreeMap<u32, Box<dyn Column>>| {
            former.into_iter().chain(columns.iter().map(|(tag, column)| (*tag, column.name().to_owned()))).collect()
        };
        let [components, resources] = describe.former();
        Self {
            components: names(components, &registry.columns),
            resources: names(resources, &registry.resources),
            describe,
        }
    }
}

/// A region at one moment, with the types of its game.
pub struct Survey<'a> {
    /// It has no ground.
    pub world: World,
    /// For the rules that made this state.
    pub inspector: Inspector<'a>,
}

/// A [`RegionView`] of any game.
pub trait AnyView: Send {
    /// Indexes the entities, which takes time in proportion to their number.
    fn survey(&self) -> Survey<'_>;
}

impl<G: Game> AnyView for RegionView<G> {
    fn survey(&self) -> Survey<'_> {
        Survey { world: World::new(self.state.share()), inspector: Inspector::of(&*self.game) }
    }
}

impl Survey<'_> {
    /// An entity of this region.
    #[must_use]
    pub fn record(&self, entity: EntityId) -> Option<Record> {
        Record::of(&self.world, self.world.slot_of(entity)?, false)
    }

    /// The entities of unacknowledged handoffs, each with its receiver, and those that were set aside, with none.
    #[must_use]
    pub fn in_transit(&self) -> Vec<(Option<GroupId>, Record)> {
        let mut found = Vec::new();
        let mut add = |to: Option<GroupId>, handoff: &EntityHandoff| {
            let records = handoff.attached.iter().chain([&handoff.record]).filter_map(|it| Record::take(it).ok());
            found.extend(records.map(|record| (to, Record { session: None, ..record })));
        };
        for (to, messages) in self.world.state.channels.outboxes() {
            for message in messages {
                if let Some(Body::Handoff(handoff)) = &message.body {
                    add(Some(to), handoff);
                }
            }
        }
        for handoff in self.world.state.set_aside.iter() {
            add(None, handoff);
        }
        found
    }

    /// How far each outgoing channel is.
    pub fn sent(&self) -> impl Iterator<Item = Sent> {
        self.world.state.channels.sent()
    }

    /// The number of the last message that was accepted from each sender.
    pub fn taken(&self) -> impl Iterator<Item = (GroupId, u64)> {
        self.world.state.channels.taken()
    }
}
