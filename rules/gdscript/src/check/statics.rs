//! Static variables. Only the code that initialises them may change them, because a host's runs share no state.
//!
//! The checker refuses the changes that it can see, and the evaluator all others.

use super::{Checker, Typed};
use crate::diagnostic::{Checked, Problem};
use crate::source::Span;
use crate::syntax::ast::Name;
use crate::tree::{ClassId, FunctionId, Node, NodeId, Symbol};
use crate::types::Kind;

/// The methods of arrays and dictionaries that change them.
const CHANGING_METHODS: &str = "append append_array assign clear erase fill get_or_add insert merge pop_at pop_back \
    pop_front push_back push_front remove_at resize reverse set shuffle sort sort_custom";

/// A place that changes a static variable or its contents.
pub(super) struct Change {
    span: Span,
    function: FunctionId,
    variable: Symbol,
}

impl<'a> Checker<'a> {
    /// Whether a static variable is used without its getter or setter.
    fn is_direct_static(&self, class: ClassId, accessor: Option<Symbol>) -> bool {
        let function = self.scope.function.map(|id| &self.program.tree[id]);
        accessor.is_none() || function.is_some_and(|it| it.class == class && accessor == Some(it.name))
    }

    pub(super) fn read_static(&mut self, owner: Typed, class: ClassId, at: u32) -> Typed {
        let variable = self.program.tree[class].statics[at as usize].clone();
        let is_plain = owner.is_class() || matches!(self.program.tree[owner.node], Node::Local(_));
        let node = if is_plain && self.is_direct_static(class, variable.getter) {
            Node::Static(class, at)
        } else {
            Node::Member(owner.node, variable.name)
        };
        let read = self.typed(node, variable.ty);
        // A getter can give a new value each time.
        if self.is_direct_static(class, variable.getter) {
            self.static_reads.insert(read.node, variable.name);
        }
        read
    }

    pub(super) fn write_static(&mut self, owner: Typed, class: ClassId, at: u32, value: Typed) -> Checked<Node> {
        let variable = self.program.tree[class].statics[at as usize].clone();
        if self.is_direct_static(class, variable.setter) {
            Ok(Node::SetStatic(class, at, self.convert(variable.ty, value)?.node))
        } else {
            Ok(Node::SetMember(variable.name, [owner.node, value.node]))
        }
    }

    /// The static variable that is, or contains, the value of a node.
    fn static_around(&self, mut node: NodeId) -> Option<Symbol> {
        loop {
            if let Some(variable) = self.static_reads.get(&node) {
                return Some(*variable);
            }
            let (Node::Member(owner, _) | Node::Index([owner, _])) = self.program.tree[node] else { return None };
            node = owner;
        }
    }

    pub(super) fn note_change(&mut self, target: Typed) {
        if let Some((variable, function)) = self.static_around(target.node).zip(self.scope.function) {
            self.static_changes.push(Change { span: self.span, function, variable });
        }
    }

    pub(super) fn note_call(&mut self, owner: Typed, method: Name<'a>) {
        let is_container = match owner.ty.kind() {
            Some(kind) => kind.is_list() || kind == Kind::Dictionary,
            None => !self.owners.contains_key(method.text),
        };
        if is_container && CHANGING_METHODS.split(' ').any(|it| it == method.text) {
            self.note_change(owner);
        }
    }

    /// It needs the bodies of all functions.
    pub(super) fn check_static_changes(&mut self) {
        if self.static_changes.is_empty() {
            return;
        }
        let tree = &self.program.tree;
        let statics = tree.classes.iter().flat_map(|class| &class.statics);
        let setters = Vec::from_iter(statics.filter_map(|variable| variable.setter));
        let roots = (0..tree.classes.len() as u32).flat_map(|class| tree.static_code(ClassId(class)));
        let initialising = self.program.reach(roots.collect(), |_, _| {});
        for Change { span, function, variable } in std::mem::take(&mut self.static_changes) {
            let tree = &self.program.tree;
            // A setter only runs for an assignment, which is checked itself.
            if !initialising.contains(&tree[function].body) && !setters.contains(&tree[function].name) {
                let problem = Problem::StaticChange(tree[variable].clone());
                let remedy = "fill it in `static func _static_init()`, or keep it in an object that the caller passes";
                self.attempt(span, |_| span.advise(problem, remedy));
            }
        }
    }
}
