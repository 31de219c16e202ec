//! Worlds that use this API must replay to the same hashes, and open, in every later release.
//!
//! `stored.state` is the region's checkpoint at the end of the log below. A change that makes this test fail needs a
//! logged upgrade; do not update the numbers.

use std::sync::Arc;

use marchland::Rules;
use marchland::engine::testing::Country;
use marchland::engine::{Game, Region};
use marchland::prelude::*;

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
fn a_log_replays_to_the_recorded_hashes_and_its_checkpoint_opens() {
    let rules = rules();
    let (route, content_hash) = (rules.client_schema().routes[0].code, rules.content_hash());
    let mut country = Country::new(rules, &[], 2, 1, 320.0 / 2.0);
    country.enter(2, 1, "Ada");
    country.ticks(2);
    country.act(1, route, vec![]);
    country.ticks(40);
    let hashes = [1, 2].map(|region| country.region(region).state_hash());
    assert_eq!((route, content_hash), (230828576, 14481418357226929503));
    assert_eq!(hashes, [11947262322421939301, 12966084460054949440]);
    let stored = Region::decode(Arc::new(self::rules()), include_bytes!("stored.state")).unwrap();
    assert_eq!(stored.state_hash(), hashes[1]);
}
