//! The folder that `marchland init` writes, and the admin commands that extend it. `docs/deploy.md` is the manual.
//!
//! ```text
//! DIR/admin.{toml,pem,key,token}   the operator's profile
//! DIR/authority.{pem,key}          the CA; its key goes to no machine
//! DIR/backup.{key,pub}             the key of the backups, which goes to none either, and its public key
//! DIR/node-K/                      everything that one machine needs
//! DIR/helm-NAME.{json,pem,key}     the same as values for the Helm chart, and the operator certificate of its pods
//! ```
//!
//! The nodes' folders are the only inventory, and the template for new ones. Nothing here replaces a secret.

mod backups;
mod helm;
mod init;
mod machines;
mod node_folder;
mod renew;
mod tls;
mod world;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, ensure};
use marchland_admin::command::{FolderCommand, FolderRequest};
use marchland_admin::profile::Profile;
use marchland_proto::net::{Authority, PeerIdentity, Role, make_operator_certificate};
use marchland_types::output::println;
use marchland_types::{NodeId, WorldId, text};
use serde::Serialize;

pub use self::init::InitArgs;
pub(crate) use self::init::init;
use self::node_folder::NodeFolder;
use crate::certs::{DAYS, lifetime};
use crate::node::ServeAny;
use crate::up::layout::write;

const BUILD_HINT: &str = "The server is what `marchland build` writes, or `cargo build --release` for a game in Rust";

struct Deployment {
    profile: Profile,
    authority: Authority,
    /// In the order of their numbers.
    nodes: Vec<NodeFolder>,
}

/// What a command has written.
#[derive(Serialize)]
struct Written {
    profile: PathBuf,
    world: String,
    nodes: Vec<WrittenNode>,
    helm_values: Option<PathBuf>,
    #[serde(skip)]
    game_server: Option<String>,
    /// The stock server can run the nodes too.
    #[serde(skip)]
    is_published: bool,
    #[serde(skip)]
    is_new_world: bool,
    #[serde(skip)]
    acme_domain: Option<String>,
}

#[derive(Serialize)]
struct WrittenNode {
    node: u32,
    folder: PathBuf,
    grpc: String,
    ws: String,
}

fn read(path: &Path) -> anyhow::Result<String> {
    text::read(path).with_context(|| format!("cannot read {}", path.display()))
}

/// The demo would otherwise bootstrap its own world in a game's folder, and write to the game's backups.
#[cfg(feature = "tools")]
pub(crate) fn check_is_for_demo(config: &Path) -> anyhow::Result<()> {
    let marker = config.with_file_name(node_folder::GAME_FILE);
    if !marker.exists() || crate::config::NodeConfig::load_with_environment(config)?.world.published {
        return Ok(());
    }
    let name = text::printable(read(&marker)?.trim());
    anyhow::bail!(
        "this program runs the demo, but {} says that the node is for the game's server: run `./{name} node`. \
         {BUILD_HINT}",
        marker.display()
    )
}

pub(crate) async fn run(request: FolderRequest<'_>, serve: ServeAny<'_>) -> anyhow::Result<ExitCode> {
    let FolderRequest { command, profile, world, json } = request;
    ensure!(
        !profile.file("cluster.toml").exists(),
        "this command needs a folder of `init`: name one with --profile. `up` manages this cluster and its \
         certificates; extend it with `up --add-node` or `up --worlds`"
    );
    // Two commands at once would hand out the same node numbers.
    let lock = marchland_os::lock_folder(&profile.file("."));
    let _lock = lock.ok().context("another command is changing this folder: try again when it has finished")?;
    let mut deployment = Deployment::open(Profile::load(&profile.path)?)?;
    let written = match command {
        FolderCommand::Renew(days) => return deployment.renew(days, json).await,
        FolderCommand::Invite(args) => deployment.invite(profile.select(world)?[0], args)?,
        FolderCommand::CreateWorld(name, args) => {
            deployment.create_world(profile.select(world)?[0], name, args, serve).await?
        }
    };
    written.print(json)
}

impl Deployment {
    fn open(profile: Profile) -> anyhow::Result<Self> {
        let key_pem =
            read(&profile.file("authority.key")).context("this command needs the folder that `init` wrote")?;
        let authority = Authority { certificate_pem: read(&profile.file(&profile.authority))?, key_pem };
        let mut nodes = Vec::new();
        for entry in profile.file(".").read_dir()? {
            let name = entry?.file_name();
            if name.to_str().and_then(|name| name.strip_prefix("node-")).is_some_and(|it| it.parse::<u32>().is_ok()) {
                nodes.push(NodeFolder::read(&profile.file(name))?);
            }
        }
        nodes.sort_by_key(|folder| folder.config.node);
        Ok(Self { profile, authority, nodes })
    }

    /// A removed world may have had the same name, with a lower id.
    fn nodes_of(&self, world: &str) -> impl Iterator<Item = &NodeFolder> {
        let id = self.nodes.iter().map(|it| &it.config.world).filter(|it| it.name == world).map(|it| it.id).max();
        self.nodes.iter().filter(move |it| Some(it.config.world.id) == id)
    }

    /// The folder whose settings new nodes get.
    fn model(&self, world: &str) -> anyhow::Result<NodeFolder> {
        self.nodes_of(world).find(|it| it.config.is_shard()).cloned().with_context(|| {
            format!("no folder next to {} is for a node of {world:?}: copy them back", self.profile.path.display())
        })
    }

    /// Issues `NAME.pem` and `NAME.key`, unless they exist.
    fn certify_operator(&self, cluster: &str, name: &str, world: Option<WorldId>) -> anyhow::Result<()> {
        let [certificate, key] = ["pem", "key"].map(|extension| self.profile.file(format!("{name}.{extension}")));
        if !key.exists() {
            let (roles, worlds) = ([Role::Admin].into(), world.map(|world| [world].into()));
            let identity = PeerIdentity { cluster: cluster.to_owned(), node: NodeId(0), roles, worlds };
            let made = make_operator_certificate(&self.authority, &identity, name, Some(lifetime(DAYS)))?;
            write(&certificate, made.0.as_bytes(), false)?;
            write(&key, made.1.as_bytes(), true)?;
        }
        Ok(())
    }

    /// Writes the folders of new nodes, and what refers to them.
    fn add(&mut self, world: &str, new: Vec<(machines::Machine, NodeFolder)>) -> anyhow::Result<Written> {
        let game_server = new.iter().find_map(|(_, node)| node.game_server());
        let is_published = new.iter().any(|(_, node)| node.config.world.published);
        let is_new_world = self.nodes_of(world).next().is_none();
        let acme_domain = new.iter().find_map(|(_, node)| node.contents.acme_domain());
        let mut nodes = Vec::new();
        for (machine, node) in new {
            let (member, folder) = (machine.member(), self.profile.file(node.name()));
            node.write(&folder)?;
            let listed = self.profile.worlds.entry(world.to_owned()).or_default();
            let addresses = if node.config.is_shard() { &mut listed.endpoints } else { &mut listed.edges };
            addresses.push(member.grpc.clone());
            nodes.push(WrittenNode { node: member.node, folder, grpc: member.grpc, ws: member.ws });
            self.nodes.push(node);
        }
        self.profile.save().with_context(|| format!("cannot write {}", self.profile.path.display()))?;
        let helm_values = self.write_helm_values()?.remove(world);
        Ok(Written {
            profile: self.profile.path.clone(),
            world: world.to_owned(),
            nodes,
            helm_values,
            game_server,
            is_published,
            is_new_world,
            acme_domain,
        })
    }
}

impl Written {
    fn print(&self, as_json: bool) -> anyhow::Result<ExitCode> {
        if as_json {
            println!("{}", serde_json::to_string(self)?);
        } else if let Some(values) = &self.helm_values {
            println!("wrote {0}. Apply it with `helm upgrade --install RELEASE CHART --values {0}`", values.display());
            if self.is_published && self.is_new_world {
                println!(
                    "The pods can run the stock image. A new world waits for its rules:\n\n  \
                     marchland publish --export patch.bundle\n  \
                     kubectl exec -i POD -- marchland publish --from - --yes < patch.bundle"
                );
            }
        } else {
            for WrittenNode { folder, grpc, ws, .. } in &self.nodes {
                println!("wrote {} for {grpc}; players connect to {ws}", folder.display());
            }
            if let Some(domain) = &self.acme_domain {
                println!(
                    "\nPoint {domain} at each machine, and open its port 80, where the certificate's issuer checks."
                );
            }
            let quote = if self.profile.to_string_lossy().contains(' ') { "\"" } else { "" };
            match &self.game_server {
                _ if self.is_published && self.is_new_world => println!(
                    "\nCopy each folder to its machine, and run `marchland node` in it. \
                     A new world waits for its rules:\n\n  \
                     marchland publish --profile {quote}{}{quote} --world {}\n",
                    self.profile.display(),
                    self.world
                ),
                Some(server) if !self.is_published => println!(
                    "\nCopy each folder to its machine with the game's server, and run `./{server} node` in it.\n\
                     {BUILD_HINT}."
                ),
                Some(_) | None => println!("\nCopy each folder to its machine, and run `marchland node` in it."),
            }
            println!(
                "Then check the cluster:\n\n  marchland admin --profile {quote}{}{quote} health",
                self.profile.display()
            );
        }
        Ok(ExitCode::SUCCESS)
    }
}
