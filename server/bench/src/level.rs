//! Measures what a 3D level costs: the CPU time of the usual crowd, and the memory of a large height map.

use marchland_bots::Behaviour;
use marchland_maps::{LevelFile, samples};
use marchland_node::config::GridConfig;
use marchland_region_core::Pcg;
use marchland_region_core::level::{Movement, Parts, Shape};
use marchland_up::cluster::Cluster;
use marchland_up::layout::{ClusterPlan, OwnMap};
use serde_json::json;

use super::crowd::{CrowdArgs, measure, measure_on};
use super::failover::plan;
use super::process::rss_bytes;
use super::{Outcome, dismiss, on_cluster, players, settled_owners};
use crate::site::Site;

const LARGE_SIDE_M: u32 = 2000;
/// One crate or pillar stands on each square of this side.
const PLOT_M: u32 = 5;

/// Rough hills, which do not compress well. `dressed_m` is the side of the part with crates and spawn points.
fn write(dir: &Site, side_m: u32, hills_m: u32, dressed_m: u32) -> anyhow::Result<OwnMap> {
    let (mut random, mut hills) = (Pcg::new(1, 1), samples::hills([0.0; 2], hills_m, 1.5));
    hills.heights.iter_mut().for_each(|height| *height += random.below(32) as f32 / 256.0);
    let bounds = [[0.0, -20.0, 0.0], [side_m as f32, 100.0, side_m as f32]];
    let (mut parts, mut spawns) = (Parts { bounds, height_maps: vec![hills], ..Parts::default() }, Vec::new());
    let plots = dressed_m / PLOT_M;
    for plot in 0..plots * plots {
        let [x, z] = [plot % plots, plot / plots].map(|it| (it * PLOT_M) as f32);
        parts.add_box([x, 0.0, z], [x + 1.0, random.between(1.0, 4.0), z + 1.0]);
        spawns.push(samples::marker(plot + 1, "", "spawn", [x + 3.0, 2.0, z + 3.0]));
    }
    let path = dir.join(format!("{side_m}-{hills_m}.level"));
    std::fs::create_dir_all(dir.to_path_buf())?;
    std::fs::write(
        &path,
        LevelFile::write_with(&parts, Movement { shape: Shape::Capsule, ..Movement::default() }, &spawns),
    )?;
    // Only `up` compares the content hash.
    Ok(OwnMap { file: std::path::absolute(path)?, content: String::new(), reader: None })
}

/// The mean resident memory of a node that hosts all regions.
async fn node_mb(dir: &Site, hills_m: u32, grid: GridConfig) -> anyhow::Result<f64> {
    let map = Some(write(dir, LARGE_SIDE_M, hills_m, 20)?);
    let asked = dir.asked(&ClusterPlan { grid, map, ..plan("level", &dir.below(format!("{hills_m}-{grid}")))? });
    on_cluster(dir, asked, async |servers| {
        settled_owners(&Cluster::of(&servers.ready())?, grid.regions() as usize).await?;
        dismiss(players(servers, 6, Behaviour::Wander).await?).await?;
        let sizes = servers.pids().into_iter().map(rss_bytes).collect::<Result<Vec<_>, _>>()?;
        Ok(sizes.iter().sum::<u64>() as f64 / sizes.len() as f64 / 1e6)
    })
    .await
}

pub(super) async fn run(args: &CrowdArgs, dir: &Site, talk: bool) -> anyhow::Result<Outcome> {
    let scene = args.scene()?;
    let side_m = scene.side_m().ceil() as u32;
    let flat = measure(&scene, &dir.below("flat"), talk).await?;
    let level = measure_on(&scene, Some(write(dir, side_m, side_m, side_m)?), &dir.below("level"), talk).await?;
    let (mut results, mut baseline) = (level.results(), flat.results());
    for grid in [GridConfig::default(), GridConfig { columns: 6, rows: 6 }] {
        let (without, with) = (node_mb(dir, 20, grid).await?, node_mb(dir, LARGE_SIDE_M, grid).await?);
        baseline["node_mb"][grid.to_string()] = json!(without);
        results["height_map_mb"][grid.to_string()] = json!(with - without);
    }
    let ratios = [("cpu_to_flat".to_owned(), level.cpu_us_per_update() / flat.cpu_us_per_update())].into();
    Ok(Outcome { name: "level", params: scene.params(), results, baseline, ratios })
}
