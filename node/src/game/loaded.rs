//! One version of a game, as the parts of a node outside its regions need it.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use marchland_edge::SessionConfig;
use marchland_proto::client::Walls;
use marchland_proto::cluster::RulesId;
use marchland_proto::storage::{GameVersion, Genesis, ServiceSetup};
use marchland_region::AnyRules;
use marchland_region_core::{Files, Succession};
use marchland_router_core::RegionMap;
use marchland_types::WorldId;

use super::served::{self, AnyServed, BuildRules, WithServices};
use crate::config::GridConfig;
use crate::seams::Seams;

type MakeTemplate = dyn Fn(&Genesis) -> Result<Bytes, String> + Send + Sync;

pub(crate) struct Loaded {
    pub(crate) version: GameVersion,
    pub(crate) rules: BuildRules,
    /// Empty for a Rust game with its own content.
    pub(crate) files: Files,
    pub(crate) behaviour: u32,
    pub(crate) game: Option<Arc<dyn WithServices>>,
    /// Absent if the game cannot be published to.
    pub(crate) for_regions: Option<AnyRules>,
    pub(crate) bounds: Result<[[f32; 2]; 2], String>,
    pub(crate) can_resize: bool,
    /// Empty if the game cannot be published to.
    pub(crate) schema: String,
    pub(crate) map_json: String,
    pub(crate) guide_json: String,
    walls: Walls,
    instance_walls: BTreeMap<String, Walls>,
    make_template: Box<MakeTemplate>,
    template: OnceLock<Result<Bytes, String>>,
}

impl Loaded {
    /// `files` is the digest of the list of its files, or 0.
    pub(crate) fn new<S: Seams>(served: Arc<AnyServed<S>>, files: u64) -> Self {
        let (AnyServed { game, parameters, map_json, guide_json }, rules) = (&*served, served.rules());
        let RulesId { rules_version, content_hash } = rules.current;
        Self {
            version: GameVersion { rules_version, content_hash, files },
            rules,
            files: game.files(),
            behaviour: game.behaviour(),
            game: game.with_services(),
            for_regions: game.publishable(),
            bounds: game.bounds(parameters),
            can_resize: served.can_resize(),
            schema: game.publishable().and_then(|_| game.schema()).unwrap_or_default(),
            map_json: map_json.clone(),
            guide_json: guide_json.clone(),
            walls: game.walls(parameters),
            instance_walls: game.instance_walls(parameters),
            template: OnceLock::new(),
            make_template: Box::new(move |genesis| served.game.template(genesis)),
        }
    }

    pub(crate) fn has_rules_of(&self, version: GameVersion) -> bool {
        self.rules.fit(version.rules_version, version.content_hash)
    }

    pub(crate) fn succession(&self) -> Option<&dyn Succession> {
        self.game.as_ref()?.succession()
    }

    pub(crate) fn first_map(&self, world: WorldId, cut: GridConfig) -> Result<RegionMap, String> {
        served::first_map(self.bounds.clone(), world, cut)
    }

    /// What these rules need of the world's services. The number of groups is 0 if they have none.
    pub(crate) fn service_setup(&self) -> ServiceSetup {
        let RulesId { rules_version, content_hash } = self.rules.current;
        let groups = self.game.as_ref().and_then(|game| game.services()).map_or(0, |services| services.groups());
        ServiceSetup { groups, rules_version, content_hash, rules_epoch: 1, ..ServiceSetup::default() }
    }

    /// The record of a new character, for those that are created by the thousand; or why there is none.
    pub(crate) fn template(&self, entrance: &Genesis) -> &Result<Bytes, String> {
        let RulesId { rules_version, content_hash } = self.rules.current;
        self.template.get_or_init(|| (self.make_template)(&Genesis { rules_version, content_hash, ..entrance.clone() }))
    }

    pub(crate) fn session(&self, world_name: &str) -> SessionConfig {
        SessionConfig {
            walls: self.walls.clone(),
            instance_walls: self.instance_walls.clone(),
            former_content_hash: Some(self.rules.former.content_hash),
            ..SessionConfig::of_world(world_name)
        }
    }

    /// The maps whose walls are too large for clients, as `health` names them.
    pub(crate) fn maps_with_unsent_walls(&self) -> Vec<String> {
        let further = self.instance_walls.iter().map(|(template, walls)| (Some(template), walls));
        let all = [(None, &self.walls)].into_iter().chain(further);
        let unsent = all.filter(|(_, walls)| walls.solid.len() > marchland_types::limits::WALLS_MAX_BYTES);
        unsent.map(|(template, _)| template.map_or_else(|| "the main map".into(), |name| format!("{name:?}"))).collect()
    }

    pub(crate) fn level_file(&self, id: &str) -> Option<Bytes> {
        let mut all = self.instance_walls.values().chain([&self.walls]);
        all.find(|walls| walls.level_id == id).map(|walls| walls.level.clone())
    }
}
