//! Selects a field of a resource, and cuts what does not fit into a page. Each cut says where to continue.

use serde::Serialize;
use serde_json::Value;

use super::condition::field_of;
use super::query::Failure;

/// An object with more entries, or with less room for each, loses its last entries instead of a part of each.
const SHARING_MAX: usize = 64;
const SHARE_MIN_BYTES: usize = 4096;
/// The most that a character of a text takes as JSON.
const ESCAPE_BYTES: usize = 6;

/// A resource, or one of its fields.
pub(super) struct Excerpt {
    /// As a query names it.
    pub(super) field: String,
    pub(super) value: Value,
    skipped: usize,
}

/// A list, a map or a text whose end is missing.
#[derive(Debug, PartialEq, Serialize)]
pub(super) struct Cut {
    field: String,
    /// The `skip` that continues it.
    next: usize,
    length: usize,
}

fn joined(owner: &str, name: &str) -> String {
    let is_plain = !name.is_empty() && name.chars().all(|it| it.is_alphanumeric() || "_-".contains(it));
    if is_plain { format!("{owner}.{name}") } else { format!("{owner}.\"{name}\"") }
}

fn size_of(value: &Value) -> usize {
    value.to_string().len()
}

impl Excerpt {
    /// Follows a path of fields, keys and indexes. An entry that this value lacks is null.
    pub(super) fn select(name: &str, mut value: Value, mut shape: &Value, path: &[String]) -> Result<Self, Failure> {
        let mut field = name.to_owned();
        for name in path {
            let part = match &mut value {
                Value::Null => None,
                // The shape of a list is that of its elements.
                Value::Array(elements) => {
                    let no_index = |_| Failure::Malformed(format!("{field} is a list, so {name:?} must be an index"));
                    elements.get_mut(name.parse::<usize>().map_err(no_index)?)
                }
                other => {
                    shape = field_of(shape, &field, name)?;
                    other.get_mut(name)
                }
            };
            value = part.map(Value::take).unwrap_or_default();
            field = joined(&field, name);
        }
        Ok(Self { field, value, skipped: 0 })
    }

    /// Leaves out the first entries, or characters.
    pub(super) fn skip(mut self, count: usize) -> Result<Self, Failure> {
        self.value = match self.value {
            Value::Array(elements) => elements.into_iter().skip(count).collect(),
            Value::Object(entries) => Value::Object(entries.into_iter().skip(count).collect()),
            Value::String(text) => Value::String(text.chars().skip(count).collect()),
            Value::Null => Value::Null,
            Value::Bool(_) | Value::Number(_) => {
                return Err(Failure::Malformed(format!("{} has no entries to skip", self.field)));
            }
        };
        Ok(Self { skipped: count, ..self })
    }

    pub(super) fn size(&self) -> usize {
        size_of(&self.value)
    }

    /// Shortens it to about `room` bytes of JSON.
    pub(super) fn cut(&mut self, room: usize, cuts: &mut Vec<Cut>) {
        cut(&mut self.value, &self.field, self.skipped, room, cuts);
    }
}

/// How many of the first entries fit. One always does, so that paging advances.
fn fitting(sizes: impl Iterator<Item = usize>, room: usize) -> usize {
    let sums = sizes.scan(0, |sum, size| {
        *sum += size + 1;
        Some(*sum)
    });
    sums.take_while(|sum| *sum <= room).count().max(1)
}

fn cut(value: &mut Value, field: &str, skipped: usize, room: usize, cuts: &mut Vec<Cut>) {
    if size_of(value) <= room {
        return;
    }
    let (kept, length) = match value {
        Value::Object(fields) if fields.len() <= SHARING_MAX.min(room / SHARE_MIN_BYTES) => {
            let share = room / fields.len();
            for (name, part) in fields {
                cut(part, &joined(field, name), 0, share, cuts);
            }
            return;
        }
        Value::Object(entries) => {
            let length = entries.len();
            let kept = fitting(entries.iter().map(|(key, it)| key.len() + 3 + size_of(it)), room);
            *entries = std::mem::take(entries).into_iter().take(kept).collect();
            if let Some((key, first)) = entries.iter_mut().next() {
                cut(first, &joined(field, key), 0, room, cuts);
            }
            (kept, length)
        }
        Value::Array(elements) => {
            let (kept, length) = (fitting(elements.iter().map(size_of), room), elements.len());
            elements.truncate(kept);
            if let Some(first) = elements.first_mut() {
                cut(first, &joined(field, &skipped.to_string()), 0, room, cuts);
            }
            (kept, length)
        }
        Value::String(text) => {
            let (kept, length) = ((room / ESCAPE_BYTES).max(1), text.chars().count());
            *text = text.chars().take(kept).collect();
            (kept, length)
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => return,
    };
    if kept < length {
        cuts.push(Cut { field: field.to_owned(), next: skipped + kept, length: skipped + length });
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Map, json};

    use super::super::condition::split_path;
    use super::*;

    const ROOM: usize = 32 * 1024;

    fn atlas() -> Value {
        let owners = Map::from_iter((0..9000).map(|number| (format!("plot {number}"), json!(number))));
        let rows = [Vec::from_iter(0..30_000), vec![1]];
        json!({ "day": 3, "owners": owners, "rows": rows, "story": "é\n".repeat(20_000) })
    }

    fn select(text: &str) -> Result<Excerpt, Failure> {
        let shape = json!({ "day": 0, "owners": { "*": 0 }, "rows": 0, "story": "" });
        Excerpt::select("Atlas", atlas(), &shape, &split_path(text).0[1..])
    }

    fn length(value: &Value) -> usize {
        let entries = value.as_array().map(Vec::len).or(value.as_object().map(Map::len));
        entries.unwrap_or_else(|| value.as_str().unwrap().chars().count())
    }

    #[test]
    fn small_fields_stay_whole_and_each_cut_leads_to_all_that_is_missing() {
        let (mut whole, mut cuts) = (select("Atlas").unwrap(), Vec::new());
        whole.cut(ROOM, &mut cuts);
        assert!(whole.size() <= ROOM && whole.value["day"] == 3);
        let fields = Vec::from_iter(cuts.iter().map(|cut| cut.field.as_str()));
        assert_eq!(fields, ["Atlas.owners", "Atlas.rows.0", "Atlas.rows", "Atlas.story"]);
        for first in &cuts {
            let (mut seen, mut next) = (first.next, Some(first.next));
            while let Some(skip) = next {
                let (mut page, mut further) = (select(&first.field).unwrap().skip(skip).unwrap(), Vec::new());
                page.cut(ROOM, &mut further);
                assert!(page.size() <= ROOM + 2 && skip == seen, "{first:?}");
                seen += length(&page.value);
                next = further.pop().map(|cut| cut.next);
            }
            assert_eq!(seen, length(&select(&first.field).unwrap().value), "{first:?}");
            assert_eq!(seen, first.length);
        }
    }

    #[test]
    fn a_path_names_fields_keys_and_indexes() {
        for (path, value) in [("rows.0.17", json!(17)), ("owners.\"plot 5\"", json!(5)), ("rows.9.0", Value::Null)] {
            let found = select(&format!("Atlas.{path}")).unwrap();
            assert_eq!((found.field, found.value), (format!("Atlas.{path}"), value));
        }
        assert_eq!(select("Atlas.rows.0").unwrap().skip(29_999).unwrap().value, json!([29_999]));
        for (wrong, hint) in [("Atlas.dai", "it has day, owners"), ("Atlas.rows.x", "index"), ("Atlas.day", "to skip")]
        {
            let failure = select(wrong).and_then(|it| it.skip(1)).err();
            assert!(format!("{failure:?}").contains(hint), "{failure:?}");
        }
    }
}
