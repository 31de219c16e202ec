//! Public keys of an issuer, and what they have signed.

use super::key_formats::{self, Skipped};
use ring::signature::{
    ECDSA_P256_SHA256_FIXED, ED25519, RSA_PKCS1_2048_8192_SHA256, RsaPublicKeyComponents, UnparsedPublicKey,
};

/// Keys of one issuer that are looked at: a token without the id of its key is tried with each.
pub const KEYS_MAX: usize = 32;

/// Why a text gives no keys.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BadKeys {
    /// Not a key set. Unlike the other errors, this says nothing about which keys the site publishes.
    #[error("neither a JWKS, a list of certificates nor public keys in PEM: {0}")]
    Malformed(String),
    /// It gives away a private key, or one that both sides would have to know.
    #[error(
        "it contains a private or secret key: anyone who reads it can sign in as any player. Replace the key, and \
         publish only its public half"
    )]
    Private,
    /// Every key was skipped, or there is none.
    #[error("it has no usable key{}", .0.iter().map(|skipped| format!("; {skipped}")).collect::<String>())]
    None(Vec<Skipped>),
    /// More than [`KEYS_MAX`].
    #[error("it has {found} keys, at most {KEYS_MAX} are allowed")]
    TooMany {
        /// Keys that there are.
        found: usize,
    },
}

/// How a token is signed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Algorithm {
    EdDsa,
    Es256,
    Rs256,
}

impl Algorithm {
    /// By its name in RFC 7518, RFC 8037 or RFC 9864.
    pub(super) fn named(name: &str) -> Option<Self> {
        match name {
            "EdDSA" | "Ed25519" => Some(Self::EdDsa),
            "ES256" => Some(Self::Es256),
            "RS256" => Some(Self::Rs256),
            _ => None,
        }
    }
}

/// Who signed a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SignedBy {
    Issuer,
    /// The key that is named did not.
    OtherKey,
    /// None of the keys did, and the one that is named is not there.
    Unknown,
}

/// The usable keys that one issuer publishes. The default has none, and so verifies nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KeySet {
    keys: Vec<PublicKey>,
    skipped: Vec<Skipped>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct PublicKey {
    /// `kid`; keys in PEM have none.
    id: Option<String>,
    material: Material,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Material {
    Ed25519(Vec<u8>),
    /// Uncompressed point.
    P256(Vec<u8>),
    /// Modulus and exponent, big-endian, without leading zeros.
    Rsa {
        n: Vec<u8>,
        e: Vec<u8>,
    },
}

impl Material {
    pub(super) fn algorithm(&self) -> Algorithm {
        match self {
            Self::Ed25519(_) => Algorithm::EdDsa,
            Self::P256(_) => Algorithm::Es256,
            Self::Rsa { .. } => Algorithm::Rs256,
        }
    }

    fn has_signed(&self, text: &[u8], signature: &[u8]) -> bool {
        match self {
            Self::Ed25519(key) => UnparsedPublicKey::new(&ED25519, key).verify(text, signature).is_ok(),
            Self::P256(point) => {
                UnparsedPublicKey::new(&ECDSA_P256_SHA256_FIXED, point).verify(text, signature).is_ok()
            }
            Self::Rsa { n, e } => {
                RsaPublicKeyComponents { n, e }.verify(&RSA_PKCS1_2048_8192_SHA256, text, signature).is_ok()
            }
        }
    }
}

impl KeySet {
    /// Reads a key set. Keys that cannot verify tokens are [skipped](Self::skipped).
    pub fn parse(text: &[u8]) -> Result<Self, BadKeys> {
        let found = key_formats::read(text)?;
        if found.len() > KEYS_MAX {
            return Err(BadKeys::TooMany { found: found.len() });
        }
        let mut set = Self::default();
        for (number, (id, material)) in (1..).zip(found) {
            match material {
                Ok(material) => set.keys.push(PublicKey { id, material }),
                Err(cause) => set.skipped.push(Skipped { number, id, cause }),
            }
        }
        if set.keys.is_empty() { Err(BadKeys::None(set.skipped)) } else { Ok(set) }
    }

    /// The keys of the text that are not used, each with the reason.
    #[must_use]
    pub fn skipped(&self) -> &[Skipped] {
        &self.skipped
    }

    /// Who signed `text`. A key that has an id and one that is named must agree.
    pub(super) fn verify(&self, algorithm: Algorithm, key_id: Option<&str>, text: &[u8], signature: &[u8]) -> SignedBy {
        let may_be = |key: &&PublicKey| key.id.is_none() || key_id.is_none() || key.id.as_deref() == key_id;
        let mut candidates = self.keys.iter().filter(may_be);
        if candidates.any(|key| key.material.algorithm() == algorithm && key.material.has_signed(text, signature)) {
            return SignedBy::Issuer;
        }
        let is_there = key_id.is_some() && self.keys.iter().any(|key| key.id.as_deref() == key_id);
        if is_there { SignedBy::OtherKey } else { SignedBy::Unknown }
    }
}
