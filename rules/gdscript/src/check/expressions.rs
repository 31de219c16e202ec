//! Checks expressions other than names and calls.

use super::{Checker, Typed};
use crate::diagnostic::{Checked, Problem};
use crate::run::Value;
use crate::syntax::ast::{Expression, Form, TypeName};
use crate::tree::{Binary, Node, NodeId, Unary};
use crate::types::{Kind, Plain, Type};

impl<'a> Checker<'a> {
    pub(super) fn value(&mut self, expression: &'a Expression<'a>) -> Checked<Typed> {
        self.hinted(Type::ANY, expression)
    }

    /// A literal container takes the type that is expected of it.
    pub(super) fn hinted(&mut self, expected: Type, expression: &'a Expression<'a>) -> Checked<Typed> {
        let value = self.expression(expected, expression)?;
        let is_void = value.ty.is(Kind::Nil) && matches!(*expression.form, Form::Call(..));
        expression.span.ensure(!is_void, "this function returns no value").map(|()| value)
    }

    pub(super) fn expression(&mut self, expected: Type, expression: &'a Expression<'a>) -> Checked<Typed> {
        self.at(expression.span, |this| match &*expression.form {
            Form::Null => Ok(this.scalar(Value::Null)),
            Form::Bool(it) => Ok(this.scalar(Value::Bool(*it))),
            Form::Int(it) => Ok(this.scalar(Value::Int(*it))),
            Form::Float(it) => Ok(this.scalar(Value::Float(*it))),
            Form::String(text) => this.text(text),
            Form::StringName(text) => this.text(text).and_then(|text| this.convert(Kind::StringName.into(), text)),
            Form::Name(name) => this.name(*name),
            Form::This if this.scope.has_self => Ok(this.this()),
            Form::This => this.refuse(Problem::NotStatic("self".into())),
            Form::Super => this.refuse(Problem::Expected("a call after `super`")),
            Form::Array(items) => this.container(Kind::Array, expected, items),
            Form::Dictionary(entries) => this.container(Kind::Dictionary, expected, entries),
            Form::Lambda(function) => this.lambda(function),
            Form::Member(owner, name)
                if let Form::Member(vector, inner) = &*owner.form
                    && let Some(kind) = this.named_kind(vector)
                    && Self::is_axis_enum(Some(kind), *inner) =>
            {
                this.static_member(kind, *name)
            }
            Form::Member(owner, name) => match this.named_kind(owner) {
                Some(kind) => this.static_member(kind, *name),
                None => this.value(owner).and_then(|owner| this.member(owner, *name)),
            },
            Form::Index(owner, key) => this.pair(owner, key, Self::index),
            Form::Call(callee, arguments) => this.call(callee, arguments),
            Form::Unary(operator, operand) => this.value(operand).and_then(|operand| this.unary(*operator, operand)),
            Form::Binary(operator, a, b) => this.pair(a, b, |this, a, b| this.binary(*operator, a, b)),
            Form::And(a, b) => this.pair(a, b, |this, a, b| this.lazy(&[a, b], Kind::Bool.into(), Node::All)),
            Form::Or(a, b) => this.pair(a, b, |this, a, b| this.lazy(&[a, b], Kind::Bool.into(), Node::Any)),
            Form::Conditional(parts) => this.conditional(parts),
            Form::Cast(operand, ty) => this.cast(operand, ty),
            Form::Is(operand, ty) => this.type_test(operand, ty),
        })
    }

    fn pair(
        &mut self,
        a: &'a Expression<'a>,
        b: &'a Expression<'a>,
        join: impl FnOnce(&mut Self, Typed, Typed) -> Checked<Typed>,
    ) -> Checked<Typed> {
        let [a, b] = [self.value(a)?, self.value(b)?];
        join(self, a, b)
    }

    /// Adds the evaluation of a value to `steps`, and returns a way to read it later.
    pub(super) fn store(&mut self, steps: &mut Vec<NodeId>, value: Typed) -> Checked<Typed> {
        let slot = self.new_slot()?;
        steps.push(self.push(Node::SetLocal(slot, value.node)));
        let node = self.push(Node::Local(slot));
        if self.program.tree.literals.contains(&value.node) {
            self.program.tree.literals.insert(node);
        }
        Ok(Typed { node, value: None, ..value })
    }

    /// Like [`Checker::store`], but Godot reads a variable or an own field only when it uses the value.
    pub(super) fn operand(&mut self, steps: &mut Vec<NodeId>, value: Typed) -> Checked<Typed> {
        let is_place = matches!(self.program.tree[value.node], Node::Local(_) | Node::Field(_) | Node::Corrected(_));
        if is_place || value.value.is_some() { Ok(value) } else { self.store(steps, value) }
    }

    /// A node that needs all its operands. In `count + increment()`, it sees the incremented field.
    pub(super) fn operation(
        &mut self,
        operands: &[Typed],
        ty: Type,
        make: &dyn Fn(Box<[NodeId]>) -> Node,
    ) -> Checked<Typed> {
        let mut after_field = operands.iter().skip_while(|it| !matches!(self.program.tree[it.node], Node::Field(_)));
        let reads_late = after_field.any(|it| self.may_call[it.node.at()]);
        let mut steps = Vec::new();
        let nodes =
            operands.iter().map(|it| Ok(if reads_late { self.operand(&mut steps, *it)?.node } else { it.node }));
        let node = make(nodes.collect::<Checked<_>>()?);
        let result = self.typed(node, ty);
        steps.push(result.node);
        Ok(Typed { node: self.sequence(steps), ..result })
    }

    /// A node that evaluates only some of its operands.
    fn lazy(&mut self, operands: &[Typed], ty: Type, make: fn(Box<[NodeId]>) -> Node) -> Checked<Typed> {
        if operands.iter().all(|it| it.value.is_some()) {
            return self.pure(operands, ty, &make);
        }
        Ok(self.typed(make(operands.iter().map(|it| it.node).collect()), ty))
    }

    fn container(&mut self, kind: Kind, expected: Type, parts: &'a [Expression<'a>]) -> Checked<Typed> {
        let ty = if expected.is(kind) { expected } else { kind.into() };
        let mut operands = Vec::new();
        let mut keys = std::collections::HashSet::new();
        for (at, part) in parts.iter().enumerate() {
            let is_key = kind == Kind::Dictionary && at % 2 == 0;
            operands.push(self.fitting(if is_key { ty.key } else { ty.item }.into(), part)?);
            let key =
                operands[at].value.filter(|_| is_key).map(|key| self.evaluate(|it| it.key(key, 0))).transpose()?;
            part.span.ensure(key.is_none_or(|key| keys.insert(key)), "the dictionary already has this key")?;
        }
        self.pure(&operands, ty, &|nodes| {
            if kind == Kind::Array { Node::Array(ty.item, nodes) } else { Node::Dictionary(ty.into(), nodes) }
        })
    }

    pub(super) fn element_type(&mut self, owner: Typed, key: Typed) -> Checked<Type> {
        let Some(kind) = owner.ty.kind() else { return Ok(Type::ANY) };
        self.span.ensure(
            kind.is_shared() || kind.element().is_some() || kind.components() > 0,
            "this type of value has no elements",
        )?;
        self.check_fit(
            if kind.is_list() || kind == Kind::String { Kind::Int.into() } else { owner.ty.key.into() },
            key.ty,
        )?;
        Ok(kind.element().map_or(owner.ty.item, Plain::Of).into())
    }

    pub(super) fn index(&mut self, mut owner: Typed, key: Typed) -> Checked<Typed> {
        let ty = self.element_type(owner, key)?;
        // A class is not complete yet, so it cannot be evaluated.
        owner.value = owner.value.filter(|_| !owner.is_class());
        self.pure(&[owner, key], ty, &|nodes| Node::Index([nodes[0], nodes[1]]))
    }

    fn unary(&mut self, operator: Unary, operand: Typed) -> Checked<Typed> {
        let ty = self.probe(&[operand], &|evaluator, samples| evaluator.unary(operator, samples[0]))?;
        self.pure(&[operand], if operator == Unary::Not { Kind::Bool.into() } else { ty }, &|nodes| {
            Node::Unary(operator, nodes[0])
        })
    }

    pub(super) fn binary(&mut self, operator: Binary, a: Typed, mut b: Typed) -> Checked<Typed> {
        let ty = match operator {
            Binary::Remainder if a.ty.kind().is_some_and(Kind::is_text) => Kind::String.into(),
            Binary::Add if a.ty.is(Kind::Array) && a.ty == b.ty => a.ty,
            _ => self.probe(&[a, b], &|evaluator, samples| evaluator.binary(operator, samples[0], samples[1]))?,
        };
        b.value = b.value.filter(|_| !b.is_class());
        let is_test = operator >= Binary::Equal;
        self.pure(&[a, b], if is_test { Kind::Bool.into() } else { ty }, &|nodes| {
            Node::Binary(operator, [nodes[0], nodes[1]])
        })
    }

    fn conditional(&mut self, [condition, a, b]: &'a [Expression<'a>; 3]) -> Checked<Typed> {
        let operands @ [_, a, b] =
            [self.value(condition)?, self.expression(Type::ANY, a)?, self.expression(Type::ANY, b)?];
        let wider = [[a.ty, b.ty], [b.ty, a.ty]].into_iter().find(|[to, from]| self.always_is(*to, *from));
        self.lazy(&operands, wider.map_or(Type::ANY, |[to, _]| to), Node::If)
    }

    fn cast(&mut self, operand: &'a Expression<'a>, name: &'a TypeName<'a>) -> Checked<Typed> {
        let ty = self.resolve_type(name)?;
        let operand = self.hinted(ty, operand)?;
        if ty.is(Kind::Object) {
            self.check_fit(ty, operand.ty)?;
        }
        self.probe(&[operand], &|evaluator, samples| evaluator.cast(ty, samples[0]))?;
        self.pure(&[operand], ty, &|nodes| Node::Cast(ty.into(), nodes[0])).map(|it| Typed { ty, ..it })
    }

    fn type_test(&mut self, operand: &'a Expression<'a>, name: &'a TypeName<'a>) -> Checked<Typed> {
        let ty = self.resolve_type(name)?;
        let operand = self.value(operand)?;
        if operand.value.is_none() && !self.always_is(ty, operand.ty) && !self.always_is(operand.ty, ty) {
            return self.mismatch(ty, operand.ty);
        }
        self.pure(&[operand], Kind::Bool, &|nodes| Node::Is(ty.into(), nodes[0]))
    }
}
