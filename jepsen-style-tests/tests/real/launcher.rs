//! `marchland launcher` installs and updates a game, is killed halfway, and refuses what was tampered with.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, ensure};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;
use tokio::sync::Notify;
use tokio::time::timeout;

use crate::desk::{Desk, WITHIN};
use crate::patron::Patron;
use crate::scene::{Outcome, Scene};

const LARGE_BYTES: usize = 1 << 20;
const START: &str = "#!/bin/sh\necho \"$MARCHLAND_TICKET|$MARCHLAND_CHARACTER|$*\" >\"$1\"\n";

/// Makes the web server stop in the middle of a large file.
#[derive(Default)]
struct Stall {
    is_on: AtomicBool,
    began: Notify,
}

async fn serve(listener: TcpListener, site: PathBuf, stall: Arc<Stall>) -> anyhow::Result<()> {
    let mut stalled = Vec::new();
    loop {
        let mut lines = BufReader::new(listener.accept().await?.0).lines();
        let request = lines.next_line().await?.unwrap_or_default();
        while lines.next_line().await?.is_some_and(|line| !line.is_empty()) {}
        let body = std::fs::read(site.join(&request.split(' ').nth(1).context("no path")?[1..]))?;
        let (mut stream, stalls) =
            (lines.into_inner(), body.len() == LARGE_BYTES && stall.is_on.load(Ordering::Relaxed));
        let head = format!("HTTP/1.1 200 OK\r\ncontent-length: {}\r\nconnection: close\r\n\r\n", body.len());
        stream.write_all(&[head.as_bytes(), &body[..body.len() >> usize::from(stalls)]].concat()).await?;
        if stalls {
            stalled.push(stream);
            stall.began.notify_one();
        }
    }
}

/// The first byte of each data file of the current version.
fn installed(dir: &Path) -> anyhow::Result<[u8; 2]> {
    let version = dir.join("versions").join(std::fs::read_to_string(dir.join("current"))?);
    Ok([std::fs::read(version.join("data/a"))?[0], std::fs::read(version.join("data/large"))?[0]])
}

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&["--nodes", "1"])?;
    let (desk, [game, site, dir]) =
        (Desk::of(scene, &cluster), ["game", "site", "dir"].map(|it| scene.folder.join(it)));
    let publish = async |version: u8| {
        std::fs::create_dir_all(game.join("data"))?;
        std::fs::write(game.join("start"), START)?;
        std::fs::write(game.join("data/a"), [version])?;
        std::fs::write(game.join("data/large"), vec![version; LARGE_BYTES])?;
        desk.run("manifest ~/game --out ~/site --start ./start -- ~/started").await
    };
    let (listener, stall) = (TcpListener::bind("127.0.0.1:0").await?, Arc::<Stall>::default());
    let url = format!("http://{}/manifest.json", listener.local_addr()?);
    let server = tokio::spawn(serve(listener, site.clone(), stall.clone()));
    let update = format!("launcher --manifest {url} --dir ~/dir");
    publish(1).await?;
    desk.fails("manifest ~/game --out ~/game/site --start start", "outside the game's folder").await?;
    ensure!(desk.run(&update).await?.contains("downloaded 3 of 3") && installed(&dir)? == [1, 1], "not installed");

    publish(2).await?;
    stall.is_on.store(true, Ordering::Relaxed);
    let mut killed = scene.binary.command();
    let mut killed = killed.args(["launcher", "--manifest", &url, "--dir"]).arg(&dir).stdout(Stdio::null()).spawn()?;
    timeout(WITHIN, stall.began.notified()).await?;
    desk.fails(&update, "another launcher").await?;
    killed.kill().await?;
    stall.is_on.store(false, Ordering::Relaxed);
    ensure!(installed(&dir)? == [1, 1], "half of an update is in use");

    let manifest = std::fs::read_to_string(site.join("manifest.json"))?;
    let hash = serde_json::from_str::<serde_json::Value>(&manifest)?["files"][1]["sha256"].take();
    std::fs::write(site.join("files").join(hash.as_str().context("no hash")?), vec![3; LARGE_BYTES])?;
    desk.fails(&update, "data/large does not match the manifest").await?;
    std::fs::write(site.join("manifest.json"), manifest.replace("data/a", "../../../a"))?;
    desk.fails(&update, "inside the game's folder").await?;
    ensure!(installed(&dir)? == [1, 1] && !scene.folder.join("a").exists(), "a refused update has changed something");
    publish(2).await?;
    ensure!(desk.run(&update).await?.contains("downloaded 1 of 3") && installed(&dir)? == [2, 2], "not updated");
    ensure!(std::fs::read_dir(dir.join("versions"))?.count() == 1, "an earlier version is left");

    cluster.start().await?;
    desk.run(&format!("{update} --edge {} --guest --character Ada", cluster.ready()?.nodes[0].ws)).await?;
    let started = std::fs::read_to_string(scene.folder.join("started"))?;
    let (ticket, rest) = started.split_once("|Ada|").context("no character")?;
    ensure!(!rest.contains(ticket), "the ticket is on the command line");
    let (nobody, ticket) = (Patron::at(&cluster, 1)?, serde_json::json!({ "refresh_token": ticket }));
    nobody.by("POST /refresh", ticket.clone()).await?.enter("Ada").await??;
    nobody.on_host(2).cannot("POST /refresh", ticket, "bad_token").await?;
    server.abort();
    cluster.stop().await?;
    Ok(Outcome::Shown("an update survived a kill and a tampered file, and the game's ticket worked once".into()))
}
