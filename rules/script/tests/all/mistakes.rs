//! What beginners write, and what they are told.

use marchland_script::{LoadError, Pack};

use crate::{START, pack, refusal};

#[test]
fn each_mistake_has_its_line_and_a_remedy() {
    const PLUGIN: &str = "func plugin(app: App) -> void:\n\t";
    let in_plugin = [
        ("await get_tree().create_timer(1).timeout", "ctx.after"),
        ("print(randi())", "set a seed first"),
        ("print(Time.get_ticks_msec())", "read it in a handler"),
        ("FileAccess.open('a', 1)", "app.table"),
        ("app.rout('a', plugin)", "route"),
        ("app.route('a', func(who: Entity, ctx: Ctx): pass)", "would get a Ctx for `who`"),
        ("app.route('a', func(ctx: Ctx): pass)", "too few parameters"),
        ("app.route('a', func(ctx: Ctx, who: Entity, what): pass)", "cannot be a `Variant`"),
        ("app.route('a', func(ctx: Ctx, who: Entity, count := 1): pass)", "cannot have a default"),
        ("app.on(func(ctx: Ctx, who: Entity, message): pass)", "extends `Message`"),
        ("app.every_tick(func(ctx: Ctx, delta: float): pass)", "write `func(ctx: Ctx)`"),
        ("app.route('Buy It', func(ctx: Ctx, who: Entity): pass)", "lower-case words"),
        ("app.route('a', func(ctx: Ctx, who: Entity): if who: return 5)", "as in `-> int`"),
        ("app.cooldown('shop.*', 1)", "matches no route"),
        ("app.chat()", "`app.friends`"),
        ("app.match_queue('duel', 0, func(tickets): pass)", "between 1 and 64"),
        ("app.on_season_end('best', 1, func(cx, entry): pass)", "first add the leaderboard"),
        ("app.map('map.tmx')", "starts with `content/`"),
        ("app.each(Marchland.ChatLine, func(ctx, entity): pass)", "must extend `Component`"),
    ];
    let at_top = [
        ("var score := 0", "`Component`"),
        ("func Plugin(app: App): pass", "name it `plugin`"),
        ("func f(who: Entity): return who.position", "ctx.position"),
        ("class Life extends Component: const SEENBY := 2", "`SEEN_BY`"),
        ("class Life extends Component: var dead: bool: get: return true", "cannot have a getter"),
        ("class Life extends Component: var left = 100", "write `:=`"),
        ("signal died", "ctx.send"),
        ("static var roll := randi()", "no random numbers here"),
        ("static var kills := 0; func f(): kills += 1", "`RegionResource` or a service, or fill it once"),
        ("func f(): return Engine.get_physics_frames()", "ctx.delta()"),
        ("func f(): return OS.get_unix_time()", "use `Time`"),
        ("func _process(delta): pass", "app.every_tick"),
        ("func _ready(): pass", "func plugin"),
        ("class Bag extends Component: var items := []", "Array[int]"),
        ("class Tree2 extends Component: var next: Tree2", "contains itself"),
        ("class Ctx extends Component: pass", "Marchland's classes"),
    ];
    let scripts = in_plugin.map(|(code, remedy)| (format!("{START}{PLUGIN}{code}"), 3, remedy));
    let more = at_top.map(|(code, remedy)| (format!("{START}{code}\n{PLUGIN}pass"), 2, remedy));
    let whole = [
        ("extends Node\n".to_owned(), 1, "extends MarchlandRules"),
        (START.to_owned(), 1, "func plugin"),
        (format!("{START}func plugn(app: App): pass"), 2, "name it `plugin`"),
    ];
    let wrong = scripts.iter().chain(&more).chain(&whole).filter_map(|(script, line, remedy)| {
        let told = refusal(script.as_bytes());
        let source = script.lines().nth(line - 1).unwrap().trim();
        let is_right =
            told.contains(&format!("rules/main.gd:{line}")) && told.contains(remedy) && told.contains(source);
        (!is_right).then(|| format!("{source}: expected {remedy:?} in\n{told}"))
    });
    let wrong = Vec::from_iter(wrong);
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}

#[test]
fn a_file_in_another_encoding_is_named() {
    assert!(refusal(b"extends MarchlandRules\n# caf\xe9\n").contains("rules/main.gd:2: the file is not UTF-8"));
}

#[test]
fn a_shared_script_cannot_use_the_server() {
    let shared = [("rules/shared/a.gd", &b"static func f(ctx: Ctx): pass"[..])];
    assert!(Pack::compile("test", shared).err().unwrap().to_string().contains("clients get a copy"));
}

#[test]
fn a_damaged_pack_is_refused() {
    let mut bytes = pack("func plugin(_app: App): pass").encode();
    assert!(matches!(Pack::decode(&bytes[1..]), Err(LoadError::Format)));
    assert!(matches!(Pack::decode(&bytes[..bytes.len() - 1]), Err(LoadError::Damaged)));
    bytes[100] ^= 1;
    assert!(matches!(Pack::decode(&bytes), Err(LoadError::Damaged)));
}

#[test]
fn a_name_that_hides_one_of_godots_is_refused_but_its_world_still_opens() {
    let game =
        pack("class Timer extends Component: var left: float\nfunc plugin(app: App): app.every_character(Timer)");
    assert!(game.rules().is_ok());
    let told = game.check_names().unwrap_err().to_string();
    assert!(told.contains("`Timer` hides a global class") && told.contains("rules/main.gd:2"), "{told}");
}

#[test]
fn two_scripts_can_load_one_table_but_a_second_file_is_refused_at_its_line() {
    let build = |second: &str| {
        let script = |file: &str| format!("{START}func plugin(app: App) -> void:\n\tapp.assets('content/{file}')");
        let scripts = [script("assets.csv"), script(second)];
        let files = [
            ("rules/purse.gd", scripts[0].as_bytes()),
            ("rules/shop.gd", scripts[1].as_bytes()),
            ("content/assets.csv", b"id,form\ngold,currency\n"),
            ("content/ores.csv", b"id,form\niron,stack\n"),
        ];
        Pack::compile("test", files).unwrap().rules().map(drop).map_err(|mistakes| mistakes.to_string())
    };
    assert_eq!(build("assets.csv"), Ok(()));
    let told = build("ores.csv").unwrap_err();
    assert!(told.contains("content/assets.csv and content/ores.csv are both tables of Asset"), "{told}");
    assert!(told.contains("rules/shop.gd:3"), "{told}");
}
