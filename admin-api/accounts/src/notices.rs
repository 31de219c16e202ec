//! Ends the sessions of logins that are gone, and erases the characters of erased accounts.
//!
//! A notice only names an account. The world compares its characters with the account as it is now, so a notice can be
//! carried out late, twice, or after a restore.

use std::collections::BTreeSet;
use std::sync::PoisonError;
use std::time::Duration;

use futures::{StreamExt, stream};
use marchland_proto::cluster::character_query::What as Query;
use marchland_proto::storage::character_order::What;
use marchland_proto::storage::{CharacterOrder, DirectoryAccount, EndLogin};
use marchland_router_core::NOTICE_HANDLE;
use tokio::time::Instant;

use crate::store::Stored;
use crate::{Api, Problem, count};

/// Time for a sign-in whose token has been checked to reach the directory.
const RECHECK_AFTER: Duration = Duration::from_secs(5);
/// Accounts that wait for a recheck or a retry: a few megabytes.
const WAITING_MAX: usize = 32_768;
const AT_ONCE: usize = 16;

/// What the directory's leader remembers between two calls of [`Api::follow`].
#[derive(Default)]
pub struct Follower {
    /// The last notice that was read.
    read: String,
    /// Accounts to try again. They do not hold up later notices.
    failed: BTreeSet<String>,
}

impl Api {
    /// Has an account's sessions compared with its logins soon.
    pub(crate) fn recheck(&self, account: &str) {
        let mut rechecks = self.rechecks.lock().unwrap_or_else(PoisonError::into_inner);
        if rechecks.len() < WAITING_MAX {
            rechecks.insert(account.to_owned(), Instant::now() + RECHECK_AFTER);
        }
    }

    /// Carries out the next few notices after `followed`. Returns a later notice, if all up to that one are done.
    pub async fn follow(&self, Follower { read, failed }: &mut Follower, followed: &str) -> Option<String> {
        let followed = followed.max(NOTICE_HANDLE);
        *read = followed.max(read.as_str()).to_owned();
        let (notices, now) = (self.handles_after(read).await.ok()?, Instant::now());
        let mut accounts = std::mem::take(failed);
        if accounts.len() < WAITING_MAX {
            for notice in notices {
                let account = notice.rsplit(' ').next().unwrap_or_default();
                self.recheck(account);
                accounts.insert(account.to_owned());
                *read = notice;
            }
            let mut rechecks = self.rechecks.lock().unwrap_or_else(PoisonError::into_inner);
            accounts.extend(rechecks.extract_if(.., |_, due| *due <= now).map(|(account, _)| account));
        }
        let attempt = |account: String| async move {
            let why = self.reconcile(&account).await.err()?;
            tracing::debug!(account, %why, "cannot carry out a notice about an account yet");
            Some(account)
        };
        let results: Vec<_> = stream::iter(accounts).map(attempt).buffered(AT_ONCE).collect().await;
        failed.extend(results.into_iter().flatten());
        (failed.is_empty() && read != followed).then(|| read.clone())
    }

    async fn reconcile(&self, account: &str) -> Result<(), Problem> {
        // The characters first: the login of each session then began before the account is read.
        let (characters, record) = self.backend.find(Query::Account(account.to_owned())).await?;
        let was_deleted = record.is_deleted;
        let ban = record.ban.clone();
        if (DirectoryAccount { ban: None, ..record }) == DirectoryAccount::default() {
            return Ok(());
        }
        let order = |character, what| {
            let (request_id, account, what) = (self.backend.random(), account.to_owned(), Some(what));
            self.backend.change(CharacterOrder { request_id, account, character, what, ..CharacterOrder::default() })
        };
        let (logins, is_deleted) = match self.stored(account).await? {
            Stored::Erased => {
                self.erase_ban_reason(account, ban.as_ref()).await?;
                return Ok(order(0, What::EraseAll(true)).await.map(drop)?);
            }
            Stored::Live(user) if user.erase_at_ms().is_some() => (Vec::new(), true),
            Stored::Live(user) => (user.body.logins, false),
            Stored::Unknown => (Vec::new(), was_deleted),
        };
        let notice = if is_deleted { "Your account was deleted." } else { "You were signed out. Sign in again." };
        for it in characters {
            // The login of a session from before the directory was raised is unknown: it may be the revoked one.
            if (it.login != 0 || it.present) && logins.iter().all(|login| login.id != it.login) {
                order(it.character, What::EndLogin(EndLogin { login: it.login, notice: notice.into() })).await?;
                if it.present {
                    count("session_ended");
                }
            }
        }
        if is_deleted != was_deleted {
            order(0, What::AccountDeleted(is_deleted)).await?;
        }
        Ok(())
    }
}
