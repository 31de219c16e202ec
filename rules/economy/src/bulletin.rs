//! Letters to everyone. One key keeps them for good, and each mailbox copies those that it has not had.
//!
//! ```text
//! a sign-in or `mail.list` ─▶ mailbox ─ Fetch: after my last ─▶ bulletin ─ Fetched ─▶ mailbox
//! ```

use marchland::Staff;
use marchland::limits::KEY_MAX_BYTES;
use marchland::prelude::*;

use crate::game_mail::{self, Command, GameLetter};
use crate::mail::MailPage;
use crate::mailbox::{self, Mailbox};
use crate::{next_id, unseen};

/// They fit one message.
const NOTICES_AT_ONCE: usize = 3;

#[derive(Message, Default)]
#[message(name = "EconomyBulletin")]
struct Bulletin {
    last: u64,
}

/// A row by its id, until it is recalled.
#[derive(Message)]
#[message(name = "EconomyNotice")]
struct Notice {
    id: u64,
    letter: GameLetter,
    /// It deletes the copies of this earlier notice instead.
    recalls: Option<u64>,
}

/// A row by its name, for good.
#[derive(Message)]
#[message(name = "EconomyNoticeName")]
struct Publish {
    name: String,
    notice: Notice,
    /// Rules may repeat a recalled letter, but a person must learn that nothing was sent.
    is_command: bool,
}

#[derive(Message)]
#[message(name = "EconomyNoticeRecall")]
struct Recall {
    name: String,
}

/// A row of a mailbox.
#[derive(Message)]
#[message(name = "EconomyNoticeSeen")]
struct Seen {
    last: u64,
}

/// What a mailbox does once it has all notices.
#[derive(Message, Clone, Copy, PartialEq, Eq)]
#[message(name = "EconomyNoticeThen")]
pub(crate) enum Then {
    Nothing,
    /// A player waits for the first page.
    List,
    /// This letter has expired, but may have been recalled before.
    Close {
        id: u64,
    },
}

#[derive(Message)]
#[message(name = "EconomyNoticeFetch")]
struct Fetch {
    character: CharacterId,
    after: u64,
    then: Then,
}

#[derive(Message)]
#[message(name = "EconomyNoticeFetched")]
struct Fetched {
    notices: Vec<Notice>,
    then: Then,
}

/// Has one stateless key for each name of a letter.
#[derive(Message, Default)]
#[message(name = "EconomyNoticeDesk")]
struct NoticeDesk;

pub(crate) fn register(app: &mut App) {
    app.rows::<Notice>().rows::<Publish>().rows::<Seen>();
    app.serve(publish).serve(recall).serve(check).serve(read).serve(copy);
    app.on_entered(|ctx, who| start_fetch(ctx, who, Then::Nothing));
    app.staff_command(
        Staff::GameMaster,
        "mail.post_to_all",
        |cx: &mut ServiceCtx<'_>, _: &mut NoticeDesk, it: Command| {
            Ok(publication(cx.key(), it.letter(cx.assets()?)?, true))
        },
    );
    app.staff_command(Staff::GameMaster, "mail.recall", |cx: &mut ServiceCtx<'_>, _: &mut NoticeDesk, (): ()| {
        Ok(forward(recall, "", Recall { name: cx.key().to_owned() }))
    });
}

pub(crate) fn publication(name: &str, letter: GameLetter, is_command: bool) -> Forward<()> {
    forward(publish, "", Publish { name: name.to_owned(), notice: Notice { id: 0, letter, recalls: None }, is_command })
}

fn publish(cx: &mut ServiceCtx<'_>, bulletin: &mut Bulletin, mut new: Publish) -> Result {
    (1..=KEY_MAX_BYTES)
        .contains(&new.name.len())
        .or_refuse(format!("its name must have 1 to {KEY_MAX_BYTES} bytes"))?;
    if let Some(known) = cx.row::<Publish>(&new.name)? {
        (!new.is_command || cx.row::<Notice>(known.notice.id)?.is_some())
            .or_refuse(format!("{:?} was recalled: send it under another name", new.name))?;
        return (known.notice.letter == new.notice.letter)
            .or_refuse(format!("another letter was sent as {:?}", new.name));
    }
    new.notice.letter.check(cx.assets()?)?;
    new.notice.id = next_id(&mut bulletin.last, cx.now());
    cx.put_row(new.notice.id, &new.notice)?;
    cx.put_row(&new.name, &new)?;
    cx.tell(To::everyone(), new.notice.letter.arrival())
}

fn recall(cx: &mut ServiceCtx<'_>, bulletin: &mut Bulletin, Recall { name }: Recall) -> Result {
    let known = cx.row::<Publish>(&name)?.or_refuse(format!("no letter was sent to everyone as {name:?}"))?;
    let id = next_id(&mut bulletin.last, cx.now());
    cx.remove_row::<Notice>(known.notice.id)?;
    cx.put_row(id, &Notice { id, recalls: Some(known.notice.id), ..known.notice })
}

pub(crate) fn start_fetch(ctx: &mut Ctx<'_>, who: Entity, then: Then) -> Result {
    ctx.send(To::key(check, ctx.character(who)?.id), then.or_drop())
}

fn check(cx: &mut ServiceCtx<'_>, _: &mut Mailbox, then: Then) -> Result<Forward<MailPage>> {
    fetch(cx, then)
}

/// Ids follow the clock, so a new character gets no earlier letter. Players could otherwise farm them.
fn last_seen(cx: &ServiceCtx<'_>) -> Result<u64> {
    let seen = cx.row::<Seen>(());
    let standing = cx.standing(cx.key_character()?)?.filter(|it| it.name.is_some());
    let created = standing.map_or(u64::MAX, |it| (it.created.unix_ms() * 1000).saturating_sub(1));
    Ok(seen?.map_or(created, |seen| seen.last))
}

/// Runs in a mailbox.
pub(crate) fn fetch(cx: &ServiceCtx<'_>, then: Then) -> Result<Forward<MailPage>> {
    Ok(forward(read, "", Fetch { character: cx.key_character()?, after: last_seen(cx)?, then }))
}

fn no_page() -> Forward<MailPage> {
    Forward::reply(MailPage { letters: Vec::new(), next: None })
}

fn read(
    cx: &mut ServiceCtx<'_>,
    bulletin: &mut Bulletin,
    Fetch { character, after, then }: Fetch,
) -> Result<Forward<MailPage>> {
    let notices = if after < bulletin.last { cx.rows(after + 1, NOTICES_AT_ONCE)? } else { Vec::new() };
    Ok(if then != Then::Nothing || !notices.is_empty() {
        forward(copy, character, Fetched { notices, then })
    } else {
        no_page()
    })
}

fn copy(
    cx: &mut ServiceCtx<'_>,
    mailbox: &mut Mailbox,
    Fetched { notices, then }: Fetched,
) -> Result<Forward<MailPage>> {
    let has_more = notices.len() >= NOTICES_AT_ONCE;
    for Notice { id, letter, recalls } in notices {
        // Another fetch may have overtaken this one.
        if id > last_seen(cx)? {
            cx.put_row((), &Seen { last: id })?;
            if let Some(notice) = recalls {
                game_mail::remove_copy(cx, notice)?;
                continue;
            }
            if then != Then::List {
                cx.tell(cx.key_character()?, letter.arrival())?;
            }
            game_mail::store(cx, mailbox, letter, Some(id))?;
        }
    }
    cx.reset_hops();
    match (has_more, then) {
        (true, _) => fetch(cx, then),
        (false, Then::List) => {
            let page = mailbox::page(cx, None)?;
            unseen::note_listed(cx, &page).map(|()| Forward::reply(page))
        }
        (false, Then::Close { id }) => game_mail::close(cx, mailbox, id).map(|()| no_page()),
        (false, Then::Nothing) => Ok(no_page()),
    }
}

pub(crate) fn forget(cx: &mut ServiceCtx<'_>) -> Result {
    cx.remove_row::<Seen>(())
}
