//! What a call needs to know of a function, which is found once when its program is linked.

use super::convert::Target;
use super::link::Operand;
use crate::Program;
use crate::library::Body;
use crate::program::Frame;
use crate::tree::{FREE_OPERANDS, Function, Node, NodeId, Slot, Symbol};
use crate::types::Type;

pub(crate) struct Routine {
    pub(super) needs: Frame,
    pub(super) parameters: Box<[Target]>,
    pub(super) body: Operand,
    pub(super) stub: Option<Stub>,
}

/// A function that only passes its parameters to the host or to an engine class. It runs without a frame, and costs
/// the same steps.
pub(super) struct Stub {
    pub(super) callee: Callee,
    pub(super) call: NodeId,
    pub(super) steps: usize,
    /// What the result is converted to. `None` if the function returns nothing.
    pub(super) returns: Option<Target>,
}

#[derive(Clone, Copy)]
pub(super) enum Callee {
    Host(Symbol),
    Engine(Body),
}

impl Routine {
    pub(crate) fn new(program: &Program, function: &Function, needs: Frame) -> Self {
        Self {
            needs,
            parameters: function.parameters.iter().map(|it| Target::new(it.ty)).collect(),
            body: Operand::of(&program.tree, function.body),
            stub: Stub::of(program, function),
        }
    }
}

impl Stub {
    /// With `self`.
    pub(super) const ARGUMENTS_MAX: usize = 6;

    fn of(program: &Program, function: &Function) -> Option<Self> {
        let tree = &program.tree;
        let mut call = function.body;
        let mut steps = 1;
        let mut returns = None;
        if let Node::Block(nodes) = &tree[call] {
            let [only] = nodes[..] else { return None };
            call = only;
            steps += 1;
        }
        if let Node::Return(value) = &tree[call] {
            call = *value;
            steps += 1;
            returns = Some(Type::ANY);
            if let Node::Convert(ty, value) = &tree[call] {
                call = *value;
                steps += 1;
                returns = Some(**ty);
            }
        }
        let (callee, values) = match &tree[call] {
            Node::CallHost(name, values) => (Callee::Host(*name), values),
            Node::CallEngine(name, values) => (Callee::Engine(program.engine_method(*name)), values),
            _ => return None,
        };
        let is_slot = |(value, at): (&NodeId, u16)| matches!(tree[*value], Node::Local(slot) if slot == Slot(at));
        let passes_all = values.len() == 1 + function.parameters.len() && values.iter().zip(0..).all(is_slot);
        let is_plain = !function.has_rest && function.captures.is_empty() && values.len() <= Self::ARGUMENTS_MAX;
        let mut defaults = function.parameters.iter().filter_map(|it| it.default);
        if !is_plain || !passes_all || defaults.any(|default| needs_frame(&tree[default])) {
            return None;
        }
        steps += values.len().saturating_sub(FREE_OPERANDS);
        Some(Self { callee, call, steps, returns: returns.map(Target::new) })
    }
}

/// It can be true for a default value that reads no variable.
fn needs_frame(default: &Node) -> bool {
    match default {
        Node::Null | Node::Bool(_) | Node::Int(_) | Node::Float(_) | Node::Constant(_) => false,
        Node::Array(_, items) | Node::Dictionary(_, items) => !items.is_empty(),
        _ => true,
    }
}
