//! Registers a game's services, and its interface to the studio's website.

use std::error::Error as StdError;
use std::sync::Arc;

use marchland_region_core::service::TaskHost;
use marchland_region_core::{hash, mix};
use marchland_types::limits::SERVICE_GROUPS_MAX;

use super::App;
use crate::data::codec;
use crate::mail::{HandlerId, Selector};
use crate::rules::announcement;
use crate::schema::Role;
use crate::service::{CharacterQuery, Endpoint, Registered};
use crate::stored::encode;
use crate::type_info::TypeInfo;
use crate::wire::Source;
use crate::{
    Answer, CharacterChanged, CharacterEvent, CharacterId, Ctx, Entity, Error, Handler, Message, Presence, Result,
    ServiceCtx, SetupError, Staff, Task, home, outside,
};

impl App {
    /// Turns on messages to any character, topics and the event log. Every other method that needs services calls it.
    pub fn services(&mut self) -> &mut Self {
        if self.services.groups == 0 {
            self.services.enable();
            announcement::register(&mut self.services);
            home::register(&mut self.services);
            outside::register(&mut self.services);
            crate::layers::history::store::register(&mut self.services);
            self.services.add_reindexing();
        }
        self
    }

    /// Sets how many raft groups store the keys of a new world, from 1 to 64. The default is 4. No upgrade can change
    /// it, but `marchland admin world grow` adds groups to a running world.
    pub fn service_groups(&mut self, groups: u32) -> &mut Self {
        self.errors.extend((!(1..=SERVICE_GROUPS_MAX).contains(&groups)).then_some(SetupError::ServiceGroups(groups)));
        self.services().services.groups = groups.max(1);
        self
    }

    /// Adds a handler to a service. The service is the type of the state: each key has its own value, which starts as
    /// the default. A handler runs exactly once for each message, and has no effect if it fails.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_app(|app| {
    /// fn post(_: &mut ServiceCtx, board: &mut Board, _: Notice) -> Result {
    ///     board.posted += 1;
    ///     Ok(())
    /// }
    ///
    /// app.serve(post);
    /// app.route("board.post", |_, _, notice: Notice| Ok(forward(post, "town", notice)));
    /// # });
    /// ```
    pub fn serve<S: Message + Default, M: Message, A: Answer>(&mut self, handler: impl Handler<S, M, A>) -> &mut Self {
        self.add_handler(Selector::of::<S, M>(), handler)
    }

    /// Like [`App::on_returned`], for the messages that this service's keys send. Prefer [`Message::or_undo`].
    #[doc(hidden)]
    pub fn serve_returned<S: Message + Default, M: Message>(&mut self, handler: impl Handler<S, M, ()>) -> &mut Self {
        self.add_handler(Selector { is_returned: true, ..Selector::of::<S, M>() }, handler)
    }

    /// Runs a handler whenever a character enters the world, changes its region or leaves. The key is the character's
    /// id. The calls are in order, and outdated ones are left out.
    pub fn on_presence<S: Message + Default>(&mut self, handler: impl Handler<S, Presence, ()>) -> &mut Self {
        self.serve(handler)
    }

    /// Runs a handler when a character is renamed, deleted, undeleted or erased. It runs for the key that is the
    /// character's id, for each key to which the character is subscribed, and for each that
    /// [tracks](ServiceCtx::track) it.
    pub fn on_character_event<S: Message + Default>(
        &mut self,
        handler: impl Handler<S, CharacterEvent, ()>,
    ) -> &mut Self {
        self.serve(handler)
    }

    /// Adds a service's data to a player's export, under `name`. It runs for the same keys as
    /// [`App::on_character_event`]. The player reads the result, so it must not contain the secrets of others.
    pub fn on_character_export<S: Message + Default, R: Message>(
        &mut self,
        name: &'static str,
        export: impl Fn(&ServiceCtx<'_>, &S, CharacterId) -> Result<Option<R>> + Send + Sync + 'static,
    ) -> &mut Self {
        self.services().services.exporter(name, export);
        self
    }

    /// Leaves the export and erasure of the service `S` to its hooks. Otherwise a key that is a character's id is
    /// exported in full, and removed when that character is erased.
    pub fn custom_privacy<S: Message>(&mut self) -> &mut Self {
        self.add_custom_privacy(&TypeInfo::of::<S>())
    }

    pub(crate) fn add_custom_privacy(&mut self, service: &TypeInfo) -> &mut Self {
        self.services().services.custom_privacy.insert(service.code);
        self
    }

    /// Names keys of the service `S` that [track](ServiceCtx::track) every character, such as a service's only key.
    pub fn track_all<S: Message>(&mut self, keys: fn(&ServiceCtx<'_>) -> Vec<String>) -> &mut Self {
        self.services().services.tracking_all.insert(S::CODE, keys);
        self
    }

    /// Like [`App::on_character_event`], but only for renames and erasures, and not for keys that only track.
    pub fn on_character_changed<S: Message + Default>(
        &mut self,
        handler: impl Handler<S, CharacterChanged, ()>,
    ) -> &mut Self {
        self.serve(handler)
    }

    fn add_handler<S: Message + Default, M: Message, A: Answer>(
        &mut self,
        selector: Selector,
        handler: impl Handler<S, M, A>,
    ) -> &mut Self {
        let new = Registered::new(handler, Some(self.plugins.current()));
        self.add_registered(selector, [&TypeInfo::of::<S>(), &TypeInfo::of::<M>()], new)
    }

    pub(crate) fn add_registered(
        &mut self,
        selector: Selector,
        [state, message]: [&TypeInfo; 2],
        new: Registered,
    ) -> &mut Self {
        self.services().store_type(state, Role::Message);
        if message.code != CharacterChanged::CODE {
            self.store_type(message, Role::Message);
        }
        let (name, second) = (new.name, self.plugins.current());
        if let Some(old) = self.services.handlers.insert(selector, new).filter(|old| old.name != name) {
            let first = old.plugin.unwrap_or("the framework");
            let what = "the service handler of";
            self.errors.push(SetupError::Duplicate { what, name: message.name, first, second });
        }
        self
    }

    /// Registers a type of [rows](crate::ServiceCtx::rows).
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_app(|app| {
    /// fn post(cx: &mut ServiceCtx, board: &mut Board, notice: Notice) -> Result {
    ///     board.posted += 1;
    ///     cx.put_row(board.posted, &notice)
    /// }
    ///
    /// app.rows::<Notice>().serve(post);
    /// # });
    /// ```
    pub fn rows<R: Message>(&mut self) -> &mut Self {
        self.add_rows(&TypeInfo::of::<R>())
    }

    pub(crate) fn add_rows(&mut self, row: &TypeInfo) -> &mut Self {
        self.services().store_type(row, Role::Message);
        self.services.rows.insert(row.code);
        self
    }

    /// Adds a handler, and lets operators and the studio's website call it by name, with JSON and a key.
    pub fn service_command<S: Message + Default, M: Message, A: Answer>(
        &mut self,
        name: &'static str,
        handler: impl Handler<S, M, A>,
    ) -> &mut Self {
        if !self.yields(name) {
            self.add_endpoint::<S, M, A>(name, HandlerId::of(&handler));
        }
        self.serve(handler)
    }

    /// Lets a role below operator use a service command or a character command.
    pub fn open_to(&mut self, staff: Staff, name: &'static str) -> &mut Self {
        self.services.staff.insert(name, staff);
        self
    }

    /// Declares that a service command changes nothing. Its results are then stored for a minute instead of a week.
    pub fn read_only(&mut self, name: &'static str) -> &mut Self {
        self.services.reads.insert(name);
        self
    }

    /// For [`App::extend`]: the three methods above in one, so that they never apply to a command of the game.
    #[doc(hidden)]
    pub fn staff_command<S: Message + Default, M: Message, A: Answer>(
        &mut self,
        staff: Staff,
        name: &'static str,
        handler: impl Handler<S, M, A>,
    ) -> &mut Self {
        if !self.yields(name) {
            // Those that change something have an empty reply.
            self.open_to(staff, name).services.reads.extend((A::Reply::CODE != <()>::CODE).then_some(name));
        }
        self.service_command(name, handler)
    }

    pub(crate) fn built_in_command<S: Message + Default, M: Message, A: Answer>(
        &mut self,
        name: &'static str,
        is_read: bool,
        handler: impl Handler<S, M, A>,
    ) {
        self.services.reads.extend(is_read.then_some(name));
        self.add_endpoint::<S, M, A>(name, HandlerId::of(&handler)).services.built_in(handler);
    }

    /// A built-in command of an extension. Those for viewers must change nothing.
    pub(crate) fn added_command<S: Message + Default, M: Message, A: Answer>(
        &mut self,
        staff: Staff,
        name: &'static str,
        handler: impl Handler<S, M, A>,
    ) {
        if !self.yields(name) {
            self.open_to(staff, name).built_in_command(name, staff == Staff::Viewer, handler);
        }
    }

    fn add_endpoint<S: Message, M: Message, A: Answer>(&mut self, name: &'static str, handler: HandlerId) -> &mut Self {
        self.check_outside_name(name);
        let store = |_: &TypeInfo, bytes: &[u8]| match codec::decode::<M>(bytes, Source::Client) {
            Ok(request) => Ok(encode(&request)),
            Err(error) => Err(Error::Malformed(error.to_string())),
        };
        let (request, reply) = (TypeInfo::of::<M>(), TypeInfo::of::<A::Reply>());
        let to = Selector::of::<S, M>();
        self.services.endpoints.insert(name, Endpoint { to, handler, request, reply, store });
        self
    }

    /// Lets operators and the studio's website read from a character by name. For an offline character they get the
    /// result from when it left the world.
    pub fn character_query<R: Message>(
        &mut self,
        name: &'static str,
        query: impl Fn(&Ctx<'_>, Entity) -> Result<R> + Send + Sync + 'static,
    ) -> &mut Self {
        self.add_query(name, &TypeInfo::of::<R>(), move |ctx, who| query(ctx, who).map(|result| encode(&result)))
    }

    pub(crate) fn add_query(
        &mut self,
        name: &'static str,
        result: &TypeInfo,
        query: impl Fn(&Ctx<'_>, Entity) -> Result<Vec<u8>> + Send + Sync + 'static,
    ) -> &mut Self {
        self.check_outside_name(name);
        self.services().store_type(result, Role::Message);
        self.query_results.insert(name, result.clone());
        self.services.queries.insert(name, CharacterQuery { run: Box::new(query), result: result.clone() });
        self
    }

    /// Registers a type of event for the [event log](Ctx::emit).
    pub fn export<E: Message>(&mut self) -> &mut Self {
        self.add_export(&TypeInfo::of::<E>())
    }

    pub(crate) fn add_export(&mut self, event: &TypeInfo) -> &mut Self {
        self.services().store_type(event, Role::Message);
        self.services.exports.insert(event.code, event.clone());
        self
    }

    /// Sets how many events the event log keeps, which is a million by default.
    pub fn keep_events(&mut self, count: u64) -> &mut Self {
        self.services().services.events_kept = Some(count.max(1));
        self
    }

    /// Adds a background task, for work that needs I/O. It runs on its own thread, on one node of the world at a time,
    /// and moves when that node fails. It should call [`Task::ready`] once it works, and return when a method of
    /// [`Task`] says that it must stop. If it fails or panics, it is restarted after a pause.
    pub fn task(
        &mut self,
        name: &'static str,
        task: impl Fn(&Task<'_>) -> Result<(), Box<dyn StdError>> + Send + Sync + 'static,
    ) -> &mut Self {
        self.check_name(name);
        if self.services.tasks.iter().any(|(known, _)| known == name) {
            let (first, second) = ("one plugin", self.plugins.current());
            self.errors.push(SetupError::Duplicate { what: "task", name, first, second });
        }
        let body = move |host: &dyn TaskHost| task(&Task::new(host, name)).map_err(|error| error.to_string());
        self.services().services.tasks.push((name.to_owned(), Arc::new(body)));
        self
    }

    pub(super) fn has_outside_name(&self, name: &str) -> bool {
        let services = &self.services;
        services.endpoints.contains_key(name) || services.queries.contains_key(name) || self.commands.contains_key(name)
    }

    /// Commands and queries share their names, because an API key lists what it may call.
    pub(crate) fn check_outside_name(&mut self, name: &'static str) {
        self.check_name(name);
        if self.has_outside_name(name) {
            let first = self.commands.get(name).map_or("one plugin", |command| command.plugin);
            self.errors.push(SetupError::Duplicate { what: "command", name, first, second: self.plugins.current() });
        }
    }

    /// What services add to the content hash. Their types are among the stored ones.
    pub(super) fn services_hash(&self) -> Option<u64> {
        let catalogue = &self.services;
        let handlers = catalogue.handlers.iter().filter(|(_, handler)| handler.plugin.is_some());
        // Regions never send this message, so adding its handlers needs no upgrade.
        let handlers = handlers.filter(|(it, _)| it.message != CharacterChanged::CODE);
        let handlers =
            handlers.filter(|(it, _)| !self.unhashed.contains(&it.message) && !self.unhashed.contains(&it.service));
        let handlers = handlers.map(|(it, _)| mix(mix(it.service.into(), it.message.into()), it.is_returned.into()));
        let names = catalogue.endpoints.keys().chain(catalogue.queries.keys()).map(|name| hash(0, name.as_bytes()));
        (catalogue.groups > 0).then(|| handlers.chain(names).fold(catalogue.groups.into(), mix))
    }
}
