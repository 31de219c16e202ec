//! A game in which the handler of a gift panics, until its rules are fixed. A stored cluster depends on its types.

use marchland::prelude::*;
use marchland_jepsen::broken::FIXED_VARIABLE;

#[derive(Component, Default)]
struct Purse {
    gold: u32,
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
    gold: u32,
}

pub fn by_mail(app: &mut App) {
    app.service_groups(2);
    game(app, |ctx, _, Give { to, gold, note }| ctx.send_to(to.as_str(), Gift { gold, note }));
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
        let purse = ctx.get_mut::<Purse>(who)?;
        purse.gold = purse.gold.saturating_add(gold);
        assert!(is_fixed, "planted in a gift");
        Ok(())
    });
}
