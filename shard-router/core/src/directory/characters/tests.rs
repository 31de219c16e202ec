use marchland_proto::storage::directory_entry::Body as Entry;
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::{
    ChannelMessage, DirectChange, EndLogin, IndexedName, LocationUpdate, Maintenance, Moved, OperationOrder,
    SignInOrder, UpkeepOrder,
};
use marchland_types::names::Name;
use proptest::prelude::*;

use super::*;
use crate::directory::testing::{Directory, region, sign_in};
use crate::reason;

fn named(name: &str) -> CharacterName {
    CharacterName {
        name: name.into(),
        folded_name: Name::parse(name).unwrap().folded().into(),
        options: String::new(),
        skeletons: names::skeleton_hashes(name),
    }
}

fn ban(until_ms: u64) -> What {
    What::Ban(Sanction { until_ms, reason: "why".into(), notice: "banned: why".into() })
}

/// Accounts have two slots.
fn order(directory: &mut Directory, account: &str, character: u64, what: What) -> Code {
    order_by(directory, false, (account, character), what)
}

fn order_by(directory: &mut Directory, by_player: bool, (account, character): (&str, u64), what: What) -> Code {
    let (request_id, account, what) = (directory.index, account.to_owned(), Some(what));
    let order =
        CharacterOrder { request_id, account, character, slots: 2, by_player, what, keeps_names: true, record: None };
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
fn an_audit_record_is_stored_only_with_its_change() {
    let directory = &mut Directory::begun(1);
    order(directory, "a", 0, What::Create(named("Ada")));
    for (account, is_recorded) in [("b", false), ("a", true)] {
        let change = Some(Change::Direct(DirectChange::default()));
        directory.apply(Entry::Characters(CharacterOrder {
            account: account.into(),
            character: 1,
            what: Some(What::Kick("bye".into())),
            record: Some(OperationOrder { change, ..OperationOrder::default() }),
            ..CharacterOrder::default()
        }));
        assert_eq!(directory.records.contains_key(&Key::Operation(1).encode()), is_recorded);
    }
}

#[test]
fn an_erasure_removes_the_names_of_renames_even_from_an_account_that_remains() {
    let directory = &mut Directory::begun(1);
    directory.apply(Entry::Upkeep(UpkeepOrder { reserves_names: true, ..UpkeepOrder::default() }));
    order(directory, "a", 0, What::Create(named("Vile")));
    order(directory, "a", 1, What::Rename(named("Good")));
    let has = |directory: &Directory, name: &str| {
        directory.records[&Key::Account("a".into()).encode()].windows(name.len()).any(|it| it == name.as_bytes())
    };
    assert!(has(directory, "Vile") && directory.records.contains_key(&names::former_name_key("vile").encode()));
    order(directory, "a", 1, What::Delete(0));
    assert_eq!(order(directory, "a", 1, What::EraseDue(true)), Code::Ok);
    assert!(!has(directory, "Vile") && !has(directory, "Good"));
    assert!(!directory.records.contains_key(&names::former_name_key("vile").encode()));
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

fn migrate(directory: &mut Directory) {
    let name =
        |character| IndexedName { character, skeletons: names::skeleton_hashes(&directory.character(character).name) };
    let names = (1..=directory.counters().last_character).map(name).collect();
    directory.apply(Entry::Upkeep(UpkeepOrder { names, ..UpkeepOrder::default() }));
}

#[test]
fn a_replica_that_drops_the_new_fields_agrees_until_the_upgrade() {
    let [new, old] = [true, false].map(|knows| {
        let mut directory = Directory::begun(1);
        let skeletons = Vec::from_iter(knows.then_some(7));
        directory.apply(Entry::SignIn(SignInOrder {
            skeletons: skeletons.clone(),
            login: knows.into(),
            ..sign_in("a", "Ada", 1)
        }));
        order(&mut directory, "a", 1, What::Rename(CharacterName { skeletons, ..named("Bo") }));
        assert_eq!(directory.sign_in("a", "Ada", 2).character, 2);
        directory.records
    });
    assert_eq!(new, old);
}

#[test]
fn existing_lookalikes_keep_working_and_new_ones_are_refused_until_all_are_gone() {
    let directory = &mut Directory::begun(1);
    let enter = |directory: &mut Directory| {
        [("a", "Bill"), ("b", "Bi1l")]
            .map(|(account, name)| directory.sign_in(account, name, directory.index).character)
    };
    assert_eq!(enter(directory), [1, 2]);
    migrate(directory);
    assert_eq!(enter(directory), [1, 2]);
    assert_eq!(directory.sign_in("c", "Bil1", 0).code, Code::NameTaken as u32);
    order(directory, "a", 0, What::EraseAll(true));
    assert_eq!(order(directory, "c", 0, What::Create(named("Bil1"))), Code::NameTaken);
    order(directory, "b", 2, What::Rename(named("Bo")));
    assert_eq!(order(directory, "c", 0, What::Create(named("Bil1"))), Code::Ok);
    assert_eq!(order(directory, "b", 2, What::Rename(named("Bill"))), Code::NameTaken);
}

#[test]
fn a_forced_rename_sticks_and_no_former_name_is_created_at_sign_in() {
    let directory = &mut Directory::begun(1);
    migrate(directory);
    directory.sign_in("a", "Ada", 1);
    let rename = |directory: &mut Directory, name: &str| order_by(directory, true, ("a", 1), What::Rename(named(name)));
    assert_eq!(rename(directory, "Vile"), Code::Ok);
    assert_eq!(order(directory, "a", 1, What::Rename(named("Player"))), Code::Ok);
    assert_eq!(["Ada", "VILE"].map(|name| directory.sign_in("a", name, 2).code), [Code::NoCharacter as u32; 2]);
    assert_eq!(rename(directory, "Vile2"), Code::Refused);
    directory.index += NAME_LOCK_MS / 50;
    (0..70).for_each(|number| assert_eq!(rename(directory, &format!("Hero{number}")), Code::Ok));
    assert_eq!(rename(directory, "Vi1e"), Code::BadName);
    assert_eq!(order_by(directory, true, ("a", 0), What::Create(named("vile"))), Code::BadName);
    assert_eq!(order_by(directory, true, ("a", 0), What::Create(named("Hero68"))), Code::Ok);
}

#[test]
fn a_former_name_is_reserved_for_its_account_until_its_time_is_over_or_its_character_is_erased() {
    let directory = &mut Directory::begun(1);
    directory.apply(Entry::Upkeep(UpkeepOrder { reserves_names: true, ..UpkeepOrder::default() }));
    let rename = |directory: &mut Directory, who, name: &str| order_by(directory, true, who, What::Rename(named(name)));
    let (owner, stranger) = (("a", 1), ("b", 2));
    directory.sign_in("a", "Bill", 1);
    directory.sign_in("b", "Eve", 2);
    assert_eq!(rename(directory, owner, "Will"), Code::Ok);
    for name in ["Bill", "BILL", "Bi1l"] {
        assert_eq!(rename(directory, stranger, name), Code::NameTaken);
        assert_eq!(order_by(directory, true, ("b", 0), What::Create(named(name))), Code::NameTaken);
        assert_eq!(directory.sign_in("b", name, directory.index).code, Code::NameTaken as u32);
    }
    assert_eq!([rename(directory, owner, "Bill"), rename(directory, owner, "Liam")], [Code::Ok; 2]);
    directory.index += names::RESERVED_MS / 50;
    assert_eq!([rename(directory, stranger, "Bill"), rename(directory, owner, "Sam")], [Code::Ok; 2]);
    assert_eq!(rename(directory, stranger, "Liam"), Code::NameTaken);
    order(directory, "a", 0, What::EraseAll(true));
    assert_eq!(rename(directory, stranger, "Liam"), Code::Ok);

    directory.sign_in("c", "Cy", directory.index);
    assert_eq!(order(directory, "c", 3, What::Rename(named("Bill"))), Code::Ok, "a game master may");
    let reserved = |directory: &Directory| {
        directory.records.keys().filter(|key| matches!(Key::decode(key), Ok(Key::Reserved(_)))).count()
    };
    (0..200).for_each(|number| assert_eq!(rename(directory, stranger, &format!("Hero{number}")), Code::Ok));
    assert!(reserved(directory) <= 3 * 65);
    ["b", "c"].into_iter().for_each(|account| _ = order(directory, account, 0, What::EraseAll(true)));
    assert_eq!(reserved(directory), 0);
}

#[test]
fn the_end_of_a_login_spares_the_session_of_another() {
    let directory = &mut Directory::begun(1);
    migrate(directory);
    directory.apply(Entry::SignIn(SignInOrder { login: 2, ..sign_in("a", "Ada", 1) }));
    for (login, ends) in [(1, 0), (2, 1), (2, 1)] {
        order(directory, "a", 1, What::EndLogin(EndLogin { login, notice: "out".into() }));
        assert_eq!(directives(directory, 1).len(), ends);
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 48,
        rng_seed: proptest::test_runner::RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn no_orders_break_the_indexes(steps in prop::collection::vec((0..10, 0..2_usize, 1..6_u64, 0..4_usize), 1..50)) {
        let directory = &mut Directory::begun_with_vaults(2, 1);
        for (kind, account, id, name) in steps {
            let (account, name) = (["a", "b"][account], ["Ada", "ADA", "Bo", "Аdа"][name]);
            let what = match kind {
                0 | 1 => What::Create(named(name)),
                2 => What::Rename(named(name)),
                3 => What::Delete(id * 40),
                4 => What::Undelete(true),
                5 => What::EraseDue(true),
                6 => ban(id % 2 * u64::MAX),
                8 => {
                    migrate(directory);
                    continue;
                }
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

#[test]
fn a_sanction_that_is_over_leaves_no_text() {
    let directory = &mut Directory::begun_with_vaults(1, 1);
    directory.apply(Entry::Upkeep(UpkeepOrder { reserves_names: true, ..UpkeepOrder::default() }));
    let sanction = |until_ms, why: &str| Sanction { until_ms, reason: why.into(), notice: format!("You: {why}") };
    // Its notices wait in the directory, because the character is offline.
    directory.sign_in("a", "Bo", 1);
    directory.located(crate::directory::testing::vault(1), 1, 1, 9);
    let in_a_minute = directory.index * 50 + 60_000;
    assert_eq!(order(directory, "a", 0, What::Mute(sanction(in_a_minute, "rude to Zenobia"))), Code::Ok);
    assert_eq!(directory.character(1).pending.unwrap().text, "You: rude to Zenobia");
    let sweep = || Entry::Upkeep(UpkeepOrder { ended_sanctions: vec!["a".into()], ..UpkeepOrder::default() });
    directory.apply(sweep());
    assert!(directory.read::<DirectoryAccount>(Key::Account("a".into())).mute.is_some(), "it is still in force");
    directory.index += 60_000 / 50;
    directory.apply(sweep());
    assert!(!has_text(directory, "Zenobia"));

    assert_eq!(order(directory, "a", 0, What::Ban(sanction(u64::MAX, "robbed Xerxes"))), Code::Ok);
    directory.apply(sweep());
    assert_eq!(directory.sign_in("a", "Bo", 2).code, Code::Banned as u32);
    assert_eq!(order(directory, "a", 0, What::Ban(Sanction::default())), Code::Ok);
    assert!(!has_text(directory, "Xerxes"));
}

fn has_text(directory: &Directory, text: &str) -> bool {
    directory.records.values().any(|record| String::from_utf8_lossy(record).contains(text))
}

#[test]
fn a_sanction_in_force_loses_only_the_names_of_erased_characters() {
    let directory = &mut Directory::begun(1);
    directory.apply(Entry::Upkeep(UpkeepOrder { reserves_names: true, ..UpkeepOrder::default() }));
    directory.sign_in("b", "Bo", 1);
    directory.located(region(1), 1, 1, 1);
    for (account, name) in [("z", "Zenobia"), ("g", "Gold")] {
        assert_eq!(order(directory, account, 0, What::Create(named(name))), Code::Ok);
    }
    let reason = format!("sold {} to {}", reason::marked(3, "gold"), reason::marked(2, "zenobia"));
    let sanction = Sanction { until_ms: u64::MAX, notice: format!("You: {}", reason::plain(&reason)), reason };
    assert_eq!(order(directory, "b", 0, What::Mute(sanction.clone())), Code::Ok);
    assert_eq!(order(directory, "b", 0, What::Ban(sanction)), Code::Ok);
    let refusal_after_sweep = |directory: &mut Directory| {
        directory.apply(Entry::Upkeep(UpkeepOrder { ended_sanctions: vec!["b".into()], ..UpkeepOrder::default() }));
        directory.check();
        directory.apply(Entry::SignIn(sign_in("b", "Bo", 2))).reason
    };
    assert_eq!(refusal_after_sweep(directory), "You: sold gold to zenobia");

    assert_eq!(order(directory, "z", 0, What::EraseAll(true)), Code::Ok);
    assert_eq!(refusal_after_sweep(directory), "You: sold gold to (erased)");
    let told = directives(directory, 1).pop().unwrap();
    assert_eq!((told.text.as_str(), told.mute.unwrap().notice.as_str()), ("", "You: sold gold to (erased)"));
    let account: DirectoryAccount = directory.read(Key::Account("b".into()));
    assert!(!format!("{account:?}").contains("zenobia"), "{account:?}");

    assert_eq!(order(directory, "g", 0, What::EraseAll(true)), Code::Ok);
    assert_eq!(refusal_after_sweep(directory), "You: sold (erased) to (erased)");
}

#[test]
fn the_reason_of_a_kick_does_not_wait_for_an_offline_character() {
    let directory = &mut Directory::begun_with_vaults(1, 1);
    directory.apply(Entry::Upkeep(UpkeepOrder { reserves_names: true, ..UpkeepOrder::default() }));
    let has_left = |directory: &mut Directory, seq| {
        let vault = crate::directory::testing::vault(1);
        let update = LocationUpdate { character: 1, move_number: 9, group: vault.0, present: false, pooled: false };
        directory.deliver(vault, seq, Body::Location(update));
    };
    directory.sign_in("a", "Bo", 1);
    directory.located(region(1), 1, 1, 1);
    assert_eq!(order(directory, "a", 1, What::Kick("robbed Xerxes".into())), Code::Ok);
    // It has missed the character, who was leaving.
    let message = ChannelMessage { body: directives(directory, 1).pop().map(Body::Directive), ..Default::default() };
    directory.deliver(region(1), 2, Body::Moved(Box::new(Moved { character: 1, message: Some(Box::new(message)) })));
    assert_eq!(directory.character(1).pending.unwrap().text, "robbed Xerxes");
    has_left(directory, 1);
    assert_eq!(directory.character(1).pending.unwrap().text, "");

    assert_eq!(order(directory, "a", 1, What::Kick("robbed Zenobia".into())), Code::Ok);
    assert!(!has_text(directory, "Zenobia"));
}

#[test]
fn two_entries_that_the_previous_release_knows_raise_a_directory() {
    let directory = &mut Directory::begun(1);
    directory.apply(Entry::Upkeep(UpkeepOrder::default()));
    assert_eq!(order(directory, "", 0, What::Errand(Bytes::new())), Code::Ok);
    let all: marchland_proto::storage::DirectoryOperations = directory.read(Key::Operations);
    assert_eq!(all.version, crate::operation::OLDEST_ORDERS_VERSION);
}
