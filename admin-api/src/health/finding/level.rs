//! How serious each finding is.

use schemars::JsonSchema;
use serde::Serialize;

use super::Finding;

/// How bad it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Level {
    /// Players are served. It needs a person all the same.
    AtRisk,
    /// Players of the node are not served.
    NotServed,
}

impl Finding {
    /// How bad it is.
    #[must_use]
    pub fn level(&self) -> Level {
        match self {
            Self::Starts { .. }
            | Self::NoMajority { .. }
            | Self::Down { .. }
            | Self::Failed { .. }
            | Self::Halted { .. }
            | Self::Diverged { .. }
            | Self::Rebuilding { .. }
            | Self::Unregistered
            | Self::Outside
            | Self::NotBegun { .. }
            | Self::StandsStill { .. }
            | Self::NobodyHasRules { .. }
            | Self::CutOff { .. }
            | Self::NoSiteKeys { .. }
            | Self::CertificateEnded { .. }
            | Self::CertificateNotYet { .. }
            | Self::MixedLineages { .. }
            | Self::NotReady { .. } => Level::NotServed,
            Self::RealmAway
            | Self::Divergence(_)
            | Self::MixedExecutables { .. }
            | Self::AccountsDiffer { .. }
            | Self::EdgeGone { .. }
            | Self::OperatorCertificateEnds { .. }
            | Self::Muted { .. }
            | Self::NearLimit { .. }
            | Self::ViewCut { .. }
            | Self::Degraded { .. }
            | Self::Stranger(_)
            | Self::AwaitsRules { .. }
            | Self::Silent { .. }
            | Self::Refused { .. }
            | Self::Unreached { .. }
            | Self::Behind { .. }
            | Self::ClockOff { .. }
            | Self::DiskFull { .. }
            | Self::DiskLow { .. }
            | Self::DescriptorsLow { .. }
            | Self::CertificateEnds { .. }
            | Self::HandlerHangs { .. }
            | Self::Discovery { .. }
            | Self::TaskFails { .. }
            | Self::OldRules { .. }
            | Self::MixedRules { .. }
            | Self::BackupFails { .. }
            | Self::BackupsDamaged { .. }
            | Self::BackupsVanished { .. }
            | Self::BackupStoreUnusable { .. }
            | Self::BackupSettingsDiffer { .. }
            | Self::BackupsNotExpired { .. }
            | Self::BackupsAmbiguous { .. }
            | Self::BackupsLocal { .. }
            | Self::BackupsLeftOver { .. }
            | Self::NoBackups
            | Self::PlainText { .. }
            | Self::NoCertificate { .. }
            | Self::CertificateNotRenewed { .. }
            | Self::ErasedDataRemains { .. }
            | Self::ServicesLackRules { .. }
            | Self::MessagesFailed { .. }
            | Self::WorkFailed { .. }
            | Self::LandReadOnly { .. }
            | Self::HandlerFails { .. }
            | Self::LockedOut { .. }
            | Self::UnclaimedGoods
            | Self::QueueStuck { .. }
            | Self::SlowTicks { .. }
            | Self::QueueBehind { .. }
            | Self::CallsFail { .. }
            | Self::Overloaded { .. }
            | Self::UpgradeDue { .. }
            | Self::Rot { .. } => Level::AtRisk,
        }
    }
}
