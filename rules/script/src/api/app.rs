//! Set-up: settings, systems, and the hooks of entities and characters.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use marchland::dynamic::{Encoded, LayerSpec};
use marchland::instances::Template;
use marchland::{App, Change, Error, Rules};
use marchland_gdscript::Value;

use super::convert::{Assigned, ComponentClass, MessageClass, Name, Stored, Text};
use super::plugins::Plugins;
use super::tables::RowClass;
use super::{Answer, Argument, Function};
use crate::families::{Family, codes};
use crate::game::{Registered, Role};
use crate::handler::{Handler, OnEntity, OnRegion, signatures, with_details};
use crate::layout::Layouts;
use crate::limits::WORK_STEPS;
use crate::run::{Env, Outcome, Scope, misuse};

pub(super) const NO_SETUP: &str = "`App` can only be used while `plugin` runs, not in a handler";

/// What is collected while the functions `plugin` run.
#[derive(Default)]
pub(crate) struct Setup {
    pub(super) layouts: Layouts,
    pub(crate) registered: Registered,
    pub(super) templates: BTreeMap<usize, Template<Encoded>>,
    pub(super) layers: Vec<(LayerSpec, MessageClass)>,
    pub(super) plugins: Plugins,
    pub(super) has_tilesets: bool,
    /// How often each file, and each selector of the main maps, was named.
    pub(super) uses: BTreeMap<&'static str, u32>,
    /// The selectors of `map_object`. The app finds a repeated one too, but does not know its line.
    pub(super) spawning: BTreeSet<&'static str>,
}

impl Setup {
    pub(crate) fn new(layouts: Layouts) -> Self {
        Self { layouts, ..Self::default() }
    }

    pub(crate) fn finish(mut self, app: &mut App) -> Registered {
        self.templates.into_values().for_each(|template| _ = app.template(template));
        for (spec, class) in self.layers {
            self.registered.layers.insert(spec.name, class);
            app.add_layer(spec);
        }
        self.plugins.add_to(app);
        self.registered
    }
}

impl Env<'_, '_, '_> {
    pub(super) fn both(&mut self) -> Outcome<(&mut App, &mut Setup)> {
        if let Scope::Setup(app, setup) = &mut self.host.scope { Ok((app, setup)) } else { misuse(NO_SETUP) }
    }

    pub(crate) fn app(&mut self) -> Outcome<&mut App> {
        self.both().map(|(app, _)| app)
    }

    pub(crate) fn setup(&mut self) -> Outcome<&mut Setup> {
        self.both().map(|(_, setup)| setup)
    }

    /// Registers a hook under its own name.
    pub(super) fn add(&mut self, hook: Handler, add: impl FnOnce(&mut App, Handler) -> &mut App) -> Outcome<()> {
        self.app()?.naming(hook.name, |app| add(app, hook));
        Ok(())
    }

    /// Registers a component, in case it is a built-in one, and returns its code.
    pub(super) fn register(&mut self, ComponentClass(class): &ComponentClass) -> Outcome<u32> {
        class.register(self.app()?);
        Ok(class.ty.code)
    }

    /// The same for a class that may be abstract.
    fn register_own(&mut self, family: &Family) -> Outcome<Option<u32>> {
        family.own().map(|class| self.register(&ComponentClass(class.clone()))).transpose()
    }
}

signatures! {
    OnMessage: "func(ctx: Ctx, entity: Entity, message: *)";
    OnValue: "func(ctx: Ctx, value: *)";
    OnLanded: "func(ctx: Ctx, entity: Entity, speed: float)";
    CheckData: "func(data: GameData)";
    CheckName: "func(name: String)";
    CheckOptions: "func(name: String, options: *)";
    Summary: "func(character: SavedCharacter) -> YourClass";
}

fn check_data(check: Handler) -> impl Fn(&Rules) -> marchland::Result + Send + Sync {
    move |rules| check.call(Scope::Rules(rules), ()).map_err(|error| Error::Refused(with_details(&error).into()))
}

pub(super) const APP: &[Function] = functions! {
    /// Sets the normal speed of characters in metres per second, which is 5 by default.
    fn max_speed(e, speed: f32) { e.app()?.max_speed(speed); }
    /// Sets how long a character stays in the world after its connection is lost, which is 15 s by default.
    fn linger(e, seconds: Duration) { e.app()?.linger(seconds); }
    /// Loads a CSV, TOML or JSON file such as `content/wares.csv`, with one object of `type` per row. If `type` extends
    /// `Resource`, the rows come from JSON, or are the `.tres` files in a folder such as `res://shared/items`.
    fn table(e, r#type: RowClass, path: Text) { e.add_table(&r#type, &path)?; }
    /// Registers one of Marchland's own components, such as `Wall`. Those of the game need no call.
    fn component(e, r#type: ComponentClass) { e.register(&r#type)?; }
    /// Gives a new object of a component to every character that has neither it nor a subclass, including existing
    /// ones.
    fn every_character(e, r#type: Family) {
        let Some(class) = r#type.own() else {
            return misuse(format!("{} is abstract; name one of its subclasses", r#type.name()));
        };
        e.register_own(&r#type)?;
        let object = class.layout.class.map_or(Ok(Value::Null), |class| e.instance(class))?;
        let component = Encoded::take(e, object)?;
        e.app()?.every_character_has(component, codes(r#type.subclasses()));
    }
    /// Registers a class whose objects `tell` sends to clients.
    fn event(e, r#type: MessageClass) { e.app()?.event_of(&r#type.ty); }
    /// Allows an upgrade although the component, resource or message of this name no longer exists. Its data is
    /// kept, unread, but a service loses the goods in its slots: they return to their depositors or become unclaimed.
    fn retire(e, name: Name) { e.app()?.retire(name); }
    /// Handles the messages of one class that entities get from `send` or from a timer.
    fn on(e, handler: OnMessage) {
        let class = handler.0.classes[0].clone();
        e.add(handler.0, |app, handler| {
            app.on_encoded(&class.ty.clone(), move |ctx, entity, stored| {
                handler.call(Scope::Region(ctx), (entity, Stored(class.clone(), stored)))
            })
        })?;
    }
    /// Runs in every region on every tick, twenty times a second.
    fn every_tick(e, system: OnRegion) { e.add(system.0, |app, it| app.every_tick(it.on_region()))?; }
    /// Runs in every region once per period. After a sleep or an outage that included its turn, it runs once.
    fn every(e, seconds: Duration, system: OnRegion) { e.add(system.0, |app, it| app.every(seconds, it.on_region()))?; }
    /// Runs on every tick for each entity that has a component or a subclass of it, in a transaction of its own.
    fn each(e, r#type: Family, system: OnEntity) {
        let own = e.register_own(&r#type)?;
        e.add(system.0, |app, it| app.each_with(own, codes(r#type.subclasses()), it.on_entity()))?;
    }
    /// Runs when an entity gains a component or a subclass of it, for each one, within the transaction that adds it.
    fn on_add(e, r#type: Family, hook: OnEntity) {
        if let Some(code) = e.register_own(&r#type)? {
            e.add(hook.0.clone(), |app, it| app.on_add_of(code, it.on_entity()))?;
        }
        for code in codes(r#type.subclasses()) {
            e.values.spend(WORK_STEPS)?;
            e.add(hook.0.clone(), |app, it| app.on_add_of(code, move |ctx, entity| {
                if ctx.in_force(Change::Subclasses) { it.call(Scope::Region(ctx), (entity,)) } else { Ok(()) }
            }))?;
        }
    }
    /// Runs once in a new world, in one of its regions.
    fn on_world_created(e, hook: OnRegion) { e.add(hook.0, |app, it| app.on_world_created(it.on_region()))?; }
    /// Runs in each region when these rules take it over from earlier ones.
    fn on_upgraded(e, hook: OnRegion) { e.add(hook.0, |app, it| app.on_upgraded(it.on_region()))?; }
    /// Runs in a region whose area has changed by a split, a merge or a moved border.
    fn on_redrawn(e, hook: OnRegion) { e.add(hook.0, |app, it| app.on_redrawn(it.on_region()))?; }
    /// Runs in a region into which another one was merged, with the other one's object of a `RegionResource`. Without
    /// this hook, a merge is refused unless that object has its initial values.
    fn on_merged(e, hook: OnValue) {
        let class = hook.0.classes[0].clone();
        if !matches!(class.role, Role::Resource(_)) {
            return misuse(format!("{} must extend `RegionResource`", class.ty.name));
        }
        e.add(hook.0, |app, hook| {
            app.on_merged_encoded(&class.ty.clone(), move |ctx, stored| {
                hook.call(Scope::Region(ctx), (Stored(class.clone(), stored),))
            })
        })?;
    }
    /// Handles the messages of one class that are sent to `To.regions()`, once in each region.
    fn on_region(e, handler: OnValue) {
        let class = handler.0.classes[0].clone();
        e.add(handler.0, |app, handler| {
            app.on_region_encoded(&class.ty.clone(), move |ctx, stored| {
                handler.call(Scope::Region(ctx), (Stored(class.clone(), stored),))
            })
        })?;
    }
    /// Runs when a character enters the world for the first time, before `on_entered`.
    fn on_character_created(e, hook: OnEntity) { e.add(hook.0, |app, it| app.on_character_created(it.on_entity()))?; }
    /// Runs each time that a character enters the world.
    fn on_entered(e, hook: OnEntity) { e.add(hook.0, |app, it| app.on_entered(it.on_entity()))?; }
    /// Runs just before a character leaves the world.
    fn on_left(e, hook: OnEntity) { e.add(hook.0, |app, it| app.on_left(it.on_entity()))?; }
    /// Runs when an entity lands in a 3D level, with its downward speed in metres per second.
    fn on_landed(e, hook: OnLanded) {
        e.add(hook.0, |app, it| app.on_landed(move |ctx, who, speed| it.call(Scope::Region(ctx), (who, speed))))?;
    }
    /// Runs when an entity has fallen out of a 3D level.
    fn on_fell_out(e, hook: OnEntity) { e.add(hook.0, |app, it| app.on_fell_out(it.on_entity()))?; }
    /// Stops the start if `check` refuses, for example because a table names an unknown asset.
    fn check(e, check: CheckData) { e.add(check.0, |app, it| app.check(check_data(it)))?; }
    /// Like `check`, but it only logs a warning.
    fn warn(e, check: CheckData) { e.add(check.0, |app, it| app.warn(check_data(it)))?; }
    /// Lets the game refuse the name of a new or renamed character.
    fn check_names(e, check: CheckName) {
        e.add(check.0.logged(), |app, it| app.check_names(move |name| it.call(Scope::None, (name,))))?;
    }
    /// Lets players choose options for a new character. `check` can refuse them, and `apply` runs when it first enters.
    fn character_options(e, check: CheckOptions, apply: OnMessage) {
        let class = apply.0.classes[0].clone();
        let check = check.0.logged();
        if class.ty.code != check.classes[0].ty.code {
            return misuse("`check` and `apply` must take the same class of options");
        }
        super::calls::check_request(&class)?;
        let check = move |name: &str, plain: &[u8]| check.run(Scope::None, |e| {
            let options = e.read_request(&check.classes[0], plain)?;
            let name = name.give(e)?;
            check.call_in(e, [vec![name], options].concat()).map(drop)
        });
        e.add(apply.0, |app, apply| app.character_options_encoded(&class.ty.clone(), check, move |ctx, who, plain| {
            apply.call(Scope::Region(ctx), (who, Assigned(class.clone(), plain.to_vec().into())))
        }))?;
    }
    /// Says what the selection screen shows of a character, such as its level.
    fn character_summary(e, summary: Summary) {
        let ty = e.result_class(&summary.0)?.ty.clone();
        e.add(summary.0.logged(), |app, it| {
            app.character_summary_encoded(ty, move |saved| it.call(Scope::Saved(saved), ()))
        })?;
    }
};
