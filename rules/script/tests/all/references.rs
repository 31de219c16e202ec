//! A handler keeps references into a component while hooks and nested transactions change it.

use marchland_script::Tests;

const GAME: &str = "class Quest extends Message:
	var id: int
	var paid: int
	func _init(number := 0) -> void: id = number
	func _to_string() -> String: return '%d:%d' % [id, paid]
class Diary extends Component:
	var count: int
	var quests: Array[Quest] = [Quest.new(1), Quest.new(2)]
	var named: Dictionary[String, Quest] = {'m': Quest.new(3)}
class Mark extends Component: pass
func plugin(app: App) -> void:
	app.every_character(Diary).on_add(Mark, hook)
func test_it(world: TestWorld) -> void:
	var ada := world.join('Ada')
	world.run(ada, handler.bind(ada))
	var diary: Diary = world.component(ada, Diary)
	print(diary.count, diary.quests, diary.named.values())
func hook(ctx: Ctx, who: Entity) -> void:
	var diary: Diary = ctx.component(who, Diary)
	HOOK
func handler(ctx: Ctx, who: Entity) -> void:
	var diary: Diary = ctx.component(who, Diary)
	var quests := diary.quests
	var second := quests[1]
	var named := diary.named
	var third := named['m']
	CALL
	diary.count += 1
	second.paid += 1
	third.paid += 1
	quests.append(Quest.new(9))
	named['z'] = Quest.new(9)";

const UNDISTURBED: &str = "1[1:0, 2:1, 9:0][3:1, 9:0]";
const RUN_HOOK: &str = "ctx.insert(who, Mark.new())";

fn outcome(hook: &str, call: &str) -> String {
    let mut tests = Tests::new(&crate::pack(&GAME.replace("HOOK", hook).replace("CALL", call))).unwrap();
    let outcome = tests.run(&tests.list()[0]);
    outcome.failure.unwrap_or(outcome.printed.concat())
}

#[test]
fn a_hook_has_the_effect_of_a_plain_call() {
    for hook in [
        "diary.count = 5",
        "diary.quests[1].paid = 5; diary.named['m'].paid = 5",
        "diary.quests.reverse()",
        "diary.quests.pop_front()",
        "diary.quests.pop_back(); diary.named.clear()",
        "diary.quests.push_front(Quest.new(7)); diary.named['a'] = Quest.new(7)",
        "diary.quests[1].paid = 5; diary.quests.append(Quest.new(7))",
    ] {
        let expected = outcome(hook, "hook(ctx, who)");
        assert!(expected.ends_with("9:0]") && expected != UNDISTURBED, "{expected}");
        assert_eq!(outcome(hook, RUN_HOOK), expected, "{hook}");
    }
}

#[test]
fn a_write_that_could_be_lost_is_an_error() {
    let found = outcome("diary.quests[1].paid = 5; diary.quests.pop_front()", RUN_HOOK);
    assert!(found.contains("an object of Quest was changed after a hook"), "{found}");
}

#[test]
fn a_refused_attempt_restores_the_objects_that_the_handler_holds() {
    for work in [
        "pass",
        "second.paid = 5; quests.clear(); named.clear(); ctx.spawn_point()",
        "diary.quests = []; diary.count = 1; ctx.spawn_point()",
        "ctx.remove(who, Diary)",
        "diary.count = 4; ctx.insert(who, Diary.new()); ctx.component(who, Diary).count = 5",
        "quests.reverse(); ctx.attempt(func(): quests.clear(); third.paid = 5)",
        RUN_HOOK,
    ] {
        let call = format!("assert(ctx.attempt(func(): {work}; refuse('no')) == 'no')");
        assert_eq!(outcome("diary.quests[1].paid = 5; diary.quests.pop_front()", &call), UNDISTURBED, "{work}");
    }
}

#[test]
fn insert_leaves_the_replaced_object_as_it_was() {
    assert_eq!(outcome("pass", "ctx.insert(who, diary)"), UNDISTURBED);
    let swap = "diary.count = 7; ctx.insert(who, Diary.new()); ctx.insert(who, diary); return";
    assert_eq!(outcome("pass", swap), "7[1:0, 2:0][3:0]");
}

#[test]
fn a_despawned_entity_is_not_a_valid_instance() {
    let call = "var it := ctx.spawn(ctx.position(who), Diary.new()); ctx.despawn(it); \
        assert([it, who, diary].map(is_instance_valid) == [false, true, true])";
    assert_eq!(outcome("pass", call), UNDISTURBED);
}
