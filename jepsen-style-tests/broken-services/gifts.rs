//! A game in which the handler of a gift panics, until its rules are fixed. A stored cluster depends on its types.

use marchland::prelude::*;
use marchland_jepsen::broken::FIXED_VARIABLE;

#[derive(Component, Default)]
struct Purse {
    gold: u64,
}

#[derive(Message)]
struct Gift {
    gold: u32,
    note: String,
}

#[derive(Message)]
struct Give {
    to: String,
    gold: u32,
    note: String,
}

#[derive(Message)]
struct Balance {
    gold: u64,
}

#[derive(Resource, Default)]
struct Ledger {
    given: u64,
    thanks: u64,
}

#[derive(Message)]
struct Thanks {
    name: String,
    entity: Entity,
}

pub fn by_mail(app: &mut App) {
    app.service_groups(2);
    game(app, |ctx, _, Give { to, gold, note }| {
        ctx.resource_mut::<Ledger>()?.given += u64::from(gold);
        ctx.send(to.as_str(), Gift { gold, note })
    });
    app.resource::<Ledger>().route("thank", thank).bot(giver).invariant("no gold is lost", no_gold_is_lost);
}

/// Without services, the gift goes to the nearest character.
pub fn by_hand(app: &mut App) {
    game(app, |ctx, who, Give { gold, note, .. }| {
        let to = ctx.nearest_with::<Purse>(who, 30.0).or_refuse("nobody is near")?;
        ctx.send(to, Gift { gold, note })
    });
}

fn game(app: &mut App, give: fn(&mut Ctx<'_>, Entity, Give) -> Result) {
    let is_fixed = std::env::var_os(FIXED_VARIABLE).is_some();
    app.version(1 + u64::from(is_fixed)).open_ground(64.0).every_character::<Purse>();
    app.route("give", give).character_command("give", give);
    app.character_command("balance", |ctx, who, ()| Ok(Balance { gold: ctx.get::<Purse>(who)?.gold }));
    app.on(move |ctx, who, Gift { gold, note }| {
        (gold > 0).or_refuse(format!("{note} is worth nothing"))?;
        ctx.get_mut::<Purse>(who)?.gold += u64::from(gold);
        assert!(is_fixed, "planted in a gift");
        Ok(())
    });
}

fn thank(ctx: &mut Ctx<'_>, who: Entity, Thanks { name, entity }: Thanks) -> Result {
    (entity == who && name == ctx.name(who)?).or_refuse("that is not you")?;
    ctx.resource_mut::<Ledger>()?.thanks += 1;
    Ok(())
}

/// Its thanks count only if it has seen a name, a reply, a refusal and itself.
fn giver(bot: &mut Bot<'_>) {
    let (other, entity) = (bot.names().next().map(|(_, name)| name.to_owned()), bot.entity());
    if bot.replies::<()>("give").contains(&Ok(())) {
        bot.call("thank", Thanks { name: String::new(), entity });
    } else if bot.replies::<()>("thank").contains(&Err("that is not you".into())) {
        bot.call("thank", Thanks { name: bot.name().into(), entity });
    } else if let Some(other) = other {
        for to in [other, "Nobody".into()] {
            bot.call("give", Give { to, gold: 1, note: String::new() });
        }
    }
}

fn no_gold_is_lost(world: &Snapshot<'_>) -> Result {
    world.resources::<Ledger>().any(|it| it.thanks > 0).or_refuse("no bot has finished its round")?;
    let given: u64 = world.resources::<Ledger>().map(|it| it.given).sum();
    let held: u64 = world.all::<Purse>().map(|(_, purse)| purse.gold).sum();
    let undelivered: u64 = world.waiting::<Gift>().chain(world.kept()).map(|gift| u64::from(gift.gold)).sum();
    (held + undelivered == given).or_refuse(format!("of {given} gold, {held} is held and {undelivered} undelivered"))
}
