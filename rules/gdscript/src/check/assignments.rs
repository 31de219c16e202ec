//! Assignments, in Godot's order. For `a.b[k] += v` that is `a.b`, `v`, `k`, and then the old value. If `a.b` is a
//! vector or a string, its changed copy is written back.

use super::ambiguities::Doubt;
use super::classes::Resolved;
use super::{Checker, Typed};
use crate::diagnostic::{Checked, Problem};
use crate::run::Error;
use crate::syntax::ast::{Expression, Form, Name};
use crate::tree::{Binary, Node, NodeId, Slot};
use crate::types::{Kind, Type};

enum Place<'a> {
    Local(Slot),
    Member(Box<Target<'a>>, Name<'a>),
    Index(Box<Target<'a>>, Typed),
    /// The result of a call, for example.
    Nowhere,
}

struct Target<'a> {
    place: Place<'a>,
    current: Typed,
}

impl<'a> Checker<'a> {
    pub(super) fn assignment(
        &mut self,
        target: &'a Expression<'a>,
        operator: Option<Binary>,
        value: &'a Expression<'a>,
    ) -> Checked<NodeId> {
        let mut steps = Vec::new();
        let mut key_steps = Vec::new();
        let is_bare = matches!(*target.form, Form::Name(_));
        let target = self.target(&mut steps, &mut key_steps, target)?;
        self.span.ensure(
            !matches!(target.place, Place::Nowhere),
            "only a variable, a member or an element can be assigned",
        )?;
        if target.current.is_class() {
            return self.refuse(Problem::Fails(Error::ReadOnly));
        }
        let mut value = self.hinted(target.current.ty, value)?;
        let is_local = matches!(target.place, Place::Local(_));
        if !is_local && (self.may_call[value.node.at()] || !key_steps.is_empty()) {
            value = self.operand(&mut steps, value)?;
        }
        steps.extend(key_steps);
        if let Some(operator) = operator {
            value = self.binary(operator, target.current, value)?;
        }
        let write = self.write(&target, value)?;
        steps.push(if is_bare && value.value.is_none() { self.unconverted(write, value.ty)? } else { write });
        Ok(self.sequence(steps))
    }

    /// Within a class, Godot passes a computed value to a setter without converting it to the variable's type.
    fn unconverted(&mut self, write: NodeId, given: Type) -> Checked<NodeId> {
        let Node::SetMember(name, [this, value]) = self.program.tree[write] else { return Ok(write) };
        let name = self.program.tree[name].clone();
        let Some(Resolved::Field(class, at)) = self.find_member(self.scope.class, &name)? else { return Ok(write) };
        let Some(setter) = self.program.tree[class].fields[at as usize].setter else { return Ok(write) };
        let call = self.push(Node::CallMethod(setter, [value, this].into()));
        let ty = self.program.tree[class].fields[at as usize].ty;
        if self.always_is(ty, given) {
            return Ok(self.push(Node::Corrected([write, call])));
        }
        Ok(self.corrected([write, call], self.scope.class, setter, Doubt::Conversion(0, ty)))
    }

    fn target(
        &mut self,
        steps: &mut Vec<NodeId>,
        key_steps: &mut Vec<NodeId>,
        expression: &'a Expression<'a>,
    ) -> Checked<Target<'a>> {
        self.at(expression.span, |this| {
            let target = match &*expression.form {
                Form::Member(owner, name) => {
                    let owner = this.owner(steps, owner)?;
                    Target { current: this.member(owner.current, *name)?, place: Place::Member(owner, *name) }
                }
                Form::Index(owner, key) => {
                    let owner = this.owner(steps, owner)?;
                    let key = this.value(key).and_then(|key| this.operand(key_steps, key))?;
                    Target { current: this.index(owner.current, key)?, place: Place::Index(owner, key) }
                }
                Form::Name(name) => this.named_target(*name)?,
                _ => Target { current: this.value(expression)?, place: Place::Nowhere },
            };
            // A class can be the owner of a static variable.
            if target.current.value.is_some() && !target.current.is_class() {
                return this.refuse(Problem::Fails(Error::ReadOnly));
            }
            this.note_change(target.current);
            Ok(target)
        })
    }

    fn named_target(&mut self, name: Name<'a>) -> Checked<Target<'a>> {
        let current = self.name(name)?;
        if let Node::Local(slot) = self.program.tree[current.node] {
            return Ok(Target { current, place: Place::Local(slot) });
        }
        Ok(Target {
            current,
            place: Place::Member(Target { current: self.this(), place: Place::Nowhere }.into(), name),
        })
    }

    fn owner(&mut self, steps: &mut Vec<NodeId>, expression: &'a Expression<'a>) -> Checked<Box<Target<'a>>> {
        let mut key_steps = Vec::new();
        let Target { place, current } = self.target(steps, &mut key_steps, expression)?;
        steps.extend(key_steps);
        let is_variable = matches!(*expression.form, Form::Name(_) | Form::This) || current.is_class();
        let current = if is_variable { self.operand(steps, current) } else { self.store(steps, current) }?;
        Ok(Box::new(Target { place, current }))
    }

    fn write(&mut self, target: &Target<'a>, value: Typed) -> Checked<NodeId> {
        let ty = target.current.ty;
        self.check_fit(ty, value.ty)?;
        let (owner, node) = match &target.place {
            Place::Nowhere => return Ok(value.node),
            Place::Local(slot) => {
                return self.convert(ty, value).map(|value| self.push(Node::SetLocal(*slot, value.node)));
            }
            Place::Index(owner, key) => (owner, Node::SetIndex([owner.current.node, key.node, value.node])),
            Place::Member(owner, name) => (owner, self.write_member(owner.current, *name, value)?),
        };
        let changed = self.typed(node, owner.current.ty);
        match changed.ty.kind().map(Kind::changes_in_place) {
            Some(true) => Ok(changed.node),
            Some(false) => self.write(owner, changed),
            None => {
                let mut steps = Vec::new();
                let changed = self.store(&mut steps, changed)?;
                let either = [self.push(Node::ChangesInPlace(changed.node)), self.write(owner, changed)?];
                steps.push(self.push(Node::Any(either.into())));
                Ok(self.sequence(steps))
            }
        }
    }

    fn write_member(&mut self, owner: Typed, name: Name<'a>, value: Typed) -> Checked<Node> {
        match self.declared_member(owner, name)? {
            Some(Resolved::Field(class, at))
                if self.is_direct(owner, self.program.tree[class].fields[at as usize].setter) =>
            {
                let value = self.convert(self.program.tree[class].fields[at as usize].ty, value)?;
                Ok(Node::SetField(self.program.tree.first_field(class) + at, value.node))
            }
            Some(Resolved::Static(class, at)) => self.write_static(owner, class, at, value),
            Some(Resolved::Function(_) | Resolved::Constant(_) | Resolved::Signal) => {
                self.refuse(Problem::Expected("a variable"))
            }
            None if owner.is_class() => self.refuse(Problem::Fails(Error::ReadOnly)),
            Some(Resolved::Field(..)) | None => {
                Ok(Node::SetMember(self.program.intern(name.text), [owner.node, value.node]))
            }
        }
    }
}
