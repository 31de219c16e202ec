//! Routes and commands whose requests and replies stay encoded.

use crate::data::Encoded;
use crate::route::encoded;
use crate::type_info::TypeInfo;
use crate::{App, Call, Ctx, Entity, Forward, Result, Rules, code_of};

/// Each is named after the method of [`App`] that adds one.
#[derive(Clone, Copy, PartialEq, Eq)]
#[expect(missing_docs, reason = "see the methods")]
pub enum CallKind {
    Route,
    Notify,
    Command,
    CharacterCommand,
}

#[doc(hidden)]
impl App {
    /// Adds a route or a command whose handler gets the request as it was sent.
    pub fn call_encoded(
        &mut self,
        kind: CallKind,
        name: &'static str,
        types: [TypeInfo; 2],
        handler: impl Fn(&mut Ctx<'_>, Entity, &[u8]) -> Result<Forward<Encoded>> + Send + Sync + 'static,
    ) -> &mut Self {
        match kind {
            CallKind::Route => self.add_route(name, types, false, encoded(handler)),
            CallKind::Notify => self.add_route(name, types, true, encoded(handler)),
            CallKind::Command => self.add_command(name, types, false, encoded(handler)),
            CallKind::CharacterCommand => self.add_command(name, types, true, encoded(handler)),
        }
    }
}

#[doc(hidden)]
impl Call<'_> {
    /// The request's type, and its bytes as the client sent them.
    #[must_use]
    pub fn encoded_request(&self) -> (&TypeInfo, &[u8]) {
        (&self.route.request, self.request)
    }

    /// The same for the reply.
    #[must_use]
    pub fn encoded_reply(&self) -> Option<(&TypeInfo, &[u8])> {
        Some((&self.route.reply, self.reply.as_ref()?))
    }
}

#[doc(hidden)]
impl Rules {
    /// The types of a route's request and reply.
    #[must_use]
    pub fn route_types(&self, route: &str) -> Option<[&TypeInfo; 2]> {
        self.app.routes.get(&code_of(route)).map(|route| [&route.request, &route.reply])
    }
}
