//! Tells whether a method still does the same in another program.
//!
//! Lines, comments and the names of variables and classes do not count. A member that is used by its name counts as
//! every function and constant with that name, other than those of engine classes, which a new release can add.

use std::collections::BTreeSet;
use std::fmt::Write;

use crate::tree::{ClassId, Member, Node, NodeId, Symbol, Tree};
use crate::{FunctionInfo, Program};

impl Program {
    /// Describes a function's code, and all code and constants that it can reach.
    #[must_use]
    pub fn fingerprint(&self, function: &FunctionInfo<'_>) -> String {
        let mut out = String::new();
        self.reach(vec![function.body], |node, text| _ = writeln!(out, "{text} {}", node.children().len()));
        out
    }

    /// Whether a function can load or preload a file, whose values its fingerprint does not have.
    #[must_use]
    pub fn reaches_files(&self, function: &FunctionInfo<'_>) -> bool {
        let names_loader = |class: ClassId| self.is_engine(class) && self.class(class).name == "ResourceLoader";
        let reached = self.reach(vec![function.body], |_, _| {});
        reached.into_iter().any(|id| {
            let node = &self.tree[id];
            matches!(node, Node::Load(_) | Node::Preload(..)) || matches!(node, Node::Class(it) if names_loader(*it))
        })
    }

    /// All nodes that the given ones can run. Each is visited once, with its description.
    pub(crate) fn reach(&self, mut left: Vec<NodeId>, mut visit: impl FnMut(&Node, &str)) -> BTreeSet<NodeId> {
        let mut seen = BTreeSet::new();
        while let Some(id) = left.pop() {
            if !seen.insert(id) {
                continue;
            }
            let node = &self.tree[id];
            // A correction must not make an unchanged function look changed.
            if let Node::Corrected([released, _]) = node {
                left.push(*released);
                continue;
            }
            let (text, reached) = self.describe_node(node);
            visit(node, &text);
            left.extend(reached.iter().chain(node.children()));
        }
        seen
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
                let members = self.classes().filter_map(|class| Some((class, *tree[class].members.get(name)?)));
                (named(name), members.flat_map(|(class, member)| tree.code_of(class, member)).collect())
            }
            Class(class) => {
                let init = self.symbol("_init").and_then(|name| tree.member(*class, name));
                (until('('), init.map(|(class, member)| tree.code_of(class, member)).unwrap_or_default())
            }
            Static(class, at) | SetStatic(class, at, _) => {
                (format!("{} {at}", until('(')), tree.static_code(*class).collect())
            }
            Preload(_, path) => (named(path), Vec::new()),
            OwnClass(_) | Corrected(_) | Load(_) => (until('('), Vec::new()),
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
    fn code_of(&self, class: ClassId, member: Member) -> Vec<NodeId> {
        match member {
            Member::Field(_) => Vec::new(),
            Member::Static(_) => self.static_code(class).collect(),
            Member::Function(id) => vec![self[id].body],
            Member::Constant(id) => vec![self[id]],
        }
    }
}
