//! An S3-compatible store. `docs/object-stores.md` lists what this relies on.
//!
//! `object_store` signs the requests and renews role credentials. Its own operations are not used: they take any XML
//! document for a complete list, ignore `Retry-After`, and cannot list versions.

mod client;
mod credentials;
mod failure;
mod list;
mod profile;
mod retry;
mod settings;
#[cfg(test)]
mod tests;
mod undelete;
mod xml;

use std::io;

use ureq::http::Method;

use self::client::{Call, Client};
use self::settings::Settings;
use super::Store;

/// Why a URL or the environment names no bucket.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum BucketError {
    #[error(
        "expected a folder or s3://BUCKET/PREFIX. The server's address and the credentials belong in \
         AWS_ENDPOINT_URL, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
    )]
    Url,
    #[error("AWS_ENDPOINT_URL must be like https://HOST:PORT, and AWS_REGION like eu-west-1")]
    Endpoint,
    #[error("AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY must be set, unless AWS_PROFILE or a role provides them")]
    NoCredentials,
    #[error("{variable}: {problem}")]
    Setting { variable: &'static str, problem: String },
}

impl BucketError {
    fn setting(variable: &'static str, problem: impl Into<String>) -> Self {
        Self::Setting { variable, problem: problem.into() }
    }
}

/// The bucket's name, and the prefix of all keys, which is empty or ends with a slash.
pub fn split_url(url: &str) -> Result<(&str, String), BucketError> {
    let mut parts = url.strip_prefix("s3://").ok_or(BucketError::Url)?.split('/');
    let is_name =
        |name: &&str| !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "-._".contains(c));
    if url.contains('?') {
        return Err(BucketError::Url);
    }
    let name = parts.next().filter(is_name).ok_or(BucketError::Url)?;
    let part = |part: &str| if matches!(part, "." | "..") { Err(BucketError::Url) } else { Ok(format!("{part}/")) };
    Ok((name, parts.filter(|part| !part.is_empty()).map(part).collect::<Result<_, _>>()?))
}

pub(crate) struct S3 {
    client: Client,
    prefix: String,
}

impl S3 {
    /// Reads the files that the environment names, but sends no request.
    pub(crate) fn new(url: &str, environment: &dyn Fn(&str) -> Option<String>) -> Result<Self, BucketError> {
        let (bucket, prefix) = split_url(url)?;
        let client = Client::new(bucket, &Settings::read(environment)?)?;
        Ok(Self { client, prefix })
    }

    fn key(&self, name: &str) -> String {
        format!("{}{name}", self.prefix)
    }

    fn delete(&self, call: &Call) -> io::Result<()> {
        match self.client.send(call) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }
}

impl Store for S3 {
    fn get(&self, name: &str) -> io::Result<Vec<u8>> {
        self.client.send(&Call::new(Method::GET, self.key(name)))
    }

    fn put(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        self.client.send(&Call { body: bytes, ..Call::new(Method::PUT, self.key(name)) }).map(drop)
    }

    fn commit(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        let call = Call { body: bytes, only_if_absent: true, ..Call::new(Method::PUT, self.key(name)) };
        match self.client.send(&call) {
            Err(error) if error.kind() == io::ErrorKind::Unsupported => self.put(name, bytes),
            // The reply to an earlier attempt was lost.
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists && self.get(name)? == bytes => Ok(()),
            written => written.map(drop),
        }
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        self.delete(&Call::new(Method::DELETE, self.key(name)))
    }

    fn list(&self, prefix: &str) -> io::Result<Vec<(String, u64)>> {
        list::objects(&self.client, &self.key(prefix))
    }

    fn be_patient(&mut self) {
        self.client.retries.is_patient = true;
    }

    fn undelete(&self, since_ms: u64) -> io::Result<usize> {
        undelete::run(self, since_ms)
    }

    fn width(&self) -> usize {
        8
    }
}
