//! `Color`.

use std::sync::Arc;

use super::color_names;
use super::native::{ANGLE_STEPS, FromValue, IntoValue, MATRIX_STEPS, natives};
use super::okhsl;
use super::trigonometry::pow;
use super::vector::{Vec3, Vec4, Vector};
use crate::library::Table;
use crate::library::math::{max, min};
use crate::run::{Error, Evaluator, Outcome, Value, to_i32};
use crate::types::Compound;

/// The steps of reading or writing a color as text.
pub(super) const TEXT_STEPS: usize = 8;
pub(super) const BYTE_MAX: f32 = 255.0;
pub(super) const ALPHA: usize = 3;

/// The orders of the channels in an integer, from its highest bits.
const RGBA: [usize; 4] = [0, 1, 2, 3];
const ARGB: [usize; 4] = [3, 0, 1, 2];
const ABGR: [usize; 4] = [3, 2, 1, 0];

/// The weights of Rec. 709.
const LUMINANCE: Vec3 = Vector([0.2126, 0.7152, 0.0722]);

/// The constants of sRGB's transfer function, which is linear up to the two limits.
pub(super) const ENCODED_LIMIT: f32 = 0.04045;
pub(super) const LINEAR_LIMIT: f32 = 0.003_130_8;
pub(super) const SLOPE: f32 = 12.92;
pub(super) const GAMMA: f32 = 2.4;
pub(super) const OFFSET: f64 = 0.055;

#[derive(Clone, Copy)]
pub(super) struct Color(pub(super) Vec4);

pub(super) const METHODS: Table = natives! {
    "to_rgba32() -> int" [MATRIX_STEPS] => |it: Color| it.packed(RGBA, u8::BITS),
    "to_argb32() -> int" [MATRIX_STEPS] => |it: Color| it.packed(ARGB, u8::BITS),
    "to_abgr32() -> int" [MATRIX_STEPS] => |it: Color| it.packed(ABGR, u8::BITS),
    "to_rgba64() -> int" [MATRIX_STEPS] => |it: Color| it.packed(RGBA, u16::BITS),
    "to_argb64() -> int" [MATRIX_STEPS] => |it: Color| it.packed(ARGB, u16::BITS),
    "to_abgr64() -> int" [MATRIX_STEPS] => |it: Color| it.packed(ABGR, u16::BITS),
    "to_html(bool?) -> String" [TEXT_STEPS] => |it: Color, has_alpha: Option<bool>| {
        let channels = &it.0.0[..if has_alpha == Some(false) { ALPHA } else { RGBA.len() }];
        let bytes = channels.iter().map(|channel| Ok(level(*channel, BYTE_MAX)?.clamp(0, u8::MAX.into()) as u8));
        bytes.collect::<Outcome<Vec<u8>>>().map(hex::encode)
    },
    "clamp(Self?, Self?) -> Self" => |it: Vec4, low: Option<Vec4>, high: Option<Vec4>| {
        Color(it.clamp(low.unwrap_or(Vec4::zero()), high.unwrap_or(Vec4::splat(1.0))))
    },
    "lerp(Self, float) -> Self" => |from: Vec4, to: Vec4, weight: f32| Color(from.lerp(to, weight)),
    "inverted() -> Self" => |it: Color| it.map_rgb(|channel| 1.0 - channel),
    "lightened(float) -> Self" => |it: Color, amount: f32| it.map_rgb(|channel| channel + (1.0 - channel) * amount),
    "darkened(float) -> Self" => |it: Color, amount: f32| it.map_rgb(|channel| channel * (1.0 - amount)),
    "blend(Self) -> Self" => |under: Vec4, over: Vec4| {
        let clearness = 1.0 - over[ALPHA];
        let alpha = under[ALPHA] * clearness + over[ALPHA];
        let rgb = (under.xyz() * under[ALPHA] * clearness + over.xyz() * over[ALPHA]) / alpha;
        Color(if alpha == 0.0 { Vec4::zero() } else { rgb.extend(alpha) })
    },
    "get_luminance() -> float" => |it: Vec4| LUMINANCE.dot(it.xyz()),
    "srgb_to_linear() -> Self" [4 * ANGLE_STEPS] => |it: Color| {
        it.map_rgb(|channel| {
            let base = (f64::from(channel) + OFFSET) * (1.0 / (1.0 + OFFSET));
            if channel < ENCODED_LIMIT { channel * (1.0 / SLOPE) } else { pow(base as f32, GAMMA) }
        })
    },
    "linear_to_srgb() -> Self" [4 * ANGLE_STEPS] => |it: Color| {
        it.map_rgb(|channel| {
            let curved = (1.0 + OFFSET) * f64::from(pow(channel, 1.0 / GAMMA)) - OFFSET;
            if channel < LINEAR_LIMIT { SLOPE * channel } else { curved as f32 }
        })
    },
    "is_equal_approx(Self) -> bool" => Vec4::is_close,
};

pub(in crate::library) const FUNCTIONS: Table = natives! {
    "Color8(int, int, int, int?) -> Color" => Color::from_bytes,
    "Color.from_rgba8(int, int, int, int?) -> Color" => Color::from_bytes,
    "Color.hex(int) -> Color" => Color::from_rgba32,
    "Color.hex64(int) -> Color" => |rgba: i64| Color::unpacked(rgba, u16::BITS),
    "Color.html(String) -> Color" [TEXT_STEPS] => |code: Arc<str>| {
        let color = if code.is_empty() { Some(Color(Vec3::zero().extend(1.0))) } else { Color::from_code(&code) };
        color.ok_or_else(|| Error::Invalid("a color code must have 3, 4, 6 or 8 hexadecimal digits").into())
    },
    "Color.html_is_valid(String) -> bool" => |code: Arc<str>| is_html(&code),
    "Color.from_string(String, Color) -> Color" [TEXT_STEPS] => |text: Arc<str>, default: Color| {
        Color::find(&text).unwrap_or(default)
    },
    "Color.from_hsv(float, float, float, float?) -> Color" [MATRIX_STEPS] =>
        |hue: f32, saturation: f32, value: f32, alpha: Option<f32>| {
            Color::from_hsv(Vector([hue, saturation, value]), alpha.unwrap_or(1.0))
        },
    "Color.from_ok_hsl(float, float, float, float?) -> Color" [okhsl::STEPS] =>
        |hue: f32, saturation: f32, lightness: f32, alpha: Option<f32>| {
            Color::from_okhsl(Vector([hue, saturation, lightness]), alpha.unwrap_or(1.0))
        },
    "Color.from_rgbe9995(int) -> Color" => |rgbe: i64| {
        const MANTISSA_BITS: u32 = 9;
        const EXPONENT_BIAS: i32 = 15;
        let exponent = (rgbe as u32 >> (3 * MANTISSA_BITS)) as i32 - EXPONENT_BIAS - MANTISSA_BITS as i32;
        let mantissas = [0, 1, 2].map(|at| ((rgbe as u32 >> (at * MANTISSA_BITS)) % (1 << MANTISSA_BITS)) as f32);
        Color(Vector(mantissas).map(|mantissa| libm::scalbnf(mantissa, exponent)).extend(1.0))
    },
};

pub(in crate::library) fn is_html(code: &str) -> bool {
    Color::from_code(code).is_some()
}

/// A channel on the scale from 0 to `top`.
pub(super) fn level(channel: f32, top: f32) -> Outcome<i32> {
    to_i32(libm::roundf(channel * top).into())
}

impl Color {
    fn from_bytes(red: i64, green: i64, blue: i64, alpha: Option<i64>) -> Self {
        Self(Vector([red, green, blue, alpha.unwrap_or(u8::MAX.into())].map(|it| it as f32)) / BYTE_MAX)
    }

    pub(super) fn from_rgba32(rgba: i64) -> Self {
        Self::unpacked(rgba, u8::BITS)
    }

    fn unpacked(rgba: i64, channel_bits: u32) -> Self {
        let top = (1 << channel_bits) - 1;
        Self(Vector([3, 2, 1, 0].map(|at| (rgba >> (at * channel_bits) & top) as f32)) / top as f32)
    }

    /// As in Godot on x86, a channel outside 0 to 1 wraps around.
    fn packed(self, order: [usize; 4], channel_bits: u32) -> Outcome<i64> {
        let top = (1 << channel_bits) - 1;
        order.iter().try_fold(0, |sum, at| Ok(sum << channel_bits | i64::from(level(self.0[*at], top as f32)? & top)))
    }

    /// Reads `rgb`, `rgba`, `rrggbb` or `rrggbbaa`, after an optional `#`.
    pub(super) fn from_code(code: &str) -> Option<Self> {
        let digits = code.strip_prefix('#').unwrap_or(code);
        let (channel_bits, has_alpha) = match digits.len() {
            3 | 4 => (4, digits.len() == 4),
            6 | 8 => (8, digits.len() == 8),
            _ => return None,
        };
        let number = digits.chars().try_fold(0, |sum, digit| Some(sum << 4 | i64::from(digit.to_digit(16)?)))?;
        let opaque = (1 << channel_bits) - 1;
        Some(Self::unpacked(if has_alpha { number } else { number << channel_bits | opaque }, channel_bits))
    }

    fn find(text: &str) -> Option<Self> {
        Self::from_code(text).or_else(|| color_names::find(text))
    }

    pub(super) fn from_text(text: Arc<str>) -> Outcome<Self> {
        Self::find(&text)
            .ok_or_else(|| Error::Invalid("the text is neither a color code nor the name of a color").into())
    }

    pub(super) fn with_alpha(self, alpha: f32) -> Self {
        Self(self.0.xyz().extend(alpha))
    }

    fn map_rgb(self, change: impl Fn(f32) -> f32) -> Self {
        Self(self.0.xyz().map(change).extend(self.0[ALPHA]))
    }

    pub(super) fn hsv(self) -> Vec3 {
        let [red, green, blue, _] = self.0.0;
        let value = max(max(red, green), blue);
        let chroma = value - min(min(red, green), blue);
        let sixths = if chroma == 0.0 {
            0.0
        } else if red == value {
            (green - blue) / chroma
        } else if green == value {
            2.0 + (blue - red) / chroma
        } else {
            4.0 + (red - green) / chroma
        };
        let hue = sixths / 6.0;
        Vector([if hue < 0.0 { hue + 1.0 } else { hue }, if value == 0.0 { 0.0 } else { chroma / value }, value])
    }

    pub(super) fn from_hsv(Vector([hue, saturation, value]): Vec3, alpha: f32) -> Self {
        if saturation == 0.0 {
            return Self(Vec3::splat(value).extend(alpha));
        }
        let sixths = libm::fmodf(hue * 6.0, 6.0);
        let progress = sixths - libm::floorf(sixths);
        let [low, falling, rising] = [1.0, progress, 1.0 - progress].map(|it| value * (1.0 - saturation * it));
        let rgb = match sixths {
            0.0..1.0 => [value, rising, low],
            1.0..2.0 => [falling, value, low],
            2.0..3.0 => [low, value, rising],
            3.0..4.0 => [low, falling, value],
            4.0..5.0 => [rising, low, value],
            _ => [value, low, falling],
        };
        Self(Vector(rgb).extend(alpha))
    }

    pub(super) fn okhsl(self) -> Vec3 {
        okhsl::from_srgb(self.0.xyz()).map(|it| if it.is_nan() { 0.0 } else { it.clamp(0.0, 1.0) })
    }

    pub(super) fn from_okhsl(hsl: Vec3, alpha: f32) -> Self {
        Self(okhsl::to_srgb(hsl).extend(alpha).map(|it| it.clamp(0.0, 1.0)))
    }
}

impl FromValue for Color {
    #[inline]
    fn from_value(e: &mut Evaluator<'_>, value: Value) -> Outcome<Self> {
        Ok(Self(Vector(e.floats(value))))
    }
}

impl IntoValue for Color {
    #[inline]
    fn into_value(self, e: &mut Evaluator<'_>) -> Outcome {
        e.make_floats(Compound::Color, self.0.0)
    }
}
