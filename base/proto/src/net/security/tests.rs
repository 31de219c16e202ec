use std::time::Duration;

use marchland_types::WorldId;

use super::super::{Authority, Lifetime, make_authority, make_node_certificate, make_node_certificate_for};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::*;

fn identity(cluster: &str, node: u32) -> PeerIdentity {
    PeerIdentity {
        cluster: cluster.into(),
        node: NodeId(node),
        roles: [Role::Shard].into(),
        worlds: Some([WorldId(1)].into()),
    }
}

fn security(authority: &Authority, identity: &PeerIdentity) -> ClusterSecurity {
    let (certificate, key) = make_node_certificate(authority, identity).unwrap();
    ClusterSecurity::from_pem(authority.certificate_pem.as_bytes(), certificate.as_bytes(), key.as_bytes()).unwrap()
}

type Stream = ClusterStream<tokio::io::DuplexStream>;

/// Both ends of a connection, or why there is none, for the one who called and for the other.
async fn connection(
    a: &ClusterSecurity,
    b: &ClusterSecurity,
    callee: Callee,
) -> (Result<Stream, SecurityError>, Result<Stream, SecurityError>) {
    let (left, right) = tokio::io::duplex(4096);
    let accept = async {
        let mut stream = b.accept(right).await?;
        // A client learns of a refused certificate with its first read: give it one.
        stream.write_all(b"x").await.map_err(|e| SecurityError::Handshake(e.to_string()))?;
        stream.flush().await.map_err(|e| SecurityError::Handshake(e.to_string()))?;
        Ok(stream)
    };
    let connect = async {
        let mut stream = a.connect(left, callee).await?;
        stream.read_u8().await.map_err(|e| SecurityError::Handshake(e.to_string()))?;
        Ok(stream)
    };
    tokio::join!(connect, accept)
}

async fn shake(
    a: &ClusterSecurity,
    b: &ClusterSecurity,
) -> (Result<PeerIdentity, SecurityError>, Result<PeerIdentity, SecurityError>) {
    let peer = |end: Result<Stream, _>| end.map(|stream| stream.peer().clone());
    let (a, b) = connection(a, b, Callee::AnyNode).await;
    (peer(a), peer(b))
}

#[tokio::test]
async fn both_ends_learn_who_the_other_is() {
    let authority = make_authority("dev").unwrap();
    let (one, two) = (identity("dev", 1), identity("dev", 2));
    for (a, b) in [
        (security(&authority, &one), security(&authority, &two)),
        (ClusterSecurity::simulated(one.clone()), ClusterSecurity::simulated(two.clone())),
    ] {
        let (seen_by_a, seen_by_b) = shake(&a, &b).await;
        assert_eq!((seen_by_a.unwrap(), seen_by_b.unwrap()), (two.clone(), one.clone()));
    }
}

#[tokio::test]
async fn another_authority_another_cluster_and_no_certificate_are_refused() {
    let authority = make_authority("dev").unwrap();
    let ours = security(&authority, &identity("dev", 1));
    let stranger = security(&make_authority("dev").unwrap(), &identity("dev", 2));
    let (a, b) = shake(&stranger, &ours).await;
    assert!(a.is_err() && b.is_err());
    let (a, b) =
        shake(&ClusterSecurity::simulated(identity("other", 1)), &ClusterSecurity::simulated(identity("dev", 2))).await;
    assert!(a.is_err());
    assert!(matches!(b, Err(SecurityError::OtherCluster { .. })), "{:?}", b.err());
    // A scanner that only checks whether the port is open.
    for security in [&ours, &ClusterSecurity::simulated(identity("dev", 1))] {
        let (left, right) = tokio::io::duplex(4096);
        drop(left);
        assert!(matches!(security.accept(right).await, Err(SecurityError::Gone)));
    }
    // Plain bytes instead of a handshake.
    let (mut left, right) = tokio::io::duplex(4096);
    left.write_all(&[0x42; 64]).await.unwrap();
    drop(left);
    assert!(matches!(ours.accept(right).await, Err(SecurityError::Handshake(_))));
}

#[tokio::test]
async fn the_peer_must_be_the_node_that_was_called() {
    let authority = make_authority("dev").unwrap();
    let with = |node, role| PeerIdentity { roles: [role].into(), ..identity("dev", node) };
    let makes: [&dyn Fn(&PeerIdentity) -> ClusterSecurity; 2] =
        [&|identity| security(&authority, identity), &|identity| ClusterSecurity::simulated(identity.clone())];
    for make in makes {
        let caller = make(&identity("dev", 1));
        let cases = [
            (with(3, Role::Shard), Callee::Shard(NodeId(3)), true),
            (with(2, Role::Shard), Callee::Shard(NodeId(3)), false),
            (with(3, Role::Edge), Callee::Shard(NodeId(3)), false),
            (with(3, Role::Edge), Callee::AnyNode, true),
            // An operator's certificate is no node's, whatever it says to be.
            (with(3, Role::Admin), Callee::Shard(NodeId(3)), false),
            (with(3, Role::Admin), Callee::AnyNode, false),
        ];
        for (answers, callee, good) in cases {
            let found = connection(&caller, &make(&answers), callee).await.0.err().map(|error| error.to_string());
            match found {
                None => assert!(good, "{callee:?} {answers}"),
                Some(error) => assert!(!good && error.contains(&answers.to_string()), "{callee:?} {answers}: {error}"),
            }
        }
    }
}

/// The files of one node.
struct Files(tempfile::TempDir);

impl Files {
    fn new(authorities: &[&Authority], pair: &(String, String), denied: &str) -> Self {
        let files = Self(tempfile::tempdir().unwrap());
        files.put(authorities, pair, denied);
        files
    }

    fn put(&self, authorities: &[&Authority], (certificate, key): &(String, String), denied: &str) {
        let authorities: String = authorities.iter().map(|authority| authority.certificate_pem.as_str()).collect();
        for (name, text) in [("ca", authorities.as_str()), ("pem", certificate), ("key", key), ("denied", denied)] {
            std::fs::write(self.0.path().join(name), text).unwrap();
        }
    }

    fn paths(&self) -> TlsFiles {
        let path = |name| self.0.path().join(name);
        TlsFiles { authority: path("ca"), certificate: path("pem"), key: path("key"), denied: Some(path("denied")) }
    }
}

/// A connection that is ended says why at its next read; one that stays open says nothing.
async fn ended(stream: &mut Stream) -> Option<String> {
    let read = tokio::time::timeout(Duration::from_millis(200), stream.read_u8()).await;
    read.ok().map(|read| read.expect_err("nobody writes").to_string())
}

#[tokio::test]
async fn a_denied_certificate_gets_no_connection_and_loses_those_that_it_has() {
    let authority = make_authority("dev").unwrap();
    let (good, stolen) = (make_node_certificate(&authority, &identity("dev", 2)).unwrap(), identity("dev", 3));
    let stolen = make_node_certificate(&authority, &stolen).unwrap();
    let own = make_node_certificate(&authority, &identity("dev", 1)).unwrap();
    let files = Files::new(&[&authority], &own, "");
    let ours = ClusterSecurity::load(&files.paths()).unwrap();
    let holder = |(certificate, key): &(String, String)| {
        ClusterSecurity::from_pem(authority.certificate_pem.as_bytes(), certificate.as_bytes(), key.as_bytes()).unwrap()
    };
    let (good, thief) = (holder(&good), holder(&stolen));
    let mut accepted = connection(&thief, &ours, Callee::AnyNode).await;
    let mut called = connection(&ours, &thief, Callee::Shard(NodeId(3))).await;
    let mut other = connection(&good, &ours, Callee::AnyNode).await;

    let serial = PeerCertificate::from_pem(stolen.0.as_bytes()).unwrap().serial;
    files.put(&[&authority], &own, &format!("serial {serial} # stolen"));
    ours.reload(&files.paths()).unwrap();
    for end in [accepted.1.as_mut().unwrap(), called.0.as_mut().unwrap()] {
        let why = ended(end).await.expect("it is ended");
        assert!(why.contains("is denied") && why.contains(&serial.to_string()), "{why}");
        assert!(end.write_all(b"x").await.is_err(), "nothing is said to it any more");
    }
    assert_eq!(ended(other.1.as_mut().unwrap()).await, None, "another peer's connection");

    let (refused, by) = connection(&thief, &ours, Callee::AnyNode).await;
    let (refused, by) = (refused.err().unwrap().to_string(), by.err().unwrap().to_string());
    assert!(refused.contains("CertificateRevoked") && by.contains("denied"), "{refused}; {by}");
    let by = connection(&ours, &thief, Callee::Shard(NodeId(3))).await.0.err().unwrap();
    assert!(matches!(by, SecurityError::Denied { .. }), "{by}");
    assert!(connection(&good, &ours, Callee::AnyNode).await.1.is_ok());
}

#[tokio::test]
async fn an_authority_is_replaced_by_trusting_two_for_a_while() {
    let (old, new) = (make_authority("dev").unwrap(), make_authority("dev").unwrap());
    let signed = |authority: &Authority, node| make_node_certificate(authority, &identity("dev", node)).unwrap();
    let [one, two] = [1, 2].map(|node| {
        let files = Files::new(&[&old], &signed(&old, node), "");
        let security = ClusterSecurity::load(&files.paths()).unwrap();
        (files, security)
    });
    let meet = async || {
        let there = connection(&one.1, &two.1, Callee::Shard(NodeId(2))).await;
        let back = connection(&two.1, &one.1, Callee::Shard(NodeId(1))).await;
        assert!(there.0.is_ok() && back.0.is_ok(), "{:?} {:?}", there.0.err(), back.0.err());
        (there.0.unwrap(), there.1.unwrap())
    };
    let mut first = meet().await;
    let give = |(files, security): &(Files, ClusterSecurity), authorities: &[&Authority], signer: &Authority, node| {
        files.put(authorities, &signed(signer, node), "");
        security.reload(&files.paths()).unwrap();
    };
    // Each step on one node after the other, as operators do it.
    for (authorities, signer) in [(&[&old, &new][..], &old), (&[&old, &new], &new)] {
        give(&one, authorities, signer, 1);
        meet().await;
        give(&two, authorities, signer, 2);
        meet().await;
    }
    assert_eq!(ended(&mut first.0).await, None, "connections stay open");
    let mut last = meet().await;
    give(&one, &[&new], &new, 1);
    meet().await;
    assert!(
        ended(&mut first.0).await.is_some_and(|why| why.contains("not signed by a trusted authority")),
        "made by the old one"
    );
    assert_eq!(ended(&mut last.0).await, None, "made by the new one");
}

#[tokio::test]
async fn files_that_cannot_be_used_change_nothing() {
    let authority = make_authority("dev").unwrap();
    let own = make_node_certificate(&authority, &identity("dev", 1)).unwrap();
    let other = make_node_certificate(&authority, &identity("dev", 2)).unwrap();
    let files = Files::new(&[&authority], &own, "");
    let ours = ClusterSecurity::load(&files.paths()).unwrap();
    let peer = security(&authority, &identity("dev", 2));
    let mixed = (own.0.clone(), other.1.clone());
    for (pair, denied, says) in [
        (&other, "", "this is marchland://dev/node/1"),
        (&mixed, "", "key"),
        (&own, "rubbish", "line 1"),
        (&(String::new(), String::new()), "", "no certificate"),
    ] {
        files.put(&[&authority], pair, denied);
        let error = ours.reload(&files.paths()).unwrap_err().to_string();
        assert!(error.contains(says), "{error}");
        assert!(connection(&peer, &ours, Callee::Shard(NodeId(1))).await.0.is_ok(), "{says}");
    }
}

#[tokio::test]
async fn a_certificate_that_has_ended_is_refused_however_often_it_was_good() {
    let authority = make_authority("dev").unwrap();
    let lifetime = Lifetime { not_before: Duration::from_secs(86_400), not_after: Duration::from_secs(2 * 86_400) };
    let (certificate, key) = make_node_certificate_for(&authority, &identity("dev", 2), Some(lifetime)).unwrap();
    let ended = ClusterSecurity::from_pem(authority.certificate_pem.as_bytes(), certificate.as_bytes(), key.as_bytes())
        .unwrap();
    let ours = security(&authority, &identity("dev", 1));
    let (refused, by) = connection(&ended, &ours, Callee::AnyNode).await;
    assert!(refused.is_err() && by.err().unwrap().to_string().contains("certificate expired"));
}
