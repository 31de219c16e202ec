//! Source files, and places in them.

/// One file of a program.
#[derive(Clone, Debug)]
pub struct Source {
    pub(crate) path: String,
    pub(crate) text: String,
    pub(crate) is_host: bool,
}

impl Source {
    /// `path` starts at the project's root, like the part after `res://`.
    #[must_use]
    pub fn new(path: &str, text: &str) -> Self {
        let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
        Self { path: path.replace('\\', "/"), text, is_host: false }
    }

    /// A file that declares the host's API. In it, `_host()` passes the current call to [`Host::call`].
    ///
    /// Godot's editor can read the same file, so its completion cannot differ from what the compiler accepts.
    ///
    /// [`Host::call`]: crate::Host::call
    #[must_use]
    pub fn of_host(path: &str, text: &str) -> Self {
        Self { is_host: true, ..Self::new(path, text) }
    }
}

/// A range of bytes, and the line on which it starts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Span {
    pub(crate) file: u32,
    pub(crate) line: u32,
    pub(crate) start: u32,
    pub(crate) end: u32,
}

impl Span {
    pub(crate) fn range(self) -> std::ops::Range<usize> {
        self.start as usize..self.end as usize
    }
}
