//! Filters that limit how often a player can call routes.

use std::collections::BTreeMap;
use std::time::Duration;

use marchland_types::exact::Exact;

use crate::{App, Component, OrRefuse, Plugin, Time};

/// For each limit, when the character's allowance is full again. This is the generic cell rate algorithm.
#[derive(Component, Default)]
struct RateLimits {
    full_at: BTreeMap<String, Time>,
}

/// After a character calls one of the routes that match `pattern`, all of them refuse it for `wait`.
pub fn cooldown(pattern: &'static str, wait: Duration) -> impl Plugin {
    rate_limit(pattern, 1, wait)
}

/// Allows each character a burst of `calls` to the routes that match `pattern`, and that many per `period` after it.
///
/// A refused call does not count. One on which the rules fail does, because it may have been expensive. The limit
/// follows the character across borders and sign-ins.
///
/// # Panics
/// If `calls` is 0.
pub fn rate_limit(pattern: &'static str, calls: u32, period: Duration) -> impl Plugin {
    assert!(calls > 0, "the rate limit of {pattern} must allow at least one call");
    let (key, cost) = (format!("{pattern} {calls}/{}", period.as_millis()), period / calls);
    move |app: &mut App| {
        app.track_setting(&format!("rate limit of {pattern}"), format!("{calls} in {} s", period.as_secs_f64()));
        app.every_character::<RateLimits>().limit(pattern, move |ctx, who, _| {
            let now = ctx.now();
            let full_at = &mut ctx.get_mut::<RateLimits>(who)?.full_at;
            full_at.retain(|_, at| *at > now);
            let at = full_at.entry(key.clone()).or_insert(now);
            *at = *at + cost;
            let wait = *at - (now + period);
            wait.is_zero().or_refuse(format!("wait {:.1} s", wait.as_secs_f32().exact_max(0.1)))
        });
    }
}
