//! Tokens of a studio's site, and the keys that it publishes.

use std::sync::LazyLock;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use marchland_router_core::{Jwt, KeySet, TrustedIssuer};

/// The public key of RFC 8037, appendix A.
const JWKS: &str =
    r#"{"keys":[{"kty":"OKP","crv":"Ed25519","kid":"1","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]}"#;
const OTHER_KEYS: &str =
    r#"{"keys":[{"kty":"RSA","use":"sig","e":"AQAB","n":"ofgW"},{"kty":"EC","crv":"P-256","x":"","y":""}]}"#;
const PEM: &str = "-----BEGIN PUBLIC KEY-----\nMCowBQYDK2VwAyEA11qYAYKxCrfVS/7TyWQHOg7hcvPapiMlrwIaaPcHURo=\n\
                   -----END PUBLIC KEY-----\n";
/// Header, claims and signature, a line each.
const PARTS: &str = r#"{"alg":"EdDSA","kid":"1"}
{"iss":"site","sub":"ada","aud":["game"],"exp":2.5,"nbf":0,"iat":1}
not the signature of this token, but just as long as one of them"#;

static SITE: LazyLock<(TrustedIssuer, KeySet)> = LazyLock::new(|| {
    let issuer = TrustedIssuer::new("site".into(), vec!["game".into()]).expect("an issuer");
    (issuer, KeySet::parse(JWKS.as_bytes()).expect("keys"))
});

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let seeds = [(0, JWKS), (0, OTHER_KEYS), (0, PEM), (1, PARTS), (2, &token_of(PARTS.as_bytes()))];
    seeds.map(|(kind, text)| [&[kind], text.as_bytes()].concat()).into()
}

pub(crate) fn run(data: &[u8]) {
    let Some((&kind, data)) = data.split_first() else { return };
    let text = match kind % 3 {
        0 => return drop(KeySet::parse(data)),
        1 => token_of(data),
        _ => String::from_utf8_lossy(data).into_owned(),
    };
    let (issuer, keys) = &*SITE;
    let account = Jwt::parse(&text).and_then(|token| issuer.verify(&token, keys, token.issued_ms().unwrap_or(0)));
    assert!(account.is_err(), "nobody here has the site's private key");
}

/// Base64 is applied here, so that mutations reach the JSON inside.
fn token_of(lines: &[u8]) -> String {
    lines.splitn(3, |byte| *byte == b'\n').map(|part| URL_SAFE_NO_PAD.encode(part)).collect::<Vec<_>>().join(".")
}
