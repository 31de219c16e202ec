//! Finds what a name or a member means.

use std::collections::BTreeSet;
use std::f64::consts::{PI, TAU};

use super::advice::{check_partial_class, unknown};
use super::ambiguities::Doubt;
use super::classes::Resolved;
use super::{Checker, Typed};
use crate::diagnostic::{Checked, Problem};
use crate::library;
use crate::library::compounds::{self, Part};
use crate::run::{Value, axis_named};
use crate::syntax::ast::Name;
use crate::tree::{ClassId, Node, Slot, Symbol};
use crate::types::{KINDS, Kind, Plain, Type};

fn global_constant(name: &str) -> Option<Value> {
    Some(match name {
        "PI" => Value::Float(PI),
        "TAU" => Value::Float(TAU),
        "INF" => Value::Float(f64::INFINITY),
        "NAN" => Value::Float(f64::NAN),
        // No value has these types, but a `match` over `typeof` can still list them.
        "TYPE_PROJECTION" => Value::Int(19),
        "TYPE_NODE_PATH" => Value::Int(22),
        "TYPE_RID" => Value::Int(23),
        "TYPE_SIGNAL" => Value::Int(26),
        "TYPE_MAX" => Value::Int(39),
        _ if let Some(flags) = library::engine::usage_constant(name) => Value::Int(flags),
        _ if let Some(code) = library::engine::error_constant(name) => Value::Int(code),
        _ if let Some(value) = library::engine::geometry_constant(name) => Value::Int(value),
        _ => Value::Int(KINDS.iter().find(|row| row.2 == name)?.3),
    })
}

impl Typed {
    /// The class of an instance, or the one that it names.
    pub(super) fn class(self) -> Option<ClassId> {
        match (self.ty.base, self.value) {
            (Plain::Class(class), _) | (_, Some(Value::Class(class))) => Some(class),
            _ => None,
        }
    }

    pub(super) fn is_class(self) -> bool {
        matches!(self.value, Some(Value::Class(_)))
    }
}

impl<'a> Checker<'a> {
    /// `self`, or the class in a static function.
    pub(super) fn this(&mut self) -> Typed {
        let class = self.scope.class;
        if self.scope.has_self {
            self.scope.uses_self = true;
            self.typed(Node::Local(Slot::SELF), Plain::Class(class))
        } else {
            self.class_constant(class)
        }
    }

    /// The receiver of `new` or of a static function that is called by its bare name.
    pub(super) fn own_class(&mut self, function: &str) -> Typed {
        let class = self.class_constant(self.scope.class);
        let released = if self.scope.has_self { self.push(Node::Local(Slot::SELF)) } else { class.node };
        let corrected = self.push(Node::OwnClass(self.scope.class));
        self.scope.own_classes.push(corrected);
        let name = self.program.intern(function);
        // In a method, release 0.2.0 failed on `new`.
        let doubt = if function == "new" && !self.scope.has_self { Doubt::New } else { Doubt::Override };
        Typed { node: self.corrected([released, corrected], self.scope.class, name, doubt), ..class }
    }

    pub(super) fn name(&mut self, name: Name<'a>) -> Checked<Typed> {
        if let Some(local) = self.local(name.text)? {
            return Ok(local);
        }
        match self.find_member(self.scope.class, name.text)? {
            Some(Resolved::Constant(constant)) => return Ok(constant),
            Some(Resolved::Static(class, at)) => {
                let owner = self.class_constant(class);
                return Ok(self.read_static(owner, class, at));
            }
            Some(Resolved::Function(id)) if self.scope.has_self && self.program.tree[id].is_static => {
                let owner = self.own_class(name.text);
                return Ok(self.typed(Node::Member(owner.node, self.program.tree[id].name), Kind::Callable));
            }
            Some(Resolved::Field(..) | Resolved::Function(_) | Resolved::Signal) => {
                let this = self.this();
                return self.member(this, name);
            }
            None => {}
        }
        if let Some(constant) = self.outer_constant(name.text)? {
            return Ok(constant);
        }
        if let Some(class) = self.globals.get(name.text) {
            let is_enum = library::engine::is_global_enum(name.text) && self.program.is_engine(*class);
            let class = self.class_constant(*class);
            return if is_enum { self.member(class, name) } else { Ok(class) };
        }
        if let Some(value) = global_constant(name.text) {
            return Ok(self.scalar(value));
        }
        self.global_callable(name.text).unwrap_or_else(|| self.unknown_name(name))
    }

    fn global_callable(&mut self, name: &str) -> Option<Checked<Typed>> {
        let symbol = self.program.intern(library::find(None, name)?.name);
        Some(self.pure(&[], Kind::Callable, &|_| Node::Global(symbol)))
    }

    /// A class sees the constants around its bases, and then those around itself.
    fn outer_constant(&mut self, name: &str) -> Checked<Option<Typed>> {
        let mut seen = BTreeSet::new();
        let mut left = vec![self.scope.class];
        while let Some(class) = left.pop().filter(|_| self.owners.contains_key(name)) {
            if !seen.insert(class) {
                continue;
            }
            self.span.within("the number of classes in scope", seen.len(), crate::limits::NESTING_MAX as usize)?;
            if self.classes[class.at()].members.contains_key(name)
                && let Some(Resolved::Constant(constant)) = self.find_member(class, name)?
            {
                return Ok(Some(constant));
            }
            self.resolve_base(class)?;
            left.extend(self.classes[class.at()].outer.into_iter().chain(self.program.tree[class].base));
        }
        Ok(None)
    }

    pub(super) fn unknown_name<T>(&self, name: Name<'_>) -> Checked<T> {
        let declared = self.scope.declared.iter().chain(self.owners.keys()).chain(self.globals.keys()).copied();
        let functions = library::ALL.iter().filter(|it| it.receiver.is_none()).map(|it| it.name);
        let types = KINDS.into_iter().map(|row| row.1).chain(library::engine::names().map(|name| -> &str { name }));
        unknown(name, Problem::Unknown(name.text.into()), declared.chain(functions).chain(types))
    }

    pub(super) fn no_member<T>(&self, owner: Type, name: Name<'_>) -> Checked<T> {
        let class = if let Plain::Class(class) = owner.base { Some(class) } else { None };
        if let Some(class) = class {
            let remedy = "send its `resource_path` to the client, and keep what the rules need in exported variables";
            self.check_not_opaque(class, remedy)?;
            if self.program.is_engine(class) {
                check_partial_class(self.program.class(class).name, name)?;
            }
        }
        let lineage = class.into_iter().flat_map(|class| self.program.tree.lineage(class));
        let declared = lineage.flat_map(|class| self.classes[class.at()].members.keys().copied());
        let methods =
            library::ALL.iter().filter(|it| owner == Type::ANY || it.receiver == owner.kind()).map(|it| it.name);
        let problem = Problem::NoMember { owner: self.program.tree.type_name(owner), name: name.text.into() };
        unknown(name, problem, declared.chain(methods))
    }

    /// Refuses a member that no value of the owner's type has. Godot would find that out only at run time.
    pub(super) fn check_possible(&self, owner: Typed, name: Name<'_>) -> Checked<()> {
        let may_be = |kind| owner.ty.kind().is_none_or(|own| own == kind);
        let is_builtin = library::named(name.text).iter().filter_map(|it| it.receiver).any(may_be);
        let mut owners =
            self.owners.get(name.text).into_iter().flatten().filter(|_| may_be(Kind::Object) && !owner.is_class());
        if is_builtin || owners.any(|it| owner.class().is_none_or(|base| self.program.tree.inherits(*it, base))) {
            return Ok(());
        }
        if may_be(Kind::Object) && self.scope.optional_methods.contains(name.text) {
            return Ok(());
        }
        // A library can expect an object of an engine class that this project does not name.
        if may_be(Kind::Object) && owner.class().is_none() && library::engine::has_member(name.text) {
            return Ok(());
        }
        self.no_member(owner.class().map_or(owner.ty, |class| Plain::Class(class).into()), name)
    }

    /// Whether `owner.name` is a vector's enum `Axis`, which is an `int` here.
    pub(super) fn is_axis_enum(owner: Option<Kind>, name: Name<'_>) -> bool {
        name.text == "Axis" && owner.is_some_and(|kind| compounds::axis_constant(kind, "AXIS_X").is_some())
    }

    /// A member of a built-in type, such as `Vector2.UP`.
    pub(super) fn static_member(&mut self, kind: Kind, name: Name<'a>) -> Checked<Typed> {
        if let Some(axis) = compounds::axis_constant(kind, name.text) {
            return Ok(self.scalar(Value::Int(axis)));
        }
        let Some(parts) = compounds::constant(kind, name.text) else {
            return self
                .global_callable(&format!("{kind}.{}", name.text))
                .unwrap_or_else(|| self.no_member(kind.into(), name));
        };
        let parts = Vec::from_iter(parts.into_iter().map(|part| self.scalar(Value::Float(part))));
        self.pure(&parts, kind, &|nodes| Node::Construct(kind, nodes))
    }

    pub(super) fn declared_member(&mut self, owner: Typed, name: Name<'_>) -> Checked<Option<Resolved>> {
        let found = owner.class().map(|class| self.find_member(class, name.text)).transpose()?.flatten();
        let needs_instance = match found {
            Some(Resolved::Field(..) | Resolved::Signal) => true,
            Some(Resolved::Function(id)) => !self.program.tree[id].is_static,
            Some(Resolved::Static(..) | Resolved::Constant(_)) | None => false,
        };
        if needs_instance && owner.is_class() {
            name.span.refuse(Problem::NotStatic(name.text.into()))
        } else {
            Ok(found)
        }
    }

    /// Whether a field is used without its getter or setter, as it is within that function itself.
    pub(super) fn is_direct(&self, owner: Typed, accessor: Option<Symbol>) -> bool {
        let tree = &self.program.tree;
        matches!(tree[owner.node], Node::Local(Slot::SELF))
            && (accessor.is_none() || accessor == self.scope.function.map(|id| tree[id].name))
    }

    pub(super) fn member(&mut self, owner: Typed, name: Name<'a>) -> Checked<Typed> {
        let ty = match (self.declared_member(owner, name)?, owner.ty.kind()) {
            (Some(Resolved::Constant(constant)), _) => return Ok(constant),
            (Some(Resolved::Static(class, at)), _) => return Ok(self.read_static(owner, class, at)),
            (Some(Resolved::Signal), _) => return self.signal_as_value(name),
            (Some(Resolved::Function(_)), _) => Kind::Callable.into(),
            (Some(Resolved::Field(class, at)), _) => {
                let field = &self.program.tree[class].fields[at as usize];
                if self.is_direct(owner, field.getter) {
                    return Ok(self.typed(Node::Field(self.program.tree.first_field(class) + at), field.ty));
                }
                field.ty
            }
            (None, None | Some(Kind::Dictionary)) => owner.names_enum.map_or(owner.ty.item, Plain::Enum).into(),
            (None, Some(kind)) if axis_named(kind, name.text).is_some() => kind.element().map_or(Type::ANY, Type::from),
            (None, Some(kind)) if let Some(part) = Part::named(kind, name.text) => part.kind().into(),
            (None, kind) if library::find(kind, name.text).is_some() => Kind::Callable.into(),
            (None, Some(_)) => self.check_possible(owner, name).map(|()| Type::ANY)?,
        };
        if let Some(data) = self.preloaded_member(owner, name)? {
            return Ok(data);
        }
        let name = self.program.intern(name.text);
        self.pure(&[owner], ty, &|nodes| Node::Member(nodes[0], name))
    }
}
