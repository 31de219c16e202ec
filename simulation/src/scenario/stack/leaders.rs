//! Tells who leads, and which groups no running node leads.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use marchland_types::{GroupId, GroupKind, ReplicaId, Term};

use crate::fact::{Fact, tell};
use crate::interpose;

/// Longer than an election.
const MISSING_AFTER: Duration = Duration::from_secs(3);

thread_local! {
    static TOLD: RefCell<BTreeMap<(GroupId, ReplicaId), Term>> = const { RefCell::new(BTreeMap::new()) };
    /// When each directory and vault was last seen with a leader, or told to be without one.
    static LED_AT: RefCell<BTreeMap<GroupId, Duration>> = const { RefCell::new(BTreeMap::new()) };
}

/// Tells of a leader once: one that was replaced may not know it for a while, and is asked again and again.
pub(super) fn seen(group: GroupId, term: Term, replica: ReplicaId) {
    if matches!(group.kind(), Some(GroupKind::Directory | GroupKind::Vault | GroupKind::Service)) {
        LED_AT.with_borrow_mut(|led_at| led_at.insert(group, interpose::driver_time()));
    }
    if TOLD.with_borrow_mut(|told| told.insert((group, replica), term)) != Some(term) {
        tell(&Fact::Leads { group, term, replica });
    }
}

pub(super) fn tell_missing() {
    let now = interpose::driver_time();
    LED_AT.with_borrow_mut(|led_at| {
        for (group, at) in led_at.iter_mut().filter(|(_, at)| now > **at + MISSING_AFTER) {
            *at = now;
            tell(&Fact::Leaderless { group: *group });
        }
    });
}
