//! Conditions on fields, such as `Health.left<10`.
//!
//! A condition is checked against the [shape](marchland_region_core::Describe::shape) of its type first, so that a
//! misspelt field or member is an error, and not an empty result.

use std::cmp::Ordering;

use serde_json::Value;

use super::query::Failure;

/// In a path, it stands for every key of a map.
const ANY_KEY: &str = "*";
/// In a shape, it has the variants of an enum with data.
const VARIANTS: &str = "=";
/// JSON has no such numbers, so they are shown as these texts.
const NOT_A_NUMBER: &str = "NaN";
const NOT_FINITE: [&str; 3] = ["inf", "-inf", NOT_A_NUMBER];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Comparison {
    Equal,
    Unequal,
    AtMost,
    AtLeast,
    Less,
    Greater,
    Contains,
}

/// Longer signs come before their prefixes.
const SIGNS: [(&str, Comparison); 8] = [
    ("==", Comparison::Equal),
    ("!=", Comparison::Unequal),
    ("<=", Comparison::AtMost),
    (">=", Comparison::AtLeast),
    ("=", Comparison::Equal),
    ("<", Comparison::Less),
    (">", Comparison::Greater),
    ("~", Comparison::Contains),
];

#[derive(Clone, Debug)]
pub(super) struct Condition {
    /// Never empty.
    pub(super) path: Vec<String>,
    comparison: Comparison,
    wanted: String,
}

fn listed<'a>(names: impl Iterator<Item = &'a str>) -> String {
    let names = Vec::from_iter(names.filter(|name| *name != VARIANTS));
    if names.is_empty() { "none".to_owned() } else { names.join(", ") }
}

/// The first name of a path, and what follows it. In quotes, it can have dots and signs.
fn split_name(text: &str) -> (&str, &str) {
    if let Some((name, rest)) = text.trim_start().strip_prefix('"').and_then(|it| it.split_once('"')) {
        return (name, rest.trim_start());
    }
    let (name, rest) = text.split_at(text.find(['.', '=', '!', '<', '>', '~']).unwrap_or(text.len()));
    (name.trim(), rest)
}

/// The names of a path, of which there is at least one, and what follows them.
pub(super) fn split_path(text: &str) -> (Vec<String>, &str) {
    let (first, mut rest) = split_name(text);
    let mut path = vec![first.to_owned()];
    while let Some((name, after)) = rest.strip_prefix('.').map(split_name) {
        path.push(name.to_owned());
        rest = after;
    }
    (path, rest)
}

/// The shape of a field, or of a map's entry. `owner` names the value that has `shape`.
pub(super) fn field_of<'a>(shape: &'a Value, owner: &str, name: &str) -> Result<&'a Value, Failure> {
    match shape {
        Value::Null => Ok(shape),
        Value::Object(fields) => fields.get(name).or(fields.get(ANY_KEY)).ok_or_else(|| {
            let known = listed(fields.keys().map(String::as_str));
            Failure::Malformed(format!("{owner} has no field {name:?}; it has {known}"))
        }),
        _ => Err(Failure::Malformed(format!("{owner} has no fields"))),
    }
}

impl Condition {
    pub(super) fn parse(text: &str) -> Result<Self, Failure> {
        let (path, rest) = split_path(text);
        let signed = SIGNS.iter().find_map(|(sign, comparison)| Some((*comparison, rest.strip_prefix(sign)?.trim())));
        match signed {
            Some((comparison, wanted)) if !path.iter().any(String::is_empty) => {
                let wanted = serde_json::from_str(wanted).unwrap_or_else(|_| wanted.to_owned());
                Ok(Self { path, comparison, wanted })
            }
            Some(_) | None => Err(Failure::Malformed(format!(
                "{text:?} is not a condition: write a field, one of = != < <= > >= ~, and a value, as in Health.left<10"
            ))),
        }
    }

    /// `shape` is that of the value which the first `skipped` parts of the path name.
    pub(super) fn check(&self, mut shape: &Value, skipped: usize) -> Result<(), Failure> {
        for (at, name) in self.path.iter().enumerate().skip(skipped) {
            let owner = if at == 0 { "the state".to_owned() } else { self.path[..at].join(".") };
            shape = field_of(shape, &owner, name)?;
        }
        self.check_value(shape).map_err(|problem| Failure::Malformed(format!("{} {problem}", self.path.join("."))))
    }

    fn check_value(&self, shape: &Value) -> Result<(), String> {
        let wanted = self.wanted.as_str();
        let is_equality = matches!(self.comparison, Comparison::Equal | Comparison::Unequal);
        match shape.get(VARIANTS).unwrap_or(shape) {
            _ if is_equality && wanted == "null" => Ok(()),
            Value::Null | Value::String(_) => Ok(()),
            Value::Number(_) if self.comparison == Comparison::Contains => Err("is a number; ~ needs a text".into()),
            Value::Number(_) if wanted.parse::<f64>().is_ok_and(|it| !it.is_nan()) => Ok(()),
            Value::Number(_) if is_equality && wanted == NOT_A_NUMBER => Ok(()),
            Value::Number(_) => Err(format!("is a number, but {wanted:?} is not")),
            Value::Object(fields) => Err(format!("has fields; name one of {}", listed(fields.keys().map(|it| &**it)))),
            Value::Bool(_) | Value::Array(_) if !is_equality => Err("can only be compared with = or !=".into()),
            Value::Bool(_) if ["true", "false"].contains(&wanted) => Ok(()),
            Value::Bool(_) => Err(format!("is true or false, not {wanted:?}")),
            // A combination of flags is a number.
            Value::Array(members) if members.iter().any(|it| it == wanted) || wanted.parse::<i64>().is_ok() => Ok(()),
            Value::Array(members) => {
                Err(format!("cannot be {wanted:?}; it is one of {}", listed(members.iter().filter_map(Value::as_str))))
            }
        }
    }

    /// A list passes if any element does. `!=` is the opposite of `=`, so it passes if no element is equal.
    pub(super) fn holds(&self, value: &Value, skipped: usize) -> bool {
        self.finds(value, &self.path[skipped..]) != (self.comparison == Comparison::Unequal)
    }

    fn finds(&self, value: &Value, path: &[String]) -> bool {
        match (value, path.split_first()) {
            (Value::Array(elements), _) => elements.iter().any(|element| self.finds(element, path)),
            (Value::Object(entries), Some((name, rest))) if name == ANY_KEY => {
                entries.values().any(|entry| self.finds(entry, rest))
            }
            (_, Some((name, rest))) => self.finds(&value[name], rest),
            (_, None) => self.compare(value),
        }
    }

    fn compare(&self, value: &Value) -> bool {
        let order = self.order_of(value);
        match self.comparison {
            Comparison::Equal | Comparison::Unequal => order.is_some_and(Ordering::is_eq),
            Comparison::AtMost => order.is_some_and(Ordering::is_le),
            Comparison::AtLeast => order.is_some_and(Ordering::is_ge),
            Comparison::Less => order.is_some_and(Ordering::is_lt),
            Comparison::Greater => order.is_some_and(Ordering::is_gt),
            Comparison::Contains => {
                value.as_str().is_some_and(|text| text.to_lowercase().contains(&self.wanted.to_lowercase()))
            }
        }
    }

    fn order_of(&self, value: &Value) -> Option<Ordering> {
        let wanted = self.wanted.as_str();
        match value {
            // As floats, neighbouring ids would be equal.
            Value::Number(number) => match (number.as_i128(), wanted.parse::<i128>()) {
                (Some(integer), Ok(wanted)) => Some(integer.cmp(&wanted)),
                _ => number.as_f64()?.partial_cmp(&wanted.parse::<f64>().ok()?),
            },
            Value::String(text)
                if text != wanted
                    && NOT_FINITE.contains(&text.as_str())
                    && let Ok(wanted) = wanted.parse::<f64>() =>
            {
                text.parse::<f64>().ok()?.partial_cmp(&wanted)
            }
            Value::String(text) => Some(text.as_str().cmp(wanted)),
            Value::Null | Value::Bool(_) => (serde_json::to_string(value).ok()? == wanted).then_some(Ordering::Equal),
            Value::Object(variant) => variant.contains_key(wanted).then_some(Ordering::Equal),
            Value::Array(_) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn evaluate(text: &str) -> Result<bool, String> {
        let shape = json!({
            "left": 0, "owner": 0, "speed": 0, "title": "", "tags": "", "is_tame": false, "target": 0,
            "mood": ["CALM", "ANGRY"], "loot": { "*": { "count": 0 } }, "next": null,
            "range": 0, "floor": 0, "ratio": 0,
            "plan": { "=": ["Rest", "Hunt"], "Rest": {}, "Hunt": { "prey": 0 } },
        });
        let boar = json!({
            "left": 30, "owner": u64::MAX, "speed": 0.1, "title": "Old <b>Tusk</b>", "tags": ["big", "old"],
            "is_tame": false, "target": null, "mood": "ANGRY",
            "loot": { "hide": { "count": 2 }, "a.b=c": { "count": 7 } },
            "next": { "left": 4 }, "plan": { "Hunt": { "prey": 7 } },
            "range": "inf", "floor": "-inf", "ratio": "NaN",
        });
        let checked = Condition::parse(&format!("Boar.{text}")).and_then(|it| it.check(&shape, 1).map(|()| it));
        checked.map(|it| it.holds(&boar, 1)).map_err(|failure| format!("{failure:?}"))
    }

    #[test]
    fn fields_are_compared_by_their_types() {
        for (holds, fails) in [
            ("left=30", "left=3"),
            ("left < 100", "left<30"),
            ("left>=30", "left>30"),
            ("left<=30.5", "left!=30"),
            ("owner=18446744073709551615", "owner=18446744073709551614"),
            ("speed==0.1", "speed>0.1"),
            ("title~<B>tusk", "title=Old"),
            ("title=\"Old <b>Tusk</b>\"", "title="),
            ("tags=old", "tags!=old"),
            ("is_tame=false", "is_tame=true"),
            ("target=null", "target<5"),
            ("mood=ANGRY", "mood=CALM"),
            ("loot.hide.count>1", "loot.tusk.count>1"),
            ("loot.*.count=2", "loot.*.count=3"),
            ("loot.\"a.b=c\".count=7", "loot.\"a.b\".count=7"),
            ("plan=Hunt", "plan=Rest"),
            ("plan.Hunt.prey=7", "plan.Hunt.prey=8"),
            ("next.left=4", "next.left=5"),
            ("range>5", "range=null"),
            ("range=inf", "left=inf"),
            ("floor<-5", "floor>-5"),
            ("ratio=NaN", "ratio>5"),
        ] {
            assert_eq!((evaluate(holds), evaluate(fails)), (Ok(true), Ok(false)), "{holds}, {fails}");
        }
    }

    #[test]
    fn a_mistake_is_refused_with_the_right_names() {
        for (wrong, hint) in [
            ("lefd=1", "it has floor, is_tame, left, loot,"),
            ("loot.hide.amount=1", "it has count"),
            ("left.x=1", "Boar.left has no fields"),
            ("left=many", "is a number"),
            ("left=nan", "is a number"),
            ("mood=Angry", "one of CALM, ANGRY"),
            ("mood>CALM", "only be compared with ="),
            ("plan=Flee", "one of Rest, Hunt"),
            ("loot.hide=2", "name one of count"),
            ("is_tame=yes", "true or false"),
            ("left", "is not a condition"),
            ("=1", "is not a condition"),
            ("left!1", "is not a condition"),
        ] {
            assert!(evaluate(wrong).is_err_and(|error| error.contains(hint)), "{wrong}: {:?}", evaluate(wrong));
        }
    }
}
