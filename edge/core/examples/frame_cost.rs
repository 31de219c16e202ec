//! What a client's frame costs, in microseconds per client and tick, in the crowd workload: a square with 40 others
//! within 50 m, 5 m/s, the 32 nearest shown, all clients on one edge. A denser crowd, with 400 others within 50 m,
//! then compares the limits of `edge.visible_max`. The second table adds still entities, and compares each case with
//! the same one without them. A viewer there `stands`, `walks` through a field that reaches farther than it sees, or
//! walks about at `home`, in a base that fills the square and of which it has seen every part.
//!
//! `cargo run --release -p marchland-edge-core --example frame_cost`
//!
//! `baseline` copies the same number of bytes out of a prepared buffer. Nothing here is durable and nothing is sent.
//! Each figure is the median over ticks, so that a busy machine disturbs it little.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use bytes::{BufMut, BytesMut};
use marchland_edge_core::replies::Replies;
use marchland_edge_core::{FrameWriter, InterestConfig, OwnView, RegionMap, ViewId, Viewer, Views};
use marchland_proto::client::{ServerMessage, server_message::Body};
use marchland_proto::cluster::{CellPart, EntityRecord, RegionBatch};
use marchland_proto::records::{Motion, OwnState, quantize};
use marchland_types::limits::{STILL_MAX, VIEW_RADIUS_M};
use marchland_types::{CellId, GroupId, RegionId, WorldId};
use prost::Message;

/// Long enough for all still entities to arrive.
const WARM_TICKS: u64 = 120;
const TICKS: u64 = WARM_TICKS + 400;
/// Clients begin with a quick tour of a base, in a circle around its centre.
const TOUR_TICKS: u64 = 80;
/// Cases of still entities have this many clients, in a square of 99 m.
const FARMERS: usize = 50;

#[derive(Clone, Copy)]
struct Case {
    clients: usize,
    /// Other clients within 50 m.
    near: u16,
    visible_max: usize,
    /// Still entities within 50 m of any place in the square, or as densely in a base.
    still: usize,
    /// Whether clients see from where their characters walk, or from where those began.
    travels: bool,
    /// Whether the still entities end with the square, and clients have seen them all.
    is_base: bool,
}

/// Times are in microseconds. All figures are for one client and tick.
struct Cost {
    ingest: f64,
    frames: f64,
    copies: f64,
    bytes: f64,
    /// Still entities that enter or leave.
    turnover: f64,
}

/// A running case.
struct Run {
    case: Case,
    side: f32,
    seed: u64,
    walkers: Vec<Walker>,
    /// The records of the still entities, by cell.
    field: BTreeMap<u32, Vec<EntityRecord>>,
    views: Views,
    region: ViewId,
    clients: Vec<Client>,
    writer: FrameWriter,
    out: BytesMut,
    /// Cells that the next batch has in full.
    fresh: Vec<u32>,
    /// Of ingest, frames and copies, for each tick.
    times: [Vec<Duration>; 3],
    bytes: usize,
    turnover: usize,
}

struct Client {
    viewer: Viewer,
    own: OwnView,
    replies: Replies,
    at: [f32; 2],
    still_in_view: usize,
}

struct Walker {
    at: [f32; 2],
    heading: f32,
    before: [i32; 3],
    cell: u32,
}

fn next(seed: &mut u64) -> f32 {
    *seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
    (*seed >> 40) as f32 / (1 << 24) as f32
}

#[allow(clippy::disallowed_methods, reason = "measures real time")]
fn now() -> Instant {
    Instant::now()
}

fn main() {
    println!(
        "{:>6} {:>6} {:>6} {:>10} {:>12} {:>10} {:>12} {:>10}",
        "N", "near", "shown", "ingest us", "pick+write", "frame us", "bytes/frame", "baseline"
    );
    let crowd = Case { clients: FARMERS, near: 40, visible_max: 32, still: 0, travels: true, is_base: false };
    for (n, near, shown) in [(500, 40, 32), (1000, 40, 32), (1000, 400, 32), (1000, 400, 64), (1000, 400, 256)] {
        let [Cost { ingest, frames, copies, bytes, .. }] =
            measure([Case { clients: n, near, visible_max: shown, ..crowd }]);
        let sum = ingest + frames;
        println!("{n:>6} {near:>6} {shown:>6} {ingest:>10.3} {frames:>12.3} {sum:>10.3} {bytes:>12.1} {copies:>10.3}");
    }
    println!(
        "\n{:>8} {:>6} {:>10} {:>8} {:>12} {:>8} {:>15}",
        "viewer", "still", "frame us", "ratio", "bytes/frame", "ratio", "enters+leaves"
    );
    for (name, travels, is_base) in [("stands", false, false), ("walks", true, false), ("home", true, true)] {
        let empty = Case { travels, is_base, ..crowd };
        for still in [4_000, 40_000] {
            let [none, cost] = measure([empty, Case { still, ..empty }]);
            let (time, Cost { bytes, turnover, .. }) = (cost.ingest + cost.frames, cost);
            let (slower, larger) = (time / (none.ingest + none.frames), bytes / none.bytes);
            println!("{name:>8} {still:>6} {time:>10.3} {slower:>8.2} {bytes:>12.1} {larger:>8.2} {turnover:>15.1}");
        }
    }
}

/// The cases take turns tick by tick, so that a busy machine slows them alike.
fn measure<const N: usize>(cases: [Case; N]) -> [Cost; N] {
    let mut runs = cases.map(Run::new);
    for tick in 1..=TICKS {
        runs.iter_mut().for_each(|run| run.tick(tick));
    }
    runs.map(Run::cost)
}

impl Run {
    fn new(case: Case) -> Self {
        let side = (case.clients.max(50) as f32 * std::f32::consts::PI * 2_500.0 / f32::from(case.near)).sqrt();
        let mut seed = 7;
        let walkers: Vec<Walker> = (0..case.clients)
            .map(|_| Walker {
                at: [next(&mut seed) * side, next(&mut seed) * side],
                heading: next(&mut seed) * std::f32::consts::TAU,
                before: [0; 3],
                cell: u32::MAX,
            })
            .collect();
        let mut views = Views::default();
        let region = views.open(GroupId::region(WorldId(1), RegionId(1)));
        let client = |(i, walker): (usize, &Walker)| {
            let phase = i as u32 % InterestConfig::default().repick_every_ticks;
            let mut viewer = Viewer::new(i as u64, 1 << 32 | i as u64, phase);
            viewer.accept(256);
            viewer.accept_still(STILL_MAX as u32);
            viewer.follow(&mut views, region);
            Client { viewer, own: OwnView::default(), replies: Replies::default(), at: walker.at, still_in_view: 0 }
        };
        let clients = walkers.iter().enumerate().map(client).collect();
        Self {
            case,
            side,
            seed,
            walkers,
            field: field(case, side),
            views,
            region,
            clients,
            writer: FrameWriter::default(),
            out: BytesMut::with_capacity(1 << 20),
            fresh: Vec::new(),
            times: Default::default(),
            bytes: 0,
            turnover: 0,
        }
    }

    fn tick(&mut self, tick: u64) {
        let batch = self.batch(tick);
        let start = now();
        self.views[self.region].apply(&batch);
        let ingest = now() - start;
        self.take_own_states(tick);
        let config = InterestConfig { visible_max: self.case.visible_max, ..InterestConfig::default() };
        let map = RegionMap::default();
        let mut ends = Vec::with_capacity(self.clients.len());
        let start = now();
        for Client { viewer, own, replies, at, .. } in &mut self.clients {
            viewer.hold_cells(&mut self.views, &map, &config, at[0], at[1]);
            self.writer.write(&self.views, &config, viewer, own, replies, &mut self.out);
            ends.push(self.out.len());
        }
        let frames = now() - start;
        let (bytes, turnover) = (self.out.len(), self.read_frames(&ends));
        let prepared = [7u8; 200];
        let start = now();
        for _ in &self.clients {
            self.out.put_slice(std::hint::black_box(&prepared));
        }
        let copies = now() - start;
        self.out.clear();
        if tick == WARM_TICKS {
            let least = self.case.still * 9 / 10;
            assert!(self.clients.iter().all(|client| client.still_in_view >= least), "the field has not arrived");
        } else if tick > WARM_TICKS {
            self.times.iter_mut().zip([ingest, frames, copies]).for_each(|(times, time)| times.push(time));
            self.bytes += bytes;
            self.turnover += turnover;
        }
        self.fresh = self.views[self.region].take_changes().0;
    }

    fn batch(&mut self, tick: u64) -> RegionBatch {
        let mut batch = batch_of(&mut self.walkers, self.side, tick, &mut self.seed, &self.fresh);
        for &cell in &self.fresh {
            let entities = self.field.get(&cell).cloned().unwrap_or_default();
            match batch.cells.iter_mut().find(|part| part.cell == cell) {
                Some(part) => part.entities.extend(entities),
                None => batch.cells.push(CellPart { cell, full: true, entities, ..CellPart::default() }),
            }
        }
        batch
    }

    fn take_own_states(&mut self, tick: u64) {
        for (i, (client, walker)) in self.clients.iter_mut().zip(&self.walkers).enumerate() {
            if self.case.is_base && tick < TOUR_TICKS {
                let (sin, cos) = (tick as f32 / TOUR_TICKS as f32 * std::f32::consts::TAU).sin_cos();
                client.at = [cos, sin].map(|along| (0.5 + 0.3 * along) * self.side);
            } else if self.case.travels {
                client.at = walker.at;
            }
            let (sin, cos) = walker.heading.sin_cos();
            client.own.take(OwnState {
                character: i as u64,
                applied_seq: tick / 2,
                move_seq: tick / 2,
                position: [client.at[0], 0.0, client.at[1]],
                velocity: [5.0 * cos, 0.0, 5.0 * sin],
                slot: i as u32,
                ..Default::default()
            });
        }
    }

    /// Empties the buffer, in which the frames have these ends. Counts the still entities that enter or leave.
    fn read_frames(&mut self, ends: &[usize]) -> usize {
        let (mut start, mut turnover) = (0, 0);
        for (client, &end) in self.clients.iter_mut().zip(ends) {
            let message = ServerMessage::decode(&self.out[start..end]).expect("a message");
            let Some(Body::Frame(frame)) = message.body else { panic!("not a frame") };
            client.still_in_view = client.still_in_view + frame.still.len() - frame.still_leaves.len();
            turnover += frame.still.len() + frame.still_leaves.len();
            start = end;
        }
        self.out.clear();
        turnover
    }

    fn cost(self) -> Cost {
        let clients = self.case.clients as f64;
        let [ingest, frames, copies] = self.times.map(|mut times| {
            times.sort_unstable();
            times[times.len() / 2].as_secs_f64() * 1e6 / clients
        });
        let per_frame = |sum: usize| sum as f64 / (TICKS - WARM_TICKS) as f64 / clients;
        Cost { ingest, frames, copies, bytes: per_frame(self.bytes), turnover: per_frame(self.turnover) }
    }
}

/// Spreads still entities over the square and, unless they are a base, as far around it as clients see.
fn field(case: Case, side: f32) -> BTreeMap<u32, Vec<EntityRecord>> {
    let margin = if case.is_base { 0.0 } else { VIEW_RADIUS_M };
    let width = side + 2.0 * margin;
    let count = case.still as f32 * width * width / (std::f32::consts::PI * VIEW_RADIUS_M * VIEW_RADIUS_M);
    let (mut field, mut seed) = (BTreeMap::<u32, Vec<_>>::new(), 11);
    for slot in (case.clients as u32..).take(count as usize) {
        let [x, z] = [(); 2].map(|()| next(&mut seed) * width - margin);
        field.entry(CellId::of(x, z).pack()).or_default().push(EntityRecord {
            slot,
            entity: 1 << 32 | u64::from(slot),
            kind: 2,
            look: vec![8, 3].into(),
            x: quantize(x),
            z: quantize(z),
            ..EntityRecord::default()
        });
    }
    field
}

fn batch_of(walkers: &mut [Walker], side: f32, tick: u64, seed: &mut u64, fresh: &[u32]) -> RegionBatch {
    let mut parts = BTreeMap::<u32, (Vec<u8>, CellPart)>::new();
    for (slot, walker) in walkers.iter_mut().enumerate() {
        let slot = slot as u32;
        walker.heading += (next(seed) - 0.5) * 0.2;
        let (sin, cos) = walker.heading.sin_cos();
        for (axis, step) in [cos * 0.25, sin * 0.25].into_iter().enumerate() {
            walker.at[axis] += step;
            if !(0.0..side).contains(&walker.at[axis]) {
                walker.at[axis] = walker.at[axis].clamp(0.0, side - 0.01);
                walker.heading += std::f32::consts::PI;
            }
        }
        let at = [quantize(walker.at[0]), 0, quantize(walker.at[1])];
        let cell = CellId::of(walker.at[0], walker.at[1]).pack();
        let came = walker.cell != cell;
        if came && tick > 1 {
            parts.entry(walker.cell).or_default().1.left.push(slot);
        }
        walker.cell = cell;
        let (motion, part) = parts.entry(cell).or_default();
        if came || fresh.contains(&cell) {
            part.entities.push(EntityRecord {
                slot,
                entity: 1 << 32 | u64::from(slot),
                kind: 1,
                name: format!("bot-{slot}"),
                look: vec![8, 3].into(),
                x: at[0],
                z: at[2],
                is_character: true,
                ..EntityRecord::default()
            });
        }
        Motion { slot, x: at[0], y: 0, z: at[2], delta: Motion::delta_between(walker.before, at), yaw: slot as u8 }
            .put(motion);
        walker.before = at;
    }
    let cells = parts
        .into_iter()
        .map(|(cell, (motion, part))| CellPart { cell, full: fresh.contains(&cell), motion: motion.into(), ..part })
        .collect();
    RegionBatch {
        region: 1,
        tick,
        index: tick,
        server_ms: 1_790_000_000_000 + tick * 50,
        cells,
        ..RegionBatch::default()
    }
}
