//! [`Rules`]: a built [`App`], as the engine runs it.

pub(crate) mod announcement;
mod calls;
mod discard;
mod dispatch;
mod forget;
mod game;
mod letters;
mod life_cycle;
mod merge;
mod refunds;
pub(crate) mod registered;
mod registry;
mod services;
mod stored_types;
mod waiting_calls;

use std::any::{Any, type_name};
use std::sync::Mutex;

use marchland_maps::TiledMap;
use marchland_region_core::{Context, hash};

pub(crate) use self::dispatch::{Direct, Dispatch};
use crate::explanations::Explanations;
use crate::goods::Wallet;
use crate::log::Log;
use crate::map::Land;
use crate::map::blueprint::MapEntity;
use crate::patch::trial::Changed;
use crate::schema::{Inherited, Schema};
use crate::{App, Bytes, Ctx, Error, Message, Result, SeenBy, Table, code_of};

/// The kind of every character.
const CHARACTER_KIND: u32 = 1;

/// A checked game, which a server can run.
pub struct Rules {
    pub(crate) app: App,
    pub(crate) land: Land,
    /// The codes of the components that everyone sees, ascending.
    pub(crate) public: Vec<u32>,
    /// The codes of the components that a character's own player sees.
    pub(crate) owned: Vec<u32>,
    pub(crate) log: Log,
    pub(crate) explanations: Explanations,
    /// Code that a [`TestWorld`](crate::testing::TestWorld) runs through an admin command. A server never sets it.
    pub(crate) test_code: Mutex<Option<TestCode>>,
    pub(crate) is_under_test: bool,
    pub(crate) map_entities: Vec<MapEntity>,
    pub(crate) inherited: Inherited,
    /// Since the previous publication.
    pub(crate) changed: Changed,
    schema: Schema,
    content_hash: u64,
    /// Without the tracked settings.
    former_content_hash: u64,
}

pub(crate) type TestCode = Box<dyn Fn(&mut Ctx<'_>) -> Result + Send>;

impl Rules {
    pub(crate) fn new(
        mut app: App,
        land: Land,
        map_entities: Vec<MapEntity>,
        schema: Schema,
        former_content_hash: u64,
    ) -> Self {
        let settings = app.tracked.iter().flat_map(|(name, value)| [name, value]);
        let content_hash = settings.fold(former_content_hash, |sum, text| hash(sum, text.as_bytes()));
        // After the content hash, because these commands are not the game's.
        crate::delivery::region::register(&mut app);
        if app.services.groups > 0 {
            crate::delivery::service::register(&mut app);
            crate::ctx::restore::register(&mut app);
        }
        discard::register(&mut app);
        let inherited = app.past.inherit(&app);
        let content_hash = inherited.mix_into(content_hash, &app.goods.shelved);
        let is_more_visible = |code| {
            // A game cannot change who sees the wallet.
            let component = app.components.get(&code).filter(|it| !it.ty.is::<Wallet>());
            component.is_some_and(|it| app.past.may_be_more_visible(code, it.seen_by, it.is_fixed_size))
        };
        let changed = app.stored.iter().filter(|ty| app.past.has_changed(ty) || is_more_visible(code_of(&ty.name)));
        let changed = Changed::of(changed).with_edits_of(&app);
        let seen = |by: &[SeenBy]| -> Vec<u32> {
            app.components.iter().filter(|(_, it)| by.contains(&it.seen_by)).map(|(code, _)| *code).collect()
        };
        let public = seen(&[SeenBy::Everyone]);
        let owned = seen(&[SeenBy::Everyone, SeenBy::Owner]);
        Self {
            app,
            land,
            public,
            owned,
            log: Log::default(),
            explanations: Explanations::default(),
            test_code: Mutex::default(),
            is_under_test: false,
            map_entities,
            inherited,
            changed,
            schema,
            content_hash,
            former_content_hash,
        }
    }

    /// What clients can know about the game.
    #[must_use]
    pub fn client_schema(&self) -> &Schema {
        &self.schema
    }

    /// The main map, if that is a Tiled map.
    #[must_use]
    pub fn map(&self) -> Option<&TiledMap> {
        self.land.tiled().map(|(map, _)| map)
    }

    /// How the map was read.
    #[must_use]
    pub fn map_report(&self) -> Option<&marchland_maps::Report> {
        self.land.tiled().map(|(_, report)| report)
    }

    /// Logs how the main map and the further maps were read.
    pub fn log_map_reports(&self) {
        let lands = [&self.land].into_iter().chain(self.app.templates.maps().map(|(_, plan)| &plan.land));
        lands.filter_map(Land::tiled).for_each(|(_, report)| report.log());
    }

    /// Logs the [warnings](Table::warnings) of all tables. [`App::build`] runs before the server has a log.
    pub fn log_table_warnings(&self) {
        for warning in self.warnings() {
            tracing::warn!(target: "marchland_tables", "table {warning}");
        }
    }

    /// The probable mistakes in the tables, and those that [`App::warn`] finds.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        let own = self.app.warnings.iter().filter_map(|check| Some(check(self).err()?.to_string()));
        let misspelt = if self.is_lenient() { &self.app.misspelt[..] } else { &[] };
        self.app.table_warnings.iter().chain(misspelt).map(ToString::to_string).chain(own).collect()
    }

    /// For Marchland's own plugins: whether a world has had these rules since before their mistakes were errors.
    #[doc(hidden)]
    #[must_use]
    pub fn is_lenient(&self) -> bool {
        self.app.is_lenient()
    }

    /// The parameters of a new world's regions. Only a [wrapped](App::wrap) game has any.
    #[doc(hidden)]
    #[must_use]
    pub fn parameters(&self) -> Bytes {
        self.app.parameters.clone()
    }

    /// See [`Ctx::table`].
    pub fn table<R: Message>(&self) -> Result<&Table<R>> {
        self.app.tables.get()
    }

    /// See [`Ctx::setting`].
    pub fn setting<T: Any>(&self) -> Result<&T> {
        self.settings().next().ok_or(Error::NotRegistered { name: type_name::<T>(), method: "setting" })
    }

    /// See [`Ctx::settings`].
    pub fn settings<T: Any>(&self) -> impl DoubleEndedIterator<Item = &T> {
        self.app.settings.iter().filter_map(|setting| setting.downcast_ref())
    }

    /// Runs the checks of [`App::check_names`].
    pub(crate) fn check_character_name(&self, name: &str) -> Result<(), String> {
        self.app.name_checks.iter().try_for_each(|check| check(name)).map_err(|error| error.to_string())
    }

    /// Runs the framework's part of one call from the engine.
    pub(crate) fn with_ctx<T>(&self, raw: &mut Context<'_, Self>, work: impl FnOnce(&mut Ctx<'_>) -> T) -> T {
        let mut ctx = Ctx::new(raw.lend(), self);
        let result = work(&mut ctx);
        ctx.finish();
        result
    }
}
