//! A game's compiled scripts, with its maps and tables.
//!
//! Nodes run the compiled form, so they start quickly, and a mistake is found before anything is deployed.

use std::collections::BTreeMap;
use std::sync::Arc;

use marchland::engine::hash;
use marchland::{App, Bytes, Content, Message, Plugin, Rules};
use marchland_gdscript::{Program, Source, compile};

use crate::game::Game;
use crate::limits::{ARRIVED_ENTITIES_MAX, PACK_MAX_BYTES};
use crate::mistake::{Mistake, Mistakes, locate};
use crate::names::{keep, keep_bytes};
use crate::output::Output;
use crate::stubs;

/// The Godot project with a game's scripts.
pub const RULES_FOLDER: &str = "rules";
/// The scripts within [`RULES_FOLDER`] that clients get a copy of.
pub const SHARED_FOLDER: &str = "shared";

const HEADER: &[u8] = b"marchland pack 1\n";
const MAP_EXTENSIONS: [&str; 3] = ["level", "tmx", "tmj"];
const TILESET_EXTENSIONS: [&str; 5] = ["tsx", "tsj", "tx", "tj", "json"];
const TABLE_EXTENSIONS: [&str; 4] = ["csv", "tsv", "txt", "toml"];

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
    pub(crate) content: Arc<[Content]>,
    sources: Arc<[Source]>,
}

fn has_extension(path: &str, extensions: &[&str]) -> bool {
    path.rsplit_once('.').is_some_and(|(_, own)| extensions.iter().any(|it| own.eq_ignore_ascii_case(it)))
}

pub(crate) fn is_map_file(path: &str) -> bool {
    has_extension(path, &MAP_EXTENSIONS) || is_tileset_file(path)
}

/// Whether a file may be one that a map names.
pub(crate) fn is_tileset_file(path: &str) -> bool {
    has_extension(path, &TILESET_EXTENSIONS)
}

/// The path within the project of the rules, for a script that is neither a stub nor a plugin of the editor.
fn script_path(path: &str) -> Option<&str> {
    let inside = path.strip_prefix(RULES_FOLDER)?.strip_prefix('/')?;
    (has_extension(inside, &["gd"]) && !inside.starts_with("addons/")).then_some(inside)
}

/// Whether a file is a script, a map or a table. The path starts at the game's folder, and has `/` as its separator.
#[must_use]
pub fn is_game_file(path: &str) -> bool {
    let is_ignored = path.split('/').any(|part| part.starts_with('.') || part == "drafts");
    let is_content = path.starts_with("content/") && (is_map_file(path) || has_extension(path, &TABLE_EXTENSIONS));
    !is_ignored && (is_content || script_path(path).is_some())
}

fn read_script(path: &str, bytes: &[u8]) -> Result<Source, Mistakes> {
    let text = str::from_utf8(bytes).map_err(|error| bytes[..error.valid_up_to()].split(|it| *it == b'\n').count());
    match text {
        Ok(text) if !text.contains('\0') => Ok(Source::new(path, text)),
        _ => {
            let mistake = Mistake::new(path, text.err().unwrap_or(1) as u32, "the file is not UTF-8");
            Err(Mistakes(vec![mistake.remedy("save it as UTF-8, which Godot needs too").to_string()]))
        }
    }
}

impl Pack {
    /// Compiles a game from its files. Those for which [`is_game_file`] is false are ignored.
    ///
    /// # Errors
    /// What the compiler refuses. [`App::build`] reports the mistakes in the use of the API.
    pub fn compile<'a>(name: &str, files: impl IntoIterator<Item = (&'a str, &'a [u8])>) -> Result<Self, Mistakes> {
        let files = BTreeMap::from_iter(files.into_iter().filter(|(path, _)| is_game_file(path)));
        let scripts = files.iter().filter_map(|(path, bytes)| Some(read_script(script_path(path)?, bytes)));
        let sources = scripts.collect::<Result<Vec<_>, _>>()?;
        let program = compile(&[stubs::sources(), sources.clone()].concat())?;
        check_shared(&sources)?;
        let outlines = Vec::from_iter(sources.iter().map(|source| [source.path().to_owned(), source.outline()]));
        let line = |[path, text]: &[String; 2]| format!("{:016x} {RULES_FOLDER}/{path}\n", hash(0, text.as_bytes()));
        let content = files.iter().filter(|(path, _)| script_path(path).is_none());
        Ok(Self {
            name: name.to_owned(),
            digest: outlines.iter().flatten().fold(0, |sum, text| hash(sum, text.as_bytes())),
            script_list: outlines.iter().map(line).collect(),
            program: program.into(),
            content: content.map(|(path, bytes)| Content { path: keep(path), bytes: keep_bytes(bytes) }).collect(),
            sources: sources.into(),
        })
    }

    /// The game's name, which generated clients get.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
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
        let script_list = self.script_list.clone();
        let body = Stored { name: self.name.clone(), digest: self.digest, program, content, script_list }.encode();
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
        Ok(Self {
            program: Program::decode(&stored.program)?.into(),
            content: content.collect(),
            name: stored.name,
            digest: stored.digest,
            script_list: stored.script_list,
            sources: Arc::default(),
        })
    }

    /// Builds the rules of a game that has only these scripts.
    ///
    /// # Errors
    /// The mistakes in its set-up, with their sources.
    pub fn rules(&self) -> Result<Rules, Mistakes> {
        App::new(&self.name).sandboxed().plugin(self.clone()).build().map_err(|errors| locate(errors, &self.sources))
    }

    /// Runs the function `plugin` of each script.
    pub(crate) fn add_to(&self, app: &mut App, output: Output) -> Result<Arc<Game>, Mistakes> {
        let loaded = Game::load(self, output).and_then(|game| {
            game.mark_containers(app);
            game.set_up(app).map(|()| game)
        });
        let game = loaded.map_err(|all| Mistakes(all.iter().map(|mistake| mistake.render(&self.sources)).collect()))?;
        // Descriptions of types refer to the game weakly, so the rules must keep it.
        app.track_setting("scripts", format_args!("{:016x}", self.digest)).untracked_setting(game.clone());
        let heir = game.clone();
        app.when_built(move |rules| heir.inherit(rules));
        app.entities_max(ARRIVED_ENTITIES_MAX);
        Ok(game)
    }

    pub(crate) fn add_or_reject(&self, app: &mut App, output: Output) {
        if let Err(mistakes) = self.add_to(app, output) {
            app.reject(mistakes.into());
        }
    }
}

/// A client has neither the API nor the other scripts.
fn check_shared(sources: &[Source]) -> Result<(), Mistakes> {
    let prefix = format!("{SHARED_FOLDER}/");
    let shared = Vec::from_iter(sources.iter().filter(|source| source.path().starts_with(&prefix)).cloned());
    compile(&shared).map(drop).map_err(|mut errors| {
        for error in &mut errors.0 {
            error.remedy = Some(format!("clients get a copy of `{prefix}`, so its scripts can only use each other"));
        }
        errors.into()
    })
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
