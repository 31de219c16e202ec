//! A game master restores components from a backup.

use marchland::testing::{Refused, TestWorld};
use marchland::{Content, json};
use marchland_region_core::testing::Country;
use marchland_region_core::{CharacterSearch, Dossier, RESTORE_COMMAND, Restorable};

use super::*;

#[derive(Component)]
struct Pets {
    all: Vec<Entity>,
}

#[derive(Component)]
struct Stash {
    goods: marchland::goods::Goods,
}

#[derive(Component)]
struct OldCoins {
    count: u64,
}

fn game(app: &mut App) {
    app.plugin(base).assets(Content { path: "assets.csv", bytes: b"id,form\ncoin,currency\n" });
    app.component::<Pets>().component::<Stash>().convert_to_goods(|old: OldCoins| ("coin", old.count));
}

fn hex(value: impl Message) -> String {
    hex::encode(value.encode())
}

/// Returns whether the command has run.
fn restore(world: &mut TestWorld, key: &str, components: serde_json::Value) -> Result<bool, Refused> {
    world
        .website_command(RESTORE_COMMAND, "Ada", json!({ "backup": 1, "components": components }), key)
        .map(|it| it.is_some())
}

#[test]
fn a_restored_component_reaches_clients_and_hooks_once() {
    let mut world = TestWorld::new(|app: &mut App| {
        app.plugin(game).on_add::<Sign>(|ctx, who| ctx.insert(who, Diary { text: "added".into() }));
    });
    let (ada, bob) = (world.join("Ada"), world.join("Bob"));
    let saved = json!({ "Purse": hex(Purse { gold: 7 }), "Sign": hex(Sign { text: "hi".into() }) });
    assert!(restore(&mut world, "a", saved.clone()).unwrap());
    assert_eq!(world.seen_by(ada, ada), Some(Purse { gold: 7 }));
    assert_eq!(world.seen_by(bob, ada), Some(Sign { text: "hi".into() }));
    assert!(world.has::<Diary>(ada));
    world.insert(ada, Purse { gold: 1 });
    assert!(restore(&mut world, "a", saved).unwrap());
    assert_eq!(world.get::<Purse>(ada).gold, 1);
}

#[test]
fn one_refused_component_refuses_all() {
    let mut world = TestWorld::new(game);
    let ada = world.join("Ada");
    for (name, value, why) in [
        ("Wallet", "", "framework"),
        ("MarchlandHoldings", "", "not a component"),
        ("Stash", "", "goods"),
        ("OldCoins", "0807", "goods"),
        ("Pets", "", "entities"),
        ("Purse", "08", "cannot read"),
        ("Purse", "0é", "cannot read"),
        ("Sign", &hex(Sign { text: "x".repeat(5000) }), "limit"),
    ] {
        let key = format!("{name} {}", value.len());
        assert_contains(restore(&mut world, &key, json!({ "Diary": "", name: value })).unwrap_err(), why);
        assert!(!world.has::<Diary>(ada) && world.goods(ada).is_empty());
    }
}

#[test]
fn it_waits_for_an_offline_character_and_is_migrated() {
    #[derive(Component)]
    #[component(from = super::Diary)]
    struct Diary {
        length: u32,
    }
    impl From<super::Diary> for Diary {
        fn from(old: super::Diary) -> Self {
            Self { length: old.text.len() as u32 }
        }
    }
    let mut world = TestWorld::new(|app: &mut App| _ = app.services().component::<super::Diary>());
    let ada = world.join("Ada");
    world.leave(ada);
    assert!(!restore(&mut world, "a", json!({ "Diary": hex(super::Diary { text: "x".repeat(12_000) }) })).unwrap());
    world.upgrade(|app: &mut App| _ = app.services().component::<Diary>()).unwrap();
    let ada = world.join("Ada");
    world.advance(SECOND);
    assert_eq!(world.get::<Diary>(ada).length, 12_000);
}

#[test]
fn an_erasure_removes_the_values_that_wait() {
    let (mut world, secret) = (TestWorld::new(game), hex(Diary { text: "secret".into() }));
    let ada = world.join("Ada");
    world.leave(ada);
    assert!(!restore(&mut world, "a", json!({ "Diary": secret })).unwrap() && world.services_contain(&secret));
    world.erase(ada);
    assert!(!world.services_contain(&secret));
    assert_contains(restore(&mut world, "b", json!({ "Diary": secret })).unwrap_err(), "no character");
}

#[test]
fn a_character_is_found_without_the_rules_at_every_tick_of_a_crossing() {
    let rules = || App::new("test").plugin(base).build().unwrap();
    let (mut country, rules, mut has_crossed) =
        (Country::with_cells(rules().into(), &[], [2, 1], [0.0; 2], [160.0, 320.0]), rules(), false);
    country.enter(2, 1, "Ada");
    for _ in 0..200 {
        country.tick();
        country.walk(1, [-1.0, 0.0]);
        has_crossed |= country.place_of(1).is_none();
        let find = |id| {
            let mut search = CharacterSearch::new(CharacterId(id));
            country.regions().for_each(|region| search.region(&region.view().encode()).unwrap());
            search.finish()
        };
        assert_eq!(find(2), None);
        let Dossier { components, restorable, .. } = Dossier::of(&rules, &find(1).unwrap().put()).unwrap();
        let purse = components.iter().position(|(name, ..)| name == "Purse").unwrap();
        assert!(matches!(restorable[purse], Restorable::No(why) if why.contains("no services")));
    }
    assert!(has_crossed);
}
