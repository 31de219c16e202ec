//! [`App`]: where plugins register a game's parts.

pub(crate) mod archive;
mod build;
mod characters;
mod extension;
mod hooks;
mod plugin;
mod publishable;
mod retired;
mod routes;
mod services;
mod setting;
mod tables;
mod types;

use std::any::{Any, type_name};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use marchland_region_core::{Files, RulesId};

pub(crate) use self::characters::{Creation, encode_options};
use self::hooks::{Hooks, MessageHandler};
pub use self::publishable::Publishable;
pub use self::setting::Setting;
use crate::hook::EntityHook;
use crate::map::blueprint::{Spawner, spawner};
use crate::migrate::wrapped::{ActionCheck, ActionFilter};
use crate::patch::past::Past;
use crate::route::{Command, Filter, Route};
use crate::rules::Dispatch;
use crate::rules::registered::{ComponentInfo, ResourceInfo};
use crate::schema::{Role, StoredType};
use crate::service::Catalogue;
use crate::table::Tables;
use crate::type_info::TypeInfo;
use crate::{Bundle, Component, Content, Ctx, MapObject, Message, Resource, Result, SetupError};

/// Collects a game's components, routes, systems and content.
///
/// Registration never fails. Mistakes are collected, and [`App::build`] reports all of them at startup.
#[derive(Default)]
pub struct App {
    pub(crate) name: String,
    pub(crate) version: u64,
    pub(crate) max_speed: Option<f32>,
    pub(crate) linger: Option<Duration>,
    pub(crate) entities_max: Option<usize>,
    pub(crate) is_sandboxed: bool,
    pub(crate) components: BTreeMap<u32, ComponentInfo>,
    pub(crate) resources: BTreeMap<u32, ResourceInfo>,
    pub(crate) events: BTreeMap<u32, TypeInfo>,
    pub(crate) messages: BTreeMap<u32, MessageHandler>,
    pub(crate) routes: BTreeMap<u32, Route>,
    pub(crate) filters: Vec<Filter>,
    pub(crate) commands: BTreeMap<&'static str, Command>,
    pub(crate) hooks: Hooks,
    pub(crate) drill: crate::drill::Drill,
    pub(crate) creation: Option<characters::Creation>,
    pub(crate) summary: Option<characters::Summarise>,
    pub(crate) services: Catalogue,
    pub(crate) goods: crate::goods::setup::Setup,
    /// Each with its plugin.
    checks: Vec<(&'static str, Check)>,
    pub(crate) warnings: Vec<Check>,
    /// See [`App::track_setting`].
    pub(crate) tracked: BTreeMap<String, String>,
    pub(crate) map_changes: crate::instances::map_changes::MapChanges,
    retiring: retired::Retiring,
    pub(crate) templates: crate::instances::template::Templates,
    pub(crate) settings: Vec<Box<dyn Any + Send + Sync>>,
    pub(crate) stored: Vec<StoredType>,
    /// The role and the code of each of them.
    stored_codes: BTreeSet<(Role, u32)>,
    /// See [`App::unhashed`].
    pub(crate) unhashed: BTreeSet<u32>,
    pub(crate) extensions: extension::Extensions,
    pub(crate) speech: BTreeMap<u32, ActionFilter>,
    pub(crate) action_checks: BTreeMap<u32, ActionCheck>,
    pub(crate) mute_checks: Vec<extension::MuteCheck>,
    pub(crate) name_checks: Vec<characters::NameCheck>,
    pub(crate) query_results: BTreeMap<&'static str, TypeInfo>,
    pub(crate) retired: Vec<&'static str>,
    pub(crate) tables: Arc<Tables>,
    pub(crate) table_warnings: Vec<crate::TableError>,
    /// The columns whose headers resemble a field.
    pub(crate) misspelt: Vec<crate::TableError>,
    /// The keys of each table's JSON, with the table's path.
    pub(crate) table_keys: Vec<(&'static str, crate::table::Keys)>,
    /// The tables that scripts keep themselves, by the class of their rows. Only the preview of a patch reads them.
    pub(crate) shown_tables: BTreeMap<String, crate::table::ShownTable>,
    pub(crate) shown_classes: crate::table::ShownClasses,
    /// The components that every character has, with their initial values.
    pub(crate) common: BTreeMap<u32, Bytes>,
    pub(crate) limits: Vec<crate::filters::Limit>,
    pub(crate) time_zones: crate::time_zone::Zones,
    pub(crate) past: Past,
    /// The compiled form of its scripts, or 0.
    pub(crate) script_format: u32,
    /// They run once the rules are built.
    pub(crate) finishers: Vec<Finisher>,
    /// Replaces the app's own answers to the engine's calls.
    pub(crate) dispatch: Option<Box<dyn Dispatch>>,
    /// The rules of the game that [`App::wrap`] runs.
    pub(crate) wrapped: Option<RulesId>,
    pub(crate) parameters: Bytes,
    /// Published files, which replace the contents with the same paths.
    pub(crate) files: Arc<Files>,
    pub(crate) publishable: Option<Publishable>,
    pub(crate) map: Option<Content>,
    pub(crate) map_files: Vec<Content>,
    pub(crate) map_reader: Option<crate::MapReader>,
    pub(crate) open_side_m: Option<f32>,
    pub(crate) spawners: Vec<(&'static str, Spawner)>,
    /// `None` unless the game calls [`App::maps`].
    pub(crate) further_maps: Option<Vec<Content>>,
    pub(crate) added_objects: Vec<MapObject>,
    pub(crate) areas: crate::map::areas::AreaHooks,
    pub(crate) portals: crate::map::portals::PortalHooks,
    pub(crate) has_areas: bool,
    pub(crate) layers: crate::layers::catalogue::Layers,
    pub(crate) plugins: plugin::Plugins,
    /// Replaces the name of the function in hooks that are added now. See [`App::naming`].
    pub(crate) handler_name: Option<&'static str>,
    /// The type behind each code.
    pub(crate) codes: BTreeMap<u32, TypeInfo>,
    pub(crate) errors: Vec<SetupError>,
}

pub(crate) type Finisher = Box<dyn Fn(&crate::Rules) + Send + Sync>;
type Check = Box<dyn Fn(&crate::Rules) -> Result + Send + Sync>;

impl App {
    /// An empty game. Generated clients are named after it.
    #[must_use]
    pub fn new(name: &str) -> Self {
        Self { name: name.to_owned(), version: 1, ..Self::default() }
    }

    /// Sets the version of the rules, which is 1 by default. Raise it when you change what a handler does, so that a
    /// running world switches by an upgrade. Changes to types, routes, the map and tables are detected without it.
    pub fn version(&mut self, version: u64) -> &mut Self {
        self.version = version;
        self
    }

    /// Sets the normal speed of characters in metres per second, which is 5 by default.
    pub fn max_speed(&mut self, metres_per_second: f32) -> &mut Self {
        self.max_speed = Some(metres_per_second);
        self
    }

    /// Sets how long a character stays in the world after its connection is lost, which is 15 s by default.
    pub fn linger(&mut self, duration: Duration) -> &mut Self {
        self.linger = Some(duration);
        self
    }

    /// Uses a Tiled map, or a `.level` from Godot. New characters appear at the objects of its layer `spawn`.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_app(|app| {
    /// app.map(content!("content/map.tmx"));
    /// # });
    /// ```
    pub fn map(&mut self, map: Content) -> &mut Self {
        self.map = Some(map);
        self
    }

    /// Pins the version of the map reader. By default it is the latest, so a new release of the server may find other
    /// walls in the same file, and the world then needs an upgrade.
    pub fn map_reader(&mut self, reader: crate::MapReader) -> &mut Self {
        self.map_reader = Some(reader);
        self
    }

    /// Includes a tileset or template that the map names.
    pub fn map_file(&mut self, file: Content) -> &mut Self {
        self.map_files.push(file);
        self
    }

    /// Uses an open square instead of a map. New characters appear at its centre. By default its side is 200 m.
    pub fn open_ground(&mut self, side_m: f32) -> &mut Self {
        self.open_side_m = Some(side_m);
        self
    }

    /// Spawns an entity for each map object whose class or layer is `selector`, on the main map and on
    /// [further maps](App::maps). An upgrade makes the entity [follow](crate::patch) an object that was added, moved,
    /// edited or deleted. One that the rules have despawned is not spawned again.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_app(|app| {
    /// # app.map(content!("content/map.tmx"));
    /// app.map_object("wolves", |object| {
    ///     let left = object.property_or("health", 30)?;
    ///     Ok((Wolf, Health { left }))
    /// });
    /// # });
    /// ```
    pub fn map_object<B: Bundle>(
        &mut self,
        selector: &'static str,
        components: impl Fn(&MapObject) -> Result<B> + Send + Sync + 'static,
    ) -> &mut Self {
        B::register(self);
        self.spawners.push((selector, spawner(components)));
        self
    }

    /// Keeps a plugin's settings for its handlers, which read them by type with
    /// [`Ctx::setting`](crate::Ctx::setting). A later value of the same type replaces an earlier one. The value is part
    /// of the rules' identity, so a change of it needs an upgrade, which lists it.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_app(|app| {
    /// app.setting(Difficulty { damage: 10 });
    /// # });
    /// ```
    pub fn setting<T: Setting>(&mut self, value: T) -> &mut Self {
        value.track(self);
        self.untracked_setting(value)
    }

    /// Like [`App::setting`], for a value that cannot be compared, such as a function. Pass the parts that decide what
    /// handlers do to [`App::track_setting`], or raise [`App::version`] when you change them.
    pub fn untracked_setting<T: Any + Send + Sync>(&mut self, value: T) -> &mut Self {
        self.settings.insert(0, Box::new(value));
        self
    }

    /// Makes a value part of the rules' identity, so that a change of it needs an upgrade, which lists it.
    pub fn track_setting(&mut self, name: &str, value: impl std::fmt::Display) -> &mut Self {
        if !self.extensions.has_begun {
            let known = self.tracked.entry(name.to_owned()).or_default();
            *known = if known.is_empty() { value.to_string() } else { format!("{known}, {value}") };
        }
        self
    }

    /// Whether a setting of this type was added. Plugins with a common part use it to register that part once.
    #[must_use]
    pub fn has_setting<T: Any>(&self) -> bool {
        self.settings.iter().any(|setting| setting.is::<T>())
    }

    /// Adds a check that runs at startup, for example that a table names only known assets. A refusal stops the start.
    pub fn check(&mut self, check: impl Fn(&crate::Rules) -> Result + Send + Sync + 'static) -> &mut Self {
        self.checks.push((self.plugins.current(), Box::new(check)));
        self
    }

    /// Like [`App::check`], for a probable mistake. The server logs the refusal, and upgrades print it.
    pub fn warn(&mut self, check: impl Fn(&crate::Rules) -> Result + Send + Sync + 'static) -> &mut Self {
        self.warnings.push(Box::new(check));
        self
    }

    /// Registers a component. The methods that name a component's type register it too.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_app(|app| {
    /// app.component::<Wolf>();
    /// app.on_world_created(|ctx| ctx.spawn(Vec2::new(10.0, 10.0), Wolf).map(drop));
    /// # });
    /// ```
    pub fn component<C: Component>(&mut self) -> &mut Self {
        self.add_component(ComponentInfo::of::<C>())
    }

    /// Gives the default of a component to every character that lacks it, including existing ones.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_app(|app| {
    /// app.every_character::<Health>();
    /// # });
    /// ```
    pub fn every_character<C: Component + Default>(&mut self) -> &mut Self {
        let equip = |ctx: &mut Ctx<'_>, who| if ctx.has::<C>(who) { Ok(()) } else { ctx.insert(who, C::default()) };
        // Each rate limit asks for the same component.
        if self.hooks.equip.iter().all(|hook| hook.name != type_name::<C>()) {
            self.hooks.equip.push(EntityHook::new(Some(type_name::<C>()), equip));
        }
        self.common.insert(C::CODE, crate::stored::encode(&C::default()).into());
        self.component::<C>()
    }

    /// Registers a resource.
    pub fn resource<R: Resource>(&mut self) -> &mut Self {
        self.add_resource(ResourceInfo::of::<R>())
    }

    /// Registers an event, which rules send to clients with [`Ctx::tell`](crate::Ctx::tell).
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_app(|app| {
    /// app.event::<Howl>();
    /// app.route("howl", |ctx, who, _: ()| ctx.tell(To::near(who), Howl));
    /// # });
    /// ```
    pub fn event<E: Message>(&mut self) -> &mut Self {
        self.add_event(&TypeInfo::of::<E>())
    }

    /// Allows an upgrade although the component, resource or message of this name no longer exists. Stored components
    /// and resources are kept, unread. Pending timers and messages fail as if they were refused. A service's slots
    /// are emptied, as by [`App::retire_plugin`].
    ///
    /// It also allows the removal or change of an event, a command or character options whose values may be waiting.
    /// The refusal of the upgrade gives the name to pass. A retired class or layer of map objects may be unused.
    pub fn retire(&mut self, name: &'static str) -> &mut Self {
        self.retired.push(name);
        self
    }
}
