//! Characters, as the players' API and game masters reach them: in the directory, and in a region or a vault.

use std::sync::Arc;

use bytes::Bytes;
use marchland_proto::cluster::operate_request::What;
use marchland_proto::cluster::{OperateReply, OperateRequest, RecordQuery};
use marchland_proto::codes::Code;
use marchland_proto::storage::{CharacterOrder, DirectoryCharacter, character_order};
use marchland_router::Records;
use marchland_storage::keyed::KeyedNode;
use marchland_types::{CharacterId, GroupId, GroupKind};
use tokio::time::timeout;

use super::{ANSWER_WITHIN, Operate, Operations, Unanswered};
use crate::seams::Seams;

impl<S: Seams> Operations<S> {
    /// Passes the errands of this node's service groups on to the directory's leader. Runs until it is dropped.
    pub(crate) async fn send_errands(self: Arc<Self>) {
        let mut last_refusal = String::new();
        loop {
            let (CharacterId(character), errand) = self.services.next_errand().await;
            let what = Some(character_order::What::Errand(errand));
            let order = CharacterOrder { character, what, ..CharacterOrder::default() };
            let reply = self.answer(OperateRequest { what: Some(What::Characters(order)) }).await;
            if reply.code == Code::Ok as u32 {
                last_refusal.clear();
            } else if reply.reason != last_refusal {
                tracing::warn!(reason = reply.reason, "cannot reach the goods of an offline character");
                last_refusal = reply.reason;
            }
        }
    }

    /// The reply has the directory's own code, and the id of the character that the order was about.
    pub(super) async fn change_characters(&self, order: CharacterOrder) -> Result<OperateReply, Unanswered> {
        self.raise_directory().await?;
        let answer = self.directory.change_characters(order).await?;
        let changed = |character| DirectoryCharacter { character, ..DirectoryCharacter::default() };
        let characters = Vec::from_iter(answer.sign_in.map(|answer| changed(answer.character)));
        Ok(OperateReply { code: answer.code, reason: answer.reason, characters, ..OperateReply::default() })
    }

    pub(super) async fn own_record(&self, query: RecordQuery) -> Result<Option<Bytes>, Unanswered> {
        let (group, character) = (GroupId(query.group), CharacterId(query.character));
        if let Some(region) = self.regions.region(group) {
            // Its worker may hang in a rule.
            return Ok(timeout(ANSWER_WITHIN, region.record_of(character)).await.ok().flatten());
        }
        if group.kind() != Some(GroupKind::Vault) || self.raft.group(group).is_none() {
            return Ok(None);
        }
        Ok(Records::new(self.keyed.namespace(group)).kept(character).await?.map(|kept| kept.record))
    }

    /// A character's record from the group that holds it. The leader is asked first, because it has the newest.
    pub(crate) async fn record(&self, group: GroupId, character: u64) -> Option<Bytes> {
        let leader = self.raft.group(group).and_then(|group| group.status().leader).map(|leader| leader.node());
        let others = self.members.hosts(group).into_iter().filter(|node| Some(*node) != leader);
        for node in leader.into_iter().chain(others).filter(|node| !self.is_gone(node.0)).collect::<Vec<_>>() {
            let request = OperateRequest { what: Some(What::Record(RecordQuery { group: group.0, character })) };
            let reply = match node == self.members.own() {
                true => Ok(self.answer_here(request).await),
                false => self.ask(node, request).await,
            };
            if let Some(reply) = reply.ok().filter(|reply| !reply.record.is_empty()) {
                return Some(reply.record);
            }
        }
        None
    }

    /// Characters that are in the world.
    pub(crate) async fn population(&self) -> u32 {
        self.recent_reports(false).await.values().map(|report| report.players).sum()
    }
}
