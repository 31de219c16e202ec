//! Pages backwards through the event log, whose ids have a gap for each restore.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The world was restored to the event `after`. Later events up to `until` were rolled back, or never existed.
#[derive(Clone, Copy, Serialize, Deserialize, JsonSchema)]
pub(crate) struct EventGap {
    after: u64,
    until: u64,
}

/// The cursor that has `count` events between itself and `up_to`.
pub(crate) fn cursor_before(gaps: &[EventGap], up_to: u64, count: u64) -> u64 {
    let widen = |cursor: u64, gap: &EventGap| match cursor < gap.until {
        true => cursor.saturating_sub(gap.until.min(up_to).saturating_sub(gap.after)),
        false => cursor,
    };
    gaps.iter().rev().fold(up_to.saturating_sub(count), widen)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_reaches_across_gaps() {
        let (gaps, ids) = ([EventGap { after: 2, until: 10 }, EventGap { after: 11, until: 20 }], [1, 2, 11, 21, 22]);
        for (up_to, count) in (0..=22).flat_map(|up_to| (0..7).map(move |count| (up_to, count))) {
            let after = |cursor| ids.iter().filter(|id| (cursor + 1..=up_to).contains(*id)).count() as u64;
            assert_eq!(after(cursor_before(&gaps, up_to, count)), after(0).min(count), "{count} up to {up_to}");
        }
    }
}
