//! The last lines of a key: a channel's history, or a character's own local lines and whispers, which reports need.

use std::cmp::Reverse;

use marchland::prelude::*;
use marchland::{CharacterEvent, Fate};

use crate::chat::{ChatLine, EVIDENCE_KEPT, HISTORY_MAX, LineRemoved, WORLD};
use crate::contacts::Contacts;

/// A row instead of a part of the state, so that a line does not rewrite a guild's roster.
#[derive(Message)]
#[message(name = "SocialLineCount")]
struct LineCount {
    last: u64,
}

#[derive(Message)]
#[message(name = "SocialExpireLines")]
pub(crate) struct Expire;

/// The request of `chat.remove`.
#[derive(Message)]
#[message(name = "SocialRemoveLine")]
pub(crate) struct Remove {
    number: u64,
}

/// The request of `chat.numbers`.
#[derive(Message)]
#[message(name = "SocialListLineNumbers")]
pub(crate) struct ListNumbers;

/// The lines that a channel's history still has. A report keeps its own copies, and cannot tell.
#[derive(Message)]
#[message(name = "SocialLineNumbers")]
pub(crate) struct Numbers {
    numbers: Vec<u64>,
}

#[derive(Message)]
pub(crate) struct Exported {
    lines: Vec<ChatLine>,
}

pub(crate) fn keep(app: &mut App) {
    app.rows::<ChatLine>().rows::<LineCount>();
}

/// Oldest first.
pub(crate) fn all(cx: &ServiceCtx<'_>) -> Result<Vec<ChatLine>> {
    Ok(cx.rows((), HISTORY_MAX as usize)?.into_iter().rev().collect())
}

/// Returns the line with its number.
pub(crate) fn append(cx: &mut ServiceCtx<'_>, mut line: ChatLine) -> Result<ChatLine> {
    // The news of a rename or an erasure can overtake a line.
    if let Some(speaker) = cx.standing(line.from)? {
        line.name = speaker.name.or_refuse("your character was deleted")?;
    }
    line.number = cx.row::<LineCount>(())?.map_or(0, |count| count.last) + 1;
    cx.put_row((), &LineCount { last: line.number })?;
    cx.put_row(Reverse(line.number), &line)?;
    if line.number > HISTORY_MAX {
        cx.remove_row::<ChatLine>(Reverse(line.number - HISTORY_MAX))?;
    }
    Ok(line)
}

/// Stores a line in its speaker's key. A whisper names its receiver by id, which outlasts renames and erasure.
pub(crate) fn keep_evidence(cx: &mut ServiceCtx<'_>, line: &ChatLine, to: Option<CharacterId>) -> Result {
    let line = ChatLine { to: to.map(|id| format!("id:{id}")).unwrap_or_default(), ..line.clone() };
    if append(cx, line)?.number == 1 {
        cx.start_timer(expire, "", Schedule::at(cx.now() + EVIDENCE_KEPT), Expire)?;
    }
    Ok(())
}

pub(crate) fn expire(cx: &mut ServiceCtx<'_>, _: &mut Contacts, _: Expire) -> Result {
    for line in all(cx)? {
        if line.time + EVIDENCE_KEPT > cx.now() {
            return cx.start_timer(expire, "", Schedule::at(line.time + EVIDENCE_KEPT), Expire);
        }
        cx.remove_row::<ChatLine>(Reverse(line.number))?;
    }
    forget(cx)
}

/// Deletes a key's history, so that the next group with its name cannot read it.
pub(crate) fn forget(cx: &mut ServiceCtx<'_>) -> Result {
    for line in all(cx)? {
        cx.untrack(line.from);
        cx.remove_row::<ChatLine>(Reverse(line.number))?;
    }
    cx.remove_row::<LineCount>(())
}

pub(crate) fn hear<S>(cx: &mut ServiceCtx<'_>, _: &mut S, CharacterEvent { id, fate }: CharacterEvent) -> Result {
    all(cx)?.into_iter().filter(|line| line.from == id).try_for_each(|line| match &fate {
        Fate::Renamed { to, .. } => cx.put_row(Reverse(line.number), &ChatLine { name: to.clone(), ..line }),
        Fate::Erased { .. } => cx.remove_row::<ChatLine>(Reverse(line.number)),
        Fate::Deleted | Fate::Undeleted => Ok(()),
    })
}

pub(crate) fn export<S>(cx: &ServiceCtx<'_>, _: &S, id: CharacterId) -> Result<Option<Exported>> {
    let lines = Vec::from_iter(all(cx)?.into_iter().filter(|line| line.from == id));
    Ok((!lines.is_empty()).then_some(Exported { lines }))
}

pub(crate) fn numbers<S>(cx: &mut ServiceCtx<'_>, _: &mut S, _: ListNumbers) -> Result<Numbers> {
    Ok(Numbers { numbers: all(cx)?.iter().map(|line| line.number).collect() })
}

pub(crate) fn remove<S>(cx: &mut ServiceCtx<'_>, _: &mut S, Remove { number }: Remove) -> Result {
    let ChatLine { channel, to, .. } = cx.row(Reverse(number))?.or_refuse("the channel's history has no such line")?;
    cx.remove_row::<ChatLine>(Reverse(number))?;
    push(cx, LineRemoved { channel, to, number })
}

/// Tells the members of this key's channel.
pub(crate) fn push(cx: &mut ServiceCtx<'_>, event: impl Message) -> Result {
    let members = if cx.key() == WORLD { To::everyone() } else { To::subscribers() };
    cx.tell(members, event)
}
