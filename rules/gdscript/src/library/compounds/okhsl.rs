//! Converts between sRGB and Okhsl. The formulas and constants are those of Björn Ottosson's articles "Okhsv and
//! Okhsl" and "sRGB gamut clipping".

#![expect(clippy::excessive_precision, reason = "the constants are written as they were published")]

use std::f32::consts::{PI, TAU};

use super::basis::Basis;
use super::color::{ENCODED_LIMIT, GAMMA, LINEAR_LIMIT, OFFSET, SLOPE};
use super::trigonometry::{atan2, cbrt, pow, sin_cos};
use super::vector::{Vec2, Vec3, Vector};

pub(super) const STEPS: usize = 40;

const RGB_TO_CONES: Basis = matrix([
    [0.4122214708, 0.5363325363, 0.0514459929],
    [0.2119034982, 0.6806995451, 0.1073969566],
    [0.0883024619, 0.2817188376, 0.6299787005],
]);
const CONES_TO_RGB: Basis = matrix([
    [4.0767416621, -3.3077115913, 0.2309699292],
    [-1.2684380046, 2.6097574011, -0.3413193965],
    [-0.0041960863, -0.7034186147, 1.7076147010],
]);
/// Its input is the cube roots of the cones' responses.
const ROOTS_TO_LAB: Basis = matrix([
    [0.2104542553, 0.7936177850, -0.0040720468],
    [1.9779984951, -2.4285922050, 0.4505937099],
    [0.0259040371, 0.7827717662, -0.8086757660],
]);
const LAB_TO_ROOTS: Basis = matrix([
    [1.0, 0.3963377774, 0.2158037573],
    [1.0, -0.1055613458, -0.0638541728],
    [1.0, -0.0894841775, -1.2914855480],
]);
/// A hue whose product with one of these is above 1 loses its red, or its green, first.
const FIRST_TO_VANISH: [Vec2; 2] = [Vector([-1.88170328, -0.80936493]), Vector([1.81444104, -1.19445276])];
/// For each channel, a polynomial in the hue that estimates the saturation at which it vanishes.
const SATURATION_FITS: [[f32; 5]; 3] = [
    [1.19086277, 1.76576728, 0.59662641, 0.75515197, 0.56771245],
    [0.73956515, -0.45954404, 0.08285427, 0.12541070, 0.14503204],
    [1.35733652, -0.00915799, -1.15130210, -0.50559606, 0.00692167],
];
/// Rational functions of the hue that give the lower and the upper slope of a smooth gamut.
const SLOPE_FITS: [[f32; 10]; 2] = [
    [
        0.11516993,
        7.44778970,
        4.15901240,
        -2.19557347,
        1.75198401,
        -2.13704948,
        -10.02301043,
        -4.24894561,
        5.38770819,
        4.69891013,
    ],
    [
        0.11239642,
        1.61320320,
        -0.68124379,
        0.40370612,
        0.90148123,
        -0.27087943,
        0.61223990,
        0.00299215,
        -0.45399568,
        -0.14661872,
    ],
];
/// The slopes of the gamut that all hues share near gray.
const GRAY_SLOPES: [f32; 2] = [0.4, 0.8];
/// The smooth gamut's share of the real one.
const SMOOTH_SHARE: f32 = 0.9;
/// The saturation at which the chroma is that of the smooth gamut.
const KNEE: f32 = 0.8;
const KNEE_INVERSE: f32 = 1.25;
/// The constants of the toe, which makes the lightness of dark colors like that of CIELab.
const TOE: [f32; 3] = [0.206, 0.03, (1.0 + 0.206) / (1.0 + 0.03)];

const fn matrix([a, b, c]: [[f32; 3]; 3]) -> Basis {
    Basis { rows: [Vector(a), Vector(b), Vector(c)] }
}

fn linear_rgb(lightness: f32, ab: Vec2) -> Vec3 {
    let roots = LAB_TO_ROOTS.apply(Vector([lightness, ab[0], ab[1]]));
    CONES_TO_RGB.apply(roots * roots * roots)
}

/// The linear channels at a lightness and a chroma, with their first and second derivatives by the chroma.
fn derivatives(lightness: f32, chroma: f32, hue: Vec2) -> [Vec3; 3] {
    let rates = Vector(LAB_TO_ROOTS.rows.map(|row| row[1] * hue[0] + row[2] * hue[1]));
    let roots = rates * chroma + lightness;
    [roots * roots * roots, rates * 3.0 * roots * roots, rates * 6.0 * rates * roots].map(|it| CONES_TO_RGB.apply(it))
}

/// The lightness and the chroma of a hue's most colorful color.
fn cusp(hue: Vec2) -> [f32; 2] {
    let [a, b] = hue.0;
    let channel = FIRST_TO_VANISH.iter().position(|it| it.dot(hue) > 1.0).unwrap_or(FIRST_TO_VANISH.len());
    let fit = SATURATION_FITS[channel];
    let estimate = fit[0] + fit[1] * a + fit[2] * b + fit[3] * a * a + fit[4] * a * b;
    // One step of Halley's method.
    let [level, slope, bend] = derivatives(1.0, estimate, hue).map(|it| it[channel]);
    let saturation = estimate - level * slope / (slope * slope - 0.5 * level * bend);
    let [red, green, blue] = linear_rgb(1.0, hue * saturation).0;
    let lightness = cbrt(1.0 / libm::fmaxf(libm::fmaxf(red, green), blue));
    [lightness, lightness * saturation]
}

/// The largest chroma within sRGB.
fn chroma_limit(lightness: f32, hue: Vec2, [cusp_lightness, cusp_chroma]: [f32; 2]) -> f32 {
    if lightness <= cusp_lightness {
        return cusp_chroma * lightness / cusp_lightness;
    }
    let estimate = cusp_chroma * (lightness - 1.0) / (cusp_lightness - 1.0);
    // One step of Halley's method toward the first channel that reaches 1.
    let [levels, slopes, bends] = derivatives(lightness * (1.0 - estimate) + estimate * lightness, estimate, hue);
    let steps = [0, 1, 2].map(|channel| {
        let excess = levels[channel] - 1.0;
        let factor = slopes[channel] / (slopes[channel] * slopes[channel] - 0.5 * excess * bends[channel]);
        if factor >= 0.0 { -excess * factor } else { f32::MAX }
    });
    estimate + libm::fminf(steps[0], libm::fminf(steps[1], steps[2]))
}

/// The saturation maps to the chroma by one rational function below the knee, and by another above it.
struct Chroma {
    at_knee: f32,
    /// The initial slope and the bend of each function.
    below: [f32; 2],
    above: [f32; 2],
}

impl Chroma {
    fn new(lightness: f32, hue: Vec2) -> Self {
        let [a, b] = hue.0;
        let cusp @ [cusp_lightness, cusp_chroma] = cusp(hue);
        let limit = chroma_limit(lightness, hue, cusp);
        let heights = |slopes: [f32; 2]| Vector([lightness, 1.0 - lightness]) * Vector(slopes);
        let soft_min = |it: Vec2| (1.0 / (1.0 / it[0] + 1.0 / it[1])).sqrt();

        let triangle = heights([cusp_chroma / cusp_lightness, cusp_chroma / (1.0 - cusp_lightness)]);
        let curvature = limit / libm::fminf(triangle[0], triangle[1]);
        let smooth = heights(SLOPE_FITS.map(|k| {
            let inner = k[5] + k[6] * b + a * (k[7] + k[8] * b + k[9] * a);
            k[0] + 1.0 / (k[1] + k[2] * b + a * (k[3] + k[4] * b + a * inner))
        }));
        let at_knee = SMOOTH_SHARE * curvature * soft_min(smooth * smooth * smooth * smooth).sqrt();
        let near_gray = soft_min(heights(GRAY_SLOPES) * heights(GRAY_SLOPES));

        let below = KNEE * near_gray;
        let above = (1.0 - KNEE) * at_knee * at_knee * KNEE_INVERSE * KNEE_INVERSE / near_gray;
        Self { at_knee, below: [below, 1.0 - below / at_knee], above: [above, 1.0 - above / (limit - at_knee)] }
    }

    fn of_saturation(&self, saturation: f32) -> f32 {
        let curve = |[slope, bend]: [f32; 2], at: f32| at * slope / (1.0 - bend * at);
        if saturation < KNEE {
            curve(self.below, KNEE_INVERSE * saturation)
        } else {
            self.at_knee + curve(self.above, (saturation - KNEE) / (1.0 - KNEE))
        }
    }

    fn saturation(&self, chroma: f32) -> f32 {
        let inverse = |[slope, bend]: [f32; 2], height: f32| height / (slope + bend * height);
        if chroma < self.at_knee {
            inverse(self.below, chroma) * KNEE
        } else {
            KNEE + (1.0 - KNEE) * inverse(self.above, chroma - self.at_knee)
        }
    }
}

pub(super) fn to_srgb(Vector([hue, saturation, lightness]): Vec3) -> Vec3 {
    if lightness == 0.0 || lightness == 1.0 {
        return Vec3::splat(lightness.abs());
    }
    let (sin, cos) = sin_cos(TAU * hue);
    let hue = Vector([cos, sin]);
    let lightness = (lightness * lightness + TOE[0] * lightness) / (TOE[2] * (lightness + TOE[1]));
    linear_rgb(lightness, hue * Chroma::new(lightness, hue).of_saturation(saturation)).map(|channel| {
        let curved = (1.0 + OFFSET) as f32 * pow(channel, (1.0 / 2.4_f64) as f32) - OFFSET as f32;
        if channel <= LINEAR_LIMIT { SLOPE * channel } else { curved }
    })
}

pub(super) fn from_srgb(rgb: Vec3) -> Vec3 {
    if rgb == Vec3::zero() {
        return Vec3::zero();
    }
    let linear = rgb.map(|channel| {
        let base = (channel + OFFSET as f32) / (1.0 + OFFSET) as f32;
        if channel > ENCODED_LIMIT { pow(base, GAMMA) } else { channel / SLOPE }
    });
    let [lightness, a, b] = ROOTS_TO_LAB.apply(RGB_TO_CONES.apply(linear).map(cbrt)).0;
    let chroma = Vector([a, b]).length();
    let saturation = Chroma::new(lightness, Vector([a, b]) / chroma).saturation(chroma);
    let shifted = TOE[2] * lightness - TOE[0];
    let toe = 0.5 * (shifted + (shifted * shifted + 4.0 * TOE[1] * TOE[2] * lightness).sqrt());
    Vector([0.5 + 0.5 * atan2(-b, -a) / PI, saturation, toe])
}
