//! Runs rules that are written in GDScript. `docs/gdscript.md` is the manual, and `docs/design/scripts.md` the design.
//!
//! ```
//! use marchland_rules::App;
//! use marchland_script::Pack;
//!
//! let script = "extends MarchlandRules
//! func plugin(app: App) -> void:
//!     app.route('ping', func(_ctx: Ctx, _who: Entity) -> String: return 'pong')";
//! let pack = Pack::compile("mygame", [("rules/main.gd", script.as_bytes())])?;
//! let rules = App::new("mygame").plugin(pack).build()?;
//! assert_eq!(rules.client_schema().routes[0].name, "ping");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! | Module | Job |
//! |---|---|
//! | `project` | chooses the files that make up a game |
//! | `pack` | compiles a game's files, and stores the result |
//! | `published` | the same as the files that a world stores |
//! | `api` | the one table of all that scripts can call |
//! | `stubs`, `reference` | turn that table into GDScript for the compiler and the editor, and into a page |
//! | `layout`, `built_in`, `codec`, `unknown` | how classes are stored and sent |
//! | `game`, `handler` | a loaded program, and the functions that it has registered |
//! | `families` | the subclasses that a query for a component finds |
//! | `resources`, `json_rows` | tables of resources, from `.tres` and JSON files |
//! | `run`, `live`, `merge` | one run of a handler, and the components that it has read |
//! | `tests` | runs a game's own tests |
//! | [`debug`] | shows running scripts to a debugger |

#![forbid(unsafe_code)]

// The derives refer to `::marchland`.
extern crate marchland_rules as marchland;

mod api;
mod built_in;
mod cell_copies;
mod codec;
pub mod debug;
mod families;
mod game;
mod handler;
mod json_rows;
mod kept_results;
mod layout;
pub mod limits;
mod live;
mod merge;
mod mistake;
mod names;
mod output;
mod pack;
mod project;
mod published;
mod reference;
mod resources;
mod run;
mod stubs;
mod tests;
mod unknown;

pub use crate::mistake::Mistakes;
pub use crate::pack::{LoadError, Pack, Scripts};
pub use crate::project::{ArtReference, IGNORE_FILE, RULES_FOLDER, SHARED_FOLDER, is_game_file, shared_addons};
pub use crate::published::host;
pub use crate::reference::reference;
pub use crate::stubs::{STUBS_FOLDER, stubs};
pub use crate::tests::{Test, TestOutcome, Tests};
