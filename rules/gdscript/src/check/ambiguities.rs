//! Finds the corrections that can silently change a result of release 0.2.0.
//!
//! Most corrections replace an error, or change nothing in a given program. See
//! [`Machine::keep_released_results`](crate::Machine::keep_released_results) for the others.

use std::collections::BTreeMap;

use super::Checker;
use crate::tree::{ClassId, FunctionId, Member, Node, NodeId, Symbol, Tree};
use crate::types::Type;

/// How the two forms of a call could differ.
#[derive(Clone, Copy)]
pub(super) enum Doubt {
    /// They create instances of different classes.
    New,
    /// They call a static function on different classes.
    Override,
    /// Only one converts the argument at this index to this type.
    Conversion(usize, Type),
}

pub(super) struct Correction {
    node: NodeId,
    file: u32,
    /// With the name of the function that is called.
    callee: (ClassId, Symbol),
    doubt: Doubt,
}

/// The functions that override each method of each class.
fn overrides(tree: &Tree) -> BTreeMap<(ClassId, Symbol), Vec<FunctionId>> {
    let mut all = BTreeMap::<_, Vec<_>>::new();
    for (class, declared) in (0..).map(ClassId).zip(&tree.classes) {
        for (name, member) in &declared.members {
            let Member::Function(id) = member else { continue };
            for base in tree.lineage(class).skip(1).take_while(|base| tree.member(*base, *name).is_some()) {
                all.entry((base, *name)).or_default().push(*id);
            }
        }
    }
    all
}

impl Checker<'_> {
    /// A [`Node::Corrected`] in a call of the function `name` of `class`.
    pub(super) fn corrected(&mut self, forms: [NodeId; 2], class: ClassId, name: Symbol, doubt: Doubt) -> NodeId {
        let node = self.push(Node::Corrected(forms));
        self.corrections.push(Correction { node, file: self.span.file, callee: (class, name), doubt });
        node
    }

    /// It needs the signatures of all functions.
    pub(super) fn find_ambiguities(&mut self) {
        let overrides = overrides(&self.program.tree);
        let mut conversions = BTreeMap::new();
        for &Correction { node, file, callee, doubt } in &self.corrections {
            let tree = &self.program.tree;
            let overriding = overrides.get(&callee).map_or(&[][..], Vec::as_slice);
            let is_ambiguous = match doubt {
                Doubt::New => true,
                Doubt::Override => !overriding.is_empty(),
                Doubt::Conversion(at, ty) => *conversions.entry((callee, at)).or_insert_with(|| {
                    let Some((_, Member::Function(own))) = tree.member(callee.0, callee.1) else { return false };
                    let mut parameters = overriding.iter().chain([&own]).filter_map(|id| tree[*id].parameters.get(at));
                    parameters.any(|parameter| parameter.ty.erased() != ty.erased())
                }),
            };
            if is_ambiguous {
                self.program.tree.ambiguous.insert(node, self.sources[file as usize].path.clone());
            }
        }
    }
}
