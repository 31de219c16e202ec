//! An owner can fail to commit one tick and commit the next. The edge then sends the missing inputs again.

use std::sync::Arc;

use marchland::code_of;
use marchland::engine::testing::Country;
use marchland::prelude::*;

#[derive(Resource, Default)]
struct Steps {
    taken: String,
}

#[test]
fn an_input_after_a_lost_one_waits_until_both_are_sent_again() {
    let mut app = App::new("steps");
    app.resource::<Steps>();
    for name in ["first", "second"] {
        app.route(name, move |ctx, _, ()| ctx.resource_mut::<Steps>().map(|steps| steps.taken += name));
    }
    let mut country = Country::with_behaviour(Arc::new(app.build().unwrap()), &[], [1, 1], [[0.0; 2], [320.0; 2]], 7);
    country.enter(1, 1, "Ada");
    country.ticks(2);

    country.act(1, code_of("first"), vec![]);
    let lost = std::mem::take(&mut country.pending(1).sessions);
    country.act(1, code_of("second"), vec![]);
    let early = country.pending(1).sessions.clone();
    country.tick();
    for inputs in [lost, early] {
        country.pending(1).sessions = inputs;
        country.tick();
    }
    let steps = country.region(1).world().encoded_resource(Steps::CODE).unwrap();
    assert_eq!(steps, Steps { taken: "firstsecond".into() }.encode());
}
