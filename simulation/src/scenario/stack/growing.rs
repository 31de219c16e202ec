//! An operator who doubles the service groups and vaults, and sometimes splits the new service groups again.

use std::rc::Rc;
use std::time::Duration;

use marchland_admin::operations::{self, State};
use marchland_proto::storage::GroupCounts;
use marchland_proto::storage::operation_order::Change;
use rand::RngExt;
use rand_pcg::Pcg64Mcg;
use tokio::time::{Instant, sleep};

use super::LOAD_MS;
use super::node::Stage;
use super::reshaping::{AGAIN, Operator};
use crate::world::Boot;

pub(in crate::scenario) const GROWN: &str = "worlds grown";

pub(super) async fn grow(boot: Boot, stage: Rc<Stage>, mut random: Pcg64Mcg) -> anyhow::Result<()> {
    let mut operator = Operator::new(&boot, &stage)?;
    stage.is_growing.set(true);
    while !stage.is_loaded.get() {
        sleep(AGAIN).await;
    }
    let end = Instant::now() + Duration::from_millis(LOAD_MS);
    let first = operator.world().await;
    sleep(Duration::from_millis(random.random_range(0..2_000))).await;
    let doubled = GroupCounts { service_groups: 2 * first.service_groups, vaults: 2 * first.vaults };
    grow_to(&mut operator, doubled).await;
    if Instant::now() < end && random.random_bool(0.3) {
        grow_to(&mut operator, GroupCounts { service_groups: 3 * first.service_groups + 1, ..doubled }).await;
    }
    operator.count(GROWN);
    stage.is_growing.set(false);
    std::future::pending().await
}

async fn grow_to(operator: &mut Operator, wanted: GroupCounts) {
    loop {
        if let Some(id) = operator.order(Change::Groups(wanted)).await {
            let watched = operations::watch(&operator.cluster, id, Duration::from_secs(60), |_| ()).await;
            if watched.is_ok_and(|operation| operation.state == State::Done) {
                return;
            }
        }
        sleep(AGAIN).await;
        operator.cluster = operator.cluster.current().await;
    }
}
