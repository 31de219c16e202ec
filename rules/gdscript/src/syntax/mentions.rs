//! Finds what a script may use of other files. It needs only tokens, so it also works for a script that is refused.

use std::collections::BTreeSet;

use super::lexer::{Class, tokens, unquote};
use crate::Source;

/// The words that declare a name, which then is not that of another file.
const DECLARATIONS: [&str; 7] = ["class", "class_name", "const", "enum", "func", "signal", "var"];

/// What a script's text says about other files.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Mentions {
    /// The script's own `class_name`.
    pub class_name: Option<String>,
    /// The name or the path after its first `extends`.
    pub base: Option<String>,
    /// The names that may be those of global classes.
    pub names: BTreeSet<String>,
    /// The value of each string.
    pub strings: BTreeSet<String>,
    /// The strings that follow `extends`, `preload(` or `load(`.
    pub loaded: BTreeSet<String>,
}

impl Source {
    /// A script with an invalid token mentions nothing.
    #[must_use]
    pub fn mentions(&self) -> Mentions {
        let mut mentions = Mentions::default();
        let mut declared = BTreeSet::new();
        let mut before = ["", ""];
        for token in tokens(0, &self.text).unwrap_or_default() {
            if before[1] == "extends" && mentions.base.is_none() {
                mentions.base =
                    if token.class == Class::String { unquote(token).ok() } else { Some(token.text.into()) };
            }
            if token.class == Class::Name {
                match before[1] {
                    "." => {}
                    word if DECLARATIONS.contains(&word) => _ = declared.insert(token.text),
                    _ => _ = mentions.names.insert(token.text.to_owned()),
                }
                if before[1] == "class_name" {
                    mentions.class_name = Some(token.text.to_owned());
                }
            } else if token.class == Class::String
                && let Ok(text) = unquote(token)
            {
                if matches!(before, [_, "extends"] | ["preload" | "load", "("]) {
                    mentions.loaded.insert(text.clone());
                }
                mentions.strings.insert(text);
            }
            before = [before[1], token.text];
        }
        mentions.names.retain(|name| !declared.contains(name.as_str()));
        mentions
    }
}
