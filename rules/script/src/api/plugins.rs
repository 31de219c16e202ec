//! The social and economy plugins, with their hooks.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use marchland::dynamic::Encoded;
use marchland::goods::{Goods, Lot};
use marchland::{App, CharacterId, Content, Entity, Plugin};
use marchland_economy::mail::GameLetter;
use marchland_economy::vendors::{SpawnedVendor, Terms};
use marchland_economy::{self as economy, EconomyHooks, GuildBank, Inventory, Mail, Market, Trade, Vendors};
use marchland_social::groups::{self, GroupRank};
use marchland_social::matchmaking::MATCH_MAX;
use marchland_social::{self as social, Chat, Keep, Leaderboards, Matchmaking, Queue, Reset};

use super::convert::{Lambda, MessageClass, Name, Season, Text, Written};
use super::messages::Passed;
use super::time_zones::check_time_of_day;
use super::{Answer, Argument, Function};
use crate::built_in::DealTerms;
use crate::handler::{Handler, signatures};
use crate::limits::WORK_STEPS;
use crate::run::{Env, Outcome, Scope, misuse};

signatures! {
    ChatFilter: "func(text: String) -> String";
    Reward: "func(cx: ServiceCtx, entry: Marchland.LeaderboardEntry)";
    StartMatch: "func(tickets: Array[Marchland.Ticket]) -> YourClass";
    Rating: "func(ctx: Ctx, who: Entity) -> int";
    OnExchange: "func(ctx: Ctx, who: Entity, exchange: Marchland.Exchange)";
    AdjustDeal: "func(ctx: Ctx, who: Entity, terms: Marchland.DealTerms)";
    BagSize: "func(ctx: Ctx, who: Entity, slots: int) -> int";
    Reach: "func(ctx: Ctx, who: Entity, target: Entity) -> bool";
}

/// The plugins that several calls configure.
#[derive(Default)]
pub(super) struct Plugins {
    chat: Option<Chat>,
    leaderboards: Option<Leaderboards>,
    boards: BTreeMap<Name, Reset>,
    /// The leaderboards that have a hook for the end of a season.
    rewarded: BTreeSet<Name>,
    queues: BTreeMap<Name, Queue>,
    is_retiring: bool,
}

impl Plugins {
    pub(super) fn add_to(self, app: &mut App) {
        self.chat.into_iter().for_each(|chat| _ = app.plugin(chat));
        self.leaderboards.into_iter().for_each(|boards| _ = app.plugin(boards));
        if !self.queues.is_empty() {
            app.plugin(self.queues.into_values().fold(Matchmaking::default(), Matchmaking::queue));
        }
    }
}

fn change<T: Default>(plugin: &mut Option<T>, change: impl FnOnce(T) -> T) {
    *plugin = Some(change(plugin.take().unwrap_or_default()));
}

fn adjust(hook: &Handler, e: &mut Env<'_, '_, '_>, who: Entity, terms: &mut Terms) -> Outcome<()> {
    let Terms { offer, vendor, times, takes, gives, stock, buy_back, .. } = terms.clone();
    let object = DealTerms { offer, vendor, times, takes, gives, stock, buy_back }.give(e)?;
    hook.call_in(e, (who, object))?;
    DealTerms { takes: terms.takes, gives: terms.gives, stock: terms.stock, buy_back: terms.buy_back, .. } =
        DealTerms::take(e, object)?;
    Ok(())
}

impl Env<'_, '_, '_> {
    fn plugin(&mut self, plugin: impl Plugin + Send + Sync + 'static) -> Outcome<()> {
        let (app, setup) = self.both()?;
        _ = if setup.plugins.is_retiring { app.retire_plugin(plugin) } else { app.plugin(plugin) };
        Ok(())
    }

    fn has_seasons(&mut self, board: &str) -> Outcome<bool> {
        Ok(self.plugins()?.boards.get(board).is_some_and(|reset| *reset != Reset::Never))
    }

    fn plugins(&mut self) -> Outcome<&mut Plugins> {
        let plugins = &mut self.setup()?.plugins;
        if plugins.is_retiring {
            misuse("this plugin holds no goods, so remove it and use `app.retire`")
        } else {
            Ok(plugins)
        }
    }
}

const NO_TABLE: Content = Content { path: "", bytes: b"" };

pub(super) const APP: &[Function] = functions! {
    /// Adds friends and blocks.
    fn friends(e) { e.plugin(social::friends)?; }
    /// Adds parties. They need `friends`.
    fn parties(e) { e.plugin(social::parties)?; }
    /// Lets a party's leader take it into instances of the template that has these parameters.
    fn party_instances(e, parameters: MessageClass) { groups::party_instances_of(e.app()?, &parameters.ty); }
    /// Adds guilds. They need `friends`.
    fn guilds(e) { e.plugin(social::guilds)?; }
    /// Adds chat. It needs `friends`.
    fn chat(e) { change(&mut e.plugins()?.chat, |chat| chat); }
    /// Sets how far local chat carries.
    fn chat_radius(e, radius: f32) { change(&mut e.plugins()?.chat, |chat| chat.radius(radius)); }
    /// Allows a player so many lines of chat in a period.
    fn chat_rate_limit(e, lines: u32, seconds: Duration) {
        if lines == 0 {
            return misuse("a rate limit must allow at least one line");
        }
        change(&mut e.plugins()?.chat, |chat| chat.rate_limit(lines, seconds));
    }
    /// Lets the game change or refuse each line of chat.
    fn chat_filter(e, filter: ChatFilter) {
        change(&mut e.plugins()?.chat, |chat| chat.filter(move |text| filter.0.call(Scope::None, (text,))));
    }
    /// Adds a leaderboard. Higher scores rank first. Seasons start at midnight UTC, and weeks on Monday.
    fn leaderboard(e, name: Name, keep: Keep, season: Season = Written("Marchland.Season.NEVER")) {
        let reset = match season {
            Season::Never => Reset::Never,
            Season::Daily => Reset::Daily,
            Season::Weekly => Reset::Weekly,
        };
        if name.len() > 40 || e.plugins()?.boards.insert(name, reset).is_some() {
            return misuse("each leaderboard needs a name of its own, of at most 40 bytes");
        }
        change(&mut e.plugins()?.leaderboards, |boards| boards.board(name, keep, reset));
    }
    /// Starts the seasons of a leaderboard when the clocks of a time zone show this hour and minute.
    fn season_starts(e, board: Name, hour: u8, minute: u8, time_zone: Name) {
        check_time_of_day(hour, minute)?;
        if !e.has_seasons(board)? {
            return misuse(format!("first add the leaderboard `{board}` with a season"));
        }
        change(&mut e.plugins()?.leaderboards, |boards| boards.season_starts(board, hour, minute, time_zone));
    }
    /// Runs for each of the best characters when a season of a leaderboard ends.
    fn on_season_end(e, board: Name, top: u32, reward: Reward) {
        if !e.has_seasons(board)? || !e.plugins()?.rewarded.insert(board) {
            return misuse(format!("first add the leaderboard `{board}` with a season; it can have one such hook"));
        }
        change(&mut e.plugins()?.leaderboards, |boards| {
            boards.on_season_end(board, top, move |cx, entry| reward.0.call(Scope::Service(cx), (entry,)))
        });
    }
    /// Adds a matchmaking queue for matches of `size` players. `start` returns the parameters of their instance.
    fn match_queue(e, name: Name, size: usize, start: StartMatch) {
        if !(1..=MATCH_MAX).contains(&size) {
            return misuse(format!("a match has between 1 and {MATCH_MAX} players, not {size}"));
        }
        let start = start.0.logged();
        let queue = Queue::encoded(name, size, move |tickets| start.call(Scope::None, (tickets.to_vec(),)));
        if e.plugins()?.queues.insert(name, queue).is_some() {
            return misuse(format!("there are two queues `{name}`"));
        }
    }
    /// Makes a queue match players whose ratings are within a range, which widens by so much per second of waiting.
    fn match_by_rating(e, queue: Name, rating: Rating, within: u32, widens: u32) {
        let queues = &mut e.plugins()?.queues;
        let Some(plain) = queues.remove(queue) else { return misuse(format!("add the queue `{queue}` first")) };
        queues.insert(queue, plain.by_rating(move |ctx, who| rating.0.call(Scope::View(ctx), (who,)), within, widens));
    }
    /// Adds bags, equipment and piles on the ground.
    fn inventory(
        e,
        slots: u32 = Inventory::default().slots,
        reach: f32 = Inventory::default().reach_m,
        piles_last: Duration = Inventory::default().piles_last.as_secs_f64()
    ) {
        e.plugin(Inventory { slots, reach_m: reach, piles_last })?;
    }
    /// Adds vendors, from a table with the columns `id`, `vendor`, `takes` and `gives`.
    fn vendors(e, path: Content, reach: f32 = Vendors::new(NO_TABLE).reach_m) {
        e.plugin(Vendors { table: path, reach_m: reach })?;
    }
    /// Names the vendors that the rules spawn themselves. Any other one of a deal must be on a map.
    fn spawned_vendors(e, names: Vec<String>) {
        for name in names {
            e.values.spend(4 * WORK_STEPS)?;
            e.app()?.untracked_setting(SpawnedVendor(name));
        }
    }
    /// Adds trade between two players.
    fn trade(e, reach: f32 = Trade::default().reach_m, timeout: Duration = Trade::default().timeout.as_secs_f64()) {
        e.plugin(Trade { reach_m: reach, timeout })?;
    }
    /// Adds letters with goods.
    fn mail(
        e,
        currency: Name,
        postage: u64 = Mail::new("").postage,
        kept_for: Duration = Mail::new("").kept_for.as_secs_f64()
    ) {
        e.plugin(Mail { currency, postage, kept_for })?;
    }
    /// Adds a market.
    fn market(
        e,
        currency: Name,
        listing_fee: u64 = Market::new("").listing_fee,
        fee_percent: u8 = Market::new("").fee_percent,
        listed_for: Duration = Market::new("").listed_for.as_secs_f64()
    ) {
        e.plugin(Market { currency, listing_fee, fee_percent, listed_for })?;
    }
    /// Adds a bank to each guild. `rank` is the lowest that may withdraw, until a leader sets another.
    fn guild_bank(e, rank: GroupRank = Written("Marchland.GroupRank.OFFICER")) { e.plugin(GuildBank { rank })?; }
    /// Retires the plugins that `add` adds, as in `app.retire_plugin(app.trade)`. They return the goods that they hold.
    fn retire_plugin(e, add: Lambda) {
        e.setup()?.plugins.is_retiring = true;
        e.call(add.0, &[])?;
        e.setup()?.plugins.is_retiring = false;
    }
    /// Lets the game refuse a trade, a letter, a deal, or another exchange of goods.
    fn check_exchange(e, hook: OnExchange) {
        e.add(hook.0, |app, it| {
            app.check_exchange(move |ctx, who, what| it.call(Scope::View(ctx), (who, what.clone())))
        })?;
    }
    /// Runs after an exchange of goods.
    fn on_exchanged(e, hook: OnExchange) {
        e.add(hook.0, |app, it| {
            app.on_exchanged(move |ctx, who, what| it.call(Scope::Region(ctx), (who, what.clone())))
        })?;
    }
    /// Lets a hook change or refuse the terms of a vendor's deal.
    fn adjust_deals(e, hook: AdjustDeal) {
        e.add(hook.0, |app, it| {
            app.adjust_deals(move |ctx, who, terms| it.run(Scope::View(ctx), |e| adjust(&it, e, who, terms)))
        })?;
    }
    /// Gives a character another number of slots.
    fn bag_size(e, hook: BagSize) {
        e.add(hook.0, |app, it| {
            app.bag_size(move |ctx, who, slots| it.call_or(Scope::View(ctx), (who, slots), slots))
        })?;
    }
    /// Lets a character reach a vendor, a pile or a partner through walls.
    fn reach_through_walls(e, hook: Reach) {
        e.add(hook.0, |app, it| app.reach_through_walls(move |ctx, a, b| it.call_or(Scope::View(ctx), (a, b), false)))?;
    }
    /// Ends a trade when its partners are this far apart.
    fn trade_range(e, metres: f32) { e.app()?.trade_range_m(metres); }
};

pub(super) const CTX: &[Function] = functions! {
    /// A character and the members of its party within a radius.
    fn party_members_near(e, who: Entity, radius: f32) -> Vec<Entity> {
        social::party::members_near(e.charge_around(who, radius)?.search()?, who, radius)?
    }
    /// Takes a character's party into an instance. It needs `app.party_instances`.
    fn lead_party(e, who: Entity, parameters: Encoded) -> Passed {
        Passed::empty(groups::lead_party_encoded(e.search()?, who, parameters)?)
    }
    /// Submits a character's score to a leaderboard.
    fn submit_score(e, who: Entity, board: Text, score: i64) {
        social::leaderboards::submit(e.region()?, who, &board, score)?;
    }
    /// Applies the mutes, the rate limit and the filter of chat to a player's text, and returns what may be shown.
    fn screen_chat(e, who: Entity, text: Text) -> String {
        social::chat::screen(e.charge(WORK_STEPS)?.region()?, who, &text)?
    }
    /// Whether a character is within reach of an entity, by the rules of the economy plugins.
    fn can_reach(e, who: Entity, target: Entity, reach: f32) -> bool {
        economy::can_reach(e.search()?, who, target, reach)
    }
    /// The part of a character's goods that is asked for. It refuses what is bound or equipped.
    fn tradable(e, who: Entity, goods: Goods) -> Goods { economy::tradable(e.search()?, who, goods)? }
    /// Ends a character's trade. It then gets `message`, if there is one, once the offered goods are back.
    fn cancel_trade(e, who: Entity, message: Option<Encoded> = Written("null")) {
        let ctx = e.region()?;
        match message {
            Some(message) => economy::trade::cancel_then_send(ctx, who, ctx.postpone_encoded(&message)?)?,
            None => economy::trade::cancel(ctx, who)?,
        }
    }
    /// Lists an entity's goods on the market, as the game's own offer.
    fn supply_market(e, from: Entity, lot: Lot, price: u64) { economy::market::supply(e.region()?, from, lot, price)?; }
};

pub(super) const LETTERS: &[Function] = functions! {
    /// Sends a letter with new goods, which can be `{}`, to a character.
    fn send(e, to: CharacterId, from: Text, text: String, goods: Goods, cause: Text) -> Passed {
        e.charge(2 * WORK_STEPS)?;
        Passed::of(GameLetter::new(&from, text).with(goods, &cause).to(to))
    }
    /// Sends one to every character. `name` makes sure that each gets it once.
    fn send_to_everyone(e, name: Text, from: Text, text: String, goods: Goods, cause: Text) -> Passed {
        e.charge(2 * WORK_STEPS)?;
        Passed::of(GameLetter::new(&from, text).with(goods, &cause).to_everyone(&name))
    }
};
