//! Layers across borders: plots that move, loans, copies, and what `verify` says of them.

mod loans;
mod moves;
mod occupants;
mod patches;
mod queries;
mod random;
mod recovery;

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use marchland_proto::storage::channel_message::Body;
use marchland_proto::storage::{AdminOrder, MapChange, Neighbour};
use marchland_region_core::boxes::{Rect, around};
use marchland_region_core::testing::{Country, Quarry, WORLD};
use marchland_region_core::{
    Action, BadParameters, CellError, CellRect, CharacterId, Context, Draft, EntityId, Game, Grid, GroupId, Layer,
    Order, OrderOutcome, Plot, Refusal, RegionId, Registry, Spawn, TileGround, WALKER, World,
};
use marchland_types::behaviour::LATEST;

const SIDE_M: f32 = 512.0;
/// The refusal of an order that has asked for a loan.
const WAITS: &str = "it waits for a loan";
const SIGNS: u32 = Quarry::SIGNS;
/// An order that replies whether a walker can stand in its first cell.
const LOOK: u32 = 100;

/// The actions of [`Quarry`], also as orders, which borrow the plots that they lack.
#[derive(Clone)]
struct Estate {
    rules_version: u64,
    tile_m: f32,
    layers: Vec<Layer>,
}

impl Estate {
    /// Plots of 32 m with 4 by 4 cells.
    fn new() -> Self {
        Self { rules_version: 1, tile_m: 8.0, layers: Quarry::default().layers().into() }
    }

    fn without_layers() -> Self {
        Self { rules_version: 2, layers: Vec::new(), ..Self::new() }
    }

    /// Adds layers whose cells all differ and have the largest size.
    fn with_ballast(mut self, layers: u32) -> Self {
        let generate = |draft: &mut Draft<'_>| {
            let mut cells = draft.cells().cells();
            let result = cells.try_for_each(|cell| draft.set(cell, &cell.map(i32::to_le_bytes).concat().repeat(8)));
            result.map_err(|error| error.to_string())
        };
        let signs = self.layers[1].clone();
        let ballast = |code| Layer { code, name: "ballast", generate: Some(Arc::new(generate)), ..signs.clone() };
        self.layers.extend((10..10 + layers).map(ballast));
        self
    }
}

impl Game for Estate {
    type Ground = TileGround;

    fn rules_version(&self) -> u64 {
        self.rules_version
    }

    fn content_hash(&self) -> u64 {
        0
    }

    fn behaviour(&self) -> u32 {
        LATEST
    }

    fn oldest_behaviour(&self) -> u32 {
        LATEST
    }

    fn components(&self, registry: &mut Registry) {
        self.layers.iter().for_each(|layer| registry.add_layer(layer.clone()));
    }

    fn ground(&self, _parameters: &[u8]) -> Result<TileGround, BadParameters> {
        let side = (SIDE_M / self.tile_m) as usize;
        Ok(TileGround::new(side as u32, self.tile_m, vec![false; side * side]).unwrap())
    }

    /// The name is the position.
    fn enter(&self, _ctx: &mut Context<'_, Self>, _character: CharacterId, name: &str) -> Spawn {
        let (x, z) = name.split_once(' ').unwrap();
        Spawn::new(1).at([x.parse().unwrap(), 0.0, z.parse().unwrap()])
    }

    fn command(&self, ctx: &mut Context<'_, Self>, who: EntityId, action: Action<'_>) -> Result<Bytes, Refusal> {
        Quarry::perform(ctx, who, action).map_err(|error| Refusal::because(error.to_string()))?
    }

    /// The body is the plots that it has needed so far, and then the action's.
    fn order(&self, ctx: &mut Context<'_, Self>, order: Order<'_>) -> Result<Bytes, Refusal> {
        let (known, body) = order.body[1..].split_at(2 * usize::from(order.body[0]));
        let result = match order.code {
            LOOK => look(ctx, body).map(Ok),
            code => Quarry::perform(ctx, EntityId(0), Action { code, body }),
        };
        match result {
            Err(CellError::Elsewhere { plot, .. }) => {
                let known = known.chunks(2).map(|pair| Plot { x: pair[0].into(), z: pair[1].into() });
                ctx.borrow(&Vec::from_iter(known.chain([plot])), 250);
                Err(Refusal::because([WAITS.as_bytes(), &[plot.x as u8, plot.z as u8]].concat()))
            }
            result => result.map_err(|error| Refusal::because(error.to_string()))?,
        }
    }
}

fn look(ctx: &mut Context<'_, Estate>, edit: &[u8]) -> Result<Bytes, CellError> {
    let (numbers, _) = edit.as_chunks::<4>();
    let at = ctx.grid().unwrap().cell_center([numbers[1], numbers[2]].map(i32::from_le_bytes));
    let is_free = ctx.is_free_for(ctx.ground(), WALKER, at);
    ctx.take_cell_failure().map_or(Ok(is_free.to_string().into()), Err)
}

/// An order that is given again in every tick while it waits for a loan.
#[derive(Clone, Debug)]
struct Work {
    region: u32,
    code: u32,
    cells: CellRect,
    value: Vec<u8>,
    /// The plots that it has lacked, two bytes each.
    plots: Vec<[u8; 2]>,
    /// The id of the order that its region has not answered yet.
    given: Option<u64>,
}

impl Work {
    fn new(region: u32, code: u32, first: [i32; 2], size: [i32; 2], value: &[u8]) -> Self {
        Self {
            region,
            code,
            cells: CellRect::with_size(first, size),
            value: value.into(),
            plots: Vec::new(),
            given: None,
        }
    }

    fn order(&self, id: u64) -> AdminOrder {
        let edit = Quarry::edit(SIGNS, self.cells.first, self.cells.size().map(|cells| cells as i32), &self.value);
        let body = [&[self.plots.len() as u8][..], self.plots.as_flattened(), &edit[..]].concat().into();
        AdminOrder { id, code: self.code, body, actor: String::new() }
    }
}

/// A country, with the parts of its directory and its operator.
struct Shire {
    country: Country<Estate>,
    grid: Grid,
    map_epoch: u64,
    orders: u64,
    waiting: Vec<Work>,
    /// The plots that any work has asked for. Far regions can have copies of them.
    borrowed: BTreeSet<Plot>,
}

fn group(region: u32) -> GroupId {
    GroupId::region(WORLD, RegionId(region))
}

fn rect_of(region: &Neighbour) -> Rect {
    [[region.min_x, region.min_z], [region.max_x, region.max_z]]
}

fn is_near(a: &Neighbour, b: &Neighbour) -> bool {
    let ([low, high], [other_low, other_high]) = (around(rect_of(a), 45.0), rect_of(b));
    (0..2).all(|axis| low[axis] <= other_high[axis] && other_low[axis] <= high[axis])
}

impl Shire {
    fn new(game: Estate, columns: u32, rows: u32) -> Self {
        let (grid, size) = (Grid::new(game.tile_m), [columns, rows].map(|count| SIDE_M / count as f32));
        let mut country = Country::with_cells(Arc::new(game), &[], [columns, rows], [0.0; 2], size);
        country.checks_each_tick = false;
        Self { country, grid, map_epoch: 1, orders: 0, waiting: Vec::new(), borrowed: BTreeSet::new() }
    }

    fn world(&self, region: u32) -> &World {
        self.country.region(region).world()
    }

    fn numbers(&self) -> std::ops::RangeInclusive<u32> {
        1..=self.country.regions().count() as u32
    }

    /// Posts a new map to every region. Each learns only of those near its old or new area.
    fn redraw(&mut self, areas: &[(u32, Rect)]) {
        let neighbour = |&(region, [[min_x, min_z], [max_x, max_z]]): &(u32, Rect)| Neighbour {
            region,
            group: group(region).0,
            min_x,
            min_z,
            max_x,
            max_z,
        };
        let map = Vec::from_iter(areas.iter().map(neighbour));
        let both = [&map[..], self.country.map()].concat();
        let knows = |region: u32, other: &Neighbour| both.iter().any(|own| own.region == region && is_near(own, other));
        self.map_epoch += 1;
        for number in self.numbers() {
            let own = map.iter().find(|own| own.region == number);
            let is_told = |other: &&Neighbour| own.is_none_or(|own| knows(number, other) || knows(other.region, own));
            let map = map.iter().filter(is_told).copied().collect();
            self.country.tell(number, Body::MapChange(MapChange { map_epoch: self.map_epoch, map }));
        }
        self.country.draw_map(map);
    }

    /// Gives the regions strips from west to east, each up to its line.
    fn strips(&mut self, strips: &[(u32, f32)]) {
        let wests = std::iter::once(0.0).chain(strips.iter().map(|(_, east)| *east));
        let areas = strips.iter().zip(wests).map(|((region, east), west)| (*region, [[west, 0.0], [*east, SIDE_M]]));
        self.redraw(&Vec::from_iter(areas));
    }

    /// Returns the work that has ended in this tick, with its reply or the text of its refusal.
    fn tick(&mut self) -> Vec<(Work, Result<Bytes, String>)> {
        for work in self.waiting.iter_mut().filter(|work| work.given.is_none()) {
            self.orders += 1;
            work.given = Some(self.orders);
            self.country.pending(work.region).orders.push(work.order(self.orders));
        }
        self.country.tick();
        let mut ended = Vec::new();
        for mut work in std::mem::take(&mut self.waiting) {
            let Some(effects) = self.country.effects.get(&RegionId(work.region)) else {
                self.waiting.push(work);
                continue;
            };
            let id = work.given.take();
            match effects.orders.iter().find(|(answered, _)| Some(*answered) == id).map(|(_, outcome)| outcome) {
                Some(OrderOutcome::Done(reply)) => ended.push((work, Ok(reply.clone()))),
                Some(OrderOutcome::Refused(refusal)) => match refusal.body.strip_prefix(WAITS.as_bytes()) {
                    Some(&[x, z]) => {
                        work.plots.retain(|plot| *plot != [x, z]);
                        work.plots.push([x, z]);
                        self.borrowed.insert(Plot { x: x.into(), z: z.into() });
                        self.waiting.push(work);
                    }
                    _ => ended.push((work, Err(String::from_utf8_lossy(&refusal.body).into_owned()))),
                },
                // Its entry was skipped.
                None => self.waiting.push(work),
                Some(outcome) => panic!("{work:?}: {outcome:?}"),
            }
        }
        ended
    }

    /// Runs one order until it ends. Returns its result, and the ticks that it took.
    fn perform(&mut self, work: Work) -> (Result<Bytes, String>, u32) {
        self.waiting.push(work.clone());
        let is_it = |(ended, _): &(Work, _)| (ended.region, ended.cells) == (work.region, work.cells);
        let ended = (1..200).find_map(|ticks| Some((self.tick().into_iter().find(is_it)?.1, ticks)));
        ended.unwrap_or_else(|| panic!("{work:?} still waits"))
    }

    fn write(&mut self, region: u32, first: [i32; 2], size: [i32; 2], value: &[u8]) -> u32 {
        let (result, ticks) = self.perform(Work::new(region, Quarry::SET, first, size, value));
        result.unwrap();
        ticks
    }

    /// A region's value of a cell, its own or a copy.
    fn sign(&self, region: u32, cell: [i32; 2]) -> Option<&[u8]> {
        let chunk = self.world(region).chunk(self.grid.plot_of(cell), SIGNS)?;
        Some(&chunk.get(self.grid.index_of(cell)).stored)
    }

    fn holder(&self, plot: Plot) -> Option<u32> {
        let mut holders = self.numbers().filter(|number| self.world(*number).holds(plot));
        let holder = holders.next();
        assert_eq!(holders.next(), None, "region {holder:?} also holds {plot}");
        holder
    }

    /// The region whose area contains a point.
    fn region_at(&self, [x, z]: [f32; 2]) -> u32 {
        let contains = |it: &&Neighbour| (it.min_x..it.max_x).contains(&x) && (it.min_z..it.max_z).contains(&z);
        self.country.map().iter().find(contains).unwrap().region
    }

    fn is_quiet(&self) -> bool {
        let is_idle = |region: &marchland_region_core::Region<Estate>| {
            let has_messages = region.outbox().any(|(_, mut messages)| messages.next().is_some());
            // A region keeps the land around a character that a map has left behind, until a neighbour takes that.
            let has_leavers = region.census().unwrap().leaving > 0;
            region.world().map().0.0 == self.map_epoch
                && !has_messages
                && !has_leavers
                && (region.sees_life() || !region.is_busy())
        };
        self.waiting.is_empty() && self.country.regions().all(is_idle)
    }

    /// Ticks until nothing moves, and checks that every plot is at home and every copy is current.
    fn settle(&mut self) {
        // A loan outlasts its work by five ticks.
        let mut quiet_ticks = 0;
        for _ in 0..400 {
            self.tick();
            quiet_ticks = if self.is_quiet() { quiet_ticks + 1 } else { 0 };
            if quiet_ticks == 7 {
                return self.check_settled();
            }
        }
        panic!("the regions are still busy, and {:?} waits", self.waiting);
    }

    fn check_settled(&self) {
        assert_eq!(self.country.layer_faults(), [""; 0]);
        let home = |plot| self.region_at(self.grid.plot_center(plot));
        for plot in Plot::between(Plot::default(), self.grid.plot_at([SIDE_M - 1.0; 2])) {
            assert_eq!(self.holder(plot), Some(home(plot)), "the holder of {plot}");
            let versions = |region| {
                let chunks = self.world(region).plot(plot).map(|stored| stored.chunks());
                Vec::from_iter(chunks.into_iter().flatten().map(|chunk| chunk.version()))
            };
            for region in self.numbers() {
                let area = self.country.map().iter().find(|area| area.region == region);
                let center = self.grid.plot_center(plot);
                let is_in_range = area
                    .map(|area| around(rect_of(area), 120.0))
                    .is_some_and(|[low, high]| (0..2).all(|axis| (low[axis]..high[axis]).contains(&center[axis])));
                let is_kept = self.borrowed.contains(&plot) && !versions(region).is_empty();
                let expected = if is_in_range || is_kept { versions(home(plot)) } else { Vec::new() };
                assert_eq!(versions(region), expected, "the versions of {plot} in region {region}");
            }
        }
        for region in self.country.regions() {
            region.check().unwrap();
            assert!(!region.census().unwrap().sends_land);
            assert_eq!(region.world().counters().messages_refused + region.world().counters().posts_refused, 0);
        }
    }
}
