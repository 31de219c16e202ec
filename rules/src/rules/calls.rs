//! Runs the calls of players and operators.

use std::borrow::Cow;
use std::sync::PoisonError;

use bytes::Bytes;
use marchland_region_core::{Action, Code, GroupId, HYSTERESIS_M, Lane, RESTORE_COMMAND, Refusal};
use marchland_types::grid::Plot;
use serde::Deserialize;
use serde_json::{Value as Json, json};

use super::Rules;
use crate::data::Stored;
use crate::delivery::kept;
use crate::explanations::for_operator;
use crate::goods::LineClass;
use crate::limits::MESSAGE_MAX_BYTES;
use crate::route::{Call, Command, Route};
use crate::schema::Origin;
use crate::schema::calls::split_shape;
use crate::{App, Change, CharacterId, Ctx, Entity, Error, Message, Result, Vec2};

/// How often one call may move its character. A second move helps when the other entity crossed at the same time. A
/// call that needs entities in two regions would otherwise move forever.
const MOVES_MAX: u32 = 2;

/// How often a character was handed to another region for the command with this number.
#[derive(Message)]
#[message(name = "MarchlandMoves")]
pub(super) struct Moves {
    seq: u64,
    count: u32,
    /// The ghost that the call needed.
    ghost: Option<Entity>,
}

/// What has become of a call that was not refused.
pub(super) enum Outcome {
    Replied(Bytes),
    /// A service will reply.
    Forwarded,
    /// It must run in another region. If its character cannot be handed over, `refusal` is the reason.
    Moves {
        to: GroupId,
        refusal: Bytes,
    },
    /// It must run again once this region holds these plots. It may be waiting for an occupant too.
    Waits(Vec<Plot>),
}

/// The body of an admin command.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Order {
    command: Option<String>,
    character: Option<String>,
    #[serde(default)]
    arguments: Json,
}

fn refusal(code: Code, text: impl ToString) -> Refusal {
    let text = text.to_string();
    Refusal { code, body: Bytes::copy_from_slice(&text.as_bytes()[..text.floor_char_boundary(MESSAGE_MAX_BYTES)]) }
}

fn outdated() -> Refusal {
    refusal(Code::Outdated, "this needs an update of the game")
}

impl From<Error> for Refusal {
    fn from(error: Error) -> Self {
        match error {
            Error::Refused(Cow::Borrowed(reason)) if reason.len() <= MESSAGE_MAX_BYTES => Self::because(reason),
            Error::Malformed(_) => refusal(Code::Malformed, error),
            Error::Elsewhere => refusal(Code::Unavailable, error),
            Error::NotRegistered { .. }
            | Error::OtherHandler { .. }
            | Error::Misused(_)
            | Error::Script(_)
            | Error::Layer(_)
            | Error::TooFar { .. } => refusal(Code::Internal, error),
            _ => refusal(Code::Refused, error),
        }
    }
}

fn checked_reply(reply: Vec<u8>) -> Result<Bytes> {
    Error::check_limit(reply.len(), MESSAGE_MAX_BYTES, || "the bytes of the reply".into()).map(|()| reply.into())
}

/// How often the running call has moved its character.
fn move_count(ctx: &Ctx<'_>, who: Entity) -> u32 {
    let moves = ctx.raw.get::<Stored<Moves>>(who).filter(|moves| ctx.call_seq(who) == Some(moves.0.seq));
    moves.map_or(0, |moves| moves.0.count)
}

/// Asks the engine to run the current call again in another region. If that is possible, it returns the new count.
fn request_move(ctx: &mut Ctx<'_>, who: Entity, to: GroupId, ghost: Option<Entity>) -> Option<(GroupId, Moves)> {
    let moves = Moves { seq: ctx.call_seq(who)?, count: move_count(ctx, who) + 1, ghost };
    (moves.count <= MOVES_MAX && ctx.raw.retry_in(who, to)).then_some((to, moves))
}

fn move_to_ghost(ctx: &mut Ctx<'_>, who: Entity, ghost: Entity) -> Option<(GroupId, Moves)> {
    let to = ctx.raw.ghost_of(ghost)?;
    let ghost = ctx.in_force(Change::BoundedQueries).then_some(ghost);
    request_move(ctx, who, to, ghost)
}

/// Moving is better than a loan when players on both sides build on the same land. It is done only if one region has
/// all the plots, and if the character could stay there, so that its searches see as far as they do here.
fn move_to_land(ctx: &mut Ctx<'_>, who: Entity, plots: &[Plot]) -> Option<(GroupId, Moves)> {
    let home = ctx.raw.home_of(*plots.first()?)?;
    let is_only_there = plots.iter().all(|plot| !ctx.raw.holds(*plot) && ctx.raw.home_of(*plot) == Some(home));
    let area = ctx.raw.map().1.iter().find(|neighbour| neighbour.group == home.0)?;
    let at = ctx.position(who).ok()?;
    let outside_m = (Vec2::new(area.min_x, area.min_z) - at).max(at - Vec2::new(area.max_x, area.max_z)).max_element();
    if !is_only_there || outside_m >= HYSTERESIS_M || move_count(ctx, who) > 0 || ctx.resumed_call.is_some() {
        return None;
    }
    request_move(ctx, who, home, None)
}

impl Rules {
    /// What a player is told of an error. Tests get all of its details.
    pub(crate) fn for_player(&self, error: Error, behaviour: u32) -> Error {
        let error = if Change::PlainRefusals.is_in(behaviour) { crate::data::without_amount_max(error) } else { error };
        if self.hides_details(behaviour) { error.without_details() } else { error }
    }

    pub(crate) fn hides_details(&self, behaviour: u32) -> bool {
        Change::PrivateErrors.is_in(behaviour) && !self.is_under_test
    }

    /// Returns the request, unless the client means another call by it.
    pub(super) fn check_shape<'a>(
        &self,
        ctx: &Ctx<'_>,
        route: &Route,
        action: Action<'a>,
    ) -> Result<&'a [u8], Refusal> {
        if !ctx.in_force(Change::CallShapes) {
            return Ok(action.body);
        }
        let (shape, request) = split_shape(action.body);
        let is_understood = match shape {
            [] => !self.inherited.changed_routes.contains(&action.code),
            _ => shape == route.shape || route.takes(shape) && !self.inherited.misreads_reply(action.code, shape),
        };
        if is_understood { Ok(request) } else { Err(outdated()) }
    }

    /// A call as a client of these rules sends it.
    pub(crate) fn with_shape(&self, code: u32, request: &[u8]) -> Bytes {
        [self.app.routes.get(&code).map_or(&[][..], |route| &route.shape), request].concat().into()
    }

    pub(super) fn route_of(&self, action: Action<'_>, behaviour: u32) -> Result<&Route, Refusal> {
        self.find_route(action.code, behaviour).ok_or_else(|| {
            let has_changed =
                Change::CallShapes.is_in(behaviour) && self.inherited.changed_routes.contains(&action.code);
            if has_changed { outdated() } else { Refusal::unknown_action() }
        })
    }

    /// Answers the engine's running command, or arranges for a later answer.
    pub(super) fn take_call(
        &self,
        ctx: &mut Ctx<'_>,
        who: Entity,
        route: &Route,
        action: Action<'_>,
    ) -> Result<Bytes, Refusal> {
        let request = self.check_shape(ctx, route, action)?;
        if ctx.has_waiting_calls(who) {
            return ctx.queue_call(who, action).map(|()| Bytes::new());
        }
        ctx.admit_call(who)?;
        match ctx.in_lane(Lane::Calls, |ctx| self.call_route(ctx, who, route, request))? {
            Outcome::Replied(body) | Outcome::Moves { refusal: body, .. } => return Ok(body),
            Outcome::Forwarded => ctx.raw.defer_reply(),
            Outcome::Waits(plots) => {
                ctx.queue_call(who, action)?;
                ctx.await_plots(who, plots);
            }
        }
        Ok(Bytes::new())
    }

    pub(super) fn call_route(
        &self,
        ctx: &mut Ctx<'_>,
        who: Entity,
        route: &Route,
        request: &[u8],
    ) -> Result<Outcome, Refusal> {
        ctx.route = Some(route.name);
        if let Some(Stored(moves)) = ctx.raw.get::<Stored<Moves>>(who)
            && ctx.call_seq(who) == Some(moves.seq)
        {
            ctx.moved_for = moves.ghost;
        }
        let timing = ctx.raw.begin_timing();
        let first_line = ctx.moves.line_count();
        let run = |ctx: &mut Ctx<'_>| {
            let old = route.variant_of.and_then(|code| self.app.routes.get(&code));
            let prepared = old.map(|_| (route.handler)(ctx, who, request)).transpose()?;
            let request = prepared.as_deref().unwrap_or(request);
            let route = old.unwrap_or(route);
            let filter = |ctx: &mut Ctx<'_>, call: &Call<'_>, is_before: bool| {
                let filters = route.filters.iter().map(|at| &self.app.filters[*at]);
                filters.filter(|it| it.is_before == is_before).try_for_each(|it| (it.run)(ctx, who, call))
            };
            let mut call = Call { route, request, reply: None };
            filter(ctx, &call, true)?;
            let reply = (route.handler)(ctx, who, request)?;
            call.reply = (!ctx.is_forwarded).then_some(reply);
            filter(ctx, &call, false)?;
            ctx.attach_refunds(who, first_line)?;
            // A handler that ignored a ghost's error would otherwise give another result near a border.
            if let Some(ghost) = ctx.needed.get()
                && (ctx.has_found_occupant(ghost) || move_to_ghost(ctx, who, ghost).is_some())
            {
                return Err(Error::Remote(ghost));
            }
            checked_reply(call.reply.unwrap_or_default())
        };
        // A resumed call runs within the tick, where a panic would halt the region.
        let is_resumed = ctx.resumed_call.is_some();
        let result = if is_resumed { ctx.attempt_guarded(who, run) } else { ctx.attempt_as(Some(who), run) };
        ctx.raw.end_timing(route.name, timing);
        ctx.route = None;
        ctx.moved_for = None;
        let error = match result {
            Ok(_) if ctx.is_forwarded => return Ok(Outcome::Forwarded),
            Ok(reply) => return Ok(Outcome::Replied(reply)),
            Err(error) => error,
        };
        let plots = ctx.take_wanted_plots();
        let moved = match ctx.needed.get() {
            Some(ghost) => move_to_ghost(ctx, who, ghost),
            None => move_to_land(ctx, who, &plots),
        };
        if let Some((to, moves)) = moved {
            ctx.raw.set(who, Stored(moves));
            return Ok(Outcome::Moves { to, refusal: Refusal::from(self.for_player(error, ctx.behaviour())).body });
        }
        // The character cannot go to the occupant, so that must come here.
        if ctx.needed.get().is_some_and(|ghost| ctx.has_found_occupant(ghost)) {
            return Ok(Outcome::Waits(ctx.invite_occupants()));
        }
        if error == Error::Elsewhere {
            return Ok(Outcome::Waits(plots));
        }
        self.log.route_failure(route.name, Some(who), &error, ctx.now());
        if is_resumed && error == Error::Panicked {
            return Err(refusal(Code::Internal, ""));
        }
        Err(self.for_player(error, ctx.behaviour()).into())
    }

    /// Runs a route's rate limits again, because the failure of the call has undone their count.
    pub(super) fn count_failed_call(&self, ctx: &mut Ctx<'_>, who: Entity, route: &Route, request: &[u8]) {
        let route = route.variant_of.and_then(|code| self.app.routes.get(&code)).unwrap_or(route);
        let call = Call { route, request, reply: None };
        for limit in route.filters.iter().map(|at| &self.app.filters[*at]).filter(|filter| filter.is_limit) {
            // A limit that refuses has counted enough calls.
            let _ = ctx.attempt_as(Some(who), |ctx| (limit.run)(ctx, who, &call));
        }
    }

    pub(super) fn call_command(&self, ctx: &mut Ctx<'_>, body: &[u8], operator: &str) -> Result<Bytes, Refusal> {
        if let Some(code) = &*self.test_code.lock().unwrap_or_else(PoisonError::into_inner) {
            return Ok(ctx.attempt(|ctx| code(ctx)).map(|()| Bytes::new())?);
        }
        let mut order: Order = serde_json::from_slice(body).map_err(|error| refusal(Code::Malformed, error))?;
        crate::schema::json::make_integers(&mut order.arguments);
        let Some(name) = order.command else { return Ok(self.list_commands(ctx.behaviour()).to_string().into()) };
        let found = if name == RESTORE_COMMAND { None } else { self.find_command(ctx, &name) };
        let Some((_, command)) = found else {
            let known: Vec<_> = self.app.own_commands().map(|(name, _)| *name).collect();
            let known = if known.is_empty() { "no commands".to_owned() } else { known.join(", ") };
            return Err(refusal(Code::UnknownAction, format!("unknown command {name:?}; the game has {known}")));
        };
        let request = encode_arguments(command, &order.arguments, Origin::of_caller(ctx.behaviour()))?;
        let who = match (command.for_character, order.character) {
            (true, Some(character)) => Some(find_character(ctx, &character)?),
            (false, None) => None,
            (true, None) => return Err(refusal(Code::Malformed, format!("{name} needs a character"))),
            (false, Some(_)) => return Err(refusal(Code::Malformed, format!("{name} does not take a character"))),
        };
        let reply = ctx.attempt_as(who, |ctx| {
            let reply = checked_reply(ctx.with_ledger_class(LineClass::Grant, |ctx| {
                (command.handler)(ctx, who.unwrap_or_default(), &request)
            })?)?;
            let reply = command.reply.types().to_json(command.reply.name, &reply);
            reply.map_err(|error| Error::Malformed(error.to_string()))
        });
        // The operator's client repeats a command that is refused as unavailable.
        ctx.borrow_for_slow_retry();
        let reply = reply.map_err(|error| match for_operator(&error) {
            Some(text) => refusal(Refusal::from(error).code, text),
            None => error.into(),
        })?;
        tracing::info!(target: "marchland_rules", operator, "ran admin command {name}");
        Ok(reply.to_string().into())
    }

    /// Runs a character command that came through the character's home. The outer error means that these rules have no
    /// command that fits it.
    pub(crate) fn call_queued(
        &self,
        ctx: &mut Ctx<'_>,
        who: Entity,
        name: &str,
        json: &[u8],
    ) -> Result<Result<Bytes>, Refusal> {
        let Some((name, command)) = self.find_command(ctx, name).filter(|(_, it)| it.for_character) else {
            return Err(refusal(Code::UnknownAction, format!("the character's region has no command {name:?}")));
        };
        let request = encode_arguments(command, &serde_json::from_slice(json).unwrap_or_default(), Origin::Stored)?;
        let reply = ctx.attempt_guarded(who, |ctx| {
            checked_reply(ctx.with_ledger_class(LineClass::Grant, |ctx| (command.handler)(ctx, who, &request))?)
        });
        if let Err(error) = &reply {
            self.log.route_failure(name, Some(who), error, ctx.now());
        }
        Ok(reply)
    }

    /// The arguments of such a command, as the code and the stored form of its request.
    pub(crate) fn stored_arguments(&self, name: &str, json: &[u8]) -> Option<(u32, Bytes)> {
        let command = self.app.commands.get(name)?;
        let request = encode_arguments(command, &serde_json::from_slice(json).ok()?, Origin::Stored).ok()?;
        let version = [crate::wire::VERSIONED, command.request.version];
        Some((crate::code_of(command.request.name), [&version[..], &request].concat().into()))
    }

    /// A command that this world's behaviour has, with its name.
    fn find_command(&self, ctx: &Ctx<'_>, name: &str) -> Option<(&'static str, &Command)> {
        if self.app.extensions.needed(crate::code_of(name), ctx.behaviour()).is_some() {
            return None;
        }
        self.app.commands.get_key_value(name).map(|(name, command)| (*name, command))
    }

    /// A route that this behaviour has.
    pub(crate) fn find_route(&self, code: u32, behaviour: u32) -> Option<&Route> {
        if self.app.extensions.needed(code, behaviour).is_some() {
            return None;
        }
        self.app.routes.get(&code)
    }

    fn list_commands(&self, behaviour: u32) -> Json {
        let describe = |(name, command): (&&str, &Command)| {
            let arguments = command.request.field_types();
            let request = command.request.describe_json(Origin::of_caller(behaviour));
            json!({ "name": name, "character": command.for_character, "arguments": arguments, "request": request })
        };
        self.app.own_commands().map(describe).collect()
    }
}

fn encode_arguments(command: &Command, arguments: &Json, origin: Origin) -> Result<Vec<u8>, Refusal> {
    let request = command.request.types().encode_json_from(origin, command.request.name, arguments);
    request.map_err(|error| refusal(Code::Malformed, format!("invalid arguments: {error}")))
}

/// By name, or else by id.
fn find_character(ctx: &Ctx<'_>, wanted: &str) -> Result<Entity, Refusal> {
    let mut characters = ctx.raw.entities().map(|view| view.identity).filter(|identity| identity.character.is_some());
    let named = characters.find(|identity| *identity.name == *wanted).map(|identity| identity.entity);
    let found = named.or_else(|| ctx.raw.entity_of(CharacterId(wanted.parse().ok()?)));
    found.ok_or_else(|| refusal(Code::NotAdmitted, format!("character {wanted:?} is not in this region")))
}

impl App {
    pub(super) fn own_commands(&self) -> impl Iterator<Item = (&&'static str, &Command)> {
        let is_added = |name| self.extensions.codes.contains_key(&crate::code_of(name));
        let all = self.commands.iter();
        all.filter(move |(name, _)| !name.starts_with(kept::PREFIX) && **name != RESTORE_COMMAND && !is_added(**name))
    }
}
