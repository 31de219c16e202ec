//! Levels of version 2: the capsule's step, and the settings for jumps.

use marchland_maps::samples::{ACROBAT, add_quad, yard};
use marchland_maps::{LevelFile, Reader};
use marchland_region_core::level::{Button, JumpState, Level, Movement, Parts, Pose, SEARCH_MAX};

use crate::levels::{FOLDER, load_with, poses};

fn yard_with(change: impl FnOnce(&mut Parts)) -> Level {
    let mut parts = yard().0;
    change(&mut parts);
    load_with(&parts, ACROBAT)
}

/// Players and monsters get from each end to the other along x without falling, and can rest anywhere on the way.
#[track_caller]
fn assert_connects(level: &Level, ends: [[f32; 3]; 2]) {
    let [west, east] = ends.map(|at| level.landing(at, &[]).unwrap());
    for (from, to, sign) in [(west, east, 1.0), (east, west, -1.0)] {
        let walk = poses(level, from, [sign, 0.0], false, 120);
        let arrival = walk.iter().position(|pose| sign * (pose.position[0] - to[0]) >= 0.0);
        for pose in &walk[..arrival.unwrap_or_else(|| panic!("it ends at {:?}", walk.last()))] {
            let rested = poses(level, pose.position, [0.0; 2], false, 10)[9];
            assert!(pose.rise.is_none() && level.has_room(pose.position, &[]), "{pose:?}");
            assert!(level.separation(pose.position, rested.position, &[]) < 0.01, "{pose:?} slips to {rested:?}");
        }
        assert!(level.path(from, to, &[], SEARCH_MAX).0.is_some());
    }
}

#[test]
fn a_stairwell_leads_up_and_down() {
    let level = yard_with(|parts| {
        for stair in (0..15).map(|it| it as f32) {
            parts.add_box([21.0 + 0.28 * stair, 0.0, -22.0], [40.0, 0.18 * (stair + 1.0), -18.0]);
        }
        parts.add_box([17.0, 2.64, -22.0], [21.57, 2.84, -18.0]);
    });
    assert_connects(&level, [[20.0, 0.0, -20.0], [26.0, 2.7, -20.0]]);
}

#[test]
fn so_does_a_gully() {
    let level = yard_with(|parts| {
        for z in [-22.0, -19.0] {
            add_quad(parts, [[18.0, 1.0, -20.0], [38.0, 3.0, -20.0], [38.0, 6.0, z], [18.0, 4.0, z]]);
        }
    });
    assert_connects(&level, [[20.0, 5.0, -20.0], [28.0, 5.0, -20.0]]);
}

#[test]
fn so_do_bevelled_and_slanted_kerbs() {
    for bevel in [0.03, 0.15, 0.4] {
        let level = yard_with(|parts| {
            let [x, y] = [21.0 + bevel / 2.0, 0.4 - bevel];
            parts.add_box([21.0, -0.5, -22.0], [30.0, y, -18.0]);
            parts.add_box([x, 0.0, -22.0], [30.0, 0.4, -18.0]);
            add_quad(parts, [[21.0, y, -22.0], [x, 0.4, -22.0], [x, 0.4, -18.0], [21.0, y, -18.0]]);
        });
        assert_connects(&level, [[20.0, 0.0, -20.0], [23.0, 0.4, -20.0]]);
    }
}

/// The height that a walk to the east gains at most, with the steps at which the button is pressed and released.
fn peak(level: &Level, position: [f32; 3], presses: &[u32], releases: &[u32]) -> f32 {
    let mut at = (Pose { position, rise: None }, JumpState::default());
    let heights = (0..40).map(|number| {
        let button = Button { jumps: presses.contains(&number), releases: releases.contains(&number) };
        at = level.with_jumps(at.0, at.1, button, 25, |from| level.step(from, [1.0, 0.0], 5.0, 25, button.jumps, &[]));
        if level.is_side_view() { position[2] - at.0.position[2] } else { at.0.position[1] - position[1] }
    });
    (heights.fold(0.0, f32::max) * 10.0).round() / 10.0
}

#[test]
fn jumps_can_be_cut_short_repeated_and_late_only_if_the_level_says_so() {
    let levels =
        [ACROBAT, Movement { air_jumps: 0, ..ACROBAT }, Movement { shape: ACROBAT.shape, ..Movement::default() }]
            .map(|movement| load_with(&yard().0, movement));
    let peaks = |at, presses, releases| levels.each_ref().map(|level| peak(level, at, presses, releases));
    assert_eq!(peaks([0.0; 3], &[0], &[1]), [0.4, 0.4, 1.2]);
    assert_eq!(peaks([0.0; 3], &[0, 14, 26], &[]), [2.1, 1.2, 1.2]);
    let ledge = [12.0, 3.0, -16.0];
    assert_eq!(peaks(ledge, &[5], &[]), [1.1, 1.1, 0.0]);
    assert_eq!(peaks(ledge, &[6], &[]), [0.7, 0.0, 0.0]);
}

fn side_view(properties: &[(&str, &str)]) -> Result<marchland_maps::Loaded, marchland_maps::MapError> {
    let mut text = std::fs::read_to_string(format!("{FOLDER}/side.tmx")).unwrap();
    for (name, value) in properties {
        text = text.replacen("<properties>", &format!(r#"<properties><property name="{name}" value="{value}"/>"#), 1);
    }
    Reader::LATEST.load_with("m.tmx", &[], &mut |_| Ok(text.clone().into()))
}

#[test]
fn an_older_side_view_keeps_its_jumps_whatever_its_properties_are_called() {
    let map = side_view(&[("air_jumps", "1"), ("coyote_time", "long")]).unwrap();
    assert!(map.report.warnings.contains(&marchland_maps::Warning::IgnoredJumpSetting { name: "air_jumps" }));
    assert_eq!(peak(&map.level.unwrap().level, [5.0, 0.0, 29.55], &[0, 16], &[]), 3.3);
}

#[test]
fn a_side_view_has_the_same_settings() {
    let load = |name, value| side_view(&[("movement_version", "2"), (name, value)]).map(|map| map.level.unwrap().level);
    let start = [5.0, 0.0, 29.55];
    assert_eq!(peak(&load("air_jumps", "1").unwrap(), start, &[0, 16], &[]), 6.6);
    assert_eq!(peak(&load("min_jump_height", "1").unwrap(), start, &[0], &[1]), 1.4);
    assert!(load("coyote_time", "100").unwrap_err().to_string().contains("coyote_time is 100"));
}

#[test]
fn settings_out_of_range_are_refused() {
    let refusal =
        |parts, movement| LevelFile::read(LevelFile::write_with(&parts, movement, &[]).into()).unwrap_err().to_string();
    assert!(refusal(yard().0, Movement { air_jumps: 16, ..ACROBAT }).contains("air_jumps is 16"));
    assert!(refusal(Parts { is_side_view: true, ..yard().0 }, ACROBAT).contains("cylinders"));
}
