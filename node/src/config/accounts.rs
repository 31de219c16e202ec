//! The studio's site, with whose tokens players sign in.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::PathBuf;

use http::Uri;
use marchland_router_core::TrustedIssuer;
use serde::{Deserialize, Serialize};

/// Whose tokens are taken, and where the keys are found that prove them. Alike on every node that hosts replicas.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AccountsConfig {
    /// The site, as its tokens name it (`iss`).
    pub issuer: String,
    /// Whom its tokens must be for (`aud`); any of them will do.
    #[serde(default)]
    pub audiences: Vec<String>,
    /// Tokens without `aud` are accepted too.
    #[serde(default)]
    pub allow_missing_audience: bool,
    /// Claims that every token must have, each with its accepted values.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub required_claims: BTreeMap<String, Vec<String>>,
    /// File with the site's public keys: a JWKS, or PEM.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keys_file: Option<PathBuf>,
    /// Address at which the site publishes them as a JWKS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keys_url: Option<String>,
    /// An account is called what a token's `sub` says, and not by a hash.
    #[serde(default)]
    pub plain_subjects: bool,
}

impl AccountsConfig {
    /// The site, in the type that judges tokens. The error names the key.
    pub fn site(&self) -> Result<TrustedIssuer, String> {
        let new =
            if self.allow_missing_audience { TrustedIssuer::allowing_missing_audience } else { TrustedIssuer::new };
        let site = new(self.issuer.clone(), self.audiences.clone()).map_err(|reason| format!("accounts.{reason}"))?;
        Ok(site.with_required_claims(self.required_claims.clone()).with_plain_subjects(self.plain_subjects))
    }

    /// Checks what a type cannot say.
    ///
    /// # Errors
    /// What is wrong, with the key.
    pub(super) fn validate(&self) -> Result<(), String> {
        self.site()?;
        if let Some((claim, _)) = self.required_claims.iter().find(|(_, values)| values.is_empty()) {
            return Err(format!("accounts.required_claims.{claim} must list at least one value"));
        }
        match (&self.keys_file, &self.keys_url) {
            (Some(_), None) => Ok(()),
            (None, Some(url)) => check_url(url).map_err(|reason| format!("accounts.keys_url {reason}")),
            _ => Err("accounts must set exactly one of keys_file and keys_url".into()),
        }
    }
}

/// An attacker who can change what comes from there can sign in as anyone.
pub(super) fn check_url(url: &str) -> Result<(), String> {
    let uri: Uri = url.parse().map_err(|error| format!("is not a valid URL: {error}"))?;
    let host = uri.host().unwrap_or_default();
    let is_here = host == "localhost" || host.trim_matches(['[', ']']).parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
    if uri.authority().is_some_and(|authority| authority.as_str().contains('@')) {
        return Err("must not contain a user name or password".into());
    }
    match uri.scheme_str() {
        Some("https") if !host.is_empty() => Ok(()),
        Some("http") if is_here => Ok(()),
        Some("http") => Err("must begin with https://; http:// is allowed only for loopback addresses".into()),
        _ => Err("must begin with https://".into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn accounts() -> AccountsConfig {
        AccountsConfig {
            issuer: "https://accounts.example.com".into(),
            audiences: vec!["aurora".into()],
            allow_missing_audience: false,
            required_claims: BTreeMap::new(),
            keys_file: None,
            keys_url: Some("https://accounts.example.com/jwks".into()),
            plain_subjects: false,
        }
    }

    #[test]
    fn keys_come_from_one_place_that_nobody_else_can_change() {
        let at = |url: &str| AccountsConfig { keys_url: Some(url.into()), ..accounts() }.validate();
        for good in
            ["https://accounts.example.com/jwks", "http://127.0.0.1:8080/jwks", "http://[::1]/", "http://localhost:1/a"]
        {
            assert_eq!(at(good), Ok(()), "{good}");
        }
        for (bad, says) in [
            ("http://accounts.example.com/jwks", "only for loopback addresses"),
            ("http://localhost.example.com/jwks", "only for loopback addresses"),
            ("http://127.0.0.1.example.com/jwks", "only for loopback addresses"),
            ("https://name:word@accounts.example.com/jwks", "password"),
            ("ftp://accounts.example.com/keys", "must begin with https"),
            ("file:///etc/keys", "accounts.keys_url"),
            ("accounts.example.com/jwks", "accounts.keys_url"),
            ("", "not a valid URL"),
        ] {
            let error = at(bad).unwrap_err();
            assert!(error.contains(says), "{bad}: {error}");
        }
        let both = AccountsConfig { keys_file: Some("keys".into()), ..accounts() };
        let none = AccountsConfig { keys_url: None, ..accounts() };
        assert!(
            [both, none]
                .iter()
                .all(|accounts| accounts.validate().is_err_and(|error| error.contains("one of keys_file")))
        );
    }

    #[test]
    fn issuer_and_audiences_are_named_when_they_cannot_be() {
        let nobody = AccountsConfig { issuer: String::new(), ..accounts() }.validate().unwrap_err();
        assert!(nobody.starts_with("accounts.issuer"), "{nobody}");
        let for_nobody = AccountsConfig { audiences: vec![], ..accounts() }.validate().unwrap_err();
        assert!(for_nobody.starts_with("accounts.audiences"), "{for_nobody}");
        assert_eq!(AccountsConfig { audiences: vec![], allow_missing_audience: true, ..accounts() }.validate(), Ok(()));
    }
}
