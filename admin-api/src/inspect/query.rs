//! A query of the inspector, and its answer. The command line and the HTTP API share both.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

const LIMIT_DEFAULT: u32 = 50;
pub(crate) const LIMIT_MAX: u32 = 500;
/// Of names and conditions together. Each costs time for every entity.
const FILTERS_MAX: usize = 16;

/// What a query lists.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "InspectionSubject")]
pub enum Subject {
    /// Entities with their components, timers and goods.
    #[default]
    Entities,
    /// Regions with their resources.
    Resources,
    /// The keys of one service with their states.
    Keys,
    /// The names and fields of the game's components and resources.
    Types,
    /// The names and fields of its services.
    Services,
}

/// Selects a page of entities, regions or keys.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[schemars(rename = "Inspection")]
pub struct Query {
    /// What to list.
    pub subject: Subject,
    /// Only this entity, or this key. A key then also has its timers, rows and goods, of which `after` selects a page.
    pub id: Option<String>,
    /// The name of the service whose keys are listed.
    pub service: Option<String>,
    /// Components that an entity must have, or the resources to show, or fields of them such as `Atlas.rows.7`.
    pub with: Vec<String>,
    /// Leaves out so many entries of the one list or map, or characters of the one text, that `with` names.
    pub skip: Option<u32>,
    /// Conditions that must all hold, such as `Health.left<10`.
    #[serde(rename = "where")]
    pub conditions: Vec<String>,
    /// West, north, east and south, in metres. It is on the main map, unless the query names another place.
    pub area: Option<[f32; 4]>,
    /// Only in this region.
    pub region: Option<u32>,
    /// Only on this map: `world`, or a further map.
    pub map: Option<String>,
    /// Only in the instance with this id.
    pub instance: Option<String>,
    /// That instance's template, if several have the id.
    pub template: Option<String>,
    /// `next` of the previous page.
    pub after: Option<String>,
    /// The most items on the page. The default is 50.
    #[schemars(range(min = 1, max = LIMIT_MAX))]
    pub limit: Option<u32>,
}

/// Part of the result of a query. Integers beyond 2^53 are strings.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "InspectionPage")]
pub struct Page {
    /// Each has a string `id`. There can be none although further pages follow.
    pub items: Vec<Value>,
    /// The `after` of the next page, or null on the last.
    pub next: Option<String>,
    /// The groups whose items are missing from this page.
    pub unanswered: Vec<Unanswered>,
}

/// A region or a service group that has not answered.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Unanswered {
    /// Such as `region 4`.
    pub group: String,
    /// For people.
    pub reason: String,
}

/// Why a query has no page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Failure {
    Malformed(String),
    NotFound(String),
    Forbidden(String),
    Unavailable(String),
}

impl Query {
    pub(super) fn limit(&self) -> usize {
        self.limit.unwrap_or(LIMIT_DEFAULT) as usize
    }

    /// The cursor of entities or regions.
    pub(super) fn after_number(&self) -> Result<Option<u64>, Failure> {
        let after = self.after.as_deref().map(str::parse).transpose();
        after.map_err(|_| Failure::Malformed("`after` is not from a page of this query".into()))
    }

    pub(super) fn entity(&self) -> Result<Option<u64>, Failure> {
        let parse = |id: &str| id.parse().map_err(|_| Failure::Malformed(format!("{id:?} is not an entity's id")));
        self.id.as_deref().map(parse).transpose()
    }

    /// Refuses what would otherwise be ignored.
    pub(super) fn check(&self) -> Result<(), Failure> {
        let places = usize::from(self.region.is_some()) + self.map.iter().chain(&self.instance).count();
        let is_in_regions = matches!(self.subject, Subject::Entities | Subject::Resources);
        let is_keys = self.subject == Subject::Keys;
        let is_area = |[west, north, east, south]: [f32; 4]| west <= east && north <= south;
        let problem = if !(1..=LIMIT_MAX as usize).contains(&self.limit()) {
            format!("the limit must be from 1 to {LIMIT_MAX}")
        } else if self.with.len() + self.conditions.len() > FILTERS_MAX {
            format!("a query can have at most {FILTERS_MAX} filters")
        } else if places > 1 {
            "name only one of a region, a map and an instance".into()
        } else if self.template.is_some() && self.instance.is_none() {
            "a template needs the id of an instance".into()
        } else if is_keys == self.service.as_ref().is_none_or(String::is_empty) {
            "a query names a service if and only if it lists keys".into()
        } else if !is_in_regions && (places > 0 || !self.with.is_empty()) {
            "only entities and resources have places and components".into()
        } else if self.skip.is_some() && (self.subject != Subject::Resources || self.with.len() != 1) {
            "only the entries of one resource or field can be skipped".into()
        } else if self.area.is_some() && self.subject != Subject::Entities {
            "only entities are in an area".into()
        } else if self.id.is_some() && !is_keys && self.subject != Subject::Entities {
            "only entities and keys have ids".into()
        } else if !self.area.is_none_or(is_area) {
            "an area is west, north, east, south, with west <= east and north <= south".into()
        } else {
            return Ok(());
        };
        Err(Failure::Malformed(problem))
    }

    /// The query for the audit log. `None` if it reads only the rules, and nothing of the world.
    pub(super) fn command(&self) -> Option<String> {
        let name = match (self.subject, &self.id) {
            (Subject::Entities, None) => "entity list",
            (Subject::Entities, Some(_)) => "entity show",
            (Subject::Resources, _) => "region resources",
            (Subject::Keys, None) => "service keys",
            (Subject::Keys, Some(_)) => "service show",
            (Subject::Types | Subject::Services, _) => return None,
        };
        let mut words = vec![name.to_owned()];
        words.extend(self.service.iter().chain(&self.id).cloned());
        words.extend(self.region.map(|region| format!("--region {region}")));
        words.extend(self.map.iter().map(|map| format!("--map {map}")));
        words.extend(self.instance.iter().map(|id| format!("--instance {id}")));
        words.extend(self.with.iter().map(|name| format!("--with {name}")));
        words.extend(self.skip.map(|count| format!("--skip {count}")));
        // A part of a name would not be recognised, and would outlast an erasure.
        words.extend(self.conditions.iter().map(|condition| match condition.split_once('~') {
            Some((field, _)) => format!("--where {field}~…"),
            None => format!("--where {condition}"),
        }));
        words.extend(self.area.map(|[west, north, east, south]| format!("--area {west},{north},{east},{south}")));
        words.extend(self.after.iter().map(|after| format!("--after {after}")));
        Some(words.join(" "))
    }
}
