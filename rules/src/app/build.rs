//! Checks an [`App`], and turns it into [`Rules`].

use std::collections::BTreeSet;

use marchland_region_core::{hash, mix};

use super::App;
use crate::map::Land;
use crate::map::blueprint::MapEntity;
use crate::route::Route;
use crate::rules::Rules;
use crate::schema::sent::shape_hash;
use crate::schema::{ComponentSchema, EventSchema, LayerSchema, RouteSchema, Schema, Types};
use crate::type_info::TypeInfo;
use crate::{SeenBy, SetupError, SetupErrors, code_of};

impl App {
    /// Checks the game, loads its map, and returns its rules. The app is empty afterwards.
    ///
    /// # Errors
    /// Every mistake that was found.
    pub fn build(&mut self) -> Result<Rules, SetupErrors> {
        let mut app = std::mem::take(self);
        app.add_retired_plugins();
        app.keep_time_zones();
        app.resolve_item_data();
        app.note_unused_keys();
        let (land, map_entities) = app.load_lands();
        app.check_layers(&land);
        app.read_layer_tiles(&land);
        app.stored.sort_by(|a, b| (a.role, &a.name).cmp(&(b.role, &b.name)));

        let content_hash = app.content_hash(&land, &map_entities);
        let own_filters = app.filters.len();
        app.add_extensions();
        app.check_routes(own_filters);
        app.routes.values_mut().for_each(Route::describe);
        let schema = app.schema();
        app.check_types(&schema);
        if !app.errors.is_empty() {
            return Err(SetupErrors(app.errors));
        }
        let rules = Rules::new(app, land, map_entities, schema, content_hash);
        rules.app.finishers.iter().for_each(|finish| finish(&rules));
        let failed = rules
            .app
            .checks
            .iter()
            .filter_map(|(plugin, check)| Some(SetupError::Check { plugin, error: check(&rules).err()? }));
        let misspelt = if rules.is_lenient() { &[] } else { &rules.app.misspelt[..] };
        let mut errors = Vec::from_iter(misspelt.iter().cloned().map(SetupError::Table).chain(failed));
        errors.extend(rules.check_first_cells());
        if errors.is_empty() {
            return Ok(rules);
        }
        errors.extend(rules.warnings().into_iter().map(SetupError::Warning));
        Err(SetupErrors(errors))
    }

    fn check_routes(&mut self, own_filters: usize) {
        let mut sorted = Vec::from_iter(self.routes.values_mut().filter(|it| it.variant_of.is_none()));
        sorted.sort_by_key(|route| route.name);
        for (at, filter) in self.filters.iter().enumerate() {
            // The names that a pattern matches follow each other.
            let first = sorted.partition_point(|it| it.name < filter.pattern.trim_end_matches('*'));
            let matching = sorted[first..].iter_mut().take_while(|it| filter.matches(it.name));
            let matching =
                matching.filter(|it| at < own_filters || self.extensions.codes.contains_key(&code_of(it.name)));
            if matching.map(|route| route.filters.push(at)).count() == 0 && at < own_filters {
                self.errors.push(SetupError::UnusedFilter(filter.pattern));
            }
        }
        let names: BTreeSet<_> = self.routes.values().map(|route| route.name).collect();
        for name in &names {
            let prefixes = name.match_indices('.').map(|(end, _)| &name[..end]);
            self.errors.extend(prefixes.filter(|prefix| names.contains(prefix)).map(|it| SetupError::Prefix(it, name)));
        }
        let is_served = |code: u32| {
            self.services.handlers.keys().any(|handler| handler.message == code)
                || self.templates.plans.iter().any(|(own, plan)| *own == code || plan.messages.contains_key(&code))
        };
        let unhandled = self.messages.iter().filter(|(code, message)| message.received.is_none() && !is_served(**code));
        self.errors.extend(unhandled.map(|(_, message)| SetupError::NoHandler(message.name)));
        self.errors.extend(self.plugins.missing());
        let marked = self.services.staff.keys().chain(&self.services.reads).copied();
        let unknown = Vec::from_iter(marked.filter(|name| !self.has_outside_name(name)).map(SetupError::NoCommand));
        self.errors.extend(unknown);
        self.errors.extend(self.max_speed.filter(|speed| !(speed.is_finite() && *speed > 0.0)).map(SetupError::Speed));
    }

    fn check_types(&mut self, schema: &Schema) {
        let commands: Vec<_> = self.commands.values().flat_map(|it| [it.request.types(), it.reply.types()]).collect();
        let stored = self.stored.iter().flat_map(|stored| &stored.versions).map(|shape| &shape.types);
        for types in stored.chain(&commands).chain([&schema.types]) {
            let conflicts = types.conflicts.iter();
            self.errors.extend(conflicts.map(|(name, &[first, second])| SetupError::SameName {
                name: name.clone(),
                first,
                second,
            }));
        }
        // A script's default can be zero, which is harmless. Its other defaults are checked with their lines.
        for route in self.routes.values().filter(|route| route.request.id().is_some()) {
            let fields = route.request.types().definitions.into_values().flat_map(|definition| definition.fields);
            let defaults = fields.filter(|field| field.default);
            self.errors
                .extend(defaults.map(|field| SetupError::DefaultInRequest { route: route.name, field: field.name }));
        }
    }

    fn schema(&self) -> Schema {
        let mut types = Types::describing(|types| {
            let visible = self.components.values().filter(|it| it.seen_by != SeenBy::Server).map(|it| &it.ty);
            let calls = self.routes.values().flat_map(|route| [&route.request, &route.reply]);
            let cells = self.layers.iter().map(|layer| &layer.spec.ty);
            for ty in visible.chain(calls).chain(self.events.values()).chain(cells) {
                ty.describe(types);
            }
        });
        let bases = types.notes.bases.clone();
        let shared_enums = types.notes.shared_enums.clone();
        let is_visible =
            |name: &str| self.components.get(&code_of(name)).is_some_and(|it| it.seen_by != SeenBy::Server);
        let base = |name: &str| bases.get(name)?.iter().copied().find(|base| is_visible(base));
        let mut name = |ty: &TypeInfo| ty.describe(&mut types).to_string();
        let shape = |ty: &TypeInfo| shape_hash((&ty.types(), ty.name));
        let components = self.components.iter().map(|(&code, component)| ComponentSchema {
            name: component.ty.name.to_owned(),
            code,
            seen_by: component.seen_by,
            ty: (component.seen_by != SeenBy::Server).then(|| name(&component.ty)),
            colour: component.colour.map(str::to_owned),
            base: base(component.ty.name).map(str::to_owned),
            shape: (component.seen_by != SeenBy::Server).then(|| shape(&component.ty)),
        });
        let mut components: Vec<_> = components.collect();
        let routes = self.routes.iter().map(|(&code, route)| RouteSchema {
            name: route.name.to_owned(),
            code,
            request: name(&route.request),
            reply: name(&route.reply),
            notify: route.notify,
            shape: route.shape.to_vec(),
        });
        let mut routes: Vec<_> = routes.collect();
        let events = self.events.iter().map(|(&code, event)| EventSchema {
            name: event.name.into(),
            code,
            ty: name(event),
            shape: shape(event),
        });
        let mut events: Vec<_> = events.collect();
        components.sort_by(|a, b| a.name.cmp(&b.name));
        routes.sort_by(|a, b| a.name.cmp(&b.name));
        events.sort_by(|a, b| a.name.cmp(&b.name));
        let name = self.name.clone();
        let layers = Vec::new();
        let mut schema =
            Schema { format: Schema::FORMAT, name, types, components, routes, events, layers, shared_enums };
        if !self.layers.is_empty() {
            self.describe_layers(&mut schema);
        }
        schema
    }

    /// The schema already has the whole types of their cells.
    fn describe_layers(&self, schema: &mut Schema) {
        let specs = || self.layers.iter().map(|layer| &layer.spec);
        schema.layers.extend(specs().map(|spec| LayerSchema {
            name: spec.name.to_owned(),
            code: spec.code(),
            ty: spec.ty.name.to_owned(),
            shape: shape_hash((&spec.shown_types(), spec.ty.name)),
        }));
        schema.layers.sort_by(|a, b| a.name.cmp(&b.name));
        let calls = schema.routes.iter().flat_map(|route| [&route.request, &route.reply]);
        let visible = schema.components.iter().filter_map(|component| component.ty.as_ref());
        let whole = calls.chain(visible).chain(schema.events.iter().map(|event| &event.ty));
        let hidden = Vec::from_iter(specs().map(|spec| (spec.ty.name, &spec.server_only)));
        schema.types.hide_fields_of_layers(&Vec::from_iter(whole.map(String::as_str)), &hidden);
        schema.shared_enums.retain(|name, _| schema.types.definitions.contains_key(name));
    }

    fn is_hashed(&self, type_name: &str) -> bool {
        !self.unhashed.contains(&code_of(type_name))
    }

    /// Covers all that replicas must agree on and that can be seen without running the rules. It ignores comments and
    /// colours. Stored worlds contain it, so its definition cannot change.
    fn content_hash(&self, land: &Land, map_entities: &[MapEntity]) -> u64 {
        let json = |value: serde_json::Result<Vec<u8>>| hash(0, &value.expect("a schema is plain data"));
        let of_types = |types: Types| json(serde_json::to_vec(&types.without_hints()));
        let of = |ty: &TypeInfo| of_types(ty.types());
        let call = |name: &str, request, reply| hash(mix(of(request), of(reply)), name.as_bytes());
        let parts = (self.routes.values().map(|route| call(route.name, &route.request, &route.reply)))
            .chain(self.commands.iter().map(|(name, command)| call(name, &command.request, &command.reply)))
            .chain(self.events.values().map(of))
            .chain(
                self.components
                    .values()
                    .filter(|component| self.is_hashed(component.ty.name))
                    .map(|component| component.seen_by as u64 | u64::from(component.on_ghosts) << 8),
            )
            .chain(self.tables.all.iter().map(|(_, hash)| *hash))
            .chain(map_entities.iter().map(|entity| entity.key))
            .chain(self.max_speed.map(|speed| speed.to_bits().into()))
            .chain(self.linger.map(crate::time::millis))
            .chain(self.wrapped.iter().flat_map(|rules| <[u64; 2]>::from(<(u64, u64)>::from(*rules))))
            .chain(self.services_hash())
            .chain(self.creation.iter().map(|creation| of_types(creation.options.unqualified_types())))
            .chain(self.templates.hash())
            .chain(self.shapes_hash(land))
            .chain(self.layers.hashes());
        let stored: Vec<_> = self.stored.iter().filter(|ty| self.is_hashed(&ty.name)).collect();
        parts.fold(mix(land.hash(), json(serde_json::to_vec(&stored))), mix)
    }
}
