//! The arguments of a service's handler, as a node keeps them after a failure.
//!
//! A group's log has only effects. But a run is a pure function of these arguments, so they are enough for a replay.

use bytes::Bytes;
use marchland_proto::cluster::ServiceRequest;
use marchland_proto::storage::{KeptJob, KeptPair, KeptRange, KeptRead, kept_job, kept_read};
use marchland_region_core::service::{Conditions, Job, Pairs, Query, Reads};
use marchland_types::{CharacterId, Era, GroupId};
use prost::Message;

/// All that [`Services::run`](marchland_region_core::service::Services::run) is given.
#[derive(Debug)]
pub struct JobRun {
    /// A message, a timer, a request or news.
    pub job: Job,
    /// They include the time.
    pub conditions: Conditions,
    /// They include the random key.
    pub reads: Reads,
}

fn pair(key: &Bytes, value: &Bytes) -> KeptPair {
    KeptPair { key: key.clone(), value: value.clone() }
}

fn to_kept_read((query, answer): (&Query, &Pairs)) -> KeptRead {
    let query = match query.clone() {
        Query::Get(key) => kept_read::Query::Key(key),
        Query::Range(start, end, limit) => kept_read::Query::Range(KeptRange { start, end, limit: limit as u64 }),
        Query::Named(name) => kept_read::Query::Named(name),
        Query::Character(id) => kept_read::Query::Character(id.0),
        Query::Standing(id) => kept_read::Query::Standing(id.0),
        Query::Region(id) => kept_read::Query::Region(id.0),
        Query::Random => kept_read::Query::Random(true),
    };
    KeptRead { query: Some(query), answer: answer.iter().map(|(key, value)| pair(key, value)).collect() }
}

fn from_kept_read(KeptRead { query, answer }: KeptRead) -> Option<(Query, Pairs)> {
    let query = match query? {
        kept_read::Query::Key(key) => Query::Get(key),
        kept_read::Query::Range(KeptRange { start, end, limit }) => Query::Range(start, end, limit as usize),
        kept_read::Query::Named(name) => Query::Named(name),
        kept_read::Query::Character(id) => Query::Character(CharacterId(id)),
        kept_read::Query::Standing(id) => Query::Standing(CharacterId(id)),
        kept_read::Query::Region(id) => Query::Region(CharacterId(id)),
        kept_read::Query::Random(_) => Query::Random,
    };
    Some((query, answer.into_iter().map(|KeptPair { key, value }| (key, value)).collect()))
}

impl JobRun {
    /// It leaves out that the handler was abandoned, because a replay must run it.
    pub(crate) fn to_kept(&self) -> KeptJob {
        let Conditions { groups, era, now_ms, ref congested, world: _, group: _, is_abandoned: _ } = self.conditions;
        let what = match &self.job {
            Job::Message(body) => kept_job::What::Message(body.clone()),
            Job::Timer(key, value) => kept_job::What::Timer(pair(key, value)),
            Job::Request(request) => kept_job::What::Request(request.encode_to_vec().into()),
            Job::News(_, news) => kept_job::What::News(news.clone()),
        };
        KeptJob {
            what: Some(what),
            groups,
            era: era.0,
            now_ms,
            congested: congested.iter().map(|group| group.0).collect(),
            reads: self.reads.iter().map(to_kept_read).collect(),
        }
    }

    /// `None` if it has a kind of job or query that this version does not know.
    #[must_use]
    pub fn from_kept(group: GroupId, KeptJob { what, groups, era, now_ms, congested, reads }: KeptJob) -> Option<Self> {
        let job = match what? {
            kept_job::What::Message(body) => Job::Message(body),
            kept_job::What::Timer(KeptPair { key, value }) => Job::Timer(key, value),
            kept_job::What::Request(request) => Job::Request(ServiceRequest::decode(request).ok()?),
            kept_job::What::News(news) => Job::News(group, news),
        };
        let conditions = Conditions {
            world: group.world(),
            group: group.serial(),
            groups,
            era: Era(era),
            now_ms,
            congested: congested.into_iter().map(GroupId).collect(),
            is_abandoned: false,
        };
        Some(Self { job, conditions, reads: reads.into_iter().map(from_kept_read).collect::<Option<_>>()? })
    }
}

#[cfg(test)]
mod tests {
    use marchland_proto::cluster::{CharacterExport, service_request};
    use marchland_proto::storage::CharacterNews;
    use marchland_types::WorldId;

    use super::*;

    #[test]
    fn every_kind_of_job_and_query_is_kept() {
        let (group, id) = (GroupId::service(WorldId(3), 2), CharacterId(7));
        let queries = [
            Query::Get("key".into()),
            Query::Range("a".into(), "b".into(), 5),
            Query::Named("Ada".into()),
            Query::Character(id),
            Query::Standing(id),
            Query::Region(id),
            Query::Random,
        ];
        let reads = Reads::from(queries.map(|query| (query.clone(), vec![(format!("{query:?}").into(), "v".into())])));
        let conditions = Conditions {
            world: WorldId(3),
            group: 2,
            groups: 6,
            era: Era(8),
            now_ms: 9,
            congested: [group].into(),
            is_abandoned: false,
        };
        let export = service_request::What::Export(CharacterExport { character: 7, ..CharacterExport::default() });
        for job in [
            Job::Message("mail".into()),
            Job::Timer("due".into(), "mail".into()),
            Job::Request(ServiceRequest { what: Some(export) }),
            Job::News(group, CharacterNews { character: 7, ..CharacterNews::default() }),
        ] {
            let run = JobRun { job, conditions: conditions.clone(), reads: reads.clone() };
            assert_eq!(format!("{:?}", JobRun::from_kept(group, run.to_kept()).unwrap()), format!("{run:?}"));
        }
    }
}
