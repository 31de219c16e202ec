//! Publishes from a game's folder. This needs the compiler, which only the stock `marchland` has.

use std::path::Path;

use anyhow::{bail, ensure};
use marchland_admin::client::{AdminEndpoint, Worlds};
use marchland_admin::files::Files;
use marchland_admin::upgrade::publish::{Source, plan};
use marchland_proto::net::TokioTransport;
use marchland_types::output::println;

use crate::scripts;

/// Only the nodes have a Rust game's code, so only they can check its set-up.
pub(crate) fn files_of(game: &Path) -> anyhow::Result<Files> {
    if scripts::is_game(game) {
        return Ok(scripts::load(game)?.0.to_files());
    }
    ensure!(game.join("Cargo.toml").is_file(), "this is not a game's folder: it has no marchland.toml or Cargo.toml");
    let files = scripts::compile_as(game, "")?.to_files();
    ensure!(!files.is_empty(), "there is nothing to publish: the folders `rules` and `content` have no game files");
    Ok(files)
}

/// Publishes to the worlds that `dev` runs, without asking.
pub(crate) async fn to_local_worlds(ready_file: &Path, files: &Files) -> anyhow::Result<()> {
    let ready: serde_json::Value = serde_json::from_str(&marchland_types::text::read(ready_file)?)?;
    for world in ready["worlds"].as_array().into_iter().flatten().filter_map(|name| name.as_str()) {
        let cluster = AdminEndpoint::from_ready_file(ready_file, Worlds::Named(world))?.connect(&TokioTransport)?;
        let plan = plan(&cluster, Source::Files(files.clone())).await?;
        if plan.unchanged {
            continue;
        }
        if let Some(failure) = plan.carry_out(&cluster, false, "saved in `marchland dev`", &|_| ()).await?.failure {
            bail!(failure);
        }
        if let Some(summary) = Some(plan.patch.summary()).filter(|summary| !summary.is_empty()) {
            println!("patch: {summary}");
        }
    }
    Ok(())
}
