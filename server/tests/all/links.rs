//! Links between the repository's Markdown pages lead somewhere: the file exists, and so does the heading.
//!
//! Links to the web are not followed.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

pub(crate) const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

/// Every Markdown page below a folder; what was built or installed is no part of the repository.
pub(crate) fn pages(folder: &Path, found: &mut Vec<PathBuf>) {
    for entry in fs::read_dir(folder).expect("a folder of the repository") {
        let entry = entry.expect("a folder of the repository");
        let (path, name) = (entry.path(), entry.file_name().to_string_lossy().into_owned());
        if entry.file_type().expect("a file type").is_dir() {
            if !name.starts_with('.')
                && !name.starts_with("target")
                && name != "node_modules"
                && name != "marchland-data"
            {
                pages(&path, found);
            }
        } else if path.extension().is_some_and(|extension| extension == "md") {
            found.push(path);
        }
    }
}

/// The lines of a page that are not in a block of code, with their numbers from 1.
pub(crate) fn prose(page: &str) -> impl Iterator<Item = (usize, &str)> {
    let mut in_code = false;
    (1..).zip(page.lines()).filter(move |(_, line)| {
        let fence = line.trim_start().starts_with("```");
        in_code ^= fence;
        !in_code && !fence
    })
}

/// The anchors that GitHub gives a page's headings.
fn anchors(page: &str) -> Vec<String> {
    let mut seen: BTreeMap<String, usize> = BTreeMap::new();
    let headings =
        prose(page).filter_map(|(_, line)| line.strip_prefix('#')?.trim_start_matches('#').strip_prefix(' '));
    headings
        .map(|heading| {
            let kept = heading.trim().to_lowercase().replace(' ', "-");
            let anchor: String = kept.chars().filter(|c| c.is_alphanumeric() || matches!(c, '-' | '_')).collect();
            let count = seen.entry(anchor.clone()).or_default();
            *count += 1;
            if *count == 1 { anchor } else { format!("{anchor}-{}", *count - 1) }
        })
        .collect()
}

/// Targets of a page's links, each with its line. What stands in backticks is no link.
fn links(page: &str) -> Vec<(usize, &str)> {
    let mut links = Vec::new();
    let mut in_code = false;
    for (number, line) in prose(page) {
        // Code ends with its paragraph at the latest.
        in_code &= !line.trim().is_empty();
        for (part, text) in line.split('`').enumerate() {
            in_code ^= part > 0;
            if !in_code {
                let targets = text.split("](").skip(1).filter_map(|rest| rest.split_once(')'));
                links.extend(targets.map(|(target, _)| (number, target)));
            }
        }
    }
    links
}

/// Why a link leads nowhere, if it does. `path` is the page that has it.
fn fault(path: &Path, target: &str) -> Option<&'static str> {
    if target.contains("://") {
        return None;
    }
    let (file, anchor) = target.split_once('#').unwrap_or((target, ""));
    let leads_to = if file.is_empty() { path.to_owned() } else { path.with_file_name(file) };
    if !leads_to.exists() {
        return Some("no such file");
    }
    let is_page = leads_to.extension().is_some_and(|extension| extension == "md");
    let is_there = || anchors(&fs::read_to_string(&leads_to).expect("a page")).iter().any(|known| known == anchor);
    (is_page && !anchor.is_empty() && !is_there()).then_some("no such heading")
}

#[test]
fn links_between_pages_lead_somewhere() {
    let mut found = Vec::new();
    pages(Path::new(ROOT), &mut found);
    let (mut count, mut broken) = (0, Vec::new());
    for path in &found {
        let page = fs::read_to_string(path).expect("a page");
        for (line, target) in links(&page) {
            count += 1;
            broken.extend(fault(path, target).map(|why| format!("{}:{line}: {target}: {why}", path.display())));
        }
    }
    assert!(count > 100, "only {count} links in {} pages: they are not recognised", found.len());
    assert!(broken.is_empty(), "links that lead nowhere:\n{}", broken.join("\n"));
}

#[test]
fn a_link_that_leads_nowhere_is_found() {
    let page = Path::new(ROOT).join("README.md");
    for good in [
        "docs/",
        "docs/operations.md",
        "docs/operations.md#ports",
        "#limits",
        "base/types/src/lib.rs#L1",
        "https://example.org/#x",
    ] {
        assert_eq!(fault(&page, good), None, "{good}");
    }
    assert_eq!(fault(&page, "docs/gone.md"), Some("no such file"));
    assert_eq!(fault(&page, "docs/operations.md#gone"), Some("no such heading"));
    assert_eq!(fault(&page, "#gone"), Some("no such heading"));
}

#[test]
fn links_and_headings_are_told_from_code() {
    let page = "# One `idea`, twice\n[a](b.md) `[c](d.md)\n[e](f.md)` [`g`](h.md#i)\n\n\
                ```\n# no heading\n[j](k.md)\n```\n## One idea twice\n";
    assert_eq!(links(page), [(2, "b.md"), (3, "h.md#i")]);
    assert_eq!(anchors(page), ["one-idea-twice", "one-idea-twice-1"]);
}
