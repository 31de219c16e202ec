//! The files of a new game. They are games of this workspace, which are built and tested with everything else.

/// A path in the new game, and its content.
type File = (&'static str, &'static [u8]);

/// The language of a game's rules.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Language {
    Rust,
    GdScript,
}

pub(super) struct Template {
    pub(super) name: &'static str,
    /// The content and the client.
    both: &'static [File],
    rust: &'static [File],
    gdscript: &'static [File],
}

macro_rules! files {
    ($name:literal $(, $readme:literal)?: $($path:literal)*) => {
        &[
            $(("README.md", include_bytes!(concat!("../../../games/", $name, "/", $readme))),)?
            $(($path, include_bytes!(concat!("../../../games/", $name, "/", $path)))),*
        ]
    };
}

pub(super) const MEADOW: Template = Template {
    name: "meadow",
    both: files! {
        "meadow": "content/assets.csv" "content/map.tmx" "godot/project.godot" "godot/main.gd" "godot/meadow.gd"
        "godot/main.tscn"
    },
    rust: files! {
        "meadow", "project-readme.txt": "src/lib.rs" "src/purse.rs" "src/drill.rs" "src/well.rs" "tests/rules.rs"
    },
    gdscript: files! {
        "meadow", "script-readme.txt": "rules/main.gd" "rules/purse.gd" "rules/drill.gd" "rules/well.gd"
        "rules/shared/limits.gd" "rules/tests/rules.gd"
    },
};

pub(super) const HILLS: Template = Template {
    name: "hills",
    both: files! {
        "hills": "content/map.level" "godot/camera_arm.gd" "godot/character.gd" "godot/character.tscn" "godot/gem.gd"
        "godot/gem.tscn" "godot/hills.gd" "godot/level.tscn" "godot/main.gd" "godot/main.tscn" "godot/monster.gd"
        "godot/monster.tscn" "godot/project.godot" "godot/terrain.gd" "godot/tower.tscn" "godot/tree.tscn"
    },
    rust: files! { "hills", "project-readme.txt": "src/lib.rs" "src/gem.rs" "src/monster.rs" "tests/rules.rs" },
    gdscript: files! {
        "hills", "script-readme.txt": "rules/main.gd" "rules/gem.gd" "rules/monster.gd" "rules/tests/rules.gd"
    },
};

/// It has no rules in Rust.
pub(super) const SANDBOX: Template = Template {
    name: "sandbox",
    both: files! {
        "sandbox": "godot/art/chest.png" "godot/art/crop.png" "godot/art/people.png" "godot/art/tile_set.tres"
        "godot/art/tiles.png" "godot/art/water.png" "godot/main.gd" "godot/main.tscn" "godot/project.godot"
        "godot/scenes/chest.tscn" "godot/scenes/crop.gd" "godot/scenes/crop.tscn" "godot/scenes/hud.gd"
        "godot/scenes/hud.tscn" "godot/scenes/person.gd" "godot/scenes/person.tscn"
    },
    rust: &[],
    gdscript: files! {
        "sandbox", "script-readme.txt": "rules/chests.gd" "rules/crops.gd" "rules/drill.gd" "rules/land.gd"
        "rules/main.gd" "rules/shared/icons/chest.png" "rules/shared/icons/floor.png" "rules/shared/icons/gem.png"
        "rules/shared/icons/pickaxe.png" "rules/shared/icons/seeds.png" "rules/shared/icons/stone.png"
        "rules/shared/icons/wall.png" "rules/shared/icons/wheat.png" "rules/shared/icons/wood.png"
        "rules/shared/item.gd" "rules/shared/items/gem.tres" "rules/shared/items/seeds.tres"
        "rules/shared/items/stone.tres" "rules/shared/items/wheat.tres" "rules/shared/items/wood.tres"
        "rules/shared/limits.gd" "rules/shared/plan.gd" "rules/shared/plans/chest.tres" "rules/shared/plans/crop.tres"
        "rules/shared/plans/floor.tres" "rules/shared/plans/wall.tres" "rules/tests/rules.gd" "rules/work.gd"
    },
};

/// These call the game `meadow`.
const COMMON: &[File] = &[
    (".dockerignore", b".git\n**/target\nmarchland-data\n**/.godot\n**/node_modules\n**/*.key\n**/*.token\n"),
    (".gitattributes", b"* text=auto eol=lf\n/marchland/** linguist-vendored\n*.level binary\n"),
];

const COMMON_RUST: &[File] = &[
    ("Cargo.toml", include_bytes!("../../../games/meadow/project.toml")),
    ("build.rs", include_bytes!("../../../games/meadow/build.rs")),
    ("src/main.rs", include_bytes!("../../../games/meadow/src/main.rs")),
    ("tests/simulated.rs", include_bytes!("../../../games/meadow/tests/simulated.rs")),
    ("clippy.toml", include_bytes!("../../../games/meadow/clippy.toml")),
    ("rustfmt.toml", include_bytes!("../../../rustfmt.toml")),
    (".cargo/config.toml", include_bytes!("../../../.cargo/config.toml")),
    ("Containerfile", include_bytes!("../../../games/meadow/Containerfile")),
    (".gitignore", b"/target\n/marchland-data\n/godot/.godot\n/web/node_modules\n"),
];

const COMMON_GDSCRIPT: &[File] = &[
    ("marchland.toml", b"name = \"meadow\"\n"),
    ("rules/project.godot", include_bytes!("../../../games/meadow/rules/project.godot")),
    ("Containerfile", include_bytes!("../../../games/meadow/script-container.txt")),
    (".gitignore", b"/target\n/marchland-data\n.godot\n/web/node_modules\n"),
];

impl Template {
    /// Each file, with the name that the game has in it.
    pub(super) fn files(&self, language: Language) -> impl Iterator<Item = (File, &'static str)> {
        let (common, own) = match language {
            Language::Rust => (COMMON_RUST, self.rust),
            Language::GdScript => (COMMON_GDSCRIPT, self.gdscript),
        };
        let own = self.both.iter().chain(own).map(|file| (*file, self.name));
        COMMON.iter().chain(common).map(|file| (*file, MEADOW.name)).chain(own)
    }
}
