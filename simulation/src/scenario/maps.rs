//! Players sprint and dash against a pen of placed walls, visit the inn and sign out there, while machines fail. In
//! half of the seeds the pen lies on four regions whose borders move, and in the others its region is split and merged.
//!
//! As in `instances`, the rules keep a record in each character of what must never happen to it.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use frontier::movement::{self, Sprint};
use frontier::{Frontier, open_parameters};
use marchland_rules::prelude::*;
use marchland_rules::{Audience, Rules, Wall, code_of};
use rand::RngExt;

use super::borders::{self, Wayfarer};
use super::instances::call;
use super::stack::run_game;
use super::{Scenario, expected, rebalance};
use crate::seed::Seed;
use crate::studio::{Code, Deeds, Moment, Player, Reply, Served, Studio};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "maps",
    purpose: "full stack: placed walls, portals and audiences while borders move; standard faults",
    draw: |seed, faults| (if splits(seed) { rebalance::SCENARIO } else { borders::SCENARIO }.draw)(seed, faults),
    run: |seed, plan, outcome| {
        run_game::<Pen>(seed, plan, outcome, if splits(seed) { &rebalance::VARIATION } else { &borders::VARIATION })
    },
    expects: || {
        COUNTED.iter().chain(&["borders moved", "regions split", "goodbyes"]).map(|it| expected(it, 30)).collect()
    },
};

const SIDE_M: f32 = 200.0;
const MIDDLE: Vec2 = Vec2::splat(SIDE_M / 2.0);
const COUNTED: [&str; 4] =
    ["turns in the inn", "turns at a wall", "turns in a dash", "turns with the team's flag in view"];
/// Each seed runs in its own process.
static COUNTS: Mutex<BTreeMap<&str, u64>> = Mutex::new(BTreeMap::new());

pub(super) fn splits(seed: Seed) -> bool {
    seed.stream("splits").random_bool(0.5)
}

#[derive(Component)]
struct Red;

#[derive(Component)]
struct Blue;

#[derive(Component, Default)]
struct Diary {
    /// Entries into portals minus exits.
    depth: i32,
    /// It was seen in the inn, and has not touched a portal since.
    belongs_inside: bool,
    complaint: Option<String>,
}

fn team_of(who: Entity) -> &'static str {
    if who.0.is_multiple_of(2) { Red::NAME } else { Blue::NAME }
}

fn rules(app: &mut App) {
    for (id, side) in (1..).zip([Vec2::X, Vec2::Y, Vec2::NEG_X, Vec2::NEG_Y]) {
        app.add_map_object(MapObject::new(id, "fence", MIDDLE + side * 6.0, side.perp().abs() * 12.0 + 0.2));
    }
    app.add_map_object(MapObject::new(5, "pen", MIDDLE, Vec2::splat(11.0)));
    app.add_map_object(MapObject::new(6, "portal", MIDDLE - Vec2::Y * 9.0, Vec2::splat(3.0)).with("to_map", "inn"));
    app.plugin(movement::plugin).maps([movement::INN]).standbys(1).map_object("fence", Wall::of);
    app.map_object("pen", |_| Ok(Red)).on_add::<Red>(|ctx, it| ctx.show_to(it, Audience::group(Red::NAME)));
    app.map_object("portal", |_| Ok(Blue)).on_add::<Blue>(|ctx, it| ctx.show_to(it, Audience::group(Blue::NAME)));
    app.every_character::<Diary>().on_character_created(|ctx, who| {
        ctx.join_audience(who, team_of(who)).and_then(|()| ctx.teleport(who, MIDDLE - 12.0))
    });
    app.on_area_entered("pen", |ctx, who, _| {
        let complaint = format!("it has passed a wall, at {} in {:?} at {}", ctx.position(who)?, ctx.area(), ctx.now());
        ctx.get_mut::<Diary>(who).map(|diary| _ = diary.complaint.get_or_insert(complaint))
    });
    let step = |by: i32| {
        move |ctx: &mut Ctx<'_>, who, _: &MapObject| {
            ctx.get_mut::<Diary>(who).map(|diary| (diary.depth, diary.belongs_inside) = (diary.depth + by, false))
        }
    };
    app.on_area_entered("portal", step(1)).on_area_left("portal", step(-1));
    app.route("diary", |ctx, who, (): ()| {
        let (is_inside, diary) = (ctx.map_name() == "inn", ctx.get_mut::<Diary>(who)?);
        (is_inside || !diary.belongs_inside).or_refuse("it has left the inn without using its exit")?;
        (0..=1).contains(&diary.depth).or_refuse(format!("it is in {} portals", diary.depth))?;
        diary.belongs_inside = is_inside && diary.depth == 0;
        diary.complaint.clone().map_or(Ok(()), refuse)
    });
}

struct Pen;

impl Studio for Pen {
    const NAME: &'static str = "pen";
    const PURPOSE: &'static str = "a pen and an inn";
    type Game = Rules;
    type Player = Runner;

    fn served() -> anyhow::Result<Served<Rules>> {
        let parameters = open_parameters(SIDE_M, 48);
        let rules =
            App::new("pen").wrap(Frontier::new()?, parameters.clone()).service_groups(2).plugin(rules).build()?;
        Ok(Served::new(rules, parameters))
    }

    fn player(_: u64) -> Runner {
        let walker = Wayfarer::going(Duration::from_secs(3), |[x, _], random| match x {
            ..16.0 => [8.0, random.random_range(-4.0..6.0)],
            _ => MIDDLE.to_array().map(|middle| middle + random.random_range(-16.0..16.0)),
        });
        Runner { walker, team: "", has_seen_foe: false }
    }

    fn conclude() -> Result<Vec<(&'static str, u64)>, String> {
        Ok(Vec::from_iter(COUNTS.lock().unwrap_or_else(PoisonError::into_inner).clone()))
    }
}

struct Runner {
    walker: Wayfarer,
    team: &'static str,
    has_seen_foe: bool,
}

impl Player for Runner {
    fn identified(&mut self, _: &str, entity: Entity) {
        self.team = team_of(entity);
    }

    fn act(&mut self, moment: &mut Moment<'_>) -> Deeds {
        let (view, own) = (moment.view, moment.view.own());
        let sees = |team: &str| view.others().any(|(_, other)| other.kind == code_of(team));
        self.has_seen_foe |= [Red::NAME, Blue::NAME].into_iter().any(|team| team != self.team && sees(team));
        let is_at_wall = view.obstacles().len() == 4 && (Vec2::new(own.x, own.z) - MIDDLE).abs().max_element() < 6.5;
        let facts =
            [view.instance().is_some(), is_at_wall, own.gait.is_some_and(|it| it.dash_left_ms > 0), sees(self.team)];
        for (name, _) in COUNTED.into_iter().zip(facts).filter(|(_, holds)| *holds) {
            *COUNTS.lock().unwrap_or_else(PoisonError::into_inner).entry(name).or_default() += 1;
        }
        let mut deeds = self.walker.act(moment);
        deeds.actions.extend(match moment.random.random_range(0..20) {
            0 => Some(call("move.dash", &())),
            1 => Some(call("move.sprint", &Sprint { is_on: moment.random.random() })),
            2..8 => Some(call("diary", &())),
            _ => None,
        });
        deeds
    }

    fn told(&mut self, code: Option<u32>, reply: &Reply) -> Result<Vec<ItemId>, String> {
        if self.has_seen_foe {
            return Err("it was shown the other team's flag".into());
        }
        if code == Some(code_of("diary")) && reply.code != Code::Ok as u32 {
            return Err(String::from_utf8_lossy(&reply.body).into_owned());
        }
        self.walker.told(code, reply)
    }
}
