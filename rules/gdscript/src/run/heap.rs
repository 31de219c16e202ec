//! An arena for values. Nothing is freed before a reset, so cycles need no collector.

use std::collections::btree_map::{BTreeMap, Entry};
use std::sync::Arc;

use indexmap::IndexMap;

use super::compare::Key;
use super::states::{Shared, States};
use super::value::Handle;
use super::{Error, Evaluator, Outcome, Value, mismatch};
use crate::limits::{BYTES_PER_STEP, MEMORY_MAX_BYTES};
use crate::tree::{ClassId, FunctionId, Symbol};
use crate::types::{Kind, Plain, Type};

pub(crate) const VALUE_BYTES: usize = 16;
const HEADER_BYTES: usize = 64;
const ENTRY_BYTES: usize = 128;

#[derive(Clone)]
struct Text {
    text: Arc<str>,
    chars: usize,
}

#[derive(Clone)]
pub(crate) struct Array {
    pub(crate) items: Vec<Value>,
    pub(crate) item: Plain,
    pub(crate) is_read_only: bool,
    watcher: u32,
}

#[derive(Clone)]
pub(crate) struct Dictionary {
    /// The key as it was given, and the value.
    pub(crate) entries: IndexMap<Key, [Value; 2]>,
    pub(crate) ty: Type,
    pub(crate) is_read_only: bool,
    watcher: u32,
}

#[derive(Clone)]
pub(crate) enum Callable {
    Null,
    Global(Symbol),
    Method(Value, Symbol),
    /// A method whose name occurs nowhere in the program.
    Named(Value, Value),
    /// With `self` and the captured values.
    Lambda(FunctionId, Arc<[Value]>),
    /// Drops some of the last arguments, and appends others.
    Bound {
        inner: Value,
        dropped: usize,
        added: Arc<[Value]>,
    },
}

#[derive(Clone, Default)]
pub(crate) struct Heap {
    texts: Vec<Text>,
    arrays: Vec<Array>,
    dictionaries: Vec<Dictionary>,
    callables: Vec<Callable>,
    /// Of all objects. An object's handle is the index of its first field.
    fields: Vec<Value>,
    /// The bits of all compounds. A compound's handle is the index of its first component.
    pub(super) words: Vec<u32>,
    pub(super) states: States,
    /// The generator behind `randi()`, from a call of `seed` until the next reset.
    pub(crate) seeded: Option<rand_pcg::Pcg32>,
    /// By the handle of an object, from the first that is not frozen. It ends after the last watched one.
    watchers: Vec<u32>,
    /// The watchers of what was written to. See [`Values::watch`](super::Values::watch).
    pub(super) notified: Vec<u32>,
    /// Innermost last.
    pub(super) savepoints: Vec<Savepoint>,
    frozen: Counts,
    pub(super) used_bytes: usize,
    /// What its budget has beyond [`MEMORY_MAX_BYTES`].
    pub(super) extra_bytes: usize,
}

/// The contents that watched values had before their first write.
#[derive(Clone, Default)]
pub(super) struct Savepoint {
    arrays: BTreeMap<usize, Array>,
    dictionaries: BTreeMap<usize, Dictionary>,
    fields: BTreeMap<usize, Value>,
    /// `None` for the default state.
    states: BTreeMap<usize, Option<Shared>>,
}

#[derive(Clone, Copy, Default, PartialEq)]
struct Counts {
    texts: usize,
    arrays: usize,
    dictionaries: usize,
    callables: usize,
    fields: usize,
    words: usize,
    states: usize,
}

fn add<T>(list: &mut Vec<T>, item: T) -> Handle {
    list.push(item);
    Handle(list.len() - 1)
}

#[inline]
fn notify(notified: &mut Vec<u32>, watcher: u32) {
    if watcher != 0 && notified.last() != Some(&watcher) {
        notified.push(watcher);
    }
}

impl Heap {
    /// Makes all current arrays and dictionaries read-only, but not the fields of objects.
    pub(crate) fn protect_containers(&mut self) {
        self.arrays[self.frozen.arrays..].iter_mut().for_each(|it| it.is_read_only = true);
        self.dictionaries[self.frozen.dictionaries..].iter_mut().for_each(|it| it.is_read_only = true);
    }

    pub(super) fn freeze(&mut self) {
        self.protect_containers();
        self.seeded = None;
        self.watchers.clear();
        self.frozen = Counts {
            texts: self.texts.len(),
            arrays: self.arrays.len(),
            dictionaries: self.dictionaries.len(),
            callables: self.callables.len(),
            fields: self.fields.len(),
            words: self.words.len(),
            states: self.states.len(),
        };
    }

    pub(super) fn reset(&mut self) {
        self.texts.truncate(self.frozen.texts);
        self.arrays.truncate(self.frozen.arrays);
        self.dictionaries.truncate(self.frozen.dictionaries);
        self.callables.truncate(self.frozen.callables);
        self.fields.truncate(self.frozen.fields);
        self.words.truncate(self.frozen.words);
        self.states.truncate(self.frozen.states);
        self.seeded = None;
        self.watchers.clear();
        self.notified.clear();
        self.savepoints.clear();
        self.used_bytes = 0;
        self.extra_bytes = 0;
    }

    /// A copy without the frozen values. It is only of use to [`Heap::resume`].
    pub(super) fn unfrozen(&self) -> Self {
        Self {
            texts: self.texts[self.frozen.texts..].to_vec(),
            arrays: self.arrays[self.frozen.arrays..].to_vec(),
            dictionaries: self.dictionaries[self.frozen.dictionaries..].to_vec(),
            callables: self.callables[self.frozen.callables..].to_vec(),
            fields: self.fields[self.frozen.fields..].to_vec(),
            words: self.words[self.frozen.words..].to_vec(),
            states: self.states[self.frozen.states..].iter().map(|(at, state)| (*at, state.clone())).collect(),
            seeded: self.seeded.clone(),
            watchers: self.watchers.clone(),
            notified: self.notified.clone(),
            savepoints: self.savepoints.clone(),
            ..*self
        }
    }

    pub(super) fn resume(&mut self, unfrozen: Self) {
        assert!(self.frozen == unfrozen.frozen, "the machines have different frozen values");
        self.reset();
        self.texts.extend(unfrozen.texts);
        self.arrays.extend(unfrozen.arrays);
        self.dictionaries.extend(unfrozen.dictionaries);
        self.callables.extend(unfrozen.callables);
        self.fields.extend(unfrozen.fields);
        self.words.extend(unfrozen.words);
        self.states.extend(unfrozen.states);
        self.seeded = unfrozen.seeded;
        self.watchers = unfrozen.watchers;
        self.notified = unfrozen.notified;
        self.savepoints = unfrozen.savepoints;
        self.used_bytes = unfrozen.used_bytes;
        self.extra_bytes = unfrozen.extra_bytes;
    }

    pub(super) fn release_savepoint(&mut self) {
        fn keep_older<T>(older: &mut BTreeMap<usize, T>, newer: BTreeMap<usize, T>) {
            newer.into_iter().for_each(|(at, old)| _ = older.entry(at).or_insert(old));
        }
        if let Some((inner, outer)) = self.savepoints.pop().zip(self.savepoints.last_mut()) {
            keep_older(&mut outer.arrays, inner.arrays);
            keep_older(&mut outer.dictionaries, inner.dictionaries);
            keep_older(&mut outer.fields, inner.fields);
            keep_older(&mut outer.states, inner.states);
        }
    }

    pub(super) fn roll_back(&mut self) {
        let Savepoint { arrays, dictionaries, fields, states } = self.savepoints.pop().unwrap_or_default();
        arrays.into_iter().for_each(|(at, old)| self.arrays[at] = old);
        dictionaries.into_iter().for_each(|(at, old)| self.dictionaries[at] = old);
        fields.into_iter().for_each(|(at, old)| self.fields[at] = old);
        for (at, old) in states {
            match old {
                Some(old) => self.states.insert(at, old),
                None => self.states.swap_remove(&at),
            };
        }
    }

    pub(super) fn has_frozen_object(&self, at: usize) -> bool {
        at < self.frozen.fields
    }

    /// 0 if there is none.
    #[inline]
    fn watcher_of_object(&self, at: usize) -> u32 {
        at.checked_sub(self.frozen.fields).and_then(|at| self.watchers.get(at)).copied().unwrap_or(0)
    }

    /// Saves the native state of a watched object, and notifies its watcher.
    #[inline]
    pub(super) fn before_change_of_state(&mut self, at: usize) {
        let watcher = self.watcher_of_object(at);
        if watcher != 0 {
            self.before_change_of_watched_state(at, watcher);
        }
    }

    #[inline(never)]
    fn before_change_of_watched_state(&mut self, at: usize, watcher: u32) {
        if let Some(saved) = self.savepoints.last_mut() {
            saved.states.entry(at).or_insert_with(|| self.states.get(&at).cloned());
        }
        notify(&mut self.notified, watcher);
    }

    /// `None` for a value that cannot change.
    pub(super) fn watcher_of(&mut self, value: Value) -> Option<&mut u32> {
        match value {
            Value::Array(it) | Value::Packed(_, it) if it.at() >= self.frozen.arrays => {
                Some(&mut self.arrays[it.at()].watcher)
            }
            Value::Dictionary(it) if it.at() >= self.frozen.dictionaries => {
                Some(&mut self.dictionaries[it.at()].watcher)
            }
            Value::Object(_, it) if it.at() >= self.frozen.fields => {
                let at = it.at() - self.frozen.fields;
                self.watchers.resize(self.watchers.len().max(at + 1), 0);
                Some(&mut self.watchers[at])
            }
            _ => None,
        }
    }
}

impl super::Machine {
    /// A nominal size of the frozen values, which a clone of the machine copies.
    #[must_use]
    pub fn frozen_bytes(&self) -> usize {
        let Counts { texts, arrays, dictionaries, callables, fields, words, states: _ } = self.heap.frozen;
        (texts + arrays + dictionaries + callables) * HEADER_BYTES + fields * VALUE_BYTES + words * size_of::<u32>()
    }
}

impl Evaluator<'_> {
    #[inline]
    pub(crate) fn reserve(&mut self, count: usize, each_bytes: usize) -> Outcome<()> {
        let heap = &mut self.machine.heap;
        heap.used_bytes = heap.used_bytes.saturating_add(count.saturating_mul(each_bytes));
        if heap.used_bytes <= MEMORY_MAX_BYTES + heap.extra_bytes { Ok(()) } else { Err(Error::Memory.into()) }
    }

    /// Text that is still being built is bounded by its steps.
    pub(crate) fn append(&mut self, out: &mut String, text: &str) -> Outcome<()> {
        self.spend(1 + text.len() / BYTES_PER_STEP).map(|()| out.push_str(text))
    }

    pub(crate) fn string(&mut self, text: &str) -> Outcome {
        self.spend(1 + text.len() / BYTES_PER_STEP)?;
        self.reserve(1, HEADER_BYTES + text.len())?;
        Ok(Value::String(add(&mut self.machine.heap.texts, Text { text: text.into(), chars: text.chars().count() })))
    }

    /// A string's text and its number of characters, free of charge.
    pub(crate) fn peek_text(&self, value: Value) -> Outcome<(Arc<str>, usize)> {
        let (Value::String(handle) | Value::StringName(handle)) = value else {
            return mismatch(Kind::String, value.kind());
        };
        let Text { text, chars } = &self.machine.heap.texts[handle.at()];
        Ok((text.clone(), *chars))
    }

    /// It charges for one pass over the text.
    pub(crate) fn text(&mut self, value: Value) -> Outcome<Arc<str>> {
        let (text, _) = self.peek_text(value)?;
        self.spend(text.len() / BYTES_PER_STEP).map(|()| text)
    }

    /// Makes a plain, typed or packed array, and converts the items for it.
    pub(crate) fn list(&mut self, ty: Type, mut items: Vec<Value>) -> Outcome {
        self.spend(items.len())?;
        self.reserve(1, HEADER_BYTES + items.len() * VALUE_BYTES)?;
        for item in &mut items {
            *item = self.as_item(ty, *item)?;
        }
        items.shrink_to_fit();
        let array = Array { items, item: ty.item.erased(), is_read_only: false, watcher: 0 };
        let handle = add(&mut self.machine.heap.arrays, array);
        Ok(if let Some(Kind::Packed(packed)) = ty.kind() {
            Value::Packed(packed, handle)
        } else {
            Value::Array(handle)
        })
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn array(&self, value: Value) -> Outcome<&Array> {
        let (Value::Array(handle) | Value::Packed(_, handle)) = value else {
            return mismatch(Kind::Array, value.kind());
        };
        Ok(&self.machine.heap.arrays[handle.at()])
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn array_mut(&mut self, value: Value) -> Outcome<&mut Array> {
        let (Value::Array(handle) | Value::Packed(_, handle)) = value else {
            return mismatch(Kind::Array, value.kind());
        };
        if self.machine.heap.arrays[handle.at()].watcher != 0 {
            self.before_change_of_watched_array(handle.at())?;
        }
        let array = &mut self.machine.heap.arrays[handle.at()];
        if array.is_read_only { Err(Error::ReadOnly.into()) } else { Ok(array) }
    }

    #[inline(never)]
    fn before_change_of_watched_array(&mut self, at: usize) -> Outcome<()> {
        let Heap { arrays, savepoints, .. } = &mut self.machine.heap;
        if let Some(saved) = savepoints.last_mut()
            && let Entry::Vacant(place) = saved.arrays.entry(at)
        {
            let count = place.insert(arrays[at].clone()).items.len();
            self.spend(count)?;
        }
        notify(&mut self.machine.heap.notified, self.machine.heap.arrays[at].watcher);
        Ok(())
    }

    #[inline]
    pub(crate) fn item(&self, array: Value, at: usize) -> Outcome<Option<Value>> {
        Ok(self.array(array)?.items.get(at).copied())
    }

    /// A copy, which stays the same while a script changes the array.
    pub(crate) fn items(&mut self, array: Value) -> Outcome<Vec<Value>> {
        self.spend(self.array(array)?.items.len())?;
        Ok(self.array(array)?.items.clone())
    }

    pub(crate) fn map(&mut self, ty: Type, entries: &[[Value; 2]]) -> Outcome {
        self.reserve(1, ENTRY_BYTES)?;
        let entries_with_room = IndexMap::with_capacity(entries.len());
        let empty = Dictionary { entries: entries_with_room, ty: ty.erased(), is_read_only: false, watcher: 0 };
        let map = Value::Dictionary(add(&mut self.machine.heap.dictionaries, empty));
        entries.iter().try_for_each(|[key, value]| self.insert(map, *key, *value)).map(|()| map)
    }

    pub(crate) fn dictionary(&self, value: Value) -> Outcome<&Dictionary> {
        let Value::Dictionary(handle) = value else { return mismatch(Kind::Dictionary, value.kind()) };
        Ok(&self.machine.heap.dictionaries[handle.at()])
    }

    pub(crate) fn dictionary_mut(&mut self, value: Value) -> Outcome<&mut Dictionary> {
        let Value::Dictionary(handle) = value else { return mismatch(Kind::Dictionary, value.kind()) };
        let Heap { dictionaries, savepoints, .. } = &mut self.machine.heap;
        if let Some(saved) = savepoints.last_mut().filter(|_| dictionaries[handle.at()].watcher != 0)
            && let Entry::Vacant(place) = saved.dictionaries.entry(handle.at())
        {
            let count = place.insert(dictionaries[handle.at()].clone()).entries.len();
            self.spend(count * ENTRY_BYTES / VALUE_BYTES)?;
        }
        let dictionary = &mut self.machine.heap.dictionaries[handle.at()];
        notify(&mut self.machine.heap.notified, dictionary.watcher);
        if dictionary.is_read_only { Err(Error::ReadOnly.into()) } else { Ok(dictionary) }
    }

    pub(crate) fn entries(&mut self, map: Value) -> Outcome<Vec<[Value; 2]>> {
        self.spend(2 * self.dictionary(map)?.entries.len())?;
        Ok(self.dictionary(map)?.entries.values().copied().collect())
    }

    /// The position and the value of a key.
    pub(crate) fn find_entry(&mut self, map: Value, key: Value) -> Outcome<Option<(usize, Value)>> {
        let key = self.convert(self.dictionary(map)?.ty.key.into(), key)?;
        let key = self.key(key, 0)?;
        Ok(self.dictionary(map)?.entries.get_full(&key).map(|(at, _, entry)| (at, entry[1])))
    }

    pub(crate) fn insert(&mut self, map: Value, key: Value, value: Value) -> Outcome<()> {
        let ty = self.dictionary_mut(map)?.ty;
        let entry = [self.convert(ty.key.into(), key)?, self.convert(ty.item.into(), value)?];
        let key = self.key(entry[0], 0)?;
        let entries = &mut self.dictionary_mut(map)?.entries;
        let before = entries.len();
        entries.entry(key).or_insert(entry)[1] = entry[1];
        let added = entries.len() - before;
        self.reserve(added, ENTRY_BYTES)
    }

    pub(crate) fn size(&self, value: Value) -> Outcome<usize> {
        match value {
            Value::String(_) | Value::StringName(_) => Ok(self.peek_text(value)?.1),
            Value::Dictionary(_) => Ok(self.dictionary(value)?.entries.len()),
            _ => Ok(self.array(value)?.items.len()),
        }
    }

    pub(crate) fn make_callable(&mut self, callable: Callable) -> Outcome {
        if let Callable::Lambda(_, values) | Callable::Bound { added: values, .. } = &callable {
            self.reserve(values.len(), VALUE_BYTES)?;
        }
        self.reserve(1, HEADER_BYTES)?;
        Ok(Value::Callable(add(&mut self.machine.heap.callables, callable)))
    }

    pub(crate) fn callable(&self, value: Value) -> Outcome<Callable> {
        let Value::Callable(handle) = value else { return mismatch(Kind::Callable, value.kind()) };
        Ok(self.machine.heap.callables[handle.at()].clone())
    }

    /// All of its fields are null.
    pub(crate) fn allocate(&mut self, class: ClassId) -> Outcome {
        // An object without fields still needs a handle of its own.
        let count = (self.program.tree.first_field(class) as usize + self.program.tree[class].fields.len()).max(1);
        self.spend(count)?;
        self.reserve(count, VALUE_BYTES)?;
        let fields = &mut self.machine.heap.fields;
        fields.resize(fields.len() + count, Value::Null);
        Ok(Value::Object(class, Handle(fields.len() - count)))
    }

    #[inline]
    fn field_index(&self, object: Value, index: u32) -> Outcome<usize> {
        match object {
            Value::Object(_, first) if first.at() + (index as usize) < self.machine.heap.fields.len() => {
                Ok(first.at() + index as usize)
            }
            _ => mismatch("an instance", object.kind()),
        }
    }

    #[inline]
    pub(crate) fn field(&self, object: Value, index: u32) -> Outcome {
        Ok(self.machine.heap.fields[self.field_index(object, index)?])
    }

    pub(crate) fn set_field(&mut self, object: Value, index: u32, value: Value) -> Outcome {
        let at = self.field_index(object, index)?;
        if at < self.machine.heap.frozen.fields {
            return Err(Error::ReadOnly.into());
        }
        let heap = &mut self.machine.heap;
        let old = std::mem::replace(&mut heap.fields[at], value);
        let watcher = heap.watcher_of_object(at - index as usize);
        if let Some(saved) = heap.savepoints.last_mut().filter(|_| watcher != 0) {
            saved.fields.entry(at).or_insert(old);
        }
        notify(&mut heap.notified, watcher);
        Ok(object)
    }
}
