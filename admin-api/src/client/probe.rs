//! Finds out whether a node rejects the caller's certificate.
//!
//! In TLS 1.3 the client's handshake ends before the server has checked the certificate. A gRPC client writes at once,
//! so it often sees only a broken pipe. This connection reads instead: an accepting node sends HTTP/2 settings.

use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use marchland_proto::net::{Callee, ClusterSecurity, Transport};
use tokio::io::AsyncReadExt;

const WITHIN: Duration = Duration::from_secs(1);

/// Resolves to the rejection in words, or to `None` if the node accepts the certificate or is not there.
pub(super) type Probe = Arc<dyn Fn() -> BoxFuture<'static, Option<String>> + Send + Sync>;

pub(super) fn probe<T: Transport>(transport: &T, security: &ClusterSecurity, address: &str) -> Probe {
    let parts = (transport.clone(), security.clone(), address.to_owned());
    Arc::new(move || {
        let (transport, security, address) = parts.clone();
        let rejection = async move {
            let mut stream = security.connect(transport.connect(&address).await.ok()?, Callee::AnyNode).await.ok()?;
            // A rejection is a TLS alert. A node closes without one when it exits, or when the handshake was too slow.
            let alert = stream.read_u8().await.err().filter(|error| error.kind() == ErrorKind::InvalidData)?;
            Some(format!("it rejected the client certificate: {alert}"))
        };
        Box::pin(async { tokio::time::timeout(WITHIN, rejection).await.ok()? })
    })
}
