//! Lists of objects, and of the versions that `undelete` works on.

use super::*;

fn page(key: &str, more: &str) -> String {
    format!("<ListBucketResult><Contents><Key>{key}</Key><Size>7</Size></Contents>{more}</ListBucketResult>")
}

#[test]
fn a_list_has_all_pages_or_fails() {
    let first = page("live/x1", "<NextContinuationToken>t+/=</NextContinuationToken>");
    let last = page("live/x2", "");
    let heads = exchange(&[(200, &first), (200, &last[..70]), (200, &last)], |store| {
        assert_eq!(store.list("x").unwrap(), [("1".into(), 7), ("2".into(), 7)]);
    });
    assert!(heads[2].contains("continuation-token=t%2B%2F%3D"));
    for second in [
        &first,
        last.trim_end_matches("</ListBucketResult>"),
        "",
        "<html/>",
        &error("InternalError", ""),
        &page("live/x2", "<IsTruncated>true</IsTruncated>"),
        &page("other/x2", ""),
        &page("", ""),
        &last.replace('7', ""),
    ] {
        let replies = [&[(200, &*first)][..], &[(200, second); 4]].concat();
        exchange(&replies, |store| assert!(store.list("x").is_err(), "{second}"));
    }
}

#[test]
fn a_list_may_have_any_namespace_and_encoded_keys() {
    for space in ["http://s3.amazonaws.com/doc/2006-03-01/", "http://doc.s3.amazonaws.com/2006-03-01"] {
        for page in [page("live/a +é", ""), page("live/a+%2B%C3%A9", "<EncodingType>url</EncodingType>")] {
            let page = page.replacen('>', &format!(" xmlns='{space}'>"), 1);
            exchange(&[(200, &page)], |store| assert_eq!(store.list("").unwrap(), [("a +é".into(), 7)]));
        }
    }
}

/// Each version's id is its time in seconds.
fn history(name: &str, written_s: &[u32], deleted_s: &[u32]) -> String {
    let latest = written_s.iter().chain(deleted_s).max().unwrap();
    let entry = |tag: &str, second: &u32| {
        format!(
            "<{tag}><Key>live/{name}</Key><VersionId>{second}</VersionId><IsLatest>{}</IsLatest>\
             <LastModified>1970-01-01T00:00:{second:02}.000Z</LastModified></{tag}>",
            second == latest
        )
    };
    let versions = written_s.iter().map(|it| entry("Version", it));
    versions.chain(deleted_s.iter().map(|it| entry("DeleteMarker", it))).collect()
}

#[test]
fn undelete_brings_back_recent_deletions_with_chunks_first() {
    let page = |entries: &[String]| format!("<ListVersionsResult>{}</ListVersionsResult>", entries.concat());
    let first = page(&[
        history("backup-deleted-twice", &[1, 3], &[2, 21, 22]),
        history("backup-expired-earlier", &[1], &[5, 21]),
        history("backup-without-data", &[], &[21]),
        history("backup-written-again", &[1, 22], &[21]),
        "<NextKeyMarker>k</NextKeyMarker><NextVersionIdMarker>v</NextVersionIdMarker>".into(),
    ]);
    let last = page(&["chunks/a", "staging/backup-1", "writing-a"].map(|name| history(name, &[1], &[20])));
    let heads = exchange(&[(200, &first), (200, &last), (204, ""), (204, ""), (204, "")], |store| {
        assert_eq!(store.undelete(20_500).unwrap(), 2);
    });
    assert!(heads[1].contains("key-marker=k&version-id-marker=v"));
    let removed = ["chunks/a?versionId=20", "backup-deleted-twice?versionId=21", "backup-deleted-twice?versionId=22"];
    for (head, marker) in heads[2..].iter().zip(removed) {
        assert!(head.starts_with(&format!("DELETE /bucket/live/{marker} ")), "{head}");
    }
    exchange(&[(200, &first), (200, &last), (403, "")], |store| assert!(store.undelete(20_500).is_err()));
    exchange(&[(200, &page(&[])), (200, "<VersioningConfiguration/>")], |store| {
        assert_eq!(store.undelete(0).unwrap_err().kind(), ErrorKind::Unsupported);
    });
}
