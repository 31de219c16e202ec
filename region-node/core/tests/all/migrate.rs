//! A region of an earlier release is raised by one activation, and never runs its old behaviour.

use std::sync::Arc;

use bytes::Bytes;
use marchland_proto::storage::{Cut, Genesis, RegionEntry, TickEntry, region_entry};
use marchland_region_core::{
    Action, Applied, ApplyFault, BadParameters, CharacterId, Context, ENTRY_FORMAT, EntityId, Game, LogIndex,
    OpenGround, OutdatedLog, Refusal, Region, Registry, RulesId, Spawn, activate_rules, migrate_state, order_rules,
    state_facts,
};
use marchland_types::behaviour::{BARE, LATEST, OLDEST};
use prost::Message as _;

/// The same game in the release whose oldest behaviour is this.
struct Release(u32);

/// What the earlier release calls these rules.
const FORMER: RulesId = RulesId { rules_version: 1, content_hash: 10 };
const OUTDATED: OutdatedLog = OutdatedLog { behaviour: OLDEST - 1, rules: FORMER };

impl Game for Release {
    type Ground = OpenGround;

    fn rules_version(&self) -> u64 {
        FORMER.rules_version
    }

    fn content_hash(&self) -> u64 {
        11
    }

    fn former_content_hash(&self) -> u64 {
        FORMER.content_hash
    }

    fn behaviour(&self) -> u32 {
        LATEST
    }

    fn oldest_behaviour(&self) -> u32 {
        self.0
    }

    fn components(&self, _: &mut Registry) {}

    fn ground(&self, _: &[u8]) -> Result<OpenGround, BadParameters> {
        Ok(OpenGround::new(100.0))
    }

    fn upgraded(&self, ctx: &mut Context<'_, Self>, _: RulesId) {
        ctx.spawn(Spawn::new(2)).unwrap();
    }

    fn enter(&self, _: &mut Context<'_, Self>, _: CharacterId, _: &str) -> Spawn {
        Spawn::new(1)
    }

    fn command(&self, _: &mut Context<'_, Self>, _: EntityId, _: Action<'_>) -> Result<Bytes, Refusal> {
        Err(Refusal::unknown_action())
    }
}

fn entry(body: region_entry::Body) -> Vec<u8> {
    RegionEntry { format: ENTRY_FORMAT, body: Some(body) }.encode_to_vec()
}

fn genesis(behaviour: u32) -> Vec<u8> {
    let RulesId { rules_version, content_hash } = FORMER;
    let genesis = Genesis { world: 1, region: 1, rules_version, content_hash, behaviour, ..Genesis::default() };
    entry(region_entry::Body::Genesis(genesis))
}

fn tick() -> Vec<u8> {
    entry(region_entry::Body::Tick(TickEntry { now_ms: 1000, ..TickEntry::default() }))
}

fn next(region: &mut Region<Release>, entry: &[u8]) -> Result<Applied, ApplyFault> {
    region.apply(region.applied().next(), entry).map(|effects| effects.applied)
}

fn stored() -> Vec<u8> {
    let mut region = Region::new(Arc::new(Release(BARE)));
    next(&mut region, &genesis(OUTDATED.behaviour)).unwrap();
    next(&mut region, &tick()).unwrap();
    region.view().encode()
}

fn opened() -> Region<Release> {
    Region::decode(Arc::new(Release(OLDEST)), &stored()).unwrap()
}

#[test]
fn the_migration_keeps_the_rules_and_calls_the_game_once() {
    let mut region = opened();
    assert!(region.is_outdated());
    let migration = region.migration();
    next(&mut region, &migration).unwrap();
    assert_eq!(migrate_state(region.game(), &stored()).unwrap(), region.view().encode());
    next(&mut region, &migration).unwrap();
    assert!(!region.is_outdated());
    assert_eq!((region.world().behaviour(), region.content_hash()), (OLDEST, FORMER.content_hash));
    assert_eq!(region.world().entity_count(), 1);
    assert_eq!(next(&mut region, &tick()), Ok(Applied::Tick));
}

#[test]
fn an_old_tick_is_neither_applied_nor_skipped() {
    let mut region = opened();
    assert_eq!(next(&mut region, &tick()), Err(ApplyFault::Outdated(OUTDATED)));
    assert_eq!(region.skip(LogIndex(3), &tick()).err(), Some(ApplyFault::Outdated(OUTDATED)));
    assert_eq!(region.view().encode(), stored());
}

#[test]
fn the_prediction_agrees_with_the_region() {
    let cut = entry(region_entry::Body::Cut(Cut { number: 1, now_ms: 0 }));
    let barrier = order_rules(FORMER, false);
    let raise = |behaviour| activate_rules(FORMER, behaviour);
    let cases = [
        (true, vec![], None),
        (true, vec![cut.clone()], None),
        (true, vec![cut.clone(), tick()], Some(OUTDATED)),
        (true, vec![cut, raise(OLDEST), tick()], None),
        (true, vec![barrier.clone(), tick(), raise(LATEST), tick()], None),
        (true, vec![barrier, tick(), raise(OUTDATED.behaviour)], Some(OUTDATED)),
        (true, vec![tick(), raise(OLDEST)], Some(OUTDATED)),
        (false, vec![genesis(OLDEST), tick()], None),
        (false, vec![genesis(OUTDATED.behaviour), raise(OLDEST)], Some(OUTDATED)),
        (false, vec![genesis(0)], Some(OutdatedLog { behaviour: BARE, ..OUTDATED })),
    ];
    for (number, (has_state, log, expected)) in cases.into_iter().enumerate() {
        let mut region = if has_state { opened() } else { Region::new(Arc::new(Release(OLDEST))) };
        let facts = state_facts(&region.view().encode()).unwrap();
        let fault = log.iter().find_map(|entry| next(&mut region, entry).err());
        assert_eq!(fault, expected.map(ApplyFault::Outdated), "case {number}");
        assert_eq!(OutdatedLog::find(Some(facts), log.into_iter().map(Bytes::from)), expected, "case {number}");
    }
}
