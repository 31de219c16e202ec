//! Reads certificates and private keys in PEM.
//!
//! The parser's errors quote the line at fault, which can be a whole private key. They never leave this file.

use rustls::pki_types::pem::{Error, PemObject};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::server::ParsedCertificate;

/// Why a text is not usable as PEM. Contains nothing of the text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BadPem {
    /// The text went through `echo $KEY`, an environment file or JSON.
    #[error("its line breaks were replaced by spaces or \\n: save it with its original line breaks")]
    OneLine,
    /// Protected by a passphrase.
    #[error("it is encrypted: remove the passphrase with `openssl pkey`")]
    Encrypted,
    /// Truncated or altered.
    #[error("a BEGIN or END line is missing or damaged, or the text between them is not base64")]
    Damaged,
    /// No section of the expected kind.
    #[error("none was found in PEM format")]
    Missing,
    /// Valid PEM, but not a key that can sign.
    #[error("its type is not supported: use ECDSA P-256 or P-384, Ed25519, or RSA with 2048 to 4096 bits")]
    Unsupported,
}

/// Every certificate of a text, in order. There may be none.
pub fn certificates_of(pem: &[u8]) -> Result<Vec<CertificateDer<'static>>, BadPem> {
    CertificateDer::pem_slice_iter(pem).collect::<Result<_, _>>().map_err(|error| cause(pem, &error))
}

/// Whether the first certificate of a PEM chain is valid for a host name or an address, as a URL has it.
#[must_use]
pub fn is_valid_for(pem: &[u8], host: &str) -> bool {
    let Ok(first) = first_certificate_of(pem) else { return false };
    let Ok(certificate) = ParsedCertificate::try_from(&first) else { return false };
    let Ok(name) = ServerName::try_from(host.trim_matches(['[', ']'])) else { return false };
    rustls::client::verify_server_name(&certificate, &name).is_ok()
}

/// The first certificate of a text.
pub(super) fn first_certificate_of(pem: &[u8]) -> Result<CertificateDer<'static>, BadPem> {
    CertificateDer::from_pem_slice(pem).map_err(|error| cause(pem, &error))
}

/// The first private key of a text.
pub(super) fn private_key_of(pem: &[u8]) -> Result<PrivateKeyDer<'static>, BadPem> {
    let key = PrivateKeyDer::from_pem_slice(pem).map_err(|error| cause(pem, &error))?;
    rustls::crypto::ring::sign::any_supported_type(&key).map(|_| key).map_err(|_| BadPem::Unsupported)
}

fn cause(pem: &[u8], error: &Error) -> BadPem {
    let text = String::from_utf8_lossy(pem);
    if text.split(['\n', '\r']).any(|line| line.contains("-----BEGIN") && line.contains("-----END")) {
        BadPem::OneLine
    } else if text.contains("ENCRYPTED") {
        BadPem::Encrypted
    } else if matches!(error, Error::NoItemsFound) {
        BadPem::Missing
    } else {
        BadPem::Damaged
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Authority, ClusterSecurity, PeerCertificate, PlayersTls};
    use super::super::{make_authority, make_node_certificate, validity_of};
    use super::*;

    #[test]
    fn a_mangled_key_is_refused_by_its_cause_and_never_quoted() {
        let authority = make_authority("dev").unwrap();
        let identity = "marchland://dev/node/1?roles=shard&worlds=1".parse().unwrap();
        let (certificate, key) = make_node_certificate(&authority, &identity).unwrap();
        let secret = &key.lines().nth(2).unwrap()[..16];
        let as_numbers = format!("{:?}", secret.as_bytes());
        for (mangled, cause) in [
            (key.replace('\n', " "), BadPem::OneLine),
            (key.replace('\n', "\\n"), BadPem::OneLine),
            (key.replace('\n', ""), BadPem::OneLine),
            (format!("{key:?}"), BadPem::OneLine),
            (key.replacen('\n', " ", 3), BadPem::Damaged),
            (key[..100].to_owned(), BadPem::Damaged),
            (key.replace("PRIVATE", "ENCRYPTED PRIVATE"), BadPem::Encrypted),
            (key.replace("PRIVATE", "RSA PRIVATE"), BadPem::Unsupported),
        ] {
            let (bad, trusted) = (mangled.as_bytes(), authority.certificate_pem.as_bytes());
            assert_eq!(private_key_of(bad).unwrap_err(), cause, "{mangled}");
            let (certificate, key) = (certificate.as_bytes(), key.as_bytes());
            let signer = Authority { key_pem: mangled.clone(), ..authority.clone() };
            let errors = [
                ClusterSecurity::from_pem(trusted, certificate, bad).err(),
                ClusterSecurity::from_pem(trusted, bad, key).err(),
                ClusterSecurity::from_pem(bad, certificate, key).err(),
                PlayersTls::from_pem(certificate, bad).err(),
                PlayersTls::from_pem(bad, key).err(),
                PeerCertificate::from_pem(bad).err(),
                validity_of(bad).err(),
                make_node_certificate(&signer, &identity).err(),
            ];
            let said = format!("{errors:?}");
            assert!(!said.contains(secret) && !said.contains(as_numbers.trim_matches(['[', ']'])), "{said}");
        }
    }
}
