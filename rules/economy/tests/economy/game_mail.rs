//! Letters from the game.

use marchland_economy::mail::{GameLetter, MailArrived, MailBrowse, MailId, MailTake};

use crate::*;

fn gift() -> GameLetter {
    GameLetter::new("Inn", "Sorry").with(Goods::of("gem", 5).and(("sword", 1)), "compensation")
}

#[test]
fn a_reward_is_taken_once_and_its_rest_arrives_when_it_expires() {
    let (mut world, ada, _) = start();
    world.run(ada, move |ctx| ctx.dispatch(gift().to(ctx.character(ada)?.id))).unwrap();
    let letter = mail::letters(&mut world, ada).remove(0);
    assert_eq!(letter.from, "Game: Inn");
    refused(world.act(ada, "mail.send_back", MailId { id: letter.id }), "take the letter's goods");
    let take = MailTake { id: letter.id, lots: vec![Lot::new("gem", 3)], price: 0 };
    let calls = [(); 2].map(|()| world.begin(ada, "mail.take", take.clone()));
    assert_eq!(calls.map(|call| world.outcome(call).is_ok()), [true, false]);
    world.restart(EXPIRY);
    settle(&mut world);
    assert!(mail::letters(&mut world, ada).is_empty());
    assert_eq!(["gem", "sword"].map(|asset| world.supply(asset).minted["compensation"]), [5, 1]);
}

#[test]
fn everyone_who_existed_gets_a_letter_once_however_late() {
    let (mut world, ada, bob) = start();
    world.leave(bob);
    let send =
        |ctx: &mut Ctx| (0..16).try_for_each(|it| ctx.dispatch(gift().to_everyone(&format!("outage {}", it / 2))));
    world.run(ada, send).unwrap();
    let racing = world.begin(ada, "mail.list", MailBrowse::default());
    assert_eq!(mail::letters(&mut world, ada).len(), 8);
    world.outcome(racing).unwrap();
    refused(world.service_command("mail.post_to_all", "outage 1", json!({ "text": "Other" })), "another letter");
    world.service_command("mail.recall", "outage 1", json!({})).unwrap();

    world.restart(10 * EXPIRY);
    let [_, late] = ["Bob", "Late"].map(|name| world.join(name));
    settle(&mut world);
    assert_eq!(world.events::<MailArrived>(bob).len(), 7);
    assert_eq!([ada, bob, late].map(|who| mail::letters(&mut world, who).len()), [0, 7, 0]);
    assert_eq!((world.balance(ada, "gem"), world.kept()), (35, vec![]));
}

#[test]
fn a_game_masters_mistakes_are_refused_and_an_erasure_removes_the_letter() {
    let (mut world, ada, _) = start();
    let mut post =
        |to, goods| world.service_command("mail.post", to, json!({ "text": "About your ticket", "goods": goods }));
    refused(post("Ada", "5 glod"), "`gold`");
    refused(post("Ada", "300 sword"), "at most 256");
    refused(post("Nobody", ""), "no character");
    post("Ada", "5 gold").unwrap();
    assert!(world.services_contain("About your ticket"));
    world.erase(ada);
    world.restart(EXPIRY);
    settle(&mut world);
    assert_eq!((world.services_contain("About your ticket"), world.kept()), (false, vec![]));
}

#[test]
fn a_recall_reaches_delivered_copies_and_uses_up_the_name() {
    let (mut world, ada, _) = start();
    let post = |world: &mut TestWorld| world.service_command("mail.post_to_all", "oops", json!({ "text": "Hello" }));
    post(&mut world).unwrap();
    assert_eq!(mail::letters(&mut world, ada).len(), 1);
    world.service_command("mail.recall", "oops", json!({})).unwrap();
    assert!(mail::letters(&mut world, ada).is_empty());
    refused(post(&mut world), "was recalled");
}

#[test]
fn an_expired_reward_loses_only_the_asset_that_a_patch_retires() {
    let game = |retired: bool| {
        move |app: &mut App| {
            app.assets(csv(&format!("id,form,retired\ngem,currency,\nsword,unique,{retired}")));
            app.plugin(Mail { kept_for: EXPIRY, ..Mail::new("gem") });
        }
    };
    let mut world = TestWorld::new(game(false));
    let ada = world.join("Ada");
    world.run(ada, move |ctx| ctx.dispatch(gift().to(ctx.character(ada)?.id))).unwrap();
    world.leave(ada);
    world.advance(2 * EXPIRY);
    world.upgrade(game(true)).unwrap();
    world.join("Ada");
    world.advance(EXPIRY);
    assert_eq!((["gem", "sword"].map(|asset| world.balance(ada, asset)), world.kept()), ([5, 0], vec![]));
}
