use super::*;

const LIB: &str = "marchland/sdk/lib.rs";
const RETIRED: &str = "marchland/retired/lib.rs";
const SCRIPT: &str = "godot/addons/marchland/client.gd";

/// A game with version 1 of a tiny engine.
struct Game(tempfile::TempDir);

impl Game {
    fn new() -> Self {
        let game = Self(tempfile::tempdir().unwrap());
        game.plan(1).unwrap().apply().unwrap();
        game
    }

    fn plan(&self, version: u32) -> Result<Update, UpdateError> {
        let only_here = if version == 1 { "retired/lib.rs" } else { "sdk/added.rs" };
        let paths = ["Cargo.lock", "sdk/lib.rs", "clients/godot/addons/marchland/client.gd", only_here];
        let copy = paths.map(|path| (path.to_owned(), format!("version\n{version}\n").into_bytes()));
        Update::plan(self.0.path(), copy.into(), &format!("0.{version}.0 (abc1234)"), Addon::Install)
    }

    fn conflicts(&self) -> Conflicts {
        self.plan(2).unwrap().conflicts
    }

    fn read(&self, path: &str) -> String {
        fs::read_to_string(self.0.path().join(path)).unwrap()
    }

    fn write(&self, path: &str, text: &str) {
        write(&self.0.path().join(path), text.as_bytes()).unwrap();
    }

    fn check_update_succeeds(&self) {
        self.plan(2).unwrap().apply().unwrap();
        assert_eq!([LIB, SCRIPT].map(|path| self.read(path)), ["version\n2\n"; 2]);
        assert_eq!(self.read("marchland/VERSION"), "0.2.0 (abc1234)\n");
        assert!(!self.0.path().join("marchland/retired").exists());
        let again = self.plan(2).unwrap();
        assert!(again.to_write.is_empty() && again.to_remove.is_empty());
    }
}

#[test]
fn an_unedited_copy_has_no_conflicts_even_with_crlf_or_missing_files() {
    let game = Game::new();
    for path in [LIB, RETIRED, checksums::FILE] {
        game.write(path, &game.read(path).replace('\n', "\r\n"));
    }
    fs::remove_file(game.0.path().join(SCRIPT)).unwrap();
    game.write(INNER_LOCK_FILE, "pruned by cargo");
    assert_eq!(game.conflicts(), Conflicts::None);
    game.check_update_succeeds();
}

#[test]
fn edits_are_reported_and_other_files_of_the_studio_are_kept() {
    let game = Game::new();
    let edited = [SCRIPT, RETIRED, "marchland/sdk/added.rs", LIB];
    let own = ["marchland/sdk/notes.md", "godot/addons/marchland/own.gd"];
    edited.iter().chain(&own).for_each(|path| game.write(path, "mine"));
    assert_eq!(game.conflicts(), Conflicts::Edited(edited.map(String::from).into()));
    assert_eq!(edited.map(|path| game.read(path)), ["mine"; 4]);
    game.check_update_succeeds();
    assert_eq!(own.map(|path| game.read(path)), ["mine"; 2]);
}

#[test]
fn without_checksums_every_difference_is_a_conflict() {
    let game = Game::new();
    fs::remove_file(game.0.path().join(checksums::FILE)).unwrap();
    game.write(LIB, "version\r\n2\r\n");
    let own = ["marchland/target/marchland", "godot/addons/marchland/own.gd"];
    own.iter().for_each(|path| game.write(path, "mine"));
    let differing = [SCRIPT, "marchland/VERSION", RETIRED];
    assert_eq!(game.conflicts(), Conflicts::Unknown(differing.map(String::from).into()));
    game.check_update_succeeds();
    assert_eq!(own.map(|path| game.read(path)), ["mine"; 2]);
}

#[test]
fn an_interrupted_update_is_not_taken_for_edits() {
    let game = Game::new();
    game.write(LIB, "version\n2\n");
    assert_eq!(game.conflicts(), Conflicts::None);
}

#[test]
fn a_git_checkout_is_refused() {
    let game = Game::new();
    game.write("marchland/.git", "gitdir: ../.git/modules/marchland");
    assert!(matches!(game.plan(2), Err(UpdateError::NotACopy(_))));
}

#[test]
#[cfg(unix)]
fn a_linked_folder_inside_the_copy_is_refused() {
    let game = Game::new();
    let [inside, outside] = ["marchland/sdk", "elsewhere"].map(|path| game.0.path().join(path));
    fs::rename(&inside, &outside).unwrap();
    std::os::unix::fs::symlink(outside, &inside).unwrap();
    assert!(matches!(game.plan(2), Err(UpdateError::NotACopy(link)) if link == inside));
}
