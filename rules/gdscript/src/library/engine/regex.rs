//! `RegEx` and `RegExMatch`. A search is charged for its worst case, which is linear in the length of the subject.
//! Each further match is charged only for the part that it can read.

use std::ops::Range;
use std::sync::{Arc, OnceLock};

use regex_lite::{Captures, Regex};

use super::EngineClass;
use super::patterns::translate;
use crate::library::{Arguments, boolean, int};
use crate::run::{Error, Evaluator, Outcome, State, Value, ensure, mismatch};
use crate::types::{Kind, Packed, Plain, Type};

const GROUPS_MAX: usize = 64;
/// For each unit of a pattern's size.
const COMPILE_STEPS: usize = 20;
const COMPILE_BYTES: usize = 128;
/// The matcher keeps the places of all groups in each of its states.
const GROUP_BYTES: usize = 64;
const GROUPS_PER_STEP: usize = 8;
/// For finding the class of its matches, and starting the matcher.
const SEARCH_STEPS: usize = 16;
/// The first guess of how much of the subject the next match reads.
const WINDOW_BYTES: usize = 16;
/// A guess is tested only if the rest of the subject is so many times longer.
const WINDOWS_MIN: usize = 8;
const FAILED: i64 = 1;

pub(super) const CLASS: EngineClass = EngineClass {
    name: "RegEx",
    base: "RefCounted",
    is_singleton: false,
    declarations: "\
static func create_from_string(pattern: String, show_error: bool = true) -> RegEx:
\tvar regex := RegEx.new()
\tregex.compile(pattern, show_error)
\treturn regex",
    methods: &[
        ("compile(pattern: String, show_error: bool = true) -> int", compile),
        ("clear() -> void", |e, a| {
            e.state_mut::<Expression>(a.this)?.compiled = None;
            Ok(Value::Null)
        }),
        ("is_valid() -> bool", |e, a| boolean(e.state::<Expression>(a.this)?.compiled.is_some())),
        ("get_pattern() -> String", |e, a| e.string(&e.state::<Expression>(a.this)?.pattern)),
        ("get_group_count() -> int", |e, a| int(compiled(e, a.this)?.plain.captures_len() as i64 - 1)),
        ("get_names() -> PackedStringArray", |e, a| {
            let compiled = compiled(e, a.this)?;
            strings(e, compiled.names.iter().map(|(name, _)| name.as_str()))
        }),
        ("search(subject: String, offset: int = 0, end: int = -1) -> RegExMatch", |e, a| {
            Ok(search(e, a, 1)?.pop().unwrap_or_default())
        }),
        ("search_all(subject: String, offset: int = 0, end: int = -1) -> Array[RegExMatch]", |e, a| {
            let class = match_class(e)?;
            search(e, a, usize::MAX).and_then(|all| e.list(Type::array_of(Plain::Class(class)), all))
        }),
        (
            "sub(subject: String, replacement: String, all: bool = false, offset: int = 0, end: int = -1) -> String",
            substitute,
        ),
    ],
};

pub(super) const MATCH_CLASS: EngineClass = EngineClass {
    name: "RegExMatch",
    base: "RefCounted",
    is_singleton: false,
    declarations: "\
var subject: String: get = get_subject
var names: Dictionary: get = get_names
var strings: PackedStringArray: get = get_strings",
    methods: &[
        ("get_subject() -> String", |e, a| e.string(&e.state::<Match>(a.this)?.subject)),
        ("get_group_count() -> int", |e, a| int(e.state::<Match>(a.this)?.groups.len().saturating_sub(1) as i64)),
        ("get_names() -> Dictionary", |e, a| {
            let found = e.state::<Match>(a.this)?;
            let mut entries = Vec::new();
            for (name, group) in found.names.iter().filter(|(_, group)| found.groups[*group].is_some()) {
                entries.push([e.string(name)?, Value::Int(*group as i64)]);
            }
            e.map(Kind::Dictionary.into(), &entries)
        }),
        ("get_strings() -> PackedStringArray", |e, a| {
            let found = e.state::<Match>(a.this)?;
            strings(e, found.groups.iter().map(|group| &found.subject[group.clone().unwrap_or_default()]))
        }),
        ("get_string(name: Variant = 0) -> String", |e, a| {
            let (subject, bytes) = group(e, a)?;
            e.string(&subject[bytes.unwrap_or_default()])
        }),
        ("get_start(name: Variant = 0) -> int", |e, a| position(e, a, |bytes| bytes.start)),
        ("get_end(name: Variant = 0) -> int", |e, a| position(e, a, |bytes| bytes.end)),
    ],
};

/// Each name with the number of its group, in the order of the names.
type Names = Arc<[(String, usize)]>;

struct Compiled {
    plain: Regex,
    /// Only for a pattern with `$`.
    before_line_feed: Option<Regex>,
    /// See [`Translation::partial`](super::patterns::Translation::partial).
    partial_pattern: String,
    /// Few searches need it.
    partial: OnceLock<Option<Regex>>,
    names: Names,
    size: usize,
    steps_per_byte: usize,
    can_prefer_empty: bool,
}

#[derive(Clone, Default)]
struct Expression {
    pattern: Arc<str>,
    compiled: Option<Arc<Compiled>>,
}

impl State for Expression {
    const FROZEN: &'static str = "all handlers share this RegEx; compile it where it is made, or make a new one";

    fn size_bytes(&self) -> usize {
        0
    }
}

#[derive(Clone, Default)]
struct Match {
    subject: Arc<str>,
    names: Names,
    /// In bytes. The first is the whole match.
    groups: Vec<Option<Range<usize>>>,
}

impl State for Match {
    const FROZEN: &'static str = "a RegExMatch cannot be changed";

    fn size_bytes(&self) -> usize {
        self.groups.len() * GROUP_BYTES
    }
}

fn strings<'t>(e: &mut Evaluator<'_>, texts: impl Iterator<Item = &'t str>) -> Outcome {
    let items = texts.map(|text| e.string(text)).collect::<Outcome<_>>()?;
    e.list(Kind::Packed(Packed::String).into(), items)
}

fn compile(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let pattern = e.text(a.get(0))?;
    e.spend(pattern.len())?;
    let translation = translate(&pattern)?;
    e.spend(translation.size * COMPILE_STEPS)?;
    let Ok(plain) = Regex::new(&translation.plain) else {
        ensure(!a.flag(1, true), "the pattern is not a valid regular expression")?;
        *e.state_mut(a.this)? = Expression { pattern, compiled: None };
        return int(FAILED);
    };
    let groups = plain.captures_len();
    ensure(
        groups <= GROUPS_MAX + 1,
        "the pattern has more than 64 groups; write `(?:` for those that you do not read",
    )?;
    e.reserve(translation.size, COMPILE_BYTES + groups * GROUP_BYTES)?;
    let has_end = translation.before_line_feed != translation.plain;
    let names = plain.capture_names().enumerate().filter_map(|(group, name)| Some((name?.to_owned(), group)));
    let mut names = Vec::from_iter(names);
    names.sort();
    let compiled = Compiled {
        before_line_feed: if has_end { Regex::new(&translation.before_line_feed).ok() } else { None },
        plain,
        partial_pattern: translation.partial,
        partial: OnceLock::new(),
        names: names.into(),
        size: translation.size,
        steps_per_byte: translation.size * (1 + groups / GROUPS_PER_STEP),
        can_prefer_empty: translation.can_prefer_empty,
    };
    *e.state_mut(a.this)? = Expression { pattern, compiled: Some(compiled.into()) };
    int(0)
}

fn compiled(e: &Evaluator<'_>, object: Value) -> Outcome<Arc<Compiled>> {
    e.state::<Expression>(object)?
        .compiled
        .clone()
        .ok_or_else(|| Error::Invalid("the RegEx has no valid pattern").into())
}

/// The successive matches in a part of a subject.
struct Search<'t> {
    compiled: &'t Compiled,
    regex: &'t Regex,
    /// The subject, up to the given end.
    text: &'t str,
    /// `None` past the end.
    next: Option<usize>,
    has_matched: bool,
    /// Each search that uses the partial pattern pays for compiling it, so that no price depends on an earlier call.
    has_paid_for_partial: bool,
}

fn byte_of(text: &str, chars: i64) -> Option<usize> {
    text.char_indices().map(|(at, _)| at).chain([text.len()]).nth(usize::try_from(chars).ok()?)
}

impl<'t> Search<'t> {
    fn new(compiled: &'t Compiled, subject: &'t str, offset: i64, end: i64) -> Outcome<Self> {
        ensure(offset >= 0, "the offset of a search cannot be negative")?;
        let text = &subject[..byte_of(subject, end).unwrap_or(subject.len())];
        let regex = match (&compiled.before_line_feed, text.strip_suffix('\n')) {
            (Some(regex), Some(line)) => {
                let problem = "`$` is not supported for several lines that end with a line feed; write `\\z`";
                ensure(!line.contains('\n'), problem)?;
                regex
            }
            _ => &compiled.plain,
        };
        Ok(Self { compiled, regex, text, next: byte_of(text, offset), has_matched: false, has_paid_for_partial: false })
    }

    /// The most bytes that the matcher reads from `start` on.
    ///
    /// It can read far beyond a match, as `a.*z|b` does. In a window of the subject, the partial pattern matches up to
    /// the end if the matcher would still be undecided there.
    fn reach(&mut self, e: &mut Evaluator<'_>, start: usize) -> Outcome<usize> {
        let compiled = self.compiled;
        let rest = self.text.len() - start;
        let mut window = WINDOW_BYTES;
        while self.has_matched && window * WINDOWS_MIN <= rest {
            if !std::mem::replace(&mut self.has_paid_for_partial, true) {
                e.spend(compiled.size * COMPILE_STEPS)?;
            }
            let Some(partial) = compiled.partial.get_or_init(|| Regex::new(&compiled.partial_pattern).ok()) else {
                break;
            };
            e.spend(window.saturating_mul(compiled.steps_per_byte))?;
            let end = self.text.ceil_char_boundary(start + window);
            if partial.find_at(&self.text[..end], start).is_some_and(|found| found.end() < end) {
                return Ok(window);
            }
            window *= 2;
        }
        Ok(rest)
    }

    fn find(&mut self, e: &mut Evaluator<'_>) -> Outcome<Option<(Range<usize>, Captures<'t>)>> {
        let Some(start) = self.next else { return Ok(None) };
        let reach = self.reach(e, start)?;
        e.spend((reach + 1).saturating_mul(self.compiled.steps_per_byte))?;
        let Some(captures) = self.regex.captures_at(self.text, start) else { return Ok(None) };
        self.has_matched = true;
        let whole = captures.get(0).map(|it| it.range()).unwrap_or_default();
        self.next = if whole.is_empty() {
            self.text[whole.end..].chars().next().map(|c| whole.end + c.len_utf8())
        } else {
            Some(whole.end)
        };
        Ok(Some((whole, captures)))
    }
}

fn match_class(e: &Evaluator<'_>) -> Outcome<crate::ClassId> {
    e.program.engine_class(MATCH_CLASS.name).ok_or_else(|| Error::Invalid("a script hides the class RegExMatch").into())
}

fn search(e: &mut Evaluator<'_>, a: Arguments<'_>, count_max: usize) -> Outcome<Vec<Value>> {
    e.spend(SEARCH_STEPS)?;
    let class = match_class(e)?;
    let compiled = compiled(e, a.this)?;
    let subject = e.text(a.get(0))?;
    let mut search = Search::new(&compiled, &subject, a.int(1), a.int(2))?;
    let mut matches = Vec::new();
    while matches.len() < count_max
        && let Some((_, captures)) = search.find(e)?
    {
        let groups = Vec::from_iter(captures.iter().map(|group| Some(group?.range())));
        e.reserve(groups.len(), GROUP_BYTES)?;
        let object = e.instantiate(class, &[])?;
        *e.state_mut(object)? = Match { subject: subject.clone(), names: compiled.names.clone(), groups };
        matches.push(object);
    }
    Ok(matches)
}

fn substitute(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let compiled = compiled(e, a.this)?;
    let [subject, replacement] = [e.text(a.get(0))?, e.text(a.get(1))?];
    let replaces_all = a.flag(2, false);
    let mut search = Search::new(&compiled, &subject, a.int(3), a.int(4))?;
    ensure(search.next.is_some(), "the offset is past the end of the subject")?;
    let mut out = String::new();
    let mut copied = 0;
    while let Some((whole, captures)) = search.find(e)? {
        // Godot would now look for a longer match at the same place.
        let is_ambiguous = replaces_all && compiled.can_prefer_empty && whole.is_empty() && search.next.is_some();
        ensure(
            !is_ambiguous,
            "replacing all empty matches of a pattern with `|` or a lazy quantifier is not supported",
        )?;
        e.append(&mut out, &subject[copied..whole.start])?;
        expand(e, &mut out, &replacement, &captures, &compiled.names)?;
        copied = whole.end;
        if !replaces_all {
            break;
        }
    }
    e.append(&mut out, &subject[copied..])?;
    e.string(&out)
}

/// Appends a replacement, in which `$1`, `$name` and `${name}` are groups, `$&` is the match, and `$$` is a dollar.
fn expand(
    e: &mut Evaluator<'_>,
    out: &mut String,
    mut rest: &str,
    captures: &Captures<'_>,
    names: &Names,
) -> Outcome<()> {
    while let Some((before, after)) = rest.split_once('$') {
        e.append(out, before)?;
        let end_of = |is_part: fn(char) -> bool| after.find(|c| !is_part(c)).unwrap_or(after.len());
        let (name, after) = match after.chars().next() {
            Some('{') => after[1..].split_once('}').unwrap_or_default(),
            Some('$' | '&') => after.split_at(1),
            Some('0'..='9') => after.split_at(end_of(|c| c.is_ascii_digit())),
            _ => after.split_at(end_of(|c| c.is_ascii_alphanumeric() || c == '_')),
        };
        e.spend(name.len())?;
        let group = if name == "&" { Some(0) } else { name.parse().ok().or_else(|| group_named(names, name)) };
        let text = match group {
            _ if name == "$" => name,
            Some(group) if group < captures.len() => captures.get(group).map_or("", |it| it.as_str()),
            _ => return Err(Error::Invalid("the replacement names no group after `$`; write a dollar as `$$`").into()),
        };
        e.append(out, text)?;
        rest = after;
    }
    e.append(out, rest)
}

fn group_named(names: &Names, name: &str) -> Option<usize> {
    names.iter().find(|(own, _)| own == name).map(|(_, group)| *group)
}

/// The subject, and the bytes of the group that the first argument names.
fn group(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome<(Arc<str>, Option<Range<usize>>)> {
    let found = e.state::<Match>(a.this)?;
    let group = match a.get(0) {
        Value::Int(number) => usize::try_from(number).ok(),
        Value::Float(number) => usize::try_from(number as i64).ok(),
        name if name.kind().is_text() => group_named(&found.names, &e.text(name)?),
        other => return mismatch("the number or the name of a group", other.kind()),
    };
    Ok((found.subject.clone(), group.and_then(|group| found.groups.get(group)?.clone())))
}

fn position(e: &mut Evaluator<'_>, a: Arguments<'_>, side: fn(Range<usize>) -> usize) -> Outcome {
    let (subject, Some(bytes)) = group(e, a)? else { return int(-1) };
    let before = &subject[..side(bytes)];
    e.spend(before.len() / crate::limits::BYTES_PER_STEP)?;
    int(before.chars().count() as i64)
}
