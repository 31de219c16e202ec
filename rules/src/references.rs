//! Checks at startup that the names in tables and maps refer to something.

pub use crate::spelling::{nearest, suggest};
use crate::stored::decode;
use crate::{App, Component, Message, Result, Rules, refuse};

impl App {
    /// Stops the start unless a column of the table of `R` has only ids of the table of `To`, or empty cells:
    /// `app.column_refers::<Drop, Asset>(|row| &row.asset)`.
    pub fn column_refers<R: Message, To: Message>(&mut self, column: fn(&R) -> &str) -> &mut Self {
        self.check(move |rules| rules.table::<R>()?.check(|row| rules.check_id::<To>(column(row))))
    }

    /// The same for a property of the map objects whose class or layer is `selector`, on all maps.
    pub fn property_refers<To: Message>(&mut self, selector: &'static str, property: &'static str) -> &mut Self {
        self.check(move |rules| {
            for (_, land) in rules.atlas().lands() {
                for object in land.objects().filter(|object| object.is(selector)) {
                    if let Err(error) = rules.check_id::<To>(&object.property_or(property, String::new())?) {
                        let file = land.file();
                        return refuse(format!("{file}: `{property}` of object {}: {error}", object.id));
                    }
                }
            }
            Ok(())
        })
    }
}

impl Rules {
    fn check_id<R: Message>(&self, id: &str) -> Result {
        if id.is_empty() { Ok(()) } else { self.table::<R>()?.need(id).map(drop) }
    }

    /// The values of a component that the objects of all maps and templates give their entities.
    #[must_use]
    pub fn placed<C: Component>(&self) -> Vec<C> {
        let all = self.app.templates.plans.values().flat_map(|plan| &plan.map_entities).chain(&self.map_entities);
        all.filter_map(|entity| decode(entity.blueprint.values.get(&C::CODE)?).ok()).collect()
    }
}
