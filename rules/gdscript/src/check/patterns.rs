//! Turns `match` into conditions.

use super::{Checker, Typed};
use crate::diagnostic::Checked;
use crate::run::Value;
use crate::syntax::ast::{Branch, Expression, Form, Pattern};
use crate::tree::{Binary, Node, NodeId};
use crate::types::{Kind, Type};

impl<'a> Checker<'a> {
    pub(super) fn matching(&mut self, subject: &'a Expression<'a>, branches: &'a [Branch<'a>]) -> Checked<NodeId> {
        let mut steps = Vec::new();
        let subject = self.value(subject).and_then(|subject| self.store(&mut steps, subject))?;
        let mut arms = Vec::new();
        for branch in branches {
            arms.extend(self.scoped(|this| Ok([this.branch_test(subject, branch)?, this.block(&branch.body)?]))?);
        }
        steps.push(self.push(Node::If(arms.into())));
        Ok(self.sequence(steps))
    }

    fn branch_test(&mut self, subject: Typed, branch: &'a Branch<'a>) -> Checked<NodeId> {
        let variables = self.scope.declared.len();
        let tests: Box<[_]> = branch.patterns.iter().map(|it| self.pattern(subject, it)).collect::<Checked<_>>()?;
        let binds = self.scope.declared.len() > variables;
        self.span.ensure(!binds || tests.len() == 1, "a branch with several patterns cannot bind a variable")?;
        let test = if let [only] = *tests { only } else { self.push(Node::Any(tests)) };
        let Some(guard) = &branch.guard else { return Ok(test) };
        self.condition(guard).map(|guard| self.push(Node::All([test, guard].into())))
    }

    fn pattern(&mut self, subject: Typed, pattern: &'a Pattern<'a>) -> Checked<NodeId> {
        let node = match pattern {
            Pattern::Any => Node::Bool(true),
            Pattern::Bind(name) => {
                let slot = self.new_slot()?;
                self.declare(*name, slot, subject.ty)?;
                Node::Block([self.push(Node::SetLocal(slot, subject.node)), self.push(Node::Bool(true))].into())
            }
            Pattern::Value(expression) => {
                let value = self.value(expression)?;
                let is_simple = value.value.is_some() || matches!(*expression.form, Form::Name(_) | Form::Member(..));
                expression.span.ensure(is_simple, "a pattern must be a constant, a variable or a member")?;
                Node::Binary(Binary::Matches, [subject.node, value.node])
            }
            Pattern::Container { is_array, is_open, entries } => {
                let ty = Type::from(if *is_array { Kind::Array } else { Kind::Dictionary });
                let len = self.program.intern("len");
                let sizes = [Node::CallGlobal(len, [subject.node].into()), Node::Int(entries.len() as i64)]
                    .map(|it| self.push(it));
                let fits = Node::Binary(if *is_open { Binary::GreaterOrEqual } else { Binary::Equal }, sizes);
                let mut tests = vec![self.push(Node::Is(ty.into(), subject.node)), self.push(fits)];
                for (at, (key, inner)) in (0..).zip(entries) {
                    let key =
                        if let Some(key) = key { self.constant(Type::ANY, key)? } else { self.scalar(Value::Int(at)) };
                    tests.extend((!is_array).then(|| self.push(Node::Binary(Binary::In, [key.node, subject.node]))));
                    let part = self.typed(Node::Index([subject.node, key.node]), Type::ANY);
                    tests.push(self.at(self.span, |this| this.pattern(part, inner))?);
                }
                Node::All(tests.into())
            }
        };
        Ok(self.push(node))
    }
}
