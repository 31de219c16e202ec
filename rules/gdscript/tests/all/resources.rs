//! Resource files. Godot 4.6 saved those in `resources/`, except for `edited.tres`.

use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use marchland_gdscript::limits::RESOURCE_MAX_BYTES;
use marchland_gdscript::{Error, Fault, Machine, Printed, Program, Project, Source, Values, compile_project};

const SCRIPTS: [(&str, &str); 4] = [
    ("effect.gd", include_str!("resources/effect.gd")),
    ("item.gd", include_str!("resources/item.gd")),
    ("main.gd", include_str!("resources/main.gd")),
    ("weapon.gd", include_str!("resources/weapon.gd")),
];
const FILES: [(&str, &str); 4] = [
    ("items/edited.tres", include_str!("resources/items/edited.tres")),
    ("items/ore.tres", include_str!("resources/items/ore.tres")),
    ("items/weapons/axe.tres", include_str!("resources/items/weapons/axe.tres")),
    ("items/weapons/sword.tres", include_str!("resources/items/weapons/sword.tres")),
];
/// What `main.gd` prints in Godot.
const PRINTED: &str = include_str!("resources/printed.txt");

const THING: &str = "class_name Thing
extends Resource
@export var count := 1
@export var numbers: Array[int]
@export var next: Thing
@export var any: Variant
@export var share := 1:
\tset(value): share = 100 / value
";
/// The properties that follow it start in line 5.
const START: &str = "[gd_resource type=\"Resource\" format=3]
[ext_resource type=\"Script\" path=\"res://thing.gd\" id=\"1\"]
[resource]
script = ExtResource(\"1\")
";

fn project<T: AsRef<str>>(files: impl IntoIterator<Item = (T, String)>) -> Project {
    let mut project = Project::default();
    for (path, text) in files {
        if let Some(uid) = text.lines().next().and_then(|header| header.split('"').find(|it| it.starts_with("uid:"))) {
            project.uids.insert(uid.into(), path.as_ref().into());
        }
        project.resources.insert(path.as_ref().into(), text.into());
    }
    project
}

/// With a program that was stored.
fn start(scripts: &[(&str, &str)], project: Project) -> Result<(Arc<Program>, Machine), Box<Fault>> {
    let sources = Vec::from_iter(scripts.iter().map(|(path, text)| Source::new(path, text)));
    let program = compile_project(&sources, &project).unwrap_or_else(|errors| panic!("{errors}"));
    let program = Arc::new(Program::decode(&program.encode()).unwrap());
    Ok((program.clone(), Machine::with_project(program, project.into())?))
}

fn printed(scripts: &[(&str, &str)], project: Project) -> Result<String, Box<Fault>> {
    let (program, mut machine) = start(scripts, project)?;
    let mut output = Printed::default();
    let main = machine.run(&mut output).call_named(program.script("main.gd").unwrap(), "new", &[])?;
    machine.run(&mut output).call_named(main, "test", &[])?;
    Ok(output.0)
}

/// The properties of `a.tres`, or its error.
fn described(files: &[(&str, String)]) -> Result<String, String> {
    let (program, loaded) = start(&[("thing.gd", THING)], project(files.iter().cloned())).unwrap();
    let object = loaded.resources("a.tres").next().unwrap().1.map_err(|fault| fault.to_string())?;
    Ok(format!("{:?}", Values::new(&program, &mut loaded.clone()).resource_properties(object).unwrap()))
}

/// A file whose `next` is another one.
fn linked(path: &str) -> String {
    let reference = format!("[ext_resource type=\"Resource\" path=\"{path}\" id=\"2\"]\n[resource]");
    START.replace("[resource]", &reference) + "next = ExtResource(\"2\")\n"
}

#[test]
fn files_have_the_values_that_godot_loads_however_they_are_checked_out() {
    let ways: [fn(&str) -> String; 3] =
        [|it| it.into(), |it| format!("\u{feff}{}", it.replace('\n', "\r\n")), |it| it.trim_end().into()];
    for saved in ways {
        let project = project(FILES.map(|(path, text)| (path, saved(text))));
        assert_eq!(printed(&SCRIPTS, project).unwrap(), PRINTED);
    }
}

#[test]
#[ignore = "needs Godot"]
fn with_godot_the_files_have_the_same_values() {
    let folder = tempfile::tempdir().unwrap();
    let others = [
        ("project.godot", include_str!("resources/project.godot")),
        ("hit.tscn", include_str!("resources/hit.tscn")),
        ("start.gd", "extends SceneTree\nfunc _init() -> void:\n\tload('main.gd').new().test()\n"),
    ];
    for (path, text) in SCRIPTS.iter().chain(&FILES).chain(&others) {
        std::fs::create_dir_all(folder.path().join(Path::new(path).parent().unwrap())).unwrap();
        std::fs::write(folder.path().join(path), text).unwrap();
    }
    let godot = |arguments: &[&str]| {
        let mut godot = Command::new(std::env::var("MARCHLAND_GODOT").expect("MARCHLAND_GODOT names Godot 4.6"));
        godot.args(["--headless", "--no-header"]).args(arguments).current_dir(&folder).output().unwrap().stdout
    };
    godot(&["--import"]);
    assert_eq!(String::from_utf8(godot(&["--quit", "-s", "start.gd"])).unwrap(), PRINTED);
}

#[test]
fn a_mistake_is_reported_with_its_file_line_and_cause() {
    let property = |text: &str| format!("{START}{text}\n");
    let cases = [
        (String::new(), "1: expected `[gd_resource]`, but the file ends"),
        ("RSRC\0\0".into(), "1: this is a binary resource"),
        (START.replace("format=3", "format=2"), "1: the file has format 2 of Godot 3"),
        (START.replace("format=3", "format=5"), "1: the file has a format that is newer"),
        (START.replace("gd_resource", "gd_scene"), "1: this is a scene"),
        (START.replace("thing.gd", "gone.gd"), "2: cannot load `res://gone.gd`: it is not one of the game's"),
        (START.replace(" id=\"1\"", ""), "2: `[ext_resource]` has no `id`"),
        (START.replace("script =", "count = 2\nscript ="), "4: `count`: Godot ignores a property that precedes"),
        (START.split("[resource]").take(1).collect(), "3: expected `[resource]`, but the file ends"),
        (property(&" ".repeat(RESOURCE_MAX_BYTES)), "1: the file exceeds the limit of 16 MiB"),
        (property("any = \"\u{fffd}\""), "5: the file is not UTF-8"),
        (property("<<<<<<< HEAD\ncount = 2"), "5: the file has the markers of a merge conflict"),
        (property("any = [1,\n=======\n2]"), "6: the file has the markers of a merge conflict"),
        (property("any = \"a\n<<<<<<< HEAD\nb\""), "6: the file has the markers of a merge conflict"),
        (property("any = \"a\nb"), "5: the string has no closing quote"),
        (property("count 2"), "5: expected `=` after `count`"),
        (property("count = 1,5"), "5: expected the name of a property, found `,5`"),
        (property("count = two"), "5: expected a value, found `two`"),
        (property("count = 9223372036854775808"), "5: 9223372036854775808 does not fit"),
        (property("count = \"two\""), "5: `count`: expected int, found String"),
        (property("numbers = [1, \"2\"]"), "5: `numbers`: expected int, found String"),
        (property("next = 3"), "5: `next`: expected Thing, found int"),
        (property("any = Vector2(1)"), "5: `any`: a Vector2 has 2 numbers"),
        (property("any = Object(Node)"), "5: `any`: `Object` is not supported"),
        (property("any = SubResource(\"x\")"), "5: `any`: no earlier section has the id of SubResource(\"x\")"),
        (property(&format!("any = {}", "[".repeat(100_000))), "5: the value is nested more than 64 levels deep"),
        (property("share = 0"), "5: `share`: division by zero, in "),
        (property("[resource]"), "5: no section can follow `[resource]`"),
        (linked("res://gone.tres"), "3: cannot load `res://gone.tres`: there is no such file"),
        (linked("res://b.res"), "3: cannot load `res://b.res`: this is a binary resource"),
        (linked("a.tres"), "3: cannot load `res://a.tres`: the references form a cycle"),
    ];
    for (text, expected) in cases {
        let error = described(&[("a.tres", text)]).unwrap_err();
        assert!(error.starts_with(&format!("res://a.tres:{expected}")), "{error}");
    }
}

#[test]
fn a_stale_property_is_ignored_with_one_warning() {
    let files = ["a.tres", "b.tres"].map(|path| (path, format!("{START}level = Object(Node)\n")));
    let (_, machine) = start(&[("thing.gd", THING)], project(files)).unwrap();
    let warnings = Vec::from_iter(machine.stale_properties().map(|(.., warning)| warning.to_string()));
    assert_eq!(warnings, ["res://a.tres:5: Thing has no variable `level`, so its value is ignored, as in Godot"]);
}

#[test]
fn the_description_has_the_values_and_nothing_of_the_way_they_were_saved() {
    let describe = |text: String| described(&[("a.tres", text)]).unwrap();
    let plain = describe(format!("{START}numbers = [2]\nany = 0.5\n"));
    let saved = "count = 1\nany = 5e-1\nnumbers = Array[int]([2])\nmetadata/_custom_type_script = \"uid://b\"";
    let start = START.replace("\"1\"", "\"1_x\"").replace("format=3", "load_steps=2 format=4 uid=\"uid://a\"");
    assert_eq!(describe(start + saved), plain);
    for changed in ["any = 0.25", "any = \"0.5\"", "any = 0.5\nmetadata/a = 1", "any = 0.5\nresource_name = \"a\""] {
        assert_ne!(describe(format!("{START}numbers = [2]\n{changed}\n")), plain);
    }
}

#[test]
fn long_chains_of_files_and_of_embedded_resources_need_no_stack() {
    const LENGTH: usize = 2000;
    let mut files = Vec::from_iter((0..LENGTH).map(|at| (format!("{at}.tres"), linked(&format!("{}.tres", at + 1)))));
    let embedded = (0..LENGTH).map(|at| {
        let next = at.saturating_sub(1);
        format!("[sub_resource type=\"Resource\" id={at}]\nscript = ExtResource(1)\nnext = SubResource({next})\n")
    });
    let last = START.replace("[resource]", &(String::from_iter(embedded) + "[resource]"));
    files.push((format!("{LENGTH}.tres"), format!("{last}next = SubResource({})", LENGTH - 1)));
    let (program, loaded) = start(&[("thing.gd", THING)], project(files)).unwrap();
    let mut machine = loaded.clone();
    let mut values = Values::new(&program, &mut machine);
    let described = loaded.resources("").map(|(_, object)| values.resource_properties(object.unwrap()).unwrap());
    let links: usize = described.flatten().map(|(_, text)| text.matches("res://").count()).sum();
    assert_eq!(links, 3 * LENGTH + 1);
}

#[test]
fn a_broken_file_stops_the_start_only_if_the_program_can_use_it() {
    let files = || project([("a.tres", START.to_owned()), ("b.tres", format!("{START}count = []"))]);
    let run = |code: &str| printed(&[("thing.gd", THING), ("main.gd", &format!("func test(): {code}"))], files());
    assert_eq!(run("print(preload('a.tres').count)").unwrap(), "1\n");
    for code in ["print(preload('b.tres'))", "if false: load('a' + '.tres')"] {
        assert_eq!(run(code).unwrap_err().to_string(), "res://b.tres:5: `count`: expected int, found Array");
    }
}

#[test]
fn loaded_resources_are_read_only() {
    for code in ["load('a.tres').count = 2", "preload('a.tres').numbers.append(1)"] {
        let scripts = [("thing.gd", THING), ("main.gd", &format!("func test(): {code}"))];
        assert_eq!(printed(&scripts, project([("a.tres", START.to_owned())])).unwrap_err().error, Error::ReadOnly);
    }
}

#[test]
fn scripts_that_run_at_the_start_see_the_values_of_other_files() {
    let main = "extends Resource
const ALL = [preload('a.tres'), preload('z.tres')]
static var doubled: int = 2 * load('z.tres').count
var sum: int = ALL[1].count + doubled
func test(): print(ALL[0].sum)";
    let files = [("a.tres", START.replace("thing.gd", "main.gd")), ("z.tres", format!("{START}count = 7"))];
    assert_eq!(printed(&[("thing.gd", THING), ("main.gd", main)], project(files)).unwrap(), "21\n");
}

#[test]
fn an_initialiser_that_exceeds_the_budget_names_its_file() {
    let greedy = format!("{THING}func _init():\n\twhile true: any = 'a'.repeat(1 << 20)");
    let fault = start(&[("thing.gd", &greedy)], project([("a.tres", START.to_owned())])).err().unwrap();
    assert!(fault.to_string().starts_with("res://a.tres:3: Thing.new(): the resources exceed the limit"), "{fault}");
}

#[test]
fn the_data_of_a_json_file_is_a_constant() {
    let main = "const FILE = preload('a.json')
const DATA: Dictionary = FILE.data
const FIRST = DATA['list'][0]
func test(): print(DATA, FIRST, is_same(DATA, load('a.json').data), FILE.data.list.is_read_only())";
    let files = [("a.json", r#"{"list": [2], "b": null}"#.to_owned())];
    let expected = "{ \"list\": [2.0], \"b\": <null> }2.0truetrue\n";
    assert_eq!(printed(&[("main.gd", main)], project(files)).unwrap(), expected);
}
