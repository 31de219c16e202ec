//! Checks calls.

use std::ops::RangeInclusive;

use super::ambiguities::Doubt;
use super::classes::Resolved;
use super::{Checker, Typed};
use crate::diagnostic::{Checked, Problem};
use crate::library::{self, Builtin, compounds};
use crate::run::check_arity;
use crate::source::Role;
use crate::syntax::ast::{Expression, Form, Name};
use crate::tree::{ClassId, FunctionId, Node, Slot};
use crate::types::{Kind, Plain, Type};

pub(super) type Arguments<'a> = &'a [Expression<'a>];

pub(super) struct Signature {
    parameters: Vec<Type>,
    arity: RangeInclusive<usize>,
    returns: Type,
}

impl Signature {
    pub(super) const UNKNOWN: Self = Self { parameters: Vec::new(), arity: 0..=usize::MAX, returns: Type::ANY };
}

impl From<&Builtin> for Signature {
    fn from(builtin: &Builtin) -> Self {
        Self { parameters: builtin.parameters.clone(), arity: builtin.arity.clone(), returns: builtin.returns }
    }
}

impl<'a> Checker<'a> {
    pub(super) fn call(&mut self, callee: &'a Expression<'a>, arguments: Arguments<'a>) -> Checked<Typed> {
        match &*callee.form {
            Form::Name(name) => self.call_by_name(*name, arguments),
            Form::Super => self.call_base(None, arguments),
            Form::Member(owner, name) if matches!(*owner.form, Form::Super) => {
                self.call_base(Some(name.text), arguments)
            }
            Form::Member(signal, name) if name.text == "emit" && self.may_be_signal(signal) => {
                self.emit(signal, *name, arguments)
            }
            Form::Member(owner, name) => match self.named_kind(owner) {
                Some(kind) => match library::find(None, &format!("{kind}.{}", name.text)) {
                    Some(builtin) => self.call_global(builtin, arguments),
                    None => self.no_member(kind.into(), *name),
                },
                None => self.value(owner).and_then(|owner| self.call_method(owner, *name, arguments)),
            },
            _ => self.not_a_function(),
        }
    }

    fn not_a_function<T>(&self) -> Checked<T> {
        self.span.advise(
            Problem::Expected("the name of a function"),
            "call a `Callable` with `.call()`, and a class with `.new()`",
        )
    }

    pub(super) fn arguments(
        &mut self,
        name: &str,
        signature: &Signature,
        arguments: Arguments<'a>,
    ) -> Checked<Vec<Typed>> {
        check_arity(name, arguments.len(), signature.arity.clone())
            .or_else(|fault| self.refuse(Problem::Fails(fault.error)))?;
        let mut checked = Vec::new();
        for (at, argument) in arguments.iter().enumerate() {
            checked.push(self.fitting(signature.parameters.get(at).copied().unwrap_or_default(), argument)?);
        }
        Ok(checked)
    }

    fn signature_of(&self, id: FunctionId) -> Signature {
        let function = &self.program.tree[id];
        Signature {
            parameters: function.parameters.iter().map(|it| it.ty).collect(),
            arity: function.arity(),
            returns: function.returns,
        }
    }

    /// As in Godot, a built-in function comes before a method of the same name.
    fn call_by_name(&mut self, name: Name<'a>, arguments: Arguments<'a>) -> Checked<Typed> {
        if let Some(kind) = self.kind_named(name.text) {
            return self.construct(kind, arguments);
        }
        if let Some(builtin) = library::find(None, name.text) {
            return self.call_global(builtin, arguments);
        }
        match (name.text, arguments, self.scope.function) {
            ("preload", [path], _) if let Form::String(path) = &*path.form => return self.preload(path),
            ("preload", ..) => return self.refuse(Problem::Expected("a path in quotes")),
            ("load", ..) => return self.load(arguments),
            ("print_rich" | "print_debug", ..) => return self.call_by_name(Name { text: "print", ..name }, arguments),
            ("_host", [], Some(id)) if self.sources[self.span.file as usize].role != Role::Script => {
                return Ok(self.call_host(id));
            }
            _ if library::is_missing_function(name.text) => return self.unknown_name(name),
            _ => {}
        }
        let member = self.find_member(self.scope.class, name.text)?;
        if member.is_none() && library::find(Some(Kind::Object), name.text).is_none() {
            return self.name(name).and(self.not_a_function());
        }
        let is_static = match member {
            Some(Resolved::Function(id)) => self.program.tree[id].is_static,
            Some(Resolved::Field(..) | Resolved::Static(..) | Resolved::Constant(_) | Resolved::Signal) => false,
            None => name.text == "new",
        };
        let this = if is_static { self.own_class(name.text) } else { self.this() };
        self.call_method(this, name, arguments)
    }

    fn construct(&mut self, kind: Kind, arguments: Arguments<'a>) -> Checked<Typed> {
        if let Kind::Compound(compound) = kind {
            let arguments = self.arguments("", &Signature::UNKNOWN, arguments)?;
            let kinds = Vec::from_iter(arguments.iter().map(|it| it.ty.kind()));
            self.span.ensure(compounds::has_constructor(compound, &kinds), "no constructor takes these arguments")?;
            return self.pure(&arguments, kind, &|nodes| Node::Construct(kind, nodes));
        }
        let count = arguments.len();
        let is_known = count <= 1 || count == kind.axes() || count == 2 && kind == Kind::Callable;
        self.span.ensure(is_known && kind != Kind::Object, "no supported constructor has this number of arguments")?;
        let arguments = self.arguments("", &Signature::UNKNOWN, arguments)?;
        self.probe(&arguments, &|evaluator, samples| evaluator.construct(kind, samples))?;
        self.pure(&arguments, kind, &|nodes| Node::Construct(kind, nodes))
    }

    fn call_global(&mut self, builtin: &Builtin, arguments: Arguments<'a>) -> Checked<Typed> {
        let arguments = self.arguments(builtin.name, &builtin.into(), arguments)?;
        let name = self.program.intern(builtin.name);
        let make = |nodes| Node::CallGlobal(name, nodes);
        if builtin.is_constant() {
            self.pure(&arguments, builtin.returns, &make)
        } else {
            self.operation(&arguments, builtin.returns, &make)
        }
    }

    fn call_host(&mut self, id: FunctionId) -> Typed {
        let tree = &self.program.tree;
        let last = tree[id].parameters.len() as u16 + u16::from(tree[id].has_rest);
        let name = self.program.intern(&format!("{}.{}", tree[tree[tree[id].class].name], tree[tree[id].name]));
        let values = (0..=last).map(|slot| self.push(Node::Local(Slot(slot)))).collect();
        let is_engine = self.sources[self.span.file as usize].role == Role::Engine;
        self.typed(if is_engine { Node::CallEngine(name, values) } else { Node::CallHost(name, values) }, Type::ANY)
    }

    fn call_base(&mut self, name: Option<&str>, arguments: Arguments<'a>) -> Checked<Typed> {
        let tree = &self.program.tree;
        let name = name.or(self.scope.function.map(|id| &*tree[tree[id].name])).unwrap_or_default().to_owned();
        let found = tree[self.scope.class].base.map(|base| self.find_member(base, &name)).transpose()?;
        let Some(Some(Resolved::Function(id))) = found else {
            return self.refuse(Problem::NoMember { owner: "the base class".into(), name });
        };
        let signature = self.signature_of(id);
        let mut operands = self.arguments(&name, &signature, arguments)?;
        let mut this = self.this();
        if !self.scope.has_self {
            let corrected = self.push(Node::Local(Slot::SELF));
            this.node = self.push(Node::Corrected([this.node, corrected]));
        }
        operands.push(this);
        self.operation(&operands, signature.returns, &|nodes| Node::Call(id, nodes))
    }

    pub(super) fn call_method(&mut self, owner: Typed, name: Name<'a>, arguments: Arguments<'a>) -> Checked<Typed> {
        // A static method of a built-in type can be called on a value, as in `basis.looking_at(target)`.
        if let Some(builtin) = owner.ty.kind().and_then(|kind| library::find(None, &format!("{kind}.{}", name.text))) {
            let call = self.call_global(builtin, arguments)?;
            return Ok(self.typed(Node::Block([owner.node, call.node].into()), call.ty));
        }
        let signature = self.method_signature(owner, name)?;
        let mut operands = self.arguments(name.text, &signature, arguments)?;
        self.note_call(owner, name);
        if let ("has_method", [method]) = (name.text, arguments)
            && let Form::String(method) | Form::StringName(method) = &*method.form
        {
            self.scope.optional_methods.insert(method);
        }
        for (at, (operand, argument)) in operands.iter_mut().zip(arguments).enumerate() {
            match signature.parameters.get(at) {
                Some(ty) => *operand = self.for_override(owner, name, at, *ty, *operand),
                None if matches!(*argument.form, Form::Array(_) | Form::Dictionary(_)) => {
                    self.program.tree.literals.insert(operand.node);
                }
                None => {}
            }
        }
        operands.push(owner);
        let name = self.program.intern(name.text);
        self.operation(&operands, signature.returns, &|nodes| Node::CallMethod(name, nodes))
    }

    /// Godot converts a constant by the signature that the caller sees, even if an override has no types.
    fn for_override(&mut self, owner: Typed, method: Name<'a>, at: usize, ty: Type, argument: Typed) -> Typed {
        let has_override = self.owners.get(method.text).is_some_and(|classes| classes.len() > 1);
        if !has_override || argument.value.is_none() || self.always_is(ty, argument.ty) {
            return argument;
        }
        // A conversion that fails does so in the call.
        let Ok(converted) = self.convert(ty, argument) else { return argument };
        let forms = [argument.node, converted.node];
        let name = self.program.intern(method.text);
        let node = match owner.class() {
            Some(class) => self.corrected(forms, class, name, Doubt::Conversion(at, ty)),
            None => self.push(Node::Corrected(forms)),
        };
        Typed { node, ..argument }
    }

    pub(super) fn method_result(&mut self, owner: Typed, name: Name<'a>) -> Checked<Type> {
        self.method_signature(owner, name).map(|signature| signature.returns)
    }

    fn method_signature(&mut self, owner: Typed, name: Name<'a>) -> Checked<Signature> {
        match (self.declared_member(owner, name)?, owner.class()) {
            (Some(Resolved::Function(id)), _) => Ok(self.signature_of(id)),
            (Some(Resolved::Field(..) | Resolved::Static(..) | Resolved::Constant(_)), _) => self.not_a_function(),
            (Some(Resolved::Signal), _) => self.signal_as_value(name),
            (None, Some(class)) if name.text == "new" && owner.is_class() => self.constructor(class),
            (None, _) => match owner.ty.kind().and_then(|kind| library::find(Some(kind), name.text)) {
                Some(builtin) => Ok(builtin.into()),
                None => self.check_possible(owner, name).map(|()| Signature::UNKNOWN),
            },
        }
    }

    fn constructor(&mut self, class: ClassId) -> Checked<Signature> {
        self.span.ensure(!self.program.tree[class].is_abstract, "an abstract class has no instances")?;
        self.check_not_opaque(class, "create it in the client, and keep what the rules need in variables of your own")?;
        let returns = Plain::Class(class).into();
        if let Some(Resolved::Function(init)) = self.find_member(class, "_init")? {
            return Ok(Signature { returns, ..self.signature_of(init) });
        }
        Ok(Signature { returns, arity: 0..=0, parameters: Vec::new() })
    }
}
