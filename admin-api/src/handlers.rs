//! Adds up the time that nodes report for each of a game's handlers and systems.

use std::collections::BTreeMap;

use marchland_proto::cluster::StatusReply;
use schemars::JsonSchema;
use serde::Serialize;

/// What a handler or system has cost in the last minute.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
pub struct HandlerTime {
    /// A route's name, or the path of a function, which ends in ` (closure)` for the closures in it.
    pub name: String,
    /// Of one core, on the leaders. Each further replica of a region repeats that region's part.
    pub core_percent: f64,
}

/// Rust names a closure after the function that contains it, and spells out all type arguments.
fn readable(name: &str) -> String {
    if !name.contains("::") {
        return name.to_owned();
    }
    let mut path = String::new();
    let mut depth = 0;
    for character in name.replace("::{{closure}}", "").replace(" -> ", " ").chars() {
        match character {
            // `<Type as Trait>::method` keeps its brackets.
            '<' if !path.is_empty() => depth += 1,
            '>' if depth > 0 => depth -= 1,
            _ if depth == 0 => path.push(character),
            _ => {}
        }
    }
    if name.ends_with("{{closure}}") { path + " (closure)" } else { path }
}

/// The most expensive come first.
pub fn handler_times<'a>(nodes: impl IntoIterator<Item = &'a StatusReply>) -> Vec<HandlerTime> {
    let mut sums = BTreeMap::<String, f64>::new();
    for load in nodes.into_iter().flat_map(|status| &status.handlers) {
        *sums.entry(readable(&load.name)).or_default() += f64::from(load.us_per_s);
    }
    let time = |(name, us_per_s): (String, f64)| HandlerTime { name, core_percent: us_per_s / 1e4 };
    let mut all = Vec::from_iter(sums.into_iter().map(time));
    all.sort_by(|a, b| b.core_percent.total_cmp(&a.core_percent));
    all
}

#[cfg(test)]
mod tests {
    use super::readable;

    #[test]
    fn names_have_no_notation_of_the_compiler() {
        for (name, shown) in [
            ("shop.buy", "shop.buy"),
            ("game::boars::bite", "game::boars::bite"),
            ("game::plugin::{{closure}}::{{closure}}", "game::plugin (closure)"),
            ("rules::Queue<game::Duel, fn() -> u8>::add::{{closure}}", "rules::Queue::add (closure)"),
            (
                "<game::Shop<game::Ore> as rules::Plugin>::build::{{closure}}",
                "<game::Shop as rules::Plugin>::build (closure)",
            ),
        ] {
            assert_eq!(readable(name), shown);
        }
    }
}
