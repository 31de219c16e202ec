//! Shared setup for the benchmarks of the demo with its services: idle players, and calls from outside.

use std::time::Duration;

use anyhow::{Context, ensure};
use futures::{StreamExt, TryStreamExt};
use marchland_admin::client::AdminCluster;
use marchland_bots::fetch_token;
use marchland_edge::client::{Login, PlayerClient};
use marchland_node::config::GroundConfig;
use marchland_proto::client::Action;
use marchland_proto::client::input::What;
use marchland_proto::cluster::outside_call::Target;
use marchland_proto::cluster::{
    OperateRequest, OutsideCall, ServiceOutcome, ServiceRequest, operate_request, service_request,
};
use marchland_types::seam::Entropy;
use marchland_up::LocalCluster;
use marchland_up::layout::Asked;
use marchland_up::ready::ReadyNode;
use serde_json::Value;
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::login_client::connect;
use crate::site::Site;

pub(super) type Client = PlayerClient<TcpStream>;

const REPLY_WITHIN: Duration = Duration::from_secs(10);
const SIGN_INS_AT_ONCE: usize = 32;

/// Three nodes with one region, so large that players hardly see each other.
pub(super) fn world(dir: &Site) -> anyhow::Result<Asked> {
    let ground = Some(GroundConfig::Open { side_m: 5_000.0 });
    Ok(Asked { ground, social: Some(true), ..dir.asked(&crate::failover::plan("aurora", dir)?) })
}

/// Signs players in across all edges, and runs `play` for each as soon as it is in.
pub(super) async fn join<T: Send + 'static, F: Future<Output = anyhow::Result<T>> + Send + 'static>(
    servers: &LocalCluster,
    count: usize,
    play: impl Fn(usize, Client) -> F,
) -> anyhow::Result<tokio::task::JoinSet<anyhow::Result<T>>> {
    let targets = servers.ready().nodes.iter().map(ReadyNode::target).collect::<anyhow::Result<Vec<_>>>()?;
    let sign_in = async |number: usize| {
        let (target, character_name) = (&targets[number % targets.len()], format!("player-{number}"));
        let token = fetch_token(&target.http, &character_name).await?;
        anyhow::Ok((number, connect(target, &Login::SignIn { token, character_name }).await?))
    };
    let mut joining = std::pin::pin!(futures::stream::iter(0..count).map(sign_in).buffer_unordered(SIGN_INS_AT_ONCE));
    let mut players = tokio::task::JoinSet::new();
    while let Some((number, client)) = joining.try_next().await? {
        players.spawn(play(number, client));
    }
    Ok(players)
}

/// Sends an action, and returns the number of its command.
pub(super) async fn send(client: &mut Client, code: u32, body: Vec<u8>) -> anyhow::Result<u64> {
    let seq = client.input(What::Action(Action { code, body: body.into() }), 0)?;
    client.flush().await?;
    Ok(seq)
}

/// Reads frames until `end`.
pub(super) async fn idle(client: &mut Client, end: Instant) -> anyhow::Result<()> {
    while timeout_at(end, client.next()).await.ok().transpose()?.is_some() {}
    Ok(())
}

/// Sends an action that must succeed, and returns its reply.
pub(super) async fn call(client: &mut Client, code: u32, body: Vec<u8>) -> anyhow::Result<marchland_rules::Bytes> {
    let (seq, end) = (send(client, code, body).await?, Instant::now() + REPLY_WITHIN);
    loop {
        timeout_at(end, client.next()).await.context("a call was not answered")??;
        if let Some(reply) = client.view.take_replies().into_iter().find(|reply| reply.command_seq == seq) {
            ensure!(reply.code == 0, "a call failed: {}", String::from_utf8_lossy(&reply.body));
            return Ok(reply.body);
        }
    }
}

/// Runs a service command or a character command, and returns its reply.
pub(super) async fn call_service(
    admin: &AdminCluster,
    name: &str,
    target: Target,
    arguments: Value,
) -> anyhow::Result<Value> {
    let call = OutsideCall {
        idempotency_key: marchland_node::seams::SystemEntropy.next_u64().to_string(),
        name: name.into(),
        target: Some(target),
        arguments: arguments.to_string(),
        ..OutsideCall::default()
    };
    let what = operate_request::What::Service(ServiceRequest { what: Some(service_request::What::Call(call)) });
    let answered = async {
        loop {
            // Without a reply, a group has no leader at the moment.
            match admin.nodes[0].operate(OperateRequest { what: Some(what.clone()) }).await?.service {
                Some(reply) if reply.outcome() == ServiceOutcome::Done => {
                    return Ok(serde_json::from_str(&reply.body)?);
                }
                Some(reply) if !matches!(reply.outcome(), ServiceOutcome::Running | ServiceOutcome::Queued) => {
                    anyhow::bail!("{name} failed: {}", reply.body)
                }
                _ => sleep(Duration::from_millis(20)).await,
            }
        }
    };
    timeout(super::SETTLED_WITHIN, answered).await.with_context(|| format!("{name} was not answered"))?
}
