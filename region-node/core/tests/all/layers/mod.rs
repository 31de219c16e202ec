//! Layers in one region: edits, exploration, stored states and instances.

mod edits;
mod exits;
mod exploration;
mod patches;
mod properties;
mod stored;

use std::sync::{Arc, Mutex};

use bytes::Bytes;
use marchland_proto::storage::{GameMessage, RegionEntry, region_entry};
use marchland_region_core::testing::{Quarry, Script, WORLD};
use marchland_region_core::{
    Action, BadParameters, CellRect, CharacterId, Code, Context, Effects, EntityId, Game, GroupId, Layer, LogIndex,
    Packed, Plot, Refusal, Region, RegionId, Registry, RulesId, Spawn, TileGround, World, order_rules,
};
use prost::Message as _;

/// Opens an instance, and unpacks the one that was parked.
const OPEN: u32 = 100;
const PARK: u32 = 101;
/// Performs [`Quarry::SET`] under a savepoint, and returns to it.
const SET_AND_UNDO: u32 = 102;
const SET_AND_PANIC: u32 = 103;
/// Lets the occupant of cell (0, 0) occupy the rectangle instead.
const MOVE_HUT: u32 = 104;
/// Lets the character occupy cell (0, 0).
const SQUAT: u32 = 105;
/// Wants the plots (20, 20) and (32, 20).
const WANT: u32 = 106;
/// Foresees two cells of an unexplored plot, reads two of another, and replies with the steps that each has cost.
const COUNT_STEPS: u32 = 107;
/// Fills the channel to region 2 except for one place, and sends the occupants of (0, 0) and (4, 0) there.
const SEND_HUTS: u32 = 108;

/// The actions of [`Quarry`] with any layers, on a square of tiles that is 1,024 m wide.
#[derive(Clone)]
struct Mine {
    rules_version: u64,
    /// Large tiles make small chunks, and fast tests.
    tile_m: f32,
    layers: Vec<Layer>,
    parked: Arc<Mutex<Option<Bytes>>>,
}

impl Mine {
    /// Plots of 32 m with 8 by 8 cells. Characters enter in plot (3, 3).
    fn new() -> Self {
        Self { rules_version: 1, tile_m: 4.0, layers: Quarry::default().layers().into(), parked: Arc::default() }
    }

    fn patched(&self, change: impl FnOnce(&mut Self)) -> Self {
        let mut next = Self { rules_version: self.rules_version + 1, ..self.clone() };
        change(&mut next);
        next
    }
}

fn refusal(error: impl ToString) -> Refusal {
    Refusal::because(error.to_string())
}

impl Game for Mine {
    type Ground = TileGround;

    fn rules_version(&self) -> u64 {
        self.rules_version
    }

    fn content_hash(&self) -> u64 {
        0
    }

    fn components(&self, registry: &mut Registry) {
        self.layers.iter().for_each(|layer| registry.add_layer(layer.clone()));
    }

    fn ground(&self, _parameters: &[u8]) -> Result<TileGround, BadParameters> {
        let side = (1024.0 / self.tile_m) as usize;
        Ok(TileGround::new(side as u32, self.tile_m, vec![false; side * side]).unwrap())
    }

    fn instance_ground(&self, parameters: &[u8], _template: &str) -> Result<TileGround, BadParameters> {
        self.ground(parameters)
    }

    fn instance_opened(&self, ctx: &mut Context<'_, Self>, body: &[u8]) {
        if body == b"wake" {
            let parked = self.parked.lock().unwrap().clone().unwrap();
            ctx.unpack_instance(Packed::take(&parked).unwrap()).unwrap();
        }
    }

    fn enter(&self, _ctx: &mut Context<'_, Self>, _character: CharacterId, _name: &str) -> Spawn {
        Spawn::new(1).at([101.0, 0.0, 110.0])
    }

    fn command(&self, ctx: &mut Context<'_, Self>, who: EntityId, action: Action<'_>) -> Result<Bytes, Refusal> {
        let set = Action { code: Quarry::SET, ..action };
        match action.code {
            OPEN => ctx.open_instance(1, "cave", Bytes::copy_from_slice(action.body)),
            PARK => {
                *self.parked.lock().unwrap() = Some(ctx.pack_instance().put());
                ctx.park_instance();
            }
            SET_AND_UNDO => {
                let savepoint = ctx.savepoint();
                let _ = Quarry::perform(ctx, who, set);
                ctx.roll_back_to(savepoint);
            }
            SET_AND_PANIC => {
                let _ = Quarry::perform(ctx, who, set);
                // Unlike `panic!`, this prints nothing.
                std::panic::resume_unwind(Box::new("as asked"));
            }
            MOVE_HUT => {
                let hut = ctx.occupant([0, 0]).map_err(refusal)?.unwrap();
                let cells = CellRect::with_size([action.body[0].into(), 0], [2, 1]);
                ctx.occupy(hut, cells, true).map_err(refusal)?;
            }
            SQUAT => {
                let cells = CellRect::with_size([0, 0], [1, 1]);
                ctx.occupy(who, cells, true).map_err(refusal)?;
            }
            WANT => [20, 32].into_iter().for_each(|x| ctx.want_plot(Plot { x, z: 20 })),
            COUNT_STEPS => {
                let mut steps = Vec::new();
                for cell in [[200, 200], [201, 200]] {
                    ctx.foreseen_blocks_at(cell).unwrap();
                    steps.push(ctx.take_generation_steps());
                }
                for cell in [[96, 200], [97, 200]] {
                    ctx.cell(Quarry::GROUND, cell).unwrap();
                    steps.push(ctx.take_generation_steps());
                }
                return Ok(format!("{steps:?}").into());
            }
            SEND_HUTS => {
                while ctx.post(GroupId::region(WORLD, RegionId(2)), GameMessage::default()).is_ok() {}
                for cell in [[0, 0], [4, 0]] {
                    let hut = ctx.occupant(cell).unwrap().unwrap();
                    ctx.send_away(hut, RegionId(2), [50.0, 0.0, 50.0]);
                }
            }
            _ => return Quarry::perform(ctx, who, action).map_err(refusal)?,
        }
        Ok(Bytes::new())
    }
}

/// A region and the log that it has applied.
struct Play {
    script: Script,
    region: Region<Mine>,
    /// Those of the last entry.
    effects: Effects<Mine>,
}

impl Play {
    /// Character 1 enters with the next tick.
    fn begin(game: Mine, pooled: bool) -> Self {
        let mut script = Script::new(&game, Vec::new());
        let mut first = RegionEntry::decode(&script.log()[0][..]).unwrap();
        if let Some(region_entry::Body::Genesis(genesis)) = &mut first.body {
            genesis.pooled = pooled;
        }
        let mut region = Region::new(Arc::new(game));
        let effects = region.apply(LogIndex(1), &first.encode_to_vec()).unwrap();
        script.enter(1, "Ada");
        Self { script, region, effects }
    }

    /// Character 1 has entered.
    fn new(game: Mine) -> Self {
        let mut play = Self::begin(game, false);
        play.tick();
        play
    }

    fn world(&self) -> &World {
        self.region.world()
    }

    fn apply(&mut self) {
        for (at, entry) in self.script.log().iter().enumerate().skip(self.region.applied().0 as usize) {
            self.region.apply_into(LogIndex(at as u64 + 1), entry, &mut self.effects).unwrap();
        }
    }

    fn tick(&mut self) {
        self.script.tick();
        self.apply();
    }

    /// Plays a tick with an action of character 1. The error is the text of a refusal.
    fn act(&mut self, code: u32, body: impl Into<Bytes>) -> Result<Bytes, String> {
        self.script.act(1, code, body);
        self.tick();
        let reply = self.effects.replies.last().unwrap().reply.clone();
        self.script.acknowledge(1, reply.reply_seq);
        match Code::from_u32(reply.code) {
            Some(Code::Ok) => Ok(reply.body),
            _ => Err(String::from_utf8_lossy(&reply.body).into_owned()),
        }
    }

    fn set(&mut self, layer: u32, cell: [i32; 2], value: &[u8]) {
        self.act(Quarry::SET, Quarry::edit(layer, cell, [1, 1], value)).unwrap();
    }

    fn stored(&self, layer: u32, cell: [i32; 2]) -> Vec<u8> {
        self.world().stored_cell(layer, cell).unwrap().stored.to_vec()
    }

    /// The cell in which character 1 stands.
    fn own_cell(&self) -> [i32; 2] {
        let world = self.world();
        let [x, _, z] = world.position(world.entity_of(CharacterId(1)).unwrap()).unwrap();
        world.grid().unwrap().cell_at([x, z])
    }

    /// The part of the state hash that covers the chunks.
    fn land_hash(&self) -> u64 {
        self.region.component_hashes().into_iter().find(|(part, _)| *part == "layers").unwrap().1
    }

    fn upgrade(&mut self, game: Mine) {
        let rules = RulesId::of(&game);
        self.script.raw(order_rules(rules, false));
        self.apply();
        self.region.change_game(Arc::new(game)).unwrap();
        self.script.raw(order_rules(rules, true));
        self.apply();
    }
}
