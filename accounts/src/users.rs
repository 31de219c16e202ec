//! The routes of built-in accounts: sign-up, sign-in, logins and passwords.

use marchland_proto::cluster::account_request::What;
use marchland_proto::storage::{AccountBody, Login};
use marchland_router_core::Name;
use ring::digest::{SHA256, digest};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::credential::{Credential, Kind};
use crate::identity::revoked;
use crate::routes::{Call, Done};
use crate::store::{User, device_handle, username_handle};
use crate::{Api, Problem, ProblemCode, millis, passwords};

/// A further login replaces the one that was refreshed longest ago.
const LOGINS_MAX: usize = 32;
const LABEL_MAX_BYTES: usize = 64;
const DEVICE_BYTES: std::ops::RangeInclusive<usize> = 16..=256;
/// Long enough for a game to start.
const TICKET_LIFE_MS: u64 = 60_000;
const RESET_LIFE_MS: u64 = 24 * 3600 * 1000;

type Answer<T> = Result<T, Problem>;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Credentials {
    /// 1 to 32 bytes in any script. Case and accent composition do not matter.
    username: String,
    /// At least 8 characters, and at most 1024 bytes.
    password: String,
    /// Names this login in the list of logins. At most 64 bytes.
    #[serde(default)]
    label: String,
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
pub(crate) struct Refresh {
    /// The newest refresh token of a login, or a ticket.
    refresh_token: String,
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
    /// Works once, at `/refresh`. Using it again revokes the login.
    refresh_token: String,
    /// The account's name in the worlds. It never changes.
    account: String,
    /// `null` for a guest.
    username: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct Ticket {
    /// Works once, as a refresh token.
    ticket: String,
    /// Seconds within which it must be used.
    expires_in: u64,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct Account {
    /// The account's name in the worlds.
    account: String,
    /// `null` for a guest.
    username: Option<String>,
    created_ms: u64,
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

    fn add_login(&mut self, new: &Login) {
        let logins = &mut self.body.logins;
        if logins.iter().all(|login| login.id != new.id) {
            logins.retain(|login| new.created_ms < login.expires_ms);
            let stalest = logins.iter().min_by_key(|login| login.refreshed_ms).filter(|_| logins.len() >= LOGINS_MAX);
            let stalest = stalest.map(|login| login.id);
            logins.retain(|login| Some(login.id) != stalest);
            logins.push(new.clone());
        }
    }

    /// A new password ends every other login, and the reset code.
    fn set_password(&mut self, hash: &str, kept_login: u64) {
        self.body.logins.retain(|login| login.id == kept_login);
        (self.body.password_hash, self.body.reset_hash, self.body.reset_until_ms) =
            (hash.into(), Default::default(), 0);
    }
}

fn wrong(what: &str) -> Problem {
    ProblemCode::WrongPassword.because(format!("the username or the {what} is wrong"))
}

fn parse_username(username: &str) -> Answer<Name> {
    Name::parse(username).map_err(|bad| ProblemCode::BadName.because(format!("invalid username: {bad}")))
}

/// People type these codes, so case and dashes do not count.
fn reset_hash(code: &str) -> Vec<u8> {
    let code: String = code.chars().filter(char::is_ascii_alphanumeric).collect();
    digest(&SHA256, code.to_ascii_uppercase().as_bytes()).as_ref().to_vec()
}

impl Api {
    fn new_login(&self, label: String) -> Answer<Login> {
        if label.len() > LABEL_MAX_BYTES || label.contains(char::is_control) {
            return Err(
                ProblemCode::Malformed.because(format!("a label is one line of at most {LABEL_MAX_BYTES} bytes"))
            );
        }
        let now_ms = self.backend.now_ms();
        let (id, expires_ms) = (self.backend.random(), now_ms + millis(self.built_in()?.login_life));
        Ok(Login { id, label, created_ms: now_ms, refreshed_ms: now_ms, expires_ms, ..Login::default() })
    }

    fn new_body(&self, login: &Login) -> AccountBody {
        let (salt, logins) = (self.backend.random(), vec![login.clone()]);
        AccountBody { salt, logins, created_ms: login.created_ms, ..AccountBody::default() }
    }

    fn tokens(&self, user: &User, login: &Login) -> Answer<Tokens> {
        let (built_in, number, salt) = (self.built_in()?, user.number, user.body.salt);
        let seal = |kind, value| built_in.key.seal(kind, Credential { number, salt, login: login.id, value });
        Ok(Tokens {
            token: seal(Kind::Access, self.backend.now_ms() + millis(built_in.token_life)),
            expires_in: built_in.token_life.as_secs(),
            refresh_token: seal(Kind::Refresh, login.generation),
            account: user.account(),
            username: user.username(),
        })
    }

    /// Runs an attempt to prove an account. Its address pays for it if it is wrong.
    async fn attempt(&self, address: &str, attempt: impl Future<Output = Answer<User>>) -> Answer<User> {
        // In advance, because a client can hang up instead of waiting to hear that it was wrong.
        let taken = self.limits().wrong_passwords.take(address, self.backend.now_ms());
        taken.map_err(|wait_ms| Problem::too_many("too many wrong passwords from this address", wait_ms))?;
        let result = attempt.await;
        if !result.as_ref().is_err_and(|problem| problem.code == ProblemCode::WrongPassword) {
            self.limits().wrong_passwords.refund(address);
        }
        result
    }

    /// The account with this handle and password. The realm counts the guess against the handle, whether it exists or
    /// not, until an update forgives it.
    async fn with_password(&self, handle: &str, password: &str) -> Answer<User> {
        let user = self.user(What::Guess(handle.to_owned())).await?;
        let is_right = self.matches(password, user.as_ref().map_or("", |user| &user.body.password_hash)).await?;
        user.filter(|_| is_right).ok_or_else(|| wrong("password"))
    }

    fn count_sign_up(&self, address: &str) -> Answer<()> {
        if !self.built_in()?.sign_up {
            return Err(ProblemCode::Disabled.because("sign-up is closed"));
        }
        let taken = self.limits().sign_ups.take(address, self.backend.now_ms());
        taken.map_err(|wait_ms| Problem::too_many("too many sign-ups from this address", wait_ms))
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
        self.update(user, "", set).await?;
        Ok((code, until_ms))
    }
}

pub(crate) async fn sign_up(Call { api, address, .. }: Call, request: Credentials) -> Answer<Tokens> {
    let (login, name) = (api.new_login(request.label)?, parse_username(&request.username)?);
    passwords::check_new(&request.password)?;
    api.count_sign_up(&address)?;
    let (handle, taken) = (username_handle(name.shown()), || ProblemCode::NameTaken.because("this username is taken"));
    if api.user(What::Find(handle.clone())).await?.is_some() {
        return Err(taken());
    }
    let (username, password_hash) = (name.shown().to_owned(), api.hash(&request.password).await?);
    let user = User::new(handle, AccountBody { username, password_hash, ..api.new_body(&login) });
    api.tokens(&api.create(&user).await?.ok_or_else(taken)?, &login)
}

pub(crate) async fn sign_in(Call { api, address, .. }: Call, request: Credentials) -> Answer<Tokens> {
    let (login, handle) = (api.new_login(request.label)?, username_handle(&request.username));
    let user = api.attempt(&address, api.with_password(&handle, &request.password)).await?;
    let verified = user.body.password_hash.clone();
    let add = |user: &mut User| {
        user.add_login(&login);
        if user.body.password_hash == verified { Ok(()) } else { Err(wrong("password")) }
    };
    api.tokens(&api.update(user, &handle, add).await?.0, &login)
}

pub(crate) async fn guest(Call { api, address, .. }: Call, Guest { device, label }: Guest) -> Answer<Tokens> {
    let (login, handle) = (api.new_login(label)?, device_handle(&device));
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
            return api.tokens(&user, &login);
        }
    }
    let user = api.user(What::Find(handle.clone())).await?.ok_or_else(revoked)?;
    api.count_change(&user.account())?;
    let add = |user: &mut User| {
        user.add_login(&login);
        // The device's secret would otherwise outlast every change of the password.
        let upgraded = "this device's account has a username now: sign in with its password";
        user.username().map_or(Ok(()), |_| Err(ProblemCode::Refused.because(upgraded)))
    };
    api.tokens(&api.update(user, "", add).await?.0, &login)
}

pub(crate) async fn upgrade(Call { api, address, token, .. }: Call, request: Credentials) -> Answer<Account> {
    let ((user, credential), name) = (api.signed_in(&token).await?, parse_username(&request.username)?);
    api.count_sign_up(&address)?;
    let hash = api.hash(&request.password).await?;
    let register = |user: &mut User| {
        if user.username().is_some() && user.body.password_hash != hash {
            return Err(ProblemCode::Refused.because("the account has a username already"));
        }
        // The device keeps its handle, or its next start would silently create an empty account.
        user.handles.extend(user.username().is_none().then(|| username_handle(name.shown())));
        name.shown().clone_into(&mut user.body.username);
        user.set_password(&hash, credential.login);
        Ok(())
    };
    Ok(view(&api.update(user, "", register).await?.0))
}

fn view(user: &User) -> Account {
    Account { account: user.account(), username: user.username(), created_ms: user.body.created_ms }
}

pub(crate) async fn account(Call { api, token, .. }: Call, (): ()) -> Answer<Account> {
    Ok(view(&api.signed_in(&token).await?.0))
}

pub(crate) async fn refresh(Call { api, .. }: Call, Refresh { refresh_token }: Refresh) -> Answer<Tokens> {
    let (built_in, request_id, now_ms) = (api.built_in()?, api.backend.random(), api.backend.now_ms());
    let credential = built_in.key.open(Kind::Refresh, &refresh_token)?;
    let user = api.user(What::Get(credential.number)).await?.ok_or_else(revoked)?;
    // A reuse is not limited: a thief who has used up the limit must still lose the login.
    if user.body.logins[user.login_of(credential, now_ms)?].generation == credential.value {
        api.count_change(&user.account())?;
    }
    let rotate = |user: &mut User| {
        let at = user.login_of(credential, now_ms)?;
        let login = &mut user.body.logins[at];
        if login.generation == credential.value {
            (login.generation, login.request_id, login.refreshed_ms) = (login.generation + 1, request_id, now_ms);
            login.expires_ms = now_ms + millis(built_in.login_life);
        }
        let rotated = (login.request_id == request_id).then(|| login.clone());
        user.body.logins.retain(|login| rotated.is_some() || login.id != credential.login);
        Ok(rotated)
    };
    match api.update(user, "", rotate).await? {
        (user, Some(login)) => api.tokens(&user, &login),
        (user, None) => {
            tracing::warn!(account = user.account(), "a refresh token was used twice; its login is revoked");
            Err(ProblemCode::BadToken
                .because("this refresh token was used before, so its login is revoked: sign in again"))
        }
    }
}

/// A ticket is the first refresh token of a login that ends unless it is refreshed soon.
pub(crate) async fn ticket(Call { api, token, .. }: Call, (): ()) -> Answer<Ticket> {
    let ((user, credential), login) = (api.signed_in(&token).await?, api.new_login("started by a launcher".into())?);
    api.count_change(&user.account())?;
    let login = Login { expires_ms: login.created_ms + TICKET_LIFE_MS, ..login };
    let add = |user: &mut User| {
        user.login_of(credential, login.created_ms)?;
        user.add_login(&login);
        Ok(())
    };
    let tokens = api.tokens(&api.update(user, "", add).await?.0, &login)?;
    Ok(Ticket { ticket: tokens.refresh_token, expires_in: TICKET_LIFE_MS / 1000 })
}

pub(crate) async fn logins(Call { api, token, .. }: Call, (): ()) -> Answer<Logins> {
    let (user, credential) = api.signed_in(&token).await?;
    Ok(user.logins(credential.login, api.backend.now_ms()))
}

/// Revokes the login in the path, or the caller's own.
pub(crate) async fn revoke(Call { api, token, id, .. }: Call, (): ()) -> Answer<Done> {
    let (user, credential) = api.signed_in(&token).await?;
    let id = if id.is_empty() { Some(credential.login) } else { u64::from_str_radix(&id, 16).ok() };
    if user.body.logins.iter().all(|login| Some(login.id) != id) {
        return Err(ProblemCode::NotFound.because("the account has no such login"));
    }
    let remove = |user: &mut User| {
        user.body.logins.retain(|login| Some(login.id) != id);
        Ok(Done {})
    };
    Ok(api.update(user, "", remove).await?.1)
}

pub(crate) async fn change_password(Call { api, address, token, .. }: Call, request: NewPassword) -> Answer<Done> {
    let (user, credential) = api.signed_in(&token).await?;
    let username =
        user.username().ok_or_else(|| ProblemCode::Refused.because("a guest has no password: upgrade first"))?;
    passwords::check_new(&request.new_password)?;
    api.count_change(&user.account())?;
    let handle = username_handle(&username);
    let user = api.attempt(&address, api.with_password(&handle, &request.password)).await?;
    let (old, new) = (user.body.password_hash.clone(), api.hash(&request.new_password).await?);
    let set = |user: &mut User| {
        [&old, &new].contains(&&user.body.password_hash).then_some(()).ok_or_else(|| wrong("password"))?;
        user.set_password(&new, credential.login);
        Ok(Done {})
    };
    Ok(api.update(user, &handle, set).await?.1)
}

pub(crate) async fn reset(Call { api, address, .. }: Call, request: Reset) -> Answer<Tokens> {
    let (login, handle) = (api.new_login("after a reset".into())?, username_handle(&request.username));
    passwords::check_new(&request.new_password)?;
    let presented = reset_hash(&request.code);
    let has_code = |body: &AccountBody| body.reset_hash == presented && login.created_ms < body.reset_until_ms;
    // Not counted against the username: a code cannot be guessed, and an attacker must not keep the owner from a reset.
    let find = async {
        api.user(What::Find(handle)).await?.filter(|it| has_code(&it.body)).ok_or_else(|| wrong("reset code"))
    };
    let user = api.attempt(&address, find).await?;
    let hash = api.hash(&request.new_password).await?;
    let set = |user: &mut User| {
        (has_code(&user.body) || user.body.password_hash == hash).then_some(()).ok_or_else(|| wrong("reset code"))?;
        user.set_password(&hash, login.id);
        user.add_login(&login);
        Ok(())
    };
    api.tokens(&api.update(user, "", set).await?.0, &login)
}
