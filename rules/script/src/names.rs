//! Converts and compares the names of types, fields and routes.

pub(crate) use marchland::{keep, keep_bytes};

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
