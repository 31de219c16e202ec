//! Tokens that a studio's own site issues: JSON Web Tokens (RFC 7519), signed with a key whose public half the site
//! publishes.
//!
//! Invariants:
//!
//! - A key has one algorithm. The token's header must name the same one, and chooses nothing (RFC 8725, section 3.1):
//!   neither `none` nor an HMAC over the text of a public key is ever taken.
//! - A token says who issued it, for whom, about whom, and until when. All of that is checked. Only the
//!   operator can allow tokens that do not say for whom.
//! - An account is made of issuer and subject, so no two issuers share one, unless the operator wants plain subjects.
//!
//! It fetches nothing and knows no clock: keys and time are arguments.

mod key_formats;
mod keys;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use marchland_proto::codes::Code;
use marchland_types::limits::{CLIENT_NAME_MAX_BYTES, HELLO_MAX_BYTES, TYPED_NAME_MAX_BYTES};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;
use sha2::{Digest, Sha256};

use crate::accounts::{ACCOUNT_MAX_BYTES, check_account};

pub use self::key_formats::Skipped;
use self::keys::{Algorithm, SignedBy};
pub use self::keys::{BadKeys, KEYS_MAX, KeySet};

/// Longest text of a token.
pub const JWT_MAX_BYTES: usize = 16 * 1024;
/// How long before its `nbf` a token is taken: the site's clock may be ahead by as much. After its `exp` it is never
/// taken.
pub const NOT_BEFORE_LEEWAY_MS: u64 = 30_000;
/// Longest name of an issuer or an audience.
pub const ISSUER_MAX_BYTES: usize = 256;

/// Begins the accounts that are made of an issuer and a subject.
const ACCOUNT_PREFIX: &str = "jwt:";
/// Bytes of the hash that follow it, in hex.
const ACCOUNT_HASH_BYTES: usize = 30;
/// Begins the audience by which Unity names an environment. The tokens of all Unity projects share these audiences.
const ENVIRONMENT_PREFIX: &str = "envName:";
/// Characters of a token's own words that a refusal repeats.
const QUOTED_MAX_CHARS: usize = 64;

// A token arrives in one message, with both names and some numbers.
const _: () = assert!(JWT_MAX_BYTES + TYPED_NAME_MAX_BYTES + CLIENT_NAME_MAX_BYTES + 64 <= HELLO_MAX_BYTES);
const _: () = assert!(ACCOUNT_PREFIX.len() + 2 * ACCOUNT_HASH_BYTES <= ACCOUNT_MAX_BYTES);

/// Why a token is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BadJwt {
    /// Not a token, or one that lacks something.
    #[error("not a valid JSON Web Token: {0}")]
    Malformed(String),
    /// Signed in a way that is never taken.
    #[error("the token is signed with {0:?}: only EdDSA, ES256 and RS256 are accepted")]
    Algorithm(String),
    /// No issuer of this world.
    #[error("the token's issuer {0:?} is not accepted by this world")]
    Issuer(String),
    /// For another game, or another part of the site.
    #[error("the token is for {found:?}, not for {expected:?}")]
    Audience {
        /// The token's.
        found: String,
        /// The first one that would do.
        expected: String,
    },
    /// It does not say whom it is for, and the world does not allow that.
    #[error("the token has no audience (aud), and accounts.allow_missing_audience is not set")]
    NoAudience,
    /// A claim that the world requires is missing or has another value.
    #[error("the token's claim {0:?} is missing, or has a value that this world does not accept")]
    Claim(String),
    /// Signed with a key that the issuer does not publish, or no longer.
    #[error("the token is not signed with any key that {issuer} publishes")]
    Key {
        /// The issuer.
        issuer: String,
    },
    /// Signed with another key, or altered.
    #[error("the token's signature does not match its key")]
    Signature,
    /// Too old.
    #[error("the token expired {ago_ms} ms ago")]
    Expired {
        /// How long ago.
        ago_ms: u64,
    },
    /// Too new.
    #[error("the token is not valid for another {in_ms} ms")]
    NotYet {
        /// For how long it is not.
        in_ms: u64,
    },
}

impl BadJwt {
    /// What a client is told.
    #[must_use]
    pub fn code(&self) -> Code {
        match self {
            Self::Malformed(_) | Self::Algorithm(_) => Code::BadToken,
            Self::Issuer(_) => Code::TokenIssuer,
            Self::Audience { .. } | Self::NoAudience | Self::Claim(_) => Code::TokenAudience,
            Self::Key { .. } => Code::TokenKey,
            Self::Signature => Code::TokenSignature,
            Self::Expired { .. } => Code::TokenExpired,
            Self::NotYet { .. } => Code::TokenNotYetValid,
        }
    }
}

#[derive(Deserialize)]
struct Header {
    alg: String,
    kid: Option<String>,
    /// Extensions that a verifier must understand.
    crit: Option<IgnoredAny>,
}

#[derive(Deserialize)]
struct Claims {
    iss: String,
    sub: String,
    aud: Option<Audience>,
    /// In seconds since 1970, with a fraction if the site likes.
    exp: f64,
    nbf: Option<f64>,
    iat: Option<f64>,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Audience {
    One(String),
    Some(Vec<String>),
}

impl Audience {
    fn names(&self) -> &[String] {
        match self {
            Self::One(name) => std::slice::from_ref(name),
            Self::Some(names) => names,
        }
    }
}

/// A token that was read. Nothing in it is proven yet.
pub struct Jwt<'a> {
    algorithm: Algorithm,
    key_id: Option<String>,
    claims: Claims,
    /// The same as JSON, with the claims that only some worlds look at.
    claims_json: Vec<u8>,
    /// Header and claims as they were signed.
    signed: &'a str,
    signature: Vec<u8>,
}

impl<'a> Jwt<'a> {
    /// Reads a token.
    pub fn parse(text: &'a str) -> Result<Self, BadJwt> {
        let malformed = |what: &str| BadJwt::Malformed(what.to_owned());
        if text.len() > JWT_MAX_BYTES {
            return Err(BadJwt::Malformed(format!("it has {} bytes, at most {JWT_MAX_BYTES} are allowed", text.len())));
        }
        let parts: Vec<&str> = text.split('.').collect();
        let [header, claims, signature] = parts[..] else {
            return Err(malformed("it does not have three dot-separated parts"));
        };
        let decode =
            |part: &str| URL_SAFE_NO_PAD.decode(part).map_err(|_| malformed("one of its parts is not base64url"));
        let unreadable =
            |part: &str, error: serde_json::Error| BadJwt::Malformed(format!("its {part}: {:.200}", error.to_string()));
        let header: Header = serde_json::from_slice(&decode(header)?).map_err(|error| unreadable("header", error))?;
        let algorithm = Algorithm::named(&header.alg).ok_or_else(|| BadJwt::Algorithm(quoted(&header.alg)))?;
        if header.crit.is_some() {
            return Err(malformed("its header has extensions (crit)"));
        }
        let claims_json = decode(claims)?;
        let claims: Claims = serde_json::from_slice(&claims_json).map_err(|error| unreadable("claims", error))?;
        if claims.sub.is_empty() {
            return Err(malformed("its subject (sub) is empty"));
        }
        let signed = &text[..text.len() - signature.len() - 1];
        Ok(Self { algorithm, key_id: header.kid, claims, claims_json, signed, signature: decode(signature)? })
    }

    /// When it was issued, as it says, in milliseconds since 1970. Sites leave out the fraction of the second.
    #[must_use]
    pub fn issued_ms(&self) -> Option<u64> {
        self.claims.iat.map(millis)
    }
}

/// A site whose tokens a world takes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TrustedIssuer {
    name: String,
    audiences: Vec<String>,
    allows_missing_audience: bool,
    required_claims: BTreeMap<String, Vec<String>>,
    plain_subjects: bool,
}

impl TrustedIssuer {
    /// An issuer with the name that its tokens have as `iss`, for any of these `aud`. The error says which of the two
    /// cannot be.
    pub fn new(name: String, audiences: Vec<String>) -> Result<Self, &'static str> {
        if audiences.is_empty() {
            return Err("audiences must list at least one audience, unless allow_missing_audience is set");
        }
        Ok(Self { allows_missing_audience: false, ..Self::allowing_missing_audience(name, audiences)? })
    }

    /// The same for an issuer whose tokens may lack `aud`. A token that has one must still match `audiences`, which may
    /// be empty (RFC 7519, section 4.1.3).
    pub fn allowing_missing_audience(name: String, audiences: Vec<String>) -> Result<Self, &'static str> {
        let is_name = |text: &String| (1..=ISSUER_MAX_BYTES).contains(&text.len()) && !text.contains(char::is_control);
        if !is_name(&name) {
            return Err("issuer must be 1 to 256 bytes long, without control characters");
        }
        if !audiences.iter().all(is_name) {
            return Err("audiences must each be 1 to 256 bytes long, without control characters");
        }
        if !audiences.is_empty() && audiences.iter().all(|name| is_environment(name)) {
            return Err("audiences would admit the players of every Unity game: add \"upid:YOUR-PROJECT-ID\"");
        }
        Ok(Self {
            name,
            audiences,
            allows_missing_audience: true,
            required_claims: BTreeMap::new(),
            plain_subjects: false,
        })
    }

    /// Tokens must have each of these claims, with one of its values. A claim that is a list must contain one.
    #[must_use]
    pub fn with_required_claims(self, required_claims: BTreeMap<String, Vec<String>>) -> Self {
        Self { required_claims, ..self }
    }

    /// Accounts are called what the tokens' `sub` says, and not by a hash of issuer and subject: for a world whose
    /// players had accounts by those names before.
    #[must_use]
    pub fn with_plain_subjects(self, plain_subjects: bool) -> Self {
        Self { plain_subjects, ..self }
    }

    /// Its name.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Whether the token says that this site issued it: else none of the site's keys can prove it.
    pub fn is_of(&self, token: &Jwt<'_>) -> Result<(), BadJwt> {
        let issuer = &token.claims.iss;
        if *issuer == self.name { Ok(()) } else { Err(BadJwt::Issuer(quoted(issuer))) }
    }

    /// The account that a token proves, if one of these keys signed it, and it is for us and valid at `now_ms`.
    pub fn verify(&self, token: &Jwt<'_>, keys: &KeySet, now_ms: u64) -> Result<String, BadJwt> {
        let claims = &token.claims;
        self.is_of(token)?;
        match keys.verify(token.algorithm, token.key_id.as_deref(), token.signed.as_bytes(), &token.signature) {
            SignedBy::Issuer => {}
            SignedBy::OtherKey => return Err(BadJwt::Signature),
            SignedBy::Unknown => return Err(BadJwt::Key { issuer: self.name.clone() }),
        }
        // Genuine from here on; the rest tells the holder what is wrong with it.
        self.check_audience(claims.aud.as_ref())?;
        self.check_required_claims(token)?;
        let expires_ms = millis(claims.exp);
        if now_ms >= expires_ms {
            return Err(BadJwt::Expired { ago_ms: now_ms - expires_ms });
        }
        let begins_ms = claims.nbf.map_or(0, millis).saturating_sub(NOT_BEFORE_LEEWAY_MS);
        if now_ms < begins_ms {
            return Err(BadJwt::NotYet { in_ms: begins_ms - now_ms });
        }
        if !self.plain_subjects {
            return Ok(account_of(&self.name, &claims.sub));
        }
        check_account(&claims.sub).map_err(|bad| BadJwt::Malformed(format!("its subject (sub): {bad}")))?;
        Ok(claims.sub.clone())
    }

    fn check_audience(&self, audience: Option<&Audience>) -> Result<(), BadJwt> {
        let Some(names) = audience.map(Audience::names) else {
            return if self.allows_missing_audience { Ok(()) } else { Err(BadJwt::NoAudience) };
        };
        let refuse = |expected: Option<&String>| {
            Err(BadJwt::Audience { found: quoted(&names.join(", ")), expected: expected.cloned().unwrap_or_default() })
        };
        // An environment admits no token by itself. It only excludes the tokens of other environments.
        let (environments, games): (Vec<_>, Vec<_>) = self.audiences.iter().partition(|name| is_environment(name));
        if !names.iter().any(|name| games.contains(&name)) {
            return refuse(games.first().copied());
        }
        if !environments.is_empty() && names.iter().any(|name| is_environment(name) && !environments.contains(&name)) {
            return refuse(environments.first().copied());
        }
        Ok(())
    }

    fn check_required_claims(&self, token: &Jwt<'_>) -> Result<(), BadJwt> {
        if self.required_claims.is_empty() {
            return Ok(());
        }
        let claims: Value = serde_json::from_slice(&token.claims_json).unwrap_or_default();
        for (name, accepted) in &self.required_claims {
            let values = claims[name].as_array().map_or(std::slice::from_ref(&claims[name]), Vec::as_slice);
            if !accepted.iter().any(|accepted| values.iter().any(|value| value == accepted)) {
                return Err(BadJwt::Claim(name.clone()));
            }
        }
        Ok(())
    }
}

fn is_environment(audience: &str) -> bool {
    audience.starts_with(ENVIRONMENT_PREFIX)
}

/// The account of an issuer's subject, the same for ever: `jwt:` and 60 hex digits of SHA-256 over issuer, line feed,
/// subject. An issuer's name has no line feed, so no two of them can be cut from one text.
#[must_use]
pub fn account_of(issuer: &str, subject: &str) -> String {
    let hash = Sha256::digest(format!("{issuer}\n{subject}"));
    format!("{ACCOUNT_PREFIX}{}", hex::encode(&hash[..ACCOUNT_HASH_BYTES]))
}

/// Seconds of a token as milliseconds; what cannot be is cut off at the ends.
fn millis(seconds: f64) -> u64 {
    (seconds * 1e3) as u64
}

/// The beginning of what a stranger says.
fn quoted(text: &str) -> String {
    text.chars().take(QUOTED_MAX_CHARS).collect()
}
