//! Records the [statements and variables](crate::debug_info) of scripts for a debugger.

use super::Checker;
use crate::debug_info::{Local, Statement};
use crate::diagnostic::Checked;
use crate::source::{Role, Span};
use crate::syntax::ast::Expression;
use crate::tree::{FunctionId, Node, NodeId, Slot};
use crate::types::Type;

impl<'a> Checker<'a> {
    /// The function that is being checked, if it belongs to a script.
    fn debugged_function(&self) -> Option<FunctionId> {
        let function = self.scope.function?;
        (self.sources[self.span.file as usize].role == Role::Script).then_some(function)
    }

    /// Makes the node that `work` returns a place at which a debugger can stop.
    pub(super) fn stopping_at(
        &mut self,
        span: Span,
        is_breakpoint: bool,
        work: impl FnOnce(&mut Self) -> Checked<NodeId>,
    ) -> Checked<NodeId> {
        let Some(function) = self.debugged_function() else { return work(self) };
        let tree = &mut self.program.tree;
        let at = tree.debug.statements.len();
        let first_new = tree.nodes.len();
        let local = self.scope.newest_local;
        tree.debug.statements.push(Statement { node: None, function, line: span.line, local, is_breakpoint });
        let node = work(self)?;
        let tree = &mut self.program.tree;
        // Variables and constants share their nodes with other statements.
        let is_shared = node.at() < first_new
            || matches!(tree[node], Node::Local(_) | Node::Constant(_) | Node::Class(_))
            || matches!(tree[node], Node::Bool(_) | Node::Int(_) | Node::Float(_));
        if !is_shared {
            tree.debug.statements[at].node = Some(node);
        }
        Ok(node)
    }

    /// A condition can be tested long after its statement has begun, as in `elif` and `while`.
    pub(super) fn condition(&mut self, condition: &'a Expression<'a>) -> Checked<NodeId> {
        self.stopping_at(condition.span, false, |this| this.value(condition).map(|it| it.node))
    }

    pub(super) fn name_local(&mut self, name: &str, slot: Slot, ty: Type) {
        if self.debugged_function().is_some() {
            let locals = &mut self.program.tree.debug.locals;
            let previous = self.scope.newest_local.replace(locals.len());
            locals.push(Local { name: name.to_owned(), slot, ty, previous });
        }
    }
}
