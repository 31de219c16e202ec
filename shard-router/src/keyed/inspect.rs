//! What a keyed group held at a cut.
//!
//! Records are read page by page while entries are still applied. Changes after the cut are in an undo list, which is
//! read last ([`VaultAtCut`]). So the result is exact and blocks nothing. The current state has no such list, and is
//! read again if anything was applied meanwhile.

use bytes::Bytes;
use marchland_proto::cluster::{
    ChangeMapReply, ChangeMapRequest, InspectCode, InspectReply, SeedCharactersReply, SeedCharactersRequest, Sent,
    TakeCutReply,
};
use marchland_proto::codes::Code;
use marchland_proto::storage::{ChannelMessage, DirectoryCharacter, DirectoryCut};
use marchland_raft::BoxFuture;
use marchland_router_core::{Key, VaultAtCut, taken_at};
use marchland_storage::keyed::KeyedStore;
use marchland_types::{CharacterId, CutNumber, GroupId};

use crate::keyed::indexes::{self, Tally};
use crate::keyed::orders::OrderError;
use crate::keyed::records::{ReadError, Records};

/// How often the state of now is read before that is given up.
const TRIES: usize = 8;

/// A keyed group's replica, as `verify` and backups see it.
pub trait Audited: Send + Sync + 'static {
    /// Takes a cut, or (0) the next one; the reply names the highest that has been taken. Leaders only.
    fn take_cut(&self, number: CutNumber) -> BoxFuture<'_, TakeCutReply>;

    /// The highest cut that this replica has taken; 0 if its records cannot be read.
    fn last_cut(&self) -> BoxFuture<'_, CutNumber>;

    /// What stood at a cut, or (0) stands now.
    fn inspect(&self, cut: CutNumber) -> BoxFuture<'_, InspectReply>;

    /// The same without reading all records, so the lists may be missing.
    fn inspect_hash(&self, cut: CutNumber) -> BoxFuture<'_, InspectReply> {
        self.inspect(cut)
    }

    /// Does its part of making many characters, each with this record. Leaders only.
    fn seed(&self, request: SeedCharactersRequest, record: Bytes) -> BoxFuture<'_, SeedCharactersReply>;

    /// Tells the region map, or gives the regions other rectangles. A directory's leader only; others have no map.
    fn change_map(&self, _request: ChangeMapRequest) -> BoxFuture<'_, ChangeMapReply> {
        let reason = "only a directory has a map".to_owned();
        let reply = ChangeMapReply { code: Code::Refused as u32, reason, ..ChangeMapReply::default() };
        Box::pin(std::future::ready(reply))
    }
}

/// The reply to a seed for an order without an answer.
pub(crate) fn not_seeded(error: &OrderError) -> SeedCharactersReply {
    let (code, leader) = error.reply();
    SeedCharactersReply { code: code as u32, reason: error.to_string(), leader, ..SeedCharactersReply::default() }
}

/// Why there is no state to tell.
enum Failed {
    Code(InspectCode, String),
    Read(ReadError),
}

impl From<ReadError> for Failed {
    fn from(error: ReadError) -> Self {
        Self::Read(error)
    }
}

/// Of a directory. No character and no item is in it: those that it names must be somewhere, for it had been told
/// where.
pub(crate) async fn directory<K: KeyedStore>(id: GroupId, records: &Records<K>, cut: CutNumber) -> InspectReply {
    let told = async {
        if cut.0 != 0 {
            let cut = kept_cut(id, records, cut).await?;
            // What its own entry told came behind the cut, or is left out.
            let mut tally = Tally::of_directory(records).await?;
            let characters = located(records, cut.index, |character| tally.character(character)).await?;
            let account_faults = tally.directory_faults(records).await?;
            return Ok(InspectReply { characters, account_faults, ..reply(&cut) });
        }
        for _ in 0..TRIES {
            let now = now(records).await?;
            let characters = located(records, now.index.saturating_add(1), drop).await?;
            if is_still(records, &now).await? {
                return Ok(InspectReply { characters, ..reply(&now) });
            }
        }
        Err(restless(id))
    };
    answer(id, told.await)
}

/// Characters that were located and not erased before an entry. Both indexes are set once, so it does not matter when
/// they are read. `each` gets every character.
async fn located<K: KeyedStore>(
    records: &Records<K>,
    before: u64,
    mut each: impl FnMut(DirectoryCharacter),
) -> Result<Vec<u64>, ReadError> {
    let mut characters = Vec::new();
    let take = |_, character: DirectoryCharacter| {
        if (1..before).contains(&character.located_index) && !(1..before).contains(&character.erased_index) {
            characters.push(character.character);
        }
        each(character);
    };
    records.each(&Key::Character(CharacterId(0)), take).await?;
    Ok(characters)
}

/// Of the realm.
pub(crate) async fn realm<K: KeyedStore>(id: GroupId, records: &Records<K>, cut: CutNumber) -> InspectReply {
    let reply = plain(id, records, cut).await;
    if reply.code() != InspectCode::Ok {
        return reply;
    }
    let found = indexes::realm(records).await.map_err(Failed::Read);
    answer(id, found.map(|(accounts, account_faults)| InspectReply { accounts, account_faults, ..reply }))
}

/// Of a group that has neither characters nor items: its state hash tells replicas apart.
pub(crate) async fn plain<K: KeyedStore>(id: GroupId, records: &Records<K>, cut: CutNumber) -> InspectReply {
    let told = async {
        if cut.0 != 0 {
            return Ok(reply(&kept_cut(id, records, cut).await?));
        }
        for _ in 0..TRIES {
            let now = now(records).await?;
            if is_still(records, &now).await? {
                return Ok(reply(&now));
            }
        }
        Err(restless(id))
    };
    answer(id, told.await)
}

/// Of a vault.
pub(crate) async fn vault<K: KeyedStore>(id: GroupId, records: &Records<K>, cut: CutNumber) -> InspectReply {
    let told = async {
        if cut.0 != 0 {
            let cut = kept_cut(id, records, cut).await?;
            let mut state = gather(records, cut.clone()).await?;
            records.each(&Key::Undo(cut.undo_end), |_, undo| state.undo(undo)).await?;
            // Had any of them gone before it was read, the list would begin later now.
            if records.counters().await?.undo_begin > cut.undo_end {
                return Err(forgotten(cut.number));
            }
            return Ok(full(&cut, &state));
        }
        for _ in 0..TRIES {
            let now = now(records).await?;
            let state = gather(records, now.clone()).await?;
            if is_still(records, &now).await? {
                return Ok(full(&now, &state));
            }
        }
        Err(restless(id))
    };
    answer(id, told.await)
}

async fn gather<K: KeyedStore>(records: &Records<K>, cut: DirectoryCut) -> Result<VaultAtCut, ReadError> {
    let mut state = VaultAtCut::new(cut);
    let take_kept = |key, kept| {
        if let Key::Kept(id) = key {
            state.kept(id, kept);
        }
    };
    records.each(&Key::Kept(CharacterId(0)), take_kept).await?;
    let take_posted = |key, message: ChannelMessage| {
        if let Key::Posted(to, _) = key {
            state.posted(to, &message);
        }
    };
    records.each(&Key::Posted(GroupId(0), 0), take_posted).await?;
    records.each(&Key::SetAside(GroupId(0), 0), |_, message: ChannelMessage| state.set_aside(&message)).await?;
    Ok(state)
}

async fn kept_cut<K: KeyedStore>(id: GroupId, records: &Records<K>, number: CutNumber) -> Result<DirectoryCut, Failed> {
    if let Some(cut) = records.cut(number).await? {
        return Ok(cut);
    }
    let newest = records.counters().await?.cut;
    if newest < number.0 {
        return Err(Failed::Code(InspectCode::NotReached, format!("{id} has taken cut {newest}, not {number} yet")));
    }
    Err(forgotten(number.0))
}

/// The group as it stands, as if a cut were taken.
async fn now<K: KeyedStore>(records: &Records<K>) -> Result<DirectoryCut, ReadError> {
    let index = records.applied().await?.index;
    let counters = records.counters().await?;
    let channels = records.channels().await?;
    Ok(DirectoryCut {
        number: 0,
        index,
        now_ms: counters.now_ms,
        state_hash: counters.state_hash,
        channels,
        undo_end: counters.undo_end,
    })
}

async fn is_still<K: KeyedStore>(records: &Records<K>, now: &DirectoryCut) -> Result<bool, ReadError> {
    Ok(records.applied().await?.index == now.index)
}

fn forgotten(number: u64) -> Failed {
    Failed::Code(InspectCode::Forgotten, format!("cut {number} is not kept any more"))
}

fn restless(id: GroupId) -> Failed {
    Failed::Code(InspectCode::NotReached, format!("{id} changed while it was being read: take a cut"))
}

fn reply(cut: &DirectoryCut) -> InspectReply {
    let sent = cut
        .channels
        .iter()
        .map(|c| Sent { to_group: c.group, acked_seq: c.acked_seq, posted_seq: c.posted_seq })
        .collect();
    InspectReply { sent, index: cut.index, state_hash: cut.state_hash, taken: taken_at(cut), ..InspectReply::default() }
}

fn full(cut: &DirectoryCut, state: &VaultAtCut) -> InspectReply {
    let (characters, items) = state.held();
    InspectReply { characters, items, in_flight: state.in_flight(), ..reply(cut) }
}

fn answer(id: GroupId, told: Result<InspectReply, Failed>) -> InspectReply {
    let (code, reason) = match told {
        Ok(reply) => return reply,
        Err(Failed::Code(code, reason)) => (code, reason),
        Err(Failed::Read(error)) => {
            tracing::error!(group = %id, %error, "cannot read records");
            (InspectCode::NoReplica, format!("cannot read the records of {id}: {error}"))
        }
    };
    InspectReply { code: code.into(), reason, ..InspectReply::default() }
}

pub(crate) async fn last_cut<K: KeyedStore>(records: &Records<K>) -> CutNumber {
    CutNumber(records.counters().await.map_or(0, |counters| counters.cut))
}

/// What is told of a cut that was ordered: code, reason and highest cut of the answer, if there is one.
pub(crate) async fn cut_reply<K: KeyedStore>(
    records: &Records<K>,
    taken: Result<(u32, String, u64), OrderError>,
) -> TakeCutReply {
    match taken {
        Ok((0, _, number)) => match records.cut(CutNumber(number)).await {
            Ok(cut) => TakeCutReply { number, index: cut.map_or(0, |cut| cut.index), ..TakeCutReply::default() },
            Err(error) => {
                TakeCutReply { code: Code::Internal as u32, reason: error.to_string(), ..TakeCutReply::default() }
            }
        },
        Ok((code, reason, _)) => TakeCutReply { code, reason, ..TakeCutReply::default() },
        Err(error) => {
            let (code, leader) = error.reply();
            TakeCutReply { code: code as u32, leader, reason: error.to_string(), ..TakeCutReply::default() }
        }
    }
}
