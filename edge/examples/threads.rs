//! Frames per second of a saturated edge, with one thread and with two.
//!
//! `cargo run --release -p marchland-edge --example threads`
//!
//! A fake owner ticks as fast as the edge can follow. The players discard their frames in bulk, so that even on two
//! cores the edge gets most of the machine.

#[path = "../tests/all/support/mod.rs"]
#[allow(dead_code, reason = "the tests use all of it")]
mod support;

use std::io::Read;
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use marchland_edge::{EdgeOptions, SUBPROTOCOL};
use marchland_proto::client::{ClientMessage, Hello, SignIn, client_message::Body, hello::How};
use prost::Message;
use support::World;
use tokio::time::{Instant, sleep};
use tokio_tungstenite::tungstenite::{self, ClientRequestBuilder};

const PLAYERS: u64 = 400;
const TICKS_AHEAD: u64 = 4;
const TICKS_PER_READ: u64 = 50;
const RUN: Duration = Duration::from_secs(3);

fn enter(address: SocketAddr, number: u64) -> TcpStream {
    let request = ClientRequestBuilder::new(format!("ws://{address}").parse().unwrap()).with_sub_protocol(SUBPROTOCOL);
    let (mut ws, _) = tungstenite::client(request, TcpStream::connect(address).unwrap()).unwrap();
    let how = Some(How::SignIn(SignIn { token: "token".into(), character_name: format!("player-{number}") }));
    let body = Some(Body::Hello(Hello { protocol_version: 1, how, ..Hello::default() }));
    ws.send(ClientMessage { body }.encode_to_vec().into()).unwrap();
    ws.get_ref().set_nonblocking(true).unwrap();
    ws.into_inner()
}

// The worker drives the listening socket while `enter` blocks.
#[tokio::main(worker_threads = 1)]
async fn frames_per_s(workers: usize) -> f64 {
    let world = World::start(40).await;
    let edge = world.edge(EdgeOptions { workers, ..world.options() }).await;
    let mut players = Vec::from_iter((0..PLAYERS).map(|number| enter(edge.local_addr(), number)));
    sleep(Duration::from_secs(2)).await;
    let (before, first_tick, began) = (edge.stats(), world.lock().tick, Instant::now());
    assert_eq!(before.clients, PLAYERS);
    let (mut discarded, mut read_at) = (vec![0; 64 * 1024], 0);
    while began.elapsed() < RUN {
        let sent = (edge.stats().ticks - before.ticks) / workers as u64;
        if world.lock().tick - first_tick < sent + TICKS_AHEAD {
            world.lock().tick();
        } else if sent >= read_at {
            players.iter_mut().for_each(|player| drop(player.read(&mut discarded)));
            read_at = sent + TICKS_PER_READ;
        } else {
            sleep(Duration::from_millis(1)).await;
        }
    }
    edge.shutdown();
    (edge.stats().frames - before.frames) as f64 / began.elapsed().as_secs_f64()
}

fn main() {
    for _ in 0..5 {
        let (one, two) = (frames_per_s(1), frames_per_s(2));
        println!("frames per second: {one:.0} with one thread, {two:.0} with two; ratio {:.2}", two / one);
    }
}
