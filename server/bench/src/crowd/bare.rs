//! The baseline of `crowd`: a bare tokio-tungstenite server that sends frames of the same size at the same rate,
//! without a world, without interest, without durability but for one `fdatasync` a tick.

use std::io::Write;
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::Context;
use clap::Args;
use futures::{SinkExt, StreamExt};
use hdrhistogram::Histogram;
use marchland_node::seams::SystemClock;
use marchland_types::limits::TICK_MS;
use marchland_types::output::eprintln;
use marchland_types::seam::Clock;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior, interval, timeout_at};
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;

use super::baseline::BareLoad;
use super::walker::{Counts, sample_command_bytes};

/// Arguments of the hidden `marchland bench bare`.
#[derive(Args, Clone, Debug)]
pub struct BareArgs {
    /// Port on loopback.
    #[arg(long)]
    port: u16,
    /// Frame size in bytes.
    #[arg(long)]
    frame_bytes: usize,
    /// File to sync once per tick.
    #[arg(long)]
    sync: PathBuf,
}

/// Serves until the process is ended.
pub fn run(args: &BareArgs) -> anyhow::Result<()> {
    let mut file =
        std::fs::File::create(&args.sync).with_context(|| format!("cannot create {}", args.sync.display()))?;
    std::thread::Builder::new().name("sync".into()).spawn(move || {
        loop {
            std::thread::sleep(Duration::from_millis(TICK_MS));
            if file.write_all(&[0; 512]).and_then(|()| file.sync_data()).is_err() {
                return;
            }
        }
    })?;
    let (port, frame_bytes) = (args.port, args.frame_bytes);
    // One thread serves all sockets, as in an edge.
    let server = std::thread::Builder::new().name("bare".into()).spawn(move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        tokio::task::LocalSet::new().block_on(&runtime, serve(port, frame_bytes))
    })?;
    server.join().ok().context("the server thread panicked")?
}

async fn serve(port: u16, frame_bytes: usize) -> anyhow::Result<()> {
    let listener = TcpListener::bind(("127.0.0.1", port)).await?;
    let clock = SystemClock::start();
    loop {
        let (stream, _) = listener.accept().await?;
        stream.set_nodelay(true)?;
        tokio::task::spawn_local(async move {
            if let Err(error) = player(stream, frame_bytes, clock).await {
                eprintln!("bare server: {error}");
            }
        });
    }
}

async fn player(stream: TcpStream, frame_bytes: usize, clock: SystemClock) -> anyhow::Result<()> {
    let config = WebSocketConfig::default().read_buffer_size(4096).write_buffer_size(0);
    let mut socket = tokio_tungstenite::accept_async_with_config(stream, Some(config)).await?;
    let mut ticks = interval(Duration::from_millis(TICK_MS));
    ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
    loop {
        tokio::select! {
            heard = socket.next() => match heard {
                Some(Ok(_)) => {}
                Some(Err(_)) | None => return Ok(()),
            },
            _ = ticks.tick() => {
                // The time goes first, as a player reads it.
                let mut frame = vec![0x5a; frame_bytes.max(8)];
                frame[..8].copy_from_slice(&clock.wall_ms().to_le_bytes());
                if socket.send(Message::Binary(frame.into())).await.is_err() {
                    return Ok(());
                }
            }
        }
    }
}

/// Connects so many players to the server at `port`. They note how old their frames are.
pub(super) async fn players(
    port: u16,
    load: BareLoad,
    counts: Arc<Counts>,
    times: Arc<Mutex<Histogram<u64>>>,
) -> anyhow::Result<JoinSet<()>> {
    let clock = SystemClock::start();
    let mut players = JoinSet::new();
    for number in 0..load.players {
        let (counts, times) = (counts.clone(), times.clone());
        let stream = TcpStream::connect(("127.0.0.1", port)).await.context("cannot connect to the bare server")?;
        stream.set_nodelay(true)?;
        let (mut socket, _) = tokio_tungstenite::client_async(format!("ws://127.0.0.1:{port}/"), stream).await?;
        players.spawn(async move {
            let every = if load.send_commands { Duration::from_millis(100) } else { Duration::from_hours(24) };
            let command = vec![0x5a; sample_command_bytes()];
            let mut next = Instant::now() + every * (number as u32 % 100 + 1) / 100;
            loop {
                match timeout_at(next, socket.next()).await {
                    Ok(Some(Ok(Message::Binary(frame)))) if frame.len() >= 8 => {
                        if counts.measuring.load(Ordering::Relaxed) {
                            counts.frames.fetch_add(1, Ordering::Relaxed);
                            let mut sent = [0; 8];
                            sent.copy_from_slice(&frame[..8]);
                            if let Ok(mut times) = times.lock() {
                                let _ = times.record(clock.wall_ms().saturating_sub(u64::from_le_bytes(sent)));
                            }
                        }
                    }
                    Ok(Some(Ok(_))) => {}
                    Ok(Some(Err(_)) | None) => return,
                    Err(_) => {
                        next += every;
                        if socket.send(Message::Binary(command.clone().into())).await.is_err() {
                            return;
                        }
                    }
                }
            }
        });
    }
    Ok(players)
}
