//! Runs a game's own tests: the functions whose names start with `test_`.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, PoisonError};

use marchland::dynamic::TypeInfo;
use marchland::testing::{Pending, Refused, TestWorld};
use marchland::{BEHAVIOUR, Bytes, Entity, Error, Rules};
use marchland_gdscript::{Budget, ClassId, Value};

use crate::game::Game;
use crate::limits::TEST_STEPS_MAX;
use crate::mistake::Mistakes;
use crate::output::{Output, TestOutput};
use crate::pack::{Pack, RULES_FOLDER};
use crate::run::{Env, Outcome, Scope, misuse};

/// The tests of a game.
pub struct Tests {
    game: Arc<Game>,
    trial: Trial,
}

/// One of them.
#[derive(Clone, Debug)]
pub struct Test {
    /// Like `rules/well.gd::test_a_well_refills`.
    pub name: String,
    class: ClassId,
    function: String,
}

/// How a test has ended.
#[derive(Debug)]
pub struct TestOutcome {
    /// What it and the handlers have printed.
    pub printed: Vec<String>,
    /// Why it has failed, with its stack trace.
    pub failure: Option<String>,
}

/// Makes the tests' worlds. Building the rules and creating a world take time in proportion to the whole game, so both
/// are done once, and each test gets a copy.
struct Worlds {
    output: TestOutput,
    rules: Arc<Rules>,
    /// By their grids, each with the lines that its creation has printed.
    new: BTreeMap<[u32; 2], (TestWorld, Vec<String>)>,
}

impl Worlds {
    fn create(&mut self, columns: u32, rows: u32) -> Box<TestWorld> {
        let output = || self.output.lock().unwrap_or_else(PoisonError::into_inner);
        let (world, printed) = self.new.entry([columns, rows]).or_insert_with(|| {
            let earlier_lines = output().len();
            let world = TestWorld::with_rules(self.rules.clone(), columns, rows, BEHAVIOUR);
            (world, output().split_off(earlier_lines))
        });
        output().extend_from_slice(printed);
        world.copy_for_scripts().into()
    }
}

/// The running test. Its world is made on first use, so that the test can choose its grid.
pub(crate) struct Trial {
    worlds: Worlds,
    world: Option<Box<TestWorld>>,
    /// Those that the test has begun, each with the type of its reply.
    calls: Vec<(TypeInfo, Begun)>,
}

enum Begun {
    Waiting(Pending),
    Answered(Result<Bytes, Refused>),
}

impl Trial {
    pub(crate) fn world(&mut self) -> &mut TestWorld {
        self.world.get_or_insert_with(|| self.worlds.create(1, 1))
    }

    pub(crate) fn existing_world(&self) -> Option<&TestWorld> {
        self.world.as_deref()
    }

    pub(crate) fn use_grid(&mut self, columns: u32, rows: u32) -> Outcome<()> {
        if self.world.is_some() {
            return misuse("`use_grid` must come before all other uses of the world");
        }
        self.world = Some(self.worlds.create(columns, rows));
        Ok(())
    }

    /// Returns the call's number, from 1.
    pub(crate) fn add_call(&mut self, pending: Pending, reply_type: TypeInfo) -> u64 {
        self.calls.push((reply_type, Begun::Waiting(pending)));
        self.calls.len() as u64
    }

    /// Runs ticks until a call has its reply.
    pub(crate) fn finish_call(&mut self, number: u64) -> Outcome<(TypeInfo, Result<Bytes, Refused>)> {
        let call = number.checked_sub(1).and_then(|at| self.calls.get_mut(usize::try_from(at).ok()?));
        let (Some((reply_type, call)), Some(world)) = (call, &mut self.world) else {
            return misuse(format!("{number} is not a result of `begin`"));
        };
        let outcome = match call {
            Begun::Waiting(pending) => world.await_reply(pending),
            Begun::Answered(outcome) => outcome.clone(),
        };
        *call = Begun::Answered(outcome.clone());
        Ok((reply_type.clone(), outcome))
    }
}

impl Tests {
    /// Loads a game.
    ///
    /// # Errors
    /// Those of [`Pack::rules`].
    pub fn new(pack: &Pack) -> Result<Self, Mistakes> {
        let output = TestOutput::default();
        let rules = TestWorld::adopt_rules(pack.rules_with(Output::Test(output.clone()))?);
        let game = rules.settings::<Arc<Game>>().next().expect("the rules of a pack have its game").clone();
        let worlds = Worlds { output, rules, new: BTreeMap::new() };
        Ok(Self { game, trial: Trial { worlds, world: None, calls: Vec::new() } })
    }

    /// The game's rules.
    #[must_use]
    pub fn rules(&self) -> &Rules {
        &self.trial.worlds.rules
    }

    /// In the order of their files and lines.
    #[must_use]
    pub fn list(&self) -> Vec<Test> {
        let program = &self.game.program;
        let of = |class| {
            let names = program.methods(class).into_iter().filter(|name| name.starts_with("test_"));
            let path = program.class(class).path;
            names.map(move |it| Test { name: format!("{RULES_FOLDER}/{path}::{it}"), class, function: it.to_owned() })
        };
        self.game.own_classes().filter(|class| program.is_file(*class)).flat_map(of).collect()
    }

    /// Runs a test in a new world. The world reports its failures by panics, which this catches.
    #[must_use]
    pub fn run(&mut self, test: &Test) -> TestOutcome {
        let budget = Budget { steps: TEST_STEPS_MAX, ..Budget::FULL };
        let result = self.game.machines().with(|worker| {
            worker.run(&self.game, Scope::Test(&mut self.trial), budget, |e| {
                let script = e.instance(test.class)?;
                let function = e.values.member(script, &test.function)?;
                let takes_world = e.values.function(function).is_some_and(|it| !it.parameters.is_empty());
                let world = e.handle("TestWorld")?;
                e.call(function, &[world][..takes_world.into()])
            })
        });
        self.trial.world = None;
        self.trial.calls.clear();
        let output = &self.trial.worlds.output;
        let printed = std::mem::take(&mut *output.lock().unwrap_or_else(PoisonError::into_inner));
        TestOutcome { printed, failure: result.err().map(|stop| stop.details()) }
    }
}

impl Env<'_, '_, '_> {
    /// Turns a panic of the test's world into a failure with the script's stack trace.
    pub(crate) fn catching_panics(&mut self, work: impl FnOnce(&mut Self) -> Outcome<Value>) -> Outcome<Value> {
        // The test's lines come before those of the handlers that it causes.
        self.print_all();
        catch_unwind(AssertUnwindSafe(|| work(self))).unwrap_or_else(|panic| {
            let text = panic.downcast_ref::<String>().map(String::as_str).or(panic.downcast_ref::<&str>().copied());
            misuse(text.unwrap_or("the world has failed"))
        })
    }

    /// Each replica runs the callable in a copy of the test's machine, and the test continues with one of the copies.
    pub(crate) fn run_in_world(&mut self, near: Entity, callable: Value) -> Outcome<Value> {
        let game = self.host.game.this.upgrade().expect("the game is running");
        let progress = self.values.machine.progress();
        let ids = self.host.session.ids.clone();
        let budget = self.values.machine.budget();
        let (progress, ids, value) = self.world()?.run(near, move |ctx| {
            let result = game.machines().with(|worker| {
                worker.machine.resume(progress.clone());
                worker.session.ids.clone_from(&ids);
                let result =
                    worker.run(&game, Scope::Region(ctx), Budget { steps: Budget::FULL.steps, ..budget }, |e| {
                        let ctx = e.handle("Ctx")?;
                        e.call(callable, &[ctx])
                    });
                result.map(|value| (worker.machine.progress(), worker.session.ids.clone(), value))
            });
            match result {
                Ok(ending) => Ok(ending),
                Err(stop)
                    if !matches!(
                        stop.error,
                        Error::Refused(_) | Error::Invalid(_) | Error::Remote(_) | Error::NotLoaded
                    ) =>
                {
                    Err(Error::Refused(stop.details().into()))
                }
                Err(stop) => Err(stop.error),
            }
        })?;
        self.values.machine.resume(progress);
        self.values.machine.set_budget(budget);
        self.host.session.ids = ids;
        Ok(value)
    }
}
