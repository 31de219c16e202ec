//! Signals. A resource is data that the server shares with clients, so it can declare and emit them.
//!
//! Nothing can connect to one here. As in Godot without listeners, `emit` therefore only evaluates its operands.

use super::advice::NO_LISTENERS;
use super::calls::{Arguments, Signature};
use super::classes::Resolved;
use super::{Checker, Typed};
use crate::diagnostic::{Checked, Problem};
use crate::syntax::ast::{Expression, Form, Name};
use crate::tree::{ClassId, Node};
use crate::types::Kind;

impl<'a> Checker<'a> {
    pub(super) fn add_signal(&mut self, class: ClassId, name: &'a str) {
        self.signals.insert(name);
        let name = self.program.intern(name);
        self.program.tree[class].signals.insert(name);
    }

    pub(super) fn check_signal(&self, class: ClassId) -> Checked<()> {
        if self.program.is_resource(class) {
            return Ok(());
        }
        let remedy = "only a class that extends `Resource` can declare one; call a function instead";
        self.span.advise(Problem::Unsupported("signal".into()), remedy)
    }

    pub(super) fn signal_as_value<T>(&self, name: Name<'_>) -> Checked<T> {
        name.span.advise(Problem::Invalid("a signal can only be emitted, with `.emit()`"), NO_LISTENERS)
    }

    pub(super) fn may_be_signal(&self, expression: &Expression<'_>) -> bool {
        matches!(&*expression.form, Form::Name(name) | Form::Member(_, name) if self.signals.contains(name.text))
    }

    /// Checks `callee.emit(arguments)`, which can also be a call of a script's own method.
    pub(super) fn emit(
        &mut self,
        callee: &'a Expression<'a>,
        emit: Name<'a>,
        arguments: Arguments<'a>,
    ) -> Checked<Typed> {
        let (owner, name) = match &*callee.form {
            Form::Member(owner, name) => (self.value(owner)?, *name),
            Form::Name(name)
                if self.local(name.text)?.is_none()
                    && matches!(self.find_member(self.scope.class, name.text)?, Some(Resolved::Signal)) =>
            {
                (self.this(), *name)
            }
            _ => return self.value(callee).and_then(|receiver| self.call_method(receiver, emit, arguments)),
        };
        let is_signal = match self.declared_member(owner, name)? {
            Some(member) => matches!(member, Resolved::Signal),
            None => owner.ty.kind().is_none_or(|kind| kind == Kind::Object) && !self.owners.contains_key(emit.text),
        };
        if !is_signal {
            return self.member(owner, name).and_then(|receiver| self.call_method(receiver, emit, arguments));
        }
        let mut operands = vec![self.text(name.text)?];
        operands.extend(self.arguments(emit.text, &Signature::UNKNOWN, arguments)?);
        operands.push(owner);
        let method = self.program.intern("emit_signal");
        self.operation(&operands, Kind::Nil.into(), &|nodes| Node::CallMethod(method, nodes))
    }
}
