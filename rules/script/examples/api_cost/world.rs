//! Builds the game of `world.gd` with a handler for each row, and runs those.

use marchland::code_of;
use marchland::prelude::*;
use marchland_script::Pack;

use crate::rows::{Form, Place, Row, read};
use crate::{Cost, RUNS, measure};

const PLAYERS: usize = 32;
const YARD: &str = r#"<map width="2" height="2" tilewidth="16" tileheight="16">
    <tileset firstgid="1"><tile id="0"><properties><property name="ore" value="1"/></properties></tile></tileset>
    <layer name="ground" width="2" height="2"><data encoding="csv">1,1,1,1</data></layer></map>"#;

#[derive(Message)]
struct Number {
    value: i64,
}

pub(crate) struct Bench {
    world: TestWorld,
    /// One character on the main map, and one in an instance. Both are at their limits.
    players: [Entity; 2],
}

fn compile(handlers: &str, added: &str) -> Pack {
    let script = format!("{}\n{handlers}\nfunc add_rows(app: App) -> void:\n\tpass\n{added}", read("world.gd"));
    let lines = |header: &str, count, line: fn(usize) -> String| {
        (0..count).fold(header.to_owned(), |text, number| text + &line(number)).into_bytes()
    };
    let tiles = format!(r#"{{"type": "tilelayer", "name": "ground", "data": {:?}}}"#, [0; 256 * 256]);
    let map = format!(r#"{{"width": 256, "height": 256, "tilewidth": 16, "tileheight": 16, "layers": [{tiles}]}}"#);
    let files = [
        ("rules/main.gd", script.into_bytes()),
        ("content/assets.csv", lines("id,form\ngold,currency\nsword,unique\n", 5000, |it| format!("ore{it},stack\n"))),
        ("content/rows.csv", lines("id,text\n", 10_000, |it| format!("row{it},some words about it\n"))),
        ("content/swords.csv", b"id,text\nsword,sharp\n".to_vec()),
        ("content/vendors.csv", lines("vendor,ware,currency,price\n", 1000, |it| format!("smith,ore{it},gold,5\n"))),
        ("content/time_zones.csv", include_bytes!("../../../tests/all/time_zones.csv").to_vec()),
        ("content/maps/cave.tmj", map.into_bytes()),
        ("content/drawn/yard.tmx", YARD.into()),
    ];
    Pack::compile("bench", files.iter().map(|(path, bytes)| (*path, &bytes[..]))).unwrap_or_else(|it| panic!("{it}"))
}

fn handler_name(number: usize, form: Form) -> String {
    format!("row_{number}_{}", form as u8)
}

/// A row's function, and the line that registers it.
fn handler(name: &str, row: &Row, form: Form) -> [String; 2] {
    let Row { place, statement, .. } = row;
    let round = match form {
        Form::Plain => statement.clone(),
        Form::Committed => format!("ctx.attempt(func() -> void:\n\t\t\t{statement}\n\t\t)"),
        Form::RolledBack => format!("ctx.attempt(func() -> void:\n\t\t\t{statement}\n\t\t\trefuse('again')\n\t\t)"),
    };
    let (signature, kit, added) = match place {
        Place::Route | Place::Instance => {
            ("(ctx: Ctx, who: Entity) -> void", "Kit.new(ctx, who)", format!("app.route('{name}', {name})"))
        }
        Place::Filter => (
            "(ctx: Ctx, who: Entity, call: RouteCall) -> void",
            "null",
            format!("app.route('{name}', echo).after('{name}', {name})"),
        ),
        Place::Service => (
            &*format!("(cx: ServiceCtx, state: Store, _call: Call_{name}) -> void"),
            "ServiceKit.new(cx)",
            format!(
                "app.serve({name}).route('{name}', func(_ctx: Ctx, _who: Entity) -> Forward: \
                 return forward(Store, 'store', Call_{name}.new()), Marchland.Empty)"
            ),
        ),
        Place::Summary => ("(saved: SavedCharacter) -> Note", "null", format!("app.character_summary({name})")),
        Place::Check => ("(data: GameData) -> void", "null", format!("app.check({name})")),
        Place::Plugin => ("(app: App) -> void", "app.template('other', Note)", format!("{name}(app)")),
        Place::Generator => {
            ("(chunk: MarchlandChunk) -> void", "Soil.new()", format!("app.layer('slow', Soil).generate({name})"))
        }
        Place::Tile => (
            "(tile: MarchlandTile) -> void",
            "null",
            format!("app.maps('content/drawn').layer('slow', Soil).from_tiles('ground', {name})"),
        ),
    };
    let class = if *place == Place::Service { format!("class Call_{name} extends Message: pass\n") } else { "".into() };
    let end = if *place == Place::Summary { "\treturn null\n" } else { "" };
    let kit = if kit == "null" { String::new() } else { format!("\tvar it := {kit}\n") };
    let function =
        format!("{class}func {name}{signature}:\n{kit}\tvar i := -1\n\twhile true:\n\t\ti += 1\n\t\t{round}\n{end}");
    [function, format!("\t{added}\n")]
}

fn call(world: &mut TestWorld, who: Entity, route: &str, value: i64) -> Result<(), String> {
    world.call_code(who, code_of(route), Number { value }.encode()).map(drop).map_err(|refused| refused.0)
}

fn prepare(world: &mut TestWorld, who: Entity, route: &str, times: i64) {
    (0..times).for_each(|at| call(world, who, route, at).unwrap_or_else(|why| panic!("{route}: {why}")));
}

impl Bench {
    pub(crate) fn new(rows: &[&Row]) -> Self {
        let (mut handlers, mut added) = (String::new(), String::new());
        for (number, row) in rows.iter().enumerate() {
            if matches!(row.place, Place::Route | Place::Instance | Place::Filter | Place::Service) {
                for form in row.place.forms() {
                    let [function, line] = handler(&handler_name(number, *form), row, *form);
                    handlers += &function;
                    added += &line;
                }
            }
        }
        let mut world = TestWorld::new(compile(&handlers, &added));
        let all = Vec::from_iter((0..PLAYERS).map(|number| world.join(&format!("Player{number}"))));
        let players = [all[0], all[1]];
        players.iter().for_each(|who| prepare(&mut world, *who, "fill_character", 16));
        prepare(&mut world, players[1], "enter_cave", 1);
        world.advance(Duration::from_secs(2));
        prepare(&mut world, players[0], "fill_store", 32);
        prepare(&mut world, players[0], "fill_region", 28);
        prepare(&mut world, players[0], "thin_out", 28);
        world.allow_failures();
        Self { world, players }
    }

    pub(crate) fn run(&mut self, number: usize, row: &Row, form: Form) -> Cost {
        let name = handler_name(number, form);
        let own_game = || {
            let [function, line] = handler(&name, row, form);
            compile(&function, &line)
        };
        match row.place {
            Place::Route | Place::Instance | Place::Filter | Place::Service => {
                let who = self.players[usize::from(row.place == Place::Instance)];
                let mut run = |route: &str| measure(|| call(&mut self.world, who, route, 0).err().unwrap_or_default());
                // The tick itself has a cost in so large a world.
                let idle = [if row.place == Place::Service { "ask_store" } else { "echo" }; RUNS].map(&mut run);
                let (idle, cost) = (idle.into_iter().min_by_key(|it| it.time).expect("it has run"), run(&name));
                Cost { time: cost.time.saturating_sub(idle.time), bytes: cost.bytes.saturating_sub(idle.bytes), ..cost }
            }
            Place::Summary => {
                let mut world = TestWorld::new(own_game());
                let who = world.join("Ada");
                prepare(&mut world, who, "fill_character", 16);
                measure(|| format!("{:?}", world.summary(who)))
            }
            Place::Generator => {
                let mut world = TestWorld::new(own_game());
                world.allow_failures();
                measure(|| world.encoded_cell("slow", IVec2::ZERO).err().map(|refused| refused.0).unwrap_or_default())
            }
            Place::Check | Place::Plugin | Place::Tile => {
                let build = |pack: Pack| measure(|| pack.rules().err().map(|it| it.to_string()).unwrap_or_default());
                let (idle, cost) = (build(compile("", "")), build(own_game()));
                let end = cost.end.lines().last().unwrap_or_default().to_owned();
                Cost { time: cost.time.saturating_sub(idle.time), bytes: cost.bytes.saturating_sub(idle.bytes), end }
            }
        }
    }
}
