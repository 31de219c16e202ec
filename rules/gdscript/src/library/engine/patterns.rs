//! Translates the patterns of `RegEx`, which are PCRE2's, for a matcher that takes linear time.
//!
//! Only the syntax that means the same in both is accepted. Anything else is an error, never another pattern.

use std::fmt::Write;

use crate::run::{Error, Outcome, ensure};

const UNSUPPORTED: &str = "the pattern has syntax that is not supported, such as lookaround, a backreference, \
    a possessive quantifier or a flag other than `i` and `s`; use several simpler patterns";
/// In characters and operators, with each repetition written out.
const SIZE_MAX: usize = 10_000;
const TOO_LARGE: &str =
    "the pattern is larger than 10,000 with its repetitions written out; use `+` and check the length";
const NO_PROPERTIES: &str =
    "Unicode properties such as `\\p{L}` are not supported; list the ranges of characters, as in `[A-Za-zÀ-ž]`";
/// In a translation, these never stand for themselves.
const OPERATORS: [char; 7] = ['(', ')', '|', '*', '+', '?', '{'];
const POSIX_CLASSES: &str = "alnum alpha ascii blank cntrl digit graph lower print punct space upper word xdigit";

pub(super) struct Translation {
    /// For a subject that does not end with a line feed.
    pub(super) plain: String,
    /// For a subject with a single line feed at its end, before which `$` matches too.
    pub(super) before_line_feed: String,
    /// Also matches where a match could continue beyond the end of the subject.
    pub(super) partial: String,
    /// It bounds the work for each byte of a subject.
    pub(super) size: usize,
    /// Whether it can match nothing at a place where it could also match something.
    pub(super) can_prefer_empty: bool,
}

struct Translator<'a> {
    rest: &'a str,
    /// The text between the anchors `$`.
    parts: Vec<String>,
    out: String,
    size: usize,
    /// The size before each open group.
    groups: Vec<usize>,
    /// The size of what a quantifier would repeat.
    last_size: usize,
    can_prefer_empty: bool,
}

pub(super) fn translate(pattern: &str) -> Outcome<Translation> {
    let mut it = Translator {
        rest: pattern,
        parts: Vec::new(),
        out: String::new(),
        size: 1,
        groups: Vec::new(),
        last_size: 0,
        can_prefer_empty: false,
    };
    let mut partial = String::new();
    while let Some(c) = it.next() {
        let start = it.out.len();
        let anchors = it.parts.len();
        it.element(c)?;
        if it.parts.len() > anchors {
            partial.push_str(r"\z");
        } else if it.out[start..].starts_with(OPERATORS) {
            partial.push_str(&it.out[start..]);
        } else {
            _ = write!(partial, r"(?:{}|\z)", &it.out[start..]);
        }
        ensure(it.size <= SIZE_MAX, TOO_LARGE)?;
    }
    it.parts.push(it.out);
    Ok(Translation {
        plain: it.parts.join(r"\z"),
        before_line_feed: it.parts.join("(?m:$)"),
        partial,
        size: it.size,
        can_prefer_empty: it.can_prefer_empty,
    })
}

impl<'a> Translator<'a> {
    fn next(&mut self) -> Option<char> {
        let c = self.rest.chars().next()?;
        self.rest = &self.rest[c.len_utf8()..];
        Some(c)
    }

    fn eat(&mut self, prefix: &str) -> bool {
        let Some(rest) = self.rest.strip_prefix(prefix) else { return false };
        self.rest = rest;
        true
    }

    /// Consumes and returns the characters before `end`, if all are allowed.
    fn until(&mut self, is_allowed: fn(char) -> bool, end: &str) -> Option<&'a str> {
        let (taken, rest) = self.rest.split_at(self.rest.find(|c| !is_allowed(c)).unwrap_or(self.rest.len()));
        self.rest = rest.strip_prefix(end)?;
        Some(taken)
    }

    fn literal(&mut self, c: char) {
        // With the flag `i`, the matcher refuses an escaped letter as the bound of a range.
        if c.is_ascii_alphabetic() {
            self.out.push(c);
        } else {
            _ = write!(self.out, "\\x{{{:x}}}", u32::from(c));
        }
    }

    fn element(&mut self, c: char) -> Outcome<()> {
        let mut start = self.size;
        self.size += 1;
        match c {
            '*' | '+' | '?' => {
                self.out.push(c);
                return self.end_quantifier();
            }
            '{' if let Some(bounds) = self.until(|c| c.is_ascii_digit() || c == ',' || c == ' ', "}") => {
                return self.counted(bounds);
            }
            '(' => {
                self.groups.push(start);
                self.group()?;
            }
            ')' => {
                start = self.groups.pop().unwrap_or(start);
                self.out.push(c);
            }
            '|' => {
                self.can_prefer_empty = true;
                self.out.push(c);
            }
            '.' | '^' => self.out.push(c),
            '$' => self.parts.push(std::mem::take(&mut self.out)),
            '[' => self.class()?,
            '\\' if self.eat("Z") => self.parts.push(std::mem::take(&mut self.out)),
            '\\' => self.escape("bBAz")?,
            _ => self.literal(c),
        }
        self.last_size = self.size - start;
        Ok(())
    }

    fn counted(&mut self, bounds: &str) -> Outcome<()> {
        ensure(bounds.starts_with(|c: char| c.is_ascii_digit()) && !bounds.contains(' '), UNSUPPORTED)?;
        let counts = bounds.split(',').filter(|it| !it.is_empty()).map(|it| it.parse().unwrap_or(usize::MAX));
        let count = counts.max().unwrap_or_default();
        self.size = self.size.saturating_add(count.saturating_mul(self.last_size));
        _ = write!(self.out, "{{{bounds}}}");
        self.end_quantifier()
    }

    fn end_quantifier(&mut self) -> Outcome<()> {
        if self.eat("?") {
            self.can_prefer_empty = true;
            self.out.push('?');
        }
        let is_counted = self.rest.strip_prefix('{').is_some_and(|it| it.starts_with(|c: char| c.is_ascii_digit()));
        ensure(!self.rest.starts_with(['*', '+', '?']) && !is_counted, UNSUPPORTED)
    }

    fn group(&mut self) -> Outcome<()> {
        self.out.push('(');
        if !self.eat("?") {
            return ensure(!self.rest.starts_with('*'), UNSUPPORTED);
        }
        let is_flag = |c| matches!(c, 'i' | 's' | '-');
        let opening = if self.eat("<") || self.eat("P<") {
            self.until(|c| c.is_ascii_alphanumeric() || c == '_', ">").map(|name| format!("?<{name}>"))
        } else if let Some(flags) = self.until(is_flag, ")") {
            self.groups.pop();
            Some(format!("?{flags})"))
        } else {
            self.until(is_flag, ":").map(|flags| format!("?{flags}:"))
        };
        ensure(opening.is_some(), UNSUPPORTED)?;
        self.out.extend(opening);
        Ok(())
    }

    /// `assertions` are the letters that are allowed besides those for characters.
    fn escape(&mut self, assertions: &str) -> Outcome<()> {
        match self.next() {
            Some(c) if !c.is_ascii_alphanumeric() => self.literal(c),
            Some('x') => {
                let digits = if self.eat("{") {
                    self.until(|c| c.is_ascii_hexdigit(), "}").unwrap_or_default().to_owned()
                } else {
                    String::from_iter([self.next(), self.next()].into_iter().flatten())
                };
                ensure(digits.chars().all(|c| c.is_ascii_hexdigit()), UNSUPPORTED)?;
                let code = u32::from_str_radix(&digits, 16).ok().and_then(char::from_u32);
                self.literal(code.ok_or(Error::Invalid(UNSUPPORTED))?);
            }
            Some(c) => {
                ensure(!matches!(c, 'p' | 'P'), NO_PROPERTIES)?;
                ensure("dDsSwWafnrt".contains(c) || assertions.contains(c), UNSUPPORTED)?;
                self.out.extend(['\\', c]);
            }
            None => self.out.push('\\'),
        }
        Ok(())
    }

    fn class(&mut self) -> Outcome<()> {
        self.out.push('[');
        if self.eat("^") {
            self.out.push('^');
        }
        let mut is_first = true;
        // After a single character, a hyphen starts a range. Anywhere else it is a character itself.
        let mut can_start_range = false;
        let mut ends_range = false;
        while let Some(c) = self.next() {
            self.size += 1;
            match c {
                ']' if !is_first => {
                    self.out.push(c);
                    break;
                }
                '-' if can_start_range && !self.rest.starts_with(']') => {
                    self.out.push(c);
                    can_start_range = false;
                    ends_range = true;
                    continue;
                }
                '[' if self.eat(":") => {
                    let name = self.until(|c| c.is_ascii_lowercase(), ":]");
                    ensure(name.is_some_and(|name| POSIX_CLASSES.split(' ').any(|it| it == name)), UNSUPPORTED)?;
                    _ = write!(self.out, "[:{}:]", name.unwrap_or_default());
                }
                '\\' => self.escape("")?,
                _ => self.literal(c),
            }
            is_first = false;
            can_start_range = !std::mem::take(&mut ends_range);
        }
        Ok(())
    }
}
