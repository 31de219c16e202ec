//! An operator who gives the world the next edition of the demo's rules, as `docs/upgrading.md` says.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use marchland_admin::upgrade::upgrade;
use marchland_types::NodeId;
use rand::RngExt;
use rand_pcg::Pcg64Mcg;
use tokio::time::sleep;

use super::SHARDS;
use super::node::Stage;
use super::operator::connect;
use crate::world::Boot;
use crate::{machine, trace_line};

/// Between two looks of the operator, and two orders.
const AGAIN: Duration = Duration::from_millis(200);

/// The rules version of a build.
pub(in crate::scenario) type Edition = u64;
const FIRST: Edition = 1;

thread_local! {
    /// The build that each node runs from its next start on.
    static INSTALLED: Cell<[Edition; SHARDS as usize]> = const { Cell::new([FIRST; SHARDS as usize]) };
}

/// The build on the machine whose turn it is.
pub(in crate::scenario) fn installed_edition() -> Edition {
    machine::current_name().node().and_then(|node| INSTALLED.get().get(node.0 as usize - 1).copied()).unwrap_or(FIRST)
}

/// Before any node starts.
pub(super) fn begin_with(edition: Edition) {
    INSTALLED.set([edition; SHARDS as usize]);
}

fn install(node: u32, edition: Edition) {
    trace_line!("n{node} gets edition {edition}");
    let mut installed = INSTALLED.get();
    installed[node as usize - 1] = edition;
    INSTALLED.set(installed);
}

/// Replaces one node, gives the order until it is done, and replaces the others.
pub(super) async fn roll_out(boot: Boot, stage: Rc<Stage>, mut random: Pcg64Mcg) -> anyhow::Result<()> {
    let cluster = connect(&boot)?;
    stage.rolls_out.set(true);
    while !stage.is_loaded.get() {
        sleep(AGAIN).await;
    }
    sleep(Duration::from_millis(random.random_range(0..3_000))).await;
    let (next, first) = (INSTALLED.get()[0] + 1, random.random_range(1..=SHARDS));
    install(first, next);
    loop {
        sleep(AGAIN).await;
        if stage.builds.borrow().get(&first).is_none_or(|build| build.edition != next) {
            continue;
        }
        let answer = upgrade(&cluster, Some(NodeId(first)), |_, _| {}).await;
        trace_line!("upgrade: {answer:?}");
        if answer.is_ok_and(|upgraded| upgraded.kept.is_empty()) {
            break;
        }
        stage.ordered_again.set(stage.ordered_again.get() + 1);
    }
    for node in (0..SHARDS).map(|step| (first + step) % SHARDS + 1) {
        install(node, next);
        while stage.builds.borrow().get(&node) != Some(&Build { edition: next, runs_all: true }) {
            sleep(AGAIN).await;
        }
    }
    stage.upgrades.set(1);
    stage.rolls_out.set(false);
    std::future::pending().await
}

/// What a node said last of its rules.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Build {
    pub(super) edition: Edition,
    /// Each of its regions has these rules.
    pub(super) runs_all: bool,
}
