//! `marchland admin character seed`: many characters at once, dormant in their vaults, for tests of size.
//!
//! The directory issues ids, so it registers the characters first, a thousand at a time. Each vault then creates its
//! share. Every step is idempotent and is retried until it succeeds, so a leader change only costs a retry.

use futures::future::try_join_all;
use marchland_proto::cluster::{SeedCharactersReply, SeedCharactersRequest};
use marchland_proto::codes::Code;
use marchland_proto::storage::GroupHosts;
use marchland_types::{GroupId, GroupKind};
use serde::Serialize;
use std::time::Duration;

use crate::client::{AdminCluster, CallError};

/// Characters of one part.
const PART: u32 = 1_000;
/// How often a part is given before that is an error: as long as an election takes, and then some.
const ATTEMPTS: usize = 40;
const PAUSE: Duration = Duration::from_millis(250);

/// What was made.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Seeded {
    /// Id of the first one.
    pub first: u64,
    /// Id of the last one. Characters that players created meanwhile have ids in between.
    pub last: u64,
    /// How many.
    pub count: u64,
    /// Character n is called this, with n behind it; so is its account.
    pub prefix: String,
}

/// Why not all were made. Those that were stay.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SeedError {
    /// No node that answers knows a directory with vaults.
    #[error("no reachable node has a directory and vaults")]
    NoVaults,
    /// A group refuses.
    #[error("{group} refused the request after {made} characters: {reason}")]
    Refused {
        /// The group that it is about.
        group: GroupId,
        /// How many were made before.
        made: u64,
        /// In words, for a person to read.
        reason: String,
    },
    /// A node refuses this caller.
    #[error(transparent)]
    Call(CallError),
    /// A group did not do its part in time.
    #[error("{group} has no reachable leader: {reason}")]
    NoLeader {
        /// The group that it is about.
        group: GroupId,
        /// What was heard last.
        reason: String,
    },
}

/// Makes `count` characters, and tells how many there are after each part.
pub async fn seed(
    cluster: &AdminCluster,
    count: u64,
    prefix: &str,
    mut made: impl FnMut(u64),
) -> Result<Seeded, SeedError> {
    let (directory, vaults) = groups(cluster).await.ok_or(SeedError::NoVaults)?;
    // Nobody has this id: the directory says which is the next one.
    let (mut first, mut done) = (0, 0);
    let mut begin = None;
    while done < count {
        let part = u64::from(PART).min(count - done) as u32;
        let request = SeedCharactersRequest {
            group: directory.0,
            first,
            count: part,
            prefix: prefix.to_owned(),
            vaults: vaults.len() as u32,
            all_first: begin.unwrap_or(first),
            all_count: count,
        };
        let reply = give(cluster, &request).await?;
        match Code::from_u32(reply.code) {
            Some(Code::Ok) => {}
            // It names the next free id. Players can take ids before any part.
            Some(Code::Refused) if reply.next_character > first => {
                first = reply.next_character;
                continue;
            }
            _ => return Err(SeedError::Refused { group: directory, made: done, reason: reply.reason }),
        }
        begin.get_or_insert(first);
        let parts = vaults.iter().map(async |vault| {
            let reply = give(cluster, &SeedCharactersRequest { group: vault.0, ..request.clone() }).await?;
            match Code::from_u32(reply.code) {
                Some(Code::Ok) => Ok(()),
                _ => Err(SeedError::Refused { group: *vault, made: done, reason: reply.reason }),
            }
        });
        try_join_all(parts).await?;
        done += u64::from(part);
        first += u64::from(part);
        made(done);
    }
    Ok(Seeded { first: begin.unwrap_or(first), last: first.saturating_sub(1), count: done, prefix: prefix.to_owned() })
}

/// The directory and the vaults, as any node knows them.
async fn groups(cluster: &AdminCluster) -> Option<(GroupId, Vec<GroupId>)> {
    for node in &cluster.nodes {
        let Ok(status) = node.status().await else { continue };
        // A node of a placed world has only some vaults, and says which there are once it has the table.
        let all: Vec<_> = match (&status.placement, status.roster.is_some_and(|roster| roster.placed)) {
            (Some(table), _) => table.groups.iter().map(GroupHosts::id).collect(),
            (None, true) => continue,
            (None, false) => status.groups.iter().map(|group| GroupId(group.group)).collect(),
        };
        let of = |kind| all.iter().copied().filter(move |group| group.kind() == Some(kind));
        let vaults: Vec<_> = of(GroupKind::Vault).collect();
        if let (Some(directory), false) = (of(GroupKind::Directory).next(), vaults.is_empty()) {
            return Some((directory, vaults));
        }
    }
    None
}

/// Gives a part to its group's leader, and returns the reply.
async fn give(cluster: &AdminCluster, request: &SeedCharactersRequest) -> Result<SeedCharactersReply, SeedError> {
    let mut reason = "no node was queried".to_owned();
    for attempt in 0..ATTEMPTS {
        if attempt > 0 {
            tokio::time::sleep(PAUSE).await;
        }
        for node in &cluster.nodes {
            match node.seed(request.clone()).await {
                Ok(reply) => match Code::from_u32(reply.code) {
                    Some(Code::NotLeader | Code::Unavailable) => reason = reply.reason,
                    _ => return Ok(reply),
                },
                Err(error @ CallError::Refused { .. }) => return Err(SeedError::Call(error)),
                Err(error) => reason = error.to_string(),
            }
        }
    }
    Err(SeedError::NoLeader { group: GroupId(request.group), reason })
}
