//! Checks `load`, and `preload` of a file that is not a script.
//!
//! The compiler reads only the class of a resource. Its values need its script, so no constant is folded from them.
//! The `data` of a JSON file needs none.

use super::{Checker, Typed};
use crate::diagnostic::{Checked, Problem};
use crate::resource::{Declared, declared_class, is_script};
use crate::run::Value;
use crate::syntax::ast::{Expression, Form, Name};
use crate::tree::{ClassId, Node};
use crate::types::{Kind, Plain, Type};

impl<'a> Checker<'a> {
    fn script_at(&self, path: &str) -> Option<ClassId> {
        self.sources.iter().position(|source| source.path == path).map(|file| ClassId(file as u32))
    }

    /// `path` is resolved.
    pub(super) fn preload_resource(&mut self, path: &str) -> Checked<Typed> {
        let declared = declared_class(&self.project, path).or_else(|fault| self.refuse(Problem::Fails(fault.error)))?;
        let class = match declared {
            Declared::Script(script) => self.script_at(&script).ok_or(script),
            Declared::Engine(name) => self.program.reference_class(&name).ok_or(name),
        };
        let class = class.or_else(|missing| self.refuse(Problem::NoFile(missing)))?;
        let path = self.program.intern(path);
        self.pure(&[], Plain::Class(class), &|_| Node::Preload(class, path))
    }

    pub(super) fn load(&mut self, arguments: &'a [Expression<'a>]) -> Checked<Typed> {
        let [path] = arguments else { return self.refuse(Problem::Expected("one path")) };
        if let Form::String(path) = &*path.form
            && let Some(path) = self.project.resolve("project.godot", path)
            && is_script(&path)
            && let Some(class) = self.script_at(&path)
        {
            return Ok(self.class_constant(class));
        }
        let path = self.converted(Kind::String.into(), path)?;
        let ty = self.program.engine_class("Resource").map_or(Type::ANY, |class| Plain::Class(class).into());
        self.operation(&[path], ty, &|nodes| Node::Load(nodes[0]))
    }

    /// The constant for `data` of a preloaded JSON file, if a constant is needed.
    pub(super) fn preloaded_member(&mut self, owner: Typed, name: Name<'a>) -> Checked<Option<Typed>> {
        let Some(resource) = owner.value else { return Ok(None) };
        if !self.scope.is_constant || name.text != "data" {
            return Ok(None);
        }
        let project = self.project.clone();
        let Some(data) = self.evaluate(|e| e.preloaded_data(&project, resource))? else { return Ok(None) };
        let ty = self.evaluate(|e| Ok(e.type_of(data)))?;
        let name = self.program.intern(name.text);
        let member = self.push(Node::Member(owner.node, name));
        let constant = Node::Constant(self.keep(member, data));
        Ok(Some(Typed { value: Some(data), ..self.typed(constant, if data == Value::Null { Type::ANY } else { ty }) }))
    }

    /// Whether an operation on constants could read the fields of a resource.
    pub(super) fn reads_resource(&mut self, operation: Typed, operands: &[Typed]) -> Checked<bool> {
        if !self.constants.resources.has_reserved() {
            return Ok(false);
        }
        let is_object = |operand: &Typed| matches!(operand.value, Some(Value::Object(..)));
        match self.program.tree[operation.node] {
            Node::Array(..) | Node::Dictionary(..) | Node::Convert(..) | Node::Cast(..) | Node::If(_) => Ok(false),
            Node::Member(..) | Node::Index(_) => Ok(operands.first().is_some_and(is_object)),
            Node::Binary(crate::tree::Binary::Add, _) => Ok(false),
            _ => self.evaluate(|e| {
                for value in operands.iter().filter_map(|operand| operand.value) {
                    if !e.reserved_in(value)?.is_empty() {
                        return Ok(true);
                    }
                }
                Ok(false)
            }),
        }
    }
}
