//! What a handler reads across a border, and which occupants it can change. The border is at x = 160.

use super::borders::{ACROSS, two_regions};
use super::*;

const WEST: IVec2 = cell(159, 55);
const EAST: IVec2 = cell(160, 55);

#[derive(Message)]
struct Site {
    first: IVec2,
    size: IVec2,
}

fn ore_at(ctx: &mut Ctx, at: IVec2) -> Result<u32> {
    Ok(ctx.cell::<Ground>("ground", at)?.ore)
}

fn house_at(ctx: &mut Ctx, at: IVec2) -> Result<Entity> {
    let occupant = ctx.occupant(at)?.or_refuse("nothing is there")?;
    ctx.has::<House>(occupant).or_refuse("that is no house").map(|()| occupant)
}

fn estate(app: &mut App) {
    app.route("ore", |ctx, _, at: IVec2| Ok(Gold { gold: ore_at(ctx, at)? }));
    app.route("enrich", |ctx, _, at: IVec2| borders::count(ctx, at));
    app.route("put", |ctx, _, Site { first, size }| {
        let house = ctx.spawn(ctx.cell_center(first)?, (House, Diary::default()))?;
        ctx.occupy(house, IRect::new(first, size), false)
    });
    app.route("take", |ctx, _, at: IVec2| house_at(ctx, at).and_then(|house| ctx.despawn(house)));
    app.route("sign", |ctx, _, at: IVec2| {
        let house = house_at(ctx, at)?;
        ctx.get_mut::<Diary>(house).map(|diary| diary.text.push('!'))
    });
}

/// The ticks that a call takes.
#[track_caller]
fn ticks_of(world: &mut TestWorld, who: Entity, route: &str, at: IVec2) -> u64 {
    let began = world.now();
    world.act(who, route, at).unwrap();
    (world.now().unix_ms() - began.unix_ms()) / 50
}

#[test]
fn of_two_claims_that_exclude_each_other_across_a_border_one_succeeds() {
    for route in ["mark", "fence"] {
        let (mut world, ada) = two_regions(|app| {
            let check = |ctx: &mut Ctx, at: IVec2| {
                IRect::around(at, 2).iter().try_for_each(|near| {
                    (ore_at(ctx, near)? == 0 && ctx.occupant(near)?.is_none()).or_refuse("it is claimed")
                })
            };
            app.route("mark", move |ctx, _, at: IVec2| check(ctx, at).and_then(|()| borders::count(ctx, at)));
            app.route("fence", move |ctx, who, at: IVec2| check(ctx, at).and_then(|()| plant(ctx, who, at)));
        });
        let bob = builder(&mut world, "Bob", [170.0, 50.0]);
        world.advance(SECOND);
        let calls = [world.begin(ada, route, WEST), world.begin(bob, route, EAST)];
        let refusals = Vec::from_iter(calls.into_iter().filter_map(|call| world.outcome(call).err()));
        assert_eq!(refusals, ["it is claimed"], "{route}");
    }
}

#[test]
fn a_call_moves_no_goods_for_a_late_copy() {
    let (mut world, ada) = two_regions(|app| {
        app.plugin(estate).route("tap", |ctx, who, at: IVec2| {
            (ore_at(ctx, at)? == 0).or_refuse("it has changed")?;
            ctx.mint(who, ("stone", 1), "tapping")
        });
    });
    let bob = builder(&mut world, "Bob", [170.0, 50.0]);
    world.advance(SECOND);
    let calls = [world.begin(bob, "enrich", ACROSS), world.begin(ada, "tap", ACROSS)];
    let [enriched, tapped] = calls.map(|call| world.outcome(call));
    assert_eq!((enriched, tapped.unwrap_err().0), (Ok(()), "it has changed".to_owned()));
}

#[test]
fn reads_and_refusals_need_no_loan() {
    let (mut world, ada) = two_regions(estate);
    world.set_cell("ground", ACROSS, Ground { kind: WALL, ore: 4 });
    world.advance(SECOND);
    world.pause_region(2, true);
    assert_eq!(world.call(ada, "ore", ACROSS), Ok(Gold { gold: 4 }));
    assert_eq!(world.act(ada, "build", ACROSS).unwrap_err(), "something is there");
    assert_eq!(ticks_of(&mut world, ada, "build", WEST), 1);
}

#[test]
fn a_system_that_pays_for_near_and_far_copies_has_all_of_its_turns_while_it_hears_the_neighbour() {
    const FAR: IVec2 = cell(315, 50);
    let (mut world, ada) = two_regions(|app| {
        app.plugin(estate).each::<Sign>(|ctx, who| {
            let ore = ore_at(ctx, ACROSS)? + ore_at(ctx, FAR)?;
            ctx.mint(who, ("stone", u64::from(1 + ore)), "drilling")
        });
    });
    let bob = builder(&mut world, "Bob", [300.0, 50.0]);
    world.run(ada, move |ctx| ctx.insert(ada, Sign::default())).unwrap();
    let earnings = |world: &mut TestWorld| {
        world.advance(SECOND);
        let before = world.balance(ada, "stone");
        world.advance(SECOND);
        world.balance(ada, "stone") - before
    };
    assert_eq!(earnings(&mut world), 20);
    assert_eq!([ACROSS, FAR].map(|at| ticks_of(&mut world, bob, "enrich", at)), [1, 1]);
    assert_eq!(earnings(&mut world), 60);
    world.pause_region(2, true);
    world.advance(SECOND);
    assert_eq!(earnings(&mut world), 0);
}

#[test]
fn a_system_that_changes_cells_keeps_the_plots_that_it_reads_until_their_home_needs_them() {
    let (mut world, ada) = two_regions(|app| {
        app.plugin(estate).each::<Sign>(|ctx, _| ore_at(ctx, EAST).and_then(|_| borders::count(ctx, WEST)));
    });
    let bob = builder(&mut world, "Bob", [170.0, 50.0]);
    world.run(ada, move |ctx| ctx.insert(ada, Sign::default())).unwrap();
    world.advance(SECOND / 2);
    let before = world.cell::<Ground>("ground", WEST).ore;
    world.advance(SECOND);
    assert_eq!(world.cell::<Ground>("ground", WEST).ore - before, 20);
    let ticks = ticks_of(&mut world, bob, "enrich", EAST);
    assert!(ticks <= 10, "an edit at the plot's home took {ticks} ticks");
}

#[test]
fn a_player_reads_its_own_edit_in_a_region_that_its_character_has_reached_first() {
    let (mut world, ada) = two_regions(|app| {
        app.plugin(estate).route("leave", |ctx, who, at: IVec2| {
            borders::count(ctx, at)?;
            ctx.teleport(who, Vec2::new(200.0, 50.0))
        });
    });
    world.advance(SECOND);
    // The plot is still on loan to region 1 when Ada arrives at its home.
    world.act(ada, "leave", ACROSS).unwrap();
    assert_eq!(world.call(ada, "ore", ACROSS), Ok(Gold { gold: 1 }));
    assert_eq!(world.region_of(ada), Some(2));
}

#[test]
fn a_player_finds_each_occupant_that_it_has_just_placed_or_removed() {
    for (x, waits_for_replies) in [(167.0, true), (125.0, false)] {
        let mut world = TestWorld::with_grid(|app: &mut App| _ = app.plugin(game).plugin(estate), 2, 1);
        let ada = builder(&mut world, "Ada", [x, 50.0]);
        for (first, width) in [(WEST, 1), (WEST, 2), (EAST, 1), (EAST, 2)] {
            let site = Site { first, size: cell(width, 1) };
            let last = first + cell(width - 1, 0);
            if waits_for_replies {
                world.act(ada, "put", site).unwrap();
                world.act(ada, "take", last).unwrap();
            } else {
                let calls = [world.begin(ada, "put", site), world.begin(ada, "take", last)];
                assert_eq!(calls.map(|call| world.outcome(call)), [Ok(()), Ok(())], "from {x} at {last}");
            }
            assert_eq!(world.act(ada, "take", last).unwrap_err(), "nothing is there", "from {x} at {last}");
        }
    }
}

#[test]
fn a_long_occupant_is_changed_and_removed_from_its_far_cell() {
    // The first one is beyond the ghosts of Bob's region. For the second, Bob is too far away to be handed over.
    for (x, width) in [(108, 60), (60, 200)] {
        let (mut world, ada) = two_regions(estate);
        let (first, last) = (cell(x, 55), cell(x + width - 1, 55));
        let bob = builder(&mut world, "Bob", [last.x as f32, 50.0]);
        world.act(ada, "put", Site { first, size: cell(width, 1) }).unwrap();
        world.advance(SECOND);
        let house = world.all::<House>()[0];
        world.act(bob, "sign", last).unwrap();
        world.advance(2 * SECOND);
        assert_eq!((world.region_of(house), world.get::<Diary>(house).text.as_str()), (Some(1), "!"));
        world.act(bob, "take", last).unwrap();
        world.advance(SECOND);
        assert_eq!([first, last].map(|at| world.occupant(at).unwrap()), [None; 2]);
        assert_eq!(world.all::<House>(), []);
    }
}

#[test]
fn a_call_stops_waiting_for_an_occupant_that_is_far_from_its_cells() {
    let mut world = TestWorld::with_grid(|app: &mut App| _ = app.plugin(game).plugin(estate), 4, 1);
    let ada = builder(&mut world, "Ada", [20.0, 50.0]);
    world.act(ada, "put", Site { first: cell(20, 55), size: cell(290, 1) }).unwrap();
    let bob = builder(&mut world, "Bob", [300.0, 50.0]);
    assert_eq!(world.act(bob, "take", cell(305, 55)).unwrap_err(), "that is no house");
}
