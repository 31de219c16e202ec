//! Names that earlier versions stored, and who holds them.
//!
//! These names are keyed by each letter's lower case, which can differ from the current comparison form ([`fold`]).
//! Their players may return, so no other player may take them in another spelling. Replicas of any version decide what
//! a directory stores, so no record is rewritten. Instead, a leader scans for such names when its term begins, and
//! proposes sign-ins under the existing key.
//!
//! ```text
//! typed as it was stored                → the old key, its holder's
//! compares equal to one that was stored → the old key likewise, unless a character holds the new key
//! anything else                         → the new key
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

use marchland_router_core::{BadName, Key, Name, fold};
use marchland_storage::keyed::KeyedStore;
use marchland_types::Term;

use crate::keyed::group::KeyedGroup;
use crate::keyed::orders::OrderError;
use crate::keyed::records::{ReadError, Records};

/// What a sign-in calls a character, and the key of its name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct StoredName {
    pub(crate) shown: String,
    pub(crate) key: String,
}

/// Keys that are not what their names are compared by now, or whose names nobody could take now. Few, if any: most
/// names are as they were.
#[derive(Debug, Default)]
pub(crate) struct OldNames {
    keys: BTreeSet<String>,
    /// By what they are compared by now; without those whose new key a character holds.
    by_folded: BTreeMap<String, String>,
}

impl OldNames {
    /// The key for a name as a player typed it.
    pub(crate) fn find(&self, typed: &str) -> Result<StoredName, BadName> {
        // First: it may be a name that is refused today.
        if let Some(before) = Name::before_folding(typed).filter(|before| self.keys.contains(before.folded())) {
            return Ok(StoredName { shown: before.shown().to_owned(), key: before.folded().to_owned() });
        }
        let name = Name::parse(typed)?;
        let key = self.by_folded.get(name.folded()).map_or(name.folded(), String::as_str);
        Ok(StoredName { shown: name.shown().to_owned(), key: key.to_owned() })
    }

    async fn read<K: KeyedStore>(records: &Records<K>) -> Result<Self, ReadError> {
        let mut old = Self::default();
        let is_old = |key: &[u8]| {
            let is_current = |stored: &str| Name::parse(stored).is_ok_and(|name| name.folded() == stored);
            !key.is_ascii() && !matches!(Key::decode(key), Ok(Key::Name(stored)) if is_current(&stored))
        };
        for key in records.find_keys(&Key::Name(String::new()), is_old).await? {
            if let Key::Name(stored) = key {
                old.keys.insert(stored);
            }
        }
        for stored in &old.keys {
            let folded = fold(stored);
            if records.bytes(&Key::Name(folded.clone())).await?.is_none() {
                // Of several that compare equal now, the others are found as they were stored.
                old.by_folded.entry(folded).or_insert_with(|| stored.clone());
            }
        }
        Ok(old)
    }
}

/// The old names, as they were when the leader's term began: since then none was added.
#[derive(Default)]
pub(crate) struct StoredNames {
    known: Mutex<Option<(Term, Arc<OldNames>)>>,
    /// Held while they are read.
    reading: tokio::sync::Mutex<()>,
}

impl StoredNames {
    fn known_in(&self, term: Term) -> Option<Arc<OldNames>> {
        let known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        known.as_ref().filter(|(of, _)| *of == term).map(|(_, names)| names.clone())
    }

    /// Reads them if this term's leader has not yet. Leaders only.
    pub(crate) async fn current<G: KeyedGroup, K: KeyedStore>(
        &self,
        group: &G,
        records: &Records<K>,
    ) -> Result<Arc<OldNames>, OrderError> {
        if let Some(names) = self.known_in(group.term()) {
            return Ok(names);
        }
        // Concurrent callers wait for this scan.
        let _reading = self.reading.lock().await;
        let term = group.term();
        if let Some(names) = self.known_in(term) {
            return Ok(names);
        }
        // What earlier leaders stored is applied here afterwards.
        group.read_barrier().await.map_err(OrderError::of_read)?;
        let names = Arc::new(OldNames::read(records).await.map_err(|error| OrderError::Fault(error.to_string()))?);
        *self.known.lock().unwrap_or_else(PoisonError::into_inner) = Some((term, names.clone()));
        Ok(names)
    }
}
