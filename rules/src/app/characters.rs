//! Registers what the selection screen needs from a game: a new character's options, and a summary.

use glam::Vec2;
use marchland_region_core::Record;
use serde_json::Value as Json;

use super::{App, SetupError, TypeInfo};
use crate::data::Stored;
use crate::delivery::target::Encoded;
use crate::schema::Origin;
use crate::service::{encode, to_json};
use crate::wire::{self, Source};
use crate::{Component, Ctx, Entity, Error, Item, Message, Result, Rules, Table};

type Check = Box<dyn Fn(&str, &str) -> Result + Send + Sync>;
pub(crate) type NameCheck = Box<dyn Fn(&str) -> Result + Send + Sync>;
type Apply = Box<dyn Fn(&mut Ctx<'_>, Entity, &str) -> Result + Send + Sync>;
pub(crate) type Summarise = Box<dyn Fn(&SavedCharacter<'_>) -> Result<Json> + Send + Sync>;

/// See [`App::character_options`].
pub(crate) struct Creation {
    pub(crate) options: TypeInfo,
    pub(crate) check: Check,
    pub(crate) apply: Apply,
    plugin: &'static str,
}

/// A character as it is now, online or not. See [`App::character_summary`].
pub struct SavedCharacter<'a> {
    pub(crate) record: &'a Record,
    pub(crate) rules: &'a Rules,
}

impl SavedCharacter<'_> {
    /// One of its components.
    pub fn get<C: Component>(&self) -> Result<C> {
        let found = self.record.get::<Stored<C>>().map(|Stored(component)| component);
        found.ok_or(Error::NoComponent { entity: self.record.entity(), component: C::NAME })
    }

    /// The stored form of the component with this code.
    #[doc(hidden)]
    #[must_use]
    pub fn get_encoded(&self, code: u32) -> Option<&crate::Bytes> {
        self.record.components.iter().find(|(own, _)| *own == code).map(|(_, stored)| stored)
    }

    #[doc(hidden)]
    #[must_use]
    pub fn rules(&self) -> &Rules {
        self.rules
    }

    /// Where it is, or where it left the world.
    #[must_use]
    pub fn position(&self) -> Vec2 {
        Vec2::new(self.record.body.position[0], self.record.body.position[2])
    }

    /// The same with its height.
    #[must_use]
    pub fn position_3d(&self) -> crate::Vec3 {
        self.record.body.position.into()
    }

    /// Its items, oldest first.
    #[must_use]
    pub fn items(&self) -> &[Item] {
        &self.record.inventory.items
    }

    /// See [`Ctx::table`].
    pub fn table<R: Message>(&self) -> Result<&Table<R>> {
        self.rules.table()
    }
}

fn parse<O: Message + Default>(options: &str, origin: Origin) -> Result<O> {
    if matches!(options, "" | "{}") {
        return Ok(O::default());
    }
    wire::decode(&encode_options(&TypeInfo::of::<O>(), options, origin)?, Source::Client)
        .map_err(|error| invalid(&error))
}

fn invalid(error: &dyn ToString) -> Error {
    Error::Refused(format!("invalid options: {}", error.to_string()).into())
}

fn encode_options(ty: &TypeInfo, options: &str, origin: Origin) -> Result<Vec<u8>> {
    if matches!(options, "" | "{}") {
        return Ok(Vec::new());
    }
    let json = serde_json::from_str(options).map_err(|error| invalid(&error))?;
    ty.types().encode_json_from(origin, ty.name, &json).map_err(|error| invalid(&error))
}

impl App {
    /// Lets players choose options for a new character, such as a class, and lets the game refuse names.
    ///
    /// `check` gets the name and the options before a character is created or renamed, and its refusal is shown to the
    /// player. `apply` runs when the character first enters, before [`App::on_character_created`]. A character that is
    /// created without options has the default ones.
    pub fn character_options<O: Message + Default>(
        &mut self,
        check: impl Fn(&str, &O) -> Result + Send + Sync + 'static,
        apply: impl Fn(&mut Ctx<'_>, Entity, O) -> Result + Send + Sync + 'static,
    ) -> &mut Self {
        let second = self.plugins.current();
        let creation = Creation {
            options: TypeInfo::of::<O>(),
            check: Box::new(move |name, options| check(name, &parse(options, Origin::Caller)?)),
            // The type may have changed since the character was created.
            apply: Box::new(move |ctx, who, options| {
                let options = parse(options, ctx.stored_json()).unwrap_or_default();
                apply(ctx, who, options)
            }),
            plugin: second,
        };
        self.add_creation(creation)
    }

    /// Like [`App::character_options`]. The options are plain protobuf, which is empty for the default ones.
    #[doc(hidden)]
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
                apply(ctx, who, &encode_options(&applied, json, ctx.stored_json()).unwrap_or_default())
            }),
            plugin: self.plugins.current(),
        })
    }

    /// Like [`App::character_summary`].
    #[doc(hidden)]
    pub fn character_summary_encoded(
        &mut self,
        ty: TypeInfo,
        summary: impl Fn(&SavedCharacter<'_>) -> Result<Encoded> + Send + Sync + 'static,
    ) -> &mut Self {
        self.summary = Some(Box::new(move |character| ty.to_json(&summary(character)?.body)));
        self
    }

    fn add_creation(&mut self, creation: Creation) -> &mut Self {
        let second = creation.plugin;
        if let Some(Creation { plugin: first, .. }) = self.creation.replace(creation) {
            self.errors.push(SetupError::Duplicate { what: "the hook", name: "character_options", first, second });
        }
        self
    }

    /// Adds a check of the name of every new or renamed character. Changing it needs no upgrade.
    pub fn check_names(&mut self, check: impl Fn(&str) -> Result + Send + Sync + 'static) -> &mut Self {
        self.name_checks.push(Box::new(check));
        self
    }

    /// Says what the selection screen shows of a character that has been in the world, such as its level. It runs on a
    /// copy of the character, so changing it needs no upgrade.
    pub fn character_summary<S: Message>(
        &mut self,
        summary: impl Fn(&SavedCharacter<'_>) -> Result<S> + Send + Sync + 'static,
    ) -> &mut Self {
        self.summary = Some(Box::new(move |character| to_json::<S>(&encode(&summary(character)?))));
        self
    }
}
