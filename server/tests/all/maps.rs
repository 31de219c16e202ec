//! `marchland up --map`: a world on a map of one's own, or everything that the map lacks.

use std::path::Path;
use std::process::{Command, Output, Stdio};

use marchland_server::config::{GridConfig, GroundConfig, WorldConfig};
use marchland_server::demo;

/// The map of the page for designers.
fn town() -> &'static str {
    let page = include_str!("../../../docs/maps.md");
    page.split("```xml\n").nth(1).and_then(|rest| rest.split("```").next()).expect("the page has a map")
}

fn up(folder: &Path, arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_marchland"));
    command.current_dir(folder).arg("up").args(arguments).stdin(Stdio::null()).output().expect("runs")
}

#[test]
fn what_a_map_lacks_is_told_before_anything_is_made() {
    let folder = tempfile::tempdir().unwrap();
    let map = town().replace("tile_m", "tile").replace("\"spawn\"", "\"span\"");
    std::fs::write(folder.path().join("town.tmx"), map).unwrap();
    let output = up(folder.path(), &["--map", "town.tmx", "--data", "data"]);
    let told = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(1), "{told}");
    assert!(
        told.contains("no property tile_m") && told.contains("no object on an object layer named \"spawn\""),
        "{told}"
    );
    assert!(!folder.path().join("data").exists());
    let both = up(folder.path(), &["--map", "town.tmx", "--open-ground-m", "100"]);
    assert_eq!(both.status.code(), Some(2));
}

#[test]
fn the_demo_world_is_served_on_the_map() {
    let folder = tempfile::tempdir().unwrap();
    let map = folder.path().join("town.tmx");
    std::fs::write(&map, town()).unwrap();
    let (grid, ground) = (GridConfig { columns: 2, rows: 1 }, GroundConfig::Map);
    let world = WorldConfig { ground, map: Some(map), grid, ..WorldConfig::new(1, "town") };
    let served = demo::serve(&world).unwrap();
    let json: serde_json::Value = serde_json::from_str(&served.map_json).unwrap();
    let expected = serde_json::json!({
        "width": 4, "height": 3, "tile_m": 2.0, "columns": 2, "rows": 1,
        "solid": [0, 0, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0],
        "kinds": [1, 1, 0, 1, 1, 1, 0, 1, 1, 1, 1, 1],
        "kind_names": ["wall", ""],
    });
    assert_eq!(json, expected);
    let own = served.game.aurora().content_hash();
    let demo = demo::serve(&WorldConfig { map: None, ..world }).unwrap();
    assert_ne!(own, demo.game.aurora().content_hash());
}
