//! Godot's `.tres` files. A file is loaded and described, or its error has a line of that file.

use std::sync::{Arc, LazyLock};

use marchland_gdscript::{Budget, Error, Machine, Program, Project, Source, Values, compile};

macro_rules! sample {
    ($path:literal) => {
        ($path, include_str!(concat!("../../../rules/gdscript/tests/all/resources/", $path)))
    };
}

const SCRIPTS: [(&str, &str); 3] = [sample!("effect.gd"), sample!("item.gd"), sample!("weapon.gd")];
const FILES: [(&str, &str); 4] = [
    sample!("items/edited.tres"),
    sample!("items/ore.tres"),
    sample!("items/weapons/axe.tres"),
    sample!("items/weapons/sword.tres"),
];
const PATH: &str = "items/fuzzed.tres";

static PROGRAM: LazyLock<Arc<Program>> =
    LazyLock::new(|| compile(&SCRIPTS.map(|(path, text)| Source::new(path, text))).expect("a good sample").into());

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    FILES.map(|(_, text)| text.into()).into()
}

pub(crate) fn run(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    // The others are there to be referred to.
    let files = FILES[1..3].iter().copied().chain([(PATH, &*text)]);
    let resources = files.map(|(path, text)| (path.to_owned(), text.into())).collect();
    let project = Project { resources, ..Project::default() };
    let loaded = Machine::with_project(PROGRAM.clone(), project.into()).expect("no script needs the file");
    match loaded.resources(PATH).next().expect("each file has an outcome").1 {
        Ok(object) => {
            let mut machine = loaded.clone();
            machine.set_budget(Budget::OF_RESOURCES);
            Values::new(&PROGRAM, &mut machine).resource_properties(object).expect("any value can be described");
        }
        Err(fault) => {
            let Error::Resource(error) = &fault.error else { panic!("the error has no place: {fault}") };
            assert_eq!(error.path, PATH);
            assert!((1..=text.split('\n').count()).contains(&(error.line as usize)), "{error}");
        }
    }
}
