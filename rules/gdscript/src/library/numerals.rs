//! Converts between numbers and text, with Godot's rounding and its tolerance of stray characters.

use crate::run::{Error, Outcome, to_int};

/// The cost of formatting a float.
pub(crate) const FLOAT_STEPS: usize = 32;
const DIGITS_MAX: usize = 18;
const DECIMALS_MAX: usize = 32;

pub(crate) fn read_int(text: &str) -> Outcome<i64> {
    let mut value = 0_i64;
    let mut sign = 1;
    for byte in text.bytes().take_while(|byte| *byte != b'.') {
        if byte.is_ascii_digit() {
            value = value
                .checked_mul(10)
                .and_then(|it| it.checked_add(sign * i64::from(byte - b'0')))
                .ok_or(Error::Overflow)?;
        } else if byte == b'-' && value == 0 {
            sign = -sign;
        }
    }
    Ok(value)
}

fn signed(text: &str) -> (i8, &str) {
    (if text.starts_with('-') { -1 } else { 1 }, text.strip_prefix(['-', '+']).unwrap_or(text))
}

fn digits(text: &str) -> (&str, &str) {
    text.split_at(text.bytes().take_while(u8::is_ascii_digit).count())
}

/// Godot scales the first 18 digits by a power of ten, which does not always give the nearest float. Its literals too.
pub(crate) fn read_float(text: &str) -> f64 {
    let (sign, text) = signed(text.trim_start_matches([' ', '\t', '\n']));
    let (whole, rest) = digits(text);
    let (fraction, rest) = rest.strip_prefix('.').map_or(("", rest), digits);
    let kept = whole.bytes().chain(fraction.bytes()).take(DIGITS_MAX);
    let mantissa = kept.clone().fold(0_u64, |sum, digit| sum * 10 + u64::from(digit - b'0'));
    let (exponent_sign, rest) = signed(rest.strip_prefix(['e', 'E']).unwrap_or_default());
    let written = digits(rest).0.bytes().fold(0, |sum, digit| (sum * 10 + i64::from(digit - b'0')).min(1 << 40));
    let exponent = whole.len() as i64 - kept.count() as i64 + i64::from(exponent_sign) * written;
    let powers = [1e1, 1e2, 1e4, 1e8, 1e16, 1e32, 1e64, 1e128, 1e256].into_iter().zip(0..);
    let scale: f64 =
        powers.filter(|(_, bit)| exponent.abs().min(511) >> bit & 1 == 1).map(|(power, _)| power).product();
    f64::from(sign) * if exponent < 0 { mantissa as f64 / scale } else { mantissa as f64 * scale }
}

/// A float has 64 bits, and a component of a vector has 32.
#[derive(Clone, Copy)]
pub(crate) enum Precision {
    Single,
    Double,
}

/// What `str` gives.
pub(crate) fn show_real(value: f64, precision: Precision) -> String {
    let whole = to_int(value).ok().filter(|whole| *whole as f64 == value);
    whole.map_or_else(|| show_float(value, precision), |whole| format!("{whole}.0"))
}

/// A number above 10 gets fewer decimals, so that the count of its digits stays the same.
pub(super) fn show_float(value: f64, precision: Precision) -> String {
    let magnitude = if value.abs() > 10.0 { libm::log10(value.abs()) } else { 0.0 };
    let decimals = match precision {
        Precision::Single => 6_usize.checked_sub(magnitude as f32 as usize),
        Precision::Double => 14_usize.checked_sub(magnitude as usize),
    };
    show_rounded(value, decimals.unwrap_or(6))
}

pub(crate) fn show_rounded(value: f64, decimals: usize) -> String {
    let text = format!("{value:.*}", decimals.min(DECIMALS_MAX)).to_ascii_lowercase();
    let kept = text.find('.').map_or(text.len(), |point| text.trim_end_matches('0').len().max(point + 2));
    text[..kept].to_owned()
}

pub(super) fn pad_decimals(text: &str, decimals: usize) -> String {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let fraction = fraction.chars().chain(std::iter::repeat('0')).take(decimals);
    whole.chars().chain((decimals > 0).then_some('.')).chain(fraction).collect()
}

pub(super) fn is_valid_int(text: &str) -> bool {
    matches!(digits(signed(text).1), (whole, "") if !whole.is_empty())
}

pub(crate) fn is_valid_float(text: &str) -> bool {
    let (whole, rest) = digits(signed(text).1);
    let (fraction, rest) = rest.strip_prefix('.').map_or(("", rest), digits);
    let rest = rest.strip_prefix(['e', 'E']).map_or(rest, |exponent| digits(signed(exponent).1).1);
    whole.len() + fraction.len() > 0 && rest.is_empty()
}
