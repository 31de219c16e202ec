//! A game's compiled scripts, with its maps, tables and resources.
//!
//! Nodes run the compiled form, so they start quickly, and a mistake is found before anything is deployed.

use std::any::type_name;
use std::collections::BTreeMap;
use std::sync::Arc;

use marchland::engine::hash;
use marchland::{App, Bytes, Content, Message, Plugin, Rules};
use marchland_gdscript::{Program, Project, Source};

use crate::game::Game;
use crate::limits::{ARRIVED_ENTITIES_MAX, PACK_MAX_BYTES};
use crate::mistake::{Mistakes, locate};
use crate::names::{keep, keep_bytes};
use crate::output::Output;
use crate::project::{self, ArtReference, Chosen};
pub(crate) use crate::project::{RULES_FOLDER, is_map_file, is_tileset_file};
use crate::stubs;

const HEADER: &[u8] = b"marchland pack 1\n";

/// Why bytes are not a pack that this build can run.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum LoadError {
    #[error("the pack has {0} bytes, but the limit is {PACK_MAX_BYTES}")]
    TooLarge(usize),
    #[error("this is not a game's pack, or a newer Marchland wrote it")]
    Format,
    #[error("the pack is damaged or incomplete; copy it again")]
    Damaged,
    #[error(transparent)]
    Program(#[from] marchland_gdscript::LoadError),
}

#[derive(Message)]
struct Stored {
    name: String,
    digest: u64,
    program: Bytes,
    content: BTreeMap<String, Bytes>,
    script_list: String,
    uids: BTreeMap<String, String>,
    hides_embedded_ids: bool,
    scripts: BTreeMap<String, String>,
}

/// A compiled game. Pass it to [`App::plugin`].
#[derive(Clone)]
pub struct Pack {
    name: String,
    /// Of the scripts without their comments and layout. The API is left out, so a new release keeps it.
    digest: u64,
    /// A line for each script: its own digest, a space, and its path.
    pub(crate) script_list: String,
    pub(crate) program: Arc<Program>,
    pub(crate) project: Arc<Project>,
    /// In the order of their paths.
    pub(crate) content: Arc<[Content]>,
    /// Empty once it has been stored.
    sources: Arc<[Source]>,
    scripts: Arc<BTreeMap<String, String>>,
}

impl Pack {
    /// Compiles a game from its files. Those for which [`is_game_file`](crate::is_game_file) is false are ignored.
    ///
    /// # Errors
    /// What the compiler refuses. [`App::build`] reports the mistakes in the use of the API.
    pub fn compile<'a>(name: &str, files: impl IntoIterator<Item = (&'a str, &'a [u8])>) -> Result<Self, Mistakes> {
        let Chosen { program, sources, project, content } = project::compile(files)?;
        let content_bytes: usize = content.values().map(|bytes| bytes.len()).sum();
        if content_bytes >= PACK_MAX_BYTES / 2 {
            let problem = format!("the maps, tables and resources are larger than {} MiB", PACK_MAX_BYTES >> 21);
            return Err(Mistakes(vec![problem]));
        }
        let outlines = Vec::from_iter(sources.iter().map(|source| [source.path().to_owned(), source.outline()]));
        let line = |[path, text]: &[String; 2]| format!("{:016x} {RULES_FOLDER}/{path}\n", hash(0, text.as_bytes()));
        // A script means something else if one of its uids moves to another file.
        let texts = outlines.iter().flatten().chain(project::uids_of(&project, &outlines).flatten());
        Ok(Self {
            name: name.to_owned(),
            digest: texts.fold(0, |sum, text| hash(sum, text.as_bytes())),
            script_list: outlines.iter().map(line).collect(),
            program: program.into(),
            project: project.into(),
            content: content
                .iter()
                .map(|(path, bytes)| Content { path: keep(path), bytes: keep_bytes(bytes) })
                .collect(),
            scripts: Arc::new(sources.iter().map(|it| (it.path().to_owned(), it.tidy_text())).collect()),
            sources: sources.into(),
        })
    }

    /// Refuses declarations such as `class Timer`, as Godot does. Release 0.2.0 accepted them, so [`Pack::compile`]
    /// does too, and a world that has them still opens.
    ///
    /// # Errors
    /// Each name that hides one of Godot's.
    pub fn check_names(&self) -> Result<(), Mistakes> {
        Ok(marchland_gdscript::check_hiding(&self.sources)?)
    }

    /// Refuses a set-up that has met one of the few cases in which release 0.2.0 silently differed from Godot. `rules`
    /// are those of [`Pack::rules`], which keep that release's result, so that its worlds still open.
    ///
    /// # Errors
    /// The first such case.
    pub fn check_set_up(&self, rules: &Rules) -> Result<(), Mistakes> {
        let first = rules.settings::<Arc<Game>>().find_map(|game| game.kept_results.first());
        first.map_or(Ok(()), |mistake| Err(Mistakes(vec![mistake.render(&self.sources)])))
    }

    /// The art that resources name. It cannot tell whether clients have it.
    #[must_use]
    pub fn art(&self) -> Vec<ArtReference> {
        project::art_of(&self.project, &self.content)
    }

    /// The game's name, which generated clients get.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The text of each script for a debugger, by its path as in `res://`. A pack of release 0.2.0 has none.
    #[must_use]
    pub fn scripts(&self) -> &BTreeMap<String, String> {
        &self.scripts
    }

    /// Whether one of its scripts has this text, apart from the style of indentation and of line endings.
    #[must_use]
    pub fn has_text(&self, path: &str, text: &str) -> bool {
        self.scripts.get(path) == Some(&Source::new(path, text).tidy_text())
    }

    /// The line of a script at which a debugger stops for a breakpoint in `line`: that one, or the next one of its
    /// function that has code.
    #[must_use]
    pub fn line_with_code(&self, path: &str, line: u32) -> Option<u32> {
        self.program.line_with_code(path, line)
    }

    pub(crate) fn has_scripts(&self) -> bool {
        self.program.classes().any(|class| !self.program.class(class).path.starts_with(stubs::STUBS_FOLDER))
    }

    pub(crate) fn with_content(&self, content: Arc<[Content]>) -> Self {
        Self { content, ..self.clone() }
    }

    /// The same files always give the same bytes.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let content = self.content.iter().map(|file| (file.path.to_owned(), Bytes::from_static(file.bytes))).collect();
        let program = self.program.encode().into();
        let stored = Stored {
            name: self.name.clone(),
            digest: self.digest,
            program,
            content,
            script_list: self.script_list.clone(),
            uids: self.project.uids.clone(),
            hides_embedded_ids: self.project.hides_embedded_ids,
            scripts: BTreeMap::clone(&self.scripts),
        };
        let body = stored.encode();
        [HEADER, &crc32fast::hash(&body).to_le_bytes(), &body].concat()
    }

    /// Reads what [`Pack::encode`] wrote. The bytes need not be trusted.
    ///
    /// # Errors
    /// See [`LoadError`].
    pub fn decode(bytes: &[u8]) -> Result<Self, LoadError> {
        if bytes.len() > PACK_MAX_BYTES {
            return Err(LoadError::TooLarge(bytes.len()));
        }
        let rest = bytes.strip_prefix(HEADER).ok_or(LoadError::Format)?;
        let checked = rest.split_first_chunk().filter(|(sum, body)| **sum == crc32fast::hash(body).to_le_bytes());
        let stored = checked.and_then(|(_, body)| Stored::decode(body).ok()).ok_or(LoadError::Damaged)?;
        let content = stored.content.iter().map(|(path, bytes)| {
            // A pack of release 0.2.0 can have files in other encodings.
            let bytes = marchland::to_utf8(path, bytes.clone());
            Content { path: keep(path), bytes: keep_bytes(&bytes) }
        });
        let resources = project::resources_of(stored.content.iter().map(|(path, bytes)| (path.as_str(), &bytes[..])));
        Ok(Self {
            program: Program::decode(&stored.program)?.into(),
            project: Project { uids: stored.uids, resources, hides_embedded_ids: stored.hides_embedded_ids }.into(),
            content: content.collect(),
            name: stored.name,
            digest: stored.digest,
            script_list: stored.script_list,
            sources: Arc::default(),
            scripts: stored.scripts.into(),
        })
    }

    /// Builds the rules of a game that has only these scripts.
    ///
    /// # Errors
    /// The mistakes in its set-up, with their sources.
    pub fn rules(&self) -> Result<Rules, Mistakes> {
        self.rules_with(Output::log())
    }

    pub(crate) fn rules_with(&self, output: Output) -> Result<Rules, Mistakes> {
        let mut app = App::new(&self.name);
        app.sandboxed().plugin_named(type_name::<Self>(), |app: &mut App| self.add_or_reject(app, output));
        app.build().map_err(|errors| locate(errors, &self.sources))
    }

    /// Runs the function `plugin` of each script.
    fn add_to(&self, app: &mut App, output: Output) -> Result<(), Mistakes> {
        let loaded = Game::load(self, output).and_then(|game| {
            game.mark_containers(app);
            game.set_up(app).map(|()| game)
        });
        let game = loaded.map_err(|all| Mistakes(all.iter().map(|mistake| mistake.render(&self.sources)).collect()))?;
        // Descriptions of types refer to the game weakly, so the rules must keep it.
        app.track_setting("scripts", format_args!("{:016x}", self.digest)).untracked_setting(game.clone());
        // The same scripts can give other results in the other form, so replicas must switch at a logged entry.
        let (format, results) =
            if self.program.has_first_format() { (1, "of release 0.2.0") } else { (2, "corrected") };
        if app.changes_script_format(format) {
            app.track_setting("GDScript", results);
        }
        let heir = game.clone();
        app.when_built(move |rules| {
            heir.inherit(rules);
            heir.kept_results.finish();
        });
        let checked = game.clone();
        app.warn(move |_| checked.kept_results.first().map_or(Ok(()), |it| marchland::refuse(it.to_string())));
        app.entities_max(ARRIVED_ENTITIES_MAX);
        Ok(())
    }

    fn add_or_reject(&self, app: &mut App, output: Output) {
        if let Err(mistakes) = self.add_to(app, output) {
            app.reject(mistakes.into());
        }
    }
}

impl Plugin for Pack {
    fn build(self, app: &mut App) {
        self.add_or_reject(app, Output::log());
    }
}

/// The scripts of a Rust game: `app.plugin(Scripts::new(game_files!()))`. They are compiled when it starts.
pub struct Scripts(Vec<Content>);

impl Scripts {
    /// With the files of the folders `rules` and `content`.
    pub fn new(files: impl IntoIterator<Item = Content>) -> Self {
        Self(files.into_iter().collect())
    }
}

impl Plugin for Scripts {
    fn build(self, app: &mut App) {
        let pack: Result<_, Box<dyn std::error::Error + Send + Sync>> = match Pack::of_files(app.files()) {
            Some(published) => published.map_err(Into::into),
            None if !app.files().is_empty() => Err("the game loads scripts, but none were published".into()),
            None => Pack::compile("", self.0.iter().map(|file| (file.path, file.bytes))).map_err(Into::into),
        };
        match pack {
            Ok(pack) => pack.build(app),
            Err(error) => app.reject(error),
        }
    }
}
