//! What the engine does for a game that keeps a ledger of goods: it reports the changes that it makes itself, and finds
//! the places where goods can be.

use marchland_proto::cluster::GoodsCount;
use marchland_proto::storage::{ChannelMessage, EntityHandoff, GameMessage};
use marchland_types::{EntityId, GroupId};

use crate::channel::Body;
use crate::context::Context;
use crate::doing::Handler;
use crate::effects::Effects;
use crate::game::Game;
use crate::inventory::Item;
use crate::record::Record;
use crate::region::Region;
use crate::world::World;

/// See [`Game::goods_changed`].
#[derive(Clone, Debug)]
pub enum GoodsChange {
    /// An item has gone from the first holder to the second. `None` stands for its creation or its destruction.
    Moved(Item, Option<EntityId>, Option<EntityId>),
    /// An entity is gone for good, with all that it held.
    Destroyed(Box<Record>, Destruction),
}

/// Why an entity is gone.
#[derive(Clone, Copy, Debug)]
pub enum Destruction {
    /// The rules have despawned it.
    Despawned,
    /// Its instance has closed.
    Cleared,
    /// It was a character, which was erased.
    Erased,
}

/// Counts the goods in the parts of a group's state.
pub trait GoodsCounter {
    /// Makes the following parts belong to the message with this receiver and number, or with `None` to the group.
    fn in_outbox(&mut self, place: Option<(GroupId, u64)>);
    /// A region's resources.
    fn region(&mut self, world: &World);
    /// An entity, wherever it is.
    fn entity(&mut self, record: &Record);
    /// One of the game's messages.
    fn message(&mut self, to: GroupId, message: &GameMessage);
    /// A record of a service group.
    fn record(&mut self, key: &[u8], value: &[u8]);
    /// Returns the totals.
    fn finish(&mut self) -> GoodsCount;

    /// An encoded entity.
    fn stored(&mut self, record: &[u8]) {
        Record::take(record).iter().for_each(|record| self.entity(record));
    }

    /// The entities of a handoff.
    fn handoff(&mut self, handoff: &EntityHandoff) {
        handoff.attached.iter().chain([&handoff.record]).for_each(|record| self.stored(record));
    }

    /// The content of any message.
    fn carried(&mut self, to: GroupId, message: &ChannelMessage) {
        message.body.iter().for_each(|body| match body {
            Body::Handoff(handoff) => self.handoff(handoff),
            Body::Deposit(deposit) => self.stored(&deposit.record),
            Body::Admit(admit) => self.stored(&admit.carried),
            Body::Moved(moved) => moved.message.iter().for_each(|returned| self.carried(to, returned)),
            Body::Game(message) => self.message(to, message),
            Body::Expel(_) | Body::MapChange(_) | Body::Location(_) | Body::DropStub(_) => {}
            Body::Fin(_) | Body::Withdraw(_) | Body::Directive(_) | Body::Plots(_) => {}
        });
    }

    /// A message in an outbox.
    fn posted(&mut self, to: GroupId, message: &ChannelMessage) {
        self.in_outbox(Some((to, message.seq)));
        self.carried(to, message);
        self.in_outbox(None);
    }
}

impl World {
    /// The record of an entity, if the game keeps a ledger and the entity may hold goods.
    pub(crate) fn holder_at(&self, slot: u32) -> Option<Record> {
        let (tag, entity) = (self.state.components.goods?, self.at_slot(slot)?.identity.entity);
        let holds = !self.items(entity).is_empty() || self.has_component(entity, tag);
        holds.then(|| Record::of(self, slot, false))?
    }
}

impl<G: Game> Context<'_, G> {
    pub(crate) fn note_move(&mut self, item: &Item, from: Option<EntityId>, to: Option<EntityId>) {
        if self.world.state.components.goods.is_some() {
            self.outputs.goods.push(GoodsChange::Moved(item.clone(), from, to));
        }
    }

    /// Whether [`Context::next_goods_change`] has one.
    #[must_use]
    pub fn has_goods_changes(&self) -> bool {
        self.outputs.goods_read < self.outputs.goods.len()
    }

    /// The oldest change of this handler that the game has not read. A rollback also undoes the reading.
    pub fn next_goods_change(&mut self) -> Option<GoodsChange> {
        let change = self.outputs.goods.get(self.outputs.goods_read)?.clone();
        self.outputs.goods_read += 1;
        Some(change)
    }
}

impl<G: Game> Region<G> {
    /// Reports entities that the engine has destroyed outside a handler.
    pub(crate) fn report_destroyed(&mut self, records: Vec<Record>, why: Destruction, effects: &mut Effects<G>) {
        if self.world.state.components.goods.is_none() {
            return;
        }
        let Some(first) = records.first() else { return };
        let _ = self.handle(effects, Handler::Leaving(first.entity()), |_, ctx| {
            ctx.outputs.goods.extend(records.into_iter().map(|record| GoodsChange::Destroyed(record.into(), why)));
            Ok::<_, std::convert::Infallible>(())
        });
    }

    /// All goods in the region and its outboxes. `None` if the game cannot count them.
    #[must_use]
    pub fn count_goods(&self) -> Option<GoodsCount> {
        let (mut counter, world) = (self.game.services()?.goods_counter()?, &self.world);
        counter.region(world);
        world.entities().filter_map(|view| Record::of(world, view.slot, false)).for_each(|it| counter.entity(&it));
        world.state.dormants.iter().for_each(|(_, dormant)| counter.stored(&dormant.record));
        world.state.set_aside.iter().for_each(|handoff| counter.handoff(handoff));
        self.outbox().for_each(|(to, messages)| messages.for_each(|message| counter.posted(to, message)));
        Some(counter.finish())
    }
}
