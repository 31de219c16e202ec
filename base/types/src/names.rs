//! What a character, a guild or a channel may be called, and which names count as the same.
//!
//! A name is shown in Unicode's composed form (NFC) and compared in that form of its full case folding, so that neither
//! the keyboard nor the case decides who holds it: `José` with a combining accent, `한` in its three letters, `ΝΙΚΟΣ`
//! and `νικος`.
//!
//! The rules lean on Unicode tables, which change with their crates. So they are applied once, before an order is
//! proposed; the order carries the folded name, and replicas only compare bytes.
//!
//! Earlier versions lower-cased each letter separately ([`Name::before_folding`]). The names that they stored are keyed
//! by that form.

mod deception;

use caseless::Caseless;
use unicode_normalization::UnicodeNormalization;
use unicode_properties::{GeneralCategory, UnicodeGeneralCategory};

use crate::limits::NAME_MAX_BYTES;

/// Longest folded name: a folded letter may take more bytes than the letter, at most three times as many.
pub const FOLDED_NAME_MAX_BYTES: usize = 3 * NAME_MAX_BYTES;
/// Combining marks that may follow each other. Most scripts need up to three, and more paint over other lines.
const MARKS_MAX: usize = 3;
/// The same in Tibetan and Myanmar, which also write consonants as marks.
const STACKED_MARKS_MAX: usize = 5;

/// A character's name: 1 to [`NAME_MAX_BYTES`] bytes, printable, trimmed, words separated by single spaces.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Name {
    shown: String,
    folded: String,
}

/// Why a text cannot be a name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BadName {
    /// Nothing, or nothing but space.
    #[error("name is empty")]
    Empty,
    /// More than [`NAME_MAX_BYTES`].
    #[error("name of {found} bytes, at most {NAME_MAX_BYTES} are allowed")]
    TooLong {
        /// Bytes found, trimmed and composed.
        found: usize,
    },
    /// An invisible character: control, format, a space other than U+0020, private use, or unassigned.
    #[error("name contains U+{0:04X}, which names may not have")]
    Character(u32),
    /// Two spaces in a row, which look like one.
    #[error("name contains two spaces in a row")]
    DoubleSpace,
    /// A combining mark with nothing to stand on, or too many on one letter.
    #[error("name has the combining mark U+{0:04X} where none may stand")]
    Mark(u32),
}

/// Why a name cannot be given out, although it stays valid for an existing holder.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum BadNewName {
    /// It could be read as an id such as `id:7`, or as the start of a chat line.
    #[error("a name must not contain a colon")]
    Colon,
    /// It could be read as an option, a command, a channel or a formula.
    #[error("a name must not start with {0:?}")]
    Prefix(char),
    /// It could be read as an id or a path.
    #[error("a name must not consist only of digits and punctuation")]
    NoLetter,
    /// The mark changes nothing visible, such as a second dot on an `i`.
    #[error("a name must not have the combining mark U+{0:04X} where it cannot be seen")]
    HiddenMark(u32),
    /// A letter of one alphabet could pass for that of another.
    #[error("a name must not mix these alphabets")]
    MixedScripts,
    /// Another order of the same characters could be displayed alike.
    #[error(
        "a name with right-to-left letters must start with one, end with one or a digit, and have no other letters"
    )]
    MixedDirections,
}

impl Name {
    /// Trims, composes and checks a name.
    ///
    /// ```
    /// use marchland_types::names::Name;
    /// let name = Name::parse(" A\u{301}sta of Vík ").unwrap();
    /// assert_eq!((name.shown(), name.folded()), ("Ásta of Vík", "ásta of vík"));
    /// assert!(Name::parse("\u{202e}atsÁ").is_err());
    /// ```
    pub fn parse(text: &str) -> Result<Self, BadName> {
        let shown = compose(text);
        if shown.is_empty() {
            return Err(BadName::Empty);
        }
        if shown.len() > NAME_MAX_BYTES {
            return Err(BadName::TooLong { found: shown.len() });
        }
        if let Some((_, c)) = shown.char_indices().find(|&(at, c)| is_invisible(c) && !shapes_letters(&shown, at, c)) {
            return Err(BadName::Character(c as u32));
        }
        if shown.contains("  ") {
            return Err(BadName::DoubleSpace);
        }
        check_marks(&shown)?;
        let folded = fold(&shown);
        debug_assert!(folded.len() <= FOLDED_NAME_MAX_BYTES);
        Ok(Self { shown, folded })
    }

    /// The name as earlier versions stored it, with each letter in lower case. `None` if they refused it.
    #[must_use]
    pub fn before_folding(text: &str) -> Option<Self> {
        let shown = text.trim();
        let is_name = !shown.is_empty()
            && shown.len() <= NAME_MAX_BYTES
            && !shown.chars().any(was_refused)
            && !shown.contains("  ");
        is_name.then(|| Self { shown: shown.to_owned(), folded: shown.chars().flat_map(char::to_lowercase).collect() })
    }

    /// The further rules for a name that has no holder yet. The caller also compares its [`skeletons`].
    pub fn check_new(&self) -> Result<(), BadNewName> {
        let plain: String = self.shown.nfkc().collect();
        // The visarga of Indic scripts looks like a colon too, but it is a letter.
        let is_colon = |c: char| !c.is_alphabetic() && unicode_security::skeleton(&c.to_string()).eq([':']);
        match plain.chars().next() {
            Some(first @ ('-' | '/' | '#' | '@' | '=' | '+')) => Err(BadNewName::Prefix(first)),
            _ if plain.contains(is_colon) => Err(BadNewName::Colon),
            _ if plain.is_ascii() && !plain.contains(char::is_alphabetic) => Err(BadNewName::NoLetter),
            _ => deception::check(&plain),
        }
    }

    /// As players see it.
    #[must_use]
    pub fn shown(&self) -> &str {
        &self.shown
    }

    /// As it is compared: no two characters of a world have the same.
    #[must_use]
    pub fn folded(&self) -> &str {
        &self.folded
    }
}

/// The form in which names are compared: the full case folding of the decomposed text, composed (Unicode Standard,
/// section 3.13, D145). It is idempotent.
#[must_use]
pub fn fold(name: &str) -> String {
    name.nfd().default_case_fold().nfc().collect()
}

/// A text without surrounding space, in the form in which names are shown.
#[must_use]
pub fn compose(text: &str) -> String {
    text.trim().nfc().collect()
}

// Skeletons change between versions of Unicode, and their hashes are stored. A new version must index all names again.
const _: () = assert!(matches!(unicode_security::UNICODE_VERSION, (18, 0, 0)));

/// Two names look alike if they have one of these in common (UTS 39, section 4).
///
/// There are two because a letter's cases can resemble different letters: `BiII` looks like `Bill`, and equals `biii`.
#[must_use]
pub fn skeletons(name: &str) -> [String; 2] {
    let skeleton = |text: &str| unicode_security::skeleton(text).filter(|c| !is_invisible(*c)).collect::<String>();
    [name, &fold(name)].map(|name| skeleton(&fold(&skeleton(&skeleton(name).nfkc().collect::<String>()))))
}

/// Whether an invisible character is part of a word's spelling, as in Persian, Sinhala and Mongolian (UAX 31, 2.3).
fn shapes_letters(name: &str, at: usize, c: char) -> bool {
    let scripts = match c {
        '\u{200c}' | '\u{200d}' => '\u{620}'..='\u{dff}',
        '\u{180b}'..='\u{180f}' => '\u{1820}'..='\u{18af}',
        _ => return false,
    };
    name[..at].ends_with(|before| scripts.contains(&before))
}

/// Whether a character has no picture of its own.
fn is_invisible(c: char) -> bool {
    use GeneralCategory::{
        Control, Format, LineSeparator, ParagraphSeparator, PrivateUse, SpaceSeparator, Surrogate, Unassigned,
    };
    match c.general_category() {
        Control | Format | LineSeparator | ParagraphSeparator | PrivateUse | Surrogate | Unassigned => true,
        SpaceSeparator => c != ' ',
        // Fillers, joiners and selectors that count as letters, marks or symbols.
        _ => matches!(c as u32,
            0x034F | 0x115F..=0x1160 | 0x17B4..=0x17B5 | 0x180B..=0x180F | 0x2800 | 0x3164 | 0xFE00..=0xFE0F
            | 0xFFA0 | 0xFFFC | 0x16FE4 | 0x1D159 | 0xE0100..=0xE01EF),
    }
}

fn check_marks(shown: &str) -> Result<(), BadName> {
    // No mark may come before the first letter of a word.
    let mut marks = usize::MAX;
    for c in shown.chars() {
        let is_mark = matches!(c.general_category(), GeneralCategory::NonspacingMark | GeneralCategory::EnclosingMark);
        let most = if ('\u{f00}'..='\u{109f}').contains(&c) { STACKED_MARKS_MAX } else { MARKS_MAX };
        marks = match (is_mark, c) {
            (true, _) if marks >= most => return Err(BadName::Mark(c as u32)),
            (true, _) => marks + 1,
            (false, ' ') => usize::MAX,
            (false, '\u{200c}' | '\u{200d}') => marks,
            (false, _) => 0,
        };
    }
    Ok(())
}

/// What names could not have before they were composed.
fn was_refused(c: char) -> bool {
    c.is_control()
        || (c.is_whitespace() && c != ' ')
        || matches!(c as u32,
            0x00AD | 0x0300..=0x036F | 0x061C | 0x115F..=0x1160 | 0x17B4..=0x17B5 | 0x180B..=0x180F
            | 0x200B..=0x200F | 0x202A..=0x202E | 0x2060..=0x206F | 0x2800 | 0x3164 | 0xE000..=0xF8FF
            | 0xFDD0..=0xFDEF | 0xFE00..=0xFE0F | 0xFEFF | 0xFFA0 | 0xFFF0..=0xFFFF | 0x1D173..=0x1D17A
            | 0xE0000..=0xE0FFF | 0xF0000..=0x10FFFF)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn what_names_may_not_be() {
        for (text, expected) in [
            ("", BadName::Empty),
            (" \t ", BadName::Empty),
            (&"é".repeat(17), BadName::TooLong { found: 34 }),
            ("a\u{7}b", BadName::Character(7)),
            ("a\u{a0}b", BadName::Character(0xa0)),
            ("a\u{200b}b", BadName::Character(0x200b)),
            ("a\u{200d}b", BadName::Character(0x200d)),
            ("a\u{202e}b", BadName::Character(0x202e)),
            ("a\u{2066}b", BadName::Character(0x2066)),
            ("a\u{34f}b", BadName::Character(0x34f)),
            ("a\u{3164}b", BadName::Character(0x3164)),
            ("a\u{e0041}b", BadName::Character(0xe0041)),
            ("a\u{feff}b", BadName::Character(0xfeff)),
            ("a  b", BadName::DoubleSpace),
            ("\u{301}a", BadName::Mark(0x301)),
            ("a \u{301}", BadName::Mark(0x301)),
            ("q\u{316}\u{317}\u{318}\u{319}", BadName::Mark(0x319)),
        ] {
            assert_eq!(Name::parse(text), Err(expected), "{text:?}");
        }
        assert_eq!(Name::parse(&"x".repeat(32)).unwrap().shown().len(), 32);
    }

    #[test]
    fn new_names_can_be_in_any_script_but_not_ambiguous() {
        let check = |name| Name::parse(name).unwrap().check_new();
        for name in ["علی\u{200c}رضا", "ශ්\u{200d}රී", "လျှို့", "रामः", "น้ำ", "דוד", "さくら", "🐉", "O'Neil-2"]
        {
            assert_eq!(check(name), Ok(()), "{name}");
        }
        for name in ["id:7", "Ada： hi", "Ada꞉ hi", "--json", "/quit", "#trade", "=A1", "42", "４２", ".."] {
            assert!(check(name).is_err(), "{name}");
        }
    }

    #[test]
    fn names_that_look_alike_share_a_skeleton() {
        let alike = |a, b| skeletons(a).iter().any(|it| skeletons(b).contains(it));
        let latin = [("Bill", "BiII"), ("Bob", "B0B"), ("Tom", "Torn"), ("Ada", "Ａｄａ"), ("IDA", "ida")];
        for (a, b) in latin.into_iter().chain([("Ada", "\u{410}da"), ("Bob", "ВОВ"), ("رضا", "ر\u{200c}ضا")]) {
            assert!(alike(a, b), "{a} {b}");
        }
        for (a, b) in [("Ada", "Ida"), ("Odon", "Ödön"), ("bot 1", "bot 7"), ("mail", "mall"), ("한", "하")] {
            assert!(!alike(a, b), "{a} {b}");
        }
    }

    #[test]
    fn one_name_is_one_however_it_is_typed() {
        for spellings in [
            &["Ödön", " ödön", "ÖDÖN ", "O\u{308}do\u{308}n"][..],
            &["José", "Jose\u{301}", "JOSÉ"],
            &["한", "\u{1112}\u{1161}\u{11ab}"],
            &["ΝΙΚΟΣ", "νικος", "νικοσ", "Νικοσ"],
            &["Straße", "STRASSE", "strasse", "STRAẞE"],
            &["ﬀ", "ff", "FF"],
            &["ŷ", "Y\u{302}"],
            &["x\u{302}\u{323}", "X\u{323}\u{302}"],
        ] {
            let names: Vec<_> = spellings.iter().map(|name| Name::parse(name).unwrap()).collect();
            assert!(names.iter().all(|name| name.folded() == names[0].folded()), "{spellings:?}");
        }
        let folded = |name| Name::parse(name).unwrap().folded().to_owned();
        assert_ne!(folded("Odon"), folded("Ödön"));
        assert_ne!(folded("한"), folded("하"));
        assert_eq!(Name::parse("Jose\u{301}").unwrap().shown(), "José");
    }

    #[test]
    fn what_was_stored_before_is_read_as_it_was_then() {
        let stored = |name| Name::before_folding(name).map(|name| name.folded);
        assert_eq!(stored(" Νίκος "), Some("νίκος".into()));
        assert_eq!(stored("Straße"), Some("straße".into()));
        assert_eq!(stored("Jose\u{301}"), None);
    }

    proptest! {
        #[test]
        fn folding_is_bounded_and_parsing_what_is_shown_changes_nothing(text in "\\PC{0,40}") {
            if let Ok(name) = Name::parse(&text) {
                prop_assert!(name.folded().len() <= FOLDED_NAME_MAX_BYTES);
                prop_assert_eq!(&Name::parse(name.shown()).unwrap(), &name);
                let fully = fold(name.folded());
                prop_assert_eq!(fully.as_str(), name.folded(), "folded twice");
            }
        }

        /// So a name that is stored in the old way is found by the folding of its key.
        #[test]
        fn the_old_folding_changes_nothing_for_the_new_one(text in "\\PC{0,40}") {
            if let Some(old) = Name::before_folding(&text) {
                prop_assert_eq!(fold(old.folded()), fold(old.shown()));
            }
        }

        #[test]
        fn no_text_breaks_the_rules_of_a_name(text in any::<String>()) {
            if let Ok(name) = Name::parse(&text) {
                prop_assert!(!name.shown().is_empty() && name.shown().len() <= NAME_MAX_BYTES);
                prop_assert!(name.shown().chars().all(|c| !c.is_control()));
                prop_assert_eq!(name.shown().trim(), name.shown());
            }
        }
    }
}
