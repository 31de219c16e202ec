//! Builds the router and its OpenAPI document from one table. The schemas come from the handlers' signatures.

use std::marker::PhantomData;
use std::sync::Arc;

use axum::extract::{Path, Query, State};
use axum::handler::Handler;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodRouter, get, post};
use axum::{Extension, Json, Router};
use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde_json::{Value, json};

use super::api::{Problem, ProblemBody};
use crate::AdminBackend;
use crate::operator::Operator;

type Node = Arc<dyn AdminBackend>;

/// The document while it is written.
pub(super) struct Document {
    paths: Value,
    /// The path and the description of the route that is being added.
    path: &'static str,
    pub(super) operation: Value,
    /// Optional fields are required only in responses, so there are two.
    requests: SchemaGenerator,
    responses: SchemaGenerator,
}

fn content(schema: Schema) -> Value {
    json!({ "application/json": { "schema": schema } })
}

impl Document {
    pub(super) fn parameter(&mut self, place: &str, name: &str, schema: &Value) {
        let parameter = json!({ "in": place, "name": name, "required": place != "query", "schema": schema });
        if let Some(all) = self.operation["parameters"].as_array_mut() {
            all.push(parameter);
        }
    }

    pub(super) fn response<T: JsonSchema>(&mut self, status: &str, description: &str) {
        let content = content(self.responses.subschema_for::<T>());
        self.operation["responses"][status] = json!({ "description": description, "content": content });
    }
}

/// An argument of a handler.
pub(super) trait Input {
    fn describe(_: &mut Document) {}
}

impl<T> Input for State<T> {}
impl<T> Input for Extension<T> {}

/// A handler takes the headers to look for an optional ticket.
impl Input for HeaderMap {
    fn describe(document: &mut Document) {
        document.operation["security"] = json!([{}, { "ticket": [] }]);
    }
}

impl Input for Operator {
    fn describe(document: &mut Document) {
        document.operation["security"] = json!([{ "ticket": [] }]);
    }
}

impl<T: Input, E> Input for Result<T, E> {
    fn describe(document: &mut Document) {
        T::describe(document);
    }
}

impl<T: JsonSchema> Input for Json<T> {
    fn describe(document: &mut Document) {
        let content = content(document.requests.subschema_for::<T>());
        document.operation["requestBody"] = json!({ "required": true, "content": content });
    }
}

/// JSON that the game decodes.
impl Input for String {
    fn describe(document: &mut Document) {
        document.operation["requestBody"] = json!({ "content": content(Schema::default()) });
    }
}

impl<T: JsonSchema> Input for Query<T> {
    fn describe(document: &mut Document) {
        let schema = T::json_schema(&mut document.requests).to_value();
        for (name, field) in schema["properties"].as_object().into_iter().flatten() {
            document.parameter("query", name, field);
        }
    }
}

impl<T: JsonSchema> Input for Path<T> {
    fn describe(document: &mut Document) {
        let schema = T::json_schema(&mut document.requests).to_value();
        for (at, name) in document.path.split(['{', '}']).skip(1).step_by(2).enumerate() {
            document.parameter("path", name, schema["prefixItems"].get(at).unwrap_or(&schema));
        }
    }
}

/// What a handler returns unless it has a [`Problem`].
pub(super) trait Output {
    fn describe(document: &mut Document);
}

impl<T: JsonSchema> Output for Json<T> {
    fn describe(document: &mut Document) {
        document.response::<T>("200", "Success.");
    }
}

/// A `T` that has arrived as JSON text, and is passed on unchanged.
pub(super) struct Encoded<T>(StatusCode, String, PhantomData<T>);

impl<T> Encoded<T> {
    pub(super) fn new(status: StatusCode, body: String) -> Self {
        Self(status, body, PhantomData)
    }
}

impl<T> IntoResponse for Encoded<T> {
    fn into_response(self) -> Response {
        (self.0, [(header::CONTENT_TYPE, "application/json")], self.1 + "\n").into_response()
    }
}

/// A handler whose arguments are the tuple `A`.
pub(super) trait Described<A> {
    fn describe(document: &mut Document);
}

macro_rules! described {
    ($($argument:ident),*) => {
        impl<H, F, O: Output, $($argument: Input),*> Described<($($argument,)*)> for H
        where
            H: Fn($($argument),*) -> F,
            F: Future<Output = Result<O, Problem>>,
        {
            fn describe(document: &mut Document) {
                $($argument::describe(document);)*
                O::describe(document);
            }
        }
    };
}

described!(A);
described!(A, B);
described!(A, B, C);
described!(A, B, C, D);

/// The routes below `/api/v1`.
pub(super) struct Routes {
    router: Router<Node>,
    document: Document,
}

impl Routes {
    pub(super) fn new() -> Self {
        let settings = SchemaSettings::draft2020_12().with(|it| it.definitions_path = "/components/schemas".into());
        let (requests, responses) = (settings.clone().into_generator(), settings.for_serialize().into_generator());
        let document = Document { paths: json!({}), path: "", operation: Value::Null, requests, responses };
        Self { router: Router::new(), document }
    }

    /// `id` names the operation in generated clients, so it must never change.
    pub(super) fn get<H, T: 'static, A>(self, path: &'static str, id: &str, handler: H, summary: &str) -> Self
    where
        H: Handler<T, Node> + Described<A>,
    {
        self.add(["get", path], [id, summary], get(handler), H::describe)
    }

    pub(super) fn post<H, T: 'static, A>(self, path: &'static str, id: &str, handler: H, summary: &str) -> Self
    where
        H: Handler<T, Node> + Described<A>,
    {
        self.add(["post", path], [id, summary], post(handler), H::describe)
    }

    /// Limits the bodies of the routes so far that have no limit yet.
    pub(super) fn limit(self, bytes: usize) -> Self {
        Self { router: self.router.layer(axum::extract::DefaultBodyLimit::max(bytes)), ..self }
    }

    fn add(
        self,
        [method, path]: [&'static str; 2],
        [id, summary]: [&str; 2],
        route: MethodRouter<Node>,
        describe: fn(&mut Document),
    ) -> Self {
        let Self { router, mut document } = self;
        document.path = path;
        document.operation = json!({ "operationId": id, "summary": summary, "parameters": [] });
        document.response::<ProblemBody>("4XX", "The request was refused, and had no effect.");
        document.response::<ProblemBody>("5XX", "After 503 the outcome is unknown: repeat it with the same key.");
        describe(&mut document);
        document.paths[path][method] = document.operation.take();
        Self { router: router.route(path, route), document }
    }

    /// Adds `/openapi.json`.
    pub(super) fn finish(self) -> Router<Node> {
        let Document { paths, mut requests, mut responses, .. } = self.document;
        let mut schemas = requests.take_definitions(true);
        schemas.extend(responses.take_definitions(true));
        let bearer = |description| json!({ "type": "http", "scheme": "bearer", "description": description });
        let schemes = json!({
            "ticket": bearer("From `marchland admin dashboard sign-in`."),
            "apiKey": bearer("A secret from `website.keys`."),
        });
        let document = json!({
            "openapi": "3.1.0",
            "info": { "title": "Marchland admin API", "version": "1" },
            "servers": [{ "url": "/api/v1" }],
            "paths": paths,
            "components": { "schemas": schemas, "securitySchemes": schemes },
        });
        let text = document.to_string();
        self.router.route("/openapi.json", get(|| async { Encoded::<()>::new(StatusCode::OK, text) }))
    }
}
