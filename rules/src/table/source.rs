//! The files from which a table is read.

use marchland_region_core::Files;

use super::Part;
use crate::Content;

/// Where the rows of a table are.
pub enum TableSource {
    /// In one file of any format.
    File(Content),
    /// In these files of a folder.
    Folder(&'static str, Vec<Content>),
    /// A script has read each from a resource in a folder. They have the paths of their files.
    Resources(&'static str, Vec<(&'static str, serde_json::Value)>),
}

impl TableSource {
    /// Of the file or the folder.
    #[must_use]
    pub fn path(&self) -> &'static str {
        match self {
            Self::File(Content { path, .. }) | Self::Folder(path, _) | Self::Resources(path, _) => path,
        }
    }

    pub(crate) fn parts(self, published: &Files) -> Vec<Part> {
        let read = |file: Content| Part::File(file.path, file.read(published));
        match self {
            Self::File(file) => vec![read(file)],
            Self::Folder(_, files) => files.into_iter().map(read).collect(),
            Self::Resources(_, rows) => rows.into_iter().map(|(path, values)| Part::Row(path, values)).collect(),
        }
    }
}
