//! Shortcuts for one use of a name in a script. They give the results and the steps of the general lookups.

use std::sync::OnceLock;

use super::convert::Target;
use super::{Evaluator, Outcome, Overloads, Value, axis_named};
use crate::Program;
use crate::library::Arguments;
use crate::library::compounds::Part;
use crate::tree::{ClassId, FunctionId, Member, Symbol, Tree};
use crate::types::{Compound, KINDS, Kind};

/// Keeps the answer for the first key, because most places in a script see only one class.
struct FirstAnswer<K, T>(OnceLock<(K, T)>);

impl<K: Copy + PartialEq, T> FirstAnswer<K, T> {
    /// `None` for any other key.
    #[inline]
    fn get(&self, key: K, find: impl FnOnce() -> T) -> Option<&T> {
        let (first, answer) = self.0.get_or_init(|| (key, find()));
        (*first == key).then_some(answer)
    }
}

/// As in `receiver.name(arguments)`.
pub(super) struct MethodSite {
    name: Symbol,
    builtins: &'static Overloads,
    /// By the class, and whether the receiver is an instance of it.
    function: FirstAnswer<(ClassId, bool), Option<FunctionId>>,
}

impl MethodSite {
    pub(super) fn new(program: &Program, name: Symbol) -> Self {
        Self { name, builtins: program.overloads(name), function: FirstAnswer(OnceLock::new()) }
    }

    #[inline]
    pub(super) fn call(&self, e: &mut Evaluator<'_>, receiver: Value, arguments: &[Value]) -> Outcome {
        let key = match receiver {
            Value::Object(class, _) => (class, true),
            Value::Class(class) => (class, false),
            _ if let Some(builtin) = self.builtins.method_of(receiver.kind()) => {
                return e.call_builtin(builtin, receiver, arguments);
            }
            _ => return self.look_up(e, Arguments { this: receiver, values: arguments }),
        };
        let this = [receiver];
        match self.function.get(key, || e.method(this[0], self.name)) {
            Some(Some(id)) => e.call_function(*id, &this, arguments),
            Some(None) | None => self.look_up(e, Arguments { this: receiver, values: arguments }),
        }
    }

    /// It takes its own copy of the receiver, so that the caller's can stay in registers.
    #[inline(never)]
    fn look_up(&self, e: &mut Evaluator<'_>, arguments: Arguments<'_>) -> Outcome {
        e.call_method(arguments.this, self.name, arguments.values)
    }
}

/// As in `owner.name`.
pub(super) struct MemberSite {
    name: Symbol,
    axis: Option<usize>,
    /// By compound.
    parts: [Option<Part>; Compound::COUNT],
    field: FirstAnswer<ClassId, Option<PlainField>>,
}

/// A field without a getter or a setter.
struct PlainField {
    at: u32,
    target: Target,
}

impl PlainField {
    fn find(tree: &Tree, class: ClassId, name: Symbol) -> Option<Self> {
        let (class, Member::Field(at)) = tree.member(class, name)? else { return None };
        let field = &tree[class].fields[at as usize];
        let is_plain = field.getter.is_none() && field.setter.is_none();
        is_plain.then(|| Self { at: tree.first_field(class) + at, target: Target::new(field.ty) })
    }
}

impl MemberSite {
    pub(super) fn new(tree: &Tree, name: Symbol) -> Self {
        let mut parts = [None; Compound::COUNT];
        for (kind, ..) in KINDS {
            if let Kind::Compound(compound) = kind {
                parts[compound as usize] = Part::named(kind, &tree[name]);
            }
        }
        Self { name, axis: axis_named(Kind::Vector3, &tree[name]), parts, field: FirstAnswer(OnceLock::new()) }
    }

    #[inline]
    fn field(&self, tree: &Tree, class: ClassId) -> Option<&PlainField> {
        self.field.get(class, || PlainField::find(tree, class, self.name))?.as_ref()
    }

    #[inline]
    pub(super) fn read(&self, e: &mut Evaluator<'_>, owner: Value) -> Outcome {
        match owner {
            Value::Object(class, _) if let Some(field) = self.field(&e.program.tree, class) => e.field(owner, field.at),
            Value::Compound(compound, _) if let Some(part) = self.parts[compound as usize] => e.read_part(owner, part),
            _ if let Some(component) = self.axis.and_then(|axis| owner.component(axis)) => Ok(component),
            _ => e.member(owner, self.name),
        }
    }

    #[inline]
    pub(super) fn write(&self, e: &mut Evaluator<'_>, owner: Value, value: Value) -> Outcome {
        if let Value::Object(class, _) = owner
            && let Some(field) = self.field(&e.program.tree, class)
            && field.target.takes(value)
        {
            return e.set_field(owner, field.at, value);
        }
        e.set_member(owner, self.name, value)
    }
}
