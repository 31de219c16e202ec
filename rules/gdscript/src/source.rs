//! Source files, and places in them.

/// The paths of the engine classes start with this, which no file of a project can.
pub(crate) const ENGINE_FOLDER: &str = "godot://";

/// One file of a program.
#[derive(Clone, Debug)]
pub struct Source {
    pub(crate) path: String,
    pub(crate) text: String,
    pub(crate) role: Role,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Role {
    Script,
    Host,
    Entry,
    Engine,
}

impl Source {
    /// `path` starts at the project's root, like the part after `res://`.
    #[must_use]
    pub fn new(path: &str, text: &str) -> Self {
        let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
        Self { path: path.replace('\\', "/"), text, role: Role::Script }
    }

    /// A file that declares the host's API. In it, `_host()` passes the current call to [`Host::call`].
    ///
    /// Godot's editor can read the same file, so its completion cannot differ from what the compiler accepts.
    ///
    /// [`Host::call`]: crate::Host::call
    #[must_use]
    pub fn of_host(path: &str, text: &str) -> Self {
        Self { role: Role::Host, ..Self::new(path, text) }
    }

    /// Like [`Source::of_host`], for the base of the scripts that the host runs. They cannot have fields.
    #[must_use]
    pub fn of_entry(path: &str, text: &str) -> Self {
        Self { role: Role::Entry, ..Self::new(path, text) }
    }

    /// With `/` as the separator.
    #[must_use]
    pub fn path(&self) -> &str {
        &self.path
    }

    /// The script, for showing its lines.
    #[must_use]
    pub fn text(&self) -> &str {
        &self.text
    }

    /// The same lines with tabs as their indentation and without blanks at their ends, whichever editor has saved them.
    #[must_use]
    pub fn tidy_text(&self) -> String {
        let lines = || self.text.trim_end().lines().map(str::trim_end);
        let first_indented = lines().find(|line| line.starts_with([' ', '\t'])).unwrap_or_default();
        let level = &first_indented[..first_indented.len() - first_indented.trim_start_matches(' ').len()];
        let mut tidy = String::new();
        for mut line in lines() {
            while !level.is_empty()
                && let Some(rest) = line.strip_prefix(level)
            {
                tidy.push('\t');
                line = rest;
            }
            tidy.extend([line, "\n"]);
        }
        tidy
    }

    /// The text without comments, blank lines and the style of indentation. Files with the same outline mean the same.
    #[must_use]
    pub fn outline(&self) -> String {
        crate::syntax::outline(&self.text).unwrap_or_else(|_| self.text.clone())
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
