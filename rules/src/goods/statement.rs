//! The commands that read the lines of a holder or an item.

use super::ledger::{self, Desk, Holder, Inquiry, pass_on};
use super::orders::parse_item;
use super::{Lot, custody};
use crate::limits::MESSAGE_MAX_BYTES;
use crate::shipment::{Line, Party, Stage};
use crate::{App, CharacterId, Forward, ItemId, Message, OrRefuse, Result, ServiceCtx, Staff, Time};

const PAGE_MAX: usize = 50;

#[derive(Message)]
struct LedgerStatement {
    /// `next` of the previous page.
    before: Option<String>,
    /// A holder as lines name it, instead of the character that the key names.
    holder: Option<String>,
}

#[derive(Message)]
struct LedgerItem {
    /// `next` of the previous page.
    before: Option<String>,
}

#[derive(Message)]
#[message(name = "MarchlandLedgerRead")]
struct Read {
    subject: String,
    item: Option<ItemId>,
    before: Option<String>,
    is_trimmed: bool,
}

impl Inquiry for Read {
    type Reply = LedgerPage;

    fn subject(&self) -> &str {
        &self.subject
    }

    fn note_trimmed(&mut self) {
        self.is_trimmed = true;
    }

    fn answer(self, cx: &mut ServiceCtx<'_>) -> Result<Forward<LedgerPage>> {
        read(cx, self).map(Forward::reply)
    }
}

#[derive(Message)]
struct LedgerPage {
    /// Of the statement, or of the item.
    holder: String,
    /// Newest first.
    lines: Vec<LedgerLine>,
    next: Option<String>,
    /// Whether the ledger has deleted any old lines.
    is_trimmed: bool,
    /// For `goods.seize`, if the item is in a slot.
    place: Option<String>,
}

#[derive(Message)]
struct LedgerLine {
    time: Time,
    asset: String,
    count: u64,
    /// What the holder of the statement has gained.
    change: i64,
    /// Text, because JavaScript cannot represent every id.
    item: Option<String>,
    from: String,
    to: String,
    stage: Stage,
    cause: String,
    note: String,
    /// The holders as people call them.
    from_name: String,
    to_name: String,
    /// An item's, as JSON.
    data: Option<String>,
}

pub(super) fn register(app: &mut App) {
    ledger::serve::<Read>(app);
    app.built_in_command("ledger.statement", true, statement);
    app.built_in_command("ledger.item", true, |cx: &mut ServiceCtx<'_>, _: &mut Desk, LedgerItem { before }| {
        let item = parse_item(cx.key())?;
        pass_on::<LedgerPage>(&Read { subject: format!("item {item}"), item: Some(item), before, is_trimmed: false })
    });
    app.open_to(Staff::Viewer, "ledger.statement").open_to(Staff::Viewer, "ledger.item");
}

/// The holder that a command names, or else the character in its key.
pub(super) fn subject(cx: &ServiceCtx<'_>, holder: Option<String>) -> Result<String> {
    let Some(holder) = holder else { return Ok(Party::Character { id: cx.named_character()? }.holder(cx.rules)) };
    if let Some(id) = holder.strip_prefix("character id:").and_then(|id| id.parse().ok()) {
        cx.standing(CharacterId(id))?.or_refuse(format!("there is no character \"id:{id}\""))?;
    }
    Ok(holder)
}

fn statement(cx: &mut ServiceCtx<'_>, _: &mut Desk, request: LedgerStatement) -> Result<Forward<LedgerPage>> {
    pass_on(&Read { subject: subject(cx, request.holder)?, item: None, before: request.before, is_trimmed: false })
}

fn describe(cx: &ServiceCtx<'_>, line: &Line, subject: &str) -> Result<LedgerLine> {
    let [lost, gained] = line.ends().map(|end| i64::from(end.is_some_and(|it| it.holder(cx.rules) == subject)));
    let to = if line.is_revocation() { &Party::Nowhere } else { &line.to };
    let [from_name, to_name] = [&line.from, to].map(|party| party.name(cx));
    let note = with_names(cx, &line.note);
    let lot = Lot { asset: cx.assets()?.id_of(&line.lot.account()), ..line.lot.clone() };
    Ok(LedgerLine {
        time: line.time(),
        count: lot.count,
        change: (gained - lost) * i64::try_from(lot.count).unwrap_or(i64::MAX),
        item: lot.item.map(|item| item.to_string()),
        from: line.from.holder(cx.rules),
        to: to.holder(cx.rules),
        stage: line.stage,
        cause: line.cause.clone(),
        note: note?,
        from_name: from_name?,
        to_name: to_name?,
        data: if line.has_data { cx.assets()?.data_text(&lot) } else { None },
        asset: lot.asset,
    })
}

/// A note is stored with `<id:7>` for a name, because it outlasts an erasure.
fn with_names(cx: &ServiceCtx<'_>, note: &str) -> Result<String> {
    let mut parts = note.split("<id:");
    let first = parts.next().unwrap_or_default().to_owned();
    let named = Vec::from_iter(parts.map(|part| {
        match part.split_once('>').and_then(|(id, rest)| Some((CharacterId(id.parse().ok()?), rest))) {
            Some((id, rest)) => cx.display_name(id).map(|name| name + rest),
            None => Ok(format!("<id:{part}")),
        }
    }));
    [Ok(first)].into_iter().chain(named).collect()
}

fn read(cx: &ServiceCtx<'_>, Read { subject, item, before, is_trimmed }: Read) -> Result<LedgerPage> {
    let lines = cx.lines_of(&subject, before.as_deref(), PAGE_MAX + 1)?;
    // All reads come before the first error, so that one more run is enough.
    let described = Vec::from_iter(lines.into_iter().map(|(cursor, line)| (cursor, describe(cx, &line, &subject))));
    let (holder, place) = item.map_or(Ok((subject, None)), |item| holder_of(cx, item, !described.is_empty()))?;
    let mut page = LedgerPage { holder, lines: Vec::new(), next: None, is_trimmed, place };
    let mut size = page.encode().len() + 64;
    for (cursor, line) in described {
        let line = line?;
        size += line.encode().len() + 4;
        if page.lines.len() == PAGE_MAX || size > MESSAGE_MAX_BYTES {
            return Ok(LedgerPage { next: Some(cursor), ..page });
        }
        page.lines.push(line);
    }
    Ok(page)
}

fn holder_of(cx: &ServiceCtx<'_>, item: ItemId, has_lines: bool) -> Result<(String, Option<String>)> {
    let holder = cx.holder_of(item)?;
    (holder.is_some() || has_lines).or_refuse(format!("the ledger has no line for item {item}"))?;
    Ok(match holder {
        // The lines of a trade can outlast that of the burn.
        None | Some(Holder { party: Party::Nowhere, .. }) => ("burned".into(), None),
        Some(Holder { party, is_on_its_way: true, .. }) => (format!("on its way to {}", party.holder(cx.rules)), None),
        Some(Holder { party, .. }) => (party.holder(cx.rules), custody::place_of(cx.rules, &party)),
    })
}
