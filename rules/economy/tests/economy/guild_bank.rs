//! Guild banks.

use marchland_economy::guild_bank::{BankContents, BankLog, BankRank};
use marchland_social::groups::{GroupAccept, GroupInvitation, GroupRank};

use crate::*;

/// Ada leads the guild, and Bob has deposited 60 gold.
pub fn stocked() -> (TestWorld, Entity, Entity) {
    let (mut world, ada, bob) = start();
    world.act(ada, "guild.create", by("Miners")).unwrap();
    world.act(ada, "guild.invite", by("Bob")).unwrap();
    refused(world.act(bob, "guild_bank.deposit", Goods::of("gold", 60)), "not in a guild");
    let key = world.events::<GroupInvitation>(bob).remove(0).key;
    world.act(bob, "guild.accept", GroupAccept { key }).unwrap();
    world.act(bob, "guild_bank.deposit", Goods::of("gold", 60)).unwrap();
    (world, ada, bob)
}

#[test]
fn ranks_decide_and_two_members_cannot_withdraw_the_same_gold() {
    let (mut world, ada, bob) = stocked();
    refused(world.act(bob, "guild_bank.withdraw", Goods::of("gold", 1)), "rank");
    refused(world.act(bob, "guild_bank.set_rank", BankRank { rank: GroupRank::Member }), "rank");
    world.act(ada, "guild_bank.set_rank", BankRank { rank: GroupRank::Member }).unwrap();
    let [first, second] = [ada, bob].map(|who| world.begin(who, "guild_bank.withdraw", Goods::of("gold", 40)));
    world.outcome(first).unwrap();
    refused(world.outcome(second), "20 more needed");
    world.erase(bob);
    let BankLog { entries } = world.call(ada, "guild_bank.log", ()).unwrap();
    assert_eq!(
        Vec::from_iter(entries.iter().map(|it| (&*it.name, it.is_deposit, it.lot.count))),
        [("Ada", false, 40), ("", true, 60)]
    );
}

#[test]
fn a_kick_stops_the_calls_that_are_on_their_way() {
    let (mut world, ada, bob) = stocked();
    world.act(ada, "guild_bank.set_rank", BankRank { rank: GroupRank::Member }).unwrap();
    let region = world.region_of(bob).unwrap();
    world.hold_messages(region, true);
    let calls =
        ["guild_bank.withdraw", "guild_bank.deposit"].map(|route| world.begin(bob, route, Goods::of("gold", 9)));
    world.act(ada, "guild.kick", by("Bob")).unwrap();
    world.hold_messages(region, false);
    calls.into_iter().for_each(|call| refused(world.outcome(call), "not in the guild"));
    assert_eq!(has(&mut world, bob)[0], 40);
}

#[test]
fn the_last_leader_gets_the_rest_and_a_new_guild_of_the_name_nothing() {
    for is_disbanded in [false, true] {
        let (mut world, ada, bob) = stocked();
        match is_disbanded {
            true => drop(world.service_command("guild.disband", "Miners", json!({})).unwrap()),
            false => [bob, ada].into_iter().for_each(|who| world.act(who, "guild.leave", ()).unwrap()),
        }
        assert_eq!(has(&mut world, ada)[0], 160);
        world.act(bob, "guild.create", by("Miners")).unwrap();
        assert_eq!(world.call::<BankContents>(bob, "guild_bank.show", ()).unwrap().lots, []);
        assert!(world.call::<BankLog>(bob, "guild_bank.log", ()).unwrap().entries.is_empty());
    }
}
