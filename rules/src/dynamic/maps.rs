//! The entities of map objects.

use crate::data::Encoded;
use crate::map::blueprint::encoded_spawner;
use crate::{App, MapObject, Result};

impl App {
    /// Like [`App::map_object`], but the caller registers the components.
    #[doc(hidden)]
    pub fn map_object_encoded(
        &mut self,
        selector: &'static str,
        components: impl Fn(&MapObject) -> Result<Vec<Encoded>> + Send + Sync + 'static,
    ) -> &mut Self {
        self.spawners.push((selector, encoded_spawner(components)));
        self
    }
}
