//! Parses expressions by precedence. All binary operators group to the left, even `**`.

use super::Parser;
use super::ast::{Expression, Form, Name};
use super::lexer::{Class, Token, unquote};
use crate::diagnostic::{Checked, Problem};
use crate::library::numerals::read_float;
use crate::source::Span;
use crate::tree::{Binary, Unary};

#[derive(Clone, Copy, PartialEq, PartialOrd)]
pub(super) enum Precedence {
    Lowest,
    Cast,
    Conditional,
    Or,
    And,
    Not,
    In,
    Comparison,
    BitOr,
    BitXor,
    BitAnd,
    Shift,
    Sum,
    Product,
    Sign,
    Power,
    Is,
    Postfix,
}

const OPERATORS: [(&str, Binary, Precedence); 18] = [
    ("+", Binary::Add, Precedence::Sum),
    ("-", Binary::Subtract, Precedence::Sum),
    ("*", Binary::Multiply, Precedence::Product),
    ("/", Binary::Divide, Precedence::Product),
    ("%", Binary::Remainder, Precedence::Product),
    ("**", Binary::Power, Precedence::Power),
    ("<<", Binary::ShiftLeft, Precedence::Shift),
    (">>", Binary::ShiftRight, Precedence::Shift),
    ("&", Binary::BitAnd, Precedence::BitAnd),
    ("|", Binary::BitOr, Precedence::BitOr),
    ("^", Binary::BitXor, Precedence::BitXor),
    ("==", Binary::Equal, Precedence::Comparison),
    ("!=", Binary::NotEqual, Precedence::Comparison),
    ("<", Binary::Less, Precedence::Comparison),
    ("<=", Binary::LessOrEqual, Precedence::Comparison),
    (">", Binary::Greater, Precedence::Comparison),
    (">=", Binary::GreaterOrEqual, Precedence::Comparison),
    ("in", Binary::In, Precedence::In),
];

pub(super) fn binary(sign: &str) -> Option<(Binary, Precedence)> {
    OPERATORS.iter().find(|row| row.0 == sign).map(|row| (row.1, row.2))
}

impl Binary {
    pub(crate) fn sign(self) -> &'static str {
        OPERATORS.iter().find(|row| row.1 == self).map_or("match", |row| row.0)
    }
}

fn precedence(sign: &str) -> Precedence {
    match sign {
        "." | "(" | "[" => Precedence::Postfix,
        "is" => Precedence::Is,
        "not" => Precedence::In,
        "and" | "&&" => Precedence::And,
        "or" | "||" => Precedence::Or,
        "if" => Precedence::Conditional,
        "as" => Precedence::Cast,
        _ => binary(sign).map_or(Precedence::Lowest, |(_, precedence)| precedence),
    }
}

fn number(text: &str, sign: i8) -> Option<Form<'static>> {
    let digits = text.replace('_', "").to_ascii_lowercase();
    let integer = |digits, radix| (i128::from_str_radix(digits, radix).ok()? * i128::from(sign)).try_into().ok();
    match digits.split_at_checked(2) {
        _ if text.contains("__") => None,
        Some(("0x", digits)) => integer(digits, 16).map(Form::Int),
        Some(("0b", digits)) => integer(digits, 2).map(Form::Int),
        _ if digits.contains(['.', 'e']) => {
            digits.parse::<f64>().is_ok().then(|| Form::Float(read_float(&digits) * f64::from(sign)))
        }
        _ => integer(&digits, 10).map(Form::Int),
    }
}

fn literal(token: Token<'_>, sign: i8) -> Checked<Form<'_>> {
    let Token { text, span, class, .. } = token;
    match (class, text) {
        (Class::Name, _) => Ok(Form::Name(Name { text, span })),
        (Class::Number, _) => {
            number(text, sign).map_or_else(|| span.refuse(Problem::Expected("a number of at most 64 bits")), Ok)
        }
        (Class::String, _) => unquote(token).map(if text.starts_with('&') { Form::StringName } else { Form::String }),
        (_, "null") => Ok(Form::Null),
        (_, "true" | "false") => Ok(Form::Bool(text == "true")),
        (_, "self") => Ok(Form::This),
        (_, "super") => Ok(Form::Super),
        (_, "await" | "yield") => {
            span.advise(Problem::Unsupported(text.into()), "put what happens later into a function of its own")
        }
        (_, "$" | "%" | "^") => {
            span.advise(Problem::Unsupported(text.into()), "there are no nodes; pass objects as arguments")
        }
        _ => span.refuse(Problem::Expected("an expression")),
    }
}

impl<'a> Parser<'a> {
    pub(super) fn expression(&mut self) -> Checked<Expression<'a>> {
        self.above(Precedence::Lowest)
    }

    fn since(&self, start: Span, form: Form<'a>) -> Expression<'a> {
        Expression { span: Span { end: self.tokens[self.at - 1].span.end, ..start }, form: Box::new(form) }
    }

    fn above(&mut self, lowest: Precedence) -> Checked<Expression<'a>> {
        let outer = std::mem::take(&mut self.deepest);
        let start = self.peek().span;
        let mut form = self.nested(Self::prefix)?;
        while precedence(self.peek().text) > lowest {
            self.reach(self.deepest + 1)?;
            let left = self.since(start, form);
            form = self.nested(|parser| parser.infix(left))?;
        }
        self.deepest = self.deepest.max(outer);
        Ok(self.since(start, form))
    }

    fn prefix(&mut self) -> Checked<Form<'a>> {
        let token = self.next();
        let after = self.peek();
        let touches_number = after.span.start == token.span.end && after.text.starts_with(|c: char| c.is_ascii_digit());
        let operator = match token.text {
            // Such a sign is part of the number, so `-2 ** 2` is 4.
            "-" if touches_number => return literal(self.next(), -1),
            "-" => Unary::Negate,
            "+" => Unary::Plus,
            "~" => Unary::Invert,
            "not" | "!" => Unary::Not,
            "(" => return self.enclosed(")", Self::expression).map(|inner| *inner.form),
            "[" => return self.list("]", Self::expression).map(Form::Array),
            "{" => return self.dictionary(),
            "func" => {
                let name = self.name().unwrap_or(Name { text: "<anonymous lambda>", span: token.span });
                return self.function(name, false).map(Form::Lambda);
            }
            _ => return literal(token, 1),
        };
        Ok(Form::Unary(operator, self.above(if operator == Unary::Not { Precedence::Not } else { Precedence::Sign })?))
    }

    fn dictionary(&mut self) -> Checked<Form<'a>> {
        let has_names = self.second().text == "=";
        let entries = self.list("}", |parser| {
            let mut key = parser.expression()?;
            if has_names {
                *key.form = match &*key.form {
                    Form::Name(name) => Form::StringName(name.text.to_owned()),
                    Form::String(text) => Form::StringName(text.clone()),
                    _ => return key.span.refuse(Problem::Expected("a name")),
                };
            }
            parser.expect(if has_names { "=" } else { ":" })?;
            Ok([key, parser.expression()?])
        })?;
        Ok(Form::Dictionary(entries.into_flattened()))
    }

    fn infix(&mut self, left: Expression<'a>) -> Checked<Form<'a>> {
        let start = left.span;
        let sign = self.next().text;
        if let Some((operator, precedence)) = binary(sign) {
            return Ok(Form::Binary(operator, left, self.above(precedence)?));
        }
        let negated = match sign {
            "." if self.peek().class == Class::Keyword => return Ok(Form::Member(left, self.word())),
            "." => return Ok(Form::Member(left, self.name()?)),
            "(" => return Ok(Form::Call(left, self.list(")", Self::expression)?)),
            "[" => return Ok(Form::Index(left, self.enclosed("]", Self::expression)?)),
            "and" | "&&" => return Ok(Form::And(left, self.above(Precedence::And)?)),
            "or" | "||" => return Ok(Form::Or(left, self.above(Precedence::Or)?)),
            "as" => return Ok(Form::Cast(left, self.type_name()?)),
            "if" => {
                let condition = self.above(Precedence::Cast)?;
                self.expect("else")?;
                return Ok(Form::Conditional([condition, left, self.above(Precedence::Cast)?]));
            }
            "is" if self.eat("not") => Form::Is(left, self.type_name()?),
            "is" => return Ok(Form::Is(left, self.type_name()?)),
            _ => {
                self.expect("in")?;
                Form::Binary(Binary::In, left, self.above(Precedence::In)?)
            }
        };
        Ok(Form::Unary(Unary::Not, self.since(start, negated)))
    }
}
