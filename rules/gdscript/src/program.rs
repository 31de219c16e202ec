//! Validates a tree and links it to the library. No valid tree can make the evaluator panic or overflow its stack.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use rustc_hash::FxHashMap;

use crate::Value;
use crate::library::{self, Body};
use crate::limits::{INHERITANCE_MAX, LOCALS_MAX, PROGRAM_MAX_BYTES};
use crate::run::{Code, Overload, Overloads, Routine, link};
use crate::tree::{Class, ClassId, Function, Member, Node, NodeId, Slot, Symbol, Tree};
use crate::types::{Plain, Type};

const HEADER: &[u8] = b"gdscript tree 2\n";
/// Of release 0.2.0. Such a program runs without [corrections](crate::Machine::set_corrections).
const FIRST_HEADER: &[u8] = b"gdscript tree 1\n";
/// The parts of a constant are earlier constants. Its evaluation is not charged for any stack.
const CONSTANT_HEIGHT_MAX: u32 = 2;

/// Why bytes are not a program that this build can run.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum LoadError {
    #[error("the program has {0} bytes, but the limit is {PROGRAM_MAX_BYTES}")]
    TooLarge(usize),
    #[error("this is not a compiled program, or it has a newer format")]
    Format,
    #[error("the program cannot be decoded: {0}")]
    Encoding(#[from] serde_json::Error),
    #[error("the program has an invalid {0}")]
    Invalid(&'static str),
    #[error("the program calls `{0}`, which this version does not have")]
    UnknownFunction(String),
}

/// Compiled scripts.
#[derive(Default)]
pub struct Program {
    pub(crate) tree: Tree,
    pub(crate) has_first_format: bool,
    symbols: BTreeMap<String, Symbol>,
    /// The library's functions and methods, by symbol.
    builtins: Vec<&'static Overloads>,
    /// The native methods of engine classes, by symbol.
    engine_methods: Vec<Option<Body>>,
    /// By path, from the first lookup on. By then, the checker has declared the class of each file.
    files: OnceLock<FxHashMap<Symbol, ClassId>>,
    /// By node, once the program is validated.
    pub(crate) code: Vec<Code>,
    /// The same with hooks, from its first use on.
    pub(crate) observed_code: OnceLock<Vec<Code>>,
    pub(crate) has_breakpoints: bool,
    /// By function.
    pub(crate) routines: Vec<Routine>,
    /// Each class's own members. Calls look their methods up here, because the tree's ordered maps are slower.
    members: FxHashMap<(ClassId, Symbol), Member>,
}

/// What the evaluation of a node needs of the stacks.
#[derive(Clone, Copy, Default)]
pub(crate) struct Frame {
    pub(crate) height: u32,
    pub(crate) slots: u32,
}

impl Frame {
    fn holding(slot: Slot) -> Self {
        Self { height: 0, slots: u32::from(slot.0) + 1 }
    }

    fn max(self, other: Self) -> Self {
        Self { height: self.height.max(other.height), slots: self.slots.max(other.slots) }
    }
}

fn require(holds: bool, what: &'static str) -> Result<(), LoadError> {
    if holds { Ok(()) } else { Err(LoadError::Invalid(what)) }
}

impl Program {
    /// The same sources always give the same bytes.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let header = if self.has_first_format { FIRST_HEADER } else { HEADER };
        [header, &serde_json::to_vec(&self.tree).expect("a tree is plain data")].concat()
    }

    /// Reads what [`Program::encode`] wrote. The bytes need not be trusted.
    pub fn decode(bytes: &[u8]) -> Result<Self, LoadError> {
        if bytes.len() > PROGRAM_MAX_BYTES {
            return Err(LoadError::TooLarge(bytes.len()));
        }
        let has_first_format = bytes.starts_with(FIRST_HEADER);
        let header = if has_first_format { FIRST_HEADER } else { HEADER };
        let mut tree: Tree = serde_json::from_slice(bytes.strip_prefix(header).ok_or(LoadError::Format)?)?;
        let symbols = std::mem::take(&mut tree.symbols);
        let mut program = Self { tree, has_first_format, ..Self::default() };
        require(symbols.iter().enumerate().all(|(at, name)| program.intern(name).at() == at), "symbol")?;
        program.validate()
    }

    /// Whether release 0.2.0 has compiled it. It then never has [corrections](crate::Machine::set_corrections).
    #[must_use]
    pub fn has_first_format(&self) -> bool {
        self.has_first_format
    }

    /// The class of a file, as `preload` gives it.
    #[must_use]
    pub fn script(&self, path: &str) -> Option<Value> {
        self.file(self.symbol(path)?).map(Value::Class)
    }

    /// The first class with this path. The others are its inner classes.
    pub(crate) fn file(&self, path: Symbol) -> Option<ClassId> {
        let files = self.files.get_or_init(|| {
            let classes = self.tree.classes.iter().enumerate().rev();
            classes.map(|(at, class)| (class.path, ClassId(at as u32))).collect()
        });
        files.get(&path).copied()
    }

    pub(crate) fn symbol(&self, name: &str) -> Option<Symbol> {
        self.symbols.get(name).copied()
    }

    pub(crate) fn intern(&mut self, name: &str) -> Symbol {
        self.symbol(name).unwrap_or_else(|| {
            let symbol = Symbol(self.tree.symbols.len() as u32);
            self.tree.symbols.push(name.to_owned());
            self.symbols.insert(name.to_owned(), symbol);
            self.builtins.push(Overloads::named(name));
            self.engine_methods.push(library::engine::body(name));
            symbol
        })
    }

    pub(crate) fn overloads(&self, name: Symbol) -> &'static Overloads {
        self.builtins[name.at()]
    }

    /// The built-in function that a valid node names.
    pub(crate) fn global(&self, name: Symbol) -> &'static Overload {
        self.overloads(name).function.expect("the node was validated")
    }

    /// The native method that a valid node names.
    pub(crate) fn engine_method(&self, name: Symbol) -> Body {
        self.engine_methods[name.at()].expect("the node was validated")
    }

    /// Like [`Tree::member`], in a validated program.
    pub(crate) fn member(&self, class: ClassId, name: Symbol) -> Option<Member> {
        self.tree.lineage(class).find_map(|owner| self.members.get(&(owner, name)).copied())
    }

    pub(crate) fn validate(mut self) -> Result<Self, LoadError> {
        let tree = &self.tree;
        require(tree.lines.len() == tree.nodes.len(), "table of lines")?;
        let mut frames: Vec<Frame> = Vec::with_capacity(tree.nodes.len());
        for node in &tree.nodes {
            require(tree.is_valid_node(node) && node.children().iter().all(|it| it.at() < frames.len()), "node")?;
            if let Node::Global(name) | Node::CallGlobal(name, _) = node {
                self.overloads(*name).function.ok_or_else(|| LoadError::UnknownFunction(tree[*name].clone()))?;
            }
            if let Node::CallEngine(name, _) = node {
                self.engine_methods[name.at()].ok_or_else(|| LoadError::UnknownFunction(tree[*name].clone()))?;
            }
            let mut frame =
                node.children().iter().map(|it| frames[it.at()]).fold(Frame::holding(Slot::SELF), Frame::max);
            if let Node::Local(slot) | Node::SetLocal(slot, _) | Node::For(slot, _) | Node::ForRange(slot, _) = node {
                frame = frame.max(Frame::holding(*slot));
            }
            let own_height = u32::from(!matches!(node, Node::Corrected(_)));
            frames.push(Frame { height: frame.height + own_height, ..frame });
        }
        let is_constant =
            |id: &NodeId| frames.get(id.at()).is_some_and(|it| it.slots == 1 && it.height <= CONSTANT_HEIGHT_MAX);
        require(tree.constants.iter().all(is_constant), "constant")?;
        require(tree.enums.iter().all(|it| tree.has_symbol(&it.name)), "enum")?;
        require(tree.classes.iter().all(|class| tree.is_valid_class(class)), "class")?;
        let mut classes = (0..tree.classes.len() as u32).map(ClassId);
        require(classes.all(|class| tree.lineage(class).nth(INHERITANCE_MAX).is_none()), "base class")?;
        require(tree.debug.is_valid(tree), "table of statements")?;
        self.has_breakpoints = tree.debug.statements.iter().any(|it| it.is_breakpoint);
        let routine = |function| Some(Routine::new(&self, function, tree.frame_of(function, &frames)?));
        let routines: Option<_> = tree.functions.iter().map(routine).collect();
        self.routines = routines.ok_or(LoadError::Invalid("function"))?;
        let members = (0..)
            .map(ClassId)
            .zip(&tree.classes)
            .flat_map(|(id, class)| class.members.iter().map(move |(name, member)| ((id, *name), *member)));
        self.members = members.collect();
        self.code = (0..tree.nodes.len() as u32).map(|id| link(&self, NodeId(id))).collect();
        Ok(self)
    }
}

impl Tree {
    fn has_symbol(&self, symbol: &Symbol) -> bool {
        symbol.at() < self.symbols.len()
    }

    pub(crate) fn has_type(&self, ty: Type) -> bool {
        [ty.base, ty.key, ty.item].iter().all(|plain| match plain {
            Plain::Class(id) => id.at() < self.classes.len(),
            Plain::Enum(id) => id.at() < self.enums.len(),
            Plain::Any | Plain::Of(_) | Plain::Script => true,
        })
    }

    fn is_valid_node(&self, node: &Node) -> bool {
        use Node::*;
        match node {
            Text(name) | Global(name) | Member(_, name) | SetMember(name, _) => self.has_symbol(name),
            CallGlobal(name, _) | CallHost(name, _) => self.has_symbol(name),
            CallMethod(name, values) | CallEngine(name, values) => self.has_symbol(name) && !values.is_empty(),
            Lambda(id, values) | Call(id, values) => id.at() < self.functions.len() && !values.is_empty(),
            Preload(id, path) => id.at() < self.classes.len() && self.has_symbol(path),
            Load(_) => true,
            Class(id) | OwnClass(id) => id.at() < self.classes.len(),
            Static(id, at) | SetStatic(id, at, _) => {
                self.classes.get(id.at()).is_some_and(|it| (*at as usize) < it.statics.len())
            }
            // It has no height, so a chain of them could overflow the stack.
            Corrected(both) => both.iter().all(|it| !matches!(self.nodes.get(it.at()), Some(Corrected(_)))),
            Zero(ty) | Dictionary(ty, _) | Convert(ty, _) | Cast(ty, _) | Is(ty, _) => self.has_type(**ty),
            Array(item, _) => self.has_type((*item).into()),
            // Their ranges depend on the moment, so the evaluator checks them.
            Constant(_) | Field(_) | SetField(..) => true,
            Null | Bool(_) | Int(_) | Float(_) | Local(_) | SetLocal(..) | Index(_) | SetIndex(_)
            | ChangesInPlace(_) => true,
            Unary(..) | Binary(..) | All(_) | Any(_) | Construct(..) | Block(_) | If(_) | While(_) | For(..) => true,
            ForRange(..) | Break | Continue | Return(_) | FailAssertion(_) => true,
        }
    }

    fn is_valid_class(&self, class: &Class) -> bool {
        let fields = class.fields.iter().chain(&class.statics);
        let accessors = fields.clone().flat_map(|field| field.getter.iter().chain(&field.setter));
        accessors.chain([&class.name, &class.path]).all(|name| self.has_symbol(name))
            && class.base.is_none_or(|base| base.at() < self.classes.len())
            && fields.clone().all(|field| self.has_symbol(&field.name) && self.has_type(field.ty))
            && fields.filter_map(|field| field.initial).all(|id| id.at() < self.functions.len())
            && class.members.keys().all(|name| self.has_symbol(name))
            && class.members.values().all(|member| match member {
                Member::Field(at) => (*at as usize) < class.fields.len(),
                Member::Static(at) => (*at as usize) < class.statics.len(),
                Member::Function(id) => id.at() < self.functions.len(),
                Member::Constant(id) => id.at() < self.constants.len(),
            })
    }

    fn frame_of(&self, function: &Function, nodes: &[Frame]) -> Option<Frame> {
        let arguments = Frame { height: 0, slots: 1 + function.parameters.len() as u32 + u32::from(function.has_rest) };
        let mut frame = function.captures.iter().copied().map(Frame::holding).fold(arguments, Frame::max);
        for root in function.parameters.iter().filter_map(|it| it.default).chain([function.body]) {
            frame = frame.max(*nodes.get(root.at())?);
        }
        let mut types =
            function.parameters.iter().map(|it| it.ty).chain([function.returns, Plain::Class(function.class).into()]);
        let mut names = function.parameters.iter().map(|it| &it.name).chain([&function.name]);
        (names.all(|name| self.has_symbol(name)) && types.all(|ty| self.has_type(ty)) && frame.slots <= LOCALS_MAX)
            .then_some(frame)
    }
}
