//! Reads `rows.txt`, which has a statement for each function of the API.

use marchland_script::stubs;

/// No node runs their functions.
const TOOLS: [&str; 3] = ["Bot", "Snapshot", "TestWorld"];

/// The kind of handler in which a statement runs. `world.gd` has the variables of each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Place {
    Route,
    Instance,
    Filter,
    Service,
    Summary,
    Check,
    Plugin,
    Generator,
    Tile,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Form {
    Plain,
    /// Each round is a transaction, and pays for a commit.
    Committed,
    /// Each round is undone, so the loop reaches no limit of the world.
    RolledBack,
}

impl Place {
    pub(crate) fn forms(self) -> &'static [Form] {
        match self {
            Self::Route | Self::Instance => &[Form::Plain, Form::Committed, Form::RolledBack],
            Self::Filter | Self::Service | Self::Summary | Self::Check | Self::Plugin => &[Form::Plain],
            Self::Generator | Self::Tile => &[Form::Plain],
        }
    }
}

pub(crate) struct Row {
    pub(crate) name: String,
    pub(crate) place: Place,
    pub(crate) statement: String,
}

impl Row {
    /// Each place starts with an empty loop, to which its other rows are compared.
    pub(crate) fn is_baseline(&self) -> bool {
        self.statement == "pass"
    }
}

pub(crate) fn read(file: &str) -> String {
    std::fs::read_to_string(format!("{}/examples/api_cost/{file}", env!("CARGO_MANIFEST_DIR"))).expect("it is there")
}

pub(crate) fn all() -> Vec<Row> {
    use Place::*;
    let (mut rows, mut place) = (Vec::new(), Route);
    for line in read("rows.txt").lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let (name, statement) = line.split_once(": ").unwrap_or((line, "pass"));
        let mut places = [Route, Instance, Filter, Service, Summary, Check, Plugin, Generator, Tile].into_iter();
        place = places.find(|it| name == format!("[{it:?}]")).unwrap_or(place);
        rows.push(Row { name: name.to_owned(), place, statement: statement.to_owned() });
    }
    rows
}

/// The functions that have no row.
pub(crate) fn missing() -> Vec<String> {
    let (rows, mut missing) = (all(), Vec::new());
    for (_, stub) in stubs() {
        let class = stub.lines().find_map(|line| line.strip_prefix("class_name ")).expect("a stub is a class");
        let declared = stub.lines().filter_map(|line| line.trim_start_matches("static ").strip_prefix("func "));
        let names = declared.filter_map(|rest| rest.split('(').next()).filter(|name| !name.starts_with('_'));
        if !TOOLS.contains(&class) {
            missing.extend(names.map(|name| format!("{class}.{name}")));
        }
    }
    assert!(missing.len() > 300, "the stubs were misread");
    missing.retain(|name| !rows.iter().any(|row| row.name.split(' ').next() == Some(name)));
    missing
}

#[test]
fn each_function_has_a_row() {
    assert_eq!(missing(), [""; 0]);
}
