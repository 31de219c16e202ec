//! `randi()` and its relatives. They draw from the host's stream, or give Godot's sequence after a call of `seed`.

use rand_pcg::Pcg32;
use rand_pcg::rand_core::Rng;

use super::{Arguments, Table, float, int};
use crate::run::{Evaluator, Outcome, Value, ensure};
use crate::types::{Kind, Packed};

/// Godot's generators all use this one of PCG's streams.
pub(super) const STREAM: u64 = 1_442_695_040_888_963_407;
/// A normal distribution takes the logarithm of no less than this.
pub(super) const LOGARITHM_INPUT_MIN: f64 = 0.00001;
pub(super) const DRAW_STEPS: usize = 2;
pub(super) const NORMAL_STEPS: usize = 10;

pub(super) const FUNCTIONS: Table = &[
    ("seed(int)", |e, a| {
        e.machine.heap.seeded = Some(Pcg32::new(a.int(0) as u64, STREAM));
        Ok(Value::Null)
    }),
    ("randomize()", |e, _| {
        e.machine.heap.seeded = None;
        Ok(Value::Null)
    }),
    ("randi() -> int", |e, _| int(draw(e, |dice| dice.bits())?.into())),
    ("randf() -> float", |e, _| float(draw(e, |dice| dice.bits())? as f32 / u32::MAX as f32)),
    ("randi_range(int, int) -> int", |e, a| draw(e, |dice| dice.between(a.int(0), a.int(1))).map(Value::Int)),
    ("randf_range(float, float) -> float", |e, a| {
        float(draw(e, |dice| dice.double())? * (a.float(1) - a.float(0)) + a.float(0))
    }),
    ("randfn(float, float) -> float", |e, a| {
        e.spend(NORMAL_STEPS)?;
        let [size, turn] = draw(e, |dice| Ok([dice.double()?, dice.double()?]))?;
        let size = if size < LOGARITHM_INPUT_MIN { size + LOGARITHM_INPUT_MIN } else { size };
        float(a.float(0) + a.float(1) * (libm::cos(std::f64::consts::TAU * turn) * (-2.0 * libm::log(size)).sqrt()))
    }),
    ("rand_from_seed(int) -> PackedInt64Array", |e, a| {
        let first = Pcg32::new(a.int(0) as u64, STREAM).next_u32();
        e.list(Kind::Packed(Packed::Int64).into(), vec![Value::Int(first.into()), a.get(0)])
    }),
];

pub(super) const OF_ARRAYS: Table = &[
    ("shuffle()", shuffle),
    ("pick_random() -> Variant", |e, a| {
        let size = e.size(a.this)?;
        ensure(size > 0, "an empty array has no item to pick")?;
        let at = draw(e, |dice| dice.bits())? as usize % size;
        Ok(e.item(a.this, at)?.unwrap_or_default())
    }),
];

/// A source of random bits, with Godot's ways of turning them into numbers.
pub(super) enum Dice<'a> {
    Seeded(&'a mut Pcg32),
    /// Each draw asks the host, because a player could predict a `Pcg32` from its earlier results.
    Host(&'a mut dyn crate::Host),
}

impl Dice<'_> {
    #[inline]
    pub(super) fn bits(&mut self) -> Outcome<u32> {
        match self {
            Self::Seeded(generator) => Ok(generator.next_u32()),
            Self::Host(host) => host.random(),
        }
    }

    /// Including both ends, which Godot cuts to 32 bits.
    pub(super) fn between(&mut self, from: i64, to: i64) -> Outcome<i64> {
        let [from, to] = [from as i32, to as i32];
        let low = i64::from(from.min(to));
        if from == to {
            return Ok(low);
        }
        let count = u64::from(from.abs_diff(to)) + 1;
        // Without the draws below this, all remainders are equally likely.
        let surplus = (1 << u32::BITS) % count;
        loop {
            let bits = u64::from(self.bits()?);
            if bits >= surplus {
                return Ok(low + (bits % count) as i64);
            }
        }
    }

    /// The scale of the next float: each leading zero of a draw halves it. `None` if that float is zero.
    fn scale(&mut self) -> Outcome<Option<f64>> {
        let bits = self.bits()?;
        Ok((bits != 0).then(|| 1.0 / f64::from(1_u32 << bits.leading_zeros())))
    }

    /// From 0 to 1.
    pub(super) fn single(&mut self) -> Outcome<f32> {
        let Some(scale) = self.scale()? else { return Ok(0.0) };
        let odd = self.bits()? | 1 << (u32::BITS - 1) | 1;
        Ok(odd as f32 / (1_u64 << u32::BITS) as f32 * scale as f32)
    }

    fn double(&mut self) -> Outcome<f64> {
        let Some(scale) = self.scale()? else { return Ok(0.0) };
        let odd = self.wide_bits()? | 1 << (u64::BITS - 1) | 1;
        Ok(odd as f64 / (1_u128 << u64::BITS) as f64 * scale)
    }

    pub(super) fn wide_bits(&mut self) -> Outcome<u64> {
        Ok(u64::from(self.bits()?) << u32::BITS | u64::from(self.bits()?))
    }
}

fn draw<T>(e: &mut Evaluator<'_>, roll: impl FnOnce(&mut Dice<'_>) -> Outcome<T>) -> Outcome<T> {
    e.spend(DRAW_STEPS)?;
    match &mut e.machine.heap.seeded {
        Some(generator) => roll(&mut Dice::Seeded(generator)),
        None => roll(&mut Dice::Host(e.host)),
    }
}

fn shuffle(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let size = e.array_mut(a.this)?.items.len();
    for last in (1..size).rev() {
        let other = draw(e, |dice| dice.bits())? as usize % (last + 1);
        e.array_mut(a.this)?.items.swap(last, other);
    }
    Ok(Value::Null)
}
