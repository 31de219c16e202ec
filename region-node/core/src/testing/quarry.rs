//! A small game with layers, for the tests of everything that stores, moves or sends cells.

use std::sync::Arc;

use bytes::Bytes;
use marchland_types::{CellRect, CharacterId, EntityId};

use crate::codec::{Reader, Writer};
use crate::component::Registry;
use crate::context::Context;
use crate::entity::Spawn;
use crate::game::{Action, BadParameters, Game, Refusal};
use crate::ground::OpenGround;
use crate::hash::mix;
use crate::layer::{BLOCKS_ALL, BLOCKS_WALKER, CellError, CellValue, Draft, Layer};

/// Open ground with two layers. A refused action is answered with the text of its [`CellError`].
///
/// - A value of [`Quarry::GROUND`] is a kind and an amount of ore. Clients see only the kind.
/// - A value of [`Quarry::SIGNS`] is any bytes, all of them shown. It starts empty, and blocks nothing.
#[derive(Clone, Debug)]
pub struct Quarry {
    /// The side of the world.
    pub side_m: f32,
    /// Where characters first enter (east, south).
    pub entrance: [f32; 2],
    /// Whether the generator scatters rocks. Otherwise all of its kinds are free to walk on.
    pub has_rocks: bool,
    /// The steps that the generator charges for a chunk.
    pub generator_steps: u64,
}

impl Default for Quarry {
    fn default() -> Self {
        Self { side_m: 1024.0, entrance: [100.5, 100.5], has_rocks: false, generator_steps: 0 }
    }
}

impl Quarry {
    /// The code of the generated layer.
    pub const GROUND: u32 = 1;
    /// The code of the layer that starts empty.
    pub const SIGNS: u32 = 2;

    /// A kind of ground that blocks everything.
    pub const ROCK: u8 = 1;
    /// A kind that blocks only walkers.
    pub const WATER: u8 = 2;
    /// The generator uses this kind and the three after it, which block nothing.
    pub const GRASS: u8 = 4;

    /// Sets all cells of a rectangle. The body is [`Quarry::edit`].
    pub const SET: u32 = 1;
    /// Like [`Quarry::SET`], and then refuses.
    pub const SET_AND_REFUSE: u32 = 2;
    /// Answers with the stored value of the rectangle's first cell.
    pub const READ: u32 = 3;
    /// Spawns a hut that occupies the rectangle, and answers with its id. It is solid unless the value is empty.
    pub const BUILD: u32 = 4;
    /// Despawns the occupant of the rectangle's first cell.
    pub const DEMOLISH: u32 = 5;
    /// Takes the character to the centre of the rectangle's first cell.
    pub const JUMP: u32 = 6;

    /// The kind of entity that [`Quarry::BUILD`] spawns.
    pub const HUT: u32 = 2;

    /// The body of any action.
    #[must_use]
    pub fn edit(layer: u32, first: [i32; 2], size: [i32; 2], value: &[u8]) -> Bytes {
        let mut out = Writer::new();
        out.u32(layer);
        [first, size].as_flattened().iter().for_each(|number| out.u32(*number as u32));
        out.bytes(value);
        out.into_vec().into()
    }

    /// The value of [`Quarry::GROUND`] that the generator gives a cell. See [`crate::World::land_seed`].
    #[must_use]
    pub fn generated(&self, seed: u64, [x, z]: [i32; 2]) -> [u8; 2] {
        let noise = mix(seed, mix(x as u64, z as u64));
        if self.has_rocks && noise.is_multiple_of(8) {
            [Self::ROCK, (noise >> 8) as u8 % 3]
        } else {
            [Self::GRASS + (noise >> 8) as u8 % 4, 0]
        }
    }

    /// Its two layers.
    #[must_use]
    pub fn layers(&self) -> [Layer; 2] {
        let game = self.clone();
        let generate = move |draft: &mut Draft<'_>| {
            draft.charge(game.generator_steps);
            for cell in draft.cells().cells() {
                draft.set(cell, &game.generated(draft.seed(), cell)).map_err(|error| error.to_string())?;
            }
            Ok(())
        };
        let ground = Layer {
            code: Self::GROUND,
            name: "ground",
            initial: Bytes::from_static(&[Self::GRASS, 0]),
            load: Arc::new(load_ground),
            generate: Some(Arc::new(generate)),
        };
        let signs = Layer {
            code: Self::SIGNS,
            name: "signs",
            initial: Bytes::new(),
            load: Arc::new(load_sign),
            generate: None,
        };
        [ground, signs]
    }

    /// Does what an action asks for. A game that wraps this one can treat the error in its own way.
    pub fn perform<G: Game>(
        ctx: &mut Context<'_, G>,
        who: EntityId,
        action: Action<'_>,
    ) -> Result<Result<Bytes, Refusal>, CellError> {
        let Some((layer, cells, value)) = take_edit(action.body) else { return Ok(Err(Refusal::malformed())) };
        let [x, z] = ctx.grid().ok_or(CellError::NoLayers)?.cell_center(cells.first);
        match action.code {
            Self::SET | Self::SET_AND_REFUSE => {
                cells.cells().try_for_each(|cell| ctx.set_cell(layer, cell, value))?;
                Ok(if action.code == Self::SET { Ok(Bytes::new()) } else { Err(Refusal::because("as asked")) })
            }
            Self::READ => Ok(Ok(ctx.cell(layer, cells.first)?.stored.clone())),
            Self::BUILD => {
                let Some(hut) = ctx.spawn(Spawn::new(Self::HUT).at([x, 0.0, z])) else {
                    return Ok(Err(Refusal::because("the region is full")));
                };
                ctx.occupy(hut, cells, !value.is_empty())?;
                Ok(Ok(Bytes::copy_from_slice(&hut.0.to_le_bytes())))
            }
            Self::DEMOLISH => {
                let is_gone = ctx.occupant(cells.first)?.is_some_and(|hut| ctx.despawn(hut));
                Ok(if is_gone { Ok(Bytes::new()) } else { Err(Refusal::because("there is no hut in this region")) })
            }
            Self::JUMP if ctx.jump(who, [x, 0.0, z]) => Ok(Ok(Bytes::new())),
            _ => Ok(Err(Refusal::unknown_action())),
        }
    }
}

fn take_edit(body: &[u8]) -> Option<(u32, CellRect, &[u8])> {
    let mut input = Reader::new(body);
    let layer = input.u32().ok()?;
    let mut pair = || Some([input.u32().ok()? as i32, input.u32().ok()? as i32]);
    let cells = CellRect::with_size(pair()?, pair()?);
    Some((layer, cells, input.bytes().ok()?))
}

fn load_ground(stored: &[u8]) -> Result<CellValue, String> {
    let &[kind, _ore] = stored else { return Err("ground is a kind and an amount of ore".to_owned()) };
    let blocks = match kind {
        Quarry::ROCK => BLOCKS_ALL,
        Quarry::WATER => BLOCKS_WALKER,
        _ => 0,
    };
    let stored = Bytes::copy_from_slice(stored);
    Ok(CellValue { shown: stored.slice(..1), stored, blocks, steps: 0 })
}

fn load_sign(stored: &[u8]) -> Result<CellValue, String> {
    let stored = Bytes::copy_from_slice(stored);
    Ok(CellValue { shown: stored.clone(), stored, blocks: 0, steps: 0 })
}

impl Game for Quarry {
    type Ground = OpenGround;

    fn rules_version(&self) -> u64 {
        1
    }

    fn content_hash(&self) -> u64 {
        0
    }

    fn components(&self, registry: &mut Registry) {
        self.layers().into_iter().for_each(|layer| registry.add_layer(layer));
    }

    fn ground(&self, _parameters: &[u8]) -> Result<OpenGround, BadParameters> {
        Ok(OpenGround::new(self.side_m))
    }

    fn enter(&self, _ctx: &mut Context<'_, Self>, _character: CharacterId, _name: &str) -> Spawn {
        Spawn::new(1).at([self.entrance[0], 0.0, self.entrance[1]])
    }

    fn command(&self, ctx: &mut Context<'_, Self>, who: EntityId, action: Action<'_>) -> Result<Bytes, Refusal> {
        Self::perform(ctx, who, action).unwrap_or_else(|error| Err(Refusal::because(error.to_string())))
    }
}
