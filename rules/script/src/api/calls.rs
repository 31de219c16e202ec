//! Routes, commands and filters. A handler's parameters are its request, and its declared result is its reply.

use std::sync::Arc;
use std::time::Duration;

use marchland::dynamic::{CallKind, Encoded, TypeInfo};
use marchland::filters::rate_limit;
use marchland::references::suggest;
use marchland::wire::{Input, Source};
use marchland::{Bytes, Call, Ctx, Entity, Forward, Staff};
use marchland_gdscript::{FunctionInfo, Kind, Plain, Value, Variable};

use super::convert::{MessageClass, NULL, Name};
use super::cost::OBJECT_STEPS;
use super::messages::Passed;
use super::{Argument, Function};
use crate::game::{Class, Role};
use crate::handler::{Handler, signatures};
use crate::layout::{Field, Layout};
use crate::mistake::Mistake;
use crate::names::{keep, pascal_case};
use crate::run::{Env, Failure, Outcome, Scope, misuse};

signatures! {
    OnCall: "func(ctx: Ctx, who: Entity, …)";
    OnCommand: "func(ctx: Ctx, …)";
    Filter: "func(ctx: Ctx, who: Entity, call: RouteCall)";
    Query: "func(ctx: Ctx, who: Entity) -> YourClass";
}

/// How a handler's result becomes its reply.
#[derive(Clone)]
pub(super) struct Reply {
    pub(super) class: Arc<Class>,
    may_forward: bool,
}

fn is_empty(class: &Class) -> bool {
    class.layout.class.is_none() && class.layout.fields.is_empty()
}

/// Clients leave out zeros, so another default would replace a zero that they mean.
pub(super) fn check_request(class: &Class) -> Outcome<()> {
    class.layout.field_with_other_default().map_or(Ok(()), |field| {
        misuse(format!("`{field}` is in a request, so it cannot have an initial value; clients do not send zeros"))
    })
}

impl<'e> Env<'e, '_, '_> {
    fn function_of(&mut self, handler: &Handler) -> FunctionInfo<'e> {
        self.values.function(handler.callable()).expect("a handler is a function")
    }

    /// The declared result, which must extend `Message`.
    pub(super) fn result_class(&mut self, handler: &Handler) -> Outcome<Arc<Class>> {
        let function = self.function_of(handler);
        let class = if let Plain::Class(class) = function.returns.base { self.host.game.class(class) } else { None };
        let mistake = Mistake::new(function.path, function.line, "this function must declare its result");
        Ok(class.cloned().ok_or(mistake.remedy("write `-> YourClass`, with a class that extends `Message`"))?)
    }

    /// A type that no script declares, with a field for each variable.
    fn synthetic(&mut self, name: &str, variables: &[Variable<'_>]) -> Outcome<Arc<Class>> {
        let mut layouts = std::mem::take(&mut self.setup()?.layouts);
        let fields = (1..).zip(variables).map(|(number, variable)| {
            let name = Some(variable.name.trim_start_matches('_')).filter(|it| !it.is_empty()).unwrap_or(variable.name);
            Ok(Field::new(name, number, layouts.form_of(self, variable)?, variable.ty))
        });
        let fields = fields.collect::<Result<Vec<_>, Mistake>>();
        self.setup()?.layouts = layouts;
        let (name, path) = match variables.first() {
            Some(first) => (keep(name), keep(&format!("{name} ({}:{})", first.path, first.line))),
            None => ("Empty", "Empty"),
        };
        let class = self.host.game.new_class(Layout::new(name, path, fields?).into(), Role::Message);
        self.setup()?.registered.calls.insert(class.ty.code, class.clone());
        Ok(class)
    }

    fn request_of(&mut self, name: &str, parameters: &[Variable<'_>]) -> Outcome<Arc<Class>> {
        if let Some(optional) = parameters.iter().find(|it| it.has_value) {
            let problem =
                format!("`{}` cannot have a default, because a client that omits it sends zero", optional.name);
            return Err(Mistake::new(optional.path, optional.line, problem).into());
        }
        let class = match parameters {
            [only] if let Some(class) = self.class_of(only) => class,
            _ => self.synthetic(&format!("{}Request", pascal_case(name)), parameters)?,
        };
        check_request(&class).map(|()| class)
    }

    /// `name` is that of a call, whose reply can be a plain value. `forwarded` is the reply behind a `Forward`.
    pub(super) fn reply_of(
        &mut self,
        handler: &Handler,
        name: Option<&str>,
        forwarded: Option<Arc<Class>>,
    ) -> Outcome<Reply> {
        let function = self.function_of(handler);
        let FunctionInfo { returns: ty, path, line, .. } = function;
        if ty.base == Plain::Any
            && let Some(line) = self.values.program.line_of_result(&function)
        {
            let mistake = Mistake::new(path, line, "a handler that replies must declare its result");
            return Err(mistake.remedy("write its type after the parameters, as in `-> int`").into());
        }
        let may_forward = self.host.game.api.class("Forward").is_some_and(|it| ty.base == Plain::Class(it));
        let value = Variable {
            name: "value",
            ty,
            has_value: false,
            has_getter: false,
            has_setter: false,
            is_exported: false,
            path,
            line,
            doc: "",
        };
        let class = match (forwarded, name) {
            (Some(class), _) if may_forward => class,
            (Some(_), _) => return misuse("`reply` is only for a handler that returns a `Forward`"),
            _ if may_forward || matches!(ty.base, Plain::Any | Plain::Of(Kind::Nil)) => self.synthetic("", &[])?,
            (None, Some(name)) if self.class_of(&value).is_none() => {
                self.synthetic(&format!("{}Reply", pascal_case(name)), &[value])?
            }
            (None, _) => self.result_class(handler)?,
        };
        Ok(Reply { class, may_forward })
    }

    /// The arguments for a handler.
    pub(super) fn read_request(&mut self, class: &Class, plain: &[u8]) -> Outcome<Vec<Value>> {
        let input = Input::new(plain, Source::Client);
        self.through_setters(|e| match class.layout.class {
            Some(_) => Ok(vec![e.read_object(&class.layout, input)?]),
            None => Ok(e.read_fields(&class.layout, input)?.into_vec()),
        })
    }

    pub(super) fn answer(&mut self, Reply { class, may_forward }: &Reply, result: Value) -> Outcome<Forward<Encoded>> {
        if *may_forward && result != Value::Null {
            let Passed { call, reply } = Passed::take(self, result)?;
            return match reply.filter(|reply| reply.code != class.ty.code) {
                Some(reply) => {
                    misuse(format!("the reply is a {0}; pass {0} as `reply` where you register this", reply.name))
                }
                None => Ok(call),
            };
        }
        let mut stored = Vec::new();
        match class.layout.class {
            Some(_) => stored = self.encode(&class.layout, result)?,
            None if !is_empty(class) => self.write_fields(&class.layout, &[result], &mut stored)?,
            None if result == Value::Null => {}
            None => return misuse("a handler that replies must declare its result, as in `-> int`"),
        }
        Ok(Forward::reply_encoded(&Encoded::new(&class.ty, stored)))
    }

    fn add_call(&mut self, kind: CallKind, name: Name, handler: Handler, reply: Option<Arc<Class>>) -> Outcome<()> {
        let has_caller = !matches!(kind, CallKind::Command);
        let parameters = self.function_of(&handler).parameters;
        let request = self.request_of(name, &parameters[1 + usize::from(has_caller)..])?;
        let reply = self.reply_of(&handler, Some(name), reply)?;
        if reply.may_forward && !matches!(kind, CallKind::Route) {
            return misuse("only a route can return a `Forward`; use `ctx.dispatch` here");
        }
        if matches!(kind, CallKind::Notify) && !is_empty(&reply.class) {
            return misuse("the handler of `notify` cannot reply; use `route`");
        }
        let types = [request.ty.clone(), reply.class.ty.clone()];
        let is_command = matches!(kind, CallKind::Command | CallKind::CharacterCommand);
        let handler = if is_command { handler.logged() } else { handler };
        self.add(handler, |app, handler| {
            app.call_encoded(kind, name, types, move |ctx, who, plain| {
                handler.run(Scope::Region(ctx), |e| {
                    let mut arguments = e.read_request(&request, plain)?;
                    if has_caller {
                        arguments.insert(0, super::Answer::give(who, e)?);
                    }
                    let result = handler.call_in(e, arguments)?;
                    e.answer(&reply, result)
                })
            })
        })
    }

    /// The request of a test or a bot: null, an object, or a dictionary with the fields.
    pub(super) fn write_request(&mut self, ty: &TypeInfo, request: Value) -> Outcome<Vec<u8>> {
        if request == Value::Null {
            return Ok(Vec::new());
        }
        let class = self.call_class(ty.code, ty.name)?;
        let Value::Dictionary(_) = request else {
            return match class.layout.class {
                Some(_) => Ok(Encoded::new(ty, self.encode(&class.layout, request)?).plain().into()),
                None => self.expected("a dictionary with the handler's parameters", request),
            };
        };
        let fields = &class.layout.fields;
        let mut out = Vec::new();
        for [name, value] in self.values.entries(request)? {
            let name = String::take(self, name)?;
            let Some(field) = fields.iter().find(|field| field.name == name) else {
                let hint = suggest(&name, fields.iter().map(|field| field.name.as_str()));
                return misuse(format!("{} has no field `{name}`{hint}", ty.name));
            };
            self.write_field(field, false, value, &mut out).map_err(|failure| failure.about(&format!("`{name}`")))?;
        }
        Ok(out)
    }

    fn call_class(&self, code: u32, name: &str) -> Outcome<Arc<Class>> {
        let class = self.host.game.class_with_code(code).cloned();
        class.ok_or_else(|| Failure::Misuse(format!("these scripts have no class {name}")))
    }

    /// A reply as its handler has returned it.
    pub(super) fn read_reply(&mut self, ty: &TypeInfo, plain: &[u8]) -> Outcome<Value> {
        if ty.code == TypeInfo::of::<()>().code {
            return Ok(Value::Null);
        }
        let class = self.call_class(ty.code, ty.name)?;
        match class.layout.class {
            Some(_) => self.decode_plain(&class.layout, plain),
            None => Ok(self.read_fields(&class.layout, Input::new(plain, Source::Other))?[0]),
        }
    }

    /// The types of a route's request and reply.
    pub(super) fn route_types(&mut self, route: &str) -> Outcome<[TypeInfo; 2]> {
        let rules = self.rules()?;
        rules.route_types(route).map(|types| types.map(Clone::clone)).ok_or_else(|| {
            let hint = suggest(route, rules.client_schema().routes.iter().map(|it| it.name.as_str()));
            Failure::Misuse(format!("there is no route `{route}`{hint}"))
        })
    }
}

#[derive(Clone)]
struct RouteCall {
    route: &'static str,
    request: (TypeInfo, Bytes),
    reply: Option<(TypeInfo, Bytes)>,
}

super::convert::answers! {
    RouteCall: "RouteCall", |e, it| e.hold("RouteCall", it);
}

fn filter(handler: Handler) -> impl Fn(&mut Ctx<'_>, Entity, &Call<'_>) -> marchland::Result + Send + Sync {
    move |ctx, who, call| {
        let own = |(ty, bytes): (&TypeInfo, &[u8])| (ty.clone(), Bytes::copy_from_slice(bytes));
        let request = own(call.encoded_request());
        let reply = call.encoded_reply().map(own);
        handler.call(Scope::Region(ctx), (who, RouteCall { route: call.route(), request, reply }))
    }
}

pub(super) const APP: &[Function] = functions! {
    /// Adds a route that players call, such as `shop.buy`. The handler's further parameters are the request, and its
    /// result is the reply. If it returns a `Forward`, `reply` is the class with which the receiver answers.
    fn route(e, name: Name, handler: OnCall, reply: Option<MessageClass> = NULL) {
        e.add_call(CallKind::Route, name, handler.0, reply)?;
    }
    /// Adds a route without a reply.
    fn notify(e, name: Name, handler: OnCall) { e.add_call(CallKind::Notify, name, handler.0, None)?; }
    /// Runs before each route that matches a pattern: a name, a prefix such as `chat.*`, or `*`. It can refuse the
    /// call.
    fn before(e, pattern: Name, hook: Filter) { e.add(hook.0, |app, it| app.before(pattern, filter(it)))?; }
    /// Like `before`, but runs after the route has succeeded.
    fn after(e, pattern: Name, hook: Filter) { e.add(hook.0, |app, it| app.after(pattern, filter(it)))?; }
    /// Makes a player wait between calls of the routes that match a pattern.
    fn cooldown(e, pattern: Name, seconds: Duration) { e.app()?.plugin(rate_limit(pattern, 1, seconds)); }
    /// Allows a player so many calls in a period.
    fn rate_limit(e, pattern: Name, calls: u32, seconds: Duration) {
        if calls == 0 {
            return misuse("a rate limit must allow at least one call");
        }
        e.app()?.plugin(rate_limit(pattern, calls, seconds));
    }
    /// Adds a command that an operator runs in every region, with `marchland admin call NAME JSON`.
    fn command(e, name: Name, handler: OnCommand) { e.add_call(CallKind::Command, name, handler.0, None)?; }
    /// Adds a command that an operator or the studio's website runs on a character.
    fn character_command(e, name: Name, handler: OnCall) {
        e.add_call(CallKind::CharacterCommand, name, handler.0, None)?;
    }
    /// Lets operators and the studio's website read from a character.
    fn character_query(e, name: Name, query: Query) {
        let reply = e.reply_of(&query.0, Some(name), None)?;
        e.add(query.0.logged(), |app, query| app.query_encoded(name, &reply.class.ty.clone(), move |ctx, who| {
            query.run(Scope::View(ctx), |e| {
                let result = query.call_in(e, (who,))?;
                let layout = &reply.class.layout;
                let mut plain = Vec::new();
                match layout.class {
                    Some(_) => plain = Encoded::take(e, result)?.plain().into(),
                    None => e.write_fields(layout, &[result], &mut plain)?,
                }
                Ok(plain)
            })
        }))?;
    }
    /// Lets a role below operator use a service command or a character command.
    fn open_to(e, staff: Staff, name: Name) { e.app()?.open_to(staff, name); }
};

pub(super) const CALL: &[Function] = functions! {
    /// The route's name.
    fn route(e) -> &str { e.held::<RouteCall>(e.this, "RouteCall")?.route }
    /// The arguments that the route's handler gets after `ctx` and `who`.
    fn arguments(e) -> Vec<Value> {
        let (ty, bytes) = e.held::<RouteCall>(e.this, "RouteCall")?.request;
        e.charge(OBJECT_STEPS)?;
        if ty.code == TypeInfo::of::<()>().code {
            Vec::new()
        } else {
            e.read_request(&*e.call_class(ty.code, ty.name)?, &bytes)?
        }
    }
    /// The reply, or null if the route has not run or was forwarded.
    fn reply(e) -> Option<Value> {
        e.held::<RouteCall>(e.this, "RouteCall")?.reply.map(|(ty, bytes)| e.read_reply(&ty, &bytes)).transpose()?
    }
};
