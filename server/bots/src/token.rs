//! What players ask a development cluster's pages for: sign-in tokens, and the map.

use std::sync::LazyLock;

use anyhow::{Context, ensure};
use serde::Deserialize;
use ureq::Agent;

/// The pages are on the cluster's own network, so no proxy is used.
static AGENT: LazyLock<Agent> = LazyLock::new(|| marchland_discovery::outgoing::direct_agent(&[]));

#[derive(Deserialize)]
struct Minted {
    token: String,
}

/// Asks the node at `http` (`http://host:port`) for a token of `account`.
pub async fn fetch(http: &str, account: &str) -> anyhow::Result<String> {
    let body = fetch_page(http, &format!("/play/token?name={account}")).await?;
    Ok(serde_json::from_str::<Minted>(&body).with_context(|| format!("{http} did not return a token"))?.token)
}

/// The map that the node at `http` gives out.
pub(super) async fn fetch_map(http: &str) -> anyhow::Result<String> {
    fetch_page(http, "/play/map.json").await
}

/// The body of a page of the node at `http`.
#[expect(clippy::disallowed_methods, reason = "bots never run in the simulator")]
pub async fn fetch_page(http: &str, path: &str) -> anyhow::Result<String> {
    let url = format!("{http}{path}");
    tokio::task::spawn_blocking(move || get(&url).with_context(|| format!("cannot fetch {url}"))).await?
}

fn get(url: &str) -> anyhow::Result<String> {
    // Tests kill nodes, so a pooled connection would often be dead.
    let mut response = AGENT.get(url).header("Connection", "close").call()?;
    let body = response.body_mut().read_to_string()?;
    ensure!(response.status().is_success(), "{}: {}", response.status(), body.trim());
    Ok(body)
}
