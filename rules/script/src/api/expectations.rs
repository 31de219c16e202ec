//! How `expect_equal` compares values.
//!
//! Their texts come first. Those lack the fields of most objects, but any handler can call `expect_equal`, so its
//! result and its steps are part of logs. Only tests therefore go on to compare the fields, which costs them no steps.

use marchland::dynamic::Encoded;
use marchland_gdscript::{Budget, ClassId, Comparison, Value};
use rustc_hash::FxHashSet;

use super::Argument;
use crate::limits::TEST_STEPS_MAX;
use crate::output::Output;
use crate::run::{Env, Outcome, Scope, misuse};

/// Of each of two values that differ.
const SHOWN_BYTES: usize = 200;

/// The actual value and the expected one.
type Pair = [Value; 2];

impl Env<'_, '_, '_> {
    pub(super) fn expect_equal(&mut self, actual: Value, expected: Value) -> Outcome<()> {
        let texts = [self.spell(actual)?, self.spell(expected)?];
        self.charge(texts[0].len() + texts[1].len())?;
        if texts[0] != texts[1] {
            let [actual, expected] = [self.with_fields(actual, &texts[0]), self.with_fields(expected, &texts[1])];
            return misuse(format!("expected {expected}, but found {actual}"));
        }
        let is_test = matches!(self.host.game.output, Output::Test(_))
            || matches!(self.host.scope, Scope::Bot(_) | Scope::Snapshot(_));
        if !is_test {
            return Ok(());
        }
        let budget = self.values.machine.budget();
        self.values.machine.set_budget(Budget { steps: TEST_STEPS_MAX, depth: budget.depth, ..Budget::FULL });
        let result = self.expect_equal_parts([actual, expected]);
        self.values.machine.set_budget(budget);
        result
    }

    /// A text that is the same for equal values.
    fn spell(&mut self, value: Value) -> Outcome<String> {
        Ok(match value {
            Value::Float(it) if it.fract() == 0.0 => it.to_string(),
            Value::String(_) | Value::StringName(_) => format!("{:?}", self.values.text(value)?),
            Value::Object(class, _) if let Some(class) = self.host.game.class(class) => {
                let plain = Encoded::take(self, value)?.plain();
                format!("{} {}", class.ty.name, class.ty.types().to_json(class.ty.name, &plain)?)
            }
            _ => self.values.show(value)?,
        })
    }

    /// Adds the fields of objects to what [`Self::spell`] has given. The steps were paid for that.
    fn with_fields(&mut self, value: Value, spelt: &str) -> String {
        let budget = self.values.machine.budget();
        let shown = match value {
            Value::Object(class, _) if self.host.game.class(class).is_some() => None,
            Value::Object(..) | Value::Array(_) | Value::Dictionary(_) => self.values.show_with_fields(value).ok(),
            _ => None,
        };
        self.values.machine.set_budget(budget);
        shown.unwrap_or_else(|| spelt.to_owned())
    }

    /// Names the first part that differs. Objects can refer to each other, so it visits each pair once.
    fn expect_equal_parts(&mut self, whole: Pair) -> Outcome<()> {
        let mut left = vec![(String::new(), whole)];
        let mut seen = FxHashSet::default();
        while let Some((path, pair)) = left.pop() {
            if let [Value::Object(_, a), Value::Object(_, b)]
            | [Value::Array(a), Value::Array(b)]
            | [Value::Dictionary(a), Value::Dictionary(b)] = pair
                && !seen.insert((pair[0].kind(), a, b))
            {
                continue;
            }
            let Some(parts) = self.parts_to_compare(pair)? else {
                let [actual, expected] = pair.map(|value| self.values.preview(value, SHOWN_BYTES));
                let place = if path.is_empty() { path } else { format!(" at `{}`", path.trim_start_matches('.')) };
                return misuse(format!("expected {expected}{place}, but found {actual}"));
            };
            let unknown = parts.into_iter().rev().filter(|(_, [a, b])| a != b);
            left.extend(unknown.map(|(step, pair)| (format!("{path}{step}"), pair)));
        }
        Ok(())
    }

    /// The parts on which it depends whether two values are equal, each with its step of a path. `None` if they differ.
    fn parts_to_compare(&mut self, [a, b]: Pair) -> Outcome<Option<Vec<(String, Pair)>>> {
        let api = &self.host.game.api;
        let is_object = |value| matches!(value, Value::Object(class, _) if api.id_of(class).is_none());
        let are_equal = match (a, b) {
            _ if a == b => true,
            (Value::Object(class, _), Value::Object(other, _)) if class == other && is_object(a) => {
                return self.fields_to_compare(class, [a, b]);
            }
            (Value::Array(_) | Value::Packed(..), Value::Array(_) | Value::Packed(..)) => {
                let [a, b] = [self.values.items(a)?, self.values.items(b)?];
                let pairs = a.iter().zip(&b).enumerate().map(|(at, (a, b))| (format!("[{at}]"), [*a, *b]));
                return Ok((a.len() == b.len()).then(|| pairs.collect()));
            }
            (Value::Dictionary(_), Value::Dictionary(_)) => return self.entries_to_compare([a, b]),
            (Value::Callable(_), Value::Callable(_)) => self.values.compare(Comparison::EQUAL, a, b)?,
            (Value::Class(_), _) => false,
            _ => !is_object(a) && !is_object(b) && self.spell(a)? == self.spell(b)?,
        };
        Ok(are_equal.then(Vec::new))
    }

    fn fields_to_compare(&mut self, class: ClassId, [a, b]: Pair) -> Outcome<Option<Vec<(String, Pair)>>> {
        let program = self.values.program;
        // Storing rounds some variables, so it is enough if messages are stored alike.
        if self.host.game.class(class).is_some()
            && let (Ok(a), Ok(b)) = (self.spell(a), self.spell(b))
            && a == b
        {
            return Ok(Some(Vec::new()));
        }
        if program.has_native_state(class) {
            return Ok(None);
        }
        let mut parts = Vec::new();
        for (at, field) in (0..).zip(program.fields(class)) {
            parts.push((format!(".{}", field.name), [self.values.field(a, at)?, self.values.field(b, at)?]));
        }
        Ok(Some(parts))
    }

    /// If the keys are not the same, they may still be equal objects, so the entries are compared in their order.
    fn entries_to_compare(&mut self, [a, b]: Pair) -> Outcome<Option<Vec<(String, Pair)>>> {
        let [actual, in_order] = [self.values.entries(a)?, self.values.entries(b)?];
        if actual.len() != in_order.len() {
            return Ok(None);
        }
        let by_key = actual.iter().map(|[key, _]| Some([*key, self.values.entry(b, *key).ok()??]));
        let expected = by_key.collect::<Option<Vec<_>>>().unwrap_or(in_order);
        let mut parts = Vec::new();
        for (at, ([key, item], [other_key, other_item])) in actual.into_iter().zip(expected).enumerate() {
            parts.push((format!(".keys()[{at}]"), [key, other_key]));
            parts.push((format!("[{}]", self.values.preview(key, SHOWN_BYTES)), [item, other_item]));
        }
        Ok(Some(parts))
    }
}
