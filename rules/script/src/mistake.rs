//! Mistakes that are found before a game runs, and Marchland's way to do what a beginner has tried.

use std::fmt;

use marchland_gdscript::{Diagnostic, Diagnostics, Problem, Source};

use crate::pack::RULES_FOLDER;

/// Why a game's scripts cannot be used. Each mistake is shown with its file, its line and a remedy.
#[derive(Clone, Debug, thiserror::Error)]
pub struct Mistakes(pub(crate) Vec<String>);

impl fmt::Display for Mistakes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.join("\n\n"))
    }
}

/// A mistake in the use of the API.
#[derive(Clone, Debug)]
pub(crate) struct Mistake {
    /// As in `res://`.
    path: String,
    line: u32,
    problem: String,
    remedy: Option<String>,
}

impl Mistake {
    pub(crate) fn new(path: &str, line: u32, problem: impl Into<String>) -> Self {
        Self { path: path.to_owned(), line, problem: problem.into(), remedy: None }
    }

    pub(crate) fn remedy(self, remedy: impl Into<String>) -> Self {
        Self { remedy: Some(remedy.into()), ..self }
    }

    /// A pack that was read from a file has no sources.
    pub(crate) fn render(&self, sources: &[Source]) -> String {
        let Some(source) = sources.iter().find(|source| source.path() == self.path) else { return self.to_string() };
        render(Diagnostic::in_line(source, self.line, Problem::OfHost(self.problem.clone()), self.remedy.clone()))
    }
}

impl fmt::Display for Mistake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{RULES_FOLDER}/{}:{}: {}", self.path, self.line, self.problem)?;
        self.remedy.iter().try_for_each(|remedy| write!(f, "; {remedy}"))
    }
}

fn render(mut diagnostic: Diagnostic) -> String {
    diagnostic.path = format!("{RULES_FOLDER}/{}", diagnostic.path);
    diagnostic.to_string()
}

pub(crate) const NO_NODES: &str = "write `extends MarchlandRules`, and keep data in a class that extends `Component`";

/// The names that the language refuses, and what to do here instead.
const REMEDIES: &[(&str, &str)] = &[
    ("Node Node2D Node3D CharacterBody2D CharacterBody3D Area2D Area3D StaticBody2D StaticBody3D Control", NO_NODES),
    ("Resource", "use a class that extends `Message`, and load its values with `app.table`"),
    ("await yield Timer SceneTree get_tree call_deferred", "use `ctx.after(seconds, entity, message)` with `app.on`"),
    (
        "signal Signal connect emit emit_signal",
        "use `ctx.send(entity, message)` with `app.on`, or `ctx.tell(who, event)` for a client",
    ),
    ("@rpc rpc rpc_id multiplayer", "clients call an `app.route`, and `ctx.tell(who, event)` answers them later"),
    (
        "randi randf randi_range randf_range randfn randomize seed RandomNumberGenerator pick_random shuffle",
        "replicas must agree: use `ctx.random_int`, `ctx.random_float`, `ctx.pick_random` or `ctx.shuffled`",
    ),
    ("Time OS Engine", "replicas must agree: use `ctx.now()`, `ctx.delta()` or `ctx.next_utc(hour, minute)`"),
    ("add_child instantiate PackedScene", "use `ctx.spawn(position, component)`"),
    ("queue_free free", "use `ctx.despawn(entity)`"),
    ("get_node $ % @onready", "use `ctx.component(entity, Class)`, or search with `ctx.nearest_with`"),
    ("FileAccess DirAccess ResourceLoader JSON ConfigFile", "rules read no files: use `app.table` for game data"),
    ("HTTPRequest HTTPClient", "rules reach no network: `ctx.emit` an event, which a webhook passes on"),
];

const NO_STATE: &str = "keep it in a `Component`, a `RegionResource` or a service, or make it a `const`";

impl From<Diagnostics> for Mistakes {
    fn from(Diagnostics(all): Diagnostics) -> Self {
        let advised = all.into_iter().map(|mut diagnostic| {
            let remedy = match &diagnostic.problem {
                Problem::HiddenState => Some(NO_STATE),
                Problem::Unsupported(name) | Problem::Unknown(name) => {
                    REMEDIES.iter().find(|(names, _)| names.split(' ').any(|it| it == name)).map(|(_, remedy)| *remedy)
                }
                _ => None,
            };
            diagnostic.remedy = remedy.map(str::to_owned).or(diagnostic.remedy);
            render(diagnostic)
        });
        Self(advised.collect())
    }
}
