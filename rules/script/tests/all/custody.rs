//! Game masters confiscate what players have staked in a script's service.

use marchland::goods::Goods;
use marchland::prelude::*;
use marchland::{code_of, json};
use marchland_script::Pack;
use serde_json::Value;

use crate::{START, refusal};

const TABLE: &str = "class Table extends Message:
	var stakes: Dictionary[String, int]
	var host: CharacterId
class Bet extends Message: pass
class Other extends Message: pass
func bet(_ctx: Ctx, who: Entity) -> Forward:
	return forward(Table, 'red', Bet.new()).enclose(who, {'gold': 10})
func stake(cx: ServiceCtx, table: Table, _bet: Bet) -> void:
	cx.transfer(ENCLOSED, cx.caller().name, cx.goods(ENCLOSED), 'bet')
	table.stakes[cx.caller().name] = 10
	if table.host == null: table.host = cx.caller().id
	cx.subscribe(cx.caller().id)
func show(_cx: ServiceCtx, table: Table, _message: Other) -> Table:
	return table
func recount(cx: ServiceCtx, table: Table, slot: String) -> void:
	table.stakes[slot] = cx.goods(slot).count('gold')
	require(table.stakes[slot] != 1, 'no stake is that small')
func title(_cx: ServiceCtx, key: String) -> String:
	return 'the %s table' % key
func host(_cx: ServiceCtx, table: Table, _slot: String, _source: CharacterId) -> Array:
	return [table.host]
func plugin(app: App) -> void:
	app.route('bet', bet).serve(stake).service_command('show', show)";

/// Ada and then Bob have each staked 10 of their 15 gold.
fn table(custody: &str) -> TestWorld {
    let script = format!("{START}{TABLE}.assets('content/assets.csv'){custody}");
    let files = [("rules/main.gd", script.as_bytes()), ("content/assets.csv", &b"id,form\ngold,currency\n"[..])];
    let mut world = TestWorld::new(Pack::compile("test", files).unwrap_or_else(|it| panic!("{it}")));
    for name in ["Ada", "Bob"] {
        let who = world.join(name);
        world.mint(who, Goods::of("gold", 15));
        world.call_code(who, code_of("bet"), Vec::new()).unwrap();
    }
    world
}

fn confiscate(world: &mut TestWorld, name: &str, count: Option<u64>) -> Value {
    let order = json!({ "asset": "gold", "count": count, "reason": "cheating" });
    world.website_command("goods.confiscate", name, order, &format!("{name} {count:?}")).unwrap().unwrap()
}

fn seize(world: &mut TestWorld, place: &Value) -> Value {
    world.service_command("goods.seize", "", json!({ "place": place, "asset": "gold", "reason": "cheating" })).unwrap()
}

fn stakes(world: &mut TestWorld) -> Value {
    world.service_command("show", "red", json!({})).unwrap()["stakes"].take()
}

#[test]
fn without_custody_a_stake_stays_and_the_result_names_it() {
    let mut world = table("");
    let taken = confiscate(&mut world, "Ada", None);
    assert_eq!([&taken["total"], &taken["left"]], [&json!(5), &json!([{ "place": "Table/red/Ada", "count": 10 }])]);
    assert!(taken["warning"].as_str().unwrap().starts_with("not taken: 10 in Table/red/Ada;"), "{taken}");
    assert_eq!(seize(&mut world, &taken["left"][0]["place"])["total"], 10);
    assert_eq!(confiscate(&mut world, "Bob", Some(5))["warning"], Value::Null);
}

#[test]
fn with_custody_a_stake_is_taken_from_its_source() {
    let taken = confiscate(&mut table(".custody(Table)"), "Ada", None);
    assert_eq!(json!([taken["total"], taken["warning"], taken["left"]]), json!([15, null, []]));
}

#[test]
fn hooks_update_the_state_name_the_key_and_can_refuse() {
    let mut world = table(".custody(Table, recount, title)");
    let taken = confiscate(&mut world, "Ada", Some(8));
    assert_eq!(taken["places"][1], json!({ "place_name": "the red table", "count": 3 }));
    assert_eq!(stakes(&mut world), json!({ "Ada": 7, "Bob": 10 }));
    let taken = confiscate(&mut world, "Bob", Some(14));
    assert!(taken["total"] == 5 && taken["warning"].as_str().unwrap().contains("no stake is that small"), "{taken}");
    assert_eq!(stakes(&mut world), json!({ "Ada": 7, "Bob": 10 }));
}

#[test]
fn a_hook_can_give_a_slot_another_owner() {
    let mut world = table(".custody(Table, null, null, host)");
    for (name, total) in [("Bob", 5), ("Ada", 15)] {
        let taken = confiscate(&mut world, name, None);
        assert_eq!(json!([taken["total"], taken["warning"]]), json!([total, null]));
    }
}

#[test]
fn shared_slots_are_named_for_every_subscriber() {
    let mut world = table(".shared_custody(Table, recount)");
    let left = confiscate(&mut world, "Bob", None)["left"].take();
    assert_eq!(left, json!([{ "place": "Table/red/Ada", "count": 10 }, { "place": "Table/red/Bob", "count": 10 }]));
    seize(&mut world, &left[1]["place"]);
    assert_eq!(stakes(&mut world), json!({ "Ada": 10, "Bob": 0 }));
}

#[test]
fn a_hook_must_take_the_state_of_its_service() {
    let refusal = refusal(format!("{START}{TABLE}.custody(Other, recount)").as_bytes());
    assert!(refusal.contains("recount must have the class Other"), "{refusal}");
}
