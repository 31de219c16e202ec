//! Unique items are minted, given, burnt and carried across borders. In the end, each is with its last owner alone.

use marchland::prelude::*;
use marchland_server::drill::history::{Kind, Outcome};
use rand::seq::IndexedRandom;
use serde::{Deserialize, Serialize};

use super::client::each;
use super::{Checked, Client, Ops, Workload};

/// Keeps the reply of a census small.
const HELD_MAX: usize = 6;

pub const WORKLOAD: Workload = Workload {
    name: "items",
    purpose: "unique items that cross borders and change hands exist exactly once",
    rules: |app| {
        app.route("items.mint", mint).route("items.give", give).route("items.list", list).route("items.census", census);
        app.route("items.burn", |ctx, who, Minted { item }: Minted| ctx.destroy_item(ItemId(item), who).map(drop));
    },
    play: |clients| Box::pin(play(clients)),
    check,
    required: &["items.mint", "items.give", "items.burn", "items.list", "items.census", "crossing"],
};

#[derive(Message, Serialize, Deserialize)]
struct Minted {
    item: u64,
}

#[derive(Message, Serialize, Deserialize)]
struct Give {
    item: u64,
    entity: u64,
    /// The receiver's name, for the checker.
    to: String,
}

#[derive(Message, Serialize, Deserialize)]
struct Held {
    items: Vec<u64>,
}

#[derive(Message, Serialize, Deserialize)]
struct Tour {
    number: u32,
}

/// The items that others than the caller hold in one region.
#[derive(Message, Serialize, Deserialize)]
struct Census {
    region: u32,
    items: Vec<u64>,
}

fn mint(ctx: &mut Ctx, who: Entity, _: ()) -> Result<Minted> {
    (ctx.items(who)?.len() < HELD_MAX).or_refuse("the bag is full")?;
    Ok(Minted { item: ctx.create_item(who, 0, Vec::new())?.0 })
}

fn give(ctx: &mut Ctx, who: Entity, Give { item, entity, .. }: Give) -> Result {
    ctx.exists(Entity(entity)).or_refuse("the receiver has left")?;
    ctx.move_item(ItemId(item), who, Entity(entity))
}

fn list(ctx: &mut Ctx, who: Entity, _: ()) -> Result<Held> {
    Ok(Held { items: ctx.items(who)?.iter().map(|held| held.item.0).collect() })
}

fn census(ctx: &mut Ctx, who: Entity, _: Tour) -> Result<Census> {
    let others = ctx.near(ctx.position(who)?, 36.0).into_iter().filter(|it| *it != who && !ctx.is_ghost(*it));
    let items = others.flat_map(|holder| ctx.items(holder).unwrap_or_default()).map(|held| held.item.0).collect();
    Ok(Census { region: ctx.engine().region().0, items })
}

async fn play(clients: &mut [Client]) {
    each(clients, async |client| {
        let mut held = Vec::new();
        while client.continues().await {
            client.roam(client.current_site()).await;
            match (held.choose(&mut client.random).copied(), client.neighbour("items-")) {
                _ if client.chance(100) => client.take_a_break().await,
                _ if client.chance(4) => {
                    held = client.call("items.list", ()).await.map_or(held, |Held { items }| items)
                }
                _ if client.chance(3) => held.extend(client.call("items.mint", ()).await.map(|Minted { item }| item)),
                (Some(item), neighbour) => {
                    held.retain(|other| *other != item);
                    match neighbour {
                        Some((entity, to)) if !client.chance(3) => {
                            client.call::<()>("items.give", Give { item, entity, to }).await
                        }
                        _ => client.call::<()>("items.burn", Minted { item }).await,
                    };
                }
                (None, _) => {}
            }
        }
    })
    .await;
    each(clients, async |client| drop(client.read::<Held>("items.list").await)).await;
    each(clients, tour).await;
}

/// A copy that a handoff has left behind belongs to no client, so one client looks into every region. A character may
/// still be handed over during one tour, so it makes two.
async fn tour(client: &mut Client) {
    let corners = [[-8.0, -8.0], [8.0, -8.0], [8.0, 8.0], [-8.0, 8.0]].map(Vec2::from);
    let stops = Vec::from_iter(client.sites.iter().flat_map(|site| corners.map(|corner| *site + corner)));
    for (number, stop) in (1..=2).flat_map(|number| stops.iter().map(move |stop| (number, *stop))) {
        if client.number == 0 && client.go(stop).await {
            client.call::<Census>("items.census", Tour { number }).await;
        }
    }
}

fn check(ops: &Ops<'_>) -> Checked {
    let mut anomalies = Vec::new();
    // For each item, how often each client has got it, less how often it has parted with it.
    let mut balances = BTreeMap::<u64, BTreeMap<String, i32>>::new();
    let (mut maybe_given, mut maybe_burnt, mut unknown_mints) = (BTreeSet::new(), BTreeSet::new(), 0);
    for it in ops.typed::<(), Minted>(&["items.mint"])? {
        unknown_mints += usize::from(it.op.outcome == Outcome::Info);
        if let Some(Minted { item }) = it.output
            && balances.insert(item, [(it.op.client.clone(), 1)].into()).is_some()
        {
            anomalies.push((Kind::Duplicated, format!("item {item} was minted twice")));
        }
    }
    let minted = BTreeSet::from_iter(balances.keys().copied());
    let gifts = ops.typed::<Give, ()>(&["items.give"])?.into_iter().map(|it| (it.op, it.input.item, Some(it.input.to)));
    let burns = ops.typed::<Minted, ()>(&["items.burn"])?.into_iter().map(|it| (it.op, it.input.item, None));
    for (op, item, to) in gifts.chain(burns).filter(|(op, ..)| op.outcome != Outcome::Fail) {
        if op.outcome == Outcome::Info {
            if to.is_some() { &mut maybe_given } else { &mut maybe_burnt }.insert(item);
        } else if let Some(balance) = balances.get_mut(&item) {
            *balance.entry(op.client.clone()).or_default() -= 1;
            if let Some(to) = to {
                *balance.entry(to).or_default() += 1;
            }
        }
    }
    let lists = ops.typed::<(), Held>(&["items.list"])?.into_iter().filter_map(|it| Some((&it.op.client, it.output?)));
    let mut holders = BTreeMap::<u64, Vec<&str>>::new();
    for (client, Held { items }) in BTreeMap::from_iter(lists) {
        for item in items {
            holders.entry(item).or_default().push(client);
        }
    }
    for (item, balance) in &balances {
        let found = holders.get(item).cloned().unwrap_or_default();
        let expected = Vec::from_iter(balance.iter().filter(|(_, count)| **count != 0).map(|(name, _)| name.as_str()));
        let is_certain = !maybe_given.contains(item) && !maybe_burnt.contains(item);
        let is_burnt = balance.values().sum::<i32>() < 1;
        let kind = match found.len() {
            0 if !is_burnt && !maybe_burnt.contains(item) => Kind::Lost,
            count if count > usize::from(!is_burnt) => Kind::Duplicated,
            _ if is_certain && found != expected => Kind::Lost,
            _ => continue,
        };
        anomalies.push((kind, format!("item {item} is with {found:?}, but should be with {expected:?}")));
    }
    let strays = Vec::from_iter(holders.keys().filter(|item| !minted.contains(item)));
    anomalies.extend((strays.len() > unknown_mints).then(|| (Kind::Duplicated, format!("nobody minted {strays:?}"))));

    let mut regions = BTreeMap::<u64, BTreeMap<u32, BTreeSet<u32>>>::new();
    for it in ops.typed::<Tour, Census>(&["items.census"])? {
        let Some(Census { region, items }) = it.output else { continue };
        items
            .iter()
            .for_each(|item| _ = regions.entry(*item).or_default().entry(it.input.number).or_default().insert(region));
    }
    for (item, tours) in regions.iter().filter(|(_, tours)| tours.values().filter(|found| found.len() > 1).count() > 1)
    {
        anomalies.push((Kind::Duplicated, format!("item {item} is in several regions in each tour: {tours:?}")));
    }
    Ok(anomalies)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::sample::{kinds, op};
    use super::*;

    #[test]
    fn an_item_is_with_its_last_owner_alone() {
        let history = |outcome, [a, b]: [&[u64]; 2]| {
            let mint = op("a", "items.mint", 0, json!(null), json!({ "item": 7 }));
            let give = op("a", "items.give", 2, json!({ "item": 7, "entity": 2, "to": "b" }), outcome);
            let list = |name, items: &[u64]| op(name, "items.list", 5, json!(null), json!({ "items": items }));
            kinds(check, &[mint, give, list("a", a), list("b", b)])
        };
        assert_eq!(history(json!(null), [&[], &[7]]), []);
        assert_eq!(history(json!("info"), [&[7], &[]]), []);
        assert_eq!(history(json!(null), [&[7], &[]]), [Kind::Lost]);
        assert_eq!(history(json!("info"), [&[], &[]]), [Kind::Lost]);
        assert_eq!(history(json!("info"), [&[7], &[7]]), [Kind::Duplicated]);
        assert_eq!(history(json!(null), [&[8], &[7]]), [Kind::Duplicated]);
    }

    #[test]
    fn an_item_in_two_regions_counts_if_both_tours_find_it() {
        let census = |(number, region): (u32, u32)| {
            op("a", "items.census", 0, json!({ "number": number }), json!({ "region": region, "items": [7] }))
        };
        assert_eq!(kinds(check, &[(1, 1), (1, 2), (2, 2)].map(census)), []);
        assert_eq!(kinds(check, &[(1, 1), (1, 2), (2, 1), (2, 2)].map(census)), [Kind::Duplicated]);
    }
}
