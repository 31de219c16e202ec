//! Finds the changes of a schema that break clients which were generated before them.

use super::Inherited;
use super::change::Reader;
use super::sent::extends;
use super::{Schema, Shape};

impl Schema {
    /// Describes each route, event, component and layer that a client of this schema can no longer use with `new`.
    #[must_use]
    pub fn breaks_with(&self, new: &Self) -> Vec<String> {
        let kept = new.seen_by_clients();
        let broken = self.seen_by_clients().into_iter().filter_map(|(what, old_type)| {
            let Some((_, new_type)) = kept.iter().find(|(other, _)| *other == what) else {
                return Some(format!("{what} is gone"));
            };
            let [old, new] = [self.shape(old_type)?, new.shape(new_type)?];
            if let Err((change, _)) = old.check_for(Reader::Client, None, &new, &Inherited::default()) {
                return Some(format!("{what}: {change}"));
            }
            let is_known = extends((&new.types, &new.root), (&old.types, &old.root));
            (!is_known).then(|| format!("{what}: a field was inserted, or the type of one was replaced"))
        });
        broken.collect()
    }

    /// Each with the name of its type.
    fn seen_by_clients(&self) -> Vec<(String, &str)> {
        let routes = self.routes.iter().flat_map(|it| {
            [(format!("route {}", it.name), &*it.request), (format!("the reply of route {}", it.name), &*it.reply)]
        });
        let events = self.events.iter().map(|it| (format!("event {}", it.name), &*it.ty));
        let components =
            self.components.iter().filter_map(|it| Some((format!("component {}", it.name), it.ty.as_deref()?)));
        let layers = self.layers.iter().map(|it| (format!("layer {}", it.name), &*it.ty));
        routes.chain(events).chain(components).chain(layers).collect()
    }

    fn shape(&self, root: &str) -> Option<Shape> {
        self.types.definitions.contains_key(root).then(|| Shape { root: root.to_owned(), types: self.types.clone() })
    }
}
