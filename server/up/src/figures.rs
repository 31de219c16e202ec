//! What `up` shows while the cluster runs: one line, renewed in place on a terminal, a line every five seconds
//! elsewhere. A halted region, a failed replica and a limit that cuts views are each reported once, with the reason.

use std::collections::BTreeSet;
use std::io::IsTerminal;
use std::path::PathBuf;
use std::time::Duration;

use indicatif::{ProgressBar, ProgressStyle};
use marchland_admin::health::{Finding, Told};
use marchland_bots::Counters;
use marchland_types::output::println;
use tokio::time::{Interval, MissedTickBehavior, interval};

use crate::cluster::Cluster;

/// The running figures.
pub struct Figures {
    cluster: Cluster,
    bots: Vec<Counters>,
    every: Interval,
    line: Option<ProgressBar>,
    /// The cluster's folder, with the logs of its nodes.
    data: PathBuf,
    told: BTreeSet<String>,
}

impl Figures {
    /// Figures of a cluster, and of the players that `up` itself runs, by world.
    pub fn new(cluster: Cluster, bots: Vec<Counters>, data: PathBuf) -> Self {
        let terminal = std::io::stdout().is_terminal();
        let line = terminal.then(|| {
            let bar = ProgressBar::new_spinner();
            bar.set_style(ProgressStyle::with_template("{msg}").unwrap_or_else(|_| ProgressStyle::default_spinner()));
            bar
        });
        let mut every = interval(Duration::from_secs(if terminal { 1 } else { 5 }));
        every.set_missed_tick_behavior(MissedTickBehavior::Delay);
        Self { cluster, bots, every, line, data, told: BTreeSet::new() }
    }

    /// Waits until the next figures are due, and shows them. Cancel-safe.
    pub async fn next(&mut self) {
        self.every.tick().await;
        let (mut text, health) = self.cluster.look().await;
        for told in &health.findings {
            if matches!(told.finding, Finding::Halted { .. } | Finding::Failed { .. })
                && self.told.insert(told.cause.clone())
            {
                self.say(&self.in_full(told));
            }
        }
        for notice in &health.notices {
            if matches!(notice.finding, Finding::ViewCut { .. }) && self.told.insert(notice.cause.clone()) {
                self.say(&format!("warning: {}\n    {}", notice.cause, notice.remedy));
            }
        }
        for bots in &self.bots {
            text.push_str(&format!(" | bots {}", bots.line()));
        }
        match &self.line {
            Some(bar) => bar.set_message(text),
            None => println!("{text}"),
        }
    }

    /// A finding with the line of code that it came from, if a log has that, and its remedy.
    fn in_full(&self, told: &Told) -> String {
        let place = told.nodes.iter().find_map(|node| {
            let said = super::reasons::tail(&self.data.join(format!("node-{node}/node.log")), 0).ok()?;
            super::reasons::place_of(&said, &told.cause)
        });
        let place = place.map_or_else(String::new, |place| format!(" (panicked at {place})"));
        format!("{}{place}\n    {}", told.cause, told.remedy)
    }

    /// Shows something that stays.
    pub fn say(&self, text: &str) {
        match &self.line {
            Some(bar) => bar.println(text),
            None => println!("{text}"),
        }
    }

    /// Prints above the renewed line, while [`Self::next`] is running.
    pub fn printer(&self) -> impl Fn(&str) + use<> {
        let line = self.line.clone();
        move |text| match &line {
            Some(bar) => bar.suspend(|| println!("{text}")),
            None => println!("{text}"),
        }
    }

    /// Ends the renewed line.
    pub fn finish(&self) {
        if let Some(bar) = &self.line {
            bar.abandon();
        }
    }
}
