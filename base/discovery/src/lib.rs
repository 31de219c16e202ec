//! Lists the addresses at which a cluster's nodes may be, from DNS or Consul.
//!
//! An address is only a hint. The caller learns who is there from the certificate, and membership stays with the
//! roster. `docs/discovery.md` is the manual.

mod consul;
mod dns;
pub mod outgoing;
mod trust;

use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};

pub use self::consul::Registration;
pub use self::trust::https_trust;

/// Callers connect to every address at once.
pub const ADDRESSES_MAX: usize = 256;
/// For one request to a name server or to Consul.
const ANSWER_WITHIN: Duration = Duration::from_secs(2);

/// The section `[discovery]` of a node's configuration or an operator's profile.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DiscoveryConfig {
    /// `name:port` for A and AAAA records, or a name alone for SRV records.
    pub dns: Option<String>,
    /// Asked instead of the system's name servers.
    pub dns_server: Option<SocketAddr>,
    /// The URL of a Consul agent.
    pub consul: Option<String>,
    /// By default `marchland-CLUSTER`.
    pub consul_service: Option<String>,
    /// File with an ACL token. It is read for each request, so it can be replaced.
    pub consul_token_file: Option<PathBuf>,
    /// What a node registers, if it cannot work that out.
    pub consul_address: Option<IpAddr>,
}

/// Why there are no addresses.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe them")]
pub enum DiscoveryError {
    #[error("discovery must have exactly one of `dns` and `consul`")]
    Source,
    #[error("discovery.{0} must be {1}")]
    Setting(&'static str, &'static str),
    #[error("cannot look up {0} in DNS: {1}")]
    Dns(String, Box<hickory_resolver::net::NetError>),
    #[error("a request to Consul at {0} failed: {1}")]
    Consul(String, ureq::Error),
    #[error("the answer from {0} is not a list of Consul services")]
    NotConsul(String),
    #[error("cannot read {0}: {1}")]
    Token(PathBuf, std::io::Error),
    #[error("{0} has no addresses")]
    Nothing(String),
    #[error("{0} has more than {ADDRESSES_MAX} addresses")]
    TooMany(String),
}

fn is_name(text: &str) -> bool {
    (1..=253).contains(&text.len()) && text.chars().all(|c| c.is_ascii_alphanumeric() || "-._".contains(c))
}

impl DiscoveryConfig {
    /// Checks the settings without using the network.
    pub fn validate(&self) -> Result<(), DiscoveryError> {
        Source::new(self, "any", None).map(drop)
    }
}

/// DNS or Consul.
pub struct Source(Kind);

enum Kind {
    Dns(dns::Dns),
    Consul(Box<consul::Consul>),
}

impl Source {
    /// With a registration, each lookup also keeps this node registered in Consul.
    pub fn new(config: &DiscoveryConfig, cluster: &str, own: Option<Registration>) -> Result<Self, DiscoveryError> {
        Ok(Self(match (&config.dns, &config.consul) {
            (Some(name), None) => Kind::Dns(dns::Dns::new(name, config.dns_server)?),
            (None, Some(url)) => Kind::Consul(consul::Consul::new(url, config, cluster, own)?.into()),
            _ => return Err(DiscoveryError::Source),
        }))
    }

    /// At least one `host:port`, sorted, with any duplicates. Consul's client may block the thread for a few seconds.
    pub fn addresses(&mut self) -> BoxFuture<'_, Result<Vec<String>, DiscoveryError>> {
        Box::pin(async move {
            let (mut addresses, name) = match &mut self.0 {
                Kind::Dns(dns) => (dns.addresses().await?, format!("the DNS name {}", dns.name)),
                Kind::Consul(consul) => (consul.addresses()?, format!("the Consul service {}", consul.service)),
            };
            addresses.sort();
            match addresses.len() {
                0 => Err(DiscoveryError::Nothing(name)),
                1..=ADDRESSES_MAX => Ok(addresses),
                _ => Err(DiscoveryError::TooMany(name)),
            }
        })
    }

    /// Removes this node's registration, if it has one.
    pub fn leave(self) -> Result<(), DiscoveryError> {
        match self.0 {
            Kind::Dns(_) => Ok(()),
            Kind::Consul(consul) => consul.deregister(),
        }
    }
}
