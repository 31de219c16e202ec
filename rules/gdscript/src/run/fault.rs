//! Why a call fails.

use std::fmt;

use crate::limits::MEMORY_MAX_BYTES;
use crate::types::Kind;

/// Godot prints such an error and continues in the caller. Here it ends the outermost call.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum Error {
    #[error("the script took too many steps")]
    Steps,
    #[error("the script used more than {} MiB", MEMORY_MAX_BYTES >> 20)]
    Memory,
    #[error("the calls are nested too deeply")]
    Depth,
    #[error("a container is nested too deeply, or contains itself")]
    Nesting,
    #[error("the number does not fit into an integer")]
    Overflow,
    #[error("division by zero")]
    DivisionByZero,
    #[error("`{0}` does not apply to {1} and {2}")]
    Operands(&'static str, Kind, Kind),
    #[error("expected {expected}, found {found}")]
    Mismatch { expected: String, found: String },
    #[error("{owner} has no `{name}`")]
    NoMember { owner: String, name: String },
    #[error("the index {index} is out of range for a size of {size}")]
    Index { index: i64, size: usize },
    #[error("the dictionary has no key {0}")]
    NoKey(String),
    #[error("the graph or grid has no point {0}")]
    NoPoint(String),
    #[error("`{name}` needs {} arguments than {found}", if *.is_short { "more" } else { "fewer" })]
    Arguments { name: String, found: usize, is_short: bool },
    #[error(
        "a constant cannot be changed, nor can a static variable or a loaded resource; change a `duplicate(true)` of it"
    )]
    ReadOnly,
    #[error("{0}")]
    Invalid(&'static str),
    #[error("an assertion failed{}{}", if .0.is_empty() { "" } else { ": " }, .0)]
    Assertion(String),
    #[error("cannot load `{path}`: {problem}")]
    Unloadable { path: String, problem: &'static str },
    #[error(transparent)]
    Resource(Box<crate::ResourceError>),
    /// The host keeps its own error.
    #[error("the host refused the call")]
    Host,
}

/// One line of a stack trace.
#[derive(Clone, Debug, PartialEq)]
#[expect(missing_docs, reason = "the names are enough")]
pub struct Call {
    pub path: String,
    pub line: u32,
    pub function: String,
}

/// An error with its stack trace.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub struct Fault {
    /// What went wrong.
    pub error: Error,
    /// The innermost calls, starting with the one that failed.
    pub trace: Vec<Call>,
    /// The place in the function that is being left.
    pub(super) line: Option<u32>,
}

pub(crate) type Outcome<T = super::Value> = Result<T, Box<Fault>>;

impl From<Error> for Box<Fault> {
    #[cold]
    #[inline(never)]
    fn from(error: Error) -> Self {
        Self::new(Fault { error, trace: Vec::new(), line: None })
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.error)?;
        self.trace.iter().try_for_each(|Call { path, line, function }| write!(f, "\n  at {function} ({path}:{line})"))
    }
}

#[inline]
pub(crate) fn ensure(holds: bool, otherwise: &'static str) -> Outcome<()> {
    if holds { Ok(()) } else { Err(Error::Invalid(otherwise).into()) }
}

#[cold]
pub(crate) fn mismatch<T>(expected: impl ToString, found: impl ToString) -> Outcome<T> {
    Err(Error::Mismatch { expected: expected.to_string(), found: found.to_string() }.into())
}

#[inline]
pub(crate) fn check_arity(name: &str, found: usize, arity: std::ops::RangeInclusive<usize>) -> Outcome<()> {
    let is_short = found < *arity.start();
    if is_short || found > *arity.end() { Err(wrong_arity(name, found, is_short)) } else { Ok(()) }
}

#[cold]
fn wrong_arity(name: &str, found: usize, is_short: bool) -> Box<Fault> {
    Error::Arguments { name: name.to_owned(), found, is_short }.into()
}
