//! What a game contributes to a drill: bots that play it, and a check of the whole world.

use std::collections::BTreeMap;
use std::f32::consts::TAU;

use bytes::Bytes;
use marchland_proto::chunks::ChunkStore;
use marchland_proto::storage::GameMessage;
use marchland_types::{EntityId, GroupId};

use crate::channel::Body;
use crate::game::{ActionName, Game};
use crate::random::Pcg;
use crate::record::Record;
use crate::region::Region;
use crate::world::World;

/// Plays one character. It is called about ten times a second.
pub type BotPlayer<'a> = Box<dyn FnMut(&mut Turn) + 'a>;

/// Another entity, as a client sees it.
#[derive(Clone, Debug)]
pub struct Sighted {
    /// Its id.
    pub entity: EntityId,
    /// East and south, in metres.
    pub position: [f32; 2],
    /// The game's encoding.
    pub look: Bytes,
}

/// What a bot sees, and what it decides. One value serves all turns of a bot.
#[derive(Clone, Debug)]
pub struct Turn {
    /// Its character's name.
    pub name: String,
    /// Its character's entity.
    pub entity: EntityId,
    /// East and south, in metres.
    pub position: [f32; 2],
    /// The template of the instance that it is in, or `None` in the world.
    pub instance: Option<String>,
    /// The entities in view.
    pub others: Vec<Sighted>,
    /// The names of those that have one.
    pub names: BTreeMap<EntityId, String>,
    /// The cells in view.
    pub chunks: ChunkStore,
    /// The code of each action that was answered since the last turn, with its reply or the text of its refusal.
    pub replies: Vec<(u32, Result<Bytes, String>)>,
    /// The codes and bodies of the events since the last turn.
    pub events: Vec<(u32, Bytes)>,
    /// The bot's own generator.
    pub random: Pcg,
    /// Where it walks until it changes this. The length is its share of full speed.
    pub heading: [f32; 2],
    /// In a 3D level, the height of its feet.
    pub height: f32,
    /// Whether it jumps in this turn.
    pub jumps: bool,
    /// The codes and bodies of the actions to send now.
    pub actions: Vec<(u32, Bytes)>,
}

impl Turn {
    /// The first turn of a bot.
    #[must_use]
    pub fn new(random: Pcg) -> Self {
        let (name, names, replies, position, instance, others, events, heading, actions) = Default::default();
        Self {
            name,
            entity: EntityId(0),
            names,
            replies,
            position,
            instance,
            others,
            chunks: ChunkStore::default(),
            events,
            random,
            heading,
            height: 0.0,
            jumps: false,
            actions,
        }
    }

    /// Walks on, and turns about every two seconds.
    pub fn wander(&mut self) {
        if self.heading == [0.0; 2] || self.random.below(20) == 0 {
            self.turn_randomly();
        }
    }

    /// Chooses any direction.
    pub fn turn_randomly(&mut self) {
        let angle = self.random.between(0.0, TAU);
        self.heading = [libm::cosf(angle), libm::sinf(angle)];
    }

    /// Wanders, and in one turn of three sends one of these actions without a body.
    pub(crate) fn play_randomly(&mut self, actions: &[ActionName]) {
        self.wander();
        let action = actions.get(self.random.below(3 * actions.len() as u32) as usize);
        self.actions.extend(action.map(|action| (action.code, Bytes::new())));
    }
}

/// All regions of a world at one cut.
pub struct WholeWorld<'a> {
    /// The state of each region.
    pub regions: Vec<&'a World>,
    /// Every entity once, including those between two regions. Characters in vaults are missing.
    pub entities: Vec<Record>,
    /// The keys and values of all service groups' records.
    pub records: Vec<(Bytes, Bytes)>,
    /// The game's messages that a group has sent and their receiver has not taken yet, each with that receiver.
    pub messages: Vec<(GroupId, GameMessage)>,
}

impl<'a> WholeWorld<'a> {
    /// Collects the entities of these regions.
    pub fn of<G: Game>(regions: impl IntoIterator<Item = &'a Region<G>>) -> Self {
        Self::with_services(regions, |_, _| u64::MAX)
    }

    /// Also collects the regions' messages to service groups. `taken(receiver, sender)` is the number of the last one
    /// that such a group has handled. The caller adds the groups' records and messages.
    pub fn with_services<G: Game>(
        regions: impl IntoIterator<Item = &'a Region<G>>,
        taken: impl Fn(GroupId, GroupId) -> u64,
    ) -> Self {
        let (regions, mut entities, mut sent) = (Vec::from_iter(regions), Vec::new(), Vec::new());
        for region in &regions {
            let world = region.world();
            entities.extend(world.entities().filter_map(|view| Record::of(world, view.slot, false)));
            let mut encoded: Vec<_> = world.state.dormants.iter().map(|(_, dormant)| &dormant.record).collect();
            for (to, messages) in region.outbox() {
                let receiver = regions.iter().find(|other| other.world().group() == to);
                let taken = receiver.map_or_else(|| taken(to, world.group()), |it| it.taken_from(world.group()));
                for message in messages.filter(|message| message.seq > taken) {
                    if let Some(Body::Handoff(handoff)) = &message.body {
                        encoded.extend(std::iter::once(&handoff.record).chain(&handoff.attached));
                    }
                    let returned = if let Some(Body::Moved(it)) = &message.body { it.message.as_deref() } else { None };
                    if let Some(Body::Game(game)) = &returned.unwrap_or(message).body {
                        sent.push((to, game.clone()));
                    }
                }
            }
            entities.extend(encoded.into_iter().filter_map(|bytes| Record::take(bytes).ok()));
        }
        Self {
            regions: regions.into_iter().map(Region::world).collect(),
            entities,
            records: Vec::new(),
            messages: sent,
        }
    }
}
