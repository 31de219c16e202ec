//! `marchland init`: a CA, secrets, an operator profile and the folders of the first world.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context, ensure};
use clap::Args;
use marchland_admin::command::NewWorldArgs;
use marchland_admin::profile::{self, Profile};
use marchland_proto::net::make_authority;
use marchland_types::output::println;
use marchland_types::seam::Entropy;
use toml::{Value, toml};

use super::backups::{BackupArgs, SECRET_KEY};
use super::node_folder::{GAME_FILE, Template, set};
use super::tls::TlsArgs;
use super::{Deployment, read};
use crate::config::{DiscoveryConfig, WorldConfig, is_inside};
use crate::node::ServeAny;
use crate::seams::SystemEntropy;
use crate::up::layout::{create_dir, write};

const CONSUL_TOKEN: &str = "consul.token";

/// Arguments of `marchland init`.
#[derive(Args, Clone, Debug)]
#[command(after_help = "Example: marchland init --out live --hosts 203.0.113.7 --domain play.example.com")]
pub struct InitArgs {
    /// Folder to write. It must be new or empty.
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    #[command(flatten)]
    shape: NewWorldArgs,
    /// Name of the first world.
    #[arg(long, value_name = "NAME", default_value = "aurora")]
    world: String,
    /// Name of the cluster: letters, digits and dashes. [default: random]
    #[arg(long, value_name = "NAME")]
    cluster: Option<String>,
    /// Discover the nodes' addresses in DNS: NAME:PORT for A records, or the name of SRV records.
    #[arg(long, value_name = "NAME[:PORT]", conflicts_with_all = ["consul", "kubernetes"])]
    dns: Option<String>,
    /// Ask this name server instead of the system's.
    #[arg(long, value_name = "IP:PORT", requires = "dns", conflicts_with_all = ["consul", "kubernetes"])]
    dns_server: Option<SocketAddr>,
    /// Register the nodes with the Consul agent at this URL, and discover their addresses there.
    #[arg(long, value_name = "URL", conflicts_with = "kubernetes")]
    consul: Option<String>,
    /// File with an ACL token for Consul.
    #[arg(long, value_name = "PATH", requires = "consul", conflicts_with_all = ["dns", "kubernetes"])]
    consul_token_file: Option<PathBuf>,
    #[command(flatten)]
    tls: TlsArgs,
    #[command(flatten)]
    backups: BackupArgs,
    /// The world runs a GDScript game that is published to it. This is the default in such a game's folder.
    #[arg(long)]
    published: bool,
    /// Print one JSON document and nothing else.
    #[arg(long)]
    json: bool,
}

fn secret() -> String {
    String::from_iter((0..4).map(|_| format!("{:016x}", SystemEntropy.next_u64()))) + "\n"
}

/// `game_server` is the name of the program that must run the nodes, unless that is the demo's.
pub(crate) fn init(args: &InitArgs, serve: ServeAny<'_>, game_server: Option<&str>) -> anyhow::Result<ExitCode> {
    let InitArgs { out, shape, world, cluster, dns, dns_server, consul, consul_token_file, json, .. } = args.clone();
    let cluster = cluster.unwrap_or_else(|| format!("cluster-{:08x}", SystemEntropy.next_u64() as u32));
    let authority = make_authority(&cluster)?;
    let mut shared = vec![("authority.pem", authority.certificate_pem.clone()), ("admin.token", secret())];
    shared.extend(consul_token_file.as_deref().map(read).transpose()?.map(|token| (CONSUL_TOKEN, token)));
    let consul_token_file = consul_token_file.map(|_| CONSUL_TOKEN.into());
    let discovery = DiscoveryConfig { dns, dns_server, consul, consul_token_file, ..DiscoveryConfig::default() };
    let discovery = Some(discovery).filter(|it| *it != DiscoveryConfig::default());

    let mut settings = toml! {
        cluster = (cluster.clone())
        data = "data"
        tls = { authority = "authority.pem" }
        admin = { token_file = "admin.token" }
        built_in_accounts = { key_file = "accounts.key" }
    };
    set(&mut settings, "discovery", discovery.as_ref().map(Value::try_from).transpose()?);
    #[cfg(feature = "demo")]
    for (feature, is_on) in frontier::Features::default().switches() {
        set(&mut settings, &format!("world.{feature}"), Some(is_on));
    }
    // Only a GDScript game is made of nothing but files.
    let is_published =
        args.published || game_server.is_some() && !serve(&WorldConfig::new(1, &world))?.game.files().is_empty();
    set(&mut settings, "world.published", is_published.then_some(true));
    let files = shared.iter().cloned().chain([("accounts.key", secret())]);
    let files = files.chain(game_server.map(|name| (GAME_FILE, format!("{name}\n"))));
    let mut template = Template { settings, files: files.map(|(name, text)| (name.into(), text.into())).collect() };
    args.tls.apply(&shape, &mut template)?;
    shared.extend(args.backups.apply(shape.kubernetes.is_some(), &mut template)?);

    let profile =
        Profile { path: out.join(profile::FILE), world: Some(world.clone()), discovery, ..Profile::default() };
    let mut deployment = Deployment { profile, authority, nodes: Vec::new() };
    let nodes = deployment.plan_world(template, (1, &world), &shape, serve)?;
    for (_, node) in &nodes {
        let data = out.join(node.name()).join(&node.config.data);
        ensure!(
            node.config.backup.as_ref().is_none_or(|backup| !is_inside(&backup.to, &data)),
            "--backup-to must be outside the data folder {}, or the backups are lost with it",
            data.display()
        );
    }

    create_dir(&out)?;
    let lock = marchland_os::lock_folder(&out);
    let mut entries = out.read_dir().with_context(|| format!("cannot open {}", out.display()))?;
    ensure!(
        lock.is_ok() && entries.next().is_none(),
        "{} is not empty, and init never overwrites secrets: choose another folder. To extend a cluster, use `admin \
         node invite` or `admin world create`",
        out.display()
    );
    // The folder may be inside a game's repository.
    shared.extend([(".gitignore", "*\n".into()), ("authority.key", deployment.authority.key_pem.clone())]);
    shared.iter().try_for_each(|(name, text)| write(&out.join(name), text.as_bytes(), true))?;
    deployment.certify_operator(&cluster, "admin", None)?;
    let code = deployment.add(&world, nodes)?.print(json);
    if !json {
        println!("\nKeep all of {} private, and back it up: it has all keys of {cluster:?}.", out.display());
        if out.join(SECRET_KEY).exists() {
            println!("No backup of the world can be restored without {}.", out.join(SECRET_KEY).display());
        }
    }
    code
}
