//! Lets game masters list and cancel the commands that wait for an offline character.

use marchland_region_core::Code;
use marchland_region_core::service::CANCELLED;

use crate::limits::MESSAGE_MAX_BYTES;
use crate::mail::home::{Home, WINDOW};
use crate::mail::{Content, Draft, Letter, Mail, outside};
use crate::{App, Forward, Message, OrRefuse, Result, ServiceCtx, Staff};

const ARGUMENTS_SHOWN_MAX_BYTES: usize = 1024;

/// Has one stateless key for each name as it was typed.
#[derive(Message, Default)]
#[message(name = "MarchlandQueueDesk")]
struct Desk;

#[derive(Message)]
struct QueuedList {
    /// `next` of the previous page.
    from: Option<u64>,
}

#[derive(Message)]
struct QueuedPage {
    commands: Vec<QueuedCommand>,
    next: Option<u64>,
}

#[derive(Message)]
struct QueuedCommand {
    id: u64,
    name: String,
    arguments: String,
    /// The caller and its idempotency key.
    by: String,
}

#[derive(Message)]
struct QueuedCancel {
    id: u64,
}

pub(crate) fn register(app: &mut App) {
    app.services.built_in(list).built_in(cancel);
    app.added_command(Staff::Viewer, "goods.queued", pass_on::<QueuedList, QueuedPage>);
    app.added_command(Staff::GameMaster, "goods.cancel", pass_on::<QueuedCancel, ()>);
}

fn pass_on<M: Message, R: Message>(cx: &mut ServiceCtx<'_>, _: &mut Desk, command: M) -> Result<Forward<R>> {
    Ok(Forward::to(Draft::Sealed(Mail::new::<Home, M>(cx.named_character()?, &command))))
}

fn list(cx: &mut ServiceCtx<'_>, home: &mut Home, QueuedList { from }: QueuedList) -> Result<QueuedPage> {
    let letters = home.unread(cx, from.unwrap_or(0))?;
    let next = letters.get(WINDOW as usize - 1).map(|(id, _)| id + 1);
    let mut page = QueuedPage { commands: Vec::new(), next };
    for (id, Letter { content, body, .. }) in letters {
        let Content::Command { name, caller } = content else { continue };
        if page.encode().len() > MESSAGE_MAX_BYTES / 2 {
            return Ok(QueuedPage { next: Some(id), ..page });
        }
        // Restored components are a player's data, which viewers must not read.
        let shown = if name == marchland_region_core::RESTORE_COMMAND { 0 } else { ARGUMENTS_SHOWN_MAX_BYTES };
        let arguments = String::from_utf8_lossy(&body[..body.len().min(shown)]).into_owned();
        page.commands.push(QueuedCommand { id, name, arguments, by: outside::describe(&caller) });
    }
    Ok(page)
}

fn cancel(cx: &mut ServiceCtx<'_>, home: &mut Home, QueuedCancel { id }: QueuedCancel) -> Result {
    withdraw(cx, home, id, CANCELLED)?
        .or_refuse(format!("no command {id} is waiting: it may have run, or been cancelled"))
}

/// Refuses a command to its caller. Returns whether it was still waiting.
pub(crate) fn withdraw(cx: &mut ServiceCtx<'_>, home: &mut Home, id: u64, why: &'static str) -> Result<bool> {
    let found = home.unread(cx, id)?.into_iter().find(|(number, _)| *number == id);
    found.map_or(Ok(false), |(_, letter)| withdraw_letter(cx, home, id, &letter, why))
}

/// The same for an unread letter that was just read.
pub(crate) fn withdraw_letter(
    cx: &mut ServiceCtx<'_>,
    home: &mut Home,
    id: u64,
    letter: &Letter,
    why: &'static str,
) -> Result<bool> {
    let Content::Command { caller, .. } = &letter.content else { return Ok(false) };
    home.quotas.entry(letter.quota).and_modify(|count| *count = count.saturating_sub(1));
    cx.post_always(&outside::finished(caller, Code::Refused, why.into(), Vec::new()));
    cx.remove_row::<Letter>(id).map(|()| true)
}

impl Home {
    /// A page of the letters that wait for an offline character. They may be changed, because no region will take an
    /// earlier copy.
    pub(crate) fn unread(&self, cx: &ServiceCtx<'_>, from: u64) -> Result<Vec<(u64, Letter)>> {
        let handled = self.confirmed.max(self.applied.unwrap_or(self.expired));
        if self.region.is_some() { Ok(Vec::new()) } else { cx.numbered_rows(from.max(handled + 1), WINDOW as usize) }
    }
}
