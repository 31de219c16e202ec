//! The options that say which cluster a command is for.

use std::path::PathBuf;

use clap::{ArgGroup, Args};
use marchland_proto::net::TokioTransport;

use super::CommandError;
use crate::client::{AdminCluster, AdminEndpoint, EndpointError, Worlds};
use crate::profile::Profile;

/// Cluster address and credentials. Secrets are read from files, never from the command line.
#[derive(Clone, Debug, Args)]
#[command(group = ArgGroup::new("credentials").args(["profile", "ready_file", "authority"]))]
pub(super) struct EndpointArgs {
    /// Operator profile, or the folder that has admin.toml. [default: $MARCHLAND_PROFILE, ./admin.toml, the cluster
    /// that `up` runs in this folder, the same in a parent folder, or ~/.config/marchland/admin.toml]
    #[arg(long, value_name = "PATH")]
    profile: Option<PathBuf>,
    /// File written by `marchland up --ready-file`.
    #[arg(long, value_name = "PATH", conflicts_with = "endpoint")]
    ready_file: Option<PathBuf>,
    /// World to use. Required if there are several and the profile has no default. `cluster status` and `health` cover
    /// all worlds without it.
    #[arg(long, value_name = "NAME", conflicts_with = "endpoint")]
    world: Option<String>,
    /// Cluster address of a node. Repeat for each node; all must belong to the same world.
    #[arg(long, value_name = "HOST:PORT", requires = "credentials")]
    endpoint: Vec<String>,
    /// Cluster CA certificate (PEM).
    #[arg(long, value_name = "PATH", requires_all = ["endpoint", "certificate", "key", "token_file"])]
    authority: Option<PathBuf>,
    /// Client certificate with the `admin` role (PEM).
    #[arg(long, value_name = "PATH", requires = "endpoint", conflicts_with_all = ["profile", "ready_file", "world"])]
    certificate: Option<PathBuf>,
    /// Private key of the client certificate (PEM).
    #[arg(long, value_name = "PATH", requires = "endpoint", conflicts_with_all = ["profile", "ready_file", "world"])]
    key: Option<PathBuf>,
    /// File with the admin token.
    #[arg(long, value_name = "PATH", requires = "endpoint", conflicts_with_all = ["profile", "ready_file", "world"])]
    token_file: Option<PathBuf>,
}

impl EndpointArgs {
    /// `None` if other options name the cluster.
    pub(super) fn profile(&self) -> Result<Option<Profile>, EndpointError> {
        if self.ready_file.is_some() || self.authority.is_some() {
            return Ok(None);
        }
        Profile::load(&self.profile.clone().map_or_else(Profile::find, Ok)?).map(Some)
    }

    /// A file in the folder that has the operator's credentials, or that names them.
    pub(super) fn secret_file(&self) -> Result<PathBuf, EndpointError> {
        let key = self.profile()?.map(|profile| profile.file(&profile.key));
        Ok(key.or(self.key.clone()).or(self.ready_file.clone()).unwrap_or_default())
    }

    /// Names the cluster on standard error, with the file or the addresses that chose it.
    pub(super) fn announce(&self, cluster: &str) -> Result<(), EndpointError> {
        let file = self.profile()?.map(|profile| profile.path).or(self.ready_file.clone());
        let source = match file {
            Some(path) if self.endpoint.is_empty() => path.display().to_string(),
            Some(_) | None => self.endpoint.join(", "),
        };
        marchland_types::output::error_line(format_args!("using cluster {cluster} ({source})"));
        Ok(())
    }

    /// The world of `--world`, or else `unnamed`.
    pub(super) fn named_or(&self, unnamed: Worlds<'static>) -> Worlds<'_> {
        self.world.as_deref().map_or(unnamed, Worlds::Named)
    }

    pub(super) async fn connect(&self, worlds: Worlds<'_>) -> Result<AdminCluster, EndpointError> {
        let endpoint = match (self.profile()?, &self.ready_file) {
            (Some(profile), _) if self.endpoint.is_empty() => return profile.connect(worlds).await,
            (Some(profile), _) => profile.endpoint(self.endpoint.clone())?,
            (None, Some(path)) => AdminEndpoint::from_ready_file(path, worlds)?,
            (None, None) => {
                // clap has asked for all of them together.
                let files = [&self.authority, &self.certificate, &self.key, &self.token_file];
                let [authority, certificate, key, token_file] = files.map(|file| file.clone().unwrap_or_default());
                Profile { authority, certificate, key, token_file, ..Profile::default() }
                    .endpoint(self.endpoint.clone())?
            }
        };
        endpoint.connect(&TokioTransport)
    }

    /// Clients of the nodes that one world has now.
    pub(super) async fn world(&self) -> Result<AdminCluster, CommandError> {
        self.connect(self.named_or(Worlds::Only)).await?.admitted().await.map_err(CommandError::Refused)
    }
}
