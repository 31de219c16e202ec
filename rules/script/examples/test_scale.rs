//! Times what `marchland test` does, for a game and for one with ten times its scripts, classes, routes, systems,
//! assets, table rows and tests. Each script has one test.
//!
//! ```sh
//! cargo run --release -p marchland-script --example test_scale [SCRIPTS]
//! ```

#![allow(clippy::disallowed_methods, reason = "a benchmark")]

use std::time::{Duration, Instant};

use marchland_script::{Pack, Tests};

const SCRIPTS_DEFAULT: usize = 30;
const ROWS_PER_SCRIPT: usize = 50;
const ROUNDS: usize = 3;
const MAIN: &str = r#"extends MarchlandRules
func plugin(app: App) -> void:
	app.open_ground(200.0).assets("content/assets.csv")
"#;
/// `#` stands for the script's number.
const PART: &str = r#"class_name Part#
extends MarchlandRules
class Stock# extends Component:
	const SEEN_BY := SeenBy.OWNER
	var tags: Array[String]
class Ware# extends Message:
	var id: String
	var price: int
class Sold# extends Message:
	var count: int
func plugin(app: App) -> void:
	app.table(Ware#, "content/wares#.csv").event(Sold#).route("shop#.buy", buy).route("shop#.count", count)
	app.cooldown("shop#.buy", 0.1).each(Stock#, func(_ctx: Ctx, _it: Entity) -> void: pass)
func buy(ctx: Ctx, who: Entity, ware: String) -> int:
	var row: Ware# = ctx.table_row(Ware#, ware)
	ctx.insert(who, Stock#.new())
	ctx.mint(who, {"coin#": 1}, "shop")
	ctx.tell(who, Sold#.new())
	return row.price
func count(ctx: Ctx, who: Entity) -> int:
	return ctx.component(who, Stock#).tags.size()
func test_buying(world: TestWorld) -> void:
	var ada := world.join("Ada")
	expect_equal(world.act(ada, "shop#.buy", {ware = "ware7"}), 7)
	expect_equal(world.act(ada, "shop#.count"), 0)
"#;

fn files(scripts: usize) -> Vec<(String, String)> {
    let assets = String::from_iter((0..scripts).map(|it| format!("coin{it},currency\n")));
    let wares = String::from_iter((0..ROWS_PER_SCRIPT).map(|it| format!("ware{it},{it}\n")));
    let mut files = vec![("rules/main.gd".into(), MAIN.into())];
    files.push(("content/assets.csv".into(), format!("id,form\n{assets}")));
    for number in 0..scripts {
        files.push((format!("rules/part{number}.gd"), PART.replace('#', &number.to_string())));
        files.push((format!("content/wares{number}.csv"), format!("id,price\n{wares}")));
    }
    files
}

/// The time for compiling, for setting up, and for all tests.
fn measure(scripts: usize) -> [Duration; 3] {
    let files = files(scripts);
    let start = Instant::now();
    let pack = Pack::compile("bench", files.iter().map(|(path, text)| (path.as_str(), text.as_bytes())));
    let pack = pack.unwrap_or_else(|mistakes| panic!("{mistakes}"));
    let compiled = Instant::now();
    pack.rules().unwrap_or_else(|mistakes| panic!("{mistakes}"));
    let mut tests = Tests::new(&pack).expect("the rules were built");
    let set_up = Instant::now();
    for test in tests.list() {
        assert_eq!(tests.run(&test).failure, None);
    }
    [compiled - start, set_up - compiled, set_up.elapsed()]
}

fn main() {
    let scripts = std::env::args().nth(1).map_or(SCRIPTS_DEFAULT, |text| text.parse().expect("a number of scripts"));
    let fastest = |scripts| {
        let rounds = (0..ROUNDS).map(|_| measure(scripts));
        let [compile, set_up, tests] = rounds.min_by_key(|times| times.iter().sum::<Duration>()).expect("it has run");
        [compile, set_up, tests, compile + set_up + tests].map(|time| 1000.0 * time.as_secs_f64())
    };
    let small = fastest(scripts);
    let large = fastest(10 * scripts);
    println!("{:<8} {scripts:>10} {:>10} {:>6}", "scripts", 10 * scripts, "ratio");
    for (name, (small, large)) in ["compile", "set up", "tests", "all"].into_iter().zip(small.into_iter().zip(large)) {
        println!("{name:<8} {small:>7.0} ms {large:>7.0} ms {:>6.1}", large / small);
    }
}
