//! Functions of 32-bit floats that round like those of glibc, which Godot calls on Linux. `libm`'s own 32-bit versions
//! often differ from them in the last bit, which a chain of rotations would magnify.

use std::f64::consts::{FRAC_2_PI, FRAC_PI_2, FRAC_PI_4};

/// The bits of the coefficients of x³, x⁵ and x⁷. The polynomials are those of Arm's Optimized Routines.
const SINE: [u64; 3] = [0xbfc5_5554_5995_a603, 0x3f81_1076_0523_0bc4, 0xbf29_94eb_3774_cf24];
/// The bits of the coefficients of x², x⁴, x⁶ and x⁸.
const COSINE: [u64; 4] = [0xbfdf_ffff_fd0c_621c, 0x3fa5_5553_e106_8f19, 0xbf56_c087_e89a_359d, 0x3ef9_9343_027b_f8c3];
/// Below it, the sine rounds to the angle.
const TINY_ANGLE: f32 = 1.0 / 4096.0;
/// From it on, subtracting quarter turns loses too many bits.
const LARGE_ANGLE: f32 = 120.0;

pub(super) fn sin_cos(angle: f32) -> (f32, f32) {
    if angle.abs() < TINY_ANGLE {
        return (angle, 1.0);
    }
    let mut wide = f64::from(angle);
    if wide.abs() < FRAC_PI_4 {
        return near_zero(wide);
    }
    if angle.abs() >= LARGE_ANGLE {
        let (sin, cos) = libm::sincos(wide);
        wide = libm::atan2(sin, cos);
    }
    let quarters = libm::floor(wide * FRAC_2_PI + 0.5);
    let (sin, cos) = near_zero(wide - quarters * FRAC_PI_2);
    match (quarters as i32).rem_euclid(4) {
        0 => (sin, cos),
        1 => (cos, -sin),
        2 => (-sin, -cos),
        _ => (-cos, sin),
    }
}

/// The sine and the cosine within an eighth of a turn.
fn near_zero(angle: f64) -> (f32, f32) {
    let square = angle * angle;
    let series = |terms: &[u64]| terms.iter().rev().fold(0.0, |sum, term| (sum + f64::from_bits(*term)) * square);
    ((angle + angle * series(&SINE)) as f32, (1.0 + series(&COSINE)) as f32)
}

pub(super) fn sin(angle: f32) -> f32 {
    sin_cos(angle).0
}

/// Like Godot, it clamps the sine.
pub(super) fn asin(sine: f32) -> f32 {
    libm::asin(sine.clamp(-1.0, 1.0).into()) as f32
}

/// Like Godot, it clamps the cosine.
pub(super) fn acos(cosine: f32) -> f32 {
    libm::acos(cosine.clamp(-1.0, 1.0).into()) as f32
}

pub(super) fn atan2(y: f32, x: f32) -> f32 {
    libm::atan2(y.into(), x.into()) as f32
}

pub(super) fn pow(base: f32, exponent: f32) -> f32 {
    libm::pow(base.into(), exponent.into()) as f32
}

pub(super) fn cbrt(value: f32) -> f32 {
    libm::cbrt(value.into()) as f32
}
