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
    assert_eq!((world.balance(ada, "gem"), world.kept()), (40, vec![]));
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
