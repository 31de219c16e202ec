//! HAProxy's PROXY protocol, versions 1 and 2: a header in which a load balancer names its client.

use std::io::{self, Cursor};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use tokio::io::{AsyncRead, AsyncReadExt};

/// First bytes of the PROXY protocol's version 2.
const SIGNATURE: [u8; 12] = *b"\r\n\r\n\0\r\nQUIT\n";
/// Longest line of its version 1.
const LINE_MAX_BYTES: usize = 107;

/// Skips the header if the stream begins with one. Returns whether it did, and the rest of the stream.
pub async fn skip_proxy_protocol<S: AsyncRead + Unpin>(mut stream: S) -> io::Result<(bool, impl AsyncRead + Unpin)> {
    let starts = [&SIGNATURE[..], b"PROXY "];
    let mut first = Vec::new();
    while starts.iter().any(|start| start.len() > first.len() && start.starts_with(&first)) {
        first.push(stream.read_u8().await?);
    }
    let has_header = starts.contains(&&first[..]);
    let mut stream = Cursor::new(first).chain(stream);
    if has_header {
        read_proxy_protocol(&mut stream).await?;
    }
    Ok((has_header, stream))
}

/// Reads the header of the PROXY protocol (`proxy-protocol.txt` of HAProxy). `None`: the proxy speaks for itself, as
/// when it asks whether the edge is there.
pub async fn read_proxy_protocol<S: AsyncRead + Unpin>(stream: &mut S) -> io::Result<Option<IpAddr>> {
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
