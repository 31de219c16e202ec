//! Levels and recorded steps for tests, benchmarks and the simulator.

use marchland_region_core::Pcg;
use marchland_region_core::level::{
    Button, HeightMap, JumpState, Kind, Level, Movement, Parts, Pose, STEP_MS, Shape, Triangle,
};

use crate::LevelObject;

/// A capsule with held, late and double jumps.
pub const ACROBAT: Movement = Movement {
    shape: Shape::Capsule,
    released_speed: 3.0,
    air_jump_speed: 6.0,
    air_jumps: 1,
    coyote_ms: 100,
    buffer_ms: 150,
};

/// A marker whose layer is its class.
#[must_use]
pub fn marker(id: u32, name: &str, class: &str, at: [f32; 3]) -> LevelObject {
    LevelObject { id, name: name.into(), class: class.into(), layer: class.into(), at, ..LevelObject::default() }
}

/// A square area or door that reaches `half_m` to each side, and is 2 m tall.
#[must_use]
pub fn area(marker: LevelObject, half_m: f32) -> LevelObject {
    let outline = [[-1.0, -1.0], [1.0, -1.0], [1.0, 1.0], [-1.0, 1.0]].map(|it: [f32; 2]| it.map(|by| by * half_m));
    LevelObject { height: 2.0, outline: outline.into(), ..marker }
}

/// Adds a flat surface with four corners.
pub fn add_quad(parts: &mut Parts, [a, b, c, d]: [[f32; 3]; 4]) {
    parts.triangles.extend([[a, b, c], [a, c, d]].map(|corners| Triangle { corners, kind: Kind::Surface }));
}

/// Hills of up to `height_m`, one every 12 m, with a sample at each metre.
#[must_use]
pub fn hills(origin: [f32; 2], side_m: u32, height_m: f32) -> HeightMap {
    let wave = Vec::from_iter((0..=side_m).map(|at| 0.5 - 0.5 * libm::cosf(at as f32 * std::f32::consts::TAU / 12.0)));
    let heights = wave.iter().flat_map(|z| wave.iter().map(move |x| (x * z * height_m * 256.0).round() / 256.0));
    HeightMap { origin, spacing: [1.0; 2], size: [side_m + 1; 2], heights: heights.collect() }
}

/// A floor of 80 by 80 m around the origin, with a void around it.
///
/// | Part | x | z |
/// |---|---|---|
/// | Stairs of 0.3 by 0.3 m | −7 to −5 | from −10 up to −13 |
/// | A deck at a height of 3 m | −12 to 12 | −20 to −13 |
/// | Ramps of 30°, 45° and 50°, to a height of 2 m | from −20, −16 and −12, each 3 m wide | up to 10 |
/// | A hut, with a doorway of 0.9 m in the north | 4 to 10 | 4 to 10 |
/// | A steep trough, and an acute corner | −32 to −24 | 16 to 30 |
/// | Hills with a hole, partly too steep | 16 to 40 | 16 to 40 |
#[must_use]
pub fn yard() -> (Parts, Vec<LevelObject>) {
    let mut parts = Parts { bounds: [[-64.0, -20.0, -64.0], [64.0, 511.0, 64.0]], ..Parts::default() };
    parts.add_box([-40.0, -1.0, -40.0], [40.0, 0.0, 40.0]);
    for step in (0..10).map(|step| 0.3 * step as f32) {
        parts.add_box([-7.0, 0.0, -10.3 - step], [-5.0, step + 0.3, -10.0 - step]);
    }
    parts.add_box([-12.0, 2.8, -20.0], [12.0, 3.0, -13.0]);
    for (x, z) in [(-20.0, 6.536), (-16.0, 8.0), (-12.0, 8.322)] {
        add_quad(&mut parts, [[x, 0.0, z], [x + 3.0, 0.0, z], [x + 3.0, 2.0, 10.0], [x, 2.0, 10.0]]);
        parts.add_box([x, 0.0, 10.0], [x + 3.0, 2.0, 14.0]);
    }
    let walls = [
        [4.0, 4.0, 6.8, 4.2],
        [7.7, 4.0, 10.0, 4.2],
        [4.0, 9.8, 10.0, 10.0],
        [4.0, 4.0, 4.2, 10.0],
        [9.8, 4.0, 10.0, 10.0],
    ];
    walls.into_iter().for_each(|[west, north, east, south]| parts.add_box([west, 0.0, north], [east, 2.0, south]));
    parts.add_box([4.0, 2.0, 4.0], [10.0, 2.2, 10.0]);
    for side in [-1.0, 1.0] {
        let x = -28.0 + 2.0 * side;
        add_quad(&mut parts, [[-28.0, 1.0, 16.0], [x, 5.0, 16.0], [x, 5.0, 20.0], [-28.0, 1.0, 20.0]]);
        add_quad(&mut parts, [[x, 0.0, 23.0], [x, 3.0, 23.0], [-28.0, 3.0, 30.0], [-28.0, 0.0, 30.0]]);
    }
    parts.triangles.extend_from_within(parts.triangles.len() - 2..);
    parts.triangles.push(Triangle { corners: [[0.0, 1.0, -6.0]; 3], kind: Kind::Surface });
    parts.height_maps.push(hills([16.0; 2], 24, 4.5));
    parts.height_maps[0].heights[18 * 25 + 18] = f32::NAN;
    (parts, vec![marker(1, "Spawn", "spawn", [-6.0, 0.0, -6.0])])
}

/// Records random steps in the format of a `.steps` file. Every `run` steps, the walker starts again near a random one
/// of `starts`. `obstacles` have the fields of the protocol's `Obstacle`.
#[must_use]
pub fn record_steps(level: &Level, starts: &[[f32; 3]], obstacles: &[[f32; 6]], count: usize, run: usize) -> Vec<u8> {
    let blocks = obstacles.iter().map(|quanta| quanta.map(|it| it / 64.0));
    let blocks = Vec::from_iter(
        blocks.map(|[x, z, dx, dz, y, dy]| level.block([[x - dx, y, z - dz], [x + dx, y + dy, z + dz]])),
    );
    let state = |Pose { position: [x, y, z], rise }, JumpState(jumps)| {
        [x, y, z, rise.unwrap_or(0.0), f32::from(rise.is_some()) + f32::from(jumps)]
    };
    let mut jump_state = JumpState::default();
    let (mut random, mut numbers) = (Pcg::new(1, 1), [&[obstacles.len() as f32], obstacles.as_flattened()].concat());
    let (mut pose, mut direction, mut speed) = (Pose::default(), [0.0; 2], 0.0);
    for number in 0..count {
        if number % run == 0 || level.is_out(pose.position) {
            let start = starts[random.below(starts.len() as u32) as usize];
            pose = level.fit(start, &[]).unwrap_or(Pose { position: start, rise: None });
            jump_state = JumpState::default();
        }
        if number % run == 0 || random.below(20) == 0 {
            direction = libm::sincosf(random.between(0.0, std::f32::consts::TAU)).into();
            speed = [0.0, 5.0, 5.0, 5.0, 5.0, 5.0, 8.0, 50.0][random.below(8) as usize];
        }
        let (ms, jumps) =
            (if random.below(10) == 0 { 1 + random.below(STEP_MS) } else { STEP_MS }, random.below(30) == 0);
        // Without a jump state, no number is drawn, so that older recordings stay valid.
        let button = Button { jumps, releases: jump_state != JumpState::default() && random.below(10) == 0 };
        let step = |from| level.step(from, direction, speed, ms, jumps, &blocks);
        let (next, next_state) = level.with_jumps(pose, jump_state, button, ms, step);
        let input = [direction[0], direction[1], speed, ms as f32, f32::from(jumps) + 2.0 * f32::from(button.releases)];
        numbers.extend([state(pose, jump_state), input, state(next, next_state)].concat());
        jump_state = next_state;
        pose = next;
    }
    numbers.into_iter().flat_map(f32::to_le_bytes).collect()
}
