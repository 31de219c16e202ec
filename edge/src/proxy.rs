//! Finds a client's address when a proxy is in front of the edge.
//!
//! All players behind a proxy share its address, and so would share one per-address limit. The edge trusts a forwarded
//! client address only from a proxy that the configuration names.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::str::FromStr;

use tokio::io::{AsyncRead, AsyncReadExt};
use tokio_tungstenite::tungstenite::http::{HeaderMap, HeaderName};

const FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");
/// First bytes of the PROXY protocol's version 2.
const SIGNATURE: [u8; 12] = *b"\r\n\r\n\0\r\nQUIT\n";
/// Longest line of its version 1.
const LINE_MAX_BYTES: usize = 107;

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
}

impl Proxies {
    pub(crate) fn has(&self, address: IpAddr) -> bool {
        self.networks.iter().any(|network| network.has(address))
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

    /// Whom the handshake of a proxy is for: the last one in its list that is no proxy. What stands before may be invented.
    pub(crate) fn read_fields(&self, from: IpAddr, fields: &HeaderMap) -> Option<IpAddr> {
        if self.named_by != NamedBy::ForwardedFor || !self.has(from) {
            return None;
        }
        let lines: Vec<_> = fields.get_all(FORWARDED_FOR).iter().filter_map(|line| line.to_str().ok()).collect();
        let addresses = lines.iter().flat_map(|line| line.split(',')).rev().map(|text| address_of(text.trim()));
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

/// Reads the header of the PROXY protocol (`proxy-protocol.txt` of HAProxy). `None`: the proxy speaks for itself, as when
/// it asks whether the edge is there.
async fn read_proxy_protocol<S: AsyncRead + Unpin>(stream: &mut S) -> io::Result<Option<IpAddr>> {
    let mut first = [0; SIGNATURE.len()];
    stream.read_exact(&mut first).await?;
    if first == SIGNATURE {
        return read_version_2(stream).await;
    }
    let mut line = first.to_vec();
    while !line.ends_with(b"\r\n") {
        if line.len() >= LINE_MAX_BYTES || !line.starts_with(b"PROXY ") {
            return Err(bad("the proxy did not send a PROXY protocol header"));
        }
        line.push(stream.read_u8().await?);
    }
    let line = str::from_utf8(&line).map_err(|_| bad("the proxy's first line is not valid text"))?;
    let words: Vec<_> = line.trim_end().split(' ').collect();
    match words[..] {
        ["PROXY", "UNKNOWN", ..] => Ok(None),
        ["PROXY", "TCP4" | "TCP6", client, _, _, _] => {
            client.parse().map(Some).map_err(|_| bad("the proxy sent no valid client address"))
        }
        _ => Err(bad("the proxy's first line is not a valid PROXY protocol header")),
    }
}

async fn read_version_2<S: AsyncRead + Unpin>(stream: &mut S) -> io::Result<Option<IpAddr>> {
    let [command, family, length @ ..] = stream.read_u32().await?.to_be_bytes();
    let mut rest = vec![0; u16::from_be_bytes(length).into()];
    stream.read_exact(&mut rest).await?;
    match (command, family >> 4) {
        (0x20, _) => Ok(None),
        (0x21, 1) if rest.len() >= 12 => Ok(rest.first_chunk::<4>().map(|octets| Ipv4Addr::from(*octets).into())),
        (0x21, 2) if rest.len() >= 36 => Ok(rest.first_chunk::<16>().map(|octets| Ipv6Addr::from(*octets).into())),
        // A socket of the proxy's own machine has no address.
        (0x21, 0 | 3) => Ok(None),
        _ => Err(bad("the proxy's header is not a valid PROXY protocol header")),
    }
}

fn bad(reason: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, reason)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ip(text: &str) -> IpAddr {
        text.parse().unwrap()
    }

    fn proxies(networks: &[&str], named_by: NamedBy) -> Proxies {
        Proxies { networks: networks.iter().map(|text| text.parse().unwrap()).collect(), named_by }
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
        assert_eq!(client("203.0.113.1", &["203.0.113.9"]), None, "whoever is no proxy speaks for itself");
    }

    async fn told(mut bytes: &[u8]) -> Result<(Option<IpAddr>, Vec<u8>), io::ErrorKind> {
        let told = read_proxy_protocol(&mut bytes).await.map_err(|error| error.kind())?;
        Ok((told, bytes.to_vec()))
    }

    #[tokio::test]
    async fn both_versions_of_the_proxy_protocol() {
        let rest = b"GET / HTTP/1.1".to_vec();
        let v2 = |command: u8, family: u8, addresses: &[u8]| {
            let length = (addresses.len() as u16).to_be_bytes();
            [&SIGNATURE[..], &[command, family], &length, addresses, &rest].concat()
        };
        let v4 = [&[203, 0, 113, 9][..], &[10, 0, 0, 1, 1, 2, 3, 4], &[0; 7]].concat();
        let v6 = [&Ipv6Addr::LOCALHOST.octets()[..], &[0; 20]].concat();
        for (header, client) in [
            (b"PROXY TCP4 203.0.113.9 10.0.0.1 40000 443\r\nGET / HTTP/1.1".to_vec(), Some(ip("203.0.113.9"))),
            (b"PROXY TCP6 ::1 ::1 40000 443\r\nGET / HTTP/1.1".to_vec(), Some(ip("::1"))),
            (b"PROXY UNKNOWN\r\nGET / HTTP/1.1".to_vec(), None),
            (v2(0x21, 0x11, &v4), Some(ip("203.0.113.9"))),
            (v2(0x21, 0x21, &v6), Some(ip("::1"))),
            (v2(0x20, 0, &[]), None),
        ] {
            assert_eq!(told(&header).await, Ok((client, rest.clone())));
        }
        for bad in [&b"GET / HTTP/1.1\r\n\r\n"[..], &[0x16; 40], &v2(0x21, 0x11, &[1, 2, 3]), &v2(0x31, 0x11, &v4)] {
            assert_eq!(told(bad).await, Err(io::ErrorKind::InvalidData));
        }
        assert_eq!(told(&[b"PROXY "[..].to_vec(), vec![b'x'; 200]].concat()).await, Err(io::ErrorKind::InvalidData));
        assert_eq!(told(b"PROXY TCP4 203.").await, Err(io::ErrorKind::UnexpectedEof));
    }
}
