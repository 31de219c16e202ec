//! What one breakpoint does when a script reaches it: its condition, its hit count and its log message.

use emmy_dap_types::types::SourceBreakpoint;
use marchland_script::debug::{Inspector, Stack};

const HIT_COUNTS: &str = "a hit count is a number, which can follow `==`, `<`, `<=`, `>`, `>=` or `%`";

pub(super) enum Reaction {
    Pass,
    Stop,
    Log(String),
}

/// A breakpoint as its client has set it.
#[derive(PartialEq)]
pub(super) struct Rule {
    /// Of the statement at which it stops.
    pub(super) line: u32,
    condition: Option<String>,
    hit_count: Option<String>,
    message: Option<String>,
}

impl Rule {
    pub(super) fn new(line: u32, asked: &SourceBreakpoint) -> Self {
        let given = |text: &Option<String>| text.clone().filter(|text| !text.trim().is_empty());
        Self {
            line,
            condition: given(&asked.condition),
            hit_count: given(&asked.hit_condition),
            message: given(&asked.log_message),
        }
    }

    /// `hits` counts how often the condition has held. The error says why the rule cannot be evaluated.
    pub(super) fn reach(&self, hits: &mut u64, stack: &Stack<'_>) -> Result<Reaction, String> {
        if let Some(condition) = &self.condition {
            let holds = stack.inspect_innermost().holds(0, condition);
            if !holds.map_err(|why| format!("cannot evaluate the condition `{condition}`: {why}"))? {
                return Ok(Reaction::Pass);
            }
        }
        *hits += 1;
        if let Some(wanted) = &self.hit_count
            && !is_due(wanted, *hits).ok_or_else(|| format!("cannot evaluate `{wanted}`: {HIT_COUNTS}"))?
        {
            return Ok(Reaction::Pass);
        }
        let logged = self.message.as_ref().map(|message| fill_in(message, &mut stack.inspect_innermost()));
        Ok(logged.map_or(Reaction::Stop, Reaction::Log))
    }
}

/// `None` if `wanted` is invalid.
fn is_due(wanted: &str, hits: u64) -> Option<bool> {
    let (sign, number) = wanted.split_at(wanted.find(|c: char| c.is_ascii_digit())?);
    let number: u64 = number.trim().parse().ok()?;
    match sign.trim() {
        "" | "==" => Some(hits == number),
        "<" => Some(hits < number),
        "<=" => Some(hits <= number),
        ">" => Some(hits > number),
        ">=" => Some(hits >= number),
        "%" => Some(hits.checked_rem(number)? == 0),
        _ => None,
    }
}

/// Replaces each `{expression}` by its value, or by the reason why it has none.
fn fill_in(mut message: &str, inspector: &mut Inspector<'_>) -> String {
    let mut line = String::new();
    while let Some((before, rest)) = message.split_once('{')
        && let Some((expression, after)) = rest.split_once('}')
    {
        line += before;
        line += &inspector.evaluate(0, expression).map_or_else(|why| format!("<{why}>"), |found| found.value);
        message = after;
    }
    line + message
}
