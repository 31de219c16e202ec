//! Exports the spans of [`marchland_proto::trace`] by OTLP over HTTP. The SDK's queue is bounded, and drops spans
//! while the collector is slow or down.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use opentelemetry::KeyValue;
use opentelemetry::global::{BoxedTracer, set_text_map_propagator};
use opentelemetry::trace::TracerProvider;
use opentelemetry_http::{HttpClient, HttpError, Request, Response};
use opentelemetry_otlp::{Protocol, SpanExporter, WithExportConfig, WithHttpConfig};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::propagation::TraceContextPropagator;
use opentelemetry_sdk::trace::{Sampler, SdkTracerProvider};

use crate::config::NodeConfig;

const PATH: &str = "/v1/traces";
const FLUSH_WITHIN: Duration = Duration::from_secs(1);

/// Sends the remaining spans when it is dropped.
pub(super) struct Traces(SdkTracerProvider);

impl Drop for Traces {
    fn drop(&mut self) {
        // The client has logged any failure.
        drop(self.0.shutdown_with_timeout(FLUSH_WITHIN));
    }
}

pub(super) fn start(config: &NodeConfig) -> anyhow::Result<Option<Traces>> {
    let Some(endpoint) = &config.telemetry.otlp_endpoint else { return Ok(None) };
    let exporter = SpanExporter::builder()
        .with_http()
        .with_protocol(Protocol::HttpBinary)
        .with_endpoint(format!("{}{PATH}", endpoint.trim_end_matches('/').trim_end_matches(PATH)))
        .with_http_client(Client { agent: super::site_keys::agent(), is_failing: false.into() })
        .build()?;
    let resource = Resource::builder().with_service_name("marchland").with_attributes([
        KeyValue::new("service.namespace", config.cluster.clone()),
        KeyValue::new("service.instance.id", format!("node-{}", config.node)),
        KeyValue::new("service.version", env!("CARGO_PKG_VERSION")),
        KeyValue::new("marchland.world", config.world.name.clone()),
    ]);
    let ratio = Sampler::TraceIdRatioBased(config.telemetry.sample_ratio.unwrap_or(1.0));
    let provider = SdkTracerProvider::builder()
        .with_batch_exporter(exporter)
        .with_sampler(Sampler::ParentBased(ratio.into()))
        .with_resource(resource.build())
        .build();
    set_text_map_propagator(TraceContextPropagator::new());
    marchland_proto::trace::install(BoxedTracer::new(Box::new(provider.tracer("marchland"))));
    Ok(Some(Traces(provider)))
}

/// It may block, because the SDK exports from a thread of its own.
#[derive(Debug)]
struct Client {
    agent: ureq::Agent,
    is_failing: AtomicBool,
}

#[tonic::async_trait]
impl HttpClient for Client {
    async fn send_bytes(&self, request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        let sent = self.agent.run(request.map(Vec::from));
        if let (false, Err(error)) = (self.is_failing.swap(sent.is_err(), Ordering::Relaxed), &sent) {
            tracing::warn!(%error, "cannot export traces to telemetry.otlp_endpoint");
        }
        let (head, mut body) = sent?.into_parts();
        Ok(Response::from_parts(head, body.read_to_vec()?.into()))
    }
}
