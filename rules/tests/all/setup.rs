//! Mistakes in a game's setup stop its start, and maps become entities once.

use marchland::Content;
use marchland::engine::Game;
use marchland::prelude::*;

use crate::{Gold, Purse, SECOND, Sign, assert_contains};

const MAP: &str = include_str!("../../../games/meadow/content/map.tmx");

fn map(text: String) -> Content {
    Content { path: "content/map.tmx", bytes: text.leak().as_bytes() }
}

fn nothing(_: &mut Ctx, _: Entity, _: ()) -> Result {
    Ok(())
}

fn shop(app: &mut App) {
    app.route("shop.buy", nothing);
}

fn market(app: &mut App) {
    app.route("shop.buy", nothing);
}

mod other {
    #[derive(marchland::Component)]
    pub struct Purse;

    #[derive(marchland::Message)]
    pub struct Order {
        #[field(default = 1)]
        count: u32,
    }
}

#[test]
fn each_mistake_is_reported_with_its_names() {
    type Mistake = fn(&mut App) -> &mut App;
    let cases: [(Mistake, &str); 14] = [
        (|app| app.map(map(MAP.into())).map_object("Wells", |_| Ok(Sign::default())), "the map has spawn, wells"),
        (
            |app| app.plugin(shop).plugin(market),
            "`shop.buy` is registered twice, by all::setup::shop and by all::setup::market",
        ),
        (
            |app| app.route("costarring", nothing).route("liquid", nothing),
            "`costarring` and `liquid` hash to the same code",
        ),
        (|app| app.requires(shop), "requires plugin all::setup::shop"),
        (|app| app.route("Shop Buy", nothing), "`Shop Buy` is not a valid name"),
        (|app| app.plugin(shop).route("shop", nothing), "also the first part of route `shop.buy`"),
        (|app| app.plugin(shop).plugin(cooldown("shops.*", SECOND)), "the filter `shops.*`"),
        (|app| app.component::<Purse>().component::<other::Purse>(), "all::Purse and all::setup::other::Purse"),
        (|app| app.route("a", |_, _, _: Purse| Ok(other::Purse)), "are both named `Purse`"),
        (|app| app.on_returned(|_, _, _: Gold| Ok(())), "Gold has an `on_returned` handler, but no `on`"),
        (|app| app.route("a", |_, _, _: other::Order| Ok(())), "`count` in the request of route `a`"),
        (|app| app.map_object("wells", |_| Ok(Sign::default())), "needs a map"),
        (|app| app.map(map("<map".into())), "content/map.tmx"),
        (
            |app| app.map(map(MAP.into())).map_object("wells", |well| Ok(Purse { gold: well.property("gold")? })),
            "content/map.tmx: object 5 of `wells`: property `gold` is missing",
        ),
    ];
    for (mistake, expected) in cases {
        assert_contains(mistake(&mut App::new("game")).build().err().expect(expected), expected);
    }
    assert!(App::new("game").requires(shop).plugin(shop).build().is_ok());
}

fn wells(text: String) -> impl FnOnce(&mut App) {
    |app| _ = app.map(map(text)).map_object("wells", |well| Ok(Purse { gold: well.id }))
}

#[test]
fn a_map_object_is_spawned_once_in_the_world_and_a_new_one_by_the_upgrade() {
    let ids = |world: &TestWorld| {
        let mut ids: Vec<_> = world.all::<Purse>().into_iter().map(|well| world.get::<Purse>(well).gold).collect();
        ids.sort_unstable();
        ids
    };
    let mut world = TestWorld::with_grid(wells(MAP.into()), 2, 2);
    assert_eq!(ids(&world), [5, 6, 7, 8, 9, 10]);
    let emptied = world.all::<Purse>()[0];
    world.run(emptied, move |ctx| ctx.despawn(emptied)).unwrap();
    // One lies on the corner of all four regions, and one on the edge of the map.
    let added = r#"<object id="11" x="320" y="320"/><object id="12" x="640" y="640"/><object id="6" x="80""#;
    world.upgrade(wells(MAP.replace(r#"<object id="6" x="360""#, added))).unwrap();
    assert_eq!(ids(&world), [6, 7, 8, 9, 10, 11, 12]);
}

#[test]
fn merges_and_splits_spawn_no_map_object_again() {
    let game = |version| {
        move |app: &mut App| {
            app.plugin(wells(MAP.into())).version(version).component::<Sign>();
            app.on_redrawn(|ctx| ctx.area().map_or(Ok(()), |[corner, _]| ctx.spawn(corner, Sign::default()).map(drop)));
        }
    };
    let mut world = TestWorld::with_grid(game(1), 2, 2);
    for (version, side, redrawn) in [(2, 1, 1), (3, 2, 5)] {
        world.redraw(side, side);
        world.upgrade(game(version)).unwrap();
        world.advance(5 * SECOND);
        assert_eq!((world.all::<Purse>().len(), world.all::<Sign>().len()), (6, redrawn));
    }
}

#[test]
fn the_content_hash_follows_what_replicas_must_agree_on() {
    let hash = |text: String| App::new("game").plugin(wells(text)).build().unwrap().content_hash();
    assert_eq!(hash(MAP.into()), hash(MAP.replace('\n', "\r\n")));
    let sign = MAP.replace("<point/>", "<properties><property name='text'>Two\nlines</property></properties><point/>");
    assert_eq!(hash(sign.replace('\n', "\r\n")), hash(sign));
    assert_ne!(hash(MAP.into()), hash(MAP.replace(r#"x="360""#, r#"x="361""#)));
    let with_route = App::new("game").plugin(wells(MAP.into())).plugin(shop).build().unwrap();
    assert_ne!(hash(MAP.into()), with_route.content_hash());
}

#[test]
fn the_client_schema_has_no_server_only_types() {
    let schema = App::new("game").plugin(crate::base).build().unwrap().schema().unwrap();
    let schema: marchland::schema::Schema = serde_json::from_str(&schema).unwrap();
    assert_eq!(schema.types.definitions.keys().collect::<Vec<_>>(), ["Purse", "Sign"]);
    assert_eq!(schema.components.len(), 3);
}

#[test]
#[ignore = "runs in .ci/run"]
fn no_position_that_a_client_can_send_causes_a_panic() {
    #[derive(Message)]
    struct Probe {
        from: Vec2,
        to: Vec2,
        radius: f32,
    }
    fn probe(ctx: &mut Ctx, who: Entity, Probe { from, to, radius }: Probe) -> Result {
        let _ = (ctx.is_free(to), ctx.line_of_sight(from, to));
        let _ = ctx.attempt(|ctx| Ok((ctx.raycast(from, to, radius), ctx.near(from, radius))));
        let _ = (ctx.walk_towards(who, to, radius), ctx.walk(who, to), ctx.face(who, to), ctx.teleport(who, to));
        ctx.spawn(from, Sign::default()).map(drop).or_refuse("there is no room")
    }
    let probing = |app: &mut App| _ = app.component::<Sign>().route("probe", probe);
    let mut on_tiles = TestWorld::with_grid(|app: &mut App| _ = app.plugin(probing).map(map(MAP.into())), 2, 1);
    on_tiles.play_randomly(1, 60 * SECOND, |_| {});
    let mut in_the_open = TestWorld::new(probing);
    in_the_open.play_randomly(2, 60 * SECOND, |_| {});
    assert!(!on_tiles.all::<Sign>().is_empty() && !in_the_open.all::<Sign>().is_empty());
}
