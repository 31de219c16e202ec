//! The compiled form of a program. Results depend only on this tree, so fixing the compiler changes no stored program.
//!
//! Nodes refer to earlier nodes by index. Decoding and dropping a tree therefore need no recursion.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::debug_info::DebugInfo;
use crate::types::{Kind, Plain, Type};

/// The children of a node that cost no step of their own.
pub(crate) const FREE_OPERANDS: usize = 4;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Tree {
    pub(crate) symbols: Vec<String>,
    pub(crate) classes: Vec<Class>,
    pub(crate) enums: Vec<Enum>,
    pub(crate) functions: Vec<Function>,
    /// They are evaluated in this order when a machine starts.
    pub(crate) constants: Vec<NodeId>,
    pub(crate) nodes: Vec<Node>,
    /// For each node.
    pub(crate) lines: Vec<u32>,
    /// Arguments that are written as an array or a dictionary, in calls whose function is only known at run time.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) literals: BTreeSet<NodeId>,
    /// The [`Node::Corrected`]s whose two forms can both succeed with different results, with the paths of their files.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) ambiguous: BTreeMap<NodeId, String>,
    #[serde(default, skip_serializing_if = "DebugInfo::is_empty")]
    pub(crate) debug: DebugInfo,
}

macro_rules! ids {
    ($($id:ident in $list:ident: $item:ty;)*) => {$(
        /// An index into a program.
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        pub struct $id(pub(crate) u32);

        impl $id {
            #[inline]
            pub(crate) fn at(self) -> usize {
                self.0 as usize
            }
        }

        impl std::ops::Index<$id> for Tree {
            type Output = $item;

            #[inline]
            fn index(&self, id: $id) -> &$item {
                &self.$list[id.at()]
            }
        }

        impl std::ops::IndexMut<$id> for Tree {
            fn index_mut(&mut self, id: $id) -> &mut $item {
                &mut self.$list[id.at()]
            }
        }
    )*};
}

ids! {
    Symbol in symbols: String;
    ClassId in classes: Class;
    EnumId in enums: Enum;
    FunctionId in functions: Function;
    ConstantId in constants: NodeId;
    NodeId in nodes: Node;
}

/// A variable of a call. The first is `self`, and the parameters follow it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Slot(pub(crate) u16);

impl Slot {
    pub(crate) const SELF: Self = Self(0);
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Class {
    pub(crate) name: Symbol,
    pub(crate) path: Symbol,
    pub(crate) line: u32,
    pub(crate) doc: String,
    pub(crate) base: Option<ClassId>,
    pub(crate) is_abstract: bool,
    /// Whether its base is `Object` instead of `RefCounted`. Only the name of its engine class depends on that.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) extends_object: bool,
    /// Without the inherited ones, which come first in an object.
    pub(crate) fields: Vec<Field>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) statics: Vec<Field>,
    pub(crate) members: BTreeMap<Symbol, Member>,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) signals: BTreeSet<Symbol>,
}

/// The function that Godot calls after it has given a class's static variables their initial values.
pub(crate) const STATIC_INIT: &str = "_static_init";

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Enum {
    pub(crate) name: Symbol,
    pub(crate) values: Vec<(String, i64)>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Field {
    pub(crate) name: Symbol,
    pub(crate) line: u32,
    pub(crate) doc: String,
    pub(crate) ty: Type,
    pub(crate) initial: Option<FunctionId>,
    pub(crate) getter: Option<Symbol>,
    pub(crate) setter: Option<Symbol>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_exported: bool,
    /// For a variable with an annotation such as `@export`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) property: Option<Property>,
}

/// How `get_property_list` shows a variable.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Property {
    /// The `PROPERTY_USAGE_` flags of its annotation.
    pub(crate) usage: i64,
    /// The type of an untyped variable's initial value.
    pub(crate) inferred: Option<Plain>,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) enum Member {
    /// An index into [`Class::fields`].
    Field(u32),
    /// An index into [`Class::statics`].
    Static(u32),
    Function(FunctionId),
    Constant(ConstantId),
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Function {
    pub(crate) name: Symbol,
    pub(crate) class: ClassId,
    pub(crate) line: u32,
    pub(crate) is_static: bool,
    pub(crate) parameters: Vec<Parameter>,
    /// Whether the slot after the parameters gets all further arguments.
    pub(crate) has_rest: bool,
    /// Where a lambda keeps its copies of outer variables.
    pub(crate) captures: Vec<Slot>,
    pub(crate) returns: Type,
    pub(crate) body: NodeId,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Parameter {
    pub(crate) name: Symbol,
    pub(crate) ty: Type,
    pub(crate) default: Option<NodeId>,
}

impl Function {
    pub(crate) fn arity(&self) -> std::ops::RangeInclusive<usize> {
        let least = self.parameters.iter().rposition(|it| it.default.is_none()).map_or(0, |at| at + 1);
        least..=if self.has_rest { usize::MAX } else { self.parameters.len() }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Unary {
    Negate,
    Plus,
    Invert,
    Not,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Binary {
    Add,
    Subtract,
    Multiply,
    Divide,
    Remainder,
    Power,
    ShiftLeft,
    ShiftRight,
    BitAnd,
    BitOr,
    BitXor,
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
    In,
    /// The equality of `match`, which is false for different kinds.
    Matches,
}

/// Children are evaluated from left to right.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Node {
    Null,
    Bool(bool),
    Int(i64),
    /// Its bits.
    Float(u64),
    Text(Symbol),
    Class(ClassId),
    Constant(ConstantId),
    Zero(Box<Type>),
    Array(Plain, Box<[NodeId]>),
    /// Keys and values in turns.
    Dictionary(Box<Type>, Box<[NodeId]>),
    /// With `self` and the captured values.
    Lambda(FunctionId, Box<[NodeId]>),
    /// A built-in function as a callable.
    Global(Symbol),
    /// The object of a resource file, with its class. It only occurs as a constant.
    Preload(ClassId, Symbol),
    /// The resource or the script at a path.
    Load(NodeId),

    Local(Slot),
    SetLocal(Slot, NodeId),
    /// A field of `self`, without its getter.
    Field(u32),
    SetField(u32, NodeId),
    /// A static variable, without its getter.
    Static(ClassId, u32),
    SetStatic(ClassId, u32, NodeId),
    /// The class of `self`, or this one in a static function that was called without an instance.
    OwnClass(ClassId),
    Member(NodeId, Symbol),
    /// Like `SetIndex`, it gives the owner, which for a vector or a string is a changed copy.
    SetMember(Symbol, [NodeId; 2]),
    Index([NodeId; 2]),
    SetIndex([NodeId; 3]),
    ChangesInPlace(NodeId),

    Unary(Unary, NodeId),
    Binary(Binary, [NodeId; 2]),
    All(Box<[NodeId]>),
    Any(Box<[NodeId]>),
    Convert(Box<Type>, NodeId),
    Cast(Box<Type>, NodeId),
    Is(Box<Type>, NodeId),

    /// The receiver follows the arguments, because Godot evaluates it last.
    Call(FunctionId, Box<[NodeId]>),
    CallMethod(Symbol, Box<[NodeId]>),
    CallGlobal(Symbol, Box<[NodeId]>),
    CallHost(Symbol, Box<[NodeId]>),
    /// The native part of a method of an engine class. Like `CallHost`, it starts with `self`.
    CallEngine(Symbol, Box<[NodeId]>),
    Construct(Kind, Box<[NodeId]>),

    /// It gives the value of its last child.
    Block(Box<[NodeId]>),
    /// Conditions and branches in turns.
    If(Box<[NodeId]>),
    While([NodeId; 2]),
    For(Slot, [NodeId; 2]),
    /// The start, the end, the step and the body.
    ForRange(Slot, [NodeId; 4]),
    Break,
    Continue,
    Return(NodeId),
    FailAssertion(NodeId),

    /// What release 0.2.0 compiled here, and its correction. It evaluates one of them, and itself costs nothing.
    Corrected([NodeId; 2]),
}

impl Node {
    pub(crate) fn children(&self) -> &[NodeId] {
        use Node::*;
        match self {
            Null | Bool(_) | Int(_) | Float(_) | Text(_) | Class(_) | Constant(_) | Zero(_) | Global(_) => &[],
            Local(_) | Field(_) | Static(..) | OwnClass(_) | Break | Continue => &[],
            Preload(..) => &[],
            SetStatic(_, _, one) | Load(one) => std::slice::from_ref(one),
            SetLocal(_, one) | SetField(_, one) | Member(one, _) | ChangesInPlace(one) | Unary(_, one) => {
                std::slice::from_ref(one)
            }
            Convert(_, one) | Cast(_, one) | Is(_, one) | Return(one) | FailAssertion(one) => std::slice::from_ref(one),
            SetMember(_, two) | Index(two) | Binary(_, two) | While(two) | For(_, two) | Corrected(two) => two,
            SetIndex(three) => three,
            ForRange(_, four) => four,
            Array(_, all) | Dictionary(_, all) | Lambda(_, all) | All(all) | Any(all) | Block(all) | If(all) => all,
            Call(_, all) | CallMethod(_, all) | CallGlobal(_, all) | CallHost(_, all) | Construct(_, all) => all,
            CallEngine(_, all) => all,
        }
    }
}

impl Tree {
    /// A class, and then its bases.
    pub(crate) fn lineage(&self, class: ClassId) -> impl Iterator<Item = ClassId> {
        std::iter::successors(Some(class), |class| self[*class].base)
    }

    pub(crate) fn inherits(&self, class: ClassId, base: ClassId) -> bool {
        self.lineage(class).any(|it| it == base)
    }

    pub(crate) fn member(&self, class: ClassId, name: Symbol) -> Option<(ClassId, Member)> {
        self.lineage(class).find_map(|owner| Some((owner, *self[owner].members.get(&name)?)))
    }

    /// The code that gives a class's static variables their values.
    pub(crate) fn static_code(&self, class: ClassId) -> impl Iterator<Item = NodeId> {
        let init = self[class].members.iter().filter_map(|(name, member)| match member {
            Member::Function(id) if self[*name] == STATIC_INIT => Some(*id),
            Member::Field(_) | Member::Static(_) | Member::Function(_) | Member::Constant(_) => None,
        });
        self[class].statics.iter().filter_map(|it| it.initial).chain(init).map(|id| self[id].body)
    }

    /// Where a class's own fields start in an object.
    pub(crate) fn first_field(&self, class: ClassId) -> u32 {
        self.lineage(class).skip(1).map(|base| self[base].fields.len() as u32).sum()
    }

    pub(crate) fn type_name(&self, ty: Type) -> String {
        let [base, key, item] = [ty.base, ty.key, ty.item].map(|plain| match plain {
            Plain::Any => "Variant".to_owned(),
            Plain::Script => "GDScript".to_owned(),
            Plain::Of(kind) => kind.to_string(),
            Plain::Class(class) => self[self[class].name].clone(),
            Plain::Enum(id) => self[self[id].name].clone(),
        });
        match (ty.has_parameters(), ty.is(Kind::Array)) {
            (false, _) => base,
            (true, true) => format!("{base}[{item}]"),
            (true, false) => format!("{base}[{key}, {item}]"),
        }
    }
}
