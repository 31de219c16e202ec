//! Whom players trust.

use std::path::Path;
use std::sync::Arc;

use anyhow::Context;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName};
use tokio_rustls::TlsConnector;

/// Name in the certificates of a development cluster.
const SERVER_NAME: &str = "marchland.cluster";

/// Checks players' TLS against the certificate of a development cluster.
pub fn player_tls(authority: &Path) -> anyhow::Result<(TlsConnector, ServerName<'static>)> {
    let pem = marchland_types::text::read_unmarked(authority)
        .with_context(|| format!("cannot read {}", authority.display()))?;
    let mut roots = rustls::RootCertStore::empty();
    for certificate in CertificateDer::pem_slice_iter(&pem) {
        roots.add(certificate.context("not a certificate")?)?;
    }
    let config = rustls::ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()))
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots)
        .with_no_client_auth();
    Ok((Arc::new(config).into(), ServerName::try_from(SERVER_NAME)?))
}
