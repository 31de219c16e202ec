//! Under another name, this program is the server of a benchmark's game. A benchmark links such a name to it, and then
//! treats it like the server of any other game.

use std::path::Path;

use anyhow::Context;
use marchland_rules::{App, Rules};

use crate::bench::{LAND_PROGRAM, TRANSFERS_PROGRAM, WORKLOAD_PROGRAM, land_game, transfers_game};
use crate::config::WorldConfig;
use crate::served::Served;

pub(crate) fn is_invoked() -> bool {
    [WORKLOAD_PROGRAM, LAND_PROGRAM, TRANSFERS_PROGRAM].into_iter().any(is_named)
}

fn is_named(program: &str) -> bool {
    std::env::args_os().next().is_some_and(|name| Path::new(&name).ends_with(program))
}

pub(crate) fn serve(world: &WorldConfig) -> anyhow::Result<Served<Rules>> {
    if is_named(LAND_PROGRAM) {
        return crate::app::served(App::new("land").plugin(land_game));
    }
    if is_named(TRANSFERS_PROGRAM) {
        return crate::app::served(App::new("transfers").plugin(transfers_game));
    }
    let rules = App::new("workload").plugin(marchland_workload::game(world.grid.columns, world.grid.rows)).build()?;
    let map = rules.map().cloned().context("the workload has no map")?;
    Served::new(rules, Vec::new()).on_map(&map)
}
