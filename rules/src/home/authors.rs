//! Keeps the names in a home current, drops the waiting events of an erased author, and exports what waits.

use crate::limits::{MESSAGE_MAX_BYTES, ROWS_READ_MAX};
use crate::mail::home::{Home, WINDOW};
use crate::mail::{Content, Letter, Mail, Parcel};
use crate::schema::json::rename;
use crate::service::Catalogue;
use crate::{CharacterEvent, CharacterId, Error, Fate, Message, Result, ServiceCtx};

#[derive(Message)]
#[message(name = "MarchlandRevise")]
struct Revise {
    event: CharacterEvent,
    from: u64,
}

#[derive(Message)]
struct Waiting {
    letters: Vec<Described>,
}

#[derive(Message)]
struct Described {
    kind: String,
    json: String,
}

/// It must fit a reply between nodes.
const EXPORTED_MAX_BYTES: usize = 1024 * 1024;

pub(super) fn register(catalogue: &mut Catalogue) {
    catalogue.built_in(hear).built_in(revise).exporter("mailbox", export);
}

fn hear(cx: &mut ServiceCtx<'_>, home: &mut Home, event: CharacterEvent) -> Result {
    if event.id != cx.key_character()? {
        return revise(cx, home, Revise { event, from: 0 });
    }
    if let Fate::Renamed { from, to } = event.fate {
        // The first is in the snapshots, unless a session's reports are still on their way.
        home.names.truncate(4);
        home.names.extend([from, to].into_iter().filter(|name| !name.is_empty()));
    }
    Ok(())
}

fn revise(cx: &mut ServiceCtx<'_>, home: &mut Home, Revise { event, from }: Revise) -> Result {
    let letters = cx.numbered_rows::<Letter>(from, WINDOW as usize)?;
    if let Some((last, _)) = letters.get(WINDOW as usize - 1) {
        cx.post_always(&Mail::new::<Home, _>(cx.key(), &Revise { event: event.clone(), from: last + 1 }));
    }
    for (number, letter) in letters.into_iter().filter(|(_, letter)| letter.author == Some(event.id)) {
        match &event.fate {
            Fate::Erased { .. } => {
                home.quotas.entry(letter.quota).and_modify(|count| *count = count.saturating_sub(1));
                cx.remove_row::<Letter>(number)?;
            }
            Fate::Renamed { from, to } => {
                if from.is_empty() {
                    continue;
                }
                let Some(ty) = cx.rules.app.events.get(&letter.code) else { continue };
                let Ok(mut json) = ty.types().to_json(ty.name, &letter.body) else { continue };
                rename(&mut json, std::slice::from_ref(from), to);
                match ty.types().encode_json(ty.name, &json) {
                    Ok(body) if body.len() <= MESSAGE_MAX_BYTES => {
                        cx.put_row(number, &Letter { body: body.into(), ..letter })?
                    }
                    _ => {}
                }
            }
            Fate::Deleted | Fate::Undeleted => {}
        }
    }
    Ok(())
}

/// Only events and orders. Other messages are internal to the rules, which may hide their fields from the player.
fn export(cx: &ServiceCtx<'_>, _: &Home, id: CharacterId) -> Result<Option<Waiting>> {
    let (mut letters, mut from, mut size) = (Vec::new(), (cx.key_character()? == id).then_some(0), 0);
    while let Some(first) = from {
        let page = cx.numbered_rows::<Letter>(first, ROWS_READ_MAX)?;
        from = page.get(ROWS_READ_MAX - 1).map(|(last, _)| last + 1);
        for (_, letter) in
            page.into_iter().filter(|(_, it)| matches!(it.content, Content::Event | Content::Command { .. }))
        {
            let (kind, json) = Parcel::from(letter.resent(id)).describe(cx.rules);
            size += json.len();
            Error::check_limit(size, EXPORTED_MAX_BYTES, || "the bytes of the character's unread mail".into())?;
            letters.push(Described { kind, json });
        }
    }
    Ok((!letters.is_empty()).then_some(Waiting { letters }))
}
