//! Serves a level without any rules, for `up --map`. The demo's own rules know nothing of gravity.

use std::path::Path;

use marchland_maps::{LevelFile, Reader, from_disk};
use marchland_rules::{App, Content, Rules};

use crate::config::WorldConfig;
use crate::served::Served;

/// The level or side view at a path, and then the files that it names. `None` for any other map.
fn files(path: &Path) -> Option<Vec<Content>> {
    let mut files = Vec::new();
    let mut read = |path: &Path| {
        let bytes = from_disk(path)?;
        files.push((path.display().to_string(), bytes.clone()));
        Ok(bytes)
    };
    let bytes = from_disk(path).ok()?;
    if LevelFile::is_one(&path.to_string_lossy(), &bytes) {
        files.push((path.display().to_string(), bytes));
    } else {
        // This saves reading an ordinary map twice.
        marchland_types::text::decode(&bytes).ok()?.find("movement")?;
        Reader::LATEST.load_with(path, &[], &mut read).ok()?.level?;
    }
    // Content is normally compiled in. A process serves one world, so this leaks once.
    Some(files.into_iter().map(|(path, bytes)| Content { path: path.leak(), bytes: bytes.leak() }).collect())
}

/// `None` unless the world's map has gravity.
pub(crate) fn serve(world: &WorldConfig) -> anyhow::Result<Option<Served<Rules>>> {
    let Some(files) = world.map.as_deref().and_then(files) else { return Ok(None) };
    let rules = files[1..].iter().copied().fold(App::new("preview").map(files[0]), App::map_file).build()?;
    rules.log_map_reports();
    Ok(Some(match rules.map().cloned() {
        Some(map) => Served::new(rules, Vec::new()).on_map(&map)?,
        None => Served::new(rules, Vec::new()),
    }))
}
