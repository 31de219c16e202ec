//! Mistakes that are found before a game runs, and Marchland's way to do what a beginner has tried.

use std::fmt;

use marchland::{SetupError, SetupErrors};
use marchland_gdscript::{Diagnostic, Diagnostics, Problem, Source};

use crate::names::snake_case;
use crate::pack::RULES_FOLDER;
use crate::resources::shown;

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
        write!(f, "{}:{}: {}", shown(&self.path), self.line, self.problem)?;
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
    (
        "await yield Timer SceneTreeTimer Tween create_timer create_tween SceneTree get_tree call_deferred",
        "use `ctx.after(seconds, entity, message)` with `app.on`",
    ),
    (
        "signal Signal connect disconnect emit emit_signal",
        "only a `Resource` has signals, and only a client can listen; use `ctx.send(entity, message)` with `app.on`, \
        or `ctx.tell(who, event)` for a client",
    ),
    ("@rpc rpc rpc_id multiplayer", "clients call an `app.route`, and `ctx.tell(who, event)` answers them later"),
    (
        "OS Engine ProjectSettings",
        "replicas must agree: use `Time` or `ctx.delta()` for the time, and a constant or `app.table` for a setting",
    ),
    ("add_child", "use `ctx.spawn(position, component)`"),
    ("queue_free", "use `ctx.despawn(entity)`"),
    ("get_node $ % @onready", "use `ctx.component(entity, Class)`, or search with `ctx.nearest_with`"),
    (
        "FileAccess DirAccess ConfigFile ResourceSaver",
        "rules reach no files: use `app.table` or `preload` for game data, and a `Component` for what is saved",
    ),
    ("HTTPRequest HTTPClient", "rules reach no network: `ctx.emit` an event, which a webhook passes on"),
];

const ONLY_AN_ID: &str = "an `Entity` is an id: use `ctx.position(entity)` or `ctx.component(entity, Class)`";
const NO_STATE: &str = "keep it in a `Component`, a `RegionResource` or a service, or make it a `const`";
const NO_STATIC_STATE: &str =
    "keep it in a `Component`, a `RegionResource` or a service, or fill it once in `_static_init`";

impl From<Diagnostics> for Mistakes {
    fn from(Diagnostics(all): Diagnostics) -> Self {
        let advised = all.into_iter().map(|mut diagnostic| {
            let remedy = match &diagnostic.problem {
                Problem::HiddenState => Some(NO_STATE),
                Problem::StaticChange(_) => Some(NO_STATIC_STATE),
                Problem::Unsupported(name) | Problem::Unknown(name) => {
                    let name = name.split_once('.').map_or(name.as_str(), |(class, _)| class);
                    REMEDIES.iter().find(|(names, _)| names.split(' ').any(|it| it == name)).map(|(_, remedy)| *remedy)
                }
                Problem::NoMember { owner, .. } if owner == "Entity" => Some(ONLY_AN_ID),
                _ => None,
            };
            diagnostic.remedy = remedy.map(str::to_owned).or(diagnostic.remedy);
            render(diagnostic)
        });
        Self(advised.collect())
    }
}

/// Names the call that adds the plugin to which one of Marchland's own Rust items belongs.
pub(crate) fn missing_plugin(item: &str) -> Option<String> {
    const METHODS: [(&str, &str); 11] = [
        ("leaderboard", "leaderboard"),
        ("letter", "mail"),
        ("mail", "mail"),
        ("market", "market"),
        ("instance", "template"),
        ("friends", "friends"),
        ("guild", "guilds"),
        ("part", "parties"),
        ("chat", "chat"),
        ("inventory", "inventory"),
        ("trade", "trade"),
    ];
    let item = item.to_ascii_lowercase();
    let is_ours = ["marchland", "economy", "social"].iter().any(|prefix| item.starts_with(prefix));
    let (_, method) = METHODS.iter().find(|(word, _)| is_ours && item.contains(word))?;
    Some(format!("this needs a call of `app.{method}` in `plugin`"))
}

fn declarations_of_layer(name: &str) -> Vec<String> {
    ["layer", "stored_as"].iter().flat_map(|call| [format!("{call}(\"{name}\""), format!("{call}('{name}'")]).collect()
}

/// `App` knows no lines, so each error is shown at a line that has the name that it is about.
pub(crate) fn locate(SetupErrors(errors): SetupErrors, sources: &[Source]) -> Mistakes {
    let mut all = Vec::new();
    for error in errors {
        let mut problem = error.to_string();
        let spellings = match &error {
            // Handlers name a layer too.
            SetupError::Layer { layer, .. } => declarations_of_layer(layer),
            SetupError::Duplicate { what: "layer", name, .. } => {
                problem = format!("layer `{name}` is added twice");
                declarations_of_layer(name)
            }
            // Two scripts add one of Marchland's plugins, as the copy of a script does.
            SetupError::Duplicate { first, second, .. } if first == second && first.starts_with("marchland") => {
                vec![format!(".{}(", snake_case(first.rsplit("::").next().unwrap_or(first)))]
            }
            SetupError::Duplicate { name, .. }
            | SetupError::BadName(name)
            | SetupError::Prefix(name, _)
            | SetupError::UnusedFilter(name)
            | SetupError::NoCommand(name)
            | SetupError::NoMap(name)
            | SetupError::UnusedSelector { selector: name, .. } => vec![format!("\"{name}\""), format!("'{name}'")],
            SetupError::SecondTable { file, .. } => {
                // A script may have written the path from `res://`.
                let is_written = sources.iter().any(|source| source.text().contains(file));
                let end = if is_written { file } else { file.rsplit('/').next().unwrap_or(file) };
                vec![format!("{end}\""), format!("{end}'")]
            }
            SetupError::SameName { name, first, second } => {
                problem = format!(
                    "{first} and {second} are both named `{name}`; rename one, or give its class another `const NAME`"
                );
                vec![format!("enum {name} "), format!("class {name} "), format!("class {name}:")]
            }
            SetupError::MissingPlugin { plugin, required } => {
                let method = snake_case(plugin.rsplit("::").next().unwrap_or(plugin));
                problem = missing_plugin(required).map_or(problem, |remedy| format!("{method}: {remedy}"));
                vec![format!(".{method}(")]
            }
            _ => Vec::new(),
        };
        let lines = sources.iter().flat_map(|source| (1..).zip(source.text().lines()).map(move |it| (source, it)));
        let mut found = lines.filter(|(_, (_, text))| spellings.iter().any(|it| text.contains(it)));
        let mut place = found.next();
        if matches!(error, SetupError::Duplicate { .. }) {
            let first = std::mem::replace(&mut place, found.next());
            if let (Some((first, (line, _))), Some((second, _))) = (first, place)
                && first.path() != second.path()
                && !problem.contains(first.path())
            {
                problem += &format!("; see also {RULES_FOLDER}/{}:{line}", first.path());
            }
        }
        let shown = place.map(|(source, (line, _))| Mistake::new(source.path(), line, &problem).render(sources));
        let shown = shown.unwrap_or(problem);
        if !all.contains(&shown) {
            all.push(shown);
        }
    }
    Mistakes(all)
}
