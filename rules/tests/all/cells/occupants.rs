//! An entity that is moved takes the cells that it occupies along.

use super::*;

fn build_at(world: &mut TestWorld, who: Entity, corner: IVec2) -> Entity {
    world.act(who, "house", corner).unwrap();
    world.occupant(corner).unwrap().unwrap()
}

fn centre(at: IVec2) -> Vec2 {
    at.as_vec2() + 0.5
}

#[track_caller]
fn corner_of(world: &mut TestWorld, entity: Entity) -> Option<IVec2> {
    world.run(entity, move |ctx| ctx.footprint(entity)).unwrap().map(|cells| cells.position)
}

#[test]
fn a_teleport_takes_the_cells_along_also_to_a_distant_region() {
    let mut world = TestWorld::with_grid(game, 2, 1);
    let ada = builder(&mut world, "Ada", [20.0, 20.0]);
    let mut from = cell(30, 30);
    let house = build_at(&mut world, ada, from);
    for to in [cell(31, 31), cell(158, 50), cell(310, 50)] {
        world.place(house, centre(to));
        world.advance(SECOND);
        assert_eq!([from, to + 3].map(|at| world.occupant(at).unwrap()), [None, Some(house)]);
        assert_eq!(world.run(house, move |ctx| Ok(ctx.is_free(centre(to + 1)))), Ok(false));
        from = to;
    }
}

#[test]
fn a_move_that_the_cells_cannot_follow_is_refused() {
    let mut world = TestWorld::new(game);
    let ada = builder(&mut world, "Ada", [20.0, 20.0]);
    let [house, _] = [cell(30, 30), cell(40, 30)].map(|corner| build_at(&mut world, ada, corner));
    type Move = fn(&mut Ctx, Entity) -> Result;
    let moves: [(Move, &str); 6] = [
        (|ctx, it| ctx.teleport(it, centre(cell(38, 30))), "that place is taken"),
        (|ctx, it| ctx.teleport(it, centre(cell(318, 30))), "outside the world"),
        (|ctx, it| ctx.walk(it, Vec2::NEG_X), "can only be teleported"),
        (|ctx, it| ctx.walk_towards(it, Vec2::splat(25.0), 5.0).map(drop), "can only be teleported"),
        (|ctx, it| ctx.dash(it, Vec2::NEG_X, SECOND), "can only be teleported"),
        (|ctx, it| ctx.fly(it, marchland::Vec3::NEG_X).map(drop), "can only be teleported"),
    ];
    for (attempt, cause) in moves {
        assert_contains(world.run(house, move |ctx| attempt(ctx, house)).unwrap_err(), cause);
        assert_eq!((world.position(house), corner_of(&mut world, house)), (centre(cell(30, 30)), Some(cell(30, 30))));
    }
}

#[test]
fn a_handler_that_moves_the_cells_itself_does_not_move_them_twice() {
    let mut world = TestWorld::new(game);
    let ada = builder(&mut world, "Ada", [20.0, 20.0]);
    let house = build_at(&mut world, ada, cell(30, 30));
    for to in [cell(29, 30), cell(50, 30)] {
        let relocate = move |ctx: &mut Ctx| {
            ctx.occupy(house, IRect::new(to, IVec2::splat(4)), true)?;
            ctx.teleport(house, centre(to))
        };
        world.run(house, relocate).unwrap();
        assert_eq!(corner_of(&mut world, house), Some(to));
    }
}

fn with_wells_at(columns: [i32; 2]) -> impl Fn(&mut App) {
    move |app: &mut App| {
        for (id, x) in (1..).zip(columns) {
            app.add_map_object(MapObject::new(id, "well", centre(cell(x, 50)), Vec2::ONE));
        }
        app.plugin(game).map_object("well", |_| Ok(Sign::default()));
        app.on_add::<Sign>(|ctx, well| ctx.occupy(well, ctx.cell_at(ctx.position(well)?)?, true));
    }
}

#[test]
fn map_objects_take_their_cells_along_also_to_each_others_places_and_across_borders() {
    let mut world = TestWorld::with_grid(with_wells_at([20, 30]), 2, 1);
    let occupants = |world: &mut TestWorld| [20, 30, 310].map(|x| world.occupant(cell(x, 50)).unwrap());
    let [first, second, _] = occupants(&mut world);
    assert!(first.is_some() && second.is_some());
    world.upgrade(with_wells_at([30, 310])).unwrap();
    world.advance(2 * SECOND);
    assert_eq!(occupants(&mut world), [None, first, second]);
}

#[test]
fn a_map_object_that_is_moved_onto_a_house_is_reported_and_leaves_no_wall() {
    let mut world = TestWorld::new(with_wells_at([20, 30]));
    let ada = builder(&mut world, "Ada", [20.0, 20.0]);
    let house = build_at(&mut world, ada, cell(40, 50));
    world.allow_failures();
    world.upgrade(with_wells_at([20, 40])).unwrap();
    world.advance(SECOND);
    assert_eq!([30, 40].map(|x| world.occupant(cell(x, 50)).unwrap()), [None, Some(house)]);
    assert_contains(world.failed_work().concat(), "has lost its cells: that place is taken");
}
