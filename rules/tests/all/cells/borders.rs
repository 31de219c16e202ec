//! Code that ignores borders edits cells across them. The borders are at x = 160 and y = 160.

use super::*;

/// Beyond the border, as seen from region 1.
pub(super) const ACROSS: IVec2 = cell(165, 50);

pub(super) fn two_regions(more: fn(&mut App)) -> (TestWorld, Entity) {
    let mut world = TestWorld::with_grid(|app: &mut App| _ = app.plugin(game).plugin(more), 2, 1);
    let ada = builder(&mut world, "Ada", [150.0, 50.0]);
    assert_eq!(world.region_of(ada), Some(1));
    (world, ada)
}

/// Adds 1 to the ore of a cell, so that each run shows.
pub(super) fn count(ctx: &mut Ctx, at: IVec2) -> Result {
    let ore = ctx.cell::<Ground>("ground", at)?.ore + 1;
    ctx.set_cell("ground", at, Ground { kind: GRASS, ore })
}

#[track_caller]
pub(super) fn runs(world: &mut TestWorld, at: IVec2) -> u32 {
    world.advance(SECOND);
    world.cell::<Ground>("ground", at).ore
}

#[test]
fn of_two_builders_on_one_cell_only_one_pays() {
    // From 1 m the call moves to the cell's region, and from 10 m it borrows the cell.
    for distance_m in [1.0, 10.0] {
        let mut world = TestWorld::with_grid(game, 2, 1);
        let ada = builder(&mut world, "Ada", [160.0 - distance_m, 50.0]);
        let bob = builder(&mut world, "Bob", [160.0 + distance_m, 50.0]);
        assert_eq!([ada, bob].map(|who| world.region_of(who)), [Some(1), Some(2)]);
        let cells = Vec::from_iter(IRect::new(cell(158, 55), cell(4, 5)).iter());
        let calls = Vec::from_iter(cells.iter().map(|at| [ada, bob].map(|who| world.begin(who, "build", *at))));
        let mut built = [0; 2];
        for pair in calls {
            match pair.map(|call| world.outcome(call)) {
                [Ok(()), Err(why)] if why == "something is there" => built[0] += 1,
                [Err(why), Ok(())] if why == "something is there" => built[1] += 1,
                outcomes => panic!("{outcomes:?}"),
            }
        }
        world.settle();
        assert_eq!([ada, bob].map(|who| 100 - world.balance(who, "stone")), built);
        for at in cells {
            assert_eq!([ada, bob].map(|who| world.cell_seen_by(who, "ground", at)), [Some(ground(WALL)); 2]);
        }
    }
}

#[test]
fn a_call_near_the_border_runs_in_the_region_of_its_cell() {
    let (mut world, ada) = two_regions(|_| {});
    world.act(ada, "build", ACROSS).unwrap();
    assert_eq!(world.region_of(ada), Some(1), "from 10 m, the land is borrowed");
    world.advance(SECOND);
    world.place(ada, Vec2::new(158.0, 50.0));
    world.act(ada, "build", ACROSS + 1).unwrap();
    assert_eq!((world.region_of(ada), world.balance(ada, "stone")), (Some(2), 98));
}

#[test]
fn an_explosion_on_a_border_or_a_corner_is_one_transaction() {
    for (rows, centre) in [(1, cell(160, 50)), (2, cell(160, 160))] {
        let mut world = TestWorld::with_grid(game, 2, rows);
        let ada = builder(&mut world, "Ada", [150.0, centre.y as f32 - 10.0]);
        let walls = [cell(-3, -3), cell(3, -3), cell(-3, 3), cell(3, 3)].map(|offset| centre + offset);
        walls.into_iter().for_each(|at| world.set_cell("ground", at, ground(WALL)));
        world.restart_after_each_tick(true);
        assert_eq!(world.call(ada, "blast", centre), Ok(Gold { gold: 4 }));
        world.restart_after_each_tick(false);
        world.advance(SECOND);
        assert_eq!((walls.map(|at| kind(&mut world, at)), world.balance(ada, "stone")), ([GRASS; 4], 104));
    }
}

#[test]
fn a_call_borrows_all_of_its_plots_at_once_and_its_first_run_leaves_nothing() {
    let mut world = TestWorld::with_grid(
        |app: &mut App| {
            app.plugin(game).route("survey", |ctx, who, first: IVec2| {
                for at in IRect::new(IVec2::ZERO, cell(3, 8)).iter().map(|plot| first + plot * 32) {
                    count(ctx, at)?;
                    let ore = ctx.cell::<Ground>("ground", at)?.ore;
                    ctx.mint(who, ("stone", u64::from(ore)), "surveying")?;
                }
                Ok(())
            });
        },
        2,
        2,
    );
    let ada = builder(&mut world, "Ada", [150.0, 150.0]);
    world.advance(SECOND);
    let began = world.now();
    world.act(ada, "survey", cell(165, 5)).unwrap();
    let took_ms = world.now().unix_ms() - began.unix_ms();
    assert!(took_ms <= 250, "24 plots of two regions took {took_ms} ms");
    assert_eq!([cell(165, 5), cell(229, 229)].map(|at| runs(&mut world, at)), [1, 1]);
    assert_eq!(world.balance(ada, "stone"), 124);
}

#[test]
fn a_panic_on_a_late_copy_does_not_fail_the_call() {
    let (mut world, ada) = two_regions(|app| {
        app.route("fussy", |ctx, _, at: IVec2| {
            count(ctx, at)?;
            if ctx.is_rehearsal() {
                // Unlike `panic!`, this prints nothing.
                std::panic::resume_unwind(Box::new("the copy is late"));
            }
            Ok(())
        });
    });
    world.act(ada, "fussy", ACROSS).unwrap();
    assert_eq!(runs(&mut world, ACROSS), 1);
}

#[test]
fn a_character_that_is_walled_in_far_from_any_free_cell_goes_to_the_spawn_point() {
    let mut world = TestWorld::new(|app: &mut App| {
        let make_chunk = |chunk: &mut Chunk<Ground>| match chunk.cells().position.x < 128 {
            true => chunk.fill(ground(ROCK)),
            false => Ok(()),
        };
        let mut layer = app.plugin(routes).layer::<Ground>("ground");
        layer.generate(make_chunk).blocks(|it| it.kind == ROCK).blocks_mover("walker", |it| it.kind == WALL);
    });
    let ada = world.join("Ada");
    let spawn = world.position(ada);
    world.set_cell("ground", cell(20, 20), ground(GRASS));
    world.place(ada, Vec2::new(20.5, 20.5));
    world.set_cell("ground", cell(20, 20), ground(WALL));
    world.advance(SECOND);
    assert_eq!(world.position(ada), spawn);
}

#[test]
fn of_four_houses_on_a_corner_one_is_built_and_its_cells_are_freed_with_it() {
    let mut world = TestWorld::with_grid(game, 2, 2);
    let places = [("Ada", [150.0, 150.0]), ("Bob", [170.0, 150.0]), ("Cid", [150.0, 170.0]), ("Dan", [170.0, 170.0])];
    let players = places.map(|(name, at)| builder(&mut world, name, at));
    let calls = players.map(|who| world.begin(who, "house", cell(158, 158)));
    let outcomes = calls.map(|call| world.outcome(call));
    assert_eq!(outcomes.iter().filter(|outcome| outcome.is_ok()).count(), 1, "{outcomes:?}");
    for (who, outcome) in players.into_iter().zip(outcomes) {
        assert_eq!(world.balance(who, "stone"), if outcome.is_ok() { 95 } else { 100 });
        if let Err(why) = outcome {
            assert_eq!(why, "that place is taken");
        }
    }
    world.advance(2 * SECOND);
    let house = world.all::<House>()[0];
    let corners = [cell(158, 158), cell(161, 158), cell(158, 161), cell(161, 161)];
    assert_eq!(corners.map(|at| world.occupant(at).unwrap()), [Some(house); 4]);
    world.run(house, move |ctx| ctx.despawn(house)).unwrap();
    world.settle();
    assert_eq!(corners.map(|at| world.occupant(at).unwrap()), [None; 4]);
}

#[test]
fn a_farm_ripens_while_its_region_is_split_and_merged() {
    let mut world = TestWorld::with_grid(game, 2, 1);
    world.redraw(1, 1);
    let ada = builder(&mut world, "Ada", [150.0, 50.0]);
    // The last crop is far from the region that the split leaves.
    let field = Vec::from_iter(IRect::new(cell(157, 55), cell(6, 2)).iter().chain([cell(310, 55)]));
    field.iter().for_each(|at| world.act(ada, "plant", *at).unwrap());
    world.act(ada, "build", cell(170, 11)).unwrap();
    world.set_cell("ground", cell(170, 10), ground(GRASS));
    world.advance(Duration::from_millis(3700));
    world.redraw(2, 1);
    assert_eq!(world.act(ada, "plant", cell(162, 55)).unwrap_err(), "that place is taken");
    for columns in [2, 1] {
        world.redraw(columns, 1);
        world.advance(2 * SECOND);
        assert!(field.iter().all(|at| kind(&mut world, *at) == WHEAT));
        assert_eq!([cell(170, 10), cell(170, 11)].map(|at| kind(&mut world, at)), [GRASS, WALL]);
        assert_eq!((world.all::<Crop>().len(), world.kept().len()), (field.len(), 0));
    }
}

#[test]
fn calls_keep_their_order_behind_one_that_waits() {
    let (mut world, ada) = two_regions(|app| {
        app.route("log", |ctx, who, order: Paint| {
            ctx.get_mut::<Purse>(who).map(|purse| purse.gold = purse.gold * 10 + order.kind)?;
            paint(ctx, order)
        });
    });
    let orders = [(ACROSS, 1), (cell(140, 50), 2), (ACROSS, 3)].map(|(cell, kind)| Paint { cell, kind });
    orders.map(|order| world.begin(ada, "log", order)).into_iter().for_each(|call| world.outcome(call).unwrap());
    assert_eq!(world.seen_by::<Purse>(ada, ada), Some(Purse { gold: 123 }));
}

#[test]
fn a_call_that_needs_a_ghost_and_a_loan_runs_once() {
    #[derive(Message)]
    struct Engrave {
        sign: Entity,
    }
    let (mut world, ada) = two_regions(|app| {
        app.route("engrave", |ctx, _, Engrave { sign }| {
            count(ctx, ACROSS)?;
            count(ctx, cell(140, 50))?;
            ctx.get_mut::<Sign>(sign).map(|sign| sign.text.push('!'))
        });
    });
    let sign = world.spawn(Vec2::new(170.0, 50.0), Sign::default());
    world.act(ada, "engrave", Engrave { sign }).unwrap();
    assert_eq!([ACROSS, cell(140, 50)].map(|at| runs(&mut world, at)), [1, 1]);
    assert_eq!(world.get::<Sign>(sign).text, "!");
}

#[test]
fn a_waiting_call_crosses_the_border_with_its_character() {
    let (mut world, ada) = two_regions(|_| {});
    world.pause_region(2, true);
    let call = world.begin(ada, "build", ACROSS);
    world.tick();
    world.run(ada, move |ctx| ctx.teleport(ada, Vec2::new(200.0, 50.0))).unwrap();
    world.pause_region(2, false);
    world.outcome(call).unwrap();
    world.advance(SECOND);
    assert_eq!((world.region_of(ada), world.balance(ada, "stone"), kind(&mut world, ACROSS)), (Some(2), 99, WALL));
}

#[test]
fn a_call_is_refused_while_the_holder_is_down_and_never_runs_later() {
    let (mut world, ada) = two_regions(|_| {});
    world.pause_region(2, true);
    let calls = [ACROSS, cell(140, 50)].map(|at| world.begin(ada, "build", at));
    let [across, near] = calls.map(|call| world.outcome(call));
    assert_eq!((across.unwrap_err().0, near), (Error::Elsewhere.to_string(), Ok(())));
    world.pause_region(2, false);
    world.advance(SECOND);
    assert_eq!((kind(&mut world, ACROSS), world.balance(ada, "stone")), (GRASS, 99));
}

#[test]
fn a_cell_far_from_the_region_is_borrowed() {
    let mut world = TestWorld::with_grid(game, 4, 1);
    let ada = builder(&mut world, "Ada", [20.0, 50.0]);
    world.act(ada, "build", cell(315, 50)).unwrap();
    assert_eq!(world.act(ada, "build", cell(315, 50)).unwrap_err(), "something is there");
    world.advance(SECOND);
    assert_eq!((kind(&mut world, cell(315, 50)), world.balance(ada, "stone")), (WALL, 99));
}

#[derive(Message)]
struct Count {
    cell: IVec2,
}

const REFUND: Paint = Paint { cell: cell(140, 50), kind: WALL };

fn refunded_count(app: &mut App) {
    app.on(|ctx, _, Count { cell }| count(ctx, cell));
    app.route("send", |ctx, who, cell: IVec2| ctx.send(who, Count { cell }.or_undo(REFUND)));
}

#[test]
fn a_leap_of_the_clock_ends_no_wait_for_land() {
    let (mut world, ada) = two_regions(refunded_count);
    world.act(ada, "send", ACROSS + 1).unwrap();
    let call = world.begin(ada, "build", ACROSS);
    world.tick();
    world.restart(60 * SECOND);
    world.outcome(call).unwrap();
    assert_eq!((runs(&mut world, ACROSS + 1), kind(&mut world, REFUND.cell)), (1, GRASS));
}

#[test]
fn timers_and_messages_wait_for_the_land_and_run_once() {
    let (mut world, ada) = two_regions(|app| {
        app.plugin(refunded_count).on_region(|ctx, Gold { .. }| count(ctx, ACROSS + 3));
    });
    world.run(ada, move |ctx| ctx.after(Duration::ZERO, ada, Count { cell: ACROSS })).unwrap();
    assert_eq!(runs(&mut world, ACROSS), 1);
    world.act(ada, "send", ACROSS + 1).unwrap();
    assert_eq!((runs(&mut world, ACROSS + 1), kind(&mut world, REFUND.cell)), (1, GRASS));
    world.run(ada, |ctx| ctx.send(To::regions(), Gold { gold: 0 })).unwrap();
    assert_eq!((runs(&mut world, ACROSS + 3), world.kept().len()), (2, 0));
}

#[test]
fn messages_keep_their_order_behind_one_that_waits() {
    let (mut world, ada) = two_regions(|app| {
        app.on(|ctx, who, Gold { gold }| {
            ctx.get_mut::<Purse>(who).map(|purse| purse.gold = purse.gold * 10 + gold)?;
            if gold == 1 { count(ctx, ACROSS) } else { Ok(()) }
        });
    });
    for gold in 1..=6 {
        world.run(ada, move |ctx| ctx.send(ada, Gold { gold })).unwrap();
    }
    assert_eq!((runs(&mut world, ACROSS), world.get::<Purse>(ada).gold), (1, 123_456));
}

#[test]
fn a_call_waits_until_its_region_can_read_what_newer_rules_have_written() {
    let (mut world, ada) = two_regions(|app| {
        app.route("read", |ctx, _, at: IVec2| ctx.cell::<Ground>("ground", at).map(drop));
    });
    let next = |app: &mut App| {
        app.plugin(routes).layer::<patches::Named>("ground");
        app.route("read", |ctx, _, at: IVec2| ctx.cell::<patches::Named>("ground", at).map(drop));
        app.on_upgraded(|ctx| match ctx.area().is_some_and(|[low, _]| low.x > 0.0) {
            true => ctx.set_cell("ground", ACROSS, patches::Named { name: "new".into() }),
            false => Ok(()),
        });
    };
    let mut call = None;
    let between = |world: &mut TestWorld| {
        world.advance(SECOND / 2);
        call = Some(world.begin(ada, "read", ACROSS));
        world.advance(SECOND / 2);
    };
    world.upgrade_in_steps(next, &[2, 1], between).unwrap();
    world.outcome(call.unwrap()).unwrap();
}

#[test]
fn a_query_of_far_land_borrows_it_instead_of_guessing() {
    let (mut world, ada) = two_regions(|_| {});
    world.set_cell("ground", cell(315, 50), ground(WALL));
    let are_free = world.run(ada, |ctx| Ok([315.5, 317.5].map(|x| ctx.is_free(Vec2::new(x, 50.5)))));
    assert_eq!(are_free, Ok([false, true]));
}

#[test]
fn a_message_that_gets_no_land_in_time_is_refunded() {
    let (mut world, ada) = two_regions(refunded_count);
    world.pause_region(2, true);
    world.act(ada, "send", ACROSS).unwrap();
    world.advance(6 * SECOND);
    world.pause_region(2, false);
    assert_eq!((runs(&mut world, ACROSS), kind(&mut world, REFUND.cell)), (0, WALL));
}

#[test]
fn commands_and_letters_wait_for_the_land_and_run_once() {
    let (mut world, ada) = two_regions(|app| {
        app.on(|ctx, _, Count { cell }| count(ctx, cell)).service_groups(1);
        app.character_command("count", |ctx, _, Count { cell }| count(ctx, cell));
    });
    world.character_command("count", "Ada", json!({ "cell": { "x": ACROSS.x, "y": ACROSS.y } })).unwrap();
    assert_eq!(runs(&mut world, ACROSS), 1);
    let (id, bob) = (world.character_id(ada), builder(&mut world, "Bob", [300.0, 300.0]));
    world.run(bob, move |ctx| ctx.send(id, Count { cell: ACROSS })).unwrap();
    assert_eq!((runs(&mut world, ACROSS), world.kept().len()), (2, 0));
}

#[test]
fn a_letter_has_its_whole_wait_after_a_leap_of_the_clock_and_after_an_earlier_outage() {
    for has_expired in [false, true] {
        let (mut world, ada) = two_regions(|app| {
            app.plugin(refunded_count).service_groups(1).route("write", |ctx, who, cell: IVec2| {
                let id = ctx.character(who)?.id;
                ctx.send(id, Count { cell }.or_undo(REFUND))
            });
        });
        let send = |world: &mut TestWorld| world.act(ada, "write", ACROSS).unwrap();
        world.pause_region(2, true);
        send(&mut world);
        if has_expired {
            world.advance(6 * SECOND);
            world.pause_region(2, false);
            assert_eq!(kind(&mut world, REFUND.cell), WALL);
            world.set_cell("ground", REFUND.cell, ground(GRASS));
            world.advance(3 * SECOND);
            send(&mut world);
        } else {
            world.advance(SECOND / 2);
            world.restart(60 * SECOND);
            world.advance(SECOND / 2);
            world.pause_region(2, false);
        }
        assert_eq!((runs(&mut world, ACROSS), kind(&mut world, REFUND.cell)), (1, GRASS), "{has_expired}");
    }
}

#[test]
fn systems_wait_for_the_land_and_run_once() {
    let (mut world, _) = two_regions(|app| {
        app.each::<Sign>(|ctx, sign| count(ctx, ACROSS).and_then(|()| ctx.despawn(sign)));
        app.every(Duration::from_secs(10), |ctx| match ctx.all::<Diary>().is_empty() {
            true => Ok(()),
            false => count(ctx, ACROSS + 1),
        });
    });
    world.spawn(Vec2::new(150.0, 55.0), Sign::default());
    assert_eq!(runs(&mut world, ACROSS), 1);
    world.spawn(Vec2::new(150.0, 55.0), Diary::default());
    world.advance(Duration::from_millis(10_000 - world.now().unix_ms() % 10_000));
    assert_eq!(runs(&mut world, ACROSS + 1), 1);
}

#[test]
fn hooks_wait_for_the_land_and_keep_their_order() {
    let (mut world, ada) = two_regions(|app| {
        app.add_map_object(MapObject::new(1, "plate", Vec2::new(150.0, 70.0), Vec2::splat(2.0)));
        app.on_area_entered("plate", |ctx, who, _| count(ctx, ACROSS).and(ctx.insert(who, Purse { gold: 1 })));
        app.on_area_left("plate", |ctx, who, _| ctx.get_mut::<Purse>(who).map(|purse| purse.gold *= 10));
        let is_back = |ctx: &Ctx, who| ctx.get::<Purse>(who).is_ok_and(|purse| purse.gold > 0);
        app.on_entered(move |ctx, who| if is_back(ctx, who) { count(ctx, ACROSS + 1) } else { Ok(()) });
        app.on_arrived(move |ctx, who, _| if is_back(ctx, who) { count(ctx, ACROSS + 2) } else { Ok(()) });
    });
    for y in [70.0, 50.0] {
        world.run(ada, move |ctx| ctx.teleport(ada, Vec2::new(150.0, y))).unwrap();
    }
    assert_eq!((runs(&mut world, ACROSS), world.get::<Purse>(ada).gold), (1, 10));
    world.leave(ada);
    world.join("Ada");
    assert_eq!([1, 2].map(|offset| runs(&mut world, ACROSS + offset)), [1, 1]);
}

#[test]
fn a_map_object_takes_its_cells_along_when_a_patch_moves_it_to_another_region() {
    let with_well_at = |at: IVec2| {
        move |app: &mut App| {
            let settle =
                |ctx: &mut Ctx, well| ctx.occupy(well, IRect::around(ctx.cell_at(ctx.position(well)?)?, 1), true);
            app.plugin(game).add_map_object(MapObject::new(1, "well", at.as_vec2() + 0.5, Vec2::ONE));
            app.map_object("well", |_| Ok(House)).on_add::<House>(settle);
            app.on_object_changed(move |ctx, well, _| settle(ctx, well));
        }
    };
    let mut world = TestWorld::with_grid(with_well_at(cell(159, 50)), 2, 1);
    world.advance(SECOND);
    let well = world.all::<House>()[0];
    let occupants = |world: &mut TestWorld| [158, 160, 310].map(|x| world.occupant(cell(x, 50)).unwrap());
    assert_eq!(occupants(&mut world), [Some(well), Some(well), None]);
    world.upgrade(with_well_at(cell(310, 50))).unwrap();
    world.advance(2 * SECOND);
    assert_eq!(occupants(&mut world), [None, None, Some(well)]);
}

#[test]
fn an_upgrade_that_adds_the_first_layer_can_write_to_it_in_every_region() {
    let mut world = TestWorld::with_grid(routes, 2, 1);
    world.join("Ada");
    world.upgrade(|app: &mut App| _ = app.plugin(game).on_upgraded(|ctx| count(ctx, ACROSS))).unwrap();
    assert_eq!(runs(&mut world, ACROSS), 2);
}
