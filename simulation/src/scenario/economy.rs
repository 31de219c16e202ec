//! The demo with its economy, on four regions. Players use every plugin while they cross borders, sign out and in, and
//! machines fail. `verify` counts the goods now and then, and at the end.

use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::sync::{LazyLock, Mutex, PoisonError};

use frontier::economy::{self, TRADER_ROUTES};
use frontier::{Features, Frontier, open_parameters};
use marchland_economy::mail::GameLetter;
use marchland_economy::{EconomyHooks, Way};
use marchland_region_core::{BotPlayer, EntityId, Game, Pcg, Turn};
use marchland_rules::prelude::*;
use marchland_rules::{Bytes, Rules, code_of};
use marchland_types::ItemId;

use super::borders::{self, Corner, SIDE_M, Wayfarer};
use super::stack::game_master::CONFISCATED;
use super::stack::growing::GROWN;
use super::stack::{AsApp, Variation, run_game};
use super::{Outcome, Scenario, expected, services};
use crate::oracle::Violation;
use crate::plan::Plan;
use crate::seed::Seed;
use crate::studio::{Action, Code, Deeds, Moment, Player, RegionInvariant, Reply, Served, Studio};
use crate::world_kind::WorldKind;

pub(super) const SCENARIO: Scenario = Scenario {
    name: "economy",
    purpose: "full stack: players trade, mail and sell goods across four regions; standard faults",
    draw: services::SCENARIO.draw,
    run: |seed, plan, outcome| {
        run_game::<Economy>(seed, plan, outcome, &Variation { is_policed: true, ..borders::with_moves(seed, 4) })
    },
    expects: || {
        TRADER_ROUTES
            .iter()
            .chain(&["borders crossed", "goodbyes", "goods counted", "sheds woken", CONFISCATED])
            .map(|it| expected(it, 30))
            .collect()
    },
};

pub(super) const GROWTH: Scenario = Scenario {
    name: "growth",
    purpose: "full stack: service groups and vaults double while players trade; standard faults",
    run: |seed, plan, outcome| {
        let variation = Variation { is_policed: true, gains_groups: true, ..borders::with_moves(seed, 4) };
        run_game::<Economy>(seed, plan, outcome, &variation)
    },
    expects: || (SCENARIO.expects)().into_iter().chain([expected(GROWN, 1)]).collect(),
    ..SCENARIO
};

/// Each seed runs in its own process.
static RULES: LazyLock<Served<Rules>> = LazyLock::new(|| Economy::served().expect("the demo builds"));
static SUCCEEDED: Mutex<BTreeMap<&str, u64>> = Mutex::new(BTreeMap::new());

#[derive(Message)]
struct Shed;

#[derive(Message)]
struct Store;

#[derive(Component)]
struct Shelf;

/// An instance with goods, which is used for one second in five, and is parked in between.
fn shed(app: &mut App) {
    let shed = Template::new("shed").persistent().on_opened(|ctx, Shed| ctx.spawn(Vec2::ONE, Shelf).map(drop));
    let shed = shed.on(|ctx, Store| {
        let moves = ctx.engine().entities().map(|view| view.identity.move_number.0).max();
        SUCCEEDED.lock().unwrap_or_else(PoisonError::into_inner).insert("sheds woken", moves.unwrap_or(0));
        ctx.mint(ctx.all::<Shelf>()[0], ("hat", 1), "stored")
    });
    app.template(shed).component::<Shelf>().instance_limits(1, 1);
    app.route("shed.build", |ctx, _, (): ()| is_open(ctx).map(|()| instances::spawn("shed", Shed)));
    app.route("shed.store", |ctx, _, (): ()| is_open(ctx).map(|()| instances::send::<Shed, _>("shed", Store)));
}

fn is_open(ctx: &Ctx<'_>) -> Result {
    (ctx.now().unix_ms() / 1000 % 5 == 1).or_refuse("the shed is closed")
}

fn trade_and_store(bot: &mut Bot<'_>) {
    economy::trader(bot);
    match bot.random().below(16) {
        0 => bot.call("shed.build", ()),
        1 => bot.call("shed.store", ()),
        _ => {}
    }
}

pub(super) fn app(game: Frontier, parameters: impl Into<Bytes>) -> App {
    let mut app = Features::default().app(game, parameters);
    // The demo has no hooks.
    app.adjust_deals(|_, _, terms| {
        terms.buy_back = terms.offer.starts_with("sell").then(|| terms.gives.clone());
        Ok(())
    });
    app.on_exchanged(|ctx, who, exchange| match exchange.way == Way::Market {
        true => {
            ctx.dispatch(GameLetter::new("Market", "A receipt").with(("coin", 1), "bonus").to(ctx.character(who)?.id))
        }
        false => Ok(()),
    });
    app.keep_ledger(64).plugin(shed).bot(economy::trader).bot(trade_and_store);
    app
}

pub(super) struct Economy;

impl Studio for Economy {
    const NAME: &'static str = "economy";
    const PURPOSE: &'static str = "four regions with goods";
    type Game = Rules;
    type Player = Trader<Wayfarer>;

    fn served() -> anyhow::Result<Served<Rules>> {
        let parameters = open_parameters(SIDE_M, 24);
        Ok(Served::new(app(Frontier::new()?, parameters.clone()).build()?, parameters))
    }

    fn player(number: u64) -> Self::Player {
        Trader { play: RULES.game.bot(1), ..Trader::new(Corner::player(number)) }
    }

    fn conclude() -> Result<Vec<(&'static str, u64)>, String> {
        Ok(Vec::from_iter(SUCCEEDED.lock().unwrap_or_else(PoisonError::into_inner).clone()))
    }
}

/// Like `run_demo`, but in a world with an economy the players also trade, and the goods are counted.
pub(super) fn run_with_trade<S: Studio<Game = Frontier>>(
    seed: Seed,
    plan: Plan,
    outcome: &mut Outcome,
    variation: &Variation,
) -> Result<(), Violation> {
    let run = if WorldKind::current().is_app() { run_game::<Trading<S>> } else { run_game::<S> };
    run(seed, plan, outcome, variation)
}

pub(super) struct Trading<S>(PhantomData<S>);

impl<S: Studio<Game = Frontier>> Studio for Trading<S> {
    const NAME: &'static str = S::NAME;
    const PURPOSE: &'static str = S::PURPOSE;
    type Game = Rules;
    type Player = Trader<S::Player>;

    fn served() -> anyhow::Result<Served<Rules>> {
        AsApp::<S>::served()
    }

    fn player(number: u64) -> Self::Player {
        Trader::new(S::player(number))
    }

    fn invariants() -> Vec<Box<dyn RegionInvariant<Rules>>> {
        AsApp::<S>::invariants()
    }

    fn conclude() -> Result<Vec<(&'static str, u64)>, String> {
        Economy::conclude()
    }
}

pub(super) struct Trader<P> {
    /// It also gathers and drops ore, with the wrapped game's actions.
    walker: P,
    play: BotPlayer<'static>,
    turn: Turn,
}

impl<P> Trader<P> {
    fn new(walker: P) -> Self {
        Self { walker, play: RULES.game.bot(0), turn: Turn::new(Pcg::new(0, 0)) }
    }
}

impl<P: Player> Player for Trader<P> {
    fn act(&mut self, moment: &mut Moment<'_>) -> Deeds {
        let (mut deeds, turn) = (self.walker.act(moment), &mut self.turn);
        let named = moment.view.others().filter(|(_, other)| !other.name.is_empty());
        turn.names = named.map(|(_, other)| (EntityId(other.entity), other.name.clone())).collect();
        turn.random = Pcg::new(rand::RngExt::random(moment.random), 0);
        (self.play)(turn);
        (turn.events, turn.replies) = Default::default();
        deeds.actions.extend(turn.actions.drain(..).map(|(code, body)| Action { code, body }));
        deeds
    }

    fn identified(&mut self, _: &str, entity: EntityId) {
        self.turn.entity = entity;
    }

    fn heard(&mut self, code: u32, body: &[u8]) {
        self.turn.events.push((code, body.to_vec().into()));
    }

    fn told(&mut self, action: Option<u32>, reply: &Reply) -> Result<Vec<ItemId>, String> {
        let text = || String::from_utf8_lossy(&reply.body).into_owned();
        match (action, Code::from_u32(reply.code)) {
            (None, _) => self.turn.events.push((reply.code, reply.body.clone())),
            (Some(action), Some(Code::Internal)) => return Err(format!("action {action} failed: {}", text())),
            (Some(action), Some(Code::Ok)) => {
                self.turn.replies.push((action, Ok(reply.body.clone())));
                for route in TRADER_ROUTES.into_iter().filter(|route| code_of(route) == action) {
                    *SUCCEEDED.lock().unwrap_or_else(PoisonError::into_inner).entry(route).or_default() += 1;
                }
            }
            (Some(action), _) => self.turn.replies.push((action, Err(text()))),
        }
        // Gathered ore may end in a service, where only `verify` finds it.
        self.walker.told(action, reply).map(|_| Vec::new())
    }
}
