//! Filters that limit how often a player can call routes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use marchland_types::exact::Exact;

use crate::route::matches;
use crate::time::millis;
use crate::{App, Change, Component, OrRefuse, Plugin, Rules, Time};

/// For each limit, when the character's allowance is full again. This is the generic cell rate algorithm.
#[derive(Component, Default)]
struct RateLimits {
    /// By [`Limit::key`].
    full_at: BTreeMap<String, Time>,
}

#[derive(Clone)]
pub(crate) struct Limit {
    pattern: &'static str,
    /// The pattern, the calls and the period in milliseconds, as in `shop.* 5/1000`.
    pub(crate) key: String,
    period: Duration,
    /// Of one call.
    cost: Duration,
}

/// The pattern and the cost in a limit's key.
fn parse(key: &str) -> Option<(&str, Duration)> {
    let (pattern, rate) = key.rsplit_once(' ')?;
    let (calls, period_ms) = rate.split_once('/')?;
    Some((pattern, Duration::from_millis(period_ms.parse().ok()?).checked_div(calls.parse().ok()?)?))
}

/// Continues the former patterns of renamed limits, by the keys of the previous rules.
///
/// A limit counts as renamed if its routes are gone, and a new one has the same rate. Otherwise renaming a daily reward
/// would let everybody claim it again.
pub(crate) fn renamed(
    app: &App,
    previous: &BTreeSet<String>,
    earlier: &BTreeMap<String, String>,
) -> BTreeMap<String, String> {
    let previous = Vec::from_iter(previous.iter().filter_map(|key| key.rsplit_once(' ')));
    let is_gone = |pattern: &str| !app.routes.values().any(|route| matches(pattern, route.name));
    let mut added = Vec::from_iter(app.limits.iter().filter(|new| previous.iter().all(|(old, _)| *old != new.pattern)));
    let mut all = earlier.clone();
    for (old, rate) in previous.iter().filter(|(pattern, _)| is_gone(pattern)) {
        let has_rate = |new: &mut &Limit| new.key.rsplit(' ').next() == Some(*rate);
        if let Some(new) = added.extract_if(.., has_rate).next() {
            all.values_mut().filter(|present| present == old).for_each(|present| *present = new.pattern.into());
            all.insert((*old).into(), new.pattern.into());
        }
    }
    all.retain(|old, _| is_gone(old));
    all
}

impl RateLimits {
    /// Charges the calls that a patch's former limits have counted to the present ones, at their price.
    fn follow_patches(&mut self, Rules { app, inherited, .. }: &Rules, now: Time) {
        let is_former = |key: &String, _: &mut Time| app.limits.iter().all(|limit| limit.key != *key);
        let former = Vec::from_iter(self.full_at.extract_if(.., is_former));
        let mut converted = BTreeMap::new();
        for (key, full_at) in &former {
            let Some((pattern, cost)) = parse(key) else { continue };
            let pattern = inherited.renamed_limits.get(pattern).map_or(pattern, String::as_str);
            let calls = (*full_at - now).as_millis().div_ceil(cost.as_millis().max(1)).clamp(1, u32::MAX.into()) as u32;
            let since = Time::from_unix_ms(full_at.unix_ms().saturating_sub(millis(cost.saturating_mul(calls))));
            let counted = || app.routes.values().map(|route| route.name).filter(|name| matches(pattern, name));
            let covers = |limit: &&Limit| counted().next().is_some() && counted().all(|it| matches(limit.pattern, it));
            for limit in app.limits.iter().filter(covers).filter(|limit| !self.full_at.contains_key(&limit.key)) {
                let at = since + limit.cost.saturating_mul(calls);
                let known = converted.entry(limit.key.clone()).or_insert(now);
                *known = at.min(now + limit.period).max(*known);
            }
        }
        self.full_at.append(&mut converted);
    }
}

/// After a character calls one of the routes that match `pattern`, all of them refuse it for `wait`.
pub fn cooldown(pattern: &'static str, wait: Duration) -> impl Plugin {
    rate_limit(pattern, 1, wait)
}

/// Allows each character a burst of `calls` to the routes that match `pattern`, and that many per `period` after it.
///
/// A refused call does not count. One on which the rules fail does, because it may have been expensive. The limit
/// follows the character across borders and sign-ins. After a patch, recent calls count towards the new limit.
///
/// # Panics
/// If `calls` is 0.
pub fn rate_limit(pattern: &'static str, calls: u32, period: Duration) -> impl Plugin {
    assert!(calls > 0, "the rate limit of {pattern} must allow at least one call");
    let (key, cost) = (format!("{pattern} {calls}/{}", period.as_millis()), period / calls);
    move |app: &mut App| {
        app.track_setting(&format!("rate limit of {pattern}"), format!("{calls} in {} s", period.as_secs_f64()));
        app.limits.push(Limit { pattern, key: key.clone(), period, cost });
        app.every_character::<RateLimits>().limit(pattern, move |ctx, who, _| {
            let (now, rules, are_lasting) = (ctx.now(), ctx.rules, ctx.in_force(Change::LastingLimits));
            let limits = ctx.get_mut::<RateLimits>(who)?;
            if are_lasting {
                limits.follow_patches(rules, now);
            } else {
                limits.full_at.retain(|_, at| *at > now);
            }
            let at = limits.full_at.entry(key.clone()).or_insert(now);
            *at = now.max(*at) + cost;
            let wait = *at - (now + period);
            wait.is_zero().or_refuse(format!("wait {:.1} s", wait.as_secs_f32().exact_max(0.1)))
        });
    }
}
