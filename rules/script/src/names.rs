//! Names and files that live as long as the process, because the rules API takes them as `&'static`.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

/// Each distinct value is kept once, so loading a game again costs nothing. Handlers must not call this.
pub(crate) fn keep_bytes(bytes: &[u8]) -> &'static [u8] {
    static KEPT: Mutex<BTreeSet<&'static [u8]>> = Mutex::new(BTreeSet::new());
    let mut kept = KEPT.lock().unwrap_or_else(PoisonError::into_inner);
    let known = kept.get(bytes).copied().unwrap_or_else(|| bytes.to_vec().leak());
    kept.insert(known);
    known
}

pub(crate) fn keep(name: &str) -> &'static str {
    str::from_utf8(keep_bytes(name.as_bytes())).expect("it has the bytes of a string")
}

/// `NOT_STARTED` gives `NotStarted`, and `well.draw` gives `WellDraw`.
pub(crate) fn pascal_case(name: &str) -> String {
    let has_lower_case = name.contains(|c: char| c.is_ascii_lowercase());
    let words = name.split(['_', '.']).filter(|word| !word.is_empty());
    let capitalised = words.map(|word| {
        let (first, rest) = word.split_at(word.ceil_char_boundary(1));
        first.to_ascii_uppercase() + &if has_lower_case { rest.to_owned() } else { rest.to_ascii_lowercase() }
    });
    capitalised.collect()
}

/// `NotStarted` gives `not_started`.
pub(crate) fn snake_case(name: &str) -> String {
    let mut out = String::new();
    for c in name.chars() {
        out.extend((c.is_ascii_uppercase() && !out.is_empty()).then_some('_'));
        out.push(c.to_ascii_lowercase());
    }
    out
}

/// Generated clients use the names of types and fields in several languages.
pub(crate) fn is_identifier(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
        && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
}

/// Whether two names differ, but only in case and underscores.
pub(crate) fn resembles(a: &str, b: &str) -> bool {
    a != b && a.replace('_', "").eq_ignore_ascii_case(&b.replace('_', ""))
}
