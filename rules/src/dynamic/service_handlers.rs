//! Registers the handlers, rows, queries and exports of services.

use crate::data::Encoded;
use crate::mail::{HandlerId, Selector};
use crate::service::{Endpoint, Registered};
use crate::type_info::TypeInfo;
use crate::{App, CharacterId, Ctx, Entity, Forward, Result, ServiceCtx};

#[doc(hidden)]
impl App {
    /// Like [`App::serve`]. The handler gets the stored message, and uses [`ServiceCtx::with_encoded_state`].
    pub fn serve_encoded<F>(&mut self, [state, message]: [&TypeInfo; 2], handler: F) -> &mut Self
    where
        F: Fn(&mut ServiceCtx<'_>, &[u8]) -> Result<Forward<Encoded>> + Send + Sync + 'static,
    {
        let selector = Selector { service: state.code, message: message.code, is_returned: false };
        let new = Registered::encoded(self.name_of::<F>(), self.plugins.current(), handler);
        self.add_registered(selector, [state, message], new)
    }

    /// Makes the handler for a state and a request a [service command](App::service_command).
    pub fn endpoint_of(&mut self, name: &'static str, state: u32, [request, reply]: [TypeInfo; 2]) -> &mut Self {
        self.check_outside_name(name);
        let to = Selector { service: state, message: request.code, is_returned: false };
        let store = |ty: &TypeInfo, plain: &[u8]| Ok(ty.to_stored(plain));
        self.services.endpoints.insert(name, Endpoint { to, handler: HandlerId::named(name), request, reply, store });
        self
    }

    /// Like [`App::rows`].
    pub fn rows_of(&mut self, row: &TypeInfo) -> &mut Self {
        self.add_rows(row)
    }

    /// Like [`App::export`].
    pub fn export_of(&mut self, event: &TypeInfo) -> &mut Self {
        self.add_export(event)
    }

    /// Like [`App::character_query`]. `query` returns a stored value of the type `result`.
    pub fn query_encoded(
        &mut self,
        name: &'static str,
        result: &TypeInfo,
        query: impl Fn(&Ctx<'_>, Entity) -> Result<Vec<u8>> + Send + Sync + 'static,
    ) -> &mut Self {
        self.add_query(name, result, query)
    }

    /// Like [`App::on_character_export`]. `export` returns a stored value of the type `part`.
    pub fn export_character_encoded(
        &mut self,
        name: &'static str,
        [state, part]: [&TypeInfo; 2],
        export: impl Fn(&mut ServiceCtx<'_>, CharacterId) -> Result<Option<Encoded>> + Send + Sync + 'static,
    ) -> &mut Self {
        let part = part.clone();
        let run = move |cx: &mut ServiceCtx<'_>, id| export(cx, id)?.map(|found| part.to_json(&found.body)).transpose();
        self.services().services.add_exporter(state.code, name, Box::new(run));
        self
    }

    /// Like [`App::custom_privacy`].
    pub fn custom_privacy_of(&mut self, service: &TypeInfo) -> &mut Self {
        self.add_custom_privacy(service)
    }
}
