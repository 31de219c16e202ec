//! Deletes a built-in account, and erases it after the grace period.
//!
//! A deleted account has the handle `erase TIME NUMBER`. The realm's handles are sorted, so those that are due come
//! first.

use marchland_proto::cluster::account_request::What;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::routes::Call;
use crate::store::User;
use crate::users::{Account, view};
use crate::{Api, Problem, ProblemCode, count, millis};

/// Starts the handle of an account in its grace period.
pub const HANDLE: &str = "erase ";

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Deletion {
    /// A guest has none.
    password: Option<String>,
}

/// The time and the account's number.
fn parse(handle: &str) -> Option<(u64, u64)> {
    let (due_ms, number) = handle.strip_prefix(HANDLE)?.split_once(' ')?;
    due_ms.parse().ok().zip(number.parse().ok())
}

impl User {
    pub(crate) fn erase_at_ms(&self) -> Option<u64> {
        self.handles.iter().find_map(|handle| Some(parse(handle)?.0))
    }
}

impl Api {
    /// Erases an account in the realm. Each world then erases its characters.
    pub(crate) async fn erase(&self, user: User, is_due: impl Fn(&User) -> bool) -> Result<(), Problem> {
        let erase = |user: &mut User| {
            if is_due(user) {
                (user.handles, user.body, user.needs_notice) = (Vec::new(), Default::default(), true);
            }
            Ok(user.needs_notice)
        };
        match self.update(user, erase).await {
            Ok((_, true)) => count("erased"),
            // It has been erased if it is gone when the change is tried again.
            Err(problem) if problem.code != ProblemCode::BadToken => return Err(problem),
            Ok(_) | Err(_) => {}
        }
        Ok(())
    }

    /// Erases the first few accounts whose grace period is over. Several worlds may do so at once.
    pub async fn erase_due(&self) -> Result<(), Problem> {
        let now_ms = self.backend.now_ms();
        for handle in self.handles_after(HANDLE).await? {
            let Some((_, number)) = parse(&handle).filter(|(due_ms, _)| *due_ms <= now_ms) else { break };
            if let Some(user) = self.user(What::Get(number)).await? {
                self.erase(user, |user| user.handles.contains(&handle)).await?;
            }
        }
        Ok(())
    }
}

pub(crate) async fn delete(
    Call { api, token, request, .. }: Call,
    Deletion { password }: Deletion,
) -> Result<Account, Problem> {
    let ((user, credential), now_ms) = (api.confirmed(&token, password).await?, api.backend.now_ms());
    let delete = |user: &mut User| {
        user.login_of(credential, now_ms)?;
        if user.is_first_try(request) && user.erase_at_ms().is_none() {
            user.handles.push(format!("{HANDLE}{:020} {}", now_ms + millis(api.rules.grace), user.number));
            user.needs_notice = true;
        }
        Ok(user.needs_notice)
    };
    let (user, is_new) = api.update(user, delete).await?;
    if is_new {
        count("deleted");
    }
    Ok(view(&user))
}

pub(crate) async fn undelete(Call { api, token, request, .. }: Call, (): ()) -> Result<Account, Problem> {
    let (user, _) = api.signed_in(&token).await?;
    api.count_change(&user.account())?;
    let undelete = |user: &mut User| {
        if user.is_first_try(request) {
            user.needs_notice = user.erase_at_ms().is_some();
            user.handles.retain(|handle| !handle.starts_with(HANDLE));
        }
        Ok(())
    };
    Ok(view(&api.update(user, undelete).await?.0))
}
