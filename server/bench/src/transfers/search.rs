//! The search for a system's peak over the number of clients. Both sides use it.

use hdrhistogram::Histogram;
use serde::Serialize;

/// The search ends after this many steps in a row that are not better than the best.
const PATIENCE: u32 = 2;
/// A smaller gain is noise.
const GAIN_MIN: f64 = 1.03;

/// Which accounts are paid. Any other account pays.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Mix {
    Uniform,
    /// [`HOT_PERCENT`] of the transfers pay one of the last [`HOT_ACCOUNTS`].
    Hot,
}

pub(super) const HOT_PERCENT: u32 = 80;
pub(super) const HOT_ACCOUNTS: u32 = 10;
pub(super) const AMOUNT_MAX: u64 = 100;

/// One measurement.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(super) struct Step {
    pub(super) clients: u32,
    pub(super) per_s: f64,
    pub(super) p50_ms: f64,
    pub(super) p99_ms: f64,
}

impl Step {
    pub(super) fn new(clients: u32, per_s: f64, latency_us: &Histogram<u64>) -> Self {
        let [p50_ms, p99_ms] = [0.5, 0.99].map(|quantile| latency_us.value_at_quantile(quantile) as f64 / 1000.0);
        Self { clients, per_s, p50_ms, p99_ms }
    }
}

/// The best step of one mix, and all of its steps.
#[derive(Debug, Default, Serialize)]
pub(super) struct Peak {
    #[serde(flatten)]
    pub(super) best: Step,
    pub(super) steps: Vec<Step>,
    #[serde(skip)]
    misses: u32,
}

impl Peak {
    fn add(&mut self, step: Step) {
        self.misses = if step.per_s > self.best.per_s * GAIN_MIN { 0 } else { self.misses + 1 };
        if step.per_s > self.best.per_s {
            self.best = step;
        }
        self.steps.push(step);
    }
}

#[derive(Debug, Default, Serialize)]
pub(super) struct Peaks {
    pub(super) uniform: Peak,
    pub(super) hot: Peak,
}

/// Measures both mixes with ever more clients, up to `most`. It never goes back, so no player has to sign out.
pub(super) async fn peaks(
    first: u32,
    growth: f64,
    most: u32,
    mut measure: impl AsyncFnMut(u32, Mix) -> anyhow::Result<Step>,
) -> anyhow::Result<Peaks> {
    let mut peaks = Peaks::default();
    let next = |clients: &u32| (*clients < most).then(|| most.min((f64::from(*clients) * growth).ceil() as u32));
    for clients in std::iter::successors(Some(first.min(most)), next) {
        for (mix, peak) in [(Mix::Uniform, &mut peaks.uniform), (Mix::Hot, &mut peaks.hot)] {
            if peak.misses < PATIENCE {
                peak.add(measure(clients, mix).await?);
            }
        }
    }
    Ok(peaks)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_search_passes_one_dip_and_ends_after_two_or_at_the_limit() {
        let measure = async |clients: u32, mix: Mix| {
            let per_s = match (mix, clients) {
                (Mix::Hot, _) => f64::from(clients),
                (Mix::Uniform, 1) => 10.0,
                (Mix::Uniform, 4) => 20.0,
                (Mix::Uniform, _) => 5.0,
            };
            anyhow::Ok(Step { clients, per_s, ..Step::default() })
        };
        let Peaks { uniform, hot } = peaks(1, 2.0, 50, measure).await.unwrap();
        let tried = |peak: &Peak| peak.steps.iter().map(|step| step.clients).collect::<Vec<_>>();
        assert_eq!((uniform.best.clients, tried(&uniform)), (4, vec![1, 2, 4, 8, 16]));
        assert_eq!((hot.best.clients, tried(&hot)), (50, vec![1, 2, 4, 8, 16, 32, 50]));
    }
}
