//! Refuses new names that can imitate others in ways that their skeletons do not show.

use unicode_bidi::{BidiClass, bidi_class};
use unicode_normalization::UnicodeNormalization;
use unicode_properties::{GeneralCategory, UnicodeGeneralCategory};
use unicode_security::mixed_script::AugmentedScriptSet;

use super::BadNewName;

const DOT_ABOVE: char = '\u{307}';

pub(super) fn check(name: &str) -> Result<(), BadNewName> {
    if let Some(mark) = hidden_mark(name) {
        return Err(BadNewName::HiddenMark(mark.into()));
    }
    if !has_one_direction(name) {
        return Err(BadNewName::MixedDirections);
    }
    if mixes_scripts(name) { Err(BadNewName::MixedScripts) } else { Ok(()) }
}

/// A mark that is drawn over itself, or over the dot or stem of its letter (UTS 39, section 5.4).
fn hidden_mark(name: &str) -> Option<char> {
    let mut hides_dot = false;
    let mut previous = ' ';
    for c in name.nfd() {
        if c.general_category() != GeneralCategory::NonspacingMark {
            let looks_like = |letter| unicode_security::skeleton(&c.to_string()).eq([letter]);
            hides_dot = c.is_lowercase() && ['i', 'j', 'ȷ', 'l'].into_iter().any(looks_like);
        } else if c == previous || (c == DOT_ABOVE && hides_dot) {
            return Some(c);
        }
        previous = c;
    }
    None
}

/// The level "moderately restrictive" of UTS 39, section 5.2: one script, or Latin and one that does not resemble it.
///
/// The library's `RestrictionLevel` would also refuse spaces, emoji and every rarer script.
fn mixes_scripts(name: &str) -> bool {
    let includes = |mut scripts: AugmentedScriptSet, sample: char| {
        scripts.intersect_with(sample.into());
        !scripts.is_empty()
    };
    let mut has_latin = false;
    let mut other = AugmentedScriptSet::default();
    for c in name.chars() {
        let scripts = AugmentedScriptSet::from(c);
        if includes(scripts, 'a') {
            // Digits, signs and most marks belong to many scripts.
            has_latin |= c.is_lowercase() || c.is_uppercase();
        } else {
            other.intersect_with(scripts);
        }
    }
    let resembles_latin = !other.is_all() && ['α', 'я', 'Ꭰ'].into_iter().any(|sample| includes(other, sample));
    other.is_empty() || (has_latin && resembles_latin)
}

/// The Bidi Rule of RFC 5893, under which two different names are never displayed in the same order.
fn has_one_direction(name: &str) -> bool {
    use BidiClass::{AL, AN, BN, EN, L, NSM, R};
    let classes: Vec<_> = name.chars().map(bidi_class).filter(|class| !matches!(class, NSM | BN)).collect();
    if !classes.iter().any(|class| matches!(class, R | AL | AN)) {
        return true;
    }
    let mixes_digits = classes.contains(&EN) && classes.contains(&AN);
    matches!(classes.first(), Some(R | AL))
        && matches!(classes.last(), Some(R | AL | EN | AN))
        && !classes.contains(&L)
        && !mixes_digits
}

#[cfg(test)]
mod tests {
    use super::BadNewName::{HiddenMark, MixedDirections, MixedScripts};
    use crate::names::Name;

    #[test]
    fn imitations_are_refused() {
        for (name, why) in [
            ("Ki\u{307}ra", HiddenMark(0x307)),
            ("Ki\u{323}\u{307}ra", HiddenMark(0x307)),
            ("Kı\u{307}ra", HiddenMark(0x307)),
            ("Нікі\u{307}та", HiddenMark(0x307)),
            ("José\u{301}", HiddenMark(0x301)),
            ("Mar\u{43a}", MixedScripts),
            ("Ad\u{3b1}", MixedScripts),
            ("Ив\u{3b1}н", MixedScripts),
            ("1דוד", MixedDirections),
            ("דוד!", MixedDirections),
            ("דודa", MixedDirections),
            ("علي1٢", MixedDirections),
        ] {
            assert_eq!(Name::parse(name).unwrap().check_new(), Err(why), "{name}");
        }
    }

    #[test]
    fn real_names_are_accepted() {
        let latin = ["İpek", "Żaneta", "Eglė", "Nguyễn", "Kira 2", "Ada 🐉"];
        let others = ["Иван 2", "Йӧра", "Νίκος", "דוד1", "علي ٢", "山田タロウx", "김 Min", "राम Ram", "ᠮᠣᠩᠭᠣᠯ", "ᏣᎳᎩ"];
        for name in latin.into_iter().chain(others) {
            assert_eq!(Name::parse(name).unwrap().check_new(), Ok(()), "{name}");
        }
    }
}
