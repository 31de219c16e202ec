//! The routes of built-in accounts: sign-up, sign-in, logins and passwords.
//!
//! Each recognises a repetition by what its first try has left in the account.

use std::sync::Arc;

use marchland_proto::cluster::account_request::What;
use marchland_proto::storage::{AccountBody, Login};
use marchland_router_core::Name;
use ring::digest::{SHA256, digest};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use unicode_normalization::UnicodeNormalization;

use crate::credential::{Credential, Kind};
use crate::guesses::{Guesser, wrong};
use crate::identity::revoked;
use crate::routes::{Call, Done};
use crate::store::{User, device_handle, username_handle};
use crate::{Api, Problem, ProblemCode, REPEAT_WITHIN_MS, count, millis, passwords};

/// A further login replaces the one that was refreshed longest ago.
const LOGINS_MAX: usize = 32;
const LABEL_MAX_BYTES: usize = 64;
const DEVICE_BYTES: std::ops::RangeInclusive<usize> = 16..=256;
const ADDRESSES_MAX: usize = 8;
const REQUESTS_MAX: usize = 16;
/// The longest address that mail can be sent to.
const EMAIL_MAX_BYTES: usize = 254;
const RESET_LIFE_MS: u64 = 24 * 3600 * 1000;

type Answer<T> = Result<T, Problem>;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Credentials {
    /// 1 to 32 bytes in any script, or an email address. Case and accent composition do not matter.
    username: String,
    /// At least 8 characters, and at most 1024 bytes.
    password: String,
    /// Names this login in the list of logins. At most 64 bytes.
    #[serde(default)]
    label: String,
    /// For a sign-in: from an earlier reply with tokens. Other people's guesses do not lock such a device out.
    known_device: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Guest {
    /// A random secret of 16 to 256 bytes that the device makes once and keeps. It is the guest's password.
    device: String,
    /// Names this login in the list of logins. At most 64 bytes.
    #[serde(default)]
    label: String,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewPassword {
    password: String,
    new_password: String,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Reset {
    username: String,
    /// From an operator.
    code: String,
    new_password: String,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct Tokens {
    /// The access token, for `Authorization: Bearer` and for `Hello`.
    token: String,
    /// Seconds for which `token` is valid.
    expires_in: u64,
    /// For `/refresh`. Using it after its successor revokes the login.
    pub(crate) refresh_token: String,
    /// The account's name in the worlds. It never changes.
    account: String,
    /// `null` for a guest.
    username: Option<String>,
    /// To be kept, also after signing out, and sent with later sign-ins. Absent for a guest.
    #[serde(skip_serializing_if = "Option::is_none")]
    known_device: Option<String>,
    /// When a deleted account is erased for good. `null` unless it is deleted.
    erase_at_ms: Option<u64>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct Account {
    /// The account's name in the worlds.
    account: String,
    /// `null` for a guest.
    username: Option<String>,
    /// The Steam account that can sign in to this one, or `null`.
    steam_id: Option<String>,
    created_ms: u64,
    /// When a deleted account is erased for good. `null` unless it is deleted.
    erase_at_ms: Option<u64>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct Logins {
    /// Oldest first.
    pub(crate) logins: Vec<LoginView>,
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "Login")]
pub(crate) struct LoginView {
    id: String,
    label: String,
    created_ms: u64,
    refreshed_ms: u64,
    /// Whether the request was made with this login.
    current: bool,
}

impl User {
    pub(crate) fn username(&self) -> Option<String> {
        Some(self.body.username.clone()).filter(|name| !name.is_empty())
    }

    pub(crate) fn logins(&self, current: u64, now_ms: u64) -> Logins {
        let view = |login: &Login| LoginView {
            id: format!("{:016x}", login.id),
            label: login.label.clone(),
            created_ms: login.created_ms,
            refreshed_ms: login.refreshed_ms,
            current: login.id == current,
        };
        Logins { logins: self.body.logins.iter().filter(|login| now_ms < login.expires_ms).map(view).collect() }
    }

    /// The login that an earlier try of the request for `new` has begun, unless its client has clearly received it.
    fn begun(&self, new: &Login, is_same: impl Fn(&Login) -> bool) -> Option<Login> {
        let is_fresh =
            |it: &Login| it.generation == 0 && new.created_ms < it.expires_ms.min(it.created_ms + REPEAT_WITHIN_MS);
        self.body.logins.iter().find(|it| it.id == new.id || is_fresh(it) && is_same(it)).cloned()
    }

    /// Returns the new login, or that of an earlier try.
    pub(crate) fn add_login(&mut self, new: &Login) -> Login {
        if let Some(earlier) = self.begun(new, |it| it.begun_by == new.begun_by && new.begun_by != 0) {
            return earlier;
        }
        let logins = &mut self.body.logins;
        logins.retain(|login| new.created_ms < login.expires_ms);
        if logins.len() >= LOGINS_MAX {
            let stalest = logins.iter().min_by_key(|login| login.refreshed_ms).map(|login| login.id);
            logins.retain(|login| Some(login.id) != stalest);
        }
        logins.push(new.clone());
        new.clone()
    }

    /// Notes a request. A node that was paused may run one of its tries after the client's next calls.
    pub(crate) fn is_first_try(&mut self, request: u64) -> bool {
        let is_first = !self.body.requests.contains(&request);
        if is_first && request != 0 {
            remember(&mut self.body.requests, request, REQUESTS_MAX);
        }
        is_first
    }

    pub(crate) fn revoke(&mut self, id: u64) {
        if let Some(at) = self.body.logins.iter().position(|login| login.id == id) {
            self.body.logins.remove(at);
            remember(&mut self.body.revoked, id, LOGINS_MAX);
            self.needs_notice = true;
        }
    }

    /// A new password ends every other login, and the reset code. Only the caller's address knows it.
    fn set_password(&mut self, hash: &str, kept_login: u64, request: u64, address: u64) {
        let body = &mut self.body;
        body.logins.retain(|login| login.id == kept_login);
        body.logins.iter_mut().for_each(|login| (login.begun_by, login.password_set_by) = (0, Some(request)));
        (body.password_hash, body.reset_hash, body.reset_until_ms) = (hash.into(), Default::default(), 0);
        (body.addresses, self.needs_notice) = (vec![address], true);
    }

    /// Whether the password may have been set by an earlier try of this request.
    fn has_password_from(&self, login: u64, request: u64) -> bool {
        self.body
            .logins
            .iter()
            .any(|it| it.id == login && it.password_set_by.is_some_and(|by| may_be_same(by, request)))
    }
}

/// A try has no id if its client has sent none.
fn may_be_same(request: u64, other: u64) -> bool {
    request == other || request == 0 || other == 0
}

fn remember(recent: &mut Vec<u64>, new: u64, most: usize) {
    recent.retain(|old| *old != new);
    recent.push(new);
    recent.drain(..recent.len().saturating_sub(most));
}

/// Returns it as it is shown.
fn parse_username(username: &str) -> Answer<String> {
    let shown: String = username.trim().nfc().collect();
    let is_visible = |c: char| !c.is_whitespace() && Name::parse(&format!("a{c}")).is_ok();
    let is_part = |part: &str| !part.is_empty() && !part.contains('@') && part.chars().all(is_visible);
    let why = match (Name::parse(&shown), shown.split_once('@')) {
        (Ok(_), _) => return Ok(shown),
        (_, Some((local, domain))) if shown.len() <= EMAIL_MAX_BYTES && is_part(local) && is_part(domain) => {
            return Ok(shown);
        }
        (_, Some(_)) => format!("not an email address of at most {EMAIL_MAX_BYTES} bytes"),
        (Err(bad), None) => bad.to_string(),
    };
    Err(ProblemCode::BadName.because(format!("invalid username: {why}")))
}

/// People type these codes, so case and dashes do not count.
fn reset_hash(code: &str) -> Vec<u8> {
    let code: String = code.chars().filter(char::is_ascii_alphanumeric).collect();
    digest(&SHA256, code.to_ascii_uppercase().as_bytes()).as_ref().to_vec()
}

impl Api {
    pub(crate) fn new_login(&self, label: String, begun_by: u64) -> Answer<Login> {
        if label.len() > LABEL_MAX_BYTES || label.contains(char::is_control) {
            return Err(
                ProblemCode::Malformed.because(format!("a label is one line of at most {LABEL_MAX_BYTES} bytes"))
            );
        }
        let now_ms = self.backend.now_ms();
        let (id, expires_ms) = (self.backend.random(), now_ms + millis(self.built_in()?.login_life));
        Ok(Login { id, label, created_ms: now_ms, refreshed_ms: now_ms, expires_ms, begun_by, ..Login::default() })
    }

    pub(crate) fn new_body(&self, login: &Login) -> AccountBody {
        let (salt, logins) = (self.backend.random(), vec![login.clone()]);
        AccountBody { salt, logins, created_ms: login.created_ms, ..AccountBody::default() }
    }

    pub(crate) fn tokens(&self, user: &User, login: &Login) -> Answer<Tokens> {
        let (built_in, number, salt) = (self.built_in()?, user.number, user.body.salt);
        let seal = |kind, value| built_in.key.seal(kind, Credential { number, salt, login: login.id, value });
        Ok(Tokens {
            token: seal(Kind::Access, self.backend.now_ms() + millis(built_in.token_life)),
            expires_in: built_in.token_life.as_secs(),
            refresh_token: seal(Kind::Refresh, login.generation),
            account: user.account(),
            username: user.username(),
            known_device: user.username().map(|_| self.known_device(user)).transpose()?,
            erase_at_ms: user.erase_at_ms(),
        })
    }

    pub(crate) fn count_sign_up(&self, address: &str) -> Answer<()> {
        if !self.built_in()?.sign_up {
            return Err(ProblemCode::Disabled.because("sign-up is closed"));
        }
        let taken = self.limits().sign_ups.take(address, self.backend.now_ms());
        taken.map_err(|wait_ms| Problem::too_many("too many sign-ups from this address", wait_ms))
    }

    /// The account of a token, for a change that also needs the password, if the account has one.
    pub(crate) async fn confirmed(
        self: &Arc<Self>,
        token: &str,
        password: Option<String>,
    ) -> Answer<(User, Credential)> {
        let (user, credential) = self.signed_in(token).await?;
        self.count_change(&user.account())?;
        if user.username().is_some() {
            self.guess(Guesser::signed_in(&user), Some(&user), vec![password.unwrap_or_default()]).await?;
        }
        Ok((user, credential))
    }

    /// Gives an account a code with which its password can be set once. It replaces an earlier code.
    pub(crate) async fn issue_reset_code(&self, user: User) -> Answer<(String, u64)> {
        if user.username().is_none() {
            return Err(ProblemCode::Refused.because("a guest account has no password"));
        }
        // 80 bits, without the letters that look like digits.
        let letter = |_| char::from(b"0123456789ABCDEFGHJKMNPQRSTVWXYZ"[self.backend.random() as usize % 32]);
        let code = [(); 4].map(|()| (0..4).map(letter).collect::<String>()).join("-");
        let until_ms = self.backend.now_ms() + RESET_LIFE_MS;
        let set = |user: &mut User| {
            (user.body.reset_hash, user.body.reset_until_ms) = (reset_hash(&code).into(), until_ms);
            Ok(())
        };
        self.update(user, set).await?;
        Ok((code, until_ms))
    }
}

pub(crate) async fn sign_up(Call { api, address, request, .. }: Call, body: Credentials) -> Answer<Tokens> {
    let (login, username) = (api.new_login(body.label, request)?, parse_username(&body.username)?);
    passwords::check_new(&body.password)?;
    api.count_sign_up(&address)?;
    let (handle, taken) = (username_handle(&username), || ProblemCode::NameTaken.because("this username is taken"));
    if api.user(What::Find(handle.clone())).await?.is_none() {
        let (password_hash, addresses) = (api.hash(&body.password).await?, vec![api.digest(&[&address])?]);
        let new = AccountBody { username: username.clone(), password_hash, addresses, ..api.new_body(&login) };
        if let Some(user) = api.create(&User::new(handle.clone(), new)).await? {
            count("signed_up");
            return api.tokens(&user, &login);
        }
    }
    let user =
        api.user(What::Find(handle.clone())).await?.filter(|it| it.body.username == username).ok_or_else(taken)?;
    let is_first =
        |it: &Login| (it.created_ms, &it.label, it.password_set_by) == (user.body.created_ms, &login.label, None);
    let first = user.begun(&login, |it| is_first(it) && may_be_same(it.begun_by, request)).ok_or_else(taken)?;
    match api.guess(Guesser::signing_up(&user), Some(&user), vec![body.password]).await {
        Ok(_) => api.tokens(&user, &first),
        Err(problem) if problem.code == ProblemCode::Unavailable || problem == passwords::busy() => Err(problem),
        Err(_) => Err(taken()),
    }
}

pub(crate) async fn sign_in(Call { api, address, request, .. }: Call, body: Credentials) -> Answer<Tokens> {
    let (login, handle) = (api.new_login(body.label, request)?, username_handle(&body.username));
    let device = body.known_device.unwrap_or_default();
    // A flood from one address must not reach the realm.
    if api.built_in()?.key.open(Kind::Device, &device).is_err() {
        api.check_address(&address)?;
    }
    let user = api.user(What::Find(handle.clone())).await?;
    api.guess(api.guesser(&handle, user.as_ref(), &address, &device)?, user.as_ref(), vec![body.password]).await?;
    let (user, address) = (user.ok_or_else(|| wrong("password"))?, api.digest(&[&address])?);
    let verified = user.body.password_hash.clone();
    let add = |user: &mut User| {
        remember(&mut user.body.addresses, address, ADDRESSES_MAX);
        if user.body.password_hash == verified { Ok(user.add_login(&login)) } else { Err(wrong("password")) }
    };
    let (user, login) = api.update(user, add).await?;
    count("signed_in");
    api.tokens(&user, &login)
}

pub(crate) async fn guest(Call { api, address, request, .. }: Call, Guest { device, label }: Guest) -> Answer<Tokens> {
    let (login, handle) = (api.new_login(label, request)?, device_handle(&device));
    if !DEVICE_BYTES.contains(&device.len()) {
        return Err(ProblemCode::Malformed.because("device must be a random secret of 16 to 256 bytes"));
    }
    if api.user(What::Find(handle.clone())).await?.is_none() {
        if !api.built_in()?.guests {
            return Err(ProblemCode::Disabled.because("guest accounts are turned off"));
        }
        let taken = api.limits().guests.take(&address, api.backend.now_ms());
        taken.map_err(|wait_ms| Problem::too_many("too many new guests from this address", wait_ms))?;
        if let Some(user) = api.create(&User::new(handle.clone(), api.new_body(&login))).await? {
            count("guest_created");
            return api.tokens(&user, &login);
        }
    }
    let user = api.user(What::Find(handle.clone())).await?.ok_or_else(revoked)?;
    api.count_change(&user.account())?;
    let add = |user: &mut User| {
        // The device's secret would otherwise outlast every change of the password.
        let upgraded = "this device's account has a username now: sign in with its password";
        user.username().map_or_else(|| Ok(user.add_login(&login)), |_| Err(ProblemCode::Refused.because(upgraded)))
    };
    let (user, login) = api.update(user, add).await?;
    count("signed_in");
    api.tokens(&user, &login)
}

pub(crate) async fn upgrade(Call { api, address, token, request, .. }: Call, body: Credentials) -> Answer<Account> {
    let ((user, credential), name) = (api.signed_in(&token).await?, parse_username(&body.username)?);
    api.count_sign_up(&address)?;
    let (hash, address) = (api.hash(&body.password).await?, api.digest(&[&address])?);
    let register = |user: &mut User| {
        user.login_of(credential, api.backend.now_ms())?;
        if user.username().is_none() {
            // The device keeps its handle, or its next start would silently create an empty account.
            user.handles.push(username_handle(&name));
            user.body.username.clone_from(&name);
            user.set_password(&hash, credential.login, request, address);
        }
        Ok(())
    };
    let (user, ()) = api.update(user, register).await?;
    if user.body.password_hash != hash {
        let refused = || ProblemCode::Refused.because("the account has a username already");
        (user.body.username == name && user.has_password_from(credential.login, request))
            .then_some(())
            .ok_or_else(refused)?;
        let same = api.guess(Guesser::signed_in(&user), Some(&user), vec![body.password]).await;
        same.map_err(|problem| if problem.code == ProblemCode::WrongPassword { refused() } else { problem })?;
    }
    Ok(view(&user))
}

pub(crate) fn view(user: &User) -> Account {
    Account {
        account: user.account(),
        username: user.username(),
        steam_id: user.steam_id(),
        created_ms: user.body.created_ms,
        erase_at_ms: user.erase_at_ms(),
    }
}

pub(crate) async fn account(Call { api, token, .. }: Call, (): ()) -> Answer<Account> {
    Ok(view(&api.signed_in(&token).await?.0))
}

pub(crate) async fn logins(Call { api, token, .. }: Call, (): ()) -> Answer<Logins> {
    let (user, credential) = api.signed_in(&token).await?;
    Ok(user.logins(credential.login, api.backend.now_ms()))
}

/// Revokes the login in the path, or the caller's own.
pub(crate) async fn revoke(Call { api, token, id, .. }: Call, (): ()) -> Answer<Done> {
    api.built_in()?;
    let (credential, missing) =
        (api.access(&token)?, || ProblemCode::NotFound.because("the account has no such login"));
    let id = if id.is_empty() { credential.login } else { u64::from_str_radix(&id, 16).map_err(|_| missing())? };
    let user = api.user(What::Get(credential.number)).await?.ok_or_else(revoked)?;
    let remove = |user: &mut User| {
        if id != credential.login || !user.body.revoked.contains(&id) {
            user.login_of(credential, api.backend.now_ms())?;
        }
        user.revoke(id);
        user.body.revoked.contains(&id).then_some(Done {}).ok_or_else(missing)
    };
    Ok(api.update(user, remove).await?.1)
}

pub(crate) async fn change_password(
    Call { api, address, token, request, .. }: Call,
    body: NewPassword,
) -> Answer<Done> {
    let ((mut user, credential), address) = (api.signed_in(&token).await?, api.digest(&[&address])?);
    user.username().ok_or_else(|| ProblemCode::Refused.because("a guest has no password: upgrade first"))?;
    passwords::check_new(&body.new_password)?;
    // It starts over if another change came first, which may be another try of this one.
    loop {
        api.count_change(&user.account())?;
        let mut candidates = vec![body.password.clone()];
        candidates.extend(user.has_password_from(credential.login, request).then(|| body.new_password.clone()));
        if api.guess(Guesser::signed_in(&user), Some(&user), candidates).await? > 0 {
            return Ok(Done {});
        }
        let (old, new) = (user.body.password_hash.clone(), api.hash(&body.new_password).await?);
        let set = |user: &mut User| {
            user.login_of(credential, api.backend.now_ms())?;
            if user.body.password_hash == old {
                user.set_password(&new, credential.login, request, address);
            }
            Ok(())
        };
        user = api.update(user, set).await?.0;
        if user.body.password_hash == new {
            count("password_changed");
            return Ok(Done {});
        }
    }
}

pub(crate) async fn reset(Call { api, address, request, .. }: Call, body: Reset) -> Answer<Tokens> {
    let begun_by = api.digest(&[&body.code, &body.new_password, &request.to_string()])?;
    let (login, presented) = (api.new_login("after a reset".into(), begun_by)?, reset_hash(&body.code));
    passwords::check_new(&body.new_password)?;
    let has_code = |user: &User| user.body.reset_hash == presented && login.created_ms < user.body.reset_until_ms;
    let earlier = |user: &User| user.begun(&login, |it| it.begun_by == begun_by);
    // No limit stops the right code: it cannot be guessed, and an attacker must not keep the owner from a reset.
    let user = api.user(What::Find(username_handle(&body.username))).await?;
    let user = user.filter(|it| has_code(it) || earlier(it).is_some());
    let user = user.ok_or_else(|| api.blame(Some(&address), "reset code"))?;
    if let Some(login) = earlier(&user) {
        return api.tokens(&user, &login);
    }
    let (hash, address) = (api.hash(&body.new_password).await?, api.digest(&[&address])?);
    let set = |user: &mut User| {
        if has_code(user) {
            user.set_password(&hash, login.id, request, address);
            // An attacker who had taken the account over may have linked it.
            user.unlink_steam();
            user.add_login(&login);
        }
        earlier(user).ok_or_else(|| wrong("reset code"))
    };
    let (user, login) = api.update(user, set).await?;
    count("password_changed");
    api.tokens(&user, &login)
}
