use marchland_proto::net::{PeerCertificate, make_authority, make_operator_certificate};

use super::*;

const FIRST: &str = "the first ticket, which has enough characters";
const SECOND: &str = "the second ticket, which has enough characters";

fn operator(name: &str) -> Operator {
    let identity = "marchland://live/node/0?roles=game-master&worlds=*".parse().unwrap();
    let (pem, _) = make_operator_certificate(&make_authority("live").unwrap(), &identity, name, None).unwrap();
    Operator::of(&PeerCertificate::from_pem(pem.as_bytes()).unwrap()).unwrap()
}

fn start(data: &Path) -> Tickets {
    let tickets = Tickets::default();
    tickets.keep_in(data).unwrap();
    tickets
}

async fn admit(tickets: &Tickets, ticket: &str, operator: Operator) {
    tickets.admit(ticket, operator, 60).await.unwrap().unwrap();
}

#[tokio::test]
async fn a_restored_ticket_needs_the_word_of_every_node() {
    let data = tempfile::tempdir().unwrap();
    let before = start(data.path());
    admit(&before, FIRST, operator("ada")).await;
    assert!(!std::fs::read_to_string(data.path().join(TICKETS_FILE)).unwrap().contains(FIRST));

    let tickets = start(data.path());
    let holds = || Some(before.hashes());
    let unconfirmed = tickets.confirm(FIRST, &[(2, holds()), (3, None)]).await;
    assert_eq!(unconfirmed.err(), Some(Unaccepted::Unconfirmed(3)));
    assert!(tickets.find(FIRST).unwrap().is_restored);
    let ada = tickets.confirm(FIRST, &[(2, holds()), (3, holds())]).await.unwrap();
    assert_eq!((ada.name(), ada.moderates, ada.gives_orders), ("ada", true, false));
    assert!(!tickets.find(FIRST).unwrap().is_restored);

    // Only node 3 was reached by a sign-out.
    let revoked = start(data.path()).confirm(FIRST, &[(2, holds()), (3, Some(Vec::new())), (4, None)]).await;
    assert_eq!(revoked.err(), Some(Unaccepted::Invalid));
    assert!(start(data.path()).find(FIRST).is_none());
}

#[tokio::test]
async fn no_restart_brings_back_a_ticket_that_was_replaced_revoked_or_denied() {
    let data = tempfile::tempdir().unwrap();
    let restored = || [FIRST, SECOND].map(|ticket| start(data.path()).find(ticket).is_some());
    let (tickets, ada) = (start(data.path()), operator("ada"));
    admit(&tickets, FIRST, ada.clone()).await;
    admit(&tickets, SECOND, ada.clone()).await;
    assert_eq!(restored(), [false, true]);
    tickets.revoke(SECOND).await.unwrap();
    assert_eq!(restored(), [false, false]);

    admit(&tickets, FIRST, ada.clone()).await;
    admit(&tickets, SECOND, operator("bo")).await;
    let restarted = start(data.path());
    restarted.deny(&format!("serial {}", ada.certificate.serial).parse().unwrap());
    restarted.save().await.unwrap();
    assert_eq!(restored(), [false, true]);
}

#[tokio::test]
async fn a_ticket_expires_while_its_node_is_down() {
    const SAVED_MS: u64 = 1_000_000;
    let tickets = Tickets::default();
    admit(&tickets, FIRST, operator("ada")).await;
    let bytes = file::encode(&tickets.held, SAVED_MS).unwrap();
    let left = |now_ms| file::decode(&bytes, now_ms)?.pop().map(|(_, ticket)| ticket.end - Instant::now());
    assert!(left(SAVED_MS + 50 * 60_000).unwrap() <= Duration::from_mins(10));
    assert_eq!(left(SAVED_MS + 61 * 60_000), None);
    assert_eq!(left(SAVED_MS - 1), None, "the clock has gone back");
    assert!(file::decode(&bytes[1..], SAVED_MS).is_none());
}
