//! Cubic and Bézier curves, in 64 bits for numbers and in 32 for vectors. They keep Godot's order of operations.

use std::f64::consts::TAU;
use std::ops::{Add, Div, Mul, Neg, Sub};

use super::{Arguments, Table, float};

/// The steps of a curve whose points have times.
pub(super) const TIMED_STEPS: usize = 6;

pub(super) const FUNCTIONS: Table = &[
    ("cubic_interpolate(float, float, float, float, float) -> float", |_, a| float(cubic(points(a), a.float(4)))),
    ("cubic_interpolate_angle(float, float, float, float, float) -> float", |e, a| {
        e.spend(TIMED_STEPS)?;
        float(cubic(unwound(points(a)), a.float(4)))
    }),
    ("cubic_interpolate_in_time(float, float, float, float, float, float, float, float) -> float", |e, a| {
        e.spend(TIMED_STEPS)?;
        float(timed_cubic(points(a), a.float(4), times(a)))
    }),
    ("cubic_interpolate_angle_in_time(float, float, float, float, float, float, float, float) -> float", |e, a| {
        e.spend(2 * TIMED_STEPS)?;
        float(timed_cubic(unwound(points(a)), a.float(4), times(a)))
    }),
    ("bezier_interpolate(float, float, float, float, float) -> float", |_, a| float(bezier(points(a), a.float(4)))),
    ("bezier_derivative(float, float, float, float, float) -> float", |_, a| {
        float(bezier_slope(points(a), a.float(4)))
    }),
];

/// `f32` or `f64`.
pub(super) trait Real:
    Copy
    + PartialEq
    + From<f32>
    + Neg<Output = Self>
    + Add<Output = Self>
    + Sub<Output = Self>
    + Mul<Output = Self>
    + Div<Output = Self>
{
}

impl Real for f32 {}
impl Real for f64 {}

fn points(a: Arguments<'_>) -> [f64; 4] {
    [0, 1, 2, 3].map(|at| a.float(at))
}

fn times(a: Arguments<'_>) -> [f64; 3] {
    [5, 6, 7].map(|at| a.float(at))
}

/// Moves each angle by whole turns to within half a turn of its neighbor.
fn unwound([from, to, before, after]: [f64; 4]) -> [f64; 4] {
    let near = |neighbor: f64, angle: f64| {
        let difference = libm::fmod(angle - neighbor, TAU);
        neighbor + libm::fmod(2.0 * difference, TAU) - difference
    };
    let from = libm::fmod(from, TAU);
    let to = near(from, to);
    [from, to, near(from, before), near(to, after)]
}

pub(super) fn lerp<T: Real>(from: T, to: T, weight: T) -> T {
    from + (to - from) * weight
}

/// A Catmull-Rom spline.
pub(super) fn cubic<T: Real>([from, to, before, after]: [T; 4], weight: T) -> T {
    let [half, two, three, four, five] = [0.5, 2.0, 3.0, 4.0, 5.0].map(T::from);
    let linear = (to - before) * weight;
    let quadratic = (two * before - five * from + four * to - after) * (weight * weight);
    let cubic = (three * from - before - three * to + after) * (weight * weight * weight);
    half * (from * two + linear + quadratic + cubic)
}

/// Barry and Goldman's pyramid. The times are those of `to`, `before` and `after`, and that of `from` is 0.
pub(super) fn timed_cubic<T: Real>([from, to, before, after]: [T; 4], weight: T, [end, earlier, later]: [T; 3]) -> T {
    let zero = T::from(0.0);
    let now = lerp(zero, end, weight);
    let share = |elapsed: T, span: T, if_empty: f32| if span == zero { T::from(if_empty) } else { elapsed / span };
    let first = lerp(before, from, share(now - earlier, -earlier, 0.0));
    let second = lerp(from, to, share(now, end, 0.5));
    let third = lerp(to, after, share(now - end, later - end, 1.0));
    let left = lerp(first, second, share(now - earlier, end - earlier, 0.0));
    let right = lerp(second, third, share(now, later, 1.0));
    lerp(left, right, share(now, end, 0.5))
}

pub(super) fn bezier<T: Real>([start, first, second, end]: [T; 4], at: T) -> T {
    let three = T::from(3.0);
    let rest = T::from(1.0) - at;
    start * (rest * rest * rest)
        + first * (rest * rest) * at * three
        + second * rest * (at * at) * three
        + end * (at * at * at)
}

pub(super) fn bezier_slope<T: Real>([start, first, second, end]: [T; 4], at: T) -> T {
    let [three, six] = [3.0, 6.0].map(T::from);
    let rest = T::from(1.0) - at;
    (first - start) * three * (rest * rest) + (second - first) * six * rest * at + (end - second) * three * (at * at)
}
