//! Lists the files that resources name, but that only clients load.

use marchland::Content;
use marchland_gdscript::Project;

use super::outline::Outline;
use super::paths::{Kind, has_extension, inner_path};

/// A resource's reference to a texture, a scene, a sound or the like.
#[derive(Debug, PartialEq, Eq)]
pub struct ArtReference {
    /// Its own path from the game's folder.
    pub file: &'static str,
    /// From 1.
    pub line: u32,
    /// The part after `res://`.
    pub target: String,
}

/// Those of the packed resources, in the order of their files and lines.
pub(crate) fn art_of(project: &Project, content: &[Content]) -> Vec<ArtReference> {
    let mut art = Vec::new();
    for file in content.iter().filter(|file| Kind::of(file.path) == Some(Kind::Resource)) {
        let path = inner_path(file.path);
        for reference in Outline::of(file.bytes).references {
            if let Some(target) = reference.resolve(project, path)
                && !has_extension(&target, &["gd", "tres", "json"])
            {
                art.push(ArtReference { file: file.path, line: reference.line, target });
            }
        }
    }
    art
}
