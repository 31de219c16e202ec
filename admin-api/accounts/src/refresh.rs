//! Rotates refresh tokens, and tells a repeated request from a theft.
//!
//! ```text
//! 0 ─┬─▶ 1            the reply is lost, so 0 is used again
//!    └─▶ 2 ──▶ 3      from here on, 0 or 1 shows that the login has two holders, and revokes it
//! ```
//!
//! A repetition gets a successor of its own. With the same one, a thief could follow the owner for ever.

use marchland_proto::cluster::account_request::What;
use marchland_proto::storage::Login;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::credential::Kind;
use crate::identity::revoked;
use crate::routes::Call;
use crate::store::User;
use crate::users::Tokens;
use crate::{Problem, ProblemCode, count, millis};

/// Refreshes from one address within this time get the same successor, because they come from tabs of one browser.
const TOGETHER_MS: u64 = 3_000;
/// Long enough for a game to start.
const TICKET_LIFE_MS: u64 = 60_000;
const TICKET_LABEL: &str = "started by a launcher";

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Refresh {
    /// The newest refresh token of a login, or a ticket.
    refresh_token: String,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct Ticket {
    /// Works once, as a refresh token.
    ticket: String,
    /// Seconds within which it must be used.
    expires_in: u64,
}

/// One use of a refresh token.
#[derive(Clone, Copy)]
struct Use {
    generation: u64,
    request: u64,
    address: u64,
    now_ms: u64,
}

/// The login afterwards, or `None` if the token has a second holder.
fn rotated(login: &Login, Use { generation, request, address, now_ms }: Use) -> Option<Login> {
    let repeats = if (login.generation.saturating_sub(login.repeats)..=login.generation).contains(&generation) {
        0
    } else if login.used.or(login.generation.checked_sub(1)) == Some(generation) {
        let (is_retry, is_near) = (request != 0 && request == login.request_id, address == login.refreshed_from);
        let may_be_retry =
            is_near && (request == 0 || login.request_id == 0) && now_ms < login.created_ms + TICKET_LIFE_MS;
        if generation == 0 && login.label == TICKET_LABEL && !is_retry && !may_be_retry {
            return None;
        }
        if is_retry || is_near && now_ms.abs_diff(login.refreshed_ms) < TOGETHER_MS {
            return Some(login.clone());
        }
        login.repeats + 1
    } else {
        return None;
    };
    Some(Login {
        generation: login.generation + 1,
        used: Some(generation),
        repeats,
        request_id: request,
        refreshed_from: address,
        refreshed_ms: now_ms,
        ..login.clone()
    })
}

pub(crate) async fn refresh(
    Call { api, address, request, .. }: Call,
    Refresh { refresh_token }: Refresh,
) -> Result<Tokens, Problem> {
    let (built_in, now_ms) = (api.built_in()?, api.backend.now_ms());
    let credential = built_in.key.open(Kind::Refresh, &refresh_token)?;
    let used = Use { generation: credential.value, request, address: api.digest(&[&address])?, now_ms };
    let user = api.user(What::Get(credential.number)).await?.ok_or_else(revoked)?;
    // A theft is not limited: a thief who has used up the limit must still lose the login.
    if rotated(&user.body.logins[user.login_of(credential, now_ms)?], used).is_some() {
        api.count_change(&user.account())?;
    }
    let rotate = |user: &mut User| {
        let at = user.login_of(credential, now_ms)?;
        let next = rotated(&user.body.logins[at], used);
        let is_first_try = user.is_first_try(request);
        match next.clone() {
            Some(next) => {
                user.body.logins[at] = Login { expires_ms: next.refreshed_ms + millis(built_in.login_life), ..next }
            }
            None if is_first_try => user.revoke(credential.login),
            None => return Err(ProblemCode::BadToken.because("this refresh token has been replaced by a newer one")),
        }
        Ok(next)
    };
    match api.update(user, rotate).await? {
        (user, Some(login)) => api.tokens(&user, &login),
        (user, None) => {
            count("theft");
            tracing::warn!(account = user.account(), "a refresh token was used twice; its login is revoked");
            Err(ProblemCode::BadToken
                .because("this refresh token was used before, so its login is revoked: sign in again"))
        }
    }
}

/// A ticket is the first refresh token of a login that ends unless it is refreshed soon.
pub(crate) async fn ticket(Call { api, token, request, .. }: Call, (): ()) -> Result<Ticket, Problem> {
    let ((user, credential), login) = (api.signed_in(&token).await?, api.new_login(TICKET_LABEL.into(), request)?);
    api.count_change(&user.account())?;
    let login = Login { expires_ms: login.created_ms + TICKET_LIFE_MS, ..login };
    let add = |user: &mut User| {
        user.login_of(credential, login.created_ms)?;
        Ok(user.add_login(&login))
    };
    let (user, login) = api.update(user, add).await?;
    Ok(Ticket { ticket: api.tokens(&user, &login)?.refresh_token, expires_in: TICKET_LIFE_MS / 1000 })
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY_MS: u64 = 86_400_000;

    /// Each step is a holder, its address, the time, and whether the reply arrives. Returns the step that revokes.
    fn revoked_at(steps: &[(usize, u64, u64, bool)]) -> Option<usize> {
        let (mut login, mut held) = (Login::default(), [0; 2]);
        steps.iter().position(|&(holder, address, now_ms, arrives)| {
            let Some(next) = rotated(&login, Use { generation: held[holder], request: 0, address, now_ms }) else {
                return true;
            };
            if arrives {
                held[holder] = next.generation;
            }
            login = next;
            false
        })
    }

    #[test]
    fn lost_replies_and_tabs_that_refresh_together_keep_the_login() {
        for pause_ms in [0, 1000, DAY_MS] {
            assert_eq!(revoked_at(&Vec::from_iter((0..9).map(|at| (0, at / 2, at * pause_ms, at % 3 == 2)))), None);
        }
        assert_eq!(
            revoked_at(&Vec::from_iter((0..8).map(|at| (at as usize % 2, 1, at / 2 * DAY_MS + at, true)))),
            None
        );
        // The first try reaches the server after the second.
        assert_eq!(revoked_at(&[(0, 1, 0, true), (1, 1, 9000, false), (0, 1, DAY_MS, true)]), None);
    }

    #[test]
    fn a_second_holder_revokes_the_login() {
        assert_eq!(revoked_at(&[(0, 1, 0, true), (0, 1, 0, true), (1, 1, 0, true)]), Some(2));
        for (addresses, pause_ms) in [(2, 0), (1, TOGETHER_MS)] {
            let turns = Vec::from_iter((0..8).map(|at| (at as usize % 2, at % addresses, at * pause_ms, true)));
            assert_eq!(revoked_at(&turns), Some(3));
        }
    }

    #[test]
    fn only_its_first_user_can_repeat_a_ticket() {
        let first = Use { generation: 0, request: 7, address: 1, now_ms: 0 };
        let login = rotated(&Login { label: TICKET_LABEL.into(), ..Login::default() }, first).unwrap();
        let works = |(request, address, now_ms)| rotated(&login, Use { request, address, now_ms, ..first }).is_some();
        assert_eq!([(7, 2, DAY_MS), (0, 1, 9000)].map(works), [true; 2]);
        assert_eq!([(8, 1, 0), (0, 2, 0), (0, 1, DAY_MS)].map(works), [false; 3]);
    }
}
