//! The expiry times of a node's certificates.

use std::path::Path;

use anyhow::Context;
use marchland_admin::health::Certificate;
use marchland_admin::health::facts::CertificateFacts;
use marchland_proto::net::{Validity, validity_of};

use crate::config::NodeConfig;

/// Of every certificate that the configuration names.
pub(crate) fn certificates(config: &NodeConfig) -> anyhow::Result<Vec<CertificateFacts>> {
    let mut found = Vec::new();
    let of = |of: Certificate, Validity { begins_ms, ends_ms }| CertificateFacts { of, begins_ms, ends_ms };
    found.extend(chain(&config.tls.certificate)?.map(|validity| of(Certificate::Node, validity)));
    // While an authority is replaced there are two of them, and either one will do.
    let authorities = read(&config.tls.authority)?;
    found
        .extend(authorities.into_iter().max_by_key(|validity| validity.ends_ms).map(|v| of(Certificate::Authority, v)));
    if let Some(tls) = &config.edge.tls {
        found.extend(chain(&tls.certificate)?.map(|validity| of(Certificate::Players, validity)));
    }
    Ok(found)
}

/// A chain counts while all of its certificates do.
fn chain(path: &Path) -> anyhow::Result<Option<Validity>> {
    Ok(read(path)?
        .into_iter()
        .reduce(|a, b| Validity { begins_ms: a.begins_ms.max(b.begins_ms), ends_ms: a.ends_ms.min(b.ends_ms) }))
}

fn read(path: &Path) -> anyhow::Result<Vec<Validity>> {
    let pem = marchland_types::text::read_unmarked(path).with_context(|| format!("cannot read {}", path.display()))?;
    validity_of(&pem).with_context(|| path.display().to_string())
}
