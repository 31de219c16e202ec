//! Checks a node's certificates in advance for flaws that peers would reject.
//!
//! The check uses the same library as the handshake, so a certificate that passes here is accepted there. Each flaw
//! names its file and a remedy.

use std::path::{Path, PathBuf};
use std::time::Duration;

use marchland_types::text;
use rustls::pki_types::{CertificateDer, TrustAnchor, UnixTime};
use rustls::sign::CertifiedKey;
use time::OffsetDateTime;
use webpki::{EndEntityCert, KeyUsage, anchor_from_trusted_cert};

use super::certificate::identity_of;
use super::pem::private_key_of;
use super::security::SERVER_NAME;
use super::{BadPem, Denied, PeerCertificate, SecurityError, TlsFiles, certificates_of, crypto_provider};

/// A reason why a certificate or key is of no use.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{path}: {what}")]
pub struct Flaw {
    /// The file that has it.
    pub path: PathBuf,
    /// What it is.
    pub what: Fault,
}

/// What can be wrong with a certificate or key.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Fault {
    /// The file cannot be read.
    #[error("cannot be read: {0}")]
    Unreadable(String),
    /// The file has nothing of the kind in it.
    #[error("has no {0} in PEM format; convert DER files with openssl")]
    Nothing(&'static str),
    /// It is there, but is none.
    #[error("has an unreadable {0}: {1}")]
    Malformed(&'static str, String),
    /// The certificate lacks the DNS name by which nodes call each other.
    #[error(
        "the certificate lacks the DNS name {SERVER_NAME}, which every node certificate needs: reissue it with that \
         subject alternative name"
    )]
    Nameless,
    /// The certificate does not say who its node is.
    #[error(
        "the certificate has no identity: reissue it with a URI such as \
         marchland://live/node/1?roles=shard,edge&worlds=1 as a subject alternative name"
    )]
    Anonymous(String),
    /// Another authority signed it.
    #[error(
        "the authority in {authority} did not sign the certificate: use the authority that did, or have this one sign \
         it"
    )]
    OtherAuthority {
        /// The authority's file.
        authority: PathBuf,
    },
    /// Its time is over.
    #[error("the certificate expired on {0}: issue a new one")]
    Expired(String),
    /// Its time has not come.
    #[error("the certificate is not valid until {0}: check this machine's clock, or issue a new one")]
    NotYetValid(String),
    /// It may not be used as servers or as clients use theirs.
    #[error(
        "the certificate cannot be used as a {0} certificate: reissue it for both serverAuth and clientAuth, or \
         without extended key usage"
    )]
    Usage(&'static str),
    /// The key belongs to another certificate.
    #[error("the key does not match the certificate in {certificate}: use the key that was generated with it")]
    OtherKey {
        /// The certificate's file.
        certificate: PathBuf,
    },
    /// It is on the list of denied certificates.
    #[error("the certificate is denied by {list}: issue a new one")]
    Denied {
        /// The list's file.
        list: PathBuf,
    },
    /// The list of denied certificates has a line that says nothing.
    #[error("cannot be used as a list of denied certificates: {0}")]
    BadList(String),
    /// Anything else that peers refuse.
    #[error("peers will refuse the certificate: {0}")]
    Refused(String),
}

/// What is wrong with a node's certificates at a time, given since 1970. Nothing, if peers take them.
#[must_use]
pub fn flaws_of_node(files: &TlsFiles, at: Duration) -> Vec<Flaw> {
    let mut flaws = Vec::new();
    let authority = sound(certificates(&files.authority), &mut flaws);
    let chain = sound(certificates(&files.certificate), &mut flaws);
    let denied = files.denied.as_ref().and_then(|list| Some((list, sound(denied(list), &mut flaws)?)));
    if let Some(chain) = &chain {
        if let (Some((list, denied)), Ok(own)) = (denied, PeerCertificate::read(&chain[0]))
            && denied.has(&own)
        {
            flaws.push(Flaw { path: files.certificate.clone(), what: Fault::Denied { list: list.clone() } });
        }
        flaws.extend(key_flaw(&files.key, &files.certificate, chain));
        let of_certificate = |what| Flaw { path: files.certificate.clone(), what };
        flaws.extend(name_faults(&chain[0]).into_iter().map(of_certificate));
        if let Some(authority) = &authority {
            match authority.iter().map(anchor_from_trusted_cert).collect::<Result<Vec<_>, _>>() {
                Ok(anchors) => flaws.extend(trust_fault(chain, &anchors, &files.authority, at).map(of_certificate)),
                Err(error) => {
                    let what = Fault::Malformed("certificate", error.to_string());
                    flaws.push(Flaw { path: files.authority.clone(), what });
                }
            }
        }
    }
    flaws
}

/// What is wrong with a certificate for players. Who signed it is for their browsers to judge.
#[must_use]
pub fn flaws_for_players(certificate: &Path, key: &Path, at: Duration) -> Vec<Flaw> {
    let mut flaws = Vec::new();
    if let Some(chain) = sound(certificates(certificate), &mut flaws) {
        flaws.extend(key_flaw(key, certificate, &chain));
        let fault = match judge(&chain, &[], KeyUsage::server_auth(), at) {
            // Time and usage are looked at before the authority is looked for.
            Ok(()) | Err(webpki::Error::UnknownIssuer) => None,
            Err(error) => Some(fault_of(error, "server", Path::new(""))),
        };
        flaws.extend(fault.map(|what| Flaw { path: certificate.to_owned(), what }));
    }
    flaws
}

fn sound<T>(found: Result<T, Flaw>, flaws: &mut Vec<Flaw>) -> Option<T> {
    found.map_err(|flaw| flaws.push(flaw)).ok()
}

fn denied(list: &Path) -> Result<Denied, Flaw> {
    Denied::load(list).map_err(|error| {
        let what = match error {
            SecurityError::File { error, .. } => Fault::BadList(error),
            other => Fault::BadList(other.to_string()),
        };
        Flaw { path: list.to_owned(), what }
    })
}

/// At least one.
fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, Flaw> {
    let flaw = |what| Flaw { path: path.to_owned(), what };
    let pem = text::read_unmarked(path).map_err(|error| flaw(Fault::Unreadable(error.to_string())))?;
    match certificates_of(&pem) {
        Ok(found) if found.is_empty() => Err(flaw(Fault::Nothing("certificate"))),
        Ok(found) => Ok(found),
        Err(error) => Err(flaw(Fault::Malformed("certificate", error.to_string()))),
    }
}

fn key_flaw(path: &Path, certificate: &Path, chain: &[CertificateDer<'static>]) -> Option<Flaw> {
    let flaw = |what| Some(Flaw { path: path.to_owned(), what });
    let pem = match text::read_unmarked(path) {
        Ok(pem) => pem,
        Err(error) => return flaw(Fault::Unreadable(error.to_string())),
    };
    let key = match private_key_of(&pem) {
        Ok(key) => key,
        Err(BadPem::Missing) => return flaw(Fault::Nothing("private key")),
        Err(error) => return flaw(Fault::Malformed("private key", error.to_string())),
    };
    match CertifiedKey::from_der(chain.to_vec(), key, &crypto_provider()) {
        Ok(_) => None,
        Err(rustls::Error::InconsistentKeys(_)) => flaw(Fault::OtherKey { certificate: certificate.to_owned() }),
        // A certificate that does not read is told by its own flaw.
        Err(rustls::Error::InvalidCertificate(_)) => None,
        Err(error) => flaw(Fault::Malformed("private key", error.to_string())),
    }
}

fn name_faults(certificate: &CertificateDer<'_>) -> Vec<Fault> {
    let parsed = match EndEntityCert::try_from(certificate) {
        Ok(parsed) => parsed,
        Err(error) => return vec![Fault::Malformed("certificate", error.to_string())],
    };
    let mut faults = Vec::new();
    let name = rustls::pki_types::ServerName::try_from(SERVER_NAME);
    if !name.is_ok_and(|name| parsed.verify_is_valid_for_subject_name(&name).is_ok()) {
        faults.push(Fault::Nameless);
    }
    if let Err(error) = identity_of(certificate) {
        faults.push(Fault::Anonymous(error.to_string()));
    }
    faults
}

/// As a server's and as a client's: a node is both.
fn trust_fault(
    chain: &[CertificateDer<'_>],
    anchors: &[TrustAnchor<'_>],
    authority: &Path,
    at: Duration,
) -> Option<Fault> {
    let usages = [(KeyUsage::server_auth(), "server"), (KeyUsage::client_auth(), "client")];
    let found = usages.into_iter().find_map(|(usage, name)| Some((judge(chain, anchors, usage, at).err()?, name)));
    found.map(|(error, name)| fault_of(error, name, authority))
}

fn judge(
    chain: &[CertificateDer<'_>],
    anchors: &[TrustAnchor<'_>],
    usage: KeyUsage,
    at: Duration,
) -> Result<(), webpki::Error> {
    let algorithms = crypto_provider().signature_verification_algorithms.all;
    let certificate = EndEntityCert::try_from(&chain[0])?;
    let time = UnixTime::since_unix_epoch(at);
    certificate.verify_for_usage(algorithms, anchors, &chain[1..], time, usage, None, None).map(drop)
}

fn fault_of(error: webpki::Error, usage: &'static str, authority: &Path) -> Fault {
    match error {
        webpki::Error::UnknownIssuer | webpki::Error::InvalidSignatureForPublicKey => {
            Fault::OtherAuthority { authority: authority.to_owned() }
        }
        webpki::Error::CertExpired { not_after, .. } => Fault::Expired(date(not_after)),
        webpki::Error::CertNotValidYet { not_before, .. } => Fault::NotYetValid(date(not_before)),
        webpki::Error::RequiredEkuNotFoundContext(_) | webpki::Error::EmptyEkuExtension => Fault::Usage(usage),
        other => Fault::Refused(other.to_string()),
    }
}

fn date(time: UnixTime) -> String {
    let date = i64::try_from(time.as_secs()).ok().and_then(|seconds| OffsetDateTime::from_unix_timestamp(seconds).ok());
    date.map_or_else(|| "an out-of-range date".to_owned(), |date| date.date().to_string())
}

#[cfg(test)]
mod tests {
    use marchland_types::{NodeId, WorldId};
    use rcgen::{CertificateParams, ExtendedKeyUsagePurpose, Issuer, KeyPair, SanType};

    use super::super::authority::authority_params;
    use super::super::{
        Authority, Lifetime, PeerIdentity, Role, make_authority, make_node_certificate, make_node_certificate_for,
    };
    use super::*;

    const DAY: Duration = Duration::from_secs(86_400);
    const NOW: Duration = Duration::from_secs(20_000 * 86_400);

    fn identity() -> PeerIdentity {
        PeerIdentity {
            cluster: "dev".into(),
            node: NodeId(1),
            roles: [Role::Shard].into(),
            worlds: Some([WorldId(1)].into()),
        }
    }

    struct Files {
        folder: tempfile::TempDir,
        authority: Authority,
    }

    impl Files {
        fn new() -> Self {
            let (folder, authority) = (tempfile::tempdir().unwrap(), make_authority("dev").unwrap());
            let files = Self { folder, authority };
            files.put("authority.pem", files.authority.certificate_pem.as_bytes());
            files.sign(&make_node_certificate(&files.authority, &identity()).unwrap());
            files
        }

        fn path(&self, name: &str) -> PathBuf {
            self.folder.path().join(name)
        }

        fn put(&self, name: &str, bytes: &[u8]) {
            std::fs::write(self.path(name), bytes).unwrap();
        }

        fn sign(&self, (certificate, key): &(String, String)) {
            self.put("node.pem", certificate.as_bytes());
            self.put("node.key", key.as_bytes());
        }

        fn flaws(&self) -> Vec<(String, Fault)> {
            let files = TlsFiles {
                authority: self.path("authority.pem"),
                certificate: self.path("node.pem"),
                key: self.path("node.key"),
                denied: Some(self.path("denied")).filter(|list| list.exists()),
            };
            let name = |path: &Path| path.file_name().unwrap().to_str().unwrap().to_owned();
            flaws_of_node(&files, NOW).into_iter().map(|flaw| (name(&flaw.path), flaw.what)).collect()
        }

        /// A certificate as another authority would make it.
        fn foreign(&self, names: Vec<String>, usages: Vec<ExtendedKeyUsagePurpose>) {
            let issuer =
                Issuer::new(authority_params("dev").unwrap(), KeyPair::from_pem(&self.authority.key_pem).unwrap());
            let mut params = CertificateParams::new(names).unwrap();
            params.subject_alt_names.push(SanType::URI(identity().to_string().try_into().unwrap()));
            params.extended_key_usages = usages;
            let key = KeyPair::generate().unwrap();
            self.sign(&(params.signed_by(&key, &issuer).unwrap().pem(), key.serialize_pem()));
        }
    }

    #[test]
    fn what_certs_makes_has_none_and_neither_does_a_file_with_a_mark() {
        let files = Files::new();
        assert_eq!(files.flaws(), []);
        for name in ["authority.pem", "node.pem", "node.key"] {
            let pem = std::fs::read(files.path(name)).unwrap();
            files.put(name, &[b"\xef\xbb\xbf", &pem[..]].concat());
        }
        assert_eq!(files.flaws(), []);
    }

    #[test]
    fn names_and_usages_are_those_that_peers_want() {
        let files = Files::new();
        let both = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        files.foreign(vec!["node-1.example.org".into()], both);
        assert_eq!(files.flaws(), [("node.pem".into(), Fault::Nameless)]);
        files.foreign(vec![SERVER_NAME.into()], vec![ExtendedKeyUsagePurpose::ServerAuth]);
        assert_eq!(files.flaws(), [("node.pem".into(), Fault::Usage("client"))]);
        files.foreign(vec![SERVER_NAME.into()], vec![]);
        assert_eq!(files.flaws(), []);
    }

    #[test]
    fn the_time_of_a_certificate_is_looked_at() {
        let files = Files::new();
        let lasts = |from: Duration, to: Duration| {
            let lifetime = Lifetime { not_before: from, not_after: to };
            files.sign(&make_node_certificate_for(&files.authority, &identity(), Some(lifetime)).unwrap());
            files.flaws()
        };
        assert_eq!(lasts(NOW - DAY, NOW + DAY), []);
        assert_eq!(lasts(NOW - DAY * 2, NOW - DAY), [("node.pem".into(), Fault::Expired("2024-10-03".into()))]);
        assert_eq!(lasts(NOW + DAY, NOW + DAY * 2), [("node.pem".into(), Fault::NotYetValid("2024-10-05".into()))]);
    }

    #[test]
    fn a_denied_certificate_and_a_list_that_denies_nobody_are_found() {
        let files = Files::new();
        files.put("denied", b"node 2 before 2026-03-01T09:30:00Z");
        assert_eq!(files.flaws(), []);
        files.put("denied", b"node 1 before 2026-03-01T09:30:00Z");
        assert_eq!(files.flaws(), [("node.pem".into(), Fault::Denied { list: files.path("denied") })]);
        files.put("denied", b"node 1");
        assert!(matches!(&files.flaws()[..], [(name, Fault::BadList(_))] if name == "denied"));
    }

    #[test]
    fn another_authority_another_key_and_no_certificate_are_found() {
        let files = Files::new();
        let other = make_node_certificate(&make_authority("dev").unwrap(), &identity()).unwrap();
        files.put("node.key", other.1.as_bytes());
        assert_eq!(files.flaws(), [("node.key".into(), Fault::OtherKey { certificate: files.path("node.pem") })]);
        files.sign(&other);
        assert_eq!(
            files.flaws(),
            [("node.pem".into(), Fault::OtherAuthority { authority: files.path("authority.pem") })]
        );
        files.put("node.pem", b"no certificate");
        assert_eq!(files.flaws(), [("node.pem".into(), Fault::Nothing("certificate"))]);
        std::fs::remove_file(files.path("authority.pem")).unwrap();
        let found = files.flaws();
        assert!(matches!(&found[0], (name, Fault::Unreadable(_)) if name == "authority.pem"), "{found:?}");
    }

    #[test]
    fn a_certificate_for_players_may_be_of_any_authority_but_not_of_any_time_or_key() {
        let files = Files::new();
        let flaws = |at| flaws_for_players(&files.path("node.pem"), &files.path("node.key"), at);
        assert_eq!(flaws(NOW), []);
        let lifetime = Lifetime { not_before: NOW, not_after: NOW + DAY };
        files.sign(&make_node_certificate_for(&files.authority, &identity(), Some(lifetime)).unwrap());
        assert_eq!(flaws(NOW), []);
        assert!(matches!(&flaws(NOW + DAY * 2)[..], [Flaw { what: Fault::Expired(_), .. }]));
    }
}
