//! A cluster whose certificates are those of an earlier version gets another authority, other certificates, operators
//! with names and a list of denied certificates, node by node, while players are there. The holder of a denied
//! certificate is locked out within seconds, and no other client notices.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, ensure};
use marchland_jepsen::cluster::{Cluster, REGION};
use marchland_jepsen::web;

use crate::certificates::cluster_name;
use crate::scene::{Load, Outcome, Scene};

const NODES: [u32; 3] = [1, 2, 3];
const PLAYERS: usize = 6;
/// Acknowledgements that players must get after each step.
const GOES_ON: usize = 20;
/// Longest time for one call of the binary.
const CALL_WITHIN: Duration = Duration::from_secs(20);
/// What a node says when it has taken other files.
const TAKEN: &str = "reloaded the node's certificates";

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&[])?;
    cluster.start_by_hand().await?;
    let mut load = Load::start(&cluster, PLAYERS)?;
    load.until_acknowledged(GOES_ON).await?;

    // Both authorities everywhere, then the new one's certificates, then the new one alone.
    let desk = Desk::new(scene, &cluster)?;
    desk.call(&["certs", "authority", "--cluster", &desk.cluster, "--out", &desk.new]).await?;
    let [old, new] = [cluster.data().join("authority.pem"), Path::new(&desk.new).join("authority.pem")];
    let both = std::fs::read_to_string(&old)? + &std::fs::read_to_string(&new)?;
    let (data, stolen) = (cluster.data(), scene.folder.join("stolen"));
    std::fs::create_dir(&stolen)?;
    for name in ["node.pem", "node.key"] {
        std::fs::copy(data.join("node-3").join(name), stolen.join(name))?;
    }
    exchange(&old, &both)?;
    taken(&cluster, &NODES, 1).await?;
    for node in NODES {
        let out = data.join(format!("node-{node}/node"));
        desk.sign(&["node", "--node", &node.to_string(), "--roles", "shard,edge", "--worlds", "1", "--replace"], &out)
            .await?;
        taken(&cluster, &[node], 2).await?;
        load.until_acknowledged(GOES_ON).await?;
    }
    desk.sign(&["node", "--node", "0", "--roles", "admin", "--worlds", "all", "--replace"], &data.join("admin"))
        .await?;
    exchange(&old, &std::fs::read_to_string(&new)?)?;
    taken(&cluster, &NODES, 3).await?;
    load.until_acknowledged(GOES_ON).await?;
    ensure!(cluster.verify().await?.sound(), "the world is damaged");
    let said = desk.admin(&cluster, &stolen.join("node"), &["cluster", "status"]).await?;
    ensure!(
        said.1.contains("did not respond") || said.1.contains("UnknownIssuer"),
        "the old authority still counts: {}",
        said.1
    );

    // Named operators. The node that runs an admin command logs it.
    let [ada, eve] = ["ada", "eve"].map(|name| scene.folder.join(name));
    desk.sign(&["operator", "--name", "ada", "--role", "operator"], &ada).await?;
    desk.sign(&["operator", "--name", "eve", "--role", "viewer"], &eve).await?;
    let (owner, order) = (cluster.leader(REGION).await?, ["region", "move", "--region", "1"]);
    let (is_done, refused) = desk.admin(&cluster, &eve, &order).await?;
    ensure!(!is_done && refused.contains("eve is a viewer"), "a viewer gives orders: {refused}");
    ensure!(desk.admin(&cluster, &eve, &["cluster", "status"]).await?.0, "a viewer cannot look");
    let (is_done, moved) = desk.admin(&cluster, &ada, &order).await?;
    ensure!(is_done, "an operator cannot give orders: {moved}");
    let audit = cluster.said(owner)?;
    let noted = audit.lines().find(|line| line.contains("audit: move")).context("no audit")?;
    ensure!(noted.contains("ada (certificate "), "no name in {noted}");

    // A list of denied certificates, given to one node after the other.
    let list = data.join("denied");
    std::fs::write(&list, "")?;
    for node in NODES {
        let file = cluster.node_config(node);
        std::fs::write(&file, std::fs::read_to_string(&file)?.replace("[tls]", "[tls]\ndenied = \"../denied\""))?;
        cluster.stop_node(node).await?;
        cluster.start_node(node)?;
        cluster.node_ready(node).await?;
    }
    load.until_acknowledged(GOES_ON).await?;
    ensure!(desk.admin(&cluster, &ada, &["cluster", "status"]).await?.0, "nobody denied ada yet");
    let signed_in = desk.admin(&cluster, &ada, &["dashboard", "sign-in"]).await?.1;
    let ticket = signed_in.split_whitespace().skip_while(|word| *word != "ticket").nth(1).context("no ticket")?;
    let http = cluster.ready()?.nodes[0].http.clone();
    let with_ticket = async || anyhow::Ok(web::call(&http, "/api/v1/operations", ticket, None).await?.0);
    ensure!(with_ticket().await? == 200, "the ticket is not taken: {signed_in}");
    let certificate = ada.with_extension("pem").display().to_string();
    let line = desk.call(&["certs", "deny", "--certificate", &certificate]).await?;
    std::fs::write(&list, line)?;
    cluster.until("ada is denied", async || Ok(!desk.admin(&cluster, &ada, &["cluster", "status"]).await?.0)).await?;
    cluster.until("ada's ticket has ended", async || Ok(with_ticket().await? == 401)).await?;
    ensure!(desk.admin(&cluster, &eve, &["cluster", "status"]).await?.0, "another operator is denied, too");

    load.settle().await?;
    let verdict = load.judge(&cluster, &[]).await?;
    cluster.unharmed()?;
    cluster.stop_all().await?;
    Ok(Outcome::Shown(format!("{PLAYERS} players: {verdict}; {noted}")))
}

/// Where an operator sits, with the new authority.
struct Desk<'a> {
    scene: &'a Scene,
    cluster: String,
    new: String,
}

impl<'a> Desk<'a> {
    fn new(scene: &'a Scene, cluster: &Cluster) -> anyhow::Result<Self> {
        let new = scene.folder.join("new").display().to_string();
        Ok(Self { scene, cluster: cluster_name(cluster)?, new })
    }

    /// Runs the binary; returns what it printed.
    async fn call(&self, arguments: &[&str]) -> anyhow::Result<String> {
        let (status, text) = self.scene.binary.run(arguments, CALL_WITHIN).await?;
        ensure!(status.success(), "{arguments:?} ended with {status}: {text}");
        Ok(text)
    }

    /// Has the new authority sign a certificate.
    async fn sign(&self, what: &[&str], out: &Path) -> anyhow::Result<()> {
        let out = out.display().to_string();
        let by = ["--cluster", &self.cluster, "--authority", &self.new, "--out", &out];
        self.call(&[&["certs"], what, &by].concat()).await.map(drop)
    }

    /// Asks the cluster with this certificate. Returns whether that was well, and what was said.
    async fn admin(&self, cluster: &Cluster, certificate: &Path, what: &[&str]) -> anyhow::Result<(bool, String)> {
        let path = |path: PathBuf| path.display().to_string();
        let (data, nodes) = (cluster.data(), &cluster.ready()?.nodes);
        let files = [
            path(data.join("authority.pem")),
            path(certificate.with_extension("pem")),
            path(certificate.with_extension("key")),
            path(data.join("admin.token")),
        ];
        let mut arguments = vec!["admin"];
        arguments.extend(nodes.iter().flat_map(|node| ["--endpoint", &node.grpc]));
        arguments.extend(
            ["--authority", "--certificate", "--key", "--token-file"].iter().zip(&files).flat_map(|(k, v)| [*k, v]),
        );
        arguments.extend(what);
        let (status, text) = self.scene.binary.run(&arguments, CALL_WITHIN).await?;
        Ok((status.success(), text))
    }
}

/// A reader finds the old text or the new one.
fn exchange(path: &Path, text: &str) -> anyhow::Result<()> {
    let new = path.with_extension("new");
    std::fs::write(&new, text)?;
    Ok(std::fs::rename(new, path)?)
}

/// Waits until each of these nodes has taken other certificates so many times.
async fn taken(cluster: &Cluster, nodes: &[u32], times: usize) -> anyhow::Result<()> {
    let have = || {
        nodes.iter().try_fold(true, |all, node| anyhow::Ok(all && cluster.said(*node)?.matches(TAKEN).count() >= times))
    };
    cluster.until("the nodes take the new files", async || have()).await
}
