//! Finds the [goods in a message](Enclosures), and returns or burns those that no handler keeps.

use super::line::Append;
use super::waiting::{Further, Waiting};
use super::{Assets, Goods};
use crate::delivery::Carrier;
use crate::limits::ENCLOSED_LOTS_MAX;
use crate::mail::{Content, Fallback, Letter, Mail, Parcel, Refund};
use crate::shipment::{Enclosure, Enclosures, Line, Party, Shipment};
use crate::{CharacterId, Error, Message, Rules};

impl Enclosures {
    pub(crate) fn of(fallback: Option<&Fallback>, assets: &Assets) -> Self {
        let refunds = fallback.iter().flat_map(|it| &it.refunds).filter(|refund| refund.code == Shipment::CODE);
        let open = |it: &Refund| {
            Some(Enclosure { back_to: it.to.clone(), shipment: Shipment::decode(&it.body).ok()?.renamed(assets) })
        };
        Self(refunds.filter_map(open).collect())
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
    pub(crate) fn shipments(&self, rules: &Rules) -> Vec<Shipment> {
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
