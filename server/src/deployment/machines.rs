//! Turns a host on the command line into a node's addresses.

use std::net::{IpAddr, SocketAddr};

use anyhow::{Context, ensure};

use crate::config::{ListenConfig, MemberConfig};

/// The cluster port of a machine's first node. Its others are 100 and 200 higher, as with `up`.
pub(super) const FIRST_PORT: u16 = 7101;
const OFFSETS: [u16; 3] = [0, 100, 200];

/// Where one node runs.
#[derive(Clone)]
pub(super) struct Machine {
    pub(super) node: u32,
    pub(super) zone: Option<String>,
    pub(super) public_url: Option<String>,
    /// With brackets if it is an IPv6 address.
    host: String,
    pub(super) port: u16,
    /// The name in its certificate for players, if it has one.
    tls_name: Option<String>,
}

fn parse(text: &str) -> Option<(String, Option<u16>)> {
    let bracketed = |ip: IpAddr| if ip.is_ipv6() { format!("[{ip}]") } else { ip.to_string() };
    let (ip, port) = match text.parse::<SocketAddr>() {
        Ok(address) => (Some(address.ip()), Some(address.port())),
        Err(_) => (text.trim_matches(['[', ']']).parse::<IpAddr>().ok(), None),
    };
    if let Some(ip) = ip {
        return (!ip.is_unspecified()).then(|| (bracketed(ip), port));
    }
    let (name, port) = text.split_once(':').map_or((text, None), |(name, port)| (name, Some(port.parse())));
    let is_name =
        name.contains(char::is_alphabetic) && name.chars().all(|c| c.is_ascii_alphanumeric() || "-._".contains(c));
    let name = if name == "localhost" { "127.0.0.1".into() } else { name.to_lowercase() };
    is_name.then_some((name, port.transpose().ok()?))
}

/// Whether a host, with or without a port, means the machine on which it is used.
pub(super) fn is_loopback(address: &str) -> bool {
    parse(address)
        .is_some_and(|(host, _)| host.trim_matches(['[', ']']).parse().is_ok_and(|ip: IpAddr| ip.is_loopback()))
}

impl Machine {
    /// `taken` has the cluster addresses of the other nodes. Without a port, it takes the first that they leave free.
    pub(super) fn new(node: u32, text: &str, taken: &[String]) -> anyhow::Result<Self> {
        let parsed =
            parse(text.trim()).filter(|(_, port)| port.is_none_or(|port| (1..=u16::MAX - 200).contains(&port)));
        let (host, port) = parsed.with_context(|| {
            format!("{text:?} is not a host: expected a name or an IP address, optionally with a port up to 65335")
        })?;
        let others = Vec::from_iter(taken.iter().filter_map(|it| parse(it).filter(|it| it.0 == host)?.1));
        let is_free = |port: &u16| others.iter().all(|other| !OFFSETS.contains(&port.abs_diff(*other)));
        let port = port.map_or(FIRST_PORT..=u16::MAX - 200, |port| port..=port).find(is_free);
        let port = port.with_context(|| format!("another node has one of the ports of {text}"))?;
        Ok(Self { node, zone: None, public_url: None, host, port, tls_name: None })
    }

    pub(super) fn with(self, zone: Option<&String>, public_url: Option<&String>) -> anyhow::Result<Self> {
        let is_url =
            |url: &String| url.parse().is_ok_and(|it: ureq::http::Uri| matches!(it.scheme_str(), Some("ws" | "wss")));
        ensure!(public_url.is_none_or(is_url), "--public-url must be a URL such as wss://play.example.com");
        Ok(Self { zone: zone.cloned(), public_url: public_url.cloned(), ..self })
    }

    /// For a node that terminates TLS itself.
    pub(super) fn with_tls(self, domain: Option<&String>) -> anyhow::Result<Self> {
        let url = self.public_url.as_ref().and_then(|url| url.parse::<ureq::http::Uri>().ok());
        ensure!(url.iter().all(|url| url.scheme_str() == Some("wss")), "with a certificate, --public-url needs wss://");
        let name = domain.cloned().or(self.public_host());
        Ok(Self { tls_name: Some(name.context("name the certificate's host with --domain or --public-url")?), ..self })
    }

    pub(super) fn public_host(&self) -> Option<String> {
        let url = self.public_url.as_ref()?.parse::<ureq::http::Uri>().ok()?;
        Some(url.host()?.trim_end_matches('.').to_lowercase())
    }

    pub(super) fn is_loopback(&self) -> bool {
        is_loopback(&self.host)
    }

    fn addresses(&self, host: &str) -> [String; 3] {
        OFFSETS.map(|offset| format!("{host}:{}", self.port + offset))
    }

    pub(super) fn member(&self) -> MemberConfig {
        let [grpc, ..] = self.addresses(&self.host);
        let (name, secure) = self.tls_name.as_ref().map_or((&self.host, ""), |name| (name, "s"));
        let [_, http, ws] = self.addresses(name);
        let ws = self.public_url.clone().unwrap_or(format!("ws{secure}://{ws}"));
        MemberConfig { node: self.node, grpc, ws, http: Some(format!("http{secure}://{http}")) }
    }

    /// On all interfaces, because a machine's address may change or be translated. A trial stays on loopback.
    pub(super) fn listen(&self) -> ListenConfig {
        let [grpc, http, ws] = self.addresses(match self.host.trim_matches(['[', ']']).parse::<IpAddr>() {
            Ok(ip) if ip.is_loopback() => &self.host,
            Ok(IpAddr::V6(_)) => "[::]",
            Ok(IpAddr::V4(_)) | Err(_) => "0.0.0.0",
        });
        ListenConfig { grpc, http, ws }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_on_one_machine_get_different_ports() {
        let taken = ["a:7101", "a:7002", "127.0.0.1:7101"].map(str::to_owned);
        for (text, grpc, listen) in [
            (" A", "a:7103", "0.0.0.0:7303"),
            ("b", "b:7101", "0.0.0.0:7301"),
            ("localhost", "127.0.0.1:7102", "127.0.0.1:7302"),
            ("fd00::1", "[fd00::1]:7101", "[::]:7301"),
            ("[::1]:9000", "[::1]:9000", "[::1]:9200"),
        ] {
            let machine = Machine::new(1, text, &taken).unwrap();
            assert_eq!([machine.member().grpc, machine.listen().ws], [grpc, listen]);
        }
        for bad in ["", "a:7201", "a:0", "a:65535", "0.0.0.0", "10.0.0.256", "http://a", "root@a", "a b", "a\"b"] {
            assert!(Machine::new(1, bad, &taken).is_err(), "{bad}");
        }
    }
}
