//! Godot's text syntax for values, as resource files and `str_to_var` have it.
//!
//! The reader knows no types. `Vector2(1, 2)` is a name with arguments, so a part of a file that only clients use can
//! have any type of the engine.

use std::borrow::Cow;

use crate::library::numerals::read_float;
use crate::limits::VALUE_NESTING_MAX;

const CONFLICT_MARKERS: [&str; 4] = ["<<<<<<<", "=======", ">>>>>>>", "|||||||"];
const SHOWN_CHARS_MAX: usize = 40;

#[derive(Debug)]
pub(super) enum Literal<'a> {
    Null,
    Bool(bool),
    Int(i64),
    Float(f64),
    String(Cow<'a, str>),
    StringName(Cow<'a, str>),
    /// The digits after a `#`.
    HexColor(&'a str),
    Array(Vec<Self>),
    /// Keys and values in turns.
    Dictionary(Vec<Self>),
    /// The name of a type.
    Name(&'a str),
    Construct(Box<Construct<'a>>),
}

/// Such as `Color(1, 0, 0, 1)` or `Array[int]([1])`.
#[derive(Debug)]
pub(super) struct Construct<'a> {
    pub(super) name: &'a str,
    /// The types in brackets.
    pub(super) parameters: Vec<Literal<'a>>,
    pub(super) arguments: Vec<Literal<'a>>,
}

impl Literal<'_> {
    /// Old files have numbers as ids.
    pub(super) fn as_id(&self) -> Option<Cow<'_, str>> {
        match self {
            Self::String(text) => Some(Cow::Borrowed(text)),
            Self::Int(number) => Some(number.to_string().into()),
            _ => None,
        }
    }
}

#[derive(Debug)]
pub(super) struct SyntaxError {
    pub(super) line: u32,
    pub(super) problem: String,
}

pub(super) type Parsed<T> = Result<T, SyntaxError>;

/// Cuts a part of a file for a message.
pub(super) fn excerpt(text: &str) -> String {
    text.chars().take(SHOWN_CHARS_MAX).flat_map(char::escape_debug).collect::<String>().replace("\\\"", "\"")
}

pub(super) struct Reader<'a> {
    rest: &'a str,
    pub(super) line: u32,
}

impl<'a> Reader<'a> {
    pub(super) fn new(text: &'a str) -> Self {
        Self { rest: text, line: 1 }
    }

    pub(super) fn fail<T>(&self, problem: impl Into<String>) -> Parsed<T> {
        Err(SyntaxError { line: self.line, problem: problem.into() })
    }

    pub(super) fn expected<T>(&self, what: &str) -> Parsed<T> {
        if self.is_at_conflict() {
            return self.fail("the file has the markers of a merge conflict; resolve it");
        }
        match self.rest.lines().next() {
            Some(found) => self.fail(format!("expected {what}, found `{}`", excerpt(found))),
            None => self.fail(format!("expected {what}, but the file ends")),
        }
    }

    pub(super) fn is_at_conflict(&self) -> bool {
        CONFLICT_MARKERS.iter().any(|marker| self.rest.starts_with(marker))
    }

    /// Skips spaces and comments, and returns the next byte.
    pub(super) fn peek(&mut self) -> Option<u8> {
        loop {
            match *self.rest.as_bytes().first()? {
                b';' => _ = self.take_while(|byte| byte != b'\n'),
                byte @ 1..=b' ' => {
                    self.line += u32::from(byte == b'\n');
                    self.rest = &self.rest[1..];
                }
                byte => return Some(byte),
            }
        }
    }

    /// `is_part` must give one answer for all bytes above ASCII.
    pub(super) fn take_while(&mut self, is_part: impl Fn(u8) -> bool) -> &'a str {
        let (taken, rest) = self.rest.split_at(self.rest.bytes().take_while(|byte| is_part(*byte)).count());
        self.rest = rest;
        taken
    }

    pub(super) fn accept(&mut self, token: u8) -> bool {
        let is_next = self.peek() == Some(token);
        if is_next {
            self.rest = &self.rest[1..];
        }
        is_next
    }

    pub(super) fn expect(&mut self, token: u8) -> Parsed<()> {
        if self.accept(token) { Ok(()) } else { self.expected(&format!("`{}`", char::from(token))) }
    }

    pub(super) fn word(&mut self, what: &str) -> Parsed<&'a str> {
        if !self.peek().is_some_and(|byte| byte.is_ascii_alphabetic() || byte == b'_') {
            return self.expected(what);
        }
        Ok(self.take_while(|byte| byte.is_ascii_alphanumeric() || byte == b'_'))
    }

    pub(super) fn value(&mut self) -> Parsed<Literal<'a>> {
        let start = Self { rest: self.rest, line: self.line };
        match self.nested(0)? {
            Literal::Name(_) => start.skipped().expected("a value"),
            value => Ok(value),
        }
    }

    fn skipped(mut self) -> Self {
        self.peek();
        self
    }

    fn nested(&mut self, depth: u32) -> Parsed<Literal<'a>> {
        if depth > VALUE_NESTING_MAX {
            return self.fail(format!("the value is nested more than {VALUE_NESTING_MAX} levels deep"));
        }
        match self.peek() {
            Some(b'"') => self.string().map(Literal::String),
            Some(b'-' | b'0'..=b'9') => self.number(),
            _ if self.accept(b'&') || self.accept(b'@') => self.string().map(Literal::StringName),
            _ if self.accept(b'#') => Ok(Literal::HexColor(self.take_while(|byte| byte.is_ascii_hexdigit()))),
            _ if self.accept(b'[') => self.list(b']', depth, |_| false).map(Literal::Array),
            _ if self.accept(b'{') => self.list(b'}', depth, |at| at % 2 == 0).map(Literal::Dictionary),
            _ => self.named(depth),
        }
    }

    /// Reads up to `end`. `is_key` says whether a colon follows the value at an index.
    fn list(&mut self, end: u8, depth: u32, is_key: fn(usize) -> bool) -> Parsed<Vec<Literal<'a>>> {
        let mut values = Vec::new();
        while !self.accept(end) {
            if is_key(values.len()) {
                values.push(self.nested(depth + 1)?);
                self.expect(b':')?;
            }
            values.push(self.nested(depth + 1)?);
            if !self.accept(b',') && self.peek() != Some(end) {
                return self.expected(&format!("`,` or `{}`", char::from(end)));
            }
        }
        Ok(values)
    }

    fn named(&mut self, depth: u32) -> Parsed<Literal<'a>> {
        let name = match self.word("a value")? {
            "null" | "nil" => return Ok(Literal::Null),
            "true" => return Ok(Literal::Bool(true)),
            "false" => return Ok(Literal::Bool(false)),
            "inf" => return Ok(Literal::Float(f64::INFINITY)),
            "inf_neg" => return Ok(Literal::Float(f64::NEG_INFINITY)),
            "nan" => return Ok(Literal::Float(f64::NAN)),
            name => name,
        };
        let is_generic = matches!(name, "Array" | "Dictionary") && self.accept(b'[');
        let parameters = if is_generic { self.list(b']', depth, |_| false)? } else { Vec::new() };
        if !is_generic && self.peek() != Some(b'(') {
            return Ok(Literal::Name(name));
        }
        self.expect(b'(')?;
        // An object has its class, and then its properties.
        let is_key: fn(usize) -> bool = if name == "Object" { |at| at % 2 == 1 } else { |_| false };
        let arguments = self.list(b')', depth, is_key)?;
        Ok(Literal::Construct(Box::new(Construct { name, parameters, arguments })))
    }

    fn skip_one_of(&mut self, chars: &[char]) -> bool {
        let Some(rest) = self.rest.strip_prefix(chars) else { return false };
        self.rest = rest;
        true
    }

    fn digits(&mut self) -> &'a str {
        self.take_while(|byte| byte.is_ascii_digit())
    }

    fn number(&mut self) -> Parsed<Literal<'a>> {
        let start = self.rest;
        if let Some(rest) = start.strip_prefix("-inf") {
            self.rest = rest;
            return Ok(Literal::Float(f64::NEG_INFINITY));
        }
        self.skip_one_of(&['-']);
        if self.digits().is_empty() {
            return self.expected("a digit");
        }
        let has_fraction = self.skip_one_of(&['.']);
        self.digits();
        let has_exponent = self.skip_one_of(&['e', 'E']);
        if has_exponent {
            self.skip_one_of(&['-', '+']);
            self.digits();
        }
        let text = &start[..start.len() - self.rest.len()];
        if has_fraction || has_exponent {
            return Ok(Literal::Float(read_float(text)));
        }
        text.parse().map(Literal::Int).or_else(|_| self.fail(format!("{} does not fit into an integer", excerpt(text))))
    }

    pub(super) fn string(&mut self) -> Parsed<Cow<'a, str>> {
        self.expect(b'"')?;
        let first_line = self.line;
        let mut text = Cow::Borrowed("");
        loop {
            let plain = self.take_while(|byte| !matches!(byte, b'"' | b'\\' | b'\n'));
            if text.is_empty() {
                text = plain.into();
            } else {
                text.to_mut().push_str(plain);
            }
            let next = match self.next_char() {
                Some('"') => return Ok(text),
                Some('\\') => self.escape()?,
                other => other,
            };
            let Some(next) = next else {
                return Err(SyntaxError { line: first_line, problem: "the string has no closing quote".into() });
            };
            // Godot itself would load a conflict within a long text.
            if next == '\n' && self.rest.starts_with("<<<<<<< ") {
                return self.expected("text");
            }
            text.to_mut().push(next);
        }
    }

    fn next_char(&mut self) -> Option<char> {
        let next = self.rest.chars().next()?;
        self.rest = &self.rest[next.len_utf8()..];
        self.line += u32::from(next == '\n');
        Some(next)
    }

    fn escape(&mut self) -> Parsed<Option<char>> {
        let code = match self.next_char() {
            Some('b') => return Ok(Some('\u{8}')),
            Some('t') => return Ok(Some('\t')),
            Some('n') => return Ok(Some('\n')),
            Some('f') => return Ok(Some('\u{c}')),
            Some('r') => return Ok(Some('\r')),
            Some('U') => char::from_u32(self.hexadecimal(6)?),
            Some('u') => self.utf16()?,
            other => return Ok(other),
        };
        if code.is_none_or(|code| code == '\0') { self.fail("the escape is not a character") } else { Ok(code) }
    }

    fn utf16(&mut self) -> Parsed<Option<char>> {
        let first = self.hexadecimal(4)?;
        let (None, Some(rest)) = (char::from_u32(first), self.rest.strip_prefix("\\u")) else {
            return Ok(char::from_u32(first));
        };
        self.rest = rest;
        let pair = [first as u16, self.hexadecimal(4)? as u16];
        Ok(char::decode_utf16(pair).next().and_then(Result::ok))
    }

    fn hexadecimal(&mut self, count: usize) -> Parsed<u32> {
        let digits = self.rest.get(..count).filter(|digits| digits.bytes().all(|byte| byte.is_ascii_hexdigit()));
        let Some(number) = digits.and_then(|digits| u32::from_str_radix(digits, 16).ok()) else {
            return self.expected(&format!("{count} hexadecimal digits"));
        };
        self.rest = &self.rest[count..];
        Ok(number)
    }
}
