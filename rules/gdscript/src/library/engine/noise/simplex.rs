//! OpenSimplex2 in 3D, as a noise and as a warp. The library's Rust version rounds differently here than Godot does.
//!
//! The lattice is two cubic grids, half a cell apart. In each, the two corners that are closest to a point affect it.

use std::sync::LazyLock;

use fastnoise_lite::{DomainWarpType, FastNoiseLite, FractalType};
use glam::Vec3;

use super::octaves;

const PRIMES: [i32; 3] = [501_125_321, 1_136_930_381, 1_720_413_743];
const HASH_FACTOR: i32 = 0x27d4_eb2d;
/// How far a corner reaches, squared.
const REACH_SQUARED: f32 = 0.6;
/// These scale the results to a range of about -1 to 1.
const SCALE: f32 = 32.694_283;
const REDUCED_SCALE: f32 = 7.716_049;
/// From a warp's seed to that of its second grid.
const SECOND_WARP_SEED: i32 = 1_293_373;

/// The middles of a cube's twelve edges, five times, and then four of them again.
static EDGES: [Vec3; 64] = {
    let mut edges = [Vec3::ZERO; 64];
    let mut at = 0;
    while at < edges.len() {
        let edge = if at < 60 { at % 12 } else { [8, 1, 9, 3][at - 60] };
        let first = if edge & 1 == 0 { 1.0 } else { -1.0 };
        let second = if edge & 2 == 0 { 1.0 } else { -1.0 };
        edges[at] = Vec3::from_array([[0.0, first, second], [first, 0.0, second], [first, second, 0.0]][edge / 4]);
        at += 1;
    }
    edges
};

/// The library's table of directions is private, but its simplest warp moves a corner by exactly one of them.
static DIRECTIONS: LazyLock<[Vec3; 256]> = LazyLock::new(|| {
    let mut warp = FastNoiseLite::new();
    warp.set_domain_warp_type(Some(DomainWarpType::BasicGrid));
    warp.set_fractal_octaves(Some(1));
    let mut directions = [Vec3::ZERO; 256];
    // Ten bits of the seed decide those of the hash that choose a direction.
    for seed in 0..1 << 10 {
        warp.seed = seed;
        directions[byte(hash(seed, [0; 3]) >> 2)] = warp.domain_warp_3d(0.0, 0.0, 0.0).into();
    }
    directions
});

fn byte(bits: i32) -> usize {
    usize::from(bits as u8)
}

fn hash(seed: i32, [x, y, z]: [i32; 3]) -> i32 {
    let mixed = x.wrapping_mul(PRIMES[0]) ^ y.wrapping_mul(PRIMES[1]) ^ z.wrapping_mul(PRIMES[2]);
    (seed ^ mixed).wrapping_mul(HASH_FACTOR)
}

/// Six bits choose one of [`EDGES`].
fn gradient(bits: i32) -> Vec3 {
    EDGES[byte(bits) % EDGES.len()]
}

fn rotated(point: Vec3) -> Vec3 {
    point.element_sum() * (2.0 / 3.0) - point
}

/// Gives `visit` the weight and the hash of each corner within reach, and the way from it to the point.
fn for_each_corner(seeds: [i32; 2], point: Vec3, mut visit: impl FnMut(f32, i32, Vec3)) {
    let mut corner = point.to_array().map(|it| (it + 0.5_f32.copysign(it)) as i32);
    let mut way = point - Vec3::from(corner.map(|it| it as f32));
    // On each axis, the sign of the way back to the corner.
    let mut back = way.map(|it| if -1.0 - it <= -1.0 { -1.0 } else { 1.0 });
    let mut falloff = (REACH_SQUARED - way.x * way.x) - (way.y * way.y + way.z * way.z);
    let mut distances = -back * way;
    for seed in seeds {
        let axis = distances.max_position();
        let mut visit_within_reach = |falloff: f32, corner, way| {
            if falloff > 0.0 {
                visit((falloff * falloff) * (falloff * falloff), hash(seed, corner), way);
            }
        };
        visit_within_reach(falloff, corner, way);
        let step = Vec3::AXES[axis] * back;
        let neighbor = [corner[0] - step.x as i32, corner[1] - step.y as i32, corner[2] - step.z as i32];
        visit_within_reach(falloff + 1.0 - 2.0 * step.dot(way + step), neighbor, way + step);
        distances = 0.5 - distances;
        way = back * distances;
        falloff += (0.75 - distances.x) - (distances.y + distances.z);
        corner = [0, 1, 2].map(|axis| corner[axis] + i32::from(back[axis] < 0.0));
        back = -back;
    }
}

pub(super) fn noise(settings: &FastNoiseLite, point: Vec3) -> f32 {
    octaves::sum(settings, rotated(point * settings.frequency), |seed, point| {
        let mut sum = 0.0;
        for_each_corner([seed, !seed], point, |weight, hash, way| {
            sum += weight * way.dot(gradient((hash ^ hash >> 15) >> 2));
        });
        sum * SCALE
    })
}

pub(super) fn warp(settings: &FastNoiseLite, start: Vec3) -> Vec3 {
    let is_reduced = settings.domain_warp_type == DomainWarpType::OpenSimplex2Reduced;
    let mut point = start;
    let mut amplitude = settings.domain_warp_amp * octaves::first_amplitude(settings);
    let mut frequency = settings.frequency;
    let count = if settings.fractal_type == FractalType::None { 1 } else { settings.octaves };
    for seed in (0..count).map(|octave| settings.seed.wrapping_add(octave)) {
        let at = if settings.fractal_type == FractalType::DomainWarpProgressive { point } else { start };
        let mut shift = Vec3::ZERO;
        for_each_corner([seed, seed.wrapping_add(SECOND_WARP_SEED)], rotated(at) * frequency, |weight, hash, way| {
            let direction = |bits: i32| DIRECTIONS[byte(bits)];
            let push =
                if is_reduced { direction(hash >> 2) } else { direction(hash >> 8) * way.dot(gradient(hash >> 2)) };
            shift += push * weight;
        });
        point += shift * (amplitude * if is_reduced { REDUCED_SCALE } else { SCALE });
        amplitude *= settings.gain;
        frequency *= settings.lacunarity;
    }
    point
}
