//! Logs of the previous release must replay to the same hashes, and the checkpoints of every release must open.
//!
//! Release 0.2.0 computed the hashes of behaviour 6. `stored.state` and `stored_level.state` are the checkpoints at the
//! ends of the first two logs in behaviour 1. A change that makes a test fail needs a logged upgrade; do not update the
//! numbers.

use std::sync::Arc;

use marchland::engine::testing::{Country, Script};
use marchland::engine::{Game, LogIndex, Region, activate_rules, order_rules, state_facts, upgrade_state};
use marchland::prelude::*;
use marchland::{Rules, Vec3, Wall};
use marchland_proto::storage::{StoredMove, stored_input::What};
use marchland_types::limits::JUMP;

use crate::{Diary, Gold, Purse, SECOND, Sign, base};

#[derive(Resource, Default)]
struct Visits {
    count: u32,
}

fn rules() -> Rules {
    let mut app = App::new("stored");
    app.plugin(base).resource::<Visits>().event::<Gold>().plugin(cooldown("*", SECOND));
    app.on(|ctx, who, diary: Diary| ctx.insert(who, diary));
    app.route("everything", |ctx, who, ()| {
        ctx.resource_mut::<Visits>()?.count += 1;
        let gold = ctx.random().below(100);
        ctx.insert(who, (Purse { gold }, Sign { text: "here".into() }))?;
        ctx.after(60 * SECOND, who, Diary { text: "soon".into() })?;
        ctx.at(ctx.now().next_utc(20, 0), who, Diary { text: "in the evening".into() })?;
        ctx.tell(who, Gold { gold })?;
        ctx.set_speed(who, 0.5)?;
        let sign = ctx.spawn(Vec2::new(150.0, 160.0), Sign { text: "there".into() })?;
        ctx.send(sign, Diary { text: "sent".into() })
    });
    app.build().unwrap()
}

#[test]
fn a_log_replays_to_the_recorded_hashes() {
    let rules = Arc::new(rules());
    let (route, content_hash) = (rules.client_schema().routes[0].code, rules.former_content_hash());
    let mut country = Country::with_behaviour(rules, &[], [2, 1], [[0.0; 2], [160.0; 2]], 6);
    country.enter(2, 1, "Ada");
    country.ticks(2);
    country.act(1, route, vec![]);
    country.ticks(40);
    let hashes = [1, 2].map(|region| country.region(region).state_hash());
    assert_eq!((route, content_hash), (230828576, 14481418357226929503));
    assert_eq!(hashes, [3683107606893171349, 11332349024908986008]);
}

/// Gives a region the activation that a node gives it when it opens an older world.
fn raise_to_6(region: &mut Region<Rules>, state: &[u8]) {
    let own = state_facts(state).unwrap().rules;
    for entry in [order_rules(own, false), activate_rules(own, 6)] {
        region.apply(LogIndex(region.applied().0 + 1), &entry).unwrap();
    }
    assert_eq!(region.world().behaviour(), 6);
}

/// The game's own data: each entity's position, components and timers, and the resource.
fn contents(region: &Region<Rules>) -> String {
    let world = region.world();
    let mut text = format!("{:?}\n", world.encoded_resource(Visits::CODE));
    for entity in world.entities().map(|view| view.identity.entity) {
        let components = [Purse::CODE, Sign::CODE, Diary::CODE, Wall::CODE].map(|code| world.encoded(entity, code));
        let timers = world.timers_of(entity);
        text += &format!("{entity} {:?} {components:?} {timers:?}\n", world.position(entity));
    }
    text
}

#[test]
fn checkpoints_of_behaviour_1_are_upgraded_whole() {
    let checkpoints: [(_, &[u8], u64, u64); 2] = [
        (Arc::new(rules()), include_bytes!("stored.state"), 12966084460054949440, 3143296361196420950),
        (level_rules(), include_bytes!("stored_level.state"), 4951294568765420176, 9574979210836639003),
    ];
    for (rules, state, stored_hash, raised_hash) in checkpoints {
        let mut region = Region::decode(rules.clone(), state).unwrap();
        assert_eq!((region.world().behaviour(), region.state_hash()), (1, stored_hash));
        assert!(region.world().entity_of(CharacterId(1)).is_some());
        let stored = contents(&region);

        raise_to_6(&mut region, state);
        assert_eq!(region.state_hash(), raised_hash);
        assert_eq!(contents(&region), stored);

        let latest = Region::decode(rules.clone(), &upgrade_state(&rules, state, 0).unwrap()).unwrap();
        assert_eq!(latest.world().behaviour(), marchland::BEHAVIOUR);
        assert_eq!(contents(&latest), stored);
    }
}

fn level_rules() -> Arc<Rules> {
    let mut app = App::new("stored");
    app.map(content!("../region-node/maps/tests/levels/yard.level")).component::<Wall>();
    app.each::<Sign>(|ctx, it| ctx.walk_towards_3d(it, Vec3::new(8.0, 3.0, -16.0), 5.0).map(drop));
    app.on_entered(|ctx, _| {
        ctx.spawn_3d(Vec3::new(0.0, 0.0, -6.0), Wall::new(Vec2::ONE))?;
        ctx.spawn_3d(Vec3::new(8.0, 0.0, -16.0), Sign::default()).map(drop)
    });
    Arc::new(app.build().unwrap())
}

/// It ends with a flight, queued jumps, a wall with a height, and half of a path.
#[test]
fn so_does_a_log_on_a_level() {
    let (mut script, mut region) = (Script::new(&*level_rules(), Vec::new()), Region::new(level_rules()));
    script.enter(1, "Ada");
    for tick in 0..70 {
        if !(5..20).contains(&tick) {
            script.input(1, 80, Some(What::Move(StoredMove { x: 1.0, z: 0.0, yaw: JUMP })));
        }
        script.tick();
    }
    (1..).zip(script.log()).for_each(|(index, entry)| drop(region.apply(LogIndex(index), entry).unwrap()));
    assert!(region.own_state(CharacterId(1)).unwrap().gait.is_some_and(|gait| gait.rise.is_some()));
    assert_eq!([region.content_hash(), region.state_hash()], [2789855980778382592, 5223115311493496343]);
}

/// It ends with one search under way, and others in the queue.
#[test]
fn so_do_queued_searches() {
    let mut country = Country::with_behaviour(level_rules(), &[], [1, 1], [[-64.0; 2], [128.0; 2]], 6);
    (1..=12).for_each(|character| country.enter(1, character, &format!("Player{character}")));
    country.ticks(3);
    let region = country.region(1);
    assert_eq!(region.world().searched_shifts(), 1_600);
    let stored = Region::decode(level_rules(), include_bytes!("stored_searches.state")).unwrap();
    assert_eq!(stored.state_hash(), region.state_hash());
}

/// It has a secret, an outage and the numbers of messages to all regions. Its log changes until it is released.
#[test]
fn a_checkpoint_of_behaviour_7_opens() {
    let rules = || {
        let mut app = App::new("stored");
        app.plugin(base).resource::<Visits>().route("all", |ctx, _, ()| ctx.send(To::regions(), Gold { gold: 3 }));
        app.on_region(|ctx, Gold { gold }| ctx.resource_mut::<Visits>().map(|visits| visits.count += gold));
        Arc::new(app.build().unwrap())
    };
    if std::env::var_os("MARCHLAND_WRITE_VECTORS").is_some() {
        let mut country = Country::with_behaviour(rules(), &[], [1, 1], [[0.0; 2], [320.0; 2]], 7);
        country.enter(1, 1, "Ada");
        country.ticks(2);
        country.leap(60_000);
        country.act(1, marchland::code_of("all"), vec![]);
        country.pending(1).secret = vec![7; marchland::engine::SECRET_BYTES].into();
        country.tick();
        std::fs::write("tests/all/stored_7.state", country.region(1).view().encode()).unwrap();
    }
    let stored = Region::decode(rules(), &std::fs::read("tests/all/stored_7.state").unwrap()).unwrap();
    assert_eq!((stored.world().behaviour(), stored.world().downtime_ms()), (7, 60_000));
    assert_eq!(stored.world().encoded_resource(Visits::CODE).unwrap(), Visits { count: 3 }.encode());
}
