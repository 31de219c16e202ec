//! Constants and enums. The evaluator computes them, so folding cannot differ from running.

use super::{Checker, Typed};
use crate::diagnostic::{Checked, Problem};
use crate::resource::is_script;
use crate::run::{Evaluator, Outcome, Printed, Value};
use crate::syntax::ast::{Expression, Name, Variable};
use crate::tree::{Binary, ClassId, ConstantId, Enum, EnumId, Node, NodeId};
use crate::types::{Kind, Plain, Type};

impl<'a> Checker<'a> {
    pub(super) fn keep(&mut self, node: NodeId, value: Value) -> ConstantId {
        self.program.tree.constants.push(node);
        self.constants.constants.push(value);
        ConstantId(self.program.tree.constants.len() as u32 - 1)
    }

    /// `None` for a value that needs the heap or several nodes.
    fn literal(value: Value) -> Option<Node> {
        Some(match value {
            Value::Null => Node::Null,
            Value::Bool(it) => Node::Bool(it),
            Value::Int(it) => Node::Int(it),
            // The bits of a NaN differ between processors.
            Value::Float(it) => Node::Float(if it.is_nan() { 0x7ff8 << 48 } else { it.to_bits() }),
            Value::Class(class) => Node::Class(class),
            _ => return None,
        })
    }

    pub(super) fn scalar(&mut self, value: Value) -> Typed {
        Typed { value: Some(value), ..self.typed(Self::literal(value).expect("a scalar"), value.kind()) }
    }

    pub(super) fn class_constant(&mut self, class: ClassId) -> Typed {
        Typed { ty: Plain::Script.into(), ..self.scalar(Value::Class(class)) }
    }

    pub(super) fn text(&mut self, text: &str) -> Checked<Typed> {
        let symbol = self.program.intern(text);
        if let Some(known) = self.texts.get(&symbol) {
            return Ok(*known);
        }
        self.pure(&[], Kind::String, &|_| Node::Text(symbol)).inspect(|new| _ = self.texts.insert(symbol, *new))
    }

    /// An operation without side effects. It becomes a constant if its operands are, unless it makes a new container.
    pub(super) fn pure(
        &mut self,
        operands: &[Typed],
        ty: impl Into<Type>,
        make: &dyn Fn(Box<[NodeId]>) -> Node,
    ) -> Checked<Typed> {
        let result = self.operation(operands, ty.into(), make)?;
        if operands.iter().any(|operand| operand.value.is_none()) || self.reads_resource(result, operands)? {
            return Ok(result);
        }
        self.fold(result)
    }

    pub(super) fn evaluate<T>(&mut self, work: impl FnOnce(&mut Evaluator<'_>) -> Outcome<T>) -> Checked<T> {
        let outcome = work(&mut Evaluator::new(&self.program, &mut self.constants, &mut Printed::default()));
        outcome.or_else(|fault| self.refuse(Problem::Fails(fault.error)))
    }

    fn fold(&mut self, unfolded: Typed) -> Checked<Typed> {
        let is_part = matches!(self.program.tree[unfolded.node], Node::Index(_) | Node::Member(..));
        let may_share = is_part || self.scope.is_constant;
        let is_container = |ty: Type| ty.kind().is_some_and(|kind| kind.is_shared() && kind != Kind::Object);
        if is_container(unfolded.ty) && !may_share {
            return Ok(unfolded);
        }
        let (value, exact) = self.evaluate(|it| it.constant(unfolded.node).map(|value| (value, it.type_of(value))))?;
        let ty = if unfolded.ty == Type::ANY { exact } else { unfolded.ty };
        let node = Self::literal(value).unwrap_or_else(|| Node::Constant(self.keep(unfolded.node, value)));
        Ok(Typed { value: Some(value), ..self.typed(node, ty) })
    }

    pub(super) fn constant(&mut self, ty: Type, expression: &'a Expression<'a>) -> Checked<Typed> {
        const NOT_CONSTANT: &str = "this is not a constant expression";
        let outer = std::mem::replace(&mut self.scope.is_constant, true);
        let result = self.converted(ty, expression);
        self.scope.is_constant = outer;
        let result = result?;
        if result.value.is_none() && self.constants.resources.has_reserved() {
            let remedy = "if it reads a `.tres` file, whose values are loaded later, use a `static var`";
            return expression.span.advise(Problem::Invalid(NOT_CONSTANT), remedy);
        }
        expression.span.ensure(result.value.is_some(), NOT_CONSTANT).map(|()| result)
    }

    pub(super) fn constant_declaration(&mut self, constant: &'a Variable<'a>) -> Checked<Typed> {
        let Some(value) = &constant.value else {
            return constant.name.span.refuse(Problem::Expected("a value for the constant"));
        };
        self.declared_type(constant).and_then(|ty| self.constant(ty, value))
    }

    pub(super) fn successor(&mut self, anchor: Option<Typed>, distance: i64) -> Checked<Typed> {
        let distance = self.scalar(Value::Int(distance));
        anchor.map_or(Ok(distance), |anchor| self.binary(Binary::Add, anchor, distance))
    }

    pub(super) fn enumeration(&mut self, name: Name<'a>, values: &'a [Variable<'a>]) -> Checked<Typed> {
        self.scope.is_constant = true;
        let mut entries: Vec<Typed> = Vec::new();
        let mut numbers = Vec::new();
        for Variable { name, value, .. } in values {
            let number = match value {
                Some(value) => self.constant(Type::ANY, value)?,
                None => self.successor(entries.last().copied(), (!entries.is_empty()).into())?,
            };
            name.span.ensure(number.ty.is(Kind::Int), "the value of an enum must be an integer")?;
            self.bind(*name, number)?;
            numbers.push((name.text.to_owned(), number.value.and_then(Value::int).unwrap_or_default()));
            entries.extend([self.text(name.text)?, number]);
        }
        let id = EnumId(self.program.tree.enums.len() as u32);
        let name = self.program.intern(name.text);
        self.program.tree.enums.push(Enum { name, values: numbers });
        let ty = Type::from(Kind::Dictionary);
        self.pure(&entries, ty, &|nodes| Node::Dictionary(ty.into(), nodes))
            .map(|it| Typed { names_enum: Some(id), ..it })
    }

    pub(super) fn preload(&mut self, path: &str) -> Checked<Typed> {
        let here = &self.sources[self.span.file as usize].path;
        let Some(resolved) = self.project.resolve(here, path) else {
            let remedy = "use the path, or add the `.uid` file or `.import` file in which Godot keeps the uid";
            return self.span.advise(Problem::Invalid("no file of this project has this uid"), remedy);
        };
        if !is_script(&resolved) {
            return self.preload_resource(&resolved);
        }
        match self.sources.binary_search_by_key(&&resolved, |source| &source.path) {
            Ok(file) => Ok(self.class_constant(ClassId(file as u32))),
            Err(_) => self
                .span
                .advise(Problem::NoFile(path.into()), "only this project's scripts can be loaded, by their paths"),
        }
    }
}
