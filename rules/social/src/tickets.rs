//! The tickets of all queues, as rows in the order of their ratings. Matchmaking looks at a window of them at a time.

use marchland::limits::ROWS_READ_MAX;
use marchland::prelude::*;

use crate::matchmaking::Ticket;

/// By queue, rating and age.
#[derive(Message)]
#[message(name = "SocialQueued")]
struct Queued {
    ticket: Ticket,
}

/// By each of its members.
#[derive(Message)]
#[message(name = "SocialTicketOf")]
struct TicketOf {
    ticket: Ticket,
}

/// Where the timer's next window begins.
#[derive(Message)]
#[message(name = "SocialNextWindow")]
struct NextWindow {
    ticket: Ticket,
}

pub(crate) fn register(app: &mut App) {
    app.rows::<Queued>().rows::<TicketOf>().rows::<NextWindow>();
}

fn key(ticket: &Ticket) -> (u32, i64, (Time, CharacterId)) {
    (ticket.queue, ticket.rating.into(), (ticket.since, ticket.members.first().copied().unwrap_or_default()))
}

pub(crate) fn of(cx: &ServiceCtx<'_>, member: CharacterId) -> Result<Option<Ticket>> {
    Ok(cx.row::<TicketOf>(member)?.map(|row| row.ticket))
}

pub(crate) fn add(cx: &mut ServiceCtx<'_>, ticket: &Ticket) -> Result {
    ticket.members.iter().try_for_each(|member| cx.put_row(member, &TicketOf { ticket: ticket.clone() }))?;
    cx.put_row(key(ticket), &Queued { ticket: ticket.clone() })
}

pub(crate) fn remove(cx: &mut ServiceCtx<'_>, ticket: &Ticket) -> Result {
    ticket.members.iter().try_for_each(|member| cx.remove_row::<TicketOf>(member))?;
    cx.remove_row::<Queued>(key(ticket))
}

fn window(cx: &ServiceCtx<'_>, from: impl marchland::RowKey) -> Result<Vec<Ticket>> {
    Ok(cx.rows::<Queued>(from, ROWS_READ_MAX)?.into_iter().map(|row| row.ticket).collect())
}

/// A new ticket, and the first ones of its queue that are not too far below it.
pub(crate) fn near(cx: &ServiceCtx<'_>, new: &Ticket, range: u32) -> Result<Vec<Ticket>> {
    let mut tickets = window(cx, (new.queue, i64::from(new.rating) - i64::from(range)))?;
    tickets.retain(|ticket| ticket.queue == new.queue && ticket != new);
    tickets.push(new.clone());
    Ok(tickets)
}

/// The timer's next window, and whether it is the last of a round. Windows overlap by half, so all neighbours meet.
pub(crate) fn next_window(cx: &mut ServiceCtx<'_>) -> Result<(Vec<Ticket>, bool)> {
    let next = cx.row::<NextWindow>(())?;
    let tickets = next.map_or_else(|| window(cx, ()), |next| window(cx, key(&next.ticket)))?;
    let is_last = tickets.len() < ROWS_READ_MAX;
    match is_last {
        true => cx.remove_row::<NextWindow>(())?,
        false => cx.put_row((), &NextWindow { ticket: tickets[ROWS_READ_MAX / 2].clone() })?,
    }
    Ok((tickets, is_last))
}

pub(crate) fn is_empty(cx: &ServiceCtx<'_>) -> Result<bool> {
    Ok(cx.rows::<Queued>((), 1)?.is_empty())
}
