//! The functions that scripts register, and how the engine runs them.

use std::sync::Arc;

pub(crate) use marchland::dynamic::with_details;
use marchland::dynamic::{FailureCount, add_details, take_details, unless_repeated};
use marchland::engine::HANDLER_FAILED;
use marchland::{Ctx, Entity, Result, code_of};
use marchland_gdscript::limits::DEPTH_MAX;
use marchland_gdscript::{Budget, FunctionInfo, Plain, Value, Variable};

use crate::api::{Answer, Argument};
use crate::codec::Fields;
use crate::game::{Class, Game};
use crate::limits::TEST_STEPS_MAX;
use crate::mistake::Mistake;
use crate::names::keep;
use crate::pack::RULES_FOLDER;
use crate::run::{Env, Outcome, Scope, charge_outer_budget, misuse, outer_budget, with_outer_budget};

/// What the engine's own stack frames count as, when a handler causes a hook.
const HOOK_DEPTH: u32 = DEPTH_MAX / 16;

#[derive(Clone)]
pub(crate) struct Handler {
    game: Arc<Game>,
    callable: Value,
    /// For logs and profiles.
    pub(crate) name: &'static str,
    code: u32,
    /// Whether it logs its own errors. See [`Handler::logged`].
    is_logged: bool,
    failures: Arc<FailureCount>,
    /// The classes of the parameters that its signature leaves open.
    pub(crate) classes: Vec<Arc<Class>>,
}

/// The arguments after the one that stands for the scope.
pub(crate) trait Arguments {
    fn give_all(self, e: &mut Env<'_, '_, '_>, all: &mut Fields) -> Outcome<()>;
}

macro_rules! tuples {
    ($(($($ty:ident $at:tt),*))*) => {$(
        impl<$($ty: Answer),*> Arguments for ($($ty,)*) {
            fn give_all(self, _e: &mut Env<'_, '_, '_>, _all: &mut Fields) -> Outcome<()> {
                $(_all.push(self.$at.give(_e)?);)*
                Ok(())
            }
        }
    )*};
}

tuples!(() (A 0) (A 0, B 1) (A 0, B 1, C 2));

impl Arguments for Vec<Value> {
    fn give_all(self, _: &mut Env<'_, '_, '_>, all: &mut Fields) -> Outcome<()> {
        all.extend(self);
        Ok(())
    }
}

impl Handler {
    /// Checks a callable against a signature such as `func(ctx: Ctx, message: *)`. There, `*` is any class that
    /// extends `Message`, `?` is such a parameter that can be left out, and `…` is any further parameters.
    pub(crate) fn new(e: &mut Env<'_, '_, '_>, callable: Value, signature: &str) -> Outcome<Self> {
        e.app()?;
        let Some(function) = e.values.function(callable) else {
            return misuse("expected a function of these scripts; write its name without `()`");
        };
        let own_name = if function.name.is_empty() { "this lambda".into() } else { format!("`{}`", function.name) };
        let mistake = |problem: &str| {
            let wanted = signature.replace(['*', '?'], "YourClass");
            Mistake::new(function.path, function.line, format!("{own_name} {problem}"))
                .remedy(format!("write `{wanted}`"))
        };
        let list = signature.split(['(', ')']).nth(1).unwrap_or_default();
        let wanted = Vec::from_iter(list.split_terminator(", ").map(|it| it.rsplit(' ').next().unwrap_or(it)));
        let mut parameters = function.parameters.iter();
        let mut classes = Vec::new();
        for &ty in wanted.iter().take_while(|ty| **ty != "…") {
            match (ty, parameters.next()) {
                ("?", None) => {}
                (_, None) => return Err(mistake("has too few parameters").into()),
                ("*" | "?", Some(parameter)) => {
                    let problem = format!("needs a class that extends `Message` as the type of `{}`", parameter.name);
                    classes.push(e.class_of(parameter).ok_or_else(|| mistake(&problem))?);
                }
                (_, Some(parameter)) => {
                    let own = e.values.program.type_name(parameter.ty);
                    if parameter.ty.base != Plain::Any && own != ty.replace("Marchland.", "") && own != "Array" {
                        return Err(mistake(&format!("would get a {ty} for `{}`, not a {own}", parameter.name)).into());
                    }
                }
            }
        }
        if wanted.last() != Some(&"…") && parameters.any(|it| !it.has_value) {
            return Err(mistake("has too many parameters").into());
        }
        let game = e.host.game.this.upgrade().expect("the game is running");
        let name = keep(&name_of(&function));
        Ok(Self { game, callable, name, code: code_of(name), is_logged: false, failures: Arc::default(), classes })
    }

    /// For a handler whose errors the engine only returns to the caller, who gets no stack trace.
    pub(crate) fn logged(self) -> Self {
        Self { is_logged: true, ..self }
    }

    pub(crate) fn callable(&self) -> Value {
        self.callable
    }

    /// Runs `work` on a machine of its own, as one handler.
    pub(crate) fn run<T>(
        &self,
        scope: Scope<'_, '_>,
        work: impl FnOnce(&mut Env<'_, '_, '_>) -> Outcome<T>,
    ) -> Result<T> {
        let outer = outer_budget();
        let budget = match (outer, &scope) {
            (Some(outer), _) => Budget { depth: outer.depth.saturating_sub(HOOK_DEPTH), ..outer },
            (None, Scope::Snapshot(_) | Scope::Rules(_)) => Budget { steps: TEST_STEPS_MAX, ..Budget::FULL },
            (None, _) => Budget::FULL,
        };
        if let (None, Some(ctx)) = (outer, scope.region()) {
            ctx.check_steps(self.code)?;
        }
        if outer.is_none() {
            // That was the work of earlier handlers, or of the engine.
            scope.take_effort();
        }
        let is_logged = self.is_logged || matches!(scope, Scope::Service(_));
        let is_in_region = scope.region().is_some();
        let result = self.game.machines().with(|worker| {
            worker.enter(&self.game, scope, budget, |e| {
                let result = work(e);
                let result = e.finish(result);
                let steps = budget.steps - e.values.machine.budget().steps;
                charge_outer_budget(steps);
                if let (None, Some(ctx)) = (outer, e.host.scope.region()) {
                    ctx.charge_steps(self.code, steps);
                }
                result
            })
        });
        result.map_err(|stop| {
            // A hook's own trace is more useful than that of the handler that caused it.
            let inner = if stop.is_passed_on() { take_details(&stop.error) } else { None };
            if is_logged && matches!(stop.error, marchland::Error::Script(_)) {
                self.log(inner.clone().unwrap_or_else(|| stop.details()), is_in_region);
            }
            if self.is_logged && !is_in_region && matches!(stop.error, marchland::Error::Script(_)) {
                self.game.output.show_in_test(format!("{} has failed: {stop}", self.name));
            }
            if !matches!(stop.error, marchland::Error::Refused(_)) {
                add_details(&stop.error, inner.unwrap_or_else(|| stop.details()));
            }
            stop.error
        })
    }

    /// Like [`Handler::run`], for a function whose result must not depend on the handler that has caused it. Also
    /// returns the steps that it has taken.
    pub(crate) fn run_alone<T>(
        &self,
        scope: Scope<'_, '_>,
        steps: u64,
        work: impl FnOnce(&mut Env<'_, '_, '_>) -> Outcome<T>,
    ) -> (Result<T>, u64) {
        // That handler may have used most of the stack.
        with_outer_budget(Budget { steps, depth: DEPTH_MAX / 4, ..Budget::FULL }, || self.run(scope, work))
    }

    /// Calls the function from within [`Handler::run`].
    pub(crate) fn call_in(&self, e: &mut Env<'_, '_, '_>, arguments: impl Arguments) -> Outcome<Value> {
        let mut all = Fields::new();
        if let Some(class) = e.host.scope.class_name() {
            all.push(e.handle(class)?);
        }
        arguments.give_all(e, &mut all)?;
        e.call(self.callable, &all)
    }

    pub(crate) fn call<R: Argument>(&self, scope: Scope<'_, '_>, arguments: impl Arguments) -> Result<R> {
        self.run(scope, |e| {
            let result = self.call_in(e, arguments)?;
            R::take(e, result).map_err(|failure| failure.about(&format!("the result of {}", self.name)))
        })
    }

    /// For a hook that has no way to fail.
    pub(crate) fn call_or<R: Argument>(&self, scope: Scope<'_, '_>, arguments: impl Arguments, default: R) -> R {
        self.call(scope, arguments).unwrap_or_else(|error| {
            self.log(with_details(&error), true);
            default
        })
    }

    /// With `is_listed`, the console lists the failure, and its tick is kept.
    fn log(&self, cause: String, is_listed: bool) {
        let (name, failures) = (self.name, self.failures.clone());
        unless_repeated(move || match (failures.add(), is_listed) {
            (true, true) => {
                tracing::warn!(name: HANDLER_FAILED, target: "marchland_script", "{name} has failed: {cause}");
            }
            (true, false) => tracing::warn!(target: "marchland_service", "{name} has failed: {cause}"),
            (false, _) => {}
        });
    }

    pub(crate) fn on_region(self) -> impl Fn(&mut Ctx<'_>) -> Result + Send + Sync + 'static {
        move |ctx| self.call(Scope::Region(ctx), ())
    }

    pub(crate) fn on_entity(self) -> impl Fn(&mut Ctx<'_>, Entity) -> Result + Send + Sync + 'static {
        move |ctx, entity| self.call(Scope::Region(ctx), (entity,))
    }
}

fn name_of(function: &FunctionInfo<'_>) -> String {
    match function.name {
        "" => format!("a lambda of {RULES_FOLDER}/{}", function.path),
        name => format!("{RULES_FOLDER}/{}::{name}", function.path),
    }
}

impl Env<'_, '_, '_> {
    /// The type of a parameter, if that extends `Message`.
    pub(crate) fn class_of(&self, parameter: &Variable<'_>) -> Option<Arc<Class>> {
        if let Plain::Class(class) = parameter.ty.base { self.host.game.class(class).cloned() } else { None }
    }
}

/// Declares a parameter type for each signature.
macro_rules! signatures {
    ($($name:ident: $signature:literal;)*) => {$(
        pub(crate) struct $name(pub(crate) $crate::handler::Handler);

        impl $crate::api::Argument for $name {
            const SIGNATURE: &str = $signature;

            fn name() -> String {
                "Callable".into()
            }

            fn take(
                e: &mut $crate::run::Env<'_, '_, '_>,
                value: marchland_gdscript::Value,
            ) -> $crate::run::Outcome<Self> {
                $crate::handler::Handler::new(e, value, $signature).map(Self)
            }
        }
    )*};
}

pub(crate) use signatures;

signatures! {
    OnRegion: "func(ctx: Ctx)";
    OnEntity: "func(ctx: Ctx, entity: Entity)";
}
