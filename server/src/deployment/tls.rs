//! How a deployment protects passwords, tickets and API keys on their way.

use std::path::PathBuf;

use anyhow::{Context, anyhow, bail, ensure};
use clap::Args;
use marchland_admin::command::NewWorldArgs;
use marchland_proto::net::{PlayersTls, certificates_of, is_valid_for, make_key, validity_of};
use marchland_types::text;
use toml::Table;

use super::machines::{Machine, is_loopback};
use super::node_folder::{Template, set};
use super::read;
use crate::certs::now;
use crate::config::AcmeConfig;

const CERTIFICATE: &str = "players.pem";
const KEY: &str = "players.key";
const ACCOUNT_KEY: &str = "acme.key";

/// The alternatives to a certificate from Let's Encrypt.
#[derive(Args, Clone, Debug)]
pub(super) struct TlsArgs {
    /// Get the certificate for --domain from another ACME authority, with this directory.
    #[arg(long, value_name = "URL", requires = "domain")]
    #[arg(conflicts_with_all = ["certificate", "proxy", "kubernetes", "plain_text"])]
    acme_url: Option<String>,
    /// Your own certificate chain for players, in PEM. It must be valid for --domain or --public-url.
    #[arg(long, value_name = "PATH", requires = "certificate_key", conflicts_with = "kubernetes")]
    certificate: Option<PathBuf>,
    /// The key of that certificate.
    #[arg(long, value_name = "PATH", requires = "certificate")]
    #[arg(conflicts_with_all = ["acme_url", "kubernetes", "plain_text"])]
    certificate_key: Option<PathBuf>,
    /// A proxy with these addresses or networks terminates TLS for --public-url.
    #[arg(long, value_name = "NETWORK,…", value_delimiter = ',', requires = "public_url")]
    #[arg(conflicts_with_all = ["domain", "kubernetes"])]
    proxy: Vec<String>,
    /// Accept passwords, tickets and API keys without TLS. Use it only on a network that you trust.
    #[arg(long, conflicts_with_all = ["domain", "certificate", "proxy", "kubernetes"])]
    plain_text: bool,
}

impl TlsArgs {
    pub(super) fn apply(&self, shape: &NewWorldArgs, template: &mut Template) -> anyhow::Result<()> {
        // The chart has its own values for this.
        if shape.kubernetes.is_none() {
            set(&mut template.settings, "plain_text", Some(self.plain_text));
        }
        set(&mut template.settings, "edge.proxies", (!self.proxy.is_empty()).then(|| self.proxy.clone()));
        set(&mut template.settings, "edge.acme.url", self.acme_url.clone());
        let Some((certificate, key)) = self.certificate.as_ref().zip(self.certificate_key.as_ref()) else {
            return Ok(());
        };
        let (chain, secret) = (read(certificate)?, read(key)?);
        PlayersTls::from_pem(chain.as_bytes(), secret.as_bytes())
            .map_err(|error| anyhow!("{} with {}: {error}", certificate.display(), key.display()))?;
        template.files.insert(CERTIFICATE.into(), chain.into());
        template.use_key_for_players(secret);
        Ok(())
    }
}

fn edge(settings: &Table, key: &str) -> bool {
    settings.get("edge").is_some_and(|edge| edge.get(key).is_some())
}

/// Checks what every client checks, except for the issuer: a studio's own clients may trust a private one.
fn check_chain(pem: &[u8], names: &[String]) -> anyhow::Result<()> {
    let text = text::decode(pem)?;
    let pem = text.as_bytes();
    ensure!(!certificates_of(pem)?.is_empty(), "the file has no certificate");
    for name in names {
        ensure!(is_valid_for(pem, name), "it is not valid for {name}");
    }
    let has_expired = validity_of(pem)?.first().is_some_and(|it| u128::from(it.ends_ms) <= now().as_millis());
    ensure!(!has_expired, "it has expired");
    Ok(())
}

impl Template {
    fn use_key_for_players(&mut self, key: String) {
        self.files.insert(KEY.into(), key.into());
        set(&mut self.settings, "edge.tls.certificate", Some(CERTIFICATE));
        set(&mut self.settings, "edge.tls.key", Some(KEY));
    }

    /// The name for which its nodes order a certificate.
    pub(super) fn acme_domain(&self) -> Option<String> {
        Some(self.settings.get("edge")?.get("acme")?.get("domain")?.as_str()?.to_owned())
    }

    /// Has the nodes order a certificate, unless they have their own. Returns the name as certificates have it.
    pub(super) fn use_domain(&mut self, domain: &str) -> anyhow::Result<String> {
        let domain = domain.trim().trim_end_matches('.').to_lowercase();
        AcmeConfig::check_domain(&domain).map_err(|why| anyhow!("--domain {why}"))?;
        if !edge(&self.settings, "tls") {
            self.use_key_for_players(make_key()?);
            // Every world's nodes have the same account, because a machine has only one port 80.
            self.files.insert(ACCOUNT_KEY.into(), make_key()?.into());
            set(&mut self.settings, "edge.acme.account_key", Some(ACCOUNT_KEY));
        }
        if edge(&self.settings, "acme") {
            set(&mut self.settings, "edge.acme.domain", Some(&*domain));
        }
        Ok(domain)
    }

    /// Refuses a machine whose certificate no player could verify.
    fn check_certificate(&self, machine: &Machine, domain: Option<&String>) -> anyhow::Result<()> {
        let mut names = Vec::from_iter(domain.cloned());
        // A proxy may show players a certificate of its own.
        if !edge(&self.settings, "proxies") {
            names.extend(machine.public_host());
        }
        if let Some(domain) = self.acme_domain() {
            if let Some(other) = names.iter().find(|name| **name != domain) {
                bail!("players would refuse the certificate for {domain} at {other}: use that name in --public-url");
            }
        } else if let Some(chain) = self.files.get(CERTIFICATE) {
            check_chain(chain, &names).context("players would refuse your certificate (--certificate, players.pem)")?;
        }
        Ok(())
    }

    /// Gives a machine the addresses that suit these settings, and refuses it if passwords would travel in plain text.
    pub(super) fn protect(&self, machine: Machine, domain: Option<&String>) -> anyhow::Result<Machine> {
        let machine = if edge(&self.settings, "tls") { machine.with_tls(domain)? } else { machine };
        self.check_certificate(&machine, domain)?;
        // A tunnel or a proxy can bring players from anywhere to a node on loopback.
        let is_private = machine.is_loopback() && machine.public_host().is_none_or(|host| is_loopback(&host));
        if self.settings.get("plain_text") != Some(&false.into()) || is_private {
            return Ok(machine);
        }
        let is_secure = machine.member().ws.starts_with("wss://");
        let has_local_proxy = machine.is_loopback() && is_secure;
        if !edge(&self.settings, "tls") && !edge(&self.settings, "proxies") && !has_local_proxy {
            bail!(
                "players would send their passwords in plain text. Give `init` one of these options:\n  \
                 --domain play.example.com    the nodes get a certificate from Let's Encrypt\n  \
                 --certificate FILE           with --certificate-key, for a certificate of your own\n  \
                 --proxy NETWORK              with --public-url, if a proxy terminates TLS\n  \
                 --plain-text                 on a network that you trust\n\
                 An existing deployment needs those settings in its folders: see docs/tls.md"
            );
        }
        ensure!(is_secure, "behind a proxy, --public-url must be its wss:// URL");
        Ok(machine)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use marchland_proto::net::{Lifetime, make_authority, make_node_certificate_for, make_server_certificate};

    use super::*;

    #[test]
    fn a_certificate_must_cover_every_name_and_not_have_expired() {
        let authority = make_authority("live").unwrap();
        let (chain, _) = make_server_certificate(&authority, "live", &["*.example.com", "::1"]).unwrap();
        let check = |name: &str| check_chain(chain.as_bytes(), &["play.example.com".into(), name.into()]);
        check("[::1]").unwrap();
        assert_eq!(check("example.com").unwrap_err().to_string(), "it is not valid for example.com");

        let identity = "marchland://live/node/1?roles=edge&worlds=1".parse().unwrap();
        let past = Lifetime { not_before: Duration::ZERO, not_after: Duration::from_hours(24) };
        let (chain, _) = make_node_certificate_for(&authority, &identity, Some(past)).unwrap();
        assert_eq!(check_chain(chain.as_bytes(), &[]).unwrap_err().to_string(), "it has expired");
    }
}
