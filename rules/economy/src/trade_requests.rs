//! The requests to trade that wait for a character, for a client that has missed their events or has reloaded. Each
//! pair's table reports to the asked character's key when its request begins and ends.

use marchland::prelude::*;
use marchland_social::extend::{Authored, authored};

use crate::{name_of, read_all};

/// They fit one reply.
const LISTED_MAX: usize = 100;

/// The reply of `trade.requests`.
#[derive(Message, Clone, Debug)]
#[message(name = "EconomyTradeRequests")]
pub struct TradeRequests {
    /// Without those of blocked characters.
    pub requests: Vec<TradeAsker>,
}

/// A player who has asked to trade, and has no answer yet.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
#[message(name = "EconomyTradeAsker")]
pub struct TradeAsker {
    /// For `trade.open` and `trade.decline`.
    pub partner: Entity,
    /// Its character.
    pub id: CharacterId,
    /// That character's name.
    pub name: String,
}

#[derive(Message, Default)]
#[message(name = "EconomyTradeAskers")]
pub(crate) struct Askers {
    all: BTreeMap<CharacterId, Entity>,
}

#[derive(Message)]
#[message(name = "EconomyTradeAskerChanged")]
pub(crate) struct AskerChanged {
    pub(crate) id: CharacterId,
    /// `None` once its request has ended.
    pub(crate) entity: Option<Entity>,
}

impl Authored for TradeRequests {
    fn authors(&self) -> Vec<CharacterId> {
        self.requests.iter().map(|asker| asker.id).collect()
    }

    fn remove_all_by(&mut self, author: CharacterId) {
        self.requests.retain(|asker| asker.id != author);
    }
}

pub(crate) fn register(app: &mut App) {
    app.serve(update).serve(list).plugin(authored::<TradeRequests>);
    app.route("trade.requests", |ctx, who, (): ()| Ok(forward(list, ctx.character(who)?.id, ())));
}

pub(crate) fn update(_: &mut ServiceCtx<'_>, askers: &mut Askers, AskerChanged { id, entity }: AskerChanged) -> Result {
    askers.all.remove(&id);
    askers.all.extend(entity.map(|entity| (id, entity)));
    Ok(())
}

fn list(cx: &mut ServiceCtx<'_>, askers: &mut Askers, (): ()) -> Result<Forward<TradeRequests>> {
    let listed = askers.all.iter().take(LISTED_MAX);
    let requests = read_all(listed.map(|(&id, &partner)| Ok(TradeAsker { partner, id, name: name_of(cx, id)? })))?;
    TradeRequests { requests }.without_blocked(cx)
}
