//! Public keys of an issuer, from a JWKS (RFC 7517) or from PEM, and what they have signed.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ring::signature::{
    ECDSA_P256_SHA256_FIXED, ED25519, RSA_PKCS1_2048_8192_SHA256, RsaPublicKeyComponents, UnparsedPublicKey,
};
use serde::Deserialize;
use serde::de::IgnoredAny;
use x509_parser::oid_registry::{OID_EC_P256, OID_SIG_ED25519};
use x509_parser::pem::Pem;
use x509_parser::prelude::FromDer;
use x509_parser::public_key::PublicKey as SpkiKey;
use x509_parser::x509::SubjectPublicKeyInfo;

/// Keys of one issuer that are looked at: a token without the id of its key is tried with each.
pub const KEYS_MAX: usize = 32;

/// Sizes of an RSA modulus, in bytes.
const RSA_BYTES: std::ops::RangeInclusive<usize> = 256..=1024;

/// Why a text gives no keys.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BadKeys {
    /// Neither a JWKS nor PEM.
    #[error("neither a JWKS nor public keys in PEM: {0}")]
    Malformed(String),
    /// It gives away a private key, or one that both sides would have to know.
    #[error(
        "it contains a private or secret key: anyone who reads it can sign in as any player. Replace the key, and \
         publish only its public half"
    )]
    Private,
    /// None of an algorithm that is taken.
    #[error("no Ed25519, P-256 or RSA key (2048 bits or more) for signatures among its {found} keys")]
    None {
        /// Keys that there are.
        found: usize,
    },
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
    SomebodyElse,
    /// None of the keys did, and the one that is named is not there.
    Unknown,
}

/// The keys that one issuer publishes, at least one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeySet(Vec<PublicKey>);

#[derive(Clone, Debug, PartialEq, Eq)]
struct PublicKey {
    /// `kid`; keys in PEM have none.
    id: Option<String>,
    material: Material,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Material {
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
    fn algorithm(&self) -> Algorithm {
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

    fn ed25519(key: &[u8]) -> Option<Self> {
        (key.len() == 32).then(|| Self::Ed25519(key.to_vec()))
    }

    fn p256(point: &[u8]) -> Option<Self> {
        (point.len() == 65 && point[0] == 4).then(|| Self::P256(point.to_vec()))
    }

    fn rsa(n: &[u8], e: &[u8]) -> Option<Self> {
        let trimmed = |number: &[u8]| number.iter().copied().skip_while(|byte| *byte == 0).collect::<Vec<_>>();
        let (n, e) = (trimmed(n), trimmed(e));
        (RSA_BYTES.contains(&n.len()) && !e.is_empty()).then_some(Self::Rsa { n, e })
    }
}

impl KeySet {
    /// Reads a JWKS, or public keys in PEM. Keys for other purposes and of other algorithms are left out.
    pub fn parse(text: &[u8]) -> Result<Self, BadKeys> {
        let is_pem = text.windows(10).any(|window| window == b"-----BEGIN");
        let (found, keys) = if is_pem { from_pem(text)? } else { from_jwks(text)? };
        if found > KEYS_MAX {
            return Err(BadKeys::TooMany { found });
        }
        if keys.is_empty() {
            return Err(BadKeys::None { found });
        }
        Ok(Self(keys))
    }

    /// Who signed `text`. A key that has an id and one that is named must agree.
    pub(super) fn verify(&self, algorithm: Algorithm, key_id: Option<&str>, text: &[u8], signature: &[u8]) -> SignedBy {
        let may_be = |key: &&PublicKey| key.id.is_none() || key_id.is_none() || key.id.as_deref() == key_id;
        let mut candidates = self.0.iter().filter(may_be);
        if candidates.any(|key| key.material.algorithm() == algorithm && key.material.has_signed(text, signature)) {
            return SignedBy::Issuer;
        }
        let is_there = key_id.is_some() && self.0.iter().any(|key| key.id.as_deref() == key_id);
        if is_there { SignedBy::SomebodyElse } else { SignedBy::Unknown }
    }
}

#[derive(Deserialize)]
struct Jwks {
    keys: Vec<Jwk>,
}

/// Members that are not needed for signatures are of no interest, and none has to be there.
#[derive(Deserialize)]
struct Jwk {
    kty: Option<String>,
    #[serde(rename = "use")]
    purpose: Option<String>,
    alg: Option<String>,
    kid: Option<String>,
    crv: Option<String>,
    x: Option<String>,
    y: Option<String>,
    n: Option<String>,
    e: Option<String>,
    /// Of private keys.
    d: Option<IgnoredAny>,
    /// Of secret ones.
    k: Option<IgnoredAny>,
}

impl Jwk {
    /// `None` for a key that signs no tokens that are taken.
    fn material(&self) -> Option<Material> {
        let bytes = |member: &Option<String>| URL_SAFE_NO_PAD.decode(member.as_ref()?).ok();
        let material = match (self.kty.as_deref()?, self.crv.as_deref()) {
            ("OKP", Some("Ed25519")) => Material::ed25519(&bytes(&self.x)?),
            ("EC", Some("P-256")) => Material::p256(&[&[4], &bytes(&self.x)?[..], &bytes(&self.y)?[..]].concat()),
            ("RSA", _) => Material::rsa(&bytes(&self.n)?, &bytes(&self.e)?),
            _ => None,
        }?;
        let is_for_signatures = self.purpose.as_deref().is_none_or(|purpose| purpose == "sig");
        let is_of_algorithm =
            self.alg.as_deref().is_none_or(|name| Algorithm::named(name) == Some(material.algorithm()));
        (is_for_signatures && is_of_algorithm).then_some(material)
    }
}

fn from_jwks(text: &[u8]) -> Result<(usize, Vec<PublicKey>), BadKeys> {
    let Jwks { keys } = serde_json::from_slice(text).map_err(|error| BadKeys::Malformed(error.to_string()))?;
    if keys.iter().any(|key| key.d.is_some() || key.k.is_some()) {
        return Err(BadKeys::Private);
    }
    let known = |key: &Jwk| Some(PublicKey { id: key.kid.clone(), material: key.material()? });
    Ok((keys.len(), keys.iter().filter_map(known).collect()))
}

fn from_pem(text: &[u8]) -> Result<(usize, Vec<PublicKey>), BadKeys> {
    let malformed = |what: &dyn std::fmt::Display| BadKeys::Malformed(what.to_string());
    let (mut found, mut keys) = (0, Vec::new());
    for block in Pem::iter_from_buffer(text) {
        let block = block.map_err(|error| malformed(&error))?;
        match block.label.as_str() {
            "PUBLIC KEY" => {}
            label if label.contains("PRIVATE KEY") => return Err(BadKeys::Private),
            label => return Err(malformed(&format!("it contains a {label}, expected a PUBLIC KEY"))),
        }
        found += 1;
        let (_, info) = SubjectPublicKeyInfo::from_der(&block.contents).map_err(|error| malformed(&error))?;
        keys.extend(of_info(&info).map(|material| PublicKey { id: None, material }));
    }
    Ok((found, keys))
}

fn of_info(info: &SubjectPublicKeyInfo<'_>) -> Option<Material> {
    let curve = || info.algorithm.parameters.as_ref()?.as_oid().ok();
    match info.parsed().ok()? {
        SpkiKey::RSA(key) => Material::rsa(key.modulus, key.exponent),
        SpkiKey::EC(point) if curve() == Some(OID_EC_P256) => Material::p256(point.data()),
        SpkiKey::Unknown(key) if info.algorithm.algorithm == OID_SIG_ED25519 => Material::ed25519(key),
        _ => None,
    }
}
