//! Why a program is refused.

use std::fmt;

use annotate_snippets::{AnnotationKind, Level, Renderer, Snippet};

use crate::source::{Source, Span};

/// A mistake, or something that Godot has and this subset does not.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum Problem {
    #[error("expected {0}")]
    Expected(&'static str),
    #[error("expected `{0}`")]
    ExpectedToken(&'static str),
    #[error("{0}")]
    Invalid(&'static str),
    #[error("`{0}` is not supported")]
    Unsupported(String),
    #[error("this variable would keep state between calls")]
    HiddenState,
    #[error("`{0}` is not declared, or is a part of Godot that is not supported")]
    Unknown(String),
    #[error("{owner} has no `{name}`, or it is not supported")]
    NoMember { owner: String, name: String },
    #[error("a `{0}` is only a reference here, which a client can load")]
    Opaque(String),
    #[error("changing the static variable `{0}` would keep state between calls")]
    StaticChange(String),
    #[error("`{0}` hides a global class, a built-in type or a member of `Object`, so Godot refuses this script")]
    Hides(String),
    #[error("`{0}` is already declared")]
    Duplicate(String),
    #[error("`{0}` depends on itself")]
    Cycle(String),
    #[error("`{0}` needs an instance")]
    NotStatic(String),
    #[error("there is no script at `{0}`")]
    NoFile(String),
    #[error("expected {expected}, found {found}")]
    Mismatch { expected: String, found: String },
    #[error("{what} exceeds the limit of {limit}")]
    Limit { what: &'static str, limit: usize },
    /// A mistake in the use of the host's API.
    #[error("{0}")]
    OfHost(String),
    /// It would always fail at run time.
    #[error(transparent)]
    Fails(crate::Error),
}

#[derive(Clone, Debug)]
pub(crate) struct Refusal {
    pub(crate) span: Span,
    pub(crate) problem: Problem,
    remedy: Option<String>,
}

/// Boxed to keep the frames of the recursive parser and checker small.
pub(crate) type Checked<T> = Result<T, Box<Refusal>>;

impl Span {
    pub(crate) fn refuse<T>(self, problem: Problem) -> Checked<T> {
        Err(Box::new(Refusal { span: self, problem, remedy: None }))
    }

    pub(crate) fn advise<T>(self, problem: Problem, remedy: &str) -> Checked<T> {
        Err(Box::new(Refusal { span: self, problem, remedy: Some(remedy.to_owned()) }))
    }

    pub(crate) fn ensure(self, holds: bool, otherwise: &'static str) -> Checked<()> {
        if holds { Ok(()) } else { self.refuse(Problem::Invalid(otherwise)) }
    }

    pub(crate) fn within(self, what: &'static str, found: usize, limit: usize) -> Checked<()> {
        if found <= limit { Ok(()) } else { self.advise(Problem::Limit { what, limit }, "split it into smaller parts") }
    }
}

/// A problem with its place. It is displayed with the line of source.
#[derive(Clone, Debug)]
pub struct Diagnostic {
    /// As given to [`Source::new`].
    pub path: String,
    /// From 1.
    pub line: u32,
    /// What is wrong.
    pub problem: Problem,
    /// A host can replace it with advice about its own API.
    pub remedy: Option<String>,
    source_line: String,
    columns: std::ops::Range<usize>,
}

impl Diagnostic {
    /// For a problem that the host has found in a line, which counts from 1.
    #[must_use]
    pub fn in_line(source: &Source, line: u32, problem: Problem, remedy: Option<String>) -> Self {
        let source_line = source.text.split('\n').nth(line.max(1) as usize - 1).unwrap_or_default().to_owned();
        let columns = source_line.len() - source_line.trim_start().len()..source_line.len();
        Self { path: source.path.clone(), line, problem, remedy, source_line, columns }
    }

    pub(crate) fn new(Refusal { span, problem, remedy }: Refusal, source: &Source) -> Self {
        let range = span.range();
        let start = source.text[..range.start].rfind('\n').map_or(0, |at| at + 1);
        let source_line = source.text[start..].split('\n').next().unwrap_or_default().to_owned();
        let columns = range.start - start..source_line.len().min(range.end - start);
        Self { path: source.path.clone(), line: span.line, problem, remedy, source_line, columns }
    }
}

impl fmt::Display for Diagnostic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let snippet = Snippet::source(&self.source_line)
            .path(&self.path)
            .line_start(self.line as usize)
            .annotation(AnnotationKind::Primary.span(self.columns.clone()));
        let help = self.remedy.iter().map(|remedy| Level::HELP.message(remedy));
        let group = Level::ERROR.primary_title(self.problem.to_string()).element(snippet).elements(help);
        f.write_str(&Renderer::plain().render(&[group]))
    }
}

/// The first problem of each declaration, in the order of the source.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{}", Vec::from_iter(.0.iter().map(ToString::to_string)).join("\n\n"))]
pub struct Diagnostics(pub Vec<Diagnostic>);
