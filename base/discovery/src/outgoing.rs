//! The HTTP client for backups, webhooks, traces and the site's keys.
//!
//! It chooses the proxy itself. ureq would use `HTTPS_PROXY` for plain HTTP too, and its `NO_PROXY` knows neither
//! subdomains nor networks, so requests to internal hosts would go astray.

use std::net::IpAddr;
use std::time::Duration;

use ipnet::IpNet;
use marchland_proto::net::LOOKUP_TIMEOUT;
use ureq::http::Uri;
use ureq::tls::Certificate;
use ureq::{Agent, Proxy, ProxyProtocol};

/// Longest time for each step of a request after the name lookup.
const STEP_WITHIN: Duration = Duration::from_secs(5);

/// A client for requests to one URL.
pub fn agent(url: &str) -> Agent {
    agent_trusting(url, &[])
}

/// Like [`agent`], but also trusts these certificate authorities.
pub fn agent_trusting(url: &str, authorities: &[Certificate<'static>]) -> Agent {
    let proxy = url.parse().ok().and_then(|url| proxy_for(&url, |name| std::env::var(name).ok()));
    build(proxy, authorities)
}

/// A client that never uses a proxy. Through one, a metadata service would return the proxy's own credentials.
pub fn direct_agent(authorities: &[Certificate<'static>]) -> Agent {
    build(None, authorities)
}

fn build(proxy: Option<Proxy>, authorities: &[Certificate<'static>]) -> Agent {
    let within = Some(STEP_WITHIN);
    Agent::config_builder()
        .proxy(proxy)
        .tls_config(crate::trust::https_trust_with(authorities))
        .http_status_as_error(false)
        // Only the configuration says where a request goes.
        .max_redirects(0)
        .max_redirects_will_error(false)
        .timeout_resolve(Some(LOOKUP_TIMEOUT))
        .timeout_connect(within)
        .timeout_send_request(within)
        .timeout_send_body(within)
        .timeout_recv_response(within)
        .timeout_recv_body(within)
        .build()
        .into()
}

fn proxy_for(url: &Uri, environment: impl Fn(&str) -> Option<String>) -> Option<Proxy> {
    let variable =
        |name: &str| [name, &name.to_uppercase()].into_iter().filter_map(&environment).find(|value| !value.is_empty());
    let (scheme, host) = (url.scheme_str()?, url.host()?.trim_matches(['[', ']']).to_lowercase());
    let address = host.parse::<IpAddr>().ok();
    let is_exempt = |entry: &str| {
        let entry = url.port().and_then(|port| entry.strip_suffix(&format!(":{port}"))).unwrap_or(entry);
        entry == "*"
            || format!(".{host}").ends_with(&format!(".{}", entry.trim_matches(['*', '.', '[', ']'])))
            || entry.parse::<IpNet>().ok().zip(address).is_some_and(|(network, address)| network.contains(&address))
    };
    // The site's keys may come by plain HTTP from this machine only because no other can change them on the way.
    let is_local = scheme == "http" && address.map_or(host == "localhost", |address| address.is_loopback());
    let exempt = variable("no_proxy").unwrap_or_default().to_lowercase();
    if is_local || exempt.split([',', ' ']).filter(|entry| !entry.is_empty()).any(is_exempt) {
        return None;
    }
    let proxy = Proxy::new(&variable(&format!("{scheme}_proxy")).or_else(|| variable("all_proxy"))?).ok();
    let proxy = proxy.filter(|proxy| matches!(proxy.protocol(), ProxyProtocol::Http | ProxyProtocol::Https));
    if proxy.is_none() {
        tracing::warn!(host, "the environment's proxy is not an http:// or https:// URL; connecting directly");
    }
    proxy
}

#[cfg(test)]
mod tests {
    use std::io::{BufRead, BufReader, Write};
    use std::net::TcpListener;

    use super::*;

    /// Squid tunnels only to port 443 by default.
    #[test]
    #[expect(clippy::disallowed_methods, reason = "a real proxy")]
    fn plain_http_is_forwarded_and_not_tunnelled() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let origin = format!("http://{}", listener.local_addr().unwrap());
        let proxy = std::thread::spawn(move || {
            let mut stream = listener.accept().unwrap().0;
            let lines = BufReader::new(&stream).lines().map_while(Result::ok);
            let head = Vec::from_iter(lines.take_while(|line| !line.is_empty()));
            stream.write_all(b"HTTP/1.1 204 No Content\r\n\r\n").unwrap();
            head
        });
        let reply = build(Proxy::new(&origin).ok(), &[]).get(format!("{origin}/events")).call().unwrap();
        assert_eq!(reply.status(), 204);
        assert_eq!(proxy.join().unwrap()[0], format!("GET {origin}/events HTTP/1.1"));
    }

    #[test]
    fn the_proxy_follows_the_scheme_and_the_exceptions() {
        for (url, variables, expected) in [
            ("https://shop.test", "HTTPS_PROXY=a:1;ALL_PROXY=b:1", Some("a")),
            ("https://shop.test", "https_proxy=;all_proxy=http://user:word@b:1", Some("b")),
            ("http://shop.test", "HTTPS_PROXY=a:1", None),
            ("http://shop.test", "http_proxy=a:1;NO_PROXY=hop.test,", Some("a")),
            ("http://in.Shop.test:81", "http_proxy=a:1;NO_PROXY=other, shop.test:81", None),
            ("http://10.1.2.3", "http_proxy=a:1;no_proxy=10.0.0.0/8", None),
            ("https://shop.test", "HTTPS_PROXY=a:1;NO_PROXY=*", None),
            ("http://[::1]:3000", "http_proxy=a:1", None),
            ("https://shop.test", "ALL_PROXY=socks5://a:1", None),
        ] {
            let get = |name: &str| {
                variables.split(';').find_map(|pair| Some(pair.strip_prefix(name)?.strip_prefix('=')?.to_owned()))
            };
            assert_eq!(proxy_for(&url.parse().unwrap(), get).as_ref().map(Proxy::host), expected, "{url} {variables}");
        }
    }
}
