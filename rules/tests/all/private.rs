//! What a server's players are told of a failure. A `TestWorld` shows everything, so these tests run without one.

use std::sync::Arc;

use marchland::engine::testing::Country;
use marchland::prelude::*;

use crate::{Diary, Gold, base};

fn reply_to(route: &'static str, behaviour: u32) -> String {
    let mut app = App::new("private");
    app.plugin(base).route("read", |ctx, who, (): ()| ctx.get::<Diary>(who).map(drop));
    app.route("send", |ctx, who, (): ()| ctx.send(who, Gold::default()));
    app.route("refuse", |_, _, (): ()| refuse::<()>("the well is dry"));
    let rules = Arc::new(app.build().unwrap());
    let mut country = Country::with_behaviour(rules, &[], [1, 1], [[0.0; 2], [320.0; 2]], behaviour);
    country.enter(1, 1, "Ada");
    country.ticks(2);
    country.act(1, marchland::code_of(route), Vec::new());
    country.tick();
    let session = country.region(1).world().session(CharacterId(1)).unwrap();
    String::from_utf8(session.replies.back().unwrap().body.to_vec()).unwrap()
}

#[test]
fn players_get_refusals_but_no_names_of_types() {
    let replies = ["read", "send", "refuse"].map(|route| reply_to(route, marchland::BEHAVIOUR));
    assert_eq!(replies, ["that is not possible", "the server's rules have an error", "the well is dry"]);
    assert!(reply_to("read", 6).contains("Diary"), "logs of behaviour 6 must replay as they were");
}
