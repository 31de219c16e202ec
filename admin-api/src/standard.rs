//! gRPC's own health and reflection services. Any certificate of the cluster may call them, without the token.

use std::sync::Arc;
use std::time::Duration;

use futures::stream::{self, BoxStream, StreamExt};
use marchland_proto::CLUSTER_SCHEMA;
use marchland_proto::cluster::admin_server::SERVICE_NAME as ADMIN;
use tonic::service::RoutesBuilder;
use tonic::{Request, Response, Status};
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_server::{Health, HealthServer};
use tonic_health::pb::{FILE_DESCRIPTOR_SET, HealthCheckRequest, HealthCheckResponse};
use tonic_reflection::server::{Builder, Error};

use crate::AdminBackend;
use crate::health::is_served;

const WATCH_EVERY: Duration = Duration::from_millis(500);

/// Adds health, and reflection in both versions that tools ask for.
pub fn add_standard_services(routes: &mut RoutesBuilder, backend: Arc<dyn AdminBackend>) -> Result<(), Error> {
    let described = || {
        [CLUSTER_SCHEMA, FILE_DESCRIPTOR_SET]
            .into_iter()
            .fold(Builder::configure(), Builder::register_encoded_file_descriptor_set)
    };
    routes.add_service(HealthServer::new(Readiness(backend)));
    routes.add_service(described().build_v1()?).add_service(described().build_v1alpha()?);
    Ok(())
}

#[derive(Clone)]
struct Readiness(Arc<dyn AdminBackend>);

impl Readiness {
    /// The node as a whole says what `/readyz` says. The admin service answers at all times.
    fn of(&self, service: &str) -> ServingStatus {
        match service {
            "" if !is_served(&self.0.findings()) => ServingStatus::NotServing,
            "" | ADMIN => ServingStatus::Serving,
            _ => ServingStatus::ServiceUnknown,
        }
    }
}

#[tonic::async_trait]
impl Health for Readiness {
    type WatchStream = BoxStream<'static, Result<HealthCheckResponse, Status>>;

    async fn check(&self, request: Request<HealthCheckRequest>) -> Result<Response<HealthCheckResponse>, Status> {
        match self.of(&request.get_ref().service) {
            ServingStatus::ServiceUnknown => {
                Err(Status::not_found(format!("the service name must be empty or {ADMIN}")))
            }
            status => Ok(Response::new(HealthCheckResponse { status: status.into() })),
        }
    }

    async fn watch(&self, request: Request<HealthCheckRequest>) -> Result<Response<Self::WatchStream>, Status> {
        let changes =
            stream::unfold((self.clone(), request.into_inner().service, None), |(node, service, told)| async move {
                loop {
                    let status = node.of(&service);
                    if told != Some(status) {
                        return Some((
                            Ok(HealthCheckResponse { status: status.into() }),
                            (node, service, Some(status)),
                        ));
                    }
                    tokio::time::sleep(WATCH_EVERY).await;
                }
            });
        Ok(Response::new(changes.boxed()))
    }
}
