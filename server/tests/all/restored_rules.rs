//! `restore --upgrade` tries a game's scripts on the characters that no region has.

use std::fs;

use crate::replay::{Cluster, marchland};

const PLUGIN: &str = "extends MarchlandRules
func plugin(app: App) -> void:
	app.open_ground(100.0).every_character(Purse)
";
const FIRST: &str = "class Purse extends Component:
	var coins: int
";
const MIGRATED: &str = "class OldPurse extends Message:
	var coins: int
class Purse extends Component:
	var share: int
	static func migrate(old: OldPurse) -> Purse:
		var purse := Purse.new()
		purse.share = 10 / old.coins
		return purse
";

#[test]
fn a_migration_that_fails_on_an_offline_character_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let game = folder.path().join("game");
    fs::create_dir_all(game.join("rules")).unwrap();
    fs::write(game.join("marchland.toml"), "name = 'purses'").unwrap();
    let write = |classes: &str| fs::write(game.join("rules/main.gd"), [PLUGIN, classes].concat()).unwrap();
    let run = |line: &str| marchland(&Vec::from_iter(line.split(' '))).current_dir(&game).output().unwrap();
    let succeeds = |line: &str| {
        let output = run(line);
        assert!(output.status.success(), "{line}: {output:?}");
    };
    write(FIRST);
    let mut up = marchland(&["up", "--nodes", "1", "--grid", "1x1", "--bots", "0"]);
    let _cluster = Cluster::start_by(folder.path(), up.current_dir(&game));
    write(&format!("{FIRST}const PATCH := 1\n"));
    succeeds("publish --ready-file ../ready.json --yes");
    succeeds("admin --ready-file ../ready.json character seed --count 1");
    succeeds("admin --ready-file ../ready.json backup --out ../backups");

    write(MIGRATED);
    let refused = run("restore --from ../backups --data ../restored --upgrade");
    let said = String::from_utf8_lossy(&refused.stderr);
    assert!(!refused.status.success() && said.contains("cannot migrate a Purse: division by zero"), "{said}");
    assert!(!folder.path().join("restored").exists());

    write(&MIGRATED.replace("10 / old.coins", "old.coins"));
    succeeds("restore --from ../backups --data ../restored --upgrade");
}
