//! Splits and merges do not change what rules compute.

use marchland::Pcg;
use marchland::prelude::*;

use crate::{Diary, Gold, Purse, SECOND, assert_contains, base};

#[derive(Resource, Default)]
struct Jackpot {
    gold: u32,
}

#[derive(Message)]
struct Look {
    radius: f32,
}

#[derive(Message, Debug, PartialEq)]
struct Seen {
    all: Vec<String>,
    nearest: String,
}

/// Every entity with a purse gets this gold.
#[derive(Message)]
struct Rain {
    gold: u32,
}

#[derive(Message, Default)]
struct Sky;

#[derive(Component, Default)]
#[component(on_ghosts)]
struct Label {
    text: String,
}

fn without_hook(app: &mut App) {
    app.plugin(base).resource::<Jackpot>().component::<Label>();
    app.route("bet", |ctx, _, Gold { gold }| ctx.resource_mut::<Jackpot>().map(|pot| pot.gold += gold));
    app.route("look", |ctx, who, Look { radius }| {
        let label = |it| Some(ctx.get::<Label>(it).ok()?.text.clone());
        let all = ctx.near(ctx.position(who)?, radius).into_iter().filter_map(label).collect();
        Ok(Seen { all, nearest: ctx.nearest_with::<Label>(who, radius).and_then(label).unwrap_or_default() })
    });
    app.route("rain", |ctx, _, Gold { gold }| ctx.send(To::regions(), Rain { gold }));
    app.on_region(|ctx, Rain { gold }| {
        (gold != 13).or_refuse("unlucky")?;
        let all = Vec::from_iter(ctx.iter::<Purse>().map(|(it, _)| it));
        all.into_iter().try_for_each(|it| ctx.get_mut::<Purse>(it).map(|purse| purse.gold += gold))
    });
    app.command("pot", |ctx, (): ()| Ok(Gold { gold: ctx.resource::<Jackpot>()?.gold }));
}

fn game(app: &mut App) {
    app.plugin(without_hook);
    app.on_merged(|ctx, other: Jackpot| ctx.resource_mut::<Jackpot>().map(|pot| pot.gold += other.gold));
}

fn jackpot(world: &mut TestWorld) -> u64 {
    world.command("pot", marchland::json!({})).unwrap().iter().filter_map(|pot| pot["gold"].as_u64()).sum()
}

/// What the players have seen, and then their gold and the jackpot. A seed gives the same actions on any borders.
fn play(seed: u64, redraws: bool) -> (Vec<Option<Seen>>, Vec<u32>, u64) {
    let [mut actions, mut borders] = [0, 1].map(|stream| Pcg::new(seed, stream));
    let mut world = if redraws { TestWorld::with_grid(game, 3, 3) } else { TestWorld::new(game) };
    world.allow_failures();
    // The borders of the grids lie at 107, 160 and 213 m.
    let place = |random: &mut Pcg| Vec2::from([(); 2].map(|()| 90.0 + 140.0 * random.unit()));
    let players = ["Ada", "Bob", "Cyd"].map(|name| world.join(name));
    for number in 0..30 {
        world.spawn(place(&mut actions), Label { text: format!("stone {number}") });
    }
    let mut seen = Vec::new();
    for _ in 0..24 {
        let who = players[actions.below(3) as usize];
        let amount = 1 + actions.below(12);
        let bets = match actions.below(4) {
            0 => {
                world.place(who, place(&mut actions));
                Vec::new()
            }
            1 => {
                world.act(who, "rain", Gold { gold: amount }).unwrap();
                world.settle();
                Vec::new()
            }
            _ => vec![world.begin(who, "bet", Gold { gold: amount })],
        };
        if redraws && borders.below(2) == 0 {
            world.redraw(1 + borders.below(3), 1 + borders.below(3));
        }
        bets.into_iter().for_each(|bet| world.outcome(bet).unwrap());
        world.advance(SECOND + SECOND / 10);
        seen.push(world.call(who, "look", Look { radius: 45.0 * actions.unit() }).ok());
    }
    (seen, players.map(|who| world.get::<Purse>(who).gold).into(), jackpot(&mut world))
}

#[test]
fn a_game_has_the_same_results_in_one_region_and_while_regions_split_and_merge() {
    let mut outcomes = Vec::new();
    for seed in 0..4 {
        let whole = play(seed, false);
        assert_eq!(play(seed, true), whole, "seed {seed}");
        outcomes.extend(whole.0);
    }
    assert!(outcomes.iter().any(Option::is_none) && outcomes.iter().flatten().any(|seen| seen.all.len() > 2));
}

#[test]
fn a_resource_without_a_hook_stops_a_merge_unless_it_is_the_default() {
    let mut world = TestWorld::with_grid(without_hook, 2, 1);
    let ada = world.join("Ada");
    world.place(ada, Vec2::new(300.0, 50.0));
    world.act(ada, "bet", Gold { gold: 0 }).unwrap();
    world.redraw(1, 1);
    world.redraw(2, 1);
    world.act(ada, "bet", Gold { gold: 900 }).unwrap();
    assert_contains(crate::panic_of(|| world.redraw(1, 1)), "would lose its resource Jackpot");
}

#[test]
fn a_resource_that_changes_after_the_check_is_kept_until_there_is_a_hook() {
    let mut world = TestWorld::with_grid(without_hook, 2, 1);
    world.allow_failures();
    let ada = world.join("Ada");
    world.place(ada, Vec2::new(300.0, 50.0));
    let bet = world.begin(ada, "bet", Gold { gold: 900 });
    world.redraw(1, 1);
    world.outcome(bet).unwrap();
    assert_eq!((jackpot(&mut world), world.kept().len()), (0, 1));
    world.upgrade(|app: &mut App| _ = app.plugin(game).version(2)).unwrap();
    world.advance(40 * SECOND);
    assert_eq!((jackpot(&mut world), world.kept().len()), (900, 0));
}

fn with_service(app: &mut App) {
    fn cloud(cx: &mut ServiceCtx<'_>, _: &mut Sky, Gold { gold }: Gold) -> Result {
        cx.send(To::regions(), Rain { gold })
    }
    app.plugin(game).service_command("cloud", cloud);
}

#[test]
fn a_message_reaches_every_region_once_although_some_are_down_and_all_crash() {
    let mut world = TestWorld::with_grid(with_service, 4, 4);
    let centre = |cell: u32| Vec2::new((cell % 4) as f32, (cell / 4) as f32) * 80.0 + 40.0;
    let posts = Vec::from_iter((0..16).map(|cell| world.spawn(centre(cell), (Purse::default(), Diary::default()))));
    let ada = world.join("Ada");
    world.place(ada, centre(15));
    [1, 6].into_iter().for_each(|region| world.pause_region(region, true));
    world.act(ada, "rain", Gold { gold: 1 }).unwrap();
    world.pause_region(1, false);
    world.advance(SECOND);
    world.pause_region(6, false);
    world.restart_after_each_tick(true);
    world.service_command("cloud", "", marchland::json!({ "gold": 10 })).unwrap();
    world.advance(SECOND);
    assert!(posts.iter().all(|post| world.get::<Purse>(*post).gold == 11));

    world.act(ada, "rain", Gold { gold: 13 }).unwrap();
    world.advance(SECOND);
    assert_eq!(world.kept().len(), 16, "each region keeps the copy that it has refused");
}

#[test]
fn messages_that_a_full_channel_has_put_out_of_order_all_arrive() {
    let flood = |app: &mut App| {
        app.plugin(game).route("flood", |ctx, _, (): ()| (0..1500).try_for_each(|_| ctx.send(To::regions(), Sky)));
        app.on_region(|ctx, Sky| ctx.resource_mut::<Jackpot>().map(|pot| pot.gold += 1)).services();
    };
    let mut world = TestWorld::with_grid(flood, 2, 1);
    let ada = world.join("Ada");
    world.place(ada, Vec2::new(50.0, 50.0));
    world.act(ada, "flood", ()).unwrap();
    world.leave(ada);
    world.advance(200 * SECOND);
    assert_eq!((jackpot(&mut world), world.kept()), (3000, vec![]));
}

#[test]
fn a_message_that_has_failed_in_a_region_follows_its_merge() {
    let rules = |version: u64| {
        move |app: &mut App| {
            app.plugin(game).version(version).route("bonus", |ctx, _, (): ()| ctx.send(To::regions(), Sky));
            app.on_region(move |ctx, Sky| {
                assert!(version > 1, "planted");
                ctx.resource_mut::<Jackpot>().map(|pot| pot.gold += 5)
            });
        }
    };
    let mut world = TestWorld::with_grid(rules(1), 2, 1);
    world.allow_failures();
    let ada = world.join("Ada");
    world.act(ada, "bonus", ()).unwrap();
    world.settle();
    world.redraw(1, 1);
    world.upgrade(rules(2)).unwrap();
    world.advance(SECOND);
    assert_eq!((jackpot(&mut world), world.kept()), (10, vec![]));
}

#[test]
fn a_resource_that_players_change_during_a_merge_is_handed_over_once() {
    let counting = |app: &mut App| {
        app.plugin(without_hook)
            .on_merged(|ctx, other: Jackpot| ctx.resource_mut::<Jackpot>().map(|pot| pot.gold += 1000 + other.gold));
    };
    let mut world = TestWorld::with_grid(counting, 2, 1);
    let ada = world.join("Ada");
    world.place(ada, Vec2::new(300.0, 50.0));
    world.act(ada, "bet", Gold { gold: 1 }).unwrap();
    let bet = world.begin(ada, "bet", Gold { gold: 2 });
    world.redraw(1, 1);
    world.outcome(bet).unwrap();
    assert_eq!(jackpot(&mut world), 1003);
}
