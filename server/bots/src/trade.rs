//! `--behaviour trade`: the demo's trader on a bot's connection, and its part of the report.

use std::collections::BTreeMap;
use std::fmt;

use marchland_proto::codes::Code;
use serde::Serialize;

use crate::Drilled;

/// What trading bots have done. The names are stable: scripts rely on them. `verify` checks the goods.
#[derive(Clone, Debug, Default, Serialize)]
pub struct TradeReport {
    /// The calls that succeeded, by route. One route of each plugin is listed even if none did.
    pub succeeded: BTreeMap<String, u64>,
    /// Calls that the rules refused. Bots compete and act at random, so many are.
    pub refused: u64,
    /// Calls that failed inside the server, or that its rules do not know.
    pub failed: u64,
    #[serde(skip)]
    routes: BTreeMap<u32, String>,
}

impl TradeReport {
    pub(super) fn count(&mut self, action: u32, code: u32) {
        match Code::from_u32(code).zip(self.routes.get(&action)) {
            Some((Code::Ok, route)) => *self.succeeded.entry(route.clone()).or_default() += 1,
            Some((Code::Refused | Code::Unavailable | Code::TooMany, _)) => self.refused += 1,
            // A world has these only from behaviour 6 on.
            Some((Code::UnknownAction, route))
                if ["vendor.quote", "vendor.sold", "market.browse"].contains(&route.as_str()) =>
            {
                self.refused += 1
            }
            _ => self.failed += 1,
        }
    }
}

impl fmt::Display for TradeReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { succeeded, refused, failed, .. } = self;
        write!(f, "{} calls succeeded, {refused} were refused, {failed} failed", succeeded.values().sum::<u64>())?;
        succeeded.iter().try_for_each(|(route, count)| write!(f, "\n  {route}: {count}"))
    }
}

/// The game whose bots trade, and an empty report.
#[cfg(feature = "demo")]
pub(super) fn game() -> anyhow::Result<(Box<dyn Drilled>, TradeReport)> {
    use frontier::economy::{TRADER_ROUTES, walking_trader};

    let mut app = frontier::Features::default().app(frontier::Frontier::new()?, frontier::open_parameters(64.0, 0));
    let game = std::sync::Arc::new(app.bot(walking_trader).build()?);
    let (succeeded, routes) = (TRADER_ROUTES.map(|route| (route.to_owned(), 0)).into(), game.action_names());
    Ok((Box::new(game), TradeReport { succeeded, routes, ..TradeReport::default() }))
}

#[cfg(not(feature = "demo"))]
pub(super) fn game() -> anyhow::Result<(Box<dyn Drilled>, TradeReport)> {
    anyhow::bail!("trading bots play the demo, which this server does not contain")
}
