//! The tokens of built-in accounts. Nothing about them is stored but their login.
//!
//! ```text
//! mla.BASE64URL or mlr.BASE64URL    an access token or a refresh token; unpadded, of
//!   number, salt   2 × u64 LE       the account
//!   login          u64 LE
//!   value          u64 LE           the expiry in milliseconds since 1970, or the refresh token's generation
//!   tag            32 bytes         HMAC-SHA256 over the prefix and the above
//! ```
//!
//! A known device has the prefix `mld.`, no login, and a digest of the password's hash as its value.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use marchland_proto::codes::Code;
use ring::hmac;

use crate::Refusal;

/// The secret that proves tokens.
#[derive(Clone, Debug)]
pub struct AccountsKey(hmac::Key);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Access,
    Refresh,
    Device,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Credential {
    pub(crate) number: u64,
    pub(crate) salt: u64,
    pub(crate) login: u64,
    pub(crate) value: u64,
}

impl Kind {
    fn prefix(self) -> &'static str {
        match self {
            Self::Access => "mla.",
            Self::Refresh => "mlr.",
            Self::Device => "mld.",
        }
    }

    pub(crate) fn of(token: &str) -> Option<Self> {
        [Self::Access, Self::Refresh].into_iter().find(|kind| token.starts_with(kind.prefix()))
    }
}

impl AccountsKey {
    /// From at least 32 random bytes.
    #[must_use]
    pub fn new(secret: &[u8]) -> Self {
        Self(hmac::Key::new(hmac::HMAC_SHA256, secret))
    }

    /// Lets nodes compare their keys without revealing them. Never 0.
    #[must_use]
    pub fn fingerprint(&self) -> u32 {
        u32::from_le_bytes(hmac::sign(&self.0, b"fingerprint").as_ref().as_chunks().0[0]).max(1)
    }

    /// A hash that is the same on all nodes, and that nobody else can compute.
    pub(crate) fn digest(&self, parts: &[&str]) -> u64 {
        let text = serde_json::json!(parts).to_string();
        u64::from_le_bytes(hmac::sign(&self.0, text.as_bytes()).as_ref().as_chunks().0[0])
    }

    pub(crate) fn seal(&self, kind: Kind, Credential { number, salt, login, value }: Credential) -> String {
        let fields = [number, salt, login, value].map(u64::to_le_bytes).concat();
        let tag = hmac::sign(&self.0, &[kind.prefix().as_bytes(), &fields].concat());
        format!("{}{}", kind.prefix(), URL_SAFE_NO_PAD.encode([&fields, tag.as_ref()].concat()))
    }

    pub(crate) fn open(&self, kind: Kind, token: &str) -> Result<Credential, Refusal> {
        let bytes = token.strip_prefix(kind.prefix()).and_then(|text| URL_SAFE_NO_PAD.decode(text).ok());
        let Some((fields, tag)) = bytes.as_deref().and_then(<[u8]>::split_first_chunk::<32>) else {
            let wanted = if kind == Kind::Access { "an access token" } else { "a refresh token or a ticket" };
            return Err((Code::BadToken, format!("this is not {wanted} of a built-in account")));
        };
        hmac::verify(&self.0, &[kind.prefix().as_bytes(), fields].concat(), tag)
            .map_err(|_| (Code::TokenSignature, "the token was altered, or made with another key".to_owned()))?;
        let [number, salt, login, value] = std::array::from_fn(|at| u64::from_le_bytes(fields.as_chunks().0[at]));
        Ok(Credential { number, salt, login, value })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_opens_only_unaltered_as_its_own_kind_and_with_its_own_key() {
        let (key, credential) = (AccountsKey::new(&[1; 32]), Credential { number: 1, salt: 2, login: 3, value: 4 });
        let token = key.seal(Kind::Refresh, credential);
        assert_eq!(key.open(Kind::Refresh, &token), Ok(credential));
        assert!(key.open(Kind::Access, &token).is_err());
        assert!(key.open(Kind::Access, &token.replace("mlr.", "mla.")).is_err());
        assert!(AccountsKey::new(&[2; 32]).open(Kind::Refresh, &token).is_err());
        for at in 0..token.len() {
            let other = if &token[at..=at] == "A" { "B" } else { "A" };
            assert!(key.open(Kind::Refresh, &format!("{}{other}{}", &token[..at], &token[at + 1..])).is_err(), "{at}");
            assert!(key.open(Kind::Refresh, &token[..at]).is_err(), "{at}");
        }
    }
}
