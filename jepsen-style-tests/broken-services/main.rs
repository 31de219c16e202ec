//! A game whose service fails on demand, and whose background task counts the event log.
//!
//! The same binary runs the other small games of the tests, because linking a server is slow.

mod ageing;
mod gifts;
mod meadow;
mod patched;
mod purses;
mod seasons;

use marchland::prelude::*;
use marchland::{Content, Staff, Task, json};
use marchland_jepsen::broken::GAME_VARIABLE;

#[derive(Message, Clone, Default)]
struct Count {
    count: u32,
}

#[derive(Message)]
struct Loop;

#[derive(Message)]
struct Panic;

fn add(cx: &mut ServiceCtx<'_>, total: &mut Count, Count { count }: Count) -> Result<Count> {
    total.count += count;
    if cx.key() != "events" && count > 0 {
        cx.emit(total.clone())?;
    }
    Ok(total.clone())
}

fn hangs(_: &mut ServiceCtx<'_>, total: &mut Count, _: Loop) -> Result {
    total.count += 1000;
    loop {
        std::thread::park();
    }
}

fn panics(_: &mut ServiceCtx<'_>, total: &mut Count, _: Panic) -> Result {
    total.count += 1000;
    panic!("planted in a service");
}

fn count_events(task: &Task<'_>) -> Result<(), Box<dyn std::error::Error>> {
    task.ready();
    loop {
        for event in task.events()? {
            task.call_service("add", "events", &json!({ "count": 1 }), &event.id.to_string())?;
            task.acknowledge(event.id)?;
        }
    }
}

fn counters(app: &mut App) {
    app.open_ground(64.0).service_groups(1).export::<Count>().task("count_events", count_events);
    app.service_command("add", add).service_command("hang", hangs).service_command("panic", panics);
}

#[derive(Component, Default)]
struct Skills {
    level: u32,
}

fn skills(app: &mut App) {
    app.open_ground(256.0).service_groups(1).every_character::<Skills>();
    app.assets(Content { path: "assets.csv", bytes: b"id,form\ncoin,currency\n" });
    app.character_command("train", |ctx, who, new: Skills| ctx.insert(who, new)).open_to(Staff::GameMaster, "train");
}

fn main() -> ExitCode {
    match std::env::var(GAME_VARIABLE).as_deref() {
        Ok("ageing") => ageing::app().run(),
        Ok("meadow") => App::new("meadow").plugin(meadow::game).run(),
        Ok("gifts") => App::new("gifts").plugin(gifts::by_mail).run(),
        Ok("gifts-without-services") => App::new("gifts").plugin(gifts::by_hand).run(),
        Ok("patched") => patched::app().run(),
        Ok("purses") => App::new("purses").plugin(purses::first).run(),
        Ok("shares") => App::new("purses").plugin(purses::second).run(),
        Ok("first-season") => App::new("seasons").plugin(seasons::first).run(),
        Ok("second-season") => App::new("seasons").plugin(seasons::second).run(),
        Ok("skills") => App::new("skills").plugin(skills).run(),
        _ => App::new("broken-services").plugin(counters).run(),
    }
}
