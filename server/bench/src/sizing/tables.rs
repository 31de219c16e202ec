//! Prints the costs, the check and the sizes.

use marchland_admin::handlers::HandlerTime;

use super::model::{Costs, Size};
use crate::directory::{DirectoryCosts, EventCost};
use crate::pools::Pool;
use crate::print_table;
use crate::scale::{TRAFFIC_HEADER, USAGE_HEADER, Usage};

const HANDLERS_SHOWN: usize = 12;

pub(super) fn print_handlers(handlers: &[HandlerTime]) {
    let total: f64 = handlers.iter().map(|it| it.core_percent).sum();
    let rows = handlers.iter().take(HANDLERS_SHOWN).map(|HandlerTime { name, core_percent }| {
        vec![name.clone(), format!("{:.1}", 100.0 * core_percent / total), format!("{core_percent:.3}")]
    });
    if !handlers.is_empty() {
        print_table(
            "Measured time in handlers and systems, on the leaders",
            &["Handler", "Share, %", "Of a core, %"],
            rows,
        );
    }
}

pub(super) fn print(costs: &Costs, checks: &[(u32, Usage)], sizes: &[Size]) {
    let parts = [("a node", costs.node), ("a region", costs.region), ("100 players", costs.player.times(100.0))];
    let rows = parts.map(|(name, cost)| [name.to_owned()].into_iter().chain(cost.cells(2)).collect());
    print_table("Measured costs", &[&["Cost of"], &USAGE_HEADER[..]].concat(), rows);
    let rows = parts.map(|(name, cost)| traffic_row(name.to_owned(), cost.times(1e-3)));
    print_table("Measured traffic, kB/s", &[&["Of"], &TRAFFIC_HEADER[..]].concat(), rows);

    let DirectoryCosts { sign_in, crossing, rest_of_sign_in_us, .. } = costs.directory;
    let events =
        [("sign-in", sign_in), ("crossing", crossing)].map(|(name, EventCost { leader_us, follower_us, .. })| {
            [(format!("a {name}, leader, µs"), leader_us), (format!("a {name}, follower, µs"), follower_us)]
        });
    let rows = parts.map(|(name, cost)| (format!("{name}, %"), cost.pool_cpu_percent)).into_iter();
    let rows = rows.chain(events.concat()).chain([("a sign-in, elsewhere, µs".to_owned(), rest_of_sign_in_us)]);
    let rows = rows.map(|(name, cost)| [name].into_iter().chain(cost.0.map(|it| format!("{it:.2}"))).collect());
    print_table("Measured CPU time by thread pool", &[&["Cost of"], &Pool::NAMES[..]].concat(), rows);

    let rows = checks.iter().map(|(nodes, ratios)| {
        let traffic = ratios.traffic();
        let ratios = [ratios.replica_cpu_percent, ratios.edge_cpu_percent, ratios.rss_bytes, ratios.log_bytes_per_s];
        [nodes.to_string()]
            .into_iter()
            .chain(ratios.into_iter().chain(traffic).map(|ratio| format!("{ratio:.2}")))
            .collect()
    });
    if !checks.is_empty() {
        print_table(
            "The model, divided by the measurement",
            &[&["Nodes", "Replica CPU", "Edge CPU", "Memory", "Log"], &TRAFFIC_HEADER[..]].concat(),
            rows,
        );
    }

    let rows = sizes.iter().map(|Size { shape, service_groups, per_node, busiest_pool: (pool, load), limits }| {
        let named = limits.iter().enumerate().filter(|(rank, (_, used))| *rank == 0 || *used > 1.0);
        let named = named.map(|(_, (limit, used))| format!("{} {:.0}%", limit.name(), used * 100.0));
        let pool = format!("{} {:.0}%", Pool::NAMES[*pool as usize], load * 100.0);
        let cores = (per_node.replica_cpu_percent + per_node.edge_cpu_percent) / 100.0;
        let figures =
            [cores, per_node.rss_bytes / 1e9, per_node.log_bytes_per_s / 1e6].map(|value| format!("{value:.1}"));
        let instances = costs.total(*shape).instances as u32;
        let counts =
            [shape.players, shape.regions, instances, shape.nodes, *service_groups].map(|count| count.to_string());
        counts.into_iter().chain(figures).chain([pool, named.collect::<Vec<_>>().join(", ")]).collect()
    });
    let header = [
        "Players",
        "Regions",
        "Instances",
        "Nodes",
        "Service groups",
        "Busy cores",
        "Memory, GB",
        "Log, MB/s",
        "Busiest pool",
        "Tightest limits",
    ];
    print_table("Extrapolated sizes. Cores, memory and log are per node.", &header, rows);

    let rows = sizes.iter().map(|it| traffic_row(it.shape.players.to_string(), costs.total(it.shape).times(1e-6)));
    let title =
        "Extrapolated traffic of the whole world, MB/s. In three zones, most traffic between nodes crosses zones.";
    print_table(title, &[&["Players"], &TRAFFIC_HEADER[..]].concat(), rows);
}

fn traffic_row(name: String, usage: Usage) -> Vec<String> {
    [name].into_iter().chain(usage.traffic().map(|value| format!("{value:.1}"))).collect()
}
