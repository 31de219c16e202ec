//! Operators get a script's error with its line. Players and the state of regions do not.

use marchland::prelude::*;
use serde_json::json;

use crate::pack;

const GAME: &str = "class Gift extends Message:
	var parts := 0
class Pick extends Component: pass
class Bank extends Message: pass
func plugin(app: App) -> void:
	app.on(gift).route('send', send).route('give', give).character_command('grant', give).command('dig', dig)
	if HAS_SERVICES:
		app.service_command('pay', pay).character_query('look', look).route('mail', mail).route('visit', visit)
func share(parts: int) -> int: return [6][parts] / parts
func gift(_ctx: Ctx, _who: Entity, it: Gift) -> void: share(it.parts)
func give(_ctx: Ctx, _who: Entity) -> void: share(0)
func look(_ctx: Ctx, _who: Entity) -> int: return share(0)
func pay(_cx: ServiceCtx, _bank: Bank, _gift: Gift) -> void: share(0)
func dig(ctx: Ctx) -> void: ctx.component(ctx.spawn(Vector2(1, 1), Slot.new()), Pick)
func mail(ctx: Ctx, _who: Entity) -> void: ctx.send(To.key(Bank, 'main'), Gift.new())
func visit(_ctx: Ctx, _who: Entity) -> Forward: return forward(Bank, 'main', Gift.new())
func send(ctx: Ctx, who: Entity) -> void:
	for parts in 2:
		var it := Gift.new()
		it.parts = parts
		ctx.send(who, it)
class Slot extends Component: pass
";
const FIXED: &str = "the script has an error";

fn world_with(comment: &str, has_services: bool) -> (TestWorld, Entity) {
    let mut world = TestWorld::new(pack(&format!("{comment}{GAME}const HAS_SERVICES := {has_services}")));
    world.allow_failures();
    let ada = world.join("Ada");
    (world, ada)
}

fn divided(caller: &str, line: u32) -> String {
    format!("{FIXED}: division by zero, in share (rules/main.gd:10), called by {caller} (rules/main.gd:{line})")
}

#[test]
fn a_call_of_an_operator_gets_the_line_and_that_of_a_player_does_not() {
    let (mut world, ada) = world_with("", true);
    assert_eq!(world.character_command("grant", "Ada", json!({})).unwrap_err().0, divided("give", 12));
    assert_eq!(world.website_command("grant", "Ada", json!({}), "once").unwrap_err().0, divided("give", 12));
    assert_eq!(world.query("look", "Ada").unwrap_err().0, divided("look", 13));
    assert_eq!(world.service_command("pay", "main", json!({})).unwrap_err().0, divided("pay", 14));
    let missing = world.command("dig", json!({})).unwrap_err().0;
    assert!(missing.ends_with("has no Pick, in dig (rules/main.gd:15)"), "{missing}");
    for route in ["give", "visit"] {
        assert_eq!(world.act(ada, route, ()).unwrap_err(), FIXED);
    }
}

#[test]
fn each_kept_message_has_its_own_error() {
    for has_services in [false, true] {
        let (mut world, ada) = world_with("", has_services);
        world.act(ada, "send", ()).unwrap();
        world.advance(Duration::from_secs(1));
        let reasons = Vec::from_iter(world.kept().into_iter().map(|kept| kept.reason));
        assert_eq!((reasons.len(), &reasons[0]), (2, &divided("gift", 11)));
        assert!(reasons[1].contains("index") && reasons[1].ends_with("by gift (rules/main.gd:11)"), "{reasons:?}");
    }
}

#[test]
fn so_has_one_on_which_a_service_has_failed() {
    let (mut world, ada) = world_with("", true);
    world.act(ada, "mail", ()).unwrap();
    world.advance(Duration::from_secs(1));
    assert_eq!(Vec::from_iter(world.kept().into_iter().map(|kept| kept.reason)), [divided("pay", 14)]);
}

#[test]
fn a_comment_moves_the_line_but_changes_no_hash() {
    for has_services in [false, true] {
        let [(plain, hashes), (moved, same)] = ["", "# A comment.\n"].map(|comment| {
            let (mut world, ada) = world_with(comment, has_services);
            world.act(ada, "send", ()).unwrap();
            let hashes = [(); 4].map(|()| {
                let hash = world.state_hash();
                world.tick();
                hash
            });
            (world.kept().remove(0).reason, hashes)
        });
        assert_eq!((moved, same), (plain.replace(":11", ":12").replace(":10", ":11"), hashes));
    }
}
