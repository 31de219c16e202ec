//! Describes the tables that scripts keep themselves, for the preview of a patch.

use std::collections::BTreeMap;

use crate::{Bytes, Message};

/// A row as the preview of a patch shows it. Regions store it in their manifests.
#[derive(Message)]
pub struct ShownRow {
    /// Unique in its table.
    pub id: String,
    /// The text of each value, by its name.
    pub values: BTreeMap<String, String>,
}

pub(crate) struct ShownTable {
    pub(crate) path: String,
    /// Each is an encoded [`ShownRow`].
    pub(crate) rows: Vec<Bytes>,
}
