//! Roles. One mock is both the store and the service that issues credentials.

use std::fs;

use tempfile::NamedTempFile;

use super::*;

const EXPIRED: &str = "2001-01-01T00:00:00Z";
const VALID: &str = "2101-01-01T00:00:00Z";

fn json(id: &str, expiry: &str) -> String {
    format!(r#"{{"AccessKeyId": "{id}", "SecretAccessKey": "hush", "Token": "session", "Expiration": "{expiry}"}}"#)
}

fn assert_signed_by(head: &str, id: &str) {
    assert!(head.contains(&format!("Credential={id}/")) && head.contains("x-amz-security-token: session"), "{head}");
}

#[test]
fn a_container_renews_expired_credentials_with_its_current_token() {
    let token = NamedTempFile::new().unwrap();
    let address = ("AWS_CONTAINER_CREDENTIALS_FULL_URI", "MOCK/v1/credentials");
    let variables = [address, ("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", token.path().to_str().unwrap())];
    let replies =
        [(200, &*json("old", EXPIRED)), (200, ""), (500, ""), (200, &json("new", VALID)), (200, ""), (200, "")];
    let heads = exchange_with(&variables, &replies, |store| {
        for text in ["first\n", "second\n", "third\n"] {
            fs::write(&token, text).unwrap();
            store.get("a").unwrap();
        }
    });
    assert!(heads[0].starts_with("GET /v1/credentials ") && heads[0].contains("authorization: first"));
    assert_signed_by(&heads[1], "old");
    assert!(heads[3].contains("authorization: second"));
    assert_signed_by(&heads[5], "new");

    let variables = [address, ("AWS_CONTAINER_AUTHORIZATION_TOKEN", "fixed")];
    let heads = exchange_with(&variables, &replies[..2], |store| store.remove("a").unwrap());
    assert!(heads[0].contains("authorization: fixed"));
}

#[test]
fn a_web_identity_is_exchanged_and_never_shown() {
    let token = NamedTempFile::new().unwrap();
    fs::write(&token, "hush-token").unwrap();
    let variables = [
        ("AWS_WEB_IDENTITY_TOKEN_FILE", token.path().to_str().unwrap()),
        ("AWS_ROLE_ARN", "backups"),
        ("AWS_ENDPOINT_URL_STS", "MOCK/sts"),
    ];
    let refused = format!("<ErrorResponse>{}</ErrorResponse>", error("InvalidIdentityToken", "bad hush-token"));
    let granted = format!(
        "<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>\
         <AccessKeyId>web</AccessKeyId><SecretAccessKey>hush</SecretAccessKey><SessionToken>session</SessionToken>\
         <Expiration>{VALID}</Expiration>\
         </Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>"
    );
    let heads = exchange_with(&variables, &[(400, &refused), (200, &granted), (200, "")], |store| {
        let error = store.get("a").unwrap_err().to_string();
        assert!(error.contains("InvalidIdentityToken \"bad ***\"") && !error.contains("hush"), "{error}");
        store.get("a").unwrap();
    });
    assert!(heads[1].starts_with("POST /sts?") && heads[1].contains("WebIdentityToken=hush-token"));
    assert_signed_by(&heads[2], "web");
}

#[test]
fn an_instance_uses_a_metadata_session() {
    let variables = [("AWS_EC2_METADATA_SERVICE_ENDPOINT", "MOCK")];
    let replies = [(200, "ticket"), (200, "backups"), (200, &json("instance", VALID)), (200, "")];
    let heads = exchange_with(&variables, &replies, |store| store.remove("a").unwrap());
    assert!(heads[0].starts_with("PUT /latest/api/token "));
    assert!(heads[2].contains("/security-credentials/backups ") && heads[2].contains("metadata-token: ticket"));
    assert_signed_by(&heads[3], "instance");

    // A missing role must not look like a missing object.
    exchange_with(&variables, &[(200, "ticket"), (404, "")], |store| {
        assert_eq!(store.get("a").unwrap_err().kind(), ErrorKind::PermissionDenied);
    });
}

#[test]
fn the_instance_is_not_a_fallback_for_every_mistake() {
    let store = ("AWS_ENDPOINT_URL", "http://127.0.0.1:1");
    let metadata = ("AWS_EC2_METADATA_SERVICE_ENDPOINT", "http://127.0.0.1:1");
    let disabled = ("AWS_EC2_METADATA_DISABLED", "True");
    for variables in [&[store][..], &[store, metadata, disabled], &[store, metadata, KEYS[0]]] {
        assert_eq!(S3::new("s3://bucket", &environment(variables)).err(), Some(BucketError::NoCredentials));
    }
}
