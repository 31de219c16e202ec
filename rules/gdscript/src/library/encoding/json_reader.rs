//! `JSON.parse`. Scripts see Godot's tolerance, its rounding and its error messages, so no library can do this.

use std::borrow::Cow;

use crate::library::numerals::read_float;
use crate::run::{Evaluator, Fault, Outcome, Value};
use crate::types::Kind;

const DEPTH_MAX: usize = 1024;
const BYTES_PER_STEP: usize = 4;
const TOKEN_STEPS: usize = 2;
pub(in crate::library) const TOO_DEEP: &str = "JSON structure is too deep";
pub(in crate::library) const TRAILING_TEXT: &str = "Expected 'EOF'";
const UNTERMINATED: &str = "Unterminated string";
const LONE_LEAD: &str = "Invalid UTF-16 sequence in string, unpaired lead surrogate";
const LONE_TRAIL: &str = "Invalid UTF-16 sequence in string, unpaired trail surrogate";

/// Why a text is not JSON.
#[derive(Clone, Default)]
pub(crate) struct Mistake {
    /// From 0.
    pub(crate) line: usize,
    pub(crate) message: String,
}

pub(crate) fn parse(e: &mut Evaluator<'_>, text: &str) -> Outcome<Result<Value, Mistake>> {
    e.spend(text.len() / BYTES_PER_STEP)?;
    let mut reader = Reader { e, rest: text };
    match reader.document() {
        Ok(value) => Ok(Ok(value)),
        Err(Stop::Fault(fault)) => Err(fault),
        Err(Stop::Mistake(message)) => {
            let line = text[..text.len() - reader.rest.len()].matches('\n').count();
            Ok(Err(Mistake { line, message }))
        }
    }
}

enum Stop {
    Mistake(String),
    Fault(Box<Fault>),
}

impl From<Box<Fault>> for Stop {
    fn from(fault: Box<Fault>) -> Self {
        Self::Fault(fault)
    }
}

type Read<T> = Result<T, Stop>;

fn refuse<T>(message: impl Into<String>) -> Read<T> {
    Err(Stop::Mistake(message.into()))
}

#[derive(PartialEq)]
enum Token<'a> {
    Sign(char),
    Word(&'a str),
    Number(f64),
    Text(Cow<'a, str>),
    End,
}

/// A container whose end has not been read.
struct Open {
    closer: char,
    /// For a dictionary, keys and values in turns.
    values: Vec<Value>,
}

struct Reader<'r, 'e, 'a> {
    e: &'r mut Evaluator<'e>,
    rest: &'a str,
}

/// The length of the number at the start, which is 0 for a sign without digits.
fn number_length(text: &str) -> usize {
    let digits_from = |at: usize| text[at..].bytes().take_while(u8::is_ascii_digit).count();
    let start = usize::from(text.starts_with('-'));
    let mut end = start + digits_from(start);
    let has_point = text[end..].starts_with('.');
    if has_point {
        end += 1 + digits_from(end + 1);
    }
    if end == start + usize::from(has_point) {
        return 0;
    }
    if text[end..].starts_with(['e', 'E']) {
        let exponent = end + 1 + usize::from(text[end + 1..].starts_with(['+', '-']));
        if digits_from(exponent) > 0 {
            return exponent + digits_from(exponent);
        }
    }
    end
}

impl<'a> Reader<'_, '_, 'a> {
    fn document(&mut self) -> Read<Value> {
        if self.rest.is_empty() {
            return refuse("Unknown error getting token");
        }
        let value = self.value()?;
        match self.token() {
            Ok(Token::End) => Ok(value),
            Ok(_) | Err(Stop::Mistake(_)) => refuse(TRAILING_TEXT),
            Err(fault) => Err(fault),
        }
    }

    /// It keeps its own stack, because Godot's limit of depth is beyond that of the native one.
    fn value(&mut self) -> Read<Value> {
        let mut open = Vec::new();
        let mut token = self.token()?;
        loop {
            let mut finished = None;
            match token {
                _ if open.len() > DEPTH_MAX => return refuse(TOO_DEEP),
                Token::Sign('[') => open.push(Open { closer: ']', values: Vec::new() }),
                Token::Sign('{') => open.push(Open { closer: '}', values: Vec::new() }),
                other => finished = Some(self.single(other)?),
            }
            token = loop {
                let Some(mut inner) = open.pop() else { return Ok(finished.unwrap_or_default()) };
                inner.values.extend(finished);
                if let Some(token) = self.next_item(&mut inner)? {
                    open.push(inner);
                    break token;
                }
                finished = Some(if inner.closer == ']' {
                    self.e.list(Kind::Array.into(), inner.values)?
                } else {
                    self.e.map(Kind::Dictionary.into(), inner.values.as_chunks().0)?
                });
            };
        }
    }

    fn single(&mut self, token: Token<'_>) -> Read<Value> {
        match token {
            Token::Number(number) => Ok(Value::Float(number)),
            Token::Text(text) => Ok(self.e.string(&text)?),
            Token::Word("true") => Ok(Value::Bool(true)),
            Token::Word("false") => Ok(Value::Bool(false)),
            Token::Word("null") => Ok(Value::Null),
            Token::Word(word) => refuse(format!("Expected 'true', 'false', or 'null', got '{word}'")),
            Token::Sign(sign) => refuse(format!("Expected value, got ''{sign}''")),
            Token::End => refuse("Expected value, got 'EOF'"),
        }
    }

    /// The first token of the next value, or `None` at the container's end. A comma may precede that end.
    fn next_item(&mut self, open: &mut Open) -> Read<Option<Token<'a>>> {
        let is_array = open.closer == ']';
        let mut token = self.token_within(open)?;
        if !open.values.is_empty() && token != Token::Sign(open.closer) {
            if token != Token::Sign(',') {
                return refuse(if is_array { "Expected ','" } else { "Expected '}' or ','" });
            }
            token = self.token_within(open)?;
        }
        match token {
            Token::Sign(sign) if sign == open.closer => Ok(None),
            _ if is_array => Ok(Some(token)),
            Token::Text(key) => {
                open.values.push(self.e.string(&key)?);
                if self.token()? == Token::Sign(':') {
                    self.token_within(open).map(Some)
                } else {
                    refuse("Expected ':'")
                }
            }
            _ => refuse("Expected key"),
        }
    }

    fn token_within(&mut self, open: &Open) -> Read<Token<'a>> {
        if self.rest.is_empty() { refuse(format!("Expected '{}'", open.closer)) } else { self.token() }
    }

    fn take(&mut self, length: usize) -> &'a str {
        let (taken, rest) = self.rest.split_at(length);
        self.rest = rest;
        taken
    }

    fn take_while(&mut self, test: impl Fn(&u8) -> bool) -> &'a str {
        self.take(self.rest.bytes().take_while(test).count())
    }

    fn token(&mut self) -> Read<Token<'a>> {
        self.e.spend(TOKEN_STEPS)?;
        self.take_while(|byte| *byte <= b' ');
        match self.rest.as_bytes().first() {
            None => Ok(Token::End),
            Some(sign @ (b'{' | b'}' | b'[' | b']' | b':' | b',')) => {
                self.take(1);
                Ok(Token::Sign((*sign).into()))
            }
            Some(b'"') => self.string().map(Token::Text),
            Some(b'-' | b'0'..=b'9') => Ok(Token::Number(read_float(self.take(number_length(self.rest))))),
            Some(b'a'..=b'z' | b'A'..=b'Z') => Ok(Token::Word(self.take_while(u8::is_ascii_alphabetic))),
            Some(_) => refuse("Unexpected character"),
        }
    }

    fn string(&mut self) -> Read<Cow<'a, str>> {
        let is_plain = |byte: &u8| !matches!(byte, b'"' | b'\\');
        self.take(1);
        let mut text = Cow::Borrowed(self.take_while(is_plain));
        while !self.rest.is_empty() {
            if self.take(1) == "\"" {
                return Ok(text);
            }
            self.e.spend(1)?;
            text.to_mut().push(self.escape()?);
            *text.to_mut() += self.take_while(is_plain);
        }
        refuse(UNTERMINATED)
    }

    fn escape(&mut self) -> Read<char> {
        let meaning = match self.rest.chars().next() {
            None => return refuse(UNTERMINATED),
            Some('u') => return self.unicode_escape(),
            Some(same @ ('"' | '\\' | '/')) => same,
            Some('b') => '\u{8}',
            Some('f') => '\u{c}',
            Some('n') => '\n',
            Some('r') => '\r',
            Some('t') => '\t',
            Some(_) => return refuse("Invalid escape sequence"),
        };
        self.take(1);
        Ok(meaning)
    }

    fn unicode_escape(&mut self) -> Read<char> {
        let mut units = vec![self.unit("u".len())?];
        let is_lead = (0xd800..0xdc00).contains(&units[0]);
        if is_lead && self.rest.starts_with("\\u") {
            units.push(self.unit("\\u".len())?);
        }
        match char::decode_utf16(units).next() {
            // Godot's strings cannot hold a zero.
            Some(Ok('\0')) => Ok(char::REPLACEMENT_CHARACTER),
            Some(Ok(c)) => Ok(c),
            Some(Err(_)) | None => refuse(if is_lead { LONE_LEAD } else { LONE_TRAIL }),
        }
    }

    /// The four hexadecimal digits after a prefix.
    fn unit(&mut self, prefix_bytes: usize) -> Read<u16> {
        self.take(prefix_bytes);
        let mut unit = 0;
        for _ in 0..4 {
            let Some(c) = self.rest.chars().next() else { return refuse(UNTERMINATED) };
            let Some(digit) = c.to_digit(16) else { return refuse("Malformed hex constant in string") };
            unit = unit << 4 | digit as u16;
            self.take(1);
        }
        Ok(unit)
    }
}
