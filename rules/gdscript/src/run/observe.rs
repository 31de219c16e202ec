//! Tells a host of each call and statement, for a debugger.
//!
//! An [observing](super::Host::is_observing) host runs a second linked form of the program, which has hooks around its
//! statements and takes the same steps. The normal form has no check for a debugger.

use std::collections::BTreeMap;

use super::link::{Code, link};
use super::{Fault, Machine, Value, Values};
use crate::debug_info::Statement;
use crate::tree::{Member, NodeId, Slot};
use crate::{Program, Type};

/// A statement within a running call.
#[derive(Clone, Copy, Debug)]
pub struct Place {
    statement: usize,
    /// Where the call's slots start on its machine's stack.
    frame: usize,
}

/// See [`Host::observe`](super::Host::observe).
#[derive(Clone, Copy, Debug)]
pub enum Event<'a> {
    /// A function of a script has got its arguments. The place is its first statement.
    Call(Place),
    /// The innermost call is about to run a statement.
    Statement(Place),
    /// The innermost call ends, perhaps with a fault. It still has its variables.
    Return(Option<&'a Fault>),
}

/// Describes a [`Place`].
#[derive(Clone, Copy, Debug)]
pub struct Location<'a> {
    /// It may be empty for a lambda.
    pub function: &'a str,
    /// Of its file.
    pub path: &'a str,
    /// From 1.
    pub line: u32,
    /// Whether the statement is `breakpoint`.
    pub is_breakpoint: bool,
}

impl Program {
    fn statement(&self, place: Place) -> &Statement {
        &self.tree.debug.statements[place.statement]
    }

    /// Describes a place in this program.
    #[must_use]
    pub fn location(&self, place: Place) -> Location<'_> {
        let Statement { function, line, is_breakpoint, .. } = *self.statement(place);
        let tree = &self.tree;
        Location { function: &tree[tree[function].name], path: tree.path_of(function), line, is_breakpoint }
    }

    /// Whether a call that moves between two places only advances within one line, as in `if done: return`.
    #[must_use]
    pub fn stays_in_line(&self, from: Place, to: Place) -> bool {
        from.statement < to.statement && self.statement(from).line == self.statement(to).line
    }

    pub(super) fn observed_code(&self) -> &[Code] {
        self.observed_code.get_or_init(|| {
            let tree = &self.tree;
            let statements = tree.debug.statements.iter().enumerate();
            let statements = statements.filter_map(|(at, it)| Some((at, it.node?, tree[it.function].body)));
            let by_node = BTreeMap::from_iter(statements.clone().map(|(at, node, _)| (node, at)));
            let first_by_body = BTreeMap::from_iter(statements.rev().map(|(at, _, body)| (body, at)));
            let hooked = (0..tree.nodes.len() as u32).map(NodeId).map(|id| {
                let mut code = link(self, id);
                if let Some(&statement) = by_node.get(&id) {
                    code = as_statement(code, statement);
                }
                if let Some(&first) = first_by_body.get(&id) {
                    code = as_body(code, first);
                }
                code
            });
            hooked.collect()
        })
    }
}

fn as_statement(code: Code, statement: usize) -> Code {
    Box::new(move |e| {
        e.host.observe(e.machine, Event::Statement(Place { statement, frame: e.frame }));
        code(e)
    })
}

fn as_body(code: Code, statement: usize) -> Code {
    Box::new(move |e| {
        e.host.observe(e.machine, Event::Call(Place { statement, frame: e.frame }));
        let outcome = code(e);
        e.host.observe(e.machine, Event::Return(outcome.as_ref().err().map(|fault| &**fault)));
        outcome
    })
}

impl Machine {
    fn slot_at(&self, place: Place, slot: Slot) -> Value {
        self.stack.get(place.frame + usize::from(slot.0)).copied().unwrap_or_default()
    }

    /// The `self` of a running call. In a static function, it can be the class.
    #[must_use]
    pub fn receiver_at(&self, place: Place) -> Value {
        self.slot_at(place, Slot::SELF)
    }
}

impl<'a> Values<'a> {
    /// The parameters, variables and captured variables that a running call sees, with their declared types.
    #[must_use]
    pub fn locals(&self, place: Place) -> Vec<(&'a str, Value, Type)> {
        let program = self.program;
        let tree = &program.tree;
        let Statement { function, local, .. } = *program.statement(place);
        let newest_first = std::iter::successors(local, |at| tree.debug.locals[*at].previous);
        let own = Vec::from_iter(newest_first.map(|at| &tree.debug.locals[at]));
        let own = own.into_iter().rev().map(|local| ((&local.name, &local.slot), local.ty));
        let captured = tree.debug.captures.get(&function).into_iter().flatten().zip(&tree[function].captures);
        let types = tree.debug.capture_types.get(&function).into_iter().flatten().copied();
        let all = own.chain(captured.zip(types.chain(std::iter::repeat(Type::ANY))));
        all.map(|((name, slot), ty)| (name.as_str(), self.machine.slot_at(place, *slot), ty)).collect()
    }

    /// The declared type of one of the [members](Values::member_names). A constant has none.
    #[must_use]
    pub fn member_type(&self, owner: Value, name: &str) -> Type {
        let (Value::Object(class, _) | Value::Class(class)) = owner else { return Type::ANY };
        let tree = &self.program.tree;
        let mut all = tree.lineage(class).flat_map(|class| tree[class].fields.iter().chain(&tree[class].statics));
        all.find(|field| tree[field.name] == name).map_or(Type::ANY, |field| field.ty)
    }

    /// The names of an object's fields, or of a class's static variables and constants, for [`Values::member`].
    #[must_use]
    pub fn member_names(&self, value: Value) -> Vec<&'a str> {
        let program = self.program;
        let tree = &program.tree;
        match value {
            Value::Object(class, _) => {
                let is_engine = program.is_engine(class);
                let fields = program.fields(class).into_iter().map(|field| field.name);
                fields.filter(|name| !is_engine || !name.starts_with('_')).collect()
            }
            Value::Class(class) => {
                let is_shown = |member: &Member| match member {
                    Member::Static(_) => true,
                    Member::Constant(id) => !matches!(self.machine.constants.get(id.at()), Some(Value::Class(_))),
                    Member::Field(_) | Member::Function(_) => false,
                };
                let members = tree[class].members.iter().filter(|(_, member)| is_shown(member));
                members.map(|(name, _)| tree[*name].as_str()).collect()
            }
            _ => Vec::new(),
        }
    }
}
