//! Keeps the set-up of a game as release 0.2.0 ran it.
//!
//! A game is set up before any world's behaviour is known, and what it registers is part of the content hash. So where
//! a correction would silently change a result, the set-up keeps the former one, and a world of that release still
//! opens. New rules must not depend on such a result, because Godot gives another.

use std::sync::OnceLock;

use marchland_gdscript::{ClassId, Machine, Program};

use crate::mistake::Mistake;
use crate::run::Scope;

const PROBLEM: &str =
    "while the game is set up, this keeps its result of Marchland 0.2.0, which can differ from Godot's";
const REMEDY: &str = "call an overridden static function or `new` on its class, give a type to the parameters of \
    setters and overrides, set the variables of a subclass in `_init`, ask a callable `is_valid` instead of `is_null`, \
    and put no `StringName` into a container that is a key";

#[derive(Default)]
pub(crate) struct KeptResults {
    is_built: OnceLock<()>,
    first: OnceLock<Mistake>,
}

impl KeptResults {
    /// Whether a run belongs to the set-up. The checks of a game run after it is built, but can also stop its start.
    #[inline]
    pub(crate) fn covers(&self, scope: &Scope<'_, '_>) -> bool {
        matches!(scope, Scope::Setup(..) | Scope::Rules(_))
            || matches!(scope, Scope::None) && self.is_built.get().is_none()
    }

    /// Call it after each run of the set-up. A result without a line is reported at the declaration of `script`.
    pub(crate) fn note(&self, machine: &mut Machine, program: &Program, script: Option<ClassId>) {
        let Some((path, line)) = machine.take_kept_result() else { return };
        let (path, line) = match script.map(|script| program.class(script)) {
            Some(info) if path.is_empty() => (info.path, info.line),
            Some(_) | None => (path.as_str(), line),
        };
        self.first.get_or_init(|| Mistake::new(path, line, PROBLEM).remedy(REMEDY));
    }

    pub(crate) fn finish(&self) {
        self.is_built.get_or_init(|| ());
    }

    pub(crate) fn first(&self) -> Option<&Mistake> {
        self.first.get()
    }
}
