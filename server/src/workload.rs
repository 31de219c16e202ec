//! Under another name, this program is the server of the standard workload. `bench sizing` links that name to it, and
//! then treats it like the server of any other game.

use std::path::Path;

use anyhow::Context;
use marchland_rules::{App, Rules};

use crate::config::WorldConfig;
use crate::served::Served;

pub(crate) fn is_invoked() -> bool {
    std::env::args_os().next().is_some_and(|name| Path::new(&name).ends_with(crate::bench::WORKLOAD_PROGRAM))
}

pub(crate) fn serve(world: &WorldConfig) -> anyhow::Result<Served<Rules>> {
    let rules = App::new("workload").plugin(marchland_workload::game(world.grid.columns, world.grid.rows)).build()?;
    let map = rules.map().cloned().context("the workload has no map")?;
    Served::new(rules, Vec::new()).on_map(&map)
}
