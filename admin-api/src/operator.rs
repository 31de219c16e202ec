//! An operator of the cluster: the name for the audit log, and the permissions of the certificate.

use std::fmt;

use marchland_proto::cluster::operate_request::What;
use marchland_proto::cluster::{OperateReply, OperateRequest};
use marchland_proto::codes::Code;
use marchland_proto::net::{PeerCertificate, Role};
use marchland_types::WorldId;

use crate::audit::{self, NODE_KEY};
use crate::mentions::Mentions;
use crate::operations::describe;
use crate::{AdminBackend, failure_text};

/// The holder of a certificate with the role `admin`, `game-master` or `viewer`.
#[derive(Clone)]
pub(crate) struct Operator {
    name: String,
    pub(crate) certificate: PeerCertificate,
    /// Viewers only look.
    pub(crate) gives_orders: bool,
    /// Game masters are viewers who may also act on players.
    pub(crate) moderates: bool,
}

impl Operator {
    /// `None` for a node.
    pub(crate) fn of(certificate: &PeerCertificate) -> Option<Self> {
        let PeerCertificate { identity, name, .. } = certificate;
        let has = |role| identity.roles.contains(&role);
        // Certificates that were made for a number have no name of a person.
        let name = name.clone().unwrap_or_else(|| identity.to_string());
        let (gives_orders, moderates) = (has(Role::Admin), has(Role::Admin) || has(Role::GameMaster));
        let operator = Self { name, certificate: certificate.clone(), gives_orders, moderates };
        (moderates || has(Role::Viewer)).then_some(operator)
    }

    /// As it stands in the audit, and in what an order leaves behind.
    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    /// Identifies a service call in the audit log, so that its repeats share one record.
    pub(crate) fn call_id(&self, idempotency_key: &str) -> u64 {
        call_id(&self.name, idempotency_key)
    }

    /// Whether the certificate is valid for a world.
    pub(crate) fn is_for(&self, world: WorldId) -> bool {
        // `certs node --roles admin` lists no world by default, and earlier releases accepted such a certificate.
        self.certificate.identity.worlds.as_ref().is_none_or(|worlds| worlds.is_empty() || worlds.contains(&world))
    }

    /// Why this operator may not do something, such as "changes require".
    pub(crate) fn lacks_admin(&self, what_requires: &str) -> String {
        format!(
            "{} is a {}: {what_requires} the admin role (`certs operator --role operator`)",
            self.name,
            if self.moderates { "game master" } else { "viewer" }
        )
    }

    pub(crate) fn lacks_game_master(&self) -> String {
        format!("{} is a viewer: this requires the game-master role", self.name)
    }

    /// Puts a request to a node in this operator's name, whatever name it claims. Orders are logged.
    pub(crate) async fn operate(&self, backend: &dyn AdminBackend, request: OperateRequest) -> OperateReply {
        self.readable(self.dispatch(backend, request).await)
    }

    /// A reply without what this operator may not read of the game's failures.
    pub(crate) fn readable(&self, mut reply: OperateReply) -> OperateReply {
        if !self.moderates {
            failure_text::hide_in_reply(&mut reply);
        }
        reply
    }

    async fn dispatch(&self, backend: &dyn AdminBackend, mut request: OperateRequest) -> OperateReply {
        if let Some(What::Order(order) | What::DryRun(order)) = &mut request.what {
            (order.actor, order.by_balancer) = (self.name.clone(), false);
            order.progress = None;
            // The directory refuses any other reason, and tells the operator why.
            if order.reason == audit::recordable(&order.reason) {
                order.reason = Mentions::new(backend).reason(&order.reason).await;
            }
        }
        let order = match request.what {
            Some(What::Order(ref order)) => order,
            Some(What::List(page)) if self.moderates => return audit::list(backend, page).await,
            Some(What::List(page)) if page.filter.as_ref().is_some_and(|filter| !filter.account.is_empty()) => {
                return refuse(Code::Forbidden, self.lacks_game_master());
            }
            Some(What::List(page)) => return audit::without_accounts(audit::list(backend, page).await),
            // All others go through `ServiceCaller`, which knows their roles.
            Some(What::Service(_)) => {
                return refuse(Code::Refused, "this node does not know the request: update it".into());
            }
            Some(What::Services(_) | What::Cover(_) | What::Upgraded(_)) => {
                return refuse(Code::Forbidden, "use `world upgrade` to change rules".into());
            }
            Some(What::Characters(_) | What::Find(_) | What::Record(_) | What::Moderate(_)) => {
                return refuse(Code::Forbidden, "use `player` to see and change characters".into());
            }
            Some(What::MakeWay(_) | What::Inspect(_) | What::Scan(_)) => {
                return refuse(Code::Forbidden, "only nodes may ask for this".into());
            }
            _ => return backend.operate(request).await,
        };
        let (what, why) = (describe(order.change), order.reason.clone());
        let reply = if !self.gives_orders {
            refuse(Code::Forbidden, self.lacks_admin("changes require"))
        } else if order.key.starts_with(NODE_KEY) {
            refuse(Code::Refused, format!("a key must not begin with {NODE_KEY:?}"))
        } else if let Some(record) = audit::recorded(backend, order).await {
            OperateReply { operations: vec![record], ..OperateReply::default() }
        } else {
            backend.operate(request).await
        };
        let operation = reply.operations.first().map(|operation| operation.id);
        tracing::warn!(operator = %self, operation, why, code = reply.code, said = reply.reason, "audit: {what}");
        reply
    }
}

pub(crate) fn call_id(caller: &str, idempotency_key: &str) -> u64 {
    u64::from_le_bytes(crate::token::digest(&format!("{caller} {idempotency_key}")).as_chunks().0[0])
}

pub(crate) fn refuse(code: Code, reason: String) -> OperateReply {
    OperateReply { code: code as u32, reason, ..OperateReply::default() }
}

impl fmt::Display for Operator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} (certificate {})", self.name, self.certificate.serial)
    }
}

#[cfg(test)]
mod tests {
    use marchland_proto::net::{
        Authority, PeerIdentity, make_authority, make_node_certificate, make_operator_certificate,
    };

    use super::*;

    fn read((certificate, _): (String, String)) -> PeerCertificate {
        PeerCertificate::from_pem(certificate.as_bytes()).unwrap()
    }

    fn as_before(authority: &Authority, uri: &str) -> Option<Operator> {
        Operator::of(&read(make_node_certificate(authority, &uri.parse().unwrap()).unwrap()))
    }

    #[test]
    fn the_audit_has_a_name_and_the_certificate_or_what_there_was_before_names() {
        let authority = make_authority("live").unwrap();
        let tool: PeerIdentity = "marchland://live/node/0?roles=viewer&worlds=*".parse().unwrap();
        let ada = read(make_operator_certificate(&authority, &tool, "ada", None).unwrap());
        let operator = Operator::of(&ada).unwrap();
        assert_eq!((operator.name(), operator.gives_orders), ("ada", false));
        assert_eq!(operator.to_string(), format!("ada (certificate {})", ada.serial));
        assert!(make_operator_certificate(&authority, &tool, "ada\naudit: move", None).is_err());

        let uri = "marchland://live/node/0?roles=admin&worlds=*";
        let nameless = as_before(&authority, uri).unwrap();
        assert_eq!((nameless.name(), nameless.gives_orders), (uri, true));
        assert!(as_before(&authority, "marchland://live/node/1?roles=edge,shard&worlds=1").is_none(), "a node");
    }
}
