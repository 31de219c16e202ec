//! A closed connection is blamed on the certificate only if the node says so.

use marchland_admin::client::{AdminEndpoint, CallError};
use marchland_admin::health::Rejection;
use marchland_proto::net::{
    Authority, ClusterSecurity, Listener, TokioTransport, Transport, make_authority, make_node_certificate,
};

use crate::fake::endpoint;

fn security(trusted: &Authority, issuer: &Authority, role: &str) -> ClusterSecurity {
    let identity = format!("marchland://dev/node/1?roles={role}&worlds=*").parse().unwrap();
    let (certificate, key) = make_node_certificate(issuer, &identity).unwrap();
    ClusterSecurity::from_pem(trusted.certificate_pem.as_bytes(), certificate.as_bytes(), key.as_bytes()).unwrap()
}

/// Calls a node that closes each connection after the handshake.
async fn call(trusted: &Authority, issuer: &Authority) -> CallError {
    let listener = TokioTransport.listen("127.0.0.1:0").await.unwrap();
    let address = Listener::local_addr(&listener).unwrap().to_string();
    let node = security(trusted, trusted, "shard");
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            drop(node.accept(stream).await);
        }
    });
    let caller = AdminEndpoint { security: security(trusted, issuer, "admin"), ..endpoint(vec![address]) };
    caller.connect(&TokioTransport).unwrap().nodes[0].status().await.unwrap_err()
}

#[tokio::test]
async fn a_node_that_closes_has_not_rejected_the_certificate() {
    let authority = make_authority("dev").unwrap();
    let error = call(&authority, &authority).await;
    assert_eq!(error.rejection(), None, "{error}");
}

#[tokio::test]
async fn a_node_rejects_a_certificate_of_another_authority() {
    let error = call(&make_authority("dev").unwrap(), &make_authority("dev").unwrap()).await;
    assert_eq!(error.rejection(), Some(Rejection::Certificate), "{error}");
}
