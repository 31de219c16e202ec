//! Makes a stopped replica the only member of its group. This is outside raft's rules: the caller must see to it that
//! no former member ever speaks to it again.

use std::collections::BTreeSet;

use marchland_storage::raft_log::{GroupLogState, LogOp};
use marchland_types::{LogIndex, Position, ReplicaId, Term};
use openraft::EntryPayload;
use openraft::entry::RaftEntry as _;

use crate::record::{self, BadRecord};
use crate::types::{Membership, RaftEntry, log_id, vote};

/// What to do to a group's log so that `own` elects itself, and commits all that the log has and then `commands`.
pub fn go_on_alone<'a>(
    log: &GroupLogState,
    own: ReplicaId,
    commands: impl IntoIterator<Item = &'a [u8]>,
) -> Result<[LogOp; 2], BadRecord> {
    let voted = log.vote.as_deref().map(record::to_vote).transpose()?.map_or(0, |vote| vote.leader_id.term);
    let term = voted.max(log.last.map_or(0, |last| last.term.0)) + 1;
    let members = EntryPayload::Membership(Membership::new_with_defaults(vec![BTreeSet::from([own.0])], []));
    let payloads = std::iter::once(members)
        .chain(commands.into_iter().map(|command| EntryPayload::Normal(record::command(command))));
    let entries = payloads.zip(log.last.map_or(0, |last| last.index.0 + 1)..).map(|(payload, index)| {
        record::to_log(&RaftEntry::new(log_id(Position { term: Term(term), index: LogIndex(index) }), payload))
    });
    Ok([LogOp::Vote(record::of_vote(&vote(term, own.0, false))), LogOp::Append(entries.collect())])
}
