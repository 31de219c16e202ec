//! Visits what a character carries, online or not.
//!
//! The home sends an errand to the character's region, or through the directory if it is offline. An errand can miss,
//! so the home repeats it until it comes back. The character remembers the last one, so each burns only once.

use std::time::Duration;

use marchland_region_core::{GroupId, Record};
use marchland_types::RegionId;

use super::search::{CARRIED, CAUSE, Holding, Search, total};
use crate::data::Stored;
use crate::delivery::to_service::Room;
use crate::goods::holdings::Holdings;
use crate::goods::{Goods, Wallet};
use crate::mail::home::{Home, Numbered};
use crate::mail::{Content, Letter, Mail};
use crate::shipment::{Party, Shipment};
use crate::{App, Bytes, Ctx, Message, Result, Schedule, ServiceCtx};

const REPEAT_EVERY: Duration = Duration::from_secs(1);
/// Later repeats would fill the channel to a region that is down.
const DIRECT_FOR: Duration = Duration::from_secs(60);
/// The home may be wrong about the region. The directory is the second choice, because its first errand can need all
/// nodes, and a character that has only crossed a border must be reached during an outage too.
const DIRECTORY_AFTER: Duration = Duration::from_secs(3);
/// The errands that wait for one character.
const QUEUED_MAX: usize = 32;

/// A row of the home, and the message in both directions.
#[derive(Message)]
#[message(name = "MarchlandErrand")]
struct Errand {
    number: u64,
    search: Search,
}

#[derive(Message)]
#[message(name = "MarchlandRepeatErrand")]
struct Repeat;

pub(super) fn register(app: &mut App) {
    app.services.built_in(send_first).built_in(finish).row::<Errand>();
}

pub(super) fn visit(cx: &mut ServiceCtx<'_>, home: &mut Home, mut search: Search) -> Result {
    let queued = cx.rows::<Errand>((), QUEUED_MAX)?.len();
    if queued == QUEUED_MAX {
        search.seized.warning = Some("the character's region or vault does not respond".into());
    }
    let has_entered = cx.standing(search.character)?.is_some_and(|it| it.has_entered) || home.report > 0;
    if queued == QUEUED_MAX || !has_entered {
        search.end_step();
        search.go_on(cx);
        return Ok(());
    }
    // The clock keeps the numbers rising after a recovery in which the home has lost some.
    home.last_errand = (home.last_errand + 1).max(cx.now().unix_ms());
    cx.put_row(home.last_errand, &Errand { number: home.last_errand, search })?;
    if queued == 0 { send_first(cx, home, Repeat) } else { Ok(()) }
}

fn send_first(cx: &mut ServiceCtx<'_>, home: &mut Home, _: Repeat) -> Result {
    let Some(errand) = cx.rows::<Errand>((), 1)?.pop() else { return cx.stop_timer::<Repeat>("") };
    let character = errand.search.character;
    if cx.is_erased(character)? {
        return finish(cx, home, errand);
    }
    let body = Bytes::from(errand.encode());
    let waited = Duration::from_millis(cx.now().unix_ms().saturating_sub(errand.number));
    let is_repeat = cx.mail.code == Repeat::CODE;
    if let Some(region) = home.region
        && (!is_repeat || waited < DIRECT_FOR)
    {
        let letter = Letter::new(Content::Message, 0, body.clone());
        let numbered = Numbered { character, number: 0, letter, report: 0 };
        cx.out.posts.push((GroupId::region(cx.conditions.world, RegionId(region)), numbered.encode().into()));
    }
    if home.region.is_none() || is_repeat && waited >= DIRECTORY_AFTER {
        cx.out.errands.push((character, body));
    }
    let pause = (waited / 4).clamp(REPEAT_EVERY, 60 * REPEAT_EVERY);
    cx.start_timer(send_first, "", Schedule::at(cx.now() + pause), Repeat)
}

fn finish(cx: &mut ServiceCtx<'_>, home: &mut Home, Errand { number, mut search }: Errand) -> Result {
    if cx.row::<Errand>(number)?.is_none() {
        return Ok(());
    }
    cx.remove_row::<Errand>(number)?;
    search.end_step();
    search.go_on(cx);
    send_first(cx, home, Repeat)
}

impl Ctx<'_> {
    pub(crate) fn run_errand(&mut self, offline: Option<&mut Record>, body: &[u8]) {
        let Ok(errand) = Errand::decode(body) else { return };
        self.run_logged("a game master's search", None, |ctx| ctx.search_character(offline, errand));
    }

    fn search_character(&mut self, offline: Option<&mut Record>, Errand { number, mut search }: Errand) -> Result {
        let assets = self.assets()?;
        let id = search.character;
        let online = self.raw.entity_of(id);
        let (held, holdings) = match (&offline, online) {
            (Some(record), _) => (assets.in_record(record), record.get::<Stored<Holdings>>().map(|it| it.0)),
            (None, Some(who)) => (self.goods(who)?, self.holdings(who).cloned()),
            (None, None) => return Ok(()),
        };
        let mut holdings = holdings.unwrap_or_default();
        let is_new = search.wanted.is_some() && number > holdings.last_errand;
        let taken = search.matching(assets, &held);
        if is_new {
            holdings.last_errand = number;
            holdings.last_taken = total(&taken);
        }
        let note = search.note.clone();
        if let Some(who) = online
            && is_new
            && offline.is_none()
        {
            self.change_holdings(who, |old| old.clone_from(&holdings));
            match self.noting(&note, |ctx| ctx.burn(who, &taken, CAUSE)) {
                // A hook of the game has failed. A repeat would fail too, and block all later errands.
                Err(error) if !error.is_temporary() => {
                    search.seized.warning = Some(format!("what it carries was left out: {:.200}", error.to_string()));
                    holdings.last_taken = 0;
                    self.change_holdings(who, |old| old.last_taken = 0);
                }
                result => result?,
            }
        }
        search.list(assets, &Holding::at(CARRIED, CARRIED, true), &held);
        search.note_burned(CARRIED, holdings.last_taken);
        self.post_mail(&Mail::new::<Home, _>(id, &Errand { number, search }), Room::Reply)?;
        if is_new && let Some(record) = offline {
            self.noting(&note, |ctx| ctx.burn_offline(record, Party::Character { id }, holdings, taken))?;
        }
        Ok(())
    }

    /// The record cannot be rolled back, so it changes last. The hooks that show goods run at the next sign-in.
    fn burn_offline(&mut self, record: &mut Record, owner: Party, mut holdings: Holdings, taken: Goods) -> Result {
        self.check_ledger()?;
        let rest = self.assets()?.in_record(record).without(&taken)?;
        let mut burned = Shipment::new(taken, owner, holdings.order);
        self.record(burned.arrive(&Party::Nowhere, self.last_order(), CAUSE, self.now()));
        holdings.order = burned.order;
        record.inventory.items = holdings.replace(rest);
        record.set(&Stored(Wallet { amounts: holdings.amounts.clone(), waiting: holdings.waiting.lots.clone() }));
        record.set(&Stored(holdings));
        Ok(())
    }
}
