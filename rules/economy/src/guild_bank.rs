//! A bank for each guild. It is a slot of the guild's own key, which also knows the ranks.

use marchland::goods::{Enclosed, Goods, Lot};
use marchland::limits::MESSAGE_MAX_BYTES;
use marchland::prelude::*;
use marchland_social::extend::{GuildCall, OnGuildConfiscated, OnGuildEnded, guild_call, on_retired_in_guilds};
use marchland_social::groups::GroupRank;

use crate::hooks::check_as_named;
use crate::{Exchange, Way, catalogue, check_some, name_of, read_all, tradable};

/// The lots in one bank. They fit one reply.
pub const LOTS_MAX: usize = 60;
/// The entries of its log. The ledger has more.
pub const LOG_MAX: usize = 50;
/// The `by` of an entry for a confiscation. No character has this id.
pub const GAME_MASTER: CharacterId = CharacterId(0);
const SLOT: &str = "bank";

/// Adds the routes `guild_bank.show`, `guild_bank.deposit`, `guild_bank.withdraw`, `guild_bank.set_rank` and
/// `guild_bank.log`. It requires guilds. When a guild ends, its last leader gets what is left.
#[derive(Clone, Debug)]
pub struct GuildBank {
    /// The lowest rank that may withdraw, until a leader sets another. Officers by default.
    pub rank: GroupRank,
}

impl Default for GuildBank {
    fn default() -> Self {
        Self { rank: GroupRank::Officer }
    }
}

/// The reply of `guild_bank.show`.
#[derive(Message, Clone, Debug)]
pub struct BankContents {
    /// In the order in which they came.
    pub lots: Vec<Lot>,
    /// The lowest rank that may withdraw.
    pub rank: GroupRank,
}

/// The request of `guild_bank.set_rank`, which only the leader may call.
#[derive(Message, Clone, Debug)]
pub struct BankRank {
    /// The lowest rank that may withdraw.
    pub rank: GroupRank,
}

/// The reply of `guild_bank.log`.
#[derive(Message, Clone, Debug, Default)]
pub struct BankLog {
    /// Newest first.
    pub entries: Vec<BankEntry>,
}

/// A deposit or a withdrawal.
#[derive(Message, Clone, Debug)]
pub struct BankEntry {
    /// When it happened.
    pub time: Time,
    /// The member.
    pub by: CharacterId,
    /// Its name now. It is empty if the character was erased.
    pub name: String,
    /// Otherwise it is a withdrawal.
    pub is_deposit: bool,
    /// Without an item's data.
    pub lot: Lot,
}

/// The event for a guild's connected members. A client then calls `guild_bank.show`.
#[derive(Message, Clone, Debug)]
pub struct BankChanged;

#[derive(Message)]
#[message(name = "EconomyBankShow")]
struct Show;

#[derive(Message)]
#[message(name = "EconomyBankShowLog")]
struct ShowLog;

#[derive(Message)]
#[message(name = "EconomyBankDeposit")]
struct Deposit;

#[derive(Message)]
#[message(name = "EconomyBankWithdraw")]
struct Withdraw {
    goods: Goods,
}

impl Plugin for GuildBank {
    fn build(self, app: &mut App) {
        app.track_setting("GuildBank.rank", format!("{:?}", self.rank));
        on_retired_in_guilds(app, |cx, leader| cx.give(SLOT, leader, cx.goods(SLOT)?, "plugin retired"));
        app.untracked_setting(self)
            .untracked_setting(OnGuildEnded(close))
            .requires(marchland_social::guilds)
            .plugin(catalogue::plugin);
        app.plugin(guild_call::<Show>).plugin(guild_call::<ShowLog>).plugin(guild_call::<BankRank>);
        app.plugin(guild_call::<Deposit>).plugin(guild_call::<Withdraw>);
        app.untracked_setting(OnGuildConfiscated(log_confiscation));
        app.rows::<BankRank>().rows::<BankLog>().event::<BankChanged>();
        app.route("guild_bank.show", |ctx, who, (): ()| Show.in_guild_of(ctx, who));
        app.route("guild_bank.log", |ctx, who, (): ()| ShowLog.in_guild_of(ctx, who));
        app.route("guild_bank.set_rank", |ctx, who, rank: BankRank| rank.in_guild_of(ctx, who));
        app.route("guild_bank.deposit", |ctx, who, goods: Goods| {
            let call = check_some(&goods).and(Deposit.in_guild_of(ctx, who))?;
            let goods = tradable(ctx, who, goods)?;
            Exchange::new(Way::GuildBank, &goods, Goods::default()).check(ctx, who)?;
            Ok(call.enclose(who, goods))
        });
        app.route("guild_bank.withdraw", |ctx, who, goods: Goods| {
            Exchange::new(Way::GuildBank, Goods::default(), ctx.assets()?.current(&goods)).check(ctx, who)?;
            check_some(&goods).and(ctx.check_room(who, &goods)).and(Withdraw { goods }.in_guild_of(ctx, who))
        });
    }
}

impl GuildCall for Show {
    type Reply = BankContents;

    fn run(self, cx: &mut ServiceCtx<'_>, _: GroupRank) -> Result<BankContents> {
        let rank = cx.row::<BankRank>(())?.map_or(cx.setting::<GuildBank>()?.rank, |set| set.rank);
        Ok(BankContents { lots: cx.goods(SLOT)?.lots, rank })
    }
}

impl GuildCall for ShowLog {
    type Reply = BankLog;

    fn run(self, cx: &mut ServiceCtx<'_>, _: GroupRank) -> Result<BankLog> {
        let BankLog { entries } = cx.row(())?.unwrap_or_default();
        let named = read_all(entries.into_iter().map(|entry| {
            let name = if entry.by == GAME_MASTER { "a game master".to_owned() } else { name_of(cx, entry.by)? };
            Ok(BankEntry { name, lot: cx.assets()?.current_lot(&entry.lot), ..entry })
        }))?;
        Ok(BankLog { entries: crate::page(named, LOG_MAX).0 })
    }
}

impl GuildCall for BankRank {
    type Reply = ();

    fn run(self, cx: &mut ServiceCtx<'_>, rank: GroupRank) -> Result {
        check_rank(rank, GroupRank::Leader)?;
        cx.put_row((), &self).and_then(|()| cx.tell(To::subscribers(), BankChanged))
    }
}

impl GuildCall for Deposit {
    type Reply = ();

    fn run(self, cx: &mut ServiceCtx<'_>, _: GroupRank) -> Result {
        let goods = cx.goods(Enclosed)?;
        cx.transfer(Enclosed, SLOT, &goods, "guild bank")?;
        let all = cx.goods(SLOT)?;
        (all.lots.len() <= LOTS_MAX && all.encode().len() <= MESSAGE_MAX_BYTES - 512).or_refuse("the bank is full")?;
        log(cx, cx.caller()?.id, &goods, true)?;
        Exchange::new(Way::GuildBank, goods, Goods::default()).report(cx, cx.caller()?.id)
    }
}

impl GuildCall for Withdraw {
    type Reply = ();

    fn run(self, cx: &mut ServiceCtx<'_>, rank: GroupRank) -> Result {
        let BankContents { lots, rank: lowest } = Show.run(cx, rank)?;
        let named = cx.assets()?.current(self.goods);
        let goods = check_rank(rank, lowest).and(Goods { lots }.select(&named))?;
        check_as_named(cx, &named, &goods)?;
        cx.give(SLOT, cx.caller()?.id, &goods, "guild bank")?;
        log(cx, cx.caller()?.id, &goods, false)?;
        Exchange::new(Way::GuildBank, Goods::default(), goods).report(cx, cx.caller()?.id)
    }
}

fn check_rank(rank: GroupRank, lowest: GroupRank) -> Result {
    (rank >= lowest).or_refuse("your rank does not allow this")
}

fn log_confiscation(cx: &mut ServiceCtx<'_>, slot: &str) -> Result {
    if slot == SLOT { log(cx, GAME_MASTER, &cx.confiscated_goods(), false) } else { Ok(()) }
}

fn log(cx: &mut ServiceCtx<'_>, by: CharacterId, goods: &Goods, is_deposit: bool) -> Result {
    let time = cx.now();
    let BankLog { entries: older } = cx.row(())?.unwrap_or_default();
    let new = goods.lots.iter().map(|lot| BankEntry { time, by, name: String::new(), is_deposit, lot: lot.brief() });
    cx.put_row((), &BankLog { entries: new.chain(older).take(LOG_MAX).collect() })?;
    cx.tell(To::subscribers(), BankChanged)
}

fn close(cx: &mut ServiceCtx<'_>, leader: CharacterId) -> Result {
    cx.give(SLOT, leader, cx.goods(SLOT)?, "guild ended")?;
    cx.remove_row::<BankRank>(()).and_then(|()| cx.remove_row::<BankLog>(()))
}
