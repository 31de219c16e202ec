//! While replicas move, a group never has fewer than three voters, and no node closes a replica that still votes.
//! Either would let one more failure stop the group, or lose what it has committed.

use std::collections::{BTreeMap, BTreeSet};

use marchland_types::{GroupId, NodeId, Term};

use super::Invariant;
use crate::fact::Fact;

const VOTERS_MIN: usize = 3;

#[derive(Default)]
pub(super) struct VotersKept {
    /// As the leader of the highest term has them.
    voters: BTreeMap<GroupId, (Term, BTreeSet<NodeId>)>,
}

impl Invariant for VotersKept {
    fn name(&self) -> &'static str {
        "voters-kept"
    }

    fn hear(&mut self, fact: &Fact) -> Result<(), String> {
        match fact {
            Fact::Voters { group, nodes, .. } if nodes.len() < VOTERS_MIN => {
                Err(format!("{group} has only the voters {nodes:?}"))
            }
            Fact::Voters { group, term, nodes } => {
                if self.voters.get(group).is_none_or(|(known, _)| known <= term) {
                    self.voters.insert(*group, (*term, nodes.clone()));
                }
                Ok(())
            }
            Fact::Closed { group, node } if self.voters.get(group).is_some_and(|(_, nodes)| nodes.contains(node)) => {
                Err(format!("node {node} has closed its replica of {group}, in which it still votes"))
            }
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariant::testing::verdict;

    fn voters(term: u64, nodes: &[u32]) -> Fact {
        Fact::Voters { group: GroupId(1), term: Term(term), nodes: nodes.iter().copied().map(NodeId).collect() }
    }

    #[test]
    fn a_replica_closes_only_after_it_has_lost_its_vote() {
        let closed = Fact::Closed { group: GroupId(1), node: NodeId(3) };
        let judge = |history: &[Fact]| verdict(VotersKept::default(), history);
        assert!(judge(&[voters(1, &[1, 2, 3, 4]), closed.clone()]).is_err());
        assert!(judge(&[voters(2, &[1, 2, 4]), voters(1, &[1, 2, 3]), closed]).is_ok());
        assert!(judge(&[voters(1, &[1, 2])]).is_err());
    }
}
