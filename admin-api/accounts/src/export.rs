//! A player's own export, and the services' part of any export.

use futures::future::try_join_all;
use marchland_proto::cluster::CharacterExport;
use serde::Deserialize;
use serde_json::Value;
use tokio::time::{Instant, sleep};

use crate::moderation::EXPORT_WAITS;
use crate::routes::Call;
use crate::{Api, Problem, ProblemCode, count};

#[derive(Deserialize)]
struct Page {
    parts: Vec<Value>,
    next: Option<String>,
    /// The service groups that its sender knows.
    groups: u32,
}

impl Api {
    /// What all service groups store about a character, as an array.
    pub(crate) async fn service_parts(&self, character: u64) -> Result<Value, Problem> {
        let until = Instant::now() + EXPORT_WAITS;
        while Instant::now() < until {
            let count = self.backend.service_groups();
            let groups = (1..=count).map(|group| self.parts_in(group, count, character));
            let mut parts = Vec::from_iter(try_join_all(groups).await?.into_iter().flatten());
            if self.add_hosted_content(&mut parts).await.is_some() {
                return Ok(parts.into());
            }
            sleep(EXPORT_WAITS / 20).await;
        }
        Err(ProblemCode::Unavailable.because("an instance of the character cannot be read now"))
    }

    /// Reads the character's instances that are not parked. `None` if one is not in its region, because it is moving.
    async fn add_hosted_content(&self, parts: &mut [Value]) -> Option<()> {
        for part in parts {
            if part["service"] != "instances" {
                continue;
            }
            let Some(Value::Array(instances)) = part.pointer_mut("/data/instances") else { continue };
            for instance in instances {
                if instance.get("content") == Some(&Value::Null) {
                    let json = self.backend.hosted_instance(instance["region"].as_u64()? as u32).await?;
                    let mut found: Value = serde_json::from_slice(&json).ok()?;
                    if found["serial"] != instance["serial"] {
                        return None;
                    }
                    instance["content"] = found["content"].take();
                }
            }
        }
        Some(())
    }

    async fn parts_in(&self, group: u32, count: u32, character: u64) -> Result<Vec<Value>, Problem> {
        let (mut parts, mut next) = (Vec::new(), Some(String::new()));
        while let Some(after) = next {
            let json = self.backend.export(CharacterExport { character, group, after }).await?;
            let malformed =
                |why| ProblemCode::Unavailable.because(format!("service group {group} has sent no export: {why}"));
            let page: Page = serde_json::from_str(&json).map_err(malformed)?;
            if page.groups > count {
                return Err(ProblemCode::Unavailable.because("a service group has just been added: try again"));
            }
            parts.extend(page.parts);
            next = page.next;
        }
        Ok(parts)
    }
}

pub(crate) async fn export(Call { api, token, .. }: Call, (): ()) -> Result<Value, Problem> {
    let account = match api.access(&token) {
        Ok(_) => api.signed_in(&token).await?.0.account(),
        Err(_) => api.account_of(&token).await?,
    };
    let taken = api.limits().exports.take(&account, api.backend.now_ms());
    taken.map_err(|wait_ms| Problem::too_many("this account has made too many exports", wait_ms))?;
    let exported = api.export(account).await?;
    count("exported");
    Ok(exported)
}
