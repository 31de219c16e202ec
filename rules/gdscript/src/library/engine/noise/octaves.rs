//! Sums the octaves of a noise, for the cases in which the library's own loop cannot be used.

use fastnoise_lite::{FastNoiseLite, FractalType};
use glam::Vec3;

/// The amplitude of the first octave, with which all of them sum to 1.
pub(super) fn first_amplitude(settings: &FastNoiseLite) -> f32 {
    let amplitudes = std::iter::successors(Some(1.0), |it| Some(it * settings.gain.abs()));
    1.0 / amplitudes.take(settings.octaves.max(1) as usize).sum::<f32>()
}

/// `sample` gives one octave for a seed and a point. `point` is already scaled by the frequency.
pub(super) fn sum(settings: &FastNoiseLite, mut point: Vec3, sample: impl Fn(i32, Vec3) -> f32) -> f32 {
    let mut sum = 0.0;
    let mut amplitude = first_amplitude(settings);
    let count = if settings.fractal_type == FractalType::None { 1 } else { settings.octaves };
    for octave in 0..count {
        let noise = sample(settings.seed.wrapping_add(octave), point);
        // The height, from 0 to 1, can weaken the later octaves.
        let (value, height) = match settings.fractal_type {
            FractalType::FBm => (noise, (noise + 1.0) * 0.5),
            FractalType::Ridged => (1.0 - 2.0 * noise.abs(), 1.0 - noise.abs()),
            FractalType::PingPong => {
                let phase = (noise + 1.0) * settings.ping_pong_strength;
                let phase = phase - libm::truncf(phase * 0.5) * 2.0;
                let height = if phase < 1.0 { phase } else { 2.0 - phase };
                ((height - 0.5) * 2.0, height)
            }
            FractalType::None | FractalType::DomainWarpProgressive | FractalType::DomainWarpIndependent => {
                return noise;
            }
        };
        sum += value * amplitude;
        amplitude = amplitude * (1.0 + settings.weighted_strength * (height - 1.0)) * settings.gain;
        point *= settings.lacunarity;
    }
    sum
}
