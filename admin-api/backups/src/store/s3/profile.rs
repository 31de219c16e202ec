//! The format of `~/.aws/config` and `~/.aws/credentials`.

use std::collections::BTreeMap;

/// A nested setting has a name such as `s3.addressing_style`.
pub(super) type Section = BTreeMap<String, String>;

/// `None` if the file has no section with this title.
pub(super) fn section(file: &str, title: &str) -> Option<Section> {
    let mut found = None::<Section>;
    let mut is_inside = false;
    // The last setting without a value, and its indentation.
    let mut parent = None::<(String, usize)>;
    for line in file.lines() {
        let indentation = line.len() - line.trim_start().len();
        let words = line.split_whitespace().take_while(|word| !word.starts_with(['#', ';']));
        let line = Vec::from_iter(words).join(" ");
        if let Some((header, _)) = line.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
            is_inside = header.trim().replace('"', "") == title;
            parent = None;
        }
        if !is_inside {
            continue;
        }
        let settings = found.get_or_insert_default();
        let Some((name, value)) = line.split_once('=') else { continue };
        let name = name.trim().to_lowercase();
        let value = value.trim();
        parent = parent.filter(|(_, outer)| indentation > *outer);
        if value.is_empty() {
            parent.get_or_insert((name, indentation));
        } else if let Some((parent, _)) = &parent {
            settings.insert(format!("{parent}.{name}"), value.into());
        } else {
            settings.insert(name, value.into());
        }
    }
    found
}
