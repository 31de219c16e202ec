//! Players jump, dash and sign out on two storeys of a 3D level, chased by a monster, while machines fail. Borders move
//! or regions split as in `maps`, and the rules keep a record in each character of what must never happen to it.

use std::collections::BTreeMap;
use std::sync::{LazyLock, Mutex, PoisonError};

use marchland_maps::samples::{ACROBAT, area, marker, yard};
use marchland_rules::prelude::*;
use marchland_rules::{Content, LevelFile, LevelObject, Rules, Vec3, Wall, code_of};
use marchland_types::limits::{JUMP, RELEASE_JUMP};
use rand::RngExt;

use super::borders::{self, Wayfarer};
use super::instances::call;
use super::stack::run_game;
use super::{Scenario, expected, maps, rebalance};
use crate::studio::{Code, Deeds, Moment, Player, Reply, Served, Studio};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "level",
    purpose: "full stack: jumps, storeys, a door and a monster in 3D while borders move; standard faults",
    draw: maps::SCENARIO.draw,
    run: |seed, plan, outcome| {
        run_game::<Yard>(
            seed,
            plan,
            outcome,
            if maps::splits(seed) { &rebalance::VARIATION } else { &borders::VARIATION },
        )
    },
    expects: || {
        COUNTED.iter().chain(&["borders moved", "regions split", "goodbyes"]).map(|it| expected(it, 30)).collect()
    },
};

const COUNTED: [&str; 4] =
    ["turns in the air", "turns on the deck", "turns behind the region", "turns on the second level"];
/// Each seed runs in its own process.
static COUNTS: Mutex<BTreeMap<&str, u64>> = Mutex::new(BTreeMap::new());
/// A jump from the deck into the void takes 38 ticks, and late moves add 5.
const FLIGHT_TICKS_MAX: u32 = 50;

static FILES: LazyLock<[Vec<u8>; 2]> = LazyLock::new(|| {
    ["loft", "world"].map(|other| {
        let (mut parts, mut objects) = yard();
        parts.bounds = [[-100.0, -20.0, -100.0], [100.0, 100.0, 100.0]];
        let properties = [("to_map".to_owned(), other.to_owned())].into();
        objects.extend([
            marker(2, "Deck", "spawn", [-2.0, 3.0, -17.0]),
            marker(3, "", "monster", [0.0; 3]),
            area(marker(4, "", "door", [7.25, 0.0, 4.1]), 0.5),
            area(marker(5, "", "hut", [7.0, 0.0, 7.0]), 2.0),
            LevelObject { properties, ..area(marker(6, "", "portal", [-9.0, 0.0, 0.0]), 1.5) },
        ]);
        // The world has the current step, and the loft the first one. A double jump would prolong a flight.
        let mut movement = ACROBAT;
        movement.air_jumps = 0;
        if other == "loft" {
            LevelFile::write_with(&parts, movement, &objects)
        } else {
            LevelFile::write(&parts, &objects)
        }
    })
});

#[derive(Component)]
struct Monster;

#[derive(Component, Default)]
struct Diary {
    ticks_aloft: u32,
    left_world_at: Option<Vec3>,
    complaint: Option<String>,
}

fn expect(ctx: &mut Ctx<'_>, who: Entity, holds: bool, complaint: &str) -> Result {
    if !holds {
        let complaint = format!("{complaint}, at {} in {:?} at {}", ctx.position_3d(who)?, ctx.area(), ctx.now());
        ctx.get_mut::<Diary>(who)?.complaint.get_or_insert(complaint);
    }
    Ok(())
}

fn rules(app: &mut App) {
    app.map(Content { path: "yard.level", bytes: &FILES[0] }).maps([Content { path: "loft.level", bytes: &FILES[1] }]);
    app.standbys(1).every_character::<Diary>().map_object("door", Wall::of).map_object("monster", |_| Ok(Monster));
    app.each::<Monster>(|ctx, it| match ctx.nearest_with::<Diary>(it, 30.0) {
        Some(prey) => ctx.walk_towards_3d(it, ctx.position_3d(prey)?, 4.0).map(drop),
        None => Ok(()),
    });
    app.each::<Diary>(|ctx, who| {
        let ticks = if ctx.is_airborne(who)? { ctx.get::<Diary>(who)?.ticks_aloft + 1 } else { 0 };
        ctx.get_mut::<Diary>(who)?.ticks_aloft = ticks;
        expect(ctx, who, ticks <= FLIGHT_TICKS_MAX, "it hovers")?;
        expect(ctx, who, ctx.is_free_3d(ctx.position_3d(who)?), "it is in a wall")
    });
    app.on_landed(|ctx, who, _| ctx.get_mut::<Diary>(who).map(|diary| diary.ticks_aloft = 0).or(Ok(())));
    app.on_area_entered("hut", |ctx, who, _| expect(ctx, who, false, "it has passed a wall"));
    app.on_left(|ctx, who| {
        let at = if ctx.map_name() == "world" { ctx.position_3d(who).ok() } else { None };
        ctx.get_mut::<Diary>(who).map(|diary| diary.left_world_at = at)
    });
    app.on_entered(|ctx, who| {
        let (left_at, at) = (ctx.get::<Diary>(who)?.left_world_at, ctx.position_3d(who)?);
        expect(ctx, who, left_at.is_none_or(|it| it.distance(at) < 0.05), &format!("it had left at {left_at:?}"))
    });
    app.route("dash", |ctx, who, (): ()| ctx.dash(who, ctx.facing(who)? * 4.0, Duration::from_millis(150)));
    app.route("diary", |ctx, who, (): ()| ctx.get::<Diary>(who)?.complaint.clone().map_or(Ok(()), refuse));
}

struct Yard;

impl Studio for Yard {
    const NAME: &'static str = "yard";
    const PURPOSE: &'static str = "a deck and a locked hut";
    type Game = Rules;
    type Player = Jumper;

    fn served() -> anyhow::Result<Served<Rules>> {
        Ok(Served::new(App::new("yard").service_groups(2).plugin(rules).build()?, Vec::new()))
    }

    fn player(_: u64) -> Jumper {
        Jumper(Wayfarer::going(Duration::from_secs(3), |_, random| {
            [random.random_range(-12.0..12.0), random.random_range(-20.0..12.0)]
        }))
    }

    fn conclude() -> Result<Vec<(&'static str, u64)>, String> {
        Ok(Vec::from_iter(COUNTS.lock().unwrap_or_else(PoisonError::into_inner).clone()))
    }
}

struct Jumper(Wayfarer);

impl Player for Jumper {
    fn act(&mut self, moment: &mut Moment<'_>) -> Deeds {
        let (own, gait) = (moment.view.own(), moment.view.own().gait.unwrap_or_default());
        let facts = [gait.airborne, own.y == 3.0, gait.ahead_ms > 0, moment.view.instance().is_some()];
        for (name, _) in COUNTED.into_iter().zip(facts).filter(|(_, holds)| *holds) {
            *COUNTS.lock().unwrap_or_else(PoisonError::into_inner).entry(name).or_default() += 1;
        }
        let mut deeds = Deeds { actions: Vec::new(), ..self.0.act(moment) };
        match moment.random.random_range(0..20) {
            0 => deeds.actions.push(call("dash", &())),
            1..4 => deeds.step.yaw |= JUMP,
            10..13 => deeds.step.yaw |= RELEASE_JUMP,
            4..10 => deeds.actions.push(call("diary", &())),
            _ => {}
        }
        deeds
    }

    fn told(&mut self, code: Option<u32>, reply: &Reply) -> Result<Vec<ItemId>, String> {
        let complains = code == Some(code_of("diary")) && reply.code != Code::Ok as u32;
        if complains { Err(String::from_utf8_lossy(&reply.body).into_owned()) } else { Ok(Vec::new()) }
    }
}
