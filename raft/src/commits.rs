//! Decides when a follower learns that entries are committed.
//!
//! The library sends an empty append after each commit. In a group that ticks, the next entry carries the same
//! information, so that notice is held back and then dropped. If entries are cheap to apply, the follower is told only
//! of every [`COMMIT_EVERY`]th, because applying several at once costs little more than applying one.
//!
//! Raft allows any commit index up to the true one. Entries themselves are never delayed.

use std::task::{Poll, ready};
use std::time::Duration;

use futures::{Stream, StreamExt};
use openraft::raft::AppendEntriesRequest;
use tokio::time::{Instant, sleep};

use crate::types::{LogId, TypeConfig};
use crate::wire;

/// Cheap entries that a follower applies at once.
pub(crate) const COMMIT_EVERY: u64 = 4;
/// How long a notice waits for an entry: a little longer than a tick.
const HOLD: Duration = Duration::from_millis(60);

type Append = AppendEntriesRequest<TypeConfig>;

/// Thins out the appends to one follower. The library takes the response to a later append for a dropped one's too.
/// Each item of `hurry` releases one notice at once.
pub(crate) fn thin(
    appends: impl Stream<Item = Append> + Unpin,
    mut hurry: impl Stream<Item = ()> + Unpin,
    is_cheap: impl Fn() -> bool,
) -> impl Stream<Item = Append> {
    let mut appends = appends.fuse();
    let (mut sent, mut told): (Option<LogId>, Option<LogId>) = (None, None);
    let (mut held, mut timer) = (None, Box::pin(sleep(HOLD)));
    futures::stream::poll_fn(move |cx| {
        loop {
            let mut append = match appends.poll_next_unpin(cx) {
                Poll::Ready(Some(append)) => append,
                Poll::Ready(None) => return Poll::Ready(held.take()),
                Poll::Pending if held.is_none() => return Poll::Pending,
                Poll::Pending => {
                    if hurry.poll_next_unpin(cx).is_pending() {
                        ready!(timer.as_mut().poll(cx));
                    }
                    told = None;
                    return Poll::Ready(held.take());
                }
            };
            if append.entries.is_empty() && sent.is_some() && append.prev_log_id == sent {
                if held.replace(append).is_none() {
                    timer.as_mut().reset(Instant::now() + HOLD);
                }
                continue;
            }
            (sent, held) = (wire::last_of(&append), None);
            // Only while a later commit is certain to bring another notice.
            let may_wait = append.leader_commit < sent && is_cheap();
            match (told, append.leader_commit) {
                (Some(old), Some(new)) if may_wait && new.index < old.index + COMMIT_EVERY => {
                    append.leader_commit = told;
                }
                _ => told = append.leader_commit,
            }
            return Poll::Ready(Some(append));
        }
    })
}

#[cfg(test)]
mod tests {
    use futures::{FutureExt, stream};
    use openraft::EntryPayload;

    use super::*;
    use crate::types::{RaftEntry, vote};

    fn id(index: u64) -> LogId {
        LogId { leader_id: 1.into(), index }
    }

    fn notice(index: u64) -> Append {
        Append { vote: vote(1, 1, true), prev_log_id: Some(id(index)), leader_commit: Some(id(index)), entries: vec![] }
    }

    fn entry(index: u64) -> Append {
        Append { entries: vec![RaftEntry { log_id: id(index), payload: EntryPayload::Blank }], ..notice(index - 1) }
    }

    /// The number of entries, and the commit index.
    fn summary(append: Append) -> (usize, u64) {
        (append.entries.len(), append.leader_commit.unwrap().index)
    }

    async fn thinned(appends: impl IntoIterator<Item = Append>, is_cheap: bool) -> Vec<(usize, u64)> {
        thin(stream::iter(appends), stream::pending(), || is_cheap).map(summary).collect().await
    }

    #[tokio::test]
    async fn entries_replace_all_notices_but_the_last() {
        let ticks = || (1..=6).flat_map(|index| [entry(index), notice(index)]);
        assert_eq!(thinned(ticks(), false).await, [(1, 0), (1, 1), (1, 2), (1, 3), (1, 4), (1, 5), (0, 6)]);
        assert_eq!(thinned(ticks(), true).await, [(1, 0), (1, 0), (1, 0), (1, 0), (1, 4), (1, 4), (0, 6)]);
    }

    #[tokio::test]
    async fn a_probe_is_sent_and_a_follower_that_catches_up_learns_the_whole_commit() {
        let committed = Append { leader_commit: Some(id(2)), ..entry(2) };
        assert_eq!(thinned([notice(1), committed], true).await, [(0, 1), (1, 2)]);
    }

    #[tokio::test]
    async fn a_notice_does_not_wait_when_the_leader_is_in_a_hurry() {
        let appends = stream::iter([entry(1), notice(1)]).chain(stream::pending());
        let appends = thin(appends, stream::iter([()]), || true).map(summary);
        assert_eq!(appends.take(2).collect::<Vec<_>>().now_or_never(), Some(vec![(1, 0), (0, 1)]));
    }

    #[tokio::test]
    async fn a_notice_is_sent_if_no_entry_follows() {
        let appends = stream::iter([entry(1), notice(1)]).chain(stream::pending());
        let mut appends = thin(appends, stream::pending(), || true).map(summary);
        assert_eq!(appends.next().now_or_never(), Some(Some((1, 0))));
        assert_eq!(appends.next().now_or_never(), None);
        assert_eq!(appends.next().await, Some((0, 1)));
    }
}
