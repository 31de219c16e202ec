//! Finds a client's address when a proxy is in front of the edge.
//!
//! All players behind a proxy share its address, and so would share one per-address limit. The edge trusts a forwarded
//! client address only from a proxy that the configuration names.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::str::FromStr;

use marchland_proto::net::read_proxy_protocol;
use tokio::io::AsyncRead;
use tokio_tungstenite::tungstenite::http::{HeaderMap, HeaderName};

const FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");

/// How a proxy says who its client is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum NamedBy {
    /// The field `X-Forwarded-For` of the handshake, to which each proxy appends whom it heard.
    #[default]
    ForwardedFor,
    /// The PROXY protocol, version 1 or 2, before anything else.
    ProxyProtocol,
}

/// The proxies that are believed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Proxies {
    /// Where they are.
    pub networks: Vec<Network>,
    /// How they speak.
    pub named_by: NamedBy,
    /// They terminate TLS, so no other machine may connect without it.
    pub are_required: bool,
}

impl Proxies {
    /// Whether one of them has this address.
    #[must_use]
    pub fn has(&self, address: IpAddr) -> bool {
        self.networks.iter().any(|network| network.has(address))
    }

    /// Whether a connection without TLS may come from this address.
    pub(crate) fn allow_plain_text(&self, from: IpAddr) -> bool {
        !self.are_required || self.has(from) || from.to_canonical().is_loopback()
    }

    /// What a proxy says before the client's first byte, if it is one that does so. Nothing beyond that is read.
    pub(crate) async fn read_first<S: AsyncRead + Unpin>(
        &self,
        from: IpAddr,
        stream: &mut S,
    ) -> io::Result<Option<IpAddr>> {
        match self.named_by {
            NamedBy::ProxyProtocol if self.has(from) => read_proxy_protocol(stream).await,
            NamedBy::ProxyProtocol | NamedBy::ForwardedFor => Ok(None),
        }
    }

    /// Whom the handshake of a proxy is for: the last one in its list that is no proxy. What stands before may be
    /// invented.
    pub(crate) fn read_fields(&self, from: IpAddr, fields: &HeaderMap) -> Option<IpAddr> {
        if self.named_by != NamedBy::ForwardedFor || !self.has(from) {
            return None;
        }
        // Split as bytes: the client chooses the start of a line, and it need not be text.
        let entries = fields.get_all(FORWARDED_FOR).iter().flat_map(|line| line.as_bytes().split(|byte| *byte == b','));
        let addresses = entries.rev().map(|entry| address_of(str::from_utf8(entry).ok()?.trim()));
        addresses.take_while(Option::is_some).flatten().find(|address| !self.has(*address))
    }
}

/// With or without a port.
fn address_of(text: &str) -> Option<IpAddr> {
    text.parse().ok().or_else(|| text.parse::<SocketAddr>().ok().map(|address| address.ip()))
}

/// An address, or all that begin alike: `192.0.2.7`, `10.0.0.0/8`, `2001:db8::/32`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Network {
    /// As IPv6; those of IPv4 are mapped into it.
    first: u128,
    /// Leading bits that its addresses have in common.
    bits: u32,
}

/// A text that names no network.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is neither an address nor a network like 10.0.0.0/8")]
pub struct BadNetwork(String);

impl FromStr for Network {
    type Err = BadNetwork;

    fn from_str(text: &str) -> Result<Self, BadNetwork> {
        let bad = || BadNetwork(text.to_owned());
        let (address, bits) = text.split_once('/').map_or((text, None), |(address, bits)| (address, Some(bits)));
        let address: IpAddr = address.parse().map_err(|_| bad())?;
        let most = if address.is_ipv4() { 32 } else { 128 };
        let bits = bits.map_or(Ok(most), str::parse::<u32>).ok().filter(|bits| *bits <= most).ok_or_else(bad)?;
        Ok(Self { first: as_v6(address), bits: bits + 128 - most })
    }
}

impl Network {
    fn has(&self, address: IpAddr) -> bool {
        (self.first ^ as_v6(address)).checked_shr(128 - self.bits).unwrap_or(0) == 0
    }
}

fn as_v6(address: IpAddr) -> u128 {
    match address {
        IpAddr::V4(v4) => v4.to_ipv6_mapped().to_bits(),
        IpAddr::V6(v6) => v6.to_bits(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ip(text: &str) -> IpAddr {
        text.parse().unwrap()
    }

    fn proxies(networks: &[&str], named_by: NamedBy) -> Proxies {
        Proxies { networks: networks.iter().map(|text| text.parse().unwrap()).collect(), named_by, are_required: true }
    }

    #[test]
    fn only_required_proxies_and_loopback_may_send_plain_text() {
        let required = proxies(&["10.0.0.2"], NamedBy::ForwardedFor);
        for (from, expected) in [("10.0.0.2", true), ("::ffff:127.0.0.1", true), ("::1", true), ("10.0.0.3", false)] {
            assert_eq!(required.allow_plain_text(ip(from)), expected, "{from}");
        }
        assert!(Proxies { are_required: false, ..required }.allow_plain_text(ip("10.0.0.3")));
    }

    #[test]
    fn networks_and_what_is_none() {
        for (network, inside, outside) in [
            ("10.0.0.0/8", "10.255.0.1", "11.0.0.1"),
            ("192.0.2.7", "::ffff:192.0.2.7", "192.0.2.6"),
            ("2001:db8::/33", "2001:db8:7fff::1", "2001:db8:8000::1"),
            ("0.0.0.0/0", "203.0.113.9", "2001:db8::1"),
        ] {
            let network: Network = network.parse().unwrap();
            assert!(network.has(ip(inside)) && !network.has(ip(outside)), "{network:?}");
        }
        assert!("::/0".parse::<Network>().unwrap().has(ip("203.0.113.9")));
        for text in ["", "proxy", "10.0.0.0/33", "10.0.0.0/-1", "10.0.0/8", "::1/129", "1.2.3.4/"] {
            assert_eq!(text.parse::<Network>(), Err(BadNetwork(text.into())));
        }
    }

    #[test]
    fn the_last_address_that_is_no_proxy_is_the_client() {
        let proxies = proxies(&["10.0.0.0/8"], NamedBy::ForwardedFor);
        let client = |from: &str, lines: &[&str]| {
            let mut fields = HeaderMap::new();
            for line in lines {
                fields.append(FORWARDED_FOR, line.parse().unwrap());
            }
            proxies.read_fields(ip(from), &fields)
        };
        let one = Some(ip("203.0.113.9"));
        assert_eq!(client("10.0.0.1", &["203.0.113.9"]), one);
        assert_eq!(
            client("10.0.0.1", &["198.51.100.1, 203.0.113.9:4711, 10.0.0.2"]),
            one,
            "what a client invents stands first"
        );
        assert_eq!(client("10.0.0.1", &["198.51.100.1", "203.0.113.9"]), one, "on two lines");
        assert_eq!(client("10.0.0.1", &["[2001:db8::1]:80"]), Some(ip("2001:db8::1")));
        assert_eq!(
            client("10.0.0.1", &["203.0.113.9, unknown"]),
            None,
            "before what cannot be read, anything may stand"
        );
        assert_eq!(client("10.0.0.1", &[]), None);
        assert_eq!(client("203.0.113.1", &["203.0.113.9"]), None, "only a proxy may forward an address");
    }

    #[test]
    fn bytes_that_a_client_invents_do_not_hide_its_address() {
        let proxies = proxies(&["10.0.0.0/8"], NamedBy::ForwardedFor);
        for lines in [
            &[&b"\xc3\xa9, 203.0.113.9"[..]][..],
            &[b"\xff,203.0.113.9, 10.0.0.2"],
            &[b"198.51.100.1", b"\xff, 203.0.113.9"],
        ] {
            let mut fields = HeaderMap::new();
            for line in lines {
                fields.append(FORWARDED_FOR, (*line).try_into().unwrap());
            }
            assert_eq!(proxies.read_fields(ip("10.0.0.1"), &fields), Some(ip("203.0.113.9")), "{fields:?}");
        }
    }
}
