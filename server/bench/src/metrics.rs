//! Reads the nodes' Prometheus metrics.

use marchland_bots::fetch_page;
use marchland_up::ready::ReadyNode;

pub(super) struct Metrics(String);

impl Metrics {
    pub(super) async fn of(nodes: &[ReadyNode]) -> anyhow::Result<Self> {
        let pages = futures::future::try_join_all(nodes.iter().map(|node| fetch_page(&node.http, "/metrics")));
        Ok(Self(pages.await?.join("\n")))
    }

    /// Over all nodes and labels. It is 0 for a build without this metric.
    pub(super) fn sum(&self, name: &str) -> f64 {
        let series = self.0.lines().filter(|line| line.split(['{', ' ']).next() == Some(name));
        series.filter_map(|line| line.rsplit(' ').next()?.parse::<f64>().ok()).sum()
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_sum_has_all_series_of_exactly_one_name() {
        let page = "# HELP jobs 9\njobs{kind=\"a b\"} 1.5\njobs 2\njobs_total 40\n";
        assert_eq!(super::Metrics(page.into()).sum("jobs"), 3.5);
    }
}
