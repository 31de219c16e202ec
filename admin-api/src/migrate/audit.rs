//! Gives the audit records of earlier releases the form of new ones, which have ids in place of names.
//!
//! Those releases recorded commands as they were typed. A player may have been renamed or erased since, so the names
//! that any command has as its target are collected first. They are then replaced too, although no lookup finds them.

use std::sync::Arc;
use std::time::Duration;

use marchland_accounts::{Api, FormerNames, Problem, ProblemCode, Target, UNCHECKED};
use marchland_proto::storage::{CallProgress, CallStage, Operation, RedactedOperation};
use marchland_types::names::fold;

use crate::audit::calls::stage_of;
use crate::audit::recordable;
use crate::audit::subjects::{PlayerCommand, unquote};
use crate::mentions::{Mentions, UNKNOWN_CHARACTER};

/// For the texts of one record. No caller waits for it.
const LOOKUPS_WITHIN: Duration = Duration::from_secs(30);

/// Ends the record of a call that was queued before the upgrade, which would otherwise be listed as queued for ever.
/// It has only a hash of the call's idempotency key, so the services cannot be asked for the result.
pub fn conclude_queued(operation: &mut Operation) {
    if let Some(order) = &mut operation.order
        && order.progress.is_none()
        && stage_of(order) == CallStage::Queued
    {
        let note = "it was queued before `world upgrade`, so its result is not recorded".to_owned();
        order.progress = Some(CallProgress { stage: CallStage::Unknown.into(), note, ..CallProgress::default() });
    }
}

/// Rewrites the audit log of one world.
pub struct Redactor {
    api: Arc<Api>,
    former: FormerNames,
}

impl Redactor {
    /// It knows no former name yet.
    #[must_use]
    pub fn new(api: Arc<Api>) -> Self {
        Self { api, former: FormerNames::new() }
    }

    /// Notes the names that a record has as its target. Takes all records, newest first, before any is redacted.
    pub async fn learn(&mut self, operation: &Operation) -> Result<(), Problem> {
        let Some(order) = &operation.order else { return Ok(()) };
        let Some(PlayerCommand { target, options, .. }) = PlayerCommand::parse(&order.command) else {
            if let Some(name) = GameCommand::parse(&order.command).character() {
                self.former.entry(fold(name)).or_default();
            }
            return Ok(());
        };
        let new_name = options.strip_prefix(" --to ").and_then(unquote).map(|(name, _)| name);
        let mut id = target.id;
        if let Some(name) = &new_name
            && id.is_none()
        {
            id = self.character_named(name, operation.ordered_ms).await?;
        }
        for name in [target.character, target.user, new_name].into_iter().flatten() {
            let known = self.former.entry(fold(&name)).or_default();
            *known = known.or(id);
        }
        Ok(())
    }

    /// The record's new texts. `None` if they have no name.
    pub async fn redact(&self, operation: &Operation) -> Result<Option<RedactedOperation>, Problem> {
        let Some(order) = operation.order.as_ref().filter(|order| !order.by_balancer) else { return Ok(None) };
        let mentions = Mentions::with_former(self.api.clone(), &self.former, LOOKUPS_WITHIN);
        let command = recordable(&self.command(&order.command, operation.ordered_ms, &mentions).await?);
        let reason = mentions.text(&order.reason).await;
        for (new, old) in [(&command, &order.command), (&reason, &order.reason)] {
            if new.matches(UNCHECKED).count() > old.matches(UNCHECKED).count() {
                return Err(ProblemCode::Unavailable.because("names cannot be looked up"));
            }
        }
        if command == order.command && reason == order.reason {
            return Ok(None);
        }
        Ok(Some(RedactedOperation { id: operation.id, command, reason }))
    }

    async fn command(&self, command: &str, at_ms: u64, mentions: &Mentions<'_>) -> Result<String, Problem> {
        if command.starts_with("player find ") {
            return Ok("player find".to_owned());
        }
        if let Some((text, _)) = command.strip_prefix("player announce ").and_then(unquote) {
            return Ok(format!("player announce {:?}", mentions.text(&text).await));
        }
        if let Some(PlayerCommand { verb, target, options }) = PlayerCommand::parse(command) {
            let options = if verb == "rename" { "" } else { options };
            return Ok(format!("player {verb} {}{options}", self.target(target, at_ms).await?));
        }
        if command.starts_with("player ") {
            return Ok(command.to_owned());
        }
        let parsed = GameCommand::parse(command);
        let target = if let Some(name) = parsed.character() {
            match self.character_named(name, at_ms).await? {
                Some(id) => format!(" for id:{id}"),
                None => format!(" for {UNKNOWN_CHARACTER}"),
            }
        } else {
            mentions.text(parsed.target).await
        };
        let mut arguments = mentions.arguments(parsed.arguments).await;
        // Nothing was replaced, so the JSON keeps its layout.
        if !arguments.contains('<') {
            arguments = parsed.arguments.to_owned();
        }
        let space = if arguments.is_empty() { "" } else { " " };
        Ok(format!("{}{target}{space}{arguments}", parsed.name))
    }

    async fn target(&self, target: Target, at_ms: u64) -> Result<String, Problem> {
        let by_id = if let Some(name) = &target.character {
            self.character_named(name, at_ms).await?.map(|id| Target { id: Some(id), ..Target::default() })
        } else if target.user.is_some() || target.account.as_ref().is_some_and(|account| account.contains('@')) {
            self.api.recorded_target(&target, at_ms).await?
        } else {
            Some(target)
        };
        let shown = by_id.unwrap_or_default().to_string();
        Ok(if shown.is_empty() { "<a former name>".to_owned() } else { shown })
    }

    /// The character that had a name at that time, as far as that is known.
    async fn character_named(&self, name: &str, at_ms: u64) -> Result<Option<u64>, Problem> {
        if let Some(Some(renamed)) = self.former.get(&fold(name)) {
            return Ok(Some(*renamed));
        }
        let target = Target { character: Some(name.to_owned()), ..Target::default() };
        Ok(self.api.recorded_target(&target, at_ms).await?.and_then(|target| target.id))
    }
}

/// Any other command, such as `purse.grant for Ada {"gold":5}`.
struct GameCommand<'a> {
    name: &'a str,
    /// With the space before it.
    target: &'a str,
    arguments: &'a str,
}

impl<'a> GameCommand<'a> {
    fn parse(command: &'a str) -> Self {
        let json = [" {", " [", " \""].into_iter().filter_map(|start| command.find(start)).min();
        let (head, arguments) = json.map_or((command, ""), |at| (&command[..at], &command[at + 1..]));
        let (name, target) = head.split_at(head.find(' ').unwrap_or(head.len()));
        Self { name, target, arguments }
    }

    /// The name of the character that it was run for.
    fn character(&self) -> Option<&'a str> {
        let name = self.target.strip_prefix(" for ")?;
        let is_id = name.strip_prefix("id:").unwrap_or(name).parse::<u64>().is_ok();
        (!is_id && name != UNKNOWN_CHARACTER && name != UNCHECKED).then_some(name)
    }
}
