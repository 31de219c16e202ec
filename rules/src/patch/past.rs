//! What published rules know about those before them.
//!
//! A character, a parked instance or a client can return after any number of publishes, and meets only the newest
//! rules. Each publication therefore has a file that its predecessor wrote. Regions could not keep this knowledge,
//! because new ones start without any, and because services decode values too.
//!
//! Only a part of it changes what the rules do. The content hash covers that part, and is unchanged if it is empty.

use std::collections::{BTreeMap, BTreeSet};

use marchland_region_core::{BACK_FILE, Files, Game, PAST_FILE, hash};

use super::lineage::Lineage;
use crate::goods::AssetRow;
use crate::schema::sent::Marks;
use crate::schema::{Field, Inherited, Kind, QueuedType, Shape, StoredType, Types, is_zero};
use crate::{App, Bytes, Message, Rules, SeenBy, record};

/// The content of [`PAST_FILE`].
#[derive(Message, Clone, Default)]
#[message(name = "MarchlandPast")]
pub(crate) struct Past {
    /// For each variable of a stored class, what a value reads that was stored without it: the initial value that the
    /// variable had first, as an encoded field. Otherwise it would depend on when the value is next loaded.
    blanks: BTreeMap<String, Bytes>,
    /// The stored types, fields and layers of the previous rules. A member of an enum is also there by its number.
    declared: BTreeSet<String>,
    /// Those that the previous rules lacked, because they had come back.
    shelved: BTreeSet<String>,
    /// The encoded rows of the previous rules' assets, and those that they kept, by id.
    assets: BTreeMap<String, Bytes>,
    shelved_assets: BTreeMap<String, Bytes>,
    /// For each route, the shape that it had first, and those that have extended it since.
    shapes: BTreeMap<String, Shapes>,
    /// A hash of each stored type's last definition, by its code.
    definitions: BTreeMap<u32, u64>,
    /// The components that every character had.
    common: BTreeSet<u32>,
    /// A hash of each migration's last code, by the stored name and the version that it makes.
    migrations: BTreeMap<String, u64>,
    /// The containers among `blanks` that may have been stored without a [mark](crate::wire::EMPTY_MARK), and so are
    /// empty while they are absent.
    unmarked: BTreeSet<String>,
    /// The types that the previous rules had retired.
    retired: BTreeSet<String>,
    /// For each component that a publish has given every character: the value that it had then.
    first_values: BTreeMap<u32, Bytes>,
    /// The components that clients saw, and whether all of them did.
    visible: BTreeMap<u32, bool>,
    /// The patterns and rates of the previous rules' limits.
    limits: BTreeSet<String>,
    /// The present patterns of limits whose routes were renamed, by their former ones.
    renamed_limits: BTreeMap<String, String>,
    /// The bits of each `max_speed` that clients may have been told.
    max_speeds: BTreeSet<u32>,
    /// While going back: the queued types whose change the previous rules have waived.
    waived: BTreeSet<String>,
    /// Of each event, visible component and layer, by its code.
    sent: BTreeMap<u32, Lineage>,
    /// Of each route's reply, by the route's code.
    replies: BTreeMap<u32, Lineage>,
    /// The files of the previous rules' time zones, and of those that they kept, by name.
    time_zones: BTreeMap<String, Bytes>,
    shelved_time_zones: BTreeMap<String, Bytes>,
    /// The compiled form of the earliest scripts, or 0.
    script_format: u32,
    /// A hash of each id and path by which the previous rules found a resource.
    pub(super) resource_keys: BTreeSet<u64>,
    /// The last [`StoredType`] of each of the game's own types as JSON, by role and name.
    types: BTreeMap<String, String>,
}

#[derive(Message, Clone, Default)]
#[message(name = "MarchlandPastShapes")]
struct Shapes {
    all: Vec<Bytes>,
}

/// A variable of a script's stored class.
struct Variable<'a> {
    /// In [`Past::blanks`]. A class gets another name when it becomes an earlier version, so this has the stored name
    /// and the version.
    key: String,
    /// The same with the qualified name of its class, which stays when another class gets the plain one.
    qualified_key: String,
    /// Its type's unique name and its own.
    names: (String, String),
    initial: &'a Bytes,
    /// Optional values count too.
    is_container: bool,
    stored_in: &'a str,
}

fn variables(app: &App) -> impl Iterator<Item = Variable<'_>> {
    app.stored.iter().flat_map(|stored| {
        (1..).zip(&stored.versions).flat_map(move |(version, shape)| {
            shape.types.notes.blanks.iter().map(move |((ty, field), initial)| {
                let layout = shape.types.layout_of(ty, field);
                let owners = shape.types.names_of(ty);
                let [key, qualified_key] = owners.map(|owner| {
                    if *ty == shape.root {
                        format!("{} {version}.{field} {layout}", stored.name)
                    } else {
                        format!("{owner}.{field} {layout}")
                    }
                });
                let names = (owners[0].to_owned(), field.clone());
                Variable {
                    key,
                    qualified_key,
                    names,
                    initial,
                    is_container: layout.is_empty(),
                    stored_in: &stored.name,
                }
            })
        })
    })
}

fn declared(app: &App) -> BTreeSet<String> {
    let queued = app.queued_types();
    let shapes = app.stored.iter().flat_map(|stored| &stored.versions).chain(queued.iter().map(|it| &it.shape));
    let definitions =
        shapes.flat_map(|Shape { types, .. }| types.definitions.iter().map(|(ty, it)| (types.names_of(ty)[0], it)));
    let fields = definitions.flat_map(|(ty, it)| {
        it.fields.iter().flat_map(move |Field { name, number, .. }| {
            [format!("{ty}.{name}")].into_iter().chain((it.kind == Kind::Enum).then(|| format!("{ty}={number}")))
        })
    });
    let names = app.stored.iter().map(|stored| &stored.name).chain(queued.iter().map(|it| &it.name));
    let layers = app.layers.iter().map(|layer| layer.spec.stored_name().to_owned());
    fields.chain(names.cloned()).chain(layers).collect()
}

/// The events, the components that clients see, and the layers: each with its code, and the name of its type.
fn sent_types(app: &App) -> impl Iterator<Item = (u32, &'static str, Types)> {
    let visible = app.components.values().filter(|it| it.seen_by != SeenBy::Server);
    let whole = app.events.values().chain(visible.map(|it| &it.ty)).map(|ty| (ty.code, ty.name, ty.types()));
    whole.chain(app.layers.iter().map(|layer| (layer.code, layer.spec.ty.name, layer.spec.shown_types())))
}

/// The keys and values of a type in [`Past::migrations`].
fn migrations(stored: &StoredType) -> impl Iterator<Item = (String, u64)> {
    (1..).zip(&stored.versions).filter_map(|(version, shape)| {
        Some((format!("{} {version}", stored.name), *shape.types.notes.migrations.get(&shape.root)?))
    })
}

/// A value in [`Past::visible`].
fn visibility(seen_by: SeenBy) -> Option<bool> {
    (seen_by != SeenBy::Server).then_some(seen_by == SeenBy::Everyone)
}

/// A value in [`Past::types`], if the type is the game's own.
fn description(app: &App, stored: &StoredType) -> Option<String> {
    let ty = app.codes.get(&crate::code_of(&stored.name)).filter(|ty| !ty.is_built_in())?;
    let mut stored = stored.clone();
    // These have the script's spellings.
    stored.versions.last_mut()?.types = ty.types();
    serde_json::to_string(&stored).ok()
}

fn definition_hash(stored: &StoredType) -> u64 {
    hash(0, &serde_json::to_vec(&stored.versions).expect("a schema is plain data"))
}

impl Past {
    /// # Errors
    /// The file is damaged.
    pub(crate) fn of(files: &Files) -> Result<Self, crate::wire::DecodeError> {
        let past = Self::decode(files.get(PAST_FILE).map_or(&[], |file| file))?;
        Ok(if files.contains_key(BACK_FILE) { past.going_back() } else { past })
    }

    /// Lets the next rules lack whatever the previous ones had.
    pub(crate) fn going_back(mut self) -> Self {
        self.shelved.append(&mut self.declared);
        self.shelved_assets.append(&mut self.assets);
        self.shelved_time_zones.append(&mut self.time_zones);
        self.resource_keys.clear();
        let waivers = self.retired.iter().filter_map(|name| name.split_once(QueuedType::WAIVER_MARK));
        self.waived = waivers.map(|(name, _)| name.to_owned()).collect();
        self
    }

    /// The assets that rules may lack, and then keep as retired ones.
    pub(crate) fn shelved_assets(&self) -> impl Iterator<Item = AssetRow> {
        self.shelved_assets.values().filter_map(|row| AssetRow::decode(row).ok())
    }

    fn is_unmarked(&self, variable: &Variable<'_>) -> bool {
        let is_older = self.definitions.is_empty() || self.retired.contains(variable.stored_in);
        let is_listed = self.unmarked.contains(&variable.key) || self.unmarked.contains(&variable.qualified_key);
        variable.is_container && (is_listed || is_older && self.blank(variable).is_none())
    }

    fn blank(&self, variable: &Variable<'_>) -> Option<&Bytes> {
        self.blanks.get(&variable.qualified_key).or(self.blanks.get(&variable.key))
    }

    pub(crate) fn inherit(&self, app: &App) -> Inherited {
        let mut inherited = Inherited::default();
        for variable in variables(app).filter(|variable| !self.is_unmarked(variable)) {
            let known = self.blank(&variable);
            let Variable { names, initial, is_container, .. } = variable;
            let blank = known.unwrap_or(initial);
            if !is_container && is_zero(blank) {
                inherited.zeros.insert(names.clone());
                inherited.known_zeros.extend(known.is_some().then(|| names.clone()));
            }
            if (is_container || blank != initial) && !(is_zero(blank) && is_zero(initial)) {
                inherited.blanks.insert(names, blank.clone());
            }
        }
        if !self.shelved.is_empty() {
            inherited.shelved = &self.shelved - &declared(app);
            inherited.shelved.retain(|name| !app.retired.contains(&name.as_str()));
            let owners = BTreeSet::from_iter(inherited.shelved.iter().filter_map(|it| Some(it.rsplit_once('.')?.0)));
            for StoredType { name, versions, .. } in &app.stored {
                let mut parts =
                    versions.iter().flat_map(|it| it.types.definitions.keys().flat_map(|ty| it.types.names_of(ty)));
                if parts.any(|part| owners.contains(part)) {
                    inherited.partly_shelved.insert(crate::code_of(name));
                }
            }
        }
        for (code, route) in &app.routes {
            if let Some(Shapes { all }) = self.shapes.get(route.name)
                && !all.contains(&route.shape)
                && !all.last().is_some_and(|last| route.takes(last))
            {
                inherited.changed_routes.insert(*code);
            }
            let [_, reply] = route.roots();
            let misreading = self.replies.get(code).into_iter().flat_map(|lineage| lineage.misreading(reply));
            inherited.misread_replies.extend(misreading.map(|part| (*code, part)));
        }
        if !self.sent.is_empty() {
            let mark = |(code, name, types)| Some((code, self.sent.get(&code)?.mark(code, (&types, name))?));
            inherited.marks = Marks(sent_types(app).filter_map(mark).collect());
        }
        let gone = self.shapes.keys().map(|name| crate::code_of(name)).filter(|code| !app.routes.contains_key(code));
        inherited.changed_routes.extend(gone);
        inherited.first_values = self.first_values.clone();
        inherited.first_values.retain(|code, first| app.common.get(code).is_some_and(|value| value != first));
        let current = BTreeSet::from_iter(app.stored.iter().map(record::key));
        let former = self.types.iter().filter(|(key, _)| !current.contains(*key));
        inherited.former = former.filter_map(|(_, json)| serde_json::from_str(json).ok()).collect();
        inherited.renamed_limits = crate::filters::renamed(app, &self.limits, &self.renamed_limits);
        inherited
    }

    /// Whether a stored type has another definition than its values, or migrations that have not been tried.
    pub(crate) fn has_changed(&self, stored: &StoredType) -> bool {
        self.definitions.get(&crate::code_of(&stored.name)).is_some_and(|old| *old != definition_hash(stored))
            || self.has_edited_migration(stored)
    }

    pub(crate) fn has_edited_migration(&self, stored: &StoredType) -> bool {
        migrations(stored).any(|(key, code)| self.migrations.get(&key).is_some_and(|old| *old != code))
    }

    /// The name whose retirement lets an edited migration give other results. It concerns only this edit.
    pub(crate) fn migration_waiver(&self, stored: &StoredType) -> String {
        let codes = migrations(stored).filter_map(|(key, _)| self.migrations.get(&key).copied());
        format!("{}{}{:08x}", stored.name, QueuedType::WAIVER_MARK, codes.fold(0, marchland_region_core::mix) as u32)
    }

    /// Whether a limit of size applies to a component that did not before. The rules of a build have no past, so they
    /// assume that of every visible component that can grow.
    pub(crate) fn may_be_more_visible(&self, code: u32, seen_by: SeenBy, is_fixed_size: bool) -> bool {
        if self.definitions.is_empty() {
            return seen_by != SeenBy::Server && !is_fixed_size;
        }
        self.definitions.contains_key(&code) && visibility(seen_by) > self.visible.get(&code).copied()
    }

    /// Whether a name is the waiver for undoing a change that had one.
    pub(crate) fn waives(&self, waiver: &str) -> bool {
        waiver.split_once(QueuedType::WAIVER_MARK).is_some_and(|(name, _)| self.waived.contains(name))
    }

    pub(crate) fn had_other_speed(&self, max_speed: f32) -> bool {
        self.max_speeds.iter().any(|bits| *bits != max_speed.to_bits())
    }

    pub(crate) fn was_common(&self, code: u32) -> bool {
        self.common.contains(&code)
    }
}

impl App {
    pub(crate) fn keep_time_zones(&mut self) {
        for (name, file) in self.past.shelved_time_zones.clone() {
            self.keep_time_zone(&name, file);
        }
    }

    /// For scripts: notes their compiled form, and returns whether the world's earliest ones had another.
    #[doc(hidden)]
    pub fn changes_script_format(&mut self, format: u32) -> bool {
        self.script_format = format;
        ![0, format].contains(&self.past.script_format)
    }

    /// For scripts: whether a container with this name must [mark](crate::wire::EMPTY_MARK) that it is empty. The
    /// set-up already encodes values, so this comes before the stored types are known, and includes more than it must.
    #[doc(hidden)]
    #[must_use]
    pub fn marks_empty(&self, field: &str, has_initial_items: bool) -> bool {
        let end = format!(".{field} ");
        let had_items = || self.past.blanks.iter().any(|(key, blank)| !blank.is_empty() && key.ends_with(&end));
        !self.past.definitions.is_empty() && (has_initial_items || had_items())
    }
}

impl Rules {
    /// The past of the rules that follow these.
    pub(crate) fn next_past(&self) -> Past {
        let (app, mut past) = (&self.app, self.app.past.clone());
        for variable in variables(app) {
            let blank = past.blank(&variable).unwrap_or(variable.initial).clone();
            for key in [&variable.key, &variable.qualified_key] {
                if app.past.is_unmarked(&variable) {
                    past.unmarked.insert(key.clone());
                }
                past.blanks.insert(key.clone(), blank.clone());
            }
        }
        for (_, route) in app.routes.iter().filter(|(code, _)| !self.inherited.changed_routes.contains(code)) {
            let Shapes { all } = past.shapes.entry(route.name.to_owned()).or_default();
            if !all.contains(&route.shape) {
                all.push(route.shape.clone());
            }
        }
        for (code, route) in &app.routes {
            let [_, reply] = route.roots();
            past.replies.entry(*code).or_default().add(reply);
        }
        for (code, name, types) in sent_types(app) {
            past.sent.entry(code).or_default().add((&types, name));
        }
        past.definitions.extend(app.stored.iter().map(|it| (crate::code_of(&it.name), definition_hash(it))));
        past.types.extend(app.stored.iter().filter_map(|it| Some((record::key(it), description(app, it)?))));
        past.migrations.extend(app.stored.iter().flat_map(migrations));
        past.max_speeds.insert(Game::max_speed(self).to_bits());
        if !app.past.definitions.is_empty() {
            for (code, value) in app.common.iter().filter(|(code, _)| !app.past.was_common(**code)) {
                past.first_values.entry(*code).or_insert_with(|| value.clone());
            }
        }
        if past.script_format == 0 {
            past.script_format = app.script_format;
        }
        let [time_zones, shelved_time_zones] = app.time_zones.files();
        Past {
            resource_keys: super::lost_rows::keys_of(app),
            time_zones,
            shelved_time_zones,
            visible: app.components.iter().filter_map(|(code, it)| Some((*code, visibility(it.seen_by)?))).collect(),
            limits: app.limits.iter().map(|limit| limit.key.clone()).collect(),
            renamed_limits: self.inherited.renamed_limits.clone(),
            waived: BTreeSet::new(),
            declared: declared(app),
            shelved: self.inherited.shelved.clone(),
            assets: app.goods.rows.clone(),
            shelved_assets: app.goods.shelved.clone(),
            common: app.common.keys().copied().collect(),
            retired: app.retired.iter().map(ToString::to_string).collect(),
            ..past
        }
    }

    /// For scripts: the encoded field that a stored value reads if it lacks one, unless that is the initial value.
    #[doc(hidden)]
    #[must_use]
    pub fn blank_of(&self, ty: &str, field: &str) -> Option<&Bytes> {
        self.inherited.blanks.get(&(ty.to_owned(), field.to_owned()))
    }

    /// For scripts: the numbers of an enum's members that only later rules have.
    #[doc(hidden)]
    #[must_use]
    pub fn kept_members(&self, enumeration: &str) -> Vec<i64> {
        let number = |name: &String| name.strip_prefix(enumeration)?.strip_prefix('=')?.parse().ok();
        self.inherited.shelved.iter().filter_map(number).collect()
    }

    /// For scripts: whether stored values may have fields of later rules, which must be written back.
    #[doc(hidden)]
    #[must_use]
    pub fn keeps_unknown_fields(&self) -> bool {
        !self.inherited.shelved.is_empty()
    }
}
