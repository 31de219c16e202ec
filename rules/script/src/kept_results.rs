//! Keeps the set-up of a game as release 0.2.0 ran it.
//!
//! A game is set up before any world's behaviour is known, and what it registers is part of the content hash. So where
//! a correction would silently change a result, the set-up keeps the former one, and a world of that release still
//! opens. New rules must not depend on such a result, because Godot gives another.

use std::sync::OnceLock;

use marchland_gdscript::Machine;

use crate::mistake::Mistake;
use crate::run::Scope;

const PROBLEM: &str =
    "while the game is set up, this keeps its result of Marchland 0.2.0, which can differ from Godot's";
const REMEDY: &str = "call an overridden static function or `new` on its class, give a type to the parameters of \
    setters and overrides, and set the variables of a subclass in `_init`";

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

    /// Call it after each run of the set-up.
    pub(crate) fn note(&self, machine: &mut Machine) {
        if let Some((path, line)) = machine.take_kept_result() {
            self.first.get_or_init(|| Mistake::new(&path, line, PROBLEM).remedy(REMEDY));
        }
    }

    pub(crate) fn finish(&self) {
        self.is_built.get_or_init(|| ());
    }

    pub(crate) fn first(&self) -> Option<&Mistake> {
        self.first.get()
    }
}
