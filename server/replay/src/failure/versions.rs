//! Builds the versions of the rules that a failed tick needs.

use std::sync::Arc;

use anyhow::bail;
use marchland_admin::files::read_bundle;
use marchland_proto::storage::{FailedTick, KeptFailure, KeptRules};
use marchland_region_core::{Game, RulesId};

pub(super) struct Versions<G> {
    /// That of the build.
    pub(super) own: Arc<G>,
    /// That in which the handler has failed.
    pub(super) failed: Arc<G>,
    kept: Vec<KeptRules>,
    /// The node's version.
    build: String,
}

impl<G: Game> Versions<G> {
    pub(super) fn new(own: Arc<G>, tick: &FailedTick, failure: &KeptFailure) -> anyhow::Result<Self> {
        let versions = Self { failed: own.clone(), own, kept: tick.rules.clone(), build: failure.build.clone() };
        Ok(Self { failed: versions.build((failure.rules_version, failure.content_hash).into())?, ..versions })
    }

    pub(super) fn get(&self, rules: RulesId) -> anyhow::Result<Arc<G>> {
        if rules.fits(&*self.failed) { Ok(self.failed.clone()) } else { self.build(rules) }
    }

    /// As on a node, published files come before those of the build.
    fn build(&self, rules: RulesId) -> anyhow::Result<Arc<G>> {
        let kept = self.kept.iter().find(|kept| RulesId::from((kept.rules_version, kept.content_hash)) == rules);
        let built = match (kept, self.own.rebuild()) {
            (Some(kept), Some(rebuild)) => rebuild.with_files(read_bundle(&kept.bundle)?).map(Arc::new),
            (Some(_), None) | (None, _) => Ok(self.own.clone()),
        };
        let found = match built {
            Ok(game) if rules.fits(&*game) => return Ok(game),
            Ok(game) => format!("has {}", RulesId::of(&*game)),
            Err(mistakes) => format!("cannot build their files ({mistakes})"),
        };
        bail!(
            "the tick ran {rules} on Marchland {}, but this program {found}. Run the command with the server that the \
             world had at that time, such as `cargo run -- replay …` in a Rust game's folder at that commit",
            self.build
        )
    }
}
