//! Evaluates watch expressions and conditions. The steps of a path such as `who.Pack.items[i]["name"]` are the names
//! that a debugger lists.

use marchland_gdscript::{Comparison, Value, Watch, WatchForm};

use super::inspector::{Held, Inspector, Owner, PREVIEW_BYTES, RUNNING, Variable};

/// A string has no parts that could show the rest of it.
const TEXT_MAX_BYTES: usize = 64 << 10;

impl Inspector<'_> {
    /// The value of an expression in a call.
    ///
    /// # Errors
    /// Says what is wrong with the expression, or which name or index does not exist.
    pub fn evaluate(&mut self, frame: usize, expression: &str) -> Result<Variable, String> {
        let held = self.value_of(frame, &parse(expression)?)?;
        let mut variable = self.variable((expression.to_owned(), Ok(held)));
        if let Value::String(_) | Value::StringName(_) = held.1 {
            variable.value = self.preview(held, TEXT_MAX_BYTES);
        }
        Ok(variable)
    }

    /// Whether an `if` in a call would take an expression as true.
    ///
    /// # Errors
    /// Those of [`Inspector::evaluate`].
    pub fn holds(&mut self, frame: usize, condition: &str) -> Result<bool, String> {
        self.is_true(frame, &parse(condition)?)
    }

    fn is_true(&mut self, frame: usize, watch: &Watch<'_>) -> Result<bool, String> {
        let Held(machine, value, _) = self.value_of(frame, watch)?;
        Ok(self.values(machine).is_true(value))
    }

    fn value_of(&mut self, frame: usize, watch: &Watch<'_>) -> Result<Held, String> {
        let value = match &*watch.form {
            WatchForm::Literal(value) => *value,
            WatchForm::Text(text) => self.values(RUNNING).string(text).map_err(|fault| fault.error.to_string())?,
            WatchForm::Name(name) => {
                return self.named(frame, name).ok_or_else(|| format!("there is no variable `{name}` here"))?;
            }
            WatchForm::Member(owner, name) => {
                let held = self.value_of(frame, owner)?;
                return self.follow(held, owner, name);
            }
            WatchForm::Index(owner, index) => {
                let held @ Held(_, _, ty) = self.value_of(frame, owner)?;
                let Held(machine, key, _) = self.value_of(frame, index)?;
                // Only the container decides whether its keys are listed as members of an enum.
                let key = self.preview(Held(machine, key, ty.key.into()), PREVIEW_BYTES);
                return self.follow(held, owner, &key);
            }
            WatchForm::Compare(comparison, a, b) => {
                let operands = [self.value_of(frame, a)?, self.value_of(frame, b)?];
                Value::Bool(self.compare(*comparison, operands)?)
            }
            WatchForm::Not(inner) => Value::Bool(!self.is_true(frame, inner)?),
            WatchForm::And(a, b) => Value::Bool(self.is_true(frame, a)? && self.is_true(frame, b)?),
            WatchForm::Or(a, b) => Value::Bool(self.is_true(frame, a)? || self.is_true(frame, b)?),
        };
        Ok(Held::untyped(RUNNING, value))
    }

    /// Besides what the scopes list, a call sees the constants of its own class, and other classes.
    fn named(&mut self, frame: usize, name: &str) -> Option<Result<Held, String>> {
        let receiver @ Held(machine, this, _) = self.receiver(frame)?;
        if name == "self" {
            return Some(Ok(receiver));
        }
        let program = &self.game.program;
        let mut owners = Vec::from_iter(self.owners_of(frame).into_iter().map(|(_, owner)| owner));
        if let Value::Object(class, _) = this {
            owners
                .extend(program.lineage(class).map(|class| Owner::Value(Held::untyped(machine, Value::Class(class)))));
        }
        owners.into_iter().find_map(|owner| self.part(owner, &[name.to_owned()])).or_else(|| {
            let path = &self.frames()[frame].path;
            let named = || program.classes().filter(|class| program.class(*class).name == name);
            let own = named().find(|class| program.class(*class).path == path);
            let class = own.or_else(|| named().find(|class| program.is_file(*class)))?;
            Some(Ok(Held::untyped(machine, Value::Class(class))))
        })
    }

    fn follow(&mut self, held: Held, owner: &Watch<'_>, key: &str) -> Result<Held, String> {
        self.step(held, key).ok_or_else(|| format!("`{}` has no `{key}`", owner.text))?
    }

    fn step(&mut self, owner: Held, key: &str) -> Option<Result<Held, String>> {
        if let Value::Array(_) | Value::Packed(..) = owner.1 {
            let index: isize = key.parse().ok()?;
            let at = if index < 0 { self.count(owner)?.checked_add_signed(index)? } else { index.unsigned_abs() };
            return self.parts(Owner::Value(owner), at..at + 1).pop().map(|(_, item)| item);
        }
        // A field and the two kinds of text are the same key.
        let text = key.trim_start_matches('&').trim_matches('"');
        self.part(Owner::Value(owner), &[key.to_owned(), format!("\"{text}\""), format!("&\"{text}\"")])
            .or_else(|| self.subclass(owner, key).map(Ok))
    }

    /// As in `ctx.component`, a class stands for the first of its subclasses that an entity has.
    fn subclass(&mut self, entity: Held, base: &str) -> Option<Held> {
        let program = &self.game.program;
        let components = self.entity(entity).map(|entity| self.components(entity))?;
        let found = components.into_iter().filter_map(|(name, held)| {
            let held @ Held(_, Value::Object(class, _), _) = held.ok()? else { return None };
            program.lineage(class).any(|class| program.class(class).name == base).then_some((name, held))
        });
        found.min_by(|a, b| a.0.cmp(&b.0)).map(|(_, held)| held)
    }

    /// The part with the first of these names that exists.
    fn part(&mut self, owner: Owner, names: &[String]) -> Option<Result<Held, String>> {
        let parts = self.parts(owner, 0..usize::MAX);
        names.iter().find_map(|name| parts.iter().find(|(own, _)| own == name)).map(|(_, held)| held.clone())
    }

    fn compare(&mut self, comparison: Comparison, operands: [Held; 2]) -> Result<bool, String> {
        let machine = operands[0].0.max(operands[1].0);
        let [a, b] = operands.map(|operand| self.operand(operand, machine));
        self.values(machine).compare(comparison, a?, b?).map_err(|fault| fault.error.to_string())
    }

    /// The same value in the machine `to`. An id stands for its number, because each look at a component makes new
    /// objects for its ids.
    fn operand(&mut self, Held(from, value, _): Held, to: usize) -> Result<Value, String> {
        let moved = match value {
            Value::Object(class, _) if self.game.api.id_of(class).is_some() => self.values(from).field(value, 0),
            _ if from == to => Ok(value),
            Value::String(_) | Value::StringName(_) => {
                self.values(from).text(value).and_then(|text| self.values(to).string(&text))
            }
            Value::Object(..)
            | Value::Callable(_)
            | Value::Dictionary(_)
            | Value::Array(_)
            | Value::Packed(..)
            | Value::Compound(..) => return Err("these values belong to different runs; compare their parts".into()),
            _ => Ok(value),
        };
        moved.map_err(|fault| fault.error.to_string())
    }
}

fn parse(expression: &str) -> Result<Watch<'_>, String> {
    Watch::parse(expression).map_err(|problem| problem.to_string())
}
