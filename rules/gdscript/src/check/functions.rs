//! Methods, lambdas, and the accessors and initial values of fields, with their local variables.

use std::collections::{BTreeMap, BTreeSet};

use super::classes::Resolved;
use super::statements::always_returns;
use super::{Checker, Typed};
use crate::diagnostic::{Checked, Problem};
use crate::limits::LOCALS_MAX;
use crate::source::Span;
use crate::syntax::ast::{self, Accessor, Name};
use crate::tree::{ClassId, Function, FunctionId, Member, Node, NodeId, Parameter, STATIC_INIT, Slot};
use crate::types::{Kind, Type};

/// Godot would call these by itself.
const HOOKS: [&str; 4] = ["_get", "_set", "_get_property_list", "_notification"];

#[derive(Default)]
pub(super) struct Scope<'a> {
    pub(super) class: ClassId,
    pub(super) function: Option<FunctionId>,
    pub(super) has_self: bool,
    /// Godot gives a lambda an instance only if it uses one.
    pub(super) uses_self: bool,
    /// Its [`Node::OwnClass`]es, which depend on that.
    pub(super) own_classes: Vec<NodeId>,
    /// The methods that it has asked for with `has_method`.
    pub(super) optional_methods: BTreeSet<&'a str>,
    pub(super) is_in_loop: bool,
    /// Within a constant, literal containers are constants too.
    pub(super) is_constant: bool,
    locals: BTreeMap<&'a str, Typed>,
    /// The names of `locals`, oldest first.
    pub(super) declared: Vec<&'a str>,
    last_slot: u16,
    /// Among the variables that a debugger shows.
    pub(super) newest_local: Option<usize>,
    /// For a lambda: the function around it, and each variable of that with its copy.
    outer: Option<Box<Scope<'a>>>,
    captured: BTreeMap<&'a str, (Typed, Slot)>,
}

impl<'a> Checker<'a> {
    fn in_scope<T>(&mut self, scope: Scope<'a>, span: Span, work: impl FnOnce(&mut Self) -> Checked<T>) -> Checked<T> {
        let interrupted = std::mem::replace(&mut self.scope, scope);
        let result = self.at(span, work);
        self.scope = interrupted;
        result
    }

    pub(super) fn in_class<T>(
        &mut self,
        class: ClassId,
        span: Span,
        work: impl FnOnce(&mut Self) -> Checked<T>,
    ) -> Checked<T> {
        self.in_scope(Scope { class, ..Scope::default() }, span, work)
    }

    fn in_function<T>(&mut self, id: FunctionId, work: impl FnOnce(&mut Self) -> Checked<T>) -> Checked<T> {
        let Function { class, is_static, .. } = self.program.tree[id];
        self.in_scope(Scope { class, function: Some(id), has_self: !is_static, ..Scope::default() }, self.span, work)
    }

    /// The variables that `work` declares end with it.
    pub(super) fn scoped<T>(&mut self, work: impl FnOnce(&mut Self) -> Checked<T>) -> Checked<T> {
        let count = self.scope.declared.len();
        let newest_local = self.scope.newest_local;
        let result = work(self);
        self.scope.newest_local = newest_local;
        self.scope.declared.drain(count..).for_each(|name| _ = self.scope.locals.remove(name));
        result
    }

    pub(super) fn new_slot(&mut self) -> Checked<Slot> {
        self.scope.last_slot += 1;
        let slot = self.scope.last_slot;
        self.span.within("the number of variables", usize::from(slot) + 1, LOCALS_MAX as usize).map(|()| Slot(slot))
    }

    pub(super) fn bind(&mut self, name: Name<'a>, meaning: Typed) -> Checked<()> {
        self.scope.declared.push(name.text);
        self.scope
            .locals
            .insert(name.text, meaning)
            .map_or(Ok(()), |_| name.span.refuse(Problem::Duplicate(name.text.into())))
    }

    pub(super) fn declare(&mut self, name: Name<'a>, slot: Slot, ty: Type) -> Checked<()> {
        let local = self.typed(Node::Local(slot), ty);
        self.name_local(name.text, slot, ty);
        self.bind(name, local)
    }

    pub(super) fn is_local(&self, name: &str) -> bool {
        let mut scopes = std::iter::successors(Some(&self.scope), |scope| scope.outer.as_deref());
        scopes.any(|scope| scope.locals.contains_key(name))
    }

    pub(super) fn local(&mut self, name: &'a str) -> Checked<Option<Typed>> {
        if let Some(own) = self.scope.locals.get(name) {
            return Ok(Some(*own));
        }
        let Some(mut outer) = self.scope.outer.take() else { return Ok(None) };
        std::mem::swap(&mut self.scope, &mut outer);
        let found = self.local(name);
        std::mem::swap(&mut self.scope, &mut outer);
        self.scope.outer = Some(outer);
        let Ok(Some(variable @ Typed { value: None, .. })) = found else { return found };
        let slot = self.scope.captured.get(name).map(|(_, slot)| *slot).map_or_else(|| self.new_slot(), Ok)?;
        self.scope.captured.insert(name, (variable, slot));
        Ok(Some(self.typed(Node::Local(slot), variable.ty)))
    }

    fn add_function(&mut self, class: ClassId, name: &str, is_static: bool) -> FunctionId {
        let name = self.program.intern(name);
        self.program.tree.functions.push(Function { name, class, is_static, ..Function::default() });
        FunctionId(self.program.tree.functions.len() as u32 - 1)
    }

    pub(super) fn add_method(&mut self, class: ClassId, name: &str, is_static: bool) -> FunctionId {
        let id = self.add_function(class, name, is_static);
        self.publish(class, name, Member::Function(id));
        id
    }

    pub(super) fn signature(&mut self, id: FunctionId, ast: &'a ast::Function<'a>) -> Checked<()> {
        self.in_function(id, |this| this.parameters(id, ast, None))
    }

    /// The parameter of a setter and the result of a getter have the type of their `field`.
    fn parameters(&mut self, id: FunctionId, ast: &'a ast::Function<'a>, field: Option<Type>) -> Checked<()> {
        let slots = ast.parameters.iter().chain(&ast.rest).map(|_| self.new_slot()).collect::<Checked<Vec<_>>>()?;
        let mut parameters = Vec::new();
        for (parameter, slot) in ast.parameters.iter().zip(&slots) {
            let (ty, default) = self.variable(parameter)?;
            let ty = field.unwrap_or(ty);
            let default = default.map(|value| value.node);
            self.declare(parameter.name, *slot, ty)?;
            parameters.push(Parameter { name: self.program.intern(parameter.name.text), ty, default });
        }
        if let Some(rest) = &ast.rest {
            let (ty, default) = self.variable(rest)?;
            rest.name.span.ensure(
                default.is_none() && [Type::ANY, Kind::Array.into()].contains(&ty),
                "this must be a plain `Array`",
            )?;
            self.declare(rest.name, slots[parameters.len()], ty)?;
        }
        let returns = match &ast.returns {
            Some(name) if name.path[0].text == "void" => Kind::Nil.into(),
            Some(name) => self.resolve_type(name)?,
            None if ast.name.text == "_init" => Kind::Nil.into(),
            None => field.filter(|_| parameters.is_empty()).unwrap_or(Type::ANY),
        };
        let function = &mut self.program.tree[id];
        let line = ast.name.span.line;
        *function = Function { line, parameters, returns, has_rest: ast.rest.is_some(), ..std::mem::take(function) };
        Ok(())
    }

    fn body(&mut self, id: FunctionId, ast: &'a ast::Function<'a>, field: Option<Type>) -> Checked<()> {
        self.parameters(id, ast, field)?;
        self.program.tree[id].body = self.block(&ast.body)?;
        let returns = self.program.tree[id].returns;
        let needs_value = (ast.returns.is_some() || returns != Type::ANY) && !returns.is(Kind::Nil) && !ast.is_abstract;
        ast.name.span.ensure(!needs_value || always_returns(&ast.body), "not all paths of this function return a value")
    }

    pub(super) fn method_body(
        &mut self,
        id: FunctionId,
        ast: &'a ast::Function<'a>,
        base: Option<FunctionId>,
    ) -> Checked<()> {
        if HOOKS.contains(&ast.name.text) {
            let remedy = match ast.name.text {
                "_notification" => "nothing sends notifications; use `_init`, or a function that you call yourself",
                _ => "declare each property as a variable, with `@export`, `get` or `set` as needed",
            };
            return self.span.advise(Problem::Unsupported(ast.name.text.into()), remedy);
        }
        if ast.name.text == STATIC_INIT {
            let is_plain = ast.is_static && ast.parameters.is_empty();
            self.span.ensure(is_plain, "this must be a static function without parameters")?;
        }
        if let Some(base) = base.filter(|_| ast.name.text != "_init") {
            let [own, base] = [id, base].map(|id| &self.program.tree[id]);
            let fits = own.is_static == base.is_static
                && [base.arity().start(), base.arity().end()].iter().all(|count| own.arity().contains(count))
                && own.parameters.iter().zip(&base.parameters).all(|(own, base)| self.always_is(own.ty, base.ty))
                && (ast.returns.is_none() || self.always_is(base.returns, own.returns));
            self.span.ensure(fits, "the signature does not match that of the base class")?;
        }
        self.in_function(id, |this| this.body(id, ast, None))
    }

    pub(super) fn lambda(&mut self, ast: &'a ast::Function<'a>) -> Checked<Typed> {
        let Scope { class, has_self, .. } = self.scope;
        let id = self.add_function(class, ast.name.text, !has_self);
        let outer = Some(Box::new(std::mem::take(&mut self.scope)));
        self.scope = Scope { class, function: Some(id), has_self, outer, ..Scope::default() };
        let checked = self.body(id, ast, None);
        let Scope { captured, uses_self, own_classes, outer, .. } = std::mem::take(&mut self.scope);
        self.scope = *outer.unwrap_or_default();
        checked?;
        if uses_self {
            self.scope.uses_self = true;
        } else {
            own_classes.into_iter().for_each(|node| self.program.tree[node] = Node::Class(class));
        }
        self.program.tree[id].captures = captured.values().map(|(_, slot)| *slot).collect();
        self.program.tree.debug.captures.insert(id, captured.keys().map(|name| (*name).to_owned()).collect());
        self.program.tree.debug.capture_types.insert(id, captured.values().map(|(it, _)| it.ty).collect());
        let closure = [self.push(Node::Local(Slot::SELF))].into_iter().chain(captured.values().map(|(it, _)| it.node));
        Ok(self.typed(Node::Lambda(id, closure.collect()), Kind::Callable))
    }

    pub(super) fn field_type(&mut self, class: ClassId, field: &'a ast::Field<'a>, at: u32) -> Checked<()> {
        self.siblings(class, field)[at as usize].ty = match &field.variable.ty {
            // There are no nodes, but a resource that names one for a client must still load.
            Some(name) if field.export.is_some() && name.path[0].text == "NodePath" => Kind::String.into(),
            Some(name) => self.resolve_type(name)?,
            None if field.variable.is_inferred => self.initial_value(class, field, at)?,
            None => Type::ANY,
        };
        Ok(())
    }

    fn initial_value(&mut self, class: ClassId, field: &'a ast::Field<'a>, at: u32) -> Checked<Type> {
        let id = self.add_function(class, field.variable.name.text, field.is_static);
        let (ty, value) = self.in_function(id, |this| this.variable(&field.variable))?;
        self.program.tree[id].body = self.push(value.map_or(Node::Null, |value| Node::Return(value.node)));
        let declared = &mut self.siblings(class, field)[at as usize];
        declared.initial = Some(id);
        if let Some(property) = &mut declared.property
            && ty == Type::ANY
            && field.export.is_some_and(|export| export.infers_type)
        {
            property.inferred = value.map(|value| value.ty.base);
        }
        Ok(ty)
    }

    pub(super) fn field_bodies(&mut self, class: ClassId, field: &'a ast::Field<'a>, at: u32) -> Checked<()> {
        if field.variable.value.is_some() && !field.variable.is_inferred {
            self.initial_value(class, field, at)?;
        }
        let ty = self.siblings(class, field)[at as usize].ty;
        for (count, accessor) in [&field.getter, &field.setter].into_iter().enumerate() {
            match accessor {
                Some(Accessor::Inline(ast)) => {
                    let id = self.add_method(
                        class,
                        &format!("{}.{}", field.variable.name.text, ast.name.text),
                        field.is_static,
                    );
                    self.in_function(id, |this| this.body(id, ast, Some(ty)))?;
                }
                Some(Accessor::Named(name)) => {
                    let found = self.find_member(class, name.text)?;
                    let tree = &self.program.tree;
                    let fits = matches!(found, Some(Resolved::Function(id)) if tree[id].parameters.len() == count);
                    name.span
                        .ensure(fits, "a getter must be a function without parameters, and a setter one with one")?;
                }
                None => {}
            }
        }
        Ok(())
    }
}
