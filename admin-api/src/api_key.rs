//! The keys with which a studio's website calls the game. A key opens nothing but the calls that it lists.

use crate::AdminToken;

/// The scope for reading the event log. No call can have this name.
pub const EVENTS_SCOPE: &str = "events:read";

/// One entry of `website.keys`.
#[derive(Clone, Debug)]
pub struct ApiKey {
    /// Idempotency keys are remembered under it, so it should stay when the secret changes.
    pub name: String,
    /// The accepted secrets.
    pub secret: AdminToken,
    /// Names of calls, prefixes such as `shop.*`, or [`EVENTS_SCOPE`].
    pub scopes: Vec<String>,
}

impl ApiKey {
    pub(crate) fn allows(&self, name: &str) -> bool {
        let covers = |scope: &String| match scope.strip_suffix('*') {
            Some(prefix) => name.starts_with(prefix) && name != EVENTS_SCOPE,
            None => scope == name,
        };
        self.scopes.iter().any(covers)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scope_is_a_name_or_a_prefix_and_never_implies_the_event_log() {
        let allowed = |scope: &str| {
            let key = ApiKey { name: "web".into(), secret: AdminToken::new("s").unwrap(), scopes: vec![scope.into()] };
            ["shop.grant", "shop.grant_all", "shopping", EVENTS_SCOPE].map(|name| key.allows(name))
        };
        assert_eq!(allowed("shop.grant"), [true, false, false, false]);
        assert_eq!(allowed("shop.*"), [true, true, false, false]);
        assert_eq!(allowed("*"), [true, true, true, false]);
        assert_eq!(allowed(EVENTS_SCOPE), [false, false, false, true]);
    }
}
