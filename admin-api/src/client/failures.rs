//! Asks a node for its failed handlers, and for the ticks that it keeps of them.

use std::time::Duration;

use futures::TryFutureExt;
use marchland_proto::cluster::{FailedTickRequest, HandlerFailure, StatusRequest};
use marchland_proto::net::CALL_TIMEOUT;
use marchland_proto::storage::FailedTick;
use tonic::Response;

use super::{AdminNode, CallError};
use crate::failed_tick::{FILE_MAX_BYTES, FailureId, decode};

/// For the audit record, and then for each piece of the file on a slow link.
const PIECE_WITHIN: Duration = Duration::from_secs(20);

impl AdminNode {
    /// The recent failures of the game's handlers on this node.
    pub async fn failures(&self) -> Result<Vec<HandlerFailure>, CallError> {
        let request = self.request(StatusRequest {});
        Ok(self.within(CALL_TIMEOUT, self.grpc.clone().list_failures(request)).await?.failures)
    }

    /// `None` if it does not keep that tick.
    pub(crate) async fn failed_tick(&self, id: FailureId) -> Result<Option<FailedTick>, CallError> {
        let request = self.request(FailedTickRequest { failure: id.0 });
        let mut pieces = self.within(PIECE_WITHIN, self.grpc.clone().read_failed_tick(request)).await?;
        let mut file = Vec::new();
        while file.len() as u64 <= FILE_MAX_BYTES
            && let Some(piece) = self.within(PIECE_WITHIN, pieces.message().map_ok(Response::new)).await?
        {
            file.extend_from_slice(&piece.bytes);
        }
        if file.is_empty() {
            return Ok(None);
        }
        let reason = "its copy of the tick is damaged, or a newer Marchland wrote it".to_owned();
        decode(&file.into()).map(Some).ok_or(CallError::Refused { address: self.address.clone(), reason })
    }
}
