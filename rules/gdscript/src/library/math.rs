//! Mathematics. It uses `libm`, never the platform, and keeps Godot's order of operations and comparisons.

use std::f64::consts::{PI, TAU};

use super::{Arguments, Table, boolean, float, int};
use crate::run::{Error, Evaluator, Outcome, Value, ensure, make_vector, mismatch, to_i32, to_int};
use crate::tree::Binary;
use crate::types::{Compound, Kind};

pub(super) const EPSILON: f64 = 0.00001;
const DECIBELS_PER_NEPER: f64 = 8.685_889_638_065_037;
const NEPERS_PER_DECIBEL: f64 = 0.115_129_254_649_702_28;
/// The least fraction with each number of decimals. They allow for rounding.
const DECIMAL_THRESHOLDS: [f64; 10] =
    [9.999e-1, 9.999e-2, 9.999e-3, 9.999e-4, 9.999e-5, 9.999e-6, 9.999e-7, 9.999e-8, 9.999e-9, 9.999e-10];

pub(super) const FUNCTIONS: Table = &[
    ("sin(float) -> float", |_, a| float(libm::sin(a.float(0)))),
    ("cos(float) -> float", |_, a| float(libm::cos(a.float(0)))),
    ("tan(float) -> float", |_, a| float(libm::tan(a.float(0)))),
    ("sinh(float) -> float", |_, a| float(libm::sinh(a.float(0)))),
    ("cosh(float) -> float", |_, a| float(libm::cosh(a.float(0)))),
    ("tanh(float) -> float", |_, a| float(libm::tanh(a.float(0)))),
    ("asin(float) -> float", |_, a| float(libm::asin(clamp(a.float(0), -1.0, 1.0)))),
    ("acos(float) -> float", |_, a| float(libm::acos(clamp(a.float(0), -1.0, 1.0)))),
    ("atan(float) -> float", |_, a| float(libm::atan(a.float(0)))),
    ("atan2(float, float) -> float", |_, a| float(libm::atan2(a.float(0), a.float(1)))),
    ("asinh(float) -> float", |_, a| float(libm::asinh(a.float(0)))),
    ("acosh(float) -> float", |_, a| float(libm::acosh(max(1.0, a.float(0))))),
    ("atanh(float) -> float", |_, a| float(libm::atanh(clamp(a.float(0), -1.0, 1.0)))),
    ("linear_to_db(float) -> float", |_, a| float(libm::log(a.float(0)) * DECIBELS_PER_NEPER)),
    ("db_to_linear(float) -> float", |_, a| float(libm::exp(a.float(0) * NEPERS_PER_DECIBEL))),
    ("nearest_po2(int) -> int", |_, a| {
        let power = a.int(0).cast_unsigned().checked_next_power_of_two().unwrap_or(0);
        int(if a.int(0) == 0 { 0 } else { power.cast_signed() })
    }),
    ("step_decimals(float) -> int", |_, a| {
        let fraction = a.float(0).abs() - f64::from(to_i32(a.float(0).abs())?);
        int(DECIMAL_THRESHOLDS.iter().position(|it| fraction >= *it).unwrap_or(0) as i64)
    }),
    ("exp(float) -> float", |_, a| float(libm::exp(a.float(0)))),
    ("log(float) -> float", |_, a| float(libm::log(a.float(0)))),
    ("pow(float, float) -> float", |_, a| float(libm::pow(a.float(0), a.float(1)))),
    ("sqrt(float) -> float", |_, a| float(a.float(0).sqrt())),
    ("deg_to_rad(float) -> float", |_, a| float(a.float(0) * (PI / 180.0))),
    ("rad_to_deg(float) -> float", |_, a| float(a.float(0) * (180.0 / PI))),
    ("abs(Variant) -> Variant", |e, a| of_any(e, a, |[it, _]| abs(it))),
    ("absf(float) -> float", |_, a| abs(a.get(0))),
    ("absi(int) -> int", |_, a| abs(a.get(0))),
    ("sign(Variant) -> Variant", |e, a| of_any(e, a, |[it, _]| signum(it))),
    ("signf(float) -> float", |_, a| signum(a.get(0))),
    ("signi(int) -> int", |_, a| signum(a.get(0))),
    ("floor(Variant) -> Variant", |e, a| of_any(e, a, |[it, _]| each(it, Some, libm::floor))),
    ("floorf(float) -> float", |_, a| float(libm::floor(a.float(0)))),
    ("floori(float) -> int", |_, a| int(to_int(libm::floor(a.float(0)))?)),
    ("ceil(Variant) -> Variant", |e, a| of_any(e, a, |[it, _]| each(it, Some, libm::ceil))),
    ("ceilf(float) -> float", |_, a| float(libm::ceil(a.float(0)))),
    ("ceili(float) -> int", |_, a| int(to_int(libm::ceil(a.float(0)))?)),
    ("round(Variant) -> Variant", |e, a| of_any(e, a, |[it, _]| each(it, Some, libm::round))),
    ("roundf(float) -> float", |_, a| float(libm::round(a.float(0)))),
    ("roundi(float) -> int", |_, a| int(to_int(libm::round(a.float(0)))?)),
    ("snapped(Variant, Variant) -> Variant", |e, a| of_any(e, a, |[it, step]| snapped(it, step))),
    ("snappedf(float, float) -> float", |_, a| snapped(a.get(0), a.get(1))),
    ("snappedi(float, int) -> int", |_, a| snapped(a.get(0), a.get(1))),
    ("min(Variant, Variant, ...) -> Variant", |e, a| extreme(e, a, Binary::Greater)),
    ("minf(float, float) -> float", |_, a| float(min(a.float(0), a.float(1)))),
    ("mini(int, int) -> int", |_, a| int(min(a.int(0), a.int(1)))),
    ("max(Variant, Variant, ...) -> Variant", |e, a| extreme(e, a, Binary::Less)),
    ("maxf(float, float) -> float", |_, a| float(max(a.float(0), a.float(1)))),
    ("maxi(int, int) -> int", |_, a| int(max(a.int(0), a.int(1)))),
    ("clamp(Variant, Variant, Variant) -> Variant", |e, a| {
        let raised = replace_if(e, a.get(0), Binary::Less, a.get(1))?;
        replace_if(e, raised, Binary::Greater, a.get(2))
    }),
    ("clampf(float, float, float) -> float", |_, a| float(clamp(a.float(0), a.float(1), a.float(2)))),
    ("clampi(int, int, int) -> int", |_, a| int(clamp(a.int(0), a.int(1), a.int(2)))),
    ("fmod(float, float) -> float", |_, a| float(libm::fmod(a.float(0), a.float(1)))),
    ("fposmod(float, float) -> float", |_, a| float(float_posmod(a.float(0), a.float(1)))),
    ("posmod(int, int) -> int", |_, a| {
        int(posmod(a.int(0).into(), a.int(1).into()).ok_or(Error::DivisionByZero)? as i64)
    }),
    ("wrap(Variant, Variant, Variant) -> Variant", wrap),
    ("wrapf(float, float, float) -> float", wrap),
    ("wrapi(int, int, int) -> int", wrap),
    ("pingpong(float, float) -> float", |_, a| {
        let length = a.float(1);
        let turns = (a.float(0) - length) / (length * 2.0);
        float(if length == 0.0 { 0.0 } else { ((turns - libm::floor(turns)) * length * 2.0 - length).abs() })
    }),
    ("lerp(Variant, Variant, float) -> Variant", |e, a| {
        let [from, to] = [a.get(0), a.get(1)];
        if let Some(method) = blending_method(from.kind())
            && from.kind() == to.kind()
        {
            return e.call_named(from, method, &a.values[1..]);
        }
        let applies = from.kind() == to.kind()
            && (from.number().is_some() || matches!(from.kind(), Kind::Vector2 | Kind::Vector3));
        ensure(applies, "`lerp` needs two ints, two floats or two vectors of floats")?;
        lerp(e, from, to, a.get(2))
    }),
    ("lerpf(float, float, float) -> float", |e, a| lerp(e, a.get(0), a.get(1), a.get(2))),
    ("lerp_angle(float, float, float) -> float", |_, a| float(a.float(0) + turn(a.float(0), a.float(1)) * a.float(2))),
    ("angle_difference(float, float) -> float", |_, a| float(turn(a.float(0), a.float(1)))),
    ("inverse_lerp(float, float, float) -> float", |_, a| float(share(a.float(0), a.float(1), a.float(2)))),
    ("remap(float, float, float, float, float) -> float", |e, a| {
        lerp(e, a.get(3), a.get(4), Value::Float(share(a.float(1), a.float(2), a.float(0))))
    }),
    ("smoothstep(float, float, float) -> float", |_, a| {
        let [from, to, at] = [0, 1, 2].map(|at| a.float(at));
        if is_close(from, to) {
            return float(if at <= min(from, to) { from > to } else { from <= to });
        }
        let share = clamp(share(from, to, at), 0.0, 1.0);
        float(share * share * (3.0 - 2.0 * share))
    }),
    ("ease(float, float) -> float", |_, a| float(ease(clamp(a.float(0), 0.0, 1.0), a.float(1)))),
    ("rotate_toward(float, float, float) -> float", |_, a| {
        let way = turn(a.float(0), a.float(1));
        let distance = clamp(a.float(2), way.abs() - PI, way.abs());
        float(a.float(0) + distance * if way >= 0.0 { 1.0 } else { -1.0 })
    }),
    ("move_toward(float, float, float) -> float", |_, a| {
        let way = a.float(1) - a.float(0);
        float(if way.abs() <= a.float(2) { a.float(1) } else { a.float(0) + sign(way) * a.float(2) })
    }),
    ("is_nan(float) -> bool", |_, a| boolean(a.float(0).is_nan())),
    ("is_inf(float) -> bool", |_, a| boolean(a.float(0).is_infinite())),
    ("is_finite(float) -> bool", |_, a| boolean(a.float(0).is_finite())),
    ("is_equal_approx(float, float) -> bool", |_, a| boolean(is_close(a.float(0), a.float(1)))),
    ("is_zero_approx(float) -> bool", |_, a| boolean(a.float(0).abs() < EPSILON)),
    ("Vector2.from_angle(float) -> Vector2", |_, a| {
        Ok(Value::Vector2([libm::cosf, libm::sinf].map(|it| it(a.float(0) as f32))))
    }),
];

pub(super) fn min<T: PartialOrd>(a: T, b: T) -> T {
    if a < b { a } else { b }
}

pub(super) fn max<T: PartialOrd>(a: T, b: T) -> T {
    if a > b { a } else { b }
}

pub(super) fn clamp<T: PartialOrd>(value: T, low: T, high: T) -> T {
    if value < low { low } else { min(high, value) }
}

pub(super) fn sign(value: f64) -> f64 {
    f64::from(value > 0.0) - f64::from(value < 0.0)
}

fn share(from: f64, to: f64, at: f64) -> f64 {
    (at - from) / (to - from)
}

fn turn(from: f64, to: f64) -> f64 {
    let difference = libm::fmod(to - from, TAU);
    libm::fmod(2.0 * difference, TAU) - difference
}

/// A curve above 1 starts slowly, one below 1 ends slowly, and a negative one does the same at both ends.
fn ease(at: f64, curve: f64) -> f64 {
    match curve {
        1.0.. => libm::pow(at, curve),
        _ if curve > 0.0 => 1.0 - libm::pow(1.0 - at, 1.0 / curve),
        _ if curve < 0.0 && at < 0.5 => libm::pow(at * 2.0, -curve) * 0.5,
        _ if curve < 0.0 => (1.0 - libm::pow(1.0 - (at - 0.5) * 2.0, -curve)) * 0.5 + 0.5,
        _ => 0.0,
    }
}

fn is_close(a: f64, b: f64) -> bool {
    a == b || (a - b).abs() < max(EPSILON, EPSILON * a.abs())
}

pub(super) fn float_posmod(value: f64, modulus: f64) -> f64 {
    let rest = libm::fmod(value, modulus);
    rest + if sign(rest) * sign(modulus) < 0.0 { modulus } else { 0.0 }
}

/// The method that `lerp` calls for a compound.
fn blending_method(kind: Kind) -> Option<&'static str> {
    let Kind::Compound(compound) = kind else { return None };
    match compound {
        Compound::Vector4 | Compound::Color => Some("lerp"),
        Compound::Quaternion | Compound::Basis => Some("slerp"),
        Compound::Transform2D | Compound::Transform3D => Some("interpolate_with"),
        Compound::Rect2 | Compound::Rect2i | Compound::Vector4i | Compound::Plane | Compound::Aabb => None,
    }
}

/// Applies a function to the first two arguments, or to each of their components if all are 4D vectors of one type.
fn of_any(e: &mut Evaluator<'_>, a: Arguments<'_>, function: fn([Value; 2]) -> Outcome) -> Outcome {
    let kind = a.get(0).kind();
    if !kind.is_4d_vector() || a.values.iter().any(|it| it.kind() != kind) {
        return function([a.get(0), a.get(1)]);
    }
    let mut parts = [0.0; 4];
    for (axis, part) in (0..).map(Value::Int).zip(&mut parts) {
        let second = a.values.get(1).map(|it| e.index(*it, axis)).transpose()?;
        *part = number(function([e.index(a.get(0), axis)?, second.unwrap_or_default()])?)?;
    }
    e.with_components(kind, &parts)
}

fn posmod(value: i128, modulus: i128) -> Option<i128> {
    (value.checked_rem(modulus)? + modulus).checked_rem(modulus)
}

/// Applies a function to a number, or to each component of a vector.
pub(super) fn each(value: Value, of_int: fn(i64) -> Option<i64>, of_float: fn(f64) -> f64) -> Outcome {
    match value {
        Value::Int(it) => int(of_int(it).ok_or(Error::Overflow)?),
        Value::Float(it) => float(of_float(it)),
        _ if value.parts().is_some() => make_vector(value.kind(), &mut |axis| each(value.part(axis), of_int, of_float)),
        _ => mismatch("a number or a vector", value.kind()),
    }
}

pub(super) fn abs(value: Value) -> Outcome {
    each(value, i64::checked_abs, f64::abs)
}

pub(super) fn signum(value: Value) -> Outcome {
    each(value, |it| Some(it.signum()), sign)
}

pub(super) fn snap(value: f64, step: f64) -> f64 {
    if step == 0.0 { value } else { libm::floor(value / step + 0.5) * step }
}

pub(super) fn snapped(value: Value, step: Value) -> Outcome {
    if value.parts().is_some() && value.kind() == step.kind() {
        return make_vector(value.kind(), &mut |axis| snapped(value.part(axis), step.part(axis)));
    }
    let result = snap(number(value)?, number(step)?);
    if step.int().is_some() { int(to_int(result)?) } else { float(result) }
}

pub(super) fn number(value: Value) -> Outcome<f64> {
    value.number().map_or_else(|| mismatch("a number", value.kind()), Ok)
}

pub(super) fn lerp(e: &mut Evaluator<'_>, from: Value, to: Value, weight: Value) -> Outcome {
    let way = e.binary(Binary::Subtract, to, from)?;
    let part = e.binary(Binary::Multiply, way, weight)?;
    e.binary(Binary::Add, from, part)
}

fn replace_if(e: &mut Evaluator<'_>, value: Value, comparison: Binary, other: Value) -> Outcome {
    Ok(if e.binary(comparison, value, other)? == Value::Bool(true) { other } else { value })
}

fn extreme(e: &mut Evaluator<'_>, a: Arguments<'_>, is_worse: Binary) -> Outcome {
    a.values.iter().try_fold(a.get(0), |best, next| number(*next).and_then(|_| replace_if(e, best, is_worse, *next)))
}

fn wrap(_: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    if let [Value::Int(value), Value::Int(low), Value::Int(high)] = *a.values {
        let [value, low, high] = [value, low, high].map(i128::from);
        return int((low + posmod(value - low, high - low).unwrap_or(0)) as i64);
    }
    let [value, low, high] = [number(a.get(0))?, number(a.get(1))?, number(a.get(2))?];
    let wrapped = value - (high - low) * libm::floor(share(low, high, value));
    float(if (high - low).abs() < EPSILON || is_close(wrapped, high) { low } else { wrapped })
}
