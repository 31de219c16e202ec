//! Limits wrong passwords, without counting right ones and without letting strangers lock an owner out.
//!
//! The realm charges a guess to a budget before it is hashed, and refunds it unless it was wrong. Guesses take turns,
//! so that those that are still running cannot use a budget up.

use std::sync::Arc;
use std::time::Duration;

use marchland_proto::cluster::AccountRequest;
use marchland_proto::cluster::account_request::What;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout_at};

use crate::credential::{Credential, Kind};
use crate::store::{ANSWER_WITHIN, User};
use crate::{Api, Problem, ProblemCode, count, passwords};

/// Keys that share a queue only wait for each other. The edges' connections bound the queues.
const QUEUES: usize = 256;
/// Enough to keep the hashing thread busy, and few enough to leave room for other addresses.
const AT_ONCE_PER_ADDRESS: usize = 4;
/// Less than an edge waits for the reply.
const TURN_WITHIN: Duration = Duration::from_secs(10);

pub(crate) struct Turns {
    addresses: Vec<Arc<Semaphore>>,
    budgets: Vec<Arc<Semaphore>>,
}

impl Turns {
    pub(crate) fn new() -> Self {
        let queues = |permits| (0..QUEUES).map(|_| Semaphore::new(permits).into()).collect();
        Self { addresses: queues(AT_ONCE_PER_ADDRESS), budgets: queues(1) }
    }
}

/// Who pays for a wrong password.
pub(crate) struct Guesser {
    budget: String,
    /// `None` for a caller with a token, whom others behind the same address must not lock out.
    address: Option<String>,
}

impl Guesser {
    /// A sign-up that looks like a repetition. Most that fail only want the same name, and must lock nobody out.
    pub(crate) fn signing_up(user: &User) -> Self {
        Self { budget: format!("sign-ups of {}", user.number), address: None }
    }

    /// All logins share a budget, because each can begin any number of others.
    pub(crate) fn signed_in(user: &User) -> Self {
        Self { budget: format!("logins of {}", user.number), address: None }
    }
}

pub(crate) fn wrong(what: &str) -> Problem {
    ProblemCode::WrongPassword.because(format!("the username or the {what} is wrong"))
}

fn address_is_limited(wait_ms: u64) -> Problem {
    Problem::too_many("too many wrong passwords from this address", wait_ms)
}

impl Api {
    /// Proves that a device has been signed in to this account.
    pub(crate) fn known_device(&self, user: &User) -> Result<String, Problem> {
        let (number, salt, value) = (user.number, user.body.salt, self.digest(&[&user.body.password_hash])?);
        Ok(self.built_in()?.key.seal(Kind::Device, Credential { number, salt, login: 0, value }))
    }

    /// A caller who is not signed in. Strangers share the budget of the handle, whether it has an account or not.
    pub(crate) fn guesser(
        &self,
        handle: &str,
        user: Option<&User>,
        address: &str,
        device: &str,
    ) -> Result<Guesser, Problem> {
        let (opened, place) = (self.built_in()?.key.open(Kind::Device, device), self.digest(&[address])?);
        let budget = match user {
            Some(user) if opened.is_ok_and(|it| (it.number, it.salt) == (user.number, user.body.salt)) => {
                // A thief who knew an earlier password must not lock out the devices that know the present one.
                let which = if device == self.known_device(user)? { "present" } else { "earlier" };
                return Ok(Guesser { budget: format!("{which} devices of {}", user.number), address: None });
            }
            Some(user) if user.body.addresses.contains(&place) => format!("address {place} of {}", user.number),
            _ => handle.to_owned(),
        };
        Ok(Guesser { budget, address: Some(address.to_owned()) })
    }

    pub(crate) fn check_address(&self, address: &str) -> Result<(), Problem> {
        self.limits().wrong_passwords.check(address, self.backend.now_ms()).map_err(address_is_limited)
    }

    /// Charges an address for a wrong password or reset code, and returns the refusal.
    pub(crate) fn blame(&self, address: Option<&str>, what: &str) -> Problem {
        count("wrong_password");
        let taken = address.map_or(Ok(()), |it| self.limits().wrong_passwords.take(it, self.backend.now_ms()));
        taken.map_or_else(address_is_limited, |()| wrong(what))
    }

    async fn turn(
        &self,
        queues: &[Arc<Semaphore>],
        key: &str,
        until: Instant,
    ) -> Result<OwnedSemaphorePermit, Problem> {
        let queue = queues[self.digest(&[key])? as usize % QUEUES].clone();
        timeout_at(until, queue.acquire_owned()).await.ok().and_then(Result::ok).ok_or_else(passwords::busy)
    }

    /// The position of the candidate that is the user's password. Together they count as one guess.
    pub(crate) async fn guess(
        self: &Arc<Self>,
        Guesser { budget, address }: Guesser,
        user: Option<&User>,
        candidates: Vec<String>,
    ) -> Result<usize, Problem> {
        let (mut turns, until) = (Vec::new(), Instant::now() + TURN_WITHIN);
        if let Some(address) = &address {
            turns.push(self.turn(&self.turns.addresses, address, until).await?);
            self.check_address(address)?;
        }
        turns.push(self.turn(&self.turns.budgets, &budget, until).await?);
        let (api, hash) = (self.clone(), user.map(|user| user.body.password_hash.clone()).unwrap_or_default());
        // On a task of its own, so that a client that hangs up is neither spared a charge nor denied a refund.
        let verdict = tokio::spawn(async move {
            let _turns = turns;
            api.ask(What::Guess(budget.clone()), "", ANSWER_WITHIN).await?;
            let verdict = api.matching(candidates, hash).await.transpose();
            let verdict = verdict.ok_or_else(|| api.blame(address.as_deref(), "password"))?;
            let refund = AccountRequest { forgive: budget, ..AccountRequest::default() };
            // If the leader is gone, so are its counts.
            let _ = api.backend.accounts(refund, ANSWER_WITHIN).await;
            verdict
        });
        verdict.await.map_err(|stopped| ProblemCode::Unavailable.because(stopped))?
    }
}
