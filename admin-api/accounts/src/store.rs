//! Reads a built-in account from the realm, and changes it by compare-and-set.

use std::time::Duration;

use marchland_proto::cluster::account_request::What;
use marchland_proto::cluster::{AccountReply, AccountRequest};
use marchland_proto::codes::Code;
use marchland_proto::storage::{AccountBody, StoredAccount};
use marchland_router_core::fold;
use prost::Message;

use crate::{Api, Problem, ProblemCode};

/// Starts the name that a built-in account has in the worlds. No other token may prove such a name.
pub(crate) const ACCOUNT_PREFIX: &str = "marchland:";
/// Several elections.
pub(crate) const ANSWER_WITHIN: Duration = Duration::from_secs(3);
/// How often a change is made again because another one came first.
const TRIES: usize = 32;

/// A built-in account.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct User {
    pub(crate) number: u64,
    revision: u64,
    pub(crate) handles: Vec<String>,
    pub(crate) body: AccountBody,
    /// Set by a change that the worlds must act on. Not stored.
    pub(crate) needs_notice: bool,
}

/// What the realm knows of an account's name.
pub(crate) enum Stored {
    Live(Box<User>),
    Erased,
    /// A restore may have lost it, which is no reason to erase its characters.
    Unknown,
}

pub(crate) fn account_name(number: u64, salt: u64) -> String {
    format!("{ACCOUNT_PREFIX}{number}:{salt:016x}")
}

pub(crate) fn username_handle(username: &str) -> String {
    format!("user {}", fold(username.trim()))
}

/// A device's id is a secret, so only its hash is stored.
pub(crate) fn device_handle(device: &str) -> String {
    format!("device {}", hex::encode(ring::digest::digest(&ring::digest::SHA256, device.as_bytes()).as_ref()))
}

/// An account without its logins and reset code. A restore must not bring back those that are revoked or used later.
fn signed_out(account: StoredAccount) -> Result<StoredAccount, prost::DecodeError> {
    let body = AccountBody::decode(account.body.clone())?;
    let body = AccountBody { logins: Vec::new(), reset_hash: Default::default(), reset_until_ms: 0, ..body };
    let body = AccountBody { addresses: Vec::new(), revoked: Vec::new(), requests: Vec::new(), ..body };
    // Otherwise every sign-in would change a chunk of the backup.
    Ok(StoredAccount { body: body.encode_to_vec().into(), revision: 1, ..account })
}

impl User {
    pub(crate) fn new(handle: String, body: AccountBody) -> Self {
        Self { handles: vec![handle], body, ..Self::default() }
    }

    /// `None` for one that was erased.
    fn read(StoredAccount { number, revision, handles, body }: StoredAccount) -> Option<Self> {
        let body = AccountBody::decode(Some(body).filter(|body| !body.is_empty())?).ok()?;
        Some(Self { number, revision, handles, body, needs_notice: false })
    }

    pub(crate) fn account(&self) -> String {
        account_name(self.number, self.body.salt)
    }
}

impl Api {
    /// `notify` is the account of a `Put` that the worlds must act on, or empty.
    pub(crate) async fn ask(&self, what: What, notify: &str, within: Duration) -> Result<AccountReply, Problem> {
        let request = AccountRequest { what: Some(what), notify: notify.to_owned(), ..AccountRequest::default() };
        let reply = self.backend.accounts(request, within).await.map_err(|why| {
            tracing::debug!(why, "the account store does not answer");
            let why =
                "the account store has no majority or cannot be reached, so accounts cannot be created or used now";
            ProblemCode::Unavailable.because(format!("{why}; players in the world are not affected"))
        })?;
        match Code::from_u32(reply.code) {
            Some(Code::Ok | Code::Gap | Code::NameTaken) => Ok(reply),
            Some(Code::TooMany) => Err(Problem::too_many(&reply.reason, reply.retry_after_ms.into())),
            Some(Code::Refused) => Err(ProblemCode::Refused.because(reply.reason)),
            _ => Err(ProblemCode::Unavailable.because(format!("the account store cannot be used: {}", reply.reason))),
        }
    }

    /// The next few accounts from number `first` on, as a backup holds them. Numbers start at 1 and have no gaps.
    pub async fn page(&self, first: u64) -> Result<Vec<StoredAccount>, Problem> {
        Ok(self.for_backup(What::Page(first)).await?.accounts)
    }

    /// The accounts that have changed since a backup, if the realm's leader still knows them.
    pub async fn changed_since(&self, baseline: u64) -> Result<AccountReply, Problem> {
        self.for_backup(What::ChangedSince(baseline)).await
    }

    async fn for_backup(&self, what: What) -> Result<AccountReply, Problem> {
        let reply = self.ask(what, "", ANSWER_WITHIN).await?;
        let accounts: Result<_, _> = reply.accounts.into_iter().map(signed_out).collect();
        Ok(AccountReply { accounts: accounts.map_err(|damage| ProblemCode::Unavailable.because(damage))?, ..reply })
    }

    /// The next few handles that start with the same word. This does not wake an idle realm.
    pub(crate) async fn handles_after(&self, handle: &str) -> Result<Vec<String>, Problem> {
        Ok(self.ask(What::HandlesAfter(handle.to_owned()), "", ANSWER_WITHIN).await?.handles)
    }

    pub(crate) async fn users(&self, what: What) -> Result<Vec<User>, Problem> {
        self.users_within(what, ANSWER_WITHIN).await
    }

    pub(crate) async fn users_within(&self, what: What, within: Duration) -> Result<Vec<User>, Problem> {
        Ok(self.ask(what, "", within).await?.accounts.into_iter().filter_map(User::read).collect())
    }

    pub(crate) async fn user(&self, what: What) -> Result<Option<User>, Problem> {
        Ok(self.users(what).await?.pop())
    }

    /// The built-in account that has this name in the worlds.
    pub(crate) async fn user_named(&self, account: &str) -> Result<Option<User>, Problem> {
        Ok(if let Stored::Live(user) = self.stored(account).await? { Some(*user) } else { None })
    }

    pub(crate) async fn stored(&self, account: &str) -> Result<Stored, Problem> {
        let number = account.strip_prefix(ACCOUNT_PREFIX).and_then(|rest| rest.split_once(':')?.0.parse().ok());
        let Some(number) = number else { return Ok(Stored::Unknown) };
        let found = self.ask(What::Get(number), "", ANSWER_WITHIN).await?.accounts.pop().unwrap_or_default();
        // Only its notice still has the name of an erased account.
        if found.body.is_empty() && found.handles.iter().any(|handle| handle.ends_with(account)) {
            return Ok(Stored::Erased);
        }
        Ok(User::read(found)
            .filter(|user| user.account() == account)
            .map_or(Stored::Unknown, |user| Stored::Live(user.into())))
    }

    /// Stores a user's next revision, and returns it or the code of the refusal.
    async fn put(&self, user: &User, notify: &str) -> Result<Result<User, Code>, Problem> {
        let (number, revision, handles) = (user.number, user.revision + 1, user.handles.clone());
        let stored = StoredAccount { number, revision, handles, body: user.body.encode_to_vec().into() };
        let reply = self.ask(What::Put(stored), notify, ANSWER_WITHIN).await?;
        Ok(match (Code::from_u32(reply.code).unwrap_or(Code::Internal), reply.accounts.first()) {
            (Code::Ok, Some(stored)) => Ok(User {
                number: stored.number,
                revision,
                handles: stored.handles.clone(),
                body: user.body.clone(),
                needs_notice: false,
            }),
            (code, _) => Err(code),
        })
    }

    /// Creates an account. `None` if another one has its handle.
    pub(crate) async fn create(&self, user: &User) -> Result<Option<User>, Problem> {
        match self.put(user, "").await? {
            Ok(created) => Ok(Some(created)),
            // The request may have been carried out twice, around an election.
            Err(_) => {
                Ok(self.user(What::Find(user.handles[0].clone())).await?.filter(|it| it.body.salt == user.body.salt))
            }
        }
    }

    /// Changes an account. `change` runs again if another change came first, or after an election on its own result,
    /// so it must be idempotent.
    pub(crate) async fn update<T>(
        &self,
        mut user: User,
        change: impl Fn(&mut User) -> Result<T, Problem>,
    ) -> Result<(User, T), Problem> {
        for _ in 0..TRIES {
            let mut changed = user.clone();
            let value = change(&mut changed)?;
            if changed == user {
                return Ok((user, value));
            }
            let notify = if changed.needs_notice { user.account() } else { String::new() };
            match self.put(&changed, &notify).await? {
                Ok(stored) => return Ok((stored, value)),
                Err(Code::NameTaken) => return Err(ProblemCode::NameTaken.because("this username is taken")),
                Err(_) => {}
            }
            let again = self.user(What::Get(user.number)).await?;
            user = again.ok_or_else(|| ProblemCode::BadToken.because("the account was erased"))?;
        }
        Err(Problem::too_many("the account is being changed by many requests", 1_000))
    }
}
