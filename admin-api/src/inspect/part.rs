//! One group's answer to a query, and how several become a page.
//!
//! Items are ordered by their ids: shorter ones first, and then by their bytes. That is the order of numbers, and of
//! the records of keys. A cursor is an id, so it stays valid while entities move and regions split.

use std::cmp::Reverse;

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// A page ends after the item that takes it beyond this size.
const PAGE_BYTES: usize = 1024 * 1024;
/// JavaScript rounds larger integers.
const EXACT_MAX: u128 = (1 << f64::MANTISSA_DIGITS) - 1;
/// The field of an entity that tells which of two copies is newer. Pages do not have it.
pub(super) const RECENCY: &str = "recency";

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Part {
    pub(super) items: Vec<Value>,
    /// The last id that was looked at, if more may follow.
    pub(super) through: Option<String>,
    /// Of a region: for other regions, the last of its messages that each has acknowledged.
    pub(super) acknowledged: Vec<(u32, u64)>,
    /// Of a region: the last message that it has accepted from each other region.
    pub(super) accepted: Vec<(u32, u64)>,
    /// Of a service: the fields of its state.
    pub(super) shape: Value,
    /// Of a service: whether it is one of the framework's.
    pub(super) is_internal: bool,
    /// Of a service group: how many groups it knows.
    pub(super) groups: u32,
}

fn id_of(item: &Value) -> &str {
    item["id"].as_str().unwrap_or_default()
}

fn order(id: &str) -> (usize, &str) {
    (id.len(), id)
}

impl Part {
    /// Takes items until the page is full. They must be in order.
    pub(super) fn fill(items: impl IntoIterator<Item = Value>, limit: usize) -> Self {
        let (mut part, mut bytes) = (Self::default(), 0);
        for item in items {
            if part.items.len() == limit || bytes > PAGE_BYTES {
                part.through = part.items.last().map(|last| id_of(last).to_owned());
                break;
            }
            bytes += item.to_string().len();
            part.items.push(item);
        }
        part
    }

    /// The items up to the id that every part has reached, each once.
    pub(super) fn join(parts: Vec<Self>, limit: usize) -> Self {
        let end = parts.iter().filter_map(|part| part.through.as_deref()).min_by_key(|id| order(id)).map(str::to_owned);
        let mut items = Vec::from_iter(parts.into_iter().flat_map(|part| part.items));
        items.retain(|item| end.as_deref().is_none_or(|end| order(id_of(item)) <= order(end)));
        items.sort_by_cached_key(|item| (id_of(item).len(), id_of(item).to_owned(), Reverse(item[RECENCY].as_u64())));
        items.dedup_by(|later, first| id_of(later) == id_of(first));
        for item in items.iter_mut().filter_map(Value::as_object_mut) {
            item.remove(RECENCY);
        }
        let part = Self::fill(items, limit);
        Self { through: part.through.or(end), ..part }
    }

    /// Whether this region had not yet accepted a message that the sender had already forgotten. An entity in that
    /// message would be in neither part.
    pub(super) fn is_behind(&self, own: u32, sender: u32, senders_part: &Self) -> bool {
        let number_of = |list: &[(u32, u64)], region| list.iter().find(|it| it.0 == region).map_or(0, |it| it.1);
        number_of(&self.accepted, sender) < number_of(&senders_part.acknowledged, own)
    }
}

/// Replaces the integers that JavaScript would round with strings.
pub(super) fn make_exact(value: &mut Value) {
    match value {
        Value::Array(elements) => elements.iter_mut().for_each(make_exact),
        Value::Object(fields) => fields.values_mut().for_each(make_exact),
        Value::Number(number) if number.as_i128().is_some_and(|integer| integer.unsigned_abs() > EXACT_MAX) => {
            *value = number.to_string().into();
        }
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn part(ids: &[u64], through: Option<u64>) -> Part {
        let items = ids.iter().map(|id| json!({ "id": id.to_string() })).collect();
        Part { items, through: through.map(|id| id.to_string()), ..Part::default() }
    }

    fn joined(parts: Vec<Part>, limit: usize) -> (String, Option<String>) {
        let page = Part::join(parts, limit);
        (Vec::from_iter(page.items.iter().map(id_of)).join(" "), page.through)
    }

    #[test]
    fn a_page_ends_where_the_first_group_has_stopped() {
        assert_eq!(joined(vec![part(&[9, 100], None), part(&[10], None)], 3), ("9 10 100".into(), None));
        assert_eq!(joined(vec![part(&[9, 100], None), part(&[10], None)], 2), ("9 10".into(), Some("10".into())));
        assert_eq!(joined(vec![part(&[9, 100], None), part(&[], Some(50))], 3), ("9".into(), Some("50".into())));
    }

    #[test]
    fn of_two_copies_the_newer_is_listed() {
        let copy = |region, recency| Part::fill([json!({ "id": "7", "region": region, RECENCY: recency })], 1);
        assert_eq!(Part::join(vec![copy(1, 2), copy(2, 3), copy(3, 1)], 5).items, [json!({ "id": "7", "region": 2 })]);
    }

    #[test]
    fn only_integers_that_javascript_would_round_become_strings() {
        let mut value = json!({ "a": [9_007_199_254_740_991_u64, 9_007_199_254_740_992_u64, i64::MIN, 1e300] });
        make_exact(&mut value);
        assert_eq!(value["a"], json!([9_007_199_254_740_991_u64, "9007199254740992", "-9223372036854775808", 1e300]));
    }
}
