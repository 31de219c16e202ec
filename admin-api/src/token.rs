//! The bearer token of admin calls: kept as a hash, compared in constant time, never printed.

use std::fmt;
use std::sync::{Arc, PoisonError, RwLock};

use sha2::{Digest, Sha256};

/// The token that admits operators' tools; two of them while one replaces the other. Only their SHA-256 is kept. Clones
/// share them.
#[derive(Clone)]
pub struct AdminToken(Arc<RwLock<Vec<[u8; 32]>>>);

impl AdminToken {
    /// The tokens of this text, one per line. Blank lines and `#` comments are skipped. `None` if there is no token,
    /// because an empty one would admit everyone.
    #[must_use]
    pub fn new(text: &str) -> Option<Self> {
        Some(Self(Arc::new(RwLock::new(digests(text)?))))
    }

    /// Admits the tokens of this text from now on, and no other; for every clone. Without one it changes nothing, and
    /// says `false`.
    #[must_use]
    pub fn replace(&self, text: &str) -> bool {
        let new = digests(text);
        let is_any = new.is_some();
        if let Some(new) = new {
            *self.0.write().unwrap_or_else(PoisonError::into_inner) = new;
        }
        is_any
    }

    /// Whether `presented` is one of them. Takes the same time for every wrong one.
    #[must_use]
    pub fn admits(&self, presented: &str) -> bool {
        let presented = digest(presented);
        let is = |own: &[u8; 32]| {
            std::hint::black_box(own.iter().zip(presented).fold(0, |bits, (a, b)| bits | (a ^ b))) == 0
        };
        // Each is looked at, whichever fits.
        self.0.read().unwrap_or_else(PoisonError::into_inner).iter().fold(false, |any, own| any | is(own))
    }
}

/// The tokens of a token file, for the server and for its clients.
pub(crate) fn tokens(text: &str) -> impl Iterator<Item = &str> {
    text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'))
}

fn digests(text: &str) -> Option<Vec<[u8; 32]>> {
    let all: Vec<_> = tokens(text).map(digest).collect();
    (!all.is_empty()).then_some(all)
}

pub(crate) fn digest(text: &str) -> [u8; 32] {
    Sha256::digest(text.as_bytes()).into()
}

impl fmt::Debug for AdminToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("AdminToken(…)")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn admits_itself_alone_and_is_never_empty_or_shown() {
        let token = AdminToken::new(" 5ec2e7\n").unwrap();
        assert!(token.admits("5ec2e7"));
        for wrong in ["", "5ec2e", "5ec2e7 ", "5EC2E7"] {
            assert!(!token.admits(wrong), "{wrong:?}");
        }
        assert!(AdminToken::new(" \n").is_none());
        assert!(!format!("{token:?}").contains("5ec2e7"));
    }

    #[test]
    fn one_token_replaces_the_other_for_every_clone() {
        let admits = |token: &AdminToken| ["old", "new", ""].map(|presented| token.admits(presented));
        let token = AdminToken::new("old").unwrap();
        let served = token.clone();
        assert!(token.replace("new\r\n old\n\n"));
        assert_eq!(admits(&served), [true, true, false]);
        assert!(token.replace("new"));
        assert_eq!(admits(&served), [false, true, false]);
        assert!(!token.replace("\n"));
        assert_eq!(admits(&served), [false, true, false]);
    }

    #[test]
    fn a_comment_is_no_token() {
        let file = "# since March\n5ec2e7\n  #revoked\n";
        let token = AdminToken::new(file).unwrap();
        assert_eq!(
            ["5ec2e7", "# since March", "#revoked", "revoked"].map(|t| token.admits(t)),
            [true, false, false, false]
        );
        assert_eq!(tokens(file).next(), Some("5ec2e7"), "the one that a client sends");
        assert!(AdminToken::new("# none yet\n").is_none());
    }
}
