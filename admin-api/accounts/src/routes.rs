//! The routes below `/auth/v1`. One table gives both the dispatch and the OpenAPI description, so they cannot differ.

use std::any::TypeId;
use std::net::{IpAddr, Ipv6Addr};
use std::sync::{Arc, LazyLock};

use futures::FutureExt;
use futures::future::BoxFuture;
use marchland_proto::cluster::{AuthReply, AuthRequest};
use marchland_router_core::record_hash;
use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};

use crate::{Api, Problem, ProblemCode, characters, deletion, export, refresh, steam, users, worlds};

/// What a handler gets besides its body.
pub(crate) struct Call {
    pub(crate) api: Arc<Api>,
    /// The bearer token.
    pub(crate) token: String,
    /// The client's IPv4 address or IPv6 network.
    pub(crate) address: String,
    /// The path's `{id}`, if it has one.
    pub(crate) id: String,
    /// The same for all tries of one call. 0 if the client or its edge has given none.
    pub(crate) request: u64,
}

/// An empty object.
#[derive(Serialize, JsonSchema)]
pub(crate) struct Done {}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Access {
    Public,
    Bearer,
}

type Handler = Box<dyn Fn(Call, &[u8]) -> Result<BoxFuture<'static, Result<Value, Problem>>, Problem> + Send + Sync>;
type Describe = fn(&mut SchemaGenerator) -> Schema;

struct Route {
    method: &'static str,
    path: &'static str,
    /// The operation's id, for generated clients.
    name: &'static str,
    access: Access,
    summary: &'static str,
    body: Option<Describe>,
    reply: Describe,
    handler: Handler,
}

#[rustfmt::skip]
static ROUTES: LazyLock<Vec<Route>> = LazyLock::new(|| {
    use Access::{Bearer, Public};
    vec![
        route("POST /sign-up", "signUp", Public, users::sign_up, "Create an account with a password, and sign in"),
        route("POST /sign-in", "signIn", Public, users::sign_in, "Sign in with a password"),
        route("POST /guest", "guest", Public, users::guest, "Sign in to a device's guest account, or create it"),
        route("POST /steam", "steam", Public, steam::sign_in, "Sign in with a Steam ticket, or create an account"),
        route("POST /refresh", "refresh", Public, refresh::refresh, "Exchange a refresh token or a ticket for tokens"),
        route("POST /reset", "reset", Public, users::reset, "Set the password with a reset code, and sign in"),
        route("POST /upgrade", "upgrade", Bearer, users::upgrade, "Give a guest a username and a password"),
        route("POST /password", "changePassword", Bearer, users::change_password, "Change it, and end other logins"),
        route("POST /steam/link", "linkSteam", Bearer, steam::link, "Let a Steam account sign in to this account"),
        route("POST /steam/unlink", "unlinkSteam", Bearer, steam::unlink, "Undo that, and end other logins"),
        route("POST /sign-out", "signOut", Bearer, users::revoke, "Revoke the caller's login"),
        route("POST /tickets", "ticket", Bearer, refresh::ticket, "Make a one-time ticket that signs a game in"),
        route("GET /account", "account", Bearer, users::account, "Show the caller's account"),
        route("POST /account/delete", "deleteAccount", Bearer, deletion::delete, "Start the account's grace period"),
        route("POST /account/undelete", "undeleteAccount", Bearer, deletion::undelete, "Undo the account's deletion"),
        route("GET /account/export", "exportAccount", Bearer, export::export, "Export the account's data here"),
        route("GET /logins", "logins", Bearer, users::logins, "List the account's logins"),
        route("DELETE /logins/{id}", "revoke", Bearer, users::revoke, "Revoke a login"),
        route("GET /characters", "characters", Bearer, characters::list, "List the account's characters here"),
        route("POST /characters", "createCharacter", Bearer, characters::create, "Create a character"),
        route("GET /characters/{id}", "character", Bearer, characters::show, "Show a character"),
        route("PATCH /characters/{id}", "renameCharacter", Bearer, characters::rename, "Rename a character"),
        route("DELETE /characters/{id}", "deleteCharacter", Bearer, characters::delete, "Start the grace period"),
        route("POST /characters/{id}/undelete", "undeleteCharacter", Bearer, characters::undelete, "Undo a deletion"),
        route("GET /worlds", "worlds", Public, worlds::list, "List the worlds with their status and population"),
        route("GET /openapi.json", "openapi", Public, |_, ()| async { Ok(openapi()) }, "This description"),
    ]
});

fn route<B, R, F>(
    line: &'static str,
    name: &'static str,
    access: Access,
    handler: fn(Call, B) -> F,
    summary: &'static str,
) -> Route
where
    B: DeserializeOwned + JsonSchema + 'static,
    R: Serialize + JsonSchema + 'static,
    F: Future<Output = Result<R, Problem>> + Send + 'static,
{
    let ((method, path), has_body) =
        (line.split_once(' ').unwrap_or_default(), TypeId::of::<B>() != TypeId::of::<()>());
    let handler: Handler = Box::new(move |call, bytes| {
        // As an object first, because serde would also take an array for a struct.
        let json = if has_body { serde_json::from_slice(bytes).map(Value::Object) } else { Ok(Value::Null) };
        let body = json.and_then(serde_json::from_value).map_err(malformed)?;
        Ok(handler(call, body).map(|reply| reply.map(|reply| json!(reply))).boxed())
    });
    let (body, reply) =
        (has_body.then_some(SchemaGenerator::subschema_for::<B> as Describe), SchemaGenerator::subschema_for::<R>);
    Route { method, path, name, access, summary, body, reply, handler }
}

fn malformed(error: serde_json::Error) -> Problem {
    ProblemCode::Malformed.because(format!("the body is not the JSON object that this route takes: {error}"))
}

impl Route {
    /// The `{id}` of a path that matches, or an empty text if the route has none.
    fn id_in<'a>(&self, path: &'a str) -> Option<&'a str> {
        let Some((before, after)) = self.path.split_once("{id}") else { return (path == self.path).then_some("") };
        path.strip_prefix(before)?.strip_suffix(after).filter(|id| !id.is_empty() && !id.contains('/'))
    }
}

fn openapi() -> Map<String, Value> {
    let settings =
        SchemaSettings::draft2020_12().with(|settings| settings.definitions_path = "/components/schemas".into());
    let (mut schemas, mut paths) = (settings.into_generator(), json!({}));
    let content = |schema: Schema| json!({ "application/json": { "schema": schema } });
    let refusal = json!({ "description": "A refusal", "content": content(schemas.subschema_for::<Problem>()) });
    for route in ROUTES.iter() {
        let done = json!({ "description": "Done", "content": content((route.reply)(&mut schemas)) });
        let responses = json!({ "200": done, "4XX": refusal, "503": refusal });
        let mut operation = json!({ "operationId": route.name, "summary": route.summary, "responses": responses });
        if let Some(body) = route.body {
            operation["requestBody"] = json!({ "required": true, "content": content(body(&mut schemas)) });
        }
        if route.access == Access::Bearer {
            operation["security"] = json!([{ "bearer": [] }]);
        }
        let mut parameters = Vec::new();
        if route.path.contains("{id}") {
            let schema = json!({ "type": if route.path.starts_with("/logins") { "string" } else { "integer" } });
            parameters.push(json!({ "name": "id", "in": "path", "required": true, "schema": schema }));
        }
        if route.method != "GET" {
            let (about, schema) = ("Random, and the same for all tries of one call", json!({ "type": "string" }));
            parameters.push(json!({ "name": "request", "in": "query", "description": about, "schema": schema }));
        }
        operation["parameters"] = parameters.into();
        paths[format!("/auth/v1{}", route.path)][route.method.to_lowercase()] = operation;
    }
    let bearer = json!({ "bearer": { "type": "http", "scheme": "bearer" } });
    let parts = [
        ("openapi", json!("3.1.0")),
        ("info", json!({ "title": "Marchland accounts and characters", "version": "1" })),
        ("paths", paths),
        ("components", json!({ "schemas": schemas.take_definitions(true), "securitySchemes": bearer })),
    ];
    parts.into_iter().map(|(name, part)| (name.to_owned(), part)).collect()
}

/// One subscriber has a whole /64 network of IPv6.
fn network_of(address: &str) -> String {
    match address.parse::<IpAddr>().map(|address| address.to_canonical()) {
        Ok(IpAddr::V6(address)) => Ipv6Addr::from_bits(address.to_bits() >> 64 << 64).to_string(),
        Ok(address) => address.to_string(),
        Err(_) => String::new(),
    }
}

impl Api {
    /// Answers a request that an edge has passed on.
    pub async fn http(self: Arc<Self>, request: AuthRequest) -> AuthReply {
        let found = || ROUTES.iter().filter_map(|route| Some((route, route.id_in(&request.path)?)));
        let allow = found().map(|(route, _)| route.method).collect::<Vec<_>>().join(", ");
        let answer = async {
            let Some((route, id)) = found().find(|(route, _)| route.method == request.method) else {
                return Err(match allow.as_str() {
                    "" => ProblemCode::NotFound.because("there is no such route: see /auth/v1/openapi.json"),
                    allow => ProblemCode::WrongMethod.because(format!("this path takes {allow}")),
                });
            };
            let scheme =
                request.authorization.split_once(' ').filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"));
            let token = scheme.unwrap_or_default().1.trim().to_owned();
            if route.access == Access::Bearer && token.is_empty() {
                return Err(ProblemCode::BadToken.because("this route needs the header `Authorization: Bearer TOKEN`"));
            }
            let line = format!("{} {}", request.method, request.path);
            let tries =
                if request.request.is_empty() { 0 } else { record_hash(line.as_bytes(), request.request.as_bytes()) };
            let call =
                Call { api: self, token, address: network_of(&request.address), id: id.to_owned(), request: tries };
            (route.handler)(call, &request.body)?.await
        };
        let answer = answer.await;
        let outcome = match answer.as_ref().map_err(|problem| problem.code.status()) {
            Ok(_) => "ok",
            Err(429) => "limited",
            Err(503) => "unavailable",
            Err(_) => "refused",
        };
        metrics::counter!("marchland_account_requests_total", "outcome" => outcome).increment(1);
        match answer {
            Ok(body) => AuthReply { status: 200, body: body.to_string(), ..AuthReply::default() },
            Err(problem) => AuthReply {
                status: problem.code.status().into(),
                body: json!(problem).to_string(),
                retry_after_s: problem.retry_after_s,
                allow: if problem.code == ProblemCode::WrongMethod { allow } else { String::new() },
            },
        }
    }
}
