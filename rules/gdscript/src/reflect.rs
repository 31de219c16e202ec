//! Describes a program's declarations, so that a host can derive its own types from them.

use std::collections::BTreeSet;

use crate::library::engine::{self, RESOURCE, catalogue};
use crate::source::ENGINE_FOLDER;
use crate::tree::{ClassId, EnumId, FunctionId, Member, Node, NodeId};
use crate::{Kind, Program, Type};

/// A class, or the script of a file.
#[derive(Clone, Copy, Debug)]
pub struct ClassInfo<'a> {
    /// For a file without `class_name`, its path.
    pub name: &'a str,
    /// Of its file.
    pub path: &'a str,
    /// From 1.
    pub line: u32,
    /// Its `##` comment, on one line.
    pub doc: &'a str,
    /// Whether it is marked `@abstract`.
    pub is_abstract: bool,
}

/// A field or a parameter.
#[derive(Clone, Copy, Debug)]
pub struct Variable<'a> {
    /// As in the source.
    pub name: &'a str,
    /// Declared or inferred.
    pub ty: Type,
    /// Whether it has an initial or default value.
    pub has_value: bool,
    /// Whether it is a property with `get`.
    pub has_getter: bool,
    /// Whether it is a property with `set`.
    pub has_setter: bool,
    /// Whether it has an annotation such as `@export`, so that Godot saves it in a resource.
    pub is_exported: bool,
    /// Of the file that declares it.
    pub path: &'a str,
    /// From 1.
    pub line: u32,
    /// A field's `##` comment, on one line.
    pub doc: &'a str,
}

/// A method or a lambda.
#[derive(Clone, Debug)]
pub struct FunctionInfo<'a> {
    /// It may be empty for a lambda.
    pub name: &'a str,
    /// Of its file.
    pub path: &'a str,
    /// From 1.
    pub line: u32,
    /// Whether it needs no instance.
    pub is_static: bool,
    /// Without those that are bound, and without a variadic one.
    pub parameters: Vec<Variable<'a>>,
    /// [`Plain::Any`](crate::Plain::Any) if it declares none.
    pub returns: Type,
    pub(crate) body: NodeId,
}

impl Program {
    /// The scripts of all files in the order of their paths, and then the inner classes. Engine classes are left out.
    pub fn classes(&self) -> impl Iterator<Item = ClassId> {
        (0..self.tree.classes.len() as u32).map(ClassId).filter(|class| !self.is_engine(*class))
    }

    /// Whether a class is one of Godot's own, such as `RandomNumberGenerator`.
    #[must_use]
    pub fn is_engine(&self, class: ClassId) -> bool {
        self.tree[self.tree[class].path].starts_with(ENGINE_FOLDER)
    }

    /// Whether a class is `Resource`, or extends it.
    #[must_use]
    pub fn is_resource(&self, class: ClassId) -> bool {
        self.tree.lineage(class).any(|it| self.tree[self.tree[it].name] == RESOURCE && self.is_engine(it))
    }

    /// Whether a class is one of Godot's resources that only a client can use, such as `Texture2D`.
    #[must_use]
    pub fn is_opaque(&self, class: ClassId) -> bool {
        self.is_engine(class) && engine::is_opaque(&self.tree[self.tree[class].name])
    }

    /// Whether the objects of a class can have more than their fields, like the points of an `AStar2D`.
    #[must_use]
    pub fn has_native_state(&self, class: ClassId) -> bool {
        let is_native = |it| self.is_engine(it) && !self.is_opaque(it) && self.class(it).name != RESOURCE;
        self.lineage(class).any(is_native)
    }

    /// The engine class with this name. A program has only those that it names, so this can be a base of it.
    #[must_use]
    pub fn engine_class(&self, name: &str) -> Option<ClassId> {
        let mut paths = catalogue::lineage(name).filter_map(|name| self.symbol(&format!("{ENGINE_FOLDER}{name}.gd")));
        paths.find_map(|path| self.file(path))
    }

    /// Describes one of this program's classes.
    #[must_use]
    pub fn class(&self, id: ClassId) -> ClassInfo<'_> {
        let class = &self.tree[id];
        ClassInfo {
            name: &self.tree[class.name],
            path: &self.tree[class.path],
            line: class.line,
            doc: &class.doc,
            is_abstract: class.is_abstract,
        }
    }

    /// Whether a class is the script of a file, rather than an inner class.
    #[must_use]
    pub fn is_file(&self, class: ClassId) -> bool {
        self.file(self.tree[class].path) == Some(class)
    }

    /// A class, and then its bases.
    pub fn lineage(&self, class: ClassId) -> impl Iterator<Item = ClassId> {
        self.tree.lineage(class)
    }

    /// Whether a class is `base`, or extends it directly or indirectly.
    #[must_use]
    pub fn inherits(&self, class: ClassId, base: ClassId) -> bool {
        self.tree.inherits(class, base)
    }

    /// The fields of an instance in the order of their indexes, which starts with the inherited ones.
    #[must_use]
    pub fn fields(&self, class: ClassId) -> Vec<Variable<'_>> {
        let tree = &self.tree;
        let lineage = Vec::from_iter(tree.lineage(class)).into_iter().rev().map(|id| &tree[id]);
        let fields = lineage.flat_map(|class| class.fields.iter().map(move |field| (class, field)));
        let described = fields.map(|(class, field)| Variable {
            name: &tree[field.name],
            ty: field.ty,
            has_value: field.initial.is_some(),
            has_getter: field.getter.is_some(),
            has_setter: field.setter.is_some(),
            is_exported: field.is_exported,
            path: &tree[class.path],
            line: field.line,
            doc: &field.doc,
        });
        described.collect()
    }

    /// The names of a class's own methods, in the order of the source.
    #[must_use]
    pub fn methods(&self, class: ClassId) -> Vec<&str> {
        let members = self.tree[class].members.values();
        let mut ids =
            Vec::from_iter(members.filter_map(|it| if let Member::Function(id) = it { Some(*id) } else { None }));
        ids.sort_unstable();
        ids.into_iter().map(|id| self.tree[self.tree[id].name].as_str()).collect()
    }

    /// The names of a class's own constants.
    pub fn constants(&self, class: ClassId) -> impl Iterator<Item = &str> {
        let constants = self.tree[class].members.iter().filter(|(_, it)| matches!(it, Member::Constant(_)));
        constants.map(|(name, _)| self.tree[*name].as_str())
    }

    /// A method of a class or of its bases.
    #[must_use]
    pub fn method(&self, class: ClassId, name: &str) -> Option<FunctionInfo<'_>> {
        let (_, Member::Function(id)) = self.tree.member(class, self.symbol(name)?)? else { return None };
        Some(self.function(id))
    }

    pub(crate) fn function(&self, id: FunctionId) -> FunctionInfo<'_> {
        let tree = &self.tree;
        let function = &self.tree[id];
        let path = &tree[tree[function.class].path];
        let line = function.line;
        let parameters = function.parameters.iter().map(|it| Variable {
            name: &tree[it.name],
            ty: it.ty,
            has_getter: false,
            has_setter: false,
            is_exported: false,
            has_value: it.default.is_some(),
            path,
            line,
            doc: "",
        });
        FunctionInfo {
            name: &tree[function.name],
            path,
            line,
            is_static: function.is_static,
            parameters: parameters.collect(),
            returns: function.returns,
            body: function.body,
        }
    }

    /// The line of a `return` with a value. The result of a call counts only if the callee declares one.
    #[must_use]
    pub fn line_of_result(&self, function: &FunctionInfo<'_>) -> Option<u32> {
        let tree = &self.tree;
        let has_value = |node: &Node| match node {
            Node::Call(callee, _) => tree[*callee].returns.kind().is_some_and(|kind| kind != Kind::Nil),
            other => !matches!(other, Node::Null | Node::CallMethod(..) | Node::CallGlobal(..) | Node::CallHost(..)),
        };
        let mut seen = BTreeSet::new();
        let mut left = vec![function.body];
        while let Some(id) = left.pop() {
            if matches!(tree[id], Node::Return(value) if has_value(&tree[value])) {
                return Some(tree.lines[id.at()]);
            }
            left.extend(tree[id].children().iter().rev().filter(|child| seen.insert(child.at())));
        }
        None
    }

    /// An enum's name, and its values in the order of the source.
    #[must_use]
    pub fn enumeration(&self, id: EnumId) -> (&str, &[(String, i64)]) {
        (&self.tree[self.tree[id].name], &self.tree[id].values)
    }

    /// As a script would write it.
    #[must_use]
    pub fn type_name(&self, ty: Type) -> String {
        self.tree.type_name(ty)
    }
}
