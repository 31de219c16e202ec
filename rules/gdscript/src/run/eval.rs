//! Walks the tree. The recursive functions are small, because a build without optimisation gives every arm of a `match`
//! its own part of the stack frame.

use smallvec::SmallVec;

use super::{Callable, Error, Evaluator, Fault, Outcome, Value, ensure, mismatch};
use crate::tree::{Binary, ClassId, ConstantId, FREE_OPERANDS, Node, NodeId, Slot};
use crate::types::{Kind, Type};

pub(super) type Operands = SmallVec<Value, FREE_OPERANDS>;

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

    fn this(&self) -> Value {
        self.machine.stack[self.frame]
    }

    pub(super) fn stored_constant(&mut self, id: ConstantId) -> Outcome {
        let Some(&value) = self.machine.constants.get(id.at()) else {
            return Err(Error::Invalid("a constant is used too early").into());
        };
        if self.machine.resources.has_reserved() {
            self.load_reserved_in(value)?;
        }
        Ok(value)
    }

    /// The most common leaves cost no step.
    #[inline]
    pub(super) fn eval(&mut self, id: NodeId) -> Outcome {
        match &self.program.tree[id] {
            Node::Local(slot) => Ok(*self.local(*slot)),
            Node::Int(int) => Ok(Value::Int(*int)),
            Node::Float(bits) => Ok(Value::Float(f64::from_bits(*bits))),
            Node::Corrected(both) => self.corrected(*both),
            node => self.step(node).map_err(|fault| self.located(fault, id)),
        }
    }

    #[cold]
    fn located(&self, mut fault: Box<Fault>, id: NodeId) -> Box<Fault> {
        fault.line.get_or_insert(self.program.tree.lines[id.at()]);
        fault
    }

    #[inline(never)]
    fn corrected(&mut self, [released, corrected]: [NodeId; 2]) -> Outcome {
        if !self.is_corrected() {
            return self.eval(released);
        }
        // A corrected receiver costs the steps of the one that it replaces.
        match self.program.tree[corrected] {
            Node::Class(class) => self.eval(released).map(|_| Value::Class(class)),
            Node::OwnClass(class) => self.eval(released).map(|_| self.own_class(class)),
            _ => self.eval(corrected),
        }
    }

    fn own_class(&self, of_function: ClassId) -> Value {
        Value::Class(if let Value::Object(class, _) = self.this() { class } else { of_function })
    }

    /// Kept apart, so that a leaf does not pay for this frame.
    #[inline(never)]
    fn step(&mut self, node: &Node) -> Outcome {
        self.spend(1)?;
        match node {
            Node::Binary(operator, operands) => self.operation(*operator, *operands),
            Node::SetLocal(slot, value) => self.eval(*value).inspect(|value| *self.local(*slot) = *value),
            Node::Member(owner, name) => self.eval(*owner).and_then(|owner| self.member(owner, *name)),
            Node::Field(at) => self.field(self.this(), *at),
            Node::Constant(id) => self.stored_constant(*id),
            Node::Block(nodes) => self.block(nodes),
            Node::If(branches) => self.branch(branches),
            Node::All(tests) => self.finds(tests, false).map(|found| Value::Bool(!found)),
            Node::Any(tests) => self.finds(tests, true).map(Value::Bool),
            Node::While([condition, body]) => self.repeat(*body, |this| this.test(*condition)),
            Node::For(slot, [over, body]) => self.eval(*over).and_then(|over| self.iterate(*slot, over, *body)),
            Node::ForRange(slot, [range @ .., body]) => self.over_range(*slot, range, *body),
            Node::Return(value) => self.eval(*value).inspect(|_| self.flow = Flow::Return),
            Node::Convert(ty, value) => self.eval(*value).and_then(|value| self.convert(**ty, value)),
            Node::Null => Ok(Value::Null),
            Node::Bool(it) => Ok(Value::Bool(*it)),
            Node::Class(class) => Ok(Value::Class(*class)),
            _ => self.apply_to_children(node),
        }
    }

    /// The operands stay in this frame. Returning them in a vector took as long as evaluating them.
    fn apply_to_children(&mut self, node: &Node) -> Outcome {
        let children = node.children();
        if children.len() > FREE_OPERANDS {
            return self.values(children).and_then(|values| self.apply(node, &values));
        }
        let mut values = [Value::Null; FREE_OPERANDS];
        for (value, child) in values.iter_mut().zip(children) {
            *value = self.eval(*child)?;
        }
        self.apply(node, &values[..children.len()])
    }

    /// The nodes that need the values of all their children.
    fn apply(&mut self, node: &Node, values: &[Value]) -> Outcome {
        match (node, values) {
            (Node::Call(id, _), [arguments @ .., this]) => self.call_function(*id, &[*this], arguments),
            (Node::CallMethod(name, nodes), [arguments @ .., this]) if self.has_literal(nodes, arguments) => {
                self.call_with_literals(*this, *name, arguments, nodes)
            }
            (Node::CallMethod(name, _), [arguments @ .., this]) => self.call_method(*this, *name, arguments),
            (Node::CallGlobal(name, _), _) => self.call_global(*name, values),
            (Node::CallHost(name, _), _) => self.call_host(*name, values),
            (Node::CallEngine(name, _), _) => self.call_engine(*name, values),
            (Node::Construct(kind, _), _) => self.construct(*kind, values),
            (Node::SetField(at, _), [value]) => self.set_field(self.this(), *at, *value),
            (Node::Static(class, at), _) => self.static_value(*class, *at),
            (Node::SetStatic(class, at, _), [value]) => self.set_static(*class, *at, *value),
            (Node::OwnClass(class), _) => Ok(self.own_class(*class)),
            (Node::SetMember(name, _), [owner, value]) => self.set_member(*owner, *name, *value),
            (Node::Index(_), [owner, key]) => self.index(*owner, *key),
            (Node::SetIndex(_), [owner, key, value]) => self.set_index(*owner, *key, *value),
            (Node::ChangesInPlace(_), [value]) => Ok(Value::Bool(value.kind().changes_in_place())),
            (Node::Unary(operator, _), [value]) => self.unary(*operator, *value),
            (Node::Cast(ty, _), [value]) => self.cast(**ty, *value),
            (Node::Is(ty, _), [value]) => Ok(Value::Bool(self.is(**ty, *value))),
            (Node::FailAssertion(_), [why]) => self.show(*why).and_then(|why| Err(Error::Assertion(why).into())),
            (Node::Text(text), _) => self.string(&self.program.tree[*text]),
            (Node::Preload(class, path), _) => self.reserve_resource(*class, &self.program.tree[*path]),
            (Node::Load(_), [path]) => self.load_by_path(*path),
            (Node::Zero(ty), _) => self.zero(**ty),
            (Node::Array(item, _), _) => self.list(Type::array_of(*item), values.to_vec()),
            (Node::Dictionary(ty, _), _) => self.map(**ty, values.as_chunks().0),
            (Node::Lambda(id, _), _) => self.make_callable(Callable::Lambda(*id, values.into())),
            (Node::Global(name), _) => self.make_callable(Callable::Global(*name)),
            (Node::Break | Node::Continue, _) => {
                self.flow = if let Node::Break = node { Flow::Break } else { Flow::Continue };
                Ok(Value::Null)
            }
            _ => unreachable!("`step` handles the other nodes, and calls are validated"),
        }
    }

    /// A long list must pay for its leaves.
    fn spend_on(&mut self, nodes: &[NodeId]) -> Outcome<()> {
        self.spend(nodes.len().saturating_sub(FREE_OPERANDS))
    }

    fn values(&mut self, nodes: &[NodeId]) -> Outcome<Vec<Value>> {
        self.spend_on(nodes)?;
        let mut values = Vec::with_capacity(nodes.len());
        for node in nodes {
            values.push(self.eval(*node)?);
        }
        Ok(values)
    }

    #[inline]
    fn operation(&mut self, operator: Binary, [a, b]: [NodeId; 2]) -> Outcome {
        let a = self.eval(a)?;
        let b = self.eval(b)?;
        self.binary(operator, a, b)
    }

    fn test(&mut self, condition: NodeId) -> Outcome<bool> {
        self.eval(condition).map(|value| self.is_true(value))
    }

    fn finds(&mut self, tests: &[NodeId], wanted: bool) -> Outcome<bool> {
        self.spend_on(tests)?;
        for test in tests {
            if self.test(*test)? == wanted {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn block(&mut self, nodes: &[NodeId]) -> Outcome {
        self.spend_on(nodes)?;
        let mut last = Value::Null;
        for node in nodes {
            last = self.eval(*node)?;
            if self.flow != Flow::Next {
                break;
            }
        }
        Ok(last)
    }

    fn branch(&mut self, branches: &[NodeId]) -> Outcome {
        self.spend_on(branches)?;
        let (guarded, otherwise) = branches.as_chunks();
        for [condition, body] in guarded {
            if self.test(*condition)? {
                return self.eval(*body);
            }
        }
        self.block(otherwise)
    }

    fn repeat(&mut self, body: NodeId, mut advance: impl FnMut(&mut Self) -> Outcome<bool>) -> Outcome {
        while advance(self)? {
            self.spend(1)?;
            let value = self.eval(body)?;
            if self.flow == Flow::Return {
                return Ok(value);
            }
            if std::mem::replace(&mut self.flow, Flow::Next) == Flow::Break {
                break;
            }
        }
        Ok(Value::Null)
    }

    fn each(&mut self, slot: Slot, body: NodeId, mut next: impl FnMut(&mut Self) -> Outcome<Option<Value>>) -> Outcome {
        self.repeat(body, |this| Ok(next(this)?.map(|value| *this.local(slot) = value).is_some()))
    }

    fn over_range(&mut self, slot: Slot, range: &[NodeId; 3], body: NodeId) -> Outcome {
        let range = [self.eval(range[0])?, self.eval(range[1])?, self.eval(range[2])?];
        let [Value::Int(start), Value::Int(end), Value::Int(step)] = range else {
            return mismatch("integers", "another range");
        };
        let numbers = std::iter::successors(Some(start), |at| at.checked_add(step));
        let mut numbers = numbers.take_while(|at| step > 0 && *at < end || step < 0 && *at > end);
        self.each(slot, body, |_| Ok(numbers.next().map(Value::Int)))
    }

    fn iterate(&mut self, slot: Slot, over: Value, body: NodeId) -> Outcome {
        let mut cursor = None;
        self.descend(2, |this| this.each(slot, body, |this| this.advance(over, &mut cursor)))
    }

    /// As in Godot, a loop sees what its body adds to the container.
    fn advance(&mut self, over: Value, cursor: &mut Option<Value>) -> Outcome<Option<Value>> {
        let at = cursor.and_then(Value::int).unwrap_or(0);
        let mut width = 1;
        let item = match over {
            Value::Int(end) => (at < end).then_some(Value::Int(at)),
            Value::Float(end) => ((at as f64) < end).then_some(Value::Float(at as f64)),
            Value::String(_) => {
                let next = self.peek_text(over)?.0[at as usize..].chars().next();
                width = next.map_or(0, char::len_utf8) as i64;
                next.map(|c| self.string(c.encode_utf8(&mut [0; 4]))).transpose()?
            }
            Value::Dictionary(_) => {
                let at = match *cursor {
                    Some(key) => self.find_entry(over, key)?.map_or(usize::MAX, |(at, _)| at + 1),
                    None => 0,
                };
                *cursor = self.dictionary(over)?.entries.get_index(at).map(|(_, entry)| entry[0]);
                return Ok(*cursor);
            }
            Value::Object(..) => return self.advance_iterator(over, cursor),
            _ => self.item(over, at as usize)?,
        };
        *cursor = Some(Value::Int(at + width));
        Ok(item)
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
