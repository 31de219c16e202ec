//! TLS for players (`wss`), with a certificate that their browsers trust and that can be replaced while they are
//! served.

use std::fmt;
use std::sync::{Arc, PoisonError, RwLock};

use rustls::ServerConfig;
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use tokio_rustls::TlsAcceptor;

use super::pem::private_key_of;
use super::{SecurityError, certificates_of, crypto_provider};

/// What players are shown at a handshake. Cheap to clone; clones share the certificate.
#[derive(Clone)]
pub struct PlayersTls {
    acceptor: TlsAcceptor,
    shown: Arc<Shown>,
}

/// The certificate that the next handshake uses.
struct Shown(RwLock<Arc<CertifiedKey>>);

impl fmt::Debug for Shown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Shown(…)")
    }
}

impl ResolvesServerCert for Shown {
    fn resolve(&self, _hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(self.0.read().unwrap_or_else(PoisonError::into_inner).clone())
    }
}

impl PlayersTls {
    /// With a certificate chain and its key, in PEM.
    pub fn from_pem(certificate: &[u8], key: &[u8]) -> Result<Self, SecurityError> {
        let shown = Arc::new(Shown(RwLock::new(certified(certificate, key)?)));
        let config = ServerConfig::builder_with_provider(crypto_provider())
            .with_safe_default_protocol_versions()
            .map_err(|e| SecurityError::Certificate(e.to_string()))?
            .with_no_client_auth()
            .with_cert_resolver(shown.clone());
        Ok(Self { acceptor: Arc::new(config).into(), shown })
    }

    /// Shows players another certificate from the next handshake on. Those who are connected stay.
    pub fn replace(&self, certificate: &[u8], key: &[u8]) -> Result<(), SecurityError> {
        let new = certified(certificate, key)?;
        *self.shown.0.write().unwrap_or_else(PoisonError::into_inner) = new;
        Ok(())
    }

    /// For the sockets of players.
    #[must_use]
    pub fn acceptor(&self) -> TlsAcceptor {
        self.acceptor.clone()
    }
}

/// A new P-256 key, in PEM.
pub fn make_key() -> Result<String, SecurityError> {
    super::authority::generate_key().map(|key| key.serialize_pem())
}

fn certified(certificate: &[u8], key: &[u8]) -> Result<Arc<CertifiedKey>, SecurityError> {
    let bad = |e: &dyn fmt::Display| SecurityError::Certificate(e.to_string());
    let chain = certificates_of(certificate).map_err(|e| bad(&e))?;
    let key = private_key_of(key).map_err(|e| SecurityError::Certificate(format!("key: {e}")))?;
    if chain.is_empty() {
        return Err(SecurityError::Certificate("no certificate in the file".into()));
    }
    // Fails as well when the key is another certificate's.
    let certified = CertifiedKey::from_der(chain, key, &crypto_provider()).map_err(|e| bad(&e))?;
    Ok(Arc::new(certified))
}
