//! Turns parsed files into a tree. Types matter beyond errors: `var n := 7` followed by `n *= 1.5` gives 10.
//!
//! Declarations are resolved on demand, so their order is free. A variable without a declared or inferred type is a
//! `Variant`, whatever its first value is.

mod advice;
mod ambiguities;
mod assignments;
mod calls;
mod classes;
mod constants;
mod debugging;
mod expressions;
mod functions;
mod hiding;
mod names;
mod patterns;
mod preloads;
mod signals;
mod statements;
mod statics;
mod typing;

use std::collections::{BTreeMap, BTreeSet};

use self::classes::ClassInfo;
use self::functions::Scope;
pub use self::hiding::check_hiding;
use crate::diagnostic::{Checked, Diagnostic, Diagnostics, Problem, Refusal};
use crate::library::engine;
use crate::limits::{NESTING_MAX, SOURCE_MAX_BYTES, STEPS_MAX};
use crate::source::{Role, Source, Span};
use crate::tree::{ClassId, EnumId, Node, NodeId, Symbol};
use crate::types::Type;
use crate::{Machine, Program, Project, Value, syntax};

const DIAGNOSTICS_MAX: usize = 20;

/// Compiles the files of one project. Their order does not matter.
pub fn compile(sources: &[Source]) -> Result<Program, Diagnostics> {
    compile_project(sources, &Project::default())
}

/// Like [`compile`], for scripts that can also name uids and resources.
pub fn compile_project(sources: &[Source], project: &Project) -> Result<Program, Diagnostics> {
    let mut sources = Vec::from_iter(sources.iter().chain(engine::sources_for(sources, project)));
    sources.sort_by_key(|source| &source.path);
    let mut refusals = Vec::new();
    let mut files = Vec::new();
    let mut size_bytes = 0;
    for (file, source) in (0..).zip(&sources) {
        size_bytes += if source.role == Role::Engine { 0 } else { source.text.len() };
        let fits =
            Span { file, line: 1, start: 0, end: 0 }.within("the size of all scripts", size_bytes, SOURCE_MAX_BYTES);
        match fits.and_then(|()| syntax::parse(file, &source.text)) {
            Ok(class) => files.push(class),
            Err(refusal) => refusals.push(*refusal),
        }
    }
    if refusals.is_empty() {
        let mut checker = Checker { sources: &sources, project: project.clone(), ..Checker::default() };
        checker.constants.reset(STEPS_MAX);
        checker.check(&files);
        if checker.refusals.is_empty() {
            return Ok(checker.program.validate().expect("the compiler makes valid trees"));
        }
        refusals.extend(checker.refusals.into_values());
    }
    let place = |refusal: Refusal| Diagnostic::new(refusal.clone(), sources[refusal.span.file as usize]);
    Err(Diagnostics(refusals.into_iter().take(DIAGNOSTICS_MAX).map(place).collect()))
}

#[derive(Default)]
struct Checker<'a> {
    /// The class of a file has the file's index.
    sources: &'a [&'a Source],
    project: Project,
    program: Program,
    /// For each node, whether it can run a script's function.
    may_call: Vec<bool>,
    /// It has the values of the program's constants so far.
    constants: Machine,
    /// For trying operations on samples.
    scratch: Machine,
    texts: BTreeMap<Symbol, Typed>,
    classes: Vec<ClassInfo<'a>>,
    /// By `class_name`.
    globals: BTreeMap<&'a str, ClassId>,
    /// The classes that have a member of each name.
    owners: BTreeMap<&'a str, Vec<ClassId>>,
    /// The nodes that give a static variable, with its name.
    static_reads: BTreeMap<NodeId, Symbol>,
    static_changes: Vec<statics::Change>,
    /// The names of the signals of all classes.
    signals: BTreeSet<&'a str>,
    corrections: Vec<ambiguities::Correction>,
    scope: Scope<'a>,
    /// Of the statement or expression that is being checked.
    span: Span,
    depth: u32,
    /// A mistake in a declaration is found again by each use.
    refusals: BTreeMap<Span, Refusal>,
}

/// A checked expression.
#[derive(Clone, Copy)]
struct Typed {
    node: NodeId,
    ty: Type,
    /// If it is a constant.
    value: Option<Value>,
    /// If it is the name of an enum, whose value is a dictionary.
    names_enum: Option<EnumId>,
}

impl Checker<'_> {
    fn push(&mut self, node: Node) -> NodeId {
        let calls = matches!(node, Node::Call(..) | Node::CallMethod(..) | Node::Member(..) | Node::Index(_));
        self.may_call.push(calls || node.children().iter().any(|child| self.may_call[child.at()]));
        self.program.tree.nodes.push(node);
        self.program.tree.lines.push(self.span.line);
        NodeId(self.may_call.len() as u32 - 1)
    }

    fn typed(&mut self, node: Node, ty: impl Into<Type>) -> Typed {
        Typed { node: self.push(node), ty: ty.into(), value: None, names_enum: None }
    }

    fn sequence(&mut self, nodes: Vec<NodeId>) -> NodeId {
        if let [only] = nodes[..] { only } else { self.push(Node::Block(nodes.into())) }
    }

    fn refuse<T>(&self, problem: Problem) -> Checked<T> {
        self.span.refuse(problem)
    }

    /// Every recursion of the checker passes through here.
    fn at<T>(&mut self, span: Span, work: impl FnOnce(&mut Self) -> Checked<T>) -> Checked<T> {
        span.within("the nesting", self.depth as usize, NESTING_MAX as usize)?;
        let outer = std::mem::replace(&mut self.span, span);
        self.depth += 1;
        let result = work(self);
        self.depth -= 1;
        self.span = outer;
        result
    }

    /// Records a failure, so that the next declaration is still checked.
    fn attempt(&mut self, span: Span, work: impl FnOnce(&mut Self) -> Checked<()>) {
        if self.refusals.len() < DIAGNOSTICS_MAX
            && let Err(refusal) = self.at(span, work)
        {
            self.refusals.insert(refusal.span, *refusal);
        }
    }
}
