//! The API as releases have had it. Games must keep compiling, and their logs must keep replaying.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use marchland::prelude::*;
use marchland_script::stubs;

use crate::pack;

/// A line for each class, function, variable, constant and enum value, which starts with the name of its class.
fn declarations() -> BTreeSet<String> {
    let mut all = BTreeSet::new();
    for (_, text) in stubs() {
        let (mut outer, mut class) = (String::new(), String::new());
        let text = text.replace(",\n\t", ", ").replace("\n\t}", " }").replace("\n\t= ", " = ").replace("=\n\t", "= ");
        for line in text.lines().map(str::trim) {
            match line.split_once(' ') {
                Some(("class_name", name)) => (outer, class) = (name.into(), name.into()),
                Some(("class", name)) => class = format!("{outer}.{}", name.trim_end_matches(':')),
                Some(("enum", rest)) => {
                    let (name, values) = rest.trim_end_matches(" }").split_once(" { ").unwrap();
                    let numbered = |(at, value): (usize, &str)| match value.contains('=') {
                        true => format!("{class} enum {name}.{value}"),
                        false => format!("{class} enum {name}.{value} = {at}"),
                    };
                    all.extend(values.split(", ").enumerate().map(numbered));
                }
                Some(("extends" | "var" | "const" | "func" | "static", _)) if !line.contains("_host(") => {
                    all.insert(format!("{class} {}", line.trim_end_matches(':')));
                }
                _ => {}
            }
        }
    }
    all
}

/// A function may gain parameters at its end, if they have defaults.
fn extends(new: &str, old: &str) -> bool {
    let Some((start, returns)) = old.rsplit_once(") -> ") else { return false };
    let added = new.strip_prefix(start).and_then(|rest| rest.strip_suffix(returns)?.strip_suffix(") -> "));
    let added = added.and_then(|added| if start.ends_with('(') { Some(added) } else { added.strip_prefix(", ") });
    added.is_some_and(|added| added.split(", ").all(|parameter| parameter.contains(" = ")))
}

#[test]
fn every_released_declaration_remains() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/all/released.txt");
    let stored = std::fs::read_to_string(&path).unwrap();
    let current = declarations();
    for old in stored.lines() {
        assert!(current.contains(old) || current.iter().any(|new| extends(new, old)), "changed or removed: {old}");
    }
    let released = BTreeSet::from_iter(stored.lines());
    let new =
        String::from_iter(current.iter().filter(|it| !released.contains(it.as_str())).map(|it| format!("{it}\n")));
    if std::env::var_os("MARCHLAND_WRITE_VECTORS").is_some() {
        std::fs::write(path, format!("{stored}{new}")).unwrap();
    } else {
        assert!(new.is_empty(), "add these with MARCHLAND_WRITE_VECTORS=1:\n{new}");
    }
}

#[test]
fn only_optional_parameters_extend_a_function() {
    let old = "Ctx func near(radius: float) -> int";
    assert!(extends("Ctx func near(radius: float, most: int = 9) -> int", old));
    assert!(!extends("Ctx func near(radius: float, most: int) -> int", old));
    assert!(!extends("Ctx func near(radius: float, most: int = 9) -> float", old));
    assert!(!extends("Ctx func nearest(radius: float) -> int", old));
}

/// The steps of a route with these statements, in a region with ten further entities.
fn steps(statements: &str) -> u64 {
    let script = format!(
        "class Mark extends Component:
	const ON_GHOSTS := true
	var count: int
	var text := 'ten bytes.'
class Ping extends Message:
	var count: int
func plugin(app: App) -> void:
	app.every_character(Mark).route('fill', fill).route('run', run)
	app.on(func(_ctx: Ctx, _it: Entity, _ping: Ping) -> void: pass)
func fill(ctx: Ctx, who: Entity) -> void:
	for i in 10: ctx.spawn(ctx.position(who) + Vector2(i, 1), Mark.new())
func run(ctx: Ctx, who: Entity) -> void:
	var at := ctx.position(who)
	{statements}"
    );
    let (scripts, spent) = (pack(&script), Arc::new(AtomicU64::new(0)));
    let seen = spent.clone();
    let game = move |app: &mut App| {
        let seen = seen.clone();
        app.assets(marchland::Content { path: "assets.csv", bytes: b"id,form\ngold,currency" });
        app.plugin(scripts.clone()).every_tick(move |ctx: &mut Ctx| {
            let [_, all] = ctx.world().add_work(0, 0);
            seen.fetch_max(all, Ordering::Relaxed);
            Ok(())
        });
    };
    let mut world = TestWorld::with_behaviour(game, 1, 1, 6);
    let ada = world.join("Ada");
    world.act(ada, "fill", ()).unwrap();
    spent.store(0, Ordering::Relaxed);
    world.act(ada, "run", ()).unwrap_or_else(|refusal| panic!("{statements}: {refusal:?}"));
    spent.load(Ordering::Relaxed)
}

/// A handler near its limit must fail under every release, or under none. There is a case for each kind of price.
#[test]
fn calls_keep_their_steps() {
    let cases = [
        ("pass", 12),
        ("ctx.delta()", 16),
        ("ctx.component(who, Mark).count += 1", 35),
        ("ctx.all(Mark)", 38),
        ("ctx.despawn(ctx.spawn(at, Mark.new()))", 233),
        ("ctx.near(at, 100)", 342),
        ("ctx.nearest_where(who, 20, func(it: Mark) -> bool: return it.count > 0)", 252),
        ("ctx.line_of_sight(at, at + Vector2(30, 0))", 238),
        ("ctx.raycast(at, at + Vector2(30, 0), 2)", 284),
        ("ctx.walk(ctx.spawn(at, Mark.new()), Vector2(3, 0))", 294),
        ("ctx.walk_towards(ctx.spawn(at, Mark.new()), at + Vector2(9, 0), 4)", 277),
        ("ctx.after(5, who, Ping.new())", 120),
        ("ctx.mint(who, {'gold': 3}, 'test')", 1020),
        ("ctx.attempt(func(): refuse('no'))", 123),
    ];
    assert_eq!(cases.map(|(statements, _)| (statements, steps(statements))), cases);
}
