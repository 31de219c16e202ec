//! Instances on four regions. Players spawn rooms, lead themselves and each other in, leave and close them, sign out
//! inside, and machines fail. In a quarter of the seeds, replicas move.
//!
//! The rules keep a record in each character of what must never happen to it, and its player asks for that.

use std::sync::atomic::{AtomicU64, Ordering};

use frontier::{Frontier, action, open_parameters};
use marchland_rules::instances::{InstancePage, InstanceQuery};
use marchland_rules::prelude::*;
use marchland_rules::{Bytes, Rules, code_of};
use rand::RngExt;

use super::borders::{self, Corner, SIDE_M, Wayfarer};
use super::stack::run_game;
use super::standard::{self, INSTANCE_POINTS};
use super::{Expected, Scenario, expected};
use crate::studio::{Action, Code, Deeds, Moment, Player, Reply, Served, Studio};

pub(super) const SCENARIO: Scenario = Scenario {
    name: "instances",
    purpose: "full stack: players spawn, enter, leave and close instances; standard faults",
    // Faults also aim at the first two regions for instances.
    draw: |seed, faults| standard::draw_on(seed, faults, standard::Ground { regions: 6, points: INSTANCE_POINTS }),
    run: |seed, plan, outcome| run_game::<Rooms>(seed, plan, outcome, &borders::with_moves(seed, PLAYERS)),
    expects,
};

const PLAYERS: u64 = 4;
const ROOMS: u32 = 3;
const SEATS: u32 = 3;
/// Its centre, where characters arrive, is far outside the world.
const ROOM_SIDE_M: f32 = 600.0;
/// What a character can walk while regions pass it on.
const DRIFT_M: f32 = 40.0;

/// Each seed runs in its own process.
static VISITS: AtomicU64 = AtomicU64::new(0);
static RETURNS: AtomicU64 = AtomicU64::new(0);
static CLOSED: AtomicU64 = AtomicU64::new(0);

fn expects() -> Vec<Expected> {
    let often =
        ["instances entered", "instances left", "instances despawned", "goodbyes", "replicas moved", "verified"];
    INSTANCE_POINTS.iter().map(|point| expected(point.name, 300)).chain(often.map(|name| expected(name, 30))).collect()
}

#[derive(Message, Clone, Copy)]
struct Room {
    number: u32,
}

#[derive(Message)]
struct Enter {
    room: Room,
    with: Option<CharacterId>,
}

/// Each room spawns one.
#[derive(Component)]
struct Furniture;

#[derive(Component, Default, Clone)]
struct Diary {
    /// Where the character last stood in the world.
    left_at: Option<Vec2>,
    /// Entries minus exits.
    depth: i32,
    complaint: Option<String>,
}

fn rules(app: &mut App) {
    let room =
        Template::new("room").open_ground(ROOM_SIDE_M).players_max(SEATS).closes_when_empty(Duration::from_millis(400));
    let room = room.on_opened(|ctx, _: Room| ctx.spawn(Vec2::ONE, Furniture).map(drop));
    let step = |by: i32| move |ctx: &mut Ctx<'_>, who| ctx.get_mut::<Diary>(who).map(|diary| diary.depth += by);
    app.template(room.on_entered(step(1)).on_left(step(-1))).standbys(1);
    app.component::<Furniture>().every_character::<Diary>().each::<Diary>(watch);
    app.route("room.enter", |ctx, who, Enter { room, with }| {
        Ok(instances::lead(with.into_iter().chain([ctx.character(who)?.id]), room.number, room))
    });
    app.route("room.spawn", |_, _, room: Room| Ok(instances::spawn(room.number, room)));
    app.route("room.despawn", |_, _, Room { number }| Ok(instances::despawn::<Room>(number)));
    app.route("room.list", |_, _, (): ()| Ok(instances::list(InstanceQuery::default())));
    app.route("room.leave", |ctx, who, (): ()| ctx.lead_out(who));
    app.route("room.diary", |ctx, who, (): ()| ctx.get::<Diary>(who)?.complaint.clone().map_or(Ok(()), refuse));
}

fn watch(ctx: &mut Ctx<'_>, who: Entity) -> Result {
    let (at, Diary { left_at, depth, .. }) = (ctx.position(who)?, ctx.get::<Diary>(who)?.clone());
    let (is_inside, furniture) = (ctx.visitors().contains(&who), ctx.all::<Furniture>().len());
    let complaint = match ctx.instance() {
        _ if depth != i32::from(is_inside) => Some(format!("it has entered {depth} times more than it has left")),
        Some(room) if ctx.parameters::<Room>()?.number.to_string() != room.id => Some(format!("it is in {room:?}")),
        Some(_) if furniture != 1 => Some(format!("its room has {furniture} pieces of furniture")),
        Some(_) if ctx.visitors().len() > SEATS as usize => Some("its room is overfull".into()),
        Some(_) => None,
        None => left_at
            .filter(|left_at| left_at.distance(at) > DRIFT_M)
            .map(|from| format!("it left at {from}, and is at {at}")),
    };
    let is_in_world = ctx.instance().is_none();
    let diary = ctx.get_mut::<Diary>(who)?;
    (diary.left_at, diary.complaint) =
        (if is_in_world { Some(at) } else { left_at }, diary.complaint.take().or(complaint));
    Ok(())
}

pub(super) fn app(game: Frontier, parameters: impl Into<Bytes>) -> App {
    let mut app = App::new("rooms");
    app.wrap(game, parameters).service_groups(2).plugin(rules);
    app
}

pub(super) struct Rooms;

impl Studio for Rooms {
    const NAME: &'static str = "rooms";
    const PURPOSE: &'static str = "four regions with instances";
    type Game = Rules;
    type Player = Guest;

    fn served() -> anyhow::Result<Served<Rules>> {
        let parameters = open_parameters(SIDE_M, 24);
        Ok(Served::new(app(Frontier::new()?, parameters.clone()).build()?, parameters))
    }

    fn player(number: u64) -> Guest {
        Guest { walker: Corner::player(number), serial: None, fault: None }
    }

    fn conclude() -> Result<Vec<(&'static str, u64)>, String> {
        let counts = [("instances entered", &VISITS), ("instances left", &RETURNS), ("instances despawned", &CLOSED)];
        Ok(counts.map(|(name, count)| (name, count.load(Ordering::Relaxed))).into())
    }
}

pub(super) struct Guest {
    walker: Wayfarer,
    serial: Option<u64>,
    fault: Option<String>,
}

pub(super) fn call(route: &str, request: &impl Message) -> Action {
    Action { code: code_of(route), body: request.encode().into() }
}

impl Player for Guest {
    fn act(&mut self, moment: &mut Moment<'_>) -> Deeds {
        let (serial, own) = (moment.view.instance().map(|instance| instance.serial), moment.view.own());
        if std::mem::replace(&mut self.serial, serial) != serial {
            if serial.is_some() { &VISITS } else { &RETURNS }.fetch_add(1, Ordering::Relaxed);
        }
        // The two maps have no position in common that a character can reach.
        let mut seen = moment.view.others().map(|(_, other)| other.position()[0]).chain([own.x]);
        if moment.view.tick() > 0 && seen.any(|x| (x > SIDE_M) != serial.is_some()) {
            self.fault.get_or_insert(format!("in instance {serial:?}, it is shown something of the other map"));
        }
        let mut deeds = self.walker.act(moment);
        // What lies in a room is destroyed with it, and a drop may arrive after an entry.
        deeds.actions.retain(|action| action.code != action::DROP);
        let random = &mut *moment.random;
        let room = Room { number: random.random_range(0..ROOMS) };
        let with = random.random_bool(0.5).then(|| CharacterId(random.random_range(1..=PLAYERS)));
        deeds.actions.extend(match random.random_range(0..40) {
            0..4 => Some(call("room.enter", &Enter { room, with })),
            4..9 if serial.is_some() => Some(call("room.leave", &())),
            9 => Some(call("room.spawn", &room)),
            10 => Some(call("room.despawn", &room)),
            11 => Some(call("room.list", &())),
            12..20 => Some(call("room.diary", &())),
            _ => None,
        });
        deeds
    }

    fn told(&mut self, code: Option<u32>, reply: &Reply) -> Result<Vec<ItemId>, String> {
        self.fault.take().map_or(Ok(()), Err)?;
        let (is, text) = (|route| code == Some(code_of(route)), String::from_utf8_lossy(&reply.body));
        let is_expected = ["is full", "no server had room", "was despawned", "too many earlier calls"]
            .iter()
            .any(|it| text.contains(it));
        if reply.code != Code::Ok as u32 {
            if is("room.diary") || (is("room.enter") || is("room.spawn")) && !is_expected {
                return Err(text.into_owned());
            }
        } else if is("room.despawn") {
            CLOSED.fetch_add(1, Ordering::Relaxed);
        } else if is("room.list") {
            let InstancePage { instances, .. } =
                InstancePage::decode(&reply.body).map_err(|error| error.to_string())?;
            let regions: Vec<_> = instances.iter().map(|it| it.region).filter(|region| *region != 0).collect();
            if BTreeSet::from_iter(&regions).len() != regions.len() {
                return Err(format!("two instances have the same region: {instances:?}"));
            }
        }
        self.walker.told(code, reply)
    }
}
