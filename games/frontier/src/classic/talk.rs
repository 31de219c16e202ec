//! What a saying may consist of.
//!
//! Text of others stands beside names, buttons and the sayings of third persons. So it may not hold characters that
//! reorder what stands around them, end a line, or hide text from the eyes. Joiners are none of these: Persian, Hindi
//! and many emoji are written with them.

/// The first character of a text that harms those who see it.
pub(crate) fn harmful(text: &str) -> Option<char> {
    judged(text).find(|(_, is_harmful)| *is_harmful).map(|(c, _)| c)
}

/// The same text without them.
pub(crate) fn plain(text: &str) -> String {
    judged(text).filter(|(_, is_harmful)| !is_harmful).map(|(c, _)| c).collect()
}

/// Each character, and whether it does harm where it stands.
fn judged(text: &str) -> impl Iterator<Item = (char, bool)> {
    // Scotland's flag is a black one, and then the country's name in letters that are not shown.
    let mut in_flag = false;
    text.chars().map(move |c| {
        in_flag = c == '\u{1F3F4}' || in_flag && is_tag(c);
        (c, is_harmful(c) && !in_flag)
    })
}

fn is_tag(c: char) -> bool {
    matches!(c, '\u{E0020}'..='\u{E007F}')
}

/// The direction characters of Unicode's bidirectional algorithm (UAX #9, section 2), and what has no width and joins
/// nothing.
fn is_harmful(c: char) -> bool {
    c.is_control()
        || matches!(c,
            '\u{061C}' | '\u{200E}'..='\u{200F}' | '\u{202A}'..='\u{202E}' | '\u{2066}'..='\u{2069}'
            | '\u{2028}'..='\u{2029}'
            | '\u{00AD}' | '\u{180E}' | '\u{200B}' | '\u{2060}'..='\u{2064}' | '\u{206A}'..='\u{206F}' | '\u{FEFF}'
            | '\u{FFF9}'..='\u{FFFB}' | '\u{E0000}'..='\u{E007F}')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_changes_its_surroundings_is_found() {
        for c in [
            '\n',
            '\u{7}',
            '\u{85}',
            '\u{200B}',
            '\u{200E}',
            '\u{202E}',
            '\u{2066}',
            '\u{2069}',
            '\u{FEFF}',
            '\u{E0041}',
        ] {
            let text = format!("buy{c} now");
            assert_eq!((harmful(&text), plain(&text).as_str()), (Some(c), "buy now"), "{text:?}");
        }
    }

    #[test]
    fn what_people_write_passes() {
        let scotland = "\u{1F3F4}\u{E0067}\u{E0062}\u{E0073}\u{E0063}\u{E0074}\u{E007F}";
        for text in ["hello", "می\u{200C}خواهم", "שלום", "क्\u{200D}ष", "👩\u{200D}🚀 ❤\u{FE0F}", scotland, ""]
        {
            assert_eq!(harmful(text), None, "{text:?}");
        }
        assert!(harmful(&format!("{scotland} \u{E0041}")).is_some(), "the flag has ended");
    }
}
