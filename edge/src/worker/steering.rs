//! Sends players to the edge of the area that they are in.
//!
//! A loop receives every tick of every region near one of its players. If players are scattered over all edges, each
//! loop follows most of the world. Every edge divides the map among the edges in the same way, so none has to ask.

use std::rc::Rc;
use std::time::Duration;

use marchland_proto::net::Transport;
use marchland_types::GroupId;
use marchland_types::seam::{Clock, Entropy};

use super::Worker;

const STEER_EVERY: Duration = Duration::from_millis(250);
/// Players that one loop sends away in a round, so that their resumes do not crowd out sign-ins at the directory.
const STEERED_AT_ONCE: usize = 8;
/// So many players of one loop share the cost of their region's ticks, and stay. A crowd thus remains spread over all
/// edges, instead of overloading one.
const CROWD: usize = 16;

impl<T: Transport, C: Clock, E: Entropy> Worker<T, C, E> {
    pub(super) async fn steer(self: Rc<Self>, after: Duration) {
        loop {
            tokio::time::sleep(STEER_EVERY).await;
            let (now, mut due) = (self.clock.monotonic(), Vec::new());
            for (group, region) in &self.state.borrow().regions {
                let better = if region.players.len() < CROWD { self.better_edge(*group) } else { None };
                for conn in region.players.values() {
                    let since = &mut conn.borrow_mut().misplaced_since;
                    *since = better.as_ref().map(|_| since.unwrap_or(now));
                    if since.is_some_and(|since| now >= since + after) && due.len() < STEERED_AT_ONCE {
                        due.extend(better.clone().map(|edge| (conn.clone(), edge)));
                    }
                }
            }
            for (conn, edge) in due.into_iter().filter(|(conn, _)| conn.borrow().session.is_playing()) {
                self.shared.counters.steered();
                self.drive(&conn, |session, _, _, out| session.handle_steered(&edge, out));
            }
        }
    }

    /// The address of the edge for a region's area, if that is another edge and its node is up.
    fn better_edge(&self, region: GroupId) -> Option<String> {
        let (peers, session) = (self.peers.borrow(), self.session.borrow());
        let (all, others) = (&session.edges, &peers.other_edges);
        let address = all.get(self.map.borrow().area_of(region, all.len())?)?;
        // An edge that has no area keeps its players, and so do edges behind one load balancer.
        let is_distinct = all.len() > others.len() && all.iter().filter(|edge| *edge == address).count() == 1;
        if !is_distinct {
            return None;
        }
        let other = others.iter().find(|other| other.ws == *address && self.is_reached(other.node));
        other.map(|other| other.ws.clone())
    }
}
