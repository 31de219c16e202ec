//! What a game stores under a character's id is exported and erased, with or without hooks.

use marchland::goods::Enclosed;
use marchland::{CharacterEvent, Fate};

use crate::*;

#[derive(Message, Default, Debug, PartialEq)]
struct Diary {
    title: String,
}

/// Its keys are numbers that only look like ids.
#[derive(Message, Default)]
struct Board {
    title: String,
}

/// Its own hooks keep the count.
#[derive(Message, Default)]
struct Purchases {
    title: String,
    count: u32,
}

#[derive(Message, Clone)]
struct Page {
    text: String,
}

#[derive(Message)]
struct Write {
    text: String,
    pages: std::collections::BTreeSet<u32>,
}

#[derive(Message)]
struct Stash {
    slot: String,
}

#[derive(Message)]
struct House;

#[derive(Message)]
struct Room;

#[derive(Resource, Default)]
struct Plaque {
    text: String,
    notes: BTreeMap<String, u32>,
}

fn engrave(ctx: &mut Ctx, Page { text }: Page) -> Result {
    let notes = BTreeMap::from([(text.clone(), 1), ("gold".to_owned(), 7)]);
    *ctx.resource_mut::<Plaque>()? = Plaque { text, notes };
    Ok(())
}

fn write(cx: &mut ServiceCtx, diary: &mut Diary, Write { text, pages }: Write) -> Result {
    diary.title.clone_from(&text);
    pages.into_iter().try_for_each(|number| cx.put_row(number, &Page { text: text.clone() }))?;
    cx.start_timer(remind, "", Schedule::at(cx.now() + Duration::from_hours(24)), Page { text })
}

fn read(_: &mut ServiceCtx, _: &mut Diary, _: Room) -> Result {
    Ok(())
}

fn remind(_: &mut ServiceCtx, diary: &mut Diary, page: Page) -> Result {
    diary.title = page.text;
    Ok(())
}

fn stash(cx: &mut ServiceCtx, _: &mut Diary, Stash { slot }: Stash) -> Result {
    cx.transfer(Enclosed, slot, cx.goods(Enclosed)?, "test")
}

fn pin(_: &mut ServiceCtx, board: &mut Board, page: Page) -> Result {
    board.title = page.text;
    Ok(())
}

fn buy(_: &mut ServiceCtx, purchases: &mut Purchases, page: Page) -> Result {
    *purchases = Purchases { title: page.text, count: purchases.count + 1 };
    Ok(())
}

fn diaries(app: &mut App) {
    app.rows::<Page>().service_command("diary.write", write).serve(remind).serve(stash).serve(pin).serve(buy);
    app.on_character_event(|_: &mut ServiceCtx, purchases: &mut Purchases, event: CharacterEvent| {
        if let Fate::Erased { .. } = event.fate {
            purchases.title.clear();
        }
        Ok(())
    });
    app.on_character_export("bought", |_, it: &Purchases, _| Ok(Some(Page { text: it.title.clone() })));
    app.custom_privacy::<Purchases>().resource::<Plaque>();
    // Hooks for guests do not replace the default.
    app.on_character_event(|_: &mut ServiceCtx, _: &mut Diary, _: CharacterEvent| Ok(()));
    app.on_character_export("guests", |_, _: &Diary, _| Ok(None::<Page>));
    app.template(Template::<House>::new("house").open_ground(10.0).persistent().on(engrave));
    app.template(Template::<Room>::new("room").open_ground(10.0).persistent());
}

fn note(world: &mut TestWorld, who: Entity, text: &'static str, pages: std::ops::Range<u32>) {
    let id = world.character_id(who);
    let message = move || Write { text: text.into(), pages: pages.clone().collect() };
    world.run(who, move |ctx| ctx.send(To::key(write, id), message())).unwrap();
}

#[test]
fn an_export_has_all_rows_and_an_erasure_leaves_only_what_belongs_to_others() {
    let (mut world, ada, bob) = start_with(diaries);
    let id = world.character_id(ada);
    note(&mut world, ada, "Elm Street", 0..600);
    note(&mut world, bob, "Oak Lane", 0..3);
    let send = move |ctx: &mut Ctx| {
        ctx.send(To::key(pin, id.0), Page { text: "Notice".into() })?;
        ctx.send(To::key(buy, id), Page { text: "Elm invoice".into() })?;
        ctx.dispatch(instances::spawn(id, House))?;
        ctx.dispatch(instances::spawn(id.0, Room))
    };
    world.run(ada, send).unwrap();
    settle(&mut world);

    let parts = world.export(ada);
    let export = json!(parts).to_string();
    assert_eq!(parts.iter().filter(|part| part["row"] == "Page").count(), 600);
    assert!(parts.contains(&json!({ "service": "Diary", "key": id.to_string(), "data": { "title": "Elm Street" } })));
    assert!(export.contains("Elm invoice") && export.contains("house"), "{export}");
    assert!(["Oak", "Notice", "room"].iter().all(|other| !export.contains(other)), "{export}");

    world.leave(ada);
    world.erase(ada);
    settle(&mut world);
    assert!(!world.services_contain("Elm"));
    assert_eq!((&*world.state::<Board>(id).title, world.state::<Purchases>(id).count), ("Notice", 1));
    assert_eq!(world.export(bob).iter().filter(|part| part["service"] == "Diary").count(), 4);
    let open = world.service_command("instance.list", "", json!({})).unwrap();
    assert_eq!(Vec::from_iter(open["instances"].as_array().unwrap().iter().map(|it| &it["template"])), ["room"]);
}

#[test]
fn goods_in_an_erased_key_are_destroyed_or_go_back_to_their_sender() {
    let (mut world, ada, bob) = start_with(diaries);
    let id = world.character_id(ada);
    for (who, number) in [ada, bob].into_iter().cycle().zip(0..40) {
        let message = move || Stash { slot: number.to_string() }.enclose(who, ("gold", 1));
        world.run(who, move |ctx| ctx.send(To::key(stash, id), message())).unwrap();
    }
    settle(&mut world);
    assert_eq!(world.export(ada).iter().filter(|part| part["row"] == "slot").count(), 40);
    world.leave(ada);
    world.erase(ada);
    settle(&mut world);
    assert_eq!((world.balance(bob, "gold"), world.kept()), (100, vec![]));
    assert!(world.export(ada).iter().all(|part| part["service"] != "Diary"));
}

#[test]
fn what_arrives_just_after_an_erasure_is_erased_too() {
    let (mut world, ada, bob) = start_with(diaries);
    let id = world.character_id(ada);
    note(&mut world, ada, "Elm Street", 0..1);
    world.leave(ada);
    world.erase(ada);
    world.service_command("diary.write", &id.to_string(), json!({ "text": "Elm again", "pages": [1] })).unwrap();
    world.leave(bob);
    world.restart_after_each_tick(false);
    world.advance(Duration::from_mins(11));
    assert!(!world.services_contain("Elm"));
}

#[test]
fn what_an_earlier_release_has_stored_is_covered_without_another_write() {
    let game = |app: &mut App| {
        app.plugin(crate::game).plugin(diaries).serve(read);
    };
    let mut world = TestWorld::with_behaviour(game, 1, 1, 6);
    world.restart_after_each_tick(false);
    // Enough for several service groups.
    let players = Vec::from_iter((0..9).map(|number| world.join(&format!("Writer{number}"))));
    for (number, &who) in players.iter().enumerate() {
        let id = world.character_id(who);
        note(&mut world, who, if number < 4 { "Elm Street" } else { "Oak Lane" }, 0..70);
        world.run(who, move |ctx| ctx.send(To::key(pin, id.0), Page { text: "Notice".into() })).unwrap();
        if [0, 8].contains(&number) {
            world.run(who, move |ctx| ctx.dispatch(instances::spawn(id, House))).unwrap();
        }
    }
    settle(&mut world);
    world.upgrade(game).unwrap();
    settle(&mut world);
    let (first, reader) = (world.character_id(players[0]), world.character_id(players[8]));
    for &who in &players[..4] {
        world.leave(who);
        world.erase(who);
    }

    let visit = move |ctx: &mut Ctx| {
        ctx.send(To::key(read, reader), Room)?;
        ctx.dispatch(instances::spawn(reader, House))
    };
    world.run(players[8], visit).unwrap();
    world.advance(Duration::from_secs(10));
    assert!(!world.services_contain("Elm"));
    for &who in &players[4..] {
        assert_eq!(world.export(who).iter().filter(|part| part["service"] == "Diary").count(), 71);
    }
    assert_eq!(world.state::<Board>(first).title, "Notice");
    let open = world.service_command("instance.list", "", json!({})).unwrap();
    assert_eq!(Vec::from_iter(open["instances"].as_array().unwrap().iter().map(|it| &it["id"])), [&reader.to_string()]);
}

#[test]
fn a_house_is_exported_with_its_content_and_leaves_no_text_in_its_region() {
    let seen = std::sync::Arc::new(std::sync::Mutex::new(String::new()));
    let last = seen.clone();
    let mut world = TestWorld::new(move |app: &mut App| {
        let last = last.clone();
        app.plugin(crate::game).plugin(diaries).invariant("plaques", move |all| {
            let plaques = all.resources::<Plaque>().map(|it| json!([it.text, it.notes]));
            *last.lock().unwrap() = json!(Vec::from_iter(plaques)).to_string();
            Ok(())
        });
    });
    let ada = world.join("Ada");
    let id = world.character_id(ada);
    world.run(ada, move |ctx| ctx.dispatch(instances::spawn(id, House))).unwrap();
    world.advance(Duration::from_secs(2));
    let page = || Page { text: "Elm Street".into() };
    world.run(ada, move |ctx| ctx.dispatch(instances::send::<House, _>(id, page()))).unwrap();
    world.advance(Duration::from_secs(1));
    let export = json!(world.export(ada)).to_string();
    assert!(export.contains(r#""text":"Elm Street""#), "{export}");

    world.leave(ada);
    world.erase(ada);
    world.advance(Duration::from_secs(2));
    world.check_invariants().unwrap();
    assert_eq!(*seen.lock().unwrap(), r#"[["",{"gold":7}]]"#);
}
