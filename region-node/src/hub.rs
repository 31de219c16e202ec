//! The edges that watch a region, and what each tick has for them.
//!
//! Every changed entity is encoded once, every cell's part is built once and shared by all edges (its bytes are
//! reference counted), and an edge gets one batch a tick. The cost of an owner therefore does not grow with the number
//! of players who watch, only with the number of edge streams.
//!
//! An edge whose stream is full misses batches. It is then owed a full view, which it gets with the first batch that
//! fits. Replies are not lost by that: they are region state, and a full view carries all that are kept. Only the
//! latest end and move of each of its sessions wait in memory, because the region soon forgets a character that left.
//!
//! A compromised edge learns no more about other edges' players than nearby players can see. It acts only for sessions
//! whose secret it has (`proofs`), and receives only the hidden entities that its own clients may see (`hidden`)
//! and the chunks around them (`chunks`).

mod cells;
mod chunks;
mod guests;
mod hidden;
mod proofs;

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use marchland_proto::cluster::{
    AttachAnswer, CellEvent, CellPart, EdgePlayers, EntityRecord, HandedOff, NodeToEdge, RegionBatch, RegionGone,
    SessionBatch, SessionEnd, SessionMoved,
};
use marchland_proto::codes::Code;
use marchland_proto::records::{Motion, OwnState};
use marchland_types::limits::GROUP_AUDIENCE;
use marchland_types::{CellId, CharacterId, GroupId, LogIndex, MapEpoch, NodeId, RegionId, ReplicaId, Tick};
use smallvec::SmallVec;
use tokio::sync::mpsc;
use tokio::sync::mpsc::error::TrySendError;

use crate::port::EdgeId;
use cells::cell_parts;
use chunks::Chunks;
pub use chunks::{Land, LandChanges};
use guests::Guests;
use hidden::{Edge, Hidden, Secrets, Shown};
use proofs::Proofs;

/// Batches of one region that may wait for an edge: two at the regular rate, and room for a pause of the edge's thread.
pub const EDGE_BATCHES_MAX: usize = 8;
/// Cells that one edge may follow in one region: a square of 2.5 km. An edge that asks for more is not one of ours.
const CELLS_PER_EDGE_MAX: usize = 10_000;
/// Sessions that one edge may follow in one region.
const SESSIONS_PER_EDGE_MAX: usize = 65_536;

/// What a committed tick changed, as the hub needs it. Built by the replica from the region core's effects.
#[derive(Default)]
pub struct TickChanges {
    /// The entry was not a tick, but a cut for instance. Edges take no entities or own states from its batch, so full
    /// views stay owed.
    pub is_between_ticks: bool,
    /// Motion of entities that moved: the cell they are in, and the one they were in if it is another.
    pub moved: Vec<(Motion, CellId, Option<CellId>)>,
    /// Entities that appeared, or whose look changed, or that came into another cell, with their cell.
    pub entities: Vec<(EntityRecord, CellId)>,
    /// Slots of those of them that appeared and are not for everybody.
    pub appeared_hidden: BTreeSet<u32>,
    /// Slots of entities that left the world, with the cell they were in.
    pub left: Vec<(u32, CellId)>,
    /// Entities that went to other regions, with the cell they were in.
    pub handed: Vec<(HandedOff, CellId)>,
    /// Own state of sessions of which something changed.
    pub own: Vec<OwnState>,
    /// Batches of replies and pins, by session.
    pub sessions: Vec<SessionBatch>,
    /// Answers to attaches.
    pub attached: Vec<AttachAnswer>,
    /// Sessions that ended.
    pub ended: Vec<SessionEnd>,
    /// Characters that went elsewhere.
    pub gone_on: Vec<SessionMoved>,
    /// Characters that came from elsewhere: an edge that waits for them is told everything.
    pub arrived: Vec<CharacterId>,
    /// Characters that joined or left the group of an audience.
    pub regrouped: Vec<CharacterId>,
    /// Events for the players who see the place.
    pub events: Vec<(CellEvent, CellId)>,
    /// Chunks of layers, including copies of the neighbours'.
    pub land: LandChanges,
}

impl TickChanges {
    /// Whether an edge may have other players than before.
    fn are_of_players(&self) -> bool {
        !(self.attached.is_empty()
            && self.ended.is_empty()
            && self.arrived.is_empty()
            && self.gone_on.is_empty()
            && self.regrouped.is_empty())
    }
}

/// The state that a full view is taken from.
pub trait ViewSource {
    /// Everything in a cell.
    fn cell(&self, cell: CellId) -> Vec<EntityRecord>;
    /// A session's own state, if it is here.
    fn own(&self, character: CharacterId) -> Option<OwnState>;
    /// Everything that is kept for a session, if it is here.
    fn session(&self, character: CharacterId) -> Option<SessionBatch>;
    /// Where a character went, if it was here and that is still known.
    fn moved(&self, character: CharacterId) -> Option<SessionMoved>;
    /// An entity as it is now.
    fn entity(&self, slot: u32) -> Option<EntityRecord>;
    /// Whether this is the hash of the secret that a character's session has now.
    fn proves(&self, character: CharacterId, hash: &[u8]) -> bool;
    /// The groups that a character is in, as audiences name them.
    fn groups(&self, _character: CharacterId) -> &[u64] {
        &[]
    }
    /// The map's layers, if it has any.
    fn land(&self) -> Option<&dyn Land> {
        None
    }
}

/// When and at what rate a batch was made.
#[derive(Clone, Debug)]
pub struct Stamp {
    /// The tick.
    pub tick: Tick,
    /// Its log entry.
    pub index: LogIndex,
    /// Region time.
    pub server_ms: u64,
    /// Percent.
    pub time_rate: u32,
    /// When the next tick takes inputs, if that is known.
    pub next_in: Option<Duration>,
    /// The region map that the region goes by.
    pub map_epoch: MapEpoch,
    /// The instance that the region hosts.
    pub instance: Option<marchland_proto::storage::Instance>,
}

struct Link {
    /// Whose edge it is.
    node: NodeId,
    out: mpsc::Sender<NodeToEdge>,
    cells: BTreeSet<CellId>,
    /// The sessions that it follows.
    sessions: Proofs,
    /// Hidden things that it was shown.
    shown: Shown,
    /// Its clients may see other hidden things than before.
    looks: bool,
    /// Cells of which it has no view yet.
    fresh: BTreeSet<CellId>,
    /// Sessions of which it has no view yet.
    fresh_sessions: BTreeSet<CharacterId>,
    /// Ends of sessions that were in missed batches.
    missed_ends: BTreeMap<CharacterId, SessionEnd>,
    /// Moves to other regions that were in missed batches.
    missed_moves: BTreeMap<CharacterId, SessionMoved>,
    /// It was told to start over and has not done so: what it says until then was said before it knew.
    unaware: bool,
    /// Its stream was too full to tell it so.
    missed_gone: bool,
}

impl Link {
    fn miss(&mut self, batches: Vec<RegionBatch>) {
        for batch in batches {
            self.missed_ends.extend(batch.ended.into_iter().map(|end| (CharacterId(end.character), end)));
            self.missed_moves.extend(batch.moved.into_iter().map(|moved| (CharacterId(moved.character), moved)));
        }
        self.fresh = self.cells.clone();
        self.fresh_sessions = self.sessions.characters().collect();
        self.shown.clear();
        self.looks = true;
    }
}

impl Link {
    fn speaks_for(&self, character: CharacterId, source: &impl ViewSource) -> bool {
        self.sessions.speak_for(character, |hash| source.proves(character, hash))
    }

    /// Puts into a batch what a tick has for the sessions of this edge.
    fn tell_sessions(&mut self, batch: &mut RegionBatch, changes: &TickChanges, source: &impl ViewSource) {
        let speaks_for = |character| self.speaks_for(CharacterId(character), source);
        // A client that was refused, and whose session is over, has a secret that is not the session's.
        let asked = |character, tag| self.sessions.have_tag(CharacterId(character), tag);
        let is_answered = |answer: &&AttachAnswer| match answer.code == Code::Ok as u32 {
            true => speaks_for(answer.character),
            false => asked(answer.character, answer.secret_tag),
        };
        batch.sessions = changes.sessions.iter().filter(|session| speaks_for(session.character)).cloned().collect();
        batch.attached = changes.attached.iter().filter(is_answered).cloned().collect();
        let ended = self.missed_ends.values().chain(&changes.ended);
        batch.ended = ended.filter(|end| asked(end.character, end.secret_tag)).cloned().collect();
        let follows = |character| self.sessions.follows(character);
        let moved = self.missed_moves.values().chain(&changes.gone_on);
        batch.moved = moved.filter(|moved| follows(CharacterId(moved.character))).copied().collect();
        self.missed_ends.clear();
        self.missed_moves.clear();
        // A client that has just come knows nothing yet: what went before was another session's, perhaps, of the same
        // character.
        self.fresh_sessions.extend(batch.attached.iter().map(|answer| CharacterId(answer.character)));
        self.fresh_sessions
            .extend(changes.arrived.iter().chain(&changes.regrouped).filter(|character| follows(**character)));
    }

    /// Adds the hidden things that this edge's clients may see. `fresh`: cells of which the batch has a full view.
    fn show_hidden(
        &mut self,
        batch: &mut RegionBatch,
        fresh: &BTreeSet<CellId>,
        (hidden, secrets, guests): (&Hidden, &Secrets, &Guests),
        source: &impl ViewSource,
    ) {
        self.shown.retain(|_, cell| !fresh.contains(cell));
        let all = std::mem::take(&mut self.looks);
        let (node, sessions) = (self.node, &self.sessions);
        let plays = |character| sessions.speak_for(character, |hash| source.proves(character, hash));
        let groups = LazyCell::new(|| {
            BTreeSet::from_iter(sessions.characters().filter(|it| plays(*it)).flat_map(|it| source.groups(it)))
        });
        let is_here = |id: CharacterId| if id.0 & GROUP_AUDIENCE == 0 { plays(id) } else { groups.contains(&id.0) };
        let edge = Edge {
            cells: &self.cells,
            shown: &mut self.shown,
            has: &|id| is_here(id) || guests.have(id, node),
            record: &|slot| source.entity(slot),
        };
        hidden.show(secrets, all, edge, batch);
    }
}

type Watchers = BTreeMap<CharacterId, SmallVec<EdgeId, 1>>;

/// Streams of edges to one region.
pub struct Hub {
    group: GroupId,
    region: RegionId,
    links: BTreeMap<EdgeId, Link>,
    /// Which edges follow a session.
    watchers: Watchers,
    hidden: Hidden,
    guests: Guests,
    chunks: Chunks,
    /// Batches that a full stream did not take.
    missed: u64,
}

impl Hub {
    /// No edges yet.
    pub fn new(group: GroupId, region: RegionId) -> Self {
        Self {
            group,
            region,
            links: BTreeMap::new(),
            watchers: BTreeMap::new(),
            hidden: Hidden::default(),
            guests: Guests::default(),
            chunks: Chunks::default(),
            missed: 0,
        }
    }

    /// Batches that were missed so far because a stream was full.
    pub fn missed(&self) -> u64 {
        self.missed
    }

    /// A stream of a node's edge opened.
    pub fn join(&mut self, edge: EdgeId, node: NodeId, out: mpsc::Sender<NodeToEdge>) {
        let link = Link {
            node,
            out,
            cells: BTreeSet::new(),
            sessions: Proofs::default(),
            shown: Shown::new(),
            looks: false,
            fresh: BTreeSet::new(),
            fresh_sessions: BTreeSet::new(),
            missed_ends: BTreeMap::new(),
            missed_moves: BTreeMap::new(),
            unaware: false,
            missed_gone: false,
        };
        self.links.insert(edge, link);
        self.chunks.join(edge, 0);
    }

    /// An edge that has just started over says how far its clients see, in metres. 0 is the default.
    pub fn set_view_radius(&mut self, edge: EdgeId, radius_m: u32) {
        if self.links.contains_key(&edge) {
            self.chunks.join(edge, radius_m);
        }
    }

    /// How far the land around players must be explored, for `TickEntry.view_radius_m`.
    pub fn view_radius_m(&self) -> u32 {
        self.chunks.view_radius_m()
    }

    /// A stream closed.
    pub fn leave(&mut self, edge: EdgeId) {
        self.reset(edge);
        self.links.remove(&edge);
        self.chunks.leave(edge);
    }

    /// The edge starts over.
    pub fn reset(&mut self, edge: EdgeId) {
        let Some(link) = self.links.get_mut(&edge) else { return };
        (link.unaware, link.missed_gone) = (false, false);
        link.cells.clear();
        link.fresh.clear();
        link.fresh_sessions.clear();
        link.missed_ends.clear();
        link.missed_moves.clear();
        link.shown.clear();
        self.chunks.restart(edge);
        for character in std::mem::take(&mut link.sessions).characters() {
            forget(&mut self.watchers, character, edge);
        }
    }

    /// Whether the edge was told to start over and has not done so yet. Inputs that it had sent by then come after
    /// others that were lost: taken, they would be gaps.
    pub fn is_unaware(&self, edge: EdgeId) -> bool {
        self.links.get(&edge).is_none_or(|link| link.unaware)
    }

    /// The edge wants cells; a full view of each follows.
    pub fn subscribe(&mut self, edge: EdgeId, cells: impl IntoIterator<Item = CellId>) {
        let Some(link) = self.links.get_mut(&edge) else { return };
        for cell in cells {
            if link.cells.len() < CELLS_PER_EDGE_MAX {
                link.cells.insert(cell);
                link.fresh.insert(cell);
                link.looks = true;
            }
        }
    }

    /// The edge wants cells no more.
    pub fn unsubscribe(&mut self, edge: EdgeId, cells: impl IntoIterator<Item = CellId>) {
        let Some(link) = self.links.get_mut(&edge) else { return };
        for cell in cells {
            link.cells.remove(&cell);
            link.fresh.remove(&cell);
        }
        link.shown.retain(|_, cell| link.cells.contains(cell));
    }

    /// The edge serves a session: it gets its own state and replies, once it has [proved](Hub::prove) that.
    pub fn watch(&mut self, edge: EdgeId, character: CharacterId) {
        let Some(link) = self.links.get_mut(&edge) else { return };
        if link.sessions.len() >= SESSIONS_PER_EDGE_MAX {
            return;
        }
        link.fresh_sessions.insert(character);
        if link.sessions.follow(character) {
            self.watchers.entry(character).or_default().push(edge);
        }
    }

    /// The edge serves it no more.
    pub fn unwatch(&mut self, edge: EdgeId, character: CharacterId) {
        let Some(link) = self.links.get_mut(&edge) else { return };
        link.fresh_sessions.remove(&character);
        if link.sessions.unfollow(character) {
            link.looks = true;
            self.chunks.unwatch(edge, character);
            forget(&mut self.watchers, character, edge);
        }
    }

    /// The edge shows the hash of a secret that it has for a session which it follows.
    pub fn prove(&mut self, edge: EdgeId, character: CharacterId, hash: &[u8], source: &impl ViewSource) {
        let Some(link) = self.links.get_mut(&edge) else { return };
        let spoke = link.speaks_for(character, source);
        link.sessions.show(character, hash, |known| source.proves(character, known));
        // The edge may still have an earlier session, so it must learn the epoch no later than the first own state.
        if !spoke && link.speaks_for(character, source) {
            link.fresh_sessions.insert(character);
        }
        link.looks = true;
    }

    /// Whether the edge has the secret of a character's session: else nothing that it says of it counts.
    pub fn speaks_for(&self, edge: EdgeId, character: CharacterId, source: &impl ViewSource) -> bool {
        self.links.get(&edge).is_some_and(|link| link.speaks_for(character, source))
    }

    /// Whether any edge wants anything of the region.
    pub fn is_followed(&self) -> bool {
        self.links.values().any(|link| !link.cells.is_empty() || !link.sessions.is_empty())
    }

    /// Whether any edge serves a session.
    pub fn is_served(&self, character: CharacterId, source: &impl ViewSource) -> bool {
        self.watchers.get(&character).into_iter().flatten().any(|edge| self.speaks_for(*edge, character, source))
    }

    /// Who plays here, by the node whose edge serves them: neighbours show them what is hidden from others.
    pub fn players(&mut self, source: &impl ViewSource) -> Vec<EdgePlayers> {
        let mut players = BTreeSet::new();
        for link in self.links.values() {
            let played = link.sessions.characters().filter(|character| link.speaks_for(*character, source));
            let with_groups = played.flat_map(|it| source.groups(it).iter().copied().map(CharacterId).chain([it]));
            players.extend(with_groups.map(|id| (id, link.node)));
        }
        let mut by_node: BTreeMap<NodeId, Vec<u64>> = BTreeMap::new();
        for (character, node) in &players {
            by_node.entry(*node).or_default().push(character.0);
        }
        self.guests.play_here(players);
        by_node.into_iter().map(|(node, characters)| EdgePlayers { node: node.0, characters }).collect()
    }

    /// Who plays in a neighbour's region, as that says.
    pub fn play_next_door(&mut self, neighbour: GroupId, players: &[EdgePlayers]) {
        if self.guests.heard(neighbour, players) {
            self.links.values_mut().for_each(|link| link.looks = true);
        }
    }

    /// Tells every edge that the region is owned elsewhere, and forgets what they followed.
    pub fn gone(&mut self, leader: Option<ReplicaId>) {
        let edges: Vec<_> = self.links.keys().copied().collect();
        for edge in edges {
            self.tell_gone(edge, leader, LogIndex(0));
        }
    }

    /// Tells one edge that the region is owned elsewhere. By `applied`, unless it is 0, the edge sees whether it goes
    /// on there.
    pub fn tell_gone(&mut self, edge: EdgeId, leader: Option<ReplicaId>, applied: LogIndex) {
        self.reset(edge);
        let Some(link) = self.links.get_mut(&edge) else { return };
        link.unaware = true;
        let batch = RegionBatch {
            group: self.group.0,
            region: self.region.0,
            index: applied.0,
            gone: Some(RegionGone { leader: leader.map_or(0, |l| l.0) }),
            ..RegionBatch::default()
        };
        // A full stream: the edge notices by the silence, or is told with the next announcement.
        link.missed_gone = link.out.try_send(NodeToEdge { regions: vec![batch] }).is_err();
        self.missed += u64::from(link.missed_gone);
    }

    /// Tells every edge that this node owns the region now, so that none has to ask around. `hidden`: what is not for
    /// everybody.
    pub fn announce(&mut self, stamp: Stamp, hidden: impl Iterator<Item = (EntityRecord, CellId)>) {
        (self.hidden, self.guests) = (Hidden::new(hidden), Guests::default());
        let edges: Vec<_> = self.links.keys().copied().collect();
        for edge in edges {
            self.announce_to(edge, stamp.clone());
        }
    }

    /// Tells one edge that this node owns the region: it has just come.
    pub fn announce_to(&mut self, edge: EdgeId, stamp: Stamp) {
        // One that believes that it is still followed would take the announcement for a tick in which nothing moved.
        if self.links.get(&edge).is_some_and(|link| link.missed_gone) {
            self.tell_gone(edge, None, LogIndex(0));
        }
        if self.links.get(&edge).is_some_and(|link| link.missed_gone) {
            return;
        }
        let batch = empty_batch(self.group, self.region, &stamp);
        if let Some(link) = self.links.get(&edge)
            && link.out.try_send(NodeToEdge { regions: vec![batch] }).is_err()
        {
            self.missed += 1;
        }
    }

    /// Sends every edge its part of a tick.
    pub fn publish(&mut self, stamp: Stamp, mut changes: TickChanges, source: &impl ViewSource) {
        let secrets = self.hidden.take(&mut changes);
        let gone = changes.gone_on.iter().map(|moved| CharacterId(moved.character));
        let players_changed = self.guests.pass(stamp.server_ms, gone) || changes.are_of_players();
        let parts = cell_parts(&changes);
        let mut own = self.own_states(&changes.own, source);
        let has_new_layout = self.chunks.take(&changes.land, source.land());
        for (edge, link) in &mut self.links {
            link.looks |= players_changed;
            if has_new_layout {
                link.fresh_sessions.extend(link.sessions.characters());
            } else if players_changed {
                self.chunks.retain(*edge, |character| link.speaks_for(character, source));
            }
            // An edge that asked for nothing here hears nothing.
            if link.cells.is_empty() && link.sessions.is_empty() {
                continue;
            }
            let mut batch = empty_batch(self.group, self.region, &stamp);
            batch.own = own.remove(edge).map_or_else(Bytes::new, Bytes::from);
            batch.cells.reserve_exact(link.cells.len().min(parts.len()));
            // Both are sorted, so one pass finds the cells that they share.
            let mut wanted = link.cells.iter().peekable();
            for (cell, part) in &parts {
                while wanted.next_if(|other| *other < cell).is_some() {}
                if wanted.peek() == Some(&cell) {
                    batch.cells.push(part.clone());
                }
            }
            link.tell_sessions(&mut batch, &changes, source);
            if !changes.is_between_ticks {
                let cells = std::mem::take(&mut link.fresh);
                let sessions = std::mem::take(&mut link.fresh_sessions);
                view_into(&mut batch, &cells, &sessions, source, |character| link.speaks_for(character, source));
                link.show_hidden(&mut batch, &cells, (&self.hidden, &secrets, &self.guests), source);
            }
            batch.chunks = self.chunks.batch(*edge, &batch.own, source.land());
            match link.out.try_send(NodeToEdge { regions: vec![batch] }) {
                Ok(()) => {}
                Err(TrySendError::Full(unsent)) => {
                    self.missed += 1;
                    link.miss(unsent.regions);
                    self.chunks.restart(*edge);
                }
                // Its stream ended; `leave` follows.
                Err(TrySendError::Closed(_)) => {}
            }
        }
    }
}

impl Hub {
    /// Own states for the edges that have the sessions.
    fn own_states(&self, states: &[OwnState], source: &impl ViewSource) -> BTreeMap<EdgeId, Vec<u8>> {
        let mut own = BTreeMap::new();
        for state in states {
            let character = CharacterId(state.character);
            for edge in self.watchers.get(&character).into_iter().flatten() {
                if self.speaks_for(*edge, character, source) {
                    let room =
                        || Vec::with_capacity(self.links[edge].sessions.len().min(states.len()) * OwnState::SIZE);
                    state.put(own.entry(*edge).or_insert_with(room));
                }
            }
        }
        own
    }
}

fn forget(watchers: &mut Watchers, character: CharacterId, edge: EdgeId) {
    if let Some(edges) = watchers.get_mut(&character) {
        edges.retain(|e| *e != edge);
        if edges.is_empty() {
            watchers.remove(&character);
        }
    }
}

fn empty_batch(group: GroupId, region: RegionId, stamp: &Stamp) -> RegionBatch {
    RegionBatch {
        group: group.0,
        region: region.0,
        tick: stamp.tick.0,
        index: stamp.index.0,
        server_ms: stamp.server_ms,
        time_rate: stamp.time_rate,
        next_in_ms: stamp
            .next_in
            .map_or(0, |next_in| u32::try_from(next_in.as_millis()).unwrap_or(u32::MAX).saturating_add(1)),
        map_epoch: stamp.map_epoch.0,
        instance: stamp.instance.clone(),
        ..RegionBatch::default()
    }
}

/// Replaces the parts of owed cells by full ones, and adds owed sessions: all of those that the edge `speaks_for`.
fn view_into(
    batch: &mut RegionBatch,
    cells: &BTreeSet<CellId>,
    sessions: &BTreeSet<CharacterId>,
    source: &impl ViewSource,
    speaks_for: impl Fn(CharacterId) -> bool,
) {
    if !cells.is_empty() {
        batch.cells.retain(|part| !cells.contains(&CellId::unpack(part.cell)));
        for cell in cells {
            let mut entities = source.cell(*cell);
            entities.retain(|record| record.audience.is_none());
            batch.cells.push(CellPart { cell: cell.pack(), full: true, entities, ..CellPart::default() });
        }
    }
    if !sessions.is_empty() {
        batch.sessions.retain(|s| !sessions.contains(&CharacterId(s.character)));
        let mut own = BytesMut::from(&batch.own[..]);
        for character in sessions {
            if let Some(moved) = source.moved(*character)
                && !batch.moved.contains(&moved)
            {
                batch.moved.push(moved);
            }
            if speaks_for(*character) {
                if let Some(state) = source.own(*character) {
                    state.put(&mut own);
                }
                batch.sessions.extend(source.session(*character));
            }
        }
        batch.own = own.freeze();
    }
}

#[cfg(test)]
mod tests;
