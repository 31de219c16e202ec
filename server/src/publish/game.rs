//! Publishes from a game's folder. This needs the compiler, which only the stock `marchland` has.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use marchland_admin::client::{AdminCluster, AdminEndpoint, Worlds};
use marchland_admin::files::Files;
use marchland_admin::upgrade::publish::{PublishError, Source, plan};
use marchland_proto::net::TokioTransport;
use marchland_proto::patch::PatchSubject;
use marchland_types::output::println;
use tokio::time::sleep;

use crate::scripts;

/// With the pause, this outlasts the restart of a node.
const ATTEMPTS_MAX: u32 = 10;
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// Only the nodes have a Rust game's code, so only they can check its set-up.
pub(crate) fn files_of(game: &Path, shows_warnings: bool) -> anyhow::Result<Files> {
    if scripts::is_game(game) {
        let (pack, rules) = scripts::load(game)?;
        pack.check_names()?;
        pack.check_set_up(&rules)?;
        if shows_warnings {
            scripts::print_warnings(&rules);
        }
        return Ok(pack.to_files());
    }
    ensure!(game.join("Cargo.toml").is_file(), "this is not a game's folder: it has no marchland.toml or Cargo.toml");
    let pack = scripts::compile_as(game, &name_of_rust_game(game)?)?;
    pack.check_names()?;
    let files = pack.to_files();
    ensure!(files.len() > 1, "there is nothing to publish: the folders `rules` and `content` have no game files");
    Ok(files)
}

/// The nodes compare it with the name of their `App`.
fn name_of_rust_game(game: &Path) -> anyhow::Result<String> {
    if game.join(scripts::MANIFEST).is_file() {
        return scripts::name(game);
    }
    let cargo: toml::Table =
        marchland_types::text::read(&game.join("Cargo.toml"))?.parse().context("cannot parse Cargo.toml")?;
    let name = cargo.get("package").and_then(|package| package.get("name")?.as_str());
    Ok(name.context("Cargo.toml has no package: write the game's `name` into a marchland.toml beside it")?.to_owned())
}

/// Publishes to the worlds that `dev` runs, without asking.
pub(crate) async fn to_local_worlds(ready_file: &Path, files: &Files) -> anyhow::Result<()> {
    let ready: serde_json::Value = serde_json::from_str(&marchland_types::text::read(ready_file)?)?;
    for world in ready["worlds"].as_array().into_iter().flatten().filter_map(|name| name.as_str()) {
        let cluster = AdminEndpoint::from_ready_file(ready_file, Worlds::Named(world))?.connect(&TokioTransport)?;
        let mut attempts = 1;
        let failure = loop {
            match publish(&cluster, files).await {
                // `up` restarts a node that has exited, and the developer will not save the file again.
                Err(error) if error.is_transient() && attempts < ATTEMPTS_MAX => println!("{error}; trying again"),
                outcome => break outcome?,
            }
            attempts += 1;
            sleep(RETRY_AFTER).await;
        };
        if let Some(failure) = failure {
            bail!(failure);
        }
    }
    Ok(())
}

/// Returns why the rules have not reached every region, if so.
async fn publish(cluster: &AdminCluster, files: &Files) -> Result<Option<String>, PublishError> {
    let mut plan = plan(cluster, Source::Files(files.clone())).await?;
    if plan.unchanged {
        return Ok(None);
    }
    let failure = plan.carry_out(cluster, false, "saved in `marchland dev`", &|_| ()).await?.failure;
    // The digests of scripts and resources are recorded as settings, but the developer has changed none.
    let is_digest = |name: &str| matches!(name, "scripts" | "resources");
    plan.patch.items.retain(|item| item.subject() != PatchSubject::Setting || !is_digest(&item.name));
    let summary = plan.patch.summary();
    if failure.is_none() && !summary.is_empty() {
        println!("patch: {summary}");
    }
    Ok(failure)
}
