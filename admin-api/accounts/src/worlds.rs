//! The list of worlds. Each world reports its status to the realm's leader, and gets that of the others back.

use std::time::Duration;

use marchland_proto::cluster::WorldStatus;
use marchland_proto::cluster::account_request::What;
use marchland_proto::storage::{CharacterOrder, Maintenance, OperationOrder, character_order};
use marchland_types::limits::ORDER_TEXT_MAX_BYTES;
use schemars::JsonSchema;
use serde::Serialize;
use tokio::time::Instant;

use crate::moderation::one_line;
use crate::routes::Call;
use crate::{Api, Problem, ProblemCode};

/// Anybody may ask, so an answer is used again for this long.
const KEPT_FOR: Duration = Duration::from_secs(1);
const ANSWER_WITHIN: Duration = Duration::from_secs(1);

pub(crate) type Listed = (Instant, Vec<World>);

#[derive(Serialize, JsonSchema)]
pub(crate) struct Worlds {
    worlds: Vec<World>,
}

#[derive(Clone, Serialize, JsonSchema)]
pub(crate) struct World {
    id: u32,
    name: String,
    status: WorldState,
    /// The notice for players, while only staff may enter.
    maintenance: Option<String>,
    /// Characters in the world.
    players: u32,
    /// WebSocket addresses. Each also serves this API, for the characters of its world.
    edges: Vec<String>,
    /// Whether this is the world that was asked.
    here: bool,
}

#[derive(Clone, Copy, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum WorldState {
    Online,
    /// It has not reported for 15 s.
    Offline,
}

impl Api {
    /// Reports this world to the realm, and closes it if it has been removed there. It is listed as offline unless this
    /// is done every few seconds.
    pub async fn report_world(&self) {
        let own = self.backend.world().await;
        let all = self.exchange(&own).await.unwrap_or_default();
        if all.iter().any(|it| it.world == own.world && it.removed) && !own.maintenance.is_some_and(|it| it.is_closed) {
            let closed = Maintenance { notice: "This world has been closed.".into(), is_closed: true };
            let error = self.store_maintenance(self.backend.random(), closed, None).await.err().map(|it| it.error);
            tracing::warn!(error, "this world was removed from its deployment, and is closing: stop its nodes");
        }
    }

    /// Every world of the realm, including removed ones.
    pub async fn worlds(&self) -> Result<Vec<WorldStatus>, Problem> {
        let unreached = |_| ProblemCode::Unavailable.because("the realm has no majority or cannot be reached");
        self.exchange(&self.backend.world().await).await.map_err(unreached)
    }

    /// The other worlds that share the accounts. This reports nothing about the own one.
    pub async fn other_worlds(&self, own: u32) -> Result<Vec<WorldStatus>, Problem> {
        let all = self.exchange(&WorldStatus::default()).await?;
        Ok(all.into_iter().filter(|it| it.world != own && !it.removed).collect())
    }

    async fn exchange(&self, own: &WorldStatus) -> Result<Vec<WorldStatus>, Problem> {
        Ok(self.ask(What::Worlds(own.clone()), "", ANSWER_WITHIN).await?.worlds)
    }

    /// Begins this world's maintenance, or ends it if the notice is empty.
    pub async fn set_maintenance(&self, request_id: u64, notice: &str, record: OperationOrder) -> Result<(), Problem> {
        let notice = if notice.is_empty() { "" } else { one_line("message", notice, ORDER_TEXT_MAX_BYTES)? };
        let own = self.backend.world().await;
        // A backup of a closed world may be restored elsewhere, and opened there.
        if own.maintenance.as_ref().is_some_and(|it| it.is_closed)
            && self.worlds().await?.iter().any(|it| it.world == own.world && it.removed)
        {
            return Err(ProblemCode::Refused.because("this world was removed"));
        }
        self.store_maintenance(request_id, Maintenance { notice: notice.to_owned(), is_closed: false }, Some(record))
            .await
    }

    async fn store_maintenance(
        &self,
        request_id: u64,
        maintenance: Maintenance,
        record: Option<OperationOrder>,
    ) -> Result<(), Problem> {
        let what = Some(character_order::What::Maintenance(maintenance));
        self.backend.change(CharacterOrder { request_id, record, what, ..CharacterOrder::default() }).await?;
        Ok(())
    }

    /// Removes another world from the realm. It closes itself when it next reports.
    pub async fn remove_world(&self, world: u32) -> Result<(), Problem> {
        self.ask(What::RemoveWorld(world), "", ANSWER_WITHIN).await.map(drop)
    }

    async fn list_worlds(&self) -> Vec<World> {
        let mut kept = self.worlds.lock().await;
        if let Some((_, worlds)) = kept.as_ref().filter(|(at, _)| at.elapsed() < KEPT_FOR) {
            return worlds.clone();
        }
        let own = self.backend.world().await;
        // Without the realm, this world is the only one that is known.
        let mut all = self.exchange(&own).await.unwrap_or_default();
        all.retain(|other| other.world != own.world && !other.removed);
        all.insert(all.partition_point(|other| other.world < own.world), own.clone());
        let view = |WorldStatus { world, name, edges, players, maintenance, .. }| {
            let maintenance = maintenance.map(|it: Maintenance| it.notice);
            let status = if Vec::is_empty(&edges) { WorldState::Offline } else { WorldState::Online };
            World { id: world, name, status, maintenance, players, edges, here: world == own.world }
        };
        kept.insert((Instant::now(), all.into_iter().map(view).collect())).1.clone()
    }
}

pub(crate) async fn list(Call { api, .. }: Call, (): ()) -> Result<Worlds, Problem> {
    Ok(Worlds { worlds: api.list_worlds().await })
}
