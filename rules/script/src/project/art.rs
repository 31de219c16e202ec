//! Lists the files that resources name, but that only clients load, and the addons that clients need.

use std::collections::BTreeMap;

use marchland::Content;
use marchland_gdscript::{Project, Source};

use super::outline::Outline;
use super::paths::{Kind, RULES_FOLDER, has_extension, inner_path, is_addon, is_shared};
use crate::names::keep;

/// A resource's reference to a texture, a scene, a sound or the like, or a shared file's to an addon.
#[derive(Debug, PartialEq, Eq)]
pub struct ArtReference {
    /// Its own path from the game's folder.
    pub file: &'static str,
    /// From 1.
    pub line: u32,
    /// The part after `res://`.
    pub target: String,
}

/// Those of the packed resources, in the order of their files and lines, and then those of the shared scripts.
pub(crate) fn art_of(project: &Project, content: &[Content], sources: &[Source]) -> Vec<ArtReference> {
    let mut art = Vec::new();
    for file in content.iter().filter(|file| Kind::of(file.path) == Some(Kind::Resource)) {
        let path = inner_path(file.path);
        for reference in Outline::of(file.bytes).references {
            if let Some(target) = reference.resolve(project, path)
                && (!has_extension(&target, &["gd", "tres", "json"]) || is_shared(path) && is_addon(&target))
            {
                art.push(ArtReference { file: file.path, line: reference.line, target });
            }
        }
    }
    art.extend(addons_of_scripts(project, sources));
    art
}

fn addons_of_scripts(project: &Project, sources: &[Source]) -> Vec<ArtReference> {
    let addons = sources.iter().filter(|source| is_addon(source.path()));
    let classes = BTreeMap::from_iter(addons.filter_map(|it| Some((it.mentions().class_name?, it.path()))));
    let mut used = Vec::new();
    for source in sources.iter().filter(|source| is_shared(source.path())) {
        let mentions = source.mentions();
        let named = mentions.names.iter().filter_map(|name| Some((name, (*classes.get(name)?).to_owned())));
        let loaded = mentions.loaded.iter().filter_map(|text| Some((text, project.resolve(source.path(), text)?)));
        for (text, target) in named.chain(loaded).filter(|(_, target)| is_addon(target)) {
            let line = source.text().lines().position(|line| line.contains(text.as_str())).unwrap_or(0) as u32 + 1;
            used.push(ArtReference { file: keep(&format!("{RULES_FOLDER}/{}", source.path())), line, target });
        }
    }
    used
}
