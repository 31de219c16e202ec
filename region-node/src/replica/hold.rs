//! Withholds an owner's effects until its arbiter releases them. See [`crate::divergence`].
//!
//! The owner proposes no tick meanwhile, so its state stays the one that the effects belong to.

use std::collections::BTreeMap;

use marchland_proto::cluster::Authority;
use marchland_raft::Role;
use marchland_region_core::{Applied as CoreApplied, Effects, Game};
use marchland_types::GroupId;

use super::Replica;
use crate::divergence::Duty;

pub(super) struct Hold<G: Game> {
    effects: Held<G>,
    /// The last message to each group that may be delivered meanwhile.
    deliverable: BTreeMap<GroupId, u64>,
    is_take_over: bool,
}

enum Held<G: Game> {
    Nothing,
    Tick(Box<Effects<G>>),
    /// A tick with an unknown outcome has committed after all, and followed the held one.
    Superseded,
}

impl<G: Game> Hold<G> {
    pub(super) fn deliverable_to(&self, group: GroupId) -> u64 {
        self.deliverable.get(&group).copied().unwrap_or(0)
    }
}

impl<G: Game> Replica<G> {
    /// Called when this replica becomes the owner.
    pub(super) fn hold_for_take_over(&mut self) {
        let is_checked = self.outlets.agreement.history().authority != Authority::Restored;
        // The entry by which a region falls asleep carries a check. Under a barrier, hashes cannot be compared.
        let is_settled = (self.region.asleep_until_ms().is_some() && is_checked)
            || self.region.awaited_rules().is_some()
            || self.region.genesis_entry().is_none();
        if is_settled {
            return self.begin_publishing();
        }
        self.hold = Some(Hold { effects: Held::Nothing, deliverable: BTreeMap::new(), is_take_over: true });
        self.ask_for_release();
    }

    /// Called before a tick is applied, so that the messages that are waiting already can still be delivered.
    pub(super) fn hold_for_confirmation(&mut self) {
        if self.hold.is_none() && self.is_owner() && self.region.awaited_rules().is_none() {
            let last = self.region.outbox().filter_map(|(to, messages)| Some((to, messages.last()?.seq)));
            self.hold = Some(Hold { effects: Held::Nothing, deliverable: last.collect(), is_take_over: false });
        }
    }

    /// Has a majority confirm everything that was published, and every further tick, because the node is stopping.
    pub(crate) fn seal(&mut self) {
        self.outlets.agreement.withhold(true);
        if self.hold.is_none() && self.outlets.agreement.is_exposed() {
            self.hold_for_confirmation();
            self.ask_for_release();
        }
    }

    /// Publishes the effects of the entry that was just applied, or adds them to the hold.
    pub(super) fn publish_or_hold(&mut self) {
        let is_tick = self.effects.tick.is_some();
        let Some(hold) = &mut self.hold else {
            if is_tick {
                self.outlets.agreement.expose(true);
                self.vouch_for_latest();
            }
            return self.publish();
        };
        if self.effects.applied == CoreApplied::Activated {
            // Edges have been told to start over.
            hold.effects = Held::Nothing;
        } else if is_tick {
            metrics::counter!("marchland_region_ticks_withheld_total").increment(1);
            hold.effects = match hold.effects {
                Held::Nothing => Held::Tick(Box::new(std::mem::take(&mut self.effects))),
                Held::Tick(_) | Held::Superseded => Held::Superseded,
            };
        } else {
            return;
        }
        self.ask_for_release();
    }

    fn ask_for_release(&self) {
        let (Some(hold), Role::Leader(_), Some(applied)) = (&self.hold, self.role, self.applied.position) else {
            return;
        };
        let agreement = &self.outlets.agreement;
        let point = agreement.history().latest();
        agreement.assign(match hold.is_take_over {
            true => Duty::TakeOver { applied, point, is_asleep: self.region.asleep_until_ms().is_some() },
            false => Duty::Confirm { applied, point, is_unpublished: !agreement.is_exposed() },
        });
    }

    /// The arbiter has carried out a duty. It has no effect if the replica has another one by now.
    pub(crate) fn release(&mut self, duty: Duty) {
        let Some(hold) = self.hold.take_if(|_| self.outlets.agreement.duty() == duty) else { return };
        self.outlets.agreement.assign(Duty::None);
        if !hold.is_take_over {
            self.outlets.agreement.expose(false);
        }
        self.begin_publishing();
        self.vouch_for_latest();
        self.tell_deliveries();
        match hold.effects {
            Held::Nothing => {}
            Held::Tick(effects) => {
                self.effects = *effects;
                self.finish_calls();
                self.look_at_arrivals();
                self.publish();
            }
            Held::Superseded => self.stumble(),
        }
        self.outlets.posted.send_modify(|changes| *changes += 1);
        self.outlets.demand.notify_one();
        self.publish_facts();
    }

    /// Called when this replica is no longer the owner. The next one sends the replies, which are part of the state.
    pub(super) fn drop_hold(&mut self) {
        self.hold = None;
        if self.outlets.agreement.mismatch().is_none() {
            self.outlets.agreement.assign(Duty::None);
        }
    }

    fn begin_publishing(&mut self) {
        if let Role::Leader(term) = self.role {
            self.checks.owned = Some(term);
            self.outlets.agreement.history().authority = Authority::Publisher;
        }
    }

    fn vouch_for_latest(&mut self) {
        let latest = self.outlets.agreement.history().latest();
        self.vouch_for(latest);
    }
}
