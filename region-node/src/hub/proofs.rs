//! Tracks the sessions for which an edge is authorised.
//!
//! An edge declares which clients it serves, and a compromised one could claim every player of its worlds. So an edge
//! is trusted with a session only after it presents the hash of the session's secret, which it gets from the client.
//! The hash is checked against the session's current secret on every use.

use std::collections::BTreeMap;

use marchland_types::{CharacterId, SecretTag};
use smallvec::SmallVec;

/// Hashes that are kept for one character: a client that knows no secret can come over an honest edge too, again and
/// again.
const HASHES_MAX: usize = 8;
/// Longest hash that is kept. A session's is SHA-256.
const HASH_MAX_BYTES: usize = 32;

/// What one edge has shown, by the sessions that it follows.
#[derive(Debug, Default)]
pub(super) struct Proofs(BTreeMap<CharacterId, SmallVec<Hash, 1>>);

/// Inline, because each input and each own state is checked against it.
type Hash = SmallVec<u8, HASH_MAX_BYTES>;

impl Proofs {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn follows(&self, character: CharacterId) -> bool {
        self.0.contains_key(&character)
    }

    pub(super) fn characters(&self) -> impl Iterator<Item = CharacterId> + '_ {
        self.0.keys().copied()
    }

    /// The edge follows a session from now on. `true` if it did not.
    pub(super) fn follow(&mut self, character: CharacterId) -> bool {
        let is_new = !self.follows(character);
        self.0.entry(character).or_default();
        is_new
    }

    /// And no more. `true` if it did.
    pub(super) fn unfollow(&mut self, character: CharacterId) -> bool {
        self.0.remove(&character).is_some()
    }

    /// The edge shows what it has for a session that it follows. `proves` tells which hash is the session's: that one
    /// is not forgotten for others.
    pub(super) fn show(&mut self, character: CharacterId, hash: &[u8], proves: impl Fn(&[u8]) -> bool) {
        let Some(hashes) = self.0.get_mut(&character) else { return };
        if hash.len() > HASH_MAX_BYTES || hashes.iter().any(|known| **known == *hash) {
            return;
        }
        if hashes.len() >= HASHES_MAX
            && let Some(oldest) = hashes.iter().position(|known| !proves(known))
        {
            hashes.remove(oldest);
        }
        hashes.push(hash.into());
    }

    /// Whether one of its hashes is the session's.
    pub(super) fn speak_for(&self, character: CharacterId, proves: impl Fn(&[u8]) -> bool) -> bool {
        self.0.get(&character).is_some_and(|hashes| hashes.iter().any(|hash| proves(hash)))
    }

    /// Whether it has shown a hash with this tag: what is said of the one who has that secret is for this edge.
    pub(super) fn have_tag(&self, character: CharacterId, tag: u64) -> bool {
        self.0.get(&character).is_some_and(|hashes| hashes.iter().any(|hash| SecretTag::of_hash(hash).0 == tag))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_secret_of_a_session_proves_and_no_crowd_pushes_it_out() {
        let (who, secret) = (CharacterId(5), [7; 32]);
        let proves = |hash: &[u8]| hash == secret;
        let mut proofs = Proofs::default();
        proofs.show(who, &secret, proves);
        assert!(!proofs.speak_for(who, proves), "it does not follow that session");
        assert!(proofs.follow(who) && !proofs.follow(who));
        assert!(!proofs.speak_for(who, proves), "to follow proves nothing");
        proofs.show(who, &secret, proves);
        for guess in 8..200 {
            proofs.show(who, &[guess; 32], proves);
        }
        assert!(proofs.speak_for(who, proves) && proofs.0[&who].len() == HASHES_MAX);
        assert!(!proofs.speak_for(who, |hash| hash == [9; 32]), "another sign-in, another secret");
        assert!(proofs.have_tag(who, SecretTag::of_hash(&secret).0) && !proofs.have_tag(who, 0));
        assert!(proofs.unfollow(who) && !proofs.speak_for(who, proves));
    }
}
