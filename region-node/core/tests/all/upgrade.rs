//! A world gets other rules: what they know more is filled in, nobody is left in a wall, and rules that cannot take it
//! are found before.

use std::sync::Arc;

use bytes::Bytes;
use marchland_proto::storage::{DetachOrder, RegionEntry, TickEntry, region_entry};
use marchland_region_core::testing::{BEGIN_MS, Script, WORLD};
use marchland_region_core::{
    Action, Applied, ApplyFault, BadParameters, CharacterId, CodecError, Component, Context, DecodeError, EntityId,
    Entrance, Game, Ground, GroupId, LogIndex, Reader, Refusal, Region, Registry, RulesId, Spawn, TileGround, World,
    Writer, activate_rules, asks_for_rules, order_rules, state_facts, try_rules,
};
use prost::Message as _;

use crate::arena;

const ADA: CharacterId = CharacterId(1);
const BOB: CharacterId = CharacterId(2);

/// A version that cannot read what the others wrote.
const FORGETFUL: u64 = 9;

/// How skilled a character is; from version 2 on also in what.
#[derive(Clone, Debug, PartialEq)]
struct Skill<const VERSION: u64> {
    level: u32,
    craft: u8,
}

impl<const VERSION: u64> Component for Skill<VERSION> {
    const TAG: u32 = 1;
    const NAME: &'static str = "skill";
    fn put(&self, out: &mut Writer) {
        out.u32(self.level);
        if VERSION > 1 {
            out.u8(self.craft);
        }
    }
    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        if VERSION == FORGETFUL {
            input.u64()?;
        }
        Ok(Self { level: input.u32()?, craft: if input.left() > 0 { input.u8()? } else { 7 } })
    }
}

/// What version 2 does not know.
#[derive(Clone, Debug, PartialEq)]
struct Hat(u8);

impl Component for Hat {
    const TAG: u32 = 2;
    const NAME: &'static str = "hat";
    fn put(&self, out: &mut Writer) {
        out.u8(self.0);
    }
    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        Ok(Self(input.u8()?))
    }
}

/// What a version of the rules does wrong.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Mistake {
    None,
    Panics,
    PanicsInTick,
    FindsFault,
}

struct Town<const VERSION: u64>(Mistake);

impl<const VERSION: u64> Game for Town<VERSION> {
    type Ground = TileGround;

    fn rules_version(&self) -> u64 {
        VERSION
    }

    fn behaviour(&self) -> u32 {
        VERSION as u32
    }

    fn content_hash(&self) -> u64 {
        VERSION * 100
    }

    fn components(&self, registry: &mut Registry) {
        registry.add::<Skill<VERSION>>();
        if VERSION != 2 {
            registry.add::<Hat>();
        }
    }

    /// Version 2 builds a wall through the middle.
    fn ground(&self, _: &[u8]) -> Result<TileGround, BadParameters> {
        let solid = (0..256).map(|tile| VERSION > 1 && tile % 16 == 8).collect();
        TileGround::new(16, 2.0, solid).ok_or(BadParameters("no grid".into()))
    }

    fn upgraded(&self, ctx: &mut Context<'_, Self>, from: RulesId) {
        assert!(self.0 != Mistake::Panics, "as ordered");
        ctx.spawn(Spawn::new(from.rules_version as u32).at([3.0, 0.0, 3.0]).named("monument"));
    }

    fn enter(&self, _: &mut Context<'_, Self>, _: CharacterId, _: &str) -> Spawn {
        Spawn::new(50).at([17.0, 0.0, 9.0])
    }

    fn entered(&self, ctx: &mut Context<'_, Self>, who: EntityId, entrance: Entrance) {
        if entrance == Entrance::First {
            ctx.set(who, Skill::<VERSION> { level: 3, craft: 0 });
            ctx.set(who, Hat(9));
        }
    }

    fn command(&self, _: &mut Context<'_, Self>, _: EntityId, _: Action<'_>) -> Result<Bytes, Refusal> {
        Err(Refusal::unknown_action())
    }

    fn tick(&self, _: &mut Context<'_, Self>) {
        assert!(self.0 != Mistake::PanicsInTick, "as ordered");
    }

    fn check(&self, _: &World, _: &TileGround) -> Result<(), String> {
        if self.0 == Mistake::FindsFault { Err("too many hats".into()) } else { Ok(()) }
    }
}

fn rules(version: u64) -> RulesId {
    RulesId { rules_version: version, content_hash: version * 100 }
}

/// Two players, one of whom has left.
fn town() -> Region<Town<1>> {
    arena::quiet();
    let game = Town::<1>(Mistake::None);
    let mut script = Script::new(&game, Vec::new());
    script.enter(1, "Ada");
    script.enter(2, "Bob");
    script.tick();
    script.pending().detaches.push(DetachOrder {
        character: 2,
        epoch: 1,
        attach: 1,
        goodbye: true,
        ..DetachOrder::default()
    });
    script.tick();
    let mut region = Region::new(Arc::new(game));
    for (at, entry) in (1..).zip(script.log()) {
        region.apply(LogIndex(at), entry).unwrap();
    }
    assert_eq!((region.world().session_count(), region.world().dormant_count()), (1, 1));
    region
}

fn next<G: Game>(region: &mut Region<G>, entry: &[u8]) -> Result<Applied, ApplyFault> {
    region.apply(LogIndex(region.applied().0 + 1), entry).map(|effects| effects.applied)
}

fn tick() -> Vec<u8> {
    let tick = TickEntry { now_ms: BEGIN_MS + 1_000, ..TickEntry::default() };
    RegionEntry { format: 1, body: Some(region_entry::Body::Tick(tick)) }.encode_to_vec()
}

#[test]
fn new_rules_take_a_world_over_and_nothing_is_lost() {
    let mut old = town();
    let new = || Arc::new(Town::<2>(Mistake::None));
    let before = old.view().encode();
    assert!(matches!(Region::decode(new(), &before), Err(DecodeError::Rules { wanted: (1, 100), found: (2, 200) })));
    try_rules(&new(), &before).unwrap();

    assert_eq!(next(&mut old, &order_rules(rules(2), false)), Ok(Applied::Barrier));
    assert_eq!(next(&mut old, &tick()), Ok(Applied::Barred));
    let bytes = old.view().encode();
    let facts = state_facts(&bytes).unwrap();
    assert_eq!((facts.rules, facts.awaited, facts.tick), (rules(1), Some(rules(2)), old.tick()));
    assert_eq!(facts.state_hash, old.state_hash(), "the game is not needed for it");

    let mut region = Region::decode(new(), &bytes).unwrap();
    assert_eq!(next(&mut region, &order_rules(rules(2), true)), Ok(Applied::Activated));
    region.check().unwrap();
    assert_eq!((region.rules_version(), region.content_hash(), region.awaited_rules()), (2, 200, None));
    let world = region.world();
    assert_eq!(world.of_kind(1).len(), 1, "the new rules were told which ones there were");
    let ada = world.entity_of(ADA).unwrap();
    assert_eq!(world.get::<Skill<2>>(ada), Some(&Skill { level: 3, craft: 7 }));
    let [x, _, z] = world.position(ada).unwrap();
    assert!(
        region.ground().unwrap().is_free([x, z]) && (x - 17.0).abs() < 3.0,
        "she stands in the new wall, at {x} {z}"
    );
    assert_eq!(next(&mut region, &tick()), Ok(Applied::Tick));
    assert!(matches!(next(&mut old, &order_rules(rules(2), true)), Err(ApplyFault::Rules { wanted_rules: 2, .. })));

    // Version 3 knows hats again. They were kept, also that of Bob, who is away all the time.
    next(&mut region, &order_rules(rules(3), false)).unwrap();
    let mut region = Region::decode(Arc::new(Town::<3>(Mistake::None)), &region.view().encode()).unwrap();
    next(&mut region, &order_rules(rules(3), true)).unwrap();
    assert_eq!(region.world().get::<Hat>(ada), Some(&Hat(9)));
    let mut script = Script::new(&Town::<3>(Mistake::None), Vec::new());
    for _ in 0..=region.taken_from(GroupId::directory(WORLD)) {
        script.admit(2, "Bob");
    }
    script.tick();
    next(&mut region, &script.log()[1]).unwrap();
    let bob = region.world().entity_of(BOB).expect("he is back");
    assert_eq!(region.world().get::<Hat>(bob), Some(&Hat(9)));
    assert_eq!(region.world().get::<Skill<3>>(bob), Some(&Skill { level: 3, craft: 7 }));
    region.check().unwrap();
}

#[test]
fn a_barrier_that_is_taken_back_changes_nothing() {
    let mut region = town();
    next(&mut region, &order_rules(rules(2), false)).unwrap();
    assert_eq!(region.awaited_rules(), Some(rules(2)));
    assert_eq!(next(&mut region, &order_rules(rules(1), true)), Ok(Applied::Activated));
    assert_eq!((region.awaited_rules(), region.world().of_kind(1).len()), (None, 0));
    assert_eq!(next(&mut region, &tick()), Ok(Applied::Tick));
}

#[test]
fn rules_that_cannot_take_a_world_over_are_found_on_a_copy() {
    let state = town().view().encode();
    for (mistake, said) in [
        (Mistake::Panics, "the change to new rules panicked: as ordered"),
        (Mistake::PanicsInTick, "the game's tick panicked: as ordered"),
        (Mistake::FindsFault, "too many hats"),
    ] {
        let refused = try_rules(&Arc::new(Town::<2>(mistake)), &state).unwrap_err();
        assert!(refused.0.contains(said), "{refused}");
    }
    let unread = try_rules(&Arc::new(Town::<FORGETFUL>(Mistake::None)), &state).unwrap_err();
    assert!(unread.0.contains("they cannot read the world"), "{unread}");
    assert!(try_rules(&Arc::new(Town::<2>(Mistake::None)), b"rubbish").is_err());
}

#[test]
fn an_order_for_rules_is_told_from_every_other_entry() {
    assert!(asks_for_rules(&order_rules(rules(2), false)) && asks_for_rules(&order_rules(rules(0), true)));
    assert!(!asks_for_rules(&tick()) && !asks_for_rules(b""));
    assert_eq!(RulesId::from_bytes(&rules(3).to_bytes()), Some(rules(3)));
    assert_eq!(RulesId::from_bytes(b"short"), None);
}

#[test]
fn a_build_refuses_an_entry_or_a_state_with_a_newer_behaviour() {
    let mut old = town();
    let fault = next(&mut old, &activate_rules(rules(1), 2)).unwrap_err();
    assert_eq!(fault.to_string(), "it has behaviour 2, and this build has only up to 1");
    let upgrade = activate_rules(rules(2), 2);
    assert!(matches!(next(&mut old, &upgrade), Err(ApplyFault::Rules { .. })), "it only waits for other rules");

    let mut new = Region::decode_to_upgrade(Arc::new(Town::<3>(Mistake::None)), &old.view().encode()).unwrap();
    next(&mut new, &activate_rules(rules(3), 3)).unwrap();
    let refused = Region::decode_to_upgrade(Arc::new(Town::<2>(Mistake::None)), &new.view().encode());
    assert!(matches!(refused, Err(DecodeError::Behaviour(_))));
}
