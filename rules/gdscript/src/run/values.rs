//! How a host reads and makes values. Everything is charged to the machine's budget, as it is for a script.

use std::sync::Arc;

use super::heap::Savepoint;
use super::{Callable, Evaluator, Host, Machine, Outcome, Value};
use crate::tree::{ClassId, Member};
use crate::{Comparison, FunctionInfo, Kind, Program, Type};

/// Stands for any watcher, because a value has several.
pub const WATCHER_ALL: u32 = u32::MAX;

/// A machine with its program. Unlike [`Run`](super::Run), it needs a host only for calls.
pub struct Values<'a> {
    /// The program with which the machine was made.
    pub program: &'a Program,
    /// It has the values and the budget.
    pub machine: &'a mut Machine,
    silent: Silent,
}

struct Silent;

impl Host for Silent {
    fn print(&mut self, _: &str) {}
}

impl<'a> Values<'a> {
    /// `machine` must have been made with `program`.
    pub fn new(program: &'a Program, machine: &'a mut Machine) -> Self {
        debug_assert!(std::ptr::eq(program, &*machine.program));
        Self { program, machine, silent: Silent }
    }

    #[inline]
    fn evaluator(&mut self) -> Evaluator<'_> {
        Evaluator::new(self.program, self.machine, &mut self.silent)
    }

    #[inline]
    fn evaluator_for<'e>(&'e mut self, host: &'e mut dyn Host) -> Evaluator<'e> {
        let code = if host.is_observing() { self.program.observed_code() } else { &self.program.code };
        Evaluator { code, ..Evaluator::new(self.program, self.machine, host) }
    }

    /// Charges for the host's own work.
    #[inline]
    pub fn spend(&mut self, steps: usize) -> Outcome<()> {
        self.evaluator().spend(steps)
    }

    /// Calls a `Callable`.
    pub fn call(&mut self, host: &mut dyn Host, callable: Value, arguments: &[Value]) -> Outcome {
        self.evaluator_for(host).call(callable, arguments)
    }

    /// Like `receiver.name`.
    pub fn member(&mut self, receiver: Value, name: &str) -> Outcome {
        let symbol = self.program.symbol(name);
        let mut evaluator = self.evaluator();
        match symbol {
            Some(symbol) => evaluator.member(receiver, symbol),
            None => evaluator.no_member(receiver, name),
        }
    }

    /// A constant of a class or of its bases.
    #[must_use]
    pub fn constant(&self, class: ClassId, name: &str) -> Option<Value> {
        let (_, Member::Constant(id)) = self.program.tree.member(class, self.program.symbol(name)?)? else {
            return None;
        };
        self.machine.constants.get(id.at()).copied()
    }

    /// The function behind a callable. `None` for a built-in one, and after `unbind`.
    pub fn function(&mut self, mut callable: Value) -> Option<FunctionInfo<'a>> {
        let evaluator = self.evaluator();
        let mut bound = 0;
        let id = loop {
            match evaluator.callable(callable).ok()? {
                Callable::Method(receiver, name) => break evaluator.method(receiver, name)?,
                Callable::Lambda(id, _) => break id,
                Callable::Bound { inner, dropped: 0, added } => (callable, bound) = (inner, bound + added.len()),
                Callable::Bound { .. } | Callable::Named(..) | Callable::Null | Callable::Global(_) => return None,
            }
        };
        let mut function = self.program.function(id);
        function.parameters.truncate(function.parameters.len().checked_sub(bound)?);
        Some(function)
    }

    /// Makes a `String`.
    pub fn string(&mut self, text: &str) -> Outcome {
        self.evaluator().string(text)
    }

    /// The text of a `String` or a `StringName`.
    pub fn text(&mut self, value: Value) -> Outcome<Arc<str>> {
        self.evaluator().text(value)
    }

    /// What `str` gives.
    pub fn show(&mut self, value: Value) -> Outcome<String> {
        self.evaluator().show(value)
    }

    /// What `print` gives, which has the fields of objects. It takes the steps of [`Values::show`].
    pub fn show_with_fields(&mut self, value: Value) -> Outcome<String> {
        self.evaluator().show_with_fields(value)
    }

    /// About `max_bytes` of text for a person, with the fields of objects. It runs no script, and takes no steps.
    pub fn preview(&mut self, value: Value, max_bytes: usize) -> String {
        self.preview_as(value, Type::ANY, max_bytes)
    }

    /// The same for a value with a declared type, which gives the members of an enum their names.
    pub fn preview_as(&mut self, value: Value, declared: Type, max_bytes: usize) -> String {
        self.evaluator().preview(value, declared, max_bytes)
    }

    /// Whether `if` takes a value as true.
    pub fn is_true(&mut self, value: Value) -> bool {
        self.evaluator().is_true(value)
    }

    /// Like `a == b` or `a < b`.
    pub fn compare(&mut self, comparison: Comparison, a: Value, b: Value) -> Outcome<bool> {
        Ok(self.evaluator().binary(comparison.0, a, b)? == Value::Bool(true))
    }

    /// Converts a value as an assignment does.
    pub fn convert(&mut self, ty: Type, value: Value) -> Outcome {
        self.evaluator().convert(ty, value)
    }

    /// Makes a vector or a [`Compound`](crate::Compound). The components have the order of a resource file, in which a
    /// basis is written row by row.
    pub fn with_components(&mut self, kind: Kind, components: &[f64]) -> Outcome {
        self.evaluator().with_components(kind, components)
    }

    /// The reverse of [`Values::with_components`], without loss. All NaNs have the same bits.
    pub fn components(&mut self, value: Value) -> Outcome<Vec<f64>> {
        self.evaluator().components(value)
    }

    /// Makes a plain, typed or packed array.
    pub fn list(&mut self, ty: Type, items: Vec<Value>) -> Outcome {
        self.evaluator().list(ty, items)
    }

    /// The length of a text or a container. It takes no steps.
    pub fn size(&mut self, value: Value) -> Outcome<usize> {
        self.evaluator().size(value)
    }

    /// The items of an array.
    pub fn items(&mut self, array: Value) -> Outcome<Vec<Value>> {
        self.evaluator().items(array)
    }

    /// Makes a dictionary from keys and values.
    pub fn dictionary(&mut self, ty: Type, entries: &[[Value; 2]]) -> Outcome {
        self.spend(entries.len())?;
        self.evaluator().map(ty, entries)
    }

    /// The keys and values of a dictionary.
    pub fn entries(&mut self, dictionary: Value) -> Outcome<Vec<[Value; 2]>> {
        self.evaluator().entries(dictionary)
    }

    /// Makes an instance whose fields are all null. The host must set each to a value of its type.
    pub fn allocate(&mut self, class: ClassId) -> Outcome {
        self.evaluator().allocate(class)
    }

    /// Counts memory against the run's limit.
    pub fn reserve(&mut self, bytes: usize) -> Outcome<()> {
        self.evaluator().reserve(1, bytes)
    }

    /// Makes an instance with the initial values of its fields, but does not call `_init`.
    pub fn with_initial_values(&mut self, host: &mut dyn Host, class: ClassId) -> Outcome {
        self.evaluator_for(host).with_initial_values(class)
    }

    /// Reads a field without its getter. [`Program::fields`] has the indexes.
    #[inline]
    pub fn field(&mut self, object: Value, index: u32) -> Outcome {
        self.evaluator().field(object, index)
    }

    /// Writes a field without its setter, and without a conversion.
    #[inline]
    pub fn set_field(&mut self, object: Value, index: u32, value: Value) -> Outcome<()> {
        self.evaluator().set_field(object, index, value).map(drop)
    }

    /// Writes a field as a script's assignment does, through its setter.
    pub fn assign(&mut self, host: &mut dyn Host, object: Value, name: &str, value: Value) -> Outcome<()> {
        let symbol = self.program.symbol(name);
        let mut evaluator = self.evaluator_for(host);
        match symbol {
            Some(symbol) => evaluator.set_member(object, symbol, value).map(drop),
            None => evaluator.no_member(object, name),
        }
    }

    /// From now on, a write to this object, array or dictionary notifies `watcher`, which must not be 0. The values
    /// within it are not watched.
    pub fn watch(&mut self, value: Value, watcher: u32) {
        if let Some(own) = self.machine.heap.watcher_of(value) {
            *own = if [0, watcher].contains(own) { watcher } else { WATCHER_ALL };
        }
    }

    /// Starts to record writes to watched values, until [`Values::release_savepoint`] or [`Values::roll_back`].
    pub fn savepoint(&mut self) {
        self.machine.heap.savepoints.push(Savepoint::default());
    }

    /// Keeps the writes since the last savepoint.
    pub fn release_savepoint(&mut self) {
        self.machine.heap.release_savepoint();
    }

    /// Undoes the writes to watched values since the last savepoint, without notifying their watchers.
    pub fn roll_back(&mut self) {
        self.machine.heap.roll_back();
    }

    /// Whether a value is an object or a container that can be changed.
    pub fn is_writable(&mut self, value: Value) -> bool {
        match value {
            Value::Array(_) | Value::Packed(..) => self.evaluator().array(value).is_ok_and(|it| !it.is_read_only),
            Value::Dictionary(_) => self.evaluator().dictionary(value).is_ok_and(|it| !it.is_read_only),
            _ => self.machine.heap.watcher_of(value).is_some(),
        }
    }

    /// Replaces the items of an array, without a conversion.
    pub fn set_items(&mut self, array: Value, items: Vec<Value>) -> Outcome<()> {
        self.evaluator().array_mut(array).map(|array| array.items = items)
    }

    /// The value of a key in a dictionary.
    pub fn entry(&mut self, dictionary: Value, key: Value) -> Outcome<Option<Value>> {
        Ok(self.evaluator().find_entry(dictionary, key)?.map(|(_, value)| value))
    }

    /// Replaces the entries of a dictionary.
    pub fn set_entries(&mut self, dictionary: Value, entries: &[[Value; 2]]) -> Outcome<()> {
        let mut evaluator = self.evaluator();
        evaluator.dictionary_mut(dictionary)?.entries.clear();
        entries.iter().try_for_each(|[key, value]| evaluator.insert(dictionary, *key, *value))
    }

    /// The watchers that were notified since the last call, with repetitions.
    pub fn take_notified(&mut self) -> Vec<u32> {
        std::mem::take(&mut self.machine.heap.notified)
    }
}
