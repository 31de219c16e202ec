//! What callers outside the world can reach: routes with their filters, and admin commands.

use crate::data::codec;
use crate::mail::Outcome;
use crate::schema::{Types, calls};
use crate::type_info::TypeInfo;
use crate::wire::Source;
use crate::{Answer, Bytes, Ctx, Entity, Error, Forward, Message, Result};

/// Decodes a request, runs a handler and encodes its reply.
pub(crate) type Handler = Box<dyn Fn(&mut Ctx<'_>, Entity, &[u8]) -> Result<Vec<u8>> + Send + Sync>;

pub(crate) struct Route {
    pub(crate) name: &'static str,
    pub(crate) request: TypeInfo,
    pub(crate) reply: TypeInfo,
    pub(crate) notify: bool,
    pub(crate) handler: Handler,
    /// See [`App::route_variant`](crate::App::route_variant). The handler then returns the request of this route.
    pub(crate) variant_of: Option<u32>,
    /// Indexes of the filters that match it.
    pub(crate) filters: Vec<usize>,
    /// See [`calls`]. Like the next field, it is set when the rules are built.
    pub(crate) shape: Bytes,
    /// Those of the request and the reply.
    pub(crate) types: Types,
    pub(crate) plugin: &'static str,
}

impl Route {
    pub(crate) fn describe(&mut self) {
        self.request.describe(&mut self.types);
        self.reply.describe(&mut self.types);
        self.shape = calls::shape_of(self.roots()).into();
    }

    pub(crate) fn roots(&self) -> [calls::Root<'_>; 2] {
        [(&self.types, self.request.name), (&self.types, self.reply.name)]
    }

    /// Whether a client with this shape means the same call.
    pub(crate) fn takes(&self, shape: &[u8]) -> bool {
        calls::takes(self.roots(), shape)
    }
}

pub(crate) struct Filter {
    pub(crate) is_before: bool,
    /// See [`App::limit`](crate::App::limit).
    pub(crate) is_limit: bool,
    pub(crate) run: Box<FilterFn>,
    pub(crate) pattern: &'static str,
}

pub(crate) type FilterFn = dyn Fn(&mut Ctx<'_>, Entity, &Call<'_>) -> Result + Send + Sync;

impl Filter {
    pub(crate) fn matches(&self, route: &str) -> bool {
        matches(self.pattern, route)
    }
}

pub(crate) fn matches(pattern: &str, route: &str) -> bool {
    pattern.strip_suffix('*').map_or(pattern == route, |prefix| route.starts_with(prefix))
}

pub(crate) struct Command {
    pub(crate) request: TypeInfo,
    pub(crate) reply: TypeInfo,
    pub(crate) for_character: bool,
    /// The entity is the character, if the command is for one.
    pub(crate) handler: Handler,
    pub(crate) plugin: &'static str,
}

/// The call of a route, as a filter sees it.
pub struct Call<'a> {
    pub(crate) route: &'a Route,
    pub(crate) request: &'a [u8],
    pub(crate) reply: Option<Vec<u8>>,
}

impl Call<'_> {
    /// The route's name.
    #[must_use]
    pub fn route(&self) -> &'static str {
        self.route.name
    }

    /// The request, if it is a valid `M`.
    #[must_use]
    pub fn request<M: Message>(&self) -> Option<M> {
        self.route.request.stands_for::<M>().then(|| codec::decode(self.request, Source::Client).ok())?
    }

    /// The reply, if the route has run, has not been forwarded, and its reply is an `M`.
    #[must_use]
    pub fn reply<M: Message>(&self) -> Option<M> {
        if !self.route.reply.stands_for::<M>() {
            return None;
        }
        M::decode(self.reply.as_ref()?).ok()
    }
}

pub(crate) fn typed<Request: Message, Reply: Answer>(
    handler: impl Fn(&mut Ctx<'_>, Entity, Request) -> Result<Reply> + Send + Sync + 'static,
) -> Handler {
    encoded(move |ctx, who, bytes| {
        let request = codec::decode(bytes, Source::Client).map_err(|error| Error::Malformed(error.to_string()))?;
        handler(ctx, who, request).map(Answer::into_forward)
    })
}

pub(crate) fn encoded<R>(
    handler: impl Fn(&mut Ctx<'_>, Entity, &[u8]) -> Result<Forward<R>> + Send + Sync + 'static,
) -> Handler {
    Box::new(move |ctx, who, bytes| match handler(ctx, who, bytes)?.outcome {
        Outcome::Reply(reply) => Ok(reply),
        Outcome::Forward(draft, terms) => ctx.forward(who, *draft, terms).map(|()| Vec::new()),
    })
}
