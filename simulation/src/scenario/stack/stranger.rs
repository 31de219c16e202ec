//! An attacker who knows the players' character ids, epochs and attach numbers, which count up from 1, and guesses the
//! secret.
//!
//! One that is let in is a violation; so is whatever a player loses by it, which the player tells.

use std::rc::Rc;
use std::time::Duration;

use marchland_edge::client::{ClientError, ClientOptions, Login, PlayerClient, ResumeKey};
use marchland_proto::codes::Code;
use marchland_types::limits::RESUME_SECRET_BYTES;
use rand::RngExt;
use rand_pcg::Pcg64Mcg;
use tokio::time::{sleep, timeout};

use super::doors::Doors;
use super::player::Notes;
use crate::oracle::{self, Violation};
use crate::trace_line;
use crate::world::Boot;

/// Longest pause between two attempts.
const PAUSE_MAX_MS: u64 = 120;
/// Given up after this long.
const ANSWERED_WITHIN: Duration = Duration::from_secs(3);

/// What can be counted of a session.
#[derive(Clone, Copy, Debug)]
pub(super) struct Numbers {
    pub(super) character: u64,
    pub(super) epoch: u64,
    pub(super) attach: u32,
}

/// Tries until the run ends.
pub(super) async fn guess(
    boot: Boot,
    players: Vec<Rc<Notes>>,
    doors: Doors,
    mut random: Pcg64Mcg,
) -> anyhow::Result<()> {
    loop {
        sleep(Duration::from_millis(random.random_range(0..PAUSE_MAX_MS))).await;
        let player = &players[random.random_range(0..players.len())];
        let Some(numbers) = player.numbers.get() else { continue };
        let secret: [u8; RESUME_SECRET_BYTES] = random.random();
        let key = ResumeKey {
            character_id: numbers.character,
            session_epoch: numbers.epoch,
            resume_secret: secret.to_vec().into(),
            // The one in force, or that with which the player comes back next.
            attach_number: numbers.attach + random.random_range(0..3),
            last_reply_seq: 0,
            unacked: Vec::new(),
        };
        let edge = doors.address(random.random_range(1..=doors.count()));
        let (options, login) = (ClientOptions::default(), Login::Resume(key));
        match timeout(ANSWERED_WITHIN, PlayerClient::connect(&boot.transport, &edge, &options, &login)).await {
            Ok(Ok(_)) => oracle::report(Violation::new(
                "strangers-refused",
                format!("a stranger is let in at {edge} as {numbers:?}"),
            )),
            Ok(Err(ClientError::Refused(refused))) => {
                trace_line!("a stranger is refused: {}", refused.reason);
                if refused.code == Code::BadResume as u32 {
                    player.strangers.set(player.strangers.get() + 1);
                }
            }
            // Machines fail meanwhile.
            Ok(Err(_)) | Err(_) => {}
        }
    }
}
