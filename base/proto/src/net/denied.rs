//! The deny list: certificates revoked before they expire, such as those of a stolen machine or a former operator.
//!
//! They are listed in a text file, which every node reads. A line denies one certificate, or those that a node had
//! until some day:
//!
//! ```text
//! # the machine was stolen
//! node 3 before 2026-03-01T09:30:00Z
//! serial 5f3a09…
//! ```
//!
//! A `#` starts a comment.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::Path;
use std::str::FromStr;
use std::time::Duration;

use marchland_types::{NodeId, text};
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use super::{PeerCertificate, SecurityError, Serial};

/// One line of the list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Denial {
    /// The certificate with this number.
    Serial(Serial),
    /// Every certificate of a node that begins before a moment, given since 1970. One that is made afterwards is good.
    Node {
        /// The node.
        node: NodeId,
        /// The moment.
        before: Duration,
    },
}

impl fmt::Display for Denial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Serial(serial) => write!(f, "serial {serial}"),
            Self::Node { node, before } => {
                let moment =
                    i64::try_from(before.as_secs()).ok().and_then(|s| OffsetDateTime::from_unix_timestamp(s).ok());
                let moment = moment.and_then(|moment| moment.format(&Rfc3339).ok()).ok_or(fmt::Error)?;
                write!(f, "node {node} before {moment}")
            }
        }
    }
}

/// A text that denies nothing.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BadDenial {
    /// It begins with something else.
    #[error("expected `serial NUMBER` or `node K before 2026-03-01T09:30:00Z`")]
    Form,
    /// It is no serial number.
    #[error(transparent)]
    Serial(#[from] super::certificate::BadSerial),
    /// There is no such moment.
    #[error("{0:?} is not a timestamp such as 2026-03-01T09:30:00Z")]
    Moment(String),
}

impl FromStr for Denial {
    type Err = BadDenial;

    fn from_str(line: &str) -> Result<Self, BadDenial> {
        let words: Vec<&str> = line.split_whitespace().collect();
        match words[..] {
            ["serial", serial] => Ok(Self::Serial(serial.parse()?)),
            ["node", node, "before", moment] => {
                let node = NodeId(node.parse().map_err(|_| BadDenial::Form)?);
                let seconds =
                    OffsetDateTime::parse(moment, &Rfc3339).ok().and_then(|m| u64::try_from(m.unix_timestamp()).ok());
                let before = Duration::from_secs(seconds.ok_or_else(|| BadDenial::Moment(moment.to_owned()))?);
                Ok(Self::Node { node, before })
            }
            _ => Err(BadDenial::Form),
        }
    }
}

/// The whole list.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Denied {
    serials: BTreeSet<Serial>,
    /// The latest moment of each node.
    nodes: BTreeMap<NodeId, Duration>,
}

impl Denied {
    /// Reads the file. A line that does not read is an error: it would deny nobody.
    pub fn load(path: &Path) -> Result<Self, SecurityError> {
        let failed = |error: String| SecurityError::File { path: path.to_owned(), error };
        text::read(path).map_err(|error| failed(error.to_string()))?.parse().map_err(failed)
    }

    /// Whether the list has this certificate.
    #[must_use]
    pub fn has(&self, certificate: &PeerCertificate) -> bool {
        let before = self.nodes.get(&certificate.identity.node);
        self.serials.contains(&certificate.serial) || before.is_some_and(|before| certificate.begins < *before)
    }
}

impl FromStr for Denied {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut denied = Self::default();
        for (at, line) in text.lines().enumerate() {
            let line = line.split('#').next().unwrap_or_default().trim();
            if line.is_empty() {
                continue;
            }
            match line.parse::<Denial>().map_err(|error| format!("line {}: {error}", at + 1))? {
                Denial::Serial(serial) => drop(denied.serials.insert(serial)),
                Denial::Node { node, before } => {
                    let latest = denied.nodes.entry(node).or_default();
                    *latest = before.max(*latest);
                }
            }
        }
        Ok(denied)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn certificate(node: u32, serial: &str, begins_s: u64) -> PeerCertificate {
        let identity = format!("marchland://dev/node/{node}?roles=shard&worlds=1").parse().unwrap();
        let begins = Duration::from_secs(begins_s);
        PeerCertificate { serial: serial.parse().unwrap(), begins, ..PeerCertificate::announced(identity) }
    }

    #[test]
    fn a_line_denies_one_certificate_or_those_that_a_node_had() {
        let list = "# stolen\n\nserial AB:CD   # ada's\n\
            node 3 before 1970-01-01T00:16:40Z\nnode 3 before 1970-01-01T00:08:20Z\n";
        let denied: Denied = list.parse().unwrap();
        assert!(denied.has(&certificate(1, "abcd", 0)));
        assert!(!denied.has(&certificate(1, "abce", 0)));
        assert!(denied.has(&certificate(3, "01", 999)));
        assert!(!denied.has(&certificate(3, "01", 1000)), "one that was made afterwards");
        assert!(!denied.has(&certificate(2, "01", 999)));
    }

    #[test]
    fn lines_are_written_as_they_are_read() {
        let lines = [
            Denial::Serial("0f".parse().unwrap()),
            Denial::Node { node: NodeId(3), before: Duration::from_secs(1_800_000_000) },
        ];
        for line in lines {
            assert_eq!(line.to_string().parse(), Ok(line));
        }
    }

    #[test]
    fn a_line_that_would_deny_nobody_is_an_error_with_its_number() {
        for (bad, says) in [
            ("serial ab\nserial xy", "line 2: \"xy\""),
            ("node 3", "line 1: expected `serial NUMBER`"),
            ("node three before 2026-03-01T09:30:00Z", "line 1: expected `serial NUMBER`"),
            ("node 3 before yesterday", "line 1: \"yesterday\""),
            ("5f3a09", "line 1: expected `serial NUMBER`"),
        ] {
            let error = bad.parse::<Denied>().unwrap_err();
            assert!(error.starts_with(says), "{bad}: {error}");
        }
    }
}
