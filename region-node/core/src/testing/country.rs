//! Several regions of one world with the channels between them, tick by tick: what borders do, without a cluster.
//!
//! Messages, acknowledgements and ghosts take one tick. A region can be taken out of service: it takes part in nothing
//! until it comes back, as one whose group has no majority. As on a server, a region knows only the regions near it.
//! After every tick, each region's invariants are checked, and that no entity is in two regions.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use marchland_proto::patch::Patch;
use marchland_proto::storage::{
    Admit, AttachOrder, ChannelAck, ChannelMessage, Genesis, MapChange, Neighbour, RegionEntry, SessionInputs, Sleep,
    StoredAction, StoredInput, StoredMove, TickEntry, channel_message, region_entry, stored_input,
};
use marchland_types::exact::Exact;
use marchland_types::limits::{NEIGHBOURS_WITHIN_M, TICK_MS};
use marchland_types::{CharacterId, EntityId, GroupId, LogIndex, RegionId};
use prost::Message as _;

use super::script::{BEGIN_MS, WORLD};
use crate::component::Registry;
use crate::doing::Handler;
use crate::effects::Effects;
use crate::game::Game;
use crate::ghost::{LoggedGhosts, WholeBatch};
use crate::region::{ENTRY_FORMAT, Region};
use crate::upgrade::{RulesId, Untaken, activate_rules_at, order_rules, preview_rules};

/// Entries between two restores of a second replica.
const RESTORE_EVERY: u64 = 64;

thread_local! {
    static IS_REPEATING: Cell<bool> = const { Cell::new(false) };
}

/// Whether this thread is repeating an entry on a [second replica](Country::add_replicas). Rules then print nothing,
/// and stop in no debugger.
#[must_use]
pub fn is_second_replica() -> bool {
    IS_REPEATING.get()
}

/// Ends [`is_second_replica`], also after a panic.
struct Repeating;

impl Drop for Repeating {
    fn drop(&mut self) {
        IS_REPEATING.set(false);
    }
}

/// One of the regions.
struct Part<G: Game> {
    region: Region<G>,
    /// See [`Country::add_replicas`].
    replica: Option<Region<G>>,
    index: u64,
    told: u64,
    next: TickEntry,
    /// No owner: it stands still.
    stopped: bool,
    /// Whether an operator skips its next tick.
    skips: bool,
}

impl<G: Game> Part<G> {
    fn apply(&mut self, entry: &[u8]) -> Effects<G> {
        self.index += 1;
        let index = LogIndex(self.index);
        let run = if std::mem::take(&mut self.skips) { Region::skip } else { Region::apply };
        let effects = run(&mut self.region, index, entry).unwrap_or_else(|fault| panic!("{fault}"));
        if let Some(replica) = &mut self.replica {
            IS_REPEATING.set(true);
            let _repeating = Repeating;
            let theirs = run(replica, index, entry).unwrap_or_else(|fault| panic!("on a second replica: {fault}"));
            let same = super::compare(index, &self.region, replica).and_then(|()| {
                super::same_effects(&effects, &theirs).then_some(()).ok_or(super::Difference::Effects { index })
            });
            same.unwrap_or_else(|difference| panic!("the rules are not deterministic: {difference}"));
            if self.index.is_multiple_of(RESTORE_EVERY) {
                *replica = restored(replica);
            }
        }
        effects
    }
}

fn restored<G: Game>(region: &Region<G>) -> Region<G> {
    let copy = Region::decode(region.game().clone(), &region.view().encode());
    let copy = copy.unwrap_or_else(|error| panic!("the state cannot be restored: {error}"));
    assert_eq!(copy.state_hash(), region.state_hash(), "a restored region is the same");
    copy
}

/// Unlike [`restored`], it shares the rows, so its time does not depend on their size.
fn shared<G: Game>(region: &Region<G>) -> Region<G> {
    Region::with_state(region.game.clone(), region.world.state.share(), region.ground.clone())
}

fn cells(grid: [u32; 2], origin: [f32; 2], size: [f32; 2]) -> Vec<Neighbour> {
    let [columns, rows] = grid;
    let corner = |column: u32, row: u32| (origin[0] + column as f32 * size[0], origin[1] + row as f32 * size[1]);
    let mut map = Vec::new();
    for (row, column) in (0..rows).flat_map(|row| (0..columns).map(move |column| (row, column))) {
        let region = RegionId(row * columns + column + 1);
        let ((min_x, min_z), (max_x, max_z)) = (corner(column, row), corner(column + 1, row + 1));
        let group = GroupId::region(WORLD, region).0;
        map.push(Neighbour { region: region.0, group, min_x, min_z, max_x, max_z });
    }
    map
}

/// Whether a server tells one region about the other.
fn are_neighbours(a: &Neighbour, b: &Neighbour) -> bool {
    let gap_x = (a.min_x - b.max_x).exact_max(b.min_x - a.max_x).exact_max(0.0);
    let gap_z = (a.min_z - b.max_z).exact_max(b.min_z - a.max_z).exact_max(0.0);
    gap_x * gap_x + gap_z * gap_z <= NEIGHBOURS_WITHIN_M * NEIGHBOURS_WITHIN_M
}

/// A character's numbers.
#[derive(Clone, Copy, Debug, Default)]
struct Client {
    epoch: u64,
    seq: u64,
}

/// Regions side by side, numbered from 1, row by row.
pub struct Country<G: Game> {
    game: Arc<G>,
    map: Vec<Neighbour>,
    parts: BTreeMap<RegionId, Part<G>>,
    clients: BTreeMap<u64, Client>,
    /// Senders and receivers whose messages wait. See [`Country::delay`].
    delayed: BTreeSet<(GroupId, RegionId)>,
    now_ms: u64,
    downtime_ms: u64,
    /// Whether each tick checks the engine's invariants, which hashes the whole state. A restore always checks them.
    pub checks_each_tick: bool,
    /// What each region did in the last tick.
    pub effects: BTreeMap<RegionId, Effects<G>>,
}

impl<G: Game> Country<G> {
    /// `columns` × `rows` squares of `side_m`, all with these parameters.
    ///
    /// # Panics
    /// When the game cannot make a region of them.
    pub fn new(game: G, parameters: &[u8], columns: u32, rows: u32, side_m: f32) -> Self {
        Self::with_cells(Arc::new(game), parameters, [columns, rows], [0.0; 2], [side_m; 2])
    }

    /// The same with regions of any `size` (east, south), the first of which starts at `origin`.
    ///
    /// # Panics
    /// When the game cannot make a region of them.
    pub fn with_cells(game: Arc<G>, parameters: &[u8], grid: [u32; 2], origin: [f32; 2], size: [f32; 2]) -> Self {
        let behaviour = game.oldest_behaviour();
        Self::with_behaviour(game, parameters, grid, [origin, size], behaviour)
    }

    /// Like [`Country::with_cells`], for a world that starts with this [behaviour](Game::behaviour).
    ///
    /// # Panics
    /// If the game refuses the parameters.
    pub fn with_behaviour(
        game: Arc<G>,
        parameters: &[u8],
        grid: [u32; 2],
        [origin, size]: [[f32; 2]; 2],
        behaviour: u32,
    ) -> Self {
        let (map, [columns, rows]) = (cells(grid, origin, size), grid);
        let mut country = Self {
            parts: BTreeMap::new(),
            clients: BTreeMap::new(),
            delayed: BTreeSet::new(),
            now_ms: BEGIN_MS,
            downtime_ms: 0,
            checks_each_tick: true,
            effects: BTreeMap::new(),
            map,
            game,
        };
        // Generators must give the same land in every region.
        let has_layers = !Registry::of(&*country.game).layers.is_empty();
        for number in 1..=columns * rows {
            let own = country.map[number as usize - 1];
            let genesis = Genesis {
                world: WORLD.0,
                region: number,
                seed: if has_layers { 1 } else { number.into() },
                rules_version: country.game.rules_version(),
                content_hash: country.game.content_hash(),
                parameters: Bytes::copy_from_slice(parameters),
                map: country.map.iter().filter(|other| are_neighbours(&own, other)).copied().collect(),
                map_epoch: 1,
                behaviour,
                ..Genesis::default()
            };
            country.add(genesis);
        }
        country
    }

    /// A country that continues from this one's state on its own. It lacks the effects of the last tick.
    #[must_use]
    pub fn copy(&self) -> Self {
        let copy = |part: &Part<G>| Part {
            region: shared(&part.region),
            replica: part.replica.as_ref().map(shared),
            next: part.next.clone(),
            ..*part
        };
        Self {
            game: self.game.clone(),
            map: self.map.clone(),
            parts: self.parts.iter().map(|(number, part)| (*number, copy(part))).collect(),
            clients: self.clients.clone(),
            delayed: self.delayed.clone(),
            effects: BTreeMap::new(),
            ..*self
        }
    }

    fn add(&mut self, genesis: Genesis) {
        let (number, region) = (RegionId(genesis.region), Region::new(self.game.clone()));
        let next = TickEntry::default();
        let mut part = Part { region, replica: None, index: 0, told: 0, next, stopped: false, skips: false };
        part.apply(&entry(region_entry::Body::Genesis(genesis)));
        part.replica = self.parts.values().any(|other| other.replica.is_some()).then(|| restored(&part.region));
        self.parts.insert(number, part);
    }

    /// Adds a region for instances, with the next number.
    pub fn add_pooled(&mut self) {
        let model = self.region(1).census().map(|census| census.model).unwrap_or_default();
        self.add(Genesis { region: self.parts.len() as u32 + 1, pooled: true, map_epoch: 0, ..model });
    }

    /// Adds a spare region, with the next number, as a split does.
    pub fn add_spare(&mut self) {
        let model = self.region(1).census().map(|census| census.model).unwrap_or_default();
        self.add(Genesis { region: self.parts.len() as u32 + 1, map: self.map[..1].to_vec(), map_epoch: 0, ..model });
    }

    /// A region, to be read.
    ///
    /// # Panics
    /// When there is none with this number.
    pub fn region(&self, number: u32) -> &Region<G> {
        &self.parts[&RegionId(number)].region
    }

    /// All regions, by number.
    pub fn regions(&self) -> impl Iterator<Item = &Region<G>> {
        self.parts.values().map(|part| &part.region)
    }

    /// A region loses its owner, or has one again.
    pub fn stop(&mut self, number: u32, stopped: bool) {
        if let Some(part) = self.parts.get_mut(&RegionId(number)) {
            part.stopped = stopped;
        }
    }

    /// Holds back a group's messages to a region, or lets them arrive again.
    pub fn delay(&mut self, from: GroupId, to: u32, is_delayed: bool) {
        if is_delayed {
            self.delayed.insert((from, RegionId(to)));
        } else {
            self.delayed.remove(&(from, RegionId(to)));
        }
    }

    /// Skips a region's next entry, as an operator would.
    pub fn skip_next(&mut self, number: u32) {
        if let Some(part) = self.parts.get_mut(&RegionId(number)) {
            part.skips = true;
        }
    }

    /// Does what `recover` does. The regions in `behind` go back to their state in an `earlier` copy.
    pub fn recover(&mut self, earlier: Self, behind: &[u32]) {
        self.begin_era(earlier, behind);
        let recovery = entry(region_entry::Body::Recovery(self.parts.len() as u32));
        self.parts.values_mut().for_each(|part| drop(part.apply(&recovery)));
    }

    /// Like [`Country::recover`], but without the repair of layers.
    pub fn begin_era(&mut self, earlier: Self, behind: &[u32]) {
        self.parts.extend(earlier.parts.into_iter().filter(|(number, _)| behind.contains(&number.0)));
        let era = entry(region_entry::Body::Era(self.now_ms - BEGIN_MS));
        for part in self.parts.values_mut() {
            part.next = TickEntry::default();
            part.apply(&era);
        }
    }

    /// What `verify` would report about layers now.
    pub fn layer_faults(&self) -> Vec<String> {
        let reports =
            Vec::from_iter(self.regions().map(|region| (region.world().group(), region.view().report_plots())));
        let reports = reports.iter().map(|(group, report)| (*group, &report[..]));
        crate::layer_faults(reports, |to, from| self.region(to.serial()).taken_from(from))
    }

    /// A replica is restored from a checkpoint.
    ///
    /// # Panics
    /// When it cannot be.
    pub fn restore(&mut self, number: u32) {
        let part = self.parts.get_mut(&RegionId(number)).expect("a region");
        part.region = restored(&part.region);
    }

    /// Gives every region a second replica, which is often restored from a checkpoint. From then on a tick panics
    /// if the two differ, and names the part of the state in which they do.
    pub fn add_replicas(&mut self) {
        self.parts.values_mut().for_each(|part| part.replica = Some(restored(&part.region)));
    }

    /// Upgrades every region to other rules, as an operator would.
    ///
    /// # Errors
    /// The rules cannot take over a region. Nothing has changed then.
    pub fn upgrade(&mut self, game: Arc<G>) -> Result<(), Untaken> {
        self.preview(&game)?;
        (1..=self.parts.len() as u32).try_for_each(|number| self.upgrade_region(number, &game))?;
        self.game = game;
        Ok(())
    }

    /// Tries other rules on a copy of every region.
    ///
    /// # Errors
    /// They cannot take over a region.
    pub fn preview(&self, game: &Arc<G>) -> Result<Patch, Untaken> {
        let plans = self.regions().map(|region| preview_rules(game, &region.view().encode()));
        Ok(plans.collect::<Result<Vec<_>, _>>()?.into_iter().flatten().collect())
    }

    /// One step of an upgrade, without its trial.
    ///
    /// # Errors
    /// The rules cannot decode the region.
    pub fn upgrade_region(&mut self, number: u32, game: &Arc<G>) -> Result<(), Untaken> {
        if let Some(part) = self.parts.get_mut(&RegionId(number)) {
            part.apply(&order_rules(RulesId::of(&**game), false));
            let state = part.region.view().encode();
            let load = || Region::decode(game.clone(), &state).map_err(|error| Untaken(error.to_string()));
            part.region = load()?;
            part.replica = part.replica.as_ref().map(|_| load()).transpose()?;
            let downtime_ms = Some(self.downtime_ms);
            part.apply(&activate_rules_at(RulesId::of(&**game), game.behaviour(), self.now_ms, downtime_ms, 0));
        }
        Ok(())
    }

    /// Lets every region sleep until one tick before `wake_at_ms`. No region may have players or an earlier timer.
    pub fn sleep(&mut self, wake_at_ms: u64) {
        let sleep = entry(region_entry::Body::Sleep(Sleep { now_ms: self.now_ms, wake_at_ms }));
        self.parts.values_mut().for_each(|part| drop(part.apply(&sleep)));
        self.now_ms = self.now_ms.max(wake_at_ms.saturating_sub(TICK_MS));
    }

    /// The last handler that panicked in any region, and its message; once.
    pub fn take_last_panic(&mut self) -> Option<(Handler, String)> {
        self.parts.values_mut().find_map(|part| part.region.take_last_panic())
    }

    /// The time of the last tick, in milliseconds since 1970.
    pub fn now_ms(&self) -> u64 {
        self.now_ms
    }

    /// For whatever has no method here: the coming tick of a region.
    ///
    /// # Panics
    /// When there is none with this number.
    pub fn pending(&mut self, number: u32) -> &mut TickEntry {
        &mut self.parts.get_mut(&RegionId(number)).expect("a region").next
    }

    /// The directory's next message to a region.
    pub fn tell(&mut self, number: u32, body: channel_message::Body) {
        let Some(part) = self.parts.get_mut(&RegionId(number)) else { return };
        part.told += 1;
        let from_group = GroupId::directory(WORLD).0;
        part.next.messages.push(ChannelMessage { from_group, seq: part.told, cut: 0, map_epoch: 1, body: Some(body) });
    }

    /// Moves the borders to a grid with at most as many cells as there are regions, and tells each region. The regions
    /// that are left over become spare.
    pub fn redraw(&mut self, grid: [u32; 2], origin: [f32; 2], size: [f32; 2]) {
        self.change_map(cells(grid, origin, size));
    }

    /// Extends the outer regions over a ground that has grown, as the directory does.
    pub fn cover(&mut self, bounds: [[f32; 2]; 2]) {
        let map = marchland_proto::storage::Area::from(bounds).stretch(&self.map);
        if map != self.map {
            self.change_map(map);
        }
    }

    fn change_map(&mut self, map: Vec<Neighbour>) {
        let former = std::mem::replace(&mut self.map, map);
        let regions = self.parts.values().filter(|part| !part.region.world().is_pooled()).count();
        assert!(self.map.len() <= regions, "the world has only {regions} regions");
        for number in 1..=regions as u32 {
            let areas = || self.map.iter().chain(&former).filter(|area| area.region == number);
            let is_near =
                |other: &&Neighbour| areas().next().is_none() || areas().any(|own| are_neighbours(own, other));
            let map = self.map.iter().filter(is_near).copied().collect();
            let map_epoch = self.region(number).world().map().0.0 + 1;
            self.tell(number, channel_message::Body::MapChange(MapChange { map_epoch, map }));
        }
    }

    /// Replaces the map of the whole world. A region uses it once it is told.
    pub fn draw_map(&mut self, map: Vec<Neighbour>) {
        self.map = map;
    }

    /// The map of the whole world.
    pub fn map(&self) -> &[Neighbour] {
        &self.map
    }

    /// A character enters a region, with a client.
    pub fn enter(&mut self, number: u32, character: u64, name: &str) {
        self.enter_with(number, Admit { character, name: name.into(), account: name.into(), ..Admit::default() });
    }

    /// The same with options or a directive. This fills in the session.
    pub fn enter_with(&mut self, number: u32, admit: Admit) {
        let character = admit.character;
        let client = self.clients.entry(character).or_default();
        *client = Client { epoch: client.epoch + 1, seq: 0 };
        let epoch = client.epoch;
        let secret_hash = Bytes::copy_from_slice(&character.to_le_bytes());
        let admit = Admit { epoch, secret_hash: secret_hash.clone(), move_number: 1, ..admit };
        self.tell(number, channel_message::Body::Admit(admit));
        let order = AttachOrder { character, epoch, attach: 1, secret_hash, last_reply_seq: 0 };
        self.pending(number).attaches.push(order);
    }

    /// Which region has a character.
    pub fn place_of(&self, character: u64) -> Option<u32> {
        let has = |part: &Part<G>| part.region.world().entity_of(CharacterId(character)).is_some();
        self.parts.iter().find(|(_, part)| has(part)).map(|(number, _)| number.0)
    }

    /// Which region has an entity.
    pub fn region_of(&self, entity: EntityId) -> Option<u32> {
        self.parts.iter().find(|(_, part)| part.region.world().slot_of(entity).is_some()).map(|(number, _)| number.0)
    }

    /// Where an entity is.
    pub fn position(&self, entity: EntityId) -> Option<[f32; 3]> {
        self.region(self.region_of(entity)?).world().position(entity)
    }

    fn input(&mut self, character: u64, duration_ms: u32, what: stored_input::What) {
        let client = self.clients.entry(character).or_default();
        // As an edge does: what a region that has the character does not know goes there, and nothing anywhere else.
        client.seq += 1;
        let (epoch, seq) = (client.epoch, client.seq);
        let Some(number) = self.place_of(character) else {
            self.clients.entry(character).or_default().seq -= 1;
            return;
        };
        let inputs = vec![StoredInput { seq, client_tick: 0, duration_ms, what: Some(what) }];
        self.pending(number).sessions.push(SessionInputs { character, epoch, attach: 1, inputs, acked_reply_seq: 0 });
    }

    /// A character walks for one tick. One that is on its way between two regions does nothing.
    pub fn walk(&mut self, character: u64, direction: [f32; 2]) {
        let wanted = StoredMove { x: direction[0], z: direction[1], yaw: 0 };
        self.input(character, TICK_MS as u32, stored_input::What::Move(wanted));
    }

    /// A character acts.
    pub fn act(&mut self, character: u64, code: u32, body: impl Into<Bytes>) {
        self.input(character, 0, stored_input::What::Action(StoredAction { code, body: body.into() }));
    }

    /// One tick of every region that has an owner, then the delivery of what they posted and show.
    ///
    /// # Panics
    /// When an entry is refused, or a region's state is one that cannot be, or anybody is in two places.
    pub fn tick(&mut self) {
        self.now_ms += TICK_MS;
        self.effects.clear();
        self.answer_neighbours();
        for (number, part) in self.parts.iter_mut().filter(|(_, part)| !part.stopped) {
            let mut tick = std::mem::take(&mut part.next);
            let is_delayed =
                |message: &mut ChannelMessage| self.delayed.contains(&(GroupId(message.from_group), *number));
            part.next.messages = tick.messages.extract_if(.., is_delayed).collect();
            tick.now_ms = self.now_ms;
            tick.downtime_ms = Some(self.downtime_ms);
            self.effects.insert(*number, part.apply(&entry(region_entry::Body::Tick(tick))));
            if self.checks_each_tick {
                part.region.check().unwrap_or_else(|violation| panic!("region {number}: {violation}"));
            }
        }
        self.deliver();
        self.show();
        self.check();
    }

    /// Region time leaps before the next tick, in every region: the world was down.
    pub fn leap(&mut self, leap_ms: u64) {
        self.now_ms += leap_ms;
        self.downtime_ms += leap_ms;
        for part in self.parts.values_mut().filter(|part| part.region.asleep_until_ms().is_none()) {
            part.next.leap_ms += leap_ms;
        }
    }

    /// `count` ticks.
    pub fn ticks(&mut self, count: u32) {
        (0..count).for_each(|_| self.tick());
    }

    fn deliver(&mut self) {
        let numbers: Vec<RegionId> = self.parts.keys().copied().collect();
        for number in numbers {
            let from = GroupId::region(WORLD, number);
            let posted: Vec<(GroupId, Vec<ChannelMessage>)> = {
                let part = &self.parts[&number];
                let copy = |messages: &mut dyn Iterator<Item = &Arc<ChannelMessage>>| {
                    messages.map(|m| (**m).clone()).collect()
                };
                part.region.outbox().map(|(to, mut messages)| (to, copy(&mut messages))).collect()
            };
            for (to, messages) in posted {
                let Some(last) = messages.last().map(|message| message.seq) else { continue };
                if to.kind() == Some(marchland_types::GroupKind::Service) {
                    // The caller plays the service groups.
                    continue;
                }
                if to.kind() != Some(marchland_types::GroupKind::Region) {
                    // The directory: it takes everything.
                    self.ack(number, to, last);
                    continue;
                }
                let Some(receiver) = self.parts.get_mut(&RegionId(to.serial())) else {
                    panic!("region {number} posted to {to}, which does not exist; a server would retry forever");
                };
                let taken = receiver.region.taken_from(from);
                let waits: BTreeSet<(u64, u64)> =
                    receiver.next.messages.iter().map(|m| (m.from_group, m.seq)).collect();
                let new = messages.into_iter().filter(|m| m.seq > taken && !waits.contains(&(from.0, m.seq)));
                receiver.next.messages.extend(new);
                self.ack(number, to, taken);
            }
        }
    }

    fn ack(&mut self, sender: RegionId, receiver: GroupId, seq: u64) {
        if let Some(part) = self.parts.get_mut(&sender) {
            part.next.acks.retain(|ack| ack.from_group != receiver.0);
            part.next.acks.push(ChannelAck { from_group: receiver.0, seq, cut: 0 });
        }
    }

    /// Gives each region the answers of the neighbours that it asks.
    fn answer_neighbours(&mut self) {
        let mut answers = Vec::new();
        for (number, part) in self.parts.iter().filter(|(_, part)| !part.stopped) {
            let is_waiting = |from: u64| part.next.ghosts.iter().any(|batch| batch.from_group == from);
            for asked in
                part.region.neighbours().filter(|it| part.region.asks(it, self.now_ms) && !is_waiting(it.group))
            {
                if let Some(other) = self.parts.get(&RegionId(asked.region)).filter(|other| !other.stopped)
                    && let Some(asker) = other.region.neighbours().find(|it| it.region == number.0)
                {
                    answers.push((*number, other.region.answer_to(asker)));
                }
            }
        }
        for (number, batch) in answers {
            self.pass_ghosts(number, batch);
        }
    }

    fn show(&mut self) {
        let mut shown: Vec<(RegionId, WholeBatch)> = Vec::new();
        for (number, part) in
            self.parts.iter().filter(|(_, part)| !part.stopped && part.region.tick().0.is_multiple_of(2))
        {
            for neighbour in part.region.world().map().1.iter().filter(|neighbour| neighbour.region != number.0) {
                shown.extend(part.region.ghosts_for(neighbour).map(|batch| (RegionId(neighbour.region), batch)));
            }
        }
        for (to, batch) in shown {
            self.pass_ghosts(to, batch);
        }
    }

    /// Adds a batch to a region's next tick, in place of an earlier one from the same sender.
    fn pass_ghosts(&mut self, to: RegionId, whole: WholeBatch) {
        if let Some(part) = self.parts.get_mut(&to).filter(|part| !part.stopped) {
            part.next.ghosts.retain(|waiting| waiting.from_group != whole.batch.from_group);
            part.next.ghosts.extend(LoggedGhosts::default().shrink(part.region.world(), self.now_ms, vec![whole]));
        }
    }

    fn check(&self) {
        let mut seen = BTreeSet::new();
        for (number, part) in &self.parts {
            for view in part.region.world().entities() {
                assert!(
                    seen.insert(view.identity.entity),
                    "entity {} is in region {number} and elsewhere",
                    view.identity.entity
                );
            }
        }
    }
}

fn entry(body: region_entry::Body) -> Vec<u8> {
    RegionEntry { format: ENTRY_FORMAT, body: Some(body) }.encode_to_vec()
}
