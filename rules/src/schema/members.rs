//! The members of enums. A script's members can have any 64-bit values, and several can have the same one.
//!
//! A member's stored name is that of a variant in Rust, such as `DarkMage`. Its spelling is the script's `DARK_MAGE`.

use std::collections::BTreeSet;

use super::{Definition, Field, Kind};

/// With fewer, `{A, B, C}` with a gap after it would pass for flags.
const FLAGS_MIN: u32 = 3;

/// All the bits of an enum of flags, or 0 for another enum. It has flags if its values are single bits and their
/// combinations, unless they are consecutive.
pub fn flag_mask(values: impl IntoIterator<Item = i64>) -> i64 {
    let values = BTreeSet::from_iter(values);
    let mask = values.iter().filter(|value| value.count_ones() == 1).fold(0, |mask, bit| mask | bit);
    let has_gap = values.iter().zip(values.iter().skip(1)).any(|(value, next)| value + 1 != *next);
    // `ALL = -1` is a common member.
    let are_combinations = values.iter().all(|value| *value == -1 || value & !mask == 0);
    if mask.count_ones() >= FLAGS_MIN && has_gap && are_combinations { mask } else { 0 }
}

impl Field {
    /// Its name as the game's source has it.
    #[must_use]
    pub fn spelt(&self) -> &str {
        self.spelling.as_deref().unwrap_or(&self.name)
    }
}

impl Definition {
    /// Whether it is the enum of a script. Stored definitions do not tell.
    #[must_use]
    pub fn is_script_enum(&self) -> bool {
        self.kind == Kind::Enum && self.fields.iter().any(|member| member.spelling.is_some())
    }

    /// The numbers of an enum's members.
    pub fn values(&self) -> impl Iterator<Item = i64> {
        self.fields.iter().map(|member| member.number)
    }

    /// Whether a variable of a script's enum can be stored with this value: a member, a combination of flags, or the 0
    /// that it has without an initial value.
    #[must_use]
    pub fn holds(&self, value: i64) -> bool {
        self.values().any(|own| own == value) || value & !flag_mask(self.values()) == 0
    }

    /// The member with exactly this spelling or name.
    #[must_use]
    pub fn member(&self, name: &str) -> Option<&Field> {
        let all = || self.fields.iter();
        all().find(|member| member.spelt() == name).or_else(|| all().find(|member| member.name == name))
    }

    /// The stored name of a value, or its spelling if that name would mean another value.
    #[must_use]
    pub fn name_of(&self, value: i64) -> Option<&str> {
        let member = self.fields.iter().find(|member| member.number == value)?;
        let is_unique = self.member(&member.name).is_some_and(|found| found.number == value);
        Some(if is_unique { &member.name } else { member.spelt() })
    }
}

/// Writes a number as text if JavaScript would round it.
pub(super) mod exact_number {
    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serializer};

    const EXACT_MAX: u64 = (1 << f64::MANTISSA_DIGITS) - 1;

    pub(in crate::schema) fn serialize<S: Serializer>(number: &i64, serializer: S) -> Result<S::Ok, S::Error> {
        if number.unsigned_abs() <= EXACT_MAX {
            serializer.serialize_i64(*number)
        } else {
            serializer.collect_str(number)
        }
    }

    pub(in crate::schema) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<i64, D::Error> {
        #[derive(Deserialize)]
        #[serde(untagged)]
        enum Written {
            Number(i64),
            Text(String),
        }
        match Written::deserialize(deserializer)? {
            Written::Number(number) => Ok(number),
            Written::Text(text) => text.parse().map_err(D::Error::custom),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::flag_mask;

    #[test]
    fn only_bits_and_their_combinations_are_flags() {
        for (values, mask) in [
            (&[1, 2, 4][..], 7),
            (&[0, 1, 2, 4, 3, 8, -1], 15),
            (&[1, 1 << 40, i64::MIN], 1 | 1 << 40 | i64::MIN),
            (&[0, 1, 2, 3, 4], 0),
            (&[1, 2, 4, 10], 0),
            (&[1, 4], 0),
            (&[i64::MAX, i64::MIN], 0),
        ] {
            assert_eq!(flag_mask(values.iter().copied()), mask, "{values:?}");
        }
    }
}
