//! Mail. Postage is 1 gold.

use marchland_economy::mail::{
    FROM_ONE_MAX, MailBrowse, MailId, MailLetter, MailPage, MailReturned, MailSend, MailTake,
};

use crate::*;

pub fn letter(lot: Lot, price: u64) -> MailSend {
    MailSend { to: "bob".into(), text: "Dear Bob,\n<b>hello</b>".into(), lots: vec![lot], price }
}

pub fn letters(world: &mut TestWorld, who: Entity) -> Vec<MailLetter> {
    world.call::<MailPage>(who, "mail.list", MailBrowse::default()).unwrap().letters
}

pub fn sent(lot: Lot, price: u64) -> (TestWorld, Entity, Entity, MailTake) {
    let (mut world, ada, bob) = start();
    world.act(ada, "mail.send", letter(lot, price)).unwrap();
    let MailLetter { id, lots, price, .. } = letters(&mut world, bob).remove(0);
    (world, ada, bob, MailTake { id, lots, price })
}

#[test]
fn coins_cannot_be_taken_twice() {
    let (mut world, ada, bob, take) = sent(Lot::new("gold", 40), 0);
    let calls = [(); 2].map(|()| world.begin(bob, "mail.take", take.clone()));
    assert_eq!(calls.map(|call| world.outcome(call).is_ok()), [true, false]);
    assert_eq!([ada, bob].map(|who| has(&mut world, who)[0]), [59, 140]);
}

#[test]
fn cash_on_delivery_is_paid_once_for_all_goods_even_if_the_reply_is_lost() {
    let (mut world, ada, bob, take) = sent(wood(4), 30);
    refused(world.act(bob, "mail.take", MailTake { price: 29, ..take.clone() }), "the letter costs 30 gold");
    refused(world.act(ada, "mail.take", take.clone()), "no such letter");
    let half = MailTake { lots: vec![wood(2)], ..take };
    world.begin(bob, "mail.take", half.clone());
    world.tick();
    world.leave(bob);
    world.join("Bob");
    refused(world.act(bob, "mail.take", half), "not enough wood");
    world.restart(EXPIRY);
    assert_eq!([ada, bob].map(|who| has(&mut world, who)), [[129, 6], [70, 14]]);
}

#[test]
fn a_letter_keeps_its_goods_when_it_is_deleted_or_the_bag_is_full() {
    let (mut world, _, bob, take) = sent(wood(4), 30);
    fill_bag(&mut world, bob);
    refused(world.act(bob, "mail.delete", MailId { id: take.id }), "goods first");
    refused(world.act(bob, "mail.take", take.clone()), "the bag is full");
    burn(&mut world, bob, ("stone", 1));
    world.act(bob, "mail.take", take.clone()).unwrap();
    world.act(bob, "mail.delete", MailId { id: take.id }).unwrap();
    assert_eq!((has(&mut world, bob), letters(&mut world, bob).len()), ([70, 14], 0));
}

#[test]
fn unpaid_goods_return_on_request_on_expiry_and_when_the_receiver_is_erased() {
    for way in 0..3 {
        let (mut world, ada, bob, take) = sent(wood(4), 30);
        match way {
            0 => world.act(bob, "mail.send_back", MailId { id: take.id }).unwrap(),
            1 => world.restart(EXPIRY),
            _ => world.erase(bob),
        }
        assert_eq!((has(&mut world, ada), world.kept()), ([99, 10], vec![]));
        assert_eq!(world.events::<MailReturned>(ada)[0].lots, [wood(4)]);
        assert!(!world.services_contain("Dear Bob"));
    }
}

#[test]
fn a_sender_is_renamed_exported_and_erased_and_its_returned_goods_are_burned() {
    let (mut world, ada, bob, _) = sent(wood(4), 30);
    world.leave(ada);
    world.change_character(ada, Some("Adelheid"));
    let shown = letters(&mut world, bob).remove(0);
    assert_eq!((&*shown.from, &*shown.text), ("Adelheid", "Dear Bob,\n<b>hello</b>"));
    assert!([ada, bob].iter().all(|who| json!(world.export(*who)).to_string().contains("Dear Bob")));
    world.erase(ada);
    assert!(!world.services_contain("Dear Bob") && !world.services_contain("Adelheid"));
    world.restart(EXPIRY);
    assert_eq!((world.kept(), world.supply("wood").burned["owner gone"]), (vec![], 4));
}

#[test]
fn a_refused_letter_costs_nothing() {
    let (mut world, ada, bob) = start();
    for (to, why) in [("Ada", "yourself"), ("Nobody", "no character")] {
        refused(world.act(ada, "mail.send", MailSend { to: to.into(), ..letter(wood(1), 0) }), why);
    }
    refused(world.act(ada, "mail.send", letter(wood(1), u64::MAX)), "too large");
    refused(world.act(ada, "mail.send", letter(Lot::new("gold", 100), 0)), "1 more needed");
    refused(world.act(ada, "mail.send", MailSend { text: "\u{1b}[2J".into(), ..letter(wood(1), 0) }), "control");
    world.act(bob, "friends.block", by("Ada")).unwrap();
    refused(world.act(ada, "mail.send", letter(wood(1), 0)), "ignoring");
    world.leave(bob);
    world.set_deleted(bob, true);
    refused(world.act(ada, "mail.send", letter(wood(1), 0)), "no character");
    assert_eq!(has(&mut world, ada), [100, 10]);
}

#[test]
fn one_sender_cannot_fill_a_mailbox_and_a_full_one_is_listed_and_erased() {
    let mut world = TestWorld::new(|app: &mut App| _ = app.assets(csv(ASSETS)).plugin(Mail::new("gold")));
    let (bob, long) = (world.join("Bob"), MailSend { text: "x".repeat(500), ..letter(Lot::new("sword", 8), 0) });
    let senders = ["A", "B", "C", "D", "E", "F"].map(|name| {
        let who = world.join(name);
        world.mint(who, ("sword", 200));
        (0..if name == "F" { 0 } else { FROM_ONE_MAX })
            .for_each(|_| world.act(who, "mail.send", long.clone()).unwrap());
        refused(world.act(who, "mail.send", long.clone()), "the mailbox is full");
        who
    });
    let (mut ids, mut from) = (BTreeSet::new(), Some(u64::MAX));
    while from.is_some() {
        let page: MailPage = world.call(bob, "mail.list", MailBrowse { from }).unwrap();
        assert!(page.letters.iter().all(|letter| ids.insert(letter.id)));
        from = page.next;
    }
    world.erase(bob);
    assert_eq!((ids.len(), senders.map(|who| world.balance(who, "sword"))), (100, [200; 6]));
}
