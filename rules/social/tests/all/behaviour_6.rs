//! A world of behaviour 6 does exactly what it did in release 0.2.0, which computed these hashes. Do not update them.
//!
//! The game has returned and dropped messages, stalled clients, failing timers, erasure, parties and instances.

use marchland::prelude::*;
use marchland::{Pcg, json};
use marchland_social::groups::{GroupAccept, GroupInvitation, lead_party, party_instances};
use marchland_social::matchmaking::MatchJoin;
use marchland_social::{Matchmaking, Queue};

const HASHES: [u64; 4] = [3892176251009003187, 7823411497969426968, 13354098623510585020, 1335252467796624081];

#[derive(Component, Default)]
struct Purse {
    gold: u32,
}

#[derive(Resource, Default)]
struct Coins {
    gold: u32,
}

#[derive(Message, Clone)]
struct Spend {
    path: u32,
    gold: u32,
    entity: Entity,
    name: String,
}

#[derive(Message, Default)]
struct Crypt;

fn earn(ctx: &mut Ctx, who: Entity, Coins { gold }: Coins) -> Result {
    let purse = ctx.get_mut::<Purse>(who)?;
    purse.gold += gold;
    (!purse.gold.is_multiple_of(3)).or_refuse("full")?;
    (0..gold * 4).try_for_each(|gold| ctx.tell(who, Coins { gold }))
}

fn relay(cx: &mut ServiceCtx, _: &mut Crypt, coins: Coins) -> Result<Forward<()>> {
    (cx.key().len() < coins.gold as usize % 3).or_refuse("closed")?;
    cx.send(cx.caller()?.id, Coins { gold: 1 })?;
    Ok(forward(relay, format!("{}+", cx.key()), coins))
}

fn spend(ctx: &mut Ctx, who: Entity, Spend { path, gold, entity, name }: Spend) -> Result<Forward<()>> {
    let coins = Coins { gold };
    match path {
        0 => ctx.send(entity, coins)?,
        1 => ctx.send(name, coins)?,
        2 => ctx.send(To::if_online(name), coins)?,
        3 => ctx.tell(name, coins)?,
        4 => ctx.after(Duration::from_secs(1), who, coins)?,
        5 => ctx.at(ctx.now() + Duration::from_secs(2), who, coins)?,
        6 => ctx.lead_out(who).and_then(|()| ctx.teleport(who, Vec2::ONE))?,
        7 => ctx.teleport(who, Vec2::new(145.0 + gold as f32, 160.0))?,
        8 => ctx.tell(To::everyone(), coins).and(ctx.tell(entity, Coins { gold })).and(ctx.subscribe(who, "news"))?,
        9 => ctx.spawn(ctx.position(who)?, Purse::default()).and_then(|it| ctx.send(it, coins).and(ctx.despawn(it)))?,
        10 => return Ok(forward(relay, "", coins)),
        11 => return Ok(instances::send::<Crypt, _>(format!("character {}", gold % 4 + 1), coins)),
        _ => return lead_party(ctx, who, Crypt),
    }
    Ok(Forward::reply(()))
}

fn game(app: &mut App) {
    let crypt = Template::<Crypt>::new("crypt").players_max(2).lifetime(Duration::from_secs(3));
    let crypt = crypt.on_entered(|ctx, _| ctx.resource_mut::<Coins>().map(|coins| coins.gold += 1));
    app.plugin(crate::game).template(crypt.on(|_, Coins { gold }| (gold < 15).or_refuse("too much")));
    app.plugin(party_instances::<Crypt>).plugin(Matchmaking::default().queue(Queue::new("duel", 2, |_| Crypt)));
    app.every_character::<Purse>().resource::<Coins>().event::<Coins>().on(earn).on_returned(earn).serve(relay);
    app.route("spend", spend).character_command("grant", earn);
}

fn play(seed: u64) -> u64 {
    let (mut world, mut random) = (TestWorld::with_behaviour(game, 2, 1, 6), Pcg::new(seed, 0));
    world.allow_failures();
    let mut players = ["Ada", "Bob", "Cy", "Di"].map(|name| (name, world.join(name), true));
    (0..700).fold(0, |sum, _| {
        let (other, entity, _) = players[random.below(4) as usize];
        let ((name, who, is_online), gold) = (&mut players[random.below(4) as usize], random.below(30));
        match (random.below(40), *is_online) {
            (0..2, false) => drop(world.website_command("grant", name, json!({ "gold": gold }), &format!("{sum}"))),
            (2..8, false) => {
                (gold < 8).then(|| world.change_character(*who, None));
                (*who, *is_online) = (world.join(name), true);
            }
            (_, false) => {}
            (0, _) => {
                world.leave(*who);
                *is_online = false;
            }
            (1 | 2, _) => world.stall(*who, gold < 12),
            (3..5, _) => drop(world.begin(*who, "party.invite", crate::named(other))),
            (5..7, _) => drop(world.begin(*who, "party.leave", ())),
            (7, _) => drop(world.begin(*who, "match.join", MatchJoin { queue: "duel".into() })),
            _ if let Some(GroupInvitation { key, .. }) = world.events(*who).pop() => {
                world.begin(*who, "party.accept", GroupAccept { key });
            }
            _ => drop(world.begin(*who, "spend", Spend { path: random.below(13), gold, entity, name: other.into() })),
        }
        world.tick();
        marchland::engine::mix(sum, world.state_hash())
    })
}

#[test]
fn a_later_route_is_unknown() {
    let mut world = TestWorld::with_behaviour(game, 1, 1, 6);
    let ada = world.join("Ada");
    assert_eq!(world.act(ada, "match.status", ()).unwrap_err(), "UnknownAction");
}

#[test]
#[ignore = "runs in .ci/run"]
fn every_tick_has_the_released_hash() {
    assert_eq!([1, 2, 3, 4].map(play), HASHES);
}
