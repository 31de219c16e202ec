//! Settings from environment variables: `MARCHLAND_EDGE__THREADS=4` overrides `edge.threads`.
//!
//! Two underscores separate the parts of a key, because keys have single ones. So do the variables that Kubernetes
//! derives from service names, such as `MARCHLAND_EDGE_PORT`.

use toml::{Table, Value};

use super::{ConfigError, NodeConfig};

const PREFIX: &str = "MARCHLAND_";

/// A variable that overrides a key of the configuration.
#[derive(Clone)]
pub struct Override {
    /// The variable's name.
    pub variable: String,
    /// The parts of the key. A number is an index into a list, from 0.
    pub key: Vec<String>,
    text: String,
}

/// The variables of this process that have the prefix.
fn variables() -> impl Iterator<Item = Override> {
    std::env::vars_os().filter_map(|(name, value)| Override::new(name.to_str()?, &value.to_string_lossy()))
}

/// Why a configuration could not have this value at this key. Missing keys are reported last, and do not count.
fn objection(key: &[String], value: Value) -> Option<String> {
    let alone = key.iter().rev().fold(value, |inner, part| match part.parse::<usize>() {
        Ok(_) => Value::Array(vec![inner]),
        Err(_) => Value::Table(Table::from_iter([(part.clone(), inner)])),
    });
    let error = alone.try_into::<NodeConfig>().err()?;
    Some(error.message().to_owned()).filter(|message| !message.starts_with("missing field"))
}

fn is_key(key: &[String]) -> bool {
    !objection(key, true.into()).is_some_and(|message| message.starts_with("unknown field"))
}

impl Override {
    /// An empty variable counts as unset, because templates and Compose files often pass those.
    fn new(variable: &str, text: &str) -> Option<Self> {
        let key = variable.strip_prefix(PREFIX)?.split("__").map(str::to_lowercase).collect();
        let text = text.trim().to_owned();
        (!text.is_empty()).then(|| Self { variable: variable.to_owned(), key, text })
    }

    fn is_setting(&self) -> bool {
        self.key.len() > 1 || self.key[0].starts_with(char::is_alphabetic) && is_key(&self.key)
    }

    /// Those of this process, in the order in which they apply: a section before its keys, and a list from its start.
    #[must_use]
    pub fn all() -> Vec<Self> {
        let mut all = Vec::from_iter(variables().filter(Self::is_setting));
        all.sort_by_cached_key(|it| Vec::from_iter(it.key.iter().map(|part| (part.len(), part.clone()))));
        all
    }

    /// The variables that lack only a second underscore to be a setting, each with its right spelling.
    pub fn misspelled() -> impl Iterator<Item = (String, String)> {
        variables().filter(|it| !it.is_setting()).filter_map(|it| Some((it.variable.clone(), it.respelled()?)))
    }

    fn respelled(&self) -> Option<String> {
        let doubled = |(at, _)| Self::new(&[&self.variable[..=at], &self.variable[at..]].concat(), &self.text);
        self.variable.match_indices('_').filter_map(doubled).find(|it| it.value().is_ok()).map(|it| it.variable)
    }

    /// The first reading that has the key's type: as TOML, as plain text, or as a list with commas.
    fn value(&self) -> Result<Value, String> {
        let (typed, text) = (|text: &str| text.parse::<Value>().ok(), &*self.text);
        let words = Vec::from_iter(text.split(',').map(str::trim));
        let readings = [typed(text), Some(text.into()), typed(&format!("[{text}]")), Some(words.into())];
        let mut first = None;
        for value in readings.into_iter().flatten() {
            match objection(&self.key, value.clone()) {
                None => return Ok(value),
                objection => first = first.or(objection),
            }
        }
        Err(first.unwrap_or_default())
    }

    pub(super) fn apply(&self, mut place: &mut Value) -> Result<(), ConfigError> {
        let refuse = |reason| ConfigError::Variable { name: self.variable.clone(), reason };
        let value = self.value().map_err(refuse)?;
        for part in &self.key {
            let index = part.parse::<usize>().ok();
            let empty = if index.is_some() { Value::Array(Vec::new()) } else { Value::Table(Table::new()) };
            if !place.same_type(&empty) {
                *place = empty;
            }
            place = match (place, index) {
                (Value::Table(table), _) => table.entry(part).or_insert(false.into()),
                (Value::Array(list), Some(index)) if index <= list.len() => {
                    list.resize(list.len().max(index + 1), false.into());
                    &mut list[index]
                }
                _ => return Err(refuse(format!("the list has no entry before index {part}; the first index is 0"))),
            };
        }
        *place = value;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with(variables: &[(&str, &str)]) -> Result<NodeConfig, String> {
        let all = variables.iter().filter_map(|(name, text)| Override::new(&format!("{PREFIX}{name}"), text));
        let all = Vec::from_iter(all.filter(Override::is_setting));
        NodeConfig::parse("node.toml".as_ref(), include_str!("sample.toml"), &all).map_err(|it| it.to_string())
    }

    #[test]
    fn a_value_takes_the_type_of_its_key() {
        let config = with(&[
            ("ZONE", "1"),
            ("WORLD__NAME", "true\r"),
            ("WORLD__GROUND__OPEN__SIDE_M", "300"),
            ("EDGE__THREADS", "3"),
            ("EDGE__PROXIES", "10.0.0.0/8, ::1"),
            ("REALM__NODES", "1"),
            ("MEMBERS__0__WS", "wss://play.example.com"),
            ("STORAGE", "{ retain_mb = 7 }"),
        ])
        .unwrap();
        assert_eq!([config.zone, config.world.name], ["1", "true"]);
        assert_eq!(config.world.ground, crate::config::GroundConfig::Open { side_m: 300.0 });
        assert_eq!((config.edge.threads, config.storage.retain_mb, config.realm.unwrap().nodes), (3, 7, vec![1]));
        assert_eq!(config.edge.proxies, ["10.0.0.0/8", "::1"]);
        assert_eq!([&config.members[0].grpc, &config.members[0].ws], ["127.0.0.1:7101", "wss://play.example.com"]);
    }

    #[test]
    fn other_variables_are_ignored_and_mistakes_name_the_variable() {
        assert_eq!(with(&[("LOG", "info"), ("EDGE_PORT", "tcp://a:1"), ("NODE", ""), ("1", "x")]), with(&[]));
        for (name, text, cause) in [
            ("EDGE__TREADS", "1", "unknown field `treads`"),
            ("EGDE__THREADS", "1", "unknown field `egde`"),
            ("NODE", "one", "expected u32"),
            ("EDGE__THREADS", "999", "at most 256"),
            ("MEMBERS__99999999999__WS", "w", "the first index is 0"),
            ("MEMBERS__1__WS", "w", "missing field `node`"),
        ] {
            let error = with(&[(name, text)]).unwrap_err();
            assert!(error.contains(name) && error.contains(cause), "{error}");
        }
        let respelled = |name| Override::new(name, "1").unwrap().respelled();
        assert_eq!(respelled("MARCHLAND_STORAGE_RETAIN_MB").unwrap(), "MARCHLAND_STORAGE__RETAIN_MB");
        assert_eq!(respelled("MARCHLAND_EDGE_PORT"), None);
    }
}
