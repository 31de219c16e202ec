//! The digits of a float by Grisu2 (Loitsch, "Printing Floating-Point Numbers Quickly and Accurately with Integers",
//! 2010), which Godot uses. They identify the float, but are not always the nearest ones, so the standard library and
//! the crate `dtoa` differ from Godot in the last digit.

use std::sync::LazyLock;

const POWER_MIN: i32 = -300;
const POWER_MAX: i32 = 324;
const POWER_STRIDE: usize = 8;
/// A number is scaled so that at most this many of its bits come after the point.
const FRACTION_BITS_MAX: i32 = 60;
/// Enough bits after the point for the smallest power, and before it for the largest.
const LIMBS: usize = 20;

/// `mantissa * 2^exponent`, where the mantissa's highest bit is set.
#[derive(Clone, Copy)]
struct Power {
    decimal: i32,
    mantissa: u64,
    exponent: i32,
}

static POWERS: LazyLock<Vec<Power>> =
    LazyLock::new(|| (POWER_MIN..=POWER_MAX).step_by(POWER_STRIDE).map(Power::of_ten).collect());

impl Power {
    /// It calculates with a long fixed-point number, whose most significant limb comes first.
    fn of_ten(decimal: i32) -> Self {
        let mut limbs = [0_u64; 2 * LIMBS];
        limbs[LIMBS - 1] = 1;
        for _ in 0..decimal.abs() {
            let mut carry = 0_u128;
            if decimal > 0 {
                for limb in limbs.iter_mut().rev() {
                    carry += u128::from(*limb) * 10;
                    *limb = carry as u64;
                    carry >>= u64::BITS;
                }
            } else {
                for limb in &mut limbs {
                    carry = carry << u64::BITS | u128::from(*limb);
                    *limb = (carry / 10) as u64;
                    carry %= 10;
                }
            }
        }
        let first = limbs.iter().take_while(|limb| **limb == 0).count();
        let zeros = limbs[first].leading_zeros();
        let leading = (u128::from(limbs[first]) << u64::BITS | u128::from(limbs[first + 1])) << zeros;
        let exponent = (LIMBS as i32 - 1 - first as i32) * u64::BITS as i32 - zeros as i32;
        Self { decimal, mantissa: rounded_half(leading), exponent }
    }
}

/// The upper 64 bits.
fn rounded_half(wide: u128) -> u64 {
    ((wide + (1 << (u64::BITS - 1))) >> u64::BITS) as u64
}

/// A positive, finite number as `digits * 10^exponent`.
pub(super) struct Decimal {
    pub(super) digits: u64,
    pub(super) exponent: i32,
}

impl Decimal {
    pub(super) fn of_double(double: f64) -> Self {
        Self::of_bits(double.to_bits(), f64::MANTISSA_DIGITS, f64::MIN_EXP)
    }

    pub(super) fn of_single(single: f32) -> Self {
        Self::of_bits(single.to_bits().into(), f32::MANTISSA_DIGITS, f32::MIN_EXP)
    }

    fn of_bits(bits: u64, precision: u32, exponent_min: i32) -> Self {
        let hidden = 1 << (precision - 1);
        let biased = (bits / hidden) as i32;
        let mantissa = bits % hidden + if biased > 0 { hidden } else { 0 };
        // In quarters of the last place: the float, and the points halfway to its neighbours.
        let gap_below = if mantissa == hidden && biased > 1 { 1 } else { 2 };
        let quarters = [4 * mantissa - gap_below, 4 * mantissa, 4 * mantissa + 2];
        let zeros = quarters[2].leading_zeros();
        let exponent = biased.max(1) - 1 + exponent_min - precision as i32 - 2 - zeros as i32;
        let fraction_bits = |power: &Power| -(exponent + power.exponent + u64::BITS as i32);
        let power = POWERS[POWERS.partition_point(|power| fraction_bits(power) > FRACTION_BITS_MAX)];
        let [low, middle, high] = quarters.map(|it| rounded_half(u128::from(it << zeros) * u128::from(power.mantissa)));
        // Each product can be wrong by one.
        let found = Self::between([low + 1, middle, high - 1], 1 << fraction_bits(&power));
        Self { exponent: found.exponent - power.decimal, ..found }
    }

    /// The fewest leading digits of `high` that stay above `low`, lowered towards `middle`. All are multiples of
    /// `1 / one`.
    fn between([low, middle, high]: [u64; 3], one: u64) -> Self {
        let mut width = high - low;
        let mut distance = high - middle;
        let mut exponent = (high / one).ilog10() as i32;
        let mut place = one * 10_u64.pow(exponent as u32);
        let mut digits = high / place;
        let mut rest = high % place;
        while rest > width {
            if exponent > 0 {
                place /= 10;
            } else {
                [rest, width, distance] = [rest, width, distance].map(|it| it * 10);
            }
            exponent -= 1;
            digits = digits * 10 + rest / place;
            rest %= place;
        }
        while width - rest >= place && (rest + place).abs_diff(distance) < rest.abs_diff(distance) {
            digits -= 1;
            rest += place;
        }
        Self { digits, exponent }
    }
}
