//! A player's own export, and the services' part of any export.

use futures::future::try_join_all;
use marchland_proto::cluster::CharacterExport;
use serde::Deserialize;
use serde_json::Value;

use crate::routes::Call;
use crate::{Api, Problem, ProblemCode, count};

#[derive(Deserialize)]
struct Page {
    parts: Vec<Value>,
    next: Option<String>,
    /// The service groups that its sender knows. Earlier releases leave it out.
    groups: Option<u32>,
}

impl Api {
    /// What all service groups store about a character, as an array.
    pub(crate) async fn service_parts(&self, character: u64) -> Result<Value, Problem> {
        let count = self.backend.service_groups();
        let groups = (1..=count).map(|group| self.parts_in(group, count, character));
        Ok(try_join_all(groups).await?.into_iter().flatten().collect())
    }

    async fn parts_in(&self, group: u32, count: u32, character: u64) -> Result<Vec<Value>, Problem> {
        let (mut parts, mut next) = (Vec::new(), Some(String::new()));
        while let Some(after) = next {
            let json = self.backend.export(CharacterExport { character, group, after }).await?;
            let malformed =
                |why| ProblemCode::Unavailable.because(format!("service group {group} has sent no export: {why}"));
            let page: Page = serde_json::from_str(&json).map_err(malformed)?;
            if page.groups > Some(count) {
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
    api.export(account).await.inspect(|_| count("exported"))
}
