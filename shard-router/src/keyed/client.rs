//! What the clients of directory and realm share: a group's members by their addresses, and refusals as errors.

use std::future::Future;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use marchland_proto::codes::Code;
use marchland_proto::net::{Backoff, GroupMembers, LeaderFinder, LeaderReply, Transport};
use marchland_types::NodeId;
use tonic::transport::Channel;
use tonic::{Response, Status};

use crate::options::ClientOptions;
use crate::peers::Peers;

/// Why a call did not succeed.
pub(crate) enum CallError {
    /// A definite refusal.
    Refused { code: Code, reason: String },
    /// No answer within the deadline: what the last attempt met.
    Unknown(String),
}

/// Calls the leader of one keyed group.
pub(crate) struct KeyedClient<T> {
    members: Mutex<Addresses<T>>,
    leader: LeaderFinder,
}

#[derive(Clone)]
struct Addresses<T> {
    peers: Peers<T>,
    list: Vec<(NodeId, String)>,
}

impl<T: Transport> GroupMembers for Addresses<T> {
    fn nodes(&self) -> Vec<NodeId> {
        self.list.iter().map(|(node, _)| *node).collect()
    }

    fn channel_to(&self, node: NodeId) -> Channel {
        let member = self.list.iter().find(|(member, _)| *member == node);
        self.peers.channel(node, member.map_or("", |(_, address)| address))
    }
}

impl<T: Transport> KeyedClient<T> {
    /// `list` has nodes and their `host:port`; `start` says which one is asked first.
    pub(crate) fn new(peers: Peers<T>, list: Vec<(NodeId, String)>, start: usize, options: ClientOptions) -> Self {
        let first = start.checked_rem(list.len()).map(|at| list[at].0);
        let [attempt, pause, pause_max] =
            [options.try_ms, options.pause_ms, options.pause_max_ms].map(Duration::from_millis);
        let leader = LeaderFinder::new(first, Backoff { attempt, pause, pause_max });
        Self { members: Mutex::new(Addresses { peers, list }), leader }
    }

    pub(crate) fn set_members(&self, members: Vec<(NodeId, String)>) {
        self.members.lock().unwrap_or_else(PoisonError::into_inner).list = members;
    }

    /// The leader's reply, which may be a refusal.
    pub(crate) async fn reply<Q, R: LeaderReply, F: Future<Output = Result<Response<R>, Status>>>(
        &self,
        within: Duration,
        request: impl Fn() -> Q,
        call: impl Fn(Channel, Q) -> F,
    ) -> Result<R, CallError> {
        let members = self.members.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let reply = self.leader.ask(&members, within, || true, move |channel| call(channel, request())).await;
        reply.map_err(|none| CallError::Unknown(none.last))
    }

    pub(crate) async fn ask<Q, R: LeaderReply, F: Future<Output = Result<Response<R>, Status>>>(
        &self,
        within: Duration,
        request: impl Fn() -> Q,
        call: impl Fn(Channel, Q) -> F,
    ) -> Result<R, CallError> {
        let reply = self.reply(within, request, call).await?;
        match Code::from_u32(reply.code()) {
            Some(Code::Ok) => Ok(reply),
            Some(code) => Err(CallError::Refused { code, reason: reply.reason().to_owned() }),
            None => Err(CallError::Refused { code: Code::Internal, reason: format!("code {}", reply.code()) }),
        }
    }
}
