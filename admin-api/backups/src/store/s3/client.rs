//! Signs and sends requests to one bucket. Every request may be repeated.

use std::io;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use bytes::Bytes;
use marchland_discovery::outgoing::agent_trusting;
use md5::{Digest, Md5};
use object_store::aws::{AwsAuthorizer, AwsCredential};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use ureq::http::{HeaderValue, Method, Request, Response};
use url::Url;

use super::BucketError;
use super::credentials::Credentials;
use super::failure::Failure;
use super::retry::Retries;
use super::settings::Settings;
use crate::store::FILE_MAX_MIB;

const ANSWER_WITHIN: Duration = Duration::from_secs(15);
const TRANSFER_WITHIN: Duration = Duration::from_secs(120);
/// A smaller body fits into the socket's buffers.
const LARGE_BODY_BYTES: usize = 16 << 10;

/// Percent-encodes as Signature Version 4 requires.
pub(super) fn encode(text: &str) -> String {
    const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
    utf8_percent_encode(text, RESERVED).to_string()
}

pub(super) type Query = Vec<(&'static str, String)>;

pub(super) struct Call<'a> {
    pub(super) method: Method,
    /// Empty for the bucket itself.
    pub(super) key: String,
    pub(super) query: Query,
    pub(super) body: &'a [u8],
    pub(super) only_if_absent: bool,
    /// Whether a patient command retries this for minutes.
    pub(super) may_wait: bool,
}

impl Call<'_> {
    pub(super) fn new(method: Method, key: String) -> Self {
        let may_wait = method == Method::GET;
        Self { method, key, query: Vec::new(), body: &[], only_if_absent: false, may_wait }
    }

    pub(super) fn about_bucket(query: Query) -> Self {
        Self { query, ..Self::new(Method::GET, String::new()) }
    }
}

pub(super) struct Client {
    bucket_url: Url,
    region: String,
    credentials: Credentials,
    agent: ureq::Agent,
    pub(super) retries: Retries,
}

impl Client {
    pub(super) fn new(bucket: &str, settings: &Settings) -> Result<Self, BucketError> {
        let bucket_url = settings.bucket_url(bucket)?;
        let credentials = Credentials::find(settings)?;
        let agent = agent_trusting(bucket_url.as_str(), &settings.authorities()?);
        Ok(Self { bucket_url, region: settings.region(), credentials, agent, retries: Retries::new() })
    }

    pub(super) fn send(&self, call: &Call) -> io::Result<Vec<u8>> {
        self.send_and_parse(call, Ok)
    }

    /// A body that `parse` rejects counts as a failed attempt.
    pub(super) fn send_and_parse<T>(
        &self,
        call: &Call,
        parse: impl Fn(Vec<u8>) -> Result<T, Failure>,
    ) -> io::Result<T> {
        self.retries.run(call.may_wait, |failures| parse(self.attempt(call, failures > 0)?)).map_err(|failure| {
            let kind = match failure.kind {
                io::ErrorKind::NotFound if call.key.is_empty() || call.method == Method::PUT => io::ErrorKind::Other,
                io::ErrorKind::AlreadyExists if !call.only_if_absent => io::ErrorKind::Other,
                kind => kind,
            };
            let hint = failure.hint.map(|hint| format!(": {hint}")).unwrap_or_default();
            io::Error::new(kind, format!("{failure} (using region {}){hint}", self.region))
        })
    }

    fn attempt(&self, call: &Call, is_retry: bool) -> Result<Vec<u8>, Failure> {
        // Each attempt is signed again, because a long wait can outlast the credentials.
        let keys = self.credentials.current()?;
        let invalid = || Failure::permanent("the endpoint, the region or the credentials have invalid characters");
        let mut request = self.sign(call, &keys).ok_or_else(invalid)?;
        if is_retry && call.body.len() > LARGE_BODY_BYTES {
            // A store that refuses an upload may close the connection during it, which loses the reason.
            request.headers_mut().insert("expect", HeaderValue::from_static("100-continue"));
        }
        let reply = self.exchange(request).map_err(|error| Failure::no_response(&self.bucket_url, error))?;
        let secrets = [&keys.key_id, &keys.secret_key, keys.token.as_deref().unwrap_or_default()];
        match Failure::in_reply("the store", &reply, &secrets) {
            Some(failure) => Err(failure),
            None => Ok(reply.into_body()),
        }
    }

    fn sign<'a>(&self, call: &Call<'a>, keys: &AwsCredential) -> Option<Request<&'a [u8]>> {
        let path = Vec::from_iter(call.key.split('/').map(encode)).join("/");
        let query = Vec::from_iter(call.query.iter().map(|(name, value)| format!("{name}={}", encode(value))));
        let separator = if query.is_empty() { "" } else { "?" };
        let url = format!("{}{path}{separator}{}", self.bucket_url, query.join("&"));
        let mut request = Request::builder().method(&call.method).uri(url);
        if call.method == Method::PUT {
            // Object Lock requires a checksum, and this is the one that older stores know too.
            request = request.header("content-md5", BASE64_STANDARD.encode(Md5::digest(call.body)));
        }
        if call.only_if_absent {
            request = request.header("if-none-match", "*");
        }
        let mut request = request.body(Bytes::copy_from_slice(call.body).into()).ok()?;
        AwsAuthorizer::new(keys, "s3", &self.region).try_authorize(&mut request, None).ok()?;
        Some(request.map(|_| call.body))
    }

    fn exchange(&self, request: Request<&[u8]>) -> Result<Response<Vec<u8>>, ureq::Error> {
        let request = self.agent.configure_request(request).timeout_recv_response(Some(ANSWER_WITHIN));
        let request = request.timeout_send_body(Some(TRANSFER_WITHIN)).timeout_recv_body(Some(TRANSFER_WITHIN));
        let (head, body) = self.agent.run(request.build())?.into_parts();
        Ok(Response::from_parts(head, body.into_with_config().limit(FILE_MAX_MIB << 20).read_to_vec()?))
    }
}
