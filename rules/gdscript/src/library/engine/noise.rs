//! `FastNoiseLite` and its base `Noise`, by the Rust version of the library that Godot has.
//!
//! That library's integer arithmetic is meant to wrap, but a game can be built with overflow checks. So it never gets a
//! seed or a coordinate that would overflow.

mod octaves;
mod simplex;

use fastnoise_lite::{
    CellularDistanceFunction as Distance, CellularReturnType as Return, DomainWarpType, FastNoiseLite, FractalType,
    NoiseType,
};
use glam::{Vec2, Vec3};

use super::EngineClass;
use super::geometry::{choice, vector2, vector3};
use crate::library::{Arguments, float};
use crate::run::{Evaluator, Outcome, State, Value, ensure};

const STEPS_PER_SAMPLE: usize = 3;
/// Of a coordinate times the highest frequency. Skewed, it still fits into the 32 bits of the library's lattice.
const LATTICE_MAX: f32 = (1 << 30) as f32;
/// How far a warp can move a point, in amplitudes.
const WARP_REACH: f32 = 4.0;

const NOISE_TYPES: &[NoiseType] = &[
    NoiseType::OpenSimplex2,
    NoiseType::OpenSimplex2S,
    NoiseType::Cellular,
    NoiseType::Perlin,
    NoiseType::ValueCubic,
    NoiseType::Value,
];
const FRACTALS: &[FractalType] = &[FractalType::None, FractalType::FBm, FractalType::Ridged, FractalType::PingPong];
const DISTANCES: &[Distance] = &[Distance::Euclidean, Distance::EuclideanSq, Distance::Manhattan, Distance::Hybrid];
const RETURNS: &[Return] = &[
    Return::CellValue,
    Return::Distance,
    Return::Distance2,
    Return::Distance2Add,
    Return::Distance2Sub,
    Return::Distance2Mul,
    Return::Distance2Div,
];
const WARPS: &[DomainWarpType] =
    &[DomainWarpType::OpenSimplex2, DomainWarpType::OpenSimplex2Reduced, DomainWarpType::BasicGrid];
const WARP_FRACTALS: &[FractalType] =
    &[FractalType::None, FractalType::DomainWarpProgressive, FractalType::DomainWarpIndependent];

/// How a setting is stored.
trait Setting: Copy {
    /// The value has the declared type.
    fn from_value(value: Value) -> Self;
    fn to_value(self) -> Value;
}

impl Setting for i32 {
    fn from_value(value: Value) -> Self {
        value.int().unwrap_or_default() as Self
    }

    fn to_value(self) -> Value {
        Value::Int(self.into())
    }
}

impl Setting for f32 {
    fn from_value(value: Value) -> Self {
        value.number().unwrap_or_default() as Self
    }

    fn to_value(self) -> Value {
        Value::Float(self.into())
    }
}

impl Setting for bool {
    fn from_value(value: Value) -> Self {
        value == Value::Bool(true)
    }

    fn to_value(self) -> Value {
        Value::Bool(self)
    }
}

impl Setting for Vec3 {
    fn from_value(value: Value) -> Self {
        vector3(value)
    }

    fn to_value(self) -> Value {
        Value::Vector3(self.into())
    }
}

/// Declares `Settings`, and the class with a property, a getter and a setter for each. A row has the getter's prefix,
/// the name, the type in GDScript, the type in Rust, and the default.
macro_rules! settings {
    ($enums:literal $($prefix:ident $name:ident: $script:ident as $rust:ty = $default:expr;)*) => {
        #[derive(Clone)]
        struct Settings {
            $($name: $rust,)*
        }

        impl Default for Settings {
            fn default() -> Self {
                Self { $($name: $default,)* }
            }
        }

        pub(super) const CLASS: EngineClass = EngineClass {
            name: "FastNoiseLite",
            base: BASE.name,
            is_singleton: false,
            declarations: concat!($enums, $(
                "\nvar ", stringify!($name), ": ", stringify!($script),
                ": get = ", stringify!($prefix), "_", stringify!($name), ", set = set_", stringify!($name),
            )*),
            methods: &[$(
                (concat!(stringify!($prefix), "_", stringify!($name), "() -> ", stringify!($script)), |e, a| {
                    Ok(e.state::<Settings>(a.this)?.$name.to_value())
                }),
                (concat!("set_", stringify!($name), "(value: ", stringify!($script), ") -> void"), |e, a| {
                    e.state_mut::<Settings>(a.this)?.$name = Setting::from_value(a.get(0));
                    Ok(Value::Null)
                }),
            )*],
        };
    };
}

settings! {
    "\
enum NoiseType { TYPE_VALUE = 5, TYPE_VALUE_CUBIC = 4, TYPE_PERLIN = 3, TYPE_CELLULAR = 2, TYPE_SIMPLEX = 0,
    TYPE_SIMPLEX_SMOOTH = 1 }
enum FractalType { FRACTAL_NONE, FRACTAL_FBM, FRACTAL_RIDGED, FRACTAL_PING_PONG }
enum CellularDistanceFunction { DISTANCE_EUCLIDEAN, DISTANCE_EUCLIDEAN_SQUARED, DISTANCE_MANHATTAN, DISTANCE_HYBRID }
enum CellularReturnType { RETURN_CELL_VALUE, RETURN_DISTANCE, RETURN_DISTANCE2, RETURN_DISTANCE2_ADD,
    RETURN_DISTANCE2_SUB, RETURN_DISTANCE2_MUL, RETURN_DISTANCE2_DIV }
enum DomainWarpType { DOMAIN_WARP_SIMPLEX, DOMAIN_WARP_SIMPLEX_REDUCED, DOMAIN_WARP_BASIC_GRID }
enum DomainWarpFractalType { DOMAIN_WARP_FRACTAL_NONE, DOMAIN_WARP_FRACTAL_PROGRESSIVE,
    DOMAIN_WARP_FRACTAL_INDEPENDENT }"
    get noise_type: NoiseType as i32 = 1;
    get seed: int as i32 = 0;
    get frequency: float as f32 = 0.01;
    get offset: Vector3 as Vec3 = Vec3::ZERO;
    get fractal_type: FractalType as i32 = 1;
    get fractal_octaves: int as i32 = 5;
    get fractal_lacunarity: float as f32 = 2.0;
    get fractal_gain: float as f32 = 0.5;
    get fractal_weighted_strength: float as f32 = 0.0;
    get fractal_ping_pong_strength: float as f32 = 2.0;
    get cellular_distance_function: CellularDistanceFunction as i32 = 0;
    get cellular_jitter: float as f32 = 1.0;
    get cellular_return_type: CellularReturnType as i32 = 1;
    is domain_warp_enabled: bool as bool = false;
    get domain_warp_type: DomainWarpType as i32 = 0;
    get domain_warp_amplitude: float as f32 = 30.0;
    get domain_warp_frequency: float as f32 = 0.05;
    get domain_warp_fractal_type: DomainWarpFractalType as i32 = 1;
    get domain_warp_fractal_octaves: int as i32 = 5;
    get domain_warp_fractal_lacunarity: float as f32 = 6.0;
    get domain_warp_fractal_gain: float as f32 = 0.5;
}

pub(super) const BASE: EngineClass = EngineClass {
    name: "Noise",
    base: "Resource",
    is_singleton: false,
    declarations: "",
    methods: &[
        ("get_noise_1d(x: float) -> float", sample_1d),
        ("get_noise_2d(x: float, y: float) -> float", |e, a| {
            sample_2d(e, a, Vec2::new(a.float(0) as f32, a.float(1) as f32))
        }),
        ("get_noise_2dv(v: Vector2) -> float", |e, a| sample_2d(e, a, vector2(a.get(0)))),
        ("get_noise_3d(x: float, y: float, z: float) -> float", |e, a| {
            sample_3d(e, a, [0, 1, 2].map(|at| a.float(at) as f32).into())
        }),
        ("get_noise_3dv(v: Vector3) -> float", |e, a| sample_3d(e, a, vector3(a.get(0)))),
    ],
};

impl State for Settings {
    const FROZEN: &'static str =
        "this noise outlives the handler, so it cannot be changed; change a `duplicate()` of it";

    fn size_bytes(&self) -> usize {
        0
    }
}

/// The steps of one octave, in 2D and in 3D.
fn prices(noise: NoiseType) -> [usize; 2] {
    match noise {
        NoiseType::Perlin | NoiseType::Value => [2, 3],
        NoiseType::OpenSimplex2 | NoiseType::OpenSimplex2S => [3, 6],
        NoiseType::ValueCubic => [4, 12],
        NoiseType::Cellular => [5, 16],
    }
}

impl Settings {
    /// Only the value of a cell depends on the seed's highest bit. With that bit set, no octave's seed overflows.
    fn safe_seed(&self) -> i32 {
        self.seed | i32::MIN
    }

    /// The generator that is sampled at `point`, which has `axes` coordinates. This charges for the sample.
    fn generator(&self, e: &mut Evaluator<'_>, point: Vec3, axes: usize) -> Outcome<FastNoiseLite> {
        let mut it = FastNoiseLite::with_seed(self.safe_seed());
        it.set_noise_type(Some(choice(NOISE_TYPES, self.noise_type.into())?));
        it.fractal_type = choice(FRACTALS, self.fractal_type.into())?;
        it.frequency = self.frequency;
        it.lacunarity = self.fractal_lacunarity;
        it.gain = self.fractal_gain;
        it.weighted_strength = self.fractal_weighted_strength;
        it.ping_pong_strength = self.fractal_ping_pong_strength;
        if it.noise_type == NoiseType::Cellular {
            it.cellular_distance_function = choice(DISTANCES, self.cellular_distance_function.into())?;
            it.cellular_return_type = choice(RETURNS, self.cellular_return_type.into())?;
            it.cellular_jitter_modifier = self.cellular_jitter;
        }
        let octaves = if it.fractal_type == FractalType::None { 0 } else { self.fractal_octaves.max(0) };
        if it.cellular_return_type == Return::CellValue {
            it.seed = self.seed;
        }
        let price = prices(it.noise_type)[axes - 2];
        with_octaves(e, it, octaves, price, point)
    }

    /// The same for the generator that displaces the point.
    fn warp(&self, e: &mut Evaluator<'_>, point: Vec3, axes: usize) -> Outcome<FastNoiseLite> {
        let mut it = FastNoiseLite::with_seed(self.safe_seed());
        it.set_domain_warp_type(Some(choice(WARPS, self.domain_warp_type.into())?));
        it.fractal_type = choice(WARP_FRACTALS, self.domain_warp_fractal_type.into())?;
        it.domain_warp_amp = self.domain_warp_amplitude;
        it.frequency = self.domain_warp_frequency;
        it.lacunarity = self.domain_warp_fractal_lacunarity;
        it.gain = self.domain_warp_fractal_gain;
        // A progressive warp moves the point between its octaves, but by no more than this.
        let reach = point.abs() + it.domain_warp_amp.abs() * WARP_REACH;
        with_octaves(e, it, self.domain_warp_fractal_octaves, prices(NoiseType::OpenSimplex2)[axes - 2], reach)
    }
}

/// Charges for the octaves before it sets them, which already takes time.
fn with_octaves(
    e: &mut Evaluator<'_>,
    mut generator: FastNoiseLite,
    octaves: i32,
    price: usize,
    point: Vec3,
) -> Outcome<FastNoiseLite> {
    e.spend((octaves.max(1) as usize).saturating_mul(price).saturating_add(STEPS_PER_SAMPLE))?;
    generator.set_fractal_octaves(Some(octaves));
    let mut frequency = generator.frequency.abs();
    if generator.fractal_type != FractalType::None {
        frequency = (1..octaves).fold(frequency, |it, _| it * generator.lacunarity.abs().max(1.0));
    }
    let is_finite = generator.lacunarity.is_finite() && generator.gain.is_finite();
    let fits = is_finite && (point.abs() * frequency).cmplt(Vec3::splat(LATTICE_MAX)).all();
    ensure(fits, "a coordinate of the noise times its highest frequency must be below 2 ** 30; use fewer octaves")?;
    Ok(generator)
}

/// The seed can be any here, so the library gets one octave at a time.
fn cell_values(generator: &FastNoiseLite, point: Vec3, sample: fn(&FastNoiseLite, Vec3) -> f32) -> f32 {
    octaves::sum(generator, point * generator.frequency, |seed, at| {
        let mut octave = FastNoiseLite::with_seed(seed);
        octave.set_noise_type(Some(NoiseType::Cellular));
        octave.frequency = 1.0;
        octave.cellular_distance_function = generator.cellular_distance_function;
        octave.cellular_return_type = Return::CellValue;
        octave.cellular_jitter_modifier = generator.cellular_jitter_modifier;
        sample(&octave, at)
    })
}

fn warped_2d(e: &mut Evaluator<'_>, settings: &Settings, point: Vec2) -> Outcome<Vec2> {
    if !settings.domain_warp_enabled {
        return Ok(point);
    }
    Ok(settings.warp(e, point.extend(0.0), 2)?.domain_warp_2d(point.x, point.y).into())
}

/// As in Godot, the offset and the warp are applied twice.
fn sample_1d(e: &mut Evaluator<'_>, a: Arguments<'_>) -> Outcome {
    let settings = e.state::<Settings>(a.this)?;
    let point = warped_2d(e, &settings, Vec2::new(a.float(0) as f32 + settings.offset.x, 0.0))?;
    sample_2d(e, a, point.with_y(0.0))
}

fn sample_2d(e: &mut Evaluator<'_>, a: Arguments<'_>, point: Vec2) -> Outcome {
    let settings = e.state::<Settings>(a.this)?;
    let point = warped_2d(e, &settings, point + settings.offset.truncate())?;
    let generator = settings.generator(e, point.extend(0.0), 2)?;
    if generator.cellular_return_type == Return::CellValue {
        return float(cell_values(&generator, point.extend(0.0), |octave, at| octave.get_noise_2d(at.x, at.y)));
    }
    float(generator.get_noise_2d(point.x, point.y))
}

fn sample_3d(e: &mut Evaluator<'_>, a: Arguments<'_>, point: Vec3) -> Outcome {
    let settings = e.state::<Settings>(a.this)?;
    let mut point = point + settings.offset;
    if settings.domain_warp_enabled {
        let warp = settings.warp(e, point, 3)?;
        point = match warp.domain_warp_type {
            DomainWarpType::BasicGrid => warp.domain_warp_3d(point.x, point.y, point.z).into(),
            DomainWarpType::OpenSimplex2 | DomainWarpType::OpenSimplex2Reduced => simplex::warp(&warp, point),
        };
    }
    let generator = settings.generator(e, point, 3)?;
    float(if generator.noise_type == NoiseType::OpenSimplex2 {
        simplex::noise(&generator, point)
    } else if generator.cellular_return_type == Return::CellValue {
        cell_values(&generator, point, |octave, at| octave.get_noise_3d(at.x, at.y, at.z))
    } else {
        generator.get_noise_3d(point.x, point.y, point.z)
    })
}
