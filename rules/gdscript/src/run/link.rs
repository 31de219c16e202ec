//! Turns each node into a closure, which has looked up all that does not depend on values.
//!
//! A closure names its children by index, so linking and dropping need no recursion, and shared nodes are linked once.

use super::convert::Target;
use super::eval::Flow;
use super::sites::{MemberSite, MethodSite};
use super::{Callable, Error, Evaluator, Outcome, Value};
use crate::Program;
use crate::tree::{Binary, FREE_OPERANDS, Node, NodeId, Slot, Symbol, Tree};
use crate::types::Type;

/// It charges the node's steps, and evaluates it.
pub(crate) type Code = Box<dyn Fn(&mut Evaluator<'_>) -> Outcome + Send + Sync>;

/// A child as its parent sees it. The most common leaves need no call, and cost no step.
#[derive(Clone, Copy)]
// A tag of its own is quicker to test than a niche of `Value`.
#[repr(u8)]
pub(super) enum Operand {
    Local(Slot),
    Literal(Value),
    Node(NodeId),
}

impl Operand {
    pub(super) fn of(tree: &Tree, id: NodeId) -> Self {
        match tree[id] {
            Node::Local(slot) => Self::Local(slot),
            Node::Int(int) => Self::Literal(Value::Int(int)),
            Node::Float(bits) => Self::Literal(Value::Float(f64::from_bits(bits))),
            _ => Self::Node(id),
        }
    }
}

/// The node must be valid. Its functions and classes need not be complete, so the checker can evaluate constants.
pub(crate) fn link(program: &Program, id: NodeId) -> Code {
    // A long list must pay for its leaves.
    let steps = 1 + program.tree[id].children().len().saturating_sub(FREE_OPERANDS);
    Linker { program, steps }.link(id)
}

struct Linker<'a> {
    program: &'a Program,
    steps: usize,
}

impl Linker<'_> {
    fn link(&self, id: NodeId) -> Code {
        match self.program.tree[id] {
            Node::Local(_) | Node::Int(_) | Node::Float(_) => {
                let leaf = self.operand(id);
                Box::new(move |e| e.eval(&leaf))
            }
            Node::Corrected(both) => self.corrected(id, both),

            Node::Null => self.code(|_| Ok(Value::Null)),
            Node::Bool(it) => self.code(move |_| Ok(Value::Bool(it))),
            Node::Text(text) => self.code(move |e| e.string(&e.program.tree[text])),
            Node::Class(class) => self.code(move |_| Ok(Value::Class(class))),
            Node::Constant(id) => self.code(move |e| e.stored_constant(id)),
            Node::Zero(ref ty) => {
                let ty = **ty;
                self.code(move |e| e.zero(ty))
            }
            Node::Array(item, ref items) => {
                self.of_all(items, move |e, items| e.list(Type::array_of(item), items.to_vec()))
            }
            Node::Dictionary(ref ty, ref parts) => {
                let ty = **ty;
                self.of_all(parts, move |e, parts| e.map(ty, parts.as_chunks().0))
            }
            Node::Lambda(id, ref captured) => {
                self.of_all(captured, move |e, captured| e.make_callable(Callable::Lambda(id, captured.into())))
            }
            Node::Global(name) => self.code(move |e| e.make_callable(Callable::Global(name))),
            Node::Preload(class, path) => self.code(move |e| e.reserve_resource(class, &e.program.tree[path])),
            Node::Load(path) => self.of_one(path, |e, path| e.load_by_path(path)),

            Node::SetLocal(slot, value) => self.of_one(value, move |e, value| {
                *e.local(slot) = value;
                Ok(value)
            }),
            Node::Field(at) => self.code(move |e| e.field(e.this(), at)),
            Node::SetField(at, value) => self.of_one(value, move |e, value| e.set_field(e.this(), at, value)),
            Node::Static(class, at) => self.code(move |e| e.static_value(class, at)),
            Node::SetStatic(class, at, value) => self.of_one(value, move |e, value| e.set_static(class, at, value)),
            Node::OwnClass(class) => self.code(move |e| Ok(e.own_class(class))),
            Node::Member(owner, name) => {
                let site = MemberSite::new(&self.program.tree, name);
                self.of_one(owner, move |e, owner| site.read(e, owner))
            }
            Node::SetMember(name, both) => {
                let site = MemberSite::new(&self.program.tree, name);
                self.of_two(both, move |e, owner, value| site.write(e, owner, value))
            }
            Node::Index(both) => self.of_two(both, |e, owner, key| e.index(owner, key)),
            Node::SetIndex(three) => {
                let [owner, key, value] = three.map(|id| self.operand(id));
                self.code(move |e| {
                    let owner = e.eval(&owner)?;
                    let key = e.eval(&key)?;
                    let value = e.eval(&value)?;
                    e.set_index(owner, key, value)
                })
            }
            Node::ChangesInPlace(value) => self.of_one(value, |_, it| Ok(Value::Bool(it.kind().changes_in_place()))),

            Node::Unary(operator, value) => self.of_one(value, move |e, value| e.unary(operator, value)),
            Node::Binary(operator, both) => self.binary(operator, both),
            Node::All(ref tests) => self.of_list(tests, |e, tests| Ok(Value::Bool(!e.finds(tests, false)?))),
            Node::Any(ref tests) => self.of_list(tests, |e, tests| Ok(Value::Bool(e.finds(tests, true)?))),
            Node::Convert(ref ty, value) => {
                let target = Target::new(**ty);
                self.of_one(value, move |e, value| e.convert_to(&target, value))
            }
            Node::Cast(ref ty, value) => {
                let ty = **ty;
                self.of_one(value, move |e, value| e.cast(ty, value))
            }
            Node::Is(ref ty, value) => {
                let ty = **ty;
                self.of_one(value, move |e, value| Ok(Value::Bool(e.is(ty, value))))
            }

            Node::Call(id, ref nodes) => {
                self.with_receiver(nodes, move |e, this, arguments| e.call_function(id, &[this], arguments))
            }
            Node::CallMethod(name, ref nodes) => self.method_call(name, nodes),
            Node::CallGlobal(name, ref nodes) => {
                let builtin = self.program.global(name);
                self.of_all(nodes, move |e, arguments| e.call_builtin(builtin, Value::Null, arguments))
            }
            Node::CallHost(name, ref nodes) => self.of_all(nodes, move |e, values| e.call_host(name, values)),
            Node::CallEngine(name, ref nodes) => {
                let body = self.program.engine_method(name);
                self.of_all(nodes, move |e, values| e.call_engine(body, values[0], &values[1..]))
            }
            Node::Construct(kind, ref nodes) => self.of_all(nodes, move |e, arguments| e.construct(kind, arguments)),

            Node::Block(ref nodes) => self.of_list(nodes, |e, nodes| e.block(nodes)),
            Node::If(ref branches) => self.of_list(branches, |e, branches| e.branch(branches)),
            Node::While(both) => {
                let [condition, body] = both.map(|id| self.operand(id));
                self.code(move |e| e.repeat(&body, |e| e.test(&condition)))
            }
            Node::For(slot, [over, body]) => {
                let body = self.operand(body);
                self.of_one(over, move |e, over| e.iterate(slot, over, &body))
            }
            Node::ForRange(slot, four) => {
                let [range @ .., body] = four.map(|id| self.operand(id));
                self.code(move |e| e.over_range(slot, &range, &body))
            }
            Node::Break => self.code(|e| e.leave(Flow::Break, Value::Null)),
            Node::Continue => self.code(|e| e.leave(Flow::Continue, Value::Null)),
            Node::Return(value) => self.of_one(value, |e, value| e.leave(Flow::Return, value)),
            Node::FailAssertion(why) => {
                self.of_one(why, |e, why| Err(Error::Assertion(e.show_with_fields(why)?).into()))
            }
        }
    }

    fn corrected(&self, id: NodeId, both: [NodeId; 2]) -> Code {
        let [released, corrected] = both.map(|id| self.operand(id));
        let (Node::Class(class) | Node::OwnClass(class)) = self.program.tree[both[1]] else {
            return Box::new(move |e| if e.takes_correction(id) { e.eval(&corrected) } else { e.eval(&released) });
        };
        let is_own = matches!(self.program.tree[both[1]], Node::OwnClass(_));
        // A corrected receiver costs the steps of the one that it replaces.
        Box::new(move |e| {
            let receiver = e.eval(&released)?;
            let corrected = if is_own { e.own_class(class) } else { Value::Class(class) };
            let is_same_class =
                matches!(receiver, Value::Object(own, _) | Value::Class(own) if Value::Class(own) == corrected);
            let is_taken = if is_same_class { e.is_corrected() } else { e.takes_correction(id) };
            Ok(if is_taken { corrected } else { receiver })
        })
    }

    /// Each operator gets a closure of its own, in which the Rust compiler drops the cases of all others.
    fn binary(&self, operator: Binary, both: [NodeId; 2]) -> Code {
        macro_rules! specialised {
            ($($name:ident)*) => {
                match operator {
                    $(Binary::$name => self.of_two(both, |e, a, b| e.binary(Binary::$name, a, b)),)*
                }
            };
        }
        specialised! {
            Add Subtract Multiply Divide Remainder Power ShiftLeft ShiftRight BitAnd BitOr BitXor
            Equal NotEqual Less LessOrEqual Greater GreaterOrEqual In Matches
        }
    }

    fn method_call(&self, name: Symbol, nodes: &[NodeId]) -> Code {
        if nodes.iter().any(|node| self.program.tree.literals.contains(node)) {
            let places = nodes.to_vec();
            return self.with_receiver(nodes, move |e, this, values| e.call_with_literals(this, name, values, &places));
        }
        let site = MethodSite::new(self.program, name);
        self.with_receiver(nodes, move |e, this, arguments| site.call(e, this, arguments))
    }

    fn operand(&self, id: NodeId) -> Operand {
        Operand::of(&self.program.tree, id)
    }

    fn code(&self, run: impl Fn(&mut Evaluator<'_>) -> Outcome + Shared) -> Code {
        let steps = self.steps;
        Box::new(move |e| {
            e.spend(steps)?;
            run(e)
        })
    }

    fn of_one(&self, child: NodeId, run: impl Fn(&mut Evaluator<'_>, Value) -> Outcome + Shared) -> Code {
        let child = self.operand(child);
        self.code(move |e| {
            let value = e.eval(&child)?;
            run(e, value)
        })
    }

    fn of_two(&self, both: [NodeId; 2], run: impl Fn(&mut Evaluator<'_>, Value, Value) -> Outcome + Shared) -> Code {
        let [first, second] = both.map(|id| self.operand(id));
        self.code(move |e| {
            let first = e.eval(&first)?;
            let second = e.eval(&second)?;
            run(e, first, second)
        })
    }

    /// `run` decides which of the children it evaluates.
    fn of_list(&self, children: &[NodeId], run: impl Fn(&mut Evaluator<'_>, &[Operand]) -> Outcome + Shared) -> Code {
        let children = Box::from_iter(children.iter().map(|id| self.operand(*id)));
        self.code(move |e| run(e, &children))
    }

    fn of_all(&self, children: &[NodeId], run: impl Fn(&mut Evaluator<'_>, &[Value]) -> Outcome + Shared) -> Code {
        self.of_list(children, move |e, children| e.with_values(children, |e, values| run(e, values)))
    }

    /// `run` gets the value of the last child first.
    fn with_receiver(
        &self,
        children: &[NodeId],
        run: impl Fn(&mut Evaluator<'_>, Value, &[Value]) -> Outcome + Shared,
    ) -> Code {
        let (receiver, arguments) = children.split_last().expect("a valid call has a receiver");
        let receiver = self.operand(*receiver);
        self.of_all(arguments, move |e, arguments| {
            let receiver = e.eval(&receiver)?;
            run(e, receiver, arguments)
        })
    }
}

/// What a closure must be, so that threads can share its program.
trait Shared: Send + Sync + 'static {}

impl<T: Send + Sync + 'static> Shared for T {}
