//! `RandomNumberGenerator`. With a seed, it gives Godot's numbers. Without one, it takes its seed from the host when
//! it is first used, so it can be made where the host has no random numbers.

use rand_pcg::Pcg32;

use super::EngineClass;
use crate::library::random::{DRAW_STEPS, Dice, LOGARITHM_INPUT_MIN, NORMAL_STEPS, STREAM};
use crate::library::{Arguments, float, int};
use crate::run::{Evaluator, Outcome, State, Value, ensure};

pub(super) const CLASS: EngineClass = EngineClass {
    name: "RandomNumberGenerator",
    base: "RefCounted",
    is_singleton: false,
    declarations: "var seed: int: get = get_seed, set = set_seed\nvar state: int: get = get_state, set = set_state",
    methods: &[
        ("set_seed(seed: int) -> void", |e, a| {
            *e.state_mut(a.this)? = Generator::seeded(a.int(0) as u64);
            Ok(Value::Null)
        }),
        ("get_seed() -> int", |e, a| int(started(e, a.this)?.seed as i64)),
        ("set_state(state: int) -> void", |e, a| {
            e.state_mut::<Generator>(a.this)?.numbers = Some(Pcg32::from_state(a.int(0) as u64, STREAM));
            Ok(Value::Null)
        }),
        ("get_state() -> int", |e, a| int(started(e, a.this)?.numbers.map_or(0, |it| it.state() as i64))),
        ("randomize() -> void", |e, a| {
            if e.state::<Generator>(a.this)?.numbers.is_some() {
                *e.state_mut(a.this)? = Generator::default();
            }
            Ok(Value::Null)
        }),
        ("randi() -> int", |e, a| int(draw(e, a.this, |dice| dice.bits())?.into())),
        ("randf() -> float", |e, a| float(draw(e, a.this, |dice| dice.single())?)),
        ("randi_range(from: int, to: int) -> int", |e, a| {
            draw(e, a.this, |dice| dice.between(a.int(0), a.int(1))).map(Value::Int)
        }),
        ("randf_range(from: float, to: float) -> float", |e, a| {
            let [from, to] = [a.float(0) as f32, a.float(1) as f32];
            float(draw(e, a.this, |dice| dice.single())? * (to - from) + from)
        }),
        ("randfn(mean: float = 0.0, deviation: float = 1.0) -> float", normal),
        ("rand_weighted(weights: PackedFloat32Array) -> int", weighted),
    ],
};

#[derive(Clone, Default)]
struct Generator {
    seed: u64,
    /// `None` until it has a seed.
    numbers: Option<Pcg32>,
}

impl Generator {
    fn seeded(seed: u64) -> Self {
        Self { seed, numbers: Some(Pcg32::new(seed, STREAM)) }
    }
}

impl State for Generator {
    const FROZEN: &'static str = "all handlers share this RandomNumberGenerator, so it cannot keep a seed or a state; \
        make a new one in the handler, or give this one no seed";

    fn size_bytes(&self) -> usize {
        0
    }
}

/// A copy of the generator, which now has a seed.
fn started(e: &mut Evaluator<'_>, object: Value) -> Outcome<Generator> {
    if e.state::<Generator>(object)?.numbers.is_none() {
        *e.state_mut(object)? = Generator::seeded(Dice::Host(e.host).wide_bits()?);
    }
    Ok(Generator::clone(&*e.state(object)?))
}

fn draw<T>(e: &mut Evaluator<'_>, object: Value, roll: impl FnOnce(&mut Dice<'_>) -> Outcome<T>) -> Outcome<T> {
    e.spend(DRAW_STEPS)?;
    // No script can know the seed of a shared generator that has none, so it needs no state.
    if e.is_frozen(object) && e.state::<Generator>(object)?.numbers.is_none() {
        return roll(&mut Dice::Host(e.host));
    }
    loop {
        if let Some(numbers) = &mut e.state_mut::<Generator>(object)?.numbers {
            return roll(&mut Dice::Seeded(numbers));
        }
        started(e, object)?;
    }
}

fn normal(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    e.spend(NORMAL_STEPS)?;
    let [size, turn] = draw(e, a.this, |dice| Ok([dice.single()?, dice.single()?]))?;
    let size = f64::from(size);
    let size = if size < LOGARITHM_INPUT_MIN { size + LOGARITHM_INPUT_MIN } else { size } as f32;
    // Rounding the results of 64 bits comes closest to the C libraries' functions of 32 bits.
    let cosine = libm::cos((std::f32::consts::TAU * turn).into()) as f32;
    let logarithm = libm::log(size.into()) as f32;
    let [mean, deviation] = [0, 1].map(|at| f64::from(a.float(at) as f32));
    float((mean + deviation * (f64::from(cosine) * (-2.0 * f64::from(logarithm)).sqrt())) as f32)
}

fn weighted(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let weights = Vec::from_iter(e.items(a.get(0))?.iter().map(|it| it.number().unwrap_or_default() as f32));
    ensure(!weights.is_empty(), "`rand_weighted` needs at least one weight")?;
    let mut left = draw(e, a.this, |dice| dice.single())? * weights.iter().sum::<f32>();
    for (at, weight) in (0..).zip(&weights) {
        left -= weight;
        if left < 0.0 {
            return int(at);
        }
    }
    crate::library::index(weights.iter().rposition(|weight| *weight > 0.0))
}
