//! Reads the texts of failed handlers. One failure is logged by its script, by the rules that undo it, and as a kept
//! message, and a region may store it too, each in other words.

use marchland_region_core::MESSAGE_KEPT;

/// Starts the first position of a script's stack trace, as in `no ore, in dig (rules/main.gd:7), called by …`.
const POSITION: &str = " (rules/";
const TRACE: &str = ", in ";
/// The log cuts a long text, at a point that depends on the words before its cause.
const MISTAKE_MAX_BYTES: usize = 512;
/// Starts the texts that regions store instead of a script's own error.
const STORED_SCRIPT_ERROR: &str = "the script has ";

/// Removes what differs each time, such as an entity's number, and the quoting of a panic. Line numbers stay.
fn without_numbers(text: &str) -> String {
    let mut is_line = false;
    let mut stays = |c: char| {
        let is_number = c.is_ascii_digit() || c == '-';
        is_line = c == ':' || is_line && is_number;
        is_line || !is_number && !matches!(c, '"' | '\\')
    };
    text.chars().filter(|c| stays(*c)).collect()
}

/// For a kept message, the failure because of which it is kept, if the text has one.
fn original(text: &str) -> &str {
    match text.split_once(": ") {
        Some((start, rest)) if start.ends_with(MESSAGE_KEPT) && rest.contains(" failed and ") => rest,
        _ => text,
    }
}

/// The end of a script's error, with its stack trace. A handler that fails because of it appends a trace of its own.
fn script_error(text: &str) -> Option<&str> {
    let position = text.find(POSITION)?;
    let start = text[..text[..position].rfind(TRACE)?].rfind(": ")?;
    let end = text[position..].find(TRACE).map_or(text.len(), |at| position + at);
    Some(&text[start..text[..end].rfind(')').map_or(end, |at| at.max(position))])
}

/// What all reports of one mistake have in common.
pub(super) fn mistake(text: &str) -> String {
    let mut mistake = without_numbers(script_error(text).unwrap_or_else(|| original(text)));
    mistake.truncate(mistake.floor_char_boundary(MISTAKE_MAX_BYTES));
    mistake
}

/// The name with which a failure's text begins.
#[must_use]
pub fn handler_in(text: &str) -> String {
    let ends = [" has failed", " failed", ": "].into_iter().filter_map(|end| text.find(end));
    without_numbers(&text[..ends.min().unwrap_or(text.len())])
}

pub(super) fn same_handler(text: &str, other: &str) -> bool {
    handler_in(original(text)) == handler_in(original(other))
}

pub(crate) fn is_kept_message(text: &str) -> bool {
    handler_in(text).ends_with(MESSAGE_KEPT)
}

/// A region's text about failed work, with the script's error and line. `logged` has the newest failure first.
pub(crate) fn explain_work<'a>(stored: &str, logged: impl IntoIterator<Item = &'a str>) -> Option<String> {
    let (name, rest) = stored.split_once(" has failed: ")?;
    let (error, others) =
        rest.split_at(rest.rfind("; ").filter(|at| rest[*at..].ends_with(" failed")).unwrap_or(rest.len()));
    let own = logged.into_iter().filter(|text| same_handler(text, stored) && script_error(text).is_some());
    let mut causes = own.filter_map(|text| Some(original(text).split_once(": ")?.1));
    let cause = if error.starts_with(STORED_SCRIPT_ERROR) {
        format!("{error}: {}", causes.next()?)
    } else {
        causes.find(|cause| cause.starts_with(error))?.to_owned()
    };
    Some(format!("{name} has failed: {cause}{others}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const CAUSE: &str = "no \"ore\", in dig (rules/main.gd:7), called by mine (rules/main.gd:3)";

    #[test]
    fn the_reports_of_a_failure_have_one_mistake() {
        let undone = format!("mine failed and was rolled back: {CAUSE}");
        let panicked = "gift failed and was rolled back: the handler panicked";
        for same in [
            format!("rules/main.gd::mine has failed: {CAUSE}"),
            format!("Mine{MESSAGE_KEPT}: {undone}"),
            format!("rules panicked; panic: {CAUSE:?}"),
            format!("look failed and was rolled back: layer cannot generate: {CAUSE}, in look (rules/main.gd:1)"),
        ] {
            assert_eq!(mistake(&same), mistake(&undone), "{same}");
        }
        for (old, new) in [(":7", ":8"), (":3", ":4"), ("ore", "gold")] {
            assert_ne!(mistake(&undone.replace(old, new)), mistake(&undone));
        }
        assert_eq!(mistake(&format!("Gift{MESSAGE_KEPT}: {panicked}")), mistake(panicked));
        assert_ne!(mistake(&panicked.replace("gift", "trade")), mistake(panicked));
        assert_ne!(mistake(&format!("Gift{MESSAGE_KEPT}: full")), mistake(&format!("Fee{MESSAGE_KEPT}: full")));
    }

    #[test]
    fn failed_work_gets_the_error_of_its_own_handler() {
        let missing = "entity 7 has no Pick, in dig (rules/main.gd:6)";
        let logged = [("other", missing), ("mine", "the world is busy"), ("mine", CAUSE), ("mine", missing)]
            .map(|(name, cause)| format!("{name} failed and was rolled back: {cause}"));
        let explain = |stored: &str| explain_work(stored, logged.iter().map(String::as_str));
        assert_eq!(
            explain("mine has failed: the script has an error; 2 more have failed"),
            Some(format!("mine has failed: the script has an error: {CAUSE}; 2 more have failed"))
        );
        assert_eq!(explain("mine has failed: entity 7 has no Pick"), Some(format!("mine has failed: {missing}")));
        assert_eq!(explain("mine has failed: the handler panicked"), None);
        assert_eq!(explain("sell has failed: the script has an error"), None);
    }
}
