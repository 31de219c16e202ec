//! A subset of GDScript that gives the same results on every machine, within limits on steps and memory.
//!
//! A program means what it means in Godot 4.6, or is refused. The README lists the exceptions.
//!
//! ```
//! use marchland_gdscript::{Machine, Printed, Source, Value, compile};
//!
//! let source = Source::new("damage.gd", "static func half(x: float) -> float: return x / 2");
//! let program = std::sync::Arc::new(compile(&[source])?);
//! let script = program.script("damage.gd").unwrap();
//! let half = Machine::new(program)?.run(&mut Printed::default()).call_named(script, "half", &[Value::Int(7)])?;
//! assert_eq!(half, Value::Float(3.5));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! | Module | Job |
//! |---|---|
//! | `syntax` | parses a file |
//! | `check` | resolves names and types, and makes every conversion and the order of evaluation explicit |
//! | `tree`, `program` | the compiled form, and its validation |
//! | `debug_info`, `watch` | the statements, the names of variables and the expressions of a debugger |
//! | `reflect` | describes its classes and functions to a host |
//! | `resource` | loads `.tres` files into objects |
//! | `run` | evaluates it |
//! | `library` | built-in functions and methods, whose signatures both `check` and `run` use |
//! | `geometry`, `pathfinding` | the algorithms behind `Geometry2D` and the A* classes |

#![forbid(unsafe_code)]

mod check;
mod debug_info;
mod diagnostic;
mod fingerprint;
mod geometry;
mod library;
pub mod limits;
mod pathfinding;
mod program;
mod project;
mod reflect;
mod resource;
mod run;
mod source;
mod syntax;
mod tree;
mod types;
mod watch;

pub use crate::check::check_hiding;
pub use crate::check::{compile, compile_project};
pub use crate::diagnostic::{Diagnostic, Diagnostics, Problem};
pub use crate::library::engine::engine_signatures;
pub use crate::library::signatures;
pub use crate::program::{LoadError, Program};
pub use crate::project::Project;
pub use crate::reflect::{ClassInfo, FunctionInfo, Variable};
pub use crate::resource::ResourceError;
pub use crate::run::{
    Budget, Call, Error, Event, Fault, Handle, Host, Location, Machine, Place, Printed, Progress, Run, Value, Values,
    WATCHER_ALL,
};
pub use crate::source::Source;
pub use crate::syntax::Mentions;
pub use crate::tree::{ClassId, EnumId};
pub use crate::types::{Compound, Kind, Packed, Plain, Type};
pub use crate::watch::{Comparison, Watch, WatchForm};
