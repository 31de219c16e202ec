#![doc = include_str!("../README.md")]

mod action;
mod characters;
mod chat_mutes;
pub mod comparison;
mod credential;
mod deletion;
mod export;
mod guesses;
mod history;
mod identity;
mod lists;
mod mentions;
mod moderation;
mod notices;
mod passwords;
mod problem;
mod refresh;
mod routes;
mod sanctions;
mod steam;
mod store;
mod users;
mod worlds;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use marchland_proto::cluster::{
    AccountReply, AccountRequest, CharacterExport, OutsideCall, PlayerPage, PlayerQuery, ServiceReply, WorldStatus,
    character_query,
};
use marchland_proto::codes::Code;
use marchland_proto::storage::{CharacterOrder, DirectoryAccount, DirectoryCharacter};
use marchland_region_core::Dossier;
use marchland_router_core::RateLimit;
use marchland_types::limits::CHARACTERS_PER_ACCOUNT_MAX;
use tokio::sync::Semaphore;

pub use marchland_router_core::operation::UNCHECKED;

pub use crate::action::{Action, Moderation, Period, Target, Which, parse_seconds};
pub use crate::credential::AccountsKey;
pub use crate::deletion::HANDLE as DELETED_HANDLE;
pub use crate::history::KnownPlayer;
pub use crate::identity::Player;
pub use crate::mentions::{FormerNames, without_addresses};
pub use crate::moderation::Subject;
pub use crate::notices::Follower;
pub use crate::passwords::PasswordCost;
pub use crate::problem::{Problem, ProblemCode};
pub use crate::steam::Steam;

/// How long a request that created something is recognised when it is repeated.
const REPEAT_WITHIN_MS: u64 = 10 * 60_000;

/// A refusal with a code of the client protocol.
pub type Refusal = (Code, String);

/// What the API needs from a node. Every method returns in bounded time.
#[async_trait::async_trait]
pub trait Backend: Send + Sync + 'static {
    /// Milliseconds since 1970.
    fn now_ms(&self) -> u64;
    /// A number that nobody can predict.
    fn random(&self) -> u64;
    /// Runs slow work on a thread that delays nothing else, one job after the other.
    fn run_slowly(&self, job: Box<dyn FnOnce() + Send>);
    /// Asks the realm's leader. The error says why there is no answer.
    async fn accounts(&self, request: AccountRequest, within: Duration) -> Result<AccountReply, String>;
    /// Has the directory carry out an order, and returns the character that it was about.
    async fn change(&self, order: CharacterOrder) -> Result<u64, Refusal>;
    /// The characters that a query finds, and their account.
    async fn find(&self, query: character_query::What) -> Result<(Vec<DirectoryCharacter>, DirectoryAccount), Refusal>;
    /// One page of a list of players.
    async fn players(&self, query: PlayerQuery) -> Result<PlayerPage, Refusal>;
    /// How many service groups the world has.
    fn service_groups(&self) -> u32;
    /// One page of what a service group stores about a character, as JSON.
    async fn export(&self, page: CharacterExport) -> Result<String, Refusal>;
    /// The `serial` and `content` of the instance that a region hosts, as JSON. `None` if it cannot be read now.
    async fn hosted_instance(&self, region: u32) -> Option<Vec<u8>>;
    /// Starts a service command unless it has started, and returns its progress.
    async fn call_service(&self, call: OutsideCall) -> Result<ServiceReply, Refusal>;
    /// A character as its region or vault has it. `None` if it cannot be read now.
    async fn dossier(&self, character: &DirectoryCharacter) -> Option<Dossier>;
    /// A character as a record describes it. `None` if the rules cannot read that.
    async fn describe(&self, record: Vec<u8>) -> Option<Dossier>;
    /// See `Game::maps`.
    fn maps(&self) -> Vec<(&'static str, [[f32; 2]; 2])>;
    /// See `Game::check_character`.
    async fn check_character(&self, name: &str, options: &str) -> Result<(), String>;
    /// The account that a token of the studio's site or a development token proves.
    async fn other_account(&self, token: &str) -> Result<String, Refusal>;
    /// This node's world.
    async fn world(&self) -> WorldStatus;
}

/// The settings of built-in accounts.
#[derive(Clone, Debug)]
pub struct BuiltIn {
    /// Proves tokens. All worlds of a deployment share it.
    pub key: AccountsKey,
    /// Whether players may create accounts with a password.
    pub sign_up: bool,
    /// Whether players may create guest accounts.
    pub guests: bool,
    /// New accounts with a password that one address may create in a minute.
    pub sign_ups_per_minute: u32,
    /// The same for guests.
    pub guests_per_minute: u32,
    /// How long an access token is valid.
    pub token_life: Duration,
    /// How long a login lasts without being refreshed.
    pub login_life: Duration,
    /// Of new password hashes.
    pub cost: PasswordCost,
    /// Checks tickets, if players may sign in with Steam.
    pub steam: Option<Arc<dyn Steam>>,
}

impl BuiltIn {
    /// The defaults.
    #[must_use]
    pub fn new(key: AccountsKey) -> Self {
        Self {
            key,
            sign_up: true,
            guests: true,
            sign_ups_per_minute: 120,
            guests_per_minute: 30,
            token_life: Duration::from_mins(15),
            login_life: Duration::from_hours(30 * 24),
            cost: PasswordCost::default(),
            steam: None,
        }
    }
}

/// A world's rules for characters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CharacterRules {
    /// Live characters of one account, unless it was granted another number.
    pub slots: u32,
    /// Whether signing in with a free name creates a character.
    pub create_at_sign_in: bool,
    /// How long a deleted character or account can be undeleted.
    pub grace: Duration,
}

impl Default for CharacterRules {
    fn default() -> Self {
        Self { slots: CHARACTERS_PER_ACCOUNT_MAX as u32, create_at_sign_in: true, grace: Duration::from_hours(7 * 24) }
    }
}

/// The API on one node.
pub struct Api {
    backend: Box<dyn Backend>,
    built_in: Option<BuiltIn>,
    rules: CharacterRules,
    limits: Mutex<Limits>,
    /// Passwords that are being hashed or wait for it.
    hashing: Arc<Semaphore>,
    turns: guesses::Turns,
    /// Accounts whose sessions must be compared with their logins, and from when on.
    rechecks: Mutex<BTreeMap<String, tokio::time::Instant>>,
    worlds: tokio::sync::Mutex<Option<worlds::Listed>>,
}

/// Each is by client address, except `changes` and `exports`, which are by account.
struct Limits {
    wrong_passwords: RateLimit,
    sign_ups: RateLimit,
    guests: RateLimit,
    steam_tickets: RateLimit,
    changes: RateLimit,
    exports: RateLimit,
    /// Until then, tokens are accepted without asking the realm, because it has just failed to answer.
    realm_down_until_ms: u64,
}

impl Api {
    /// Without `built_in`, it serves only characters and worlds, to the holders of other tokens.
    pub fn new(backend: impl Backend, built_in: Option<BuiltIn>, rules: CharacterRules) -> Self {
        let per_minute = |count: u32| RateLimit::new(count, 60_000 / u64::from(count.max(1)), backend.random());
        let (sign_ups, guests) = built_in.as_ref().map_or((1, 1), |it| (it.sign_ups_per_minute, it.guests_per_minute));
        let limits = Limits {
            wrong_passwords: RateLimit::new(40, 2_000, backend.random()),
            sign_ups: per_minute(sign_ups),
            guests: per_minute(guests),
            steam_tickets: per_minute(60),
            changes: per_minute(120),
            exports: per_minute(10),
            realm_down_until_ms: 0,
        };
        let hashing = Semaphore::new(passwords::WAITING_MAX).into();
        Self {
            backend: Box::new(backend),
            built_in,
            rules,
            limits: limits.into(),
            hashing,
            turns: guesses::Turns::new(),
            rechecks: Mutex::default(),
            worlds: None.into(),
        }
    }

    fn limits(&self) -> MutexGuard<'_, Limits> {
        self.limits.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn built_in(&self) -> Result<&BuiltIn, Problem> {
        self.built_in.as_ref().ok_or_else(|| ProblemCode::Disabled.because("this world has no built-in accounts"))
    }

    /// See [`AccountsKey::digest`].
    fn digest(&self, parts: &[&str]) -> Result<u64, Problem> {
        Ok(self.built_in()?.key.digest(parts))
    }

    /// Bounds what one account can make the cluster write.
    fn count_change(&self, account: &str) -> Result<(), Problem> {
        let taken = self.limits().changes.take(account, self.backend.now_ms());
        taken.map_err(|wait_ms| Problem::too_many("this account has made too many changes", wait_ms))
    }
}

fn count(event: &'static str) {
    metrics::counter!("marchland_account_events_total", "event" => event).increment(1);
}

fn millis(duration: Duration) -> u64 {
    duration.as_millis() as u64
}
