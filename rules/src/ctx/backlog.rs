//! Events that do not fit into a session yet. With them, the outcome of a handler never depends on how fast a client
//! reads.

use bytes::Bytes;
use marchland_region_core::service::EVENTS_DROPPED;

use super::Ctx;
use crate::data::Stored;
use crate::limits::BACKLOG_MAX_BYTES;
use crate::{CharacterId, Entity, Message};

#[derive(Message, Clone)]
pub(super) struct Event {
    code: u32,
    body: Bytes,
}

impl Event {
    /// At least its encoded size in the list.
    fn size(&self) -> usize {
        self.body.len() + 12
    }
}

#[derive(Message, Default)]
#[message(name = "MarchlandBacklog")]
pub(crate) struct Backlog {
    /// Oldest first.
    events: Vec<Event>,
    /// Events after these were dropped, so the client must resync.
    has_dropped: bool,
}

impl Ctx<'_> {
    fn backlog(&self, who: Entity) -> Option<&Backlog> {
        self.raw.get::<Stored<Backlog>>(who).map(|backlog| &backlog.0)
    }

    pub(super) fn tell_or_queue(&mut self, who: Entity, character: CharacterId, code: u32, body: Bytes) {
        match self.backlog(who).map(|backlog| backlog.has_dropped) {
            Some(true) => return,
            Some(false) => {}
            None if self.raw.tell(character, code, body.clone()).is_ok() => return,
            None => drop(self.raw.set(who, Stored(Backlog::default()))),
        }
        self.untold.push((who, Event { code, body }));
    }

    /// Appends what one call from the engine has queued, with one copy of each component.
    pub(super) fn store_untold(&mut self) {
        self.untold.sort_by_key(|(who, _)| *who);
        for events in std::mem::take(&mut self.untold).chunk_by(|a, b| a.0 == b.0) {
            let Some(Stored(backlog)) = self.raw.get_mut::<Stored<Backlog>>(events[0].0) else { continue };
            let mut size = backlog.events.iter().map(Event::size).sum::<usize>();
            for (_, event) in events {
                size += event.size();
                backlog.has_dropped |= size > BACKLOG_MAX_BYTES;
                backlog.events.extend((!backlog.has_dropped).then(|| event.clone()));
            }
        }
    }

    /// Its encoded size, which does not count towards the character's limit.
    pub(super) fn backlog_len(&self, who: Entity) -> usize {
        self.backlog(who).map_or(0, |backlog| backlog.encode().len())
    }

    pub(crate) fn drain_backlogs(&mut self) {
        for who in self.raw.with::<Stored<Backlog>>().map(|(who, _)| who).collect::<Vec<_>>() {
            let (Some(character), mut told) = (self.character_id(who), 0) else { continue };
            while let Some(event) = self.backlog(who).and_then(|backlog| backlog.events.get(told)).cloned()
                && self.raw.tell(character, event.code, event.body).is_ok()
            {
                told += 1;
            }
            let Some((count, has_dropped)) = self.backlog(who).map(|it| (it.events.len(), it.has_dropped)) else {
                continue;
            };
            if told == count && (!has_dropped || self.raw.tell(character, EVENTS_DROPPED.0, EVENTS_DROPPED.1).is_ok()) {
                self.raw.remove::<Stored<Backlog>>(who);
            } else if told > 0 {
                self.raw.change(who, |backlog: &mut Stored<Backlog>| drop(backlog.0.events.drain(..told)));
            }
        }
    }

    /// The events would not fit into a vault.
    pub(crate) fn drop_backlog(&mut self, who: Entity) {
        self.raw.change(who, |it: &mut Stored<Backlog>| it.0 = Backlog { events: Vec::new(), has_dropped: true });
    }
}
