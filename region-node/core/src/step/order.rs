//! Runs admin commands, each at most once.

use marchland_proto::storage::AdminOrder;
use marchland_types::LogIndex;

use super::Failure;
use crate::dead_letters::{CAUSE_PANIC, What};
use crate::doing::Handler;
use crate::effects::{Effects, OrderOutcome};
use crate::game::{Game, Order};
use crate::region::Region;
use crate::world::core::ORDERS_REMEMBERED;

impl<G: Game> Region<G> {
    pub(crate) fn take_order(&mut self, index: LogIndex, order: &AdminOrder, effects: &mut Effects<G>) {
        if !self.remember_order(order.id) {
            return effects.orders.push((order.id, OrderOutcome::Repeated));
        }
        let taken = self.handle(effects, Handler::Order(order.code), |game, ctx| {
            game.order(ctx, Order { code: order.code, body: &order.body, actor: &order.actor })
        });
        let outcome = match taken {
            Ok(result) => OrderOutcome::Done(result),
            Err(Failure::Refused(refusal)) => OrderOutcome::Refused(refusal),
            Err(Failure::Panicked) => {
                self.set_aside(index, CAUSE_PANIC, What::Order(order.clone()));
                OrderOutcome::Panicked(self.last_panic.clone().map(|(_, text)| text).unwrap_or_default())
            }
        };
        effects.orders.push((order.id, outcome));
    }

    /// Whether the order comes for the first time.
    pub(crate) fn remember_order(&mut self, id: u64) -> bool {
        let taken = &mut self.world.state.core.orders;
        if taken.contains(&id) {
            return false;
        }
        taken.push_back(id);
        if taken.len() > ORDERS_REMEMBERED {
            taken.pop_front();
        }
        true
    }
}
