//! Registers routes, their filters, and admin commands.

use super::App;
use crate::route::{Call, Command, Filter, Handler, Route, typed};
use crate::schema::Types;
use crate::type_info::TypeInfo;
use crate::{Answer, Bytes, Ctx, Entity, Message, Result, SetupError, code_of};

impl App {
    /// Adds a route that players call, such as `shop.buy`. The handler gets the caller's character and the request, and
    /// returns the reply. It runs exactly once per call, and has no effect if it fails.
    ///
    /// If the handler needs an entity that is across a border, the call is rolled back, the caller is handed to that
    /// region, and the call runs there.
    ///
    /// To let a service reply, return [`forward`](crate::forward).
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_app(|app| {
    /// fn rest(ctx: &mut Ctx, who: Entity, _: ()) -> Result {
    ///     ctx.insert(who, Health { left: 100 })
    /// }
    ///
    /// app.route("inn.rest", rest);
    /// # });
    /// ```
    pub fn route<Request: Message, Reply: Answer>(
        &mut self,
        name: &'static str,
        handler: impl Fn(&mut Ctx<'_>, Entity, Request) -> Result<Reply> + Send + Sync + 'static,
    ) -> &mut Self {
        self.add_route(name, [TypeInfo::of::<Request>(), TypeInfo::of::<Reply::Reply>()], false, typed(handler))
    }

    /// Adds a route without a reply. It is as reliable as any other, but generated clients do not wait for it.
    pub fn notify<Request: Message>(
        &mut self,
        name: &'static str,
        handler: impl Fn(&mut Ctx<'_>, Entity, Request) -> Result + Send + Sync + 'static,
    ) -> &mut Self {
        self.add_route(name, [TypeInfo::of::<Request>(), TypeInfo::of::<()>()], true, typed(handler))
    }

    /// For Marchland's own plugins: gives a released route without a reply a larger request, under another name.
    /// `prepare` returns the old request. The old route then runs with its filters, so a game's checks still apply.
    #[doc(hidden)]
    pub fn route_variant<New: Message, Old: Message>(
        &mut self,
        name: &'static str,
        old: &'static str,
        prepare: fn(&mut Ctx<'_>, Entity, New) -> Result<Old>,
    ) -> &mut Self {
        if !self.yields(name) {
            self.add_route(name, [TypeInfo::of::<New>(), TypeInfo::of::<()>()], false, typed(prepare));
            self.routes.entry(code_of(name)).and_modify(|route| route.variant_of = Some(code_of(old)));
        }
        self
    }

    pub(crate) fn add_route(
        &mut self,
        name: &'static str,
        [request, reply]: [TypeInfo; 2],
        notify: bool,
        handler: Handler,
    ) -> &mut Self {
        // No route can be below another, so an extension's `groups.pending` also yields to a game's `groups`.
        let is_below_a_route =
            || name.match_indices('.').any(|(end, _)| self.routes.contains_key(&code_of(&name[..end])));
        if self.yields(name) || self.extensions.has_begun && is_below_a_route() {
            return self;
        }
        self.check_name(name);
        let plugin = self.plugins.current();
        let route = Route {
            name,
            request,
            reply,
            notify,
            handler,
            variant_of: None,
            filters: Vec::new(),
            shape: Bytes::new(),
            types: Types::default(),
            plugin,
        };
        if let Some(other) = self.routes.insert(code_of(name), route) {
            self.errors.push(if other.name == name {
                SetupError::Duplicate { what: "route", name, first: other.plugin, second: plugin }
            } else {
                SetupError::SameCode { first: other.name, second: name }
            });
        }
        self
    }

    /// Runs a filter before each route that matches `pattern`: a route's name, a prefix such as `chat.*`, or `*`. It is
    /// part of the route's transaction, so it refuses the call by failing.
    pub fn before(
        &mut self,
        pattern: &'static str,
        filter: impl Fn(&mut Ctx<'_>, Entity, &Call<'_>) -> Result + Send + Sync + 'static,
    ) -> &mut Self {
        self.filters.push(Filter { is_before: true, is_limit: false, run: Box::new(filter), pattern });
        self
    }

    /// Like [`App::before`], but the filter's writes stay if the rules fail on the call.
    pub(crate) fn limit(
        &mut self,
        pattern: &'static str,
        filter: impl Fn(&mut Ctx<'_>, Entity, &Call<'_>) -> Result + Send + Sync + 'static,
    ) -> &mut Self {
        self.filters.push(Filter { is_before: true, is_limit: true, run: Box::new(filter), pattern });
        self
    }

    /// Like [`App::before`], but runs after the route has succeeded. If it fails, the route is rolled back too.
    pub fn after(
        &mut self,
        pattern: &'static str,
        filter: impl Fn(&mut Ctx<'_>, Entity, &Call<'_>) -> Result + Send + Sync + 'static,
    ) -> &mut Self {
        self.filters.push(Filter { is_before: false, is_limit: false, run: Box::new(filter), pattern });
        self
    }

    /// Adds a command that an operator runs with `marchland admin call NAME JSON`, in every region or in one.
    pub fn command<Request: Message, Reply: Message>(
        &mut self,
        name: &'static str,
        handler: impl Fn(&mut Ctx<'_>, Request) -> Result<Reply> + Send + Sync + 'static,
    ) -> &mut Self {
        let types = [TypeInfo::of::<Request>(), TypeInfo::of::<Reply>()];
        self.add_command(name, types, false, typed(move |ctx, _, request| handler(ctx, request)))
    }

    /// Adds a command that an operator runs on an online character: `marchland admin call NAME JSON --character Ada`.
    /// In a game with services, `admin service call` and the studio's website can also run it for an offline one.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_app(|app| {
    /// // marchland admin call heal --character Ada
    /// app.character_command("heal", |ctx, who, _: ()| ctx.insert(who, Health { left: 100 }));
    /// # });
    /// ```
    pub fn character_command<Request: Message, Reply: Message>(
        &mut self,
        name: &'static str,
        handler: impl Fn(&mut Ctx<'_>, Entity, Request) -> Result<Reply> + Send + Sync + 'static,
    ) -> &mut Self {
        self.add_command(name, [TypeInfo::of::<Request>(), TypeInfo::of::<Reply>()], true, typed(handler))
    }

    pub(crate) fn add_command(
        &mut self,
        name: &'static str,
        [request, reply]: [TypeInfo; 2],
        for_character: bool,
        handler: Handler,
    ) -> &mut Self {
        self.check_outside_name(name);
        self.commands.insert(name, Command { request, reply, for_character, handler, plugin: self.plugins.current() });
        self
    }

    pub(crate) fn check_name(&mut self, name: &'static str) {
        let is_word = |word: &str| {
            word.starts_with(|first: char| first.is_ascii_lowercase())
                && word.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_'))
        };
        if !name.split('.').all(is_word) {
            self.errors.push(SetupError::BadName(name));
        }
    }
}
