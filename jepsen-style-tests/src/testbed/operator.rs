//! What an operator does and sees, with the commands of the manual.

use std::time::Duration;

use anyhow::{Context, bail, ensure};
use marchland_admin::client::AdminCluster;
use marchland_admin::files::{Files, to_bundle};
use marchland_admin::profile::Profile;
use marchland_proto::net::TokioTransport;
use serde::Deserialize;
use serde_json::Value;
use tokio::time::{Instant, sleep, timeout};

use super::{PATIENCE, Testbed};
use crate::web;

const ASK_EVERY: Duration = Duration::from_millis(500);

/// What `admin health --json` prints.
#[derive(Debug, Default, Deserialize)]
pub struct Health {
    pub well: bool,
    line: String,
    findings: Vec<Finding>,
}

#[derive(Debug, Deserialize)]
struct Finding {
    kind: String,
    nodes: Vec<u32>,
    /// Of a node that did not answer.
    #[serde(default)]
    address: String,
    cause: String,
}

/// What health should report about a node: a finding of one of these kinds, whose cause contains that text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sign {
    pub node: u32,
    pub any_of: &'static [(&'static str, &'static str)],
}

impl Health {
    pub fn causes(&self) -> String {
        let causes = self.findings.iter().map(|it| format!("{:?} {}: {}", it.nodes, it.kind, it.cause));
        if self.findings.is_empty() { self.line.clone() } else { Vec::from_iter(causes).join("; ") }
    }
}

impl Testbed {
    async fn run_admin(&self, line: &str) -> anyhow::Result<(bool, String)> {
        let profile = self.deployment.to_string_lossy();
        let words = ["admin", "--profile", &profile, "--json"].into_iter().chain(line.split(' '));
        let (status, output) = self.setup.binary.run(&Vec::from_iter(words), PATIENCE).await?;
        Ok((status.success(), output))
    }

    /// Runs `admin LINE`, and fails with its output unless it succeeds.
    pub async fn admin(&self, line: &str) -> anyhow::Result<Value> {
        let (succeeded, output) = self.run_admin(line).await?;
        ensure!(succeeded, "admin {line}: {}", output.trim());
        // Warnings follow the document.
        let document = serde_json::Deserializer::from_str(&output).into_iter().next();
        document.context("no output")?.with_context(|| format!("admin {line}: {output}"))
    }

    /// Publishes these files, or else goes back. Dropping the future kills the command.
    pub async fn publish(&self, files: Option<Files>) -> anyhow::Result<Value> {
        let mut command = self.setup.binary.command();
        command.args(["publish", "--yes", "--json", "--profile"]).arg(&self.deployment);
        if let Some(files) = files {
            let bundle = self.deployment.join("patch.bundle");
            std::fs::write(&bundle, to_bundle(&files))?;
            command.arg("--from").arg(bundle);
        } else {
            command.arg("--back");
        }
        let output = timeout(PATIENCE, command.output()).await??;
        let [document, errors] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
        ensure!(output.status.success(), "{} {}", document.trim(), errors.lines().last().unwrap_or_default());
        Ok(serde_json::from_str(&document)?)
    }

    /// Repeats a command until it succeeds, because other faults may refuse it for a while.
    pub async fn insist(&self, line: &str) -> anyhow::Result<Value> {
        let end = Instant::now() + PATIENCE;
        loop {
            match self.admin(line).await {
                Err(_) if Instant::now() < end => sleep(ASK_EVERY).await,
                result => return result,
            }
        }
    }

    pub async fn health(&self) -> anyhow::Result<Health> {
        let (_, output) = self.run_admin("health").await?;
        serde_json::from_str(&output).with_context(|| format!("admin health: {output}"))
    }

    /// The kind of the finding that shows a sign.
    pub fn shows<'a>(&self, health: &'a Health, sign: &Sign) -> Option<&'a str> {
        let concerns = |it: &Finding| it.nodes.contains(&sign.node) || it.address == self.grpc(sign.node);
        let names = |it: &Finding| sign.any_of.iter().any(|(kind, text)| it.kind == *kind && it.cause.contains(text));
        health.findings.iter().find(|it| concerns(it) && names(it)).map(|it| it.kind.as_str())
    }

    async fn readiness(&self, node: u32) -> anyhow::Result<()> {
        let (status, reason) = web::get(&self.http(node), "/readyz").await?;
        ensure!(status == 200, "node {node} is not ready: {}", reason.trim());
        Ok(())
    }

    /// Waits until a node serves players.
    pub async fn until_ready(&self, node: u32) -> anyhow::Result<()> {
        until(async || self.readiness(node).await).await.map(drop)
    }

    /// Waits until all nodes are ready and health finds nothing. Returns how long that took.
    pub async fn until_well(&self) -> anyhow::Result<Duration> {
        until(async || {
            for node in self.nodes() {
                self.readiness(node).await?;
            }
            let health = self.health().await?;
            ensure!(health.well, "{}", health.causes());
            Ok(())
        })
        .await
    }

    /// Clients of the nodes, for what no command shows.
    pub fn admin_cluster(&self) -> anyhow::Result<AdminCluster> {
        let addresses = self.nodes().map(|node| self.grpc(node)).collect();
        Ok(Profile::load(&self.deployment)?.endpoint(addresses)?.connect(&TokioTransport)?)
    }
}

async fn until(check: impl AsyncFn() -> anyhow::Result<()>) -> anyhow::Result<Duration> {
    let began = Instant::now();
    while let Err(error) = check().await {
        if began.elapsed() > PATIENCE {
            bail!("after {PATIENCE:?}: {error:#}");
        }
        sleep(ASK_EVERY / 2).await;
    }
    Ok(began.elapsed())
}
