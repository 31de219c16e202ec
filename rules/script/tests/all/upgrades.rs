//! Changes to the scripts of a live world, and games in both languages.

use std::panic::{AssertUnwindSafe, catch_unwind};

use marchland::engine::testing::Country;
use marchland::engine::{StoredState, Succession};
use marchland::prelude::*;

use crate::pack;

#[derive(Message)]
struct ShowReply {
    value: String,
}

fn game(classes: &str, shown: &str) -> marchland_script::Pack {
    pack(&format!(
        "{classes}\nfunc plugin(app: App) -> void:\n\tapp.every_character(Hero).route('show', show)\n\
         func show(ctx: Ctx, who: Entity) -> String:\n\
         \tvar hero: Hero = ctx.component(who, Hero)\n\treturn str({shown})"
    ))
}

#[test]
fn stored_classes_gain_fields_and_are_migrated() {
    const FIRST: &str = "class Hero extends Component:\n\tvar level := 3\n";
    let mut world = TestWorld::with_grid(game(FIRST, "hero.level"), 2, 1);
    let [ada, bob] = ["Ada", "Bob"].map(|name| world.join(name));
    world.leave(bob);
    let show = |world: &mut TestWorld, who| world.call::<ShowReply>(who, "show", ()).unwrap().value;

    let second = "class Hero extends Component:\n\tvar level := 9\n\tvar title := 'squire'\n";
    world.upgrade(game(second, "hero.level, hero.title")).unwrap();
    assert_eq!(show(&mut world, ada), "3squire");

    let third = "class Hero extends Component:\n\tvar rank: String\n";
    let refusal = world.upgrade(game(third, "hero.rank")).unwrap_err().to_string();
    assert!(refusal.contains("static func migrate"), "{refusal}");

    let migration = "\tstatic func migrate(old: Old) -> Hero:\n\t\tvar hero := Hero.new()\n\
        \t\thero.rank = '%s %d' % [old.title, old.level]\n\t\treturn hero\n";
    let old = second.replace("Hero extends Component", "Old extends Message");
    world.upgrade(game(&format!("{third}{migration}{old}"), "hero.rank")).unwrap();
    world.join("Bob");
    assert_eq!([show(&mut world, ada), show(&mut world, bob)], ["squire 3"; 2]);
}

const JOB_AS_TEXT: &str = "class Hero extends Component:\n\tvar job := 'bard'\n";

/// Version 2 of `Hero`, whose job is an expression of `old`.
fn migrated(job: &str) -> String {
    let old = JOB_AS_TEXT.replace("Hero extends Component", "Old extends Message");
    format!(
        "{old}class Hero extends Component:\n\tvar job: String\n\tstatic func migrate(old: Old) -> Hero:\n\
         \t\tvar hero := Hero.new()\n\t\thero.job = {job}\n\t\treturn hero\n"
    )
}

#[test]
fn an_upgrade_tries_offline_characters_only_if_a_type_could_fail() {
    let mut world = TestWorld::new(game(JOB_AS_TEXT, "hero.job"));
    let bob = world.join("Bob");
    world.leave(bob);
    let larger = format!("{JOB_AS_TEXT}\tvar story := '{}'\n", "x".repeat(40_000));
    let refusal = world.upgrade(game(&larger, "hero.job")).unwrap_err().0;
    assert!(refusal.starts_with("the offline character \"Bob\": with ") && refusal.contains("limit"), "{refusal}");

    let rules = TestWorld::build_rules(game(JOB_AS_TEXT, "hero.job + '!'"));
    let country = Country::with_cells(world.rules().clone(), &[], [1, 1], [0.0; 2], [64.0; 2]);
    let state = country.region(1).view().encode();
    let trial = rules.trial(&*rules, &rules.changed_types(StoredState::new(&state)));
    assert!(!trial.changes_characters() && trial.changed_records().is_empty());
}

#[test]
fn an_upgrade_and_a_publish_refuse_to_show_a_component_that_is_too_large_for_its_audience() {
    for (audience, length, limit) in [("OWNER", 9_000, "its owner sees"), ("EVERYONE", 2_000, "everyone sees")] {
        let seen_by = |audience: &str| {
            pack(&format!(
                "{JOB_AS_TEXT}\tconst SEEN_BY := SeenBy.{audience}\n\
                 func grow(ctx: Ctx, who: Entity) -> void:\n\tctx.component(who, Hero).job = 'x'.repeat({length})\n\
                 func plugin(app: App) -> void:\n\tapp.every_character(Hero).route('grow', grow)"
            ))
        };
        let mut world = TestWorld::new(seen_by("SERVER"));
        let bob = world.join("Bob");
        world.call::<()>(bob, "grow", ()).unwrap();
        let check = |world: &mut TestWorld, subject: &str| {
            for outcome in [world.upgrade(seen_by(audience)), world.publish(seen_by(audience))] {
                let refusal = outcome.unwrap_err().0;
                assert!(refusal.contains(subject) && refusal.contains(limit), "{refusal}");
            }
        };
        check(&mut world, "entity ");
        world.leave(bob);
        check(&mut world, "the offline character \"Bob\"");
    }
}

#[test]
fn a_character_whose_migration_fails_is_locked_out_until_a_fix() {
    let mut world = TestWorld::new(game(JOB_AS_TEXT, "hero.job"));
    // Only a character that is created after the trial can fail.
    let mut bob = None;
    let visit = |world: &mut TestWorld| {
        let player = *bob.insert(world.join("Bob"));
        world.leave(player);
    };
    world.upgrade_in_steps(game(&migrated("{'smith': 'SMITH'}[old.job]"), "hero.job"), &[1], visit).unwrap();
    let bob = bob.unwrap();
    let refusal = catch_unwind(AssertUnwindSafe(|| world.join("Bob"))).unwrap_err().downcast::<String>().unwrap();
    assert_eq!(*refusal, "character 1 cannot enter, because its Hero cannot be read or migrated");
    let refusal = world.upgrade(game(&migrated("{'cook': 'COOK'}[old.job]"), "hero.job")).unwrap_err().0;
    assert!(refusal.starts_with("the offline character \"Bob\": cannot migrate a Hero"), "{refusal}");
    world.upgrade(game(&migrated("old.job.to_upper()"), "hero.job")).unwrap();
    let ada = world.join("Ada");
    assert_eq!(world.run(ada, |ctx| Ok(ctx.world().describe_locked_out())).unwrap(), None);
    world.join("Bob");
    assert_eq!(world.call::<ShowReply>(bob, "show", ()).unwrap().value, "BARD");
}

#[test]
fn an_entity_that_a_migration_has_taken_over_its_limit_can_shrink_but_not_grow() {
    let routes = "func resize(ctx: Ctx, who: Entity, length: int) -> void:\n\
        \tctx.component(who, Hero).job = 'y'.repeat(length)\n";
    let source = |classes: &str| {
        pack(&format!(
            "{classes}{routes}func plugin(app: App) -> void:\n\tapp.every_character(Hero).route('resize', resize)"
        ))
    };
    #[derive(Message)]
    struct Length {
        length: i64,
    }
    let mut world = TestWorld::new(source(JOB_AS_TEXT));
    world.join("Ada");
    let larger = || source(&migrated("old.job.repeat(10_000)"));
    assert!(world.upgrade(larger()).unwrap_err().0.contains("40011 bytes, but the limit is 32768"));
    // Only a character that is created after the trial can exceed the limit.
    let mut world = TestWorld::new(source(JOB_AS_TEXT));
    let mut ada = None;
    let visit = |world: &mut TestWorld| {
        let player = *ada.insert(world.join("Ada"));
        world.leave(player);
    };
    world.upgrade_in_steps(larger(), &[1], visit).unwrap();
    let ada = ada.unwrap();
    world.join("Ada");
    let resize = |length| world.call_code(ada, marchland::code_of("resize"), Length { length }.encode()).is_ok();
    assert_eq!([40_001, 40_000, 39_000, 39_001, 30_000, 33_000].map(resize), [false, true, true, false, true, false]);
}

#[test]
fn only_changed_classes_are_read_by_the_scripts_when_a_state_is_loaded() {
    use marchland::engine::testing::Script;
    use marchland::engine::{Game, LogIndex, Region, StoredState};

    let rules = |hero: &str, shown| game(&format!("{hero}class Pet extends Component: pass\n"), shown).rules().unwrap();
    let first = rules(JOB_AS_TEXT, "1");
    let mut script = Script::new(&first, Vec::new());
    script.tick();
    let mut region = Region::new(first.into());
    (1..).zip(script.log()).for_each(|(index, entry)| drop(region.apply(LogIndex(index), entry).unwrap()));
    let state = region.view().encode();
    let unchanged = |hero: &str| {
        let codes = rules(hero, "2").unchanged_types(StoredState::new(&state));
        ["Hero", "Pet"].map(|name| codes.contains(&marchland::code_of(name)))
    };
    assert_eq!(unchanged(JOB_AS_TEXT), [true, true]);
    assert_eq!(unchanged(&format!("{JOB_AS_TEXT}\tvar level := 1\n")), [false, true]);
    assert_eq!(unchanged(&migrated("old.job")), [false, true]);
}

#[test]
fn only_a_change_of_the_code_changes_the_rules() {
    let id = |comment: &str, shown| {
        let rules = App::new("test")
            .plugin(game(&format!("{comment}class Hero extends Component: pass"), shown))
            .build()
            .unwrap();
        marchland::engine::Game::content_hash(&rules)
    };
    assert_eq!(id("", "1"), id("\n## A comment.\n", " 1 "));
    assert_ne!(id("", "1"), id("", "2"));
}

#[derive(Component, Default)]
struct Hero {
    level: i64,
}

#[derive(Message)]
struct Train;

#[test]
fn rust_and_scripts_share_components_and_messages() {
    let script = "class Hero extends Component:\n\tvar level: int\nclass Train extends Message: pass
func plugin(app: App) -> void:\n\tapp.route('train', train)
func train(ctx: Ctx, who: Entity) -> void:\n\tctx.component(who, Hero).level += 1\n\tctx.send(who, Train.new())";
    let mut world = TestWorld::new(move |app: &mut App| {
        app.plugin(pack(script)).every_character::<Hero>();
        app.on(|ctx, who, Train| ctx.get_mut::<Hero>(who).map(|hero| hero.level *= 10));
    });
    let ada = world.join("Ada");
    world.act(ada, "train", ()).unwrap();
    world.act(ada, "train", ()).unwrap();
    assert_eq!(world.get::<Hero>(ada).level, 110);

    let other = pack(&script.replace("level: int", "level: float"));
    let error = App::new("test").plugin(other).component::<Hero>().build().err().unwrap().to_string();
    assert!(error.contains("Hero") && error.contains("rules/main.gd:2"), "{error}");
}
