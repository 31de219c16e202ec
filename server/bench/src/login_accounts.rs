//! The part of `bench login` that uses passwords: sign-ups, sign-ins, and a flood of wrong ones.
//!
//! Each player has a loopback address of its own, or the limits for one address would answer instead of the hash.

use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use anyhow::{Context, ensure};
use futures::future::try_join_all;
use futures::{StreamExt, TryStreamExt, stream};
use marchland_bots::Target;
use marchland_edge::client::auth_request_on;
use marchland_up::cluster::Cluster;
use serde_json::{Value, json};
use tokio::net::TcpSocket;
use tokio::time::{Instant, sleep, timeout};

use super::login::{LOOK_EVERY, time_rate};

const PASSWORD: &str = "the right password";
/// Keeps every node's hashing busy, without filling its queue.
const AT_ONCE: usize = 24;
const SIGN_INS_MAX: usize = 500;
/// More than the queues of three nodes hold.
const GUESSERS: usize = 256;
const FLOOD_FOR: Duration = Duration::from_secs(15);
const ANSWER_WITHIN: Duration = Duration::from_secs(30);

async fn post(targets: &[Target], number: usize, route: &str, password: &str) -> anyhow::Result<(u16, String)> {
    let socket = TcpSocket::new_v4()?;
    socket.bind((Ipv4Addr::from_bits(0x7f01_0001 + number as u32 % 0xf0_0000), 0).into())?;
    let stream = socket.connect(targets[number % targets.len()].address.parse()?).await?;
    let body = json!({ "username": format!("user{number}"), "password": password }).to_string();
    Ok(timeout(ANSWER_WITHIN, auth_request_on(stream, route, "", &body)).await.context("no answer")??)
}

/// An access token for each player, and how many were issued in a second.
async fn tokens(targets: &[Target], players: usize, route: &str) -> anyhow::Result<(Vec<String>, f64)> {
    let token = async |number| {
        let (status, body) = post(targets, number, route, PASSWORD).await?;
        ensure!(status == 200, "{route} is refused: {body}");
        Ok(serde_json::from_str::<Value>(&body)?["token"].as_str().unwrap_or_default().to_owned())
    };
    let began = Instant::now();
    let tokens = stream::iter(0..players).map(token).buffered(AT_ONCE).try_collect().await?;
    Ok((tokens, players as f64 / began.elapsed().as_secs_f64()))
}

/// Returns the players' tokens, and the figures.
pub(super) async fn measure(
    targets: &[Target],
    cluster: &Cluster,
    players: usize,
) -> anyhow::Result<(Vec<String>, Value)> {
    let (issued, sign_ups_per_s) = tokens(targets, players, "POST /sign-up").await?;
    let (_, sign_ins_per_s) = tokens(targets, players.min(SIGN_INS_MAX), "POST /sign-in").await?;
    let (end, [sent, hashed], mut time_rate_min) = (Instant::now() + FLOOD_FOR, [0, 0].map(AtomicUsize::new), 100);
    let guess = async |_| {
        while Instant::now() < end {
            let (status, body) = post(targets, sent.fetch_add(1, Relaxed), "POST /sign-in", "a wrong guess").await?;
            ensure!([401, 429].contains(&status), "a wrong password gets status {status}: {body}");
            hashed.fetch_add(usize::from(status == 401), Relaxed);
            // The guessers share the machine with the nodes, and must not measure their own load.
            sleep(Duration::from_millis(100)).await;
        }
        Ok(())
    };
    let watch = async {
        while Instant::now() < end {
            time_rate_min = time_rate_min.min(time_rate(cluster).await);
            sleep(LOOK_EVERY).await;
        }
    };
    tokio::join!(try_join_all((0..GUESSERS).map(guess)), watch).0?;
    let per_s = |count: &AtomicUsize| count.load(Relaxed) as f64 / FLOOD_FOR.as_secs_f64();
    let flood =
        json!({ "guesses_per_s": per_s(&sent), "hashed_per_s": per_s(&hashed), "time_rate_min": time_rate_min });
    Ok((issued, json!({ "sign_ups_per_s": sign_ups_per_s, "sign_ins_per_s": sign_ins_per_s, "flood": flood })))
}
