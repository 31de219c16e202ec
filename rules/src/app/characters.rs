//! Registers what the selection screen needs from a game: a new character's options, and a summary.

use serde_json::Value as Json;

use super::App;
use crate::data::codec;
use crate::schema::Origin;
use crate::stored::{encode, to_json};
use crate::type_info::TypeInfo;
use crate::wire::Source;
use crate::{Ctx, Entity, Error, Message, Result, SavedCharacter, SetupError};

type Check = Box<dyn Fn(&str, &str) -> Result + Send + Sync>;
pub(crate) type NameCheck = Box<dyn Fn(&str) -> Result + Send + Sync>;
type Apply = Box<dyn Fn(&mut Ctx<'_>, Entity, &str) -> Result + Send + Sync>;
pub(crate) type Summarise = Box<dyn Fn(&SavedCharacter<'_>) -> Result<Json> + Send + Sync>;

/// See [`App::character_options`].
pub(crate) struct Creation {
    pub(crate) options: TypeInfo,
    pub(crate) check: Check,
    pub(crate) apply: Apply,
    pub(crate) plugin: &'static str,
}

fn parse<O: Message + Default>(options: &str, origin: Origin) -> Result<O> {
    if matches!(options, "" | "{}") {
        return Ok(O::default());
    }
    codec::decode(&encode_options(&TypeInfo::of::<O>(), options, origin)?, Source::Client)
        .map_err(|error| invalid(&error))
}

fn invalid(error: &dyn ToString) -> Error {
    Error::Refused(format!("invalid options: {}", error.to_string()).into())
}

pub(crate) fn encode_options(ty: &TypeInfo, options: &str, origin: Origin) -> Result<Vec<u8>> {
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
                let options = parse(options, Origin::Stored).unwrap_or_default();
                apply(ctx, who, options)
            }),
            plugin: second,
        };
        self.add_creation(creation)
    }

    pub(crate) fn add_creation(&mut self, creation: Creation) -> &mut Self {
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
