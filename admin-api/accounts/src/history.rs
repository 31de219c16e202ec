//! Finds the player whom a game master looks up, by any name that the player has or had.

use marchland_proto::cluster::account_request::What as Ask;
use marchland_proto::cluster::character_query::What as Query;
use marchland_proto::storage::{DirectoryAccount, FormerName, Rename};
use serde::Serialize;

use crate::store::username_handle;
use crate::{Api, Problem, ProblemCode, Subject, Target};

/// The head of a history.
#[derive(Serialize)]
pub struct KnownPlayer {
    /// Absent if the id of an erased character was asked for.
    pub account: Option<String>,
    username: Option<String>,
    /// Also the deleted ones.
    pub characters: Vec<KnownCharacter>,
    renames: Vec<RenameView>,
    /// Only the audit log can tell whether it is erased or has never existed.
    #[serde(skip)]
    pub is_gone: bool,
}

/// A character of a [`KnownPlayer`].
#[derive(Serialize)]
pub struct KnownCharacter {
    /// It never changes.
    pub id: u64,
    name: Option<String>,
}

#[derive(Serialize)]
pub(crate) struct RenameView {
    id: u64,
    from: String,
    to: String,
    at_ms: u64,
    by_player: bool,
}

/// Newest first.
pub(crate) fn renames(account: &DirectoryAccount) -> Vec<RenameView> {
    let view = |former: &FormerName| {
        let Rename { from, to, at_ms } = former.rename.clone()?;
        Some(RenameView { id: former.character, from, to, at_ms, by_player: !former.is_forbidden })
    };
    account.former_names.iter().rev().filter_map(view).collect()
}

impl Api {
    /// An id or an account may be that of an erased player, whose records remain.
    pub(crate) async fn subject_of_history(&self, target: &Target) -> Result<Subject, Problem> {
        let target = match target {
            Target { character: Some(text), id: None, user: None, account: None } => {
                self.interpret(text).await?.ok_or_else(|| target.not_found())?
            }
            _ => target.clone(),
        };
        match self.subject(&target).await {
            Err(gone) if gone.code == ProblemCode::NotFound => match target {
                Target { id: Some(id), .. } => Ok(Subject { erased: Some(id), is_unknown: true, ..Subject::default() }),
                Target { account: Some(account), .. } if !account.is_empty() => {
                    Ok(Subject { account, is_unknown: true, ..Subject::default() })
                }
                _ => Err(gone),
            },
            subject => subject,
        }
    }

    /// A present name comes first, then a username, then a former name.
    async fn interpret(&self, text: &str) -> Result<Option<Target>, Problem> {
        let by_id = |id| Target { id: Some(id), ..Target::default() };
        if let Some(id) = text.strip_prefix("id:").and_then(|id| id.parse().ok()) {
            return Ok(Some(by_id(id)));
        }
        if let Some(id) = self.id_of(text).await? {
            return Ok(Some(by_id(id)));
        }
        let user = if self.built_in.is_some() { self.user(Ask::Find(username_handle(text))).await } else { Ok(None) };
        if let Ok(Some(user)) = &user {
            return Ok(Some(Target { account: Some(user.account()), ..Target::default() }));
        }
        match self.last_called(text).await? {
            Some(id) => Ok(Some(by_id(id))),
            None => user.map(|_| None),
        }
    }

    /// The character that has given up this name last.
    async fn last_called(&self, name: &str) -> Result<Option<u64>, Problem> {
        Ok(self.backend.find(Query::FormerName(name.to_owned())).await?.0.pop().map(|renamed| renamed.character))
    }

    /// Takes a former name if no character has that name now. It is only for reading: an action on a player must not
    /// reach somebody other than the game master expects.
    pub(crate) async fn subject_by_any_name(&self, target: &Target) -> Result<Subject, Problem> {
        match (self.subject(target).await, &target.character) {
            (Err(missing), Some(name)) if missing.code == ProblemCode::NotFound => {
                // A directory of release 0.2.0 refuses this query.
                let id = match self.last_called(name).await {
                    Err(down) if down.code == ProblemCode::Unavailable => return Err(down),
                    found => found.unwrap_or_default().ok_or(missing)?,
                };
                let subject = self.subject(&Target { id: Some(id), ..Target::default() }).await?;
                Ok(Subject { former_name: Some(name.trim().to_owned()), ..subject })
            }
            (subject, _) => subject,
        }
    }

    /// Describes the subject of a history. An outage of the account store only hides the username.
    pub async fn player(&self, subject: Subject) -> KnownPlayer {
        let user = self.user_named(&subject.account).await.ok().flatten();
        let live = subject.characters.into_iter().map(|it| KnownCharacter { id: it.character, name: Some(it.name) });
        KnownPlayer {
            account: Some(subject.account).filter(|account| !account.is_empty()),
            username: user.and_then(|user| user.username()),
            characters: live.chain(subject.erased.map(|id| KnownCharacter { id, name: None })).collect(),
            renames: renames(&subject.record),
            is_gone: subject.is_unknown,
        }
    }
}
