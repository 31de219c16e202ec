//! The rules of the game: a meadow with wells that hold gold.
//!
//! Three replicas run these rules and must agree to the bit. So rules use what [`Context`] gives them and nothing else: no clock, no
//! randomness of their own, no files, no `HashMap`.

mod map;
mod purse;
mod speech;
mod well;

use bytes::Bytes;
use marchland_region_core::{
    Action, ActionGuide, ActionName, BadParameters, CharacterId, Context, EntityId, Entrance, EventGuide, Field, Form, Game,
    Guide, KindGuide, OwnGuide, Refusal, Registry, Spawn, TileGround, Timer,
};

pub use crate::map::Map;
pub use crate::purse::Purse;
pub use crate::well::{FULL as WELL_FULL, Well};

/// Kinds of entities.
pub mod kind {
    /// A player's character.
    pub const CHARACTER: u32 = 1;
    /// A well with gold in it.
    pub const WELL: u32 = 2;
}

/// What players can do.
pub mod action {
    /// Draw gold from the nearest well.
    pub const DRAW: u32 = 1;
    /// Say something to those near.
    pub const SAY: u32 = 2;
    /// Ask what one has.
    pub const PURSE: u32 = 3;
}

/// What players are told without asking.
pub mod event {
    /// Somebody near says something.
    pub const SAID: u32 = 1;
    /// One's purse has changed.
    pub const PURSE: u32 = 1;
}

/// What a timer is for.
mod timer {
    pub(crate) const REFILL: u32 = 1;
}

/// How far hands reach, in metres.
pub const REACH_M: f32 = 2.5;

/// The game.
pub struct Rules {
    map: Map,
}

impl Rules {
    /// Reads the map that is compiled in.
    ///
    /// # Errors
    /// Everything that the map lacks.
    pub fn new() -> anyhow::Result<Self> {
        Ok(Self { map: Map::load()? })
    }

    /// The map.
    #[must_use]
    pub fn map(&self) -> &Map {
        &self.map
    }
}

impl Game for Rules {
    type Ground = TileGround;

    /// Raise it when a changed rule must not run on a world that exists.
    fn rules_version(&self) -> u64 {
        1
    }

    fn content_hash(&self) -> u64 {
        self.map.hash
    }

    fn components(&self, registry: &mut Registry) {
        registry.add::<Purse>();
        registry.add::<Well>();
    }

    fn actions(&self) -> &'static [ActionName] {
        &[
            ActionName { code: action::DRAW, name: "draw gold" },
            ActionName { code: action::SAY, name: "say" },
            ActionName { code: action::PURSE, name: "purse" },
        ]
    }

    /// For the page `/play`, which shows any game.
    fn guide(&self) -> Option<Guide> {
        const GOLD: &[Field] = &[Field { name: "gold", form: Form::Number }];
        const WORDS: &[Field] = &[Field { name: "words", form: Form::Text }];
        Some(Guide {
            kinds: vec![
                KindGuide { code: kind::CHARACTER, name: "", colour: "#4f7fb0", look: &[] },
                KindGuide { code: kind::WELL, name: "well", colour: "#c9a227", look: GOLD },
            ],
            actions: vec![
                ActionGuide { code: action::DRAW, name: "draw gold", takes: &[], answers: GOLD },
                ActionGuide { code: action::SAY, name: "say", takes: WORDS, answers: &[] },
            ],
            events: vec![EventGuide { kind: event::SAID, name: "", tells: speech::SAID }],
            own: Some(OwnGuide { action: action::PURSE, event: event::PURSE, tells: GOLD }),
        })
    }

    fn ground(&self, _parameters: &[u8]) -> Result<TileGround, BadParameters> {
        Ok(self.map.ground.clone())
    }

    /// Fills a new world, once in its life.
    fn genesis(&self, ctx: &mut Context<'_, Self>) {
        for place in &self.map.wells {
            well::dig(ctx, *place);
        }
    }

    fn enter(&self, ctx: &mut Context<'_, Self>, _character: CharacterId, _name: &str) -> Spawn {
        let [x, z] = self.map.spawns[ctx.random(0).below(self.map.spawns.len() as u32) as usize];
        Spawn::new(kind::CHARACTER).at([x, 0.0, z])
    }

    fn entered(&self, ctx: &mut Context<'_, Self>, who: EntityId, entrance: Entrance) {
        if entrance == Entrance::First {
            ctx.set(who, Purse { gold: 0 });
        }
    }

    fn command(&self, ctx: &mut Context<'_, Self>, who: EntityId, action: Action<'_>) -> Result<Bytes, Refusal> {
        match action.code {
            action::DRAW => well::draw(ctx, who),
            action::SAY => speech::say(ctx, who, action.body),
            action::PURSE => Ok(purse::told(ctx, who)),
            _ => Err(Refusal::unknown_action()),
        }
    }

    fn timer(&self, ctx: &mut Context<'_, Self>, timer: Timer) {
        if let (timer::REFILL, Some(well)) = (timer.code, timer.entity) {
            well::refill(ctx, well);
        }
    }
}
