//! Each instance and further map has cells of its own, which outlast parking.

use super::*;

#[derive(Message)]
struct Plot;

#[derive(Message)]
pub(super) struct Visit {
    pub(super) id: String,
}

/// Homes persist, and any idle one is parked.
fn homes(app: &mut App, template: Template<impl Message>) {
    app.template(template.persistent()).instance_limits(1, 16).standbys(1);
    app.route("leave", |ctx, who, _: ()| ctx.lead_out(who));
}

fn visits(app: &mut App) {
    app.route("visit", |ctx, who, Visit { id }| Ok(marchland::instances::lead([ctx.character(who)?.id], &id, Plot)));
}

pub(super) fn open_homes(app: &mut App) {
    homes(app, Template::<Plot>::new("home"));
    visits(app);
}

pub(super) fn tiled_homes(app: &mut App) {
    homes(app, Template::<Plot>::new("home").map(setup::quarry("home.tmx", 2.0)));
    visits(app);
}

pub(super) fn visit(world: &mut TestWorld, who: Entity, id: &str) {
    world.act(who, "visit", Visit { id: id.into() }).unwrap();
    assert_eq!(world.map_of(who), "home");
}

/// Returns whether the instance is parked.
pub(super) fn leave(world: &mut TestWorld, who: Entity) -> bool {
    world.act(who, "leave", ()).unwrap();
    world.advance(4 * SECOND);
    world.instances().is_empty()
}

fn seen(world: &TestWorld, who: Entity, at: IVec2) -> Option<u32> {
    world.cell_seen_by::<Ground>(who, "ground", at).map(|it| it.kind)
}

#[test]
fn a_parked_home_keeps_its_cells_and_the_next_one_in_its_region_has_its_own() {
    let mut world = TestWorld::new(|app: &mut App| {
        app.plugin(game).plugin(open_homes).invariant("one wall", |world| {
            world.cell_counts::<Ground>("ground")?.contains(&(ground(WALL), 1)).or_refuse("the wall is not counted")
        });
    });
    let ada = builder(&mut world, "Ada", [20.0, 20.0]);
    visit(&mut world, ada, "first");
    world.act(ada, "build", cell(30, 30)).unwrap();
    world.act(ada, "house", cell(35, 35)).unwrap();
    assert!(leave(&mut world, ada));
    world.check_invariants().unwrap();
    assert_eq!(kind(&mut world, cell(30, 30)), GRASS);

    visit(&mut world, ada, "second");
    assert_eq!([cell(30, 30), cell(30, 10)].map(|at| seen(&world, ada, at)), [Some(GRASS), Some(ROCK)]);
    assert!(leave(&mut world, ada));
    visit(&mut world, ada, "first");
    assert_eq!(seen(&world, ada, cell(30, 30)), Some(WALL));
    assert_eq!(world.act(ada, "plant", cell(38, 38)).unwrap_err(), "that place is taken");
}

#[test]
fn a_home_with_too_much_land_keeps_its_region() {
    #[derive(Message, Default, Debug, PartialEq)]
    struct Note {
        text: String,
    }
    let note = |at: IVec2| Note { text: format!("{:60}", at.to_string()) };
    let mut world = TestWorld::new(|app: &mut App| {
        app.plugin(game).plugin(visits).layer::<Note>("notes");
        homes(app, Template::<Plot>::new("home").open_ground(64.0));
    });
    let ada = world.join("Ada");
    visit(&mut world, ada, "library");
    let cells = IRect::new(IVec2::ZERO, IVec2::splat(64));
    world.run(ada, move |ctx| cells.iter().try_for_each(|at| ctx.set_cell("notes", at, note(at)))).unwrap();
    assert!(!leave(&mut world, ada));
    visit(&mut world, ada, "library");
    assert_eq!(world.cell_seen_by(ada, "notes", cell(63, 63)), Some(note(cell(63, 63))));
}

#[test]
fn a_map_has_one_seed_for_all_its_chunks_and_regions_and_each_instance_another() {
    let mut world = TestWorld::with_grid(
        |app: &mut App| {
            app.plugin(routes).plugin(open_homes).layer::<Ground>("ground").generate(|chunk| {
                let kind = u32::from(chunk.map() == "home");
                chunk.fill(Ground { kind, ore: chunk.seed() as u32 })
            });
        },
        2,
        1,
    );
    let [west, east] = [cell(0, 0), cell(319, 319)].map(|at| world.cell::<Ground>("ground", at));
    assert_eq!(west, east);
    let ada = world.join("Ada");
    let [first, second] = ["first", "second"].map(|id| {
        visit(&mut world, ada, id);
        let found = world.cell_seen_by::<Ground>(ada, "ground", cell(0, 0)).unwrap();
        leave(&mut world, ada);
        found
    });
    assert_eq!([west.kind, first.kind, second.kind], [0, 1, 1]);
    assert_eq!(BTreeSet::from([west.ore, first.ore, second.ore]).len(), 3);
}
