//! The rules of the first template with an `App`. Two stored worlds have its content hash, so it must not change.

use marchland::Content;
use marchland::prelude::*;

#[derive(Message)]
struct Say {
    words: String,
}

#[derive(Message)]
struct Said {
    who: String,
    words: String,
}

#[derive(Resource, Default)]
struct Minted {
    gold: u64,
}

#[derive(Component, Default)]
#[component(seen_by = owner)]
struct Purse {
    gold: u32,
}

#[derive(Component)]
#[component(seen_by = everyone, colour = "#c9a227")]
struct Well {
    gold: u32,
}

#[derive(Message)]
struct Drawn {
    gold: u32,
}

#[derive(Message)]
struct Refill;

pub fn game(app: &mut App) {
    app.map(Content { path: "content/map.tmx", bytes: include_bytes!("meadow.tmx") });
    app.notify("chat.say", say).event::<Said>().plugin(rate_limit("chat.*", 5, Duration::from_secs(5)));
    app.resource::<Minted>().every_character::<Purse>();
    app.map_object("wells", |_| Ok(Well { gold: 5 })).route("well.draw", draw).on(refill);
}

fn say(ctx: &mut Ctx, who: Entity, Say { words }: Say) -> Result {
    ctx.tell(To::near(who), Said { who: ctx.name(who)?.to_owned(), words })
}

fn draw(ctx: &mut Ctx, who: Entity, _: ()) -> Result<Drawn> {
    let well = ctx.nearest_where(who, 2.5, |well: &Well| well.gold > 0).or_refuse("there is no gold within reach")?;
    ctx.get_mut::<Well>(well)?.gold -= 1;
    ctx.after(Duration::from_secs(5), well, Refill)?;
    ctx.resource_mut::<Minted>()?.gold += 1;
    let purse = ctx.get_mut::<Purse>(who)?;
    purse.gold += 1;
    Ok(Drawn { gold: purse.gold })
}

fn refill(ctx: &mut Ctx, well: Entity, _: Refill) -> Result {
    ctx.get_mut::<Well>(well)?.gold += 1;
    Ok(())
}
