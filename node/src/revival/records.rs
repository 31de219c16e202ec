//! Changes the records of a restored keyed group before it runs.

use bytes::Bytes;
use marchland_proto::storage::DirectoryCounters;
use marchland_router_core::{Key, record_hash};
use marchland_storage::keyed::{Batch, KeyedStore};
use prost::Message;

pub(super) async fn counters(store: &impl KeyedStore) -> anyhow::Result<DirectoryCounters> {
    Ok(DirectoryCounters::decode(store.get(&Key::Counters.encode()).await?.unwrap_or_default())?)
}

/// Writes a record, or removes it if `value` is empty, and keeps the state hash right.
pub(super) async fn replace(store: &impl KeyedStore, key: &Key, value: Vec<u8>) -> anyhow::Result<()> {
    let key = key.encode();
    let old = store.get(&key).await?;
    let new = Some(Bytes::from(value)).filter(|value| !value.is_empty());
    let hash = |value: &Option<Bytes>| value.as_ref().map_or(0, |value| record_hash(&key, value));
    let mut counters = counters(store).await?;
    counters.state_hash = counters.state_hash.wrapping_sub(hash(&old)).wrapping_add(hash(&new));
    let writes = [(key, new), (Key::Counters.encode(), Some(counters.encode_to_vec().into()))];
    Ok(store.apply(Batch { writes: writes.into() }).await?)
}
