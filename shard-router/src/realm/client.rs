//! Asking the realm from another process. Every order of it can be repeated: the same again changes nothing.

use std::time::Duration;

use marchland_proto::cluster::realm_client::RealmClient as Grpc;
use marchland_proto::cluster::{AccountReply, AccountRequest, RecordWorldRequest, RegisterNodeRequest};
use marchland_proto::codes::Code;
use marchland_proto::net::{ClusterClient, Transport};
use marchland_proto::storage::{RealmNode, RealmWorld};
use marchland_proto::trace::traced;
use marchland_raft::BoxFuture;
use marchland_types::{Incarnation, NodeId};

use crate::keyed::client::{CallError, KeyedClient};
use crate::options::ClientOptions;
use crate::peers::Peers;
use crate::realm::issuer::Issuer;

/// How long a folder that asks for its incarnation makes its directory wait: less than it waits for the directory
/// itself, so that it is told why there is none.
const ISSUE_WITHIN: Duration = Duration::from_millis(800);

/// Why the realm gave no answer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RealmError {
    /// A definite refusal: nothing has happened, and asking again changes nothing.
    #[error("the realm refused: {code:?}: {reason}")]
    Refused {
        /// Why, as a stable code.
        code: Code,
        /// Why, in words.
        reason: String,
    },
    /// No answer within the deadline. What was asked may have happened, and may still happen.
    #[error("the realm cannot be reached within {} ms: {last}", .within.as_millis())]
    Unknown {
        /// The deadline.
        within: Duration,
        /// What the last attempt met.
        last: String,
    },
}

/// A client of the realm. Shared by all callers in a process.
pub struct RealmClient<T>(KeyedClient<T>);

impl<T: Transport> RealmClient<T> {
    /// For the realm whose replicas are on `hosts` (node and `host:port`). `start` says which one is asked first.
    pub fn new(peers: Peers<T>, hosts: Vec<(NodeId, String)>, start: usize, options: ClientOptions) -> Self {
        Self(KeyedClient::new(peers, hosts, start, options))
    }

    /// The realm has other hosts, or these have other addresses.
    pub fn set_hosts(&self, hosts: Vec<(NodeId, String)>) {
        self.0.set_members(hosts);
    }

    /// Records a world with the members of its directory.
    pub async fn record_world(&self, world: RealmWorld, within: Duration) -> Result<(), RealmError> {
        let request = RecordWorldRequest { world: Some(world) };
        let call =
            |channel, request: RecordWorldRequest| async move { Grpc::over(channel).record_world(request).await };
        self.0.ask(within, || request.clone(), call).await.map(drop).map_err(|none| no_answer(none, within))
    }

    /// The incarnation of a node's folder: a new one for a folder that asks, else the one that it says it has. Refused
    /// with [`Code::Superseded`] when another folder has taken the node over.
    pub async fn register_node(&self, node: RealmNode, within: Duration) -> Result<Incarnation, RealmError> {
        let request = RegisterNodeRequest { node: Some(node) };
        let call =
            |channel, request: RegisterNodeRequest| async move { Grpc::over(channel).register_node(request).await };
        let reply = self.0.ask(within, || request.clone(), call).await.map_err(|none| no_answer(none, within))?;
        Ok(Incarnation(reply.incarnation))
    }

    /// Reads or changes accounts. A refusal is a reply too.
    pub async fn accounts(&self, request: AccountRequest, within: Duration) -> Result<AccountReply, RealmError> {
        let call =
            |channel, request: AccountRequest| async move { Grpc::over(channel).accounts(traced(request)).await };
        self.0.reply(within, || request.clone(), call).await.map_err(|none| no_answer(none, within))
    }
}

fn no_answer(none: CallError, within: Duration) -> RealmError {
    match none {
        CallError::Refused { code, reason } => RealmError::Refused { code, reason },
        CallError::Unknown(last) => RealmError::Unknown { within, last },
    }
}

impl<T: Transport> Issuer for RealmClient<T> {
    fn issue(&self, node: RealmNode) -> BoxFuture<'_, Result<Incarnation, RealmError>> {
        Box::pin(self.register_node(node, ISSUE_WITHIN))
    }
}
