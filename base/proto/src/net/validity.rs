//! The validity periods of certificates.

use x509_parser::parse_x509_certificate;

use super::{SecurityError, certificates_of};

/// When a certificate counts, in milliseconds since 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Validity {
    /// From then on.
    pub begins_ms: u64,
    /// Until then.
    pub ends_ms: u64,
}

/// When each certificate of a PEM file counts, in their order.
pub fn validity_of(pem: &[u8]) -> Result<Vec<Validity>, SecurityError> {
    let bad = |error: &dyn std::fmt::Display| SecurityError::Certificate(format!("unreadable: {error}"));
    // A time before 1970 is as good as 1970.
    let ms = |seconds: i64| u64::try_from(seconds).unwrap_or(0).saturating_mul(1000);
    certificates_of(pem)
        .map_err(|e| bad(&e))?
        .into_iter()
        .map(|certificate| {
            let (_, parsed) = parse_x509_certificate(&certificate).map_err(|e| bad(&e))?;
            let validity = parsed.validity();
            Ok(Validity { begins_ms: ms(validity.not_before.timestamp()), ends_ms: ms(validity.not_after.timestamp()) })
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::super::make_authority;
    use super::*;

    #[test]
    fn a_file_tells_of_each_of_its_certificates() {
        let (one, two) = (make_authority("a").unwrap(), make_authority("b").unwrap());
        let both = validity_of(format!("{}{}", one.certificate_pem, two.certificate_pem).as_bytes()).unwrap();
        let year_ms = 365 * 24 * 3600 * 1000;
        assert_eq!(both.len(), 2);
        assert!(both.iter().all(|v| v.begins_ms < 56 * year_ms && v.ends_ms > 60 * year_ms), "{both:?}");
        assert_eq!(validity_of(b"").unwrap(), []);
        let rubbish = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
        assert!(matches!(validity_of(rubbish.as_bytes()), Err(SecurityError::Certificate(_))));
    }
}
