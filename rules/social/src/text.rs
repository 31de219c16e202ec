//! The checks of players' text. It is accepted whole or refused.

use marchland::Change;
use marchland::prelude::*;

/// The length that limits apply to: UTF-16 code units, as in JavaScript and in a browser's fields. Each takes at most
/// three bytes, so a limit treats all scripts alike and still bounds the size. Most emoji count as two.
#[must_use]
pub fn text_length(text: &str) -> usize {
    text.encode_utf16().count()
}

/// Refuses text that is too long, or that could break the line on which a client shows it.
pub(crate) fn check_text(ctx: &Ctx<'_>, text: &str, max: usize) -> Result {
    if ctx.in_force(Change::CountedCharacters) {
        let length = text_length(text);
        (length <= max).or_refuse(format!("the text has {length} characters, but the limit is {max}"))?;
    } else {
        (text.len() <= max).or_refuse(format!("the text has {} bytes, but the limit is {max}", text.len()))?;
    }
    // The last two ranges override the direction of the text that follows.
    let breaks_line = |c: char| c.is_control() || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    (!text.contains(breaks_line)).or_refuse("the text must not contain control characters")
}
