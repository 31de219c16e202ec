//! Decides which peers a process trusts, at the handshake and while a connection is open.
//!
//! The authorities and the deny list can be replaced at run time. Every open connection is then checked again, and
//! closed if it would no longer be accepted.

use std::sync::Arc;

use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, RootCertStore, SignatureScheme};
use webpki::{EndEntityCert, KeyUsage};
use x509_parser::parse_x509_certificate;

use super::{Denied, PeerCertificate, SecurityError, certificates_of};

/// The cryptography of every TLS connection.
#[must_use]
#[allow(deprecated, reason = "ring lacks post-quantum key exchange, but aws-lc-rs would be a second large C library")]
pub fn crypto_provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

/// Authorities whose certificates are believed, but for those on the list.
#[derive(Debug)]
pub(super) struct Trust {
    roots: Arc<RootCertStore>,
    denied: Denied,
}

/// A peer whose handshake was good.
pub(super) struct Known {
    pub(super) certificate: PeerCertificate,
    chain: Vec<CertificateDer<'static>>,
    usage: KeyUsage,
}

impl Trust {
    /// Any number of authorities, in PEM.
    pub(super) fn new(authorities: &[u8], denied: Denied) -> Result<Self, SecurityError> {
        let bad = |e: &dyn std::fmt::Display| SecurityError::Certificate(format!("authority: {e}"));
        let mut roots = RootCertStore::empty();
        for certificate in certificates_of(authorities).map_err(|e| bad(&e))? {
            roots.add(certificate).map_err(|e| bad(&e))?;
        }
        Ok(Self { roots: Arc::new(roots), denied })
    }

    pub(super) fn roots(&self) -> Arc<RootCertStore> {
        self.roots.clone()
    }

    /// Verifies callers.
    pub(super) fn verifier(self: &Arc<Self>) -> Result<Arc<dyn ClientCertVerifier>, SecurityError> {
        let provider = crypto_provider();
        let signed = WebPkiClientVerifier::builder_with_provider(self.roots(), provider).build();
        let signed = signed.map_err(|e| SecurityError::Certificate(format!("authority: {e}")))?;
        Ok(Arc::new(CallersVerifier { signed, trust: self.clone() }))
    }

    /// The certificate that a peer proved to have, by a chain that an authority signed.
    pub(super) fn admit(&self, chain: Option<&[CertificateDer<'_>]>, usage: KeyUsage) -> Result<Known, SecurityError> {
        let chain = chain.unwrap_or_default();
        let first = chain.first().ok_or_else(|| SecurityError::Handshake("peer presented no certificate".into()))?;
        let certificate = self.not_denied(PeerCertificate::read(first)?)?;
        Ok(Known { certificate, chain: chain.iter().map(|c| c.clone().into_owned()).collect(), usage })
    }

    /// Whether a peer that was admitted before would be admitted again. That its certificate has ended meanwhile is no
    /// matter: it was good when the connection was made.
    pub(super) fn readmit(&self, known: &Known) -> Result<(), SecurityError> {
        let certificate = self.not_denied(known.certificate.clone())?;
        let begins = |certificate: &CertificateDer<'_>| {
            parse_x509_certificate(certificate)
                .ok()
                .and_then(|(_, c)| u64::try_from(c.validity().not_before.timestamp()).ok())
        };
        // A moment at which the whole chain was valid.
        let then = known.chain.iter().filter_map(begins).max().unwrap_or(0);
        let then = UnixTime::since_unix_epoch(std::time::Duration::from_secs(then));
        let algorithms = crypto_provider().signature_verification_algorithms.all;
        let judged = EndEntityCert::try_from(&known.chain[0]).and_then(|first| {
            first
                .verify_for_usage(algorithms, &self.roots.roots, &known.chain[1..], then, known.usage, None, None)
                .map(drop)
        });
        judged.map_err(|_| SecurityError::Distrusted(certificate.identity.to_string()))
    }

    fn not_denied(&self, certificate: PeerCertificate) -> Result<PeerCertificate, SecurityError> {
        if self.denied.has(&certificate) {
            let (identity, serial) = (certificate.identity.to_string(), certificate.serial);
            return Err(SecurityError::Denied { identity, serial });
        }
        Ok(certificate)
    }
}

/// rustls' own judge of callers, who are also told when they are denied: an operator finds it in the log of the node
/// that was refused.
#[derive(Debug)]
struct CallersVerifier {
    signed: Arc<dyn ClientCertVerifier>,
    trust: Arc<Trust>,
}

impl ClientCertVerifier for CallersVerifier {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.signed.root_hint_subjects()
    }

    fn verify_client_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, rustls::Error> {
        let verified = self.signed.verify_client_cert(certificate, intermediates, now)?;
        // One without an identity is refused after the handshake, with that reason.
        match PeerCertificate::read(certificate) {
            Ok(certificate) if self.trust.denied.has(&certificate) => Err(CertificateError::Revoked.into()),
            _ => Ok(verified),
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.signed.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.signed.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.signed.supported_verify_schemes()
    }
}
