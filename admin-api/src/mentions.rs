//! Keeps players' names and addresses out of audit records, `audit:` lines and the ledger, which outlast an erasure.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use marchland_accounts::{Api, FormerNames, UNCHECKED, without_addresses};
use marchland_proto::cluster::OutsideCall;
use marchland_region_core::service::REASON_MAX_BYTES;
use marchland_types::limits::{ORDER_TEXT_MAX_BYTES, TYPED_NAME_MAX_BYTES};
use serde_json::Value;
use tokio::time::{Instant, timeout_at};

use crate::AdminBackend;
use crate::audit::recordable;

/// For all texts of one command. Its caller waits for the record.
pub(crate) const LOOKUPS_WITHIN: Duration = Duration::from_millis(1_500);
pub(crate) const UNKNOWN_CHARACTER: &str = "an unknown character";
/// The field of the goods commands that a player must not hide by taking the name `gold`.
const ASSET: &str = "asset";
/// The commands whose argument `reason` becomes the note of ledger lines.
const NOTED: [&str; 4] = ["goods.grant", "goods.grant_item", "goods.confiscate", "goods.seize"];

/// A goods command was not passed on. Callers report it as an outage, so that it is repeated.
#[derive(Debug, thiserror::Error)]
#[error("the reason cannot be checked for players' names, because the directory or the account store does not respond")]
pub(crate) struct NoteUnchecked;

/// Rewrites the texts of one command.
pub(crate) struct Mentions<'a> {
    api: Option<Arc<Api>>,
    former: &'a FormerNames,
    end: Instant,
}

impl<'a> Mentions<'a> {
    pub(crate) fn new(backend: &dyn AdminBackend) -> Self {
        Self::within(backend, LOOKUPS_WITHIN)
    }

    pub(crate) fn within(backend: &dyn AdminBackend, within: Duration) -> Self {
        static NONE: FormerNames = FormerNames::new();
        Self { api: backend.accounts(), former: &NONE, end: Instant::now() + within }
    }

    /// Also replaces the names in `former`.
    pub(crate) fn with_former(api: Arc<Api>, former: &'a FormerNames, within: Duration) -> Self {
        Self { api: Some(api), former, end: Instant::now() + within }
    }

    /// As much of a text as a record may hold, with ids for names.
    pub(crate) async fn text(&self, text: &str) -> String {
        self.checked(text).await.unwrap_or_else(|| UNCHECKED.to_owned())
    }

    /// The same for the reason of an operation on the cluster. Those matter most during an outage, so the text is kept
    /// even if names cannot be looked up.
    pub(crate) async fn reason(&self, text: &str) -> String {
        self.checked(text).await.unwrap_or_else(|| recordable(&without_addresses(text)))
    }

    /// What the ledger stores in place of a command's reason. `None` if it has none, or one that the rules refuse.
    /// A line is never changed, so the command must wait until its names can be looked up.
    pub(crate) async fn note(&self, command: &str, arguments: &Value) -> Result<Option<String>, NoteUnchecked> {
        match arguments["reason"].as_str() {
            Some(reason) if NOTED.contains(&command) && reason.len() <= REASON_MAX_BYTES => {
                Ok(Some(fit(self.checked(reason).await.ok_or(NoteUnchecked)?)))
            }
            Some(_) | None => Ok(None),
        }
    }

    /// The same for a call to the services. Empty instead of `None`.
    pub(crate) async fn note_of(&self, call: &OutsideCall) -> Result<String, NoteUnchecked> {
        let arguments = serde_json::from_str(&call.arguments).unwrap_or_default();
        Ok(self.note(&call.name, &arguments).await?.unwrap_or_default())
    }

    async fn checked(&self, text: &str) -> Option<String> {
        let mut text = text.replace(char::is_control, " ");
        // A name or an address that crosses the limit must still be recognised.
        text.truncate(text.floor_char_boundary(2 * ORDER_TEXT_MAX_BYTES));
        if !text.contains(char::is_alphabetic) {
            return Some(recordable(&without_addresses(&text)));
        }
        let api = self.api.as_ref()?;
        let replaced = timeout_at(self.end, api.without_names(&text, self.former)).await.ok()?.ok()?;
        Some(recordable(&replaced))
    }

    /// The target of a command for a character. An unknown name may be that of an erased one.
    pub(crate) async fn character(&self, name: &str) -> String {
        if name.strip_prefix("id:").unwrap_or(name).parse::<u64>().is_ok() {
            return name.to_owned();
        }
        let found = match &self.api {
            Some(api) if name.len() <= TYPED_NAME_MAX_BYTES => timeout_at(self.end, api.id_of(name)).await.ok(),
            Some(_) | None => None,
        };
        match found {
            Some(Ok(Some(id))) => format!("id:{id}"),
            Some(Ok(None)) => UNKNOWN_CHARACTER.to_owned(),
            Some(Err(_)) | None => UNCHECKED.to_owned(),
        }
    }

    /// A command's arguments, which are usually JSON.
    pub(crate) async fn arguments(&self, arguments: &str) -> String {
        let Ok(json) = serde_json::from_str(arguments) else { return self.text(arguments).await };
        let mut written = String::new();
        self.write(&json, true, &mut written).await;
        recordable(&written)
    }

    /// Stops once the record is full. Only the outermost keys are certain to be the names of fields.
    fn write<'b>(&'b self, json: &'b Value, is_outermost: bool, out: &'b mut String) -> BoxFuture<'b, ()> {
        async move {
            match json {
                _ if out.len() >= ORDER_TEXT_MAX_BYTES => {}
                Value::String(text) => *out += &Value::from(self.text(text).await).to_string(),
                Value::Array(items) => {
                    out.push('[');
                    for (index, item) in items.iter().enumerate() {
                        *out += if index > 0 { "," } else { "" };
                        self.write(item, false, out).await;
                    }
                    out.push(']');
                }
                Value::Object(fields) => {
                    out.push('{');
                    for (index, (key, value)) in fields.iter().enumerate() {
                        *out += if index > 0 { "," } else { "" };
                        let quoted = Value::from(key.as_str());
                        if is_outermost {
                            *out += &quoted.to_string();
                        } else {
                            self.write(&quoted, false, out).await;
                        }
                        out.push(':');
                        if key == ASSET {
                            *out += &value.to_string();
                        } else {
                            self.write(value, false, out).await;
                        }
                    }
                    out.push('}');
                }
                Value::Null | Value::Bool(_) | Value::Number(_) => *out += &without_addresses(&json.to_string()),
            }
        }
        .boxed()
    }
}

/// An id can be longer than the name that it replaces.
fn fit(mut note: String) -> String {
    if note.len() > REASON_MAX_BYTES {
        note.truncate(note.floor_char_boundary(REASON_MAX_BYTES - '…'.len_utf8()));
        // Half of an id would name nobody.
        if let Some(open) = note.rfind('<').filter(|open| !note[*open..].contains('>')) {
            note.truncate(open);
        }
        note.push('…');
    }
    note
}
