//! Parses statements and patterns.

use super::Parser;
use super::ast::{Block, Branch, Pattern, Statement, Variable};
use super::expressions::binary;
use super::lexer::Class;
use crate::diagnostic::Checked;

impl<'a> Parser<'a> {
    /// Starts at the colon.
    pub(super) fn block(&mut self) -> Checked<Block<'a>> {
        self.expect(":")?;
        let mut block = Vec::new();
        self.suite(&mut |parser| {
            if parser.eat("@") {
                return parser.annotation().map(drop);
            }
            block.push((parser.peek().span, parser.statement()?));
            parser.end_statement()
        })?;
        Ok(block)
    }

    fn statement(&mut self) -> Checked<Statement<'a>> {
        let parse: fn(&mut Self) -> Checked<Statement<'a>> = match self.peek().text {
            "var" => |parser| Ok(Statement::Variable(parser.variable()?.into())),
            "const" => |parser| Ok(Statement::Constant(parser.variable()?.into())),
            "while" => |parser| Ok(Statement::While(parser.expression()?, parser.block()?)),
            "if" => Self::branches,
            "for" => Self::for_loop,
            "match" => Self::matching,
            "return" => |parser| {
                let has_value = !parser.is_at_end() && parser.peek().text != ";";
                has_value.then(|| parser.expression()).transpose().map(Statement::Return)
            },
            "assert" => |parser| {
                parser.expect("(")?;
                parser.list(")", Self::expression).map(Statement::Assert)
            },
            "break" => |_| Ok(Statement::Break),
            "continue" => |_| Ok(Statement::Continue),
            "pass" => |_| Ok(Statement::Pass),
            "breakpoint" => |_| Ok(Statement::Breakpoint),
            _ => return self.assignment(),
        };
        self.next();
        parse(self)
    }

    fn assignment(&mut self) -> Checked<Statement<'a>> {
        self.peek().span.ensure(self.peek().text != "func", "a lambda must be assigned or passed to something")?;
        let target = self.expression()?;
        let Some(sign) = self.peek().text.strip_suffix('=').filter(|_| self.peek().class == Class::Sign) else {
            return Ok(Statement::Expression(target));
        };
        self.next();
        Ok(Statement::Assign(target, binary(sign).map(|(operator, _)| operator), self.expression()?))
    }

    fn branches(&mut self) -> Checked<Statement<'a>> {
        let mut branches = Vec::new();
        while branches.is_empty() || self.eat_clause("elif") {
            branches.push((self.expression()?, self.block()?));
        }
        Ok(Statement::If(branches, if self.eat_clause("else") { self.block()? } else { Vec::new() }))
    }

    fn for_loop(&mut self) -> Checked<Statement<'a>> {
        let name = self.name()?;
        let ty = self.eat(":").then(|| self.type_name()).transpose()?;
        self.expect("in")?;
        Ok(Statement::For(Variable { name, ty, ..Variable::default() }.into(), self.expression()?, self.block()?))
    }

    fn matching(&mut self) -> Checked<Statement<'a>> {
        let subject = self.expression()?;
        self.expect(":")?;
        let mut branches = Vec::new();
        self.suite(&mut |parser| {
            if parser.eat("@") {
                parser.annotation()?;
            } else if !parser.eat("pass") {
                let mut patterns = vec![parser.pattern()?];
                while parser.eat(",") {
                    patterns.push(parser.pattern()?);
                }
                let guard = parser.eat("when").then(|| parser.expression()).transpose()?;
                branches.push(Branch { patterns, guard, body: parser.block()? });
            }
            Ok(())
        })?;
        Ok(Statement::Match(subject, branches))
    }

    fn pattern(&mut self) -> Checked<Pattern<'a>> {
        if self.eat("_") {
            return Ok(Pattern::Any);
        }
        if self.eat("var") {
            return self.name().map(Pattern::Bind);
        }
        let is_array = self.eat("[");
        if !is_array && !self.eat("{") {
            return self.expression().map(Pattern::Value);
        }
        let mut is_open = false;
        let mut entries = Vec::new();
        self.list(if is_array { "]" } else { "}" }, |parser| {
            parser.peek().span.ensure(!is_open, "`..` must be the last part of its pattern")?;
            is_open = parser.eat("..");
            if !is_open {
                let key = (!is_array).then(|| parser.expression()).transpose()?;
                entries.push((key, if is_array || parser.eat(":") { parser.pattern()? } else { Pattern::Any }));
            }
            Ok(())
        })?;
        Ok(Pattern::Container { is_array, is_open, entries })
    }
}
