//! Adds up a holder's lines by the receiver of its goods, so that a game master can follow them.

use super::depot::Depot;
use super::ledger::{self, Desk, Inquiry, pass_on};
use super::waiting::CLAIMED;
use super::{custody, statement};
use crate::limits::{MESSAGE_MAX_BYTES, ROWS_READ_MAX};
use crate::shipment::{Line, Party, Shipment, Stage};
use crate::{App, CharacterId, Forward, Message, Result, Rules, ServiceCtx, Staff, Time};

/// The lines behind one reply. They are read in steps, between which the ledger takes new ones.
const LINES_MAX: usize = 4096;

#[derive(Message)]
struct LedgerTrail {
    /// `next` of the previous page.
    before: Option<String>,
    /// A holder as lines name it, instead of the character that the key names.
    holder: Option<String>,
}

#[derive(Message, Default)]
struct TrailPage {
    /// The most recent first. A later page can have the same receiver again.
    receivers: Vec<Receiver>,
    next: Option<String>,
    is_trimmed: bool,
}

#[derive(Message)]
struct Receiver {
    holder: String,
    name: String,
    /// For `goods.owned`, if it is a key.
    place: Option<String>,
    asset: String,
    count: u64,
    cause: String,
    /// Of the last line.
    time: Time,
}

#[derive(Message, Default)]
#[message(name = "MarchlandLedgerFollow")]
struct Follow {
    subject: String,
    page: TrailPage,
    /// For each receiver, the arrivals whose pending lines may still follow.
    arrived: Vec<u64>,
    lines: u32,
}

pub(super) fn register(app: &mut App) {
    ledger::serve::<Follow>(app);
    app.added_command(Staff::Viewer, "ledger.trail", |cx: &mut ServiceCtx<'_>, _: &mut Desk, request: LedgerTrail| {
        let page = TrailPage { next: request.before, ..TrailPage::default() };
        pass_on::<TrailPage>(&Follow { subject: statement::subject(cx, request.holder)?, page, ..Follow::default() })
    });
}

impl ServiceCtx<'_> {
    /// Goods for an offline character have no line of arrival yet, so their sender's trail would end in the air.
    pub(crate) fn note_pending(&mut self, id: CharacterId, mut shipment: Shipment) {
        if matches!(shipment.from, Party::Character { id: from } if from != id) {
            let order = shipment.order;
            let lines = shipment.lines(Stage::Sent, &Party::Character { id }, &shipment.cause.clone(), self.now());
            self.moves.lines.extend(lines.into_iter().map(|line| Line { order, is_pending: true, ..line }));
        }
    }
}

/// Where a line has left its goods, unless they only pass through, or another line counts them.
fn receiver(rules: &Rules, line: &Line) -> Option<Party> {
    let is_from_character = matches!(line.from, Party::Character { .. });
    let to = match &line.to {
        _ if line.cause == CLAIMED || line.stage == Stage::Sent && is_from_character && !line.is_pending => {
            return None;
        }
        Party::Key { service: Depot::CODE, key, .. } => Party::Character { id: CharacterId(key.parse().ok()?) },
        Party::Key { service, .. } if rules.app.goods.custodians.get(service).is_some_and(|it| !it.hooks.is_shared) => {
            return None;
        }
        Party::Key { service, key, .. } => Party::Key { service: *service, key: key.clone(), slot: String::new() },
        Party::Nowhere | Party::Character { .. } | Party::Entity { .. } | Party::Named => line.to.clone(),
    };
    (to != line.from).then_some(to)
}

impl Follow {
    fn add(&mut self, cx: &ServiceCtx<'_>, line: &Line, to: &Party) -> Result {
        let holder = to.holder(cx.rules);
        let asset = cx.assets()?.id_of(&line.lot.account());
        let receivers = &mut self.page.receivers;
        let known = receivers.iter().position(|it| it.holder == holder && it.asset == asset && it.cause == line.cause);
        if known.is_none() {
            self.arrived.push(0);
            receivers.push(Receiver {
                holder,
                name: if line.is_burn() { "burned".into() } else { to.name(cx)? },
                place: custody::place_of(cx.rules, to),
                asset,
                count: 0,
                cause: line.cause.clone(),
                time: line.time(),
            });
        }
        let at = known.unwrap_or(receivers.len() - 1);
        let mut count = line.lot.count;
        if line.is_pending {
            count = count.saturating_sub(self.arrived[at]);
            self.arrived[at] = self.arrived[at].saturating_sub(line.lot.count);
        } else {
            self.arrived[at] = self.arrived[at].saturating_add(count);
        }
        receivers[at].count = receivers[at].count.saturating_add(count);
        Ok(())
    }
}

impl Inquiry for Follow {
    type Reply = TrailPage;

    fn subject(&self) -> &str {
        &self.subject
    }

    fn note_trimmed(&mut self) {
        self.page.is_trimmed = true;
    }

    fn answer(self, cx: &mut ServiceCtx<'_>) -> Result<Forward<TrailPage>> {
        follow(cx, self)
    }
}

fn follow(cx: &mut ServiceCtx<'_>, mut search: Follow) -> Result<Forward<TrailPage>> {
    let mut lines = cx.lines_of(&search.subject, search.page.next.as_deref(), ROWS_READ_MAX)?;
    search.page.next = (lines.len() == ROWS_READ_MAX).then(|| lines.pop()).flatten().map(|(cursor, _)| cursor);
    search.lines += lines.len() as u32;
    for (cursor, line) in lines {
        if line.from.holder(cx.rules) != search.subject {
            continue;
        }
        let Some(to) = receiver(cx.rules, &line) else { continue };
        // No receiver is longer than the margin.
        if search.encode().len() > MESSAGE_MAX_BYTES - 1536 {
            return Ok(Forward::reply(TrailPage { next: Some(cursor), ..search.page }));
        }
        search.add(cx, &line, &to)?;
    }
    if search.page.next.is_none() || search.lines as usize >= LINES_MAX {
        return Ok(Forward::reply(search.page));
    }
    cx.reset_hops();
    pass_on(&search)
}
