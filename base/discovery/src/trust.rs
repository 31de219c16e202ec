//! The certificate authorities for HTTPS requests that leave the cluster.

use marchland_proto::net::crypto_provider;
use ureq::tls::{Certificate, TlsConfig};

/// Trusts the system's store, or `SSL_CERT_FILE` and `SSL_CERT_DIR` if either is set. Mozilla's list is always trusted,
/// because a minimal container has no store.
#[must_use]
pub fn https_trust() -> TlsConfig {
    https_trust_with(&[])
}

pub(crate) fn https_trust_with(authorities: &[Certificate<'static>]) -> TlsConfig {
    let system = rustls_native_certs::load_native_certs();
    system.errors.iter().for_each(|error| tracing::warn!(%error, "cannot load trusted certificates"));
    let built_in = webpki_root_certs::TLS_SERVER_ROOT_CERTS.iter().map(|der| Certificate::from_der(der));
    let all = system.certs.iter().map(|der| Certificate::from_der(der).to_owned()).chain(built_in);
    TlsConfig::builder()
        .unversioned_rustls_crypto_provider(crypto_provider())
        .root_certs(all.chain(authorities.iter().cloned()).into())
        .build()
}
