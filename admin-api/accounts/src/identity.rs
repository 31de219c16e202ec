//! Which account a token of any issuer proves, and whether a sign-in may create a character.

use std::time::Duration;

use marchland_proto::cluster::account_request::What;
use marchland_proto::codes::Code;
use marchland_router_core::Name;

use crate::credential::{Credential, Kind};
use crate::store::{ACCOUNT_PREFIX, User, account_name};
use crate::{Api, Problem, Refusal};

/// Well below the time that an edge gives one attempt at a sign-in.
const REVOCATION_CHECK_WITHIN: Duration = Duration::from_millis(800);
/// How long the check is skipped after the realm has failed to answer.
const REALM_DOWN_FOR_MS: u64 = 1_000;

/// What a token proves.
pub struct Player {
    /// The account's name in the worlds.
    pub account: String,
    /// 0 unless the account is built in.
    pub login: u64,
    is_deleted: bool,
}

pub(crate) fn revoked() -> Refusal {
    (Code::BadToken, "this login has ended or was revoked: sign in again".into())
}

impl User {
    /// The position of the login that a token belongs to, unless that has ended.
    pub(crate) fn login_of(&self, credential: Credential, now_ms: u64) -> Result<usize, Refusal> {
        let found = self.body.logins.iter().position(|login| login.id == credential.login && now_ms < login.expires_ms);
        if self.body.salt != credential.salt {
            return Err(revoked());
        }
        found.ok_or_else(revoked)
    }
}

impl Api {
    pub(crate) fn access(&self, token: &str) -> Result<Credential, Refusal> {
        let built_in = self.built_in().map_err(|off| (Code::TokenIssuer, off.error))?;
        let credential = built_in.key.open(Kind::Access, token)?;
        match self.backend.now_ms() < credential.value {
            true => Ok(credential),
            false => Err((Code::TokenExpired, "the access token has expired: refresh it".into())),
        }
    }

    /// The built-in account of an access token whose login is certainly valid.
    pub(crate) async fn signed_in(&self, token: &str) -> Result<(User, Credential), Problem> {
        self.built_in()?;
        let credential = self.access(token)?;
        let user = self.user(What::Get(credential.number)).await?.ok_or_else(revoked)?;
        user.login_of(credential, self.backend.now_ms())?;
        Ok((user, credential))
    }

    /// The account that a token proves in this world.
    ///
    /// A revoked login is refused at once. Only while the realm is down does its access token stay valid until it
    /// expires, so that an outage of the account store keeps nobody from entering the world.
    pub async fn account_of(&self, token: &str) -> Result<String, Refusal> {
        Ok(self.identify(token).await?.account)
    }

    /// The same for an account that may play, which a deleted one may not.
    pub async fn player_of(&self, token: &str) -> Result<Player, Refusal> {
        let deleted = || (Code::NoCharacter, "this account is deleted: undelete it to play".to_owned());
        Some(self.identify(token).await?).filter(|player| !player.is_deleted).ok_or_else(deleted)
    }

    async fn identify(&self, token: &str) -> Result<Player, Refusal> {
        if Kind::of(token).is_none() {
            let account = self.backend.other_account(token).await?;
            return match account.starts_with(ACCOUNT_PREFIX) && self.built_in.is_some() {
                true => Err((Code::BadToken, format!("accounts that start with {ACCOUNT_PREFIX:?} are built-in ones"))),
                false => Ok(Player { account, login: 0, is_deleted: false }),
            };
        }
        let (credential, now_ms) = (self.access(token)?, self.backend.now_ms());
        let (account, login) = (account_name(credential.number, credential.salt), credential.login);
        if now_ms >= self.limits().realm_down_until_ms {
            match self.users_within(What::Get(credential.number), REVOCATION_CHECK_WITHIN).await {
                Ok(mut found) => {
                    let user = found.pop().ok_or_else(revoked)?;
                    user.login_of(credential, now_ms)?;
                    return Ok(Player { account, login, is_deleted: user.erase_at_ms().is_some() });
                }
                Err(_) => self.limits().realm_down_until_ms = self.backend.now_ms() + REALM_DOWN_FOR_MS,
            }
        }
        self.recheck(&account);
        Ok(Player { account, login, is_deleted: false })
    }

    /// Why a sign-in with this name must not create a character, if the name is free.
    pub async fn objection_to(&self, typed: &str) -> Option<Refusal> {
        if !self.rules.create_at_sign_in {
            return Some((Code::NoCharacter, format!("there is no character {typed:?}: create it first")));
        }
        // The directory refuses a bad name itself.
        Name::parse(typed).ok()?;
        self.checked_name(typed, "", String::new()).await.err().map(|problem| (Code::BadName, problem.error))
    }
}
