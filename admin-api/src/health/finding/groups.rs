//! The groups that a finding is about. Text names only the first few, and JSON has all.

use std::fmt;

use marchland_types::GroupId;
use serde::{Serialize, Serializer};

/// Names that one line has at most.
const NAMED_MAX: usize = 3;

/// Groups that something is wrong with, sorted.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Groups(pub Vec<GroupId>);

/// The precision is the number of groups that are named.
impl fmt::Display for Groups {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let named = f.precision().unwrap_or(NAMED_MAX);
        for (at, group) in self.0.iter().take(named).enumerate() {
            write!(f, "{}{group}", if at > 0 { ", " } else { "" })?;
        }
        match self.0.len().saturating_sub(named) {
            0 => Ok(()),
            more => write!(f, " and {more} more"),
        }
    }
}

impl Serialize for Groups {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.0.iter().map(ToString::to_string))
    }
}

#[cfg(test)]
mod tests {
    use marchland_types::{RegionId, WorldId};

    use super::*;

    #[test]
    fn many_groups_are_counted_and_not_listed() {
        let group = |k| GroupId::region(WorldId(1), RegionId(k));
        assert_eq!(Groups(vec![group(1), group(2)]).to_string(), "region(1,1), region(1,2)");
        assert_eq!(
            Groups((1..=1000).map(group).collect()).to_string(),
            "region(1,1), region(1,2), region(1,3) and 997 more"
        );
    }
}
