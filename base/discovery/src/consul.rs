//! Registration and lookup through a Consul agent's HTTP API.

use std::net::{IpAddr, Ipv4Addr, SocketAddr, ToSocketAddrs, UdpSocket};

use serde::Deserialize;
use serde_json::{Value, json};
use ureq::Agent;
use ureq::http::{Method, Request, Uri};

use crate::{ANSWER_WITHIN, DiscoveryConfig, DiscoveryError, https_trust, is_name};

/// A node as Consul lists it.
#[derive(Clone, Debug)]
pub struct Registration {
    /// Part of the service's id.
    pub node: u32,
    /// The world's name, as a tag.
    pub world: String,
    /// Where it listens for other nodes.
    pub grpc: SocketAddr,
    /// Where it listens for the health check.
    pub http: SocketAddr,
}

pub(crate) struct Consul {
    pub(crate) service: String,
    url: String,
    config: DiscoveryConfig,
    agent: Agent,
    /// With its service id.
    own: Option<(String, Registration)>,
    /// What the agent has accepted. Registering again would restart the timer of the health check.
    registered: Option<Value>,
    /// The agent syncs a service with the token that registered it, so a new token needs a new registration.
    registered_with: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Listed {
    #[serde(rename = "ServiceID")]
    id: String,
    /// The agent's, which stands in for an empty `service_address`.
    address: String,
    service_address: String,
    service_port: u16,
}

impl Consul {
    pub(crate) fn new(
        url: &str,
        config: &DiscoveryConfig,
        cluster: &str,
        own: Option<Registration>,
    ) -> Result<Self, DiscoveryError> {
        // Errors quote the URL, so it must not have a password.
        if !url.parse().is_ok_and(|uri: Uri| matches!(uri.scheme_str(), Some("http" | "https")))
            || url.contains(['@', '?'])
        {
            return Err(DiscoveryError::Setting("consul", "a URL such as http://127.0.0.1:8500"));
        }
        let service = config.consul_service.clone().unwrap_or_else(|| format!("marchland-{cluster}"));
        if !is_name(&service) {
            return Err(DiscoveryError::Setting("consul_service", "a name of letters, digits and dashes"));
        }
        let agent = Agent::config_builder().max_redirects(0).proxy(None).timeout_global(Some(ANSWER_WITHIN));
        let agent = agent.tls_config(https_trust()).build();
        let own = own.map(|own| (format!("marchland-{cluster}-{}", own.node), own));
        let url = url.trim_end_matches('/').to_owned();
        Ok(Self {
            service,
            url,
            config: config.clone(),
            agent: agent.into(),
            own,
            registered: None,
            registered_with: None,
        })
    }

    fn token(&self) -> Result<Option<String>, DiscoveryError> {
        let Some(file) = &self.config.consul_token_file else { return Ok(None) };
        marchland_types::text::read(file).map(Some).map_err(|error| DiscoveryError::Token(file.clone(), error))
    }

    fn call(&self, method: Method, path: &str, body: &str) -> Result<String, DiscoveryError> {
        let mut request = Request::builder().method(method).uri(format!("{}/v1/{path}", self.url));
        if let Some(token) = self.token()? {
            request = request.header("X-Consul-Token", token.trim());
        }
        let send = || self.agent.run(request.body(body)?)?.body_mut().read_to_string();
        send().map_err(|error| DiscoveryError::Consul(self.url.clone(), error))
    }

    /// Healthy or not, because a node becomes ready only after it has found its peers.
    pub(crate) fn addresses(&mut self) -> Result<Vec<String>, DiscoveryError> {
        let token = self.token()?;
        self.registered.take_if(|_| token != self.registered_with);
        if let Some(wanted) = self.registration().filter(|wanted| self.registered.as_ref() != Some(wanted)) {
            self.call(Method::PUT, "agent/service/register", &wanted.to_string())?;
            (self.registered, self.registered_with) = (Some(wanted), token);
        }
        // A stale read also works while Consul has no leader.
        let body = self.call(Method::GET, &format!("catalog/service/{}?stale", self.service), "")?;
        let all: Vec<Listed> = serde_json::from_str(&body).map_err(|_| DiscoveryError::NotConsul(self.url.clone()))?;
        self.registered.take_if(|own| all.iter().all(|listed| own["ID"] != *listed.id));
        let address = |Listed { address, service_address, service_port: port, .. }| {
            let host: String = if String::is_empty(&service_address) { address } else { service_address };
            host.parse().map_or_else(|_| format!("{host}:{port}"), |ip| SocketAddr::new(ip, port).to_string())
        };
        Ok(all.into_iter().map(address).collect())
    }

    fn registration(&self) -> Option<Value> {
        let (id, Registration { world, grpc, http, .. }) = self.own.as_ref()?;
        let bound = |listen: &SocketAddr| Some(listen.ip()).filter(|ip| !ip.is_unspecified());
        let address = self.config.consul_address.or(bound(grpc)).or_else(|| self.address_towards_agent());
        let check = SocketAddr::new(bound(http).or(address).unwrap_or(Ipv4Addr::LOCALHOST.into()), http.port());
        Some(json!({
            "ID": id,
            "Name": self.service,
            "Tags": [world],
            "Address": address.map(|ip| ip.to_string()).unwrap_or_default(),
            "Port": grpc.port(),
            "Check": {
                "HTTP": format!("http://{check}/readyz"),
                "Interval": "5s",
                "Timeout": "2s",
                "DeregisterCriticalServiceAfter": "10m",
            },
        }))
    }

    /// `None` for an agent on this machine, which knows the machine's address itself.
    fn address_towards_agent(&self) -> Option<IpAddr> {
        let uri: Uri = self.url.parse().ok()?;
        let agent = format!("{}:1", uri.host()?).to_socket_addrs().ok()?.next()?;
        // This chooses a route, and sends nothing.
        let socket = UdpSocket::bind(if agent.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" }).ok()?;
        socket.connect(agent).ok()?;
        Some(socket.local_addr().ok()?.ip()).filter(|ip| !ip.is_loopback())
    }

    pub(crate) fn deregister(&self) -> Result<(), DiscoveryError> {
        let Some((id, _)) = &self.own else { return Ok(()) };
        self.call(Method::PUT, &format!("agent/service/deregister/{id}"), "").map(drop)
    }
}
