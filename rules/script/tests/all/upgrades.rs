//! Changes to the scripts of a live world, and games in both languages.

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
