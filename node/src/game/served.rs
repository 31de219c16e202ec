//! A game as a server runs it.
//!
//! The server knows a game by its [`Game`] implementation and nothing else. What a new world of it is made from, an
//! operator chooses in `node.toml`; [`Serve`] turns that into the game's own parameters.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use marchland_maps::TiledMap;
use marchland_proto::client::Walls;
use marchland_proto::cluster::RulesId;
use marchland_proto::storage::Genesis;
use marchland_region::{AnyRules, RegionMachine, RegionMachineOptions, RegionUnit};
use marchland_region_core::service::Services;
use marchland_region_core::{
    DecodeError, Dossier, Files, Game, Ground, Inspector, Region, Succession, Untaken, character_template,
    migrate_state, upgrade_state,
};
use marchland_router_core::{RegionMap, grid};
use marchland_types::behaviour::BARE;
use marchland_types::{MapEpoch, WorldId};

use crate::clocks::NodeClock;
use crate::config::{GridConfig, WorldConfig};
use crate::game::play;
use crate::seams::Seams;

pub(crate) const NOT_PUBLISHABLE: &str = "its game cannot be published to. A Rust game needs `App::publishable` in its \
    `main`, and the stock server needs `published = true` in the `[world]` section of a new world";

/// Rules, and what a new world is made from.
pub struct Served<G> {
    /// The rules.
    pub game: Arc<G>,
    /// Parameters of a new world's region, in the game's own encoding. An existing world keeps its own.
    pub parameters: Bytes,
    /// The ground for the browser client, as JSON of the game's own; `{}` if it has none.
    pub map_json: String,
}

impl<G: Game> Served<G> {
    /// A game, and parameters for [`Game::ground`].
    pub fn new(game: G, parameters: impl Into<Bytes>) -> Self {
        Self { game: Arc::new(game), parameters: parameters.into(), map_json: "{}".to_owned() }
    }

    /// Has the page `/play` draw this map, by the classes of its tiles.
    ///
    /// # Errors
    /// The map cannot be written as JSON.
    pub fn on_map(self, map: &TiledMap) -> anyhow::Result<Self> {
        let map_json = play::map_json(&map.ground, &map.classes, &map.class_names, GridConfig::default())?;
        Ok(Self { map_json, ..self })
    }
}

/// Makes the game that a node runs, given its world's section of `node.toml`. An error ends the start.
pub type Serve<G> = fn(&WorldConfig) -> anyhow::Result<Served<G>>;

/// A game whose type is forgotten, as a node with these seams runs it. What a studio's crate compiles of a node is what
/// stands behind this trait, and `marchland replay`.
pub trait AnyGame<S: Seams>: Send + Sync {
    /// See [`Game::rules_version`].
    fn rules_version(&self) -> u64;
    /// See [`Game::content_hash`].
    fn content_hash(&self) -> u64;
    /// See [`Game::former_content_hash`].
    fn former_content_hash(&self) -> u64 {
        self.content_hash()
    }
    /// Whether the ground's size follows from the game's content, so that an upgrade can change it.
    fn can_resize(&self, parameters: &[u8]) -> bool {
        parameters.is_empty()
    }
    /// See [`Game::behaviour`].
    fn behaviour(&self) -> u32 {
        BARE
    }
    /// See [`Game::oldest_behaviour`].
    fn oldest_behaviour(&self) -> u32 {
        BARE
    }
    /// See [`Game::schema`].
    fn schema(&self) -> Option<String> {
        None
    }
    /// The ground's least and greatest coordinates (east, south), in metres. The error is the game's own.
    ///
    /// # Errors
    /// What the parameters lack, for a person to read.
    fn bounds(&self, parameters: &[u8]) -> Result<[[f32; 2]; 2], String>;
    /// The walls that clients predict movement against; empty if the parameters are not the game's.
    fn walls(&self, _parameters: &[u8]) -> Walls {
        Walls::default()
    }
    /// The same for each template of instances.
    fn instance_walls(&self, _parameters: &[u8]) -> BTreeMap<String, Walls> {
        BTreeMap::new()
    }
    /// See [`character_template`].
    ///
    /// # Errors
    /// Why characters of this game cannot rest in vaults, for a person to read.
    fn template(&self, genesis: &Genesis) -> Result<Bytes, String>;
    /// Decodes a region's state, and returns its hash.
    ///
    /// # Errors
    /// These rules cannot read the state.
    fn state_hash(&self, state: &[u8]) -> Result<u64, DecodeError>;
    /// See [`upgrade_state`].
    ///
    /// # Errors
    /// These rules cannot take the state over.
    fn upgrade_state(&self, _state: &[u8], _seed: u64) -> Result<Vec<u8>, Untaken> {
        Err(Untaken("they upgrade only running regions".into()))
    }
    /// See [`migrate_state`].
    ///
    /// # Errors
    /// The game fails on the state.
    fn migrate_state(&self, _state: &[u8]) -> Result<Vec<u8>, Untaken> {
        Err(Untaken("it migrates only running regions".into()))
    }
    /// The game, for its services.
    fn with_services(&self) -> Option<Arc<dyn WithServices>> {
        None
    }
    /// The game itself, if its rules can be published.
    fn publishable(&self) -> Option<AnyRules> {
        None
    }
    /// The published files that it was built from. Empty for a Rust game with its own content.
    fn files(&self) -> Files {
        Files::new()
    }
    /// Whether it only stands in for rules that have yet to be published.
    fn is_blank(&self) -> bool {
        false
    }
    /// Builds the game from other files.
    ///
    /// # Errors
    /// The mistakes in them, for the game's author.
    fn with_files(&self, _files: Files) -> Result<AnyServed<S>, String> {
        Err(NOT_PUBLISHABLE.into())
    }
    /// A replica of a region, which has nothing yet.
    fn region(&self, options: RegionMachineOptions<S::Disk, S::Executor, NodeClock<S::Clock>>) -> Arc<dyn RegionUnit>;
}

/// A game of any type, for what runs outside regions.
pub trait WithServices: Send + Sync {
    /// See [`Game::services`].
    fn services(&self) -> Option<&dyn Services>;
    /// See [`Game::check_character`].
    ///
    /// # Errors
    /// The game's reason, for the player.
    fn check_character(&self, _name: &str, _options: &str) -> Result<(), String> {
        Ok(())
    }
    /// See [`Game::maps`].
    fn maps(&self) -> Vec<(&'static str, [[f32; 2]; 2])> {
        Vec::new()
    }
    /// See [`Game::succession`].
    fn succession(&self) -> Option<&dyn Succession> {
        None
    }
    /// The game's types, for the inspector.
    fn inspector(&self) -> Option<Inspector<'_>> {
        None
    }
    /// Describes a character, unless these rules cannot read its record.
    fn dossier(&self, _record: &[u8]) -> Option<Dossier> {
        None
    }
}

struct Typed<G>(Arc<G>);

impl<G: Game> WithServices for Typed<G> {
    fn services(&self) -> Option<&dyn Services> {
        self.0.services()
    }

    fn check_character(&self, name: &str, options: &str) -> Result<(), String> {
        self.0.check_character(name, options)
    }

    fn succession(&self) -> Option<&dyn Succession> {
        self.0.succession()
    }

    fn inspector(&self) -> Option<Inspector<'_>> {
        Some(Inspector::of(&*self.0))
    }

    fn dossier(&self, record: &[u8]) -> Option<Dossier> {
        Dossier::of(&*self.0, record).ok()
    }

    fn maps(&self) -> Vec<(&'static str, [[f32; 2]; 2])> {
        self.0.maps()
    }
}

impl<G: Game, S: Seams> AnyGame<S> for Typed<G> {
    fn rules_version(&self) -> u64 {
        self.0.rules_version()
    }

    fn content_hash(&self) -> u64 {
        self.0.content_hash()
    }

    fn former_content_hash(&self) -> u64 {
        self.0.former_content_hash()
    }

    fn can_resize(&self, parameters: &[u8]) -> bool {
        let is_one_map = |ground: G::Ground| ground.tiles().is_some_and(|tiles| tiles.copies() == [1, 1]);
        parameters.is_empty() || self.0.ground(parameters).is_ok_and(is_one_map)
    }

    fn behaviour(&self) -> u32 {
        self.0.behaviour()
    }

    fn oldest_behaviour(&self) -> u32 {
        self.0.oldest_behaviour()
    }

    fn schema(&self) -> Option<String> {
        self.0.schema()
    }

    fn bounds(&self, parameters: &[u8]) -> Result<[[f32; 2]; 2], String> {
        self.0.ground(parameters).map(|ground| ground.bounds()).map_err(|bad| bad.to_string())
    }

    fn walls(&self, parameters: &[u8]) -> Walls {
        let walls = self.0.ground(parameters).map(|ground| crate::game::walls::of(&ground)).unwrap_or_default();
        Walls { content_hash: self.0.content_hash(), ..walls }
    }

    fn instance_walls(&self, parameters: &[u8]) -> BTreeMap<String, Walls> {
        let of = |template: &str| {
            let walls = crate::game::walls::of(&self.0.instance_ground(parameters, template).ok()?);
            Some((template.to_owned(), Walls { content_hash: self.0.content_hash(), ..walls }))
        };
        self.0.templates().into_iter().filter_map(of).collect()
    }

    fn template(&self, genesis: &Genesis) -> Result<Bytes, String> {
        character_template(&self.0, genesis).map_err(|unfit| unfit.to_string())
    }

    fn state_hash(&self, state: &[u8]) -> Result<u64, DecodeError> {
        Region::decode(self.0.clone(), state).map(|region| region.state_hash())
    }

    fn upgrade_state(&self, state: &[u8], seed: u64) -> Result<Vec<u8>, Untaken> {
        upgrade_state(&self.0, state, seed)
    }

    fn migrate_state(&self, state: &[u8]) -> Result<Vec<u8>, Untaken> {
        migrate_state(&self.0, state)
    }

    fn with_services(&self) -> Option<Arc<dyn WithServices>> {
        Some(Arc::new(Self(self.0.clone())))
    }

    fn publishable(&self) -> Option<AnyRules> {
        self.0.rebuild().map(|_| self.0.clone() as AnyRules)
    }

    fn files(&self) -> Files {
        self.0.rebuild().map(|game| game.files().clone()).unwrap_or_default()
    }

    fn is_blank(&self) -> bool {
        self.0.rebuild().is_some_and(|game| game.is_blank())
    }

    fn with_files(&self, files: Files) -> Result<AnyServed<S>, String> {
        let mut served = Served::new(self.0.rebuild().ok_or(NOT_PUBLISHABLE)?.with_files(files)?, Bytes::new());
        if let Some((ground, classes, names)) = served.game.rebuild().and_then(|game| game.tiles()) {
            let drawn = play::map_json(ground, classes, names, GridConfig::default());
            served.map_json = drawn.map_err(|error| error.to_string())?;
        }
        Ok(served.into())
    }

    fn region(&self, options: RegionMachineOptions<S::Disk, S::Executor, NodeClock<S::Clock>>) -> Arc<dyn RegionUnit> {
        Arc::new(RegionMachine::new(self.0.clone(), options))
    }
}

/// [`Served`], for a node that does not know the game's type.
pub struct AnyServed<S: Seams> {
    /// The rules.
    pub game: Box<dyn AnyGame<S>>,
    /// See [`Served::parameters`].
    pub parameters: Bytes,
    /// See [`Served::map_json`].
    pub map_json: String,
    /// What the page `/play` is told of the game, as JSON; `null` if it knows the game by itself.
    pub guide_json: String,
}

/// The ids under which a world can know the rules of this build.
#[derive(Clone, Copy)]
pub(crate) struct BuildRules {
    pub(crate) current: RulesId,
    /// See [`Game::former_content_hash`].
    pub(crate) former: RulesId,
}

impl BuildRules {
    pub(crate) fn fit(self, rules_version: u64, content_hash: u64) -> bool {
        [self.current, self.former].contains(&RulesId { rules_version, content_hash })
    }
}

impl<S: Seams> AnyServed<S> {
    pub(crate) fn rules(&self) -> BuildRules {
        let id = |content_hash| RulesId { rules_version: self.game.rules_version(), content_hash };
        BuildRules { current: id(self.game.content_hash()), former: id(self.game.former_content_hash()) }
    }

    pub(crate) fn can_resize(&self) -> bool {
        self.game.can_resize(&self.parameters)
    }

    /// The regions that a new world begins with.
    ///
    /// # Errors
    /// The game refuses its parameters, or the grid does not fit its area; for a person to read.
    pub fn first_map(&self, world: WorldId, cut: GridConfig) -> Result<RegionMap, String> {
        first_map(self.game.bounds(&self.parameters), world, cut)
    }

    /// The same game, built from published files. A wrapped game still needs its parameters.
    pub(crate) fn with_files(&self, files: Files) -> Result<Self, String> {
        Ok(Self { parameters: self.parameters.clone(), ..self.game.with_files(files)? })
    }
}

pub(super) fn first_map(
    bounds: Result<[[f32; 2]; 2], String>,
    world: WorldId,
    cut: GridConfig,
) -> Result<RegionMap, String> {
    let bounds = bounds.map_err(|bad| format!("the game refuses a world with a grid of {cut}: {bad}"))?;
    let list = grid(world, bounds, cut.columns, cut.rows);
    RegionMap::parse(world, MapEpoch(1), &list)
        .map_err(|bad| format!("a grid of {cut} does not fit the world's area: {bad}"))
}

impl<G: Game, S: Seams> From<Served<G>> for AnyServed<S> {
    fn from(served: Served<G>) -> Self {
        let guide_json = play::game_json(served.game.guide().as_ref(), served.game.schema().as_deref());
        let map_json = match served.game.ground(&served.parameters) {
            // What the game does not draw is shown as grass. Parameters that are not the game's are refused when the
            // node starts.
            Ok(ground) if served.map_json == "{}" => {
                let [[west, north], [east, south]] = ground.bounds();
                let side_m = (east - west).max(south - north);
                ground.level().map_or_else(
                    || play::open_json(side_m, GridConfig::default()),
                    |level| play::level_json(side_m, level),
                )
            }
            _ => served.map_json,
        };
        Self { game: Box::new(Typed(served.game)), parameters: served.parameters, map_json, guide_json }
    }
}
