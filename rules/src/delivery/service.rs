//! Service groups as carriers, and the built-in key that keeps a world's undelivered messages on disk.

use std::time::Duration;

use super::Carrier;
use super::kept::{self, Index, Kept, KeptMessage, KeptState, List, Page, Retry, Slots};
use crate::limits::{KEPT_REFUSED_MAX, KEPT_REFUSED_MAX_BYTES};
use crate::mail::{Content, Draft, Mail, Parcel, ReplyTo};
use crate::{App, CharacterEvent, CharacterId, Fate, Forward, Message, Result, Rules, Schedule, ServiceCtx, Time};

/// The commands take any key, and pass themselves on to the store's.
#[derive(Message, Default)]
#[message(name = "MarchlandKeptDesk")]
pub(crate) struct Desk;

/// Finds the kept messages from or to a character.
#[derive(Message)]
#[message(name = "MarchlandKeptParty")]
struct Party {
    character: CharacterId,
    slot: u64,
}

/// The first region has got other rules, which the failed messages may suit.
#[derive(Message, Clone, Copy)]
#[message(name = "MarchlandKeptPatched")]
pub(super) struct Patched {
    /// Their [identity](Rules::identity).
    pub(super) rules: u64,
    /// When the store has heard of it.
    pub(super) at: Option<Time>,
    /// The first slot that it has not looked at.
    pub(super) from: u64,
}

/// Each takes a read.
const PURGED_AT_ONCE: usize = 16;
const RETRIED_AT_ONCE: usize = 16;
/// The other groups have usually followed by then.
const PATCH_TAKES: Duration = Duration::from_mins(10);

pub(crate) fn register(app: &mut App) {
    app.services.built_in(purge).built_in(retry_failed).row::<Party>();
    app.services.built_in(add).built_in(list).built_in(retry).row::<Kept>();
    app.built_in_command(kept::LIST, true, pass_on::<List, Page>);
    app.built_in_command(kept::RETRY, false, pass_on::<Retry, KeptMessage>);
}

pub(crate) fn pass_on<M: Message, R: Message>(_: &mut ServiceCtx<'_>, _: &mut Desk, command: M) -> Result<Forward<R>> {
    Ok(Forward::to(Draft::to_key::<Index, M>("", &command)))
}

fn add(cx: &mut ServiceCtx<'_>, index: &mut Index, mut kept: Kept) -> Result {
    // Its receiver did not have the patch yet.
    if let Some(Patched { rules, at: Some(at), .. }) = index.patch
        && kept.awaits_other_rules_than(rules)
        && cx.now() < at + PATCH_TAKES
    {
        kept.state = KeptState::Retrying;
    }
    index.add(cx, 0, kept)
}

fn retry_failed(cx: &mut ServiceCtx<'_>, index: &mut Index, mut patch: Patched) -> Result {
    if patch.at.is_none() {
        patch.at = Some(cx.now());
        index.patch = Some(patch);
    } else if index.patch.is_some_and(|newest| newest.rules != patch.rules) {
        return Ok(());
    }
    let mut page = cx.rows::<Kept>(patch.from, RETRIED_AT_ONCE)?;
    page.retain(|kept| kept.state == KeptState::Failed);
    if let Some(last) = page.get(RETRIED_AT_ONCE - 1) {
        cx.post_always(&Mail::new::<Index, _>("", &Patched { from: last.slot() + 1, ..patch }));
    }
    for kept in page.into_iter().filter(|kept| kept.awaits_other_rules_than(patch.rules)) {
        index.remove(cx, &kept)?;
        kept.retry(cx);
    }
    Ok(())
}

/// Drops the events from or to an erased character. Other messages may carry goods, so they only lose its name.
fn purge(cx: &mut ServiceCtx<'_>, index: &mut Index, event: CharacterEvent) -> Result {
    let mut parties = cx.rows::<Party>(event.id, PURGED_AT_ONCE)?;
    parties.retain(|party| party.character == event.id && matches!(event.fate, Fate::Erased { .. }));
    for &Party { character, slot } in &parties {
        cx.remove_row::<Party>((character, slot))?;
        let Some(mut kept) = cx.row::<Kept>(slot)? else { continue };
        if kept.parcel.is_event() {
            index.remove(cx, &kept)?;
        } else if let Parcel::Mail(Mail { caller: Some(caller), .. }) = &mut kept.parcel
            && caller.id == character
        {
            // The index has counted its size.
            caller.name = "?".repeat(caller.name.len());
            cx.put_row(slot, &kept)?;
        }
    }
    if parties.len() == PURGED_AT_ONCE {
        cx.post_always(&Mail::new::<Index, _>("", &event));
    }
    Ok(())
}

fn list(cx: &mut ServiceCtx<'_>, index: &mut Index, list: List) -> Result<Page> {
    index.list(cx, cx.rules, list)
}

fn retry(cx: &mut ServiceCtx<'_>, index: &mut Index, Retry { id }: Retry) -> Result<KeptMessage> {
    Ok(index.take(cx, &id)?.retry(cx))
}

impl Slots for ServiceCtx<'_> {
    const REFUSED_MAX: (u64, u64) = (KEPT_REFUSED_MAX, KEPT_REFUSED_MAX_BYTES);

    fn read(&self, from: u64, limit: usize) -> Result<Vec<Kept>> {
        self.rows(from, limit)
    }

    fn insert(&mut self, kept: &Kept) -> Result {
        if kept.state == KeptState::Retrying {
            self.start_timer(retry, kept.id(), Schedule::at(kept.due), Retry { id: kept.id() })?;
        }
        for character in kept.parcel.characters() {
            self.put_row((character, kept.slot()), &Party { character, slot: kept.slot() })?;
            self.track(character)?;
        }
        self.put_row(kept.slot(), kept)
    }

    fn remove(&mut self, kept: &Kept) -> Result {
        if kept.state == KeptState::Retrying {
            self.stop_timer::<Retry>(kept.id())?;
        }
        kept.parcel.characters().into_iter().try_for_each(|id| self.remove_row::<Party>((id, kept.slot())))?;
        self.remove_row::<Kept>(kept.slot())
    }
}

impl Kept {
    pub(super) fn mail(&self) -> Mail {
        Mail::new::<Index, _>("", self)
    }
}

impl Carrier for ServiceCtx<'_> {
    fn world_behaviour(&self) -> u32 {
        self.behaviour()
    }

    fn rules_and_time(&self) -> (&Rules, Time) {
        (self.rules, self.now())
    }

    fn pass(&mut self, parcel: impl Into<Parcel>) {
        match parcel.into() {
            Parcel::Mail(mail) => self.post_always(&mail),
            Parcel::Envelope(envelope) => match envelope.via_home() {
                Some(mail) => self.post_always(&mail),
                None => {
                    let region = envelope.search.as_ref().map_or(1, |search| search.start());
                    self.post_to_region(region, Content::Envelope, envelope.encode());
                }
            },
        }
    }

    fn pass_reply(&mut self, caller: &ReplyTo, mail: Mail) {
        self.post_reply(caller, &mail);
    }

    fn keep(&mut self, kept: Kept) {
        self.post_always(&kept.mail());
    }
}
