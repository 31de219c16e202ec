//! Splits a file into tokens. Indentation is left to the parser, because a lambda can start a block within brackets.

use crate::diagnostic::{Checked, Problem};
use crate::source::Span;

const KEYWORDS: &[&str] = &[
    "_",
    "and",
    "as",
    "assert",
    "await",
    "break",
    "breakpoint",
    "class",
    "class_name",
    "const",
    "continue",
    "elif",
    "else",
    "enum",
    "extends",
    "false",
    "for",
    "func",
    "if",
    "in",
    "is",
    "namespace",
    "not",
    "null",
    "or",
    "pass",
    "return",
    "self",
    "signal",
    "static",
    "super",
    "trait",
    "true",
    "var",
    "while",
    "yield",
];
/// The longest first.
const OPERATORS: &[&str] = &[
    "**=", "<<=", ">>=", "...", "**", "<<", ">>", "==", "!=", "<=", ">=", "&&", "||", "+=", "-=", "*=", "/=", "%=",
    "&=", "|=", "^=", "->", "..",
];

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Class {
    Name,
    Keyword,
    Number,
    String,
    Sign,
    End,
}

#[derive(Clone, Copy)]
pub(super) struct Token<'a> {
    pub(super) class: Class,
    pub(super) text: &'a str,
    pub(super) span: Span,
    /// Only the first token of a line has one.
    pub(super) indent: Option<&'a str>,
}

/// The tokens, with the number of enclosing indentations at the start of each line.
pub(crate) fn outline(source: &str) -> Checked<String> {
    let mut outline = String::new();
    let mut widths = Vec::new();
    for token in tokens(0, source)?.iter().filter(|token| token.class != Class::End) {
        if let Some(width) = token.indent.map(str::len) {
            widths.truncate(widths.partition_point(|outer| *outer < width));
            widths.push(width);
            outline += &format!("\n{}", widths.len());
        }
        outline.extend([" ", token.text]);
    }
    Ok(outline)
}

/// Each name with the token before it. A file with a mistake has none.
pub(crate) fn names(source: &str) -> Vec<(&str, &str)> {
    let tokens = tokens(0, source).unwrap_or_default();
    let pairs = tokens.array_windows().filter(|[_, token]| token.class == Class::Name);
    pairs.map(|[previous, name]| (previous.text, name.text)).collect()
}

pub(super) fn tokens(file: u32, source: &str) -> Checked<Vec<Token<'_>>> {
    let mut tokens: Vec<Token<'_>> = Vec::new();
    let mut span = Span { file, line: 1, start: 0, end: 0 };
    let mut line_start = Some(0);
    let mut continues = false;
    while let Some(first) = source[span.start as usize..].chars().next() {
        let at = span.start as usize;
        let rest = &source[at..];
        span.end = span.start + first.len_utf8() as u32;
        let length = match first {
            ' ' | '\t' => 1,
            '#' => rest.find('\n').map_or(rest.len(), |end| end + usize::from(continues)),
            '\\' if rest[1..].starts_with('\n') => {
                continues = true;
                2
            }
            '\n' => {
                line_start = Some(at + 1);
                continues = false;
                1
            }
            _ => {
                let (class, length) = scan(rest, first, span)?;
                let indent = line_start.take().map(|start| &source[start..at]);
                span.end = span.start + length as u32;
                tokens.push(Token { class, text: &rest[..length], span, indent });
                continues = false;
                length
            }
        };
        span.line += rest.as_bytes()[..length].iter().filter(|byte| **byte == b'\n').count() as u32;
        span.start += length as u32;
    }
    let span = tokens.last().map_or(Span { file, line: 1, start: 0, end: 0 }, |last| last.span);
    tokens.push(Token { class: Class::End, text: "", span, indent: Some("") });
    Ok(tokens)
}

fn is_word(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

fn scan(rest: &str, first: char, span: Span) -> Checked<(Class, usize)> {
    let quoted = rest.strip_prefix(['r', '&']).unwrap_or(rest);
    if quoted.starts_with(['"', '\'']) {
        let quote = quote_of(quoted).as_bytes();
        let mut at = rest.len() - quoted.len() + quote.len();
        while at < rest.len() {
            if rest.as_bytes()[at..].starts_with(quote) {
                return Ok((Class::String, at + quote.len()));
            }
            at += 1 + usize::from(rest.as_bytes()[at] == b'\\');
        }
        return span.refuse(Problem::Invalid("this string has no closing quote"));
    }
    if rest.strip_prefix('.').unwrap_or(rest).starts_with(|c: char| c.is_ascii_digit()) {
        let is_hex = rest.starts_with("0x") || rest.starts_with("0X");
        let is_part = |(at, c): &(usize, char)| {
            is_word(*c) || *c == '.' || matches!(c, '+' | '-') && !is_hex && rest[..*at].ends_with(['e', 'E'])
        };
        return Ok((Class::Number, rest.char_indices().find(|it| !is_part(it)).map_or(rest.len(), |(at, _)| at)));
    }
    if is_word(first) {
        let word = &rest[..rest.find(|c| !is_word(c)).unwrap_or(rest.len())];
        return Ok((if KEYWORDS.binary_search(&word).is_ok() { Class::Keyword } else { Class::Name }, word.len()));
    }
    span.ensure(first.is_ascii_punctuation(), "this character is only allowed in strings and comments")?;
    Ok((Class::Sign, OPERATORS.iter().find(|sign| rest.starts_with(**sign)).map_or(1, |sign| sign.len())))
}

fn quote_of(quoted: &str) -> &str {
    &quoted[..if quoted.starts_with("\"\"\"") || quoted.starts_with("'''") { 3 } else { 1 }]
}

/// The value of a string token.
pub(super) fn unquote(token: Token<'_>) -> Checked<String> {
    let quoted = token.text.trim_start_matches(['r', '&']);
    let inner = &quoted[quote_of(quoted).len()..quoted.len() - quote_of(quoted).len()];
    let text = if token.text.starts_with('r') { Some(inner.to_owned()) } else { unescape(inner) };
    text.map_or_else(|| token.span.advise(Problem::Invalid("invalid escape"), "write a backslash as `\\\\`"), Ok)
}

/// It works in UTF-16, because two escapes can form a surrogate pair.
fn unescape(text: &str) -> Option<String> {
    let mut units = Vec::new();
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        let code = match (c == '\\').then(|| chars.next()).flatten() {
            None => c.into(),
            Some('\n') => continue,
            Some(same @ ('\\' | '"' | '\'')) => same.into(),
            Some(width @ ('u' | 'U')) => (0..if width == 'u' { 4 } else { 6 })
                .try_fold(0, |code, _| Some(code * 16 + chars.next()?.to_digit(16)?))
                .filter(|code| *code != 0)?,
            Some(control) => 7 + "abtnvfr".find(control)? as u32,
        };
        match u16::try_from(code) {
            Ok(unit) => units.push(unit),
            Err(_) => units.extend_from_slice(char::from_u32(code)?.encode_utf16(&mut [0; 2])),
        }
    }
    String::from_utf16(&units).ok()
}
