//! Resolves the names of types, and decides which values fit them.

use super::{Checker, Typed};
use crate::diagnostic::{Checked, Problem};
use crate::limits::STEPS_MAX;
use crate::run::{Evaluator, Outcome, Printed, Value};
use crate::syntax::ast::{Expression, Name, TypeName, Variable};
use crate::tree::{ClassId, Node};
use crate::types::{Kind, Plain, Type};

impl<'a> Checker<'a> {
    pub(super) fn resolve_type(&mut self, name: &'a TypeName<'a>) -> Checked<Type> {
        let span = name.path[0].span;
        let ty = Type::from(self.named_type(None, &name.path)?);
        span.ensure(name.parameters.iter().all(|it| it.parameters.is_empty()), "typed containers cannot be nested")?;
        match name.parameters.iter().map(|it| self.named_type(None, &it.path)).collect::<Checked<Vec<_>>>()?[..] {
            [] => Ok(ty),
            [item] if ty.is(Kind::Array) => Ok(Type { item, ..ty }),
            [key, item] if ty.is(Kind::Dictionary) => Ok(Type { key, item, ..ty }),
            _ => span.refuse(Problem::Expected("`Array[Item]` or `Dictionary[Key, Value]`")),
        }
    }

    pub(super) fn named_type(&mut self, mut owner: Option<Typed>, path: &[Name<'a>]) -> Checked<Plain> {
        match (owner, path) {
            (None, [Name { text: "Variant", .. }]) => return Ok(Plain::Any),
            (None, [Name { text: "RefCounted", .. }]) => return Ok(Plain::Of(Kind::Object)),
            (None, [Name { text: "GDScript" | "Script", .. }]) => return Ok(Plain::Script),
            (None, [name]) if let Some(kind) = self.kind_named(name.text) => return Ok(Plain::Of(kind)),
            (None, [vector, name]) if Self::is_axis_enum(self.kind_named(vector.text), *name) => {
                return Ok(Plain::Of(Kind::Int));
            }
            _ => {}
        }
        for name in path {
            owner = Some(if let Some(owner) = owner { self.member(owner, *name) } else { self.name(*name) }?);
        }
        match owner {
            Some(Typed { value: Some(Value::Class(class)), .. }) => Ok(Plain::Class(class)),
            Some(Typed { names_enum: Some(id), .. }) => Ok(Plain::Enum(id)),
            _ => path.last().map_or(self.span, |name| name.span).refuse(Problem::Expected("a type")),
        }
    }

    pub(super) fn declared_type(&mut self, variable: &'a Variable<'a>) -> Checked<Type> {
        variable.ty.as_ref().map_or(Ok(Type::ANY), |name| self.resolve_type(name))
    }

    /// Its type, and its converted value.
    pub(super) fn variable(&mut self, variable: &'a Variable<'a>) -> Checked<(Type, Option<Typed>)> {
        let ty = self.declared_type(variable)?;
        let Some(expression) = &variable.value else { return Ok((ty, None)) };
        let value = self.converted(ty, expression)?;
        if variable.is_inferred && value.ty.kind().is_none_or(|kind| kind == Kind::Nil) {
            let problem = Problem::Invalid("the type of this value cannot be inferred");
            return expression
                .span
                .advise(problem, "write the type, as in `var count: int = ...`, or use `=` instead of `:=`");
        }
        Ok((if variable.is_inferred { value.ty } else { ty }, Some(value)))
    }

    /// Whether every value of `from` has the type `to`, without a conversion.
    pub(super) fn always_is(&self, to: Type, from: Type) -> bool {
        match (to.erased().base, from.base) {
            (Plain::Any, _) => true,
            (_, Plain::Of(Kind::Nil)) if to.is(Kind::Object) => true,
            (Plain::Class(base), Plain::Class(class)) => self.program.tree.inherits(class, base),
            (Plain::Of(kind), _) if !to.has_parameters() => from.is(kind),
            _ => to.erased() == from.erased(),
        }
    }

    /// Refuses an assignment that can never succeed.
    pub(super) fn check_fit(&self, to: Type, from: Type) -> Checked<()> {
        let converts = from.kind().zip(to.kind()).is_some_and(|(from, to)| from != to && from.converts_to(to));
        let fits = match (to.base, from.base) {
            (Plain::Enum(a), Plain::Enum(b)) => a == b,
            (Plain::Enum(_), Plain::Of(kind)) => kind == Kind::Int,
            _ => converts || self.always_is(to, from) || self.always_is(from, to),
        };
        if fits { Ok(()) } else { self.mismatch(to, from) }
    }

    pub(super) fn mismatch<T>(&self, expected: Type, found: Type) -> Checked<T> {
        let [expected, found] = [expected, found].map(|ty| self.program.tree.type_name(ty));
        self.refuse(Problem::Mismatch { expected, found })
    }

    pub(super) fn convert(&mut self, ty: Type, value: Typed) -> Checked<Typed> {
        self.check_fit(ty, value.ty)?;
        // A cast does not give an existing container a type.
        let is_unchecked = ty.has_parameters() && matches!(self.program.tree[value.node], Node::Cast(..));
        if self.always_is(ty, value.ty) && !is_unchecked {
            Ok(value)
        } else {
            self.pure(&[value], ty, &|nodes| Node::Convert(ty.into(), nodes[0]))
        }
    }

    /// An expression whose receiver converts it.
    pub(super) fn fitting(&mut self, ty: Type, expression: &'a Expression<'a>) -> Checked<Typed> {
        let value = self.hinted(ty, expression)?;
        self.at(expression.span, |this| this.check_fit(ty, value.ty)).map(|()| value)
    }

    pub(super) fn converted(&mut self, ty: Type, expression: &'a Expression<'a>) -> Checked<Typed> {
        self.fitting(ty, expression).and_then(|value| self.convert(ty, value))
    }

    /// The type that an operation gives for samples of its operands' types.
    pub(super) fn probe(
        &mut self,
        operands: &[Typed],
        apply: &dyn Fn(&mut Evaluator<'_>, &[Value]) -> Outcome,
    ) -> Checked<Type> {
        if operands.iter().any(|operand| operand.ty == Type::ANY) {
            return Ok(Type::ANY);
        }
        self.scratch.reset(STEPS_MAX);
        let mut host = Printed::default();
        let evaluator = &mut Evaluator::new(&self.program, &mut self.scratch, &mut host);
        let samples = operands.iter().map(|operand| match operand.ty.kind() {
            Some(Kind::Object) => Ok(Value::Class(ClassId(0))),
            Some(Kind::Int) => Ok(Value::Int(1)),
            Some(kind) if kind.axes() > 0 || kind.is_4d_vector() => {
                evaluator.with_components(kind, &vec![1.0; kind.components()])
            }
            // It is valid as a number and as a color.
            Some(kind) if kind.is_text() => evaluator.string("000").and_then(|text| evaluator.coerce(kind, text)),
            _ => evaluator.zero(operand.ty.base.into()),
        });
        let result = samples.collect::<Outcome<Vec<_>>>().and_then(|samples| apply(evaluator, &samples));
        result.map(|value| value.kind().into()).or_else(|fault| self.refuse(Problem::Fails(fault.error)))
    }
}
