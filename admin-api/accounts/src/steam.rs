//! Signs in with a Steam ticket, and links accounts to Steam. A linked account has the handle `steam ID`.

use std::sync::Arc;

use marchland_proto::cluster::account_request::What;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::identity::revoked;
use crate::routes::Call;
use crate::store::User;
use crate::users::{Account, Tokens, view};
use crate::{Api, Problem, ProblemCode, count};

pub(crate) const HANDLE: &str = "steam ";
/// Twice `GetTicketForWebApiResponse_t::k_nCubTicketMaxLength`.
const TICKET_MAX_DIGITS: usize = 2 * 2560;

/// Steam's Web API.
#[async_trait::async_trait]
pub trait Steam: std::fmt::Debug + Send + Sync {
    /// The Steam ID of the player whom a ticket in hex proves. It returns in bounded time.
    async fn authenticate(&self, ticket: &str) -> Result<u64, Problem>;
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SteamSignIn {
    /// From `GetAuthTicketForWebApi`, in hex.
    ticket: String,
    /// Names this login in the list of logins. At most 64 bytes.
    #[serde(default)]
    label: String,
    /// If `false`, a player without an account gets `not_found`, so that the game can offer to link one.
    create: Option<bool>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SteamLink {
    /// From `GetAuthTicketForWebApi`, in hex.
    ticket: String,
    /// A guest has none.
    password: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SteamUnlink {
    password: String,
}

impl User {
    /// As text, because JavaScript would round it.
    pub(crate) fn steam_id(&self) -> Option<String> {
        self.handles.iter().find_map(|handle| handle.strip_prefix(HANDLE)).map(str::to_owned)
    }

    pub(crate) fn unlink_steam(&mut self) {
        self.handles.retain(|handle| !handle.starts_with(HANDLE));
    }
}

impl Api {
    fn steam(&self) -> Result<&Arc<dyn Steam>, Problem> {
        self.built_in()?.steam.as_ref().ok_or_else(|| ProblemCode::Disabled.because("this world has no Steam sign-in"))
    }

    async fn steam_handle(&self, ticket: &str, address: &str) -> Result<String, Problem> {
        let steam = self.steam()?;
        if !(1..=TICKET_MAX_DIGITS).contains(&ticket.len()) || !ticket.bytes().all(|digit| digit.is_ascii_hexdigit()) {
            return Err(ProblemCode::Malformed.because(format!("a ticket is at most {TICKET_MAX_DIGITS} hex digits")));
        }
        // One address must not use up the requests that Steam allows the publisher.
        let taken = self.limits().steam_tickets.take(address, self.backend.now_ms());
        taken.map_err(|wait_ms| Problem::too_many("too many Steam tickets from this address", wait_ms))?;
        Ok(format!("{HANDLE}{}", steam.authenticate(ticket).await?))
    }
}

pub(crate) async fn sign_in(Call { api, address, request, .. }: Call, body: SteamSignIn) -> Result<Tokens, Problem> {
    let login = api.new_login(body.label, request)?;
    let handle = api.steam_handle(&body.ticket, &address).await?;
    let mut user = api.user(What::Find(handle.clone())).await?;
    if user.is_none() {
        if body.create == Some(false) {
            return Err(ProblemCode::NotFound.because("no account is linked to this Steam account"));
        }
        api.count_sign_up(&address)?;
        if let Some(user) = api.create(&User::new(handle.clone(), api.new_body(&login))).await? {
            count("signed_up");
            return api.tokens(&user, &login);
        }
        user = api.user(What::Find(handle.clone())).await?;
    }
    let user = user.ok_or_else(revoked)?;
    api.count_change(&user.account())?;
    let add = |user: &mut User| match user.handles.contains(&handle) {
        true => Ok(user.add_login(&login)),
        false => Err(revoked().into()),
    };
    let (user, login) = api.update(user, add).await?;
    count("signed_in");
    api.tokens(&user, &login)
}

/// It takes the password, because a link outlasts the stolen token with which a thief could make it.
pub(crate) async fn link(Call { api, address, token, request, .. }: Call, body: SteamLink) -> Result<Account, Problem> {
    api.steam()?;
    let (user, credential) = api.confirmed(&token, body.password).await?;
    let handle = api.steam_handle(&body.ticket, &address).await?;
    let link = |user: &mut User| {
        user.login_of(credential, api.backend.now_ms())?;
        if user.is_first_try(request) && !user.handles.contains(&handle) {
            if user.steam_id().is_some() {
                return Err(ProblemCode::Refused.because("the account is linked to another Steam account"));
            }
            user.handles.push(handle.clone());
        }
        Ok(())
    };
    match api.update(user, link).await {
        Ok((user, ())) => Ok(view(&user)),
        Err(Problem { code: code @ ProblemCode::NameTaken, .. }) => {
            Err(code.because("this Steam account is linked to another account"))
        }
        Err(problem) => Err(problem),
    }
}

/// Ends all other logins, because any of them may have begun through Steam.
pub(crate) async fn unlink(Call { api, token, request, .. }: Call, body: SteamUnlink) -> Result<Account, Problem> {
    let (user, credential) = api.confirmed(&token, Some(body.password)).await?;
    if user.username().is_none() {
        return Err(ProblemCode::Refused.because("the account needs a username and a password first"));
    }
    let unlink = |user: &mut User| {
        user.login_of(credential, api.backend.now_ms())?;
        if user.is_first_try(request) && user.steam_id().is_some() {
            user.unlink_steam();
            user.body.logins.retain(|login| login.id == credential.login);
            user.needs_notice = true;
        }
        Ok(())
    };
    Ok(view(&api.update(user, unlink).await?.0))
}
