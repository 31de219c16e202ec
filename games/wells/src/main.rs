//! A small game, whole: wells that hold gold, and a wolf that takes some of it back. `.ci/build-cost` measures what it costs to change.

use std::process::ExitCode;

use bytes::Bytes;
use marchland_region_core::{
    Action, ActionName, BadParameters, CharacterId, CodecError, Component, Context, EntityId, Game, OpenGround, Reader,
    Refusal, Registry, Spawn, Timer, Writer,
};
use marchland_server::served::Served;

const CHARACTER: u32 = 1;
const WELL: u32 = 2;
const WOLF: u32 = 3;

const DRAW: u32 = 1;
const HOWL: u32 = 1;
const REFILL: u32 = 1;

/// Gold that a full well holds. `.ci/build-cost` changes this line.
const WELL_GOLD: u32 = 5;
const REFILL_MS: u64 = 3_000;
const REACH_M: f32 = 2.0;
const BITE_M: f32 = 1.5;
const WOLF_STEP_M: f32 = 0.15;

/// Gold in a well, or in a purse.
#[derive(Clone)]
struct Gold(u32);

impl Component for Gold {
    const TAG: u32 = 1;
    const NAME: &'static str = "gold";

    fn put(&self, out: &mut Writer) {
        out.u32(self.0);
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self(input.u32()?))
    }
}

struct Wells;

impl Wells {
    fn draw(ctx: &mut Context<'_, Self>, who: EntityId) -> Result<Bytes, Refusal> {
        let place = ctx.position(who).ok_or(Refusal::because("you are not here"))?;
        let well =
            ctx.nearest(place, REACH_M, |near| ctx.get::<Gold>(near).is_some_and(|gold| gold.0 > 0) && near != who);
        let well = well.ok_or(Refusal::because("there is no gold within reach"))?;
        ctx.change(well, |gold: &mut Gold| gold.0 -= 1);
        ctx.after(REFILL_MS, Timer { entity: Some(well), code: REFILL, argument: 0 });
        let purse = ctx.change(who, |gold: &mut Gold| {
            gold.0 += 1;
            gold.0
        });
        Ok(purse.unwrap_or_default().to_le_bytes().to_vec().into())
    }

    fn hunt(ctx: &mut Context<'_, Self>, wolf: EntityId) {
        let Some([x, y, z]) = ctx.position(wolf) else { return };
        let prey =
            ctx.nearest([x, y, z], 20.0, |near| near != wolf && ctx.get::<Gold>(near).is_some_and(|gold| gold.0 > 1));
        let Some([to_x, _, to_z]) = prey.and_then(|prey| ctx.position(prey)) else { return };
        let (east, south) = (to_x - x, to_z - z);
        let distance = (east * east + south * south).sqrt();
        if distance > BITE_M {
            ctx.walk(wolf, [east / distance * WOLF_STEP_M, south / distance * WOLF_STEP_M]);
        } else if let Some(prey) = prey {
            ctx.change(prey, |gold: &mut Gold| gold.0 /= 2);
            ctx.shout(wolf, HOWL, Bytes::from_static(b"howls"));
        }
    }
}

impl Game for Wells {
    type Ground = OpenGround;

    fn rules_version(&self) -> u64 {
        1
    }

    fn content_hash(&self) -> u64 {
        u64::from(WELL_GOLD)
    }

    fn components(&self, registry: &mut Registry) {
        registry.add::<Gold>();
    }

    fn actions(&self) -> &'static [ActionName] {
        &[ActionName { code: DRAW, name: "draw" }]
    }

    fn ground(&self, _parameters: &[u8]) -> Result<OpenGround, BadParameters> {
        Ok(OpenGround::new(100.0))
    }

    fn genesis(&self, ctx: &mut Context<'_, Self>) {
        for place in [[20.0, 0.0, 20.0], [80.0, 0.0, 20.0], [50.0, 0.0, 80.0]] {
            if let Some(well) = ctx.spawn(Spawn::new(WELL).at(place)) {
                ctx.set(well, Gold(WELL_GOLD));
            }
        }
        ctx.spawn(Spawn::new(WOLF).at([50.0, 0.0, 50.0]));
    }

    fn enter(&self, ctx: &mut Context<'_, Self>, _character: CharacterId, name: &str) -> Spawn {
        let random = ctx.random(0);
        Spawn::new(CHARACTER).at([random.between(10.0, 90.0), 0.0, random.between(10.0, 90.0)]).named(name)
    }

    fn command(&self, ctx: &mut Context<'_, Self>, who: EntityId, action: Action<'_>) -> Result<Bytes, Refusal> {
        match action.code {
            DRAW => Self::draw(ctx, who),
            _ => Err(Refusal::unknown_action()),
        }
    }

    fn timer(&self, ctx: &mut Context<'_, Self>, timer: Timer) {
        if let (REFILL, Some(well)) = (timer.code, timer.entity) {
            ctx.change(well, |gold: &mut Gold| gold.0 = (gold.0 + 1).min(WELL_GOLD));
        }
    }

    fn tick(&self, ctx: &mut Context<'_, Self>) {
        let wolves: Vec<EntityId> =
            ctx.entities().filter(|view| view.identity.kind == WOLF).map(|view| view.identity.entity).collect();
        for wolf in wolves {
            Self::hunt(ctx, wolf);
        }
    }
}

fn main() -> ExitCode {
    marchland_server::command::main(|_world| Ok(Served::new(Wells, Vec::new())))
}
