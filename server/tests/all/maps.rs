//! `marchland up --map`: a world on a map of one's own, or everything that the map lacks.

use std::io::{Read, Write};
use std::path::Path;
use std::process::{Command, Output, Stdio};

use marchland_server::config::{GridConfig, GroundConfig, WorldConfig};
use marchland_server::demo;
use marchland_server::seams::SystemEntropy;
use marchland_server::up::layout::{Asked, Layout, OwnMap};

use crate::replay::{Cluster, document, marchland};

/// The map of the page for designers.
fn town() -> &'static str {
    let page = include_str!("../../../docs/maps.md");
    page.split("```xml\n").nth(1).and_then(|rest| rest.split("```").next()).expect("the page has a map")
}

/// Runs an `up` that should be refused. The timeout stops one that starts a world instead.
fn up(folder: &Path, arguments: &[&str]) -> Output {
    let mut command = Command::new("timeout");
    command.args(["120", env!("CARGO_BIN_EXE_marchland"), "up"]).args(arguments);
    command.current_dir(folder).stdin(Stdio::null()).output().expect("runs")
}

#[test]
fn what_a_map_lacks_is_told_before_anything_is_made() {
    let folder = tempfile::tempdir().unwrap();
    let map = town().replace("value=\"2\"", "value=\"2,5\"").replace("x=\"8\"", "x=\"40\"");
    std::fs::write(folder.path().join("town.tmx"), map).unwrap();
    let output = up(folder.path(), &["--map", "town.tmx", "--data", "data"]);
    let told = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(1), "{told}");
    assert!(told.contains("tile_m is \"2,5\"") && told.contains("column 2, row 0 is in a wall"), "{told}");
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
        "width": 4, "height": 3, "tile_m": 2.0, "columns": 2, "rows": 1, "first_column": 0, "first_row": 0,
        "solid": [0, 0, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0],
        "kinds": [1, 1, 0, 1, 1, 1, 0, 1, 1, 1, 1, 1],
        "kind_names": ["wall", ""],
    });
    assert_eq!(json, expected);
    let own = served.game.aurora().content_hash();
    let demo = demo::serve(&WorldConfig { map: None, ..world }).unwrap();
    assert_ne!(own, demo.game.aurora().content_hash());
}

/// Runs a world of one node, and returns whether it serves the town's wall, and what `up` printed.
fn has_wall(folder: &Path, options: &[&str], meanwhile: impl FnOnce()) -> (bool, String) {
    let mut cluster = Cluster::start_with(folder, options);
    let address = cluster.ready().unwrap().nodes[0].http.replace("http://", "");
    let (mut page, mut stream) = (String::new(), std::net::TcpStream::connect(address).unwrap());
    stream.write_all(b"GET /play/map.json HTTP/1.0\r\n\r\n").unwrap();
    stream.read_to_string(&mut page).unwrap();
    let map: serde_json::Value = serde_json::from_str(page.split_once("\r\n\r\n").unwrap().1).unwrap();
    meanwhile();
    cluster.stop();
    (map["solid"][2] == 1, std::fs::read_to_string(folder.join("up.log")).unwrap())
}

#[test]
#[ignore = "slow"]
fn a_world_keeps_the_walls_of_its_map_reader_until_it_is_upgraded() {
    let folder = tempfile::tempdir().unwrap();
    let [old, new, restored] = ["old", "new", "restored"].map(|name| folder.path().join(name));
    for world in [&old, &new, &restored] {
        std::fs::create_dir(world).unwrap();
    }
    let file = folder.path().join("town.tmx");
    std::fs::write(&file, town().replace("\"solid\"", "\"collides\"")).unwrap();
    let map = file.to_str().unwrap();
    let replays = |world: &Path| {
        document(&world.join("cluster/node-1"), &["--summary", "--map", map])["summary"]["agrees"] == true
    };

    // A release without reader versions made its folder like this.
    let content = format!("{:#018x}", frontier::map::FrontierMap::load(&file).unwrap().content_hash());
    let own = Some(OwnMap { file: file.clone(), content, reader: None });
    Layout::open(Asked { data: old.join("cluster"), nodes: Some(1), map: own, ..Asked::default() }, &SystemEntropy)
        .unwrap();
    for options in [&[][..], &["--map", map]] {
        let (wall, printed) = has_wall(&old, options, || {});
        assert!(!wall && printed.contains("warning: ") && printed.contains("version 2 finds 2 solid"), "{printed}");
    }
    assert!(replays(&old));
    for options in [&["--upgrade"][..], &[]] {
        let (wall, printed) = has_wall(&old, options, || {});
        assert!(wall && printed.contains("4x3 tiles, 2 solid, from the property `collides`"), "{printed}");
    }

    let run = |arguments: &[&str]| {
        let output = marchland(arguments).current_dir(folder.path()).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    };
    let backup = || run(&["admin", "--ready-file", "new/ready.json", "backup", "--out", "backups"]);
    assert!(has_wall(&new, &["--nodes", "1", "--map", map], backup).0 && replays(&new));
    run(&["restore", "--from", "backups", "--data", "restored/cluster"]);
    assert!(has_wall(&restored, &[], || {}).0);
}

#[test]
#[ignore = "runs in .ci/run"]
fn a_repeated_map_cannot_be_resized_and_the_next_upgrade_works() {
    let folder = tempfile::tempdir().unwrap();
    let write = |name: &str, map: &str| {
        std::fs::write(folder.path().join(name), map).unwrap();
        folder.path().join(name).to_str().unwrap().to_owned()
    };
    let open = write("open.tmx", &town().replace("1,1,2,1", "1,1,1,1"));
    assert!(!has_wall(folder.path(), &["--nodes", "1", "--grid", "2x1", "--map", &open], || {}).0);

    let larger = write("larger.tmx", &town().replace("value=\"2\"", "value=\"3\""));
    let refused = up(folder.path(), &["--data", "cluster", "--upgrade", "--map", &larger]);
    let told = String::from_utf8_lossy(&refused.stderr);
    assert!(told.contains("measures 16 by 6 m, but its map or terrain now measures 24 by 9 m"), "{told}");

    assert!(has_wall(folder.path(), &["--upgrade", "--map", &write("town.tmx", town())], || {}).0);
}
