//! Holds the bytes of one direction of a connection without breaking it.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};

use marchland_types::NodeId;

/// A direction of the connections that one node has opened to another.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Flow {
    Requests { from: NodeId, to: NodeId },
    Replies { from: NodeId, to: NodeId },
}

/// The held flows, each with the tasks that wait for it.
#[derive(Clone, Default)]
pub struct Holds(Arc<Mutex<BTreeMap<Flow, Vec<Waker>>>>);

impl Holds {
    pub fn hold(&self, flow: Flow) {
        self.0.lock().unwrap().entry(flow).or_default();
    }

    pub fn release(&self, flow: Flow) {
        let waiting = self.0.lock().unwrap().remove(&flow);
        waiting.into_iter().flatten().for_each(Waker::wake);
    }

    pub(super) fn poll_open(&self, flow: Flow, cx: &Context<'_>) -> Poll<()> {
        let mut held = self.0.lock().unwrap();
        let Some(waiting) = held.get_mut(&flow) else { return Poll::Ready(()) };
        waiting.push(cx.waker().clone());
        Poll::Pending
    }
}
