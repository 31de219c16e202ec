//! Messages and letters of behaviour 1 are handled, returned or kept.

use super::SECOND;
use crate::mail::{Address, Content, Mail};
use crate::prelude::*;
use crate::stored::encode;
use crate::{Bytes, KeptState};

/// Every receiver refuses this amount.
const TOO_MUCH: u32 = 100;
/// The order panics on this amount.
const CURSED: u32 = 13;

#[derive(Component, Default)]
struct Purse {
    gold: u32,
}

#[derive(Message)]
struct Gold {
    gold: u32,
}

#[derive(Message, Default)]
struct Bank {
    returned: u32,
}

#[derive(Message, Default)]
#[message(name = "MarchlandHome")]
struct OldHome {
    report: u64,
    region: Option<u32>,
    confirmed: u64,
    sent: u64,
    last: u64,
    expired: u64,
}

#[derive(Message)]
#[message(name = "MarchlandLetter")]
struct OldLetter {
    content: Content,
    code: u32,
    body: Bytes,
    is_transient: bool,
    returns_to: Option<Address>,
}

fn earn(ctx: &mut Ctx<'_>, who: Entity, Gold { gold }: Gold) -> Result {
    assert!(gold != CURSED, "planted");
    ctx.get_mut::<Purse>(who)?.gold += gold;
    (gold != TOO_MUCH).or_refuse("the purse is full")
}

fn game(app: &mut App) {
    app.every_character::<Purse>().event::<Gold>().on(earn).character_command("grant", earn);
    app.serve(|_: &mut ServiceCtx<'_>, _: &mut Bank, Gold { gold }| (gold != TOO_MUCH).or_refuse("the bank is full"));
    app.serve_returned(|_: &mut ServiceCtx<'_>, bank: &mut Bank, Gold { gold }| {
        bank.returned += gold;
        Ok(())
    });
}

fn letter(content: Content, gold: u32) -> OldLetter {
    let returns_to = matches!(content, Content::Message).then(|| Address::of::<Bank>("sender"));
    OldLetter { content, code: Gold::CODE, body: encode(&Gold { gold }).into(), is_transient: false, returns_to }
}

/// Ada signs in, and finds these letters from before the upgrade.
fn sign_in_with(letters: Vec<OldLetter>) -> (TestWorld, Entity) {
    let mut world = TestWorld::new(game);
    world.allow_failures();
    let ada = world.join("Ada");
    let key = world.character_id(ada).to_string();
    world.leave(ada);
    world.settle();
    // Plain decoding drops the later fields.
    let mut home = OldHome::decode(world.encoded_state(OldHome::CODE, key.clone()).unwrap()).unwrap();
    for letter in letters {
        home.last += 1;
        world.put_row(OldHome::NAME, &key, home.last, &letter);
    }
    world.put_state(&key, &home);
    world.rewind_services(1);
    world.join("Ada");
    world.advance(2 * SECOND);
    (world, ada)
}

#[test]
fn old_letters_arrive_in_order_and_a_refused_one_returns_to_its_sender() {
    let mut letters = Vec::from_iter((0..200).map(|gold| letter(Content::Event, gold)));
    letters.extend([letter(Content::Message, TOO_MUCH), letter(Content::Message, 7)]);
    let (mut world, ada) = sign_in_with(letters);
    assert!(world.events::<Gold>(ada).iter().map(|event| event.gold).eq(0..200));
    assert_eq!(world.get::<Purse>(ada).gold, 7);
    assert_eq!(world.state::<Bank>("sender").returned, TOO_MUCH);
    assert!(world.kept().is_empty());
}

#[test]
fn an_old_order_that_fails_is_kept() {
    let order = |gold: u32| OldLetter {
        content: Content::Command { name: "grant".into(), caller: format!("4 shop{gold}") },
        code: 0,
        body: format!(r#"{{"gold":{gold}}}"#).into(),
        is_transient: false,
        returns_to: None,
    };
    let (mut world, ada) = sign_in_with(vec![order(CURSED), order(7)]);
    assert_eq!(world.get::<Purse>(ada).gold, 7);
    assert_eq!(Vec::from_iter(world.kept().iter().map(|kept| kept.state)), [KeptState::Failed]);
}

#[test]
fn an_old_message_to_a_key_returns_to_its_sender() {
    let mut world = TestWorld::new(game);
    world.rewind_services(1);
    let mail = Mail::new::<Bank, _>("receiver", &Gold { gold: TOO_MUCH });
    world.queue_mail(&Mail { returns_to: Some(Address::of::<Bank>("sender")), ..mail });
    world.advance(SECOND);
    assert_eq!(world.state::<Bank>("sender").returned, TOO_MUCH);
}
