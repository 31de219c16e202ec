//! The native state of the objects of engine classes, such as the points of an `AStar2D`.
//!
//! Copies of a machine share their frozen states, so a large grid exists once, however many handlers read it.

use std::any::Any;
use std::sync::Arc;

use indexmap::IndexMap;
use rustc_hash::FxBuildHasher;

use super::{Error, Evaluator, Outcome, VALUE_BYTES, Value, mismatch};

/// The nominal size of a state's entry, without its contents.
const STATE_BYTES: usize = 128;

pub(super) type Shared = Arc<dyn Any + Send + Sync>;
/// By the handle of the object. An object without an entry has the default state. The frozen ones come first.
pub(super) type States = IndexMap<usize, Shared, FxBuildHasher>;

/// What an engine class keeps in each of its objects. The class reserves memory when the state grows.
pub(crate) trait State: Any + Clone + Default + Send + Sync {
    /// The error, with advice, for a change after the machine was frozen.
    const FROZEN: &'static str;

    /// The nominal size, which is charged when a shared state is copied before a change.
    fn size_bytes(&self) -> usize;
}

#[inline]
fn place(object: Value) -> Outcome<usize> {
    let Value::Object(_, handle) = object else { return mismatch("an instance", object.kind()) };
    Ok(handle.at())
}

fn of_another_class<T>() -> Outcome<T> {
    Err(Error::Invalid("the object belongs to another class").into())
}

impl Evaluator<'_> {
    /// Later changes of the object do not affect the result.
    pub(crate) fn state<T: State>(&self, object: Value) -> Outcome<Arc<T>> {
        match self.machine.heap.states.get(&place(object)?) {
            Some(state) => state.clone().downcast().or_else(|_| of_another_class()),
            None => Ok(Arc::default()),
        }
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn state_mut<T: State>(&mut self, object: Value) -> Outcome<&mut T> {
        let at = place(object)?;
        if self.is_frozen(object) {
            return Err(Error::Invalid(T::FROZEN).into());
        }
        self.machine.heap.before_change_of_state(at);
        let index = match self.machine.heap.states.get_full(&at) {
            Some((index, _, state)) if Arc::strong_count(state) == 1 => index,
            _ => self.make_own_state::<T>(object)?,
        };
        let state = Arc::get_mut(&mut self.machine.heap.states[index]);
        state.and_then(|state| state.downcast_mut()).map_or_else(of_another_class, Ok)
    }

    /// Copies a shared or default state, and returns the index of the copy.
    #[cold]
    fn make_own_state<T: State>(&mut self, object: Value) -> Outcome<usize> {
        let shared = self.state::<T>(object)?;
        self.spend(shared.size_bytes() / VALUE_BYTES)?;
        self.reserve(1, STATE_BYTES + shared.size_bytes())?;
        Ok(self.machine.heap.states.insert_full(place(object)?, Arc::new(T::clone(&shared))).0)
    }

    /// Gives a new object the state of another of its class. They share it until one of them changes.
    pub(crate) fn copy_state(&mut self, from: Value, to: Value) -> Outcome<()> {
        if self.is_frozen(to) {
            return Err(Error::ReadOnly.into());
        }
        if let Some(state) = self.machine.heap.states.get(&place(from)?).cloned() {
            self.reserve(1, STATE_BYTES)?;
            self.machine.heap.states.insert(place(to)?, state);
        }
        Ok(())
    }

    #[inline]
    pub(crate) fn is_frozen(&self, object: Value) -> bool {
        place(object).is_ok_and(|at| self.machine.heap.has_frozen_object(at))
    }
}
