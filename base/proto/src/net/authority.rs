//! A certificate authority for clusters that have none yet, and the certificates that it signs.

use std::time::Duration;

use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose,
    SanType,
};
use time::OffsetDateTime;
use x509_parser::parse_x509_certificate;

use super::pem::{certificates_of, private_key_of};
use super::security::SERVER_NAME;
use super::{PeerCertificate, PeerIdentity, SecurityError};

/// Precedes the name of the cluster in the subject of an authority.
const SUBJECT: &str = "Marchland development authority of ";

/// A P-256 key. The library's default is P-384, whose handshakes are slower, and which an ACME account cannot use.
pub(super) fn generate_key() -> Result<KeyPair, SecurityError> {
    KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).map_err(made)
}

/// An authority that signs certificates of one cluster, in PEM.
#[derive(Clone, Debug)]
pub struct Authority {
    /// Its certificate, which every node trusts.
    pub certificate_pem: String,
    /// Its key, which only `marchland certs` needs.
    pub key_pem: String,
}

impl Authority {
    /// The cluster for which [`make_authority`] made it.
    #[must_use]
    pub fn cluster(&self) -> Option<String> {
        certificates_of(self.certificate_pem.as_bytes()).ok()?.iter().find_map(|certificate| {
            let (_, parsed) = parse_x509_certificate(certificate).ok()?;
            Some(parsed.subject().iter_common_name().next()?.as_str().ok()?.strip_prefix(SUBJECT)?.to_owned())
        })
    }

    fn key(&self) -> Result<KeyPair, SecurityError> {
        // The library's error may quote the key.
        KeyPair::from_pem(&self.key_pem).map_err(|_| {
            SecurityError::Certificate(match private_key_of(self.key_pem.as_bytes()) {
                Err(cause) => format!("the authority's key: {cause}"),
                Ok(_) => "the authority's key is not a supported key in PKCS #8 format".into(),
            })
        })
    }
}

/// Makes a new authority for development clusters.
pub fn make_authority(cluster: &str) -> Result<Authority, SecurityError> {
    let key = generate_key()?;
    let certificate = authority_params(cluster)?.self_signed(&key).map_err(made)?;
    Ok(Authority { certificate_pem: certificate.pem(), key_pem: key.serialize_pem() })
}

fn made(error: rcgen::Error) -> SecurityError {
    SecurityError::Certificate(error.to_string())
}

pub(super) fn authority_params(cluster: &str) -> Result<CertificateParams, SecurityError> {
    let mut params = CertificateParams::new(Vec::new()).map_err(made)?;
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    params.distinguished_name.push(DnType::CommonName, format!("{SUBJECT}{cluster}"));
    Ok(params)
}

/// From when to when a certificate holds, each since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Lifetime {
    /// Its first moment.
    pub not_before: Duration,
    /// Its last one.
    pub not_after: Duration,
}

/// Signs a certificate for `identity` that does not end; returns certificate and key in PEM. The cluster is the
/// identity's.
pub fn make_node_certificate(
    authority: &Authority,
    identity: &PeerIdentity,
) -> Result<(String, String), SecurityError> {
    make_node_certificate_for(authority, identity, None)
}

/// The same for one that ends, if a lifetime is given.
pub fn make_node_certificate_for(
    authority: &Authority,
    identity: &PeerIdentity,
    lifetime: Option<Lifetime>,
) -> Result<(String, String), SecurityError> {
    make_certificate(authority, identity, &format!("node {}", identity.node), lifetime, generate_key()?)
}

/// The same for an operator, whose name the audit notes.
pub fn make_operator_certificate(
    authority: &Authority,
    identity: &PeerIdentity,
    name: &str,
    lifetime: Option<Lifetime>,
) -> Result<(String, String), SecurityError> {
    if !super::is_operator_name(name) {
        let reason = format!("{name:?} is not a valid name: use 1 to 64 letters, digits or any of . _ @ -");
        return Err(SecurityError::Certificate(reason));
    }
    make_certificate(authority, identity, name, lifetime, generate_key()?)
}

/// Signs a certificate again, with the same identity and key, so that only one file changes.
pub fn renew_certificate(
    authority: &Authority,
    (certificate_pem, key_pem): (&str, &str),
    lifetime: Lifetime,
) -> Result<String, SecurityError> {
    let PeerCertificate { identity, name, .. } = PeerCertificate::from_pem(certificate_pem.as_bytes())?;
    // The library's error may quote the key.
    let key = KeyPair::from_pem(key_pem).map_err(|_| SecurityError::Certificate("its key cannot be read".into()))?;
    let name = name.unwrap_or_else(|| format!("node {}", identity.node));
    make_certificate(authority, &identity, &name, Some(lifetime), key).map(|(certificate, _)| certificate)
}

fn make_certificate(
    authority: &Authority,
    identity: &PeerIdentity,
    common_name: &str,
    lifetime: Option<Lifetime>,
    key: KeyPair,
) -> Result<(String, String), SecurityError> {
    let issuer_key = authority.key()?;
    let issuer = Issuer::new(authority_params(&identity.cluster)?, issuer_key);
    let mut params = CertificateParams::new(vec![SERVER_NAME.to_owned()]).map_err(made)?;
    let uri = identity.to_string().try_into().map_err(made)?;
    params.subject_alt_names.push(SanType::URI(uri));
    params.distinguished_name.push(DnType::CommonName, common_name);
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    if let Some(lifetime) = lifetime {
        (params.not_before, params.not_after) = (moment(lifetime.not_before)?, moment(lifetime.not_after)?);
    }
    let certificate = params.signed_by(&key, &issuer).map_err(made)?;
    Ok((certificate.pem(), key.serialize_pem()))
}

/// Signs a certificate for a server that players reach under `names`, which may be addresses; returns certificate and
/// key in PEM. It proves nothing within the cluster.
pub fn make_server_certificate(
    authority: &Authority,
    cluster: &str,
    names: &[&str],
) -> Result<(String, String), SecurityError> {
    let issuer = Issuer::new(authority_params(cluster)?, authority.key()?);
    let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
    let mut params = CertificateParams::new(names).map_err(made)?;
    params.distinguished_name.push(DnType::CommonName, format!("players of {cluster}"));
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    let key = generate_key()?;
    let certificate = params.signed_by(&key, &issuer).map_err(made)?;
    Ok((certificate.pem(), key.serialize_pem()))
}

fn moment(since_1970: Duration) -> Result<OffsetDateTime, SecurityError> {
    let seconds = i64::try_from(since_1970.as_secs()).ok();
    let moment = seconds.and_then(|seconds| OffsetDateTime::from_unix_timestamp(seconds).ok());
    moment.ok_or_else(|| {
        SecurityError::Certificate(format!("{} s after 1970 is out of range for a date", since_1970.as_secs()))
    })
}
