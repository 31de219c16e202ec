//! Checks statements.

use super::{Checker, Typed};
use crate::diagnostic::{Checked, Problem};
use crate::library;
use crate::syntax::ast::{Block, Branch, Expression, Form, Name, Pattern, Statement, Variable};
use crate::tree::{Node, NodeId, Slot};
use crate::types::{Kind, Plain, Type};

pub(super) fn always_returns(block: &Block<'_>) -> bool {
    let takes_all = |it: &Branch<'_>| {
        it.guard.is_none() && it.patterns.iter().any(|it| matches!(it, Pattern::Any | Pattern::Bind(_)))
    };
    block.iter().any(|(_, statement)| match statement {
        Statement::If(branches, otherwise) => {
            branches.iter().map(|(_, body)| body).chain([otherwise]).all(always_returns)
        }
        Statement::Match(_, branches) => {
            branches.iter().any(takes_all) && branches.iter().all(|it| always_returns(&it.body))
        }
        other => matches!(other, Statement::Return(_)),
    })
}

impl<'a> Checker<'a> {
    pub(super) fn block(&mut self, block: &'a Block<'a>) -> Checked<NodeId> {
        self.scoped(|this| {
            let mut nodes = Vec::new();
            for (span, statement) in block {
                let is_breakpoint = matches!(statement, Statement::Breakpoint);
                let check = |this: &mut Self| this.stopping_at(*span, is_breakpoint, |this| this.statement(statement));
                nodes.push(this.at(*span, check)?);
            }
            Ok(this.sequence(nodes))
        })
    }

    fn statement(&mut self, statement: &'a Statement<'a>) -> Checked<NodeId> {
        let node = match statement {
            Statement::Expression(expression) => return self.expression(Type::ANY, expression).map(|it| it.node),
            Statement::Assign(target, operator, value) => return self.assignment(target, *operator, value),
            Statement::Match(subject, branches) => return self.matching(subject, branches),
            Statement::Variable(variable) => self.local_variable(variable),
            Statement::Constant(it) => {
                self.constant_declaration(it).and_then(|value| self.bind(it.name, value)).map(|()| Node::Null)
            }
            Statement::If(branches, otherwise) => self.branches(branches, otherwise),
            Statement::While(condition, body) => {
                self.condition(condition).and_then(|test| Ok(Node::While([test, self.loop_body(body)?])))
            }
            Statement::For(variable, over, body) => self.scoped(|this| this.for_loop(variable, over, body)),
            Statement::Return(value) => self.result(value.as_ref()).map(Node::Return),
            Statement::Assert(arguments) => self.assertion(arguments),
            Statement::Break | Statement::Continue if !self.scope.is_in_loop => {
                self.refuse(Problem::Expected("a loop around this"))
            }
            Statement::Break => Ok(Node::Break),
            Statement::Continue => Ok(Node::Continue),
            Statement::Pass | Statement::Breakpoint => Ok(Node::Null),
        };
        node.map(|node| self.push(node))
    }

    fn local_variable(&mut self, variable: &'a Variable<'a>) -> Checked<Node> {
        let (ty, value) = self.variable(variable)?;
        let slot = self.new_slot()?;
        self.declare(variable.name, slot, ty)?;
        Ok(Node::SetLocal(slot, value.map_or_else(|| self.push(Node::Zero(ty.into())), |value| value.node)))
    }

    fn branches(&mut self, branches: &'a [(Expression<'a>, Block<'a>)], otherwise: &'a Block<'a>) -> Checked<Node> {
        let mut nodes = Vec::new();
        for (condition, body) in branches {
            nodes.extend([self.condition(condition)?, self.block(body)?]);
        }
        nodes.extend((!otherwise.is_empty()).then(|| self.block(otherwise)).transpose()?);
        Ok(Node::If(nodes.into()))
    }

    fn result(&mut self, value: Option<&'a Expression<'a>>) -> Checked<NodeId> {
        let ty = self.scope.function.map_or(Type::ANY, |id| self.program.tree[id].returns);
        let Some(value) = value else { return self.check_fit(ty, Kind::Nil.into()).map(|()| self.push(Node::Null)) };
        let is_call = matches!(*value.form, Form::Call(..));
        self.span.ensure(is_call || !ty.is(Kind::Nil), "a void function cannot return a value")?;
        let value = self.expression(ty, value)?;
        if ty.is(Kind::Nil) {
            let null = self.push(Node::Null);
            return self.check_fit(ty, value.ty).map(|()| self.sequence(vec![value.node, null]));
        }
        self.convert(ty, value).map(|it| it.node)
    }

    fn assertion(&mut self, arguments: &'a [Expression<'a>]) -> Checked<Node> {
        let [condition, message] = match arguments {
            [condition] => [self.value(condition)?, self.text("")?],
            [condition, message] => [self.value(condition)?, self.fitting(Kind::String.into(), message)?],
            _ => return self.refuse(Problem::Expected("a condition and an optional message")),
        };
        // Godot evaluates the message even if the condition holds.
        let mut steps = Vec::new();
        let [condition, message] = [self.operand(&mut steps, condition)?, self.operand(&mut steps, message)?];
        let either = [condition.node, self.push(Node::FailAssertion(message.node))];
        steps.push(self.push(Node::Any(either.into())));
        Ok(Node::Block(steps.into()))
    }

    fn loop_body(&mut self, body: &'a Block<'a>) -> Checked<NodeId> {
        let outer = std::mem::replace(&mut self.scope.is_in_loop, true);
        let node = self.block(body);
        self.scope.is_in_loop = outer;
        node
    }

    fn for_loop(&mut self, variable: &'a Variable<'a>, over: &'a Expression<'a>, body: &'a Block<'a>) -> Checked<Node> {
        let slot = self.new_slot()?;
        if let Form::Call(callee, arguments) = &*over.form
            && let Form::Name(Name { text: "range", .. }) = *callee.form
        {
            let (mut steps, [start, end, step]) = self.range(arguments)?;
            let body = self.turn(variable, slot, Kind::Int.into(), body)?;
            steps.push(self.push(Node::ForRange(slot, [start, end, step, body])));
            return Ok(Node::Block(steps.into()));
        }
        let declared = self.declared_type(variable)?.base;
        let expected = if let Form::Dictionary(_) = *over.form {
            Type { key: declared, ..Kind::Dictionary.into() }
        } else {
            Type::array_of(declared)
        };
        let over = self.hinted(expected, over)?;
        let item = self.item_type(over)?;
        Ok(Node::For(slot, [over.node, self.turn(variable, slot, item, body)?]))
    }

    /// The steps that come first, and the start, the end and the step.
    fn range(&mut self, arguments: &'a [Expression<'a>]) -> Checked<(Vec<NodeId>, [NodeId; 3])> {
        let mut steps = Vec::new();
        let mut range = [0, 0, 1].map(|int| self.push(Node::Int(int)));
        let arguments =
            self.arguments("range", &library::find(None, "range").expect("it is built in").into(), arguments)?;
        for (part, argument) in range.iter_mut().skip((arguments.len() == 1).into()).zip(arguments) {
            *part = self.operand(&mut steps, argument).and_then(|it| self.convert(Kind::Int.into(), it))?.node;
        }
        Ok((steps, range))
    }

    fn item_type(&mut self, over: Typed) -> Checked<Type> {
        Ok(match over.ty.kind() {
            None => Type::ANY,
            Some(Kind::Object) => self.method_result(over, Name { text: "_iter_get", span: self.span })?,
            Some(kind @ (Kind::Int | Kind::Float | Kind::String)) => kind.into(),
            Some(Kind::Dictionary) => over.ty.key.into(),
            Some(kind) if kind.is_list() => kind.element().map_or(over.ty.item, Plain::Of).into(),
            Some(_) => return self.mismatch(Kind::Array.into(), over.ty),
        })
    }

    /// One turn of a loop, which first converts its variable.
    fn turn(&mut self, variable: &'a Variable<'a>, slot: Slot, item: Type, body: &'a Block<'a>) -> Checked<NodeId> {
        let ty = if variable.ty.is_some() { self.declared_type(variable)? } else { item };
        let item = self.typed(Node::Local(slot), item);
        let converted = self.convert(ty, item)?.node;
        let mut steps = Vec::from_iter((converted != item.node).then(|| self.push(Node::SetLocal(slot, converted))));
        self.declare(variable.name, slot, ty)?;
        steps.push(self.loop_body(body)?);
        Ok(self.sequence(steps))
    }
}
