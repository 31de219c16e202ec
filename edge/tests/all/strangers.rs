//! A client that knows a session's sequential numbers but not its secret is refused, and the player notices nothing.

use std::time::Duration;

use crate::support::*;
use marchland_edge::client::{ClientError, Login, ResumeKey};
use marchland_proto::codes::Code;

/// Guesses over both edges while a player plays over one, and comes back over the other.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stranger_who_counts_to_the_numbers_neither_gets_in_nor_ends_the_session() {
    let world = World::start(5).await;
    let here = world.edge(world.options()).await;
    let there = world.edge(world.options()).await;
    let mut client = join(here.local_addr(), "ada").await.unwrap();
    let mut sent = 0;
    for round in 0..3 {
        let attach = client.welcome().attach_number;
        for guess in [attach, attach + 1, attach + 7, u32::MAX, 0] {
            for address in [here.local_addr(), there.local_addr()] {
                let stolen =
                    ResumeKey { attach_number: guess, resume_secret: vec![round; 32].into(), ..client.resume_key() };
                let login = Login::Resume(stolen);
                let (refused, ()) = tokio::join!(connect(address, &login), async {
                    sent += 1;
                    client.input(action(b"here"), 0).unwrap();
                    client.flush().await.unwrap();
                    until(&mut client, "the player is answered", |client| client.view.last_reply_seq() == sent).await;
                });
                let Err(ClientError::Refused(refused)) = refused else {
                    panic!("a stranger is let in with attach {guess}")
                };
                assert_eq!(refused.code, Code::BadResume as u32, "attach {guess}: {}", refused.reason);
            }
        }
        // In the very moment in which the player comes back, with the number that the player uses.
        let key = client.resume_key();
        let stolen = Login::Resume(ResumeKey { resume_secret: vec![9; 32].into(), ..key.clone() });
        let address = [there.local_addr(), here.local_addr()][usize::from(round) % 2];
        let login = Login::Resume(key);
        let (one, other, own) =
            tokio::join!(connect(address, &stolen), connect(here.local_addr(), &stolen), connect(address, &login));
        assert!(one.is_err() && other.is_err(), "a stranger is let in beside the player");
        client = own.unwrap();
    }
    let character = client.welcome().character_id;
    assert_eq!(world.lock().applied_actions, (1..=sent).map(|seq| (character, seq)).collect::<Vec<_>>());
    tokio::time::sleep(Duration::from_millis(100)).await;
    assert_eq!(here.stats().clients + there.stats().clients, 1);
}
