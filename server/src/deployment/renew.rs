//! `admin certs renew`. Keys stay the same, so no secret is sent, and a node replaces a single file.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::Context;
use futures::future::join_all;
use marchland_admin::client::{AdminNode, Worlds};
use marchland_proto::net::renew_certificate;
use marchland_proto::storage::NodeState;
use marchland_types::output::println;
use serde::Serialize;

use super::{Deployment, read};
use crate::certs::lifetime;
use crate::up::layout::write;

#[derive(Default, Serialize)]
struct Renewed {
    days: u32,
    files: Vec<PathBuf>,
    /// The nodes that have stored theirs.
    delivered: Vec<u32>,
    /// What the operator must do for the others.
    to_do: Vec<String>,
    helm_values: Vec<PathBuf>,
}

impl Deployment {
    pub(super) async fn renew(self, days: u32, as_json: bool) -> anyhow::Result<ExitCode> {
        let (profile, mut renewed) = (&self.profile, Renewed { days, ..Renewed::default() });
        let mut pairs = vec![[&profile.certificate, &profile.key].map(|it| profile.file(it))];
        for (name, world) in &profile.worlds {
            pairs.extend(self.nodes_of(name).map(|it| [it.config.tls.certificate.clone(), it.config.tls.key.clone()]));
            let of_pods = |release| ["pem", "key"].map(|it| profile.file(format!("helm-{release}.{it}")));
            pairs.extend(world.kubernetes.as_ref().map(of_pods));
        }
        for [certificate, key] in pairs {
            let pem = renew_certificate(&self.authority, (&read(&certificate)?, &read(&key)?), lifetime(days));
            write(&certificate, pem.with_context(|| certificate.display().to_string())?.as_bytes(), false)?;
            renewed.files.push(certificate);
        }
        renewed.helm_values.extend(Self::open(profile.clone())?.write_helm_values()?.into_values());
        for (name, _) in profile.worlds.iter().filter(|(_, world)| world.kubernetes.is_none()) {
            self.deliver(name, &mut renewed).await?;
        }
        let Renewed { files, delivered, to_do, helm_values, .. } = &renewed;
        if as_json {
            println!("{}", serde_json::to_string(&renewed)?);
        } else {
            println!("renewed {} certificates for {days} days", files.len());
            delivered.iter().for_each(|node| println!("node {node} has its new certificate"));
            to_do.iter().for_each(|line| println!("{line}"));
            helm_values.iter().for_each(|path| println!("apply {} with `helm upgrade`", path.display()));
        }
        Ok(if to_do.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
    }

    async fn deliver(&self, world: &str, renewed: &mut Renewed) -> anyhow::Result<()> {
        let cluster = self.profile.connect(Worlds::Named(world)).await?.current().await;
        let answers = join_all(cluster.nodes.iter().map(AdminNode::status)).await;
        let rosters = answers.iter().flatten().filter_map(|status| status.roster.clone());
        let roster = rosters.max_by_key(|roster| roster.epoch).unwrap_or_default().nodes;
        let running = answers.iter().zip(&cluster.nodes).filter_map(|(it, node)| Some((it.as_ref().ok()?.node, node)));
        let mut running = BTreeMap::from_iter(running);
        let send = async |node: &AdminNode, file: &Path| anyhow::Ok(node.renew_certificate(read(file)?).await?);
        for config in self.nodes_of(world).map(|it| &it.config) {
            let (number, file) = (config.node, &config.tls.certificate);
            let failure = match running.remove(&number) {
                _ if roster.iter().any(|it| it.node == number && it.state() == NodeState::Removed) => continue,
                Some(node) => send(node, file).await.err().map(|error| error.to_string()),
                None => Some(if config.is_shard() { "it does not respond" } else { "it is an edge" }.to_owned()),
            };
            match failure {
                None => renewed.delivered.push(number),
                Some(why) => renewed.to_do.push(format!("copy {} to node {number}: {why}", file.display())),
            }
        }
        let unknown =
            |node| format!("node {node} was not renewed: copy its folder back, without its data, and repeat this");
        renewed.to_do.extend(running.keys().map(unknown));
        Ok(())
    }
}
