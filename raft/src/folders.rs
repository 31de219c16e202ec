//! Two replicas speak only if each has the data folder that the other one expects.
//!
//! Node and incarnation identify a replica within one world. If a world is founded again while the old data is missing,
//! both worlds have replicas with the same ids. Their logs would mix as soon as an old folder returned. A folder's
//! random id tells them apart: every call names the caller's folder and the folder expected of the receiver. A node
//! that sees a mismatch refuses.
//!
//! ```text
//! caller    marchland-folders: own-expected     0 for what is not known
//! receiver  expected is not mine          → refuses the call
//!           own is not what I know of it  → refuses what comes over it, from the moment that it knows
//! ```

use std::fmt;

use tonic::metadata::{AsciiMetadataValue, MetadataMap};

const HEADER: &str = "marchland-folders";

/// A number made of a data folder's random id. 0 is none, or not known.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct FolderTag(pub u64);

impl FolderTag {
    /// Whether both are known and differ.
    #[must_use]
    pub fn contradicts(self, other: Self) -> bool {
        self.0 != 0 && other.0 != 0 && self != other
    }
}

impl fmt::Display for FolderTag {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

/// What a caller says of folders.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Folders {
    /// The caller's own.
    pub(crate) own: FolderTag,
    /// What it expects the receiver to have.
    pub(crate) expected: FolderTag,
}

impl Folders {
    /// Puts them on a call.
    pub(crate) fn on<T>(self, message: T) -> tonic::Request<T> {
        let mut request = tonic::Request::new(message);
        if let Ok(value) = AsciiMetadataValue::try_from(format!("{}-{}", self.own, self.expected)) {
            request.metadata_mut().insert(HEADER, value);
        }
        request
    }

    /// Those of a call. Earlier versions say nothing.
    pub(crate) fn of(call: &MetadataMap) -> Self {
        let text = call.get(HEADER).and_then(|value| value.to_str().ok());
        let tag = |text| u64::from_str_radix(text, 16).ok().map(FolderTag);
        let folders =
            text.and_then(|text| text.split_once('-')).and_then(|(own, expected)| Some((tag(own)?, tag(expected)?)));
        folders.map_or_else(Self::default, |(own, expected)| Self { own, expected })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_call_says_both_folders_or_nothing() {
        let folders = Folders { own: FolderTag(7), expected: FolderTag(u64::MAX) };
        assert_eq!(Folders::of(folders.on(()).metadata()), folders);
        assert_eq!(Folders::of(&MetadataMap::new()), Folders::default());
        let mut odd = MetadataMap::new();
        odd.insert(HEADER, "rubbish".parse().unwrap());
        assert_eq!(Folders::of(&odd), Folders::default());
    }

    #[test]
    fn only_folders_that_are_known_contradict_each_other() {
        let [none, one, two] = [0, 1, 2].map(FolderTag);
        assert!(one.contradicts(two) && !one.contradicts(one));
        assert!(!none.contradicts(one) && !one.contradicts(none));
    }
}
