//! Games of release 0.2.0 that meet a correction.

use marchland::engine::Game;
use marchland::prelude::*;
use marchland_script::Pack;

use crate::pack;

/// `Alpha.new().health()` is 5 in Godot, and was 1 in release 0.2.0.
const WOLVES: &str = "class Wolf:
	static func base(): return 1
	static func health(): return base()
class Alpha extends Wolf:
	static func base(): return 5
";

#[derive(Message)]
struct Number {
    value: i64,
}

fn read(world: &mut TestWorld, who: Entity) -> i64 {
    Number::decode(&world.call_code(who, marchland::code_of("read"), Vec::new()).unwrap()).unwrap().value
}

#[test]
fn the_set_up_keeps_its_former_result_and_new_rules_must_not_depend_on_that() {
    let game = |value: &str| {
        pack(&format!(
            "{WOLVES}func plugin(app: App):\n\tvar health: int = {value}\n\
            \tapp.route('read', func(ctx: Ctx, who: Entity) -> int: return health)"
        ))
    };
    let doubtful = game("Alpha.new().health()");
    let mut world = TestWorld::with_behaviour(doubtful.clone(), 1, 1, 6);
    let ada = world.join("Ada");
    assert_eq!(read(&mut world, ada), 1);
    let rules = doubtful.rules().unwrap();
    let refusal = doubtful.check_set_up(&rules).unwrap_err().to_string();
    assert!(refusal.contains("rules/main.gd:4") && refusal.contains("on its class"), "{refusal}");
    assert!(rules.warnings()[0].contains("rules/main.gd:4"));

    let doubtful = game("int(Callable(self, str('on_', 1)).is_null())");
    let refusal = doubtful.check_set_up(&doubtful.rules().unwrap()).unwrap_err().to_string();
    assert!(refusal.contains("rules/main.gd:1") && refusal.contains("`is_valid`"), "{refusal}");

    let plain = game("Alpha.base() + Alpha.health() + Wolf.new().health()");
    let rules = plain.rules().unwrap();
    assert!(plain.check_set_up(&rules).is_ok() && rules.warnings().is_empty());
}

/// As release 0.2.0 would have marked it.
fn in_first_format(pack: &Pack) -> Pack {
    const TREE: &[u8] = b"gdscript tree 2";
    let mut bytes = pack.encode();
    let (sum, body) = bytes["marchland pack 1\n".len()..].split_at_mut(4);
    let at = body.windows(TREE.len()).position(|part| part == TREE).unwrap();
    body[at + TREE.len() - 1] = b'1';
    sum.copy_from_slice(&crc32fast::hash(body).to_le_bytes());
    Pack::decode(&bytes).unwrap()
}

#[test]
fn the_same_scripts_in_the_other_compiled_form_are_published_as_other_rules() {
    let new = pack(&format!(
        "{WOLVES}func plugin(app: App):\n\
        \tapp.route('read', func(ctx: Ctx, who: Entity) -> int: return Alpha.new().health())"
    ));
    let forms = [(in_first_format(&new), 1), (new, 5)];
    for [(first, result), (other, other_result)] in [[&forms[0], &forms[1]], [&forms[1], &forms[0]]] {
        let mut world = TestWorld::new(first.clone());
        let ada = world.join("Ada");
        let first_hash = world.rules().content_hash();
        assert_eq!(read(&mut world, ada), *result);
        for _ in 0..2 {
            world.publish(other.clone()).unwrap();
            assert_ne!(world.rules().content_hash(), first_hash);
            assert_eq!(read(&mut world, ada), *other_result);
        }
        world.go_back(first.clone()).unwrap();
        assert_eq!((world.rules().content_hash(), read(&mut world, ada)), (first_hash, *result));
    }
}

#[test]
fn a_migration_follows_the_behaviour_of_its_region() {
    let game = |classes: &str| {
        pack(&format!(
            "{WOLVES}{classes}\nfunc plugin(app: App):\n\tapp.every_character(Hero)\n\
            \tapp.route('read', func(ctx: Ctx, who: Entity) -> int: return ctx.component(who, Hero).health)"
        ))
    };
    let first = game("class Hero extends Component:\n\tvar health: int");
    let second = game(
        "class HeroV1 extends Message:\n\tvar health: int\nclass Hero extends Component:\n\tvar health: int\n\
        \tstatic func migrate(_old: HeroV1) -> Hero:\n\t\tvar hero := Hero.new()\n\
        \t\thero.health = Alpha.new().health()\n\t\treturn hero",
    );
    for (behaviour, expected) in [(6, 1), (marchland::BEHAVIOUR, 5)] {
        let mut world = TestWorld::with_behaviour(first.clone(), 1, 1, behaviour);
        let ada = world.join("Ada");
        world.publish(second.clone()).unwrap();
        assert_eq!(read(&mut world, ada), expected);
    }
}

/// Release 0.2.0 described both variables with the first enum.
#[test]
fn options_with_two_enums_of_one_name_keep_their_hash_and_can_be_upgraded() {
    let [one, two] = ["Hair", "Hat"].map(|owner| {
        pack(&format!(
            "class Hair:\n\tenum Kind {{ NONE, LONG }}\nclass Hat:\n\tenum Kind {{ TALL, WIDE, FLAT }}\n\
            class Choice extends Message:\n\tvar hair: Hair.Kind\n\tvar hat: {owner}.Kind\n\
            func plugin(app: App): app.character_options(check, apply)\n\
            func check(_name: String, _choice: Choice) -> void: pass\n\
            func apply(_ctx: Ctx, _who: Entity, _choice: Choice) -> void: pass"
        ))
    });
    // This hash leaves out the text of the scripts.
    assert_eq!(one.rules().unwrap().former_content_hash(), two.rules().unwrap().former_content_hash());
    TestWorld::with_behaviour(two.clone(), 1, 1, 6).upgrade(two).unwrap();
}
