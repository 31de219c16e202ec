//! Chooses the nodes of a restored world. A configuration file lists those of the day on which it was written.

use std::collections::BTreeMap;

use marchland_admin::backup::Member;
use serde::{Deserialize, Serialize};

/// A world's surroundings, as they were last recorded outside its data folders.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LastKnown {
    /// Data folders of an earlier era are from before a restore.
    pub era: u64,
    /// The worlds that share its accounts.
    pub other_worlds: Vec<String>,
    /// Its drained and removed nodes.
    pub left: Vec<Member>,
    /// Its nodes.
    pub members: Vec<Member>,
}

impl LastKnown {
    /// Adds the nodes that have joined to the `configured` ones, and drops those that have left.
    ///
    /// An operator has rewritten a file that has none of the known machines, or that lacks one of the `founders`. Such
    /// a file is taken as it is.
    pub(super) fn update(&self, configured: &[Member], own: u32, founders: &[u32]) -> Vec<Member> {
        let has = |members: &[Member], node: u32| members.iter().any(|member| member.node == node);
        let lacks_founder = founders.iter().any(|node| has(&self.members, *node) && !has(configured, *node));
        if lacks_founder || !configured.iter().any(|member| self.members.contains(member)) {
            return configured.to_vec();
        }
        // Numbers are handed out in order, so a lower one that is unknown has left, even if that was forgotten.
        let is_newer = |node| !has(&self.left, node) && self.members.iter().all(|known| known.node < node);
        let kept = configured.iter().filter(|it| it.node == own || has(&self.members, it.node) || is_newer(it.node));
        BTreeMap::from_iter(self.members.iter().chain(kept).map(|it| (it.node, it.clone()))).into_values().collect()
    }

    /// The nodes that the roster lists as removed, so that tools ignore their addresses. A world on new machines has
    /// none, because it may hand their numbers out again.
    pub(super) fn former(&self, configured: &[Member], chosen: &[Member]) -> Vec<Member> {
        let is_in_place = chosen.iter().any(|member| self.members.contains(member));
        let mut known = Vec::new();
        if is_in_place {
            known.extend(self.left.iter().chain(&self.members));
        }
        let known = known.into_iter().chain(configured);
        let former = known.filter(|known| chosen.iter().all(|member| member.node != known.node));
        BTreeMap::from_iter(former.map(|it| (it.node, it.clone()))).into_values().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(site: &str, nodes: &[u32]) -> Vec<Member> {
        nodes.iter().map(|node| Member { node: *node, grpc: format!("{site}{node}") }).collect()
    }

    #[test]
    fn an_old_file_is_brought_up_to_date_and_a_rewritten_one_is_kept() {
        for (what, known, left, configured, own, expected) in [
            ("grown", &[1, 2, 3, 4][..], &[][..], at("a", &[1, 2, 3]), 1, at("a", &[1, 2, 3, 4])),
            ("replaced", &[4, 5, 6], &[], at("a", &[1, 2, 3, 4]), 4, at("a", &[4, 5, 6])),
            ("shrunk", &[1, 2, 3], &[4, 5], at("a", &[1, 2, 3, 4, 5]), 1, at("a", &[1, 2, 3])),
            ("invited since", &[1, 2, 3], &[], at("a", &[1, 2, 3, 4, 5]), 5, at("a", &[1, 2, 3, 4, 5])),
            ("new machines", &[1, 2, 3, 4], &[], at("b", &[1, 2, 3]), 1, at("b", &[1, 2, 3])),
            ("cut down", &[1, 2, 3], &[], at("a", &[1]), 1, at("a", &[1])),
        ] {
            let (members, left) = (at("a", known), at("a", left));
            let known = LastKnown { members, left, ..LastKnown::default() };
            assert_eq!(known.update(&configured, own, &[1, 2, 3]), expected, "{what}");
        }
    }
}
