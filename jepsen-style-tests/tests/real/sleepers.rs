//! A border moves at one end of a world. The region at the other end sleeps on, and takes the map when players come.

use anyhow::ensure;
use marchland_types::{GroupId, RegionId, WorldId};

use crate::desk::Desk;
use crate::failover::{all_here, end_bots, start_bots};
use crate::scene::{Outcome, Scene};

const REGIONS: usize = 6;

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&["--nodes", "1", "--open-ground-m", "1800", "--grid", "6x1"])?;
    cluster.start().await?;
    let desk = Desk::of(scene, &cluster);
    let region = async |number| cluster.replica(1, GroupId::region(WorldId(1), RegionId(number))).await;
    cluster.until("they sleep", async || Ok(region(1).await?.asleep && region(6).await?.asleep)).await?;
    let (near, far) = (region(1).await?.tick, region(6).await?.tick);
    desk.admin("map --border 1,2 --by 20").await?;
    desk.admin("region split --region 1 --x 100").await?;
    ensure!(
        region(1).await?.tick > near && region(6).await?.tick == far,
        "the far region has woken, or the near one not"
    );
    let mut bots = start_bots(scene, &cluster, "wander", REGIONS)?;
    all_here(&cluster, REGIONS).await?;
    cluster.until("a player is in the far region", async || Ok(region(6).await?.sessions > 0)).await?;
    end_bots(&mut bots).await?;
    ensure!(cluster.verify().await?.sound(), "not sound");
    cluster.stop().await?;
    Ok(Outcome::Shown("the far region slept through two maps".into()))
}
