//! Gives operators a script's error with its file and line, where a region may store only a fixed text.
//!
//! Lines move with a publish of comments, and errors are reworded by releases, but a log must replay to its hashes. So
//! a node remembers the full text, and puts it in when the stored one leaves the region: in the reply to an operator,
//! or in a message to a service group, whose log has only effects. Nothing here may affect a region's state.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{PoisonError, RwLock};

use crate::Error;
use crate::log::last_details;

/// At most 4 MiB. A message to a service group needs its text only until it is delivered.
const KEPT_MAX: usize = 4096;
/// That of a kept message's reason.
const TEXT_MAX_BYTES: usize = 1024;

/// The full text of the error with which this thread's handler has just failed, if players get a fixed one.
pub(crate) fn for_operator(error: &Error) -> Option<String> {
    let start = match error {
        Error::Script(fixed) => format!("{fixed}: "),
        _ if error.clone().without_details() != *error => String::new(),
        _ => return None,
    };
    let details = last_details(error)?;
    // A long message must leave room for the stack trace.
    let (cause, trace) = details.split_at(details.rfind(", in ").unwrap_or(details.len()));
    let mut text = [&start, &cause[..cause.floor_char_boundary(TEXT_MAX_BYTES / 2)], trace].concat();
    text.truncate(text.floor_char_boundary(TEXT_MAX_BYTES));
    Some(text)
}

/// The newest texts, each by a hash of what has its stored form.
#[derive(Default)]
pub(crate) struct Explanations(RwLock<Recent>);

#[derive(Default)]
struct Recent {
    texts: BTreeMap<u64, String>,
    /// Oldest first.
    keys: VecDeque<u64>,
}

impl Explanations {
    /// Remembers the text [for an operator](for_operator), if there is one.
    pub(crate) fn add(&self, error: &Error, key: impl FnOnce() -> u64) {
        let Some(text) = for_operator(error) else { return };
        let key = key();
        let mut recent = self.0.write().unwrap_or_else(PoisonError::into_inner);
        if recent.texts.insert(key, text).is_none() {
            recent.keys.push_back(key);
        }
        if recent.keys.len() > KEPT_MAX
            && let Some(oldest) = recent.keys.pop_front()
        {
            recent.texts.remove(&oldest);
        }
    }

    pub(crate) fn get(&self, key: u64) -> Option<String> {
        self.0.read().unwrap_or_else(PoisonError::into_inner).texts.get(&key).cloned()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.read().unwrap_or_else(PoisonError::into_inner).keys.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::add_details;

    #[test]
    fn the_texts_are_bounded_and_keep_their_line() {
        let (all, error) = (Explanations::default(), Error::Script("wrong"));
        add_details(&error, format!("{}, in dig (rules/main.gd:7)", "é".repeat(5000)));
        (0..=KEPT_MAX as u64).for_each(|key| all.add(&error, || key));
        let expected = format!("wrong: {}, in dig (rules/main.gd:7)", "é".repeat(256));
        assert_eq!([all.get(0), all.get(1)], [None, Some(expected)]);
    }
}
