//! A service group: records, and channels to regions and other service groups.
//!
//! Only the leader runs the game's handlers. It proposes their results as numbered batches, and replicas store them
//! without knowing what they mean. A batch is computed from the state after the previous one, so it is applied only if
//! its number is the next. That makes a repeated or outdated proposal harmless.
//!
//! A group always takes the messages that arrive, and its outboxes have no limit here. Two full groups would otherwise
//! wait for each other forever. The leader refuses new work for a receiver whose outbox is long.

use std::collections::BTreeMap;

use bytes::Bytes;
use marchland_proto::codes::Code;
use marchland_proto::storage::channel_message::Body as Posted;
use marchland_proto::storage::service_entry::Body;
use marchland_proto::storage::{
    ChannelAck, ServiceBatch, ServiceEntry, ServicePost, ServiceProgress, ServiceWrite, VaultAnswer,
};
use marchland_types::{CutNumber, GroupId, LogIndex, MapEpoch};
use prost::Message;

use crate::group::post::post_all;
use crate::group::{Abort, ApplyFault, NotApplied, Transition, ack, check_format, cut, refuse, run};
use crate::keys::Key;
use crate::records::KEYED_FORMAT;
use crate::txn::{Read, Sender, Txn};

/// Applies one committed entry of the service group `own`.
pub fn apply_service(
    view: &dyn Read,
    own: GroupId,
    index: LogIndex,
    entry: &[u8],
) -> Result<Transition<VaultAnswer>, NotApplied> {
    let malformed = |error: prost::DecodeError| ApplyFault::Malformed { index, reason: error.to_string() };
    let entry = ServiceEntry::decode(entry).map_err(malformed).map_err(NotApplied::Fault)?;
    check_format(index, entry.format, entry.body.is_some()).map_err(NotApplied::Fault)?;
    let handle = |txn: &mut Txn<'_>| {
        txn.sender = Some(Sender { group: own, map_epoch: MapEpoch(0) });
        match entry.body {
            Some(Body::Batch(batch)) => store(txn, batch)?,
            Some(Body::Ack(ack)) => drop(ack::take(txn, ack, |_, _, _| Ok(()))?),
            Some(Body::Cut(order)) => drop(cut::ordered(txn, order)?),
            None => return refuse(Code::Malformed, "no body"),
        }
        Ok(VaultAnswer { cut: txn.counters.cut, ..VaultAnswer::default() })
    };
    let refused = |code: Code, reason| VaultAnswer { code: code as u32, reason, ..VaultAnswer::default() };
    run((view, index, entry.now_ms), &[], handle, refused)
}

/// An entry of the current format.
#[must_use]
pub fn encode_service_entry(now_ms: u64, body: Body) -> Bytes {
    ServiceEntry { format: KEYED_FORMAT, now_ms, body: Some(body) }.encode_to_vec().into()
}

fn store(txn: &mut Txn<'_>, batch: ServiceBatch) -> Result<(), Abort> {
    let mut posts = BTreeMap::<_, Vec<_>>::new();
    for ServicePost { to_group, message } in batch.posts {
        posts.entry(to_group).or_default().push(Posted::Game(message.unwrap_or_default()));
    }
    let partners = batch.taken.iter().chain(&batch.acks).map(|ack| ack.from_group).chain(posts.keys().copied());
    // The state hash needs their old values.
    let written = batch.writes.iter().map(|write| Key::Service(write.key.clone()));
    txn.want(partners.map(|group| Key::Channel(GroupId(group))).chain(written).chain([Key::Progress, Key::Channels]))?;
    let (last, new) = (txn.message::<ServiceProgress>(&Key::Progress)?.unwrap_or_default(), batch.progress);
    let Some(new) = new.filter(|new| new.batch == last.batch + 1 && new.rules_epoch >= last.rules_epoch) else {
        return refuse(Code::Gap, format!("{new:?} does not follow {last:?}"));
    };
    cut::take(txn, CutNumber(batch.cut))?;
    // They can bring a cut, which must have nothing of this batch.
    trim(txn, batch.acks)?;
    txn.put(&Key::Progress, &new);
    for taken in batch.taken {
        let mut channel = txn.channel(GroupId(taken.from_group))?;
        channel.taken_seq = taken.seq;
        txn.put_channel(&channel)?;
    }
    for ServiceWrite { key, value } in batch.writes {
        match value {
            Some(value) => txn.put_bytes(&Key::Service(key), value),
            None => txn.remove(&Key::Service(key)),
        }
    }
    posts.into_iter().try_for_each(|(to, bodies)| post_all(txn, GroupId(to), usize::MAX, bodies))
}

fn trim(txn: &mut Txn<'_>, acks: Vec<ChannelAck>) -> Result<(), Abort> {
    // All are read at once, because each missing read repeats the whole entry.
    let mut messages = Vec::new();
    for ack in &acks {
        let to = GroupId(ack.from_group);
        let channel = txn.channel(to)?;
        messages.extend((channel.acked_seq + 1..=ack.seq.min(channel.posted_seq)).map(|seq| Key::Posted(to, seq)));
    }
    txn.want(messages)?;
    acks.into_iter().try_for_each(|ack| ack::take(txn, ack, |_, _, _| Ok(())).map(drop))
}

#[cfg(test)]
mod tests {
    use marchland_proto::storage::{ChannelMessage, DirectoryCut};
    use marchland_types::{RegionId, WorldId};

    use super::*;

    const OWN: GroupId = GroupId::service(WorldId(1), 1);
    const REGION: GroupId = GroupId::region(WorldId(1), RegionId(1));

    fn batch([batch, rules_epoch, cut]: [u64; 3], value: &'static str) -> ServiceBatch {
        ServiceBatch {
            progress: Some(ServiceProgress { batch, rules_epoch }),
            cut,
            taken: vec![ChannelAck { from_group: REGION.0, seq: batch, cut: 0 }],
            writes: vec![ServiceWrite { key: "key".into(), value: Some(value.into()) }],
            posts: vec![ServicePost { to_group: REGION.0, message: None }],
            acks: Vec::new(),
        }
    }

    fn apply(state: &mut BTreeMap<Bytes, Bytes>, numbers: [u64; 3], value: &'static str) -> bool {
        commit(state, batch(numbers, value))
    }

    fn commit(state: &mut BTreeMap<Bytes, Bytes>, batch: ServiceBatch) -> bool {
        let done = apply_service(state, OWN, LogIndex(1), &encode_service_entry(0, Body::Batch(batch))).unwrap();
        for (key, value) in done.writes {
            match value {
                Some(value) => state.insert(key, value),
                None => state.remove(&key),
            };
        }
        done.answer.code == 0
    }

    #[test]
    fn only_the_next_batch_of_current_rules_is_applied() {
        let state = &mut BTreeMap::new();
        assert!(apply(state, [1, 2, 0], "first"));
        assert!(!apply(state, [1, 2, 0], "repeated"));
        assert!(!apply(state, [3, 2, 0], "after a gap"));
        assert!(!apply(state, [2, 1, 0], "by earlier rules"));
        assert_eq!(state[&Key::Service("key".into()).encode()], "first");
        assert!(!state.contains_key(&Key::Posted(REGION, 2).encode()));
        assert!(apply(state, [2, 3, 0], "second"));
    }

    #[test]
    fn a_batch_comes_after_the_cut_of_its_messages() {
        let state = &mut BTreeMap::new();
        assert!(apply(state, [1, 1, 0], "before") && apply(state, [2, 1, 5], "after"));
        let cut = DirectoryCut::decode(state[&Key::Cut(CutNumber(5)).encode()].clone()).unwrap();
        assert_eq!((cut.channels[0].taken_seq, cut.channels[0].posted_seq), (1, 1));
        assert_eq!(ChannelMessage::decode(state[&Key::Posted(REGION, 2).encode()].clone()).unwrap().cut, 5);
    }

    #[test]
    fn a_batch_trims_after_the_cut_of_its_acknowledgements() {
        let state = &mut BTreeMap::new();
        assert!(apply(state, [1, 1, 0], "first") && apply(state, [2, 1, 0], "second"));
        let acks = vec![ChannelAck { from_group: REGION.0, seq: 1, cut: 5 }];
        assert!(commit(state, ServiceBatch { acks: acks.clone(), ..batch([3, 1, 0], "third") }));
        // An entry of its own may have brought the same acknowledgement first.
        assert!(commit(state, ServiceBatch { acks, ..batch([4, 1, 0], "fourth") }));
        let is_posted = [1, 2, 3, 4].map(|seq| state.contains_key(&Key::Posted(REGION, seq).encode()));
        assert_eq!(is_posted, [false, true, true, true]);
        let cut = DirectoryCut::decode(state[&Key::Cut(CutNumber(5)).encode()].clone()).unwrap();
        assert_eq!((cut.channels[0].acked_seq, cut.channels[0].posted_seq, cut.channels[0].taken_seq), (0, 2, 2));
    }
}
