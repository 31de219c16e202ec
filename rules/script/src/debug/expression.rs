//! Finds the value of a path such as `who.Pack.items[i]["name"]`. Its steps are the names that a debugger lists.

use marchland_gdscript::Value;

use super::inspector::{Held, Inspector, Owner, Variable};

const ONLY_PATHS: &str = "only a variable with fields and indexes can be evaluated, such as `boar.loot[0].name`";

/// A name at the start of a text, and the rest.
fn split_name(text: &str) -> Result<(&str, &str), String> {
    let end = text.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(text.len());
    if end == 0 { Err(ONLY_PATHS.into()) } else { Ok(text.split_at(end)) }
}

impl Inspector<'_> {
    /// The value of a variable of a call, or of a part of it.
    ///
    /// # Errors
    /// Says which name or index does not exist.
    pub fn evaluate(&mut self, frame: usize, path: &str) -> Result<Variable, String> {
        let held = self.follow(frame, path.trim())?;
        Ok(self.variable((path.to_owned(), Ok(held))))
    }

    fn follow(&mut self, frame: usize, path: &str) -> Result<Held, String> {
        let (name, mut rest) = split_name(path)?;
        let found = match name {
            "self" => self.receiver(frame).map(Ok),
            _ => self.owners_of(frame).into_iter().find_map(|(_, owner)| self.part(owner, &[name.to_owned()])),
        };
        let mut held = found.ok_or_else(|| format!("there is no variable `{name}` here"))??;
        while !rest.is_empty() {
            let owner = &path[..path.len() - rest.len()];
            let key;
            (key, rest) = match rest.strip_prefix('.') {
                Some(after) => split_name(after).map(|(name, rest)| (name.to_owned(), rest))?,
                None => {
                    let (index, rest) = rest.strip_prefix('[').and_then(|it| it.split_once(']')).ok_or(ONLY_PATHS)?;
                    (self.key(frame, index.trim()), rest)
                }
            };
            held = self.step(held, &key).ok_or_else(|| format!("`{owner}` has no `{key}`"))??;
        }
        Ok(held)
    }

    /// An index as it is listed. It is a variable or a literal.
    fn key(&mut self, frame: usize, index: &str) -> String {
        match index.strip_prefix('\'').and_then(|rest| rest.strip_suffix('\'')) {
            Some(text) => format!("\"{text}\""),
            None => self.follow(frame, index).map_or_else(|_| index.to_owned(), |held| self.preview(held)),
        }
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
    }

    /// The part with the first of these names that exists.
    fn part(&mut self, owner: Owner, names: &[String]) -> Option<Result<Held, String>> {
        let parts = self.parts(owner, 0..usize::MAX);
        names.iter().find_map(|name| parts.iter().find(|(own, _)| own == name)).map(|(_, held)| held.clone())
    }
}
