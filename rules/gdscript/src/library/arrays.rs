//! The methods of plain, typed and packed arrays.

use std::cmp::Ordering;
use std::iter::Rev;
use std::ops::Range;

use super::general::stride;
use super::objects::reflection::typed_script;
use super::{Arguments, Table, boolean, index, int};
use crate::run::{Error, Evaluator, Outcome, VALUE_BYTES, Value, deeper, ensure, position};
use crate::types::{Kind, Packed, Plain, Type};

const MOVES_PER_STEP: usize = 32;

pub(super) const OF_ALL: Table = &[
    ("size() -> int", |e, a| int(e.size(a.this)? as i64)),
    ("is_empty() -> bool", |e, a| boolean(!e.is_true(a.this))),
    ("clear()", |e, a| refill(e, a.this, &[])),
    ("append_array(Self)", |e, a| e.items(a.get(0)).and_then(|items| append(e, a.this, &items))),
    ("insert(int, Item) -> int", |e, a| {
        let size = e.size(a.this)?;
        let at = if a.int(0) == size as i64 { size } else { place(e, a)? };
        splice(e, a.this, at..at, &a.values[1..]).and(int(0))
    }),
    ("remove_at(int)", |e, a| place(e, a).and_then(|at| splice(e, a.this, at..at + 1, &[]))),
    ("resize(int) -> int", resize),
    ("fill(Item)", |e, a| {
        let item = e.as_item(e.type_of(a.this), a.get(0))?;
        refill(e, a.this, &vec![item; e.size(a.this)?])
    }),
    ("reverse()", |e, a| e.items(a.this).and_then(|items| refill(e, a.this, &Vec::from_iter(items.into_iter().rev())))),
    ("sort()", |e, a| {
        sorted(e.items(a.this)?, &mut |x, y| is_before(e, a.this, x, y)).and_then(|items| refill(e, a.this, &items))
    }),
    ("has(Item) -> bool", |e, a| {
        e.as_item(e.type_of(a.this), a.get(0))?;
        boolean(find(e, a)?.is_some())
    }),
    ("find(Item, int?) -> int", |e, a| index(find(e, a)?)),
    ("rfind(Item, int?) -> int", |e, a| {
        let mut places = backwards(e, a)?;
        index(e.search(a.this, a.get(0), &mut places)?)
    }),
    ("count(Item) -> int", |e, a| {
        e.as_item(e.type_of(a.this), a.get(0))?;
        let mut places = 0..e.size(a.this)?;
        let mut count = 0;
        while e.search(a.this, a.get(0), &mut places)?.is_some() {
            count += 1;
        }
        int(count)
    }),
    ("bsearch(Item, bool?) -> int", |e, a| bisect(e, a, a.flag(1, true), &|e, x, y| is_before(e, a.this, x, y))),
    ("get(int) -> Item", |e, a| ensure(a.int(0) >= 0, NEGATIVE).and_then(|()| e.index(a.this, a.get(0)))),
    ("set(int, Item)", |e, a| {
        ensure(a.int(0) >= 0, NEGATIVE)?;
        e.set_index(a.this, a.get(0), a.get(1)).map(|_| Value::Null)
    }),
];

pub(super) const OF_PACKED: Table = &[
    ("append(Item) -> bool", |e, a| append(e, a.this, a.values).and(boolean(false))),
    ("push_back(Item) -> bool", |e, a| append(e, a.this, a.values).and(boolean(false))),
    ("erase(Item) -> bool", erase),
    ("duplicate() -> Self", |e, a| duplicate(e, a.this, false, 0)),
    ("slice(int, int?) -> Self", slice),
];

pub(super) const OF_PLAIN: Table = &[
    ("duplicate_deep(int?) -> Self", super::engine::duplicate_container),
    ("append(Item)", |e, a| append(e, a.this, a.values)),
    ("push_back(Item)", |e, a| append(e, a.this, a.values)),
    ("push_front(Item)", |e, a| splice(e, a.this, 0..0, a.values)),
    ("assign(Self)", |e, a| e.items(a.get(0)).and_then(|items| refill(e, a.this, &items))),
    ("erase(Item)", |e, a| erase(e, a).map(|_| Value::Null)),
    ("front() -> Item", |e, a| e.index(a.this, Value::Int(0))),
    ("back() -> Item", |e, a| e.index(a.this, Value::Int(-1))),
    ("pop_front() -> Item", |e, a| pop(e, a.this, 0)),
    ("pop_back() -> Item", |e, a| pop(e, a.this, -1)),
    ("pop_at(int) -> Item", |e, a| pop(e, a.this, a.int(0))),
    ("rfind_custom(Callable, int?) -> int", |e, a| {
        for at in backwards(e, a)? {
            if let Some(item) = e.item(a.this, at)?
                && passes(e, a, &[item])?
            {
                return index(Some(at));
            }
        }
        index(None)
    }),
    ("bsearch_custom(Item, Callable, bool?) -> int", |e, a| {
        bisect(e, a, a.flag(2, true), &|e, x, y| e.call(a.get(1), &[x, y]).map(|result| e.is_true(result)))
    }),
    ("duplicate(bool?) -> Self", |e, a| duplicate(e, a.this, a.flag(0, false), 0)),
    ("duplicate_deep() -> Self", |e, a| duplicate(e, a.this, true, 0)),
    ("slice(int, int?, int?, bool?) -> Self", slice),
    ("min() -> Item", |e, a| extreme(e, a.this, Ordering::Less)),
    ("max() -> Item", |e, a| extreme(e, a.this, Ordering::Greater)),
    ("any(Callable) -> bool", |e, a| boolean(first_that(e, a, true)?.is_some())),
    ("all(Callable) -> bool", |e, a| boolean(first_that(e, a, false)?.is_none())),
    ("find_custom(Callable, int?) -> int", |e, a| index(first_that(e, a, true)?)),
    ("map(Callable) -> Self", |e, a| {
        let mut results = Vec::new();
        while let Some(item) = e.item(a.this, results.len())? {
            results.push(e.call(a.get(0), &[item])?);
        }
        e.list(Kind::Array.into(), results)
    }),
    ("filter(Callable) -> Self", |e, a| {
        let mut kept = Vec::new();
        let mut at = 0;
        while let Some(item) = e.item(a.this, at)? {
            kept.extend(passes(e, a, &[item])?.then_some(item));
            at += 1;
        }
        e.list(e.type_of(a.this), kept)
    }),
    ("reduce(Callable, Variant?) -> Variant", |e, a| {
        let mut at = usize::from(a.get(1) == Value::Null);
        let mut sum = if at == 1 { e.item(a.this, 0)?.unwrap_or_default() } else { a.get(1) };
        while let Some(item) = e.item(a.this, at)? {
            sum = e.call(a.get(0), &[sum, item])?;
            at += 1;
        }
        Ok(sum)
    }),
    ("sort_custom(Callable)", |e, a| {
        sorted(e.items(a.this)?, &mut |x, y| passes(e, a, &[x, y])).and_then(|items| refill(e, a.this, &items))
    }),
    ("is_read_only() -> bool", |e, a| boolean(e.array(a.this)?.is_read_only)),
    ("make_read_only()", |e, a| {
        e.array_mut(a.this).into_iter().for_each(|it| it.is_read_only = true);
        Ok(Value::Null)
    }),
    ("is_typed() -> bool", |e, a| boolean(e.type_of(a.this).has_parameters())),
    ("is_same_typed(Self) -> bool", |e, a| boolean(e.type_of(a.this) == e.type_of(a.get(0)))),
    ("get_typed_builtin() -> int", |e, a| type_number(e.type_of(a.this).item)),
    ("get_typed_script() -> Variant", |e, a| typed_script(e, e.type_of(a.this).item)),
];

const CHANGED: &str = "the array has changed during the call";
const NEGATIVE: &str = "the argument cannot be negative";

pub(super) fn type_number(ty: Plain) -> Outcome {
    int(ty.kind().map_or(0, Kind::number))
}

fn place(e: &Evaluator<'_>, a: Arguments<'_>) -> Outcome<usize> {
    ensure(a.int(0) >= 0 || a.this.kind() == Kind::Array, NEGATIVE)?;
    position(a.get(0), e.size(a.this)?)
}

fn splice(e: &mut Evaluator<'_>, array: Value, replaced: Range<usize>, items: &[Value]) -> Outcome {
    let ty = e.type_of(array);
    e.spend(items.len())?;
    // A conversion can run `_to_string`, which could change the array.
    let items = items.iter().map(|item| e.as_item(ty, *item)).collect::<Outcome<smallvec::SmallVec<Value, 1>>>()?;
    let size = e.size(array)?;
    ensure(replaced.end <= size, CHANGED)?;
    e.spend((size - replaced.end) / MOVES_PER_STEP)?;
    e.reserve(items.len().saturating_sub(replaced.len()), VALUE_BYTES)?;
    e.array_mut(array)?.items.splice(replaced, items);
    Ok(Value::Null)
}

fn append(e: &mut Evaluator<'_>, array: Value, items: &[Value]) -> Outcome {
    let size = e.size(array)?;
    splice(e, array, size..size, items)
}

fn refill(e: &mut Evaluator<'_>, array: Value, items: &[Value]) -> Outcome {
    splice(e, array, 0..e.size(array)?, items)
}

fn pop(e: &mut Evaluator<'_>, array: Value, index: i64) -> Outcome {
    let items = &e.array_mut(array)?.items;
    if items.is_empty() {
        return Ok(Value::Null);
    }
    let at = position(Value::Int(index), items.len())?;
    let item = items[at];
    splice(e, array, at..at + 1, &[]).map(|_| item)
}

fn resize(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    ensure(a.int(0) >= 0, NEGATIVE)?;
    let size = a.int(0) as usize;
    let added = size.saturating_sub(e.size(a.this)?);
    e.spend(added)?;
    e.reserve(added, VALUE_BYTES)?;
    let ty = a.this.kind().element().map_or(e.type_of(a.this).item.into(), Type::from);
    e.array_mut(a.this)?.items.truncate(size);
    for _ in 0..added {
        let zero = e.zero(ty)?;
        e.array_mut(a.this)?.items.push(zero);
    }
    int(0)
}

fn find(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome<Option<usize>> {
    let size = e.size(a.this)?;
    let from = if a.int(1) < 0 && a.this.kind() != Kind::Array { a.int(1) + size as i64 } else { a.int(1) };
    e.search(a.this, a.get(0), &mut (usize::try_from(from).unwrap_or(size)..size))
}

/// The places from the second argument down to the first item.
fn backwards(e: &Evaluator<'_>, a: Arguments<'_>) -> Outcome<Rev<Range<usize>>> {
    let size = e.size(a.this)?;
    let end_if_outside = if a.this.kind() == Kind::Array { size } else { 0 };
    let end = position(Value::Int(a.int_or(1, -1)), size).map_or(end_if_outside, |at| at + 1);
    Ok((0..end).rev())
}

/// Where the first argument belongs in a sorted array: before the items that equal it, or after them.
fn bisect(
    e: &mut Evaluator<'_>,
    a: Arguments<'_>,
    goes_first: bool,
    is_less: &dyn Fn(&mut Evaluator<'_>, Value, Value) -> Outcome<bool>,
) -> Outcome {
    let wanted = e.as_item(e.type_of(a.this), a.get(0))?;
    let mut left = 0..e.size(a.this)?;
    while !left.is_empty() {
        let middle = left.start.midpoint(left.end);
        let item = *e.array(a.this)?.items.get(middle).ok_or(Error::Invalid(CHANGED))?;
        let is_later = if goes_first { is_less(e, item, wanted)? } else { !is_less(e, wanted, item)? };
        left = if is_later { middle + 1..left.end } else { left.start..middle };
    }
    index(Some(left.start))
}

/// Unlike `find`, it tells a `StringName` from a `String`.
fn erase(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let wanted = e.as_item(e.type_of(a.this), a.get(0))?;
    let mut places = 0..e.array_mut(a.this)?.items.len();
    while let Some(at) = e.search(a.this, wanted, &mut places)? {
        if e.array(a.this)?.items[at].kind() == wanted.kind() {
            return splice(e, a.this, at..at + 1, &[]).and(boolean(true));
        }
    }
    boolean(false)
}

fn slice(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let size = e.size(a.this)? as i64;
    let [start, end, step] = [a.int(0), a.int_or(1, i32::MAX.into()), a.int_or(2, 1)];
    let within = |at: i64, low: i64, high: i64| if at < 0 { (at + size).max(low) } else { at.min(high) };
    let [start, end] = match a.this {
        Value::Packed(..) => [start, end].map(|at| within(at, 0, size)),
        _ if size == 0 || start < -size && step < 0 || start >= size && step > 0 => [0, 0],
        _ => [within(start, 0, size - 1), within(end, -1, size)],
    };
    ensure(start == end || (start < end) == (step > 0), "the step leads away from the end of the slice")?;
    let items = &e.array(a.this)?.items;
    let items = stride(start, end, step)?.map(|at| items[at as usize]).collect();
    let part = e.list(e.type_of(a.this), items)?;
    if a.flag(3, false) { duplicate(e, part, true, 0) } else { Ok(part) }
}

pub(super) fn duplicate(e: &mut Evaluator<'_>, value: Value, is_deep: bool, depth: u32) -> Outcome {
    let mut parts = match value {
        Value::Array(_) | Value::Packed(..) => e.items(value)?,
        Value::Dictionary(_) => e.entries(value)?.into_flattened(),
        _ => return Ok(value),
    };
    for part in parts.iter_mut().filter(|_| is_deep) {
        *part = duplicate(e, *part, true, deeper(depth)?)?;
    }
    if value.kind().is_list() { e.list(e.type_of(value), parts) } else { e.map(e.type_of(value), parts.as_chunks().0) }
}

fn extreme(e: &mut Evaluator<'_>, array: Value, better: Ordering) -> Outcome {
    let mut items = e.items(array)?.into_iter();
    let mut best = items.next().unwrap_or_default();
    for item in items {
        let Some(order) = e.order(item, best, 0)? else { return Ok(Value::Null) };
        best = if order == Some(better) { item } else { best };
    }
    Ok(best)
}

fn passes(e: &mut Evaluator<'_>, a: Arguments<'_>, items: &[Value]) -> Outcome<bool> {
    e.call(a.get(0), items).map(|result| e.is_true(result))
}

fn first_that(e: &mut Evaluator<'_>, a: Arguments<'_>, wanted: bool) -> Outcome<Option<usize>> {
    let mut at = usize::try_from(a.int(1)).unwrap_or(usize::MAX);
    while let Some(item) = e.item(a.this, at)? {
        if passes(e, a, &[item])? == wanted {
            return Ok(Some(at));
        }
        at += 1;
    }
    Ok(None)
}

/// Colors have an order only within a packed array.
fn is_before(e: &mut Evaluator<'_>, array: Value, a: Value, b: Value) -> Outcome<bool> {
    if array.kind() != Kind::Packed(Packed::Color) {
        return is_less(e, a, b);
    }
    e.spend(1).map(|()| e.parts_of(a).lt(e.parts_of(b)))
}

pub(super) fn is_less(e: &mut Evaluator<'_>, a: Value, b: Value) -> Outcome<bool> {
    e.spend(1)?;
    Ok(e.order(a, b, 0)? == Some(Some(Ordering::Less)))
}

/// A stable merge sort. The standard library's may panic on an inconsistent order, and changes between releases.
pub(super) fn sorted<T: Copy>(mut items: Vec<T>, is_less: &mut dyn FnMut(T, T) -> Outcome<bool>) -> Outcome<Vec<T>> {
    let mut width = 1;
    while width < items.len() {
        let mut merged = Vec::with_capacity(items.len());
        for pair in items.chunks(2 * width) {
            let (mut left, mut right) = pair.split_at(width.min(pair.len()));
            while let ([first, ..], [second, ..]) = (left, right) {
                merged.extend(if is_less(*second, *first)? { &mut right } else { &mut left }.split_off_first());
            }
            merged.extend(left.iter().chain(right));
        }
        items = merged;
        width *= 2;
    }
    Ok(items)
}
