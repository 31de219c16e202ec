//! Goods in messages.
//!
//! Enclosed goods are a refund: a [`Shipment`] to their sender. The rule for delivery therefore carries them through
//! every hop, and returns them after any failure. A handler takes goods by reducing that refund. Unlike other refunds,
//! the rest is also sent after a success.

use super::Shipment;
use crate::data::Goods;
use crate::limits::ENCLOSED_LOTS_MAX;
use crate::mail::{Refund, Sender};
use crate::{Message, OrRefuse, Result};

/// Goods, and where they go if no handler keeps them.
#[derive(Clone)]
pub(crate) struct Enclosure {
    pub(crate) back_to: Sender,
    pub(crate) shipment: Shipment,
}

#[derive(Clone, Default)]
pub(crate) struct Enclosures(pub(crate) Vec<Enclosure>);

impl Enclosures {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn goods(&self) -> Result<Goods> {
        let mut all = Goods::default();
        self.0.iter().try_for_each(|it| all.add(it.shipment.goods.clone())).map(|()| all)
    }

    pub(crate) fn check_size(&self) -> Result {
        (self.goods()?.lots.len() <= ENCLOSED_LOTS_MAX)
            .or_refuse(format!("at most {ENCLOSED_LOTS_MAX} different things can be sent at once"))
    }

    pub(crate) fn take(&mut self, mut wanted: Goods) -> Result<Vec<Enclosure>> {
        let mut taken = self.0.clone();
        for (own, part) in self.0.iter_mut().zip(&mut taken) {
            part.shipment.goods = own.shipment.goods.take_available(&mut wanted)?;
        }
        [&mut self.0, &mut taken].into_iter().for_each(|all| all.retain(|it| !it.shipment.goods.is_empty()));
        wanted.check_none_missing().map(|()| taken)
    }

    pub(crate) fn refunds(self) -> impl Iterator<Item = Refund> {
        self.0.into_iter().map(|Enclosure { back_to, shipment }| {
            let body = Shipment { cause: "returned".into(), ..shipment }.encode().into();
            Refund { to: back_to, code: Shipment::CODE, body, is_by_type: false }
        })
    }
}
