//! Declares layers: their sources, and what their cells block.
//!
//! These functions run whenever a region needs their results, also in the middle of a handler. So they have budgets of
//! their own, and reach nothing of the world. The classes have a prefix, because games have their own `Chunk`.

use std::fmt::Display;
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use marchland::dynamic::{Blocked, EncodedChunk, LayerSpec, Tables, ValueNumber};
use marchland::layers::Tile;
use marchland::references::suggest;
use marchland::{Bytes, IVec2, Pcg};
use marchland_gdscript::Value;
use marchland_gdscript::limits::STEPS_MAX;

use super::convert::{MessageClass, NULL, Name, Pairs, Stored, Text, answers};
use super::cost::OBJECT_STEPS;
use super::{Answer, Argument, Function};
use crate::handler::{Handler, signatures};
use crate::limits::CELL_TEST_STEPS_MAX;
use crate::run::{Env, Outcome, Scope, misuse};

pub(super) const LAYER_CLASS: &str = "MarchlandLayer";
pub(super) const CHUNK_CLASS: &str = "MarchlandChunk";
pub(super) const TILE_CLASS: &str = "MarchlandTile";
pub(super) const TABLES_CLASS: &str = "MarchlandTables";

/// For the call, and for finding the value among those of the chunk.
const CHUNK_CALL_STEPS: usize = 20;
/// For the cells of the largest chunk.
const FILL_STEPS: usize = 32;

pub(super) const CHUNK_MEMBERS: &str = "## The cells to fill.
var cells: Rect2i
## The same for all chunks and layers of a map. Each world, further map and instance has its own.
var seed: int
## See `Ctx.map_name`.
var map: String";

pub(super) const TILE_MEMBERS: &str = "var _held: int
## The name of its tileset, or of its source in a Godot `TileSet`.
var tileset: String
## Its number in that tileset, from 0 and row by row.
var id: int
## Its class in Tiled, or its terrain in Godot. It may be empty.
var type: String
## Whether it is drawn as a wall.
var solid: bool";

signatures! {
    Generator: "func(chunk: MarchlandChunk)";
    FromTile: "func(tile: MarchlandTile) -> YourClass";
    TestAlone: "func(cell: *) -> bool";
    TestWithTables: "func(cell: *, tables: MarchlandTables) -> bool";
}

/// A test of what a cell blocks.
struct CellTest {
    handler: Handler,
    takes_tables: bool,
}

impl Argument for CellTest {
    const SIGNATURE: &str = TestAlone::SIGNATURE;

    fn name() -> String {
        TestAlone::name()
    }

    fn take(e: &mut Env<'_, '_, '_>, value: Value) -> Outcome<Self> {
        let function = e.values.function(value);
        let takes_tables = function.is_some_and(|it| it.parameters.get(1).is_some_and(|second| !second.has_value));
        let handler = if takes_tables { TestWithTables::take(e, value)?.0 } else { TestAlone::take(e, value)?.0 };
        Ok(Self { handler, takes_tables })
    }
}

/// A layer that is being set up, by its position among the game's.
#[derive(Clone, Copy)]
struct Open(usize);

answers! {
    Open: "MarchlandLayer", |e, it| e.hold(LAYER_CLASS, it);
    Tile: "MarchlandTile", |e, it| {
        let fields = [it.tileset().give(e)?, it.id().give(e)?, it.class().give(e)?, it.is_solid().give(e)?];
        let object = e.hold(TILE_CLASS, Arc::new(it))?;
        (1..).zip(fields).try_for_each(|(at, value)| e.values.set_field(object, at, value))?;
        Ok(object)
    };
}

/// What a generator can reach.
pub(crate) struct Generation<'a> {
    pub(super) chunk: &'a mut EncodedChunk,
    class: &'a MessageClass,
    pub(crate) random: Pcg,
}

fn generate(generator: &Handler, class: &MessageClass, chunk: &mut EncodedChunk) -> marchland::Result {
    let cells = chunk.cells;
    // Noise and vectors take 32 bits, and a script may add to it.
    let seed = chunk.seed >> 34;
    let map = chunk.map;
    let generation = &mut Generation { random: chunk.random(), chunk: &mut *chunk, class };
    let (result, steps) = generator.run_alone(Scope::Chunk(generation), STEPS_MAX, |e| {
        let object = e.handle(CHUNK_CLASS)?;
        let fields = [cells.give(e)?, seed.give(e)?, map.give(e)?];
        (0..).zip(fields).try_for_each(|(at, value)| e.values.set_field(object, at, value))?;
        generator.call_in(e, (object,)).map(drop)
    });
    chunk.steps += steps;
    result
}

fn convert_tile(convert: &Handler, class: &MessageClass, tile: &Tile) -> marchland::Result<Bytes> {
    convert.run(Scope::None, |e| {
        let value = convert.call_in(e, (tile.clone(),))?;
        let stored = e.encode(&class.layout, value);
        stored.map(Bytes::from).map_err(|failure| failure.about(&format!("the result of {}", convert.name)))
    })
}

/// Also returns the steps that it has taken.
fn test_cell(test: &CellTest, stored: &[u8], tables: &Tables) -> marchland::Result<(bool, u64)> {
    let handler = &test.handler;
    let (result, steps) = handler.run_alone(Scope::CellTest(tables), CELL_TEST_STEPS_MAX, |e| {
        let mut arguments = vec![Stored(handler.classes[0].clone(), stored).give(e)?];
        if test.takes_tables {
            arguments.push(e.handle(TABLES_CLASS)?);
        }
        let passes = handler.call_in(e, arguments)?;
        bool::take(e, passes).map_err(|failure| failure.about(&format!("the result of {}", handler.name)))
    });
    Ok((result?, steps))
}

impl<'w> Env<'_, '_, 'w> {
    fn open_layer(&mut self) -> Outcome<(&mut LayerSpec, &MessageClass)> {
        let Open(at) = self.held(self.this, LAYER_CLASS)?;
        let (spec, class) = &mut self.setup()?.layers[at];
        Ok((spec, class))
    }

    fn add_cell_test(&mut self, blocked: Blocked, test: CellTest) -> Outcome<()> {
        let (spec, class) = self.open_layer()?;
        let own = &test.handler.classes[0];
        if own.layout.class != class.layout.class {
            return misuse(format!("the cells of layer `{}` are {}, not {}", spec.name, class.ty.name, own.ty.name));
        }
        spec.blocks.push((blocked, Arc::new(move |stored: &[u8], tables: &Tables| test_cell(&test, stored, tables))));
        Ok(())
    }

    fn generation(&mut self) -> Outcome<&mut Generation<'w>> {
        if let Scope::Chunk(generation) = &mut self.host.scope {
            Ok(generation)
        } else {
            misuse("a chunk can only be used by the generator that got it")
        }
    }

    fn intern(&mut self, value: Value) -> Outcome<ValueNumber> {
        self.values.spend(CHUNK_CALL_STEPS)?;
        let class = self.generation()?.class;
        let stored = self.encode(&class.layout, value)?;
        Ok(self.generation()?.chunk.intern(&stored)?)
    }

    fn tile(&mut self) -> Outcome<Arc<Tile>> {
        self.values.spend(OBJECT_STEPS)?;
        self.held(self.this, TILE_CLASS)
    }

    fn tile_property<T: FromStr<Err: Display>>(&mut self, name: &str, default: Option<T>) -> Outcome<T> {
        let tile = self.tile()?;
        Ok(default.map_or_else(|| tile.property(name), |default| tile.property_or(name, default))?)
    }
}

pub(super) const APP: &[Function] = functions! {
    /// Adds a layer: a grid of objects of one class that covers every map and instance. Its cells start as new objects.
    fn layer(e, name: Name, r#type: MessageClass) -> Open {
        let initial = e.default_of(&r#type)?;
        let layers = &mut e.setup()?.layers;
        layers.push((LayerSpec::new(name, r#type.ty.clone(), initial), r#type));
        Open(layers.len() - 1)
    }
    /// Sets how long the history of cells keeps an edit, which is 30 days by default.
    fn keep_cell_history_for(e, seconds: Duration) { e.app()?.keep_cell_history_for(seconds); }
};

pub(super) const LAYER: &[Function] = functions! {
    /// Fills each chunk when it is explored. `randi()` and its relatives depend only on the chunk there.
    fn generate(e, generator: Generator) {
        let (spec, class) = e.open_layer()?;
        let class = class.clone();
        let run = Arc::new(move |chunk: &mut EncodedChunk| generate(&generator.0, &class, chunk));
        if spec.generate.replace(run).is_some() {
            return misuse(format!("layer `{}` already has a generator", spec.name));
        }
    }
    /// Takes the first values from a tile layer of the maps. Cells without a tile keep those of the generator.
    fn from_tiles(e, tile_layer: Name, to_cell: FromTile) {
        let (spec, class) = e.open_layer()?;
        let class = class.clone();
        let run = Arc::new(move |tile: &Tile| convert_tile(&to_cell.0, &class, tile));
        if spec.from_tiles.replace((tile_layer, run)).is_some() {
            return misuse(format!("layer `{}` already has a tile layer", spec.name));
        }
    }
    /// A cell that passes the test blocks all movers, and sight.
    fn blocks(e, test: CellTest) { e.add_cell_test(Blocked::Everything, test)?; }
    /// A cell that passes the test blocks one kind of mover. Every entity starts as a "walker".
    fn blocks_mover(e, kind: Name, test: CellTest) { e.add_cell_test(Blocked::Mover(kind), test)?; }
    /// A cell that passes the test blocks rays and lines of sight.
    fn blocks_sight(e, test: CellTest) { e.add_cell_test(Blocked::Sight, test)?; }
    /// Keeps a variable on the server. Clients get neither its values nor its changes.
    fn server_only(e, variable: Text) {
        let (spec, class) = e.open_layer()?;
        let fields = &class.layout.fields;
        let Some(field) = fields.iter().find(|field| *field.name == *variable) else {
            let nearest = suggest(&variable, fields.iter().map(|field| field.name.as_str()));
            return misuse(format!("{} has no variable `{variable:.64}`{nearest}", class.ty.name));
        };
        spec.server_only.insert(field.number);
    }
    /// Keeps the stored cells of a layer that was renamed. `name` is the first name that it had.
    fn stored_as(e, name: Name) { e.open_layer()?.0.stored_as = Some(name); }
};

pub(super) const CHUNK: &[Function] = functions! {
    /// Sets a cell to a copy of an object. A cell of another chunk is ignored, so each can draw its part of a shape.
    fn set_cell(e, cell: IVec2, value: Value) {
        let value = e.intern(value)?;
        e.generation()?.chunk.set(cell, value);
    }
    /// Sets all cells.
    fn fill(e, value: Value) {
        e.values.spend(FILL_STEPS)?;
        let value = e.intern(value)?;
        e.generation()?.chunk.fill(value);
    }
};

pub(super) const TILE: &[Function] = functions! {
    /// The text of each custom property in Tiled, or of its custom data in Godot.
    fn properties(e) -> Pairs<String, String> { Pairs(e.tile()?.properties().clone().into_iter().collect()) }
    /// One of them. Without a default, the tile must have it.
    fn property(e, key: Text, default: Option<String> = NULL) -> String { e.tile_property(&key, default)? }
    /// The same as an int.
    fn int_property(e, key: Text, default: Option<i64> = NULL) -> i64 { e.tile_property(&key, default)? }
    /// The same as a float.
    fn float_property(e, key: Text, default: Option<f64> = NULL) -> f64 { e.tile_property(&key, default)? }
    /// The same as a bool.
    fn bool_property(e, key: Text, default: Option<bool> = NULL) -> bool { e.tile_property(&key, default)? }
};
