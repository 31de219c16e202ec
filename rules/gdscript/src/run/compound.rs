//! Stores the values that are too large for a [`Value`], such as rectangles, colors and transforms.

use super::compare::Key;
use super::convert::to_i32;
use super::{Evaluator, Handle, Outcome, Value, ensure, make_vector, mismatch};
use crate::types::{Compound, Kind};

const WORD_BYTES: usize = 4;
/// The components that a key holds without an allocation.
const SCALAR_KEY_WORDS: usize = 6;

impl Evaluator<'_> {
    #[inline]
    pub(crate) fn words(&self, value: Value) -> &[u32] {
        let Value::Compound(compound, first) = value else { return &[] };
        &self.machine.heap.words[first.at()..][..compound.components()]
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn make_words(&mut self, compound: Compound, words: &[u32]) -> Outcome {
        debug_assert_eq!(words.len(), compound.components());
        self.reserve(words.len(), WORD_BYTES)?;
        let all = &mut self.machine.heap.words;
        let first = Handle(all.len());
        all.extend_from_slice(words);
        Ok(Value::Compound(compound, first))
    }

    /// A copy of a compound in which every `stride`th word from `first` on is replaced.
    pub(crate) fn with_words(&mut self, value: Value, first: usize, stride: usize, words: &[u32]) -> Outcome {
        let Value::Compound(compound, old) = value else { return Ok(value) };
        self.reserve(compound.components(), WORD_BYTES)?;
        let all = &mut self.machine.heap.words;
        let new = all.len();
        all.extend_from_within(old.at()..old.at() + compound.components());
        all[new + first..].iter_mut().step_by(stride).zip(words).for_each(|(word, changed)| *word = *changed);
        Ok(Value::Compound(compound, Handle(new)))
    }

    /// A compound must have at least `N` components. Any other value gives zeros.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn first_words<const N: usize>(&self, value: Value) -> [u32; N] {
        let Value::Compound(compound, first) = value else { return [0; N] };
        debug_assert!(N <= compound.components());
        self.machine.heap.words[first.at()..].first_chunk().copied().unwrap_or([0; N])
    }

    /// The first components of a compound of floats.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn floats<const N: usize>(&self, value: Value) -> [f32; N] {
        self.first_words(value).map(f32::from_bits)
    }

    /// The components of a `Rect2i` or a `Vector4i`.
    #[inline]
    pub(crate) fn ints(&self, value: Value) -> [i32; 4] {
        self.first_words(value).map(u32::cast_signed)
    }

    /// It charges memory, but no steps.
    #[inline]
    pub(crate) fn make_floats<const N: usize>(&mut self, compound: Compound, floats: [f32; N]) -> Outcome {
        self.make_words(compound, &floats.map(f32::to_bits))
    }

    #[inline]
    pub(crate) fn make_ints(&mut self, compound: Compound, ints: [i32; 4]) -> Outcome {
        self.make_words(compound, &ints.map(i32::cast_unsigned))
    }

    /// The components of any compound, without loss.
    pub(crate) fn parts_of(&self, value: Value) -> impl Iterator<Item = f64> {
        let has_integers = value.kind().has_integer_components();
        let read =
            move |word: &u32| if has_integers { word.cast_signed().into() } else { f32::from_bits(*word).into() };
        self.words(value).iter().map(read)
    }

    /// `parts` must have a number for each component.
    pub(crate) fn make_compound(&mut self, compound: Compound, parts: impl IntoIterator<Item = f64>) -> Outcome {
        let mut words = [0; Compound::Transform3D.components()];
        for (word, part) in words.iter_mut().zip(parts) {
            *word = if compound.has_integers() { to_i32(part)?.cast_unsigned() } else { (part as f32).to_bits() };
        }
        self.make_words(compound, &words[..compound.components()])
    }

    /// See [`Values::with_components`](super::Values::with_components).
    pub(crate) fn with_components(&mut self, kind: Kind, components: &[f64]) -> Outcome {
        ensure(
            !components.is_empty() && components.len() == kind.components(),
            "the type has another number of components",
        )?;
        if let Kind::Compound(compound) = kind {
            self.make_compound(compound, components.iter().copied())
        } else {
            make_vector(kind, &mut |axis| Ok(Value::Float(components[axis])))
        }
    }

    /// See [`Values::components`](super::Values::components).
    pub(crate) fn components(&self, value: Value) -> Outcome<Vec<f64>> {
        let mut components = match (value, value.parts()) {
            (_, Some(parts)) => parts[..value.kind().axes()].to_vec(),
            (Value::Compound(..), None) => self.parts_of(value).collect(),
            _ => return mismatch("a value with components", value.kind()),
        };
        for component in components.iter_mut().filter(|it| it.is_nan()) {
            *component = f64::NAN;
        }
        Ok(components)
    }

    pub(super) fn compound_key(&self, value: Value) -> Key {
        let kind = value.kind();
        let words = self.words(value).iter().map(|word| match f32::from_bits(*word) {
            _ if kind.has_integer_components() => *word,
            float if float.is_nan() => u32::MAX,
            float => (float + 0.0).to_bits(),
        });
        if words.len() > SCALAR_KEY_WORDS {
            return Key::Words(kind, words.collect());
        }
        let mut pairs = [0; SCALAR_KEY_WORDS / 2];
        for (at, word) in words.enumerate() {
            pairs[at / 2] = pairs[at / 2] << u32::BITS | u64::from(word);
        }
        Key::Scalar(kind, pairs)
    }
}
