//! Reports what a deployed world lacks: TLS, a trusted certificate, backups, or a key that Steam accepts.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use marchland_admin::health::Certificate;
use marchland_proto::cluster::{AcmeState, Trouble, TroubleKind};
use marchland_types::seam::Clock;
use tokio::sync::watch;

use super::NodeAdmin;
use crate::config::{NodeConfig, period_ms};

/// A daily job may fail once.
const BACKED_UP_WITHIN: Duration = Duration::from_hours(48);
/// No authority issues a certificate that lasts until the year 3000.
const PLACEHOLDER_ENDS_AFTER_MS: u64 = 32_503_680_000_000;

/// By default, as in a world for development, nothing is expected.
#[derive(Default)]
pub(crate) struct Safeguards {
    /// The secrets that reach the node in plain text, although its configuration has not chosen that.
    exposed: Vec<&'static str>,
    backups: Backups,
    pub(crate) acme: watch::Sender<AcmeState>,
    /// Why this node cannot renew its certificate, unless the authority is the cause.
    pub(crate) acme_failure: watch::Sender<Option<String>>,
    pub(crate) is_steam_key_refused: Arc<AtomicBool>,
}

#[derive(Default)]
enum Backups {
    /// Or a schedule reports on them.
    #[default]
    Unwatched,
    Unplanned,
    /// Something else takes one at least this often.
    Within(Duration),
}

fn is_loopback(listen: &str) -> bool {
    listen.starts_with("localhost:") || listen.parse().is_ok_and(|it: SocketAddr| it.ip().is_loopback())
}

impl Safeguards {
    pub(crate) fn of(config: &NodeConfig) -> Self {
        let mut safeguards = Self::default();
        if config.development.is_some() {
            return safeguards;
        }
        let has_tls = config.edge.tls.is_some() || !config.edge.proxies.is_empty();
        if config.is_edge() && !is_loopback(&config.listen.ws) && !has_tls && config.plain_text != Some(true) {
            safeguards.exposed.push("players' passwords and tokens");
        }
        if config.admin.is_some() && !is_loopback(&config.listen.http) && config.plain_text.is_none() {
            safeguards.exposed.push("console tickets and API keys");
        }
        if config.is_shard() && config.backup.is_none() {
            let within = config.backed_up_within.as_deref().map(period_ms).map(Duration::from_millis);
            safeguards.backups = within.map_or(Backups::Unplanned, Backups::Within);
        }
        safeguards
    }
}

fn trouble(kind: TroubleKind, detail: String) -> Trouble {
    Trouble { kind: kind.into(), name: String::new(), detail, failure: 0 }
}

impl<C: Clock> NodeAdmin<C> {
    pub(super) fn missing_safeguards(&self) -> impl Iterator<Item = Trouble> {
        let exposed = &self.safeguards.exposed;
        let exposed = (!exposed.is_empty()).then(|| trouble(TroubleKind::PlainText, exposed.join(", and ")));
        let no_backup = self.lacks_backups().then(|| trouble(TroubleKind::NoBackup, String::new()));
        [exposed, no_backup, self.certificate_trouble(), self.steam_trouble()].into_iter().flatten()
    }

    fn lacks_backups(&self) -> bool {
        let age = self.last_backup.age(&self.clock);
        let is_overdue = match self.safeguards.backups {
            Backups::Unwatched => false,
            Backups::Unplanned => age.is_none_or(|age| age > BACKED_UP_WITHIN),
            Backups::Within(limit) => age.unwrap_or(self.clock.monotonic().saturating_sub(self.started)) > limit,
        };
        is_overdue && !self.members.registry.roster().is_copy
    }

    fn steam_trouble(&self) -> Option<Trouble> {
        self.safeguards.is_steam_key_refused.load(Relaxed).then(|| Trouble {
            kind: TroubleKind::TaskFails.into(),
            name: "Steam sign-in".into(),
            detail: "Steam refuses the key for this app. Put a publisher's key into built_in_accounts.steam.key_file"
                .into(),
            failure: 0,
        })
    }

    fn certificate_trouble(&self) -> Option<Trouble> {
        let AcmeState { subject, attempt, .. } = &*self.safeguards.acme.borrow();
        if subject.is_empty() {
            return None;
        }
        let failed = attempt.as_ref().filter(|attempt| !attempt.failure.is_empty()).map(|attempt| {
            format!(
                "{}. The next attempt is at {}",
                attempt.failure,
                marchland_admin::status::timestamp(attempt.next_ms)
            )
        });
        let failure = self.safeguards.acme_failure.borrow().clone().or(failed);
        let shown = self.certificates().into_iter().find(|it| it.of == Certificate::Players);
        if shown.is_some_and(|it| it.ends_ms > PLACEHOLDER_ENDS_AFTER_MS) {
            return Some(trouble(TroubleKind::NoCertificate, failure.unwrap_or("it is being ordered".into())));
        }
        Some(trouble(TroubleKind::NotRenewed, failure?))
    }
}
