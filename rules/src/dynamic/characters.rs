//! The options and the summary of a character, in their encoded form.

use bytes::Bytes;

use crate::app::{Creation, encode_options};
use crate::data::Encoded;
use crate::schema::Origin;
use crate::type_info::TypeInfo;
use crate::{App, Ctx, Entity, Result, Rules, SavedCharacter};

#[doc(hidden)]
impl App {
    /// Like [`App::character_options`]. The options are plain protobuf, which is empty for the default ones.
    pub fn character_options_encoded(
        &mut self,
        ty: &TypeInfo,
        check: impl Fn(&str, &[u8]) -> Result + Send + Sync + 'static,
        apply: impl Fn(&mut Ctx<'_>, Entity, &[u8]) -> Result + Send + Sync + 'static,
    ) -> &mut Self {
        let [options, checked, applied] = [ty; 3].map(TypeInfo::clone);
        self.add_creation(Creation {
            options,
            check: Box::new(move |name, json| check(name, &encode_options(&checked, json, Origin::Caller)?)),
            apply: Box::new(move |ctx, who, json| {
                apply(ctx, who, &encode_options(&applied, json, Origin::Stored).unwrap_or_default())
            }),
            plugin: self.plugins.current(),
        })
    }

    /// Like [`App::character_summary`].
    pub fn character_summary_encoded(
        &mut self,
        ty: TypeInfo,
        summary: impl Fn(&SavedCharacter<'_>) -> Result<Encoded> + Send + Sync + 'static,
    ) -> &mut Self {
        self.summary = Some(Box::new(move |character| ty.to_json(&summary(character)?.body)));
        self
    }
}

#[doc(hidden)]
impl SavedCharacter<'_> {
    /// The stored form of the component with this code.
    #[must_use]
    pub fn get_encoded(&self, code: u32) -> Option<&Bytes> {
        self.record.components.iter().find(|(own, _)| *own == code).map(|(_, stored)| stored)
    }

    #[must_use]
    pub fn rules(&self) -> &Rules {
        self.rules
    }
}
