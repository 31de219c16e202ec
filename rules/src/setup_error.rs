//! Mistakes in the setup of a game.

use std::fmt;

use marchland_maps::MapError;

use crate::type_info::TypeInfo;
use crate::{Error, TableError};

/// One mistake that [`App::build`](crate::App::build) found.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum SetupError {
    #[error("{what} `{name}` is registered twice, by {first} and by {second}")]
    Duplicate { what: &'static str, name: &'static str, first: &'static str, second: &'static str },
    #[error("`{first}` and `{second}` hash to the same code; rename one of them")]
    SameCode { first: &'static str, second: &'static str },
    #[error("{first} and {second} are both named `{name}`; rename one, or give it another `name` attribute")]
    SameName { name: String, first: &'static str, second: &'static str },
    #[error("{first} and {second} are both the type `{name}`, but differ; make them the same, or rename one")]
    TwoDefinitions { name: &'static str, first: &'static str, second: &'static str },
    #[error("`{0}` is not a valid name; use lower-case words joined by dots, such as `shop.buy_item`")]
    BadName(&'static str),
    #[error("route `{0}` is also the first part of route `{1}`, which generated clients cannot express")]
    Prefix(&'static str, &'static str),
    #[error("plugin {plugin} requires plugin {required}, which the game does not add")]
    MissingPlugin { plugin: &'static str, required: &'static str },
    #[error("the filter `{0}` matches no route")]
    UnusedFilter(&'static str),
    #[error("`open_to` or `read_only` names `{0}`, but the game has no such command")]
    NoCommand(&'static str),
    #[error("{0} has an `on_returned` handler, but no `on` handler")]
    NoHandler(&'static str),
    #[error(
        "`{field}` in the request of route `{route}` has a `default`, but clients do not send zeros; use an Option"
    )]
    DefaultInRequest { route: &'static str, field: String },
    #[error("{first} and {file} are both tables of {row}; {remedy}")]
    SecondTable { row: &'static str, first: &'static str, file: &'static str, remedy: &'static str },
    #[error(transparent)]
    Table(TableError),
    #[error(transparent)]
    Map(MapError),
    #[error("`map_object(\"{0}\")` needs a map; call `map` on the same app or template")]
    NoMap(&'static str),
    #[error(
        "{file}: no object has the class or layer `{selector}`; the map has {known}{}. If you deleted the last one, \
         call app.retire({selector:?})",
        crate::spelling::suggest(.selector, .known.split(", "))
    )]
    UnusedSelector { file: &'static str, selector: &'static str, known: String },
    #[error("{file}: object {id} of `{selector}`: {error}")]
    MapObject { file: &'static str, id: u32, selector: &'static str, error: Error },
    #[error("{file}: two objects of `{selector}` have the id {id}; saving the map in Tiled gives each its own")]
    ObjectId { file: &'static str, id: u32, selector: &'static str },
    #[error("{file}: the portal {name:?} (object {id}) leads nowhere: {error}")]
    Portal { file: &'static str, id: u32, name: String, error: Error },
    #[error("{first} and {second} are both named `{name}`; rename the file")]
    SameMap { name: &'static str, first: &'static str, second: &'static str },
    #[error("`maps` adds only further maps; choose the main one with `map` or `open_ground`")]
    NoMainMap,
    #[error("layer `{layer}`: {problem}")]
    Layer { layer: &'static str, problem: String },
    #[error("the maximum speed must be a positive number, not {0}")]
    Speed(f32),
    #[error("the number of service groups must be between 1 and 64, not {0}")]
    ServiceGroups(u32),
    #[error("the templates `{first}` and `{second}` must differ in their names and in the types of their parameters")]
    SameTemplate { first: &'static str, second: &'static str },
    #[error("`players_max` of template `{template}` must be between 1 and 1000, not {found}")]
    TemplatePlayers { template: &'static str, found: u32 },
    #[error(transparent)]
    Script(Box<dyn std::error::Error + Send + Sync>),
    #[error(
        "the files are those of the game {published:?}, but the world runs {own:?}: check --profile. If it is the same \
         game, write `name = {own:?}` into a marchland.toml beside its Cargo.toml"
    )]
    OtherGame { own: String, published: String },
    /// Follows the mistakes, so that one run shows everything.
    #[error("warning: {0}")]
    Warning(String),
    #[error("{plugin}: {error}")]
    Check { plugin: &'static str, error: Error },
}

impl SetupError {
    pub(crate) fn second_table(row: &TypeInfo, first: &'static str, file: &'static str) -> Self {
        let remedy = if row.is_built_in() {
            "a game has only one, so put all rows into one of them, and load only that"
        } else {
            "put all rows into one of them, or give each a row type of its own"
        };
        Self::SecondTable { row: row.name, first, file, remedy }
    }
}

/// All mistakes in a game's setup, one per line.
#[derive(Debug, thiserror::Error)]
pub struct SetupErrors(pub Vec<SetupError>);

impl fmt::Display for SetupErrors {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n"))
    }
}
