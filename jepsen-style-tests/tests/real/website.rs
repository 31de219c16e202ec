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

/// An HTTP server that keeps the headers and the body of every request that it accepts.
#[derive(Clone, Default)]
struct Receiver {
    accepted: Arc<Mutex<Vec<(String, String)>>>,
    /// Its response to the next request.
    refusal: Arc<Mutex<Option<&'static str>>>,
}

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
            let refusal = self.refusal.lock().unwrap().take();
            if refusal.is_none() {
                self.accepted.lock().unwrap().push((head, String::from_utf8(body)?));
            }
            let status = refusal.unwrap_or("204 No Content");
            stream.write_all(format!("HTTP/1.1 {status}\r\nContent-Length: 0\r\n\r\n").as_bytes()).await?;
        }
    }

    /// The events without repeats, and the number of repeats. It fails on a gap or a wrong signature.
    fn events(&self, secret: &str) -> anyhow::Result<(Vec<Value>, usize)> {
        let secret = BASE64_STANDARD.decode(secret.strip_prefix("whsec_").context("not a standard secret")?)?;
        let (key, requests) = (hmac::Key::new(hmac::HMAC_SHA256, &secret), self.accepted.lock().unwrap());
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

/// An operator skips an event for which the receiver has asked for a long pause, and resends it after the later ones.
async fn skip_and_resend(cluster: &Cluster, desk: &Desk<'_>, receiver: &Receiver) -> anyhow::Result<()> {
    *receiver.refusal.lock().unwrap() = Some("429 Too Many Requests\r\nRetry-After: 3600");
    for _ in 0..2 {
        desk.admin(r#"service call shop.grant {"ore":1} --character id:1"#).await?;
    }
    let names_remedy = async || Ok(desk.refuses("health", "webhook skip development").await.is_ok());
    cluster.until("health names the remedy", names_remedy).await?;
    let listed = &desk.admin("webhook list").await?[0];
    ensure!(listed["retry_in_ms"].as_u64() > Some(3_000_000), "{listed}");
    let id = listed["failing"]["id"].as_u64().context("no failing event")?;
    desk.refuses(&format!("webhook skip development {}", id + 1), "is not failing on").await?;
    desk.refuses(&format!("webhook skip other {id}"), "there is no webhook").await?;
    let has = |id: u64| {
        let is_it = |head: &str| header(head, "webhook-id").is_ok_and(|it| it.ends_with(&format!("_{id}")));
        receiver.accepted.lock().unwrap().iter().any(|(head, _)| is_it(head))
    };
    for (action, arrives) in [("skip", id + 1), ("resend", id)] {
        ensure!(!has(arrives), "event {arrives} arrived before the {action}");
        desk.admin(&format!("webhook {action} development {id}")).await?;
        cluster.until("the event arrives", async || Ok(has(arrives))).await?;
    }
    Ok(())
}

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    let receiver = Receiver::default();
    let (address, mut listening) = receiver.listen(([127, 0, 0, 1], 0).into()).await?;
    let url = format!("http://{address}/events");
    let mut cluster = scene.cluster(&["--grid", "2x1", "--open-ground-m", "64", "--webhook", &url])?;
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
    let mut bots = start_bots(scene, &cluster, "cross", 1)?;
    all_here(&cluster, 1).await?;
    skip_and_resend(&cluster, &desk, &receiver).await?;
    end_bots(&mut bots).await?;
    desk.until_well(&cluster, 3).await?;
    cluster.stop_all().await?;
    Ok(Outcome::Shown(format!("{grants} grants applied once; {} events in order, {repeats} repeats", events.len())))
}
