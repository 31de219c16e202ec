//! A parsed file.

use crate::source::Span;
use crate::tree::{Binary, Unary};

#[derive(Clone, Copy, Default)]
pub(crate) struct Name<'a> {
    pub(crate) text: &'a str,
    pub(crate) span: Span,
}

pub(crate) struct TypeName<'a> {
    /// Not empty.
    pub(crate) path: Vec<Name<'a>>,
    pub(crate) parameters: Vec<TypeName<'a>>,
}

#[derive(Default)]
pub(crate) struct Class<'a> {
    /// Empty for a file without `class_name`.
    pub(crate) name: Name<'a>,
    pub(crate) base_file: Option<(String, Span)>,
    pub(crate) base: Vec<Name<'a>>,
    pub(crate) is_abstract: bool,
    pub(crate) members: Vec<Member<'a>>,
}

pub(crate) enum Member<'a> {
    Field(Box<Field<'a>>),
    Constant(Variable<'a>),
    Enum(Option<Name<'a>>, Vec<Variable<'a>>),
    Function(Box<Function<'a>>),
    Class(Class<'a>),
    /// Nothing can listen to it, so its parameters do not matter.
    Signal(Name<'a>),
}

/// An annotation such as `@export`.
#[derive(Clone, Copy)]
pub(crate) struct Export {
    /// Its `PROPERTY_USAGE_` flags.
    pub(crate) usage: i64,
    /// Whether an untyped variable is listed with the type of its initial value.
    pub(crate) infers_type: bool,
}

pub(crate) struct Field<'a> {
    pub(crate) variable: Variable<'a>,
    pub(crate) is_static: bool,
    pub(crate) export: Option<Export>,
    pub(crate) getter: Option<Accessor<'a>>,
    pub(crate) setter: Option<Accessor<'a>>,
}

pub(crate) enum Accessor<'a> {
    Named(Name<'a>),
    Inline(Box<Function<'a>>),
}

#[derive(Default)]
pub(crate) struct Variable<'a> {
    pub(crate) name: Name<'a>,
    pub(crate) ty: Option<TypeName<'a>>,
    /// Declared with `:=`.
    pub(crate) is_inferred: bool,
    pub(crate) value: Option<Expression<'a>>,
}

#[derive(Default)]
pub(crate) struct Function<'a> {
    pub(crate) name: Name<'a>,
    pub(crate) is_static: bool,
    pub(crate) is_abstract: bool,
    pub(crate) parameters: Vec<Variable<'a>>,
    pub(crate) rest: Option<Variable<'a>>,
    pub(crate) returns: Option<TypeName<'a>>,
    pub(crate) body: Block<'a>,
}

pub(crate) type Block<'a> = Vec<(Span, Statement<'a>)>;

pub(crate) enum Statement<'a> {
    Expression(Expression<'a>),
    Variable(Box<Variable<'a>>),
    Constant(Box<Variable<'a>>),
    Assign(Expression<'a>, Option<Binary>, Expression<'a>),
    If(Vec<(Expression<'a>, Block<'a>)>, Block<'a>),
    While(Expression<'a>, Block<'a>),
    For(Box<Variable<'a>>, Expression<'a>, Block<'a>),
    Match(Expression<'a>, Vec<Branch<'a>>),
    Return(Option<Expression<'a>>),
    Assert(Vec<Expression<'a>>),
    Break,
    Continue,
    Pass,
    Breakpoint,
}

pub(crate) struct Branch<'a> {
    pub(crate) patterns: Vec<Pattern<'a>>,
    pub(crate) guard: Option<Expression<'a>>,
    pub(crate) body: Block<'a>,
}

pub(crate) enum Pattern<'a> {
    Any,
    Bind(Name<'a>),
    Value(Expression<'a>),
    /// The entries of an array have no keys. An open pattern ends with `..`.
    Container {
        is_array: bool,
        is_open: bool,
        entries: Vec<(Option<Expression<'a>>, Pattern<'a>)>,
    },
}

pub(crate) struct Expression<'a> {
    pub(crate) span: Span,
    pub(crate) form: Box<Form<'a>>,
}

pub(crate) enum Form<'a> {
    Null,
    Bool(bool),
    Int(i64),
    Float(f64),
    String(String),
    StringName(String),
    Name(Name<'a>),
    This,
    Super,
    Array(Vec<Expression<'a>>),
    /// Keys and values in turns.
    Dictionary(Vec<Expression<'a>>),
    Lambda(Box<Function<'a>>),
    Member(Expression<'a>, Name<'a>),
    Index(Expression<'a>, Expression<'a>),
    Call(Expression<'a>, Vec<Expression<'a>>),
    Unary(Unary, Expression<'a>),
    Binary(Binary, Expression<'a>, Expression<'a>),
    And(Expression<'a>, Expression<'a>),
    Or(Expression<'a>, Expression<'a>),
    /// The condition comes first.
    Conditional([Expression<'a>; 3]),
    Cast(Expression<'a>, TypeName<'a>),
    Is(Expression<'a>, TypeName<'a>),
}
