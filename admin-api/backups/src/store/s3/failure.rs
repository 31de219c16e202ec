//! Why one attempt failed, and whether another may succeed.
//!
//! An error's body may quote credentials, so they are blanked before any of it becomes part of a message.

use std::io::ErrorKind;
use std::time::{Duration, SystemTime};

use ureq::http::Response;
use url::Url;

use super::client::encode;
use super::xml;

const CHECK_REGION: &str = "check AWS_REGION";
const QUOTE_MAX_CHARS: usize = 300;
/// Codes of temporary faults, although their status is 400. A wrong checksum means damage on the way.
const TRANSIENT_CODES: [&str; 6] = [
    "BadDigest",
    "IDPCommunicationError",
    "IncompleteBody",
    "RequestTimeout",
    "Throttling",
    "XAmzContentSHA256Mismatch",
];

type Reply = Response<Vec<u8>>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Retry {
    Never,
    /// A wrong endpoint would fail in the same way.
    Maybe,
    /// The store itself reports a temporary fault. Holds its `Retry-After`, or zero.
    After(Duration),
}

#[derive(Clone, Debug, thiserror::Error)]
#[error("{message}")]
pub(super) struct Failure {
    pub(super) kind: ErrorKind,
    pub(super) retry: Retry,
    pub(super) message: String,
    pub(super) hint: Option<&'static str>,
}

impl Failure {
    pub(super) fn permanent(message: impl Into<String>) -> Self {
        Self { kind: ErrorKind::Other, retry: Retry::Never, message: message.into(), hint: None }
    }

    pub(super) fn transient(message: impl Into<String>) -> Self {
        Self { retry: Retry::Maybe, ..Self::permanent(message) }
    }

    pub(super) fn no_response(url: &Url, error: ureq::Error) -> Self {
        let server = url.origin().ascii_serialization();
        match error {
            // This error quotes the address, which may contain a token.
            ureq::Error::BadUri(_) => Self::permanent(format!("{server} is not a valid address")),
            ureq::Error::BodyExceedsLimit(limit) => Self::permanent(format!("{server} sent more than {limit} bytes")),
            _ => {
                let message = format!("no response from {server}: {error}");
                let hint = message.contains("UnknownIssuer").then_some("name its authority in AWS_CA_BUNDLE");
                Self { hint, ..Self::transient(message) }
            }
        }
    }

    /// The failure that a reply reports. Even status 200 can come with an error document.
    pub(super) fn in_reply(sender: &str, reply: &Reply, secrets: &[&str]) -> Option<Self> {
        let document = xml::parse(reply.body(), &["Error", "ErrorResponse"]);
        if reply.status().is_success() && document.is_none() {
            return None;
        }
        let error = document.as_ref().map(|it| xml::child(it.root_element(), "Error").unwrap_or(it.root_element()));
        let field = |name| xml::text(error?, name).map(str::trim);
        let status = reply.status().as_u16();
        let code = field("Code").unwrap_or_default();
        let (kind, hint) = classify(status, code, field("Message").unwrap_or_default());

        let mut message = format!("{sender} answered {status} {}", quote(code, secrets)).trim_end().to_owned();
        if let Some(text) = field("Message") {
            message += &format!(" \"{}\"", quote(text, secrets));
        }
        let region = field("Region").or(header(reply, "x-amz-bucket-region"));
        if let Some(region) = region
            && hint == Some(CHECK_REGION)
        {
            message += &format!(" for a bucket in {}", quote(region, secrets));
        }

        let is_transient = matches!(status, 200..300 | 408 | 409 | 429 | 500..) || TRANSIENT_CODES.contains(&code);
        let retry = match retry_after(reply) {
            _ if kind != ErrorKind::Other || !is_transient => Retry::Never,
            None if code.is_empty() => Retry::Maybe,
            pause => Retry::After(pause.unwrap_or_default()),
        };
        Some(Self { kind, retry, message, hint })
    }

    /// Keeps a failure to get credentials from being taken for the store's answer about an object.
    pub(super) fn of_credentials(self, source: &str) -> Self {
        let kind = if self.retry == Retry::Never { ErrorKind::PermissionDenied } else { ErrorKind::Other };
        Self { kind, retry: self.retry, message: format!("no credentials from {source}: {self}"), hint: None }
    }
}

fn classify(status: u16, code: &str, message: &str) -> (ErrorKind, Option<&'static str>) {
    let message = message.to_lowercase();
    // Backblaze reports its limit only in the message. With 429 or 503, a quota limits the rate of requests.
    let is_quota = code.contains("QuotaExceeded") || message.contains("storage cap exceeded");
    if status == 507 || (is_quota && !matches!(status, 429 | 503)) {
        return (ErrorKind::StorageFull, Some("free some space or raise the quota"));
    }
    if matches!(code, "SecondLevelDomainForbidden" | "PathStyleDomainForbidden") || message.contains("virtual host") {
        return (ErrorKind::Other, Some("set AWS_S3_ADDRESSING_STYLE=virtual"));
    }
    match (status, code) {
        (_, "NoSuchBucket") => (ErrorKind::Other, Some("create the bucket first")),
        (404, "NoSuchKey" | "NoSuchVersion") => (ErrorKind::NotFound, None),
        // A proxy's 404 does not mean that an object is lost. A TLS port answers plain HTTP with a bare 400.
        (404, _) | (400, "") => (ErrorKind::Other, Some("check AWS_ENDPOINT_URL")),
        // Older versions of MinIO answer a failed condition with 304.
        (304 | 412, _) => (ErrorKind::AlreadyExists, None),
        (501, _) | (_, "NotImplemented") => (ErrorKind::Unsupported, None),
        (401 | 403, _) | (_, "ExpiredToken" | "InvalidToken" | "InvalidTokenId") => {
            (ErrorKind::PermissionDenied, Some("check the credentials, their rights and the clock"))
        }
        (301 | 307, _) | (_, "AuthorizationHeaderMalformed" | "InvalidRegion") => {
            (ErrorKind::Other, Some(CHECK_REGION))
        }
        _ => (ErrorKind::Other, None),
    }
}

/// One short line without secrets or terminal escapes.
fn quote(text: &str, secrets: &[&str]) -> String {
    let mut secrets = Vec::from_iter(secrets.iter().filter(|it| !it.is_empty()));
    // Longest first, because one may contain another.
    secrets.sort_by_key(|it| std::cmp::Reverse(it.len()));
    let mut text = text.to_owned();
    for secret in secrets {
        text = text.replace(secret, "***").replace(&encode(secret), "***");
    }
    text.chars().map(|c| if c.is_control() { ' ' } else { c }).take(QUOTE_MAX_CHARS).collect()
}

fn header<'a>(reply: &'a Reply, name: &str) -> Option<&'a str> {
    reply.headers().get(name)?.to_str().ok()
}

/// RFC 9110, section 10.2.3: seconds, or a date by the server's clock.
#[allow(clippy::disallowed_methods, reason = "the simulator uses no bucket")]
fn retry_after(reply: &Reply) -> Option<Duration> {
    if let Ok(seconds) = header(reply, "retry-after")?.parse::<u32>() {
        return Some(Duration::from_secs(seconds.into()));
    }
    let date = |name| httpdate::parse_http_date(header(reply, name)?).ok();
    Some(date("retry-after")?.duration_since(date("date").unwrap_or_else(SystemTime::now)).unwrap_or_default())
}
