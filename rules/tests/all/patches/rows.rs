//! The rows that the preview of a publish lists.

use std::sync::Arc;

use marchland::Content;
use marchland::engine::testing::Country;
use marchland::engine::{Game, preview_publish};
use marchland::patch::Patch;
use marchland::prelude::*;

#[derive(Message)]
struct Tale {
    id: u32,
    text: String,
}

#[test]
fn a_publish_compares_a_table_that_is_too_large_to_be_recorded() {
    let rules = |ending: &str| {
        let row = |id| format!("{id},{}{}\n", "a".repeat(2000), if id == 7 { ending } else { "" });
        let text = format!("id,text\n{}", String::from_iter((0..300).map(row)));
        let tales = Content { path: "tales.csv", bytes: text.leak().as_bytes() };
        Arc::new(App::new("game").table::<Tale>(tales).build().unwrap())
    };
    let running = rules("old");
    let country = Country::with_behaviour(running.clone(), &[], [1, 1], [[0.0; 2], [200.0; 2]], running.behaviour());
    let items = preview_publish(&rules("new"), &running, &country.region(1).view().into_shared()).unwrap();
    let before = "a".repeat(40);
    let expected = format!("row 7 of tales.csv: changed\n    text: …{before}old -> …{before}new\n");
    assert_eq!(Patch::from_iter(items).to_string(), expected);
}
