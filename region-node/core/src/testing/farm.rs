//! A game with many still entities, for tests and benchmarks of ghosts.

use bytes::Bytes;
use marchland_types::behaviour::LATEST;
use marchland_types::{CharacterId, EntityId};

use crate::codec::{CodecError, Reader, Writer};
use crate::component::{Component, OnGhosts, Registry};
use crate::context::Context;
use crate::entity::Spawn;
use crate::game::{Action, BadParameters, Game, Refusal};
use crate::ground::OpenGround;
use crate::random::Pcg;

/// How often a crop has grown. Ghosts carry it.
#[derive(Clone, Debug, PartialEq)]
pub struct Crop(pub u32);

impl Component for Crop {
    const TAG: u32 = 1;
    const NAME: &'static str = "crop";

    fn put(&self, out: &mut Writer) {
        out.u32(self.0);
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        input.u32().map(Self)
    }
}

/// A character enters at the place that its name gives as "east south". Each action's body is a little-endian `u32`.
pub struct Farm;

impl Farm {
    /// Spawns that many crops within 16 m of the character on each axis.
    pub const PLANT: u32 = 1;
    /// Makes the character look in that direction.
    pub const TURN: u32 = 2;
    /// Changes some crops in ways that follow from that seed.
    pub const STIR: u32 = 3;
    /// Does the same, and then refuses.
    pub const FUMBLE: u32 = 4;

    fn plant(ctx: &mut Context<'_, Self>, [x, _, z]: [f32; 3], random: &mut Pcg) {
        let at = [x + random.between(-16.0, 16.0), 0.0, z + random.between(-16.0, 16.0)];
        if let Some(crop) = ctx.spawn(Spawn::new(2).at(at)) {
            ctx.set(crop, Crop(0));
        }
    }

    fn stir(ctx: &mut Context<'_, Self>, random: &mut Pcg) {
        // Only a few are chosen from, so that each goes through several changes.
        let crops = Vec::from_iter(ctx.with::<Crop>().map(|(crop, _)| crop).take(40));
        for _ in 0..4 {
            let Some(&crop) = crops.get(random.below(crops.len() as u32) as usize) else { return };
            let Some(at @ [x, _, z]) = ctx.position(crop) else { continue };
            match random.below(8) {
                0 => _ = ctx.change(crop, |crop: &mut Crop| crop.0 += 1),
                1 => _ = ctx.teleport(crop, [x + random.between(-25.0, 25.0), 0.0, z]),
                2 => _ = ctx.walk(crop, [0.1, 0.0]),
                3 => _ = ctx.amble(crop, [0.0, 0.1]),
                4 => _ = ctx.set_wall(crop, [None, Some([0.5; 2])][random.below(2) as usize]),
                5 => ctx.set_kind(crop, 2 + random.below(3)),
                6 => _ = ctx.despawn(crop),
                _ => Self::plant(ctx, at, random),
            }
        }
    }
}

impl Game for Farm {
    type Ground = OpenGround;

    fn behaviour(&self) -> u32 {
        LATEST
    }

    fn rules_version(&self) -> u64 {
        1
    }

    fn content_hash(&self) -> u64 {
        0
    }

    fn components(&self, registry: &mut Registry) {
        registry.add_on_ghosts::<Crop>(OnGhosts::Value);
    }

    fn ground(&self, _parameters: &[u8]) -> Result<OpenGround, BadParameters> {
        Ok(OpenGround::new(1000.0))
    }

    fn enter(&self, _ctx: &mut Context<'_, Self>, _character: CharacterId, name: &str) -> Spawn {
        let (east, south) = name.split_once(' ').expect("a place as the name");
        let [x, z] = [east, south].map(|metres| metres.parse().expect("a number"));
        Spawn::new(1).at([x, 0.0, z])
    }

    fn command(&self, ctx: &mut Context<'_, Self>, who: EntityId, action: Action<'_>) -> Result<Bytes, Refusal> {
        let number = u32::from_le_bytes(action.body.try_into().map_err(|_| Refusal::malformed())?);
        let at = ctx.position(who).ok_or(Refusal::because("gone"))?;
        let mut random = Pcg::new(number.into(), 0);
        match action.code {
            Self::PLANT => (0..number).for_each(|_| Self::plant(ctx, at, &mut random)),
            Self::TURN => _ = ctx.turn(who, number as u8),
            Self::STIR => Self::stir(ctx, &mut random),
            Self::FUMBLE => {
                Self::stir(ctx, &mut random);
                return Err(Refusal::because("fumbled"));
            }
            _ => return Err(Refusal::unknown_action()),
        }
        Ok(Bytes::new())
    }
}
