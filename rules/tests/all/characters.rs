//! The options of a new character, and its summary.

use marchland::json;
use marchland::prelude::*;

use crate::{Gold, Purse, assert_contains, base};

fn game(app: &mut App) {
    app.plugin(base).character_options(
        |name, Gold { gold }| (*gold <= 10 && name != "Admin").or_refuse("not allowed"),
        |ctx, who, Gold { gold }| ctx.get_mut::<Purse>(who).map(|purse| purse.gold = gold),
    );
    app.character_summary(|character| Ok(Gold { gold: character.get::<Purse>()?.gold }));
}

#[test]
fn options_are_checked_and_applied_once_and_the_summary_follows_the_character() {
    let mut world = TestWorld::new(game);
    assert_eq!(world.create("Ada", json!({ "gold": 11 })).unwrap_err(), "not allowed");
    assert_eq!(world.create("Admin", json!({})).unwrap_err(), "not allowed");
    assert_contains(world.create("Ada", json!({ "silver": 1 })).unwrap_err().0, "invalid options");
    let (ada, bo) = (world.create("Ada", json!({ "gold": 7 })).unwrap(), world.join("Bo"));
    assert_eq!([ada, bo].map(|who| world.summary(who).unwrap()["gold"].take()), [7, 0]);
    world.run(ada, move |ctx| ctx.get_mut::<Purse>(ada).map(|purse| purse.gold = 2)).unwrap();
    world.leave(ada);
    assert_eq!(world.summary(ada), Some(json!({ "gold": 2 })));
    let ada = world.join("Ada");
    assert_eq!(world.summary(ada), Some(json!({ "gold": 2 })));
}

#[derive(Message, Clone, Default)]
struct Sign {
    by: String,
}

#[test]
fn every_key_that_tracks_a_character_hears_of_it_in_order_and_is_exported() {
    use marchland::{CharacterEvent, Fate};
    fn put(cx: &mut ServiceCtx, sign: &mut Sign, (): ()) -> Result {
        (cx.key() != "300").or_refuse("this message is kept, with its caller")?;
        sign.by.clone_from(&cx.caller()?.name);
        cx.track(cx.caller()?.id)
    }
    let mut world = TestWorld::new(|app: &mut App| {
        app.service_groups(1)
            .serve(put)
            .route("put", |ctx, _, (): ()| (0..=300).try_for_each(|key| ctx.send(To::key(put, key), ())));
        app.on_character_export("signs", |_, sign: &Sign, _| Ok(Some(sign.clone())));
        app.on_character_event(|_: &mut ServiceCtx, sign: &mut Sign, event: CharacterEvent| {
            sign.by =
                if let Fate::Renamed { to, .. } = event.fate { format!("{} {to}", sign.by) } else { String::new() };
            Ok(())
        });
    });
    world.allow_failures();
    let ada = world.join("Ada");
    world.act(ada, "put", ()).unwrap();
    world.leave(ada);
    ["Ida", "Eva"].into_iter().for_each(|name| world.change_character(ada, Some(name)));
    assert_eq!(world.export(ada).iter().filter(|part| part["data"]["by"] == "Ada Ida Eva").count(), 300);
    world.change_character(ada, None);
    assert!(!world.services_contain("Ada") && !world.services_contain("Eva"));
    assert_eq!(world.kept().len(), 1);
}

#[derive(Message, Default)]
struct Motto {
    text: String,
}

fn write_motto(_: &mut ServiceCtx, motto: &mut Motto, new: Motto) -> Result {
    *motto = new;
    Ok(())
}

#[test]
fn an_export_has_the_keys_of_a_service_from_which_the_world_has_gone_back() {
    let first = |app: &mut App| _ = app.plugin(base).services();
    let mut world = TestWorld::new(first);
    world.publish(move |app: &mut App| _ = app.plugin(first).serve(write_motto)).unwrap();
    let ada = world.join("Ada");
    let id = world.character_id(ada);
    world.run(ada, move |ctx| ctx.send(To::key(write_motto, id), Motto { text: "Elm".into() })).unwrap();
    world.advance(Duration::from_secs(1));
    world.go_back(first).unwrap();
    let data = json!({ "text": "Elm" });
    assert_eq!(world.export(ada), [json!({ "service": "Motto", "key": id.to_string(), "data": data })]);
}

#[test]
fn a_failed_export_is_logged_as_a_failed_handler() {
    let mut world = TestWorld::new(|app: &mut App| {
        app.plugin(base).on_character_export("signs", |_, _: &Sign, _| None::<Option<Sign>>.or_refuse("no sign"));
    });
    let ada = world.join("Ada");
    crate::panic_of(|| drop(world.export(ada)));
    assert_contains(crate::panic_of(|| world.advance(Duration::from_secs(1))), "a character's export failed");
}
