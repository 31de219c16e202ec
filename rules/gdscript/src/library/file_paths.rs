//! The methods of strings that read them as the paths of files.

use super::strings::{cut, recase};
use super::{Table, boolean};

const SEPARATORS: [char; 2] = ['/', '\\'];
const RESERVED: [char; 10] = [':', '/', '\\', '?', '*', '"', '|', '%', '<', '>'];

pub(super) const METHODS: Table = &[
    ("get_file() -> String", |e, a| cut(e, a, &|path, _| path.rsplit(SEPARATORS).next().unwrap_or(path))),
    ("get_basename() -> String", |e, a| cut(e, a, &|path, _| split_extension(path).0)),
    ("get_extension() -> String", |e, a| cut(e, a, &|path, _| split_extension(path).1)),
    ("get_base_dir() -> String", |e, a| {
        cut(e, a, &|path, _| {
            let root = root_length(path).unwrap_or_default();
            &path[..root + path[root..].rfind(SEPARATORS).unwrap_or_default()]
        })
    }),
    ("path_join(String) -> String", |e, a| {
        let folder = e.text(a.this)?;
        let file = e.text(a.get(0))?;
        let has_separator = folder.is_empty() || folder.ends_with('/') || file.starts_with('/');
        e.string(&[&*folder, if has_separator { "" } else { "/" }, &file].concat())
    }),
    ("is_absolute_path() -> bool", |e, a| boolean(is_absolute(&e.text(a.this)?))),
    ("is_relative_path() -> bool", |e, a| boolean(!is_absolute(&e.text(a.this)?))),
    ("is_valid_filename() -> bool", |e, a| {
        e.spend(e.size(a.this)?)?;
        let name = e.text(a.this)?;
        boolean(!name.is_empty() && valid_name(&name) == *name)
    }),
    ("validate_filename() -> String", |e, a| recase(e, a, valid_name)),
];

fn split_extension(path: &str) -> (&str, &str) {
    path.rsplit_once('.').filter(|(_, extension)| !extension.contains(SEPARATORS)).unwrap_or((path, ""))
}

fn is_absolute(path: &str) -> bool {
    path.starts_with(SEPARATORS) || path.contains(":/") || path.contains(":\\")
}

/// The bytes of a start such as `res://`, `C:/`, `//server/share/` or `/`.
fn root_length(path: &str) -> Option<usize> {
    let after =
        |marks: &[&str], from: usize| marks.iter().find_map(|mark| Some(from + path[from..].find(mark)? + mark.len()));
    if let Some(end) = after(&["://", ":/", ":\\"], 0) {
        return Some(end);
    }
    if (path.starts_with("//") || path.starts_with("\\\\"))
        && let Some(end) = after(&["/", "\\"], after(&["/", "\\"], 2).unwrap_or_default())
    {
        return Some(end);
    }
    path.starts_with('/').then_some(1)
}

fn valid_name(name: &str) -> String {
    name.trim_matches(|c| c <= ' ').replace(RESERVED, "_")
}
