//! The table of routes below `/api/v1`.

use std::sync::Arc;

use axum::{Extension, Router};

use super::openapi::Routes;
use super::{api, calls, cluster, game, inspect, journal, layers, messages, website};
use crate::AdminBackend;
use crate::audit::Audit;

/// Room for a key and a reason in which every character is escaped.
const ORDER_MAX_BYTES: usize = 8 * 1024;
/// The same for a command's arguments.
const CALL_MAX_BYTES: usize = 8 * crate::call::BODY_MAX_BYTES;
/// More than any call takes, so that the service can name its own limit.
const SERVICE_CALL_MAX_BYTES: usize = 64 * 1024;
const CHARACTER: &str = "/characters/{character}/{name}";

pub(super) fn router() -> Router<Arc<dyn AdminBackend>> {
    Routes::new()
        .get("/operator", "showOperator", api::operator, "The operator that the ticket belongs to.")
        .post("/sign-out", "signOut", api::sign_out, "Revokes the ticket on every node of this world.")
        .get("/world", "showWorld", api::world, "The regions and the balancer. Positions require a ticket.")
        .get("/layers/{name}", "showLayer", layers::picture, "A picture of one of the game's layers in an area.")
        .post("/inspect", "inspect", inspect::query, "A page of entities, resources or keys. It changes nothing.")
        .get("/worlds", "listWorlds", cluster::worlds, "The worlds of this deployment.")
        .get("/cluster", "showCluster", cluster::show, "The health of the world, and each of its nodes.")
        .get("/nodes", "listNodes", api::nodes, "The world's nodes, and running nodes that can be added.")
        .get("/nodes/{id}", "showNode", cluster::node, "One node with its replicas.")
        .get("/history", "showHistory", journal::history, "The world's load in the last hour, oldest first.")
        .get("/node-events", "listNodeEvents", journal::node_events, "Starts, crashes and outages, newest first.")
        .get("/failures", "listFailures", journal::failures, "Recent failures of the game's handlers, newest first.")
        .get("/backups", "listBackups", journal::backups, "The reported backups, and the last result of `verify`.")
        .post("/backups", "backUp", journal::start_backup, "Starts a backup to the scheduled destination.")
        .post("/verify", "verify", journal::start_verify, "Starts `verify`. Its result appears in `/backups`.")
        .get("/operations", "listOperations", api::list, "The audit log, newest first.")
        .post("/operations", "orderOperation", api::order, "Starts an operation without waiting for it to finish.")
        .get("/operations/{id}", "showOperation", api::show, "One operation with its progress.")
        .get("/publications", "listPublications", api::publications, "The kept publications. The last is in force.")
        .post("/moderation", "moderate", api::moderate, "A game master's action. Each request is a new one.")
        .get("/game/instances", "listInstances", game::instances, "A page of the open instances.")
        .get("/game/messages", "listKeptMessages", messages::list, "A page of the kept messages. Only for admins.")
        .get("/game/events", "tailEvents", game::events, "The newest page of the event log, or an earlier one.")
        .get("/game/webhooks", "listWebhooks", game::webhooks, "The webhooks, with their failing and skipped events.")
        .post("/game/webhooks", "changeWebhook", game::change_webhook, "Skips or resends an event.")
        .get("/game/calls", "listServiceCalls", game::list, "The service commands, character commands and queries.")
        .limit(ORDER_MAX_BYTES)
        .post("/calls", "callCommand", calls::call, "Runs an admin command of the game. Each request is a new call.")
        .limit(CALL_MAX_BYTES)
        .post("/game/calls", "runServiceCall", game::call, "Runs one of those calls, exactly once.")
        .post("/services/{command}/{key}", "callService", website::call_service, "Runs a command exactly once.")
        .post(CHARACTER, "callCharacter", website::call_character, "Runs a command once, when the character is online.")
        .get(CHARACTER, "queryCharacter", website::query_character, "Runs a query, or returns its result at sign-out.")
        .get("/events", "readEvents", website::events, "A page of the event log. It needs the scope `events:read`.")
        .limit(SERVICE_CALL_MAX_BYTES)
        .finish()
        .layer(Extension(Audit::default()))
        .layer((Extension(cluster::Recent::default()), Extension(journal::Verifying::default())))
}
