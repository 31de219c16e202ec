//! The parser. It stops at a file's first mistake. This file handles tokens, lines and blocks.

pub(crate) mod ast;
mod declarations;
mod expressions;
mod lexer;
mod mentions;
mod statements;

use self::ast::Name;
use self::lexer::{Class, Token};
pub(crate) use self::lexer::{names, outline};
pub use self::mentions::Mentions;
use crate::diagnostic::{Checked, Problem};
use crate::limits::NESTING_MAX;

pub(crate) fn parse(file: u32, source: &str) -> Checked<ast::Class<'_>> {
    Parser { tokens: lexer::tokens(file, source)?, ..Parser::default() }.file()
}

/// For a text that is one expression.
pub(crate) fn parse_expression(source: &str) -> Checked<ast::Expression<'_>> {
    let mut parser = Parser { tokens: lexer::tokens(0, source)?, is_in_brackets: true, ..Parser::default() };
    let expression = parser.expression()?;
    if parser.peek().class == Class::End { Ok(expression) } else { parser.expected("the end of the expression") }
}

#[derive(Default)]
struct Parser<'a> {
    tokens: Vec<Token<'a>>,
    at: usize,
    /// The first token of the current line. Any later token that starts a line ends the statement.
    line_at: usize,
    /// Of the current block.
    indent: &'a str,
    is_in_brackets: bool,
    depth: u32,
    /// The greatest depth within the current expression. An operator pushes all of its left operand one level down.
    deepest: u32,
}

impl<'a> Parser<'a> {
    /// At the end of a statement's line, this is an empty token at the place of the last one.
    fn peek(&self) -> Token<'a> {
        let token = self.tokens[self.at];
        if token.indent.is_some() && !self.is_in_brackets && self.at != self.line_at {
            return Token { class: Class::End, text: "", ..self.tokens[self.at - 1] };
        }
        token
    }

    fn next(&mut self) -> Token<'a> {
        let token = self.peek();
        self.at += usize::from(token.class != Class::End);
        token
    }

    fn second(&self) -> Token<'a> {
        self.tokens[(self.at + 1).min(self.tokens.len() - 1)]
    }

    fn eat(&mut self, text: &str) -> bool {
        let is_there = self.peek().text == text;
        self.at += usize::from(is_there);
        is_there
    }

    fn expect(&mut self, text: &'static str) -> Checked<()> {
        if self.eat(text) { Ok(()) } else { self.peek().span.refuse(Problem::ExpectedToken(text)) }
    }

    fn expected<T>(&self, what: &'static str) -> Checked<T> {
        self.peek().span.refuse(Problem::Expected(what))
    }

    fn word(&mut self) -> Name<'a> {
        let Token { text, span, .. } = self.next();
        Name { text, span }
    }

    fn name(&mut self) -> Checked<Name<'a>> {
        if self.peek().class == Class::Name { Ok(self.word()) } else { self.expected("a name") }
    }

    fn reach(&mut self, depth: u32) -> Checked<()> {
        self.deepest = self.deepest.max(depth);
        self.peek().span.within("the nesting", depth as usize, NESTING_MAX as usize)
    }

    fn nested<T>(&mut self, parse: impl FnOnce(&mut Self) -> Checked<T>) -> Checked<T> {
        self.depth += 1;
        self.reach(self.depth)?;
        let parsed = parse(self);
        self.depth -= 1;
        parsed
    }

    /// Parses up to a closing bracket.
    fn enclosed<T>(&mut self, close: &'static str, parse: impl FnOnce(&mut Self) -> Checked<T>) -> Checked<T> {
        let outer = std::mem::replace(&mut self.is_in_brackets, true);
        let parsed = self.nested(parse)?;
        self.expect(close)?;
        self.is_in_brackets = outer;
        Ok(parsed)
    }

    fn list<T>(&mut self, close: &'static str, mut item: impl FnMut(&mut Self) -> Checked<T>) -> Checked<Vec<T>> {
        self.enclosed(close, |parser| {
            let mut items = Vec::new();
            while parser.peek().text != close {
                items.push(item(parser)?);
                if !parser.eat(",") {
                    break;
                }
            }
            Ok(items)
        })
    }

    /// Whether the next token belongs to the brackets around a lambda.
    fn is_at_closer(&self) -> bool {
        matches!(self.tokens[self.at].text, "" | "," | ")" | "]" | "}")
    }

    fn is_at_end(&self) -> bool {
        self.peek().class == Class::End || self.is_at_closer()
    }

    fn end_statement(&mut self) -> Checked<()> {
        if !self.is_at_end() && self.peek().text != ";" {
            return self.expected("the end of the statement");
        }
        while self.eat(";") {}
        Ok(())
    }

    /// Consumes a word such as `else` if it starts the next line of this block.
    fn eat_clause(&mut self, word: &str) -> bool {
        let token = self.tokens[self.at];
        let is_there = token.text == word && token.indent == Some(self.indent);
        self.at += usize::from(is_there);
        is_there
    }

    /// Parses what follows a colon: the rest of the line, or else the indented lines.
    fn suite(&mut self, item: &mut dyn FnMut(&mut Self) -> Checked<()>) -> Checked<()> {
        let was_in_brackets = std::mem::take(&mut self.is_in_brackets);
        let outer = self.indent;
        match self.tokens[self.at].indent {
            None => self.line(item)?,
            Some(indent) if indent.len() > outer.len() && !self.is_at_closer() => {
                self.indent = indent;
                self.check_indent(outer)?;
                self.lines(item)?;
            }
            Some(_) => {
                return self.peek().span.advise(Problem::Expected("an indented block"), "an empty one needs `pass`");
            }
        }
        self.indent = outer;
        self.is_in_brackets = was_in_brackets;
        Ok(())
    }

    fn check_indent(&self, other: &str) -> Checked<()> {
        let uses = |c| self.indent.contains(c) || other.contains(c);
        self.tokens[self.at].span.ensure(!(uses(' ') && uses('\t')), "the indentation mixes tabs and spaces")
    }

    fn line(&mut self, item: &mut dyn FnMut(&mut Self) -> Checked<()>) -> Checked<()> {
        loop {
            self.nested(&mut *item)?;
            if self.is_at_end() {
                return Ok(());
            }
        }
    }

    fn lines(&mut self, item: &mut dyn FnMut(&mut Self) -> Checked<()>) -> Checked<()> {
        while let Some(indent) = self.tokens[self.at].indent.filter(|_| !self.is_at_closer()) {
            self.check_indent(indent)?;
            if indent.len() < self.indent.len() {
                break;
            }
            self.line_at = self.at;
            self.peek().span.ensure(indent == self.indent, "the indentation matches no block")?;
            self.line(item)?;
        }
        Ok(())
    }
}
