//! Collects the parts of a query from the leaders of regions and service groups. A group that does not answer in time
//! is named in the page.

use std::time::Duration;

use futures::future::join_all;
use marchland_proto::cluster::service_request::What;
use marchland_proto::cluster::{InstanceLookup, KeyQuery, OperateReply, ServiceOutcome, ServiceReply};
use marchland_proto::codes::Code;
use marchland_region_core::{Inspector, Packed};
use marchland_types::NodeId;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout_at};

use super::condition::Condition;
use super::part::{Part, make_exact};
use super::query::{Failure, Page, Query, Subject, Unanswered};
use super::scan::{Scan, types};
use crate::Answer;
use crate::operator::refuse;

/// Less than a tool waits for a node.
const ANSWER_WITHIN: Duration = Duration::from_secs(3);
/// After this time, a page of keys ends even if it is not full.
const SEARCH_FOR: Duration = Duration::from_secs(1);
/// Each holds a view of a region while it waits for its scan.
const REGIONS_AT_ONCE: usize = 32;
/// The name of the main map.
const WORLD: &str = "world";

/// What an operator's node passes to its own [`answer`].
#[derive(Serialize, Deserialize)]
pub(super) struct Request {
    pub(super) query: Query,
    pub(super) is_admin: bool,
}

/// A region, and the node to ask about it.
#[derive(Clone, Copy, Debug)]
pub struct RegionLeader {
    /// Its number.
    pub region: u32,
    /// `None` if no node leads it.
    pub node: Option<NodeId>,
    /// Whether it hosts instances, and is not on the main map.
    pub is_pooled: bool,
}

/// Work that needs the game's types.
pub type TypesJob = Box<dyn FnOnce(&Inspector<'_>) -> String + Send>;

/// How a node reaches the groups of its world. Errors are for people.
pub trait Sources: Sync {
    /// The node's clock.
    fn now_ms(&self) -> u64;
    /// Every region, by number.
    fn regions(&self) -> Answer<'_, Result<Vec<RegionLeader>, String>>;
    /// Has a node run [`scan_region`](super::scan_region).
    fn scan(&self, node: NodeId, region: u32, request: String) -> Answer<'_, Result<String, String>>;
    /// 0 if the game has no services.
    fn service_groups(&self) -> u32;
    /// Asks the leader of a service group.
    fn ask_service(&self, request: What) -> Answer<'_, Result<ServiceReply, String>>;
    /// Runs a job where it delays no tick.
    fn with_types(&self, job: TypesJob) -> Answer<'_, Result<String, String>>;
}

/// Answers an operator whose role was checked. It takes at most three seconds.
pub async fn answer(sources: &dyn Sources, request: &str) -> OperateReply {
    let page = match serde_json::from_str(request) {
        Ok(Request { query, is_admin }) => {
            Gathering { sources, query, is_admin, began: Instant::now(), unanswered: Vec::new() }.page().await
        }
        Err(error) => Err(Failure::Malformed(error.to_string())),
    };
    match page {
        Ok(page) => OperateReply { inspected: json!(page).to_string(), ..OperateReply::default() },
        Err(Failure::Malformed(why)) => refuse(Code::Malformed, why),
        Err(Failure::NotFound(why)) => refuse(Code::Refused, why),
        Err(Failure::Forbidden(why)) => refuse(Code::Forbidden, why),
        Err(Failure::Unavailable(why)) => refuse(Code::Unavailable, why),
    }
}

/// An instance, as the registry knows it.
#[derive(Deserialize)]
struct Located {
    map: String,
    serial: Option<u64>,
    /// 0 if it has none.
    #[serde(default)]
    region: u32,
    /// In hex.
    packed: Option<String>,
}

struct Gathering<'a> {
    sources: &'a dyn Sources,
    query: Query,
    is_admin: bool,
    began: Instant,
    unanswered: Vec<Unanswered>,
}

fn read<T: DeserializeOwned>(json: &str) -> Result<T, Failure> {
    serde_json::from_str(json).map_err(|_| Failure::Unavailable("its node runs another release".into()))
}

impl Gathering<'_> {
    async fn page(mut self) -> Result<Page, Failure> {
        self.query.check()?;
        let Part { mut items, through, .. } = match self.query.subject {
            Subject::Entities | Subject::Resources => self.in_regions().await?,
            Subject::Keys => self.in_services().await?,
            Subject::Types => self.with_types(Box::new(|it| json!(Ok::<_, Failure>(types(it))).to_string())).await?,
            Subject::Services if self.sources.service_groups() == 0 => Part::default(),
            Subject::Services => self.ask_service(What::Keys(KeyQuery { group: 1, ..KeyQuery::default() })).await?,
        };
        if let Some(id) = &self.query.id {
            match &self.query.service {
                // It is in only one group.
                _ if !items.is_empty() => self.unanswered.clear(),
                _ if !self.unanswered.is_empty() => {}
                Some(service) => return Err(Failure::NotFound(format!("{service} stores nothing for the key {id:?}"))),
                None => {
                    return Err(Failure::NotFound(format!(
                        "there is no entity {id}: it has despawned, signed out, or is in a parked instance"
                    )));
                }
            }
        }
        items.iter_mut().for_each(make_exact);
        Ok(Page { items, next: through, unanswered: self.unanswered })
    }

    async fn in_time<T>(&self, answer: Answer<'_, Result<T, String>>) -> Result<T, Failure> {
        let answer = timeout_at(self.began + ANSWER_WITHIN, answer).await;
        answer.unwrap_or_else(|_| Err("it has not answered in time".into())).map_err(Failure::Unavailable)
    }

    async fn with_types(&self, job: TypesJob) -> Result<Part, Failure> {
        read::<Result<Part, Failure>>(&self.in_time(self.sources.with_types(job)).await?)?
    }

    async fn ask_service<T: DeserializeOwned>(&self, request: What) -> Result<T, Failure> {
        if self.sources.service_groups() == 0 {
            return Err(Failure::Malformed("the game has no services, instances or further maps".into()));
        }
        let reply = self.in_time(self.sources.ask_service(request)).await?;
        match reply.outcome() {
            ServiceOutcome::Done => read(&reply.body),
            ServiceOutcome::Invalid => Err(Failure::Malformed(reply.body)),
            _ => Err(Failure::Unavailable(reply.body)),
        }
    }

    /// Returns `None` for a group that is unavailable, and names it in the page.
    fn note(&mut self, group: String, answer: Result<Part, Failure>) -> Result<Option<Part>, Failure> {
        match answer {
            Err(Failure::Unavailable(reason)) => {
                self.unanswered.push(Unanswered { group, reason });
                Ok(None)
            }
            answer => answer.map(Some),
        }
    }

    async fn in_regions(&mut self) -> Result<Part, Failure> {
        let mut scan = Scan { query: self.query.clone(), serial: None, now_ms: self.sources.now_ms() };
        let Query { map, instance, template, .. } = self.query.clone();
        let further_map = map.clone().filter(|map| map != WORLD);
        let mut only = self.query.region;
        if let Some(id) = further_map.clone().or(instance) {
            let lookup = InstanceLookup { id, template: further_map.or(template) };
            let Located { map, serial, region, packed } = self.ask_service(What::Instance(lookup)).await?;
            if region == 0 {
                return self.in_parked(scan, map, packed).await;
            }
            only = Some(region);
            scan.serial = serial;
        }

        let mut regions = self.in_time(self.sources.regions()).await?;
        if let Some(only) = only {
            regions.retain(|it| it.region == only);
            if regions.is_empty() {
                return Err(Failure::NotFound(format!("there is no region {only}")));
            }
        } else if map.is_some() || self.query.area.is_some() {
            regions.retain(|it| !it.is_pooled);
        }
        let mut parts = Vec::new();
        if self.query.subject == Subject::Resources {
            let after = self.query.after_number()?;
            regions.retain(|it| Some(u64::from(it.region)) > after);
            if regions.len() > self.query.limit() {
                regions.truncate(self.query.limit());
                parts.push(Part { through: regions.last().map(|it| it.region.to_string()), ..Part::default() });
            }
        }

        let first = self.scan_all(&scan, regions).await?;
        // The regions are not read at one moment. Both readings of a receiver count, because by the second, another
        // entity may have left it for a region that was read earlier.
        let is_behind = |(own, part): &&(RegionLeader, Part)| {
            first.iter().any(|(sender, sent)| part.is_behind(own.region, sender.region, sent))
        };
        let behind = Vec::from_iter(first.iter().filter(is_behind).map(|(region, _)| *region));
        let second = self.scan_all(&scan, behind).await?;
        parts.extend(second.into_iter().chain(first).map(|(_, part)| part));
        Ok(Part::join(parts, self.query.limit()))
    }

    async fn in_parked(&self, scan: Scan, map: String, packed: Option<String>) -> Result<Part, Failure> {
        let unreadable = || Failure::Unavailable("the parked instance cannot be read".into());
        let packed = match packed {
            Some(text) => hex::decode(text).ok().and_then(|bytes| Packed::take(&bytes).ok()).ok_or_else(unreadable)?,
            None => Packed::default(),
        };
        let part = self.with_types(Box::new(move |it| json!(scan.parked(it, &map, packed)).to_string())).await?;
        Ok(Part::join(vec![part], self.query.limit()))
    }

    async fn scan_all(
        &mut self,
        scan: &Scan,
        regions: Vec<RegionLeader>,
    ) -> Result<Vec<(RegionLeader, Part)>, Failure> {
        let (request, turns) = (json!(scan).to_string(), Semaphore::new(REGIONS_AT_ONCE));
        let answers = join_all(regions.iter().map(|region| self.scan_one(*region, &request, &turns))).await;
        let mut parts = Vec::new();
        for (region, answer) in regions.into_iter().zip(answers) {
            parts.extend(self.note(format!("region {}", region.region), answer)?.map(|part| (region, part)));
        }
        Ok(parts)
    }

    async fn scan_one(&self, region: RegionLeader, request: &str, turns: &Semaphore) -> Result<Part, Failure> {
        let node = region.node.ok_or_else(|| Failure::Unavailable("it has no leader: see `health`".into()))?;
        let _turn = turns.acquire().await;
        read::<Result<Part, Failure>>(&self.in_time(self.sources.scan(node, region.region, request.into())).await?)?
    }

    async fn in_services(&mut self) -> Result<Part, Failure> {
        let conditions = self.query.conditions.iter().map(|text| Condition::parse(text));
        let conditions = conditions.collect::<Result<Vec<_>, _>>()?;
        let mut found = Part { through: self.query.after.clone(), ..Part::default() };
        loop {
            let mut parts = self.ask_groups(found.through.take()).await?;
            if let Some(Part { shape, is_internal, .. }) = parts.first() {
                // They hold players' letters, kept messages, and the results of operators' commands.
                if *is_internal && !self.is_admin {
                    return Err(Failure::Forbidden("the framework's own services require the admin role".into()));
                }
                conditions.iter().try_for_each(|condition| condition.check(shape, 0))?;
            }
            for part in &mut parts {
                part.items.retain(|key| conditions.iter().all(|condition| condition.holds(&key["state"], 0)));
            }
            if self.query.id.is_some() {
                return Ok(parts.into_iter().find(|part| !part.items.is_empty()).unwrap_or_default());
            }
            parts.push(found);
            found = Part::join(parts, self.query.limit());
            let is_full = found.items.len() == self.query.limit();
            if is_full || found.through.is_none() || !self.unanswered.is_empty() || self.began.elapsed() > SEARCH_FOR {
                return Ok(found);
            }
        }
    }

    async fn ask_groups(&mut self, after: Option<String>) -> Result<Vec<Part>, Failure> {
        let (service, limit) = (self.query.service.clone().unwrap_or_default(), self.query.limit() as u32);
        let query = KeyQuery { group: 0, service, key: self.query.id.clone(), after, limit };
        let mut groups = 1..=self.sources.service_groups().max(1);
        let mut parts = Vec::new();
        while !groups.is_empty() {
            let ask = |group| self.ask_service::<Part>(What::Keys(KeyQuery { group, ..query.clone() }));
            let answers = join_all(groups.clone().map(ask)).await;
            for (group, answer) in groups.clone().zip(answers) {
                parts.extend(self.note(format!("service group {group}"), answer)?);
            }
            // During a split, a parent hands keys over before this node counts the child.
            groups = groups.end() + 1..=parts.iter().map(|part| part.groups).max().unwrap_or(0);
        }
        Ok(parts)
    }
}
