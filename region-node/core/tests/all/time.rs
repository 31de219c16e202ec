//! Region time: what leaps with it after the world was down, and that it neither leaps unmarked nor goes back.

use std::sync::Arc;

use bytes::Bytes;
use marchland_proto::codes::Code;
use marchland_region_core::testing::{BEGIN_MS, Script};
use marchland_region_core::{
    Action, BadParameters, CharacterId, CodecError, Component, Context, Effects, EntityId, Game, LogIndex, OpenGround,
    Reader, Refusal, Region, Registry, Spawn, Timer, Writer, skip_entry,
};

const DAY_MS: u64 = 24 * 3_600_000;
const ADA: u64 = 1;
/// Rings after ten seconds.
const SET_ALARM: u32 = 1;

/// When something is due.
#[derive(Clone, Debug, PartialEq)]
struct Due(u64);

impl Component for Due {
    const TAG: u32 = 1;
    const NAME: &'static str = "due";
    fn put(&self, out: &mut Writer) {
        out.u64(self.0);
    }
    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self(input.u64()?))
    }
    fn shift_ms(&mut self, later_ms: i64) {
        self.0 = self.0.saturating_add_signed(later_ms);
        assert!(self.0.is_multiple_of(2), "planted: odd moments cannot be moved");
    }
}

/// Alarms that rang.
#[derive(Clone, Debug, PartialEq)]
struct Rang(u32);

impl Component for Rang {
    const TAG: u32 = 2;
    const NAME: &'static str = "rang";
    fn put(&self, out: &mut Writer) {
        out.u32(self.0);
    }
    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self(input.u32()?))
    }
}

struct Sundial;

impl Game for Sundial {
    type Ground = OpenGround;

    fn rules_version(&self) -> u64 {
        1
    }

    fn content_hash(&self) -> u64 {
        0
    }

    fn components(&self, registry: &mut Registry) {
        registry.add::<Due>();
        registry.add::<Rang>();
    }

    fn ground(&self, _: &[u8]) -> Result<OpenGround, BadParameters> {
        Ok(OpenGround::new(100.0))
    }

    fn enter(&self, _: &mut Context<'_, Self>, _: CharacterId, _: &str) -> Spawn {
        Spawn::new(1).at([50.0, 0.0, 50.0])
    }

    fn command(&self, ctx: &mut Context<'_, Self>, who: EntityId, action: Action<'_>) -> Result<Bytes, Refusal> {
        if action.code == SET_ALARM {
            let odd = u64::from(action.body.first().copied().unwrap_or(0));
            ctx.set(who, Due(ctx.now_ms() + 10_000 + odd));
            ctx.after(10_000, Timer { entity: Some(who), code: 1, argument: 0 });
        }
        Ok(Bytes::new())
    }

    fn timer(&self, ctx: &mut Context<'_, Self>, timer: Timer) {
        let who = timer.entity.expect("whose alarm it is");
        let rang = ctx.get::<Rang>(who).map_or(0, |rang| rang.0);
        ctx.set(who, Rang(rang + 1));
    }
}

struct Play {
    script: Script,
    region: Region<Sundial>,
    applied: usize,
}

impl Play {
    fn new() -> Self {
        let script = Script::new(&Sundial, Vec::new());
        let mut play = Self { script, region: Region::new(Arc::new(Sundial)), applied: 0 };
        play.script.enter(ADA, "Ada");
        play.tick();
        play
    }

    fn tick(&mut self) -> Effects<Sundial> {
        self.script.tick();
        self.applied += 1;
        let at = self.script.log().len();
        (self.applied..at).for_each(|index| drop(self.apply(index)));
        self.applied = at;
        self.apply(at)
    }

    fn apply(&mut self, index: usize) -> Effects<Sundial> {
        let effects = self.region.apply(LogIndex(index as u64), &self.script.log()[index - 1]).unwrap();
        self.region.check().unwrap();
        effects
    }

    fn ticks(&mut self, count: u32) {
        (0..count).for_each(|_| drop(self.tick()));
    }

    fn of_ada<C: Component>(&self) -> Option<C> {
        let ada = self.region.world().entity_of(CharacterId(ADA))?;
        self.region.world().get::<C>(ada).cloned()
    }
}

#[test]
fn a_leap_moves_the_clock_of_day_and_every_deadline_with_it() {
    let mut play = Play::new();
    play.script.act(ADA, SET_ALARM, &b""[..]);
    play.tick();
    let (set_at_ms, due) = (play.region.now_ms(), play.of_ada::<Due>().unwrap());
    play.ticks(100);
    play.script.leap(DAY_MS);
    play.tick();
    assert_eq!(play.region.now_ms(), set_at_ms + 101 * 50 + DAY_MS, "it is tomorrow");
    assert_eq!(play.of_ada::<Due>().unwrap(), Due(due.0 + DAY_MS));
    assert_eq!(play.region.next_due_ms(), Some(due.0 + DAY_MS));
    play.ticks(98);
    assert_eq!(play.of_ada::<Rang>(), None, "ten seconds have not passed");
    play.tick();
    assert_eq!(play.of_ada::<Rang>(), Some(Rang(1)));
}

#[test]
fn whoever_lost_the_connection_is_kept_for_as_long_as_ever() {
    let mut play = Play::new();
    let linger_ticks = (Sundial.linger_ms() / 50) as u32;
    play.script.detach(ADA, false);
    play.ticks(linger_ticks - 10);
    play.script.leap(DAY_MS);
    play.ticks(5);
    assert!(play.region.session(CharacterId(ADA)).is_some(), "nobody could come back meanwhile");
    play.script.attach(ADA);
    assert_eq!(play.tick().attached[0].code, Code::Ok as u32);

    play.script.detach(ADA, false);
    play.script.leap(DAY_MS);
    play.ticks(linger_ticks + 2);
    assert!(play.region.session(CharacterId(ADA)).is_none(), "but not for ever");
}

#[test]
fn a_component_that_panics_when_it_is_moved_stays_as_it_was() {
    let mut play = Play::new();
    play.script.act(ADA, SET_ALARM, &[1u8][..]);
    play.tick();
    let due = play.of_ada::<Due>().unwrap();
    play.script.leap(DAY_MS);
    play.tick();
    assert_eq!((play.of_ada::<Due>().unwrap(), play.region.world().counters().panics), (due, 1));
    play.ticks(200);
    assert_eq!(play.of_ada::<Rang>(), Some(Rang(1)), "the region goes on");
}

#[test]
fn a_leap_that_is_proposed_again_because_nobody_knew_of_the_first_is_one_leap() {
    let mut play = Play::new();
    let before_ms = play.region.now_ms();
    play.script.leap(DAY_MS);
    play.script.tick();
    play.script.pending().leap_ms = DAY_MS + 50;
    play.tick();
    assert_eq!(play.region.now_ms(), before_ms + DAY_MS + 100);
}

#[test]
fn a_leap_that_is_no_time_changes_nothing() {
    let mut play = Play::new();
    play.script.pending().leap_ms = u64::MAX;
    play.tick();
    assert_eq!(play.region.now_ms(), BEGIN_MS + 100);
}

#[test]
fn an_entry_that_is_skipped_does_not_leap() {
    let mut play = Play::new();
    play.script.act(ADA, SET_ALARM, &b""[..]);
    play.tick();
    let (now_ms, due_ms) = (play.region.now_ms(), play.region.next_due_ms());
    play.script.leap(DAY_MS);
    play.script.tick();
    let at = play.script.log().len();
    play.region.skip(LogIndex(at as u64), &play.script.log()[at - 1]).unwrap();
    play.script.raw(skip_entry(LogIndex(at as u64), "planted", "root"));
    assert!(play.region.now_ms() <= now_ms + 1_000 && play.region.next_due_ms() == due_ms);
}
