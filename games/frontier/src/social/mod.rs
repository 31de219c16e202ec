//! The demo with chat, friends, parties, guilds and a leaderboard, and with what a studio's website needs: a shop that
//! grants ore, a profile, and events.

mod chatter;

use marchland::Bytes;
use marchland::engine::Game;
use marchland::prelude::*;
use marchland_social::{Chat, Keep, Leaderboards, Reset, chat, friends, guilds, leaderboards, parties};

pub use self::chatter::{Chatter, Ledger, Verdict};
use crate::classic::ore::ORE_KINDS;
use crate::{Frontier, Say, action};

/// The leaderboard of the most ore that a character has carried at once this week.
pub const ORE_BOARD: &str = "ore";
/// The kind of item that the shop sells.
const SHOP_ORE: u32 = 1;
const GRANT_MAX: u32 = 20;

/// The request of `tally.add`, which bots use to check that each call applies once and in order.
#[derive(Message)]
pub struct TallyAdd {
    /// Chosen by the caller.
    pub number: u64,
}

/// The state of one character's key, and the reply of `tally.add`.
#[derive(Message, Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// The calls so far.
    pub calls: u64,
    /// The number of the last call.
    pub last: u64,
    /// The number of the call before it.
    pub previous: u64,
}

/// The request of the service command `tally.seed`, which benchmarks use to create keys.
#[derive(Message)]
struct TallySeed {
    keys: u32,
}

#[derive(Component, Default)]
struct Prospector {
    carried: u32,
}

#[derive(Message)]
struct Grant {
    ore: u32,
}

/// An event for the website: a character carries another amount of ore.
#[derive(Message)]
struct OreChanged {
    name: String,
    ore: u32,
}

/// An event for the website: the shop has delivered a purchase.
#[derive(Message)]
struct OreGranted {
    name: String,
    ore: u32,
}

#[derive(Message)]
struct Profile {
    name: String,
    position: Vec2,
    items: Vec<ProfileItem>,
}

#[derive(Message)]
struct ProfileItem {
    id: ItemId,
    kind: u32,
}

/// Adds all of it to a game whose worlds are made from these parameters.
#[must_use]
pub fn app(game: Frontier, parameters: impl Into<Bytes>) -> App {
    assemble(game, parameters.into())
}

/// Not generic, or each caller would compile the handlers again.
fn assemble(game: Frontier, parameters: Bytes) -> App {
    let mut app = App::new("frontier");
    app.version(game.rules_version()).wrap(game, parameters);
    app.plugin(friends).plugin(parties).plugin(guilds).plugin(Chat::default()).filter_speech(action::SAY, screen);
    app.plugin(Leaderboards::default().board(ORE_BOARD, Keep::Best, Reset::Weekly));
    app.every_character::<Prospector>().every(Duration::from_secs(1), weigh).export::<OreChanged>();
    app.character_command("shop.grant", grant).export::<OreGranted>().character_query("profile", profile);
    app.serve(count).route("tally.add", |ctx, who, add: TallyAdd| Ok(forward(count, ctx.character(who)?.id, add)));
    app.service_command("tally.seed", |cx: &mut ServiceCtx<'_>, _: &mut Tally, TallySeed { keys }| {
        (0..keys).try_for_each(|at| cx.send(To::key(count, format!("{} {at}", cx.key())), TallyAdd { number: 1 }))
    });
    app
}

/// The wrapped game's own way to speak obeys the same mutes and blocks as the chat.
fn screen(ctx: &mut Ctx<'_>, who: Entity, body: &[u8]) -> Result<Vec<u8>> {
    let Say { text } = prost::Message::decode(body).map_err(|error| Error::Malformed(error.to_string()))?;
    Ok(prost::Message::encode_to_vec(&Say { text: chat::screen(ctx, who, &text)? }))
}

fn count(_: &mut ServiceCtx<'_>, tally: &mut Tally, TallyAdd { number }: TallyAdd) -> Result<Tally> {
    *tally = Tally { calls: tally.calls + 1, last: number, previous: tally.last };
    Ok(*tally)
}

/// Gathering is an action of the wrapped game, which has no hook for it.
fn weigh(ctx: &mut Ctx<'_>) -> Result {
    for who in ctx.all::<Prospector>() {
        let ore = ctx.items(who)?.iter().filter(|item| item.kind < ORE_KINDS).count() as u32;
        if ore != ctx.get::<Prospector>(who)?.carried {
            // If the services are busy, the next round tries again.
            let _ = ctx.attempt(|ctx| {
                ctx.get_mut::<Prospector>(who)?.carried = ore;
                leaderboards::submit(ctx, who, ORE_BOARD, ore.into())?;
                ctx.emit(OreChanged { name: ctx.name(who)?.to_owned(), ore })
            });
        }
    }
    Ok(())
}

fn grant(ctx: &mut Ctx<'_>, who: Entity, Grant { ore }: Grant) -> Result {
    (1..=GRANT_MAX).contains(&ore).or_refuse(format!("ore must be between 1 and {GRANT_MAX}"))?;
    // Like gathered ore, it may exceed the slots of a bag.
    (0..ore).try_for_each(|_| ctx.engine().mint(who, SHOP_ORE, Bytes::new()).map(drop))?;
    ctx.emit(OreGranted { name: ctx.name(who)?.to_owned(), ore })
}

fn profile(ctx: &Ctx<'_>, who: Entity) -> Result<Profile> {
    let items = ctx.items(who)?.iter().map(|item| ProfileItem { id: item.item, kind: item.kind }).collect();
    Ok(Profile { name: ctx.name(who)?.to_owned(), position: ctx.position(who)?, items })
}
