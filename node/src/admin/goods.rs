//! Counts the goods in a replica at a cut, for `verify`.

use std::sync::Arc;

use anyhow::Context;
use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, future, stream};
use marchland_admin::Counts;
use marchland_proto::cluster::GoodsCount;
use marchland_proto::cluster::cut_piece::Piece;
use marchland_proto::storage::{ChannelMessage, RecordPage, ServiceSplit, SplitPhase, VaultCharacter};
use marchland_region_core::service::{SPLIT_KEY, Share};
use marchland_router_core::Key;
use marchland_types::{CutNumber, GroupId};
use prost::Message;
use tonic::Status;

use crate::game::served::WithServices;
use crate::host::Hosted;

/// At most about 150 bytes each, so a page stays far below the limit of a message.
const ENTRIES_PER_PAGE: usize = 8192;

/// A keyed group is read like a backup, one chunk at a time.
pub(super) fn count(
    hosted: &dyn Hosted,
    game: Arc<dyn WithServices>,
    group: GroupId,
    cut: CutNumber,
) -> Option<Counts> {
    let mut split = None;
    let mut of_piece = move |piece| match piece {
        Piece::Chunk(chunk) => {
            count_chunk(&*game, group, &mut split, chunk).map_err(|error| Status::internal(error.to_string()))
        }
        Piece::StateHash(_) | Piece::WorldSection(_) | Piece::Changes(_) => Ok(GoodsCount::default()),
    };
    let counts = match hosted.region() {
        Some(region) => stream::once(region.goods_at(cut)).map_err(|fault| Status::unavailable(fault.reason)).boxed(),
        None => hosted.read_cut(cut, None)?.and_then(move |piece| future::ready(of_piece(piece))).boxed(),
    };
    Some(counts.map_ok(|count| stream::iter(pages(count)).map(Ok)).try_flatten().boxed())
}

fn pages(mut count: GoodsCount) -> Vec<GoodsCount> {
    let rest = count.entries.split_off(count.entries.len().min(ENTRIES_PER_PAGE));
    let rest = rest.chunks(ENTRIES_PER_PAGE).map(|page| GoodsCount { entries: page.to_vec(), ..GoodsCount::default() });
    rest.chain([count]).collect()
}

fn count_chunk(
    game: &dyn WithServices,
    group: GroupId,
    split: &mut Option<ServiceSplit>,
    chunk: Bytes,
) -> anyhow::Result<GoodsCount> {
    let services = game.services().context("the game has no services")?;
    let mut counter = services.goods_counter().context("the game cannot count goods")?;
    let RecordPage { keys, values, .. } = RecordPage::decode(chunk)?;
    for (key, value) in keys.into_iter().zip(values) {
        match Key::decode(&key)? {
            Key::Service(key) if key == SPLIT_KEY => *split = Some(ServiceSplit::decode(value)?),
            // A copy counts only after the handover.
            Key::Service(_) if split.as_ref().is_some_and(|split| split.groups < group.serial()) => {}
            Key::Service(key) => {
                let is_left_over = |split: &&ServiceSplit| {
                    split.phase() == SplitPhase::Deleting
                        && !Share::of_parent(split).concerns(services.placement_of(&key))
                };
                let handover = split.as_ref().filter(is_left_over);
                counter.in_outbox(handover.map(|it| (GroupId::service(group.world(), it.child), it.handover_seq)));
                counter.record(&key, &value);
                counter.in_outbox(None);
            }
            Key::Kept(_) => counter.stored(&VaultCharacter::decode(value)?.record),
            Key::Posted(to, _) => counter.posted(to, &ChannelMessage::decode(value)?),
            Key::SetAside(from, _) => counter.carried(from, &ChannelMessage::decode(value)?),
            _ => {}
        }
    }
    Ok(counter.finish())
}
