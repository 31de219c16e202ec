//! Splits a replica's lists into pages, so that no message grows with the number of characters or items.

use std::sync::Arc;

use futures::stream::{self, BoxStream, StreamExt};
use marchland_proto::cluster::{InspectReply, InspectRequest};
use tonic::Status;

use crate::AdminBackend;

/// At most 10 bytes each on the wire, so a page stays far below the limit of a message.
const IDS_PER_PAGE: usize = 65_536;
/// The part of a report on layers in one page.
const PLOT_BYTES_PER_PAGE: usize = 512 * 1024;

/// A node's reply. It begins before the records are read, so that the caller can tell a large vault from a dead node.
pub fn inspect_pages(
    backend: Arc<dyn AdminBackend>,
    request: InspectRequest,
) -> BoxStream<'static, Result<InspectReply, Status>> {
    let reply = stream::once(async move { backend.inspect_as(request).await });
    reply.flat_map(|reply| stream::iter(split(reply))).map(Ok).boxed()
}

/// The first page has everything except the long lists and the report on layers.
fn split(mut reply: InspectReply) -> impl Iterator<Item = InspectReply> {
    let mut items = std::mem::take(&mut reply.items).into_iter();
    let mut characters = std::mem::take(&mut reply.characters).into_iter();
    let mut plots = std::mem::take(&mut reply.plots);
    let lists = std::iter::from_fn(move || {
        (items.len() + characters.len() + plots.len() > 0).then(|| InspectReply {
            items: items.by_ref().take(IDS_PER_PAGE).collect(),
            characters: characters.by_ref().take(IDS_PER_PAGE).collect(),
            plots: plots.split_to(plots.len().min(PLOT_BYTES_PER_PAGE)),
            ..InspectReply::default()
        })
    });
    std::iter::once(reply).chain(lists)
}

/// Adds a later page to the first one.
pub(crate) fn join(reply: &mut InspectReply, page: InspectReply) {
    reply.items.extend(page.items);
    reply.characters.extend(page.characters);
    let mut plots = Vec::from(std::mem::take(&mut reply.plots));
    plots.extend_from_slice(&page.plots);
    reply.plots = plots.into();
}
