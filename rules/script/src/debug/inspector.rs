//! The calls and variables of a script that waits for its debugger.

use std::ops::Range;

use marchland::{Bytes, Entity};
use marchland_gdscript::{Budget, Machine, Place, Type, Value, Values};

use super::{CALLS, Stack, WAITING, Waiting};
use crate::game::{Game, Id};
use crate::pack::RULES_FOLDER;
use crate::run::{Bridge, Env, Scope, Session};

/// The text of one variable. Its parts have the rest.
pub(super) const PREVIEW_BYTES: usize = 200;
/// Of the calls that `breakpoint` prints.
const REPORTED_CALLS_MAX: usize = 8;
const AXES: [&str; 3] = ["x", "y", "z"];
/// The machine of the innermost call.
pub(super) const RUNNING: usize = 0;

/// One of the running calls.
#[derive(Clone, Debug)]
pub struct Frame {
    /// Its name, or "a lambda".
    pub function: String,
    /// As in `res://`.
    pub path: String,
    /// From 1.
    pub line: u32,
    place: Place,
    /// `None` if its run waits for another one, and was not copied.
    machine: Option<usize>,
}

/// Stands for the parts of a value, or for a group of variables. It is never 0, and belongs to one [`Inspector`].
pub type Reference = usize;

/// A name with its value.
#[derive(Clone, Debug, Default)]
pub struct Variable {
    /// For an item, its index or its key.
    pub name: String,
    /// Shortened, on one line.
    pub value: String,
    /// That of the value, not the declared one.
    pub type_name: String,
    /// `None` if it has none.
    pub parts: Option<Reference>,
}

/// The index of a machine, a value in it, and the value's declared type, which tells an enum from an integer.
#[derive(Clone, Copy)]
pub(super) struct Held(pub(super) usize, pub(super) Value, pub(super) Type);

impl Held {
    pub(super) fn untyped(machine: usize, value: Value) -> Self {
        Self(machine, value, Type::default())
    }
}

#[derive(Clone, Copy)]
pub(super) enum Owner {
    /// The local variables of a call, with the index of its machine.
    Call(usize, Place),
    Value(Held),
}

/// A getter or a migration can fail.
pub(super) type Part = (String, Result<Held, String>);

/// What a run knows of entities. Asking costs it nothing.
pub(super) trait Entities {
    fn position(&self, entity: Entity) -> Option<[f32; 3]>;
    fn stored(&self, entity: Entity, code: u32) -> Option<Bytes>;
    /// The object of a component that the run has read. It can have changes that are not stored yet.
    fn live(&self, entity: Entity, code: u32) -> Option<Value>;
}

impl Entities for Bridge<'_, '_> {
    fn position(&self, entity: Entity) -> Option<[f32; 3]> {
        let Scope::Test(trial) = &self.scope else { return self.scope.region()?.world().position(entity) };
        let world = trial.existing_world()?;
        world.region_of(entity).map(|_| world.position_3d(entity).into())
    }

    fn stored(&self, entity: Entity, code: u32) -> Option<Bytes> {
        let Scope::Test(trial) = &self.scope else { return self.scope.region()?.world().encoded(entity, code) };
        trial.existing_world()?.get_encoded(entity, code)
    }

    fn live(&self, entity: Entity, code: u32) -> Option<Value> {
        self.session.live.object(entity, code)
    }
}

/// Reads copies of the machines, so getters and migrations can run.
pub struct Inspector<'a> {
    pub(super) game: &'a Game,
    entities: &'a dyn Entities,
    /// The running one, and those of the runs that have caused it.
    machines: Vec<Machine>,
    frames: Vec<Frame>,
    /// By their references, less 1.
    owners: Vec<Owner>,
}

impl<'a> Inspector<'a> {
    /// It has the calls from the index `first_call` on.
    pub(super) fn new(stack: &Stack<'a>, first_call: usize) -> Self {
        let Stack { game, entities, machine, outer_calls } = *stack;
        let mut inspector = Self { game, entities, machines: Vec::new(), frames: Vec::new(), owners: Vec::new() };
        let Some(machine) = machine else { return inspector };
        inspector.machines.push(machine.clone());
        let (mut machine, mut start_of_run) = (Some(RUNNING), outer_calls);
        for (at, call) in CALLS.with_borrow(Clone::clone).into_iter().enumerate().skip(first_call).rev() {
            if at < start_of_run {
                (machine, start_of_run) = inspector.add_waiting_run(at);
            }
            let location = call.program.location(call.place);
            inspector.frames.push(Frame {
                function: if location.function.is_empty() { "a lambda" } else { location.function }.to_owned(),
                path: location.path.to_owned(),
                line: location.line,
                place: call.place,
                machine,
            });
        }
        inspector
    }

    /// Returns the machine of the run that has a call, and the index of that run's first call.
    fn add_waiting_run(&mut self, call: usize) -> (Option<usize>, usize) {
        WAITING.with_borrow(|all| {
            let is_own = |run: &&Waiting| run.calls.contains(&call) && run.game.ptr_eq(&self.game.this);
            let Some(run) = all.iter().rfind(is_own) else { return (None, call) };
            let Some(progress) = run.progress.clone() else { return (None, run.calls.start) };
            let mut copy = self.game.machines().machine().clone();
            copy.resume(progress);
            self.machines.push(copy);
            (Some(self.machines.len() - 1), run.calls.start)
        })
    }

    /// The innermost call comes first.
    #[must_use]
    pub fn frames(&self) -> &[Frame] {
        &self.frames
    }

    /// The groups of variables that a call sees, with their titles.
    pub fn scopes(&mut self, frame: usize) -> Vec<(&'static str, Reference)> {
        let mut scopes = Vec::new();
        for (title, owner) in self.owners_of(frame) {
            if !matches!(owner, Owner::Value(held) if !self.has_parts(held)) {
                scopes.push((title, self.refer(owner)));
            }
        }
        scopes
    }

    /// In the order in which a name is looked up.
    pub(super) fn owners_of(&self, frame: usize) -> Vec<(&'static str, Owner)> {
        let Some(Frame { path, place, machine: Some(machine), .. }) = self.frames.get(frame) else { return Vec::new() };
        let mut owners = vec![("Locals", Owner::Call(*machine, *place))];
        let receiver = self.machines[*machine].receiver_at(*place);
        let file = self.game.program.script(path);
        if Some(receiver) != file {
            owners.push(("Members", Owner::Value(Held::untyped(*machine, receiver))));
        }
        owners.extend(file.map(|file| ("Constants", Owner::Value(Held::untyped(*machine, file)))));
        owners
    }

    pub(super) fn receiver(&self, frame: usize) -> Option<Held> {
        let Frame { place, machine, .. } = *self.frames.get(frame)?;
        machine.map(|machine| Held::untyped(machine, self.machines[machine].receiver_at(place)))
    }

    /// The number of items of an array or a dictionary. `None` for anything else.
    pub fn item_count(&mut self, reference: Reference) -> Option<usize> {
        let Owner::Value(held) = self.owner(reference)? else { return None };
        self.count(held)
    }

    /// Some of the variables of a scope, the items of a container, the fields of an object or the components of an
    /// entity. `None` if the reference is unknown.
    pub fn variables(&mut self, reference: Reference, range: Range<usize>) -> Option<Vec<Variable>> {
        let parts = self.parts(self.owner(reference)?, range);
        Some(parts.into_iter().map(|part| self.variable(part)).collect())
    }

    /// What `breakpoint` prints without a debugger.
    pub(super) fn report(&mut self) -> Vec<String> {
        let mut lines = Vec::new();
        for (at, frame) in self.frames.clone().into_iter().enumerate().take(REPORTED_CALLS_MAX) {
            let Frame { function, path, line, place, machine } = frame;
            let start = if at == 0 { "breakpoint in" } else { "called by" };
            lines.push(format!("{start} {function} ({RULES_FOLDER}/{path}:{line})"));
            let Some(machine) = machine else { continue };
            let receiver = self.receiver(at).filter(|it| matches!(it.1, Value::Object(..)) && self.has_parts(*it));
            let locals = self.parts(Owner::Call(machine, place), 0..usize::MAX);
            for part in receiver.map(|held| ("self".to_owned(), Ok(held))).into_iter().chain(locals) {
                let entity = match &part.1 {
                    Ok(held) if at == 0 => self.entity(*held),
                    _ => None,
                };
                lines.push(self.line("  ", part));
                for component in entity.map(|entity| self.components(entity)).unwrap_or_default() {
                    lines.push(self.line("    ", component));
                }
            }
        }
        if self.frames.len() > REPORTED_CALLS_MAX {
            lines.push(format!("called by {} more", self.frames.len() - REPORTED_CALLS_MAX));
        }
        lines
    }

    fn line(&mut self, indent: &str, part: Part) -> String {
        let Variable { name, value, .. } = self.variable(part);
        format!("{indent}{name} = {value}")
    }

    fn owner(&self, reference: Reference) -> Option<Owner> {
        self.owners.get(reference.checked_sub(1)?).copied()
    }

    fn refer(&mut self, owner: Owner) -> Reference {
        self.owners.push(owner);
        self.owners.len()
    }

    /// Each look gets new steps and memory, but only the stack that is left.
    pub(super) fn values(&mut self, machine: usize) -> Values<'_> {
        let depth = self.machines[RUNNING].budget().depth;
        let machine = &mut self.machines[machine];
        machine.set_budget(Budget { depth, ..Budget::FULL });
        Values::new(&self.game.program, machine)
    }

    pub(super) fn count(&mut self, Held(machine, value, _): Held) -> Option<usize> {
        let is_container = matches!(value, Value::Array(_) | Value::Packed(..) | Value::Dictionary(_));
        if is_container { self.values(machine).size(value).ok() } else { None }
    }

    fn has_parts(&mut self, held: Held) -> bool {
        let Held(machine, value, _) = held;
        self.count(held).is_some_and(|count| count > 0)
            || !axes(value).is_empty()
            || !self.values(machine).member_names(value).is_empty()
    }

    pub(super) fn preview(&mut self, Held(machine, value, ty): Held, max_bytes: usize) -> String {
        self.values(machine).preview_as(value, ty, max_bytes)
    }

    pub(super) fn variable(&mut self, (name, held): Part) -> Variable {
        let held = match held {
            Ok(held) => held,
            Err(error) => return Variable { name, value: format!("<{error}>"), ..Variable::default() },
        };
        let type_name = match held.1 {
            Value::Object(class, _) => self.game.program.class(class).name.to_owned(),
            other => other.kind().to_string(),
        };
        let parts = self.has_parts(held).then(|| self.refer(Owner::Value(held)));
        Variable { name, value: self.preview(held, PREVIEW_BYTES), type_name, parts }
    }

    pub(super) fn parts(&mut self, owner: Owner, range: Range<usize>) -> Vec<Part> {
        let all = match owner {
            Owner::Value(held) if self.count(held).is_some() => return self.items(held, range),
            Owner::Value(held) => {
                let components = self.entity(held).map(|entity| self.components(entity));
                [self.members(held), components.unwrap_or_default()].concat()
            }
            Owner::Call(machine, place) => {
                let values = self.values(machine);
                let locals = values.locals(place).into_iter();
                locals.map(|(name, value, ty)| (name.to_owned(), Ok(Held(machine, value, ty)))).collect()
            }
        };
        all.into_iter().take(range.end).skip(range.start).collect()
    }

    fn items(&mut self, Held(machine, container, ty): Held, range: Range<usize>) -> Vec<Part> {
        let held = |item| Ok(Held(machine, item, ty.item.into()));
        let mut values = self.values(machine);
        if let Ok(entries) = values.entries(container) {
            let page = entries.into_iter().take(range.end).skip(range.start);
            return page
                .map(|[key, item]| (values.preview_as(key, ty.key.into(), PREVIEW_BYTES), held(item)))
                .collect();
        }
        let page = values.items(container).unwrap_or_default().into_iter().enumerate().take(range.end);
        page.skip(range.start).map(|(at, item)| (at.to_string(), held(item))).collect()
    }

    fn members(&mut self, Held(machine, owner, _): Held) -> Vec<Part> {
        let axes = AXES.into_iter().zip(axes(owner));
        let mut parts = Vec::from_iter(axes.map(|(name, value)| (name.to_owned(), Ok(Held::untyped(machine, value)))));
        let names = Vec::from_iter(self.values(machine).member_names(owner).into_iter().map(str::to_owned));
        for name in names {
            let value = self.values(machine).member(owner, &name);
            let ty = self.values(machine).member_type(owner, &name);
            parts.push((name, value.map(|value| Held(machine, value, ty)).map_err(|fault| fault.error.to_string())));
        }
        parts
    }

    pub(super) fn entity(&mut self, Held(machine, value, _): Held) -> Option<Entity> {
        let is_entity = matches!(value, Value::Object(class, _) if self.game.api.id_of(class) == Some(Id::Entity));
        match self.values(machine).field(value, 0) {
            Ok(Value::Int(number)) if is_entity => Some(Entity(number as u64)),
            _ => None,
        }
    }

    /// With the entity's position. Only regions and tests have entities.
    pub(super) fn components(&mut self, entity: Entity) -> Vec<Part> {
        let Self { game, entities, .. } = *self;
        let position = entities.position(entity).map(|at| Held::untyped(RUNNING, Value::Vector3(at)));
        let mut parts = Vec::from_iter(position.map(|held| ("position".to_owned(), Ok(held))));
        for class in game.program.classes().filter_map(|id| game.class(id)).filter(|class| class.is_component()) {
            let Some(stored) = entities.stored(entity, class.ty.code) else { continue };
            let object = entities.live(entity, class.ty.code).map(Ok).unwrap_or_else(|| {
                let host = &mut Bridge { game, scope: Scope::None, session: &mut Session::default() };
                let e = &mut Env { values: self.values(RUNNING), host, this: Value::Null };
                e.decode(&class.layout, &stored).map_err(|failure| failure.to_string())
            });
            parts.push((class.layout.name.to_owned(), object.map(|object| Held::untyped(RUNNING, object))));
        }
        parts
    }
}

fn axes(vector: Value) -> Vec<Value> {
    match vector {
        Value::Vector2(parts) => parts.map(|it| Value::Float(it.into())).into(),
        Value::Vector3(parts) => parts.map(|it| Value::Float(it.into())).into(),
        Value::Vector2i(parts) => parts.map(|it| Value::Int(it.into())).into(),
        Value::Vector3i(parts) => parts.map(|it| Value::Int(it.into())).into(),
        _ => Vec::new(),
    }
}
