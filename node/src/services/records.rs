//! Reads a group's records. After a split, it hides those that the child has taken until they are deleted.

use bytes::Bytes;
use marchland_proto::storage::{ServiceSplit, SplitPhase};
use marchland_region_core::service::{Pairs, Share};
use marchland_router::ReadError;

use super::Leader;
use crate::seams::Seams;

/// While records are hidden, a smaller read would often find only those.
const PAGE_MIN: usize = 64;

/// The first key after this one.
pub(super) fn after(key: &Bytes) -> Bytes {
    [&key[..], &[0]].concat().into()
}

impl<S: Seams> Leader<S> {
    fn visible(&self, split: &ServiceSplit, key: &[u8], value: Bytes) -> Option<Bytes> {
        match self.services() {
            Ok(services) if split.phase() == SplitPhase::Deleting => Share::of_parent(split).of(services, key, value),
            Ok(_) | Err(_) => Some(value),
        }
    }

    pub(super) async fn get(&self, split: &ServiceSplit, key: &Bytes) -> Result<Option<Bytes>, ReadError> {
        Ok(self.group.get(key).await?.and_then(|value| self.visible(split, key, value)))
    }

    pub(super) async fn get_many(&self, split: &ServiceSplit, keys: &[Bytes]) -> Result<Vec<Option<Bytes>>, ReadError> {
        let values = self.group.get_many(keys.to_vec()).await?;
        Ok(keys.iter().zip(values).map(|(key, value)| self.visible(split, key, value?)).collect())
    }

    pub(super) async fn range(
        &self,
        split: &ServiceSplit,
        keys: std::ops::Range<&Bytes>,
        limit: usize,
    ) -> Result<Pairs, ReadError> {
        if split.phase() != SplitPhase::Deleting {
            return self.group.range(keys.start, keys.end, limit).await;
        }
        let mut found = Pairs::new();
        let mut next = Some(keys.start.clone());
        let page_size = limit.max(PAGE_MIN);
        while let Some(from) = next
            && found.len() < limit
        {
            let page = self.group.range(&from, keys.end, page_size).await?;
            next = page.get(page_size - 1).map(|(key, _)| after(key));
            let own = page.into_iter().filter_map(|(key, value)| self.visible(split, &key, value).map(|it| (key, it)));
            found.extend(own.take(limit - found.len()));
        }
        Ok(found)
    }
}
