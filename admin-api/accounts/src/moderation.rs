//! Carries out the actions of game masters. The caller has checked the role, and writes the audit record.

use std::time::Duration;

use futures::future::{join_all, try_join_all};
use marchland_proto::cluster::account_request::What as Ask;
use marchland_proto::cluster::character_query::What as Query;
use marchland_proto::storage::character_order::What;
use marchland_proto::storage::{CharacterOrder, DirectoryAccount, DirectoryCharacter, OperationOrder, Point, Sanction};
use marchland_region_core::{Dossier, Item};
use marchland_router_core::{check_account, in_force, slots_of};
use marchland_types::limits::{CHARACTERS_PER_ACCOUNT_MAX, NOTICE_MAX_BYTES, ORDER_TEXT_MAX_BYTES};
use marchland_types::names::fold;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::characters::Character;
use crate::sanctions::SanctionView;
use crate::store::{ACCOUNT_PREFIX, User, username_handle};
use crate::{Action, Api, FormerNames, Moderation, Problem, ProblemCode, Target};

type Answer<T> = Result<T, Problem>;

/// A character that has just left is in no group until its vault has taken it, which can need an election.
pub(crate) const EXPORT_WAITS: Duration = Duration::from_secs(5);

/// The account that a target names.
#[derive(Default)]
pub struct Subject {
    pub(crate) account: String,
    pub(crate) record: DirectoryAccount,
    /// Also the deleted ones.
    pub(crate) characters: Vec<DirectoryCharacter>,
    /// The one that was named.
    pub(crate) named: Option<DirectoryCharacter>,
    /// It was named by this name, which it no longer has.
    pub(crate) former_name: Option<String>,
    /// An id that was named, and that no character has now.
    pub(crate) erased: Option<u64>,
    /// Nothing is stored about it, so `account` is only what an operator has typed.
    pub(crate) is_unknown: bool,
}

impl Subject {
    /// Empty if the action has no target, or nothing is stored about it.
    #[must_use]
    pub fn account(&self) -> &str {
        if self.is_unknown { "" } else { &self.account }
    }

    /// The target of an action as the audit log records it.
    #[must_use]
    pub fn target(&self, action: &Action) -> Target {
        match self.erased {
            Some(id) => Target { id: Some(id), ..Target::default() },
            None => self.by_id(matches!(action, Action::Erase { .. })),
        }
    }

    /// Its characters' names before and after an action. No lookup finds all of them at both times.
    #[must_use]
    pub fn names(&self, action: &Action) -> FormerNames {
        let mut names = FormerNames::from_iter(self.characters.iter().map(|it| (fold(&it.name), Some(it.character))));
        if let Action::Rename { to, .. } = action {
            names.insert(fold(to.trim()), self.target(action).id);
        }
        names
    }

    /// `is_whole` says that the action is about the whole account, even if a character was named.
    fn by_id(&self, is_whole: bool) -> Target {
        // A provider's account can be an email address.
        let character = if self.account.contains('@') {
            self.named.as_ref().or(self.characters.first())
        } else if is_whole {
            None
        } else {
            self.named.as_ref()
        };
        match character {
            Some(character) => Target { id: Some(character.character), ..Target::default() },
            None if self.is_unknown || self.account.contains('@') => Target::default(),
            None => Target { account: Some(self.account.clone()), ..Target::default() },
        }
    }

    fn named(&self) -> Answer<&DirectoryCharacter> {
        self.named
            .as_ref()
            .ok_or_else(|| ProblemCode::Malformed.because("this action needs a character, not an account"))
    }
}

pub(crate) fn one_line<'a>(what: &str, text: &'a str, max_bytes: usize) -> Answer<&'a str> {
    match text.trim() {
        text if (1..=max_bytes).contains(&text.len()) && !text.contains(char::is_control) => Ok(text),
        _ => Err(ProblemCode::Malformed.because(format!("the {what} must be one line of 1 to {max_bytes} bytes"))),
    }
}

fn destination(maps: &[(&str, [[f32; 2]; 2])], map: Option<String>, [x, y, z]: [Option<f32>; 3]) -> Answer<Point> {
    if x.is_some() != z.is_some() || x.is_none() && map.is_none() {
        return Err(ProblemCode::Malformed.because("a move needs both x and z, or a map"));
    }
    let point = Point {
        x: x.unwrap_or_default(),
        y: y.unwrap_or_default(),
        z: z.unwrap_or_default(),
        map: String::new(),
        at_spawn: x.is_none(),
    };
    let Some(wanted) = map else { return Ok(point) };
    match maps.iter().find(|(name, _)| name.to_lowercase() == wanted.to_lowercase()) {
        Some(&(name, [[west, north], [east, south]]))
            if point.at_spawn || (west..=east).contains(&point.x) && (north..=south).contains(&point.z) =>
        {
            Ok(Point { map: name.to_owned(), ..point })
        }
        Some((name, [[west, north], [east, south]])) => {
            let area = format!("{} by {} m, from ({west}, {north})", east - west, south - north);
            Err(ProblemCode::Refused.because(format!("the position is outside {name}, which is {area}")))
        }
        None => Err(ProblemCode::NotFound.because(format!("there is no map {wanted:?}; `admin maps` lists them"))),
    }
}

/// A component for people.
pub(crate) fn shown(bytes: &[u8], json: &Option<String>) -> Value {
    json.as_ref()
        .and_then(|json| serde_json::from_str(json).ok())
        .unwrap_or_else(|| json!({ "hex": hex::encode(bytes) }))
}

fn describe(character: &DirectoryCharacter, dossier: Option<&Dossier>) -> Value {
    let mut json = json!(Character::of(character, dossier));
    json["region"] = json!(character.present.then_some(character.region));
    let to = character.pending.as_ref().and_then(|pending| pending.move_to.as_ref());
    json["moves_to"] = json!(to.filter(|to| !to.at_spawn).map(|to| [to.x, to.z]));
    json["moves_to_map"] = json!(to.map(|to| &to.map).filter(|map| !map.is_empty()));
    if let Some(Dossier { map, position, height, components, items, .. }) = dossier {
        (json["map"], json["position"]) = (json!(map), json!(position));
        if *height != 0.0 {
            json["height"] = json!(height);
        }
        json["components"] =
            Value::Object(components.iter().map(|(name, bytes, json)| (name.clone(), shown(bytes, json))).collect());
        // As text, because JavaScript would round the ids.
        let item = |it: &Item| json!({ "id": it.item.0.to_string(), "kind": it.kind, "hex": hex::encode(&it.data) });
        json["items"] = items.iter().map(item).collect();
    }
    json
}

impl Api {
    /// Carries out an action, and returns its result as JSON. The directory stores `record` with each of its changes.
    pub async fn moderate(
        &self,
        Moderation { id, action }: Moderation,
        subject: Subject,
        record: OperationOrder,
    ) -> Result<Value, Problem> {
        let (is_read_only, is_erasure) = (action.is_read_only(), matches!(action, Action::Erase { .. }));
        let mut result = self.carry_out(id, action, subject, record).await;
        if let Err(Problem { code: ProblemCode::Unavailable, error, .. }) = &mut result
            && !is_read_only
        {
            let remedy = if is_erasure { "repeat the request until it succeeds" } else { "check with `player show`" };
            *error += &format!("; the outcome is unknown: {remedy}");
        }
        result
    }

    /// A target as the audit log records it. `None` if it is unknown, or a character that did not exist at that time.
    pub async fn recorded_target(&self, target: &Target, at_ms: u64) -> Result<Option<Target>, Problem> {
        match self.subject(target).await {
            Ok(subject) if subject.named.as_ref().is_some_and(|named| named.created_ms > at_ms) => Ok(None),
            Ok(subject) => Ok(Some(subject.by_id(false))),
            Err(problem) if problem.code == ProblemCode::NotFound => Ok(None),
            Err(problem) => Err(problem),
        }
    }

    /// The id of the character that has this name.
    pub async fn id_of(&self, name: &str) -> Result<Option<u64>, Problem> {
        Ok(self.backend.find(Query::Name(name.to_owned())).await?.0.pop().map(|found| found.character))
    }

    /// Finds whom an action is about. That changes nothing.
    pub async fn subject_of(&self, action: &Action) -> Result<Subject, Problem> {
        Ok(match (action, action.target()) {
            (Action::History { target, .. }, _) => self.subject_of_history(target).await?,
            (Action::Show { target }, _) => self.subject_by_any_name(target).await?,
            (Action::Erase { target, confirm }, _) => match self.subject(target).await {
                Err(gone) if gone.code == ProblemCode::NotFound => {
                    self.rest_of_erasure(target, confirm).await?.ok_or(gone)?
                }
                subject => subject?,
            },
            (_, Some(target)) => self.subject(target).await?,
            (_, None) => Subject::default(),
        })
    }

    /// What an earlier attempt to erase the account `confirm` has left. `None` if the target is simply wrong.
    async fn rest_of_erasure(&self, target: &Target, confirm: &str) -> Answer<Option<Subject>> {
        let names_other_account = target.account.as_ref().is_some_and(|account| account != confirm);
        if names_other_account || check_account(confirm).is_err() || self.user_named(confirm).await?.is_some() {
            return Ok(None);
        }
        let (characters, record) = self.backend.find(Query::Account(confirm.to_owned())).await?;
        // A username is erased before the characters.
        let is_half_erased = target.user.is_some() && confirm.starts_with(ACCOUNT_PREFIX);
        if !characters.is_empty() && !is_half_erased {
            return Ok(None);
        }
        let is_unknown = record == DirectoryAccount::default();
        Ok(Some(Subject { account: confirm.to_owned(), record, characters, is_unknown, ..Subject::default() }))
    }

    async fn carry_out(&self, id: u64, action: Action, subject: Subject, record: OperationOrder) -> Answer<Value> {
        if !action.reason().is_empty() {
            one_line("reason", action.reason(), ORDER_TEXT_MAX_BYTES)?;
        }
        let change = async |character: u64, what: What| {
            let (account, slots, what) = (subject.account.clone(), self.rules.slots, Some(what));
            let (request_id, record) = (id ^ character, Some(record.clone()));
            let order =
                CharacterOrder { request_id, account, character, slots, record, what, ..CharacterOrder::default() };
            self.backend.change(order).await
        };
        let (now_ms, mut result) = (self.backend.now_ms(), json!({ "account": subject.account }));
        match action {
            Action::Find { text } => return self.search(&text).await,
            Action::List { which, after } => return self.list(which, after.as_deref().unwrap_or_default()).await,
            Action::Show { .. } => return self.show(subject).await,
            Action::History { .. } => return Ok(json!(self.player(subject).await)),
            Action::Identify { .. } => return Ok(json!(subject.named()?.character)),
            Action::Compare { saved, .. } => return Ok(json!(self.compare(subject.named()?, saved).await?)),
            Action::Export { .. } => return self.export(subject.account.clone()).await,
            Action::Kick { reason, .. } => {
                let notice =
                    format!("A game master has removed you: {}", one_line("reason", &reason, ORDER_TEXT_MAX_BYTES)?);
                let kicked = subject.named.as_ref().map_or(&subject.characters[..], std::slice::from_ref);
                for character in kicked {
                    change(character.character, What::Kick(notice.clone())).await?;
                }
                result["was_online"] = json!(kicked.iter().any(|character| character.present));
                0
            }
            Action::Ban { period, reason, .. } => {
                let (ban, warning) = self.sanction("banned", period, &reason).await?;
                result["warning"] = json!(warning);
                result["ban"] = json!(SanctionView::of(&Some(ban.clone()), now_ms));
                change(0, What::Ban(ban)).await?
            }
            Action::Mute { period, reason, .. } => {
                let (mute, warning) = self.sanction("muted", period, &reason).await?;
                result["warning"] = json!(warning);
                result["mute"] = json!(SanctionView::of(&Some(mute.clone()), now_ms));
                change(0, What::Mute(mute)).await?
            }
            Action::Unban { .. } => change(0, What::Ban(Sanction::default())).await?,
            Action::Unmute { .. } => {
                let notice = subject.record.mute.as_ref().map_or("", |_| "You are no longer muted.").to_owned();
                change(0, What::Mute(Sanction { notice, ..Sanction::default() })).await?;
                try_join_all(subject.characters.iter().map(|it| self.lift_chat_mute(it.character))).await?;
                0
            }
            Action::Move { x, y, z, map, .. } => {
                result["was_online"] = json!(subject.named()?.present);
                change(subject.named()?.character, What::MoveTo(destination(&self.backend.maps(), map, [x, y, z])?))
                    .await?
            }
            Action::Announce { text } => {
                result = json!({});
                change(0, What::Announce(one_line("text", &text, NOTICE_MAX_BYTES)?.to_owned())).await?
            }
            Action::Rename { to, .. } => {
                let name = self.checked_name(&to, &subject.named()?.name, subject.named()?.options.clone()).await?;
                change(subject.named()?.character, What::Rename(name)).await?
            }
            Action::Undelete { .. } => {
                // An outage of the account store must not prevent this action.
                if matches!(self.user_named(&subject.account).await, Ok(Some(user)) if user.erase_at_ms().is_some()) {
                    let why = "the account is deleted: its player must undelete that first";
                    return Err(ProblemCode::Refused.because(why));
                }
                change(subject.named()?.character, What::Undelete(true)).await?
            }
            Action::Slots { to, .. } if to as usize > CHARACTERS_PER_ACCOUNT_MAX => {
                return Err(ProblemCode::Malformed
                    .because(format!("an account has at most {CHARACTERS_PER_ACCOUNT_MAX} slots")));
            }
            Action::Slots { to, .. } => change(0, What::GrantSlots(to)).await?,
            Action::Staff { revoke, .. } => change(0, What::Staff(!revoke)).await?,
            Action::ResetCode { .. } => {
                let user = self.user_named(&subject.account).await?;
                let user = user.ok_or_else(|| ProblemCode::Refused.because("this is not a built-in account"))?;
                result["username"] = json!(user.username());
                let (code, until_ms) = self.issue_reset_code(user).await?;
                (result["code"], result["until_ms"]) = (json!(code), json!(until_ms));
                0
            }
            Action::Erase { confirm, .. } if confirm != subject.account => {
                let names: Vec<_> = subject.characters.iter().map(|character| &character.name).collect();
                return Err(ProblemCode::Refused.because(format!(
                    "nothing was erased. This would erase the account and its characters {names:?} for good: repeat \
                     it with --confirm {}",
                    subject.account
                )));
            }
            Action::Erase { .. } if subject.is_unknown => {
                result["characters"] = json!(0);
                result["warning"] = json!("nothing is stored about this account: it is erased, or has never existed");
                0
            }
            Action::Erase { .. } => {
                // The account first, so that it creates no character afterwards. A retry finds it by `confirm`.
                if let Some(user) = self.user_named(&subject.account).await? {
                    self.erase(user, |_| true).await?;
                }
                result["characters"] = json!(subject.characters.len());
                self.erase_ban_reason(&subject.account, subject.record.ban.as_ref()).await?;
                change(0, What::EraseAll(true)).await?
            }
        };
        Ok(result)
    }

    pub(crate) async fn subject(&self, target: &Target) -> Answer<Subject> {
        let missing = || target.not_found();
        let named = async |query| self.backend.find(query).await?.0.pop().ok_or_else(missing);
        let (named, account) = match target.clone() {
            Target { character: Some(name), id: None, user: None, account: None } => {
                (Some(named(Query::Name(name)).await?), None)
            }
            Target { character: None, id: Some(id), user: None, account: None } => {
                (Some(named(Query::Character(id)).await?), None)
            }
            Target { character: None, id: None, user: Some(name), account: None } => {
                (None, Some(self.user(Ask::Find(username_handle(&name))).await?.ok_or_else(missing)?.account()))
            }
            Target { character: None, id: None, user: None, account: Some(account) } => (None, Some(account)),
            _ => {
                return Err(
                    ProblemCode::Malformed.because("a target has exactly one of character, id, user and account")
                );
            }
        };
        let account = account.or_else(|| named.as_ref().map(|named| named.account.clone())).unwrap_or_default();
        let (characters, record) = self.backend.find(Query::Account(account.clone())).await?;
        if record == DirectoryAccount::default() && self.user_named(&account).await?.is_none() {
            return Err(missing());
        }
        Ok(Subject { account, record, characters, named, ..Subject::default() })
    }

    async fn search(&self, text: &str) -> Answer<Value> {
        let text = one_line("text", text, ORDER_TEXT_MAX_BYTES)?;
        let found = |it: &DirectoryCharacter| {
            let (id, online, deleted) = (it.character, it.present, it.erase_at_ms != 0);
            json!({ "id": id, "name": it.name, "account": it.account, "online": online, "deleted": deleted })
        };
        let characters: Vec<_> = self.backend.find(Query::Search(text.to_owned())).await?.0.iter().map(found).collect();
        let users =
            if self.built_in.is_some() { self.users(Ask::Search(username_handle(text))).await } else { Ok(Vec::new()) };
        let user = |user: &User| json!({ "username": user.username(), "account": user.account() });
        // Characters must be found while the account store is down.
        let (users, warning) = users.map_or_else(|down| (Vec::new(), Some(down.error)), |users| (users, None));
        Ok(json!({ "characters": characters, "users": Value::from_iter(users.iter().map(user)), "warning": warning }))
    }

    /// All that this world and the realm store about an account, except its secrets.
    pub(crate) async fn export(&self, account: String) -> Answer<Value> {
        let (characters, mut record) = self.backend.find(Query::Account(account.clone())).await?;
        self.hide_erased(vec![&mut record]).await?;
        let subject = Subject { account, record, characters, ..Subject::default() };
        let mut all = self.dossiers(&subject, true).await?;
        all["renames"] = json!(crate::history::renames(&subject.record));
        for (at, character) in subject.characters.iter().enumerate() {
            all["characters"][at]["services"] = self.service_parts(character.character).await?;
        }
        Ok(all)
    }

    async fn show(&self, mut subject: Subject) -> Answer<Value> {
        let now_ms = self.backend.now_ms();
        self.hide_erased(vec![&mut subject.record]).await?;
        let mut warning = None;
        if in_force(&subject.record.mute, now_ms).is_none()
            && let Some(character) = subject.named.as_ref().or(subject.characters.first())
        {
            // An outage of the services must not prevent this action.
            match self.chat_mute_of(character.character).await {
                Ok(mute) => subject.record.mute = mute.map(|mute| mute.sanction(now_ms)),
                Err(down) => warning = Some(format!("a `chat.mute` would not be shown: {}", down.error)),
            }
        }
        let mut shown = self.dossiers(&subject, false).await?;
        if shown["warning"].is_null() {
            shown["warning"] = json!(warning);
        }
        if let Some((former, character)) = subject.former_name.as_ref().zip(subject.named.as_ref()) {
            shown["renamed"] = json!(format!("{former} is now called {}", character.name));
        }
        Ok(shown)
    }

    /// An export is complete or fails. Otherwise only the named character is read in detail.
    async fn dossiers(&self, subject: &Subject, is_export: bool) -> Answer<Value> {
        let now_ms = self.backend.now_ms();
        let named = if is_export { None } else { subject.named.as_ref() };
        let read = async |character: &DirectoryCharacter| {
            let is_wanted = named.is_none_or(|named| named.character == character.character);
            let until = Instant::now() + EXPORT_WAITS;
            let mut dossier = if is_wanted { self.backend.dossier(character).await } else { None };
            while is_export && dossier.is_none() && character.located_index != 0 && Instant::now() < until {
                sleep(EXPORT_WAITS / 50).await;
                dossier = self.backend.dossier(character).await;
            }
            let is_missing = is_wanted && dossier.is_none() && character.located_index != 0;
            (
                describe(character, dossier.as_ref()),
                is_missing.then(|| format!("{:?} cannot be read now", character.name)),
            )
        };
        let (characters, missing): (Vec<_>, Vec<_>) =
            join_all(subject.characters.iter().map(read)).await.into_iter().unzip();
        let user = self.user_named(&subject.account).await;
        let warning = missing.into_iter().flatten().next().or(user.as_ref().err().map(ToString::to_string));
        if is_export && let Some(why) = &warning {
            return Err(ProblemCode::Unavailable.because(why));
        }
        let built_in = |user: User| {
            let logins = user.logins(0, now_ms).logins;
            json!({
                "username": user.username(),
                "steam_id": user.steam_id(),
                "created_ms": user.body.created_ms,
                "erase_at_ms": user.erase_at_ms(),
                "logins": logins,
            })
        };
        Ok(json!({
            "account": subject.account,
            "built_in": user.ok().flatten().map(built_in),
            "slots": slots_of(&subject.record, self.rules.slots),
            "staff": subject.record.staff,
            "ban": SanctionView::of(&subject.record.ban, now_ms),
            "mute": SanctionView::of(&subject.record.mute, now_ms),
            "characters": characters,
            "warning": warning,
        }))
    }
}
