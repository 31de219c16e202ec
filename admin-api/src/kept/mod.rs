//! Lists, retries and discards kept messages, through the built-in commands of the rules.
//!
//! The services and each region have their own list. A command wakes its region, so only the regions whose status
//! counts a message are asked for theirs.

use std::collections::BTreeSet;
use std::time::Duration;

use marchland_proto::cluster::operate_request::What;
use marchland_proto::cluster::outside_call::Target;
use marchland_proto::cluster::{
    KeptStatus, OperateReply, OutsideCall, ServiceOutcome, ServiceRequest, StatusReply, service_request,
};
use marchland_types::behaviour::is_bare;
use marchland_types::{GroupId, GroupKind};
use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::call::{Call, Outcome};
use crate::operations::{OperateError, random_key};

pub(crate) const LIST: &str = "marchland.kept.list";
pub(crate) const RETRY: &str = "marchland.kept.retry";
pub(crate) const DISCARD: &str = "marchland.kept.discard";
const ASK_EVERY: Duration = Duration::from_millis(25);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, clap::ValueEnum)]
pub(crate) enum KeptState {
    /// The receiver refused it or is gone, and the sender asked for no refund.
    Refused,
    /// It is retried automatically.
    Retrying,
    /// The rules failed on it. It waits for an operator.
    Failed,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub(crate) struct KeptMessage {
    /// Such as `17`, or `3-17` if region 3 keeps it.
    pub(crate) id: String,
    pub(crate) state: KeptState,
    /// The name of its type.
    pub(crate) message: String,
    pub(crate) from: String,
    pub(crate) to: String,
    pub(crate) reason: String,
    pub(crate) attempts: u64,
    /// Unix time.
    #[serde(alias = "since")]
    pub(crate) since_ms: u64,
    /// JSON, cut to 1 KiB.
    pub(crate) content: String,
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub(crate) struct KeptPage {
    /// It may be empty although there is a next page.
    pub(crate) messages: Vec<KeptMessage>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) next: Option<String>,
    /// Old refused messages that were evicted. The numbers of all pages add up.
    pub(crate) dropped: u64,
}

/// Where a message is kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Keeper {
    Services,
    Region(u32),
}

impl Keeper {
    pub(crate) fn of(id: &str) -> Self {
        id.split_once('-').and_then(|(region, _)| region.parse().ok()).map_or(Self::Services, Self::Region)
    }

    /// The cursor before its first message. Later ones append the cursor of the rules.
    fn start(self) -> String {
        match self {
            Self::Services => String::new(),
            Self::Region(region) => format!("{region}-"),
        }
    }

    /// Runs a command. `ask` is as for [`Call::run`], and must fail once its time is up.
    pub(crate) async fn run<T: DeserializeOwned, F: Future<Output = Result<OperateReply, OperateError>>>(
        self,
        ask: impl Fn(What) -> F,
        name: &str,
        arguments: Value,
        reason: &str,
    ) -> Result<T, OperateError> {
        let Self::Region(region) = self else {
            return serde_json::from_str(&in_services(ask, name, arguments.to_string()).await?).map_err(refused);
        };
        let mut call = Call::new(Some(name), Some(&arguments.to_string()), None).map_err(refused)?;
        (call.region, call.reason) = (Some(region), reason.to_owned());
        let mut report = call.run(ask).await.map_err(refused)?;
        match report.results.pop().and_then(|only| only.result) {
            Some(result) => serde_json::from_value(result).map_err(refused),
            None if report.outcome == Outcome::Unknown => Err(OperateError::Unknown(report.error.unwrap_or_default())),
            None => Err(refused(report.error.unwrap_or_default())),
        }
    }
}

pub(crate) fn refused(why: impl ToString) -> OperateError {
    OperateError::Refused(why.to_string())
}

pub(crate) async fn in_services<F: Future<Output = Result<OperateReply, OperateError>>>(
    ask: impl Fn(What) -> F,
    name: &str,
    arguments: String,
) -> Result<String, OperateError> {
    let idempotency_key = random_key().ok_or_else(|| refused("the random number generator failed"))?;
    let target = Some(Target::Key(String::new()));
    let call = OutsideCall { idempotency_key, name: name.into(), target, arguments, ..OutsideCall::default() };
    let request = What::Service(ServiceRequest { what: Some(service_request::What::Call(call)) });
    loop {
        let reply = ask(request.clone()).await?.service.unwrap_or_default();
        match reply.outcome() {
            ServiceOutcome::Done => return Ok(reply.body),
            ServiceOutcome::Running | ServiceOutcome::Queued | ServiceOutcome::Busy => sleep(ASK_EVERY).await,
            ServiceOutcome::Refused | ServiceOutcome::Invalid | ServiceOutcome::NotFound | ServiceOutcome::Failed => {
                return Err(refused(reply.body));
            }
        }
    }
}

/// The lists of all keepers, read as one.
pub(crate) struct Listing {
    keepers: BTreeSet<Keeper>,
    state: Option<KeptState>,
}

impl Listing {
    /// `None` if the game has no `App`, and so keeps no messages.
    pub(crate) fn of(nodes: &[&StatusReply], state: Option<KeptState>) -> Option<Self> {
        let count = |kept: KeptStatus| match state {
            Some(KeptState::Refused) => kept.refused,
            Some(KeptState::Retrying) => kept.retrying,
            Some(KeptState::Failed) => kept.failed,
            None => kept.refused + kept.retrying + kept.failed,
        };
        let mut replicas = nodes.iter().flat_map(|node| &node.groups);
        let groups = replicas.clone().filter(|it| it.kept.map(count) > Some(0)).map(|it| GroupId(it.group));
        let regions = groups.filter(|it| it.kind() == Some(GroupKind::Region)).map(|it| Keeper::Region(it.serial()));
        let services = nodes.iter().any(|node| node.service_groups > Some(0)).then_some(Keeper::Services);
        replicas.any(|it| !is_bare(it.behaviour)).then(|| Self { keepers: regions.chain(services).collect(), state })
    }

    /// Appends the page at `all.next`, or without that the first page.
    pub(crate) async fn extend<F: Future<Output = Result<OperateReply, OperateError>>>(
        &self,
        ask: impl Fn(What) -> F,
        all: &mut KeptPage,
    ) -> Result<(), OperateError> {
        let cursor = all.next.take().unwrap_or_default();
        let mut keepers = self.keepers.range(Keeper::of(&cursor)..);
        let Some(&keeper) = keepers.next() else { return Ok(()) };
        let after = cursor.strip_prefix(&keeper.start()).filter(|after| !after.is_empty());
        let page: KeptPage = keeper.run(ask, LIST, json!({ "after": after, "state": self.state }), "").await?;
        all.messages.extend(page.messages);
        all.dropped += if after.is_none() { page.dropped } else { 0 };
        all.next = page.next.map(|next| keeper.start() + &next).or_else(|| keepers.next().map(|next| next.start()));
        Ok(())
    }
}
