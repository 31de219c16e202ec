//! What a debugger needs of a program: its statements, and the names of its variables. No result depends on them.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::tree::{FunctionId, NodeId, Slot, Tree};
use crate::{Program, Type};

/// It covers only scripts, not the files of a host or of the engine. Names are not symbols, because a program's
/// symbols can change its steps.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct DebugInfo {
    /// Those of one function have the order of the source.
    pub(crate) statements: Vec<Statement>,
    pub(crate) locals: Vec<Local>,
    /// The names of each lambda's [captures](crate::tree::Function::captures).
    pub(crate) captures: BTreeMap<FunctionId, Vec<String>>,
    /// Their types, in the same order.
    #[serde(default)]
    pub(crate) capture_types: BTreeMap<FunctionId, Vec<Type>>,
}

/// A statement, or a condition that is tested apart from its statement.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Statement {
    /// `None` if it has no code of its own, like a lone string.
    pub(crate) node: Option<NodeId>,
    pub(crate) function: FunctionId,
    pub(crate) line: u32,
    /// The newest of the variables that it sees.
    pub(crate) local: Option<usize>,
    /// Whether it is the keyword `breakpoint`. Its node is that of `pass`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_breakpoint: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Local {
    pub(crate) name: String,
    pub(crate) slot: Slot,
    #[serde(default)]
    pub(crate) ty: Type,
    /// The newest of the variables that were visible at its declaration.
    pub(crate) previous: Option<usize>,
}

impl DebugInfo {
    pub(crate) fn is_empty(&self) -> bool {
        self.statements.is_empty()
    }

    pub(crate) fn is_valid(&self, tree: &Tree) -> bool {
        let is_valid = |statement: &Statement| {
            statement.node.is_none_or(|node| node.at() < tree.nodes.len())
                && statement.function.at() < tree.functions.len()
                && statement.local.is_none_or(|local| local < self.locals.len())
        };
        self.statements.iter().all(is_valid)
            && self.locals.iter().enumerate().all(|(at, local)| local.previous.is_none_or(|previous| previous < at))
            && self.locals.iter().all(|local| tree.has_type(local.ty))
            && self.capture_types.values().flatten().all(|ty| tree.has_type(*ty))
    }
}

impl Tree {
    pub(crate) fn path_of(&self, function: FunctionId) -> &str {
        &self[self[self[function].class].path]
    }
}

impl Program {
    /// Whether a script has the keyword `breakpoint`.
    #[must_use]
    pub fn has_breakpoints(&self) -> bool {
        self.has_breakpoints
    }

    /// The first line with a statement from `line` on. `None` if that would be in a function that starts later.
    #[must_use]
    pub fn line_with_code(&self, path: &str, line: u32) -> Option<u32> {
        let tree = &self.tree;
        let later = tree.debug.statements.iter().filter(|it| it.node.is_some() && it.line >= line);
        let around = later.filter(|it| tree[it.function].line <= line && tree.path_of(it.function) == path);
        around.map(|statement| statement.line).min()
    }
}
