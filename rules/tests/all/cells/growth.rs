//! Service groups are added while a revert reads their history.

use super::*;

#[test]
fn a_revert_and_its_preview_count_each_cell_once_while_the_service_groups_double() {
    let cells = Vec::from_iter(IRect::new(cell(0, 0), cell(4, 4)).iter().map(|at| at * 64 + 20));
    for (command, left) in [("cells.preview", WALL), ("cells.revert", GRASS)] {
        let mut world = TestWorld::new(game);
        let ada = builder(&mut world, "Ada", [50.0, 50.0]);
        for at in &cells {
            world.act(ada, "build", *at).unwrap();
            world.act(ada, "build", *at + 1).unwrap();
            world.set_cell("ground", *at + 1, ground(WHEAT));
        }
        world.advance(SECOND / 4);
        world.double_service_groups_in(SECOND / 2);
        let began = world.now();
        let area = json!({ "position": { "x": 0, "y": 0 }, "size": { "x": 256, "y": 256 } });
        let report = world.service_command(command, "Ada", json!({ "area": area })).unwrap();
        assert!(world.now() > began + SECOND / 2, "it has ended before the split");
        let tallies = report["outcomes"].as_array().unwrap().iter();
        let counts =
            BTreeSet::from_iter(tallies.map(|it| format!("{} {}", it["count"], it["outcome"].as_str().unwrap())));
        assert_eq!(Vec::from_iter(counts), ["16 ChangedLater", "16 Restored"], "{command}");
        assert!(cells.iter().all(|at| kind(&mut world, *at) == left));
    }
}
