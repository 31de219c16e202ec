//! Finds the name that a misspelt one was meant to be.

/// The most similar of some names, whatever their case, with the number of edits between the two.
pub fn nearest<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> Option<(&'a str, usize)> {
    // The comparison takes quadratic time, and a cell can be long.
    let simple = |name: &str| String::from_iter(name.chars().take(64)).to_lowercase();
    let name = simple(name);
    let known = known.into_iter().filter(|known| !known.is_empty());
    known.map(|known| (known, strsim::osa_distance(&name, &simple(known)))).min_by_key(|(_, edits)| *edits)
}

/// The end of an error about an unknown name. It is empty if no names are known.
pub fn suggest<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> String {
    nearest(name, known).map(|(nearest, _)| format!("; the nearest is `{nearest}`")).unwrap_or_default()
}
