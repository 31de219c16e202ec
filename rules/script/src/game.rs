//! A loaded program: its stored classes, its registrations, and the machines that run it.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock, Weak};

use marchland::dynamic::{ComponentOptions, Description, TypeInfo, set_load_failure};
use marchland::references::nearest;
use marchland::schema::{self, Names, Scalar, Shape, Types};
use marchland::wire::DecodeError;
use marchland::{App, Content, Error, Rules};
use marchland_gdscript::limits::DEPTH_MAX;
use marchland_gdscript::{Budget, ClassId, Machine, Program, Project, Value, Variable};
use rustc_hash::FxHashMap;

use crate::api::Setup;
use crate::built_in::{BUILT_IN, Register};
use crate::families::Base;
use crate::kept_results::KeptResults;
use crate::layout::{Layout, Layouts, component_options};
use crate::limits::SETUP_STEPS_MAX;
use crate::mistake::{Mistake, NO_NODES};
use crate::names::{keep, resembles};
use crate::output::Output;
use crate::pack::{Pack, RULES_FOLDER};
use crate::resources;
use crate::run::{Env, Pool, Scope, Worker};
use crate::stubs::{ENTRY, STUBS_FOLDER};

/// Godot calls these on a node. Here nothing would.
const CALLBACKS: [(&str, &str); 6] = [
    ("_ready", "register things in `func plugin(app: App)`, and fill a new world with `app.on_world_created`"),
    ("_enter_tree", "use `app.on_entered` for a character, or `app.on_add` for a component"),
    ("_exit_tree", "use `app.on_left`"),
    ("_process", "pass a function to `app.every_tick` or `app.each`"),
    ("_physics_process", "pass a function to `app.every_tick` or `app.each`"),
    ("_input", "clients read the input, and call an `app.route`"),
];

/// The classes whose objects stand for a number. Each number has one object, so `==` works.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Id {
    Entity,
    Character,
    Item,
}

impl Id {
    const ALL: [Self; 3] = [Self::Entity, Self::Character, Self::Item];

    pub(crate) const fn class_name(self) -> &'static str {
        match self {
            Self::Entity => "Entity",
            Self::Character => "CharacterId",
            Self::Item => "ItemId",
        }
    }

    pub(crate) fn scalar(self) -> Scalar {
        match self {
            Self::Entity => Scalar::Entity,
            Self::Character => Scalar::Character,
            Self::Item => Scalar::Item,
        }
    }
}

/// The classes of the stubs.
pub(crate) struct Api {
    by_name: FxHashMap<String, ClassId>,
    ids: [Option<ClassId>; 3],
}

impl Api {
    fn of(program: &Program) -> Self {
        let own = program.classes().filter(|class| program.class(*class).path.starts_with(STUBS_FOLDER));
        let by_name = FxHashMap::from_iter(own.map(|class| (program.class(class).name.to_owned(), class)));
        Self { ids: Id::ALL.map(|id| by_name.get(id.class_name()).copied()), by_name }
    }

    pub(crate) fn class(&self, name: &str) -> Option<ClassId> {
        self.by_name.get(name).copied()
    }

    pub(crate) fn declares(&self, class: ClassId) -> bool {
        self.by_name.values().any(|own| *own == class)
    }

    pub(crate) fn class_of(&self, id: Id) -> Option<ClassId> {
        self.ids[id as usize]
    }

    pub(crate) fn id_of(&self, class: ClassId) -> Option<Id> {
        Id::ALL.into_iter().find(|id| self.class_of(*id) == Some(class))
    }
}

/// A type that is stored or sent.
pub(crate) struct Class {
    pub(crate) layout: Arc<Layout>,
    pub(crate) ty: TypeInfo,
    pub(crate) role: Role,
}

pub(crate) enum Role {
    Message,
    Component(ComponentOptions),
    BuiltInComponent(Register),
    /// With the stored form of its initial values.
    Resource(marchland::Bytes),
}

impl Class {
    pub(crate) fn is_component(&self) -> bool {
        matches!(self.role, Role::Component(_) | Role::BuiltInComponent(_))
    }

    pub(crate) fn register(&self, app: &mut App) {
        match self.role {
            Role::Message => {}
            Role::Component(options) => _ = app.component_of(&self.ty, options),
            Role::BuiltInComponent(register) => register(app),
            Role::Resource(ref default) => _ = app.resource_of(&self.ty, default.clone()),
        }
    }
}

/// What the functions `plugin` have added, beyond what the [`App`] has.
#[derive(Default)]
pub(crate) struct Registered {
    /// The requests and replies that are not classes, by their codes.
    pub(crate) calls: BTreeMap<u32, Arc<Class>>,
    /// The reply of each handler of a service, by the codes of its state and its message.
    pub(crate) replies: BTreeMap<[u32; 2], TypeInfo>,
    pub(crate) resources: resources::Tables,
    /// The class of each layer's cells, by the layer's name.
    pub(crate) layers: BTreeMap<&'static str, Arc<Class>>,
}

pub(crate) struct Game {
    pub(crate) program: Arc<Program>,
    pub(crate) api: Api,
    pub(crate) project: Arc<Project>,
    pub(crate) content: Arc<[Content]>,
    pub(crate) output: Output,
    pub(crate) this: Weak<Self>,
    /// Its machines have only the constants.
    pub(crate) plain: Pool,
    /// Its machines also have the functions that were registered.
    pub(crate) handlers: OnceLock<Pool>,
    pub(crate) classes: OnceLock<FxHashMap<ClassId, Arc<Class>>>,
    /// The first class with each code.
    by_code: OnceLock<FxHashMap<u32, ClassId>>,
    pub(crate) bases: OnceLock<FxHashMap<ClassId, Arc<Base>>>,
    pub(crate) layouts: OnceLock<Layouts>,
    pub(crate) registered: OnceLock<Registered>,
    /// Set if stored values may have variables of later rules.
    pub(crate) keeps_unknown: OnceLock<()>,
    pub(crate) kept_results: KeptResults,
}

struct Described {
    game: Weak<Game>,
    layout: Arc<Layout>,
}

/// Reading a value can take more steps and memory than writing it did, because equal parts were one object then. What
/// was stored must load, so the budget grows with it. Only a `migrate` that does not end can exhaust it.
fn load_budget(stored_bytes: usize) -> Budget {
    /// An empty object takes two bytes, and can have hundreds of fields.
    const STEPS_PER_BYTE: u64 = 1024;
    const MEMORY_PER_BYTE: usize = 4096;
    /// One handler has written the value, and has taken a step for each of its fields.
    const TIMES_MAX: usize = 16;
    let full = Budget::FULL;
    Budget {
        steps: (full.steps + STEPS_PER_BYTE * stored_bytes as u64).min(TIMES_MAX as u64 * full.steps),
        memory_bytes: (full.memory_bytes + MEMORY_PER_BYTE * stored_bytes).min(TIMES_MAX * full.memory_bytes),
        depth: DEPTH_MAX / 4,
    }
}

impl Description for Described {
    fn describe(&self, types: &mut Types) -> schema::Type {
        self.layout.describe(types)
    }

    fn earlier_versions(&self) -> Vec<Shape> {
        self.layout.earlier_versions()
    }

    fn load(&self, stored: &[u8]) -> Result<Vec<u8>, DecodeError> {
        let game = self.game.upgrade().ok_or(DecodeError::Invalid)?;
        // It can run within a handler on one replica, and outside it on another, so it has a budget of its own.
        let budget = load_budget(stored.len());
        let loaded =
            game.plain.with(|worker| worker.run(&game, Scope::None, budget, |e| e.reencode(&self.layout, stored)));
        set_load_failure(None);
        loaded.map_err(|stop| match stop.error {
            Error::Unreadable { error, .. } => error,
            _ => {
                let place = if stop.has_trace() { String::new() } else { format!(", in {}", self.layout.path) };
                let failure = format!("cannot migrate a {}: {stop}{place}", self.layout.name);
                tracing::warn!(target: "marchland_migration", "{failure}");
                set_load_failure(Some(failure));
                DecodeError::Migration
            }
        })
    }
}

impl Game {
    pub(crate) fn load(pack: &Pack, output: Output) -> Result<Arc<Self>, Vec<Mistake>> {
        let machine = Machine::with_project(pack.program.clone(), pack.project.clone());
        let machine = machine.map_err(|fault| vec![resources::failed_start(&fault)])?;
        let game = Arc::new_cyclic(|this| Self {
            program: pack.program.clone(),
            api: Api::of(&pack.program),
            project: pack.project.clone(),
            content: pack.content.clone(),
            output,
            this: this.clone(),
            plain: Pool::new(machine),
            handlers: OnceLock::new(),
            classes: OnceLock::new(),
            by_code: OnceLock::new(),
            bases: OnceLock::new(),
            layouts: OnceLock::new(),
            registered: OnceLock::new(),
            keeps_unknown: OnceLock::new(),
            kept_results: KeptResults::default(),
        });
        let mut mistakes = game.check_declarations();
        game.plain
            .with(|worker| worker.enter(&game, Scope::None, Budget::FULL, |e| game.derive_classes(e, &mut mistakes)));
        mistakes.extend(game.check_size().err());
        if mistakes.is_empty() { Ok(game) } else { Err(mistakes) }
    }

    /// The part of [`Self::inherit`] that the set-up needs.
    pub(crate) fn mark_containers(&self, app: &App) {
        let layouts = self.layouts.get().into_iter().flat_map(|layouts| layouts.by_class.values());
        for field in layouts.filter(|layout| layout.is_scripted()).flat_map(|layout| &layout.fields) {
            if field.is_container() && app.marks_empty(&field.name, !field.initial.is_empty()) {
                field.marks_empty.get_or_init(|| ());
            }
        }
    }

    /// Takes what the world's earlier rules have left in its stored values.
    pub(crate) fn inherit(&self, rules: &Rules) {
        for layout in self.layouts.get().iter().flat_map(|layouts| layouts.by_class.values()) {
            for field in &layout.fields {
                if let Some(blank) = rules.blank_of(layout.names.unique, &field.name) {
                    field.blank.get_or_init(|| blank.clone());
                }
            }
        }
        for enumeration in self.layouts.get().iter().flat_map(|layouts| layouts.enums.values()) {
            let Names { unique, qualified } = enumeration.names;
            let members = [unique, qualified].into_iter().flat_map(|name| rules.kept_members(name));
            enumeration.kept.get_or_init(|| members.collect());
        }
        if rules.keeps_unknown_fields() {
            self.keeps_unknown.get_or_init(|| ());
        }
    }

    /// The machines with the most values: after the set-up, those with its functions and its rows.
    pub(crate) fn machines(&self) -> &Pool {
        self.handlers.get().unwrap_or(&self.plain)
    }

    pub(crate) fn extends(&self, class: ClassId, base: &str) -> bool {
        self.api.class(base).is_some_and(|base| class != base && self.program.inherits(class, base))
    }

    /// The game's own classes.
    pub(crate) fn own_classes(&self) -> impl Iterator<Item = ClassId> {
        self.program.classes().filter(|class| !self.program.class(*class).path.starts_with(STUBS_FOLDER))
    }

    /// Finds what the language allows, but what would do nothing here, or what Godot's editor refuses.
    fn check_declarations(&self) -> Vec<Mistake> {
        let mut mistakes = Vec::new();
        for class in self.own_classes() {
            let info = self.program.class(class);
            if self.api.class(info.name).is_some_and(|it| self.program.is_file(it)) {
                let problem = format!("`{}` is the name of one of Marchland's classes", info.name);
                mistakes.push(Mistake::new(info.path, info.line, problem).remedy("choose another name"));
            }
            for name in self.program.methods(class) {
                let Some(function) = self.program.method(class, name) else { continue };
                let here = |problem: String| Mistake::new(function.path, function.line, problem);
                if let Some((_, remedy)) = CALLBACKS.iter().find(|(callback, _)| *callback == name) {
                    mistakes
                        .push(here(format!("`{name}` would never run, because rules are not nodes")).remedy(*remedy));
                } else if name == "plugin" && self.program.is_file(class) && !self.extends(class, ENTRY) {
                    mistakes.push(here("`plugin` would never run".into()).remedy(NO_NODES));
                } else if self.extends(class, ENTRY)
                    && (resembles(name, "plugin") || self.is_misspelt_plugin(class, name))
                {
                    mistakes.push(here(format!("`{name}` would never run")).remedy("name it `plugin`"));
                }
            }
            if !self.extends(class, "Message") {
                continue;
            }
            for name in self.program.constants(class) {
                if let Some(option) = ["SEEN_BY", "ON_GHOSTS", "FIELDS"].iter().find(|it| resembles(name, it)) {
                    let mistake = Mistake::new(info.path, info.line, format!("`{name}` would have no effect"));
                    mistakes.push(mistake.remedy(format!("name it `{option}`")));
                }
            }
        }
        mistakes
    }

    /// Otherwise `dev` would silently publish the game without this script's routes.
    fn is_misspelt_plugin(&self, class: ClassId, name: &str) -> bool {
        let is_app = |parameter: &Variable<'_>| self.program.type_name(parameter.ty) == "App";
        nearest(name, ["plugin"]).is_some_and(|(_, edits)| edits == 1)
            && !self.program.methods(class).contains(&"plugin")
            && self.program.method(class, name).is_some_and(|it| it.parameters.first().is_some_and(is_app))
    }

    fn derive_classes(&self, e: &mut Env<'_, '_, '_>, mistakes: &mut Vec<Mistake>) {
        let mut layouts = Layouts::default();
        layouts.add_built_in(&self.program, &self.api);
        let mut classes = FxHashMap::default();
        for (id, layout) in &layouts.by_class {
            let role = BUILT_IN.components.get(layout.name).map_or(Role::Message, |it| Role::BuiltInComponent(*it));
            classes.insert(*id, self.new_class(layout.clone(), role));
        }
        let is_stored = |id: &ClassId| self.extends(*id, "Message") && !self.program.class(*id).is_abstract;
        for id in self.own_classes().filter(is_stored) {
            e.values.machine.set_budget(Budget::FULL);
            let class = layouts.of_class(e, id).and_then(|layout| {
                let role = match (self.extends(id, "Component"), self.extends(id, "RegionResource")) {
                    (true, _) => Role::Component(component_options(&mut e.values, id, &layout)?),
                    (_, true) => {
                        Role::Resource(e.default_of_layout(&layout).map_err(|failure| e.mistake(failure, id))?)
                    }
                    _ => Role::Message,
                };
                Ok(self.new_class(layout, role))
            });
            match class {
                Ok(class) => _ = classes.insert(id, class),
                Err(mistake) => mistakes.push(mistake),
            }
        }
        // A mistake in a part is found again by each class that contains it.
        mistakes.dedup_by_key(|mistake| mistake.to_string());
        let mut by_code = FxHashMap::default();
        for id in self.program.classes() {
            if let Some(class) = classes.get(&id) {
                by_code.entry(class.ty.code).or_insert(id);
            }
        }
        self.by_code.get_or_init(|| by_code);
        self.classes.get_or_init(|| classes);
        self.bases.get_or_init(|| self.find_bases());
        self.layouts.get_or_init(|| layouts);
    }

    pub(crate) fn new_class(&self, layout: Arc<Layout>, role: Role) -> Arc<Class> {
        let description = Arc::new(Described { game: self.this.clone(), layout: layout.clone() });
        let ty = match layout.name {
            "Empty" if layout.fields.is_empty() => TypeInfo::of::<()>(),
            name => TypeInfo::described(name, layout.path, layout.version, description),
        };
        Arc::new(Class { layout, ty, role })
    }

    pub(crate) fn class(&self, id: ClassId) -> Option<&Arc<Class>> {
        self.classes.get()?.get(&id)
    }

    /// For tests, bots and filters, which meet the types of any route.
    pub(crate) fn class_with_code(&self, code: u32) -> Option<&Arc<Class>> {
        let call = self.registered.get().and_then(|registered| registered.calls.get(&code));
        call.or_else(|| self.class(*self.by_code.get()?.get(&code)?))
    }

    /// Registers all components and resources, and runs each script's `plugin` in the order of their paths.
    pub(crate) fn set_up(&self, app: &mut App) -> Result<(), Vec<Mistake>> {
        self.own_classes().filter_map(|id| self.class(id)).for_each(|class| class.register(app));
        let mut worker = Worker::new(self.plain.machine().clone());
        let mut setup = Setup::new(self.layouts.get().cloned().unwrap_or_default());
        let mut mistakes = Vec::new();
        let has_plugin = |id: &ClassId| self.extends(*id, ENTRY) && self.program.methods(*id).contains(&"plugin");
        let scripts = Vec::from_iter(self.own_classes().filter(has_plugin));
        for &script in &scripts {
            let name = keep(&format!("{RULES_FOLDER}/{}", self.program.class(script).path));
            app.plugin_named(name, |app: &mut App| {
                worker.enter(
                    self,
                    Scope::Setup(app, &mut setup),
                    Budget { steps: SETUP_STEPS_MAX, ..Budget::FULL },
                    |e| {
                        let outcome = e.instance(script).and_then(|instance| {
                            let plugin = e.values.member(instance, "plugin")?;
                            let app = e.handle("App")?;
                            e.call(plugin, &[app])
                        });
                        mistakes.extend(outcome.err().map(|failure| e.mistake(failure, script)));
                        self.kept_results.note(e.values.machine, &self.program, Some(script));
                        e.print_all();
                    },
                );
            });
        }
        if scripts.is_empty() {
            let path = self.own_classes().next().map_or("main.gd", |first| self.program.class(first).path);
            let remedy = "start a script with `extends MarchlandRules`, and give it `func plugin(app: App) -> void`";
            mistakes.push(Mistake::new(path, 1, "no script has a function `plugin`").remedy(remedy));
        }
        let registered = self.registered.get_or_init(|| setup.finish(app));
        mistakes.extend(self.check_size().err());
        worker.machine.freeze();
        mistakes.extend(self.track_resources(app, &worker.machine, &registered.resources).err());
        self.handlers.get_or_init(|| Pool::new(worker.machine));
        if mistakes.is_empty() { Ok(()) } else { Err(mistakes) }
    }
}

impl Env<'_, '_, '_> {
    /// Like `Class.new()`.
    pub(crate) fn instance(&mut self, class: ClassId) -> crate::run::Outcome<Value> {
        let new = self.values.member(Value::Class(class), "new")?;
        self.call(new, &[])
    }
}
