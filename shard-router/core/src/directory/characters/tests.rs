use marchland_proto::storage::directory_entry::Body as Entry;
use marchland_proto::storage::{ChannelMessage, Maintenance, Moved};
use proptest::prelude::*;

use super::*;
use crate::directory::testing::{Directory, region, sign_in};
use crate::names::Name;

fn named(name: &str) -> CharacterName {
    CharacterName { name: name.into(), folded_name: Name::parse(name).unwrap().folded().into(), options: String::new() }
}

fn ban(until_ms: u64) -> What {
    What::Ban(Sanction { until_ms, reason: "why".into(), notice: "banned: why".into() })
}

/// Accounts have two slots.
fn order(directory: &mut Directory, account: &str, character: u64, what: What) -> Code {
    let (request_id, account, what) = (directory.index, account.to_owned(), Some(what));
    let order = CharacterOrder { request_id, account, character, slots: 2, by_player: false, what };
    let code = directory.apply(Entry::Characters(order)).code;
    directory.check();
    Code::from_u32(code).unwrap()
}

fn directives(directory: &Directory, to: u32) -> Vec<Directive> {
    let directive =
        |message: ChannelMessage| if let Some(Body::Directive(it)) = message.body { Some(it) } else { None };
    directory.posted(region(to)).into_iter().filter_map(directive).collect()
}

#[test]
fn a_deleted_character_keeps_its_name_and_frees_its_slot_until_it_is_erased() {
    let directory = &mut Directory::begun(1);
    let created = ["Ada", "Bo", "Cy"].map(|name| order(directory, "a", 0, What::Create(named(name))));
    assert_eq!(created, [Code::Ok, Code::Ok, Code::TooManyCharacters]);
    assert_eq!(order(directory, "b", 1, What::Delete(0)), Code::NoCharacter);
    // Each entry is 50 ms after the one before it.
    assert_eq!(order(directory, "a", 1, What::Delete(250)), Code::Ok);
    assert_eq!(order(directory, "a", 1, What::EraseDue(true)), Code::Refused);
    assert_eq!(order(directory, "b", 0, What::Create(named("ADA"))), Code::NameTaken);
    assert_eq!(order(directory, "a", 0, What::Create(named("Cy"))), Code::Ok);
    assert_eq!(order(directory, "a", 1, What::Undelete(true)), Code::TooManyCharacters);
    assert_eq!(order(directory, "a", 1, What::EraseDue(true)), Code::Ok);
    assert_eq!(order(directory, "b", 0, What::Create(named("ADA"))), Code::Ok);
    assert_eq!((directory.character(1).name.as_str(), directory.character(4).name.as_str()), ("", "ADA"));
}

#[test]
fn only_staff_sign_in_during_maintenance_and_nobody_to_a_closed_world() {
    let directory = &mut Directory::begun(1);
    let mut admitted = |what: What| {
        assert_eq!(order(directory, "a", 0, what), Code::Ok);
        [("a", "Ada"), ("b", "Bo")].map(|(account, name)| {
            let entry = sign_in(account, name, directory.index);
            Code::from_u32(directory.apply(Entry::SignIn(entry)).code).unwrap()
        })
    };
    let maintenance = |notice: &str, is_closed| What::Maintenance(Maintenance { notice: notice.into(), is_closed });
    assert_eq!(admitted(What::Staff(true)), [Code::Ok; 2]);
    assert_eq!(admitted(maintenance("gone", true)), [Code::Maintenance; 2]);
    assert_eq!(admitted(maintenance("back soon", false)), [Code::Ok, Code::Maintenance]);
    assert_eq!(admitted(What::Staff(false)), [Code::Maintenance; 2]);
    assert_eq!(admitted(maintenance("", false)), [Code::Ok; 2]);
    let ends = Vec::from_iter(directives(directory, 1).into_iter().map(|it| (it.character, it.text)));
    assert_eq!(ends, [(1, "back soon".to_owned())], "losing the role ends the session");
}

#[test]
fn a_repeated_order_creates_nothing_again() {
    let (mut directory, what) = (Directory::begun(1), Some(What::Create(named("Ada"))));
    let order = CharacterOrder { request_id: 7, account: "a".into(), what, ..CharacterOrder::default() };
    let answers = [(); 2].map(|()| directory.apply(Entry::Characters(order.clone())));
    assert_eq!((answers[0].code, &answers[0], directory.counters().last_character), (0, &answers[1], 1));
}

#[test]
fn a_ban_follows_a_character_across_a_border_and_outlasts_erasure() {
    let directory = &mut Directory::begun(2);
    directory.sign_in("a", "Ada", 1);
    let (here, there) = if directory.character(1).region == 1 { (1, 2) } else { (2, 1) };
    directory.located(region(here), 1, 1, 1);
    order(directory, "a", 0, ban(u64::MAX));
    let missed = Some(Body::Directive(directives(directory, here).remove(0)));
    let message = Some(Box::new(ChannelMessage { body: missed, ..ChannelMessage::default() }));
    directory.deliver(region(here), 2, Body::Moved(Box::new(Moved { character: 1, message })));
    assert_eq!(directives(directory, there), []);
    directory.located(region(there), 1, 1, 2);
    assert_eq!(directives(directory, there)[0].text, "banned: why");
    order(directory, "a", 0, What::EraseAll(true));
    assert_eq!(directory.sign_in("a", "Ada", 2).code, Code::Banned as u32);
    let soon = directory.counters().now_ms + 75;
    order(directory, "a", 0, ban(soon));
    assert_eq!(directory.sign_in("a", "Ada", 3).code, 0, "a ban has outlasted its time");
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 48,
        rng_seed: proptest::test_runner::RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn no_orders_break_the_indexes(steps in prop::collection::vec((0..9, 0..2_usize, 1..6_u64, 0..4_usize), 1..50)) {
        let directory = &mut Directory::begun_with_vaults(2, 1);
        for (kind, account, id, name) in steps {
            let (account, name) = (["a", "b"][account], ["Ada", "ADA", "Bo", "Cy"][name]);
            let what = match kind {
                0 | 1 => What::Create(named(name)),
                2 => What::Rename(named(name)),
                3 => What::Delete(id * 40),
                4 => What::Undelete(true),
                5 => What::EraseDue(true),
                6 => ban(id % 2 * u64::MAX),
                7 if id == 1 => What::EraseAll(true),
                _ => {
                    let request_id = directory.index;
                    directory.sign_in(account, name, request_id);
                    What::Kick("out".into())
                }
            };
            order(directory, account, id, what);
        }
    }
}
