//! Evaluates operands, blocks and loops for the [linked](super::link) nodes.
//!
//! Functions are forced inline only in a release build. Without optimisation, they would enlarge each recursive frame.

use super::link::{Operand, link};
use super::{Error, Evaluator, Fault, Outcome, Value, ensure, mismatch};
use crate::tree::{ClassId, ConstantId, NodeId, Slot};
use crate::types::Kind;

/// The values of a longer list are allocated.
pub(super) const INLINE_VALUES: usize = 4;
/// The stack of a loop over a value, in levels of a tree.
const LOOP_HEIGHT: u32 = 2;

/// How the last node ended.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Flow {
    Next,
    Break,
    Continue,
    Return,
}

impl Evaluator<'_> {
    #[inline]
    pub(super) fn local(&mut self, slot: Slot) -> &mut Value {
        &mut self.machine.stack[self.frame + usize::from(slot.0)]
    }

    #[inline]
    pub(super) fn this(&self) -> Value {
        self.machine.stack[self.frame]
    }

    pub(super) fn own_class(&self, of_function: ClassId) -> Value {
        Value::Class(if let Value::Object(class, _) = self.this() { class } else { of_function })
    }

    #[inline]
    pub(super) fn stored_constant(&mut self, id: ConstantId) -> Outcome {
        let Some(&value) = self.machine.constants.get(id.at()) else {
            return Err(Error::Invalid("a constant is used too early").into());
        };
        if self.machine.resources.has_reserved() {
            self.load_reserved_in(value)?;
        }
        Ok(value)
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn eval(&mut self, operand: &Operand) -> Outcome {
        // With one `Ok` for all arms, the value stays in registers. Copying a value in memory right after its parts
        // were stored stalls the processor.
        let value = match operand {
            Operand::Local(slot) => *self.local(*slot),
            Operand::Literal(value) => *value,
            Operand::Node(id) => match self.run_node(*id) {
                Ok(value) => value,
                Err(fault) => return Err(self.located(fault, *id)),
            },
        };
        Ok(value)
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn run_node(&mut self, id: NodeId) -> Outcome {
        match self.code.get(id.at()) {
            Some(code) => code(self),
            None => self.run_unlinked(id),
        }
    }

    /// The checker evaluates constants before their program is linked.
    #[cold]
    fn run_unlinked(&mut self, id: NodeId) -> Outcome {
        link(self.program, id)(self)
    }

    #[cold]
    #[inline(never)]
    pub(super) fn located(&self, mut fault: Box<Fault>, id: NodeId) -> Box<Fault> {
        fault.line.get_or_insert(self.program.tree.lines[id.at()]);
        fault
    }

    /// The values stay in this frame. Returning them in a vector took as long as evaluating them.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn with_values(
        &mut self,
        operands: &[Operand],
        work: impl FnOnce(&mut Self, &[Value]) -> Outcome,
    ) -> Outcome {
        let mut few = [Value::Null; INLINE_VALUES];
        let mut many;
        let values = match few.get_mut(..operands.len()) {
            Some(values) => values,
            None => {
                many = vec![Value::Null; operands.len()];
                &mut many[..]
            }
        };
        for (value, operand) in values.iter_mut().zip(operands) {
            *value = self.eval(operand)?;
        }
        work(self, values)
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn test(&mut self, condition: &Operand) -> Outcome<bool> {
        let Operand::Node(id) = *condition else { return self.eval(condition).map(|leaf| self.is_true(leaf)) };
        // Unlike `eval`, this reads only the byte of a `bool`, and so does not wait for its store.
        match self.run_node(id) {
            Ok(Value::Bool(holds)) => Ok(holds),
            Ok(other) => Ok(self.is_true(other)),
            Err(fault) => Err(self.located(fault, id)),
        }
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn finds(&mut self, tests: &[Operand], wanted: bool) -> Outcome<bool> {
        for test in tests {
            if self.test(test)? == wanted {
                return Ok(true);
            }
        }
        Ok(false)
    }

    #[inline]
    pub(super) fn block(&mut self, nodes: &[Operand]) -> Outcome {
        let mut last = Value::Null;
        for node in nodes {
            last = self.eval(node)?;
            if self.flow != Flow::Next {
                break;
            }
        }
        Ok(last)
    }

    #[inline]
    pub(super) fn branch(&mut self, branches: &[Operand]) -> Outcome {
        let (guarded, otherwise) = branches.as_chunks();
        let mut chosen = otherwise.first();
        for [condition, body] in guarded {
            if self.test(condition)? {
                chosen = Some(body);
                break;
            }
        }
        let Some(body) = chosen else { return Ok(Value::Null) };
        self.eval(body)
    }

    #[inline]
    pub(super) fn leave(&mut self, flow: Flow, value: Value) -> Outcome {
        self.flow = flow;
        Ok(value)
    }

    pub(super) fn repeat(&mut self, body: &Operand, mut advance: impl FnMut(&mut Self) -> Outcome<bool>) -> Outcome {
        while advance(self)? {
            self.spend(1)?;
            let value = self.eval(body)?;
            match self.flow {
                Flow::Next => {}
                Flow::Continue => self.flow = Flow::Next,
                Flow::Break => return self.leave(Flow::Next, Value::Null),
                Flow::Return => return Ok(value),
            }
        }
        Ok(Value::Null)
    }

    fn each(
        &mut self,
        slot: Slot,
        body: &Operand,
        mut next: impl FnMut(&mut Self) -> Outcome<Option<Value>>,
    ) -> Outcome {
        self.repeat(body, |this| {
            let Some(value) = next(this)? else { return Ok(false) };
            *this.local(slot) = value;
            Ok(true)
        })
    }

    pub(super) fn over_range(&mut self, slot: Slot, range: &[Operand; 3], body: &Operand) -> Outcome {
        let range = [self.eval(&range[0])?, self.eval(&range[1])?, self.eval(&range[2])?];
        let [Value::Int(start), Value::Int(end), Value::Int(step)] = range else {
            return mismatch("integers", "another range");
        };
        let numbers = std::iter::successors(Some(start), |at| at.checked_add(step));
        let mut numbers = numbers.take_while(|at| step > 0 && *at < end || step < 0 && *at > end);
        self.each(slot, body, |_| Ok(numbers.next().map(Value::Int)))
    }

    /// As in Godot, a loop sees what its body adds to the container.
    pub(super) fn iterate(&mut self, slot: Slot, over: Value, body: &Operand) -> Outcome {
        self.descend(LOOP_HEIGHT, |this| match over {
            Value::Int(end) => {
                let mut numbers = 0..end;
                this.each(slot, body, |_| Ok(numbers.next().map(Value::Int)))
            }
            Value::Float(end) => {
                let mut numbers = (0_i64..).map(|at| at as f64).take_while(|at| *at < end);
                this.each(slot, body, |_| Ok(numbers.next().map(Value::Float)))
            }
            Value::String(_) => {
                let (text, _) = this.peek_text(over)?;
                let mut chars = text.chars();
                this.each(slot, body, |this| chars.next().map(|c| this.string(c.encode_utf8(&mut [0; 4]))).transpose())
            }
            Value::Dictionary(_) => {
                let mut key = None;
                this.each(slot, body, |this| this.advance_key(over, &mut key))
            }
            Value::Object(..) => {
                let mut state = None;
                this.each(slot, body, |this| this.advance_iterator(over, &mut state))
            }
            _ => {
                let mut count = 0;
                this.each(slot, body, |this| {
                    count += 1;
                    this.item(over, count - 1)
                })
            }
        })
    }

    fn advance_key(&mut self, dictionary: Value, cursor: &mut Option<Value>) -> Outcome<Option<Value>> {
        let at = match *cursor {
            Some(key) => self.find_entry(dictionary, key)?.map_or(usize::MAX, |(at, _)| at + 1),
            None => 0,
        };
        *cursor = self.dictionary(dictionary)?.entries.get_index(at).map(|(_, entry)| entry[0]);
        Ok(*cursor)
    }

    fn advance_iterator(&mut self, iterator: Value, cursor: &mut Option<Value>) -> Outcome<Option<Value>> {
        let state = self.list(Kind::Array.into(), vec![cursor.unwrap_or_default()])?;
        let has_more =
            self.call_named(iterator, if cursor.is_some() { "_iter_next" } else { "_iter_init" }, &[state])?;
        ensure(self.size(state)? == 1, "an iterator must keep its state in the array's only element")?;
        *cursor = self.item(state, 0)?;
        cursor
            .filter(|_| self.is_true(has_more))
            .map(|state| self.call_named(iterator, "_iter_get", &[state]))
            .transpose()
    }
}
