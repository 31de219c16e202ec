//! The files of a new game. They are games of this workspace, which are built and tested with everything else.

/// A path in the new game, and its content.
type File = (&'static str, &'static [u8]);

pub(super) struct Template {
    pub(super) name: &'static str,
    own: &'static [File],
}

macro_rules! template {
    ($name:literal: $($path:literal)*) => {
        Template {
            name: $name,
            own: &[
                ("README.md", include_bytes!(concat!("../../../games/", $name, "/project-readme.txt"))),
                $(($path, include_bytes!(concat!("../../../games/", $name, "/", $path)))),*
            ],
        }
    };
}

pub(super) const MEADOW: Template = template! {
    "meadow":
        "content/assets.csv" "content/map.tmx" "godot/project.godot" "godot/main.gd" "godot/meadow.gd"
        "godot/main.tscn" "src/lib.rs" "src/purse.rs" "src/drill.rs" "src/well.rs" "tests/rules.rs"
};

pub(super) const HILLS: Template = template! {
    "hills":
        "content/map.level" "src/lib.rs" "src/gem.rs" "src/monster.rs" "tests/rules.rs" "godot/camera_arm.gd"
        "godot/character.gd" "godot/character.tscn" "godot/gem.gd" "godot/gem.tscn" "godot/hills.gd"
        "godot/level.tscn" "godot/main.gd" "godot/main.tscn" "godot/monster.gd" "godot/monster.tscn"
        "godot/project.godot" "godot/terrain.gd" "godot/tower.tscn" "godot/tree.tscn"
};

/// These call the game `meadow`.
const COMMON: &[File] = &[
    ("Cargo.toml", include_bytes!("../../../games/meadow/project.toml")),
    ("build.rs", include_bytes!("../../../games/meadow/build.rs")),
    ("src/main.rs", include_bytes!("../../../games/meadow/src/main.rs")),
    ("tests/simulated.rs", include_bytes!("../../../games/meadow/tests/simulated.rs")),
    ("clippy.toml", include_bytes!("../../../games/meadow/clippy.toml")),
    ("rustfmt.toml", include_bytes!("../../../rustfmt.toml")),
    (".cargo/config.toml", include_bytes!("../../../.cargo/config.toml")),
    ("Containerfile", include_bytes!("../../../games/meadow/Containerfile")),
    (".dockerignore", b".git\n**/target\nmarchland-data\n**/.godot\n**/node_modules\n**/*.key\n**/*.token\n"),
    (".gitattributes", b"* text=auto eol=lf\n/marchland/** linguist-vendored\n*.level binary\n"),
    (".gitignore", b"/target\n/marchland-data\n/godot/.godot\n/web/node_modules\n"),
];

impl Template {
    /// Each file, with the name that the game has in it.
    pub(super) fn files(&self) -> impl Iterator<Item = (File, &'static str)> {
        COMMON.iter().map(|file| (*file, MEADOW.name)).chain(self.own.iter().map(|file| (*file, self.name)))
    }
}
