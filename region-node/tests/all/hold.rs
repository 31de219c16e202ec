//! An owner lets nothing out of its region while it waits for its arbiter.

use std::sync::Arc;

use marchland_proto::cluster::{EdgeToRegion, InspectCode, NodeToEdge};
use marchland_proto::storage::{Cut, RegionEntry, region_entry::Body};
use marchland_raft::{Entry, Machine, Payload, Role};
use marchland_region::{Duty, EdgeId, Next, RegionPort, RegionUnit, StepBudget, ThreadExecutor};
use marchland_region_core::ENTRY_FORMAT;
use marchland_types::{CutNumber, NodeId, Position, Term};
use prost::Message;
use tokio::sync::mpsc;

use crate::replica::{Log, Replica, replica};

struct Owner {
    replica: Arc<Replica>,
    position: Position,
    batches: mpsc::Receiver<NodeToEdge>,
}

impl Owner {
    /// It has just become the owner, and an edge watches a cell.
    async fn new() -> Self {
        let replica = replica(1, &ThreadExecutor::start(1).unwrap(), &Arc::default(), StepBudget::default());
        let log = Log::new();
        replica.apply(log.entries(1, log.last())).await.unwrap();
        replica.role(Role::Leader(Term(2)));
        let (out, batches) = mpsc::channel(8);
        let mut owner = Self { replica, position: Position { term: Term(2), index: log.last() }, batches };
        owner.apply(Payload::Blank).await;
        owner.replica.clone().edge_joined(EdgeId(1), NodeId(1), out);
        owner.replica.clone().edge_message(EdgeId(1), EdgeToRegion { subscribe: vec![0], ..EdgeToRegion::default() });
        assert_eq!(owner.published().await.len(), 1, "it announces itself");
        owner
    }

    async fn apply(&mut self, payload: Payload) {
        self.position.index = self.position.index.next();
        self.replica.apply(vec![Entry { position: self.position, payload }]).await.unwrap();
    }

    async fn tick(&mut self) {
        let Next::Propose(entry, _) = self.replica.next().await else { panic!("it does not tick") };
        self.apply(Payload::Command(entry)).await;
    }

    /// The ticks that the edge has received since the last call.
    async fn published(&mut self) -> Vec<u64> {
        // Jobs run in order, so all earlier ones are done after this one.
        self.replica.clone().census().await;
        std::iter::from_fn(|| self.batches.try_recv().ok()).map(|batch| batch.regions[0].tick).collect()
    }

    fn release(&self) {
        self.replica.release(self.replica.agreement().duty());
    }
}

#[tokio::test]
async fn a_new_owner_does_not_tick_before_it_has_taken_over() {
    let mut owner = Owner::new().await;
    assert!(matches!(owner.replica.agreement().duty(), Duty::TakeOver { applied, .. } if applied.term == Term(2)));
    assert!(matches!(owner.replica.next().await, Next::Wait));
    owner.release();
    owner.tick().await;
    assert_eq!(owner.published().await, [2]);
    assert_eq!(owner.replica.agreement().duty(), Duty::None);
}

#[tokio::test]
async fn a_withheld_tick_and_its_cut_are_shown_only_after_the_release_of_that_duty() {
    let mut owner = Owner::new().await;
    let take_over = owner.replica.agreement().duty();
    owner.release();
    owner.replica.agreement().withhold(true);
    owner.tick().await;
    let cut = RegionEntry { format: ENTRY_FORMAT, body: Some(Body::Cut(Cut { number: 1, now_ms: 0 })) };
    owner.apply(Payload::Command(cut.encode_to_vec().into())).await;
    owner.replica.release(take_over);
    assert_eq!(owner.published().await, [0; 0]);
    assert_eq!(owner.replica.clone().inspect(CutNumber(1)).await.code(), InspectCode::NotReached);
    assert!(matches!(owner.replica.next().await, Next::Wait));
    assert!(matches!(owner.replica.agreement().duty(), Duty::Confirm { is_unpublished: true, .. }));
    owner.release();
    assert_eq!(owner.published().await, [2]);
    assert_eq!(owner.replica.clone().inspect(CutNumber(1)).await.code(), InspectCode::Ok);
}

#[tokio::test]
async fn a_stopping_owner_has_its_published_ticks_confirmed() {
    let mut owner = Owner::new().await;
    owner.release();
    owner.tick().await;
    owner.replica.seal().await.unwrap();
    let agreement = owner.replica.agreement();
    assert!(matches!(agreement.duty(), Duty::Confirm { is_unpublished: false, .. }));
    assert!(futures::FutureExt::now_or_never(agreement.shared()).is_none());
    owner.release();
    agreement.shared().await;
}
