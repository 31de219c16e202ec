//! Tries new rules on the offline characters, parked instances and services that this node stores.
//!
//! The command asks for one page at a time, so it can show progress, and the trial ends when it does.

use std::panic::{AssertUnwindSafe, catch_unwind};

use bytes::Bytes;
use marchland_proto::cluster::{RulesReply, StoredTrial};
use marchland_region_core::{StoredState, Succession};
use marchland_types::seam::Clock;
use marchland_types::{GroupId, GroupKind};

use crate::admin::NodeAdmin;
use crate::game::library::{NotLoaded, with_needed_trials};

/// A page of characters at their limit of size takes a few seconds.
const PAGE: usize = 1024;

impl<C: Clock> NodeAdmin<C> {
    pub(super) async fn try_stored(&self, request: StoredTrial) -> Result<RulesReply, NotLoaded> {
        let StoredTrial { version, group, from, changed_types } = request;
        let (group, version) = (GroupId(group), version.unwrap_or_default());
        let (library, replica) = self.library.get().zip(self.replicas.get(group)).ok_or(NotLoaded::Busy)?;
        let running = library.current();
        // An upgrade names no files, and means the rules that this node runs.
        let is_upgrade = version.files == 0 && running.has_rules_of(version);
        let loaded = if is_upgrade { running.clone() } else { library.load_for_request(version).await? };
        let Some(rules) = loaded.succession() else { return Ok(RulesReply::default()) };
        if group.kind() == Some(GroupKind::Region) {
            return self.plan_stored(group, rules).await;
        }
        let is_vault = group.kind() == Some(GroupKind::Vault);
        let ranges = if is_vault {
            vec![Bytes::new()..Bytes::from_static(&[0xff; 9])]
        } else {
            rules.trial(rules, &changed_types).changed_records()
        };
        let Some(mut range) = ranges.into_iter().find(|range| from < range.end) else {
            return Ok(RulesReply::default());
        };
        range.start = range.start.max(from);
        let page = replica.stored(&range, PAGE).await.map_err(|error| NotLoaded::Refused(error.to_string()))?;
        let next = page.get(PAGE - 1).map_or(range.end, |(last, _)| [&last[..], &[0]].concat().into());
        let tried = page.len() as u64;
        let try_all =
            move || {
                let Some((rules, running)) = loaded.succession().zip(running.succession()) else { return Ok(()) };
                let trial = rules.trial(running, &changed_types);
                page.iter().try_for_each(|(key, value)| {
                    if is_vault { trial.try_character(value) } else { trial.try_record(key, value) }
                })
            };
        let outcome = library.in_background(|| catch_unwind(AssertUnwindSafe(try_all))).await?;
        outcome.unwrap_or_else(|_| Err("a migration panicked".into())).map_err(NotLoaded::Refused)?;
        Ok(RulesReply { tried, next, ..RulesReply::default() })
    }

    /// Says what an upgrade must try, given a region that has the old rules.
    async fn plan_stored(&self, group: GroupId, rules: &dyn Succession) -> Result<RulesReply, NotLoaded> {
        let (raft, region) = self.region(group).ok_or(NotLoaded::Busy)?;
        let state = self.state_to_try(&raft, &region).await.map_err(|reply| NotLoaded::Refused(reply.reason))?;
        let state = region.read_state(state).await.map_err(NotLoaded::Refused)?;
        Ok(with_needed_trials(RulesReply::default(), rules, &rules.changed_types(StoredState::new(&state))))
    }
}
