//! `marchland fork`: gives a copied data folder an identity of its own.

use std::path::PathBuf;

use clap::Args;
use marchland_types::output::{eprintln, println};

use crate::command::block_on;
use crate::config::NodeConfig;
use crate::node::{NodeSettings, ServeAny, keep_files_private, migrate, revival};
use crate::revive::{announce, copy_warnings};

/// Arguments of `marchland fork`.
#[derive(Args, Clone, Debug)]
#[command(after_help = "Example: marchland fork --config staging-1/node.toml\n\n\
    Run this on a copy, never on an original: the folder cannot return to its former world.")]
pub struct ForkArgs {
    /// Configuration file of the node that has the copy. The new world takes its name and members from this file.
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
}

pub(crate) fn run(args: &ForkArgs, serve: ServeAny<'_>) -> anyhow::Result<()> {
    keep_files_private();
    let config = NodeConfig::load_with_environment(&args.config)?;
    config.check_for_copy()?;
    migrate::check_log(&config.data, || serve(&config.world))?;
    announce(&config, &args.config);
    let lineage = block_on(revival::fork_here(NodeSettings::without_players(&config)?))?;
    let members: Vec<_> = config.members.iter().map(|member| format!("{} at {}", member.node, member.grpc)).collect();
    copy_warnings(&config).iter().for_each(|warning| eprintln!("warning: {warning}"));
    println!(
        "{} now holds a separate world: {:?}, lineage {lineage:016x}, nodes {}\n\
         Start this node, then start the other members with empty data folders. Then run `marchland verify`.",
        config.data.display(),
        config.world.name,
        members.join(", ")
    );
    Ok(())
}
