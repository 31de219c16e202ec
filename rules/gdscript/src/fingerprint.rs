//! Tells whether a method still does the same in another program.
//!
//! Lines, comments and the names of variables and classes do not count. A member that is used by its name counts as
//! every function and constant with that name.

use std::collections::BTreeSet;
use std::fmt::Write;

use crate::tree::{Member, Node, NodeId, Symbol, Tree};
use crate::{FunctionInfo, Program};

impl Program {
    /// Describes a function's code, and all code and constants that it can reach.
    #[must_use]
    pub fn fingerprint(&self, function: &FunctionInfo<'_>) -> String {
        let tree = &self.tree;
        let (mut out, mut seen, mut left) = (String::new(), BTreeSet::new(), vec![function.body]);
        while let Some(id) = left.pop() {
            if !seen.insert(id) {
                continue;
            }
            let node = &tree[id];
            let (text, reached) = self.describe_node(node);
            _ = writeln!(out, "{text} {}", node.children().len());
            left.extend(reached.iter().chain(node.children()));
        }
        out
    }

    /// What a node does, without any index into the tree, and the code that it runs besides its children.
    fn describe_node(&self, node: &Node) -> (String, Vec<NodeId>) {
        use Node::*;
        let tree = &self.tree;
        let printed = format!("{node:?}");
        let until = |end: char| printed.split(end).next().unwrap_or_default().to_owned();
        let named = |name: &Symbol| format!("{} {:?}", until('('), tree[*name]);
        match node {
            Null | Bool(_) | Int(_) | Float(_) | Local(_) | Field(_) | Break | Continue => (printed, Vec::new()),
            SetLocal(..) | SetField(..) | Unary(..) | Binary(..) | Construct(..) | For(..) | ForRange(..) => {
                (until(','), Vec::new())
            }
            Text(name) | Global(name) | CallGlobal(name, _) | CallHost(name, _) | CallEngine(name, _) => {
                (named(name), Vec::new())
            }
            Member(_, name) | SetMember(name, _) | CallMethod(name, _) => {
                let members = tree.classes.iter().filter_map(|class| class.members.get(name));
                (named(name), members.filter_map(|member| tree.code_of(*member)).collect())
            }
            Class(class) => {
                let init = self.symbol("_init").and_then(|name| tree.member(*class, name));
                (until('('), Vec::from_iter(init.and_then(|(_, member)| tree.code_of(member))))
            }
            Constant(id) => (until('('), Vec::from_iter(tree.constants.get(id.at()).copied())),
            Lambda(id, _) | Call(id, _) => (until('('), vec![tree[*id].body]),
            Zero(_) | Array(..) | Dictionary(..) | Index(_) | SetIndex(_) | ChangesInPlace(_) | All(_) | Any(_)
            | Convert(..) | Cast(..) | Is(..) | Block(_) | If(_) | While(_) | Return(_) | FailAssertion(_) => {
                (until('('), Vec::new())
            }
        }
    }
}

impl Tree {
    fn code_of(&self, member: Member) -> Option<NodeId> {
        match member {
            Member::Field(_) => None,
            Member::Function(id) => Some(self[id].body),
            Member::Constant(id) => Some(self[id]),
        }
    }
}
