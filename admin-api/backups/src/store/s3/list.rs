//! Lists of objects and of their versions.
//!
//! A list is complete, or it is an error: skipping a manifest could make a clean-up delete its chunks.

use std::collections::BTreeSet;
use std::io;

use percent_encoding::percent_decode_str;
use roxmltree::Node;

use super::client::{Call, Client, Query};
use super::failure::Failure;
use super::xml;

/// A version of an object, or a delete marker.
pub(super) struct Version {
    pub(super) id: String,
    /// Unix time by the store's clock.
    pub(super) written_ms: u64,
    pub(super) is_delete_marker: bool,
    pub(super) is_latest: bool,
}

/// Names without the prefix, and sizes in bytes.
pub(super) fn objects(client: &Client, prefix: &str) -> io::Result<Vec<(String, u64)>> {
    let listing = Listing {
        operation: ("list-type", "2"),
        root: "ListBucketResult",
        entries: &["Contents"],
        read_entry: |entry| xml::text(entry, "Size")?.trim().parse().ok(),
        read_cursor: |root| Some(vec![("continuation-token", xml::text(root, "NextContinuationToken")?.into())]),
    };
    listing.all_pages(client, prefix)
}

/// Names without the prefix, once for each version. Stores differ in the order.
pub(super) fn versions(client: &Client, prefix: &str) -> io::Result<Vec<(String, Version)>> {
    let listing = Listing {
        operation: ("versions", ""),
        root: "ListVersionsResult",
        entries: &["Version", "DeleteMarker"],
        read_entry: |entry| {
            let written = xml::text(entry, "LastModified")?.parse::<jiff::Timestamp>().ok()?;
            Some(Version {
                id: xml::text(entry, "VersionId")?.into(),
                written_ms: written.as_millisecond().try_into().ok()?,
                is_delete_marker: entry.tag_name().name() == "DeleteMarker",
                is_latest: xml::text(entry, "IsLatest")?.parse().ok()?,
            })
        },
        read_cursor: |root| {
            let mut cursor = vec![("key-marker", decode(xml::text(root, "NextKeyMarker")?, is_encoded(root))?)];
            cursor.extend(xml::text(root, "NextVersionIdMarker").map(|id| ("version-id-marker", id.into())));
            Some(cursor)
        },
    };
    listing.all_pages(client, prefix)
}

struct Listing<T> {
    operation: (&'static str, &'static str),
    root: &'static str,
    entries: &'static [&'static str],
    read_entry: fn(Node) -> Option<T>,
    /// The parameters that request the next page.
    read_cursor: fn(Node) -> Option<Query>,
}

struct Page<T> {
    entries: Vec<(String, T)>,
    next: Option<Query>,
}

impl<T> Listing<T> {
    fn all_pages(&self, client: &Client, prefix: &str) -> io::Result<Vec<(String, T)>> {
        let mut entries = Vec::new();
        let mut requested = BTreeSet::new();
        let mut next = Some(Query::new());
        while let Some(mut query) = next {
            requested.insert(query.clone());
            query.push((self.operation.0, self.operation.1.into()));
            query.push(("encoding-type", "url".into()));
            query.push(("prefix", prefix.into()));
            let page = client.send_and_parse(&Call::about_bucket(query), |body| {
                self.page(&body, prefix, &requested).map_err(|problem| Failure {
                    hint: Some("check AWS_ENDPOINT_URL"),
                    ..Failure::transient(format!("the reply is not a valid list, because {problem}"))
                })
            })?;
            entries.extend(page.entries);
            next = page.next;
        }
        Ok(entries)
    }

    fn page(&self, body: &[u8], prefix: &str, requested: &BTreeSet<Query>) -> Result<Page<T>, &'static str> {
        let document = xml::parse(body, &[self.root]).ok_or("it is incomplete or another kind of document")?;
        let root = document.root_element();
        let is_encoded = is_encoded(root);
        let mut entries = Vec::new();
        for entry in root.children().filter(|it| self.entries.contains(&it.tag_name().name())) {
            let key = xml::text(entry, "Key").and_then(|key| decode(key, is_encoded)).ok_or("an entry has no key")?;
            let name = key.strip_prefix(prefix).ok_or("it has a key outside the prefix")?;
            entries.push((name.to_owned(), (self.read_entry)(entry).ok_or("an entry is incomplete")?));
        }
        let next = match xml::text(root, "IsTruncated").map(str::trim) {
            Some("false") => None,
            Some(_) => Some((self.read_cursor)(root).ok_or("it is truncated and names no next page")?),
            None => (self.read_cursor)(root),
        };
        if next.as_ref().is_some_and(|next| requested.contains(next)) {
            return Err("its pages repeat");
        }
        Ok(Page { entries, next })
    }
}

/// Some stores ignore the request to encode keys.
fn is_encoded(root: Node) -> bool {
    xml::text(root, "EncodingType") == Some("url")
}

fn decode(key: &str, is_encoded: bool) -> Option<String> {
    if !is_encoded {
        return Some(key.into());
    }
    Some(percent_decode_str(&key.replace('+', " ")).decode_utf8().ok()?.into())
}
