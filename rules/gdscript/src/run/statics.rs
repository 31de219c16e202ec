//! Static variables. They get their values while a machine starts, and are frozen with its constants.

use super::{Error, Evaluator, Outcome, Value};
use crate::tree::{ClassId, Member, STATIC_INIT};

impl Evaluator<'_> {
    pub(super) fn start_classes(&mut self) -> Outcome<()> {
        self.machine.is_starting = true;
        let outcome = (0..self.program.tree.classes.len() as u32).try_for_each(|class| self.start(ClassId(class)));
        self.machine.is_starting = false;
        outcome
    }

    /// As in Godot, a base starts first, and an initial value sees zero in a later variable of its class.
    fn start(&mut self, class: ClassId) -> Outcome<()> {
        let tree = &self.program.tree;
        let init = self.program.symbol(STATIC_INIT).and_then(|name| tree[class].members.get(&name));
        if tree[class].statics.is_empty() && init.is_none() || self.machine.statics.contains_key(&class) {
            return Ok(());
        }
        let zeros = tree[class].statics.iter().map(|it| self.zero(it.ty)).collect::<Outcome<_>>()?;
        self.machine.statics.insert(class, zeros);
        for base in tree.lineage(class).skip(1) {
            self.descend(1, |this| this.start(base))?;
        }
        let this = [Value::Class(class)];
        for (at, variable) in (0..).zip(&tree[class].statics) {
            if let Some(initial) = variable.initial {
                let value = self.call_function(initial, &this, &[])?;
                self.set_static(class, at, value)?;
            }
        }
        if let Some(Member::Function(init)) = init {
            self.call_function(*init, &this, &[])?;
        }
        Ok(())
    }

    /// A class starts at the first use of one of its variables, so the order of the files does not matter.
    fn static_place(&mut self, class: ClassId, at: u32) -> Outcome<&mut Value> {
        if self.machine.is_starting {
            self.start(class)?;
        }
        let place = self.machine.statics.get_mut(&class).and_then(|values| values.get_mut(at as usize));
        place.ok_or_else(|| Error::Invalid("a static variable is used too early").into())
    }

    pub(super) fn static_value(&mut self, class: ClassId, at: u32) -> Outcome {
        self.static_place(class, at).copied()
    }

    pub(super) fn set_static(&mut self, class: ClassId, at: u32, value: Value) -> Outcome {
        if !self.machine.is_starting {
            return Err(Error::Invalid("a static variable can only be changed in `_static_init`").into());
        }
        *self.static_place(class, at)? = value;
        Ok(Value::Class(class))
    }
}
