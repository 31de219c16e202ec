//! `marchland certs`: certificates for clusters that have no authority of their own yet, and the lines that deny one.

use std::collections::BTreeSet;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use clap::{Args, Subcommand};
use marchland_os::{self as os, Access};
use marchland_proto::net::{
    Authority, Denial, Lifetime, PeerCertificate, PeerIdentity, Role, SecurityError, make_authority,
    make_node_certificate_for, make_operator_certificate,
};
use marchland_types::output::{eprintln, println};
use marchland_types::seam::Clock;
use marchland_types::{NodeId, WorldId, text};

use crate::seams::SystemClock;

const DAY: Duration = Duration::from_secs(86_400);
/// By how much another machine's clock may be behind when it sees a new certificate.
const CLOCKS_APART: Duration = Duration::from_secs(3600);
/// After so many days a certificate ends, unless another number is given.
pub(crate) const DAYS: u32 = 365;

/// Arguments of `marchland certs`.
#[derive(Args, Clone, Debug)]
pub struct CertsArgs {
    #[command(subcommand)]
    what: What,
}

#[derive(Subcommand, Clone, Debug)]
enum What {
    /// Create a certificate authority: authority.pem, which every node trusts, and authority.key, which you keep
    /// private.
    #[command(after_help = "Example: marchland certs authority --cluster live --out certs")]
    Authority {
        /// Name of the cluster.
        #[arg(long)]
        cluster: String,
        /// Output folder for the two files; created if it does not exist.
        #[arg(long)]
        out: PathBuf,
    },
    /// Issue a node certificate: NAME.pem and NAME.key.
    #[command(
        after_help = "Example: marchland certs node --cluster live --node 1 --roles shard,edge --worlds 1 \\\n  \
            --authority certs --out certs/node-1"
    )]
    Node {
        /// Node ID, or 0 for an admin tool.
        #[arg(long)]
        node: u32,
        /// Any of shard, edge, admin.
        #[arg(long, value_delimiter = ',')]
        roles: Vec<String>,
        /// World IDs, or `all`.
        #[arg(long, value_delimiter = ',')]
        worlds: Vec<String>,
        #[command(flatten)]
        signing: Signing,
    },
    /// Issue an operator certificate: NAME.pem and NAME.key. Nodes log the operator's name with each command.
    #[command(after_help = "Example: marchland certs operator --cluster live --name ada --role viewer \\\n  \
            --authority certs --out ada")]
    Operator {
        /// The operator's name: letters, digits and any of . _ @ -
        #[arg(long)]
        name: String,
        /// `viewer` has read-only access; `operator` can also make changes.
        #[arg(long)]
        role: OperatorRole,
        /// IDs of the worlds whose nodes accept the certificate, or `all`.
        #[arg(long, value_delimiter = ',', default_value = "all")]
        worlds: Vec<String>,
        #[command(flatten)]
        signing: Signing,
    },
    /// Print a deny-list entry that revokes a certificate. Add it to the `tls.denied` file on every node.
    #[command(after_help = "Examples:\n  marchland certs deny --certificate certs/node-3.pem >> denied\n  \
        marchland certs deny --node 3 >> denied")]
    Deny {
        /// Certificate to revoke, as a PEM file.
        #[arg(long, value_name = "PATH", required_unless_present = "node", conflicts_with = "node")]
        certificate: Option<PathBuf>,
        /// Revoke all certificates issued to this node so far, for when you do not have the file. Certificates issued
        /// later are not affected.
        #[arg(long, value_name = "K")]
        node: Option<u32>,
    },
}

/// What a person may do.
#[derive(clap::ValueEnum, Clone, Copy, Debug)]
enum OperatorRole {
    Viewer,
    /// A viewer who may also find, kick, mute, ban and move players.
    GameMaster,
    Operator,
}

impl OperatorRole {
    /// As certificates have it.
    fn role(self) -> Role {
        match self {
            Self::Viewer => Role::Viewer,
            Self::GameMaster => Role::GameMaster,
            Self::Operator => Role::Admin,
        }
    }
}

/// Who signs a certificate, for how long, and where it goes.
#[derive(Args, Clone, Debug)]
struct Signing {
    /// Name of the cluster. [default: that of the authority]
    #[arg(long)]
    cluster: Option<String>,
    /// Folder with authority.pem and authority.key.
    #[arg(long)]
    authority: PathBuf,
    /// Days until the certificate expires, up to ten years. Its start is backdated by one hour to allow for clock skew.
    #[arg(long, value_name = "N", default_value_t = DAYS, allow_negative_numbers = true)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=3650))]
    days: u32,
    /// Output path, without the file extension.
    #[arg(long)]
    out: PathBuf,
    /// Overwrite existing files. A node that uses them reloads them within seconds.
    #[arg(long)]
    replace: bool,
}

/// Runs `marchland certs`.
pub fn run(args: CertsArgs) -> anyhow::Result<()> {
    match args.what {
        What::Authority { cluster, out } => {
            std::fs::create_dir_all(&out).with_context(|| format!("cannot create {}", out.display()))?;
            let made = make_authority(&cluster)?;
            put(&out.join("authority.key"), &made.key_pem, Access::Private)?;
            put(&out.join("authority.pem"), &made.certificate_pem, Access::Public)
        }
        What::Node { node, roles, worlds, signing } => {
            let roles = roles.iter().map(|r| r.parse::<Role>()).collect::<Result<BTreeSet<_>, _>>()?;
            if roles.is_empty() {
                bail!("--roles must list at least one role");
            }
            let (authority, cluster) = signing.authority()?;
            let identity = PeerIdentity { cluster, node: NodeId(node), roles, worlds: numbers(&worlds)? };
            signing.sign(&identity, |lifetime| make_node_certificate_for(&authority, &identity, lifetime))
        }
        What::Operator { name, role, worlds, signing } => {
            let (authority, cluster) = signing.authority()?;
            let identity =
                PeerIdentity { cluster, node: NodeId(0), roles: [role.role()].into(), worlds: numbers(&worlds)? };
            signing.sign(&identity, |lifetime| make_operator_certificate(&authority, &identity, &name, lifetime))
        }
        What::Deny { certificate, node } => {
            let line = match (certificate, node) {
                (Some(path), _) => {
                    let pem = text::read_unmarked(&path).with_context(|| format!("cannot read {}", path.display()))?;
                    let certificate = PeerCertificate::from_pem(&pem).with_context(|| path.display().to_string())?;
                    format!("{} # {}", Denial::Serial(certificate.serial), certificate.identity)
                }
                // clap has asked for one of them.
                (None, node) => Denial::Node { node: NodeId(node.unwrap_or_default()), before: now() }.to_string(),
            };
            println!("{line}");
            Ok(())
        }
    }
}

/// `None` is every world.
fn numbers(worlds: &[String]) -> anyhow::Result<Option<BTreeSet<WorldId>>> {
    if worlds.iter().any(|world| world == "all") {
        return Ok(None);
    }
    let number =
        |world: &String| world.parse().map(WorldId).with_context(|| format!("{world:?} is not a valid world ID"));
    worlds.iter().map(number).collect::<anyhow::Result<_>>().map(Some)
}

impl Signing {
    /// The authority, and the name of the cluster to sign for.
    fn authority(&self) -> anyhow::Result<(Authority, String)> {
        let read = |name: &str| {
            let path = self.authority.join(name);
            text::read(&path).with_context(|| format!("cannot read {}", path.display()))
        };
        let authority = Authority { certificate_pem: read("authority.pem")?, key_pem: read("authority.key")? };
        let own = authority.cluster();
        let cluster = self.cluster.clone().or(own.clone()).context("the authority names no cluster: add --cluster")?;
        if let Some(own) = own.filter(|own| *own != cluster) {
            eprintln!("warning: the authority is for the cluster {own:?}, which rejects certificates for {cluster:?}");
        }
        Ok((authority, cluster))
    }

    /// Writes certificate and key, which `make` makes.
    fn sign(
        &self,
        identity: &PeerIdentity,
        make: impl FnOnce(Option<Lifetime>) -> Result<(String, String), SecurityError>,
    ) -> anyhow::Result<()> {
        // What is signed must be what every peer can read.
        identity.to_string().parse::<PeerIdentity>()?;
        let (certificate, key) = make(Some(lifetime(self.days)))?;
        for path in ["key", "pem"].map(|extension| self.out.with_extension(extension)) {
            ensure!(
                self.replace || !path.exists(),
                "{} exists: choose another --out, or add --replace",
                path.display()
            );
        }
        let put = if self.replace { replace } else { put };
        put(&self.out.with_extension("key"), &key, Access::Private)?;
        put(&self.out.with_extension("pem"), &certificate, Access::Public)?;
        println!("{identity}");
        println!("expires in {} days", self.days);
        Ok(())
    }
}

pub(crate) fn lifetime(days: u32) -> Lifetime {
    Lifetime { not_before: now().saturating_sub(CLOCKS_APART), not_after: now() + DAY * days }
}

pub(crate) fn now() -> Duration {
    Duration::from_millis(SystemClock::start().wall_ms())
}

/// Refuses to replace a file.
fn put(path: &Path, text: &str, access: Access) -> anyhow::Result<()> {
    let file = os::write_options(access).create_new(true).open(path);
    let mut file = file.with_context(|| format!("cannot create {}", path.display()))?;
    file.write_all(text.as_bytes()).with_context(|| format!("cannot write {}", path.display()))?;
    println!("created {}", path.display());
    Ok(())
}

/// A concurrent reader finds all of the old one or all of the new one.
fn replace(path: &Path, text: &str, access: Access) -> anyhow::Result<()> {
    os::replace_file(path, text.as_bytes(), access).with_context(|| format!("cannot replace {}", path.display()))?;
    println!("created {}", path.display());
    Ok(())
}
