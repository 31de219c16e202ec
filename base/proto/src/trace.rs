//! OpenTelemetry spans that follow a request between nodes, in the W3C header `traceparent`.
//!
//! Until a tracer is [installed](install), nothing here reads a clock or allocates, so the simulator runs it too.

use std::collections::HashMap;
use std::sync::OnceLock;

use futures::future::Either;
use opentelemetry::global::{BoxedTracer, get_text_map_propagator};
use opentelemetry::trace::{FutureExt, SpanKind, Status, TraceContextExt, Tracer};
use opentelemetry::{Context, KeyValue};
use tonic::Request;

use crate::codes::Code;

/// The header that names a request's trace and the caller's span.
pub const HEADER: &str = "traceparent";

/// One for the process, like the subscriber of its logs.
static TRACER: OnceLock<BoxedTracer> = OnceLock::new();

/// Turns tracing on. Only the first call counts.
pub fn install(tracer: BoxedTracer) {
    drop(TRACER.set(tracer));
}

/// A timed part of a request. It ends when it is dropped.
pub struct Span(Option<Context>);

impl Span {
    /// Begins a trace, or continues the one that a trusted caller has named.
    #[must_use]
    pub fn root(name: &'static str, traceparent: Option<&str>) -> Self {
        Self(TRACER.get().map(|tracer| {
            let headers: HashMap<_, _> = traceparent.iter().map(|it| (HEADER.to_owned(), (*it).to_owned())).collect();
            let parent = get_text_map_propagator(|it| it.extract_with_context(&Context::new(), &headers));
            parent.with_span(tracer.span_builder(name).with_kind(SpanKind::Server).start_with_context(tracer, &parent))
        }))
    }

    /// Continues the trace of another node's request, if it has one.
    #[must_use]
    pub fn serving<M>(name: &'static str, request: &Request<M>) -> Self {
        let traceparent = request.metadata().get(HEADER).and_then(|value| value.to_str().ok());
        if traceparent.is_some() { Self::root(name, traceparent) } else { Self(None) }
    }

    /// Adds an attribute, which must not be a secret or identify a player.
    pub fn set(&self, key: &'static str, value: impl ToString) {
        if let Some(context) = &self.0 {
            context.span().set_attribute(KeyValue::new(key, value.to_string()));
        }
    }

    /// Records the [`Code`] of the reply. A refusal is not an error of the server.
    pub fn answered(&self, code: u32) {
        let code = Code::from_u32(code).unwrap_or(Code::Internal);
        self.set("marchland.code", format_args!("{code:?}"));
        self.fail_if(matches!(code, Code::Unavailable | Code::Internal));
    }

    /// Marks the span as an error.
    pub fn fail_if(&self, has_failed: bool) {
        if has_failed && let Some(context) = &self.0 {
            context.span().set_status(Status::error(""));
        }
    }

    /// Makes this span the parent of the [`traced`] requests of `work`.
    pub fn around<F: Future>(&self, work: F) -> impl Future<Output = F::Output> {
        match &self.0 {
            Some(context) => Either::Left(work.with_context(context.clone())),
            None => Either::Right(work),
        }
    }
}

/// A request that carries the current span, if there is one.
pub fn traced<M>(message: M) -> Request<M> {
    let mut request = Request::new(message);
    if TRACER.get().is_some() {
        let mut headers = HashMap::new();
        get_text_map_propagator(|propagator| propagator.inject(&mut headers));
        if let Some(value) = headers.get(HEADER).and_then(|value| value.parse().ok()) {
            request.metadata_mut().insert(HEADER, value);
        }
    }
    request
}
