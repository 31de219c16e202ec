//! Signatures by the examples of the standards, and everything that a token is refused for.

use ed25519_dalek::{Signer, SigningKey};
use proptest::prelude::*;

use super::keys::{Algorithm, SignedBy};
use super::*;
use crate::check_account;

const SITE: &str = "https://accounts.example.com";
const GAME: &str = "aurora";
const NOW_S: u64 = 1_800_000_000;

fn encode(bytes: impl AsRef<[u8]>) -> String {
    URL_SAFE_NO_PAD.encode(bytes)
}

fn key(number: u8) -> SigningKey {
    SigningKey::from_bytes(&[number; 32])
}

/// The JWKS with these keys, each named by its number.
fn jwks(numbers: &[u8]) -> KeySet {
    let jwk = |n: &u8| {
        let x = encode(key(*n).verifying_key().to_bytes());
        format!(r#"{{"kty":"OKP","crv":"Ed25519","use":"sig","alg":"EdDSA","kid":"{n}","x":"{x}"}}"#)
    };
    let keys: Vec<_> = numbers.iter().map(jwk).collect();
    KeySet::parse(format!(r#"{{"keys":[{}]}}"#, keys.join(",")).as_bytes()).unwrap()
}

fn signed(number: u8, header: &str, claims: &str) -> String {
    let text = format!("{}.{}", encode(header), encode(claims));
    let signature = key(number).sign(text.as_bytes()).to_bytes();
    format!("{text}.{}", encode(signature))
}

/// A token as the site issues it, with some claims in place of the usual ones.
fn token(number: u8, claims: &str) -> String {
    signed(number, &format!(r#"{{"alg":"EdDSA","typ":"JWT","kid":"{number}"}}"#), claims)
}

fn claims(aud: &str, exp: u64) -> String {
    format!(r#"{{"iss":"{SITE}","sub":"anna","aud":{aud},"exp":{exp},"iat":1,"email":"anna@example.com"}}"#)
}

fn verify(text: &str, keys: &KeySet) -> Result<String, BadJwt> {
    let issuer = TrustedIssuer::new(SITE.into(), vec![GAME.into(), "aurora-web".into()]).unwrap();
    issuer.verify(&Jwt::parse(text)?, keys, NOW_S * 1000)
}

const RSA: &str = concat!(
    r#"{"kty":"RSA","e":"AQAB","n":"ofgWCuLjybRlzo0tZWJjNiuSfb4p4fAkd_wWJcyQoTbji9k0l8W26mPddxHmfHQp-Vaw-4qPCJr"#,
    r#"cS2mJPMEzP1Pt0Bm4d4QlL-yRT-SFd2lZS-pCgNMsD1W_YpRPEwOWvG6b32690r2jZ47soMZo9wGzjb_7OMg0LOL-bSf63kpaSHSXndS"#,
    r#"5z5rexMdbBYUsLA9e-KXBdQOS-UTo7WTBEMa2R2CapHg665xsmtdVMTBQY4uDZlxvb3qCo5ZwKh9kG4LT6_I5IhlJH7aGhyxXFvUK-DW"#,
    r#"NmoudF8NAco9_h9iaGNj8q2ethFkMLs91kzk2PAcDTW9gb54h4FRWyuXpoQ"}"#,
);
const RSA_PEM: &str = "-----BEGIN PUBLIC KEY-----
MIIBIjANBgkqhkiG9w0BAQEFAAOCAQ8AMIIBCgKCAQEAofgWCuLjybRlzo0tZWJj
NiuSfb4p4fAkd/wWJcyQoTbji9k0l8W26mPddxHmfHQp+Vaw+4qPCJrcS2mJPMEz
P1Pt0Bm4d4QlL+yRT+SFd2lZS+pCgNMsD1W/YpRPEwOWvG6b32690r2jZ47soMZo
9wGzjb/7OMg0LOL+bSf63kpaSHSXndS5z5rexMdbBYUsLA9e+KXBdQOS+UTo7WTB
EMa2R2CapHg665xsmtdVMTBQY4uDZlxvb3qCo5ZwKh9kG4LT6/I5IhlJH7aGhyxX
FvUK+DWNmoudF8NAco9/h9iaGNj8q2ethFkMLs91kzk2PAcDTW9gb54h4FRWyuXp
oQIDAQAB
-----END PUBLIC KEY-----
";
const EC: &str = concat!(
    r#"{"kty":"EC","crv":"P-256","x":"f83OJ3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU","y":"x_FEzRu9m36HLN_tue659LN"#,
    r#"pXW6pCyStikYjKIWI5a0"}"#,
);
const EC_PEM: &str = "-----BEGIN PUBLIC KEY-----
MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEf83OJ3D2xF1Bg8vub9tLe1gHMzV7
6e8Tus9uPHvRVEXH8UTNG72bfocs3+257rn0s2ldbqkLJK2KRiMohYjlrQ==
-----END PUBLIC KEY-----
";
const ED: &str = r#"{"kty":"OKP","crv":"Ed25519","x":"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}"#;
const ED_PEM: &str = "-----BEGIN PUBLIC KEY-----
MCowBQYDK2VwAyEA11qYAYKxCrfVS/7TyWQHOg7hcvPapiMlrwIaaPcHURo=
-----END PUBLIC KEY-----
";
const CLAIMS: &str = "eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9leGFtcGxlLmNvbS9pc19yb290Ijp0cnVlfQ";

/// The examples of RFC 7515 (A.2, A.3) and of RFC 8037 (A.4): key, the same in PEM, algorithm, signed text, signature.
fn examples() -> [(&'static str, &'static str, Algorithm, String, &'static str); 3] {
    [
        (
            RSA,
            RSA_PEM,
            Algorithm::Rs256,
            format!("eyJhbGciOiJSUzI1NiJ9.{CLAIMS}"),
            "cC4hiUPoj9Eetdgtv3hF80EGrhuB__dzERat0XF9g2VtQgr9PJbu3XOiZj5RZmh7AAuHIm4Bh-0Qc_lF\
                5YKt_O8W2Fp5jujGbds9uJdbF9CUAr7t1dnZcAcQjbKBYNX4BAynRFdiuB--f_nZLgrnbyTyWzO75vRK\
                5h6xBArLIARNPvkSjtQBMHlb1L07Qe7K0GarZRmB_eSN9383LcOLn6_dO--xi12jzDwusC-eOkHWEsqt\
                FZESc6BfI7noOPqvhJ1phCnvWh6IeYI2w9QOYEUipUTI8np6LbgGY9Fs98rqVt5AXLIhWkWywlVmtVrB\
                p0igcN_IoypGlUPQGe77Rw",
        ),
        (
            EC,
            EC_PEM,
            Algorithm::Es256,
            format!("eyJhbGciOiJFUzI1NiJ9.{CLAIMS}"),
            "DtEhU3ljbEg8L38VWAfUAqOyKAM6-Xx-F4GawxaepmXFCgfTjDxw5djxLa8ISlSApmWQxfKTUJqPP3-Kg6NU1Q",
        ),
        (
            ED,
            ED_PEM,
            Algorithm::EdDsa,
            "eyJhbGciOiJFZERTQSJ9.RXhhbXBsZSBvZiBFZDI1NTE5IHNpZ25pbmc".into(),
            "hgyY0il_MGCjP0JzlnLWG1PPOt7-09PGcvMg3AIbQR6dWbhijcNR4ki4iylGjg5BhVsPt9g7sVvpAr_MuM0KAg",
        ),
    ]
}

#[test]
fn each_algorithm_verifies_the_example_of_its_standard() {
    for (jwk, pem, algorithm, text, signature) in examples() {
        let signature = URL_SAFE_NO_PAD.decode(signature).unwrap();
        let keys = KeySet::parse(format!(r#"{{"keys":[{jwk}]}}"#).as_bytes()).unwrap();
        assert_eq!(KeySet::parse(pem.as_bytes()).unwrap(), keys, "{algorithm:?}: a key is the same in PEM");
        let by = |algorithm, text: &str| keys.verify(algorithm, None, text.as_bytes(), &signature);
        assert_eq!(by(algorithm, &text), SignedBy::Issuer, "{algorithm:?}");
        assert_eq!(by(algorithm, &format!("{text}A")), SignedBy::Unknown, "{algorithm:?}");
        for other in
            [Algorithm::EdDsa, Algorithm::Es256, Algorithm::Rs256].into_iter().filter(|other| *other != algorithm)
        {
            assert_eq!(by(other, &text), SignedBy::Unknown, "a key of {algorithm:?} verifies nothing by {other:?}");
        }
    }
}

#[test]
fn a_set_keeps_what_signs_and_never_a_private_key() {
    let set = |keys: &str| KeySet::parse(format!(r#"{{"keys":[{keys}]}}"#).as_bytes());
    let others = r#"{"kty":"RSA","use":"enc","alg":"RSA-OAEP","n":"AQ","e":"AQAB"},
        {"kty":"EC","crv":"P-521","x":"AA","y":"AA"},{}"#;
    assert_eq!(set(&format!("{others},{ED}")).unwrap().skipped().len(), 3, "keys for other purposes are passed over");
    assert!(matches!(set(others), Err(BadKeys::None(skipped)) if skipped.len() == 3));
    assert_eq!(set(""), Err(BadKeys::None(vec![])));
    assert_eq!(KeySet::parse(br#"{"keys":null}"#), set(""));
    for (key, says) in [
        (
            format!(r#"{{"kty":"RSA","e":"AQAB","n":"{}"}}"#, encode([0xff; 128])),
            "key 1 is skipped: its RSA modulus has 1024 bits",
        ),
        (RSA.replace('{', r#"{"kid":"a","use":"enc","#), r#"key "a" is skipped: its use is "enc""#),
        (RSA.replace('{', r#"{"alg":"PS256","#), r#"it is for "PS256""#),
        (EC.replace("P-256", "P-384"), r#"its type is "P-384""#),
        (RSA.replace("\"AQAB\"", "65537"), r#"its member "e" is missing or malformed"#),
        (ED.replace("11qY", ""), "wrong length or form for Ed25519"),
    ] {
        let error = set(&key).unwrap_err().to_string();
        assert!(error.contains(says), "{error}");
        let skipped = set(&format!("{key},{ED}")).unwrap().skipped()[0].to_string();
        assert!(skipped.contains(says), "{skipped}");
    }
    assert_eq!(set(&vec![ED; KEYS_MAX + 1].join(",")), Err(BadKeys::TooMany { found: KEYS_MAX + 1 }));
    let private = ED.replace("\"x\"", "\"d\":\"AA\",\"x\"");
    assert_eq!(set(&private), Err(BadKeys::Private));
    assert_eq!(set(r#"{"kty":"oct","k":"AA"}"#), Err(BadKeys::Private));
    let label = "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n";
    assert_eq!(KeySet::parse(format!("{ED_PEM}{label}").as_bytes()), Err(BadKeys::Private));
    for flattened in [label.replace('\n', " "), format!("{label:?}"), format!(r#"{{"private_key":{label:?}}}"#)] {
        assert_eq!(KeySet::parse(flattened.as_bytes()), Err(BadKeys::Private));
    }
    for input in ["", "{}", "<html>", r#"{"error":"5ec2e7"}"#, r#""5ec2e7""#, "5ec2e7", &ED_PEM.replace('\n', " ")] {
        let error = KeySet::parse(input.as_bytes()).unwrap_err();
        assert!(matches!(&error, BadKeys::Malformed(text) if !text.contains("5ec2e7")), "{input:?}: {error}");
    }
}

#[test]
fn keys_are_read_as_sites_publish_them() {
    let parse = |text: &str| KeySet::parse(text.as_bytes()).unwrap();
    let set = |key: &str| parse(&format!(r#"{{"keys":[{key}]}}"#));
    assert_eq!(set(&RSA.replace('{', &format!(r#"{{"value":{RSA_PEM:?},"#))), set(RSA), "a member with PEM");
    assert_eq!(set(&RSA.replace("XpoQ", "XpoQ==")), set(RSA), "padded");
    assert_eq!(set(&RSA.replace('-', "+").replace('_', "/")), set(RSA), "standard base64");
    assert_eq!(parse(RSA), set(RSA), "one key");

    let certificate = marchland_proto::net::make_authority("site").unwrap().certificate_pem;
    let der = x509_parser::pem::parse_x509_pem(certificate.as_bytes()).unwrap().1;
    let point = der.parse_x509().unwrap().public_key().subject_public_key.data.to_vec();
    let jwk = format!(r#"{{"kty":"EC","crv":"P-256","x":"{}","y":"{}"}}"#, encode(&point[1..33]), encode(&point[33..]));
    assert_eq!(parse(&certificate), set(&jwk));
    assert_eq!(parse(&format!(r#"{{"a":{certificate:?}}}"#)), set(&jwk.replace('{', r#"{"kid":"a","#)), "Firebase");
}

/// What a site's token with these claims besides `iss`, `sub` and `exp` is refused for.
fn refusal(site: &TrustedIssuer, more: &str) -> Option<BadJwt> {
    let text = token(1, &format!(r#"{{"iss":"{SITE}","sub":"anna","exp":{},{more}}}"#, NOW_S + 60));
    Jwt::parse(&text).and_then(|token| site.verify(&token, &jwks(&[1]), NOW_S * 1000)).err()
}

#[test]
fn a_token_without_an_audience_needs_a_setting_and_the_required_claims() {
    let strict = TrustedIssuer::new(SITE.into(), vec![GAME.into()]).unwrap();
    assert_eq!(refusal(&strict, r#""client_id":"aurora""#), Some(BadJwt::NoAudience));
    let required = [("client_id".into(), vec!["web".into(), GAME.into()]), ("groups".into(), vec!["beta".into()])];
    let site = TrustedIssuer::allowing_missing_audience(SITE.into(), vec![]).unwrap();
    let site = site.with_required_claims(required.into());
    let good = r#""client_id":"aurora","groups":["staff","beta"]"#;
    assert_eq!(refusal(&site, good), None);
    assert_eq!(refusal(&site, &good.replace("aurora", "shop")), Some(BadJwt::Claim("client_id".into())));
    assert_eq!(refusal(&site, r#""client_id":"aurora""#), Some(BadJwt::Claim("groups".into())));
    assert!(matches!(refusal(&site, &format!(r#"{good},"aud":"shop""#)), Some(BadJwt::Audience { .. })));
}

#[test]
fn a_unity_token_must_be_of_the_project_and_of_the_environment() {
    let site = TrustedIssuer::new(SITE.into(), vec!["envName:production".into(), "upid:ours".into()]).unwrap();
    let admits = |project, environment| {
        refusal(&site, &format!(r#""aud":["upid:{project}","envName:{environment}"]"#)).is_none()
    };
    assert_eq!(
        [admits("ours", "production"), admits("theirs", "production"), admits("ours", "test")],
        [true, false, false]
    );
    assert!(
        TrustedIssuer::new(SITE.into(), vec!["envName:production".into()]).unwrap_err().contains("every Unity game")
    );
}

#[test]
fn a_token_of_the_site_proves_an_account() {
    let account = verify(&token(1, &claims(r#""aurora""#, NOW_S + 60)), &jwks(&[1, 2])).unwrap();
    assert_eq!(account, account_of(SITE, "anna"));
    // What docs/providers.md computes by sha256sum. Changing it would take every player's characters away.
    assert_eq!(account, "jwt:40890cf802eb12a05f006d8df3285066ff0087cfc86db56eb0db70088642");
    assert_eq!(check_account(&account), Ok(()));
    assert_ne!(account_of(SITE, "anna"), account_of("https://accounts.example.org", "anna"));
    let several = claims(r#"["other","aurora-web"]"#, NOW_S + 60);
    assert_eq!(verify(&token(2, &several), &jwks(&[1, 2])), Ok(account.clone()), "one of several audiences will do");
    let unnamed = signed(2, r#"{"alg":"Ed25519"}"#, &several);
    assert_eq!(verify(&unnamed, &jwks(&[1, 2])), Ok(account), "a token may leave out which key it is");
}

#[test]
fn accounts_may_be_called_what_the_site_calls_them() {
    let site = TrustedIssuer::new(SITE.into(), vec![GAME.into()]).unwrap().with_plain_subjects(true);
    let verify = |claims: &str| site.verify(&Jwt::parse(&token(1, claims))?, &jwks(&[1]), NOW_S * 1000);
    let good = claims(r#""aurora""#, NOW_S + 60);
    assert_eq!(verify(&good), Ok("anna".to_owned()));
    let long = good.replace("anna\"", &format!("{}\"", "a".repeat(65)));
    assert!(matches!(verify(&long), Err(BadJwt::Malformed(reason)) if reason.contains("65 bytes")));
}

#[test]
fn each_fault_has_a_code_of_its_own() {
    let good = claims(r#""aurora""#, NOW_S + 60);
    let keys = jwks(&[1]);
    let code = |text: &str| verify(text, &keys).map_err(|bad| bad.code());
    assert!(code(&token(1, &good)).is_ok());
    assert_eq!(code(&token(1, &claims(r#""other""#, NOW_S + 60))), Err(Code::TokenAudience));
    assert_eq!(code(&token(1, &good.replace("example.com\"", "example.net\""))), Err(Code::TokenIssuer));
    assert_eq!(code(&token(2, &good)), Err(Code::TokenKey), "a key that is not published");
    let header = r#"{"alg":"EdDSA","kid":"1"}"#;
    assert_eq!(code(&signed(2, header, &good)), Err(Code::TokenSignature), "another key by that name");
    assert_eq!(code(&token(1, &claims(r#""aurora""#, NOW_S))), Err(Code::TokenExpired), "no leeway after its end");
    let from = |nbf: u64| good.replace("\"iat\":1", &format!("\"nbf\":{nbf}.5"));
    assert_eq!(code(&token(1, &from(NOW_S + 30))), Err(Code::TokenNotYetValid));
    assert!(code(&token(1, &from(NOW_S + 29))).is_ok(), "a clock may be ahead by some seconds");
}

#[test]
fn the_algorithm_is_the_keys_and_never_the_tokens_choice() {
    let good = claims(r#""aurora""#, NOW_S + 60);
    let keys = jwks(&[1]);
    for name in ["none", "None", "HS256", "RS512", ""] {
        let text = signed(1, &format!(r#"{{"alg":"{name}","kid":"1"}}"#), &good);
        assert_eq!(verify(&text, &keys), Err(BadJwt::Algorithm(name.into())));
    }
    let unsigned = format!("{}.{}.", encode(r#"{"alg":"EdDSA","kid":"1"}"#), encode(&good));
    assert_eq!(verify(&unsigned, &keys), Err(BadJwt::Signature));
    let as_rsa = signed(1, r#"{"alg":"RS256","kid":"1"}"#, &good);
    assert_eq!(verify(&as_rsa, &keys), Err(BadJwt::Signature), "the key is for EdDSA");
}

#[test]
fn what_is_no_token_or_lacks_something_is_refused_by_that() {
    let reason = |text: &str| match verify(text, &jwks(&[1])) {
        Err(bad @ BadJwt::Malformed(_)) => bad.to_string(),
        other => panic!("{text}: {other:?}"),
    };
    let good = claims(r#""aurora""#, NOW_S + 60);
    for (claim, without) in [("exp", good.replace("\"exp\"", "\"x\"")), ("sub", good.replace("\"sub\"", "\"x\""))] {
        assert!(reason(&token(1, &without)).contains(&format!("missing field `{claim}`")));
    }
    assert!(reason(&token(1, &good.replace("\"anna\"", "\"\""))).contains("(sub) is empty"));
    assert!(reason(&signed(1, r#"{"alg":"EdDSA","crit":["b64"]}"#, &good)).contains("(crit)"));
    assert!(reason(&"x".repeat(JWT_MAX_BYTES + 1)).contains("at most 16384"));
    for text in ["", "a.b", "a.b.c.d.e", "====.e30.e30"] {
        reason(text);
    }
    assert!(TrustedIssuer::new("a\nb".into(), vec![GAME.into()]).is_err(), "it could be cut elsewhere");
    assert!(TrustedIssuer::new(SITE.into(), vec![]).is_err());
}

proptest! {
    #[test]
    fn an_altered_token_proves_nothing(at in any::<prop::sample::Index>(), by in 1u8..128) {
        let mut text = token(1, &claims(r#""aurora""#, NOW_S + 60)).into_bytes();
        let at = at.index(text.len());
        text[at] ^= by;
        if let Ok(text) = String::from_utf8(text) {
            prop_assert!(verify(&text, &jwks(&[1])).is_err(), "{}", text);
        }
    }

    #[test]
    fn rubbish_is_refused(text in any::<String>(), bytes in any::<Vec<u8>>()) {
        prop_assert!(verify(&text, &jwks(&[1])).is_err());
        prop_assert!(KeySet::parse(&bytes).is_err());
    }
}
