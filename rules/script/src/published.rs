//! A pack as the files that `marchland publish` stores in a world, and the game that a node builds from them.
//!
//! Maps and tables are files of their own, so that a publish sends only what has changed. Resources and JSON
//! can be thousands of small files, which are then sent as archives.

use std::sync::Arc;

use marchland::dynamic::to_archives;
use marchland::engine::{Files, GAME_FILE, hash};
use marchland::{App, Content, Publishable};
use marchland_gdscript::Project;

use crate::names::keep;
use crate::pack::{LoadError, Pack};
use crate::project::{Kind, has_extension, is_game_file, resources_of};

/// The compiled scripts: a pack without content.
const PROGRAM: &str = "rules.pack";
/// Lets `marchland publish` name the scripts and resources that have changed. Nodes ignore it.
const SCRIPT_LIST: &str = "rules.list";
/// The ground of a server that has no rules yet. It must have room for any grid.
const BLANK_SIDE_M: f32 = 16_384.0;

impl Pack {
    /// The files to publish. A game without scripts has only its content.
    #[must_use]
    pub fn to_files(&self) -> Files {
        let content = self.content.iter().map(|file| (file.path.to_owned(), file.bytes.into()));
        let mut files = Files::from_iter(content);
        files.insert(GAME_FILE.into(), self.name().to_owned().into());
        if self.has_scripts() {
            let small = Files::from_iter(files.extract_if(.., |path, _| has_extension(path, &["tres", "json"])));
            files.extend(to_archives(small));
            files.insert(PROGRAM.into(), self.with_content(Arc::default()).encode().into());
            let resources = self.content.iter().filter(|file| Kind::of(file.path) == Some(Kind::Resource));
            let lines = resources.map(|file| format!("{:016x} {}\n", hash(0, file.bytes), file.path));
            files.insert(SCRIPT_LIST.into(), (self.script_list.clone() + &String::from_iter(lines)).into());
        }
        files
    }

    /// The pack among published files, if they have scripts. Its content has only paths, because bytes would have to
    /// live as long as the process. The app reads `files`.
    #[must_use]
    pub fn of_files(files: &Files) -> Option<Result<Self, LoadError>> {
        let paths = files.keys().filter(|path| is_game_file(path));
        let content = paths.map(|path| Content { path: keep(path), bytes: &[] });
        Some(Self::decode(files.get(PROGRAM)?).map(|mut pack| {
            let resources = resources_of(files.iter().map(|(path, bytes)| (path.as_str(), &bytes[..])));
            pack.project = Project { resources, ..Project::clone(&pack.project) }.into();
            pack.with_content(content.collect())
        }))
    }
}

/// The game of a server that has no Rust rules. Without files, it waits for the first `marchland publish`.
#[must_use]
pub fn host(files: Files) -> Publishable {
    Publishable::of_files(files, |files| {
        let pack = Pack::of_files(files);
        let name = pack.iter().flatten().next().map_or("", Pack::name);
        let mut app = App::with_files(name, files);
        app.sandboxed();
        match pack {
            Some(Ok(pack)) => _ = app.plugin(pack),
            Some(Err(error)) => app.reject(error.into()),
            None if files.is_empty() => _ = app.open_ground(BLANK_SIDE_M),
            None => app.reject("the world's server runs only GDScript, but the game has no scripts".into()),
        }
        app
    })
}
