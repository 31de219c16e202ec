//! Revokes the sessions that were on their way to a region when the backup was taken.
//!
//! A sign-in travels from the directory to a region, through a vault if the character was offline. Regions revoke all
//! other sessions themselves, with the entry that begins the era.

use bytes::Bytes;
use marchland_proto::storage::DirectoryCharacter;
use marchland_region_core::revoke_sessions_in;
use marchland_router_core::Key;
use marchland_storage::keyed::KeyedStore;
use marchland_types::{CharacterId, GroupId};
use prost::Message;

use super::records::replace;

const RECORDS_AT_ONCE: usize = 1024;

/// Changes the records of a restored directory or vault.
pub(super) async fn revoke(store: &impl KeyedStore) -> anyhow::Result<()> {
    rewrite_all(store, &Key::Posted(GroupId(0), 0), revoke_sessions_in).await?;
    rewrite_all(store, &Key::Character(CharacterId(0)), |character: &mut DirectoryCharacter| {
        if let Some(admit) = &mut character.waiting {
            admit.secret_hash.clear();
        }
    })
    .await?;
    Ok(store.persist().await?)
}

/// Changes every record whose key is of the same kind as `kind`.
async fn rewrite_all<M: Message + Default + Clone + PartialEq>(
    store: &impl KeyedStore,
    kind: &Key,
    change: impl Fn(&mut M),
) -> anyhow::Result<()> {
    let (mut from, to) = Key::range(kind.ordinal());
    loop {
        let records = store.range(&from, &to, RECORDS_AT_ONCE).await?;
        let Some((last, _)) = records.last() else { return Ok(()) };
        from = Bytes::from([&last[..], &[0]].concat());
        for (key, value) in records {
            let before = M::decode(value)?;
            let mut after = before.clone();
            change(&mut after);
            if after != before {
                replace(store, &Key::decode(&key)?, after.encode_to_vec()).await?;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use marchland_proto::storage::channel_message::Body;
    use marchland_proto::storage::{Admit, ChannelMessage, Moved, Withdraw};
    use marchland_storage::keyed::KeyedNode;

    use super::*;
    use crate::revival::records::counters;
    use crate::seams::{Production, Seams};

    /// More sign-ins than one read returns, in each place where one can wait.
    async fn fill(store: &impl KeyedStore, secret_hash: &'static [u8]) {
        let admit = Admit { character: 7, epoch: 2, secret_hash: Bytes::from_static(secret_hash), ..Admit::default() };
        let message = |body| ChannelMessage { body: Some(body), ..ChannelMessage::default() };
        let messages = [
            message(Body::Admit(admit.clone())),
            message(Body::Withdraw(Withdraw { to_group: 3, admit: Some(admit.clone()) })),
            message(Body::Moved(Box::new(Moved {
                character: 7,
                message: Some(Box::new(message(Body::Admit(admit.clone())))),
            }))),
        ];
        for (seq, message) in (1..=RECORDS_AT_ONCE as u64 + 3).zip(messages.iter().cycle()) {
            replace(store, &Key::Posted(GroupId(3), seq), message.encode_to_vec()).await.unwrap();
        }
        let character = DirectoryCharacter { character: 7, waiting: Some(admit), ..DirectoryCharacter::default() };
        replace(store, &Key::Character(CharacterId(7)), character.encode_to_vec()).await.unwrap();
    }

    #[tokio::test]
    async fn sign_ins_on_their_way_lose_only_their_secret() {
        let folder = tempfile::tempdir().unwrap();
        let seams = Production::start().unwrap();
        let keyed = seams.open_keyed(&folder.path().join("keyed"), Default::default()).await.unwrap();
        let [restored, expected] =
            [1, 2].map(|world| keyed.namespace(GroupId::directory(marchland_types::WorldId(world))));
        fill(&restored, b"the hash of a secret").await;
        fill(&expected, b"").await;
        revoke(&restored).await.unwrap();
        assert_eq!(counters(&restored).await.unwrap().state_hash, counters(&expected).await.unwrap().state_hash);
    }
}
