//! The list of worlds. Each world reports its status to the realm's leader, and gets that of the others back.

use std::time::Duration;

use marchland_proto::cluster::WorldStatus;
use marchland_proto::cluster::account_request::What;
use schemars::JsonSchema;
use serde::Serialize;
use tokio::time::Instant;

use crate::routes::Call;
use crate::{Api, Problem};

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
    /// Reports this world to the realm. It is listed as offline unless this is done every few seconds.
    pub async fn report_world(&self) {
        self.list_worlds().await;
    }

    async fn list_worlds(&self) -> Vec<World> {
        let mut kept = self.worlds.lock().await;
        if let Some((_, worlds)) = kept.as_ref().filter(|(at, _)| at.elapsed() < KEPT_FOR) {
            return worlds.clone();
        }
        let own = self.backend.world().await;
        // Without the realm, this world is the only one that is known.
        let mut all = self.ask(What::Worlds(own.clone()), "", ANSWER_WITHIN).await.unwrap_or_default().worlds;
        all.retain(|other| other.world != own.world);
        all.insert(all.partition_point(|other| other.world < own.world), own.clone());
        let view = |WorldStatus { world, name, edges, players }| {
            let status = if Vec::is_empty(&edges) { WorldState::Offline } else { WorldState::Online };
            World { id: world, name, status, players, edges, here: world == own.world }
        };
        kept.insert((Instant::now(), all.into_iter().map(view).collect())).1.clone()
    }
}

pub(crate) async fn list(Call { api, .. }: Call, (): ()) -> Result<Worlds, Problem> {
    Ok(Worlds { worlds: api.list_worlds().await })
}
