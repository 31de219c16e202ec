//! A game that implements the engine's trait gains plugins, and keeps its world.

use std::sync::Arc;

use marchland::Bytes;
use marchland::engine::testing::Country;
use marchland::engine::{
    self, Action, BadParameters, CodecError, Context, Entrance, Game, Guide, KindGuide, OpenGround, Reader, Refusal,
    Region, Registry, Spawn, Timer, Writer,
};
use marchland::prelude::*;

use crate::{Diary, SECOND};

const DRAW: u32 = 1;
const REFILL: u32 = 1;

/// Each character can draw one coin in five seconds.
struct Wells;

#[derive(Clone, Debug, PartialEq)]
struct Bucket {
    gold: u32,
    is_empty: bool,
}

impl engine::Component for Bucket {
    const TAG: u32 = 1;
    const NAME: &'static str = "bucket";

    fn put(&self, out: &mut Writer) {
        out.u32(self.gold);
        out.u8(self.is_empty.into());
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self { gold: input.u32()?, is_empty: input.u8()? != 0 })
    }
}

impl Game for Wells {
    type Ground = OpenGround;

    fn rules_version(&self) -> u64 {
        1
    }

    fn content_hash(&self) -> u64 {
        7
    }

    fn components(&self, registry: &mut Registry) {
        registry.add::<Bucket>();
    }

    fn guide(&self) -> Option<Guide> {
        Some(Guide { kinds: vec![KindGuide { code: 1, name: "", colour: "#4f7fb0", look: &[] }], ..Guide::default() })
    }

    fn ground(&self, _: &[u8]) -> Result<OpenGround, BadParameters> {
        Ok(OpenGround::new(80.0))
    }

    fn enter(&self, _: &mut Context<'_, Self>, _: CharacterId, _: &str) -> Spawn {
        Spawn::new(1).at([40.0, 0.0, 40.0])
    }

    fn entered(&self, ctx: &mut Context<'_, Self>, who: Entity, entrance: Entrance) {
        if entrance == Entrance::First {
            ctx.set(who, Bucket { gold: 0, is_empty: false });
        }
    }

    fn command(&self, ctx: &mut Context<'_, Self>, who: Entity, action: Action<'_>) -> Result<Bytes, Refusal> {
        if action.code != DRAW {
            return Err(Refusal::unknown_action());
        }
        let &Bucket { gold, is_empty } = ctx.get(who).unwrap();
        if is_empty {
            return Err(Refusal::because("the bucket is empty"));
        }
        ctx.set(who, Bucket { gold: gold + 1, is_empty: true });
        ctx.after(5_000, Timer { entity: Some(who), code: REFILL, argument: 0 });
        Ok((gold + 1).to_string().into())
    }

    fn timer(&self, ctx: &mut Context<'_, Self>, timer: Timer) {
        if let (REFILL, Some(who)) = (timer.code, timer.entity) {
            ctx.change(who, |bucket: &mut Bucket| bucket.is_empty = false);
        }
    }
}

fn wrapped(app: &mut App) {
    app.wrap(Wells, Vec::new()).every_character::<Diary>();
    app.route("diary.count", |ctx, who, ()| {
        let gold = ctx.engine().get::<Bucket>(who).map_or(0, |bucket| bucket.gold);
        Ok(Diary { text: format!("{gold} gold") })
    });
}

#[test]
fn its_actions_timers_and_components_work_next_to_routes() {
    let mut world = TestWorld::new(wrapped);
    let ada = world.join("Ada");
    let draw = |world: &mut TestWorld| world.call_code(ada, DRAW, vec![]);
    assert_eq!(draw(&mut world).unwrap(), "1");
    assert_eq!(draw(&mut world).unwrap_err(), "the bucket is empty");
    world.advance(5 * SECOND);
    assert_eq!(draw(&mut world).unwrap(), "2");
    assert_eq!(world.call(ada, "diary.count", ()), Ok(Diary { text: "2 gold".into() }));
}

#[test]
fn it_takes_over_the_world_of_the_plain_game() {
    let mut country = Country::new(Wells, &[], 1, 1, 80.0);
    country.enter(1, 1, "Ada");
    country.ticks(3);
    country.act(1, DRAW, vec![]);
    country.tick();

    let rules = Arc::new(App::new("game").plugin(wrapped).build().unwrap());
    let upgraded = engine::upgrade_state(&rules, &country.region(1).view().encode(), 0).unwrap();
    let region = Region::decode(rules.clone(), &upgraded).unwrap();
    let world = region.world();
    let ada = world.entity_of(CharacterId(1)).unwrap();
    assert_eq!(world.behaviour(), marchland::BEHAVIOUR);
    assert_eq!(world.get(ada), Some(&Bucket { gold: 1, is_empty: true }));
    assert_eq!(world.timers_of(ada).len(), 1);
    assert!(world.has_component(ada, Diary::CODE));
    assert_eq!(rules.guide(), Wells.guide());
}
