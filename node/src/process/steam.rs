//! Asks Steam's `ISteamUserAuth/AuthenticateUserTicket` whom a ticket proves.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use marchland_accounts::{Problem, ProblemCode, Steam};
use serde::Deserialize;
use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, timeout};
use ureq::Agent;
use ureq::http::StatusCode;

use super::renewal::Watched;
use super::webhook::retry_after_ms;
use crate::SettingsError;
use crate::config::{NodeConfig, SteamConfig};

/// Each request has a thread.
const REQUESTS_MAX: usize = 32;
/// Including the wait for a thread. Shorter than an edge waits for this node.
const ANSWER_WITHIN: Duration = Duration::from_secs(8);
const ANSWER_MAX_BYTES: u64 = 16 * 1024;
/// After a refused key, or a rate limit without a time. Steam blocks addresses that keep asking.
const PAUSE: Duration = Duration::from_secs(60);
const PAUSE_MAX: Duration = Duration::from_secs(600);

pub(super) struct WebApi {
    config: SteamConfig,
    agent: Agent,
    requests: Arc<Semaphore>,
    access: Mutex<Access>,
    /// For `health`. It stays set until Steam accepts a request, or the key is replaced.
    is_key_refused: Arc<AtomicBool>,
}

struct Access {
    key: String,
    /// No request is sent until then, for this reason.
    pause: Option<(Instant, String)>,
}

#[derive(Deserialize)]
struct Envelope {
    response: Verdict,
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Verdict {
    /// `ownersteamid` is left out: with Family Sharing, each player has an account of their own.
    Params {
        result: String,
        steamid: String,
        vacbanned: bool,
        publisherbanned: bool,
    },
    Error {
        errordesc: String,
    },
}

impl Verdict {
    fn steam_id(self) -> Result<u64, Problem> {
        let refused = |why| ProblemCode::BadToken.because(format!("Steam refuses the ticket: {why}"));
        match self {
            Self::Error { errordesc } => Err(refused(errordesc)),
            Self::Params { result, .. } if result != "OK" => Err(refused(result)),
            Self::Params { publisherbanned: true, .. } => {
                Err(ProblemCode::Banned.because("you have a game ban on Steam"))
            }
            Self::Params { vacbanned: true, .. } => Err(ProblemCode::Banned.because("you have a VAC ban on Steam")),
            Self::Params { steamid, .. } => steamid.parse().map_err(|_| unavailable("its answer has no Steam ID")),
        }
    }
}

fn unavailable(why: impl std::fmt::Display) -> Problem {
    ProblemCode::Unavailable.because(format!("Steam cannot check the ticket now: {why}"))
}

/// `None` unless players may sign in with Steam.
pub(super) fn web_api(
    config: &NodeConfig,
    is_key_refused: Arc<AtomicBool>,
) -> Result<Option<Arc<WebApi>>, SettingsError> {
    let Some(config) = config.built_in_accounts.as_ref().and_then(|it| it.steam.clone()) else { return Ok(None) };
    let access = Mutex::new(Access { key: config.key()?, pause: None });
    let agent = marchland_discovery::outgoing::agent(&config.url);
    let requests = Semaphore::new(REQUESTS_MAX).into();
    Ok(Some(Arc::new(WebApi { config, agent, requests, access, is_key_refused })))
}

impl WebApi {
    pub(super) fn watched(self: Arc<Self>) -> Watched {
        Watched::new("the key for Steam", vec![self.config.key_file.clone()], move || Ok(self.reload_key()?))
    }

    fn access(&self) -> MutexGuard<'_, Access> {
        self.access.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn reload_key(&self) -> Result<(), SettingsError> {
        let key = self.config.key()?;
        let mut access = self.access();
        if access.key != key {
            *access = Access { key, pause: None };
            self.is_key_refused.store(false, Relaxed);
        }
        Ok(())
    }

    /// Fails during a pause.
    fn usable_key(&self) -> Result<String, Problem> {
        let access = self.access();
        match &access.pause {
            Some((until, why)) if Instant::now() < *until => Err(unavailable(why)),
            _ => Ok(access.key.clone()),
        }
    }

    fn pause(&self, pause: Duration, why: &str) -> Problem {
        tracing::warn!(?pause, "cannot check Steam tickets, because {why}");
        self.access().pause = Some((Instant::now() + pause, why.to_owned()));
        unavailable(why)
    }

    #[expect(clippy::disallowed_methods, reason = "the client blocks, and the simulation has no Steam")]
    async fn ask(&self, ticket: &str) -> Result<u64, Problem> {
        let turn = self.requests.clone().acquire_owned().await.map_err(unavailable)?;
        let key = self.usable_key()?;
        let SteamConfig { url, app_id, identity, .. } = &self.config;
        let request = (self.agent)
            .get(format!("{}/ISteamUserAuth/AuthenticateUserTicket/v1/", url.trim_end_matches('/')))
            // Not in the URL, which proxies log.
            .header("x-webapi-key", &key)
            .query_pairs([("appid", app_id.to_string().as_str()), ("ticket", ticket), ("identity", identity)]);
        let send = move || {
            let _turn = turn;
            let mut response = request.call()?;
            let body = response.body_mut().with_config().limit(ANSWER_MAX_BYTES).read_to_vec()?;
            Ok::<_, ureq::Error>(response.map(|_| body))
        };
        let response = spawn_blocking(send).await.map_err(unavailable)?.map_err(|error| {
            tracing::info!(%error, "cannot reach Steam");
            unavailable("it cannot be reached")
        })?;
        match response.status() {
            status if status.is_client_error() && self.access().key != key => {
                Err(unavailable("the publisher's key was just replaced"))
            }
            StatusCode::OK => {
                self.is_key_refused.store(false, Relaxed);
                let envelope = serde_json::from_slice::<Envelope>(response.body());
                envelope.map_err(|error| unavailable(format!("its answer is malformed: {error}")))?.response.steam_id()
            }
            StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => {
                self.is_key_refused.store(true, Relaxed);
                Err(self.pause(PAUSE, "it refuses built_in_accounts.steam.key_file for this app"))
            }
            StatusCode::TOO_MANY_REQUESTS => {
                let asked = retry_after_ms(&response, super::now()).map(Duration::from_millis);
                Err(self.pause(asked.unwrap_or(PAUSE).min(PAUSE_MAX), "it limits the rate of requests"))
            }
            status => Err(unavailable(format!("it answers {status}"))),
        }
    }
}

#[tonic::async_trait]
impl Steam for WebApi {
    async fn authenticate(&self, ticket: &str) -> Result<u64, Problem> {
        timeout(ANSWER_WITHIN, self.ask(ticket)).await.map_err(|_| unavailable("it does not answer"))?
    }
}

/// Without the key.
impl std::fmt::Debug for WebApi {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.config.fmt(f)
    }
}
