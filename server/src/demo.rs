//! The demo world, as this server serves it.

use std::process::ExitCode;
use std::sync::Arc;

use anyhow::Context;
use frontier::map::FrontierMap;
use frontier::{Features, Frontier, Parameters};
use marchland_node::play;
use marchland_rules::Rules;
pub use marchland_up::layout::{check_demo as check, features_of};
use prost::Message;

use crate::config::{DemoEdition, GridConfig, GroundConfig, WorldConfig};
use crate::drill::Drilled;
use crate::preview;
use crate::replay::{AnyServe, ReplayArgs, is_recorded_with};
use crate::seams::Production;
use crate::served::{AnyServed, Served};

/// [`serve`], for commands that do not know the game's type.
pub struct Demo;

impl AnyServe for Demo {
    fn serve(&self, world: &WorldConfig) -> anyhow::Result<AnyServed<Production>> {
        if world.published {
            return Ok(serve_published(world)?.into());
        }
        if let Some(level) = preview::serve(world)? {
            return Ok(level.into());
        }
        if !world.social {
            return Ok(serve(world)?.into());
        }
        // The page `/play` has the demo's own client.
        Ok(AnyServed { guide_json: "null".into(), ..serve_social(world)?.into() })
    }

    fn drilled(&self, world: &WorldConfig) -> anyhow::Result<Box<dyn Drilled>> {
        if let Some(level) = preview::serve(world)? {
            return Ok(Box::new(level.game));
        }
        Ok(if world.social { Box::new(serve_social(world)?.game) } else { Box::new(serve(world)?.game) })
    }

    fn replay(&self, args: &ReplayArgs) -> anyhow::Result<ExitCode> {
        if crate::replay::has_published_rules(args) {
            return crate::replay::main(args, serve_published);
        }
        // A log records only the hash of its rules, so each possible world is built and compared with it.
        let grounds = [GroundConfig::Map, GroundConfig::Open { side_m: 100.0 }];
        for (features, ground) in Features::of_all_apps().flat_map(|it| grounds.map(|ground| (it, ground))) {
            let app = |world: &WorldConfig| serve_app(&WorldConfig { ground, ..world.clone() }, features);
            if is_recorded_with(args, app) {
                return crate::replay::main(args, app);
            }
        }
        let level = |world: &WorldConfig| preview::serve(world)?.context("the map is not a level");
        if is_recorded_with(args, level) { crate::replay::main(args, level) } else { crate::replay::main(args, serve) }
    }
}

/// Instead of the demo, whatever is published to the world.
fn serve_published(_world: &WorldConfig) -> anyhow::Result<Served<Rules>> {
    crate::app::served(&mut marchland_script::host(Default::default()).app())
}

/// The demo world, on the ground that its configuration asks for.
///
/// # Errors
/// The configuration asks for more than [`check`] allows, or the map cannot be used.
pub fn serve(world: &WorldConfig) -> anyhow::Result<Served<Frontier>> {
    check(world).map_err(anyhow::Error::msg)?;
    let game = match &world.map {
        Some(path) => Frontier::on(FrontierMap::load_by(world.reader().map_err(anyhow::Error::msg)?, path)?),
        None => Frontier::new().context("cannot load the demo world's content")?,
    };
    let parameters = match world.ground {
        GroundConfig::Map => Parameters::map(),
        GroundConfig::Open { side_m } => Parameters::open(side_m, 0),
    };
    let parameters = parameters.grid(world.grid.columns, world.grid.rows).animals(world.animals);
    let parameters = parameters.village(world.edition == DemoEdition::Village);
    let map_json = map_json(world.ground, world.grid, game.aurora())?;
    Ok(Served { map_json, ..Served::new(game, parameters.encode_to_vec()) })
}

/// The same with chat, friends, parties, guilds and a leaderboard, and with the world's further features.
///
/// # Errors
/// See [`serve`].
pub fn serve_social(world: &WorldConfig) -> anyhow::Result<Served<Rules>> {
    serve_app(world, features_of(world))
}

fn serve_app(world: &WorldConfig, features: Features) -> anyhow::Result<Served<Rules>> {
    let Served { game, parameters, map_json } = serve(world)?;
    let game = Arc::into_inner(game).context("the game is shared")?;
    let rules = features.app(game, parameters.clone()).build()?;
    Ok(Served { map_json, ..Served::new(rules, parameters) })
}

/// The ground as the browser client draws it.
fn map_json(ground: GroundConfig, grid: GridConfig, map: &FrontierMap) -> anyhow::Result<String> {
    Ok(match ground {
        GroundConfig::Open { side_m } => play::open_json(side_m, grid),
        GroundConfig::Map => play::map_json(map.ground(), &map.tiles, &map.tile_names, grid)?,
    })
}
