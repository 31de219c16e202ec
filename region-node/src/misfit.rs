//! A mismatch between build and region: the build has other rules or another map, or is older than the one that wrote
//! the state.
//!
//! A mismatch is not corruption. The region is left unchanged for a matching build, and the node reports what it has
//! and what is needed.

use std::fmt;

use marchland_raft::MachineFault;
use marchland_region_core::{DecodeError, OutdatedLog};
use marchland_types::{GroupId, LogIndex, Tick};

use crate::outlets::Outlets;

/// What a replica needs to notice that it replays a log under other rules than those that wrote it.
///
/// If no replica has the state that a hash in the log names, the region normally goes on without it. That would accept
/// changed rules if every node had them. So the mismatch is a [`Misfit::History`] instead if the entry was in the log
/// before this process started, and another executable proposed it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Provenance {
    /// Identifies this executable in the ticks that it proposes.
    pub build: u32,
    /// The last entry that the log had when the region was opened.
    pub logged: LogIndex,
}

/// Why this build cannot run a region.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Misfit {
    /// The region runs by other rules. Each is the version of the rules, and the hash of the content.
    Rules {
        /// What the region has.
        wanted: (u64, u64),
        /// What the build has.
        found: (u64, u64),
    },
    /// The state is in a format that this build does not know.
    Format {
        /// Its number.
        found: u32,
        /// The newest that this build reads.
        supported: u32,
    },
    /// The state has parts that this build does not know, or was made from other parameters. In words.
    Parts(String),
    /// A component has changed, and no longer decodes its stored values. The error names it.
    Component(DecodeError),
    /// An earlier release still runs the region, with a behaviour that this one has no code for.
    Outdated(OutdatedLog),
    /// Replaying another build's log gives a different state hash than that build recorded.
    History {
        /// The region's group.
        group: GroupId,
        /// The first tick with a different result.
        tick: Tick,
    },
}

impl fmt::Display for Misfit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Rules { wanted, found } => {
                let what = match (wanted.0 == found.0, wanted.1 == found.1) {
                    (true, _) => "the map or other content was changed",
                    (_, true) => "the rules were changed",
                    _ => "rules and content were changed",
                };
                write!(
                    f,
                    "the world has rules {} with content {:#018x}, this build has rules {} with content {:#018x}: \
                     {what}",
                    wanted.0, wanted.1, found.0, found.1
                )?;
            }
            Self::Format { found, supported } => {
                write!(f, "the world's state has format {found}, this build reads up to {supported}")?;
            }
            Self::Parts(reason) => write!(f, "the world's state is incompatible with this build: {reason}")?,
            Self::Component(error) => write!(f, "the world's state is incompatible with this build: {error}")?,
            Self::Outdated(outdated) => return write!(f, "the world runs {outdated}. {}", OutdatedLog::REMEDY),
            Self::History { group, tick } => write!(
                f,
                "this build's rules would change history: replaying the log of {group} gives a different state after \
                 tick {tick} than the build that wrote it"
            )?,
        }
        f.write_str(
            ". Nothing was changed: start the build that ran this world to resume it, or use a different data \
            folder for a new world",
        )?;
        match self {
            Self::Rules { .. } => f.write_str(
                ". To upgrade the world to this build's rules and map, run `up` with --upgrade, or `node` \
                 with --await-rules",
            ),
            Self::Component(_) => f.write_str(". A component with new fields must still decode its old format"),
            Self::History { .. } => f.write_str(
                ". Changed rules can take over after a clean stop of that build, or through an upgrade to a higher \
                 rules_version",
            ),
            Self::Format { .. } | Self::Parts(_) | Self::Outdated(_) => Ok(()),
        }
    }
}

impl Misfit {
    /// `None` for bytes that are damaged. Only checks that do not depend on the rules can show that.
    pub(crate) fn of(error: &DecodeError) -> Option<Self> {
        match error {
            DecodeError::Rules { wanted, found } => Some(Self::Rules { wanted: *wanted, found: *found }),
            DecodeError::Component { .. } => Some(Self::Component(error.clone())),
            DecodeError::UnknownFormat(_)
            | DecodeError::UnknownSection { .. }
            | DecodeError::Section { .. }
            | DecodeError::Cell(_)
            | DecodeError::Behaviour(_)
            | DecodeError::Parameters(_) => Some(Self::Parts(error.to_string())),
            DecodeError::NotAState
            | DecodeError::Damaged { .. }
            | DecodeError::Sections(_)
            | DecodeError::Truncated(_)
            | DecodeError::Inconsistent(_) => None,
        }
    }
}

impl Outlets {
    /// Tells the node, and the caller.
    pub(crate) fn misfits(&self, group: GroupId, misfit: Misfit) -> MachineFault {
        let reason = misfit.to_string();
        self.misfit.send_replace(Some(misfit));
        MachineFault { group, reason }
    }
}
