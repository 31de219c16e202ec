//! Bounds how many of a node's groups wake or elect at a time.
//!
//! A group that is awake costs ticks and heartbeats. If a thousand wake together on a busy machine, answers come too
//! late, none of them can elect or rest, and so the load never ends. Therefore a group needs a turn when it is opened,
//! and when a peer goes or comes back. It keeps the turn until it rests or works. A slow machine takes longer, and is
//! not loaded more.
//!
//! A proposal needs no turn, nor does an answer to a peer. Realm, directories and vaults never wait, because all else
//! waits for them.

use std::collections::BTreeMap;
use std::sync::{Arc, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use marchland_types::{GroupId, GroupKind};
use tokio::time::{Instant, sleep};

use crate::api::{GroupStatus, Role};
use crate::group::{Group, GroupInner};
use crate::node::NodeInner;
use crate::rest::Rest;

/// Groups of one node that have a turn at a time.
pub const TURNS: usize = 128;
/// A group that has applied so many entries in its turn is awake for a reason.
const WORKS_AFTER: u64 = 8;
/// A group that neither rests nor works makes room after this time.
const TURN_MAX: Duration = Duration::from_secs(5);
/// An older sign of a majority does not count.
const HEARD_WITHIN: Duration = Duration::from_secs(1);
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// What a group does in its turn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Act {
    /// Ends its rest. A follower waits so much longer for its leader.
    Wake(Duration),
    /// Starts its election timer.
    Tick,
}

/// Who has a turn, and who waits for one.
#[derive(Default)]
pub(crate) struct Turns {
    /// Finished turns stay here until another group needs the room.
    taken: BTreeMap<GroupId, Turn>,
    waiting: BTreeMap<GroupId, Waiting>,
    places: u64,
    is_served: bool,
}

#[derive(Clone)]
struct Waiting {
    /// Its node does not list a group that is still being opened.
    group: Weak<GroupInner>,
    place: u64,
    act: Act,
}

#[derive(Clone, Copy)]
struct Turn {
    began: Instant,
    applied: u64,
}

fn applied(status: &GroupStatus) -> u64 {
    status.applied.map_or(0, |index| index.0)
}

impl Turn {
    fn of(group: &GroupInner) -> Self {
        Self { began: Instant::now(), applied: applied(&group.status()) }
    }

    fn has_served(self, group: &Group) -> bool {
        let status = group.status();
        group.is_at_rest() || status.role == Role::Stopped || applied(&status) >= self.applied + WORKS_AFTER
    }
}

impl Turns {
    fn enqueue(&mut self, group: &Arc<GroupInner>, act: Act) {
        self.places += 1;
        let place = self.waiting.get(&group.id()).map_or(self.places, |waiting| waiting.place);
        self.waiting.insert(group.id(), Waiting { group: Arc::downgrade(group), place, act });
    }

    fn give(&mut self, group: &Arc<GroupInner>, act: Act) {
        self.waiting.remove(&group.id());
        self.taken.insert(group.id(), Turn::of(group));
        group.act(act);
    }

    fn end_turns(&mut self, node: &NodeInner) {
        for (id, turn) in std::mem::take(&mut self.taken) {
            let Some(group) = node.group(id).map(Group).filter(|group| !turn.has_served(group)) else { continue };
            let (status, is_over) = (group.status(), turn.began.elapsed() >= TURN_MAX);
            if is_over && group.majority_ago().is_some_and(|ago| ago < HEARD_WITHIN) {
                continue;
            }
            // Without this, a node that waits for its peers would meet them with all of its elections at once.
            if (is_over || status.voters.is_empty()) && group.0.stop_electing() {
                self.enqueue(&group.0, Act::Tick);
            } else {
                self.taken.insert(id, turn);
            }
        }
    }

    fn begin_turns(&mut self) {
        let mut queue = Vec::from_iter(self.waiting.clone());
        queue.sort_unstable_by_key(|(_, waiting)| waiting.place);
        for (id, Waiting { group, act, .. }) in queue {
            let is_due = |group: &Arc<GroupInner>| match (act, group.rest()) {
                (Act::Tick, Rest::Wakes(at)) => at <= Instant::now(),
                (Act::Wake(_), Rest::Idle(_)) => true,
                _ => false,
            };
            match group.upgrade().filter(is_due) {
                None => drop(self.waiting.remove(&id)),
                // A replica that has never heard of its group has nothing to elect yet.
                Some(group) if self.taken.len() < TURNS && !group.status().voters.is_empty() => self.give(&group, act),
                Some(_) => {}
            }
        }
    }
}

impl NodeInner {
    fn turns(&self) -> MutexGuard<'_, Turns> {
        self.turns.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Lets a group act if it need not wait. Returns whether it did.
    pub(crate) fn try_turn(&self, group: &Arc<GroupInner>, act: Act) -> bool {
        if matches!(
            group.id().kind(),
            Some(GroupKind::Realm | GroupKind::Directory | GroupKind::Vault | GroupKind::Service)
        ) {
            group.act(act);
            return true;
        }
        let mut turns = self.turns();
        let may = turns.taken.contains_key(&group.id()) || (turns.waiting.is_empty() && turns.taken.len() < TURNS);
        if may {
            turns.give(group, act);
        }
        may
    }

    /// Lets a group act at once, or when it is its turn.
    pub(crate) fn in_turn(self: &Arc<Self>, group: &Arc<GroupInner>, act: Act) {
        if self.try_turn(group, act) {
            return;
        }
        let mut turns = self.turns();
        // The queue keeps them apart.
        turns.enqueue(group, if act == Act::Tick { act } else { Act::Wake(Duration::ZERO) });
        if !std::mem::replace(&mut turns.is_served, true) {
            tokio::spawn(serve(Arc::downgrade(self)));
        }
    }

    /// A peer elects in its own turn. This replica may have the longer log, and be the only one that can win.
    pub(crate) fn join_turn(&self, group: &Arc<GroupInner>) {
        let mut turns = self.turns();
        if matches!(turns.waiting.get(&group.id()), Some(Waiting { act: Act::Tick, .. })) {
            turns.give(group, Act::Tick);
        }
    }
}

/// Runs while any group waits.
async fn serve(node: Weak<NodeInner>) {
    loop {
        {
            let Some(node) = node.upgrade() else { return };
            let mut turns = node.turns();
            turns.end_turns(&node);
            turns.begin_turns();
            turns.is_served = !turns.waiting.is_empty();
            if !turns.is_served {
                return;
            }
        }
        sleep(LOOK_EVERY).await;
    }
}

impl GroupInner {
    fn act(self: &Arc<Self>, act: Act) {
        match act {
            Act::Wake(later) => self.wake(later),
            Act::Tick => self.ticks_again(),
        }
    }
}

impl Group {
    /// Whether this replica's election timer stands still because it is not its turn yet.
    #[must_use]
    pub fn awaits_turn(&self) -> bool {
        matches!(self.0.rest(), Rest::Wakes(_))
    }

    /// Waits as long as a turn lasts: until the group rests or works, and some seconds at most.
    pub async fn calmed_down(&self) {
        let turn = Turn::of(&self.0);
        while !turn.has_served(self) && turn.began.elapsed() < TURN_MAX {
            sleep(LOOK_EVERY).await;
        }
    }
}
