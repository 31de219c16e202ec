//! A studio's website: its shop repeats every grant, and its webhook receiver is down in turn with the nodes.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use anyhow::{Context, ensure};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use marchland_jepsen::cluster::Cluster;
use marchland_jepsen::web;
use ring::hmac;
use serde_json::Value;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{JoinHandle, JoinSet};

use crate::desk::Desk;
use crate::failover::{all_here, end_bots, start_bots};
use crate::scene::{Outcome, Scene};

const GRANTS_PER_TURN: usize = 8;

/// An HTTP server that keeps the headers and the body of every request.
#[derive(Clone, Default)]
struct Receiver(Arc<Mutex<Vec<(String, String)>>>);

impl Receiver {
    /// Aborting the task closes the port and all its connections, as killing a process would.
    async fn listen(&self, address: SocketAddr) -> anyhow::Result<(SocketAddr, JoinHandle<()>)> {
        let (listener, receiver) = (TcpListener::bind(address).await?, self.clone());
        let address = listener.local_addr()?;
        let serve = async move {
            let mut connections = JoinSet::new();
            while let Ok((stream, _)) = listener.accept().await {
                connections.spawn(receiver.clone().serve(BufReader::new(stream)));
            }
        };
        Ok((address, tokio::spawn(serve)))
    }

    async fn serve(self, mut stream: BufReader<TcpStream>) -> anyhow::Result<()> {
        loop {
            let mut head = String::new();
            while !head.ends_with("\r\n\r\n") {
                ensure!(stream.read_line(&mut head).await? > 0, "closed");
            }
            let mut body = vec![0; header(&head, "content-length")?.parse()?];
            stream.read_exact(&mut body).await?;
            self.0.lock().unwrap().push((head, String::from_utf8(body)?));
            stream.write_all(b"HTTP/1.1 204 No Content\r\n\r\n").await?;
        }
    }

    /// The events without repeats, and the number of repeats. It fails on a gap or a wrong signature.
    fn events(&self, secret: &str) -> anyhow::Result<(Vec<Value>, usize)> {
        let (key, requests) = (hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes()), self.0.lock().unwrap());
        let mut events: Vec<Value> = Vec::new();
        for (head, body) in requests.iter() {
            let signed = format!("{}.{}.{body}", header(head, "webhook-id")?, header(head, "webhook-timestamp")?);
            let signature = format!("v1,{}", BASE64_STANDARD.encode(hmac::sign(&key, signed.as_bytes())));
            ensure!(header(head, "webhook-signature")? == signature, "wrong signature: {head}");
            let event: Value = serde_json::from_str(body)?;
            let at = event["id"].as_u64().context("no id")? as usize - 1;
            if at == events.len() {
                events.push(event);
            } else {
                ensure!(events.get(at) == Some(&event), "{event} arrived after {} events", events.len());
            }
        }
        let repeats = requests.len() - events.len();
        Ok((events, repeats))
    }
}

fn header<'a>(head: &'a str, name: &str) -> anyhow::Result<&'a str> {
    let value = head.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "));
    value.with_context(|| format!("no {name} in {head}"))
}

/// Sends each order to every running node, until that node says that it is done.
async fn grant(cluster: &Cluster, secret: &str, turn: &str, down: u32) -> anyhow::Result<()> {
    for order in 0..GRANTS_PER_TURN {
        let key = format!("{turn} {order}");
        let key = [("idempotency-key", key.as_str())];
        for node in cluster.ready()?.nodes.iter().filter(|node| node.id != down) {
            let post =
                || web::call_with(&node.http, "/api/v1/characters/id:1/shop.grant", secret, &key, Some(r#"{"ore":1}"#));
            cluster.until("the grant is done", async || Ok(post().await?.0 == 200)).await?;
        }
    }
    Ok(())
}

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    let receiver = Receiver::default();
    let (address, mut listening) = receiver.listen(([127, 0, 0, 1], 0).into()).await?;
    let url = format!("http://{address}/events");
    let mut cluster = scene.cluster(&["--grid", "2x1", "--open-ground-m", "64", "--social", "--webhook", &url])?;
    cluster.start_by_hand().await?;
    let desk = Desk::of(scene, &cluster);
    let secret = &std::fs::read_to_string(cluster.data().join("website.key"))?.trim().to_owned();
    let mut bots = start_bots(scene, &cluster, "cross", 1)?;
    all_here(&cluster, 1).await?;
    for node in 1..=3 {
        listening.abort();
        grant(&cluster, secret, &format!("no receiver {node}"), 0).await?;
        cluster.until("health reports it", async || Ok(desk.refuses("health", "is failing").await.is_ok())).await?;
        listening = receiver.listen(address).await?.1;
        cluster.kill_node(node).await?;
        grant(&cluster, secret, &format!("no node {node}"), node).await?;
        cluster.start_node(node)?;
        cluster.node_ready(node).await?;
    }
    end_bots(&mut bots).await?;

    let (http, grants) = (&cluster.ready()?.nodes[0].http, 6 * GRANTS_PER_TURN);
    let read = async |path| anyhow::Ok(serde_json::from_str::<Value>(&web::call(http, path, secret, None).await?.1)?);
    let profile = read("/api/v1/characters/id:1/profile").await?;
    ensure!(profile["result"]["items"].as_array().map(Vec::len) == Some(grants), "{profile}");
    let has_all = async || Ok(read("/api/v1/events").await?["last"] == receiver.events(secret)?.0.len());
    cluster.until("the receiver has every event", has_all).await?;
    let (events, repeats) = receiver.events(secret)?;
    ensure!(events.iter().filter(|event| event["type"] == "OreGranted").count() == grants, "{events:?}");
    ensure!(web::call(http, "/api/v1/events", "a wrong secret", None).await?.0 == 401);
    desk.until_well(&cluster, 3).await?;
    cluster.stop_all().await?;
    Ok(Outcome::Shown(format!("{grants} grants applied once; {} events in order, {repeats} repeats", events.len())))
}
