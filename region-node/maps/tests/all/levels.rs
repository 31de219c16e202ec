//! Levels: the step, paths, side views, and files that cannot be used.

use marchland_maps::samples::{ACROBAT, add_quad, record_steps, yard};
use marchland_maps::{LevelFile, Reader};
use marchland_region_core::level::{Level, Movement, Parts, Physique, Pose, SEARCH_MAX};

pub(crate) const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/levels");
const NIMBLE: Physique =
    Physique { radius: 0.25, height: 1.2, step_height: 0.15, slope: 0.7, gravity: 30.0, jump_speed: 12.0 };
/// Next to each part of the yard.
const STARTS: [[f32; 3]; 11] = [
    [-6.0, 0.0, -9.6],
    [-6.0, 3.0, -13.1],
    [-4.5, 0.0, -13.5],
    [-18.5, 1.2, 8.3],
    [-14.5, 1.4, 9.0],
    [-10.5, 2.0, 9.0],
    [7.25, 0.0, 3.6],
    [-28.0, 3.0, 18.0],
    [-28.0, 0.0, 28.0],
    [20.0, 4.0, 21.0],
    [33.0, 4.6, 33.0],
];

fn load(parts: &Parts) -> Level {
    load_with(parts, Movement::default())
}

pub(crate) fn load_with(parts: &Parts, movement: Movement) -> Level {
    LevelFile::read(LevelFile::write_with(parts, movement, &yard().1).into()).unwrap().level
}

fn side_view() -> LevelFile {
    Reader::LATEST.load(format!("{FOLDER}/side.tmx"), &[]).unwrap().level.unwrap()
}

/// The poses of a walk at 5 m/s, which may begin with a jump.
pub(crate) fn poses(level: &Level, position: [f32; 3], direction: [f32; 2], jumps: bool, steps: usize) -> Vec<Pose> {
    let step = |pose: &mut Pose, number| {
        *pose = level.step(*pose, direction, 5.0, 25, jumps && number == 0, &[]);
        Some(*pose)
    };
    (0..steps).scan(Pose { position, rise: None }, step).collect()
}

#[track_caller]
fn assert_ends(poses: &[Pose], at: [f32; 3]) {
    let last = poses.last().unwrap();
    assert!(last.rise.is_none() && (0..3).all(|axis| (last.position[axis] - at[axis]).abs() < 0.02), "{last:?}");
}

/// Old logs replay only while this passes. The clients' tests read the same files.
#[test]
fn stored_levels_give_the_recorded_steps() {
    let doors = [[464.0, 262.0, 29.0, 6.0, 0.0, 128.0], [-330.0, -570.0, 32.0, 32.0, 0.0, 20.0]];
    let sides = [
        [10.0, 0.0, 29.5],
        [10.0, 0.0, 27.5],
        [21.0, 0.0, 28.0],
        [30.0, 0.0, 27.0],
        [3.5, 0.0, 29.0],
        [60.5, 0.0, 29.0],
    ];
    for (name, made, starts, obstacles) in [
        ("yard", load(&yard().0), &STARTS[..], &doors[..]),
        ("nimble", load(&Parts { physique: NIMBLE, ..yard().0 }), &STARTS, &doors),
        ("capsule", load_with(&yard().0, ACROBAT), &STARTS, &doors),
        ("nimble-capsule", load_with(&Parts { physique: NIMBLE, ..yard().0 }, ACROBAT), &STARTS, &doors),
        ("side", side_view().level, &sides, &[[736.0, 1888.0, 16.0, 32.0, 0.0, 0.0]]),
    ] {
        let [file, steps] = ["level", "steps"].map(|extension| format!("{FOLDER}/{name}.{extension}"));
        if std::env::var_os("MARCHLAND_WRITE_VECTORS").is_some() {
            std::fs::write(&file, made.file()).unwrap();
            std::fs::write(&steps, record_steps(&made, starts, obstacles, 1200, 30)).unwrap();
        }
        let stored = LevelFile::read(std::fs::read(file).unwrap().into()).unwrap().level;
        assert_eq!(stored.id(), made.id());
        assert!(record_steps(&stored, starts, obstacles, 1200, 30) == std::fs::read(steps).unwrap(), "{name}");
    }
}

#[test]
fn no_step_crosses_a_face_and_the_order_of_faces_does_not_matter() {
    for movement in [Movement::default(), ACROBAT] {
        for physique in [Physique::default(), NIMBLE] {
            let mut parts = Parts { physique, ..yard().0 };
            let level = load_with(&parts, movement);
            let steps = record_steps(&level, &STARTS, &[], 10_000, 50);
            let numbers = Vec::from_iter(steps.as_chunks().0.iter().copied().map(f32::from_le_bytes));
            for row in numbers[1..].chunks(15).filter(|row| row[7] < 10.0) {
                let [from, to] = [0, 10].map(|at| [row[at], row[at + 1] + 1.0, row[at + 2]]);
                assert_eq!(level.ray(from, to, &[]), 1.0, "{row:?}");
            }
            parts.triangles.reverse();
            assert!(record_steps(&load_with(&parts, movement), &STARTS, &[], 10_000, 50) == steps);
        }
    }
}

#[test]
fn stairs_of_any_steepness_are_climbed_up_to_the_step_height() {
    for movement in [Movement::default(), ACROBAT] {
        for (rise, run, climbs) in
            [(0.18, 0.3, true), (0.3, 0.3, true), (0.4, 0.15, true), (0.5, 0.2, true), (0.55, 1.0, false)]
        {
            let mut parts = yard().0;
            (0..8)
                .map(|it| it as f32)
                .for_each(|it| parts.add_box([20.0 + it * run, 0.0, -30.0], [40.0, (it + 1.0) * rise, -5.0]));
            let level = load_with(&parts, movement);
            for direction in [[1.0, 0.0], [0.6, 0.8]] {
                let walk = poses(&level, [19.0, 0.0, -28.0], direction, false, 80);
                assert_eq!(walk[79].position[1], if climbs { 8.0 * rise } else { 0.0 }, "{rise} by {run}");
                assert!(walk.iter().all(|pose| pose.rise.is_none()));
            }
            let ends = [[19.0, 0.0, -28.0], [35.0, 8.0 * rise, -28.0]];
            let paths = [0, 1].map(|it| level.path(ends[it], ends[1 - it], &[], SEARCH_MAX).0.is_some());
            assert_eq!(paths, [climbs; 2], "{rise} by {run}");
        }
    }
}

#[test]
fn slopes_are_walked_up_to_their_limit() {
    let (level, nimble) = (load(&yard().0), load(&Parts { physique: NIMBLE, ..yard().0 }));
    let height = |level, x| poses(level, [x, 0.0, 5.0], [0.0, 1.0], false, 60)[59].position[1];
    assert_eq!(
        [-18.5, -14.5, -10.5].map(|x| [height(&level, x), height(&nimble, x)]),
        [[2.0, 2.0], [2.0, 0.0], [0.0, 0.0]]
    );
    assert_ends(&poses(&level, [-14.5, 0.0, 5.0], [0.0, 1.0], false, 32), [-14.5, 1.0, 9.0]);
    assert!(poses(&level, [-14.5, 2.0, 12.0], [0.0, -1.0], false, 60).iter().all(|pose| pose.rise.is_none()));
    assert_eq!(poses(&nimble, [-6.0, 0.0, -9.0], [0.0, -1.0], false, 40)[39].position[1], 0.0);
}

#[test]
fn jumping_does_not_climb_a_cliff() {
    for movement in [Movement::default(), ACROBAT] {
        let mut parts = yard().0;
        add_quad(&mut parts, [[20.0, 0.0, -30.0], [20.0, 0.0, -5.0], [36.0, 20.0, -5.0], [36.0, 20.0, -30.0]]);
        let (level, mut pose) = (load_with(&parts, movement), Pose { position: [19.0, 0.0, -20.0], rise: None });
        for ms in [25, 1, 7].into_iter().flat_map(|ms| [ms; 1000]) {
            pose = level.step(pose, [1.0, 0.0], 8.0, ms, true, &[]);
            assert!(pose.position[1] < 1.25, "{pose:?}");
        }
    }
}

#[test]
fn a_jump_has_its_height_and_stops_at_a_ceiling() {
    for movement in [Movement::default(), ACROBAT] {
        let level = load_with(&yard().0, movement);
        let peak =
            |at| poses(&level, at, [0.0; 2], true, 40).iter().map(|pose| pose.position[1] - at[1]).fold(0.0, f32::max);
        assert!((peak([0.0; 3]) - 1.2).abs() < 0.01 && (0.1..=0.25).contains(&peak([7.0, 0.0, 7.0])));
        let wedged = level.landing([-27.5, 5.0, 18.0], &[]).unwrap();
        assert!(wedged[1] > 1.0 && peak(wedged) > 1.1, "{wedged:?}");
    }
}

#[test]
fn floors_are_outside_solids_and_have_headroom() {
    for movement in [Movement::default(), ACROBAT] {
        let level = load_with(&yard().0, movement);
        let heights = |at| Vec::from_iter(level.floors(at).into_iter().map(|floor| floor[1]));
        assert_eq!([[0.0, -15.0], [-18.5, 12.0], [50.0, 0.0]].map(heights), [vec![3.0, 0.0], vec![2.0], vec![]]);
    }
}

#[test]
fn only_a_floor_between_two_places_separates_them() {
    let mut parts = yard().0;
    parts.add_box([-1.0, 0.7, -1.0], [1.0, 0.8, 1.0]);
    let (level, roof) = (load(&parts), [7.0, 2.2, 7.0]);
    let trapdoor = [level.block([[19.0, 2.0, -1.0], [21.0, 2.1, 1.0]])];
    for (what, lower, upper, is_divided) in [
        ("a room", [7.0, 0.0, 7.0], roof, true),
        ("its ceiling", [7.0, 1.98, 7.0], roof, true),
        ("a trapdoor", [20.0, 0.0, 0.0], [20.0, 2.1, 0.0], true),
        ("the trapdoor itself", [20.0, 2.0, 0.0], [20.0, 2.1, 0.5], false),
        ("the same from below", [20.0, 0.0, 0.0], [20.0, 2.0, 0.0], false),
        ("stairs", [-6.0, 0.0, -9.5], [-6.0, 1.5, -11.0], false),
        ("a table", [0.0; 3], [1.5, 0.1, 0.0], false),
        ("a sunken marker", [7.0, 2.1, 7.0], roof, false),
        ("the same in a jump", [7.0, 2.1, 7.0], [7.0, 3.0, 7.0], false),
    ] {
        assert_eq!(level.separation(lower, upper, &trapdoor) == 10.5, is_divided, "{what}");
    }
}

#[test]
fn a_side_view_reads_one_way_from_a_shape_and_reports_an_unknown_movement() {
    let text = std::fs::read_to_string(format!("{FOLDER}/side.tmx")).unwrap();
    let load = |from, to| Reader::LATEST.load_with("m.tmx", &[], &mut |_| Ok(text.replace(from, to).into())).unwrap();
    let one_way = load("<polygon", r#"<properties><property name="one_way" value="true"/></properties><polygon"#);
    let passes = |file: LevelFile| file.level.ray([20.5, 0.0, 28.0], [20.5, 0.0, 29.9], &[]) == 1.0;
    assert!(
        one_way.report.to_string().contains("a side view") && passes(one_way.level.unwrap()) && !passes(side_view())
    );
    assert!(load("side_view", "platformer").report.warnings.iter().any(|it| it.to_string().contains("no gravity")));
}

#[test]
fn a_search_for_a_ledge_or_a_locked_room_ends_early() {
    for movement in [Movement::default(), ACROBAT] {
        let level = load_with(&yard().0, movement);
        let door = [level.block([[6.8, 0.0, 4.0], [7.7, 2.0, 4.2]])];
        for (to, blocks, is_found) in
            [([7.0, 0.0, 8.0], &[][..], true), ([7.0, 0.0, 8.0], &door, false), ([7.0, 2.2, 8.0], &[], false)]
        {
            let (path, shifts) = level.path([7.0, 0.0, 12.0], to, blocks, SEARCH_MAX);
            assert!(path.is_some() == is_found && shifts < 6000, "{to:?}: {path:?} after {shifts}");
        }
    }
}

#[test]
fn a_side_view_has_walls_slopes_and_one_way_platforms() {
    let file = side_view();
    let (level, start) = (&file.level, file.spawn_point("", [10.0, 0.0, 30.0]).unwrap());
    assert_ends(&poses(level, start, [-1.0, 0.0], false, 80), [3.3, 0.0, 29.55]);
    assert_ends(&poses(level, start, [0.0, 0.0], true, 60), [10.0, 0.0, 27.55]);
    assert_ends(&poses(level, [10.0, 0.0, 27.55], [0.0, 1.0], true, 60), start);
    assert_ends(&poses(level, start, [0.0, 1.0], true, 60), start);
    assert_ends(&poses(level, start, [1.0, 0.0], false, 92), [21.5, 0.0, 28.05]);
    assert_ends(&poses(level, start, [1.0, 0.0], false, 168), [31.0, 0.0, 28.05]);
    assert_eq!([28.0, 30.2].map(|z| level.landing([10.0, 0.0, z], &[]).map(|at| at[2])), [Some(27.55), Some(29.55)]);
    assert!(level.is_out(poses(level, [58.0, 0.0, 29.55], [1.0, 0.0], false, 80)[79].position));
    assert_eq!(
        [[25.5, 0.0, 29.0], [25.5, 0.0, 20.0], [25.5, 0.0, 36.0]].map(|at| level.has_room(at, &[])),
        [false, true, true]
    );
}

#[test]
fn a_file_that_cannot_be_used_is_refused_with_the_cause() {
    let refusal = |file: &[u8]| LevelFile::read(file.to_vec().into()).unwrap_err().to_string();
    let changed = |change: fn(&mut Parts)| {
        let mut parts = yard().0;
        change(&mut parts);
        refusal(&LevelFile::write(&parts, &[]))
    };
    let file = LevelFile::write(&yard().0, &[]);
    for (found, expected) in [
        (refusal(b"<map/>"), "not a level file"),
        (refusal(b"version https://git-lfs.github.com/spec/v1"), "git lfs pull"),
        (refusal(&[&file[..4], &file[5..]].concat()), "line ends"),
        (refusal(&[&file[..8], &[3], &file[9..]].concat()), "has version 3"),
        (refusal(&[&file[..file.len() - 4], &[0; 4]].concat()), "damaged"),
        (refusal(&LevelFile::pack(&[&[0; 52][..], &[255; 4]].concat())), "4294967295 vertices"),
        (changed(|it| it.physique.gravity = 0.0), "gravity is 0"),
        (changed(|it| it.bounds[1][1] = 600.0), "a bound in y is 600"),
        (changed(|it| it.triangles[0].corners[0] = [f32::NAN, 1.0, 2.0]), "[NaN, 1.0, 2.0]"),
        (changed(|it| it.height_maps[0].heights[0] = f32::INFINITY), "inf"),
        (changed(|it| (0..700).for_each(|_| it.add_box([30.0; 3], [30.25; 3]))), "within a metre of [30."),
    ] {
        assert!(found.contains(expected), "{found}");
    }
    (0..file.len()).rev().step_by(7).for_each(|length| drop(refusal(&file[..length])));
    let spawn = |at| LevelFile::read(file.clone().into()).unwrap().spawn_point("Gate", at).map_err(|it| it.to_string());
    assert_eq!([spawn([0.0, 9.0, -15.0]), spawn([0.0, -0.1, 0.0])], [Ok([0.0, 3.0, -15.0]), Ok([0.0; 3])]);
    assert!(spawn([-18.5, 0.0, 12.0]).unwrap_err().contains("\"Gate\" at [-18.5, 0.0, 12.0] is in a wall"));
    assert!(spawn([50.0, 0.0, 0.0]).unwrap_err().contains("no floor"));
}
