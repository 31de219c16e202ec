//! Writes, and the errors that callers see.

use super::*;

#[test]
fn a_commit_survives_a_lost_reply_and_never_replaces_another() {
    let heads = exchange(&[(503, ""), (412, ""), (200, "")], |store| store.commit("a", b"").unwrap());
    assert!(heads[1].starts_with("PUT /bucket/live/a ") && heads[1].contains("if-none-match: *"), "{heads:?}");
    exchange(&[(409, ""), (412, ""), (200, "another")], |store| {
        assert_eq!(store.commit("a", b"").unwrap_err().kind(), ErrorKind::AlreadyExists);
    });
    for refusal in [(501, ""), (400, &error("NotImplemented", ""))] {
        let heads = exchange(&[refusal, (200, "")], |store| store.commit("a", b"").unwrap());
        assert!(!heads[1].contains("if-none-match"));
    }
}

#[test]
fn every_upload_has_a_signed_checksum_and_is_repeated_after_damage() {
    let heads = exchange(&[(400, &error("BadDigest", "")), (200, ""), (200, "")], |store| {
        store.put("a", b"abc").unwrap();
        store.commit("b", b"abc").unwrap();
    });
    for head in heads {
        assert!(head.contains("content-md5: kAFQmDzST7DWlj99KOF/cg=="), "{head}");
        assert!(head.contains("SignedHeaders=content-md5;"), "{head}");
    }
}

#[test]
fn an_interrupted_upload_learns_why_it_was_refused() {
    let heads = exchange(&[(HANG_UP, ""), (403, &error("QuotaExceeded", ""))], |store| {
        assert_eq!(store.put("a", &[0; 20_000]).unwrap_err().kind(), ErrorKind::StorageFull);
    });
    assert!(heads[1].contains("expect: 100-continue"));
}

#[test]
fn errors_name_the_cause_and_no_credential() {
    exchange(&[(403, &error("InvalidAccessKeyId", "no hush-id\nwith hush%2Fsecret"))], |store| {
        let error = store.get("a").unwrap_err().to_string();
        assert!(error.contains("403 InvalidAccessKeyId \"no *** with ***\" (using region us-east-1)"), "{error}");
    });
    for url in ["s3:/bucket", "s3://", "https://host/bucket", "s3://id:hush@bucket", "s3://bucket/../a"] {
        assert_eq!(split_url(url), Err(BucketError::Url), "{url}");
        let error = crate::Shelf::at(url.as_ref()).list().unwrap_err().to_string();
        assert!(error.contains("expected a folder or s3://") && !error.contains("hush"), "{error}");
    }
}

#[test]
fn a_final_refusal_has_its_kind_and_its_remedy() {
    for (status, reply, kind, expected) in [
        (404, error("NoSuchKey", ""), ErrorKind::NotFound, "NoSuchKey"),
        (404, error("NoSuchBucket", ""), ErrorKind::Other, "create the bucket"),
        (404, "<html/>".into(), ErrorKind::Other, "AWS_ENDPOINT_URL"),
        (403, error("AccessDenied", ""), ErrorKind::PermissionDenied, "credentials"),
        (400, error("ExpiredToken", ""), ErrorKind::PermissionDenied, "credentials"),
        (400, error("XMinioAdminBucketQuotaExceeded", ""), ErrorKind::StorageFull, "quota"),
        (507, error("XMinioStorageFull", ""), ErrorKind::StorageFull, "space"),
        (403, error("SecondLevelDomainForbidden", ""), ErrorKind::Other, "AWS_S3_ADDRESSING_STYLE"),
        (301, "x-amz-bucket-region: eu-west-1\r\n\r\n".into(), ErrorKind::Other, "eu-west-1"),
    ] {
        exchange(&[(status, &reply)], |mut store| {
            store.be_patient();
            let error = store.get("a").unwrap_err();
            assert!(error.kind() == kind && error.to_string().contains(expected), "{error:?}");
        });
    }
    exchange(&[(404, &*error("NoSuchKey", "")); 2], |store| {
        store.remove("a").unwrap();
        assert_eq!(store.list("").unwrap_err().kind(), ErrorKind::Other);
    });
}
