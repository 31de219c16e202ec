//! Goods in messages.
//!
//! Enclosed goods are a refund: a [`Shipment`] to their sender. The rule for delivery therefore carries them through
//! every hop, and returns them after any failure. A handler takes goods by reducing that refund. Unlike other refunds,
//! the rest is also sent after a success.

use super::line::{Append, Line, Party, Shipment};
use super::waiting::{Further, Waiting};
use super::{Assets, Goods};
use crate::delivery::{Carrier, Fallback, Parcel, Refund, Sender};
use crate::limits::ENCLOSED_LOTS_MAX;
use crate::service::mail::{Content, Letter, Mail};
use crate::{CharacterId, Error, Message, OrRefuse, Result, Rules};

/// Goods, and where they go if no handler keeps them.
#[derive(Clone)]
pub(crate) struct Enclosure {
    pub(super) back_to: Sender,
    pub(super) shipment: Shipment,
}

#[derive(Clone, Default)]
pub(crate) struct Enclosures(pub(super) Vec<Enclosure>);

impl Enclosures {
    pub(crate) fn of(fallback: Option<&Fallback>, assets: &Assets) -> Self {
        let refunds = fallback.iter().flat_map(|it| &it.refunds).filter(|refund| refund.code == Shipment::CODE);
        let open = |it: &Refund| {
            Some(Enclosure { back_to: it.to.clone(), shipment: Shipment::decode(&it.body).ok()?.renamed(assets) })
        };
        Self(refunds.filter_map(open).collect())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn goods(&self) -> Result<Goods> {
        let mut all = Goods::default();
        self.0.iter().try_for_each(|it| all.add(it.shipment.goods.clone())).map(|()| all)
    }

    pub(super) fn check_size(&self) -> Result {
        (self.goods()?.lots.len() <= ENCLOSED_LOTS_MAX)
            .or_refuse(format!("at most {ENCLOSED_LOTS_MAX} different things can be sent at once"))
    }

    pub(super) fn take(&mut self, mut wanted: Goods) -> Result<Vec<Enclosure>> {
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

    pub(crate) fn send_back(self, carrier: &mut impl Carrier) {
        self.refunds().for_each(|refund| carrier.pass(refund.parcel(0)));
    }
}

/// Like a refund, it ignores quotas and is retried until there is room.
pub(super) fn insistent(mail: Mail) -> Mail {
    Mail { fallback: Some(Fallback::of_refund()), ..mail }
}

pub(super) fn letter<M: Message>(to: CharacterId, message: &M) -> Mail {
    insistent(Letter::new(Content::Message, M::CODE, message.encode().into()).mail(to.into()))
}

impl Shipment {
    /// It may have been sent before an upgrade.
    pub(super) fn renamed(self, assets: &Assets) -> Self {
        Self { goods: assets.current(self.goods), ..self }
    }

    /// Parts that each fit a message.
    pub(super) fn parts(&self, cause: &str) -> Vec<Self> {
        let part = |lots: &[_]| Self {
            goods: Goods { lots: lots.to_vec() },
            cause: cause.into(),
            from: self.from.clone(),
            ..*self
        };
        self.goods.lots.chunks(ENCLOSED_LOTS_MAX).map(part).collect()
    }
}

impl Parcel {
    /// All goods that it carries.
    pub(super) fn shipments(&self, rules: &Rules) -> Vec<Shipment> {
        let own = self.payload(rules).filter(|(code, _)| *code == Shipment::CODE);
        let enclosed = Enclosures::of(self.fallback(), &rules.app.goods.assets).0.into_iter().map(|it| it.shipment);
        enclosed.chain(own.and_then(|(_, body)| Shipment::decode(&body).ok())).collect()
    }

    /// Whether it brings goods, or news of them, to an owner that no longer exists.
    pub(crate) fn is_orphaned(&self, rules: &Rules, error: &Error) -> bool {
        matches!(error, Error::Undeliverable(_))
            && matches!(self.payload(rules), Some((Shipment::CODE | Waiting::CODE | Further::CODE, _)))
    }

    /// Burns the goods of a message that is being deleted.
    pub(crate) fn write_off(&self, carrier: &mut impl Carrier, cause: &str) {
        let (rules, now) = carrier.rules_and_time();
        let lines = self.shipments(rules).into_iter().flat_map(|mut it| it.arrive(&Party::Nowhere, 0, cause, now));
        Append::mails(lines.map(Line::brief).collect()).into_iter().for_each(|mail| carrier.pass(mail));
    }
}
