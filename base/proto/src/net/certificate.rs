//! What a certificate says: whose it is, which one it is, and what its holder is called.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use rustls::pki_types::CertificateDer;
use x509_parser::parse_x509_certificate;

use super::pem::first_certificate_of;
use super::{PeerIdentity, SecurityError};

/// Longest name of a person: what a certificate has room for (`ub-common-name`, RFC 5280 appendix A.1).
const NAME_MAX_BYTES: usize = 64;
/// Longest serial number, in bytes. RFC 5280 allows 20; some authorities take more.
const SERIAL_MAX_BYTES: usize = 64;

/// The number that an authority gave a certificate, in hex as `openssl x509 -serial` prints it.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Serial(Vec<u8>);

impl Serial {
    fn of(bytes: &[u8]) -> Self {
        // A zero in front only says that the number is not negative.
        let zeros = bytes.iter().take_while(|byte| **byte == 0).count();
        Self(bytes[zeros..].to_vec())
    }
}

impl fmt::Display for Serial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(&self.0))
    }
}

/// A text that is no serial number.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is not a serial number: expected hex, as printed by openssl x509 -serial")]
pub struct BadSerial(String);

impl FromStr for Serial {
    type Err = BadSerial;

    /// Colons between the digits are skipped, and so is what openssl prints before them.
    fn from_str(text: &str) -> Result<Self, BadSerial> {
        let bad = || BadSerial(text.chars().take(2 * SERIAL_MAX_BYTES).collect());
        let digits: Vec<u32> = text
            .strip_prefix("serial=")
            .unwrap_or(text)
            .chars()
            .filter(|c| *c != ':')
            .map(|c| c.to_digit(16).ok_or_else(bad))
            .collect::<Result<_, _>>()?;
        if digits.is_empty() || !digits.len().is_multiple_of(2) || digits.len() > 2 * SERIAL_MAX_BYTES {
            return Err(bad());
        }
        let bytes: Vec<u8> = digits.as_chunks().0.iter().map(|[high, low]| (high * 16 + low) as u8).collect();
        Ok(Self::of(&bytes))
    }
}

/// Whether a text can be the name of an operator: 1 to 64 letters, digits and `.`, `_`, `@`, `-`. So it cannot be taken
/// for anything else where it is written, in a log above all.
#[must_use]
pub fn is_operator_name(text: &str) -> bool {
    let fits = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '@' | '-');
    !text.is_empty() && text.len() <= NAME_MAX_BYTES && text.chars().all(fits)
}

/// A peer's certificate, as far as it matters here.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerCertificate {
    /// Whose it is, and what they may do.
    pub identity: PeerIdentity,
    /// What its holder is called: the common name, if that [can be a person's](is_operator_name).
    pub name: Option<String>,
    /// Its number; empty in the simulator, which has no certificates.
    pub serial: Serial,
    /// From when on it holds, since 1970.
    pub begins: Duration,
    /// When it expires, since 1970. `None` in the simulator.
    pub ends: Option<Duration>,
}

impl PeerCertificate {
    /// Of a peer that was believed without one.
    pub(super) fn announced(identity: PeerIdentity) -> Self {
        Self { identity, name: None, serial: Serial::default(), begins: Duration::ZERO, ends: None }
    }

    pub(super) fn read(certificate: &CertificateDer<'_>) -> Result<Self, SecurityError> {
        let identity = identity_of(certificate)?;
        let unreadable = |error: &dyn fmt::Display| SecurityError::Certificate(format!("unreadable: {error}"));
        let (_, parsed) = parse_x509_certificate(certificate).map_err(|e| unreadable(&e))?;
        let name = parsed.subject().iter_common_name().next().and_then(|name| name.as_str().ok());
        Ok(Self {
            identity,
            name: name.filter(|name| is_operator_name(name)).map(str::to_owned),
            serial: Serial::of(parsed.raw_serial()),
            // A time before 1970 is as good as 1970.
            begins: Duration::from_secs(u64::try_from(parsed.validity().not_before.timestamp()).unwrap_or(0)),
            ends: u64::try_from(parsed.validity().not_after.timestamp()).ok().map(Duration::from_secs),
        })
    }

    /// The first certificate of a file in PEM.
    pub fn from_pem(pem: &[u8]) -> Result<Self, SecurityError> {
        Self::read(&first_certificate_of(pem).map_err(|e| SecurityError::Certificate(format!("unreadable: {e}")))?)
    }
}

pub(super) fn identity_of(certificate: &CertificateDer<'_>) -> Result<PeerIdentity, SecurityError> {
    let parsed = webpki::EndEntityCert::try_from(certificate)
        .map_err(|e| SecurityError::Certificate(format!("unreadable: {e}")))?;
    let uri = parsed
        .valid_uri_names()
        .find(|uri| uri.starts_with("marchland://"))
        .ok_or_else(|| SecurityError::Certificate("contains no marchland:// identity".into()))?;
    uri.parse().map_err(|e| SecurityError::Certificate(format!("{e}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_serial_number_is_read_as_openssl_prints_it() {
        let plain: Serial = "0a1b2c".parse().unwrap();
        assert_eq!(plain.to_string(), "0a1b2c");
        for same in ["serial=0A1B2C", "0a:1b:2c", "00:0A:1B:2C", "000a1b2c"] {
            assert_eq!(same.parse::<Serial>().as_ref(), Ok(&plain), "{same}");
        }
        for bad in ["", "abc", "0x10", "serial=", "node 3", &"ab".repeat(65)] {
            assert!(bad.parse::<Serial>().is_err(), "{bad}");
        }
    }

    #[test]
    fn a_name_cannot_be_taken_for_anything_else() {
        for name in ["ada", "ada.l@example.org", "on-call_2"] {
            assert!(is_operator_name(name), "{name}");
        }
        for no_name in ["", "node 1", "ada\nroot", "a=b", "Zo\u{eb}", "\u{202e}ada", &"a".repeat(65)] {
            assert!(!is_operator_name(no_name), "{no_name:?}");
        }
    }
}
