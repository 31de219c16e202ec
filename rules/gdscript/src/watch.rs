//! The expressions that a debugger evaluates: paths and literals, compared and combined. They have no calls.

use crate::diagnostic::{Checked, Problem};
use crate::run::make_vector;
use crate::syntax::ast::{Expression, Form};
use crate::tree::{Binary, Unary};
use crate::{Kind, Value};

const UNSUPPORTED: &str = "only paths such as `boar.loot[0].name`, literals, comparisons, `and`, `or` and `not` can be \
    evaluated";

/// One of `==`, `!=`, `<`, `<=`, `>` and `>=`, for [`Values::compare`](crate::Values::compare).
#[derive(Clone, Copy, Debug)]
pub struct Comparison(pub(crate) Binary);

impl Comparison {
    /// `==`.
    pub const EQUAL: Self = Self(Binary::Equal);
}

/// A parsed expression. The debugger looks up its names.
#[derive(Debug)]
pub struct Watch<'a> {
    /// As it was written.
    pub text: &'a str,
    /// What it consists of.
    pub form: Box<WatchForm<'a>>,
}

/// See [`Watch`].
#[derive(Debug)]
#[expect(missing_docs, reason = "they are GDScript's")]
pub enum WatchForm<'a> {
    /// A value that needs no machine.
    Literal(Value),
    Text(String),
    /// It can be `self`.
    Name(&'a str),
    Member(Watch<'a>, &'a str),
    Index(Watch<'a>, Watch<'a>),
    Compare(Comparison, Watch<'a>, Watch<'a>),
    Not(Watch<'a>),
    And(Watch<'a>, Watch<'a>),
    Or(Watch<'a>, Watch<'a>),
}

impl<'a> Watch<'a> {
    /// Uses the parser of scripts, so literals and precedence are the same.
    pub fn parse(source: &'a str) -> Result<Self, Problem> {
        let parsed = crate::syntax::parse_expression(source).and_then(|parsed| Self::of(source, parsed));
        parsed.map_err(|refusal| refusal.problem)
    }

    fn of(source: &'a str, Expression { span, form }: Expression<'a>) -> Checked<Self> {
        use Binary::{Equal, Greater, GreaterOrEqual, Less, LessOrEqual, NotEqual};

        let of = |part| Self::of(source, part);
        let form = match *form {
            Form::String(text) | Form::StringName(text) => WatchForm::Text(text),
            Form::Name(name) => WatchForm::Name(name.text),
            Form::This => WatchForm::Name("self"),
            Form::Member(owner, name) => WatchForm::Member(of(owner)?, name.text),
            Form::Index(owner, index) => WatchForm::Index(of(owner)?, of(index)?),
            Form::Binary(operator @ (Equal | NotEqual | Less | LessOrEqual | Greater | GreaterOrEqual), a, b) => {
                WatchForm::Compare(Comparison(operator), of(a)?, of(b)?)
            }
            Form::Unary(Unary::Not, inner) => WatchForm::Not(of(inner)?),
            Form::And(a, b) => WatchForm::And(of(a)?, of(b)?),
            Form::Or(a, b) => WatchForm::Or(of(a)?, of(b)?),
            other => match literal(&other) {
                Some(value) => WatchForm::Literal(value),
                None => return span.refuse(Problem::Invalid(UNSUPPORTED)),
            },
        };
        Ok(Self { text: &source[span.range()], form: form.into() })
    }
}

/// A vector such as `Vector2i(3, 4)` counts as one.
fn literal(form: &Form<'_>) -> Option<Value> {
    match form {
        Form::Null => Some(Value::Null),
        Form::Bool(it) => Some(Value::Bool(*it)),
        Form::Int(it) => Some(Value::Int(*it)),
        Form::Float(it) => Some(Value::Float(*it)),
        Form::Call(callee, arguments) if let Form::Name(name) = &*callee.form => {
            let mut vectors = [Kind::Vector2, Kind::Vector2i, Kind::Vector3, Kind::Vector3i].into_iter();
            let kind = vectors.find(|kind| kind.to_string() == name.text && kind.axes() == arguments.len())?;
            make_vector(kind, &mut |axis| Ok(literal(&arguments[axis].form).unwrap_or_default())).ok()
        }
        _ => None,
    }
}
