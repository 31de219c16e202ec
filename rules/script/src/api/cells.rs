//! Reads and writes the cells of layers, and lets entities occupy them.

use marchland::layers::IRect;
use marchland::{Ctx, Entity, IVec2, Vec2};
use marchland_gdscript::{Compound, Kind, Value};

use super::Function;
use super::convert::{MessageClass, Pairs, Sent, Stored, Text, answers, arguments};
use super::cost::OBJECT_STEPS;
use crate::limits::WORK_STEPS;
use crate::run::{Env, Outcome, Scope, misuse};

/// For finding a cell's chunk.
const LOOKUP_STEPS: usize = 16;

arguments! {
    IVec2: "Vector2i", |e, value| {
        if let Value::Vector2i(it) = value { Ok(it.into()) } else { e.expected("a Vector2i", value) }
    };
    IRect: "Variant", |e, value| match value {
        Value::Vector2i(cell) => Ok(IVec2::from(cell).into()),
        Value::Compound(Compound::Rect2i, _) if let [x, y, width, height] = e.values.components(value)?[..] => {
            Ok(IRect::new(IVec2::new(x as i32, y as i32), IVec2::new(width as i32, height as i32)))
        }
        _ => e.expected("a Vector2i or a Rect2i", value),
    };
}

answers! {
    IVec2: "Vector2i" Vector2i, |_e, it| Ok(Value::Vector2i(it.into()));
}

impl super::Answer for IRect {
    fn name() -> String {
        "Rect2i".into()
    }

    fn give(self, e: &mut Env<'_, '_, '_>) -> Outcome<Value> {
        let components = [self.position.x, self.position.y, self.size.x, self.size.y].map(f64::from);
        Ok(e.values.with_components(Kind::Compound(Compound::Rect2i), &components)?)
    }
}

impl<'w> Env<'_, '_, 'w> {
    /// The class of a layer's cells.
    fn cell_class(&mut self, layer: &str) -> Outcome<MessageClass> {
        if let Some(class) = self.host.game.registered.get().and_then(|registered| registered.layers.get(layer)) {
            return Ok(class.clone());
        }
        self.rules()?.layer_type(layer)?;
        misuse(format!("the layer `{layer}` was added in Rust; add it in a script, and both can use it"))
    }

    fn encode_cell(&mut self, layer: &str, value: Value) -> Outcome<Vec<u8>> {
        let class = self.cell_class(layer)?;
        self.encode(&class.layout, value).map_err(|failure| failure.about(&format!("a cell of layer `{layer}`")))
    }

    /// For a call that reads or writes cells. It touches no component, and runs no hook.
    fn land(&mut self, steps: usize) -> Outcome<&mut Ctx<'w>> {
        if let Scope::View(_) = self.host.scope {
            return misuse("this hook cannot change the world, so it cannot use cells, which may have to be generated");
        }
        self.values.spend(steps)?;
        self.region_as_it_is()
    }
}

pub(super) const CTX: &[Function] = functions! {
    /// The cell that contains a position. A cell is a tile of the map, or a square metre of open ground.
    fn cell_at(e, position: Vec2) -> IVec2 { e.view()?.cell_at(position)? }
    /// The position of a cell's centre.
    fn cell_center(e, cell: IVec2) -> Vec2 { e.view()?.cell_center(cell)? }
    /// The cells of this map.
    fn cell_bounds(e) -> IRect { e.view()?.cell_bounds()? }
    /// A copy of a cell's object. To change the cell, pass it to `set_cell`.
    fn cell(e, layer: Text, cell: IVec2) -> Value {
        let class = e.charge_object(0)?.cell_class(&layer)?;
        let read = e.land(LOOKUP_STEPS)?.encoded_cell(&layer, cell)?;
        e.copy_cell(&layer, cell, class, read)?
    }
    /// Sets a cell to a copy of an object of its layer's class.
    fn set_cell(e, layer: Text, cell: IVec2, value: Value) {
        let stored = e.encode_cell(&layer, value)?;
        let written = e.land(WORK_STEPS + OBJECT_STEPS)?.set_encoded_cell(&layer, cell, &stored);
        e.host.session.live.cells.note_stored(&layer, cell, value, stored);
        written?;
    }
    /// Lets an entity occupy a `Vector2i` or a `Rect2i` of cells, instead of those that it has. It is refused if
    /// another entity has one of them. `solid` cells block all movers, and sight.
    fn occupy(e, entity: Entity, cells: IRect, solid: bool = false) { e.region()?.occupy(entity, cells, solid)?; }
    /// The entity that occupies a cell, or null.
    fn occupant(e, cell: IVec2) -> Option<Entity> { e.land(LOOKUP_STEPS)?.occupant(cell)? }
    /// The `Rect2i` of the cells that an entity of this region occupies, or null.
    fn footprint(e, entity: Entity) -> Option<IRect> { e.charge(LOOKUP_STEPS)?.view()?.footprint(entity)? }
    /// Frees the cells that an entity occupies. A despawn does that too.
    fn vacate(e, entity: Entity) { e.region()?.vacate(entity)?; }
    /// Chooses which cells block an entity: those of "walker", or of another kind that `blocks_mover` names.
    fn set_mover(e, entity: Entity, kind: Text) { e.region()?.set_mover(entity, &kind)?; }
    /// An entity's kind of mover.
    fn mover(e, entity: Entity) -> &str { e.charge(WORK_STEPS)?.view()?.mover(entity)? }
};

pub(super) const WORLD: &[Function] = functions! {
    /// A copy of a cell of the main map.
    fn cell(e, layer: Text, cell: IVec2) -> Stored {
        Stored(e.cell_class(&layer)?, e.world()?.encoded_cell(&layer, cell)?)
    }
    /// Sets a cell of the main map.
    fn set_cell(e, layer: Text, cell: IVec2, value: Value) {
        let stored = e.encode_cell(&layer, value)?;
        e.world()?.set_encoded_cell(&layer, cell, stored.into())?;
    }
    /// A cell as a player's client knows it, or null. Variables that stay on the server have their initial values.
    fn cell_seen_by(e, player: Entity, layer: Text, cell: IVec2) -> Option<Sent> {
        let class = e.cell_class(&layer)?;
        e.world()?.encoded_cell_seen_by(player, &layer, cell)?.map(|plain| Sent(class, plain))
    }
    /// The entity that occupies a cell of the main map, or null.
    fn occupant(e, cell: IVec2) -> Option<Entity> { e.world()?.occupant(cell)? }
};

pub(super) const BOT: &[Function] = functions! {
    /// A cell as its client knows it, or null if that is not loaded.
    fn cell(e, layer: Text, cell: IVec2) -> Option<Sent> {
        let class = e.cell_class(&layer)?;
        e.bot()?.encoded_cell(&layer, cell)?.map(|plain| Sent(class, plain))
    }
    /// The `Vector2i` of the cell that contains a position, or null until the first cells have arrived.
    fn cell_at(e, position: Vec2) -> Option<IVec2> { e.bot()?.cell_at(position) }
    /// The `Vector2` of a cell's centre, or null until then.
    fn cell_center(e, cell: IVec2) -> Option<Vec2> { e.bot()?.cell_center(cell) }
};

pub(super) const SNAPSHOT: &[Function] = functions! {
    /// How many explored cells of a layer have each value. The keys are objects of its class.
    fn cell_counts(e, layer: Text) -> Pairs<Stored, u64> {
        let class = e.cell_class(&layer)?;
        let counts = e.snapshot()?.encoded_cell_counts(&layer)?;
        Pairs(counts.into_iter().map(|(stored, count)| (Stored(class.clone(), stored), count)).collect())
    }
};
