//! The arguments of `marchland replay`. They name a node's data folder, or a failure that a cluster keeps.

use std::path::PathBuf;
use std::sync::Arc;

use anyhow::Context;
use clap::{ArgGroup, Args};
use marchland_admin::command::FailureSource;
use marchland_admin::failed_tick::FailureId;
use marchland_proto::storage::FailedTick;
use marchland_types::output::{eprintln, println};
use marchland_types::text::printable;

use super::filter::EntityChoice;
use super::output::utc;
use super::source::Source;

/// The options that ask a cluster.
const KEPT: [&str; 2] = ["failure", "failures"];

/// Arguments of `marchland replay`.
#[derive(Args, Clone, Debug)]
#[command(after_help = "Examples:\n  \
    marchland replay --failure 5e0c71a9 --debug\n  \
    marchland replay --data marchland-data/node-1 --region 1 --summary\n  \
    marchland replay --data marchland-data/node-1 --region 1 --from 4000 --to 4200 --entity Ada")]
#[command(group = ArgGroup::new("what").args(["failure", "failures", "data"]).required(true))]
pub struct ReplayArgs {
    /// Fetch the tick in which a handler has failed, and run it here. `health` and the console show its ID. Requires
    /// the admin role.
    #[arg(long, value_name = "ID")]
    pub failure: Option<FailureId>,
    /// List the failures whose ticks the nodes keep.
    #[arg(long, conflicts_with = "map")]
    pub failures: bool,
    /// Wait for a debugger, and stop in the scripts of the failed tick.
    #[arg(long, conflicts_with_all = ["data", "failures"])]
    pub debug: bool,
    /// Loopback port for the Debug Adapter Protocol; 0 chooses a free one. Implies --debug. [default: 4711]
    #[arg(long, value_name = "PORT", conflicts_with_all = ["data", "failures"])]
    pub debug_port: Option<u16>,
    /// A node's data folder, or the node-K folder that `up` created for it. The node may be running.
    #[arg(long, requires = "region", conflicts_with_all = ["profile", "ready_file", "world", "endpoint"])]
    pub data: Option<PathBuf>,
    /// ID of the region to replay.
    #[arg(long, conflicts_with_all = KEPT)]
    pub region: Option<u32>,
    /// The world's map file, if `node.toml` specifies a custom map.
    #[arg(long, value_name = "FILE")]
    pub map: Option<PathBuf>,
    /// First tick to print. [default: the earliest tick after which the log has no gaps]
    #[arg(long, conflicts_with_all = KEPT)]
    pub from: Option<u64>,
    /// Last tick to replay. [default: the last tick known to be committed]
    #[arg(long, conflicts_with_all = KEPT)]
    pub to: Option<u64>,
    /// Print only events involving this entity, given as an entity ID or a character name.
    #[arg(long, conflicts_with_all = KEPT)]
    pub entity: Option<EntityChoice>,
    /// Print only events involving the item with this ID.
    #[arg(long, conflicts_with_all = KEPT)]
    pub item: Option<u64>,
    /// Print only the summary, which shows whether all recorded hashes match.
    #[arg(long, conflicts_with_all = ["entity", "item", "failure", "failures"])]
    pub summary: bool,
    /// Print one JSON document to standard output, without a progress bar.
    #[arg(long, conflicts_with_all = KEPT)]
    pub json: bool,
    #[command(flatten)]
    cluster: FailureSource,
    /// That of `failure`, once it is fetched.
    #[arg(skip)]
    pub(super) tick: Option<Arc<FailedTick>>,
}

impl ReplayArgs {
    /// Fetches the tick of `--failure`. It stays in memory, so no player's data is left on this machine.
    ///
    /// # Errors
    /// No node has sent it.
    pub async fn fetch(&mut self, id: FailureId) -> anyhow::Result<()> {
        let tick = self.cluster.fetch(id).await.with_context(|| format!("cannot fetch failure {id}"))?;
        self.tick = Some(Arc::new(tick));
        Ok(())
    }

    /// Runs `--failures`.
    ///
    /// # Errors
    /// No node has answered.
    pub async fn list(&self) -> anyhow::Result<()> {
        let (failures, errors) = self.cluster.list().await?;
        errors.iter().for_each(|error| eprintln!("warning: {error}"));
        for failure in &failures {
            println!("{}  {}  {}", FailureId(failure.failure), utc(failure.last_ms), printable(&failure.text));
        }
        if failures.is_empty() {
            println!("No failed ticks are kept.");
        }
        Ok(())
    }

    pub(super) fn source(&self) -> anyhow::Result<Source> {
        let (data, region) = self.data.as_ref().zip(self.region).context("--data and --region are required")?;
        Source::open(data, region)
    }
}
