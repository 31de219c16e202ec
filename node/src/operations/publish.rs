//! The steps of a publish, on the directory's leader. `switch.rs` has the part of the regions' owners.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use marchland_admin::files::read_list;
use marchland_proto::cluster::operations_client::OperationsClient;
use marchland_proto::cluster::rules_request::What;
use marchland_proto::cluster::{RulesId, RulesReply, RulesRequest};
use marchland_proto::codes::Code;
use marchland_proto::net::ClusterClient;
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::operation_step::Step;
use marchland_proto::storage::{DirectoryOperations, FileChunk, FileChunks, GameVersion, OperationOrder, Publish};
use marchland_router::ReadError;
use marchland_router_core::operation::{running_publish, running_upgrade};
use marchland_types::NodeId;
use tokio::time::{sleep, timeout};

use super::{Operations, Unanswered};
use crate::game::library::NotLoaded;
use crate::seams::Seams;

/// A record of the directory has at most 32 KiB.
pub(crate) const CHUNK_BYTES: u64 = 30 * 1024;
/// In one entry. Sign-ins share the log, and wait behind it.
const STORED_AT_ONCE: usize = 16;
const FORGOTTEN_AT_ONCE: usize = 64;
/// A node that takes longer goes on loading, and is asked again.
const LOADED_WITHIN: Duration = Duration::from_secs(1);
/// The regions that an operation's note names.
const NAMED_MAX: usize = 3;
/// The command that has started a world records its first rules itself, with the operator's name.
const LEFT_TO_COMMAND: Duration = Duration::from_secs(10);
const RECORD_EVERY: Duration = Duration::from_millis(500);
const RECORD_PAUSE_MAX: Duration = Duration::from_mins(10);

fn unpublished(why: impl std::fmt::Display) -> Step {
    Step::Failed(format!("nothing was published, because {why}"))
}

impl<S: Seams> Operations<S> {
    /// The next step, or what it waits for.
    pub(super) async fn next_of_publish(
        &self,
        wanted: Publish,
        prepares: bool,
        all: &DirectoryOperations,
    ) -> Result<Step, String> {
        let version = wanted.version.unwrap_or_default();
        if !prepares {
            return self.until_switched(wanted, all).await;
        }
        let lists = [Some(version), wanted.former].into_iter().flatten().filter(|it| it.files != 0);
        let lists = Vec::from_iter(lists.map(|it| it.files));
        for version in [Some(version), wanted.former.filter(|former| former.files != 0)].into_iter().flatten() {
            match timeout(LOADED_WITHIN, self.library.load_for_request(version)).await {
                Ok(Ok(_)) => {}
                Ok(Err(why)) if why.is_final() => {
                    return Ok(unpublished(format!("on node {}, {why}", self.members.own())));
                }
                Ok(Err(why)) => return Err(format!("node {} has no rules: {why}", self.members.own())),
                Err(_) => return Err(format!("node {} is loading the rules", self.members.own())),
            }
        }
        let stored = BTreeSet::from_iter(self.directory.view().file_chunks().await.map_err(|why| why.to_string())?);
        let needed = self.chunks_of(&lists).await.map_err(|why| why.to_string())?;
        if !needed.is_subset(&stored) {
            return self.store(needed.difference(&stored)).await.map_err(|why| why.to_string());
        }
        let mut kept = self.kept_files().await.map_err(|why| why.to_string())?;
        kept.extend(needed.iter().map(|(digest, _)| *digest));
        let unused = stored.iter().filter(|(digest, _)| !kept.contains(digest)).take(FORGOTTEN_AT_ONCE);
        let chunks = Vec::from_iter(unused.map(|&(digest, index)| FileChunk { digest, index, ..FileChunk::default() }));
        if !chunks.is_empty() {
            return Ok(Step::Forget(FileChunks { chunks }));
        }
        self.until_loaded(version).await
    }

    async fn chunks_of(&self, lists: &[u64]) -> Result<BTreeSet<(u64, u32)>, NotLoaded> {
        let mut chunks = BTreeSet::new();
        for list in lists {
            for file in self.library.list(*list).await? {
                chunks.extend((0..file.size_bytes.div_ceil(CHUNK_BYTES) as u32).map(|index| (file.digest, index)));
            }
        }
        Ok(chunks)
    }

    async fn store(&self, missing: impl Iterator<Item = &(u64, u32)>) -> Result<Step, NotLoaded> {
        let mut chunks = Vec::new();
        for &(digest, index) in missing.take(STORED_AT_ONCE) {
            let bytes = self.library.piece(digest, u64::from(index) * CHUNK_BYTES, CHUNK_BYTES).await?.bytes;
            chunks.push(FileChunk { digest, index, bytes });
        }
        Ok(Step::Store(FileChunks { chunks }))
    }

    /// The digests of all files of the kept publications.
    async fn kept_files(&self) -> Result<BTreeSet<u64>, ReadError> {
        let (view, mut kept) = (self.directory.view(), BTreeSet::new());
        for list in view.publications().await?.iter().map(|it| it.version.unwrap_or_default().files) {
            if kept.insert(list) {
                kept.extend(read_list(&view.file(list).await?).unwrap_or_default().iter().map(|file| file.digest));
            }
        }
        Ok(kept)
    }

    /// `None` if the node is down. It then fetches the rules when it returns.
    async fn load_on(&self, node: NodeId, version: GameVersion) -> Option<RulesReply> {
        if self.is_gone(node.0) {
            return None;
        }
        let address = self.members.reached_at(node)?;
        let mut client = OperationsClient::over(self.peers.channel(node, &address));
        match timeout(LOADED_WITHIN, client.rules(RulesRequest { what: Some(What::Load(version)) })).await {
            Ok(Ok(reply)) => Some(reply.into_inner()),
            Ok(Err(_)) => None,
            Err(_) => Some(NotLoaded::Busy.into()),
        }
    }

    /// Every replica must be able to take over as soon as the rules are in force.
    async fn until_loaded(&self, version: GameVersion) -> Result<Step, String> {
        let others = self.others();
        let replies = join_all(others.iter().map(|node| self.load_on(*node, version))).await;
        for (node, reply) in others.iter().zip(replies).filter_map(|(node, reply)| Some((node, reply?))) {
            match Code::from_u32(reply.code) {
                Some(Code::Ok) => {}
                Some(Code::Unavailable) => {
                    return Err(format!("node {node} has not loaded the rules: {}", reply.reason));
                }
                _ => return Ok(unpublished(format!("on node {node}, {}", reply.reason))),
            }
        }
        Ok(Step::Redraw(true))
    }

    async fn until_switched(&self, wanted: Publish, all: &DirectoryOperations) -> Result<Step, String> {
        let GameVersion { rules_version, content_hash, .. } = wanted.version.unwrap_or_default();
        let (rules, reports) = (RulesId { rules_version, content_hash }, self.reports_of_leaders(false).await);
        let (mut waiting, mut kept) = (Vec::new(), Vec::new());
        for region in 1..=all.regions {
            match reports.get(&region) {
                Some(report) if report.rules == Some(rules) => {}
                Some(report) if !report.refused_rules.is_empty() => {
                    kept.push(format!("in region {region}, {}", report.refused_rules));
                }
                Some(_) | None => waiting.push(region),
            }
        }
        if let Some(region) = waiting.first() {
            return Err(format!("{} of {} regions have not switched, such as {region}", waiting.len(), all.regions));
        }
        if wanted.service_groups > 0 && all.services.is_none() {
            return Err("the service groups do not exist yet".into());
        }
        if kept.is_empty() {
            return Ok(Step::Done(format!("publication {}", all.published)));
        }
        let reasons = kept[..kept.len().min(NAMED_MAX)].join("; ");
        Ok(Step::Failed(format!(
            "the rules are published, but they cannot take over {} of {} regions: {reasons}. \
             Publish a fix, or use `publish --back`",
            kept.len(),
            all.regions
        )))
    }

    /// Stores the rules that a new world has started with, so that its backups have them. Returns once it has.
    pub(crate) async fn record_first_rules(self: Arc<Self>) {
        let mut pause = if self.library.is_blank() { LEFT_TO_COMMAND } else { RECORD_EVERY };
        while self.directory.view().operations().await.map_or(true, |all| all.published == 0) {
            sleep(RECORD_EVERY).await;
            if self.leads() && self.runs_current_rules().await {
                sleep(pause).await;
                if let Err(why) = self.order_first_rules().await {
                    tracing::warn!(%why, "cannot store the world's rules yet, so its backups lack them");
                }
                pause = RECORD_PAUSE_MAX.min(pause * 2);
            }
        }
    }

    async fn runs_current_rules(&self) -> bool {
        let Ok(map) = self.map().await else { return false };
        self.report(map.entrance().region.0, false).await.rules == Some(self.rules().current)
    }

    async fn order_first_rules(&self) -> Result<(), Unanswered> {
        let (all, current) = (self.directory.view().operations().await?, self.library.current());
        if all.published > 0 || running_publish(&all).is_some() || running_upgrade(&all).is_some() {
            return Ok(());
        }
        let (version, service_groups) = (Some(current.version), current.service_setup().groups);
        let order = OperationOrder {
            key: format!("first rules after {}", all.last_id),
            actor: format!("node {}", self.members.own()),
            reason: "the rules that the world started with".into(),
            change: Some(Change::Publish(Publish { version, service_groups, ..Publish::default() })),
            ..OperationOrder::default()
        };
        self.order(order).await.map(drop)
    }
}
