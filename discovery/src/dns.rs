//! A and AAAA records with a fixed port, or SRV records (RFC 2782).

use std::net::SocketAddr;

use futures::future::join_all;
use hickory_resolver::TokioResolver;
use hickory_resolver::config::{LookupIpStrategy, NameServerConfig, ResolverConfig};
use hickory_resolver::net::NetError;
use hickory_resolver::net::runtime::TokioRuntimeProvider;
use hickory_resolver::proto::rr::RData;
use hickory_resolver::proto::rr::rdata::SRV;
use tokio::time::timeout;

use crate::{ADDRESSES_MAX, ANSWER_WITHIN, DiscoveryError, is_name};

pub(crate) struct Dns {
    pub(crate) name: String,
    /// `None` for SRV records.
    port: Option<u16>,
    server: Option<SocketAddr>,
}

impl Dns {
    pub(crate) fn new(text: &str, server: Option<SocketAddr>) -> Result<Self, DiscoveryError> {
        let (name, port) = text.split_once(':').map_or((text, None), |(name, port)| (name, Some(port.parse())));
        match port.transpose() {
            Ok(port) if is_name(name) && port != Some(0) => Ok(Self { name: name.to_owned(), port, server }),
            _ => Err(DiscoveryError::Setting("dns", "name:port for A records, or the name of SRV records")),
        }
    }

    pub(crate) async fn addresses(&self) -> Result<Vec<String>, DiscoveryError> {
        // Each search domain has its own timeout.
        match timeout(2 * ANSWER_WITHIN, self.look_up()).await.unwrap_or(Err(NetError::Timeout)) {
            Err(error) if error.is_no_records_found() && self.port.is_none() => {
                let hint = "as SRV records; add :PORT for A records";
                Err(DiscoveryError::Nothing(format!("the DNS name {} ({hint})", self.name)))
            }
            Err(error) if error.is_no_records_found() => Ok(Vec::new()),
            found => found.map_err(|error| DiscoveryError::Dns(self.name.clone(), error.into())),
        }
    }

    /// A new one for each lookup, so that it caches nothing and follows `/etc/resolv.conf`.
    fn resolver(&self) -> Result<TokioResolver, NetError> {
        let mut builder = match self.server {
            None => TokioResolver::builder_tokio()?,
            Some(address) => {
                let mut server = NameServerConfig::udp_and_tcp(address.ip());
                server.connections.iter_mut().for_each(|connection| connection.port = address.port());
                let config = ResolverConfig::from_name_servers(vec![server]);
                TokioResolver::builder_with_config(config, TokioRuntimeProvider::default())
            }
        };
        let options = builder.options_mut();
        (options.timeout, options.attempts, options.ip_strategy) = (ANSWER_WITHIN, 0, LookupIpStrategy::Ipv4thenIpv6);
        options.max_active_requests = ADDRESSES_MAX + 1;
        builder.build()
    }

    async fn look_up(&self) -> Result<Vec<String>, NetError> {
        let resolver = self.resolver()?;
        let at = async |host: String, port: u16| {
            let found = resolver.lookup_ip(host).await?;
            Ok(found.iter().map(|ip| SocketAddr::new(ip, port).to_string()).collect())
        };
        if let Some(port) = self.port {
            return at(self.name.clone(), port).await;
        }
        let records = resolver.srv_lookup(&*self.name).await?;
        let services = records.answers().iter().filter_map(|record| match &record.data {
            // The root as a target means that there is no such service.
            RData::SRV(service) if !service.target.is_root() => Some(service),
            _ => None,
        });
        // A target without an address must not hide the others. The caller reports that it does not answer.
        let resolve = async |SRV { target, port, .. }: &SRV| {
            at(target.to_ascii(), *port).await.unwrap_or_else(|_| vec![format!("{target}:{port}")])
        };
        Ok(join_all(services.take(ADDRESSES_MAX + 1).map(resolve)).await.concat())
    }
}
