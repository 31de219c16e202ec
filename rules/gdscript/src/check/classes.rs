//! Declares classes, and resolves their bases and members.

use std::collections::BTreeMap;

use super::{Checker, Typed};
use crate::diagnostic::{Checked, Problem};
use crate::library::engine::USAGE_STORAGE;
use crate::limits::INHERITANCE_MAX;
use crate::source::{Role, Span};
use crate::syntax::ast::{self, Accessor, Name};
use crate::tree::{Class, ClassId, Field, FunctionId, Member, Property, Symbol};
use crate::types::{Kind, Plain};

/// Many declarations on one long line would otherwise take quadratic time.
const DOC_MAX_BYTES: usize = 1024;

pub(super) struct ClassInfo<'a> {
    ast: &'a ast::Class<'a>,
    pub(super) outer: Option<ClassId>,
    has_sought_base: bool,
    pub(super) members: BTreeMap<&'a str, Entry<'a>>,
    /// The members in the order of the source, in which each usually finds what it depends on resolved.
    order: Vec<Name<'a>>,
}

pub(super) struct Entry<'a> {
    name: Name<'a>,
    declaration: Declaration<'a>,
    resolved: Option<Checked<Resolved>>,
}

#[derive(Clone, Copy)]
enum Declaration<'a> {
    /// With its index among the fields or the static variables.
    Field(&'a ast::Field<'a>, u32),
    Function(&'a ast::Function<'a>, FunctionId),
    Constant(&'a ast::Variable<'a>),
    Enum(&'a [ast::Variable<'a>]),
    /// An implicit value of an enum without a name: the last explicit one, and the distance from it.
    Successor(Option<Name<'a>>, i64),
    Class(ClassId),
    Signal,
}

#[derive(Clone, Copy)]
pub(super) enum Resolved {
    Field(ClassId, u32),
    Static(ClassId, u32),
    Function(FunctionId),
    Constant(Typed),
    Signal,
}

impl<'a> Checker<'a> {
    pub(super) fn check(&mut self, files: &'a [ast::Class<'a>]) {
        files.iter().for_each(|file| _ = self.add_class(file, None));
        for pass in [Self::declare_members, Self::resolve_base, Self::check_members] {
            let mut class = ClassId(0);
            while let Some(info) = self.classes.get(class.at()) {
                self.attempt(info.ast.name.span, |this| pass(this, class));
                class.0 += 1;
            }
            if !self.refusals.is_empty() {
                return;
            }
        }
        self.check_static_changes();
        self.find_ambiguities();
    }

    fn add_class(&mut self, ast: &'a ast::Class<'a>, outer: Option<ClassId>) -> ClassId {
        let path = self.program.intern(&self.sources[ast.name.span.file as usize].path);
        let name = if ast.name.text.is_empty() { path } else { self.program.intern(ast.name.text) };
        let line = ast.name.span.line;
        let doc = self.doc_at(ast.name.span);
        self.program.tree.classes.push(Class {
            name,
            path,
            line,
            doc,
            is_abstract: ast.is_abstract,
            extends_object: matches!(ast.base[..], [Name { text: "Object", .. }]),
            ..Class::default()
        });
        self.classes.push(ClassInfo {
            ast,
            outer,
            has_sought_base: false,
            members: BTreeMap::new(),
            order: Vec::new(),
        });
        ClassId(self.classes.len() as u32 - 1)
    }

    /// The `##` comments above a declaration, on one line.
    fn doc_at(&self, span: Span) -> String {
        let before = &self.sources[span.file as usize].text[..span.start as usize];
        let before =
            before[before.floor_char_boundary(before.len().saturating_sub(DOC_MAX_BYTES))..].rsplit('\n').skip(1);
        let mut lines = Vec::from_iter(before.map_while(|line| Some(line.trim().strip_prefix("##")?.trim())));
        lines.reverse();
        lines.join(" ")
    }

    fn declare_members(&mut self, class: ClassId) -> Checked<()> {
        let ClassInfo { ast, outer, .. } = self.classes[class.at()];
        if outer.is_none() && !ast.name.text.is_empty() && self.globals.insert(ast.name.text, class).is_some() {
            return self.refuse(Problem::Duplicate(ast.name.text.into()));
        }
        for member in &ast.members {
            let (name, declaration) = match member {
                ast::Member::Field(field) => (field.variable.name, self.add_field(class, field)),
                ast::Member::Function(it) => {
                    (it.name, Declaration::Function(it, self.add_method(class, it.name.text, it.is_static)))
                }
                ast::Member::Constant(constant) => (constant.name, Declaration::Constant(constant)),
                ast::Member::Class(inner) => (inner.name, Declaration::Class(self.add_class(inner, Some(class)))),
                ast::Member::Enum(Some(name), values) => (*name, Declaration::Enum(values)),
                ast::Member::Signal(name) => {
                    self.add_signal(class, name.text);
                    (*name, Declaration::Signal)
                }
                ast::Member::Enum(None, values) => {
                    self.declare_values(class, values)?;
                    continue;
                }
            };
            self.declare_member(class, name, declaration)?;
        }
        Ok(())
    }

    fn declare_values(&mut self, class: ClassId, values: &'a [ast::Variable<'a>]) -> Checked<()> {
        let mut anchor = None;
        let mut anchor_at = 0;
        for (at, value) in (0..).zip(values) {
            if value.value.is_some() {
                anchor = Some(value.name);
                anchor_at = at;
                self.declare_member(class, value.name, Declaration::Constant(value))?;
            } else {
                self.declare_member(class, value.name, Declaration::Successor(anchor, at - anchor_at))?;
            }
        }
        Ok(())
    }

    fn declare_member(&mut self, class: ClassId, name: Name<'a>, declaration: Declaration<'a>) -> Checked<()> {
        self.owners.entry(name.text).or_default().push(class);
        let info = &mut self.classes[class.at()];
        info.order.push(name);
        let is_new = info.members.insert(name.text, Entry { name, declaration, resolved: None }).is_none();
        if is_new && Kind::named(name.text).is_none_or(Kind::can_be_hidden) {
            Ok(())
        } else {
            name.span.refuse(Problem::Duplicate(name.text.into()))
        }
    }

    pub(super) fn publish(&mut self, class: ClassId, name: &str, member: Member) {
        let name = self.program.intern(name);
        self.program.tree[class].members.insert(name, member);
    }

    fn add_field(&mut self, class: ClassId, field: &'a ast::Field<'a>) -> Declaration<'a> {
        let name = field.variable.name.text;
        let [getter, setter]: [Option<Symbol>; 2] =
            [&field.getter, &field.setter].map(|accessor| match accessor.as_ref()? {
                Accessor::Named(function) => Some(self.program.intern(function.text)),
                Accessor::Inline(function) => Some(self.program.intern(&format!("{name}.{}", function.name.text))),
            });
        let line = field.variable.name.span.line;
        let doc = self.doc_at(field.variable.name.span);
        let declared = Field {
            name: self.program.intern(name),
            line,
            doc,
            getter,
            setter,
            is_exported: field.export.is_some_and(|export| export.usage & USAGE_STORAGE != 0),
            property: field.export.map(|export| Property { usage: export.usage, inferred: None }),
            ..Field::default()
        };
        let siblings = self.siblings(class, field);
        let at = siblings.len() as u32;
        siblings.push(declared);
        self.publish(class, name, if field.is_static { Member::Static(at) } else { Member::Field(at) });
        Declaration::Field(field, at)
    }

    /// The fields of a class, or its static variables if `field` is one.
    pub(super) fn siblings(&mut self, class: ClassId, field: &ast::Field<'_>) -> &mut Vec<Field> {
        let class = &mut self.program.tree[class];
        if field.is_static { &mut class.statics } else { &mut class.fields }
    }

    pub(super) fn resolve_base(&mut self, class: ClassId) -> Checked<()> {
        let ast = self.classes[class.at()].ast;
        let span = ast.base_file.as_ref().map(|(_, span)| *span).or(ast.base.first().map(|name| name.span));
        let Some(span) = span.filter(|_| !std::mem::replace(&mut self.classes[class.at()].has_sought_base, true))
        else {
            return Ok(());
        };
        self.in_class(class, span, |this| {
            let file = ast.base_file.as_ref().map(|(path, _)| this.preload(path)).transpose()?;
            let base = match this.named_type(file, &ast.base)? {
                Plain::Class(base) => base,
                other => return span.ensure(other == Plain::Of(Kind::Object), "only a class can be extended"),
            };
            if !this.program.is_engine(class) {
                this.check_not_opaque(base, "extend `Resource`, and give it a variable of this type")?;
            }
            this.resolve_base(base)?;
            span.ensure(!this.program.tree.inherits(base, class), "a class cannot extend itself")?;
            this.program.tree[class].base = Some(base);
            this.check_lineage(class)
        })
    }

    pub(super) fn check_not_opaque(&self, class: ClassId, remedy: &str) -> Checked<()> {
        if self.program.is_opaque(class) {
            return self.span.advise(Problem::Opaque(self.program.class(class).name.into()), remedy);
        }
        Ok(())
    }

    fn check_lineage(&self, class: ClassId) -> Checked<()> {
        self.span.within("the chain of base classes", self.program.tree.lineage(class).count(), INHERITANCE_MAX)
    }

    /// A member of a class or of its bases.
    pub(super) fn find_member(&mut self, class: ClassId, name: &str) -> Checked<Option<Resolved>> {
        self.resolve_base(class)?;
        let owner = self.program.tree.lineage(class).find(|it| self.classes[it.at()].members.contains_key(name));
        owner.map(|owner| self.resolve_member(owner, name)).transpose()
    }

    fn resolve_member(&mut self, class: ClassId, name: &str) -> Checked<Resolved> {
        let Entry { name, declaration, ref resolved } = self.classes[class.at()].members[name];
        if let Some(resolved) = resolved {
            return resolved.clone();
        }
        let cycle = name.span.refuse(Problem::Cycle(name.text.into()));
        self.classes[class.at()].members.insert(name.text, Entry { name, declaration, resolved: Some(cycle) });
        let resolved = self.in_class(class, name.span, |this| this.resolve_declaration(class, name, declaration));
        self.classes[class.at()]
            .members
            .insert(name.text, Entry { name, declaration, resolved: Some(resolved.clone()) });
        resolved
    }

    fn resolve_declaration(
        &mut self,
        class: ClassId,
        name: Name<'a>,
        declaration: Declaration<'a>,
    ) -> Checked<Resolved> {
        let constant = match declaration {
            Declaration::Field(field, at) => {
                let resolved = if field.is_static { Resolved::Static(class, at) } else { Resolved::Field(class, at) };
                return self.field_type(class, field, at).map(|()| resolved);
            }
            Declaration::Function(function, id) => {
                return self.signature(id, function).map(|()| Resolved::Function(id));
            }
            Declaration::Signal => return Ok(Resolved::Signal),
            Declaration::Constant(constant) => self.constant_declaration(constant),
            Declaration::Enum(values) => self.enumeration(name, values),
            Declaration::Successor(anchor, by) => {
                anchor.map(|it| self.name(it)).transpose().and_then(|it| self.successor(it, by))
            }
            Declaration::Class(inner) => Ok(self.class_constant(inner)),
        }?;
        let id = self.keep(constant.node, constant.value.unwrap_or_default());
        self.publish(class, name.text, Member::Constant(id));
        Ok(Resolved::Constant(constant))
    }

    fn check_members(&mut self, class: ClassId) -> Checked<()> {
        self.check_lineage(class)?;
        for name in std::mem::take(&mut self.classes[class.at()].order) {
            self.attempt(name.span, |this| this.check_member(class, name.text));
        }
        self.check_abstract(class)
    }

    fn check_member(&mut self, class: ClassId, name: &str) -> Checked<()> {
        self.resolve_member(class, name)?;
        let inherited = self.program.tree[class].base.map(|base| self.find_member(base, name)).transpose()?.flatten();
        match (self.classes[class.at()].members[name].declaration, inherited) {
            (Declaration::Function(function, id), Some(Resolved::Function(base))) => {
                self.method_body(id, function, Some(base))
            }
            (Declaration::Function(function, id), None) => self.method_body(id, function, None),
            (_, Some(_)) => {
                self.span.advise(Problem::Duplicate(name.into()), "a base class has it; choose another name")
            }
            (Declaration::Signal, None) => self.check_signal(class),
            (Declaration::Field(field, at), None) => {
                self.check_state(class, field).and_then(|()| self.field_bodies(class, field, at))
            }
            (
                Declaration::Constant(_) | Declaration::Enum(_) | Declaration::Successor(..) | Declaration::Class(_),
                None,
            ) => Ok(()),
        }
    }

    /// A host keeps an instance of each file that it runs. Any other file is an ordinary class.
    fn check_state(&self, class: ClassId, field: &ast::Field<'_>) -> Checked<()> {
        let is_entry = |it: ClassId| self.sources.get(it.at()).is_some_and(|it| it.role == Role::Entry);
        let is_run = self.classes[class.at()].outer.is_none() && self.program.tree.lineage(class).any(is_entry);
        if is_run && !field.is_static {
            return self
                .span
                .advise(Problem::HiddenState, "make it a `const`, a local variable, or a field of an inner class");
        }
        Ok(())
    }

    fn check_abstract(&self, class: ClassId) -> Checked<()> {
        let tree = &self.program.tree;
        let owners =
            tree.lineage(class).take_while(|it| !tree[class].is_abstract && (*it == class || tree[*it].is_abstract));
        for entry in owners.flat_map(|owner| self.classes[owner.at()].members.values()) {
            if let Declaration::Function(ast::Function { is_abstract: true, .. }, id) = entry.declaration
                && tree.member(class, tree[id].name).is_some_and(|(owner, _)| owner == tree[id].class)
            {
                let remedy = format!("implement `{}`, or mark the class `@abstract`", entry.name.text);
                return self.span.advise(Problem::Invalid("the class has an abstract function"), &remedy);
            }
        }
        Ok(())
    }
}
