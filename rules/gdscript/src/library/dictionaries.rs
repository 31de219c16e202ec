//! The methods of dictionaries.

use super::arrays::{duplicate, is_less, sorted, type_number};
use super::objects::reflection::typed_script;
use super::{Arguments, Table, boolean, int};
use crate::run::{Evaluator, Likeness, Outcome, Value};
use crate::types::{Plain, Type};

/// Erasing an entry moves all later ones.
const MOVES_PER_STEP: usize = 4;

pub(super) const METHODS: Table = &[
    ("duplicate_deep(int?) -> Self", super::engine::duplicate_container),
    ("size() -> int", |e, a| int(e.size(a.this)? as i64)),
    ("is_empty() -> bool", |e, a| boolean(!e.is_true(a.this))),
    ("clear()", |e, a| refill(e, a.this, &[])),
    ("has(Variant) -> bool", |e, a| boolean(e.find_entry(a.this, a.get(0))?.is_some())),
    ("has_all(Array) -> bool", |e, a| {
        for key in e.items(a.get(0))? {
            if e.find_entry(a.this, key)?.is_none() {
                return boolean(false);
            }
        }
        boolean(true)
    }),
    ("get(Variant, Variant?) -> Variant", get),
    ("get_or_add(Variant, Variant?) -> Variant", |e, a| {
        if e.find_entry(a.this, a.get(0))?.is_none() {
            e.insert(a.this, a.get(0), a.get(1))?;
        }
        get(e, a)
    }),
    ("set(Variant, Variant) -> bool", |e, a| e.insert(a.this, a.get(0), a.get(1)).and(boolean(true))),
    ("erase(Variant) -> bool", |e, a| {
        let size = e.dictionary_mut(a.this)?.entries.len();
        let Some((at, _)) = e.find_entry(a.this, a.get(0))? else { return boolean(false) };
        e.spend((size - at) / MOVES_PER_STEP)?;
        boolean(e.dictionary_mut(a.this)?.entries.shift_remove_index(at).is_some())
    }),
    ("find_key(Variant) -> Variant", |e, a| {
        let wanted = e.convert(e.type_of(a.this).item.into(), a.get(0))?;
        for [key, value] in e.entries(a.this)? {
            if value.kind() == wanted.kind() && e.are_alike(value, wanted, Likeness::Search, 0)? {
                return Ok(key);
            }
        }
        Ok(Value::Null)
    }),
    ("keys() -> Array", |e, a| column(e, a.this, 0, e.type_of(a.this).key)),
    ("values() -> Array", |e, a| column(e, a.this, 1, e.type_of(a.this).item)),
    ("duplicate(bool?) -> Self", |e, a| duplicate(e, a.this, a.flag(0, false), 0)),
    ("duplicate_deep() -> Self", |e, a| duplicate(e, a.this, true, 0)),
    ("assign(Self)", |e, a| e.entries(a.get(0)).and_then(|entries| refill(e, a.this, &entries))),
    ("merge(Self, bool?)", |e, a| merge(e, a).map(|_| Value::Null)),
    ("merged(Self, bool?) -> Self", |e, a| {
        duplicate(e, a.this, false, 0).and_then(|this| merge(e, Arguments { this, ..a }))
    }),
    ("sort()", |e, a| {
        let entries = sorted(e.entries(a.this)?, &mut |[a, _], [b, _]| match a.kind().number() - b.kind().number() {
            _ if a.kind().is_text() && b.kind().is_text() => e.spend(1).and(Ok(e.text(a)? < e.text(b)?)),
            order if order == 0 || a.number().and(b.number()).is_some() => is_less(e, a, b),
            order => e.spend(1).and(Ok(order < 0)),
        })?;
        refill(e, a.this, &entries)
    }),
    ("is_read_only() -> bool", |e, a| boolean(e.dictionary(a.this)?.is_read_only)),
    ("make_read_only()", |e, a| {
        e.dictionary_mut(a.this).into_iter().for_each(|it| it.is_read_only = true);
        Ok(Value::Null)
    }),
    ("is_typed() -> bool", |e, a| boolean(e.type_of(a.this).has_parameters())),
    ("is_same_typed(Self) -> bool", |e, a| boolean(e.type_of(a.this) == e.type_of(a.get(0)))),
    ("get_typed_key_builtin() -> int", |e, a| type_number(e.type_of(a.this).key)),
    ("get_typed_value_builtin() -> int", |e, a| type_number(e.type_of(a.this).item)),
    ("get_typed_key_script() -> Variant", |e, a| typed_script(e, e.type_of(a.this).key)),
    ("get_typed_value_script() -> Variant", |e, a| typed_script(e, e.type_of(a.this).item)),
    ("is_typed_key() -> bool", |e, a| boolean(e.type_of(a.this).key != Plain::Any)),
    ("is_typed_value() -> bool", |e, a| boolean(e.type_of(a.this).item != Plain::Any)),
];

fn get(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    Ok(e.find_entry(a.this, a.get(0))?.map_or(a.get(1), |(_, value)| value))
}

fn column(e: &mut Evaluator<'_>, map: Value, at: usize, ty: Plain) -> Outcome {
    let items = e.entries(map)?.iter().map(|entry| entry[at]).collect();
    e.list(Type::array_of(ty), items)
}

fn refill(e: &mut Evaluator<'_>, map: Value, entries: &[[Value; 2]]) -> Outcome {
    e.dictionary_mut(map)?.entries = indexmap::IndexMap::new();
    entries.iter().try_for_each(|[key, value]| e.insert(map, *key, *value)).map(|()| Value::Null)
}

fn merge(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    for [key, value] in e.entries(a.get(0))? {
        let value = e.convert(e.type_of(a.this).item.into(), value)?;
        if a.flag(1, false) || e.find_entry(a.this, key)?.is_none() {
            e.insert(a.this, key, value)?;
        }
    }
    Ok(a.this)
}
