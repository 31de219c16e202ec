//! A and AAAA records with a fixed port, or SRV records (RFC 2782).

use std::net::SocketAddr;

use futures::future::join_all;
use hickory_resolver::TokioResolver;
use hickory_resolver::config::{LookupIpStrategy, NameServerConfig, ResolverConfig, ResolverOpts};
use hickory_resolver::net::NetError;
use hickory_resolver::net::runtime::TokioRuntimeProvider;
use hickory_resolver::proto::rr::RData;
use hickory_resolver::proto::rr::rdata::SRV;
use hickory_resolver::system_conf::read_system_conf;
use tokio::time::timeout;

use crate::{ADDRESSES_MAX, ANSWER_WITHIN, DiscoveryError, is_name};

pub(crate) struct Dns {
    pub(crate) name: String,
    /// `None` for SRV records.
    port: Option<u16>,
    server: Option<SocketAddr>,
}

fn server_at(address: SocketAddr) -> NameServerConfig {
    let mut server = NameServerConfig::udp_and_tcp(address.ip());
    server.connections.iter_mut().for_each(|connection| connection.port = address.port());
    server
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
        match async { self.ask_in_order(self.settings()?).await }.await {
            Err(error) if error.is_no_records_found() && self.port.is_none() => {
                let hint = "as SRV records; add :PORT for A records";
                Err(DiscoveryError::Nothing(format!("the DNS name {} ({hint})", self.name)))
            }
            Err(error) if error.is_no_records_found() => Ok(Vec::new()),
            found => found.map_err(|error| DiscoveryError::Dns(self.name.clone(), error.into())),
        }
    }

    /// Read for each lookup, so that it follows changes of `/etc/resolv.conf`.
    fn settings(&self) -> Result<(ResolverConfig, ResolverOpts), NetError> {
        match self.server {
            None => Ok(read_system_conf()?),
            Some(address) => Ok((ResolverConfig::from_name_servers(vec![server_at(address)]), ResolverOpts::default())),
        }
    }

    /// As resolv.conf(5) says, a server is asked only if those before it fail. The library would ask two at once, and
    /// believe a public one's quick "no such name". Asked in turn, a dead one would use up its deadline for all.
    async fn ask_in_order(
        &self,
        (mut config, mut options): (ResolverConfig, ResolverOpts),
    ) -> Result<Vec<String>, NetError> {
        (options.timeout, options.attempts, options.ip_strategy) = (ANSWER_WITHIN, 0, LookupIpStrategy::Ipv4thenIpv6);
        options.max_active_requests = ADDRESSES_MAX + 1;
        let mut found = Err(NetError::NoConnections);
        for server in std::mem::take(&mut config.name_servers) {
            config.name_servers = vec![server];
            let builder = TokioResolver::builder_with_config(config.clone(), TokioRuntimeProvider::default());
            let resolver = builder.with_options(options.clone()).build()?;
            // Each search domain has its own timeout.
            found = timeout(2 * ANSWER_WITHIN, self.look_up(resolver)).await.unwrap_or(Err(NetError::Timeout));
            if found.as_ref().err().is_none_or(NetError::is_no_records_found) {
                break;
            }
        }
        found
    }

    async fn look_up(&self, resolver: TokioResolver) -> Result<Vec<String>, NetError> {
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

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicBool, Ordering};

    use hickory_resolver::proto::op::{Message, ResponseCode};
    use hickory_resolver::proto::rr::Record;
    use hickory_resolver::proto::rr::rdata::A;

    use super::*;

    /// A server that answers with this code, or never. The flag tells whether it was asked.
    async fn server(code: Option<ResponseCode>) -> (NameServerConfig, Arc<AtomicBool>) {
        let socket = tokio::net::UdpSocket::bind("127.0.0.1:0").await.unwrap();
        let (address, was_asked) = (socket.local_addr().unwrap(), Arc::new(AtomicBool::new(false)));
        let (flag, mut bytes) = (was_asked.clone(), [0; 512]);
        tokio::spawn(async move {
            while let Ok((length, from)) = socket.recv_from(&mut bytes).await {
                flag.store(true, Ordering::Relaxed);
                let Some(code) = code else { continue };
                let mut reply = Message::from_vec(&bytes[..length]).unwrap().into_response();
                let record = Record::from_rdata(reply.queries[0].name().clone(), 1, RData::A(A::new(127, 0, 0, 9)));
                reply.metadata.response_code = code;
                reply.answers.extend((code == ResponseCode::NoError).then_some(record));
                socket.send_to(&reply.to_vec().unwrap(), from).await.unwrap();
            }
        });
        (server_at(address), was_asked)
    }

    #[tokio::test]
    async fn a_server_is_asked_only_if_those_before_it_fail() {
        let codes = [None, Some(ResponseCode::Refused), Some(ResponseCode::NoError), Some(ResponseCode::NXDomain)];
        let (servers, asked): (Vec<_>, Vec<_>) = join_all(codes.map(server)).await.into_iter().unzip();
        let settings = (ResolverConfig::from_name_servers(servers), ResolverOpts::default());
        let found = Dns::new("nodes.internal:7101", None).unwrap().ask_in_order(settings).await;
        assert_eq!(found.unwrap(), ["127.0.0.9:7101"]);
        assert_eq!(Vec::from_iter(asked.iter().map(|it| it.load(Ordering::Relaxed))), [true, true, true, false]);
    }
}
