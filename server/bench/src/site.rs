//! Where a benchmark puts its clusters, and which kind of world they run.

use std::ops::Deref;
use std::path::{Path, PathBuf};

use marchland_node::seams::SystemEntropy;
use marchland_up::layout::{Asked, ClusterPlan, Layout};

#[derive(Clone, Copy, Debug, clap::ValueEnum, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum WorldKind {
    /// A placed App with services, as `init` deploys it.
    Shipped,
    /// The demo's classic edition, with placement and services only where the benchmark needs them.
    Classic,
}

/// A folder for clusters.
pub(crate) struct Site {
    pub(crate) path: PathBuf,
    pub(crate) world: WorldKind,
    /// See [`Layout::server`].
    pub(crate) server: Option<PathBuf>,
}

impl Site {
    pub(crate) fn below(&self, name: impl AsRef<Path>) -> Self {
        Self { path: self.path.join(name), world: self.world, server: self.server.clone() }
    }

    pub(crate) fn layout(&self, asked: Asked) -> anyhow::Result<Layout> {
        let mut layout = Layout::open(asked, &SystemEntropy)?;
        layout.server.clone_from(&self.server);
        Ok(layout)
    }

    /// A placed world with services, in either edition.
    pub(crate) fn with_services(&self, plan: &ClusterPlan) -> Asked {
        Asked { replicas: Some(3), social: Some(true), ..self.asked(plan) }
    }

    pub(crate) fn asked(&self, plan: &ClusterPlan) -> Asked {
        match self.world {
            WorldKind::Shipped => Asked { edition: None, replicas: Some(3), ..plan.into() },
            WorldKind::Classic => plan.into(),
        }
    }
}

impl Deref for Site {
    type Target = Path;

    fn deref(&self) -> &Path {
        &self.path
    }
}
