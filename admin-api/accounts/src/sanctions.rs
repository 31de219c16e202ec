//! The texts of bans and mutes, whose [reason] must not keep the name of an erased player.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::{StreamExt, TryStreamExt, stream};
use marchland_proto::cluster::character_query::What as Query;
use marchland_proto::storage::character_order::What;
use marchland_proto::storage::{CharacterOrder, DirectoryAccount, Sanction};
use marchland_router_core::{in_force, reason};
use marchland_types::limits::ORDER_TEXT_MAX_BYTES;
use schemars::JsonSchema;
use serde::Serialize;
use tokio::time::timeout;

use crate::mentions::LOOKUPS_AT_ONCE;
use crate::moderation::one_line;
use crate::{Api, Period, Problem, ProblemCode, UNCHECKED};

const ERASED_REASON: &str = "the reason was erased with the account";
/// A ban must not wait long for a slow account store.
const LOOKUPS_WITHIN: Duration = Duration::from_millis(1_500);
const WITHOUT_REASON: &str =
    "it is in force without its reason, whose names cannot be looked up now: repeat the command to add the reason";

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "Sanction")]
pub(crate) struct SanctionView {
    reason: String,
    /// `null` if it does not expire.
    until_ms: Option<u64>,
    /// Both as a sentence for the player.
    notice: String,
}

impl SanctionView {
    pub(crate) fn of(sanction: &Option<Sanction>, now_ms: u64) -> Option<Self> {
        let Sanction { reason, until_ms, notice } = in_force(sanction, now_ms)?.clone();
        Some(Self { reason: reason::plain(&reason), until_ms: (until_ms != u64::MAX).then_some(until_ms), notice })
    }
}

impl Api {
    /// A new ban or mute, and a warning for the game master. `state` is how the notice calls the player.
    pub(crate) async fn sanction(
        &self,
        state: &str,
        period: Period,
        typed: &str,
    ) -> Result<(Sanction, Option<&'static str>), Problem> {
        let typed = one_line("reason", typed, ORDER_TEXT_MAX_BYTES)?;
        let (until_ms, until) = match period {
            Period::Forever => (u64::MAX, "permanently".to_owned()),
            Period::Seconds(0) => return Err(ProblemCode::Malformed.because("the duration must not be 0")),
            Period::Seconds(seconds) => {
                let until_ms = self.backend.now_ms() + u64::from(seconds) * 1000;
                let at = time::UtcDateTime::UNIX_EPOCH.saturating_add(time::Duration::milliseconds(until_ms as i64));
                (until_ms, format!("until {} {:02}:{:02} UTC", at.date(), at.hour(), at.minute()))
            }
        };
        let Ok(Ok(reason)) = timeout(LOOKUPS_WITHIN, self.with_marks(typed)).await else {
            let notice = format!("You are {state} {until}.");
            return Ok((Sanction { until_ms, reason: UNCHECKED.to_owned(), notice }, Some(WITHOUT_REASON)));
        };
        let notice = format!("You are {state} {until}: {}", reason::plain(&reason));
        Ok((Sanction { until_ms, reason, notice }, None))
    }

    /// Removes the names of erased characters from records that are about to be shown. The directory does that too,
    /// but it takes a while to reach every account of a large world.
    pub(crate) async fn hide_erased(&self, accounts: Vec<&mut DirectoryAccount>) -> Result<(), Problem> {
        let mut erased = BTreeSet::new();
        for account in &accounts {
            erased.extend(reason::named(account));
        }
        let lookups = Vec::from_iter(erased.iter().map(|id| self.backend.find(Query::Character(*id))));
        let found: Vec<_> = stream::iter(lookups).buffered(LOOKUPS_AT_ONCE).try_collect().await?;
        for character in found.into_iter().flat_map(|(characters, _)| characters) {
            erased.remove(&character.character);
        }
        for account in accounts {
            reason::forget(account, &erased);
        }
        Ok(())
    }

    /// A ban outlasts its account's erasure, but its reason may name the player. The audit log has that with ids.
    pub(crate) async fn erase_ban_reason(&self, account: &str, ban: Option<&Sanction>) -> Result<(), Problem> {
        let Some(ban) = ban.filter(|ban| ban.until_ms > self.backend.now_ms() && ban.reason != ERASED_REASON) else {
            return Ok(());
        };
        let what = Some(What::Ban(reason::reworded(ban, ERASED_REASON.to_owned())));
        let (request_id, account) = (self.backend.random(), account.to_owned());
        self.backend.change(CharacterOrder { request_id, account, what, ..CharacterOrder::default() }).await?;
        Ok(())
    }
}
