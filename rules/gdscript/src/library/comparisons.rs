//! The methods of strings for natural sorting and for fuzzy searches.

use std::collections::BTreeSet;
use std::convert::identity;

use super::case::{lower, upper};
use super::strings::changed;
use super::{Arguments, Table, boolean, float, int};
use crate::run::{Evaluator, Outcome};
use crate::types::{Kind, Packed};

/// Of adding a pair of characters to a set, or of finding it there.
const BIGRAM_STEPS: usize = 4;

pub(super) const METHODS: Table = &[
    ("naturalcasecmp_to(String) -> int", |e, a| compare(e, a, identity, natural_order)),
    ("naturalnocasecmp_to(String) -> int", |e, a| compare(e, a, upper, natural_order)),
    ("is_subsequence_of(String) -> bool", |e, a| compare(e, a, identity, is_subsequence)),
    ("is_subsequence_ofn(String) -> bool", |e, a| compare(e, a, lower, is_subsequence)),
    ("similarity(String) -> float", |e, a| {
        e.spend((e.size(a.this)? + e.size(a.get(0))?) * BIGRAM_STEPS)?;
        compare(e, a, identity, similarity)
    }),
    ("bigrams() -> PackedStringArray", |e, a| {
        let text = changed(e, a.this, identity)?;
        let pairs = text.windows(2).map(|pair| e.string(&String::from_iter(pair))).collect::<Outcome<_>>()?;
        e.list(Kind::Packed(Packed::String).into(), pairs)
    }),
];

fn compare(
    e: &mut Evaluator<'_>,
    a: Arguments<'_>,
    change: fn(char) -> char,
    work: fn(&[char], &[char]) -> Outcome,
) -> Outcome {
    work(&changed(e, a.this, change)?, &changed(e, a.get(0), change)?)
}

/// A piece of a text. The variants are in the order in which they sort.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Piece<'a> {
    /// Without leading zeros, so a longer number is larger.
    Number {
        length: usize,
        digits: &'a [char],
    },
    Other(char),
}

fn pieces(text: &[char]) -> impl Iterator<Item = Piece<'_>> {
    text.chunk_by(|a, b| a.is_ascii_digit() && b.is_ascii_digit()).map(|run| {
        if !run[0].is_ascii_digit() {
            return Piece::Other(run[0]);
        }
        let digits = &run[leading(run, '0')..];
        Piece::Number { length: digits.len(), digits }
    })
}

fn leading(text: &[char], wanted: char) -> usize {
    text.iter().take_while(|c| **c == wanted).count()
}

/// More leading dots come first. As in Godot, a text of only dots does not equal itself.
fn natural_order(text: &[char], other: &[char]) -> Outcome {
    let dots = leading(text, '.');
    let other_dots = leading(other, '.');
    if other_dots > 0 && other_dots == other.len() && dots >= other_dots {
        return int(1);
    }
    if dots > 0 && dots == text.len() && other_dots >= dots {
        return int(-1);
    }
    int(other_dots.cmp(&dots).then_with(|| pieces(text).cmp(pieces(other))) as i64)
}

fn is_subsequence(part: &[char], whole: &[char]) -> Outcome {
    let mut rest = whole.iter();
    boolean(part.iter().all(|wanted| rest.any(|c| c == wanted)))
}

/// The Sørensen-Dice coefficient of the pairs of characters. As in Godot, a pair of `other` can be found many times.
fn similarity(text: &[char], other: &[char]) -> Outcome {
    if text == other {
        return float(1.0);
    }
    if text.len() < 2 || other.len() < 2 {
        return float(0.0);
    }
    let known = BTreeSet::from_iter(other.windows(2));
    let shared = text.windows(2).filter(|pair| known.contains(pair)).count();
    float(2.0 * shared as f32 / (text.len() + other.len() - 2) as f32)
}
