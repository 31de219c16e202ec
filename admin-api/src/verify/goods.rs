//! Has one replica of each group count its goods, and reports the balance of each asset.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use futures::future::try_join_all;
use futures::{StreamExt, TryStreamExt, stream};
use marchland_proto::cluster::GoodsCount;
use marchland_proto::goods::Balance;
use marchland_types::{CutNumber, GroupId, GroupKind, ReplicaId};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use super::collect::{ASKED_AT_ONCE, Survey, VerifyError};
use crate::Counts;

/// Each part takes a node a few reads of its disk, once its replica has reached the cut.
const PART_WITHIN: Duration = Duration::from_secs(10);

pub(crate) type Counted = Vec<(GroupId, GoodsCount)>;

/// A sum of amounts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum Total {
    /// It fits 64 bits.
    Number(u64),
    /// A larger one, in decimal digits.
    Digits(String),
}

impl From<u128> for Total {
    fn from(sum: u128) -> Self {
        sum.try_into().map_or_else(|_| Self::Digits(sum.to_string()), Self::Number)
    }
}

impl fmt::Display for Total {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(number) => number.fmt(f),
            Self::Digits(digits) => digits.fmt(f),
        }
    }
}

/// One currency, stack or kind of unique item.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AssetReport {
    /// Its id in the game's table, or `#` and the kind of items that are not in the table.
    pub asset: String,
    /// According to the ledger.
    pub minted: Total,
    /// According to the ledger.
    pub burned: Total,
    /// Counted on entities, online or not, and in services.
    pub held: Total,
    /// Counted in messages.
    pub in_flight: Total,
    /// Whether minted minus burned equals held plus in flight.
    pub balanced: bool,
    /// A rule that mints too much balances, but shows here.
    pub minted_by_cause: BTreeMap<String, Total>,
    /// They add up to `burned`.
    pub burned_by_cause: BTreeMap<String, Total>,
}

impl AssetReport {
    pub(super) fn new((asset, balance): (String, Balance)) -> Self {
        let totals = |sums: BTreeMap<String, u128>| sums.into_iter().map(|(cause, sum)| (cause, sum.into())).collect();
        Self {
            asset,
            minted: balance.minted.values().sum::<u128>().into(),
            burned: balance.burned.values().sum::<u128>().into(),
            held: balance.held.into(),
            in_flight: balance.in_flight.into(),
            balanced: balance.surplus() == 0,
            minted_by_cause: totals(balance.minted),
            burned_by_cause: totals(balance.burned),
        }
    }
}

/// A count of one cut. It is empty in a world without assets.
#[derive(Default)]
pub(crate) struct Counting {
    keyed: Vec<(GroupId, ReplicaId, Counts)>,
    regions: Vec<(GroupId, ReplicaId)>,
}

impl Counting {
    /// Must come before the cut is taken.
    pub(crate) async fn begin(survey: &Survey<'_>, cut: CutNumber) -> Result<Self, VerifyError> {
        let (mut keyed, mut regions) = (Vec::new(), Vec::new());
        let has_assets = survey.has_assets.values().any(|has| *has);
        for (group, described) in &survey.groups {
            if !has_assets {
                break;
            }
            let list = match group.kind() {
                Some(GroupKind::Region) => &mut regions,
                Some(GroupKind::Vault | GroupKind::Service) => &mut keyed,
                Some(GroupKind::Realm | GroupKind::Directory | GroupKind::Bench) | None => continue,
            };
            let able = described.replicas.iter().filter(|replica| survey.has_assets.contains_key(&replica.node()));
            match able.max_by_key(|it| (survey.is_healthy(*group, **it), it.node() != described.owner)) {
                Some(replica) => list.push((*group, *replica)),
                // The rolling upgrade that introduces assets has only just begun.
                None => return Ok(Self::default()),
            }
        }
        let keyed = try_join_all(keyed.into_iter().map(|(group, replica)| async move {
            survey.nodes[&replica.node()].count_goods(group, cut).await.map(|parts| (group, replica, parts))
        }));
        Ok(Self { keyed: keyed.await?, regions })
    }

    /// `reach` ends when all replicas have reached the cut. Parts are read meanwhile, because unread ones would block
    /// its replies on the same connection.
    pub(crate) async fn finish<T>(
        self,
        survey: &Survey<'_>,
        cut: CutNumber,
        reach: impl Future<Output = Result<T, VerifyError>>,
    ) -> Result<(T, Counted), VerifyError> {
        let keyed = try_join_all(self.keyed.into_iter().map(|(group, replica, parts)| receive(group, replica, parts)));
        let regions = stream::iter(self.regions).map(|(group, replica)| async move {
            receive(group, replica, survey.nodes[&replica.node()].count_goods(group, cut).await?).await
        });
        let regions = async { Ok((reach.await?, regions.buffered(ASKED_AT_ONCE).try_concat().await?)) };
        let (keyed, (reached, regions)) = tokio::try_join!(keyed, regions)?;
        Ok((reached, keyed.into_iter().flatten().chain(regions).collect()))
    }
}

async fn receive(group: GroupId, replica: ReplicaId, mut parts: Counts) -> Result<Counted, VerifyError> {
    let failed =
        |why: &str| VerifyError::NoReplica { group, replica, reason: format!("cannot count its goods: {why}") };
    let mut counted = Vec::new();
    loop {
        let part = timeout(PART_WITHIN, parts.try_next()).await.map_err(|_| failed("timed out"))?;
        match part.map_err(|status| failed(status.message()))? {
            Some(part) => counted.push((group, part)),
            None => return Ok(counted),
        }
    }
}
