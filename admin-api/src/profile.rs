//! An operator's profile, `admin.toml`: where a cluster's worlds are, and which credentials to present.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

use futures::future::BoxFuture;
use futures::future::join_all;
use marchland_discovery::{DiscoveryConfig, Source};
use marchland_os::{self as os, Access, Process};
use marchland_proto::net::{ClusterSecurity, TlsFiles, TokioTransport};
use marchland_types::{output, text};
use serde::{Deserialize, Serialize};

use crate::client::{AdminCluster, AdminEndpoint, EndpointError, Worlds};

/// A profile's usual name.
pub const FILE: &str = "admin.toml";
const HEADER: &str = "# The profile for `marchland admin`. Commands that add nodes or change worlds rewrite it.\n";

/// The contents of a profile. Its paths are relative to the file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Profile {
    /// Where it is stored.
    #[serde(skip)]
    pub path: PathBuf,
    /// The certificate of the cluster's CA.
    pub authority: PathBuf,
    /// The operator's certificate.
    pub certificate: PathBuf,
    /// Its private key.
    pub key: PathBuf,
    /// The file with the admin token.
    pub token_file: PathBuf,
    /// The world of commands without `--world`.
    pub world: Option<String>,
    /// The nodes that it lists are preferred to a world's `endpoints`.
    pub discovery: Option<DiscoveryConfig>,
    /// By name.
    pub worlds: BTreeMap<String, ProfileWorld>,
}

/// One world of a profile.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProfileWorld {
    /// Cluster addresses of its nodes. One that answers is enough.
    pub endpoints: Vec<String>,
    /// Cluster addresses of its invited edges, so that their numbers and ports are not handed out again.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub edges: Vec<String>,
    /// The name of its objects, if the Helm chart runs it.
    pub kubernetes: Option<String>,
}

impl Default for Profile {
    fn default() -> Self {
        let [path, authority, certificate, key, token_file] =
            [FILE, "authority.pem", "admin.pem", "admin.key", "admin.token"].map(PathBuf::from);
        Self { path, authority, certificate, key, token_file, world: None, discovery: None, worlds: BTreeMap::new() }
    }
}

fn read(path: &Path) -> Result<String, EndpointError> {
    text::read(path).map_err(|error| EndpointError::Unreadable { path: path.to_owned(), error })
}

impl Profile {
    /// Reads a file, or the one in a folder.
    pub fn load(path: &Path) -> Result<Self, EndpointError> {
        let path = if path.is_dir() { path.join(FILE) } else { path.to_owned() };
        let invalid = |reason| EndpointError::NotProfile { path: path.clone(), reason };
        // The whole error would quote a line, which may be a secret if this is the wrong file.
        let profile: Self = toml::from_str(&read(&path)?).map_err(|error| invalid(error.message().to_owned()))?;
        profile.discovery.iter().try_for_each(DiscoveryConfig::validate).map_err(|it| invalid(it.to_string()))?;
        match profile.worlds.is_empty() {
            true => Err(invalid("it has no [worlds.NAME] section".into())),
            false => Ok(Self { path, ..profile }),
        }
    }

    /// The profile of a command that names none.
    pub fn find() -> Result<PathBuf, EndpointError> {
        let variable = |name| std::env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
        match variable("MARCHLAND_PROFILE").or_else(|| Path::new(FILE).exists().then(|| FILE.into())) {
            Some(path) if matches!(path.try_exists(), Ok(false)) => return Err(EndpointError::ProfileVariable(path)),
            Some(path) => return Ok(path),
            None => {}
        }
        let (here, processes) = (std::env::current_dir().unwrap_or_default(), os::processes());
        // Another user could have put a profile into a folder such as /tmp.
        for folder in here.ancestors().filter(|folder| *folder == here || !os::is_shared(folder)) {
            let running = Vec::from_iter(running_in(folder, &processes));
            if running.len() > 1 && !folder.join(FILE).exists() {
                return Err(EndpointError::WhichProfile(running));
            }
            // A command that was meant for a stopped development cluster must not reach production.
            let stopped = ["marchland-data", "target/marchland-dev"].map(|data| folder.join(data).join(FILE));
            if let Some(path) = [folder.join(FILE)].into_iter().chain(running).chain(stopped).find(|it| it.exists()) {
                return Ok(path);
            }
        }
        let home = variable("XDG_CONFIG_HOME").or_else(|| Some(std::env::home_dir()?.join(".config")));
        home.map(|home| home.join("marchland").join(FILE)).filter(|path| path.exists()).ok_or(EndpointError::NoProfile)
    }

    /// The file's contents.
    pub fn to_toml(&self) -> io::Result<String> {
        Ok(format!("{HEADER}{}", toml::to_string(self).map_err(io::Error::other)?))
    }

    /// Replaces the file in one step.
    pub fn save(&self) -> io::Result<()> {
        os::replace_file(&self.path, self.to_toml()?.as_bytes(), Access::Public)
    }

    /// A path that is relative to the profile.
    pub fn file(&self, name: impl AsRef<Path>) -> PathBuf {
        self.path.parent().unwrap_or(Path::new("")).join(name)
    }

    /// The names of the worlds that are meant: at least one.
    pub fn select(&self, wanted: Worlds<'_>) -> Result<Vec<&str>, EndpointError> {
        let all = Vec::from_iter(self.worlds.keys().map(String::as_str));
        let worlds = all.join(", ");
        match (wanted, self.world.as_deref()) {
            (Worlds::Named(name), _) | (Worlds::Only, Some(name)) => {
                let found = all.into_iter().find(|world| *world == name);
                Ok(vec![found.ok_or(EndpointError::NoWorld { named: name.to_owned(), worlds })?])
            }
            (Worlds::Only, None) if all.len() > 1 => Err(EndpointError::WhichWorld { worlds }),
            (Worlds::All | Worlds::Only, _) => Ok(all),
        }
    }

    /// Its credentials, for these addresses.
    pub fn endpoint(&self, addresses: Vec<String>) -> Result<AdminEndpoint, EndpointError> {
        let [authority, certificate, key] = [&self.authority, &self.certificate, &self.key].map(|it| self.file(it));
        let security = ClusterSecurity::load(&TlsFiles { authority, certificate, key, denied: None })?;
        Ok(AdminEndpoint { addresses, security, token: read(&self.file(&self.token_file))? })
    }

    /// Clients for the nodes of some worlds.
    pub fn connect<'a>(&'a self, wanted: Worlds<'a>) -> BoxFuture<'a, Result<AdminCluster, EndpointError>> {
        Box::pin(async move {
            let (names, mut endpoint) = (self.select(wanted)?, self.endpoint(Vec::new())?);
            let discovered = self.discover(&endpoint).await?;
            for name in names {
                let found = Vec::from_iter(discovered.iter().filter(|it| it.0.0 == name).map(|it| it.1.clone()));
                endpoint.addresses.extend(if found.is_empty() { self.worlds[name].endpoints.clone() } else { found });
            }
            endpoint.connect(&TokioTransport)
        })
    }

    /// The listed addresses at which this cluster's nodes answer, by world and node.
    async fn discover(&self, own: &AdminEndpoint) -> Result<BTreeMap<(String, u32), String>, EndpointError> {
        let Some(mut config) = self.discovery.clone() else { return Ok(BTreeMap::new()) };
        config.consul_token_file = config.consul_token_file.map(|file| self.file(file));
        let addresses =
            match async { Source::new(&config, &own.security.identity().cluster, None)?.addresses().await }.await {
                Ok(addresses) => addresses,
                Err(error) => {
                    output::error_line(format_args!("warning: {error}; using the profile's endpoints"));
                    return Ok(BTreeMap::new());
                }
            };
        let cluster = AdminEndpoint { addresses, ..own.clone() }.connect(&TokioTransport)?;
        let answers = cluster.nodes.iter().map(|node| async {
            node.status().await.map(|status| ((status.world_name, status.node), node.address().to_owned()))
        });
        Ok(join_all(answers).await.into_iter().flatten().collect())
    }
}

/// The profiles of the clusters that `up` runs from a folder, wherever their data is. Unlike a marker file,
/// the process table is never out of date.
fn running_in(here: &Path, processes: &[Process]) -> BTreeSet<PathBuf> {
    let profile = |process: &Process| {
        let [_, command, option, config, ..] = &process.arguments[..] else { return None };
        let data = here.join(Path::new(config).parent()?.parent()?);
        (command == "node" && option == "--config" && data.join("cluster.toml").exists()).then(|| data.join(FILE))
    };
    processes.iter().filter(|process| process.folder == here).filter_map(profile).collect()
}
