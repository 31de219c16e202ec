//! A game that can be set up again from other files, which is what `marchland publish` needs.

use std::sync::Arc;

use bytes::Bytes;
use marchland_region_core::{BACK_FILE, Files, GAME_FILE, PAST_FILE, Rebuild, TileGround};

use super::{App, archive};
use crate::content::keep;
use crate::content::normalised;
use crate::migrate::encodings::to_utf8;
use crate::patch::past::Past;
use crate::schema::plain_name;
use crate::{Content, Plugin, Rules, SetupError};

type SetUp = dyn Fn(&Arc<Files>) -> App + Send + Sync;

/// A game whose tables, maps and scripts can be published to a running world. [`App::publishable`] makes one.
///
/// It is not an [`App`], because anything that was added to it would be missing from the published rules.
#[derive(Clone)]
pub struct Publishable {
    set_up: Arc<SetUp>,
    files: Arc<Files>,
    is_blank: bool,
}

impl Publishable {
    /// For scripts. Without files, the game only stands in for rules that have yet to be published.
    #[doc(hidden)]
    pub fn of_files(files: Files, set_up: impl Fn(&Arc<Files>) -> App + Send + Sync + 'static) -> Self {
        Self { set_up: Arc::new(set_up), is_blank: files.is_empty(), files: files.into() }
    }

    /// Sets the game up.
    #[must_use]
    pub fn app(&self) -> App {
        let unpacked = archive::unpack(&self.files);
        let files = unpacked.as_ref().unwrap_or(&self.files);
        let mut app = (self.set_up)(files);
        app.files = files.clone();
        if let Err(archive) = unpacked {
            app.errors.push(SetupError::Script(format!("the publication's {archive} is damaged").into()));
        }
        app.publishable = Some(self.clone());
        app
    }
}

impl App {
    /// A game that consists of one plugin, and takes its tables, maps and scripts from `marchland publish`. The server
    /// runs the plugin again for each publish, so it must register the same things every time.
    pub fn publishable(name: &str, plugin: impl Plugin + Clone + Send + Sync + 'static) -> Publishable {
        let name = name.to_owned();
        let set_up = move |files: &Arc<Files>| {
            let mut app = Self::with_files(&name, files);
            app.plugin(plugin.clone());
            app
        };
        Publishable { set_up: Arc::new(set_up), files: Arc::default(), is_blank: false }
    }

    /// Lets a publish add and delete the maps and tilesets of a folder, such as `content`. Call it after
    /// [`App::maps`], which gets only the files that existed when the server was compiled.
    pub fn published_maps(&mut self, folder: &str) -> &mut Self {
        if self.files.is_empty() {
            return self;
        }
        let folder = normalised(folder.as_ref());
        let is_inside = |path: &str| normalised(path.as_ref()).starts_with(&folder);
        let published = self.files.keys().filter(|path| is_inside(path));
        let maps = self.further_maps.get_or_insert_default();
        maps.retain(|file| !is_inside(file.path));
        maps.extend(published.map(|path| Content { path: keep(path), bytes: &[] }));
        self
    }

    /// An empty game that reads these files instead of a [`Content`] with the same path.
    #[doc(hidden)]
    #[must_use]
    pub fn with_files(name: &str, files: &Arc<Files>) -> Self {
        let mut app = Self { files: files.clone(), ..Self::new(name) };
        match Past::of(files) {
            Ok(past) => app.past = past,
            Err(error) => {
                app.errors.push(SetupError::Script(format!("the publication's {PAST_FILE} is damaged: {error}").into()))
            }
        }
        let published = String::from_utf8_lossy(files.get(GAME_FILE).map_or(name.as_bytes(), |file| file));
        if plain_name(&published) != plain_name(name) {
            app.errors.push(SetupError::OtherGame { own: name.to_owned(), published: published.into_owned() });
        }
        app
    }

    /// Whether release 0.2.0 has packed the files. Their tables must be read as they were then, or the rules would
    /// not be those that the world has stored.
    pub(crate) fn has_old_files(&self) -> bool {
        !self.files.is_empty() && !self.files.contains_key(GAME_FILE)
    }

    /// Whether a world has had these rules before their mistakes were errors, and must be able to load them.
    pub(crate) fn is_lenient(&self) -> bool {
        self.has_old_files() && (!self.files.contains_key(PAST_FILE) || self.files.contains_key(BACK_FILE))
    }

    /// Empty unless the game is set up for a publish.
    #[doc(hidden)]
    #[must_use]
    pub fn files(&self) -> &Arc<Files> {
        &self.files
    }
}

impl Content {
    /// The published file with this path, or else the one that is compiled in.
    pub(crate) fn read(self, published: &Files) -> Bytes {
        let path = normalised(self.path.as_ref());
        let parts = Vec::from_iter(path.iter().map(|part| part.to_string_lossy()));
        let Some(file) = published.get(&parts.join("/")).cloned() else { return Bytes::from_static(self.bytes) };
        // Only the publications of release 0.2.0 lack this file.
        if published.contains_key(GAME_FILE) { file } else { to_utf8(self.path, file) }
    }
}

impl Rebuild<Self> for Rules {
    fn files(&self) -> &Files {
        self.app.publishable.as_ref().map_or(&self.app.files, |game| &game.files)
    }

    fn is_blank(&self) -> bool {
        self.app.publishable.as_ref().is_some_and(|game| game.is_blank)
    }

    fn with_files(&self, files: Files) -> Result<Self, String> {
        let set_up = self.app.publishable.as_ref().ok_or("the game does not use `App::publishable`")?.set_up.clone();
        Publishable { set_up, files: files.into(), is_blank: false }.app().build().map_err(|errors| errors.to_string())
    }

    fn tiles(&self) -> Option<(&TileGround, &[u8], &[String])> {
        self.map().map(|map| (&map.ground, &map.classes[..], &map.class_names[..]))
    }
}
