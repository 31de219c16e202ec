//! Each test stores records in their old shapes, under their stored names, and runs the current code on them.

mod adoption;
mod groups;
mod ledger;
mod messages;

use std::time::Duration;

use crate::mail::Mail;
use crate::service::timers::timer_records;
use crate::testing::TestWorld;
use crate::{App, Content};

const SECOND: Duration = Duration::from_secs(1);

fn assets(app: &mut App) {
    app.assets(Content { path: "assets.csv", bytes: b"id,form\ngold,currency\nsword,unique" });
}

/// Stores a timer that is due.
fn put_timer(world: &mut TestWorld, mail: &Mail) {
    for (key, value) in timer_records(world.now(), mail) {
        world.put_record(&mail.to, key, value);
    }
}
