//! Relates a pack's scripts to the files that an editor shows.

use std::path::{Component, Path, PathBuf};

use anyhow::{Context, ensure};
use emmy_dap_types::types::Source;
use marchland_script::{Pack, RULES_FOLDER};
use marchland_types::text;

#[derive(Clone)]
pub(super) struct Sources {
    pub(super) pack: Pack,
    /// The absolute path of `res://`.
    root: PathBuf,
}

impl Sources {
    pub(super) fn new(pack: &Pack, folder: &Path) -> anyhow::Result<Self> {
        let root = std::path::absolute(folder.join(RULES_FOLDER)).context("cannot find the current folder")?;
        Ok(Self { pack: pack.clone(), root })
    }

    pub(super) fn source(&self, script: &str) -> Source {
        let path = PathBuf::from_iter(self.root.join(script).components());
        let name = path.file_name().map(|name| name.display().to_string());
        Source { name, path: Some(path.display().to_string()), ..Source::default() }
    }

    /// The script of which a file is a copy. The file can be in any folder, so links and checkouts work. One that this
    /// process cannot read is taken by its name, because the editor may be on another machine.
    pub(super) fn script_of(&self, file: &str) -> Result<String, String> {
        let slashed = format!("/{}", file.replace('\\', "/"));
        let named = self.pack.scripts().keys().filter(|path| slashed.ends_with(&format!("/{RULES_FOLDER}/{path}")));
        let script = named.max_by_key(|path| path.len()).ok_or("the rules do not have this file")?;
        let saved = if Path::new(file).is_file() { text::read(Path::new(file)).ok() } else { None };
        if saved.is_none_or(|saved| self.pack.has_text(script, &saved)) {
            return Ok(script.clone());
        }
        let shown = self.root.join(script);
        let remedy = if shown == Path::new(file) { "start again".into() } else { format!("use {}", shown.display()) };
        Err(format!("this file differs from the script that runs; {remedy}"))
    }
}

/// Writes a pack's scripts into the folder `rules` of `folder`.
pub(crate) fn write_scripts(pack: &Pack, folder: &Path) -> anyhow::Result<()> {
    for (script, text) in pack.scripts() {
        let is_inside = Path::new(script).components().all(|part| matches!(part, Component::Normal(_)));
        ensure!(is_inside && script.ends_with(".gd"), "the rules have a script with the invalid path {script:?}");
        let path = folder.join(RULES_FOLDER).join(script);
        let written = path.parent().map_or(Ok(()), std::fs::create_dir_all).and_then(|()| std::fs::write(&path, text));
        written.with_context(|| format!("cannot write {path:?}"))?;
    }
    Ok(())
}
