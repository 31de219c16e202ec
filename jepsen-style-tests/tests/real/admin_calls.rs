//! What operators' calls do to a new world of three nodes, and what they cannot do to it.

use anyhow::{Context, ensure};
use marchland_admin::relocate::move_owner;
use marchland_jepsen::cluster::Cluster;
use marchland_jepsen::web;
use marchland_proto::codes::Code;
use marchland_server::config::NodeConfig;
use marchland_types::{CutNumber, GroupId, NodeId, RegionId, WorldId};

use crate::desk::Desk;
use crate::nodes::start_new;
use crate::scene::{Outcome, Scene};

const REGION: GroupId = GroupId::region(WorldId(1), RegionId(1));

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&["--open-ground-m", "256"])?.unplaced();
    cluster.start_by_hand().await?;
    let desk = Desk::of(scene, &cluster);
    desk.until_well(&cluster, 3).await?;
    one_endpoint(&desk, &cluster).await?;
    cuts_do_not_jump(&cluster).await?;
    stuck_operation_is_cancelled(&desk, &mut cluster).await?;
    move_is_recorded(&desk, &mut cluster).await?;
    backups(&desk, &mut cluster).await?;
    Ok(Outcome::Shown("3 of 3 nodes through one endpoint; one record for a move with a node down".into()))
}

async fn one_endpoint(desk: &Desk<'_>, cluster: &Cluster) -> anyhow::Result<()> {
    let (node, name) = (&cluster.ready()?.nodes[0], NodeConfig::load(&cluster.node_config(1))?.cluster);
    let with = |authority: &str, holder: &str| {
        format!(
            "--endpoint {} --authority ~/{authority}/authority.pem --certificate ~/{holder}.pem --key ~/{holder}.key \
             --token-file ~/cluster/admin.token",
            node.grpc
        )
    };
    desk.run(&format!("certs authority --cluster {name} --out ~/other")).await?;
    for (holder, issued) in [
        ("viewer", format!("--cluster {name} --authority ~/cluster --worlds 1")),
        ("of-world-2", format!("--cluster {name} --authority ~/cluster --worlds 2")),
        ("of-staging", "--cluster staging --authority ~/cluster".to_owned()),
        ("stranger", format!("--cluster {name} --authority ~/other")),
    ] {
        desk.run(&format!("certs operator --name eve --role viewer {issued} --out ~/{holder}")).await?;
    }
    let is_well = async || {
        let health = desk.run(&format!("admin {} health", with("cluster", "viewer"))).await?;
        Ok(health.starts_with("well: 3 of 3") && health.contains("last backup: none"))
    };
    cluster.until("one endpoint shows three nodes", is_well).await?;
    desk.run(&format!("verify {}", with("cluster", "viewer"))).await?;
    ensure!(web::get(&node.http, "/").await?.1.contains("3 of 3 nodes"), "the dashboard counts other nodes");
    for (authority, holder, remedy) in [
        ("cluster", "of-world-2", "lists this world"),
        ("cluster", "of-staging", "issued for this cluster"),
        ("cluster", "stranger", "another --certificate"),
        ("other", "viewer", "as --authority"),
    ] {
        for command in ["health", "region move --region 1"] {
            desk.fails(&format!("admin {} {command}", with(authority, holder)), remedy).await?;
        }
    }
    Ok(())
}

async fn cuts_do_not_jump(cluster: &Cluster) -> anyhow::Result<()> {
    let admin = cluster.admin()?;
    for group in [REGION, GroupId::directory(WorldId(1)), GroupId::vault(WorldId(1), 1), GroupId::realm()] {
        let leader = &admin.nodes[cluster.leader(group).await? as usize - 1];
        for number in [u64::MAX, u64::MAX - 1, 1 << 40] {
            let refused = leader.take_cut(group, CutNumber(number)).await?;
            ensure!(refused.code == Code::TooLarge as u32, "cut {number} of {group}: {refused:?}");
            leader.take_cut(group, CutNumber(refused.number)).await?;
        }
    }
    ensure!(cluster.verify().await?.sound(), "not sound after the greatest jumps that are accepted");
    Ok(())
}

async fn stuck_operation_is_cancelled(desk: &Desk<'_>, cluster: &mut Cluster) -> anyhow::Result<()> {
    // The replacement cannot finish: both of its nodes are dead.
    start_new(desk, cluster, 4).await?;
    cluster.kill_node(3).await?;
    let order = "node replace 3 --with 4 --no-wait --key first";
    cluster.until("the replacement has begun", async || Ok(desk.admin(order).await?["id"] == 1)).await?;
    cluster.kill_node(4).await?;
    desk.admin("operation cancel 1").await?;
    let cancelled = desk.admin("operation show 1").await?;
    ensure!(cancelled["state"] == "cancelled", "{cancelled}");
    Ok(())
}

async fn move_is_recorded(desk: &Desk<'_>, cluster: &mut Cluster) -> anyhow::Result<()> {
    let from = cluster.leader(REGION).await?;
    move_owner(&cluster.admin()?, RegionId(1), Some(NodeId(3 - from))).await?;
    let tick = cluster.replica(from, REGION).await?.tick;
    // Longer than the window in which the rate is measured.
    cluster.until("the region ticks on", async || Ok(cluster.replica(from, REGION).await?.tick > tick + 50)).await?;
    let rate = cluster.replica(from, REGION).await?.time_rate;
    ensure!(rate == 100, "the former owner reports {rate} %");

    let is_recorded = async || Ok(desk.admin("operation list").await?[0]["kind"] == "move");
    cluster.until("the move is recorded", is_recorded).await?;
    cluster.start_node(3)?;
    desk.until_well(cluster, 3).await
}

async fn backups(desk: &Desk<'_>, cluster: &mut Cluster) -> anyhow::Result<()> {
    desk.admin("backup --out ~/backups").await?;
    let config = cluster.node_config(1);
    let (damaged, staging) =
        (cluster.data().with_file_name("backups/backup-000002.json"), config.with_file_name("s.toml"));
    std::fs::write(&damaged, "{")?;
    desk.refuses("backup --out ~/backups --keep 1", "the backup is complete, but").await?;
    std::fs::remove_file(damaged)?;
    let listed = desk.run("admin backup list --from ~/backups --json").await?;
    let listed: serde_json::Value = serde_json::from_str(&listed)?;
    ensure!(listed[0]["backup"] == 3 && listed[0]["members"][2]["node"] == 3 && listed[1].is_null(), "{listed}");

    let check = |file| format!("restore --from ~/backups --check --config ~/cluster/node-1/{file}");
    let said = desk.run(&check("node.toml")).await?;
    let third = cluster.ready()?.nodes[2].grpc.clone();
    ensure!(said.contains(&format!("node 3 at {third}")) && !said.contains("warning"), "{said}");
    std::fs::write(
        staging,
        std::fs::read_to_string(&config)?.replace("aurora", "staging").replace(&third, "127.0.0.1:9"),
    )?;
    let said = desk.run(&check("s.toml")).await?;
    ensure!(said.contains("is for world \"staging\"") && said.contains("other members"), "{said}");

    cluster.stop_node(1).await?;
    cluster.start_node(1)?;
    cluster.node_ready(1).await?;
    let metrics = web::get(&cluster.ready()?.nodes[0].http, "/metrics").await?.1;
    let age = metrics.lines().find_map(|line| line.strip_prefix("marchland_backup_age_seconds ")).context("no age")?;
    ensure!(age.parse::<f64>()?.is_finite(), "a restart has lost the time of the backup");
    let knows_backup = async || Ok(desk.admin("health").await?["backup_ms_ago"].is_u64());
    cluster.until("node 1 has caught up, and health knows of the backup", knows_backup).await?;
    cluster.stop_all().await
}
