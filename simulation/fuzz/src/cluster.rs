//! Messages between processes: what an edge, a neighbour and another group's owner send to a region, and what an edge
//! is told.

use bytes::Bytes;
use marchland_edge_core::RegionView;
use marchland_proto::cluster::{
    DeliverRequest, EdgeToNode, EdgeToRegion, GhostPost, GhostRequest, NodeToEdge, RaftBatch, RegionBatch,
    SignInRequest,
};
use marchland_proto::records::OwnState;
use marchland_proto::storage::{AttachOrder, GhostBatch, SessionInputs, StoredInput, TickEntry};
use marchland_types::{GroupId, RegionId, WorldId};
use prost::Message;

use crate::region::{STATE, apply, decode};

fn group() -> GroupId {
    GroupId::region(WorldId(1), RegionId(1))
}

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let secret_hash = marchland_region_core::testing::secret_of(1, 1);
    let to_region = EdgeToRegion {
        inputs: vec![SessionInputs {
            character: 1,
            epoch: 1,
            attach: 1,
            inputs: vec![StoredInput::default()],
            acked_reply_seq: 1,
        }],
        attaches: vec![AttachOrder { character: 1, epoch: 1, attach: 2, secret_hash, last_reply_seq: 0 }],
        ..EdgeToRegion::default()
    };
    let ghosts = GhostBatch {
        walls: vec![1; 20].into(),
        from_group: 77,
        tick: 4,
        ghosts: Bytes::from_static(&[1; 48]),
        lively: true,
        changes: Bytes::new(),
        asks: false,
    };
    let batch = RegionBatch { tick: 1, index: 1, cells: vec![Default::default()], ..RegionBatch::default() };
    let tagged = |kind: u8, message: Vec<u8>| [vec![kind], message].concat();
    vec![
        tagged(0, EdgeToNode { regions: vec![to_region] }.encode_to_vec()),
        tagged(
            1,
            GhostRequest { posts: vec![GhostPost { batch: Some(ghosts), ..GhostPost::default() }] }.encode_to_vec(),
        ),
        tagged(2, DeliverRequest { messages: vec![Default::default()], ..DeliverRequest::default() }.encode_to_vec()),
        tagged(3, NodeToEdge { regions: vec![batch] }.encode_to_vec()),
        tagged(4, SignInRequest { token: "t".into(), ..SignInRequest::default() }.encode_to_vec()),
    ]
}

pub(crate) fn run(data: &[u8]) {
    let Some((&kind, data)) = data.split_first() else { return };
    match kind % 5 {
        0 => {
            let Ok(message) = EdgeToNode::decode(data) else { return };
            for EdgeToRegion { inputs, attaches, detaches, .. } in message.regions {
                tick(TickEntry { sessions: inputs, attaches, detaches, ..TickEntry::default() });
            }
        }
        1 => {
            let Ok(message) = GhostRequest::decode(data) else { return };
            tick(TickEntry {
                ghosts: message.posts.into_iter().filter_map(|post| post.batch).collect(),
                ..TickEntry::default()
            });
        }
        2 => {
            let Ok(message) = DeliverRequest::decode(data) else { return };
            tick(TickEntry { messages: message.messages, ..TickEntry::default() });
        }
        3 => {
            let Ok(message) = NodeToEdge::decode(data) else { return };
            shown(&message);
        }
        _ => drop((RaftBatch::decode(data), SignInRequest::decode(data))),
    }
}

fn tick(tick: TickEntry) {
    apply(&mut decode(&STATE).expect("a good state"), tick);
}

/// An edge that follows whatever cells it is told of.
fn shown(message: &NodeToEdge) {
    let mut view = RegionView::new(group());
    for batch in &message.regions {
        for part in batch.cells.iter().take(64) {
            view.retain(part.cell);
        }
        view.apply(batch);
        view.check();
        std::hint::black_box(OwnState::iter(&batch.own).map_or(0, Iterator::count));
    }
}
